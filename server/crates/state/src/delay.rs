//! The persistent state of delayed followers: how far each may apply its translog, and the leader's
//! metadata that is not applied yet.

use super::alter::is_staged;
use super::groups::{Group, HELD_PREFIX, IndexPosition};
use super::{ClusterState, IndexMetadata, LeaderVersions, ReplicationEntry};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::settings::catalogue::PROVIDED_NAME;
use tandem_common::{HistoryId, IndexUuid, SeqNo};
use tandem_mapping::{LeafField, Mapping};

/// What the delayed groups hold back.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Delays {
    /// The delayed follower indices, by their own UUID. A journal outlives its group if the group
    /// is promoted without the index.
    pub journals: BTreeMap<IndexUuid, Arc<Journal>>,
    /// The indices that were promoted to an earlier consistent point, with an entry for each shard.
    /// A copy that was offline reads here where to truncate, so the entry is kept as long as the
    /// index exists.
    pub cuts: BTreeMap<IndexUuid, Vec<Option<Cut>>>,
}

/// What one delayed follower index holds back.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Journal {
    /// The ceiling of each shard: the upper bound on its global checkpoint.
    pub ceilings: Vec<SeqNo>,
    /// Whether the ceilings have been raised to what the primaries had applied when the delay
    /// began.
    pub is_levelled: bool,
    /// Versions of the leader's metadata, oldest first. The first is in effect. The last covers
    /// every operation in the translogs.
    pub metadata: Vec<Arc<IndexMetadata>>,
    /// The first consistent point that applies to the index. Points from before a delta resync have
    /// sequence numbers of another history.
    #[serde(rename = "first_moment")]
    pub first_point: u64,
    /// The last fork of its leader that each shard was told to follow by operations.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub forks: Vec<LeaderFork>,
    /// Whether another index of its name was promoted alone while this one was a member.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_superseded: bool,
}

/// A fork of a leader shard. A copy of the follower that is still in the history `left` is
/// truncated at `seq_no`, and adopts the new one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaderFork {
    /// The shard.
    pub shard: u32,
    /// The history that the follower was in.
    pub left: HistoryId,
    /// The last sequence number that means the same in both histories.
    #[serde(rename = "place")]
    pub seq_no: SeqNo,
    /// The leader's history.
    pub history: HistoryId,
    /// The forks that led to it, oldest first: each parent history, and the last operation shared
    /// with it.
    pub parents: Vec<(HistoryId, SeqNo)>,
}

/// The point where a promoted shard forks from its leader's history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cut {
    /// The last operation that it keeps.
    #[serde(rename = "place")]
    pub seq_no: SeqNo,
    /// The history that it continues under.
    pub history: HistoryId,
}

/// Returns the versions of the mapping, the settings and the aliases. Each is monotonic for a given
/// leader index, except that a fork can set the mapping back.
fn versions(index: &IndexMetadata) -> [u64; 3] {
    [
        index.mapping.version,
        index.settings_version,
        index.aliases_version,
    ]
}

fn is_at_least(index: &IndexMetadata, wanted: [u64; 3]) -> bool {
    versions(index)
        .into_iter()
        .zip(wanted)
        .all(|(have, wanted)| have >= wanted)
}

impl Journal {
    /// Starts the journal of a follower with its current metadata. No further operations are
    /// released yet.
    pub(crate) fn begin(index: &IndexMetadata, entry: &ReplicationEntry) -> Journal {
        let LeaderVersions { settings, aliases } = entry.taken_over;
        // Settings version 0 means that the overrides are not applied yet, so a journal entry must
        // not use it.
        let own = IndexMetadata {
            settings_version: settings.max(1),
            aliases_version: aliases,
            ..index.without_overrides().into_owned()
        };
        let ceilings = vec![SeqNo::NONE; index.shards.len()];
        let metadata = vec![Arc::new(own)];
        Journal {
            ceilings,
            is_levelled: false,
            metadata,
            first_point: 0,
            forks: Vec::new(),
            is_superseded: false,
        }
    }

    /// Whether `index`, the follower of this journal, has applied a mapping that `leader` gave up
    /// at a fork.
    pub fn has_applied_abandoned_mapping(
        &self,
        index: &IndexMetadata,
        leader: &IndexMetadata,
    ) -> bool {
        leader.has_abandoned(
            &index.mapping,
            self.metadata
                .first()
                .map_or(0, |applied| applied.settings_version),
        )
    }

