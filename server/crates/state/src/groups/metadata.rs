//! How far a follower has taken the metadata of a group: the follower's record of each member, and
//! the leader's record of its follower.

use super::Group;
use crate::definitions::Definitions;
use crate::{AliasMetadata, ClusterState, IndexMetadata, ReplicationEntry};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use tandem_common::HistoryId;

/// On the leader of a synchronous group: what its follower has confirmed of the metadata. Versions
/// are those of the cluster state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MetadataPart {
    /// The last version that changed the group's metadata.
    pub(crate) changed: u64,
    /// The newest version that the follower has committed.
    pub(crate) confirmed: u64,
    /// The indices of that version that it could not take.
    pub(crate) unfollowed: BTreeSet<String>,
    /// Whether no change has been acknowledged without the follower since it last had all of them.
    pub(crate) is_awaited: bool,
    /// Whether it keeps the sources of an index until it has copied that index. Releases below
    /// feature level 11 do not.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) keeps_sources: bool,
}

/// On the follower: the metadata that a member has from its leader index.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TakenMetadata {
    /// The leader's [`ClusterState::metadata_digest`].
    pub digest: u64,
    /// The history of the leader's first shard. A restore replaces it, and keeps the UUID of the
    /// index.
    pub history: Option<HistoryId>,
    /// Whether the leader has waited for this index from its first write on, so that a shard
    /// without a copy has no acknowledged write.
    pub opens_empty: bool,
    /// Whether the leader index is gone. Only a delayed member and the source of a replacement
    /// outlive it.
    pub(crate) is_deleted: bool,
    /// The aliases of the leader index, while a replacement gives the member others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aliases_due: Option<BTreeMap<String, AliasMetadata>>,
    /// The leader's settings that the member does not take: those about the placement of its
    /// shards, and its own overrides. They are only shown, and never applied.
    #[serde(default, skip_serializing_if = "tandem_common::Settings::is_empty")]
    pub(crate) leader_placement: tandem_common::Settings,
}

impl ReplicationEntry {
    /// Whether the follower is in a group that brings its metadata. Behind a REST leader, members
    /// fetch their own and do not count; [`ClusterState::group_of_follower`] finds those too.
    pub fn is_in_group(&self) -> bool {
        self.taken.is_some()
    }

    /// Whether this member of a group stays although its leader index is gone.
    pub fn is_marked_deleted(&self) -> bool {
        self.taken.as_ref().is_some_and(|taken| taken.is_deleted)
    }
}

impl MetadataPart {
    /// Returns the metadata sync state of a follower that has confirmed nothing yet. `version` is
    /// that of the state before the command.
    pub(crate) fn joining(version: u64) -> Self {
        Self {
            changed: version + 1,
            ..Self::default()
        }
    }

    /// Whether the follower has every acknowledged change of every index.
    pub fn is_complete(&self) -> bool {
        self.is_awaited && self.unfollowed.is_empty()
    }

    /// Whether changes of metadata wait for the follower.
    pub fn is_awaited(&self) -> bool {
        self.is_awaited
    }

    /// Returns the version that the follower has to confirm.
    pub fn last_change(&self) -> u64 {
        self.changed
    }

    /// Whether the follower has committed the metadata of `version`.
    pub fn has_confirmed(&self, version: u64) -> bool {
        self.confirmed >= version
    }

    /// Returns the indices whose metadata the follower could not apply.
    pub fn refused_indices(&self) -> &BTreeSet<String> {
        &self.unfollowed
    }

    /// Whether the follower has the changes up to `version`, and follows the index `name`.
    pub fn follows(&self, name: &str, version: u64) -> bool {
        self.confirmed >= self.changed.min(version) && !self.unfollowed.contains(name)
    }

