//! The messages with which a cluster has its leader compare and replay lost writes. Their names on
//! the wire must not change.

use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::security::User;
use tandem_common::{Checkpoint, Error};
use tandem_state::command::standby::RestoreDefinition;
use tandem_state::definitions::Change;

/// The last thing that a cluster did to a document before it gave that up.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LostWrite {
    /// The document id.
    pub id: String,
    /// The routing value.
    pub routing: Option<String>,
    /// The sequence number of the saved version.
    pub seq_no: i64,
    /// Its op term.
    pub primary_term: u64,
    /// Its version.
    pub version: i64,
    /// Whether the write is a deletion.
    pub is_deletion: bool,
    /// The document, unless the write is a deletion.
    pub source: Option<String>,
    /// Whether the document was created after the fork, so that the leader cannot have deleted it.
    pub is_new: bool,
    /// Where the histories diverge.
    pub fork: ForkPoint,
}

/// What is known of the last operation that both histories have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ForkPoint {
    /// It is this one.
    At(Checkpoint),
    /// Its sequence number is below this one. Files of releases before 0.11 say no more.
    Before(i64),
    /// The index is not the one that the write was made in.
    Unrelated,
}

/// A document as the leader has it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Current {
    /// The sequence number of its last write.
    pub seq_no: i64,
    /// The op term of that write.
    pub primary_term: u64,
    /// Its version.
    pub version: i64,
    /// Its source, if it is in conflict and the response has room.
    pub source: Option<String>,
}

/// Why an operator has to decide on a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Conflict {
    /// The document was written since the fork.
    Changed,
    /// The document is not there, and may have been deleted since the fork.
    Deleted,
    /// The document differs, and it is unknown since when.
    Unknown,
    /// The index is gone.
    IndexMissing,
    /// The document has a field that was lost with it, and that the leader has mapped as another
    /// type.
    FieldType,
}

/// What the leader makes of a lost write.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Verdict {
    /// It would overwrite nothing newer.
    Ready,
    /// The document is as the write would leave it.
    Present,
    /// It was written, or would have been but for a dry run.
    Written,
    /// It is in conflict.
    Conflict(Conflict),
    /// It could not be compared or written.
    Failed(Error),
}

/// A verdict, and the document that it was reached on.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Outcome {
    /// The verdict.
    pub verdict: Verdict,
    /// The document, if the leader has it.
    pub current: Option<Current>,
}

impl From<Verdict> for Outcome {
    fn from(verdict: Verdict) -> Self {
        Self {
            verdict,
            current: None,
        }
    }
}

/// Which conflicts the lost write wins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Overwrite {
    /// None.
    #[default]
    Never,
    /// All.
    Always,
    /// That with the document of this sequence number; -1 stands for no document.
    Seen(i64),
}

/// How far the leader goes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Mode {
    #[default]
    Compare,
    /// It also checks that the caller may write.
    DryRun,
    Write,
}

/// Lost writes for one index.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Batch {
    /// The index, as the called cluster names it.
    pub(crate) index: String,
    pub(crate) writes: Vec<LostWrite>,
    pub(crate) mode: Mode,
    pub(crate) overwrite: Overwrite,
    /// Whether the user may add fields to the mapping.
    pub(crate) may_add_fields: bool,
    /// The fields that the index has lost with the writes.
    pub(crate) lost_fields: Vec<Change>,
    /// A lost part of the index, which is restored instead of any writes.
    pub(crate) restore: Option<RestoreDefinition>,
    /// The user who restores it, if the group forwards requests. The leader then checks that user
    /// instead of the connection. With writes, a standby names its user only so that the leader can
    /// refuse an outdated one.
    pub(crate) user: Option<Arc<User>>,
    /// The `leader_cluster_role` of the caller.
    pub(crate) role: String,
    /// How many clusters have passed it on.
    pub(crate) hops: u32,
}
