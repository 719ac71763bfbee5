//! Delta resync: brings a shard copy to the state of another by transferring only the documents
//! that differ, found by sequence number.
//!
//! - *What it is*: the source ([`DeltaSource`] serves requests from a pinned searcher), the target
//!   ([`IndexShard::prepare_delta`](super::IndexShard::prepare_delta) builds a new store generation
//!   beside the current one), and their messages. Used for failback, for a follower that lost its
//!   retention lease, and for a copy that was offline too long.
//! - *Types to know*: [`DeltaRequest`] and [`DeltaBegin`], [`DeltaPeer`], [`SeqNoSet`],
//!   [`PreparedGeneration`].
//! - **Invariants**: both sides have the same operations up to `shared`, by history and op term, so
//!   a sequence number in that range identifies the same document on both. The current generation
//!   is never modified. A target document above `shared` is saved to a file before it is dropped. A
//!   generation is prepared completely or not at all. The bytes transferred depend on the
//!   difference, not on how either side merged its segments.
//! - *How it fails*: a lost searcher pin, a lost peer or a crash ends the attempt. The next attempt
//!   starts over from the current generation, at the cost of linking its files again. An
//!   inconsistent response from the peer is rejected.
//! - *How it is tested*: `tests/` beside the code, with two stores in one process.

pub mod digest;
mod messages;
mod rebuild;
pub(crate) mod saved;
mod seq_no_set;
mod source;
mod target;
#[cfg(test)]
mod tests;

pub use digest::{Digest, DigestScan};
pub use messages::{
    DeltaBegin, DeltaDocument, DeltaPeer, DeltaRequest, DocumentChunk, LiveChunk, Tombstone,
    TombstoneChunk,
};
pub use seq_no_set::SeqNoSet;
pub use source::DeltaSource;
pub(crate) use source::document_at;
pub use target::{DeltaOptions, DeltaReport, PreparedGeneration};

use std::ops::RangeInclusive;
use tandem_common::SeqNo;

/// Every sequence number.
pub const ALL_OPERATIONS: RangeInclusive<SeqNo> = SeqNo(i64::MIN)..=SeqNo(i64::MAX);

/// The approximate size of one response from the source.
const ANSWER_BYTES: usize = 1 << 20;

/// The batch size for fetching documents by sequence number.
const FETCH_DOCUMENTS: usize = 1024;

/// The maximum number of source documents above the shared history for a replica. Beyond it a file
/// copy is better.
const DOCUMENTS_ABOVE_MAX: u64 = 8_000_000;

/// How many addresses of such documents the source holds at a time, at 16 bytes each. Each further
/// window costs a scan of the shard.
const ADDRESS_WINDOW: usize = 8_000_000;
