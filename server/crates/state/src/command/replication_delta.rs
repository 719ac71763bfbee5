//! The commands that start and finish delta resyncs of follower shards.

use super::replication::{entry_of, in_use, stale};
use super::shards::{copies_of, metadata_of};
use super::{Facts, PrimaryClaim, SyncFollower};
use crate::allocation::{Scope, allocate};
use crate::{
    ClusterState, DeltaOutcome, IndexOrigin, IndexState, ReplicationEntry, ReplicationState,
    ShardDelta, ShardRouting, Unassigned, UnassignedReason, UseRoles,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::settings::catalogue::LEADER_INDEX;
use tandem_common::{IndexUuid, Result, Settings, feature_level};
use tandem_mapping::Mapping;

/// Makes an existing index follow a leader whose history it shares. The index rejects client writes
/// from now on. Each shard discards its changes after the shared history when its delta resync
/// completes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FollowAgain {
    /// The follower index's name.
    pub follower_index: String,
    /// The follower index's UUID.
    pub follower_uuid: IndexUuid,
    /// The remote cluster alias.
    pub leader_alias: String,
    /// The leader index.
    pub leader_index: String,
    /// The leader index's UUID.
    pub leader_uuid: IndexUuid,
    /// The leader cluster's UUID.
    pub leader_cluster: String,
    /// Settings that override the leader's.
    pub overrides: Settings,
    /// The leader's full mapping. The two sides may have added different fields under the same
    /// mapping version.
    pub mapping: Mapping,
    /// The leader's settings and aliases.
    pub metadata: SyncFollower,
    /// The id of the shards' delta resyncs.
    pub delta_id: u64,
    /// The roles that the replication runs under.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roles: Option<UseRoles>,
    /// The lifecycle policy of the leader index.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_policy: Option<String>,
    /// The state of the leader cluster that its index was described in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_position: Option<crate::lineage::StatePosition>,
}

/// Records that a follower shard has finished its delta resync. Only the primary holds the new
/// state, so the other copies leave the in-sync set and recover from the primary, unless the resync
/// was in place.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FinishDelta {
    /// The follower index's name.
    pub follower_index: String,
    /// The follower index's UUID.
    pub uuid: IndexUuid,
    /// The shard.
    pub shard: u32,
    /// The id of the delta resync.
    pub delta_id: u64,
    /// The primary that has the new state.
    pub by: PrimaryClaim,
    /// The result of the delta resync.
    pub outcome: DeltaOutcome,
    /// Whether the primary has only adopted the leader's history, as its replicas will. Only for a
    /// resync with `keeps_mapping`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_in_place: bool,
}

