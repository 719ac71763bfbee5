//! The requests about automatic failover that the cluster manager handles.

use super::Report;
use super::{Reports, voting};
use tandem_action::ask::{self, ask};
use tandem_cluster::lead::{Reply, Request};
use tandem_common::{Context, Error, Result};
use tandem_following::CcrServices;

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// The feature level that the voter with this UUID has last reported. Needs feature level 12.
    GetVoterLevel(uuid: String) -> Option<u32>, "Lead/Level" => "Lead/Level" { Ok(crate::peers::last_known_level(services, &uuid)) }

    /// A request to the voter from the cluster with this UUID.
    RequestVote(caller: String, request: Request) -> Reply, "Lead/Vote" => "Lead/Vote" { voting::decide(services, &caller, &request).await }
    /// The report of the task for the lead record with this id, if the task runs.
    GetReport(id: String) -> Option<Report>, "Lead/Report" => "Lead/Report" { Ok(services.memory::<Reports>().get(&id)) }
}

/// Asks the cluster manager, until the context's deadline.
pub(crate) async fn ask_manager<R>(services: &CcrServices, context: &Context, request: R) -> Result<R::Response>
where
    R: ask::Request<Services = CcrServices>,
{
    let unknown = || Error::ClusterManagerNotDiscovered { reason: "the cluster manager is not known".into() };
    let manager = services.cluster.manager().ok_or_else(unknown)?;
    ask(services, context, &manager.id, request, context.remaining()).await
}