    /// Raises the ceilings. None is lowered.
    pub(crate) fn raise(&mut self, checkpoints: &[SeqNo]) {
        for (ceiling, checkpoint) in self.ceilings.iter_mut().zip(checkpoints) {
            *ceiling = (*ceiling).max(*checkpoint);
        }
    }

    /// Adds a version of the leader's metadata, unless the journal has it or has released a later
    /// one.
    pub(crate) fn add(&mut self, leader: &Arc<IndexMetadata>) {
        let wanted = versions(leader);
        match self
            .metadata
            .iter()
            .position(|known| is_at_least(known, wanted))
        {
            Some(position) if position == 0 || versions(&self.metadata[position]) == wanted => {}
            Some(position) => self.metadata.insert(position, Arc::clone(leader)),
            None => self.metadata.push(Arc::clone(leader)),
        }
    }

    /// Returns the position of the leader's metadata as of a consistent point. Falls back to the
    /// next later version, or else to the last.
    pub(crate) fn position_at(&self, position: &IndexPosition) -> usize {
        let wanted = [
            position.mapping_version,
            position.versions.settings,
            position.versions.aliases,
        ];
        self.metadata
            .partition_point(|known| !is_at_least(known, wanted))
            .min(self.metadata.len().saturating_sub(1))
    }

    /// Drops all versions except the first, the last, and those that `positions` refer to.
    pub(crate) fn thin<'a>(&mut self, positions: impl Iterator<Item = &'a Arc<IndexPosition>>) {
        let last = self.metadata.len().saturating_sub(1);
        let mut needed: Vec<bool> = (0..=last)
            .map(|position| position == 0 || position == last)
            .collect();
        for wanted in positions {
            needed[self.position_at(wanted)] = true;
        }
        let mut needed = needed.into_iter();
        self.metadata.retain(|_| needed.next().unwrap_or(true));
    }
}

/// Whether `later` can have been made from `earlier` by updates. Version numbers do not tell,
/// because two histories use the same ones.
fn descends_from(later: &Mapping, earlier: &Mapping) -> bool {
    if later.version <= earlier.version {
        return later == earlier;
    }
    let inherited = later
        .leaves()
        .iter()
        .filter(|leaf| leaf.since_version <= earlier.version);
    let identity = |leaf: &LeafField| (Arc::clone(&leaf.path), leaf.since_version, leaf.field_type);
    inherited
        .map(identity)
        .eq(earlier.leaves().iter().map(identity))
}

impl IndexMetadata {
    /// Whether this leader index gave up `mapping`, which it had under `settings_version`, when it
    /// took over another history. That raises the settings version, so a mapping that is merely
    /// newer than this description is not mistaken for an abandoned one.
    pub(crate) fn has_abandoned(&self, mapping: &Mapping, settings_version: u64) -> bool {
        let is_newer =
            settings_version >= self.settings_version && descends_from(mapping, &self.mapping);
        !is_newer && !descends_from(&self.mapping, mapping)
    }

    /// Whether the index has a provisional name, because its own is taken.
    pub fn is_held(&self) -> bool {
        self.name != self.wanted_name()
    }

    /// Returns the real name of a `.held-` index, or the current name of any other index.
    pub fn wanted_name(&self) -> &str {
        let provided = self
            .name
            .starts_with(HELD_PREFIX)
            .then(|| self.settings.text(PROVIDED_NAME.key))
            .flatten();
        provided.unwrap_or(self.name.as_str())
    }
}

/// Returns the provisional name for the follower of a leader index.
pub fn held_name(leader: &IndexUuid) -> String {
    format!("{HELD_PREFIX}{}", leader.as_str().to_lowercase())
}

/// A leader index that was deleted between two consistent points of a group.
#[derive(Clone, Copy, Debug)]
pub struct LeaderDeletion<'a> {
    /// The position of the earlier consistent point among those that are kept.
    pub position: usize,
    /// The leader index.
    pub uuid: &'a IndexUuid,
    /// Its name in the leader cluster.
    pub name: &'a str,
}

