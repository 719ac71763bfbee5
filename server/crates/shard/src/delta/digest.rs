//! A digest of a shard's documents. It depends only on the documents, not on how their segments were merged.

use super::source::{document_at, visit_live};
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;
use tandem_common::{Result, SeqNo, budget};
use tandem_index::searcher::ShardSearcher;

/// The number of live documents, and a hash over the id, sequence number, op term, version and source of each. Stable across releases.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest {
    /// Live documents.
    pub documents: u64,
    /// The sum of their hashes.
    pub sum: u128,
}

/// 128-bit FNV-1a, which is simple enough to stay fixed forever. It does not resist deliberate collisions.
#[derive(Clone, Copy)]
struct Hash(u128);

impl Hash {
    const BASIS: u128 = 0x6c62_272e_07bb_0142_62b8_2175_6295_c58d;
    const PRIME: u128 = 0x0000_0000_0100_0000_0000_0000_0000_013b;

    fn add(self, bytes: &[u8]) -> Hash {
        let length = (bytes.len() as u64).to_le_bytes();
        Hash(length.iter().chain(bytes).fold(self.0, |hash, byte| (hash ^ u128::from(*byte)).wrapping_mul(Self::PRIME)))
    }
}

/// The digest of the live documents whose last operation lies in `range`. Blocking: it reads each of them.
///
/// # Errors
/// The index cannot be read.
pub fn digest(searcher: &ShardSearcher, range: RangeInclusive<SeqNo>) -> Result<Digest> {
    let mut digest = Digest::default();
    visit_live(searcher, |seq_no, address| {
        if range.contains(&seq_no) {
            budget::checkpoint();
            let document = document_at(searcher, seq_no, address)?;
            let numbers = [document.seq_no.0.to_le_bytes(), document.op_term.0.to_le_bytes(), document.version.to_le_bytes()];
            let hash = Hash(Hash::BASIS).add(document.id.as_bytes()).add(numbers.as_flattened()).add(&document.source);
            digest.documents += 1;
            digest.sum = digest.sum.wrapping_add(hash.0);
        }
        Ok(())
    })?;
    Ok(digest)
}
