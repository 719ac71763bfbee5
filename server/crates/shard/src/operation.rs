//! The input and output types of a shard: write requests, translog operations and results.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{PrimaryTerm, SeqNo};
use tandem_mapping::ParsedDocument;

/// A requested write.
#[derive(Clone, Debug, PartialEq)]
pub struct WriteOperation {
    /// The document id.
    pub id: String,
    /// Its routing, if one was given.
    pub routing: Option<String>,
    /// The kind of write.
    pub kind: WriteKind,
    /// The concurrency control condition.
    pub condition: Condition,
    /// Identifies the operation for idempotent retries; 0 for none. Ids should increase over time
    /// and be consecutive within a request: see [`tandem_common::ids::operation_id`].
    pub operation_id: u64,
}

/// What a write does.
#[derive(Clone, Debug, PartialEq)]
pub enum WriteKind {
    /// Writes the document, whether it exists or not.
    Index {
        /// The document as it was sent.
        source: Bytes,
    },
    /// Writes the document, which must not exist.
    Create {
        /// The document as it was sent.
        source: Bytes,
    },
    /// Writes a document with an auto-generated id. Skips the version lookup, unless the operation
    /// could be a retry whose operation id is no longer tracked.
    IndexNew {
        /// The document as it was sent.
        source: Bytes,
    },
    /// Removes the document.
    Delete,
}

/// The precondition of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Condition {
    /// The write is unconditional.
    None,
    /// The last operation on the document must be this one.
    IfSeqNo {
        /// Its sequence number.
        seq_no: SeqNo,
        /// Its op term.
        primary_term: PrimaryTerm,
    },
    /// The given version must be greater than the current version, and replaces it.
    External(i64),
    /// The given version must be at least the current version, and replaces it.
    ExternalOrEqual(i64),
    /// A write that a failover has lost is repeated. Needs feature level 14.
    Replayed {
        /// As [`Self::IfSeqNo`]; `None` if the document must not exist.
        replaces: Option<(SeqNo, PrimaryTerm)>,
        /// The version that the write had, which may be external. It gets no lower one.
        version: i64,
    },
    /// The document is copied from another index with this version, which replaces any other. No
    /// other node can ask for it.
    #[serde(skip)]
    Copied(i64),
    /// A deleted document comes back with the version that it had. No other node can ask for it.
    #[serde(skip)]
    Restored {
        /// No operation on the document may be above this one. A delete counts while its tombstone
        /// lasts.
        untouched_since: SeqNo,
        /// It replaces that of the tombstone, so that the next external version of a client is
        /// accepted.
        version: i64,
    },
}

/// A write whose document has been parsed and can be indexed.
#[derive(Clone, Debug)]
pub struct ParsedOperation {
    pub(crate) operation: WriteOperation,
    pub(crate) document: Option<ParsedDocument>,
    pub(crate) mapping_version: u64,
    pub(crate) expected_version: Option<i64>,
}

impl ParsedOperation {
    /// Returns about the size that the write has in the translog.
    pub(crate) fn bytes(&self) -> usize {
        let source = match &self.operation.kind {
            WriteKind::Index { source }
            | WriteKind::Create { source }
            | WriteKind::IndexNew { source } => source.len(),
            WriteKind::Delete => 0,
        };
        source + OPERATION_OVERHEAD_BYTES
    }

    /// Makes the batch end after this write, unless it is newly sequenced with `expected_version`.
    /// It is for a write from whose result later ones were computed.
    #[must_use]
    pub fn expecting(self, expected_version: Option<i64>) -> Self {
        Self {
            expected_version,
            ..self
        }
    }

    /// Returns the dynamic mapping update that the write requires, if any. After the update, the
    /// operation must be parsed again.
    pub fn dynamic_update(&self) -> Option<&serde_json::Value> {
        self.document.as_ref()?.dynamic_update.as_ref()
    }

    /// The document's id.
    pub fn id(&self) -> &str {
        &self.operation.id
    }

    /// The parsed document; `None` for a delete.
    pub fn document(&self) -> Option<&ParsedDocument> {
        self.document.as_ref()
    }

