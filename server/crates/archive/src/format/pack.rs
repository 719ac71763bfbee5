//! Packs: the operations of a node's primaries in one interval.
//!
//! A pack is a header and blocks. A block is one Zstandard frame with operations in postcard, and
//! is read on its own. Shards with few operations share a block, because a few documents compress
//! badly. The table of a pack is in the mark that names it. In format 2 each frame is encrypted.

use super::record::{FORMAT_1, FORMAT_2, compress, expand};
use super::{BlockLocation, Key, damaged};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tandem_common::{Error, IndexUuid, PrimaryTerm, Result, SeqNo};
use tandem_repository::Cipher;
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

/// An operation in a block. Its span gives its sequence number. The order of the fields is part of
/// the format.
#[derive(Serialize, Deserialize)]
struct Stored<'a> {
    op_term: u64,
    mapping_version: u64,
    /// Less that of the operation before it in the span, wrapping. The ids of one request are
    /// consecutive.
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
#[derive(Default)]
pub struct PackWriter {
    cipher: Option<Cipher>,
    /// The blocks that have ended, compressed.
    frames: Vec<(Vec<u8>, Vec<Span>)>,
    open: Vec<u8>,
    spans: Vec<Span>,
}

impl PackWriter {
    /// Begins a pack, which is encrypted if there is a key.
    pub fn new(key: Option<Key>) -> Self {
        Self {
            cipher: key.map(|key| key.data_cipher()),
            ..Self::default()
        }
    }

    /// Adds consecutive operations of a shard.
    pub fn add(
        &mut self,
        index: &IndexUuid,
        shard: u32,
        operations: &[LoggedOperation],
    ) -> Result<()> {
        let (Some(first), Some(last)) = (operations.first(), operations.last()) else {
            return Ok(());
        };
        let mut deletes = 0;
        let mut id_before = 0u64;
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
            postcard::to_io(&stored, &mut self.open)
                .map_err(|error| Error::internal(format!("cannot pack an operation: {error}")))?;
            self.open.extend_from_slice(source.unwrap_or_default());
            deletes += u64::from(source.is_none());
            id_before = operation.operation_id;
        }
        self.spans.push(Span {
            index: index.clone(),
            shard,
            first: first.seq_no,
            last: last.seq_no,
            op_term: last.op_term,
            deletes,
        });
        if self.open.len() >= BLOCK_BYTES {
            self.end_block()
        } else {
            Ok(())
        }
    }

    /// Returns the length of the blocks that have ended.
    pub fn written_bytes(&self) -> usize {
        self.frames.iter().map(|(frame, _)| frame.len()).sum()
    }

    /// Returns the table and the bytes of the pack that will be stored at `key`.
    pub fn finish(mut self, key: String) -> Result<(Pack, Bytes)> {
        if !self.spans.is_empty() {
            self.end_block()?;
        }
        let format = if self.cipher.is_some() {
            FORMAT_2
        } else {
            FORMAT_1
        };
        let mut bytes = [MAGIC, &[format]].concat();
        let mut blocks = Vec::new();
        for (frame, spans) in self.frames {
            let offset = bytes.len() as u64;
            let stored = match &self.cipher {
                Some(cipher) => cipher.encrypt_block(&key, offset, &frame)?,
                None => frame,
            };
            blocks.push(Block {
                offset,
                length: stored.len() as u64,
                sha256: sha256(&stored),
                spans,
            });
            bytes.extend_from_slice(&stored);
        }
        Ok((Pack { key, blocks }, bytes.into()))
    }

    fn end_block(&mut self) -> Result<()> {
        let mut frame = compress(&self.open)?;
        frame.shrink_to_fit();
        self.frames.push((frame, std::mem::take(&mut self.spans)));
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

impl BlockLocation {
    /// Checks, decrypts and decompresses the bytes at this location. Blocking.
    ///
    /// # Errors
    /// [`Error::Corrupt`], which names the key.
    pub fn decode(&self, stored: &[u8], cipher: Option<&Cipher>) -> Result<Vec<u8>> {
        if sha256(stored) != self.sha256 {
            return Err(damaged(
                &self.key,
                format!(
                    "is damaged at offset [{}], or belongs elsewhere",
                    self.offset
                ),
            ));
        }
        match cipher {
            Some(cipher) => expand(
                &self.key,
                &cipher.decrypt_block(&self.key, self.offset, stored)?,
            ),
            None => expand(&self.key, stored),
        }
    }
}

/// Returns the `count` operations of a span that begins with `first`, after `skip` others in the
/// `contents` of a block. `None` if the block does not have them.
pub fn read_span(
    contents: &[u8],
    skip: u32,
    first: SeqNo,
    count: u32,
) -> Option<Vec<LoggedOperation>> {
    let mut rest = contents;
    for _ in 0..skip {
        take_operation(&mut rest)?;
    }
    let mut operations = Vec::new();
    let mut operation_id = 0u64;
    for offset in 0..count {
        let (stored, source) = take_operation(&mut rest)?;
        operation_id = operation_id.wrapping_add(stored.operation_id);
        operations.push(LoggedOperation {
            seq_no: SeqNo(first.0.checked_add(i64::from(offset))?),
            op_term: PrimaryTerm(stored.op_term),
            mapping_version: stored.mapping_version,
            operation_id,
            version: stored.version,
            id: stored.id.to_owned(),
            routing: stored.routing.map(str::to_owned),
            fresh: stored.fresh,
            // A copy, because a few sources must not keep the whole block in memory, which no limit
            // would count.
            kind: if stored.source_bytes.is_some() {
                LoggedKind::Index {
                    source: Bytes::copy_from_slice(source),
                }
            } else {
                LoggedKind::Delete
            },
        });
    }
    Some(operations)
}

fn take_operation<'a>(rest: &mut &'a [u8]) -> Option<(Stored<'a>, &'a [u8])> {
    let bytes: &'a [u8] = rest;
    let (stored, after) = postcard::take_from_bytes::<Stored<'a>>(bytes).ok()?;
    let (source, after) = after.split_at_checked(stored.source_bytes.unwrap_or(0))?;
    *rest = after;
    Some((stored, source))
}
