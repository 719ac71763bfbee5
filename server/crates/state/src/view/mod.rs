//! The state of replication as other crates see it.
//!
//! Commands store replication as flags and lists, which every release has to keep reading. Those
//! are private to this crate. This module turns them into explicit states, so that each question
//! has one answer: [`FollowerPhase`] and [`SyncState`] on a follower, and [`WriteFence`] on a
//! leader.

mod follower;
mod group;
mod leader;
mod reported;

pub use follower::{CachedSync, FollowerPhase, StaleCause, SyncState};
pub use leader::{FenceKind, WriteFence};
pub use reported::{Lag, SynchronousState};
