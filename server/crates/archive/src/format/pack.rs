//! Packs: the operations of a node's primaries in one interval.
//!
//! A pack is a header and blocks. A block is one Zstandard frame with operations in postcard, and is read on its own. Shards with few
//! operations share a block, because a few documents compress badly. The table of a pack is in the mark that names it.

use super::damaged;
use super::record::{FORMAT, compress, expand};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tandem_common::{Error, IndexUuid, PrimaryTerm, Result, SeqNo};
use tandem_shard::{LoggedKind, LoggedOperation};
use tandem_tls::sha256;

/// What a pack begins with, before the byte of its format.
const MAGIC: &[u8] = b"TNDMPAK";
/// A block ends with the span that takes it to this size before compression.
const BLOCK_BYTES: usize = 512 << 10;

/// The table of a pack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pack {
    /// Its key.
    pub key: String,
    /// Its blocks, in their order.
    pub blocks: Vec<Block>,
}

/// One block of a pack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Block {
    /// Where it begins in the pack.
    pub offset: u64,
    /// Its length there.
    pub length: u64,
    /// The digest of those bytes.
    pub sha256: String,
    /// Its operations, in their order.
    pub spans: Vec<Span>,
}

/// Consecutive operations of one shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    /// The index.
    pub index: IndexUuid,
    /// The shard.
    pub shard: u32,
    /// The first operation.
    pub first: SeqNo,
    /// The last one.
    pub last: SeqNo,
    /// The op term of the last one.
    pub op_term: PrimaryTerm,
    /// How many of them delete a document.
    pub deletes: u64,
}

/// An operation in a block. Its span gives its sequence number. The order of the fields is part of the format.
#[derive(Serialize, Deserialize)]
struct Stored<'a> {
    op_term: u64,
    mapping_version: u64,
    /// Less that of the operation before it in the span, wrapping. The ids of one request are consecutive.
    operation_id: u64,
    version: i64,
    fresh: bool,
    id: &'a str,
    #[serde(borrow)]
    routing: Option<&'a str>,
    /// The length of the source, which follows; `None` for a delete.
    source_bytes: Option<usize>,
}

/// A pack that is being made. Its methods compress, so they block.
pub struct PackWriter {
    bytes: Vec<u8>,
    blocks: Vec<Block>,
    open: Vec<u8>,
    spans: Vec<Span>,
}

impl Default for PackWriter {
    fn default() -> Self {
        Self { bytes: [MAGIC, &[FORMAT]].concat(), blocks: Vec::new(), open: Vec::new(), spans: Vec::new() }
    }
}

impl PackWriter {
    /// Adds consecutive operations of a shard.
    pub fn add(&mut self, index: &IndexUuid, shard: u32, operations: &[LoggedOperation]) -> Result<()> {
        let (Some(first), Some(last)) = (operations.first(), operations.last()) else { return Ok(()) };
        let (mut deletes, mut id_before) = (0, 0u64);
        for operation in operations {
            let source = match &operation.kind {
                LoggedKind::Index { source } => Some(&source[..]),
                LoggedKind::Delete => None,
            };
            let stored = Stored {
                op_term: operation.op_term.0,
                mapping_version: operation.mapping_version,
                operation_id: operation.operation_id.wrapping_sub(id_before),
                version: operation.version,
                fresh: operation.fresh,
                id: &operation.id,
                routing: operation.routing.as_deref(),
                source_bytes: source.map(<[u8]>::len),
            };
            postcard::to_io(&stored, &mut self.open).map_err(|error| Error::internal(format!("cannot pack an operation: {error}")))?;
            self.open.extend_from_slice(source.unwrap_or_default());
            deletes += u64::from(source.is_none());
            id_before = operation.operation_id;
        }
        self.spans.push(Span { index: index.clone(), shard, first: first.seq_no, last: last.seq_no, op_term: last.op_term, deletes });
        if self.open.len() >= BLOCK_BYTES { self.end_block() } else { Ok(()) }
    }

    /// Returns the length of the blocks that have ended.
    pub fn written_bytes(&self) -> usize {
        self.bytes.len()
    }

    /// Returns the table and the bytes of the pack that will be stored at `key`.
    pub fn finish(mut self, key: String) -> Result<(Pack, Bytes)> {
        if !self.spans.is_empty() {
            self.end_block()?;
        }
        Ok((Pack { key, blocks: self.blocks }, self.bytes.into()))
    }

    fn end_block(&mut self) -> Result<()> {
        let frame = compress(&self.open)?;
        let (offset, length) = (self.bytes.len() as u64, frame.len() as u64);
        self.blocks.push(Block { offset, length, sha256: sha256(&frame), spans: std::mem::take(&mut self.spans) });
        self.bytes.extend_from_slice(&frame);
        self.open.clear();
        Ok(())
    }
}

impl Pack {
    /// Iterates over the spans of all blocks.
    pub fn spans(&self) -> impl Iterator<Item = &Span> {
        self.blocks.iter().flat_map(|block| &block.spans)
    }
}

impl Span {
    /// Returns the number of its operations.
    pub fn count(&self) -> u64 {
        u64::try_from(self.last.0.saturating_sub(self.first.0).saturating_add(1)).unwrap_or(0)
    }
}

impl Block {
    /// Returns the operations of each span. `frame` is the part of the pack at `key` that this block describes. Blocking.
    ///
    /// # Errors
    /// [`Error::Corrupt`], which names the key.
    pub fn decode(&self, key: &str, frame: &[u8]) -> Result<Vec<Vec<LoggedOperation>>> {
        if sha256(frame) != self.sha256 {
            return Err(damaged(key, format!("is damaged at offset [{}], or belongs elsewhere", self.offset)));
        }
        let mut rest = Bytes::from(expand(key, frame)?);
        let spans: Option<Vec<_>> = self.spans.iter().map(|span| take_span(span, &mut rest)).collect();
        spans.filter(|_| rest.is_empty()).ok_or_else(|| damaged(key, "does not hold the operations that its restore point names"))
    }
}

fn take_span(span: &Span, rest: &mut Bytes) -> Option<Vec<LoggedOperation>> {
    let (mut operations, mut operation_id) = (Vec::new(), 0u64);
    for seq_no in span.first.0..=span.last.0 {
        let (stored, after) = postcard::take_from_bytes::<Stored<'_>>(&rest[..]).ok()?;
        let (source, after) = after.split_at_checked(stored.source_bytes.unwrap_or(0))?;
        operation_id = operation_id.wrapping_add(stored.operation_id);
        operations.push(LoggedOperation {
            seq_no: SeqNo(seq_no),
            op_term: PrimaryTerm(stored.op_term),
            mapping_version: stored.mapping_version,
            operation_id,
            version: stored.version,
            id: stored.id.to_owned(),
            routing: stored.routing.map(str::to_owned),
            fresh: stored.fresh,
            kind: if stored.source_bytes.is_some() { LoggedKind::Index { source: rest.slice_ref(source) } } else { LoggedKind::Delete },
        });
        let taken = rest.len() - after.len();
        *rest = rest.slice(taken..);
    }
    Some(operations)
}
