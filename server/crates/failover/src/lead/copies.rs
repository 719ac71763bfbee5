//! Two clusters with one identity: what people are told about them, and their choice of one.

use super::{Report, commit};
use tandem_cluster::lead::{Clones, Objection};
use tandem_common::{Context, Error, Result, feature_level, log};
use tandem_following::CcrServices;
use tandem_state::lead::{Change, Record, Seat, Vote};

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
        Objection::Behind => {
            "it was started from a copy of its data or has had a clone, and may lack acknowledged writes until it has caught up".into()
        }
        Objection::Unsure => "a voter was started from a copy of its data, and does not vote until it has heard the other two".into(),
    }
}

/// Returns the name of an objection, for programs.
pub fn objection_type(objection: Objection) -> &'static str {
    match objection {
        Objection::Waiting => "waiting",
        Objection::Unsure => "unsure",
        Objection::Behind => "behind",
        Objection::Cloned => "cloned",
        Objection::Barred => "barred",
    }
}

/// Returns the heirs in a voter's record, except one that it would refuse because of a copy. Only the leader can remove that.
pub fn accepted_heirs(vote: &Vote) -> Vec<&str> {
    let record = &vote.record;
    let is_refused = |heir: &str| {
        let Some(known) = vote.acquaintance.contenders.get(heir) else { return false };
        known.clone.is_some() || record.incarnations.get(heir).is_some_and(|named| !known.inherits(named.mark))
    };
    record.heirs.iter().map(String::as_str).filter(|heir| *heir == record.holder || !is_refused(heir)).collect()
}

/// Whether this cluster follows, and another with its identity may have confirmed writes that it lacks.
fn is_suspect(seat: Seat<'_>, report: &Report) -> bool {
    let is_unproven = seat.record().incarnations.get(seat.me).is_some_and(|named| named.is_unproven);
    let is_refused = report.objections.values().any(|objection| *objection >= Objection::Behind);
    !seat.is_holder() && (report.is_copy || is_unproven || is_refused)
}

/// Returns why what this follower remembers of its last contact with the leader does not show that it has every acknowledged write.
pub(super) fn doubt(seat: Seat<'_>, report: &Report) -> Option<&'static str> {
    let record = seat.record();
    let is_unheard = report.replied.iter().all(|voter| voter == seat.me) || !report.voters.contains_key(&record.terms.witness.uuid);
    let is_unchecked = !report.objections.is_empty() || is_unheard;
    if is_suspect(seat, report) || report.is_stranger {
        Some("this cluster may lack acknowledged writes: it was started from a copy of its data, or has had a clone")
    } else if is_unchecked && !seat.is_holder() && record.is_automatic() && record.incarnations.contains_key(seat.me) {
        Some("this cluster may lack acknowledged writes: the voters cannot tell yet whether it runs on an old copy of its data")
    } else {
        None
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
