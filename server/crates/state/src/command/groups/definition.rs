//! Creates, changes and deletes the definition of a group, on the follower's and on the leader's
//! side.

use super::super::{Facts, FollowAgain, overrides, synchronous};
use super::{
    TakeMetadata, TakeStep, member_names, raise_epochs, set_positions, stale, write_aliases,
};
use crate::command::FenceRelease;
use crate::groups::{Group, MetadataPart, Side};
use crate::lossy_rejoins::FailoverLoss;
use crate::pause_cause::PauseCause;
use crate::{ClusterState, FollowRule, IndexOrigin, ReplicationEntry, ReplicationState};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::settings::catalogue::{CLUSTER_READ_ONLY, LEADER_INDEX};
use tandem_common::{IndexUuid, Result, feature_level};

/// Creates or changes a group that this cluster follows. If this cluster led the group, the
/// direction of replication is reversed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct PutGroup {
    /// The definition. Only its name, rule, options, peer and promotions are used.
    pub group: Group,
    /// The epoch of the group of this name that the submitter saw; `None` if there was none.
    pub replaces: Option<u64>,
    /// The regular indices that become members by a delta resync. Only the logs of feature level 5
    /// have any.
    pub resyncs: Vec<FollowAgain>,
    /// The leader's metadata, if the group gets new members. Its epoch and serial are not used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Box<TakeMetadata>>,
    /// Whether `cluster.blocks.read_only` is lifted in the same step.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lifts_read_only: bool,
    /// Whether the members move to the connection of this definition, as in
    /// [`ClusterState::move_members`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub moves_members: bool,
    /// What the failover has cost, if this is the rejoin of a pair. Needs feature level 14.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loss: Option<FailoverLoss>,
}

/// Deletes a group. Its members remain as independent indices.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DeleteGroup {
    /// The group.
    pub group: String,
    /// Why it may lift a write fence. Nodes below feature level 12 do not read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub release: Option<FenceRelease>,
}

/// Stores on the leader a group that its follower has announced.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct AdoptGroup {
    /// The group, from [`Group::for_leader`].
    pub group: Group,
}

/// Drops on the leader a group that its follower has deleted.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct WithdrawGroup {
    /// The group.
    pub group: String,
    /// The UUID of the follower cluster. The group is kept if it belongs to another follower.
    pub follower: String,
}