impl ClusterState {
    /// Returns the deletions that the consistent points of a group show, oldest first. An alter
    /// deletes nothing that an operator would want back: neither the index that its switch
    /// replaces, nor the staged index of a run that was cancelled.
    pub fn leader_deletions<'a>(&self, group: &'a Group) -> Vec<LeaderDeletion<'a>> {
        let staged_members = self
            .followers_of(group)
            .into_iter()
            .filter(|(name, _)| is_staged(name));
        let successors: BTreeSet<&IndexUuid> = staged_members
            .map(|(_, entry)| &entry.leader_uuid)
            .collect();
        let mut deletions = Vec::new();
        for (position, pair) in group.points.kept.windows(2).enumerate() {
            let next = &pair[1].indices;
            for (uuid, index) in pair[0]
                .indices
                .iter()
                .filter(|(uuid, _)| !next.contains_key(*uuid))
            {
                let is_replaced = successors.iter().any(|successor| {
                    next.get(*successor)
                        .is_some_and(|new| new.name == index.name)
                });
                if !is_replaced && !is_staged(&index.name) {
                    deletions.push(LeaderDeletion {
                        position,
                        uuid,
                        name: &index.name,
                    });
                }
            }
        }
        deletions
    }

    /// Whether `index` is a follower whose operations and metadata are held back. Cheap if there
    /// are no groups.
    pub fn holds_back(&self, index: &IndexMetadata) -> bool {
        let is_delayed = || {
            !self.groups.is_empty()
                && self
                    .group_of_follower(&index.name)
                    .is_some_and(|group| group.is_delayed())
        };
        (self.delays.journals.contains_key(&index.uuid) || is_delayed())
            && self
                .replications
                .get(&index.name)
                .is_some_and(|entry| entry.follows(index))
    }

    /// Returns the ceiling of a follower shard's global checkpoint. A shard that waits for a delta
    /// resync has none, because the resync starts from a fully applied translog.
    pub fn ceiling(&self, index: &IndexMetadata, shard: u32) -> Option<SeqNo> {
        if !self.holds_back(index)
            || self
                .replications
                .get(&index.name)?
                .deltas
                .get(&shard)
                .is_some_and(|delta| delta.wanted().is_some())
        {
            return None;
        }
        let released = self
            .delays
            .journals
            .get(&index.uuid)
            .and_then(|journal| journal.ceilings.get(shard as usize));
        Some(released.copied().unwrap_or(SeqNo::NONE))
    }

    /// Returns where a shard was truncated, if its current history began with a promotion to an
    /// earlier consistent point.
    pub fn cut(&self, index: &IndexMetadata, shard: u32) -> Option<&Cut> {
        let cut = self
            .delays
            .cuts
            .get(&index.uuid)?
            .get(shard as usize)?
            .as_ref()?;
        let follows = self
            .replications
            .get(&index.name)
            .is_some_and(|entry| entry.follows(index));
        (!follows && index.shards.get(shard as usize)?.history == cut.history).then_some(cut)
    }

    /// Returns the last fork of its leader that a delayed follower shard was told to follow.
    pub fn leader_fork(&self, follower: &IndexUuid, shard: u32) -> Option<&LeaderFork> {
        self.delays
            .journals
            .get(follower)?
            .forks
            .iter()
            .find(|fork| fork.shard == shard)
    }

    /// Returns the newest versions of the leader's mapping, and of its settings and aliases, that a
    /// follower has applied or holds back.
    pub fn received_versions(&self, entry: &ReplicationEntry) -> (u64, LeaderVersions) {
        let mapping = self
            .index_by_uuid(&entry.follower_uuid)
            .map_or(0, |index| index.mapping.version);
        match self
            .delays
            .journals
            .get(&entry.follower_uuid)
            .and_then(|journal| journal.metadata.last())
        {
            Some(last) => (
                mapping.max(last.mapping.version),
                LeaderVersions {
                    settings: last.settings_version,
                    aliases: last.aliases_version,
                },
            ),
            None => (mapping, entry.taken_over),
        }
    }

    /// Returns the journal of a delayed follower for modification.
    pub(crate) fn journal_mut(&mut self, follower: &IndexUuid) -> Option<&mut Journal> {
        if !self.delays.journals.contains_key(follower) {
            return None;
        }
        Arc::make_mut(&mut self.delays)
            .journals
            .get_mut(follower)
            .map(Arc::make_mut)
    }
}
