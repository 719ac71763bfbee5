//! Indices that a follower cluster has yet to copy, and that take the place of others.

use super::Group;
use crate::pause_cause::PauseCause;
use crate::{AliasMetadata, ClusterState, IndexMetadata, ReplicationEntry, ReplicationState};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::IndexUuid;

/// The replacements of a group or of a single follower, by the UUID of the new index on the leader.
pub type Replacements = BTreeMap<IndexUuid, Replacement>;

/// A leader index that is not complete here, and whose sources stay until it is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Replacement {
    /// The name of its follower.
    pub index: String,
    /// Its aliases on the leader.
    pub aliases: BTreeSet<String>,
    /// The aliases that its follower already had, with all its files, when it became a replacement.
    /// It keeps them.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub own_aliases: BTreeSet<String>,
    /// The followers that it was resized from, or whose name or aliases it has taken, by their own
    /// UUIDs.
    pub sources: BTreeMap<IndexUuid, Source>,
    /// Whether it was resized or restored, so that its files have all that its sources had.
    pub is_filled: bool,
    /// Present once its files are copied: the leader's checkpoint that each shard has to reach, by
    /// shard id. Empty while they are unknown.
    pub awaited: Option<BTreeMap<String, i64>>,
}

/// A follower as it was before it was replaced.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Source {
    /// Its name.
    pub index: String,
    /// Its aliases.
    pub aliases: BTreeMap<String, AliasMetadata>,
    /// Those of them that the leader has removed from it. It keeps one only if the new index has
    /// it.
    pub removed: BTreeSet<String>,
    /// Whether it was closed.
    pub is_closed: bool,
}

impl Replacement {
    /// Whether its files alone do not make it complete. Only the leader can tell when it is.
    pub fn needs_operations(&self) -> bool {
        self.awaited.is_some() || !self.is_filled
    }
}

impl Group {
    /// Whether an index of this cluster is the source of a replacement.
    pub fn has_source(&self, index: &IndexUuid) -> bool {
        self.replacements
            .values()
            .any(|replacement| replacement.sources.contains_key(index))
    }
}

impl ClusterState {
    /// Outside a group: whether a copy has its files, and has heard of the aliases that it takes
    /// from its sources.
    pub fn has_copied(&self, replacement: &Replacement) -> bool {
        let Some((copy, entry)) = self
            .indices
            .get(&replacement.index)
            .zip(self.replications.get(&replacement.index))
        else {
            return false;
        };
        let heard = entry.aliases_due.as_ref().unwrap_or(&copy.aliases);
        let mut moved = replacement
            .sources
            .values()
            .flat_map(|source| source.aliases.keys())
            .filter(|alias| replacement.aliases.contains(*alias));
        copy.all_shards_have_started() && moved.all(|alias| heard.contains_key(alias))
    }

    /// Whether `holder` still keeps one of its [withheld
    /// aliases](ReplicationEntry::aliases_withheld) from a follower.
    pub fn withholds(&self, entry: &ReplicationEntry, alias: &str, holder: &IndexUuid) -> bool {
        if entry.is_in_group() {
            return false;
        }
        let Some(holder) = self.live_index(holder) else {
            return false;
        };
        if holder.name == alias {
            return entry
                .aliases_due
                .as_ref()
                .is_some_and(|due| due.contains_key(alias));
        }
        // A source that follows again has the aliases that the leader gives it.
        holder.aliases.contains_key(alias)
            && !self
                .replications
                .get(&holder.name)
                .is_some_and(|source| source.is_running())
    }

    /// Outside a group: returns an unfinished copy that is `index` or replaces it, and that will
    /// get its aliases without an operator's help.
    pub fn copy_awaiting_aliases(&self, index: &str) -> Option<&str> {
        let runs = |name: &str| {
            self.replications
                .get(name)
                .is_some_and(|entry| entry.state == ReplicationState::Running)
        };
        let sources = self
            .replications
            .iter()
            .filter(|(_, entry)| !entry.replaced_by.is_empty() && !entry.is_in_group());
        sources
            .filter(|(name, entry)| {
                runs(name) || entry.pause_cause() == Some(PauseCause::LeaderMissing)
            })
            .find_map(|(source, entry)| {
                let mut copies = entry
                    .replaced_by
                    .values()
                    .map(|replacement| replacement.index.as_str());
                copies.find(|copy| (source == index || *copy == index) && runs(copy))
            })
    }

    /// Returns the member of a followed group that follows a leader index.
    pub fn member_following(&self, group: &Group, leader: &IndexUuid) -> Option<&IndexMetadata> {
        let (_, entry) = self
            .replications
            .iter()
            .find(|(name, entry)| entry.leader_uuid == *leader && group.would_start(name, entry))?;
        self.index_by_uuid(&entry.follower_uuid)
            .map(|index| &**index)
    }

    /// Returns the replacements whose sources a promotion would open in the place of the new index.
    /// The others have just been copied.
    pub fn unfinished_replacements(&self, group: &Group) -> Replacements {
        let is_copied = |leader| {
            self.member_following(group, leader)
                .is_some_and(|index| self.can_be_promoted(index))
        };
        let unfinished = group
            .replacements
            .iter()
            .filter(|(leader, replacement)| replacement.needs_operations() || !is_copied(leader));
        unfinished
            .map(|(leader, replacement)| (leader.clone(), replacement.clone()))
            .collect()
    }
}
