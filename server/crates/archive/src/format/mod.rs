//! The stored format of the archive.
//!
//! ```text
//! tandem/archive/timelines/<timeline>                      Timeline
//! tandem/archive/timelines/<timeline>.ended                TimelineEnd
//! tandem/archive/<timeline>/full/<mark>                    Mark, with the whole catalogue
//! tandem/archive/<timeline>/marks/<hour>/<mark>            Mark, with what has changed
//! tandem/archive/<timeline>/packs/<hour>/<number>-<id>     blocks of operations
//! tandem/archive/<timeline>/packs/<hour>/<number>-*.index  PackIndex
//! tandem/archive/<timeline>/bases/<number>-<id>/record     the files of one commit of one shard
//! tandem/archive/<timeline>/bases/<number>-<id>/file-<id>  the bytes of one file
//! ```
//!
//! `<number>` is that of the mark that was next when the object was begun. Within a format, a new
//! field needs a default.

mod catalogue;
pub mod keys;
mod mark;
pub mod pack;
mod pack_index;
pub mod record;
mod rewind;
mod secrets;
#[cfg(test)]
mod tests;
mod timeline_store;

pub(crate) use catalogue::SAME_EVENT_MILLIS;
pub use catalogue::{
    Base, Catalogue, Changes, InheritedLog, Lack, Position, ShardLog, ShardPosition, StoredBase,
};
pub use keys::MarkId;
pub use mark::{ByQueryEvent, Event, EventKind, Gap, Mark, Parent, Timeline, TimelineEnd};
pub use pack::{Block, Pack, Span};
pub use pack_index::{BlockLocation, PackIndex, SpanLocation};
pub(crate) use rewind::Rewind;
pub use secrets::{Secrets, is_plain, names_webhook};
pub use tandem_repository::{Key, Sealed};
pub use timeline_store::TimelineStore;

use tandem_common::Error;

/// Returns the error that names an object which cannot be used.
pub fn damaged(key: &str, detail: impl std::fmt::Display) -> Error {
    Error::Corrupt {
        reason: format!("[{key}] of the archive {detail}"),
    }
}
