//! Keeps every other command from mixing a branch with real indices, and ends a drill that is in
//! the way of real ones.

use super::end;
use crate::command::groups::GroupCommand;
use crate::command::lifecycle::LifecycleCommand;
use crate::command::snapshots::SnapshotCommand;
use crate::command::{AliasChange, Command, CreateIndex, Facts};
use crate::drills::{Drill, Ending, Phase};
use crate::streams::split_backing_name;
use crate::{ClusterState, IndexOrigin};
use std::sync::Arc;
use tandem_common::settings::catalogue::NUMBER_OF_REPLICAS;
use tandem_common::{Error, IndexUuid, Result};

/// Applies any command. On error, the state is unchanged.
pub(in crate::command) fn dispatch_beside_branches(
    command: &Command,
    state: &mut ClusterState,
    facts: &mut Facts,
) -> Result<()> {
    if let Some(index) = command.created_index() {
        state.refuse_reserved(
            split_backing_name(&index.name).map_or(index.name.as_str(), |(stream, _)| stream),
        )?;
        state.refuse_contested(&index.name)?;
    }
    if !state.drills.all.is_empty() {
        command
            .deleted_indices(state)
            .into_iter()
            .try_for_each(|index| state.refuse_contested(&index.name))?;
    }
    if state.drills.running().next().is_none()
        || matches!(command, Command::ShardStarted(_) | Command::ShardFailed(_))
    {
        return command.dispatch(state, facts);
    }
    refuse_mixing(command, state)?;
    let mut changed = state.clone();
    for (id, name) in collisions(command, state, facts) {
        end(
            &mut changed,
            facts,
            &id,
            Ending::Collision,
            &format!("[{name}] is the name of a real index or alias now"),
        )?;
    }
    command.dispatch(&mut changed, facts)?;
    make_room(&mut changed, facts)?;
    *state = changed;
    Ok(())
}

fn refuse_mixing(command: &Command, state: &ClusterState) -> Result<()> {
    let refuse = |uuid: &IndexUuid, what: &str| match state
        .index_by_uuid(uuid)
        .filter(|index| index.is_branch())
    {
        Some(index) => Err(Error::illegal_argument(format!(
            "[{}] is in the branch of a drill, and cannot {what}",
            index.name
        ))),
        None => Ok(()),
    };
    if let Some(index) = command.created_index() {
        if let (IndexOrigin::Resize { uuid, .. }, None) =
            (&index.origin, state.drill_over(&index.name))
        {
            refuse(uuid, "be resized to a name without its prefix")?;
        }
        return check_new_index(state, index);
    }
    match command {
        Command::UpdateAliases(update) => {
            update.changes.iter().try_for_each(|change| match change {
                AliasChange::Add { uuid, alias, .. } => state
                    .index_by_uuid(uuid)
                    .map_or(Ok(()), |index| check_alias(state, &index.name, alias)),
                AliasChange::Remove { .. } | AliasChange::RemoveIndex { .. } => Ok(()),
            })
        }
        Command::FollowAgain(follow) => refuse(&follow.follower_uuid, "follow another index"),
        Command::Push(push) => refuse(&push.uuid, "be pushed"),
        Command::Lifecycle(command) => match &**command {
            LifecycleCommand::Attach { indices, .. } => indices
                .iter()
                .try_for_each(|uuid| refuse(uuid, "have a policy")),
            _ => Ok(()),
        },
        Command::Snapshot(command) => match &**command {
            SnapshotCommand::Start(snapshot) => snapshot
                .indices
                .values()
                .try_for_each(|index| refuse(&index.uuid, "be in a snapshot")),
            _ => Ok(()),
        },
        _ => Ok(()),
    }
}

