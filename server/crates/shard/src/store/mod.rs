//! The files of a copy: opening, flushing, checksums, and commits that are pinned for a recovery.

mod checksum;
mod commit_point;
pub(crate) mod commit_stats;
pub(crate) mod directory;
pub(crate) mod files;
pub(crate) mod flush;
mod force_merge;
pub(crate) mod generation;
pub(crate) mod known_schema;
pub(crate) mod norms;
pub(crate) mod open;
