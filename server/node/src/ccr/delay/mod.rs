//! Delayed followers: they store the leader's operations at once and apply them later, so they can be opened as they were before a mistake.
//!
//! A delay is a ceiling on the global checkpoint of each follower shard. `release` runs on the cluster manager and raises the ceilings as
//! the clock in `heard` advances. `way_back` chooses where a promotion truncates the shards. `docs/internals/delay.md` explains the design.

mod heard;
mod release;
mod status;
mod successors;
mod way_back;

pub use heard::{DelayMemory, heard_since};
pub(super) use release::is_leader_deleted;
pub use release::start;
pub use status::{index_status, status};
pub use way_back::{Plan, Target, plan};
