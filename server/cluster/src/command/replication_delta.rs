//! Deltas: an index that is there already follows again, and a shard has come to its leader's state by what differs.

use super::replication::{entry_of, in_use, stale};
use super::shards::{copies_of, metadata_of};
use super::{Facts, PrimaryClaim, SyncFollower};
use crate::allocation::{Scope, allocate};
use crate::state::{
    ClusterState, DeltaOutcome, IndexOrigin, IndexState, ReplicationEntry, ReplicationState, ShardDelta, ShardRouting, Unassigned,
    UnassignedReason,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::mapping::Mapping;
use tandem_common::settings::catalogue::LEADER_INDEX;
use tandem_common::{IndexUuid, Result, Settings};

/// An index that is there becomes the follower of one whose history it shares. From here on it takes no writes; what it has
/// above the shared history goes, shard by shard, when the delta of that shard is complete.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FollowAgain {
    /// The index.
    pub follower_index: String,
    /// Its identity.
    pub follower_uuid: IndexUuid,
    /// The connection.
    pub leader_alias: String,
    /// The leader index.
    pub leader_index: String,
    /// The leader index's identity.
    pub leader_uuid: IndexUuid,
    /// The identity of the leader's cluster.
    pub leader_cluster: String,
    /// Settings that override the leader's.
    pub overrides: Settings,
    /// The leader's mapping, whole: what the two sides added by themselves under equal versions is not the same.
    pub mapping: Mapping,
    /// The leader's settings and aliases.
    pub metadata: SyncFollower,
    /// Names the deltas of the shards.
    pub delta_id: u64,
}

/// A shard of a follower has come to a state of its leader's by what differs: its primary holds that state, and no other copy
/// does. They do not count any more and are made anew from the primary.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FinishDelta {
    /// The follower index's name.
    pub follower_index: String,
    /// Its identity.
    pub uuid: IndexUuid,
    /// The shard.
    pub shard: u32,
    /// The delta.
    pub delta_id: u64,
    /// The primary that has the new state.
    pub by: PrimaryClaim,
    /// What it did.
    pub outcome: DeltaOutcome,
}

impl FollowAgain {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        if state.replications.contains_key(&self.follower_index) {
            return Err(in_use(&self.follower_index));
        }
        let mut changed = state.clone();
        let index = changed.indices.get_mut(&self.follower_index);
        let index = index.filter(|index| index.uuid == self.follower_uuid && index.state == IndexState::Open);
        let index = Arc::make_mut(index.ok_or_else(|| stale(&self.follower_index))?);
        let leader = format!("{}:{}", self.leader_alias, self.leader_index);
        Arc::make_mut(&mut index.settings).set(LEADER_INDEX.key, leader);
        index.settings_version += 1;
        index.mapping = Arc::new(self.mapping.clone());
        index.origin =
            IndexOrigin::Leader { alias: self.leader_alias.clone(), index: self.leader_index.clone(), uuid: self.leader_uuid.clone() };
        // Each primary changes its part under a new term: what was sequenced under the old one is fenced.
        index.shards.iter_mut().for_each(|shard| shard.primary_term.0 += 1);
        let shards = u32::try_from(index.shards.len()).unwrap_or(u32::MAX);
        let entry = ReplicationEntry {
            epoch: self.metadata.epoch,
            state: ReplicationState::Running,
            reason: "User initiated".into(),
            still_since_millis: None,
            leader_alias: self.leader_alias.clone(),
            leader_index: self.leader_index.clone(),
            leader_uuid: self.leader_uuid.clone(),
            leader_cluster: self.leader_cluster.clone(),
            follower_uuid: self.follower_uuid.clone(),
            overrides: self.overrides.clone(),
            taken_over: Default::default(),
            deltas: (0..shards).map(|shard| (shard, ShardDelta::Wanted { id: self.delta_id })).collect(),
        };
        changed.replications.insert(self.follower_index.clone(), Arc::new(entry));
        self.metadata.apply(&mut changed, facts)?;
        *state = changed;
        Ok(())
    }
}

impl FinishDelta {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let entry = entry_of(state, &self.follower_index).map_err(|_| stale(&self.follower_index))?;
        let wanted = entry.deltas.get(&self.shard).and_then(ShardDelta::wanted);
        if entry.follower_uuid != self.uuid || wanted != Some(self.delta_id) {
            return Err(stale(&self.follower_index));
        }
        self.by.check(state, &self.uuid, self.shard)?;
        let shard = metadata_of(state, &self.uuid, self.shard)?;
        shard.in_sync = [self.by.allocation_id.clone()].into();
        // The store was opened anew: it serves under a term that comes after that.
        shard.primary_term.0 += 1;
        let copies = copies_of(state, &self.uuid, self.shard)?;
        copies.retain(|copy| !copy.is_target());
        for copy in copies.iter_mut().filter(|copy| copy.allocation_id.as_ref() != Some(&self.by.allocation_id)) {
            let why = Unassigned {
                details: "its primary has come to the state of its leader by a delta".into(),
                last_node: copy.node.clone(),
                ..Unassigned::new(UnassignedReason::AllocationFailed, facts.at_millis)
            };
            *copy = ShardRouting::unassigned(false, why);
        }
        let done = ShardDelta::Done(Box::new(self.outcome.clone()));
        Arc::make_mut(entry_of(state, &self.follower_index)?).deltas.insert(self.shard, done);
        allocate(state, facts, Scope::Shard(&self.uuid, self.shard));
        Ok(())
    }
}

