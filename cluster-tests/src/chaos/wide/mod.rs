//! The trial of a wide cluster: many nodes in zones, with many shards. A zone is lost and returns,
//! and nodes are added and drained.
//!
//! - *What it is*: one script with the workloads and checkers of the chaos tests, run on a
//!   [`Stage`]: real [`processes`], or the simulation in `tests/sim`.
//! - *Types to know*: [`Size`], [`Stage`].
//! - **Invariants**: nodes are numbered in the order of their first start, and go to the zones in
//!   turn. Every wait has a bound that grows with the shards.
//! - *How it fails*: [`play`] returns the problems. It goes on after those that leave the cluster
//!   usable.
//! - *How it is tested*: its verdicts by tables, and its checkers by the planted bugs of the chaos
//!   tests.

mod costs;
mod director;
mod documents;
pub mod processes;
mod topology;
mod usage;

use super::Size;
use super::survey::Nodes;
use crate::workloads::{Load, Workloads};
use std::io;
use std::time::Duration;

/// How long the cluster may take for a step: a fixed time, and more for each shard.
const STEP_LIMIT: Duration = Duration::from_secs(120);
const STEP_LIMIT_PER_SHARD: Duration = Duration::from_millis(100);
/// With fewer shards for each node, the balancer need not give any to a new one.
const SHARDS_PER_NODE_MIN: usize = 10;

/// An action on nodes or on the links between them.
#[derive(Clone, Copy, Debug)]
pub enum Act<'a> {
    /// These nodes lose power.
    Kill(&'a [usize]),
    /// These nodes are partitioned from the others, but not from the clients.
    CutOff(&'a [usize]),
    /// The links work again, and all nodes run.
    Heal,
    /// A new node starts. A run adds one to each zone.
    Add,
}

/// The environment of a run: real processes or the simulation. It begins with the nodes of the size
/// running.
pub trait Stage {
    /// Performs the action.
    fn carry_out(&mut self, act: Act<'_>);

    /// Runs `work` with clients of these nodes, while the cluster goes on.
    ///
    /// # Errors
    /// `work` fails, or the stage does.
    fn ask<T: Send + 'static>(
        &mut self,
        nodes: &[usize],
        work: impl FnOnce(&Nodes) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T>;

    /// Starts the workloads on all nodes.
    fn start_workloads(&mut self, load: Load, seed: u64) -> Workloads;

    /// Ends the workloads, and waits for their requests.
    ///
    /// # Errors
    /// They do not end.
    fn stop_workloads(&mut self, workloads: Workloads) -> io::Result<()>;

    /// The time of the nodes since the start.
    fn elapsed(&self) -> Duration;

    /// The ids of the processes that the nodes run in.
    fn processes(&self) -> Vec<u32>;

    /// The bytes that the nodes have sent to each other. All must be running.
    fn bytes_sent(&self) -> u64;
}

/// Returns how long a cluster of this size may take for one step.
pub fn step_limit(size: Size) -> Duration {
    STEP_LIMIT.saturating_add(
        STEP_LIMIT_PER_SHARD.saturating_mul(u32::try_from(size.shards).unwrap_or(u32::MAX)),
    )
}

/// Runs the trial, prints its steps and figures, and returns the problems.
///
/// # Panics
/// When the size does not fit the trial.
pub fn play(size: Size, seed: u64, stage: &mut impl Stage) -> Vec<String> {
    assert!(
        size.zones >= 3 && size.nodes.is_multiple_of(size.zones),
        "the trial needs three or more zones of equal size: {size:?}"
    );
    assert!(
        size.shards >= size.nodes * SHARDS_PER_NODE_MIN,
        "the trial needs {SHARDS_PER_NODE_MIN} shards for each node: {size:?}"
    );
    eprintln!(
        "{} nodes in {} zones, {} shards",
        size.nodes, size.zones, size.shards
    );
    director::Director::new(size, stage).play(seed)
}
