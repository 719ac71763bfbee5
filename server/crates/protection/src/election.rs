//! Whether a follower would be elected if its leader were lost, from what the voters have answered.

use crate::leadership::Leadership;
use crate::observations::NodeLease;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::lead::{Clones, Fault, Objection, Standing};
use tandem_common::units::iso_time;
use tandem_state::ClusterState;
use tandem_state::groups::Group;
use tandem_state::lead::{Candidacy, Record, Vote};

/// What a person does about clones.
pub const CLONE_ADVICE: &str =
    "stop the copy, and send POST /_plugins/_replication/_votes/_keep to the cluster that stays";

/// The observations of a group's failover task.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    /// The outcome of the last request to each voter, by UUID: the error, if it failed.
    pub voters: BTreeMap<String, Option<String>>,
    /// The voters that have replied to this cluster manager, by UUID.
    pub replied: BTreeSet<String>,
    /// Whether this cluster may stand for election.
    pub standing: Option<Standing>,
    /// Why its indices are not ready.
    pub unfit: Option<String>,
    /// Why it could not take all writes.
    pub fault: Option<(Fault, String)>,
    /// Whether it lets its lease expire for that reason.
    pub is_handing_over: bool,
    /// Whether it would take over now if failover were not in observe mode.
    pub would_take_over: bool,
    /// Why the last promotion or rejoin failed.
    pub failure: Option<String>,
    /// For how long such steps have failed without a success.
    pub failing_for: Duration,
    /// Why voters refuse this cluster because of a copy, by UUID.
    pub objections: BTreeMap<String, Objection>,
    /// The clones that the voters report.
    pub clones: BTreeSet<Clones>,
    /// Whether this cluster is not the incarnation that the record means, nor a restart of that.
    pub is_copy: bool,
    /// Whether the record names it as the holder, although it has missed the election.
    pub is_stranger: bool,
    /// How long ago the last request was sent to which the witness knew no newer record.
    pub witness_answer_age: Option<Duration>,
}

/// The failover status of a group.
#[derive(Clone, Debug)]
pub struct LeadStatus {
    /// `leading`, `following`, `taking_over`, `handing_over`, `no_quorum` or `deposed`.
    pub state: &'static str,
    /// The newest record that this cluster knows.
    pub record: Arc<Record>,
    /// The in-sync clusters that a quorum is known to have stored, by UUID; without this one if it
    /// could not take over.
    pub in_sync: Vec<String>,
    /// Why this cluster may lack acknowledged writes because of a copy, whatever its cached sync
    /// state says.
    pub doubt: Option<&'static str>,
    /// On the follower: whether it could be elected if the leader were lost, and why. `None` if
    /// that is not known.
    pub eligibility: Option<(bool, String)>,
    /// For how long this node still holds the leader lease.
    pub lease_left: Duration,
    /// Whether an operator has made this cluster lead without a quorum.
    pub is_forced: bool,
    /// In a follower, the regular indices that match the group's pattern. They reject writes, and
    /// prevent followers of the same name.
    pub not_following: Vec<String>,
    /// The cluster manager's report; empty if it did not respond.
    pub report: Report,
    /// Whether the voters vouch that this follower has every acknowledged write.
    pub is_in_sync: bool,
}

/// Whether a follower would take over by itself if its leader were lost now.
#[derive(Clone, Debug)]
pub struct Takeover {
    /// Whether the group has failover in the mode `automatic`.
    pub is_automatic: bool,
    /// Whether it would.
    pub would_happen: bool,
    /// Whether the voters vouch that this cluster has every acknowledged write.
    pub is_in_sync: bool,
    /// Why, or why not.
    pub reason: String,
}

