//! The files of a copy: opening, flushing, compression, checksums, and commits that are pinned for
//! a recovery.

pub(crate) mod block_checksums;
pub(crate) mod checksum;
pub(crate) mod codec;
mod commit_point;
pub(crate) mod commit_stats;
mod damage;
pub(crate) mod directory;
pub(crate) mod files;
pub(crate) mod flush;
pub(crate) mod folder_lock;
mod force_merge;
pub(crate) mod generation;
pub(crate) mod incoming;
pub(crate) mod known_schema;
pub(crate) mod norms;
pub(crate) mod open;
pub(crate) mod scrub;
