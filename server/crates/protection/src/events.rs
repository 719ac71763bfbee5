//! Tells the failovers and switchovers to this cluster, and what they cost.

use crate::labels::ClusterLabels;
use tandem_api::problem::ProblemKind;
use tandem_api::protection::{LeaderChange, LeaderChangeKind};
use tandem_common::units::iso_time;
use tandem_state::ClusterState;
use tandem_state::groups::Group;
use tandem_state::promotions::{Cause, Promotion};

/// Returns the promotions of a group in this cluster, the oldest first.
pub(crate) fn leader_changes(state: &ClusterState, group: &Group) -> Vec<LeaderChange> {
    let records = state
        .promotions
        .history
        .iter()
        .filter(|record| record.group.as_ref() == Some(&group.name) && !record.is_partial);
    let here = ClusterLabels::new(state, &group.peer).here;
    records.map(|record| describe(&here, record)).collect()
}

/// Whether the last promotion of a group in this cluster is proven to have kept every acknowledged
/// write.
pub fn was_promoted_losslessly(state: &ClusterState, group: &Group) -> bool {
    leader_changes(state, group)
        .last()
        .is_some_and(|change| change.lossless)
}

fn describe(leader: &str, record: &Promotion) -> LeaderChange {
    let (kind, how) = match record.occasion.cause {
        Cause::Takeover => (LeaderChangeKind::AutomaticFailover, "took over"),
        Cause::Switchover | Cause::Cutover => {
            (LeaderChangeKind::Switchover, "took over by a switchover")
        }
        Cause::Promote | Cause::Stop => (
            LeaderChangeKind::ManualFailover,
            "took over by a manual failover",
        ),
    };
    let writes_paused_seconds = record
        .cost
        .and_then(|cost| cost.paused_millis)
        .map(|millis| millis as f64 / 1e3);
    let is_proven = record
        .cost
        .map_or(kind == LeaderChangeKind::Switchover, |cost| {
            cost.is_lossless
        });
    let pause = match writes_paused_seconds {
        None => String::new(),
        Some(seconds) if seconds < 1.0 => "; writes paused for less than a second".to_owned(),
        Some(seconds) if is_proven => format!("; writes paused for about {seconds:.0} s"),
        // A leader that was only cut off may have taken writes for a part of that time.
        Some(seconds) => format!("; writes paused for up to {seconds:.0} s"),
    };

    let has_uncovered = record
        .readiness
        .as_ref()
        .is_some_and(|readiness| ProblemKind::NotCovered.is_among(&readiness.problems));
    let has_left_indices = !record.missing.is_empty() || has_uncovered;
    let loss = match (is_proven, record.cost) {
        (true, _) if has_left_indices => {
            "indices that were not replicated stayed behind, and no other acknowledged write was lost"
        }
        (true, _) => "no acknowledged write was lost",
        (false, None) => "its cost was not recorded",
        (false, Some(_)) => {
            "acknowledged writes may have been lost, and the former leader lists any as lost writes when it has rejoined"
        }
    };
    LeaderChange {
        at: iso_time(record.at_millis),
        at_millis: record.at_millis,
        kind,
        leader: leader.to_owned(),
        writes_paused_seconds,
        lossless: is_proven && !has_left_indices,
        description: format!(
            "{leader} {how} at {}{pause}; {loss}",
            clock_time(record.at_millis)
        ),
    }
}

/// Returns a time such as `2026-03-02 09:30:00 UTC`.
pub(crate) fn clock_time(millis: i64) -> String {
    let iso = iso_time(millis).replace('T', " ");
    format!("{} UTC", iso.split(['.', 'Z']).next().unwrap_or_default())
}
