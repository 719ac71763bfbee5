//! The messages of a delta resync, as plain structs that know their size.

use super::super::seqno::Lineage;
use super::SeqNoSet;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tandem_common::{PrimaryTerm, Result, SeqNo};

/// The size of a message without its strings and lists.
const MESSAGE_BYTES: usize = 16;

/// Sent by the target to ask whether a delta resync is possible, and from which operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeltaRequest {
    /// The lineage of the target's translog.
    pub lineage: Lineage,
    /// The last operation in the target's translog. All its operations are committed.
    pub max_seq_no: SeqNo,
    /// The id of the retention lease that keeps the source's history from the checkpoint on.
    pub lease: String,
    /// The `source` label of that lease.
    pub lease_source: String,
    /// Whether the source keeps all its retained history, because the target will copy the translog
    /// too.
    pub whole_log: bool,
    /// Whether the target is a copy of the source's shard. Only its lease may reach further back
    /// than the replicas' history: each copy trims on its own, and a replica that lacks the history
    /// of a follower's lease is failed.
    pub is_replica: bool,
}

/// The source's response to a [`DeltaRequest`]. It describes the state that the source has pinned.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeltaBegin {
    /// The last operation that both sides share; -1 when they share an empty history.
    pub shared: SeqNo,
    /// The checkpoint of the pinned state, which the target will reach. A retention lease keeps the
    /// history above it.
    pub checkpoint: SeqNo,
    /// The lineage of the source's translog, up to the checkpoint.
    pub lineage: Lineage,
    /// The mapping under which documents must be read.
    pub mapping_version: u64,
    /// The highest operation id up to the checkpoint.
    pub operation_id_max: u64,
    /// The number of live documents last written at or below `shared`.
    pub live_shared: u64,
    /// The number of live documents last written above `shared`.
    pub live_above: u64,
}

/// One page of the sequence numbers of the live documents up to `shared`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LiveChunk {
    /// See [`SeqNoSet::encode`].
    pub bits: Vec<u8>,
    /// The start of the next page, if there is one.
    pub next: Option<SeqNo>,
}

/// A live document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeltaDocument {
    /// Its id.
    pub id: String,
    /// Its routing, if one was given.
    pub routing: Option<String>,
    /// The last operation on it.
    pub seq_no: SeqNo,
    /// The term of that operation.
    pub op_term: PrimaryTerm,
    /// Its version.
    pub version: i64,
    /// The document as it was sent.
    pub source: Bytes,
}

/// Documents in the order of their sequence numbers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DocumentChunk {
    /// The documents.
    pub documents: Vec<DeltaDocument>,
    /// The start of the next page, if there is one.
    pub next: Option<SeqNo>,
}

/// A delete that the version map still tracks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tombstone {
    /// The document id.
    pub id: String,
    /// The sequence number of the delete.
    pub seq_no: SeqNo,
    /// The op term of the delete.
    pub op_term: PrimaryTerm,
    /// The document's version after the delete.
    pub version: i64,
}

/// Tombstones in the order of their sequence numbers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TombstoneChunk {
    /// The tombstones.
    pub tombstones: Vec<Tombstone>,
    /// The start of the next page, if there is one.
    pub next: Option<SeqNo>,
}

impl DeltaBegin {
    /// About how many bytes it takes on the wire.
    pub fn bytes(&self) -> usize {
        let forks: usize = self
            .lineage
            .forks
            .iter()
            .map(|fork| fork.parent.0.len() + 8)
            .sum();
        MESSAGE_BYTES + 6 * 8 + self.lineage.history.0.len() + forks + 16 * self.lineage.terms.len()
    }
}

impl LiveChunk {
    /// About how many bytes it takes on the wire.
    pub fn bytes(&self) -> usize {
        MESSAGE_BYTES + self.bits.len()
    }
}

impl DeltaDocument {
    /// About how many bytes it takes on the wire.
    pub fn bytes(&self) -> usize {
        MESSAGE_BYTES
            + 3 * 8
            + self.id.len()
            + self.routing.as_ref().map_or(0, String::len)
            + self.source.len()
    }
}

impl DocumentChunk {
    /// About how many bytes it takes on the wire.
    pub fn bytes(&self) -> usize {
        MESSAGE_BYTES
            + self
                .documents
                .iter()
                .map(DeltaDocument::bytes)
                .sum::<usize>()
    }
}

impl Tombstone {
    /// Returns the deletes up to `checkpoint` that `versions` still tracks.
    pub(crate) fn all(versions: &crate::engine::VersionMap, checkpoint: SeqNo) -> Vec<Tombstone> {
        let deletions = versions.deletions(checkpoint);
        deletions
            .map(|(id, last)| Tombstone {
                id: id.to_owned(),
                seq_no: last.seq_no,
                op_term: last.op_term,
                version: last.version,
            })
            .collect()
    }

    /// About how many bytes it takes on the wire.
    pub fn bytes(&self) -> usize {
        MESSAGE_BYTES + 3 * 8 + self.id.len()
    }
}

impl TombstoneChunk {
    /// About how many bytes it takes on the wire.
    pub fn bytes(&self) -> usize {
        MESSAGE_BYTES + self.tombstones.iter().map(Tombstone::bytes).sum::<usize>()
    }
}

/// The target's interface to the source, in this process or over the network. Any error ends the
/// attempt.
pub trait DeltaPeer: Send + Sync {
    /// Returns which documents up to `shared` are live, starting at `from`.
    fn live(&self, from: SeqNo) -> impl Future<Output = Result<LiveChunk>> + Send;

    /// Returns the live documents above `shared`, starting at `from`.
    fn documents(&self, from: SeqNo) -> impl Future<Output = Result<DocumentChunk>> + Send;

    /// Returns the requested documents. If they exceed the size of one response, `next` is the
    /// first one that was left out.
    fn fetch(&self, wanted: SeqNoSet) -> impl Future<Output = Result<DocumentChunk>> + Send;

    /// Returns the tombstones up to the checkpoint, starting at `from`.
    fn tombstones(&self, from: SeqNo) -> impl Future<Output = Result<TombstoneChunk>> + Send;
}
