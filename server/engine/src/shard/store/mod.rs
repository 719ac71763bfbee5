//! The files of a copy: opening, flushing, checksums, and commits that are pinned for a recovery.

mod checksum;
pub(super) mod commit_stats;
pub(super) mod directory;
pub(super) mod files;
pub(super) mod flush;
mod force_merge;
pub(super) mod generation;
pub(super) mod norms;
pub(super) mod open;