impl FollowAgain {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        if state.replications.contains_key(&self.follower_index) {
            return Err(in_use(&self.follower_index));
        }
        if state
            .indices
            .get(&self.follower_index)
            .is_none_or(|index| index.state != IndexState::Open)
        {
            return Err(stale(&self.follower_index));
        }
        let mut changed = state.clone();
        self.follow(&mut changed)?;
        self.metadata.apply(&mut changed, facts)?;
        super::delay::note_following_again(&mut changed, &self.follower_index);
        super::standby::keep_given_up(
            &mut changed,
            facts,
            state,
            &state.indices[&self.follower_index],
            &self.metadata.aliases,
        );
        *state = changed;
        Ok(())
    }

    /// Makes the index a follower with the leader's mapping, in place of any replication that it
    /// has. Settings and aliases stay.
    pub(super) fn follow(&self, state: &mut ClusterState) -> Result<()> {
        let index = state
            .indices
            .get_mut(&self.follower_index)
            .filter(|index| index.uuid == self.follower_uuid);
        let index = Arc::make_mut(index.ok_or_else(|| stale(&self.follower_index))?);
        let leader = format!("{}:{}", self.leader_alias, self.leader_index);
        Arc::make_mut(&mut index.settings).set(LEADER_INDEX.key, leader);
        index.settings_version += 1;
        index.own_filters.clear();
        index.shared_settings = Settings::new();
        let own_mapping = Arc::clone(&index.mapping);
        index.replace_mapping(&self.mapping);
        let keeps_mapping =
            state.feature_level >= feature_level::RESYNC_IN_PLACE && index.mapping == own_mapping;
        index.origin = IndexOrigin::Leader {
            alias: self.leader_alias.clone(),
            index: self.leader_index.clone(),
            uuid: self.leader_uuid.clone(),
        };
        // Each primary becomes a follower under a new term, which fences operations sequenced under
        // the old term.
        index
            .shards
            .iter_mut()
            .for_each(|shard| shard.primary_term.0 += 1);
        let shards = u32::try_from(index.shards.len()).unwrap_or(u32::MAX);
        let entry = ReplicationEntry {
            epoch: self.metadata.epoch,
            state: ReplicationState::Running,
            reason: "User initiated".into(),
            pause_cause: None,
            still_since_millis: None,
            leader_alias: self.leader_alias.clone(),
            leader_index: self.leader_index.clone(),
            leader_uuid: self.leader_uuid.clone(),
            leader_cluster: self.leader_cluster.clone(),
            follower_uuid: self.follower_uuid.clone(),
            overrides: self.overrides.clone(),
            taken_over: Default::default(),
            deltas: (0..shards)
                .map(|shard| {
                    (
                        shard,
                        ShardDelta::Wanted {
                            id: self.delta_id,
                            is_lossless: false,
                            keeps_mapping,
                        },
                    )
                })
                .collect(),
            roles: self.roles.clone(),
            leader_policy: self.leader_policy.clone(),
            leader_position: self.leader_position.clone(),
            contact: crate::lineage::Contact::at(state, self.leader_position.as_ref()),
            replaced_by: Default::default(),
            aliases_due: None,
            aliases_withheld: Default::default(),
            filled_from: None,
            taken: None,
            own_history: false,
            rest: None,
        };
        state
            .replications
            .insert(self.follower_index.clone(), Arc::new(entry));
        super::synchronous::forget_index(state, &self.follower_uuid);
        Ok(())
    }
}

impl FinishDelta {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let entry =
            entry_of(state, &self.follower_index).map_err(|_| stale(&self.follower_index))?;
        let wanted = entry.deltas.get(&self.shard).and_then(ShardDelta::wanted);
        if entry.follower_uuid != self.uuid || wanted != Some(self.delta_id) {
            return Err(stale(&self.follower_index));
        }
        self.by.check(state, &self.uuid, self.shard)?;
        let shard = metadata_of(state, &self.uuid, self.shard)?;
        // A reopened store needs a term committed after the reopening. Replicas learn of another
        // history only in a new term.
        shard.primary_term.0 += 1;
        if !self.is_in_place {
            shard.in_sync = [self.by.allocation_id.clone()].into();
            self.unassign_replicas(state, facts)?;
        }
        let done = ShardDelta::Done(Box::new(self.outcome.clone()));
        Arc::make_mut(entry_of(state, &self.follower_index)?)
            .deltas
            .insert(self.shard, done);
        allocate(state, facts, Scope::Shard(&self.uuid, self.shard));
        Ok(())
    }

    fn unassign_replicas(&self, state: &mut ClusterState, facts: &Facts) -> Result<()> {
        let copies = copies_of(state, &self.uuid, self.shard)?;
        copies.retain(|copy| !copy.is_target());
        for copy in copies
            .iter_mut()
            .filter(|copy| copy.allocation_id.as_ref() != Some(&self.by.allocation_id))
        {
            let why = Unassigned {
                details: "its primary has come to the state of its leader by a delta".into(),
                last_node: copy.node.clone(),
                ..Unassigned::new(UnassignedReason::AllocationFailed, facts.at_millis)
            };
            *copy = ShardRouting::unassigned(false, why);
        }
        Ok(())
    }
}

/// The follower shards that cannot catch up by replaying operations and need a delta resync.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct WantedDeltas {
    /// The id of the delta resyncs.
    pub id: u64,
    /// The shards.
    pub shards: Vec<u32>,
    /// The leader's full mapping, as in [`FollowAgain`]; `None` if `shards` is empty or the resync
    /// is lossless.
    #[serde(default)]
    pub mapping: Option<Mapping>,
    /// As in [`ShardDelta::Wanted`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_lossless: bool,
}

