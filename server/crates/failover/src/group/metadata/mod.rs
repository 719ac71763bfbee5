//! The metadata of a group as part of its history.
//!
//! The follower's cluster manager long-polls the leader (`task`, `watch`), which answers with all
//! indices of the group at one version of its cluster state (`serve`). The follower compares them
//! with its own (`compare`, `plan`) and commits the difference in one command. So it only ever has
//! metadata that the leader had, in the leader's order, except that an index stays until what
//! replaces it is copied (`replacements`). The next poll confirms the version.

mod awaited;
mod compare;
pub(crate) mod loading;
#[cfg(test)]
pub(crate) mod modelled;
mod plan;
mod prefixes;
mod repair;
mod replacements;
mod serve;
mod streams;
mod task;
mod watch;

pub(crate) use plan::removals;
pub use serve::answer_watch_group;
pub(crate) use task::{first_plan, is_current, prepare};
pub(super) use task::{run, take_now};