/// Shards of a follower that cannot go on by operations.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct WantedDeltas {
    /// Names them.
    pub id: u64,
    /// The shards.
    pub shards: Vec<u32>,
    /// The leader's mapping, whole, as in [`FollowAgain`]; `None` when no shard is named.
    #[serde(default)]
    pub mapping: Option<Mapping>,
}

/// The leader of a running follower has taken over a history that forks from the one followed: shards come to it by what differs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FollowFork {
    /// The follower index's name.
    pub follower_index: String,
    /// The entry as the submitter knew it.
    pub epoch: u64,
    /// The shards.
    pub deltas: WantedDeltas,
}

impl WantedDeltas {
    pub(super) fn note(&self, state: &mut ClusterState, follower: &str) -> Result<()> {
        let entry = Arc::make_mut(entry_of(state, follower)?);
        entry.deltas.extend(self.shards.iter().map(|shard| (*shard, ShardDelta::Wanted { id: self.id })));
        if let (Some(mapping), Some(index)) = (&self.mapping, state.indices.get_mut(follower)) {
            Arc::make_mut(index).mapping = Arc::new(mapping.clone());
        }
        Ok(())
    }
}

impl FollowFork {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let entry = entry_of(state, &self.follower_index)?;
        if entry.epoch != self.epoch || entry.state != ReplicationState::Running {
            return Err(stale(&self.follower_index));
        }
        self.deltas.note(state, &self.follower_index)
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{cluster_with, create, facts, joined_as, start_all};
    use super::super::{Command, PauseReplication, ResumeReplication, StopReplication, shards};
    use super::*;
    use crate::state::{CopyState, LeaderVersions};
    use tandem_common::{Error, HistoryId, PrimaryTerm};

    fn follow_again(name: &str) -> Command {
        let mut settings = Settings::new();
        settings.set("index.refresh_interval", "7s");
        let mut mapping = Mapping::default();
        mapping.version = 3;
        Command::FollowAgain(Box::new(FollowAgain {
            follower_index: name.into(),
            follower_uuid: IndexUuid(format!("u-{name}")),
            leader_alias: "west".into(),
            leader_index: "l".into(),
            leader_uuid: IndexUuid("lu".into()),
            leader_cluster: "lc".into(),
            overrides: Settings::new(),
            mapping,
            metadata: SyncFollower {
                follower_index: name.into(),
                epoch: 1,
                changes: settings,
                reopen: false,
                aliases: [("anew".to_owned(), Default::default())].into(),
                taken_over: LeaderVersions { settings: 4, aliases: 5 },
            },
            delta_id: 77,
        }))
    }

    /// Two nodes, and an index with a replica on the other one, all started.
    fn two_nodes() -> ClusterState {
        let mut state = cluster_with(&[joined_as("n1", 1), joined_as("n2", 2), Command::CreateIndex(create("f", 2, 1))]);
        start_all(&mut state, "f");
        let uuid = state.indices["f"].uuid.clone();
        for shard in 0..2 {
            let by = Some(claim(&state, shard));
            let replica = state.copies(&uuid, shard).iter().find(|copy| !copy.primary).unwrap().allocation_id.clone().unwrap();
            let started = shards::ShardStarted { by, ..shards::started(&uuid, shard, &replica) };
            Command::ShardStarted(started).apply(&mut state, &mut facts()).unwrap();
        }
        state
    }

    fn claim(state: &ClusterState, shard: u32) -> PrimaryClaim {
        let index = &state.indices["f"];
        let allocation_id = state.primary(&index.uuid, shard).unwrap().allocation_id.clone().unwrap();
        PrimaryClaim { allocation_id, primary_term: index.shards[shard as usize].primary_term }
    }

    fn finish(state: &ClusterState, shard: u32, delta_id: u64) -> FinishDelta {
        let outcome = DeltaOutcome { dropped: 3, ..DeltaOutcome::default() };
        let uuid = state.indices["f"].uuid.clone();
        FinishDelta { follower_index: "f".into(), uuid, shard, delta_id, by: claim(state, shard), outcome }
    }

