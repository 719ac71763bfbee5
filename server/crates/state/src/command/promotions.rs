//! Records promotions and their splits, and keeps the last readiness.
//!
//! A promotion is recorded by the command that makes it, so that none is missing after a crash.

use super::groups::PromoteGroup;
use super::{Facts, StopReplication, sources};
use crate::groups::{Group, Peer};
use crate::last_readiness::LastReadiness;
use crate::lead::Phase;
use crate::operations::{Scope, Step};
use crate::promotions::{
    Cause, GROUP_HISTORY_MAX, HISTORY_MAX, NAMES_MAX, NamedIndex, Occasion, Promotion, Promotions,
    Report, Shared, Split, Standing,
};
use crate::{ClusterState, ReplicationEntry};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::{Result, feature_level};

/// For how long further indices join the record of their occasion, in milliseconds.
const OCCASION_MILLIS: i64 = 600_000;

/// A change of what a cluster knows about outages.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum PromotionCommand {
    /// Promotes a follower outside a group, and records that.
    Open(StopReplication, Occasion),
    /// Takes the report of another cluster.
    Compare {
        /// That cluster.
        peer: Peer,
        /// Its report.
        report: Report,
        /// As for [`Split::is_writable`].
        without_lead: BTreeSet<String>,
    },
    /// Ends the splits with these ids, because both clusters are meant to go their own ways.
    Separate(Vec<String>),
    /// Stores or drops entries of [`ClusterState::last_readiness`].
    KeepReadiness(BTreeMap<String, Option<LastReadiness>>),
}

impl PromotionCommand {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &Facts) -> Result<()> {
        match self {
            PromotionCommand::Open(stop, occasion) => {
                let entry = state.replications.get(&stop.follower_index).cloned();
                sources::stop(state, stop)?;
                if let Some(entry) = entry {
                    record_index(state, facts, &entry, *occasion);
                }
            }
            PromotionCommand::Compare {
                peer,
                report,
                without_lead,
            } => {
                let after = state.splits_after(peer, report, without_lead, facts.at_millis);
                let splits = &mut Arc::make_mut(&mut state.promotions).splits;
                splits.retain(|_, split| split.peer.uuid != peer.uuid);
                splits.extend(after.into_iter().map(|(id, split)| (id, Arc::new(split))));
                state.note_reported_promotions(peer);
            }
            PromotionCommand::Separate(ids) => {
                let splits = &mut Arc::make_mut(&mut state.promotions).splits;
                for id in ids {
                    if let Some(split) = splits.remove(id).filter(|split| !split.is_promoted_here) {
                        splits.insert(
                            id.clone(),
                            Arc::new(Split {
                                standing: Standing::Ended,
                                ..Arc::unwrap_or_clone(split)
                            }),
                        );
                    }
                }
            }
            PromotionCommand::KeepReadiness(changes) => {
                for (key, kept) in changes {
                    match kept {
                        Some(kept) => state
                            .last_readiness
                            .insert(key.clone(), Arc::new(kept.clone())),
                        None => state.last_readiness.remove(key),
                    };
                }
            }
        }
        Ok(())
    }
}

/// Records that the follower of `entry` was promoted, unless that has dropped it.
fn record_index(
    state: &mut ClusterState,
    facts: &Facts,
    entry: &ReplicationEntry,
    mut occasion: Occasion,
) {
    let Some(name) = state
        .live_index(&entry.follower_uuid)
        .map(|index| index.name.clone())
    else {
        return;
    };
    if is_switching(state, |scope| {
        scope.group().is_none() && scope.covers(state, &name)
    }) {
        occasion.cause = Cause::Switchover;
    }
    let is_same = |known: &Arc<Promotion>| {
        (known.occasion, &known.leader_alias, &known.group)
            == (occasion, &entry.leader_alias, &None)
            && facts.at_millis - known.at_millis < OCCASION_MILLIS
    };
    let position = state.promotions.history.iter().rposition(is_same);
    let position = position.unwrap_or_else(|| {
        begin(
            state,
            facts,
            occasion,
            (&entry.leader_alias, &entry.leader_cluster),
            None,
        )
    });
    let record = Arc::make_mut(&mut Arc::make_mut(&mut state.promotions).history[position]);
    record.count += 1;
    if record.count <= NAMES_MAX {
        record.indices.push(name);
    }
    let number = record.number;
    split_index(state, number, entry);
}

