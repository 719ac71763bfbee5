//! A digest of a shard's documents. It depends only on the documents, not on how their segments
//! were merged.

use super::source::not_whole;
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;
use tandem_common::hash::murmur3_128;
use tandem_common::{Result, SeqNo, budget};
use tandem_index::doc_store::StoredScan;
use tandem_index::searcher::{Found, ShardSearcher};
use tantivy::DocAddress;

/// A step ends after the block of documents in which it has read this much.
const STEP_BYTES: u64 = 1 << 20;

/// The number of live documents, and a hash over the id, sequence number, op term, version and
/// source of each. Stable across releases.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest {
    /// Live documents.
    pub documents: u64,
    /// The sum of their hashes.
    pub sum: u128,
}

impl Digest {
    /// Returns the digest of the documents that are not in `part`, which must be a subset.
    #[must_use]
    pub fn without(self, part: Digest) -> Digest {
        Digest {
            documents: self.documents.saturating_sub(part.documents),
            sum: self.sum.wrapping_sub(part.sum),
        }
    }
}

/// Returns the 128-bit MurmurHash3 of a document. It does not resist deliberate collisions.
fn hash_document(id: &[u8], found: &Found, source: &[u8]) -> u128 {
    let numbers = [
        found.seq_no.0.to_le_bytes(),
        found.op_term.0.to_le_bytes(),
        found.version.to_le_bytes(),
    ];

    let mut parts = [0; 56];
    parts[..16].copy_from_slice(&murmur(id).to_le_bytes());
    parts[16..40].copy_from_slice(numbers.as_flattened());
    parts[40..].copy_from_slice(&murmur(source).to_le_bytes());
    murmur(&parts)
}

fn murmur(bytes: &[u8]) -> u128 {
    let (high, low) = murmur3_128(bytes);
    u128::from(high) << 64 | u128::from(low)
}

/// Computes the digest of the live documents whose last operation lies in a range. It works in
/// steps, so that its caller can throttle it.
pub struct DigestScan {
    searcher: ShardSearcher,
    range: RangeInclusive<SeqNo>,
    /// The first document of each block of documents.
    blocks: Vec<DocAddress>,
    blocks_done: usize,
    stored: StoredScan,
    digest: Digest,
}

impl DigestScan {
    /// Begins a scan. It reads nothing yet.
    pub fn new(searcher: ShardSearcher, range: RangeInclusive<SeqNo>) -> Self {
        // A follower keeps its pin alive with an empty range.
        let blocks = if range.is_empty() {
            Vec::new()
        } else {
            searcher.blocks().collect()
        };
        Self {
            searcher,
            range,
            blocks,
            blocks_done: 0,
            stored: StoredScan::default(),
            digest: Digest::default(),
        }
    }

    /// Returns the digest of the documents read so far.
    pub fn digest(&self) -> Digest {
        self.digest
    }

    /// Whether every document has been read.
    pub fn is_done(&self) -> bool {
        self.blocks_done == self.blocks.len()
    }

    /// Returns the part of the shard that has been read, from 0 to 1.
    pub fn fraction_done(&self) -> f64 {
        if self.is_done() {
            1.0
        } else {
            self.blocks_done as f64 / self.blocks.len() as f64
        }
    }

    /// Reads the next documents, and returns about how many bytes of files that took. Blocking.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn step(&mut self) -> Result<u64> {
        let Self {
            searcher,
            range,
            stored,
            digest,
            ..
        } = self;
        stored.bytes_read = 0;
        while stored.bytes_read < STEP_BYTES
            && let Some(first) = self.blocks.get(self.blocks_done)
        {
            budget::checkpoint();
            searcher.visit_live_in(*first, range, |seq_no, address| {
                let document = searcher.stored_in_order(address, stored)?;
                let id = document
                    .text(searcher.schema.id())
                    .ok_or_else(|| not_whole(seq_no))?;
                let source = document.bytes(searcher.schema.source()).unwrap_or_default();
                digest.documents += 1;
                digest.sum = digest.sum.wrapping_add(hash_document(
                    id.as_bytes(),
                    &searcher.found_at(address)?,
                    source,
                ));
                Ok(())
            })?;
            self.blocks_done += 1;
        }
        Ok(stored.bytes_read)
    }
}

/// Returns the digest of all documents.
#[cfg(test)]
pub(crate) fn of_all(searcher: &ShardSearcher) -> Digest {
    let mut scan = DigestScan::new(searcher.clone(), super::ALL_OPERATIONS);
    while !scan.is_done() {
        scan.step().unwrap();
    }
    scan.digest()
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::PrimaryTerm;

    #[test]
    fn every_part_of_a_document_changes_its_hash() {
        let found = Found {
            address: DocAddress::new(0, 0),
            seq_no: SeqNo(1),
            op_term: PrimaryTerm(1),
            version: 1,
        };
        let hashes = std::collections::BTreeSet::from([
            hash_document(b"a", &found, b"{}"),
            hash_document(b"b", &found, b"{}"),
            hash_document(b"a", &found, b"{ }"),
            hash_document(b"{}", &found, b"a"),
            hash_document(
                b"a",
                &Found {
                    seq_no: SeqNo(2),
                    ..found
                },
                b"{}",
            ),
            hash_document(
                b"a",
                &Found {
                    op_term: PrimaryTerm(2),
                    ..found
                },
                b"{}",
            ),
            hash_document(
                b"a",
                &Found {
                    version: 2,
                    ..found
                },
                b"{}",
            ),
        ]);
        assert_eq!(hashes.len(), 7);
    }
}
