//! The shared types: ids, errors, settings, units and the context of a call. Sockets, files, time
//! and randomness are accessed only through [`mod@env`].
//!
//! Code belongs in this crate only if at least two higher crates use it.
#![warn(missing_docs)]

pub mod audit_trail;
pub mod backoff;
pub mod blocking;
pub mod budget;
pub mod build;
pub mod cache;
pub mod charset;
pub mod checked_file;
pub mod civil;
pub mod context;
pub mod env;
pub mod error;
mod error_class;
mod error_kinds;
pub mod escape;
pub mod feature_level;
pub mod float;
pub mod hash;
pub mod ids;
pub mod inline_work;
pub mod interner;
mod join;
pub mod json;
pub mod locale;
pub mod log;
pub mod outside;
pub mod pattern;
pub mod planted;
pub mod reconciler;
pub mod script;
pub mod script_failure;
pub mod security;
pub mod settings;
pub mod sync_queue;
pub mod tasks;
pub mod throttle;
pub mod units;
pub mod wording;

pub use backoff::{Backoff, poll_until, retry, wait_until};
pub use context::{Action, Context, Subject};
pub use error::{Error, Result};
pub use error_class::ErrorClass;
pub use error_kinds::ErrorKind;
pub use ids::{
    AllocationId, Checkpoint, HistoryId, IndexUuid, NodeId, PrimaryTerm, SeqNo, SessionId, ShardId,
};
pub use interner::Interner;
pub use join::{join_all, join_in_batches};
pub use reconciler::Reconciler;
pub use settings::{Setting, SettingScope, Settings};
/// Boxes the future of an `async fn`, for one allocation per call. An unboxed body is compiled
/// again by every crate that awaits it, and is part of the size of each future that does.
pub use tandem_macros::boxed;
pub use tasks::Tasks;
