//! The catalogue: all that is known of the cluster at one mark. A full mark holds it, and each
//! later one changes it.

use super::{Event, EventKind, Mark, MarkId, Sealed};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{HistoryId, IndexUuid, PrimaryTerm, SeqNo};
use tandem_shard::Fork;
use tandem_state::IndexMetadata;
use tandem_state::definitions::Definitions;
use tandem_state::lifecycle::ManagedIndex;
use tandem_state::streams::DataStream;

/// Deletions of documents with at most this many milliseconds between them are one event.
pub(crate) const SAME_EVENT_MILLIS: i64 = 10_000;

/// The end of the name under which a catalogue has a deleted index. No index can have such a name.
const DELETED_SUFFIX: &str = "#deleted";

/// The cluster at one mark. `indices`, `positions` and `logs` have the same keys.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Catalogue {
    /// The indices, open and closed.
    pub indices: BTreeMap<IndexUuid, Arc<IndexMetadata>>,
    /// How far the archive has each.
    pub positions: BTreeMap<IndexUuid, Arc<Position>>,
    /// What each of its shards is rebuilt from.
    pub logs: BTreeMap<IndexUuid, Arc<Vec<ShardLog>>>,
    /// The place of each index that has a policy in that policy, unless it is among the secrets.
    pub managed: BTreeMap<IndexUuid, Arc<ManagedIndex>>,
    /// The data streams, by name.
    pub streams: BTreeMap<String, Arc<DataStream>>,
    /// The definitions of the kinds that hold no secrets.
    pub definitions: Arc<Definitions>,
    /// The [`Secrets`](super::Secrets).
    pub secrets: Option<Sealed>,
    /// Some full marks that this one leads back to, oldest first. Retention chooses the floor among
    /// them.
    pub floors: Vec<MarkId>,
    /// The events from the last full mark on, oldest first.
    pub events: Vec<Event>,
    /// The last report of a delete or update by query that the events cover.
    pub by_query_sequence: u64,
}

/// How far the archive has an index.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// For each shard, the last operation in the archive. Unless `lacks` is set, they are the index
    /// at this mark.
    pub shards: Vec<ShardPosition>,
    /// Set if the index cannot be restored to this mark.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lacks: Option<Lack>,
    /// The version of the settings under which the index was closed when the archive got all of it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub closed: Option<u64>,
}

/// An operation of a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardPosition {
    /// Its sequence number; [`SeqNo::NONE`] before the first.
    pub seq_no: SeqNo,
    /// Its op term; 0 before the first.
    pub op_term: PrimaryTerm,
}

/// Why a mark lacks an index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lack {
    /// The reason.
    pub reason: String,
    /// The last mark that had it whole. It does not expire meanwhile.
    pub whole_at: Option<MarkId>,
}

/// What a shard is rebuilt from: its base, the inherited operations, and then those in the packs of
/// the marks from `since` on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardLog {
    /// The history that the shard is in.
    pub history: HistoryId,
    /// Where it begins.
    pub base: Base,
    /// The number of the first mark that may have operations above the base. Earlier marks may have
    /// others under the same sequence numbers. It means nothing while the shard is at its base.
    pub since: u64,
    /// About when that was, in epoch milliseconds.
    pub since_millis: i64,
    /// The operations above the base that are in earlier timelines, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub inherited: Vec<InheritedLog>,
    /// The forks that lead from the history of the base to `history`, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub forks: Vec<Fork>,
    /// Whether it is the parent timeline's, and the primary has not yet shown that it shares that
    /// history. The index is lacking meanwhile.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_provisional: bool,
}

/// Consecutive operations of a shard in an earlier timeline. They begin after the base, or after
/// the entry before this one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InheritedLog {
    /// That timeline.
    pub timeline: String,
    /// The UUID that the index has there.
    pub index: IndexUuid,
    /// The number of the first mark that may have them.
    pub since: u64,
    /// A mark that has them all, or leads back to them.
    pub mark: MarkId,
    /// The last of them. Later ones in that timeline were lost in the failover.
    pub last: SeqNo,
}

/// Where the log of a shard begins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Base {
    /// With no document, before operation 0, in a history that has not forked.
    Empty,
    /// With a commit.
    Stored(StoredBase),
    /// Nowhere yet. The next base may reuse the files of this former one.
    Awaited(Option<StoredBase>),
}

/// A commit of a shard in the archive.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredBase {
    /// The key of its [`ShardRecord`](tandem_repository::layout::ShardRecord).
    pub record: String,
    /// It holds every operation up to this one, and none above.
    pub checkpoint: SeqNo,
    /// The size of its files.
    pub bytes: u64,
    /// How many deleted documents its files still hold, if that is known. From feature level 14 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deleted_documents: Option<u64>,
}

/// The entries of a map that have changed. `None` removes one.
type Changed<K, V> = BTreeMap<K, Option<Arc<V>>>;

