//! The format of the Raft log's file.
//!
//! A frame has: magic, length, the file's durable offset when the frame was written, CRC, payload.
//! A bad frame at the end is an unacknowledged torn write and is discarded. A bad frame below the
//! durable offset of a later frame is corruption. The node then refuses to start, because a node
//! that has lost acknowledged entries or votes must not vote.

use super::TypeConfig;
use openraft::{Entry, LogId, Vote};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::path::Path;
use tandem_common::{Error, Result};

const MAGIC: u32 = 0x5441_4c47;
const HEADER_BYTES: usize = 20;
/// A frame holds one entry. Entries are kept far below this before they are proposed.
const FRAME_BYTES_MAX: usize = 64 << 20;

/// The payload of a frame.
#[derive(Serialize, Deserialize)]
pub(super) enum Frame<'a> {
    Entry(Cow<'a, Entry<TypeConfig>>),
    Vote(Vote<u64>),
    /// Entries from this index on are discarded.
    Truncate(u64),
    /// Entries up to and including this one are purged.
    Purge(LogId<u64>),
    /// Entries up to and including this one are committed.
    Committed(LogId<u64>),
}

/// Passes each frame to `take` and returns the length of the valid prefix.
pub(super) fn scan(bytes: &[u8], path: &Path, mut take: impl FnMut(Frame<'static>)) -> Result<u64> {
    let mut at = 0;
    while at < bytes.len() {
        match read_frame(bytes, at) {
            Some((payload, _)) => {
                let frame = serde_json::from_slice(payload)
                    .map_err(|error| damaged(path, at, &error.to_string()))?;
                at += HEADER_BYTES + payload.len();
                take(frame);
            }
            None if was_durable_beyond(bytes, at) => {
                return Err(damaged(path, at, "a frame that was durable cannot be read"));
            }
            None => break,
        }
    }
    Ok(at as u64)
}

fn damaged(path: &Path, offset: usize, what: &str) -> Error {
    Error::Corrupt {
        reason: format!(
            "[{}] is damaged at offset [{offset}]: {what}",
            path.display()
        ),
    }
}

/// Whether a later valid frame shows that offset `at` was already durable.
fn was_durable_beyond(bytes: &[u8], at: usize) -> bool {
    (at + 1..bytes.len())
        .any(|later| read_frame(bytes, later).is_some_and(|(_, durable)| durable > at as u64))
}

/// Returns the payload and the durable offset of the frame at `at`, if it is valid.
fn read_frame(bytes: &[u8], at: usize) -> Option<(&[u8], u64)> {
    let header = bytes.get(at..at + HEADER_BYTES)?;
    let word = |from: usize| {
        Some(u32::from_le_bytes(
            header.get(from..from + 4)?.try_into().ok()?,
        ))
    };
    if word(0)? != MAGIC {
        return None;
    }

    let length = word(4)? as usize;
    let durable = u64::from_le_bytes(header.get(8..16)?.try_into().ok()?);
    if length > FRAME_BYTES_MAX {
        return None;
    }

    let payload = bytes.get(at + HEADER_BYTES..at + HEADER_BYTES + length)?;
    if checksum(length, durable, payload) != word(16)? {
        return None;
    }
    Some((payload, durable))
}

fn checksum(length: usize, durable: u64, payload: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&(length as u64).to_le_bytes());
    hasher.update(&durable.to_le_bytes());
    hasher.update(payload);
    hasher.finalize()
}

/// Appends a frame to `into`. `durable` is the offset up to which the file is synced.
pub(super) fn encode(frame: &Frame<'_>, durable: u64, into: &mut Vec<u8>) -> Result<()> {
    let payload =
        serde_json::to_vec(frame).map_err(|error| Error::internal(format!("raft log: {error}")))?;

    if payload.len() > FRAME_BYTES_MAX {
        return Err(Error::internal(
            "a change of the cluster state is too large for the raft log",
        ));
    }

    into.extend_from_slice(&MAGIC.to_le_bytes());
    into.extend_from_slice(&(payload.len() as u32).to_le_bytes());
    into.extend_from_slice(&durable.to_le_bytes());
    into.extend_from_slice(&checksum(payload.len(), durable, &payload).to_le_bytes());
    into.extend_from_slice(&payload);
    Ok(())
}
