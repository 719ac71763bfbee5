//! The model test: after any failover, a protected pair of regions answers as one plain cluster
//! does that got the same requests.
//!
//! - *What it is*: a seeded sequence of writes, administration and faults, played on a [`Stage`] of
//!   [`super::regions`].
//! - *Types to know*: [`Plan`], [`Change`], [`Fault`].
//! - **Invariants**: every choice derives from the seed. One request is in flight at a time, and
//!   each fault hits exactly one. If that is not acknowledged, the leader must equal the plain
//!   cluster either without it or with it, and the plain cluster is brought along.
//! - *How it fails*: the run ends at the first violation. The report lists the requests so far, and
//!   the first difference.
//! - *How it is tested*: planted bugs, each of which a run must find.

mod alter;
mod copies;
mod definitions;
mod director;
mod faults;
mod obedience;
mod plan;
mod record;
mod set_up;
mod steps;
mod view;

pub use plan::{AlterStep, Change, Fault, Plan};

use super::regions::operator::Operator;
use super::regions::{Addresses, Report, Stage};

/// Runs a plan on the calling thread.
pub fn play(plan: &Plan, stage: &mut dyn Stage, addresses: &Addresses) -> Report {
    let group = plan.group();
    director::Director::new(
        plan,
        stage,
        Operator {
            plan: &group,
            addresses,
        },
    )
    .play()
}
