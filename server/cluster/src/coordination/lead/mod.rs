//! The protocol by which two clusters and a witness agree on who takes the writes of a group; see `docs/internals/leads.md`.
//!
//! [`Voter`] and [`Contender`] are pure state machines: stored state, messages and the time go in, decisions come out. Both live in the
//! memory of the cluster manager, and begin anew with each manager.

mod contender;
mod election;
mod lease;
mod messages;
mod renewal;
#[cfg(test)]
mod simulation;
#[cfg(test)]
mod tests;
mod voter;

pub use contender::{Contender, Situation, Step};
pub use election::Standing;
pub use lease::{Held, may_acknowledge, may_serve};
pub use messages::{Ask, Reply, Request};
pub use voter::{Decision, Voter};