impl PutGroup {
    /// Returns the names of the existing indices that follow by a delta resync.
    pub fn resynced(&self) -> impl Iterator<Item = &String> {
        self.metadata
            .iter()
            .flat_map(|metadata| &metadata.taken)
            .filter_map(|taken| match &taken.step {
                TakeStep::Resync(resync) => Some(&resync.follower_index),
                TakeStep::Update(_) | TakeStep::Create { .. } => None,
            })
    }

    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let name = &self.group.name;
        let before = state.groups.get(name).cloned();
        if before.as_ref().map(|group| group.epoch) != self.replaces {
            return Err(stale(name));
        }
        let mut group = self.group.clone();
        // Only the commands of the leader election switch failover on and off.
        group.options.failover = before
            .as_ref()
            .and_then(|before| before.options.failover.clone());
        group.options.alone_after = state.merged_alone_after(&self.group);
        let kept = Arc::clone(&state.deleted_definitions);
        let retired_before: Vec<IndexUuid> = state.retired.keys().cloned().collect();
        let loses_no_definition = before.as_ref().is_some_and(|led| {
            let has_all = led
                .awaited_metadata()
                .is_some_and(|part| part.confirmed >= part.changed);
            has_all && led.options.standby && led.peer.uuid == self.group.peer.uuid
        });
        let followed = before.filter(|before| before.is_followed());
        let has_new_settings = followed
            .as_ref()
            .map_or(!group.rule.settings.is_empty(), |before| {
                before.rule.settings != group.rule.settings
            });
        if self.moves_members {
            state.move_members(&self.group);
        }
        match &followed {
            Some(before) => change(state, before, group)?,
            None => follow(state, group)?,
        }
        let members = member_names(state, name)?;
        let undisturbed = if state.feature_level >= feature_level::UNDISTURBED_MEMBERS {
            followed
        } else {
            None
        };
        let restarts = |member: &&String| {
            undisturbed
                .as_ref()
                .is_none_or(|before| self.restarts(before, &state.replications[*member]))
        };
        let restarted: Vec<String> = members.iter().filter(restarts).cloned().collect();
        raise_epochs(state, &restarted);
        for member in &members {
            if has_new_settings {
                overrides::apply_now(
                    state,
                    facts,
                    member,
                    &self.group.rule.settings,
                    overrides::is_about_placement,
                )?;
            }
            let Some(entry) = state.replications.get_mut(member).map(Arc::make_mut) else {
                continue;
            };
            if self.group.rule.roles.is_some() {
                entry.roles.clone_from(&self.group.rule.roles);
            }
            if has_new_settings {
                entry.overrides = self.group.rule.settings.clone();
                // This makes the group, or the task of the new epoch, compare the settings.
                entry.taken_over.settings = 0;
            }
        }
        if self.lifts_read_only {
            state.persistent.remove(CLUSTER_READ_ONLY.key);
            state.transient.remove(CLUSTER_READ_ONLY.key);
        }
        for resync in &self.resyncs {
            resync.apply(state, facts)?;
            synchronous::forget_index(state, &resync.follower_uuid);
        }
        if let Some(metadata) = &self.metadata {
            metadata.take(state, facts)?;
            write_aliases::resume(state);
            if loses_no_definition {
                crate::command::standby::note_superseded(state, &kept);
            }
        }
        if let Some(loss) = self.loss {
            state.note_rejoin(loss, &retired_before, facts.at_millis);
        }
        if self.group.options.standby {
            state.credential_changes = Arc::default();
        }
        release_former_members(state);
        Ok(())
    }

    /// Whether the tasks of a member have to start again when this definition replaces `before`. A
    /// running delta resync is lost then.
    fn restarts(&self, before: &Group, member: &ReplicationEntry) -> bool {
        let rule = &self.group.rule;
        let options = &self.group.options;
        let compares_own_settings = !member.is_in_group() || before.may_hold_back();
        !before.has_members_of(&self.group)
            || before.options.apply_delay != options.apply_delay
            // A task checks for room before it opens its stream, over which it could join without
            // receiving anything.
            || (options.synchronous && !before.options.synchronous)
            || (rule.roles.is_some() && rule.roles != member.roles)
            || (compares_own_settings && before.rule.settings != rule.settings)
    }
}

impl ClusterState {
    /// Gives the members of the stored group the connection of its new definition, if that still
    /// covers them.
    ///
    /// Each keeps the UUIDs of its leader index and cluster. So if the connection leads to another
    /// cluster, the group compares their histories, as it does when the address of a connection has
    /// changed.
    pub fn move_members(&mut self, wanted: &Group) {
        let Some(before) = self.groups.get(&wanted.name) else {
            return;
        };
        let alias = &wanted.rule.leader_alias;
        for (name, entry) in self
            .replications
            .iter_mut()
            .filter(|(name, entry)| before.would_start(name, entry))
        {
            let moved = ReplicationEntry {
                leader_alias: alias.clone(),
                ..ReplicationEntry::clone(entry)
            };
            // The follower of a server in `rest` mode has a history of its own.
            if moved.has_own_history() || !wanted.would_start(name, &moved) {
                continue;
            }

            if let Some(index) = self
                .indices
                .get_mut(name)
                .filter(|index| moved.follows(index))
                .map(Arc::make_mut)
            {
                Arc::make_mut(&mut index.settings)
                    .set(LEADER_INDEX.key, format!("{alias}:{}", moved.leader_index));
                index.settings_version += 1;
                if let IndexOrigin::Leader {
                    alias: copied_from, ..
                } = &mut index.origin
                {
                    copied_from.clone_from(alias);
                }
            }
            *entry = Arc::new(moved);
        }
    }
}

/// Stores a group that this cluster starts to follow. It replaces any group of that name that this
/// cluster led.
fn follow(state: &mut ClusterState, mut group: Group) -> Result<()> {
    let before = state.groups.get(&group.name);
    group.side = Side::Follower;
    group.epoch = before.map_or(0, |before| before.epoch) + 1;
    group.points = before
        .map(|before| before.points.clone())
        .unwrap_or_default();
    group.points.clear();
    group.reason.clear();
    group.pause_cause = None;
    group.deleted.clear();
    group.promoted.clear();
    group.unfollowed.clear();
    group.replacements.clear();
    group.missing.clear();
    (group.metadata_serial, group.confirmed) = (0, None);
    group.promoted_standby = None;
    group.must_ask_standby = false;
    let rule = Arc::make_mut(&mut group.rule);
    (rule.name, rule.paused) = (Group::rule_name(&group.name), false);
    insert(state, group)
}

