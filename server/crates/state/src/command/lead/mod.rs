//! The command of automatic failover. The transitions themselves are those of
//! [`crate::lead::Change`].

use super::{Facts, PauseReplication};
use crate::groups::{Failover, FailoverMode};
use crate::lead::{Assurance, Change, Mode, Record};
use crate::{ClusterState, ReplicationState};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::wording::named_group;
use tandem_common::{Error, Result, feature_level};

/// Changes the lead of a group, or the vote of this cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LeadCommand {
    /// The id of the record.
    pub id: String,
    /// The change.
    pub change: Change,
    /// The alias of the connection to the witness, if the submitter knows it. For display only.
    pub witness_alias: Option<String>,
}

impl LeadCommand {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        match &self.change {
            Change::Keep => keep(state, facts),
            Change::Join(record) => check_group(state, record)?,
            Change::Propose(_, record) => check_in_sync(state, record)?,
            _ => {}
        }
        let contended = |state: &ClusterState| {
            state
                .leads
                .groups
                .iter()
                .find(|(_, lead)| lead.id == self.id)
                .map(|(name, _)| name.clone())
        };
        let before = contended(state);
        let unproven_before = before
            .as_ref()
            .and_then(|name| unproven_follower(state, name));
        let change = if state.feature_level >= feature_level::INCARNATIONS {
            self.change.clone()
        } else {
            without_incarnations(&self.change)
        };
        Arc::make_mut(&mut state.leads).apply(&state.cluster_uuid, &self.id, &change)?;
        if state.feature_level >= feature_level::REPLACED_LEADERS {
            self.record_force(state);
        }

        if let Some(name) = before.or_else(|| contended(state)) {
            self.show_in_group(state, &name);
            if unproven_follower(state, &name).is_some_and(|id| Some(id) != unproven_before) {
                ask_for_confirmation(state, &name);
            }
        }
        Ok(())
    }

    fn record_force(&self, state: &mut ClusterState) {
        let votes = &mut Arc::make_mut(&mut state.leads).votes;
        match &self.change {
            Change::ForceOff => votes
                .get_mut(&self.id)
                .into_iter()
                .for_each(|vote| vote.was_forced_off = true),
            Change::Join(record) if record.holder == state.cluster_uuid => {
                votes
                    .values_mut()
                    .filter(|vote| vote.record.group == record.group)
                    .for_each(|vote| vote.was_forced_off = false);
            }
            _ => {}
        }
    }

    /// Keeps the `failover` of the group's definition equal to the record.
    fn show_in_group(&self, state: &mut ClusterState, name: &str) {
        let Some(group) = state.groups.get(name) else {
            return;
        };
        let known = self
            .witness_alias
            .as_ref()
            .or_else(|| group.options.failover.as_ref()?.witnesses.first());
        let shown = state
            .leads
            .record(name)
            .filter(|record| record.terms.mode != Mode::Off)
            .map(|record| Failover {
                mode: if record.is_automatic() {
                    FailoverMode::Automatic
                } else {
                    FailoverMode::Observe
                },
                witnesses: vec![known.unwrap_or(&record.terms.witness.name).clone()],
                lease: record.terms.lease,
                max_loss: record.terms.max_loss,
                rejoin: record.terms.rejoin,
            });
        if shown != group.options.failover
            && let Ok(group) = state.group_mut(name)
        {
            group.options.failover = shown;
        }
    }
}

/// Nodes of earlier releases do not read the incarnations in the record of another cluster, so no
/// node of their cluster may store them.
fn without_incarnations(change: &Change) -> Change {
    let mut change = change.clone();
    if let Change::Learn(record) | Change::Join(record) | Change::Propose(_, record) = &mut change {
        Arc::make_mut(record).incarnations.clear();
    }
    change
}

fn keep(state: &mut ClusterState, facts: &Facts) {
    super::unsafe_bootstrap::revalidate(state);
    let incarnations = Arc::make_mut(&mut state.incarnations);
    incarnations.kept_millis = facts.at_millis.max(incarnations.kept_millis + 1);
    let incarnation = incarnations.current().number;
    for vote in Arc::make_mut(&mut state.leads).votes.values_mut() {
        vote.acquaintance.assured = Assurance {
            incarnation,
            doubts: vote.acquaintance.doubts,
        };
    }
}

/// Returns the id of the incarnation of a group's follower, if it has yet to prove that it has
/// caught up with this cluster.
fn unproven_follower(state: &ClusterState, group: &str) -> Option<u64> {
    let candidacy = state
        .candidacy(group)
        .filter(|candidacy| candidacy.is_holder())?;
    candidacy
        .record()
        .incarnations
        .get(candidacy.other())
        .filter(|named| named.is_unproven)
        .map(|named| named.mark.id)
}

/// Makes the follower confirm the metadata of a group anew.
fn ask_for_confirmation(state: &mut ClusterState, group: &str) {
    let version = state.version;
    if let Some(part) = state
        .group_mut(group)
        .ok()
        .and_then(|group| group.confirmed.as_mut())
    {
        part.changed = version + 1;
    }
}

/// A lead guards the indices of its group, so the group must exist, and be shared with the other
/// contender.
fn check_group(state: &ClusterState, record: &Record) -> Result<()> {
    let group = state.group(&record.group)?;
    if group.peer.uuid == record.other(&state.cluster_uuid).uuid
        && record.is_contender(&state.cluster_uuid)
    {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "{} is shared with another cluster",
        named_group(&record.group)
    )))
}

/// Only a follower that has every acknowledged write may become an in-sync standby. It may have fallen behind
/// since the holder checked.
fn check_in_sync(state: &ClusterState, record: &Record) -> Result<()> {
    let other = &record.other(&state.cluster_uuid).uuid;
    let is_added = record.in_sync.contains(other)
        && state
            .leads
            .record(&record.group)
            .is_some_and(|before| !before.in_sync.contains(other));
    if is_added && !state.is_group_complete(&record.group, other) {
        return Err(Error::IllegalState {
            reason: format!(
                "the follower of {} is no longer complete",
                named_group(&record.group)
            ),
        });
    }
    Ok(())
}

/// Pauses a follower index whose primary was forced onto a stale or empty copy, if its group has
/// failover. This cluster may still be listed as an in-sync standby, and the pause keeps it from standing for
/// election.
pub(super) fn pause_after_data_loss(state: &mut ClusterState, index: &str, facts: &Facts) {
    if state
        .group_of_follower(index)
        .is_some_and(|group| state.leads.get(&group.name).is_some())
    {
        let reason = "A primary was allocated with data loss".to_owned();
        let pause = PauseReplication {
            follower_index: index.to_owned(),
            state: ReplicationState::Paused,
            reason,
            cause: None,
            epoch: None,
        };
        // This fails only if the replication is not running anyway.
        let _ = pause.apply(state, facts);
    }
}