/// Returns the status of a group that has failover.
pub fn assess(
    state: &ClusterState,
    group: &Group,
    lease: NodeLease,
    mut report: Report,
    now_millis: i64,
) -> Option<LeadStatus> {
    let candidacy = state.candidacy(&group.name)?;
    let record = candidacy.record();
    // The report may be older than the record.
    if report.standing == Some(Standing::InSync) && !record.in_sync.contains(candidacy.me) {
        report.standing = Some(Standing::OutOfSync);
    }
    // The leader removes the standby from the in-sync set as soon as it hears of such an index.
    // This cluster knows of it first.
    if matches!(
        report.standing,
        Some(Standing::InSync | Standing::WithinMaxLoss)
    ) && let Some((index, why)) = state.unfollowed_indices(group).pop_first()
    {
        report.standing = Some(Standing::Unfit);
        report.unfit = Some(format!("index [{index}] {why}"));
    }

    let mut leadership = Leadership::by_lease(candidacy, group, lease);
    let is_barred = report.is_stranger
        || report
            .objections
            .values()
            .any(|objection| *objection == Objection::Barred);
    if is_barred && matches!(leadership, Leadership::HandingOver | Leadership::TakingOver) {
        leadership = Leadership::NoQuorum;
    }

    let doubt = copy_warning(candidacy, &report);
    let mut eligibility = eligibility(record, &report);
    let is_eligible = eligibility.as_ref().map(|(is_eligible, _)| *is_eligible);
    let is_refused = doubt.is_some() || (!candidacy.is_holder() && is_eligible == Some(false));
    if is_eligible == Some(true)
        && let Some(until) = state.maintenance_until(&group.name, now_millis)
    {
        eligibility = Some((
            false,
            format!(
                "automatic failover is suspended for maintenance until {}",
                iso_time(until)
            ),
        ));
    }

    let stored = &candidacy
        .lead
        .settled
        .as_ref()
        .unwrap_or(&candidacy.vote.record)
        .in_sync;
    let is_stray = |index: &&String| {
        state
            .lead_over(index)
            .is_some_and(|over| over.lead.id == record.id)
    };
    Some(LeadStatus {
        state: leadership.as_str(),
        record: Arc::clone(&candidacy.vote.record),
        in_sync: stored
            .iter()
            .filter(|cluster| !is_refused || cluster.as_str() != candidacy.me)
            .cloned()
            .collect(),
        doubt,
        eligibility,
        lease_left: lease.leader_lease.unwrap_or_default(),
        is_forced: candidacy.lead.is_forced,
        not_following: if leadership == Leadership::Following {
            state.indices.keys().filter(is_stray).cloned().collect()
        } else {
            Vec::new()
        },
        is_in_sync: record.is_automatic()
            && !is_refused
            && report.standing == Some(Standing::InSync),
        report,
    })
}

/// Returns what a follower with this status would do.
pub(crate) fn outlook(status: Option<&LeadStatus>) -> Takeover {
    let is_automatic = status.is_some_and(|status| status.record.is_automatic());
    let (would_happen, reason) = match status.map(|status| status.eligibility.clone()) {
        None => (false, "the group has no failover".to_owned()),
        Some(_) if !is_automatic => (false, "its failover only observes".to_owned()),
        Some(None) => (false, "its cluster manager has not reported".to_owned()),
        Some(Some(eligibility)) => eligibility,
    };
    Takeover {
        is_automatic,
        would_happen,
        is_in_sync: status.is_some_and(|status| status.is_in_sync),
        reason,
    }
}

fn eligibility(record: &Record, report: &Report) -> Option<(bool, String)> {
    if report.is_stranger {
        return Some((false, "the leader lease was acquired in its name by another copy, or after its data were copied".to_owned()));
    }
    let standing = report.standing?;
    let reason = match standing {
        Standing::Holder => return None,
        Standing::InSync => "it has every acknowledged write",
        Standing::WithinMaxLoss => "its lag is within the allowed data loss (max_loss)",
        Standing::ByHand => "it is being promoted",
        Standing::OutOfSync => "it may lack acknowledged writes",
        Standing::Unfit => report
            .unfit
            .as_deref()
            .unwrap_or("its indices are not ready"),
    };
    let behind = (report.is_copy && standing == Standing::OutOfSync).then_some(Objection::Behind);
    if let Some(objection) = report.objections.values().copied().chain(behind).max() {
        return Some((false, describe_objection(objection)));
    }
    if standing.may_stand()
        && let Some(failure) = witness_failure(record, report)
    {
        return Some((false, failure));
    }
    Some((standing.may_stand(), reason.to_owned()))
}

