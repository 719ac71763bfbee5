//! Creates the target of a shrink, split or clone. Its primaries recover from the source, which
//! must exist until they have started.

use crate::command::{CreateIndex, Facts, synchronous};
use crate::{ClusterState, IndexMetadata, IndexOrigin, IndexState};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::settings::catalogue::{BLOCKS_READ_ONLY, BLOCKS_WRITE};
use tandem_common::{Error, IndexUuid, PrimaryTerm, Result};

/// Creates an index whose origin is [`IndexOrigin::Resize`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Resize {
    /// The target, with the settings that it inherits from the source.
    pub index: CreateIndex,
}

impl Resize {
    /// Rejects a source that is incomplete or whose documents may still change.
    ///
    /// # Errors
    /// The source is closed, accepts writes, follows another cluster or is itself still recovering.
    pub fn check_source(state: &ClusterState, source: &IndexMetadata) -> Result<()> {
        let name = &source.name;
        if source.state == IndexState::Close {
            return Err(Error::IndexClosed {
                index: name.clone(),
                uuid: source.uuid.clone(),
            });
        }
        if let Some(stream) = state.stream_writing_to(name) {
            return Err(Error::illegal_argument(format!(
                "cannot resize the write index [{name}] for data stream [{stream}]"
            )));
        }
        if state
            .replications
            .get(name)
            .is_some_and(|entry| entry.follows(source))
        {
            let note = state.leader_note(name);
            return Err(Error::illegal_argument(format!(
                "cannot resize the follower index [{name}]; stop its replication first{note}"
            )));
        }
        if !BLOCKS_WRITE.get(&source.settings) && !BLOCKS_READ_ONLY.get(&source.settings) {
            let reason = format!(
                "index {name} must block write operations to resize index. use \"index.blocks.write=true\""
            );
            return Err(Error::IllegalState { reason });
        }
        if !source.all_shards_have_started() {
            return Err(Error::IllegalState {
                reason: format!("index {name} must have started all its shards to resize index"),
            });
        }
        Ok(())
    }

    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let IndexOrigin::Resize { index: name, uuid } = &self.index.origin else {
            return Err(Error::internal("a resize without a source"));
        };
        let source = Arc::clone(
            state
                .index_by_uuid(uuid)
                .ok_or_else(|| Error::IndexNotFound {
                    index: name.clone(),
                })?,
        );
        Self::check_source(state, &source)?;
        let before = state.clone();
        self.index.apply(state, facts)?;
        // The target inherits `index.hidden`, and may replace its source.
        if source.stays_replicated && state.is_leader_index(&source) {
            let target = state.index(&self.index.name)?.uuid.clone();
            state.keep_replicated(&[target]);
        }
        // The follower does not have a source from outside the group.
        let has_source = state
            .indices
            .get(&self.index.name)
            .is_some_and(|target| group_name(state, target) == group_name(state, &source));
        synchronous::index_filled(state, &before, &self.index.name, has_source, facts);
        if let Some(target) = state.indices.get_mut(&self.index.name).map(Arc::make_mut) {
            // The copied segments need the source's current mapping, which an in-flight write may
            // just have extended.
            target.mapping = Arc::clone(&source.mapping);
            target.inherit_overrides(&source);
            // The documents keep their op terms, so the target's primary terms must be higher.
            let highest = source
                .shards
                .iter()
                .map(|shard| shard.primary_term.0)
                .max()
                .unwrap_or(0);
            target
                .shards
                .iter_mut()
                .for_each(|shard| shard.primary_term = PrimaryTerm(highest + 1));
        }
        Ok(())
    }
}

fn group_name<'a>(state: &'a ClusterState, index: &IndexMetadata) -> Option<&'a String> {
    state.group_of_leader(index).map(|group| &group.name)
}

impl ClusterState {
    /// Returns the target of a resize that still reads the files of `source`.
    pub fn unfinished_resize_of(&self, source: &IndexUuid) -> Option<&IndexMetadata> {
        let reads_source = |target: &&IndexMetadata| {
            matches!(&target.origin, IndexOrigin::Resize { uuid, .. } if uuid == source)
                && !target.all_shards_have_started()
        };
        self.indices
            .values()
            .map(|index| &**index)
            .find(reads_source)
    }
}

/// Refuses to delete or close the source of an unfinished resize, unless the request includes the
/// target.
pub(in crate::command) fn refuse_sources_in_use(
    state: &ClusterState,
    uuids: &[IndexUuid],
    verb: &str,
) -> Result<()> {
    for target in state
        .indices
        .values()
        .filter(|index| !index.all_shards_have_started())
    {
        if let IndexOrigin::Resize { index, uuid } = &target.origin
            && uuids.contains(uuid)
            && !uuids.contains(&target.uuid)
        {
            return Err(Error::illegal_argument(format!(
                "index [{index}] cannot be {verb} while it is being resized to [{}]",
                target.name
            )));
        }
    }
    Ok(())
}
