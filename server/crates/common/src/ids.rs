//! Identifiers as newtypes, so that two integers of different meaning cannot be swapped.

use crate::env::{clock, rng};
use crate::{Error, Result};
use base64::Engine as _;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

macro_rules! text_id {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
        #[serde(transparent)]
        pub struct $name(pub String);

        impl $name {
            /// A new random id: 16 random bytes as 22 URL-safe base64 characters, the shape
            /// OpenSearch uses.
            pub fn random() -> Self {
                Self(random_text_id())
            }

            /// The id as text.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }
    };
}

text_id!(
    /// The permanent identity of an index. A name may be reused, but a UUID never is.
    IndexUuid
);
text_id!(
    /// Names the data of one shard copy; a new copy gets a new one.
    AllocationId
);
impl AllocationId {
    /// Creates an id from 16 random bytes.
    pub fn from_random_bytes(bytes: [u8; 16]) -> Self {
        Self(base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(bytes))
    }
}

text_id!(
    /// Names one history of a shard. It changes whenever the history may fork.
    HistoryId
);
text_id!(
    /// The stable identity of a node, kept in its data directory.
    NodeId
);

/// 16 random bytes as 22 URL-safe base64 characters.
pub fn random_text_id() -> String {
    let mut bytes = [0u8; 16];
    rng::fill(&mut bytes);
    text_id(bytes)
}

/// Returns the id of these bytes, in the form of [`random_text_id`].
pub fn text_id(bytes: [u8; 16]) -> String {
    base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(bytes)
}

/// Generates a document id: 15 bytes in URL-safe base64, which is 20 characters as in OpenSearch.
///
/// Eight bytes are random per process, four are the epoch seconds, and three are a counter.
/// Consecutive ids thus share a prefix, so the term dictionary writes about one byte for each,
/// which saves a large part of its work.
pub fn next_document_id() -> String {
    static PROCESS: OnceLock<[u8; 8]> = OnceLock::new();
    static LAST: AtomicU64 = AtomicU64::new(0);
    let process = PROCESS.get_or_init(|| rng::next_u64().to_be_bytes());
    let now = u64::try_from(clock::wall_millis() / 1000).unwrap_or_default() << 24;
    // If the three-byte counter overflows within a second, or the clock goes back, counting
    // continues from the last id.
    let after = |last: u64| now.max(last + 1);
    let last = LAST.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |last| {
        Some(after(last))
    });
    let [_, number @ ..] = last.map_or(now, after).to_be_bytes();
    let mut bytes = [0u8; 15];
    bytes[..8].copy_from_slice(process);
    bytes[8..].copy_from_slice(&number);
    base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(bytes)
}

/// Generates an operation id: the epoch milliseconds, then 22 random bits. A batch uses it for its
/// first operation and counts up from there. It need not be unique, because operations with equal
/// ids are told apart by their document ids.
pub fn operation_id() -> u64 {
    (u64::try_from(clock::wall_millis()).unwrap_or_default() << 22) | (rng::next_u64() >> 42)
}

impl NodeId {
    /// The node's id in openraft: the first eight bytes of a hash of the text.
    pub fn raft_id(&self) -> u64 {
        // 64-bit FNV-1a: it never changes between releases, and is good enough for random input.
        self.0.bytes().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
        })
    }
}

/// Identifies one period during which the store of a shard copy is open. A command with an old
/// session id is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SessionId(pub u64);

impl SessionId {
    /// A new random session.
    pub fn random() -> Self {
        Self(rng::next_u64() >> 1)
    }
}

/// The sequence number of an operation in its shard, from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SeqNo(pub i64);

impl SeqNo {
    /// The checkpoint of an empty log (OpenSearch's `NO_OPS_PERFORMED`).
    pub const NONE: SeqNo = SeqNo(-1);
    /// "Not assigned" in requests and responses (OpenSearch's `UNASSIGNED_SEQ_NO`).
    pub const UNASSIGNED: SeqNo = SeqNo(-2);

    /// The next sequence number.
    #[must_use]
    pub fn next(self) -> SeqNo {
        SeqNo(self.0 + 1)
    }
}

impl fmt::Display for SeqNo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A state of a shard: exactly the operations of a history up to a sequence number. Its text form
/// is the history, a colon and that number.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checkpoint {
    /// The history.
    pub history: HistoryId,
    /// The last operation.
    pub seq_no: SeqNo,
}

impl fmt::Display for Checkpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.history, self.seq_no)
    }
}

impl std::str::FromStr for Checkpoint {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let read = |(history, place): (&str, &str)| {
            let place = place.parse().ok().filter(|place| *place >= 0)?;
            (!history.is_empty()).then(|| Checkpoint {
                history: HistoryId(history.to_owned()),
                seq_no: SeqNo(place),
            })
        };
        let wrong = || {
            Error::illegal_argument(format!(
                "a checkpoint is [history:sequence number], not [{text}]"
            ))
        };
        text.rsplit_once(':').and_then(read).ok_or_else(wrong)
    }
}

/// The primary term of a shard. Also used for the *op term* of an operation: the term under which
/// it was first sequenced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct PrimaryTerm(pub u64);

impl fmt::Display for PrimaryTerm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// One shard of one index.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ShardId {
    /// The index name, for logs and error messages.
    pub index: String,
    /// The index UUID.
    pub index_uuid: IndexUuid,
    /// The shard's number, from 0.
    pub shard: u32,
}

impl fmt::Display for ShardId {
    /// `[index][0]`, as OpenSearch prints it.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[{}][{}]", self.index, self.shard)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashSet;

    #[test]
    fn a_random_id_has_the_same_length_as_in_opensearch() {
        assert_eq!(random_text_id().len(), 22);
        assert_ne!(random_text_id(), random_text_id());
    }

    #[test]
    fn document_ids_are_unique_and_share_a_prefix() {
        let many = || (0..10_000).map(|_| next_document_id()).collect::<Vec<_>>();
        let ids: HashSet<String> = std::thread::scope(|scope| {
            let threads: Vec<_> = (0..4).map(|_| scope.spawn(many)).collect();
            threads
                .into_iter()
                .flat_map(|thread| thread.join().unwrap())
                .collect()
        });
        assert_eq!(ids.len(), 40_000);
        assert!(ids.iter().all(|id| id.len() == 20));
        // The sixteenth character changes with the second.
        let beginnings: HashSet<&str> = ids.iter().map(|id| &id[..15]).collect();
        assert!(beginnings.len() <= 2, "{beginnings:?}");
    }

    #[test]
    fn a_shard_prints_as_opensearch_prints_it() {
        let shard = ShardId {
            index: "logs".into(),
            index_uuid: IndexUuid("u".into()),
            shard: 3,
        };
        assert_eq!(shard.to_string(), "[logs][3]");
    }
}