/// Says how a former leader takes writes again if its successor is lost before it has rejoined.
pub fn advice_without_successor(former: &str, successor: &str) -> String {
    format!(
        "Only if {successor} is lost for good, run `tandem dr remove --accept-data-loss --accept-two-leaders` at {former}, which gives up \
         the writes that {successor} took, and then `tandem protect`."
    )
}

/// Returns why the witness cannot be counted on to vote.
pub(crate) fn witness_failure(record: &Record, report: &Report) -> Option<String> {
    let witness = &record.terms.witness;
    let why = match (report.voters.get(&witness.uuid), report.witness_answer_age) {
        (None, _) => "has not answered yet".to_owned(),
        (Some(Some(error)), _) => format!("does not answer: {error}"),
        (Some(None), Some(age)) if age > record.terms.lease * 2 => {
            format!("has not answered for {} s", age.as_secs())
        }
        (Some(None), _) => return None,
    };
    Some(format!("the witness [{}] {why}", witness.name))
}

/// Returns why a voter refuses a candidate, and what ends that.
pub fn describe_objection(objection: Objection) -> String {
    match objection {
        Objection::Waiting => "it has just started, and the voters wait to see that no other cluster runs in its name".into(),
        Objection::Barred => format!("the voters listen to another cluster with the same identity; {CLONE_ADVICE}"),
        Objection::Cloned => format!("another cluster has run with the same identity; {CLONE_ADVICE}"),
        Objection::Behind => {
            "it was started from a copy of its data or has had a clone, and may lack acknowledged writes until it has caught up".into()
        }
        Objection::Unsure => "a voter was started from a copy of its data, and does not vote until it has heard the other two".into(),
    }
}

/// Returns the in-sync clusters in a voter's record, except one that it would refuse because of a
/// copy. Only the leader can remove that.
pub fn accepted_in_sync(vote: &Vote) -> Vec<&str> {
    let record = &vote.record;
    let is_refused = |cluster: &str| {
        let Some(known) = vote.acquaintance.contenders.get(cluster) else {
            return false;
        };
        known.clone.is_some()
            || record
                .incarnations
                .get(cluster)
                .is_some_and(|named| !known.inherits(named.mark))
    };
    record
        .in_sync
        .iter()
        .map(String::as_str)
        .filter(|cluster| *cluster == record.holder || !is_refused(cluster))
        .collect()
}

/// Whether this cluster follows, and another with its identity may have confirmed writes that it
/// lacks.
fn is_suspect(candidacy: Candidacy<'_>, report: &Report) -> bool {
    let is_unproven = candidacy
        .record()
        .incarnations
        .get(candidacy.me)
        .is_some_and(|named| named.is_unproven);
    let is_refused = report
        .objections
        .values()
        .any(|objection| *objection >= Objection::Behind);
    !candidacy.is_holder() && (report.is_copy || is_unproven || is_refused)
}

/// Returns why what this follower remembers of its last contact with the leader does not show that
/// it has every acknowledged write.
fn copy_warning(candidacy: Candidacy<'_>, report: &Report) -> Option<&'static str> {
    let record = candidacy.record();
    let is_unheard = report.replied.iter().all(|voter| voter == candidacy.me)
        || !report.voters.contains_key(&record.terms.witness.uuid);
    let is_unchecked = !report.objections.is_empty() || is_unheard;
    if is_suspect(candidacy, report) || report.is_stranger {
        Some(
            "this cluster may lack acknowledged writes: it was started from a copy of its data, or has had a clone",
        )
    } else if is_unchecked
        && !candidacy.is_holder()
        && record.is_automatic()
        && record.incarnations.contains_key(candidacy.me)
    {
        Some(
            "this cluster may lack acknowledged writes: the voters cannot tell yet whether it runs on an old copy of its data",
        )
    } else {
        None
    }
}