/// How a catalogue differs from an earlier one. The fields are those of [`Catalogue`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Changes {
    indices: Changed<IndexUuid, IndexMetadata>,
    positions: Changed<IndexUuid, Position>,
    logs: Changed<IndexUuid, Vec<ShardLog>>,
    managed: Changed<IndexUuid, ManagedIndex>,
    streams: Changed<String, DataStream>,
    definitions: Option<Arc<Definitions>>,
    secrets: Option<Sealed>,
    floors: Option<Vec<MarkId>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    by_query_sequence: Option<u64>,
}

impl Catalogue {
    /// Returns what makes this catalogue of `before`, apart from the events.
    pub fn changes_from(&self, before: &Catalogue) -> Changes {
        Changes {
            indices: changed(&before.indices, &self.indices),
            positions: changed(&before.positions, &self.positions),
            logs: changed(&before.logs, &self.logs),
            managed: changed(&before.managed, &self.managed),
            streams: changed(&before.streams, &self.streams),
            definitions: (self.definitions != before.definitions)
                .then(|| Arc::clone(&self.definitions)),
            secrets: if self.secrets == before.secrets {
                None
            } else {
                self.secrets.clone()
            },
            floors: (self.floors != before.floors).then(|| self.floors.clone()),
            by_query_sequence: (self.by_query_sequence != before.by_query_sequence)
                .then_some(self.by_query_sequence),
        }
    }

    /// Makes this the catalogue of `mark`. It is that of the previous mark, unless `mark` is a full
    /// one.
    pub fn apply(&mut self, mark: &Mark) {
        if mark.id.is_full {
            *self = Self::default();
        }
        let Changes {
            indices,
            positions,
            logs,
            managed,
            streams,
            definitions,
            secrets,
            floors,
            by_query_sequence,
        } = mark.changes.clone();
        change(&mut self.indices, indices);
        change(&mut self.positions, positions);
        change(&mut self.logs, logs);
        change(&mut self.managed, managed);
        change(&mut self.streams, streams);
        self.definitions = definitions.unwrap_or_else(|| Arc::clone(&self.definitions));
        self.secrets = secrets.or_else(|| self.secrets.take());
        self.floors = floors.unwrap_or_else(|| std::mem::take(&mut self.floors));
        self.by_query_sequence = by_query_sequence.unwrap_or(self.by_query_sequence);
        mark.events
            .iter()
            .for_each(|event| event.add_to(&mut self.events));
    }

    /// Returns the name under which a catalogue has a deleted index, until the archive has its last
    /// writes.
    pub fn deleted_name(name: &str) -> String {
        format!("{name}{DELETED_SUFFIX}")
    }

    /// Returns the name that an index of a catalogue had before its deletion; `None` if it is not
    /// deleted.
    pub fn name_before_deletion(index: &IndexMetadata) -> Option<&str> {
        index.name.strip_suffix(DELETED_SUFFIX)
    }

    /// Whether clients could name an index of a catalogue: it is neither deleted nor being filled
    /// by an alter.
    pub fn is_visible(index: &IndexMetadata) -> bool {
        !index.is_staged() && Self::name_before_deletion(index).is_none()
    }

    /// Iterates over the [visible](Self::is_visible) indices.
    pub fn visible_indices(&self) -> impl Iterator<Item = &Arc<IndexMetadata>> {
        self.indices
            .values()
            .filter(|index| Self::is_visible(index))
    }

    /// Iterates over the deleted indices of which it has all.
    pub fn finished_deletions(&self) -> impl Iterator<Item = &IndexUuid> {
        let deleted = self
            .indices
            .values()
            .filter(|index| Self::name_before_deletion(index).is_some());
        deleted.map(|index| &index.uuid).filter(|uuid| {
            self.positions
                .get(*uuid)
                .is_some_and(|position| position.closed.is_some())
        })
    }

    /// Whether it lacks no index that the cluster had at its time. A deleted one does not count.
    pub fn is_whole(&self) -> bool {
        self.positions
            .iter()
            .all(|(uuid, position)| position.lacks.is_none() || self.is_deleted(uuid))
    }

    /// Whether an index is deleted, and a shard of it could not be read for so long that its log
    /// was [dropped](ShardLog::is_unbegun).
    pub fn is_unreadable_deletion(&self, uuid: &IndexUuid) -> bool {
        let Some((logs, position)) = self.logs.get(uuid).zip(self.positions.get(uuid)) else {
            return false;
        };
        self.is_deleted(uuid)
            && logs
                .iter()
                .zip(&position.shards)
                .any(|(log, position)| log.is_unbegun(*position))
    }

    fn is_deleted(&self, uuid: &IndexUuid) -> bool {
        self.indices
            .get(uuid)
            .is_some_and(|index| Self::name_before_deletion(index).is_some())
    }

