//! Describes the indices of a branch: the members of a group as a promotion at a consistent point
//! would open them, under a prefix.

use std::collections::{BTreeMap, BTreeSet};
use tandem_action::admin::create_index;
use tandem_common::settings::catalogue::{
    AUTO_EXPAND_REPLICAS, BLOCKS_READ_ONLY_ALLOW_DELETE, NUMBER_OF_REPLICAS, NUMBER_OF_SHARDS,
    WAIT_FOR_ACTIVE_SHARDS, scope_of,
};
use tandem_common::wording::named_group;
use tandem_common::{Error, IndexUuid, NodeId, PrimaryTerm, Result, SeqNo, SettingScope, Settings};
use tandem_indices::ShardKey;
use tandem_state::alter::is_staged;
use tandem_state::command::CreateIndex;
use tandem_state::command::drills::Branch;
use tandem_state::drills::{Contents, Drill, prefixed};
use tandem_state::groups::{ConsistentPoint, Group, IndexPosition};
use tandem_state::standby::holds_saved_objects;
use tandem_state::{
    AliasMetadata, ClusterState, IndexMetadata, IndexOrigin, IndexState, ReplicationEntry,
    index_names,
};

/// The node and the checkpoint of the pinned commit of each shard.
pub(super) type Pinned = BTreeMap<ShardKey, (NodeId, SeqNo)>;

/// Returns why a member cannot be in a branch, as the rest of a sentence.
fn blocker(group: &Group, index: &IndexMetadata, entry: &ReplicationEntry) -> Option<String> {
    if index.state == IndexState::Close {
        Some("is closed".to_owned())
    } else if !entry.is_running() && !group.is_paused() {
        Some(format!("does not follow: {}", entry.reason))
    } else if !index.all_shards_have_started() || entry.is_resyncing() || index.is_held() {
        Some("is being copied".to_owned())
    } else {
        group
            .follow_errors()
            .get(&index.name)
            .map(|why| format!("cannot be followed: {why}"))
    }
}

/// Returns the members that can be in a branch. Saved objects are no application's data.
pub(super) fn sources<'a>(
    state: &'a ClusterState,
    group: &Group,
) -> Vec<(&'a IndexMetadata, &'a ReplicationEntry)> {
    let members = state
        .followers_of(group)
        .into_iter()
        .filter(|(name, _)| !holds_saved_objects(name) && !is_staged(name));
    let members = members
        .filter_map(|(_, entry)| Some((&**state.index_by_uuid(&entry.follower_uuid)?, &**entry)));
    members
        .filter(|(index, entry)| blocker(group, index, entry).is_none())
        .collect()
}