/// Requests delta resyncs for a running follower whose leader has switched to a fork of the
/// followed history, or no longer retains the operations that its standby lacks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FollowFork {
    /// The follower index's name.
    pub follower_index: String,
    /// The entry's epoch as the submitter saw it.
    pub epoch: u64,
    /// The shards to resync.
    pub deltas: WantedDeltas,
}

impl WantedDeltas {
    pub(super) fn note(&self, state: &mut ClusterState, follower: &str) -> Result<()> {
        if !self.shards.is_empty() {
            super::delay::note_resync(state, follower, &self.shards);
        }
        let entry = Arc::make_mut(entry_of(state, follower)?);
        let wanted = ShardDelta::Wanted {
            id: self.id,
            is_lossless: self.is_lossless,
            keeps_mapping: false,
        };
        entry
            .deltas
            .extend(self.shards.iter().map(|shard| (*shard, wanted.clone())));
        for delta in entry.deltas.values_mut() {
            if let ShardDelta::Wanted { keeps_mapping, .. } = delta {
                *keeps_mapping &= self.mapping.is_none();
            }
        }
        if let (Some(mapping), Some(index)) = (&self.mapping, state.indices.get_mut(follower)) {
            let index = Arc::make_mut(index);
            // The mapping version may go back. Delayed followers of this index tell its old
            // mappings from the new by the settings version.
            index.settings_version +=
                u64::from(state.feature_level >= feature_level::DELAY_ACROSS_FORKS);
            index.replace_mapping(mapping);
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
    use crate::{CopyState, LeaderVersions};
    use tandem_common::{Error, HistoryId, PrimaryTerm};

    fn follow_again(name: &str) -> Command {
        let mut settings = Settings::new();
        settings.set("index.refresh_interval", "7s");
        let mut mapping = Mapping::default();
        mapping.version = 3;
        Command::FollowAgain(Box::new(FollowAgain {
            roles: None,
            leader_policy: None,
            leader_position: None,
            follower_index: name.into(),
            follower_uuid: IndexUuid(format!("u-{name}")),
            leader_alias: "west".into(),
            leader_index: "l".into(),
            leader_uuid: IndexUuid("lu".into()),
            leader_cluster: "lc".into(),
            overrides: Settings::new(),
            mapping,
            metadata: SyncFollower {
                aliases_withheld: Default::default(),
                follower_index: name.into(),
                epoch: 1,
                changes: settings,
                reopen: false,
                aliases: [("anew".to_owned(), Default::default())].into(),
                taken_over: LeaderVersions {
                    settings: 4,
                    aliases: 5,
                },
                leader_position: None,
            },
            delta_id: 77,
        }))
    }

    /// Two nodes, and an index with a replica on the other one, all started.
    fn two_nodes() -> ClusterState {
        let mut state = cluster_with(&[
            joined_as("n1", 1),
            joined_as("n2", 2),
            Command::CreateIndex(create("f", 2, 1)),
        ]);
        start_all(&mut state, "f");
        let uuid = state.indices["f"].uuid.clone();
        for shard in 0..2 {
            let by = Some(claim(&state, shard));
            let replica = state
                .copies(&uuid, shard)
                .iter()
                .find(|copy| !copy.primary)
                .unwrap()
                .allocation_id
                .clone()
                .unwrap();
            let started = shards::ShardStarted {
                by,
                ..shards::started(&uuid, shard, &replica)
            };
            Command::ShardStarted(started)
                .apply(&mut state, &mut facts())
                .unwrap();
        }
        state
    }

    fn claim(state: &ClusterState, shard: u32) -> PrimaryClaim {
        let index = &state.indices["f"];
        let allocation_id = state
            .primary(&index.uuid, shard)
            .unwrap()
            .allocation_id
            .clone()
            .unwrap();
        PrimaryClaim {
            allocation_id,
            primary_term: index.shards[shard as usize].primary_term,
        }
    }

    fn finish(state: &ClusterState, shard: u32, delta_id: u64) -> FinishDelta {
        let outcome = DeltaOutcome {
            dropped: 3,
            ..DeltaOutcome::default()
        };
        let uuid = state.indices["f"].uuid.clone();
        FinishDelta {
            follower_index: "f".into(),
            uuid,
            shard,
            delta_id,
            by: claim(state, shard),
            outcome,
            is_in_place: false,
        }
    }

    #[test]
    fn an_index_that_follows_again_takes_no_writes_and_waits_for_its_deltas() {
        let mut state = two_nodes();
        let terms: Vec<PrimaryTerm> = state.indices["f"]
            .shards
            .iter()
            .map(|shard| shard.primary_term)
            .collect();
        follow_again("f").apply(&mut state, &mut facts()).unwrap();
        let index = &state.indices["f"];
        let entry = &state.replications["f"];
        assert_eq!(state.write_blocks(index)[0].id, 1000);
        assert!(
            index
                .shards
                .iter()
                .zip(&terms)
                .all(|(shard, before)| shard.primary_term > *before)
        );
        assert_eq!(index.settings.text("index.refresh_interval"), Some("7s"));
        assert_eq!(index.settings.text(LEADER_INDEX.key), Some("west:l"));
        assert!(index.aliases.contains_key("anew") && index.mapping.version == 3);
        assert!(
            entry.deltas.len() == 2
                && entry
                    .deltas
                    .values()
                    .all(|delta| delta.wanted() == Some(77))
        );
        assert_eq!(
            entry.taken_over,
            LeaderVersions {
                settings: 4,
                aliases: 5
            }
        );
        let before = state.clone();
        let again = follow_again("f")
            .apply(&mut state, &mut facts())
            .unwrap_err();
        assert!(matches!(again, Error::IllegalArgument { .. }), "{again}");
        let mut gone = cluster_with(&[joined_as("n1", 1)]);
        assert!(
            follow_again("f").apply(&mut gone, &mut facts()).is_err()
                && gone.replications.is_empty()
        );
        assert_eq!(state, before);
    }

    #[test]
    fn after_a_delta_resync_only_the_primary_is_in_sync_and_the_replicas_are_rebuilt() {
        let mut state = two_nodes();
        follow_again("f").apply(&mut state, &mut facts()).unwrap();
        let uuid = state.indices["f"].uuid.clone();
        let before = state.copies(&uuid, 0).to_vec();
        let done = finish(&state, 0, 77);
        Command::FinishDelta(done.clone())
            .apply(&mut state, &mut facts())
            .unwrap();
        let shard = &state.indices["f"].shards[0];
        assert_eq!(shard.in_sync, [done.by.allocation_id.clone()].into());
        assert_eq!(shard.primary_term.0, done.by.primary_term.0 + 1);
        let after = state.copies(&uuid, 0);
        assert_eq!(after[0], before[0], "the primary goes on");
        assert!(
            after[1].state != CopyState::Started
                && after[1].allocation_id != before[1].allocation_id
        );
        assert!(
            state.copies(&uuid, 1).iter().all(ShardRouting::is_started),
            "the other shard is as it was"
        );
        assert_eq!(
            state.replications["f"].deltas[&0],
            ShardDelta::Done(Box::new(done.outcome))
        );
        assert_eq!(state.replications["f"].deltas[&1].wanted(), Some(77));
    }

    #[test]
    fn only_an_index_that_has_the_leaders_mapping_may_resync_in_place() {
        let keeps = |state: &ClusterState| {
            matches!(
                state.replications["f"].deltas[&0],
                ShardDelta::Wanted {
                    keeps_mapping: true,
                    ..
                }
            )
        };
        let followed = |level: u32, has_mapping: bool| {
            let mut state = two_nodes();
            let Command::FollowAgain(mut command) = follow_again("f") else {
                unreachable!()
            };
            if has_mapping {
                command.mapping = Mapping::clone(&state.indices["f"].mapping);
            }
            state.feature_level = level;
            command.apply(&mut state, &mut facts()).unwrap();
            state
        };
        assert_eq!(
            [(13, true), (13, false), (12, true)].map(|(level, has)| keeps(&followed(level, has))),
            [true, false, false]
        );

        let mut state = followed(13, true);
        let deltas = WantedDeltas {
            id: 9,
            shards: vec![1],
            mapping: Some(Mapping::default()),
            is_lossless: false,
        };
        FollowFork {
            follower_index: "f".into(),
            epoch: 1,
            deltas,
        }
        .apply(&mut state)
        .unwrap();
        assert!(!keeps(&state), "the mapping was replaced for another shard");
    }

    #[test]
    fn after_a_resync_in_place_the_replicas_stay_in_sync_under_a_new_term() {
        let mut state = two_nodes();
        follow_again("f").apply(&mut state, &mut facts()).unwrap();
        let uuid = state.indices["f"].uuid.clone();
        let before = state.clone();
        Command::FinishDelta(FinishDelta {
            is_in_place: true,
            ..finish(&state, 0, 77)
        })
        .apply(&mut state, &mut facts())
        .unwrap();
        let [was, is] = [&before, &state].map(|state| state.indices["f"].shards[0].clone());
        assert_eq!(
            (is.in_sync.len(), is.primary_term.0),
            (2, was.primary_term.0 + 1)
        );
        assert_eq!(state.copies(&uuid, 0), before.copies(&uuid, 0));
    }

    #[test]
    fn a_report_of_another_delta_resync_or_from_a_stale_primary_is_rejected() {
        let mut state = two_nodes();
        let early = finish(&state, 0, 77);
        assert!(
            Command::FinishDelta(early.clone())
                .apply(&mut state, &mut facts())
                .is_err(),
            "nothing follows"
        );
        follow_again("f").apply(&mut state, &mut facts()).unwrap();
        let good = finish(&state, 0, 77);
        let bad = [
            early,
            FinishDelta {
                delta_id: 78,
                ..good.clone()
            },
            FinishDelta {
                uuid: IndexUuid("other".into()),
                ..good.clone()
            },
            FinishDelta {
                by: PrimaryClaim {
                    allocation_id: finish(&state, 1, 77).by.allocation_id,
                    ..good.by.clone()
                },
                ..good.clone()
            },
        ];
        for (number, report) in bad.into_iter().enumerate() {
            let before = state.clone();
            assert!(
                Command::FinishDelta(report)
                    .apply(&mut state, &mut facts())
                    .is_err(),
                "report {number}"
            );
            assert_eq!(state, before, "report {number}");
        }
        Command::FinishDelta(good.clone())
            .apply(&mut state, &mut facts())
            .unwrap();
        assert!(
            Command::FinishDelta(good)
                .apply(&mut state, &mut facts())
                .is_err(),
            "it is done"
        );
    }

    #[test]
    fn a_delta_resync_waits_while_its_index_is_paused_and_is_dropped_when_replication_stops() {
        let mut state = two_nodes();
        follow_again("f").apply(&mut state, &mut facts()).unwrap();
        let pause = PauseReplication {
            follower_index: "f".into(),
            state: ReplicationState::Paused,
            reason: "r".into(),
            cause: None,
            epoch: Some(1),
        };
        Command::PauseReplication(pause)
            .apply(&mut state, &mut facts())
            .unwrap();
        let deltas = WantedDeltas {
            id: 9,
            shards: vec![1],
            ..WantedDeltas::default()
        };
        Command::ResumeReplication(ResumeReplication {
            follower_index: "f".into(),
            deltas,
            restored_leader: None,
        })
        .apply(&mut state, &mut facts())
        .unwrap();
        let wanted: Vec<_> = state.replications["f"]
            .deltas
            .values()
            .map(ShardDelta::wanted)
            .collect();
        assert_eq!(wanted, [Some(77), Some(9)]);
        let stop = StopReplication {
            follower_index: "f".into(),
            histories: vec![HistoryId("a".into()), HistoryId("b".into())],
            highest_op_term: PrimaryTerm(0),
            term_offset: 1,
        };
        Command::StopReplication(stop)
            .apply(&mut state, &mut facts())
            .unwrap();
        assert!(
            state.replications.is_empty() && state.write_blocks(&state.indices["f"]).is_empty()
        );
    }
}