fn check_new_index(state: &ClusterState, index: &CreateIndex) -> Result<()> {
    index
        .aliases
        .keys()
        .try_for_each(|alias| check_alias(state, &index.name, alias))?;
    let Some(drill) = state.drill_over(&index.name) else {
        return Ok(());
    };
    if drill.phase == Phase::Choosing {
        return Err(Error::UnavailableShards {
            reason: format!(
                "the branch with the prefix [{}] is not open yet",
                drill.terms.prefix
            ),
        });
    }
    let copies = index
        .histories
        .len()
        .saturating_mul(1 + NUMBER_OF_REPLICAS.get(&index.settings) as usize);
    state.check_shards_limit(state.branch_copies().saturating_add(copies))
}

/// An alias and its index are in the same branch, or both are real.
fn check_alias(state: &ClusterState, index: &str, alias: &str) -> Result<()> {
    let prefix_of = |name: &str| state.drill_over(name).map(|drill| &drill.terms.prefix);
    if prefix_of(index) == prefix_of(alias) {
        return Ok(());
    }
    match prefix_of(index).or_else(|| prefix_of(alias)) {
        Some(prefix) => Err(Error::illegal_argument(format!(
            "[{index}] cannot have the alias [{alias}]: only one of them has the prefix [{prefix}] of a drill"
        ))),
        None => Ok(()),
    }
}

/// Returns the drills under whose prefixes a command brings a real name, each with that name.
/// Leaders and snapshots bring names in many ways, so the command is tried on a state without
/// branches.
fn collisions(command: &Command, state: &ClusterState, facts: &Facts) -> Vec<(String, String)> {
    let brings_names = match command {
        Command::Group(command) => !matches!(
            **command,
            GroupCommand::NotePoint(_) | GroupCommand::ConfirmMetadata(_)
        ),
        Command::Snapshot(command) => matches!(**command, SnapshotCommand::StartRestore(_)),
        Command::StartReplication(_)
        | Command::ResumeReplication(_)
        | Command::StopReplication(_)
        | Command::FollowAgain(_)
        | Command::SyncFollower(_)
        | Command::NoteReplacements(_)
        | Command::Delay(_)
        | Command::RestoreRetired(_) => true,
        _ => false,
    };
    if !brings_names {
        return Vec::new();
    }
    let mut tried = state.clone();
    let mut facts = facts.clone();
    let ended = state
        .drills
        .running()
        .try_for_each(|one| end(&mut tried, &facts, &one.id, Ending::Collision, ""));
    if ended
        .and_then(|()| command.dispatch(&mut tried, &mut facts))
        .is_err()
    {
        return Vec::new();
    }
    state
        .drills
        .running()
        .filter_map(|one| {
            Some((
                one.id.clone(),
                tried.real_name_under(&one.terms.prefix)?.clone(),
            ))
        })
        .collect()
}

/// Ends the drills that have a copy on a disk that needs room, and as many as the shard limit
/// demands, the oldest first.
fn make_room(state: &mut ClusterState, facts: &Facts) -> Result<()> {
    let running: Vec<Arc<Drill>> = state.drills.running().cloned().collect();
    for drill in running
        .iter()
        .filter(|drill| drill.phase != Phase::Choosing)
    {
        if let Some(node) = node_without_room(state, drill) {
            end(
                state,
                facts,
                &drill.id,
                Ending::Disk,
                &format!("the disk of node [{node}] has reached a watermark"),
            )?;
        } else if state.check_shards_limit(state.branch_copies()).is_err() {
            end(
                state,
                facts,
                &drill.id,
                Ending::ShardLimit,
                "the real indices need its share of [cluster.max_shards_per_node]",
            )?;
        }
    }
    Ok(())
}

fn node_without_room(state: &ClusterState, drill: &Drill) -> Option<String> {
    let short = Some(state.nodes_in_need_of_room()).filter(|short| !short.is_empty())?;
    let copies = state
        .branch_of(drill)
        .flat_map(|index| state.shards(&index.uuid))
        .flatten();
    let node = copies
        .filter_map(|copy| copy.node.as_ref())
        .find(|node| short.contains(node))?;
    Some(
        state
            .nodes
            .get(node)
            .map_or_else(|| node.to_string(), |node| node.name.clone()),
    )
}