/// Records the promotion of a group, which has turned `before` into `state`.
pub(super) fn record_group(
    before: &ClusterState,
    state: &mut ClusterState,
    facts: &Facts,
    command: &PromoteGroup,
) {
    if state.feature_level < feature_level::PROMOTION_RECORDS {
        return;
    }
    let Some(group) = before.groups.get(&command.group) else {
        return;
    };
    let cause = if is_switching(before, |scope| scope.group() == Some(group.name.as_str())) {
        Cause::Switchover
    } else if before
        .candidacy(&group.name)
        .is_some_and(|candidacy| candidacy.is_holder() && candidacy.record().phase == Phase::Taken)
    {
        Cause::Takeover
    } else {
        Cause::Promote
    };
    let opened = command
        .indices
        .iter()
        .filter_map(|opened| state.live_index(&opened.uuid));
    let indices: Vec<String> = opened
        .take(NAMES_MAX)
        .map(|index| index.name.clone())
        .collect();
    let missing = state
        .groups
        .get(&group.name)
        .into_iter()
        .flat_map(|group| &group.missing)
        .take(NAMES_MAX);
    let missing: BTreeMap<String, String> = missing
        .map(|(index, why)| (index.clone(), why.clone()))
        .collect();
    let position = begin(
        state,
        facts,
        cause.into(),
        (&group.rule.leader_alias, &group.peer.uuid),
        Some(&group.name),
    );
    let record = Arc::make_mut(&mut Arc::make_mut(&mut state.promotions).history[position]);
    (record.indices, record.count, record.missing) = (indices, command.indices.len(), missing);
    if before.feature_level >= feature_level::PROTECTION_STATUS {
        record.is_partial = !command.whole;
        record.cost = command.cost;
    }
    let number = record.number;
    let mut entries = command.indices.iter().filter_map(|opened| {
        before
            .replications
            .get(&before.index_by_uuid(&opened.uuid)?.name)
    });
    if !command.whole {
        entries.for_each(|entry| split_index(state, number, entry));
        return;
    }
    state.last_readiness.remove(&Group::rule_name(&group.name));
    if entries.all(|entry| !entry.has_own_history()) {
        let shared = Shared::Group {
            name: group.name.clone(),
            pattern: group.rule.pattern.clone(),
            excludes: group.rule.excludes.clone(),
        };
        add_split(state, format!("group/{number}"), group.peer.clone(), shared);
    }
}

/// Whether an operation with such a scope is at its promotion.
fn is_switching(state: &ClusterState, is_meant: impl Fn(&Scope) -> bool) -> bool {
    state
        .operations
        .running()
        .any(|operation| operation.step() == Some(Step::Promote) && is_meant(&operation.scope))
}

/// Adds a record without indices, and returns its position. Drops the oldest, and the splits that
/// have ended here unnoticed.
fn begin(
    state: &mut ClusterState,
    facts: &Facts,
    occasion: Occasion,
    (alias, cluster): (&str, &str),
    group: Option<&str>,
) -> usize {
    let keys = group
        .map(Group::rule_name)
        .into_iter()
        .chain([alias.to_owned()]);
    let kept: Vec<&Arc<LastReadiness>> = keys
        .filter_map(|key| state.last_readiness.get(&key))
        .collect();
    let problems = kept.iter().flat_map(|kept| kept.problems.clone()).collect();
    let readiness = kept
        .iter()
        .map(|kept| kept.at_millis)
        .min()
        .map(|at_millis| LastReadiness {
            at_millis,
            problems,
            ..Default::default()
        });
    let mut promotions = Promotions::clone(&state.promotions);
    promotions
        .splits
        .retain(|_, split| !split.is_promoted_here || !split.has_ended(state));
    let number = promotions.history.last().map_or(0, |last| last.number) + 1;
    let of_group = |known: &Arc<Promotion>| group.is_some() && known.group.as_deref() == group;
    if promotions
        .history
        .iter()
        .filter(|known| of_group(known))
        .count()
        >= GROUP_HISTORY_MAX
        && let Some(oldest) = promotions.history.iter().position(of_group)
    {
        promotions.history.remove(oldest);
    }
    if promotions.history.len() >= HISTORY_MAX {
        promotions.history.remove(0);
    }
    let position = promotions.history.len();
    promotions.history.push(Arc::new(Promotion {
        number,
        at_millis: facts.at_millis,
        occasion,
        group: group.map(str::to_owned),
        leader_alias: alias.to_owned(),
        leader_cluster: cluster.to_owned(),
        indices: Vec::new(),
        count: 0,
        missing: BTreeMap::new(),
        readiness,
        is_partial: false,
        cost: None,
    }));
    state.promotions = Arc::new(promotions);
    position
}

/// Notes the split of a promoted index. One with a history of its own has shared none that could
/// split.
fn split_index(state: &mut ClusterState, number: u64, entry: &ReplicationEntry) {
    if entry.has_own_history() {
        return;
    }
    let Some(index) = state.live_index(&entry.follower_uuid) else {
        return;
    };
    let promoted = NamedIndex {
        name: index.name.clone(),
        uuid: index.uuid.clone(),
    };
    let former = NamedIndex {
        name: entry.leader_index.clone(),
        uuid: entry.leader_uuid.clone(),
    };
    let peer = Peer {
        uuid: entry.leader_cluster.clone(),
        name: entry.leader_alias.clone(),
    };
    add_split(
        state,
        format!("index/{number}/{}", entry.follower_uuid),
        peer,
        Shared::Index { promoted, former },
    );
}

