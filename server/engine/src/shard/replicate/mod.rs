//! Replication of a shard's history to replicas and followers, and the role changes of a copy.

mod append;
pub(super) mod ceiling;
pub(super) mod copied_log;
pub(super) mod history;
mod primary;
mod promotion;
pub(super) mod replica;
mod retention;
mod rollback;
mod truncation;
