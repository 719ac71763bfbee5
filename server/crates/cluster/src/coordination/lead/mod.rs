//! The protocol by which two clusters and a witness agree on which cluster accepts the writes of a
//! group; see `docs/internals/leads.md`.
//!
//! [`Voter`] and [`Contender`] are pure state machines: they turn stored state, messages and the
//! time into decisions. Both live in the memory of the cluster manager, and are reset when it
//! changes.

mod contender;
#[cfg(test)]
mod copy_tests;
mod election;
mod handover;
mod introduction;
mod lease;
mod messages;
mod renewal;
mod screen;
#[cfg(test)]
mod simulation;
#[cfg(test)]
mod tests;
mod voter;

pub use contender::{Contender, Situation, Step};
pub use election::Standing;
pub use handover::{Fault, StandbyFitness};
pub use lease::{Held, may_acknowledge, may_serve};
pub use messages::{Ask, Caller, Clones, Objection, Remarks, Reply, Request};
pub use voter::{Decision, Voter};