/// Returns the branch of a consistent point, without its op term. If `is_patient`, an index that is
/// still to be copied is an error, and not left out.
pub(super) fn plan(
    state: &ClusterState,
    drill: &Drill,
    pinned: &Pinned,
    point: &ConsistentPoint,
    is_patient: bool,
) -> Result<Branch> {
    let group = state.followed_group(&drill.group)?;
    let wait = |index: &str, why: &str| Error::ShardNotReady {
        reason: format!("[{index}] {why}"),
    };
    if let Some(replacement) = group.replacements.values().next() {
        return Err(wait(
            &replacement.index,
            "replaces another index, and is being copied",
        ));
    }

    let mut contents = Contents {
        point_millis: point.at_millis,
        ..Contents::default()
    };
    let mut indices = Vec::new();
    let mut taken = BTreeSet::new();
    for (index, entry) in sources(state, group) {
        let Some(position) = point
            .indices
            .get(&entry.leader_uuid)
            .filter(|at| at.checkpoints.len() == index.shards.len())
        else {
            continue;
        };
        // A delay releases the aliases together with their consistent point.
        if !group.may_hold_back() && entry.taken_over.aliases != position.versions.aliases {
            return Err(wait(&index.name, "has other aliases than at the moment"));
        }

        let mut shards = Vec::new();
        for (number, seq_no) in (0u32..).zip(&position.checkpoints) {
            let (node, checkpoint) = pinned
                .get(&(index.uuid.clone(), number))
                .ok_or_else(|| wait(&index.name, "has just been copied"))?;
            if checkpoint > seq_no {
                return Err(wait(
                    &index.name,
                    "is ahead of the group's common checkpoint, and the leader has given no newer one",
                ));
            }
            shards.push((node.clone(), *seq_no));
        }
        contents.shards += shards.len();
        indices.push(describe(drill, index, position, shards)?);
        taken.insert(&entry.leader_uuid);
    }

    for (leader, position) in point.indices.iter().filter(|(leader, at)| {
        !taken.contains(leader) && !holds_saved_objects(&at.name) && !is_staged(&at.name)
    }) {
        let name = group
            .rule
            .follower_of(&position.name)
            .unwrap_or_else(|| position.name.clone());
        let why = why_missing(state, group, &name, leader);
        if is_patient && why.is_none() {
            return Err(wait(&name, "is being copied"));
        }
        contents.leave_out(&name, why.as_deref().unwrap_or("has no complete copy"));
    }

    contents.indices = indices.len();
    if indices.is_empty() {
        return Err(Error::ShardNotReady {
            reason: format!("{} has no index to branch", named_group(&group.name)),
        });
    }
    Ok(Branch {
        id: drill.id.clone(),
        indices,
        highest_op_term: PrimaryTerm(0),
        contents,
    })
}

/// Returns why a branch lacks a leader index, unless waiting may help.
fn why_missing(
    state: &ClusterState,
    group: &Group,
    name: &str,
    leader: &IndexUuid,
) -> Option<String> {
    let entry = state
        .replications
        .get(name)
        .filter(|entry| entry.leader_uuid == *leader);
    match entry.zip(state.indices.get(name)) {
        Some((entry, index)) if index.all_shards_have_started() && !entry.is_resyncing() => {
            blocker(group, index, entry)
        }
        _ => group
            .follow_errors()
            .get(name)
            .map(|why| format!("cannot be followed: {why}")),
    }
}

fn describe(
    drill: &Drill,
    source: &IndexMetadata,
    position: &IndexPosition,
    shards: Vec<(NodeId, SeqNo)>,
) -> Result<CreateIndex> {
    let prefix = &drill.terms.prefix;
    let name = prefixed(prefix, &source.name);
    let uuid = IndexUuid::random();
    index_names::validate(&name)?;

    // A replica would be a full copy.
    let dropped = [
        AUTO_EXPAND_REPLICAS.key,
        WAIT_FOR_ACTIVE_SHARDS.key,
        BLOCKS_READ_ONLY_ALLOW_DELETE.key,
    ];
    let copied = source.settings.iter().filter(|(key, _)| {
        !dropped.contains(key) && scope_of(key) != Some(SettingScope::IndexPrivate)
    });
    let mut settings: Settings = copied
        .map(|(key, value)| (key.to_owned(), value.clone()))
        .collect();
    settings
        .set(NUMBER_OF_REPLICAS.key, "0")
        .set(NUMBER_OF_SHARDS.key, shards.len().to_string());
    create_index::complete(&mut settings, &name, &uuid);

    let mut aliases = BTreeMap::new();
    for (alias, metadata) in &source.aliases {
        let is_write_index = if position.write_aliases.contains(alias) {
            Some(true)
        } else {
            metadata.is_write_index
        };
        let alias = prefixed(prefix, alias);
        index_names::validate_alias(&alias)?;
        aliases.insert(
            alias,
            AliasMetadata {
                is_write_index,
                writes_when_promoted: false,
                ..metadata.clone()
            },
        );
    }

    let origin = IndexOrigin::Branch {
        drill: drill.id.clone(),
        uuid: source.uuid.clone(),
        shards,
    };
    Ok(create_index::new_index(
        name,
        uuid,
        settings,
        Default::default(),
        aliases,
        origin,
    ))
}