/// Stores a split. Earlier ones of the same group or index are over, because it has followed since.
fn add_split(state: &mut ClusterState, key: String, peer: Peer, shared: Shared) {
    if peer.uuid.is_empty() || peer.uuid == state.cluster_uuid {
        return;
    }
    let id = format!("{}/{key}", state.cluster_uuid);
    let split = Split {
        peer,
        is_promoted_here: true,
        shared,
        standing: Standing::Open,
    };
    let splits = &mut Arc::make_mut(&mut state.promotions).splits;
    let is_same = |known: &Split| match (known.indices(), split.indices()) {
        (Some((known, _)), Some((new, _))) => known.uuid == new.uuid,
        _ => known.group() == split.group(),
    };
    splits.retain(|_, known| !is_same(known));
    splits.insert(id, Arc::new(split));
}

#[cfg(test)]
mod tests {
    use super::super::tests::{
        cluster_with, create, facts, following, joined_as, start_all, stop_replication,
    };
    use super::super::{Command, DeleteIndex};
    use super::*;

    fn apply(state: &mut ClusterState, command: PromotionCommand) {
        command.apply(state, &facts()).unwrap();
    }

    fn promote(state: &mut ClusterState, name: &str, request: u64) {
        let start = following(create(name, 1, 0), "a", create("a", 1, 0).uuid);
        Command::StartReplication(Box::new(start))
            .apply(state, &mut facts())
            .unwrap();
        start_all(state, name);
        let Command::StopReplication(stop) = stop_replication(name) else {
            unreachable!()
        };
        apply(
            state,
            PromotionCommand::Open(
                stop,
                Occasion {
                    cause: Cause::Promote,
                    request,
                },
            ),
        );
    }

    /// Returns a former leader, and the cluster that has promoted the follower of its index.
    fn split_clusters() -> [ClusterState; 2] {
        let east = cluster_with(&[joined_as("n1", 1), Command::CreateIndex(create("a", 1, 0))]);
        let mut west = cluster_with(&[joined_as("n1", 1)]);
        promote(&mut west, "copy", 1);
        [
            ClusterState {
                cluster_uuid: "lc".into(),
                ..east
            },
            west,
        ]
    }

    /// Lets each cluster hear the other twice, and returns for each whether it knows of two
    /// leaders.
    fn compare(both: &mut [ClusterState; 2]) -> [bool; 2] {
        let peers = both.each_ref().map(|state| Peer {
            uuid: state.cluster_uuid.clone(),
            name: String::new(),
        });
        for from in [0, 1, 0, 1] {
            let report = both[from].report_splits(&peers[1 - from], &BTreeSet::new());
            apply(
                &mut both[1 - from],
                PromotionCommand::Compare {
                    peer: peers[from].clone(),
                    report,
                    without_lead: BTreeSet::new(),
                },
            );
        }
        both.each_ref().map(|state| {
            state
                .promotions
                .splits
                .values()
                .any(|split| split.two_leaders_since().is_some())
        })
    }

    #[test]
    fn both_clusters_know_of_two_leaders_until_one_is_separated_or_deletes_its_index() {
        for (side, deleted) in [(0, None), (1, None), (0, Some("a")), (1, Some("copy"))] {
            let mut both = split_clusters();
            assert_eq!(compare(&mut both), [true, true]);
            let ids = both[side].promotions.splits.keys().cloned().collect();
            match deleted {
                Some(name) => DeleteIndex {
                    uuids: vec![create(name, 1, 0).uuid],
                }
                .apply(&mut both[side])
                .unwrap(),
                None => apply(&mut both[side], PromotionCommand::Separate(ids)),
            }
            assert_eq!(compare(&mut both), [false, false]);
            assert!(
                both.iter().all(|state| state.promotions.splits.is_empty()),
                "{side} {deleted:?}"
            );
        }
    }

    #[test]
    fn a_former_leader_with_a_write_block_is_no_second_leader_while_it_has_it() {
        let mut both = split_clusters();
        for (is_blocked, expected) in [("true", false), ("false", true)] {
            let index = Arc::make_mut(both[0].indices.get_mut("a").unwrap());
            Arc::make_mut(&mut index.settings).set("index.blocks.write", is_blocked);
            assert_eq!(compare(&mut both), [expected; 2]);
        }
    }

    #[test]
    fn the_indices_of_a_request_share_a_record_and_the_oldest_records_go() {
        let [_, mut west] = split_clusters();
        promote(&mut west, "second", 1);
        assert_eq!(west.promotions.history[0].indices, ["copy", "second"]);
        (2..HISTORY_MAX as u64 + 2)
            .for_each(|request| promote(&mut west, &format!("index-{request}"), request));
        assert_eq!(
            (
                west.promotions.history.len(),
                west.promotions.history[0].number
            ),
            (HISTORY_MAX, 2)
        );
    }

    #[test]
    fn a_group_that_is_promoted_often_pushes_out_only_its_own_records() {
        let [_, mut west] = split_clusters();
        for group in ["rare"].into_iter().chain(["often"; 12]) {
            begin(
                &mut west,
                &facts(),
                Cause::Switchover.into(),
                ("east", "lc"),
                Some(group),
            );
        }
        let numbers: Vec<u64> = west
            .promotions
            .history
            .iter()
            .map(|promotion| promotion.number)
            .collect();
        assert_eq!(numbers, [1, 2, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14]);
    }
}