    /// Iterates over the shards of all indices.
    pub fn shards(&self) -> impl Iterator<Item = (&IndexUuid, u32, &ShardLog, ShardPosition)> {
        let indices = self
            .logs
            .iter()
            .filter_map(|(uuid, logs)| Some((uuid, logs, self.positions.get(uuid)?)));
        indices.flat_map(|(uuid, logs, position)| {
            (0u32..)
                .zip(logs.iter().zip(&position.shards))
                .map(move |(shard, (log, position))| (uuid, shard, log, *position))
        })
    }
}

impl Event {
    /// Whether `events` say that this index, deleted after the mark `before`, may have acknowledged
    /// writes that the archive lacks.
    pub fn may_lack_writes(events: &[Event], index: &IndexUuid, before: MarkId) -> bool {
        let warning = EventKind::MayLackWrites {
            uuid: index.clone(),
            is_resolved: false,
        };
        events
            .iter()
            .any(|event| event.before == before && event.kind == warning)
            && Self::final_mark(events, index, before).is_none()
    }

    /// Returns the later mark that has all of an index which was deleted after the mark `before`.
    pub fn final_mark(events: &[Event], index: &IndexUuid, before: MarkId) -> Option<MarkId> {
        let is_deletion = |event: &Event| matches!(&event.kind, EventKind::IndexDeleted { uuid, .. } if uuid == index);
        let deletion = events
            .iter()
            .position(|event| event.before == before && is_deletion(event))?;

        // An index that was brought back from its nodes can be deleted a second time.
        let mut later = events[deletion + 1..]
            .iter()
            .take_while(|event| !is_deletion(event));
        let resolution = EventKind::MayLackWrites {
            uuid: index.clone(),
            is_resolved: true,
        };
        later
            .find(|event| event.kind == resolution)
            .map(|event| event.before)
    }

    /// Appends it to earlier events, or joins it with the deletion of documents that it continues.
    pub fn add_to(&self, events: &mut Vec<Event>) {
        if let EventKind::DocumentsDeleted {
            uuid: index,
            count: more,
            by_query: None,
            ..
        } = &self.kind
        {
            for earlier in events.iter_mut().rev() {
                if matches!(&earlier.kind, EventKind::DocumentsDeleted { uuid, by_query: Some(task), .. } if uuid == index && task.deletes)
                {
                    break;
                }
                if let EventKind::DocumentsDeleted {
                    uuid,
                    count,
                    by_query: None,
                    ..
                } = &mut earlier.kind
                    && *uuid == *index
                    && self.before.at_millis.saturating_sub(earlier.at_millis) <= SAME_EVENT_MILLIS
                {
                    *count = count.saturating_add(*more);
                    earlier.at_millis = self.at_millis;
                    return;
                }
            }
        }
        events.push(self.clone());
    }
}

impl ShardLog {
    /// Whether it has neither a base nor an operation, and so needs no object. `position` is where
    /// it ends.
    pub fn is_unbegun(&self, position: ShardPosition) -> bool {
        self.base.checkpoint().is_none() && position == ShardPosition::START
    }

    /// Creates one that needs no operation of another timeline.
    pub fn new(history: HistoryId, base: Base, since: u64, since_millis: i64) -> Self {
        Self {
            history,
            base,
            since,
            since_millis,
            inherited: Vec::new(),
            forks: Vec::new(),
            is_provisional: false,
        }
    }

    /// Returns the history in which the base was made.
    pub fn base_history(&self) -> &HistoryId {
        self.forks
            .first()
            .map_or(&self.history, |fork| &fork.parent)
    }
}

impl ShardPosition {
    /// Before the first operation.
    pub const START: Self = Self {
        seq_no: SeqNo::NONE,
        op_term: PrimaryTerm(0),
    };
}

impl Base {
    /// Returns the last operation in it; `None` while it is awaited.
    pub fn checkpoint(&self) -> Option<SeqNo> {
        match self {
            Self::Empty => Some(SeqNo::NONE),
            Self::Stored(base) => Some(base.checkpoint),
            Self::Awaited(_) => None,
        }
    }

    /// Returns the commit whose files it keeps from expiring.
    pub fn files(&self) -> Option<&StoredBase> {
        match self {
            Self::Empty => None,
            Self::Stored(base) => Some(base),
            Self::Awaited(former) => former.as_ref(),
        }
    }
}

fn changed<K: Clone + Ord, V: PartialEq>(
    before: &BTreeMap<K, Arc<V>>,
    now: &BTreeMap<K, Arc<V>>,
) -> Changed<K, V> {
    let removed = before
        .keys()
        .filter(|key| !now.contains_key(*key))
        .map(|key| (key.clone(), None));
    let set = now.iter().filter(|(key, value)| {
        before
            .get(*key)
            .is_none_or(|known| !Arc::ptr_eq(known, value) && known != *value)
    });
    removed
        .chain(set.map(|(key, value)| (key.clone(), Some(Arc::clone(value)))))
        .collect()
}

fn change<K: Ord, V>(entries: &mut BTreeMap<K, Arc<V>>, changed: Changed<K, V>) {
    for (key, value) in changed {
        match value {
            Some(value) => entries.insert(key, value),
            None => entries.remove(&key),
        };
    }
}
