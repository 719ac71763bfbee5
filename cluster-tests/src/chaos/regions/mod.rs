//! Chaos on two clusters and a witness: a replication group under load goes through faults and
//! promotions.
//!
//! - *What it is*: one fault script and one workload, run on a [`Stage`]: real [`processes`], or
//!   the simulation in `tests/sim`.
//! - *Types to know*: [`Plan`], [`Fault`], [`Stage`], [`Report`].
//! - **Invariants**: every choice derives from the seed. [`crate::checkers::regions`] checks only
//!   the recorded responses and the final documents. Time passes only through [`Client::pause`], so
//!   that a simulation can run the threads one at a time.
//! - *How it fails*: violations go into the report. An expected state that is not reached in time
//!   is also a violation.
//! - *How it is tested*: planted bugs, each of which a run must find.

mod answers;
mod clients;
mod director;
mod disruptions;
mod forecast;
mod gray_checks;
mod gray_plan;
mod gray_round;
mod operations;
pub(super) mod operator;
mod plan;
pub mod processes;
mod rounds;

pub use gray_plan::{GrayFault, GrayKind};
pub use plan::{Activity, Fault, Mode, Plan, changed_by};

use crate::checkers::Violation;
use crate::client::Client;
use crate::history::RunClock;
use clients::{Pace, Shared, WRITERS};
use std::fmt;
use std::ops::AddAssign;
use std::time::Duration;
use tandem_common::env::disk::DiskCondition;

/// The threads of every run: the director, the writers, and one leadership probe per candidate.
const THREADS: usize = 1 + WRITERS + 2;

/// One of the clusters of a stage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Region {
    /// Leads at first.
    East,
    /// Follows at first.
    West,
    /// Only votes.
    Witness,
    /// Follows east with a delay. Only in [`super::model`].
    South,
    /// Replicates nothing, and has no faults. Only in [`super::model`].
    Plain,
}

impl Region {
    /// Every region that a stage can have.
    pub const STAGED: [Region; 5] = [
        Region::East,
        Region::West,
        Region::Witness,
        Region::South,
        Region::Plain,
    ];
    /// The regions that vote.
    pub const ALL: [Region; 3] = [Region::East, Region::West, Region::Witness];
    /// The regions that can lead.
    pub const CANDIDATES: [Region; 2] = [Region::East, Region::West];

    /// The name of the cluster, and the alias of the connections to it.
    pub const fn name(self) -> &'static str {
        match self {
            Region::East => "east",
            Region::West => "west",
            Region::Witness => "witness",
            Region::South => "south",
            Region::Plain => "plain",
        }
    }

    /// The name of its folder for snapshot repositories. The regions that replicate share one.
    pub const fn repositories(self) -> &'static str {
        if matches!(self, Region::Plain) {
            "plain-repositories"
        } else {
            "repositories"
        }
    }

    /// The other candidate.
    pub(super) const fn other(self) -> Self {
        if matches!(self, Region::East) {
            Region::West
        } else {
            Region::East
        }
    }
}

/// An action on the clusters or on the links between them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Act {
    /// All nodes of a region lose power.
    Kill(Region),
    /// One node loses power.
    KillNode(Region, usize),
    /// All nodes of a region get the signal to stop. They stay down.
    ShutDown(Region),
    /// One node gets that signal.
    ShutDownNode(Region, usize),
    /// All nodes of a region lose power and their disks.
    Wipe(Region),
    /// The disks of a running region are copied at one instant. The copy replaces an earlier one.
    KeepCopy(Region),
    /// All nodes of a region lose power, and get the copy as their disks.
    PutBack(Region),
    /// A second cluster starts on the copy of a region, at other addresses. It reaches all regions
    /// but that one.
    StartClone(Region),
    /// That cluster is gone.
    DropClone,
    /// The nodes of a region that are down start again.
    Start(Region),
    /// Two regions are partitioned until they are healed.
    Cut(Region, Region),
    /// Messages from one region to another are dropped.
    Mute { from: Region, to: Region },
    /// One node receives no messages from any other node, in any region.
    Isolate(Region, usize),
    /// One node is partitioned from the nodes of one region, which may be its own.
    CutNode {
        region: Region,
        node: usize,
        from: Region,
    },
    /// The connections that one region opens to another carry no requests. Those in the other
    /// direction work.
    Firewall { from: Region, to: Region },
    /// Sets the latency between two regions. Only simulated.
    Delay(Region, Region, Duration),
    /// The links between a region and all others get this one-way latency and bandwidth. Only one
    /// region at a time.
    Throttle {
        region: Region,
        delay: Duration,
        megabits_per_second: u64,
    },
    /// The disk of one node has a fault until it is healed.
    SetDisk(Region, usize, DiskCondition),
    /// Sets the delay of each disk operation in a region. Only simulated.
    SlowDisks(Region, Duration),
    /// Sets the offset of a region's wall clock, in milliseconds. Only simulated; processes get
    /// their offsets when they start.
    SetWallClock(Region, i64),
    /// The monotonic clock of a region jumps ahead by this duration. Only simulated.
    GainTime(Region, Duration),
    /// The processes of a region are paused. Not simulated.
    Freeze(Region),
    /// Links, disks and processes work again, and all nodes run.
    Heal,
}

