//! Delayed followers: they store the leader's operations at once and apply them later, so they can
//! be opened as they were before a mistake.
//!
//! A delay is a ceiling on the global checkpoint of each follower shard. `release` runs on the
//! cluster manager and raises the ceilings as the clock in `contact_clock` advances.
//! `rollback_plan` chooses where a promotion truncates the shards. `docs/internals/delay.md`
//! explains the design.

mod contact_clock;
mod coverage;
mod release;
mod rollback_plan;
mod status;

pub use contact_clock::{DelayMemory, contact_millis_since};
pub use coverage::Contact;
pub(crate) use coverage::gap_before;
pub use release::start;
pub use rollback_plan::{IndexCut, Plan, ShardCut, Target, plan};
pub use status::{index_status, status};