/// Replaces the definition of a followed group, and keeps its progress.
fn change(state: &mut ClusterState, before: &Group, wanted: Group) -> Result<()> {
    before.check_change(&wanted)?;
    let mut group = Group {
        rule: Arc::new(FollowRule {
            paused: before.is_paused(),
            ..FollowRule::clone(&wanted.rule)
        }),
        options: wanted.options,
        peer: wanted.peer,
        promotions: wanted.promotions,
        epoch: before.epoch + 1,
        ..before.clone()
    };
    // Consistent points from another leader cluster do not apply. Those taken without a delay have
    // no metadata, so they cannot be released.
    if group.peer.uuid != before.peer.uuid || (group.is_delayed() && !before.may_hold_back()) {
        group.points.clear();
    }
    // Nothing has been taken from the other leader yet.
    if group.peer.uuid != before.peer.uuid {
        group.metadata_serial = 0;
        state.leader_positions.remove(&group.rule.position_key());
    }
    insert(state, group)
}

/// Makes the followers that no group takes the metadata for any more copy their own, as single
/// indices do.
fn release_former_members(state: &mut ClusterState) {
    let groups = &state.groups;
    for (name, entry) in &mut state.replications {
        if entry.is_in_group()
            && !groups
                .values()
                .any(|group| group.takes_metadata() && group.would_start(name, entry))
        {
            let entry = Arc::make_mut(entry);
            (entry.taken, entry.taken_over, entry.epoch) =
                (None, Default::default(), entry.epoch + 1);
            // A single follower of a closed index is paused, until it is resumed.
            if state.kept_open.remove(&entry.follower_uuid) {
                entry.state = ReplicationState::Paused;
                "the leader index was closed when this index left its group"
                    .clone_into(&mut entry.reason);
                entry.pause_cause = PauseCause::Requested.stored_at(state.feature_level);
            }
        }
    }
}

impl DeleteGroup {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let group = state.group(&self.group)?;
        state.check_group_deletable(group)?;
        if group.is_followed() {
            let members = member_names(state, &self.group)?;
            raise_epochs(state, &members);
            let position = state
                .leader_positions
                .remove(&Group::rule_name(&self.group));
            set_positions(state, &members, position.as_ref());
        }
        remove(state, &self.group);
        release_former_members(state);
        Ok(())
    }
}

impl AdoptGroup {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let mut group = state.adopted(&self.group)?;
        let is_synchronous_with =
            |before: &Arc<Group>| before.options.synchronous && before.peer.uuid == group.peer.uuid;
        if !state
            .groups
            .get(&group.name)
            .is_some_and(is_synchronous_with)
        {
            let confirms = self.group.metadata_serial > 0
                && state.feature_level >= feature_level::GROUP_METADATA;
            group.confirmed = confirms.then(|| MetadataPart::joining(state.version));
        }
        group.metadata_serial = 0;
        insert(
            state,
            Group {
                epoch: group.epoch + 1,
                ..group
            },
        )
    }
}

impl WithdrawGroup {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        if state
            .groups
            .get(&self.group)
            .is_some_and(|group| !group.is_followed() && group.peer.uuid == self.follower)
        {
            state.leads.refuse_while_on(&self.group, "be deleted")?;
            remove(state, &self.group);
        }
        Ok(())
    }
}

/// Removes a group. If this cluster has led it, its indices stop waiting for its follower.
fn remove(state: &mut ClusterState, name: &str) {
    let Some(group) = state.groups.get(name).cloned() else {
        return;
    };
    let members: Vec<IndexUuid> = state
        .members_of(&group)
        .into_iter()
        .map(|index| index.uuid.clone())
        .collect();
    state.groups.remove(name);
    state.suspect_overrides.remove(name);
    // A wait that has outlived the option `synchronous` is that of a follower which has not
    // answered, and may have been promoted.
    let keeps_waits =
        !group.options.synchronous && state.feature_level >= feature_level::FENCE_GUARD;
    if !group.is_followed() && !keeps_waits {
        synchronous::release(state, &members, &group.peer.uuid);
    }
}

fn insert(state: &mut ClusterState, group: Group) -> Result<()> {
    state.check_room_for(&group)?;
    state.groups.insert(group.name.clone(), Arc::new(group));
    Ok(())
}
