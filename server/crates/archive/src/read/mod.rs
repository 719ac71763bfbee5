//! Reads an archive: which timeline, which mark, what has happened, and the shards at a mark.
//! Nothing here writes to a repository.

pub mod coverage;
pub mod events;
pub mod logs;
pub mod needs;
pub(crate) mod operations;
mod overlap;
pub mod reach;
mod rebuild;
pub mod timelines;
mod trace;
pub mod verify;
mod visibility;

use tandem_common::Error;

/// How many small objects or listings are read at once.
const READS_MAX: usize = 32;

/// Returns the error for something that the archive cannot give.
pub(crate) fn refusal(reason: impl Into<String>) -> Error {
    Error::named("archive_restore_exception", 400, reason)
}
