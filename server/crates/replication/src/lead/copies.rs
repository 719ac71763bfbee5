//! Two clusters with one identity: what people are told about them, and their choice of one.

use super::commit;
use crate::CcrServices;
use tandem_cluster::lead::{Clones, Objection};
use tandem_common::{Context, Error, Result, feature_level, log};
use tandem_state::lead::{Change, Record, Vote};

/// What a person does about clones.
const ADVICE: &str = "stop the copy, and send POST /_plugins/_replication/_votes/_keep to the cluster that stays";

/// Chooses this cluster over all others with its UUID. It also votes again, if it had stopped because it runs on a copied folder.
///
/// # Errors
/// The cluster is below feature level 11, or the change is not committed.
#[tandem_common::boxed]
pub async fn keep(services: &CcrServices, context: &Context) -> Result<()> {
    services.cluster.state().require_feature_level(feature_level::INCARNATIONS, "choosing between copies of a cluster")?;
    log::warn!("this cluster is chosen over its copies, on request");
    commit(services, context, "", Change::Keep).await.map(drop)
}

/// Returns the sentence about two clusters with one identity.
pub fn describe_clones(record: &Record, clones: &Clones) -> String {
    let Clones { cluster, heard, barred } = clones;
    format!("two clusters have run as [{}] at the same time, at [{heard}] and at [{barred}]", record.name_of(cluster))
}

/// Returns why a voter refuses a contender, and what ends that.
pub fn describe_objection(objection: Objection) -> String {
    match objection {
        Objection::Waiting => "it has just started, and the voters wait to see that no other cluster runs in its name".into(),
        Objection::Barred => format!("the voters listen to another cluster with the same identity; {ADVICE}"),
        Objection::Cloned => format!("another cluster has run with the same identity; {ADVICE}"),
        Objection::Behind => "it was started from a copy of its data, and may lack acknowledged writes until it has caught up".into(),
        Objection::Unsure => "a voter was started from a copy of its data, and does not vote until it has heard the other two".into(),
    }
}

/// Refuses to hand the lead to the contender `uuid` while it is not known which of two clusters that is.
pub(super) fn refuse_cloned(vote: &Vote, uuid: &str) -> Result<()> {
    match Clones::known_to(vote).iter().find(|clones| clones.cluster == uuid) {
        Some(clones) => Err(cloned(&vote.record, clones)),
        None => Ok(()),
    }
}

/// Returns the error for a request that needs the choice of a person first.
pub(super) fn cloned(record: &Record, clones: &Clones) -> Error {
    Error::named("illegal_state_exception", 409, format!("{}; {ADVICE}", describe_clones(record, clones)))
}
