//! Replication of a shard's history to replicas and followers, and the role changes of a copy.

mod append;
pub(crate) mod ceiling;
pub(crate) mod copied_log;
pub(crate) mod history;
mod primary;
mod promotion;
pub(crate) mod replica;
mod retention;
mod rollback;
mod truncation;