    #[test]
    fn an_index_that_follows_again_takes_no_writes_and_waits_for_its_deltas() {
        let mut state = two_nodes();
        let terms: Vec<PrimaryTerm> = state.indices["f"].shards.iter().map(|shard| shard.primary_term).collect();
        follow_again("f").apply(&mut state, &mut facts()).unwrap();
        let (index, entry) = (&state.indices["f"], &state.replications["f"]);
        assert_eq!(state.write_blocks(index)[0].id, 1000);
        assert!(index.shards.iter().zip(&terms).all(|(shard, before)| shard.primary_term > *before));
        assert_eq!(index.settings.text("index.refresh_interval"), Some("7s"));
        assert_eq!(index.settings.text(LEADER_INDEX.key), Some("west:l"));
        assert!(index.aliases.contains_key("anew") && index.mapping.version == 3);
        assert!(entry.deltas.len() == 2 && entry.deltas.values().all(|delta| delta.wanted() == Some(77)));
        assert_eq!(entry.taken_over, LeaderVersions { settings: 4, aliases: 5 });
        let before = state.clone();
        let again = follow_again("f").apply(&mut state, &mut facts()).unwrap_err();
        assert!(matches!(again, Error::IllegalArgument { .. }), "{again}");
        let mut gone = cluster_with(&[joined_as("n1", 1)]);
        assert!(follow_again("f").apply(&mut gone, &mut facts()).is_err() && gone.replications.is_empty());
        assert_eq!(state, before);
    }

    #[test]
    fn after_a_delta_only_the_primary_counts_and_the_other_copies_are_made_anew() {
        let mut state = two_nodes();
        follow_again("f").apply(&mut state, &mut facts()).unwrap();
        let uuid = state.indices["f"].uuid.clone();
        let before = state.copies(&uuid, 0).to_vec();
        let done = finish(&state, 0, 77);
        Command::FinishDelta(done.clone()).apply(&mut state, &mut facts()).unwrap();
        let shard = &state.indices["f"].shards[0];
        assert_eq!(shard.in_sync, [done.by.allocation_id.clone()].into());
        assert_eq!(shard.primary_term.0, done.by.primary_term.0 + 1);
        let after = state.copies(&uuid, 0);
        assert_eq!(after[0], before[0], "the primary goes on");
        assert!(after[1].state != CopyState::Started && after[1].allocation_id != before[1].allocation_id);
        assert!(state.copies(&uuid, 1).iter().all(ShardRouting::is_started), "the other shard is as it was");
        assert_eq!(state.replications["f"].deltas[&0], ShardDelta::Done(Box::new(done.outcome)));
        assert_eq!(state.replications["f"].deltas[&1].wanted(), Some(77));
    }

    #[test]
    fn a_report_of_another_delta_or_of_a_primary_that_is_one_no_longer_is_refused() {
        let mut state = two_nodes();
        let early = finish(&state, 0, 77);
        assert!(Command::FinishDelta(early.clone()).apply(&mut state, &mut facts()).is_err(), "nothing follows");
        follow_again("f").apply(&mut state, &mut facts()).unwrap();
        let good = finish(&state, 0, 77);
        let bad = [
            early,
            FinishDelta { delta_id: 78, ..good.clone() },
            FinishDelta { uuid: IndexUuid("other".into()), ..good.clone() },
            FinishDelta { by: PrimaryClaim { allocation_id: finish(&state, 1, 77).by.allocation_id, ..good.by.clone() }, ..good.clone() },
        ];
        for (number, report) in bad.into_iter().enumerate() {
            let before = state.clone();
            assert!(Command::FinishDelta(report).apply(&mut state, &mut facts()).is_err(), "report {number}");
            assert_eq!(state, before, "report {number}");
        }
        Command::FinishDelta(good.clone()).apply(&mut state, &mut facts()).unwrap();
        assert!(Command::FinishDelta(good).apply(&mut state, &mut facts()).is_err(), "it is done");
    }

    #[test]
    fn a_delta_waits_while_its_index_is_paused_and_goes_with_the_replication() {
        let mut state = two_nodes();
        follow_again("f").apply(&mut state, &mut facts()).unwrap();
        let pause = PauseReplication { follower_index: "f".into(), state: ReplicationState::Paused, reason: "r".into(), epoch: Some(1) };
        Command::PauseReplication(pause).apply(&mut state, &mut facts()).unwrap();
        let deltas = WantedDeltas { id: 9, shards: vec![1], mapping: None };
        Command::ResumeReplication(ResumeReplication { follower_index: "f".into(), deltas }).apply(&mut state, &mut facts()).unwrap();
        let wanted: Vec<_> = state.replications["f"].deltas.values().map(ShardDelta::wanted).collect();
        assert_eq!(wanted, [Some(77), Some(9)]);
        let stop = StopReplication {
            follower_index: "f".into(),
            histories: vec![HistoryId("a".into()), HistoryId("b".into())],
            highest_op_term: PrimaryTerm(0),
            term_offset: 1,
        };
        Command::StopReplication(stop).apply(&mut state, &mut facts()).unwrap();
        assert!(state.replications.is_empty() && state.write_blocks(&state.indices["f"]).is_empty());
    }
}