/// The environment of a run: real processes or the simulation.
pub trait Stage {
    /// Performs the action. Unsupported actions are ignored.
    fn act(&mut self, act: Act);
}

/// The clusters of a stage.
#[derive(Clone, Copy, Debug)]
pub struct Layout {
    pub seed: u64,
    /// The number of nodes of each region, in the order of [`Region::STAGED`].
    pub nodes: [usize; 5],
    /// How long a message takes between two regions. Only simulated.
    pub distance_millis: u64,
    /// Whether the clusters have TLS and users. Not simulated.
    pub is_secured: bool,
}

/// How to reach a node.
#[derive(Clone, Debug)]
pub struct Address {
    /// The node name.
    pub name: String,
    /// Its REST API.
    pub client: Client,
    /// Its transport address.
    pub seed: String,
}

/// The nodes of each region, in the order of [`Region::STAGED`].
pub type Addresses = [Vec<Address>; 5];

/// The counters of a run. They can be summed over several runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Counts {
    pub runs: usize,
    pub faults: usize,
    pub promotions: usize,
    /// The promotions of synchronous groups, after which nothing may be missing.
    pub synchronous_promotions: usize,
    pub acknowledged: usize,
    /// The acknowledged writes that the final check verified.
    pub synchronous_acknowledged: usize,
    /// How many of those writes were acknowledged without the follower.
    pub alone: usize,
    pub unknown: usize,
}

/// The result of a run.
#[derive(Debug, Default)]
pub struct Report {
    pub counts: Counts,
    pub violations: Vec<Violation>,
    /// The director's actions and observations, with timestamps.
    pub events: Vec<String>,
}

/// Runs a plan. `addresses` has one entry for each of [`Plan::threads`], the first for the calling
/// thread.
///
/// # Panics
/// When `addresses` has too few entries.
pub fn play(
    plan: &Plan,
    stage: &mut dyn Stage,
    addresses: Vec<Addresses>,
    clock: RunClock,
) -> Report {
    assert_eq!(addresses.len(), plan.threads());
    let shared = Shared::new(clock);
    let mut addresses = addresses.into_iter();
    let own = addresses.next().expect("there are several");
    std::thread::scope(|scope| {
        for (number, nodes) in addresses.enumerate() {
            let shared = &shared;
            if number < THREADS - 1 {
                scope.spawn(move || clients::run(shared, plan, number, &nodes));
            } else {
                scope.spawn(move || clients::run_application(shared, &nodes));
            }
        }
        let _finisher = Finisher(&shared);
        director::Director::new(plan, stage, &own, &shared).play()
    })
}

/// Ends the clients even if the director panics.
struct Finisher<'a>(&'a Shared);

impl Drop for Finisher<'_> {
    fn drop(&mut self) {
        self.0.history().pace = Pace::Finished;
    }
}

impl AddAssign for Counts {
    fn add_assign(&mut self, other: Self) {
        self.runs += other.runs;
        self.faults += other.faults;
        self.promotions += other.promotions;
        self.synchronous_promotions += other.synchronous_promotions;
        self.acknowledged += other.acknowledged;
        self.synchronous_acknowledged += other.synchronous_acknowledged;
        self.alone += other.alone;
        self.unknown += other.unknown;
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            runs,
            faults,
            promotions,
            synchronous_promotions,
            acknowledged,
            synchronous_acknowledged,
            alone,
            unknown,
        } = self;
        write!(
            f,
            "{runs} runs, {faults} faults, {promotions} promotions ({synchronous_promotions} of synchronous groups), "
        )?;
        write!(
            f,
            "{acknowledged} requests acknowledged ({synchronous_acknowledged} in synchronous groups, {alone} of them alone), "
        )?;
        write!(f, "{unknown} with an unknown outcome")
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const SHOWN: usize = 5;
        self.events
            .iter()
            .try_for_each(|event| writeln!(f, "{event}"))?;
        self.violations
            .iter()
            .take(SHOWN)
            .try_for_each(|violation| writeln!(f, "{violation}"))?;
        write!(f, "{} violations in {}", self.violations.len(), self.counts)
    }
}
