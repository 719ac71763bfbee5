//! Compares the indices of this cluster with the leader's, and decides what becomes of each. Pure.

use super::streams::local_stream;
use super::watch::{LeaderIndex, LeaderState};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::IndexUuid;
use tandem_common::settings::catalogue::ALONE_AFTER;
use tandem_common::settings::catalogue::DELETE_WITH_LEADER;
use tandem_following::resync::has_seen_restore;
use tandem_protection::faults;
use tandem_state::delay::held_name;
use tandem_state::groups::Group;
use tandem_state::pause_cause::PauseCause;
use tandem_state::retired::RetiredReason;
use tandem_state::{ClusterState, IndexMetadata, ReplicationEntry};

/// How long after a failed bootstrap the next one begins.
const RETRY_MILLIS: i64 = 5_000;

/// What differs between the two clusters.
#[derive(Default)]
pub(super) struct Differences<'a> {
    /// The followers that leave their names, each with the reason to retire it; without one it is
    /// deleted.
    pub(super) removed: Vec<(IndexUuid, Option<RetiredReason>)>,
    /// The members that stay although their leader index is gone.
    pub(super) deleted: Vec<IndexUuid>,
    /// The leader indices to take.
    pub(super) wanted: Vec<Wanted<'a>>,
    /// The leader indices that cannot be taken now, by follower name, each with the reason.
    pub(super) unfollowed: BTreeMap<String, String>,
    /// The regular indices that stay although the group covers them.
    pub(super) spared: Vec<IndexUuid>,
}

/// A leader index that is new or has changed.
pub(super) struct Wanted<'a> {
    pub(super) listed: &'a LeaderIndex,
    pub(super) leader: &'a Arc<IndexMetadata>,
    /// The name of its follower.
    pub(super) name: String,
    pub(super) here: Here<'a>,
}

/// What this cluster has in the place of a leader index.
pub(super) enum Here<'a> {
    /// Its follower.
    Member(&'a IndexMetadata, &'a ReplicationEntry),
    /// Nothing, once the removals are done.
    Nothing,
    /// The delayed follower of a deleted index. The new follower begins under this provisional
    /// name.
    Predecessor(String),
    /// A regular index, a damaged member, or the follower of another leader at the same address. It
    /// may share history with the leader index.
    Other(&'a IndexMetadata),
}

/// Compares. `is_first` says that this cluster starts to follow these indices.
pub(super) fn compare<'a>(
    state: &'a ClusterState,
    group: &Group,
    there: &'a LeaderState,
    is_first: bool,
    now_millis: i64,
) -> Differences<'a> {
    let mut found = Differences {
        spared: there.followed_from_here.clone(),
        ..Differences::default()
    };
    let listed: BTreeMap<&IndexUuid, &LeaderIndex> = there
        .indices
        .iter()
        .map(|index| (&index.uuid, index))
        .collect();
    let names: BTreeSet<&String> = there.indices.iter().map(|index| &index.name).collect();
    let delay_millis = i64::try_from(group.options.apply_delay.as_millis()).unwrap_or(i64::MAX);
    let has_waited = |entry: &ReplicationEntry| {
        entry
            .still_since_millis
            .is_some_and(|since| now_millis - since >= delay_millis)
    };

    let mut followed = BTreeSet::new();
    for (name, entry) in state
        .replications
        .iter()
        .filter(|(name, entry)| group.would_start(name, entry))
    {
        let index = if entry.has_failed() {
            None
        } else {
            state.index_by_uuid(&entry.follower_uuid)
        };
        let is_same_cluster =
            entry.leader_cluster.is_empty() || entry.leader_cluster == group.peer.uuid;
        let mut remove = |reason| found.removed.push((entry.follower_uuid.clone(), reason));
        match (listed.get(&entry.leader_uuid), index) {
            (Some(_), None)
                if entry
                    .still_since_millis
                    .is_some_and(|since| is_too_soon_to_retry(since, now_millis)) =>
            {
                followed.insert(&entry.leader_uuid);
                found.unfollowed.insert(name.clone(), entry.reason.clone());
            }
            (_, None) => remove(None),
            (None, Some(_)) if !is_same_cluster && names.contains(&entry.leader_index) => {}
            (None, Some(_)) if !is_same_cluster => remove(Some(RetiredReason::NotOnLeader)),
            (None, Some(index)) if state.holds_back(index) && group.has_follower(name, entry) => {
                if !entry.is_marked_deleted() {
                    found.deleted.push(index.uuid.clone());
                }
            }
            (None, Some(_)) if entry.has_lost_history() => remove(Some(RetiredReason::Deleted)),
            (None, Some(_)) => {
                remove((!DELETE_WITH_LEADER.get(state)).then_some(RetiredReason::Deleted))
            }
            // A delayed member has paused itself. Until the delay has passed, a promotion can still
            // undo the restore.
            (Some(listed), Some(index))
                if was_restored(entry, listed) && state.holds_back(index) && !has_waited(entry) =>
            {
                followed.insert(&entry.leader_uuid);
                let reason = "its leader index was restored from a snapshot; it is copied anew when the delay has passed";
                found.unfollowed.insert(name.clone(), reason.to_owned());
            }
            (Some(listed), Some(_)) if was_restored(entry, listed) => {
                remove(Some(RetiredReason::Restored))
            }
            (
                Some(
                    listed @ LeaderIndex {
                        metadata: Some(leader),
                        ..
                    },
                ),
                Some(index),
            ) if needs_repair(state, group, entry, now_millis) => {
                followed.insert(&entry.leader_uuid);
                found.wanted.push(Wanted {
                    listed,
                    leader,
                    name: name.clone(),
                    here: Here::Other(index),
                });
            }
            (Some(listed), Some(index)) => {
                followed.insert(&entry.leader_uuid);
                found.member(listed, index, entry);
            }
        }
    }

    for listed in there
        .indices
        .iter()
        .filter(|listed| !followed.contains(&listed.uuid))
    {
        found.newcomer(state, group, listed, is_first);
    }
    found
}

