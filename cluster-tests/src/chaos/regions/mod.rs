//! Chaos on two clusters and a witness: a replication group under load goes through faults and promotions.
//!
//! - *What it is*: one script and one workload, played on a [`Stage`]: real [`processes`], or the simulation in `tests/sim`.
//! - *Types to know*: [`Plan`], [`Fault`], [`Stage`], [`Report`].
//! - **Invariants**: every choice derives from the seed. Only the recorded answers and the documents found in the end are judged, by
//!   [`crate::checkers::regions`]. Time passes only through [`Client::pause`], so that a simulation can run the threads one at a time.
//! - *How it fails*: violations go into the report. What does not come about by itself within a minute is one, too.
//! - *How it is tested*: planted bugs, each of which a run must find.

mod clients;
mod director;
mod operator;
mod plan;
pub mod processes;
mod rounds;

pub use plan::{Fault, Mode, Plan};

use crate::checkers::Violation;
use crate::client::Client;
use crate::history::RunClock;
use clients::{Pace, Shared, WRITERS};
use std::fmt;
use std::ops::AddAssign;
use std::time::Duration;

/// The threads of a run: the director, the writers, and one that asks each contender whether it leads.
pub const THREADS: usize = 1 + WRITERS + 2;

/// One of the three clusters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Region {
    /// Leads at first.
    East,
    /// Follows at first.
    West,
    /// Only votes.
    Witness,
}

impl Region {
    /// All of them.
    pub const ALL: [Region; 3] = [Region::East, Region::West, Region::Witness];
    /// Those that can lead.
    pub const CONTENDERS: [Region; 2] = [Region::East, Region::West];

    /// The name of the cluster, and the alias of the connections to it.
    pub const fn name(self) -> &'static str {
        match self {
            Region::East => "east",
            Region::West => "west",
            Region::Witness => "witness",
        }
    }

    /// The other contender.
    const fn other(self) -> Self {
        if matches!(self, Region::East) { Region::West } else { Region::East }
    }
}

/// What can be done to the clusters and the links between them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Act {
    /// All nodes of a region lose power.
    Kill(Region),
    /// One node loses power.
    KillNode(Region, usize),
    /// The nodes of a region that are down start again.
    Start(Region),
    /// Nothing passes between two regions until they are healed.
    Cut(Region, Region),
    /// What one region sends to another is lost.
    Mute { from: Region, to: Region },
    /// One node hears no other node, of any region.
    Isolate(Region, usize),
    /// Messages between two regions take so long. Only simulated.
    Delay(Region, Region, Duration),
    /// Each piece of a region's disk work takes so long. Only simulated.
    SlowDisks(Region, Duration),
    /// The wall clock of a region is set to be ahead by so many milliseconds. Only simulated; processes get their offsets when they start.
    SetWallClock(Region, i64),
    /// The monotonic clock of a region gains so much. Only simulated.
    GainTime(Region, Duration),
    /// The processes of a region stand still. Not simulated.
    Freeze(Region),
    /// Links, disks and processes work again, and all nodes run.
    Heal,
}

/// Where a run takes place.
pub trait Stage {
    /// Does it. What the stage cannot do is left out.
    fn act(&mut self, act: Act);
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

/// The nodes of each region, in the order of [`Region::ALL`].
pub type Addresses = [Vec<Address>; 3];

/// What a run did. Counts of several runs add up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Counts {
    pub runs: usize,
    pub faults: usize,
    pub promotions: usize,
    /// The promotions of synchronous groups, after which nothing may be missing.
    pub synchronous_promotions: usize,
    pub acknowledged: usize,
    /// The acknowledged writes that were looked for in the end.
    pub synchronous_acknowledged: usize,
    /// Those among them that were acknowledged without the follower.
    pub alone: usize,
    pub unknown: usize,
}

/// The result of a run.
#[derive(Debug, Default)]
pub struct Report {
    pub counts: Counts,
    pub violations: Vec<Violation>,
    /// What the director did and saw, with the time.
    pub events: Vec<String>,
}

/// Plays a plan. `addresses` has the nodes as each of the [`THREADS`] reaches them; the first entry is for the calling thread.
///
/// # Panics
/// When `addresses` has too few entries.
pub fn play(plan: &Plan, stage: &mut dyn Stage, addresses: Vec<Addresses>, clock: RunClock) -> Report {
    assert_eq!(addresses.len(), THREADS);
    let shared = Shared::new(clock);
    let mut addresses = addresses.into_iter();
    let own = addresses.next().expect("there are several");
    std::thread::scope(|scope| {
        for (number, nodes) in addresses.enumerate() {
            let shared = &shared;
            scope.spawn(move || clients::run(shared, plan, number, &nodes));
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
        let Self { runs, faults, promotions, synchronous_promotions, acknowledged, synchronous_acknowledged, alone, unknown } = self;
        write!(f, "{runs} runs, {faults} faults, {promotions} promotions ({synchronous_promotions} of synchronous groups), ")?;
        write!(f, "{acknowledged} writes acknowledged ({synchronous_acknowledged} in synchronous groups, {alone} of them alone), ")?;
        write!(f, "{unknown} with an unknown outcome")
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const SHOWN: usize = 5;
        self.events.iter().try_for_each(|event| writeln!(f, "{event}"))?;
        self.violations.iter().take(SHOWN).try_for_each(|violation| writeln!(f, "{violation}"))?;
        write!(f, "{} violations in {}", self.violations.len(), self.counts)
    }
}