    /// Returns the original operation, to parse it again after a mapping update.
    pub fn into_operation(self) -> WriteOperation {
        self.operation
    }
}

/// The result of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WriteResult {
    /// The sequence number of the operation.
    pub seq_no: SeqNo,
    /// The term under which it was sequenced (`_primary_term`).
    pub op_term: PrimaryTerm,
    /// The document's version now.
    pub version: i64,
    /// What happened to the document.
    pub outcome: WriteOutcome,
}

/// What happened to a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteOutcome {
    /// The document did not exist before.
    Created,
    /// An existing document was replaced.
    Updated,
    /// The document was deleted.
    Deleted,
    /// The document did not exist. The delete is still written to the translog.
    NotFound,
}

/// An operation as stored in the translog. It is identical on every copy and in every cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoggedOperation {
    /// The sequence number.
    pub seq_no: SeqNo,
    /// The term under which it was first sequenced.
    pub op_term: PrimaryTerm,
    /// The mapping version needed to parse the document.
    pub mapping_version: u64,
    /// The id for idempotent retries; 0 for none. See also [`Self::origin`].
    pub operation_id: u64,
    /// The document's version after the operation.
    pub version: i64,
    /// The document id.
    pub id: String,
    /// Its routing, if one was given.
    pub routing: Option<String>,
    /// Whether the document is known not to have existed, so that no previous version needs
    /// deleting from the index. This is valid on every copy, because all apply the same operations
    /// in the same order.
    pub fresh: bool,
    /// The kind of operation.
    pub kind: LoggedKind,
}

/// What a logged operation does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LoggedKind {
    /// Creates or replaces the document.
    Index {
        /// The document as it was sent.
        source: Bytes,
    },
    /// Deletes the document.
    Delete,
}

/// Generated operation ids begin with the time, so they are above this.
const ORIGIN_IDS_MAX: u64 = 1 << 56;

impl LoggedOperation {
    /// Returns the operation id of a write that a REST leader has numbered `origin`.
    pub fn id_of_origin(origin: i64) -> u64 {
        origin.saturating_add(1).cast_unsigned()
    }

    /// The sequence number of the write on a REST leader, whose follower numbers its operations
    /// itself.
    pub fn origin(&self) -> Option<i64> {
        (1..ORIGIN_IDS_MAX)
            .contains(&self.operation_id)
            .then(|| self.operation_id.cast_signed() - 1)
    }

    /// Returns the approximate size in bytes, in memory or on disk.
    pub fn bytes(&self) -> usize {
        let source = match &self.kind {
            LoggedKind::Index { source } => source.len(),
            LoggedKind::Delete => 0,
        };
        OPERATION_OVERHEAD_BYTES
            + self.id.len()
            + self.routing.as_ref().map_or(0, String::len)
            + source
    }
}

/// Moves the sources of a batch into one buffer of their own.
///
/// A source arrives as a slice of a request or of a connection's buffer. Until the next refresh it
/// would keep all of that in memory, while the backlog counts only the slice.
pub(crate) fn detach_sources<'s>(sources: impl Iterator<Item = &'s mut Bytes>) {
    let sources: Vec<&mut Bytes> = sources.collect();
    let mut rest = Bytes::from(
        sources
            .iter()
            .map(|source| &source[..])
            .collect::<Vec<&[u8]>>()
            .concat(),
    );
    for source in sources {
        *source = rest.split_to(source.len());
    }
}

/// [Detaches](detach_sources) the sources of a batch, and shares its operations.
pub(crate) fn detach(mut operations: Vec<LoggedOperation>) -> Vec<Arc<LoggedOperation>> {
    detach_sources(
        operations
            .iter_mut()
            .filter_map(|operation| match &mut operation.kind {
                LoggedKind::Index { source } => Some(source),
                LoggedKind::Delete => None,
            }),
    );
    operations.into_iter().map(Arc::new).collect()
}

/// The size of an operation besides its id, routing and source: the struct, its version map entry
/// and its record header.
pub(crate) const OPERATION_OVERHEAD_BYTES: usize = 160;
