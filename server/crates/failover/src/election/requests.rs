//! The requests about automatic failover that the cluster manager handles.

use super::Report;
use super::announcements::{self, Announcement};
use super::ca_rotation::{self, RotationRequest};
use super::leader_watch::{self, WitnessView};
use super::{Reports, voting};
use std::time::Duration;
use tandem_action::ask::{self, ask};
use tandem_cluster::lead::{Reply, Request};
use tandem_common::{Context, Error, Result};
use tandem_following::CcrServices;
use tandem_state::groups::Peer;

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// The feature level that the voter with this UUID has at least. Only 0.13 asks, before it
    /// stores a maintenance window.
    GetVoterLevel(_uuid: String) -> Option<u32>, "Lead/Level" => "Lead/Level" { Ok(Some(tandem_common::feature_level::OLDEST_PEER)) }

    /// What this witness tells the cluster with this UUID about the lease of a record.
    GetWitnessView(caller: String, id: String) -> Option<WitnessView>, "Lead/View" => "Lead/View" {
        Ok(leader_watch::witness_view(services, &caller, &id))
    }
    /// How long ago this witness has renewed the lease of the cluster with this UUID.
    GetRenewalAge(caller: String, id: String) -> Option<Duration>, "Lead/RenewalAge" => "Lead/RenewalAge" {
        Ok(leader_watch::renewal_age(services, &caller, &id))
    }
    /// The addresses and CAs that another cluster announces.
    AcceptAnnouncement(caller: Peer, theirs: Announcement) -> Announcement, "Lead/Announce" => "Lead/Announce" {
        announcements::accept(services, &caller, theirs).await
    }
    /// Takes a step in the rotation of the CA.
    TakeRotationStep(asked: RotationRequest) -> String, "Lead/RotateCa" => "Lead/RotateCa" {
        ca_rotation::take_step(services, context, asked).await
    }

    /// A request to the voter from the cluster with this UUID.
    RequestVote(caller: String, request: Request) -> Reply, "Lead/Vote" => "Lead/Vote" { voting::decide(services, &caller, &request).await }
    /// Hands a group over before a shutdown.
    HandOver(group: String) -> (), "Lead/HandOver" => "Lead/HandOver" { super::release::before_shutdown(services, context, &group).await }
    /// The report of the task for the lead record with this id, if the task runs.
    GetReport(id: String) -> Option<Report>, "Lead/Report" => "Lead/Report" { Ok(services.memory::<Reports>().get(&id)) }
}

/// Asks the cluster manager, until the context's deadline.
pub(crate) async fn ask_manager<R>(
    services: &CcrServices,
    context: &Context,
    request: R,
) -> Result<R::Response>
where
    R: ask::Request<Services = CcrServices>,
{
    let unknown = || Error::ClusterManagerNotDiscovered {
        reason: "the cluster manager is not known".into(),
    };
    let manager = services.cluster.manager().ok_or_else(unknown)?;
    ask(services, context, &manager.id, request, context.remaining()).await
}
