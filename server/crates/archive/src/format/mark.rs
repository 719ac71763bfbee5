//! Timelines, and the marks that they consist of.

use super::record::{FORMAT_1, FORMAT_2};
use super::{Changes, MarkId, Pack};
use serde::{Deserialize, Serialize};
use tandem_common::IndexUuid;
use tandem_state::archive::Succession;
use tandem_state::by_query::ByQueryTask;
use tandem_state::lineage::StatePosition;

/// The marks of one leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timeline {
    /// Its id.
    pub id: String,
    /// The name of the cluster that writes it.
    pub cluster_name: String,
    /// The UUID of that cluster.
    pub cluster_uuid: String,
    /// When it began, in epoch milliseconds.
    pub began_millis: i64,
    /// The id of the key that seals its secrets.
    pub key_id: String,
    /// The timeline that it comes after. That one may be in another repository, or have expired.
    pub parent: Option<Parent>,
    /// An earlier timeline that was not in the repository when this one, or one before it, began
    /// without an operator's asking.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing_timeline: Option<String>,
    /// Whether its packs and the files of its bases are encrypted with that key.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_encrypted: bool,
}

impl Timeline {
    /// Whether it may need objects of the timelines before it.
    pub fn continues_parent(&self) -> bool {
        self.parent
            .as_ref()
            .is_some_and(|parent| parent.is_continued)
    }

    /// Returns the lowest format that a release must know to read it.
    pub fn format(&self) -> u8 {
        if self.is_encrypted || self.continues_parent() {
            FORMAT_2
        } else {
            FORMAT_1
        }
    }
}

/// Says that the cluster of a timeline has become the standby of a later one, so the two are no
/// split brain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimelineEnd {
    /// When that cluster recorded it, in epoch milliseconds. A later mark is from a copy of its
    /// disks.
    pub at_millis: i64,
}

/// The timeline before another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parent {
    /// Its id.
    pub timeline: String,
    /// Why the other began.
    pub cause: Succession,
    /// The time of its mark to which the other's cluster was restored, in epoch milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restored_to_millis: Option<i64>,
    /// Whether the other begins with its bases and operations.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_continued: bool,
}

/// One state of the cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Mark {
    /// Its number and its time.
    pub id: MarkId,
    /// The mark that it continues. A mark that no later one leads back to is true, but nothing
    /// builds on it.
    pub previous: Option<MarkId>,
    /// The last full mark before it.
    pub previous_full: Option<MarkId>,
    /// The oldest mark that can be restored. It is a full one; `None` while nothing has expired.
    pub floor: Option<MarkId>,
    /// Set if the state between the previous mark and this one is not known.
    pub gap: Option<Gap>,
    /// Whether the shards were read at one instant. Otherwise each is at a checkpoint of its own,
    /// at most an interval apart.
    #[serde(rename = "is_moment")]
    pub is_consistent: bool,
    /// The interval of the archive, by which a reader judges a silence after this mark; 0 if it is
    /// not known.
    #[serde(default)]
    pub interval_millis: u32,
    /// The feature level of the cluster. One below it cannot restore the mark.
    pub feature_level: u32,
    /// The cluster state that it was made from.
    pub state: Option<StatePosition>,
    /// How the catalogue differs from that of the previous mark or, in a full mark, from an empty
    /// one.
    pub changes: Changes,
    /// The packs with the operations since the previous mark.
    pub packs: Vec<Pack>,
    /// What has happened since the previous mark.
    pub events: Vec<Event>,
    /// In a full mark: the events of the marks from `previous_full` to `previous`, so that a list
    /// of events needs few reads.
    pub earlier_events: Vec<Event>,
    /// In a full mark: a copy of the timeline's record, which is its oldest object and so the first
    /// that a bucket's lifecycle rule takes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeline: Option<Box<Timeline>>,
}

/// A time of which the archive knows nothing. It ends with the mark that tells of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    /// The last time at which the previous mark is known to have held, in epoch milliseconds.
    pub from_millis: i64,
    /// Why.
    pub reason: String,
}

/// Something that an operator may want to go back before.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// The last mark before it.
    pub before: MarkId,
    /// The time of the mark that shows its end, in epoch milliseconds.
    pub at_millis: i64,
    /// What has happened.
    pub kind: EventKind,
}

/// What one mark tells of a delete or update by query. A reader joins those of the same task and
/// index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ByQueryEvent {
    /// The request.
    pub task: ByQueryTask,
    /// Whether it deletes documents.
    pub deletes: bool,
    /// Whether the mark before the event has none of its writes to the index.
    pub has_start: bool,
    /// Whether it has ended, so that the number of documents is known.
    pub has_end: bool,
    /// Whether a restore point was taken just before its first write.
    pub has_restore_point: bool,
}

impl ByQueryEvent {
    /// Returns when it began to change the index, given the mark before the event. The request
    /// arrives before its restore point is taken.
    pub fn started_millis(&self, before: MarkId) -> i64 {
        self.task
            .started_millis
            .max(self.before_millis(before).saturating_add(1))
    }

    /// Returns the time to restore to, given the mark before the event.
    pub fn before_millis(&self, before: MarkId) -> i64 {
        if self.has_start {
            before.at_millis
        } else {
            self.task.started_millis
        }
    }
}

/// What has happened.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventKind {
    /// An index was deleted.
    IndexDeleted {
        /// Its name.
        name: String,
        /// Its UUID.
        uuid: IndexUuid,
        /// Its aliases.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        aliases: Vec<String>,
    },
    /// An index whose deletion the same mark tells of may have acknowledged writes that the mark
    /// before lacks.
    MayLackWrites {
        /// Its UUID.
        uuid: IndexUuid,
        /// Set in a later event, when the mark before that one has all of the index as a
        /// [deleted](super::Catalogue::deleted_name) one. It is no kind of its own, because a
        /// standby of 0.13 must be able to read the mark.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_resolved: bool,
    },
    /// A definition was deleted. A data stream has the kind `data_stream`.
    DefinitionDeleted {
        /// The name of its kind.
        kind: String,
        /// Its name.
        name: String,
    },
    /// Documents were deleted or updated by query, or otherwise deleted in large numbers.
    DocumentsDeleted {
        /// The name of the index.
        name: String,
        /// Its UUID.
        uuid: IndexUuid,
        /// How many.
        count: u64,
        /// Its aliases.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        aliases: Vec<String>,
        /// The request; `None` if the event is inferred from the rate of deletes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        by_query: Option<Box<ByQueryEvent>>,
    },
    /// The archive was interrupted.
    Gap(Gap),
}