    /// Returns the metadata sync state after the follower has confirmed `version`.
    #[must_use]
    pub fn after_confirmation(&self, version: u64, unfollowed: &BTreeSet<String>) -> Self {
        let is_news = version >= self.confirmed
            && (self.confirmed < self.changed
                || !self.is_awaited
                || self.unfollowed != *unfollowed);
        if !is_news {
            return self.clone();
        }
        let is_awaited = self.is_awaited || version >= self.changed;
        Self {
            confirmed: version,
            unfollowed: unfollowed.clone(),
            is_awaited,
            ..*self
        }
    }
}

impl Group {
    /// Returns what the follower has confirmed, if changes of the metadata in this cluster wait for
    /// it.
    pub fn awaited_metadata(&self) -> Option<&MetadataPart> {
        if !self.options.synchronous || self.is_followed() {
            return None;
        }
        self.confirmed.as_ref()
    }
}

impl ClusterState {
    /// Returns a number other than zero that changes whenever something changes that a group takes
    /// from this index. It is only compared for equality, and no command depends on it: if releases
    /// compute it differently, a follower takes the same metadata once more.
    pub fn metadata_digest(&self, index: &IndexMetadata) -> u64 {
        let mut hasher = std::hash::DefaultHasher::new();
        versions(index).hash(&mut hasher);
        self.lifecycle
            .managed
            .get(&index.uuid)
            .map(|managed| &managed.policy.id)
            .hash(&mut hasher);
        hasher.finish().max(1)
    }

    /// Whether [`Self::note_metadata_changes`] has anything to do.
    pub fn tracks_metadata(&self) -> bool {
        self.groups.values().any(|group| group.confirmed.is_some())
    }

    /// Records in each led group whether a batch has changed its metadata. It runs before the
    /// version of the state is raised.
    pub fn note_metadata_changes(&mut self, before: &ClusterState) {
        let is_changed = |name: &&String| {
            self.indices.get(*name).map(|now| versions(now))
                != before.indices.get(*name).map(|then| versions(then))
        };
        let is_real = |name: &&String| self.has_real_index(name) || before.has_real_index(name);
        let differing = self.indices.differing_keys(&before.indices);
        let changed: Vec<String> = differing
            .into_iter()
            .filter(is_changed)
            .filter(is_real)
            .cloned()
            .collect();
        let has_new_definitions = self.standby_group().is_some()
            && (before.standby_group().is_none() || Definitions::may_differ(self, before));
        for group in self
            .groups
            .values_mut()
            .filter(|group| group.confirmed.is_some())
        {
            if (changed.iter().any(|name| group.covers_name(name))
                || (group.options.standby && has_new_definitions))
                && let Some(part) = &mut Arc::make_mut(group).confirmed
            {
                part.changed = self.version + 1;
            }
        }
    }
}

/// Returns what identifies the metadata of an index. Opening and closing raise the settings
/// version.
fn versions(index: &IndexMetadata) -> impl Hash + Eq + '_ {
    let rollovers: Vec<(&String, i64)> = index
        .rollover_info
        .iter()
        .map(|(target, info)| (target, info.time))
        .collect();
    let history = index.shards.first().map(|shard| shard.history.as_str());
    (
        index.uuid.as_str(),
        index.settings_version,
        index.aliases_version,
        index.mapping.version,
        history,
        rollovers,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_follower_is_awaited_again_only_when_it_has_the_last_change() {
        let alone = MetadataPart {
            changed: 9,
            confirmed: 4,
            ..MetadataPart::default()
        };
        let none = BTreeSet::new();
        assert!(!alone.after_confirmation(8, &none).is_complete());
        assert_eq!(
            alone.after_confirmation(3, &none),
            alone,
            "a late confirmation"
        );
        let complete = alone.after_confirmation(9, &none);
        assert!(complete.is_complete());
        assert_eq!(
            complete.after_confirmation(12, &none),
            complete,
            "an idle group commits nothing"
        );
        assert!(
            !complete
                .after_confirmation(12, &BTreeSet::from(["a".to_owned()]))
                .is_complete()
        );
    }
}