/// Whether a member of a standby has lost a shard, and is to be copied anew. The leader
/// acknowledges writes alone during that copy, so for a strict index an operator decides.
pub(super) fn needs_repair(
    state: &ClusterState,
    group: &Group,
    entry: &ReplicationEntry,
    now_millis: i64,
) -> bool {
    let is_automatic = group.options.standby
        && entry.is_running()
        && state.maintenance_until(&group.name, now_millis).is_none();
    if !is_automatic {
        return false;
    }
    let Some(index) = state.index_by_uuid(&entry.follower_uuid) else {
        return false;
    };
    let is_strict = || {
        let has_own_limit = index.settings.get(ALONE_AFTER.key).is_some();
        let limit = if has_own_limit {
            ALONE_AFTER.get(&index.settings)
        } else {
            group.options.alone_after.limit
        };
        limit.is_none()
            && state
                .cached_sync(&index.name)
                .is_some_and(|sync| sync.is_awaited)
    };
    faults::is_beyond_recovery(state, index, now_millis, std::time::Duration::MAX)
        && !state.holds_back(index)
        && !is_strict()
}

/// Whether a restore has replaced the documents of the leader index since the member last took its
/// metadata.
fn was_restored(entry: &ReplicationEntry, listed: &LeaderIndex) -> bool {
    let now = listed
        .metadata
        .as_ref()
        .filter(|leader| leader.is_restored())
        .and_then(|leader| leader.shards.first());
    let before = entry
        .taken
        .as_ref()
        .and_then(|taken| taken.history.as_ref());
    now.zip(before)
        .is_some_and(|(now, before)| now.history != *before)
        || (listed.metadata.is_some() && has_seen_restore(entry))
}

impl<'a> Differences<'a> {
    fn member(
        &mut self,
        listed: &'a LeaderIndex,
        index: &'a IndexMetadata,
        entry: &'a ReplicationEntry,
    ) {
        let Some(leader) = &listed.metadata else {
            return;
        };
        if entry
            .pause_cause()
            .is_some_and(|cause| cause != PauseCause::Lacking)
        {
            self.unfollowed.insert(
                index.wanted_name().to_owned(),
                format!("its follower is paused: {}", entry.reason),
            );
        } else {
            self.wanted.push(Wanted {
                listed,
                leader,
                name: index.wanted_name().to_owned(),
                here: Here::Member(index, entry),
            });
        }
    }

    fn newcomer(
        &mut self,
        state: &'a ClusterState,
        group: &Group,
        listed: &'a LeaderIndex,
        is_first: bool,
    ) {
        let (Some(name), Some(leader)) = (group.rule.follower_of(&listed.name), &listed.metadata)
        else {
            return;
        };
        let is_removed =
            |index: &IndexMetadata| self.removed.iter().any(|(uuid, _)| *uuid == index.uuid);
        let present = state
            .indices
            .get(&name)
            .filter(|index| !is_removed(index) && !index.is_branch());
        let entry = present.and_then(|index| {
            state
                .replications
                .get(&name)
                .filter(|entry| entry.follows(index))
        });

        // Once the promoted index is deleted, the group follows its leader index again. A new
        // definition lacks the stored group's marks.
        let is_promoted = present.is_some()
            && state
                .followed_group(&group.name)
                .is_ok_and(|stored| stored.has_promoted(&listed.uuid));
        if is_promoted
            || listed.leader_cluster == state.cluster_uuid
            || state.lifecycle.was_deleted(&listed.uuid)
        {
            self.spared.extend(present.map(|index| index.uuid.clone()));
            return;
        }

        let here = match (present, entry) {
            (None, _) => match local_stream(state, &name) {
                Some(stream) if group.is_delayed() && !is_first => Err(format!(
                    "data stream [{stream}] exists, and may hold writes that the leader lacks"
                )),
                _ => Ok(Here::Nothing),
            },
            (Some(_), Some(entry)) if !group.would_start(&name, entry) => Err(format!(
                "index [{name}] follows [{}:{}]; stop that replication first",
                entry.leader_alias, entry.leader_index
            )),
            (Some(index), Some(_)) if state.holds_back(index) => {
                Ok(Here::Predecessor(held_name(&listed.uuid)))
            }
            // It was promoted alone to undo a mistake, and the leader's index may be a copy of it
            // that is still being made.
            (Some(_), None) if group.is_delayed() && !is_first => Err(format!(
                "index [{name}] exists, and may hold writes that the leader lacks; _start resyncs it by delta"
            )),
            (Some(index), _) => Ok(Here::Other(index)),
        };

        match here {
            Ok(here) => self.wanted.push(Wanted {
                listed,
                leader,
                name,
                here,
            }),
            Err(reason) => {
                self.unfollowed.insert(name, reason);
            }
        }
    }
}

/// A failure that lies in the future, because the clock was set back, delays nothing.
fn is_too_soon_to_retry(failed_millis: i64, now_millis: i64) -> bool {
    (0..RETRY_MILLIS).contains(&(now_millis - failed_millis))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_bootstrap_is_tried_again_after_a_pause() {
        let failed_millis = 1_800_000_000_000;
        let waits = [-1, 0, 4_999, 5_000]
            .map(|elapsed| is_too_soon_to_retry(failed_millis, failed_millis + elapsed));
        assert_eq!(waits, [false, true, true, false]);
    }
}
