//! Timelines, and the marks that they consist of.

use super::{Changes, MarkId, Pack};
use serde::{Deserialize, Serialize};
use tandem_common::IndexUuid;
use tandem_state::archive::Succession;
use tandem_state::lineage::StatePosition;

/// The marks of one leader. A timeline needs no object of another.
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
    /// An earlier timeline that was not in the repository when this one, or one before it, began without an operator's asking.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing_timeline: Option<String>,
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
}

/// One state of the cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Mark {
    /// Its number and its time.
    pub id: MarkId,
    /// The mark that it continues. A mark that no later one leads back to is true, but nothing builds on it.
    pub previous: Option<MarkId>,
    /// The last full mark before it.
    pub previous_full: Option<MarkId>,
    /// The oldest mark that can be restored. It is a full one; `None` while nothing has expired.
    pub floor: Option<MarkId>,
    /// Set if the state between the previous mark and this one is not known.
    pub gap: Option<Gap>,
    /// Whether the shards were read at one instant. Otherwise each is at a checkpoint of its own, at most an interval apart.
    pub is_moment: bool,
    /// The interval of the archive, by which a reader judges a silence after this mark; 0 if it is not known.
    #[serde(default)]
    pub interval_millis: u32,
    /// The feature level of the cluster. One below it cannot restore the mark.
    pub feature_level: u32,
    /// The cluster state that it was made from.
    pub state: Option<StatePosition>,
    /// How the catalogue differs from that of the previous mark or, in a full mark, from an empty one.
    pub changes: Changes,
    /// The packs with the operations since the previous mark.
    pub packs: Vec<Pack>,
    /// What has happened since the previous mark.
    pub events: Vec<Event>,
    /// In a full mark: the events of the marks from `previous_full` to `previous`, so that a list of events needs few reads.
    pub earlier_events: Vec<Event>,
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
    },
    /// An index whose deletion the same mark tells of may have acknowledged writes that the mark before lacks.
    MayLackWrites {
        /// Its UUID.
        uuid: IndexUuid,
    },
    /// A definition was deleted. A data stream has the kind `data_stream`.
    DefinitionDeleted {
        /// The name of its kind.
        kind: String,
        /// Its name.
        name: String,
    },
    /// Documents were deleted in large numbers.
    DocumentsDeleted {
        /// The name of the index.
        name: String,
        /// Its UUID.
        uuid: IndexUuid,
        /// How many.
        count: u64,
    },
    /// The archive was interrupted.
    Gap(Gap),
}
