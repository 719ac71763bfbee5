//! The plan derived from a seed: the cluster sizes, the group's options, the load and the faults.

use super::gray_plan::{ALONE_AFTER_MILLIS, GrayFault};
use super::{Layout, THREADS};
use crate::random::Random;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;

/// How the group is replicated and promoted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mode {
    /// Synchronous, with automatic failover.
    Strict,
    /// Like `Strict`, but the leader continues without its follower after a fraction of the lease.
    Alone,
    /// Asynchronous, with automatic failover and a large `max_loss`.
    Lossy,
    /// Synchronous, without failover. The director promotes the follower, whether or not the leader
    /// is alive.
    ByHand,
    /// Like `ByHand`, but the leader falls back as in `Alone`. A promotion may then lose writes.
    AloneByHand,
    /// Like `ByHand`, but asynchronous.
    LossyByHand,
}

impl Mode {
    pub(super) fn has_witness(self) -> bool {
        matches!(self, Mode::Strict | Mode::Alone | Mode::Lossy)
    }

    pub(super) fn is_synchronous(self) -> bool {
        !matches!(self, Mode::Lossy | Mode::LossyByHand)
    }

    pub(super) fn falls_back(self) -> bool {
        matches!(self, Mode::Alone | Mode::AloneByHand)
    }

    pub(super) fn may_lose_writes(self) -> bool {
        !self.is_synchronous() || self == Mode::AloneByHand
    }
}

/// The fault of one round. "Leader" and "follower" refer to the roles at the start of the round.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Fault {
    /// The leader loses power.
    LeaderLost,
    /// The leader is cut off from the follower and the witness.
    LeaderCutOff,
    /// The leader is cut off while its disks are so slow that writes wait for longer than the
    /// lease.
    LeaderCutOffWhileWritesWait,
    /// The leader is cut off after its links have become slow.
    LeaderSlowThenCutOff,
    /// The leader's incoming messages are dropped.
    LeaderDeaf,
    /// The leader's outgoing messages are dropped.
    LeaderMute,
    /// The leader's processes are paused, and resumed after the takeover.
    LeaderFrozen,
    /// Leader and follower are cut off from each other, one way or both. Both reach the witness.
    LinkCut,
    /// The link is cut, then the leader is lost. In [`Mode::Alone`] it is lost at about the time
    /// that it stops waiting for the follower.
    LinkCutThenLeaderLost,
    /// The link is cut, the follower is asked what it would do, and then the leader is lost.
    LinkCutThenStatusThenLeaderLost,
    /// The link is cut, the node of the leader's primary is lost, and then the whole leader.
    LinkCutThenPrimaryLost,
    /// The link is cut, then the witness restarts while the leader is cut off.
    LinkCutThenWitnessRestarts,
    /// The witness is lost, and perhaps then the link.
    WitnessLost,
    /// The follower loses power, or one of its nodes does.
    FollowerLost,
    /// Both lose power, the follower with slow disks, and only the follower comes back.
    BothLost,
    /// The follower's translog stalls, waiting writes fail in the leader and are retried, and then
    /// both are lost as above.
    RetriesThenBothLost,
    /// The wall clocks are skewed and the monotonic clocks drift by 1%; then the leader is cut off.
    ClocksApart,
    /// The monotonic clocks of the follower and the witness jump ahead by several leases while the
    /// leader is alive.
    ClocksWild,
    /// The follower is promoted by request while the leader is alive.
    Switch,
    /// Failover is enabled while the node of the leader's primary is cut off; then the whole leader
    /// is cut off. Only in the first round.
    SwitchedOnWhileCutOff,
    /// The index gets a write block, and loses it again, while writes are on their way.
    WritesBlocked,
    /// All nodes of the leader are stopped in order.
    LeaderShutDown,
    /// The follower is lost at some step of a switchover.
    FollowerLostInSwitchover,
    /// The leader is lost at some step of a switchover.
    LeaderLostInSwitchover,
    /// One random fault, or two that overlap, hit a node, a region or a link at some step of this
    /// activity.
    During(Activity),
}

/// What the clusters are doing when a random fault hits them. The model test does the same for an
/// online reindex.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Activity {
    /// Nothing but replication.
    Replication,
    Switchover,
    /// A former leader returns.
    Rejoin,
    /// The follower copies the files of a new index.
    Bootstrap,
}

impl Fault {
    /// The faults that apply to any group with failover, both with real processes and in the
    /// simulation.
    pub const COMMON: [Fault; 11] = [
        Fault::LeaderLost,
        Fault::LeaderCutOff,
        Fault::LeaderDeaf,
        Fault::LeaderMute,
        Fault::LinkCut,
        Fault::LinkCutThenLeaderLost,
        Fault::LinkCutThenWitnessRestarts,
        Fault::WitnessLost,
        Fault::FollowerLost,
        Fault::BothLost,
        Fault::Switch,
    ];
    const SIMULATED: [Fault; 5] = [
        Fault::LinkCutThenStatusThenLeaderLost,
        Fault::LeaderCutOffWhileWritesWait,
        Fault::LeaderSlowThenCutOff,
        Fault::RetriesThenBothLost,
        Fault::ClocksApart,
    ];
    /// The faults that hit writes in flight, or an operation. Only simulated.
    const TIMED: [Fault; 8] = [
        Fault::WritesBlocked,
        Fault::LeaderShutDown,
        Fault::FollowerLostInSwitchover,
        Fault::LeaderLostInSwitchover,
        Fault::During(Activity::Replication),
        Fault::During(Activity::Switchover),
        Fault::During(Activity::Rejoin),
        Fault::During(Activity::Bootstrap),
    ];
    const BY_HAND: [Fault; 5] = [
        Fault::LeaderLost,
        Fault::LeaderCutOff,
        Fault::LinkCutThenLeaderLost,
        Fault::BothLost,
        Fault::Switch,
    ];
}

/// One run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    pub seed: u64,
    /// The nodes of east and of west: one or three. The witness has one.
    pub nodes: [usize; 2],
    pub shards: u32,
    pub mode: Mode,
    pub forwards: bool,
    /// Whether the group has the options of `tandem protect`: a standby for `*`, its own
    /// `alone_after`, and replicated deletions. With `forwards` it forwards all requests.
    pub is_pair: bool,
    pub lease_millis: u64,
    /// The average pause of a writer during a fault.
    pub pause_millis: u64,
    /// How long a message takes between two regions. Only simulated.
    pub distance_millis: u64,
    /// The maximum latency of a response from a primary to a client, if known.
    pub travel_max_millis: Option<u64>,
    pub faults: Vec<Fault>,
    /// Whether the last fault is healed too. If not, only the promoted cluster is checked.
    pub heals_last: bool,
    /// A gray failure before the other faults. Its round also checks liveness.
    pub gray: Option<GrayFault>,
}

impl Plan {
    /// A plan for the simulation, with one or two rounds and a light load. An odd seed has three
    /// nodes with replicas in each region.
    pub fn simulated(seed: u64) -> Self {
        let mut random = Random::scrambled(seed);
        let nodes = match random.below(20) {
            _ if !seed.is_multiple_of(2) => [3, 3],
            0 => [3, 1],
            1 => [1, 3],
            _ => [1, 1],
        };
        let mode = mode(&mut random);

        let mut choices = Fault::BY_HAND.to_vec();
        if mode.has_witness() {
            choices = [
                &Fault::COMMON[..],
                &Fault::SIMULATED,
                &Fault::TIMED,
                &Fault::TIMED,
            ]
            .concat();
        }
        if mode == Mode::Strict {
            choices.push(Fault::ClocksWild);
        }
        if mode == Mode::Alone {
            choices.extend([Fault::LinkCutThenLeaderLost; 4]);
        }

        let rounds = *random.pick(&[1, 1, 1, 1, 1, 1, 2, 2, 2, 4]);
        let mut faults: Vec<Fault> = (0..rounds).map(|_| *random.pick(&choices)).collect();
        if nodes[0] > 1 && mode.has_witness() && random.percent(10) {
            faults[0] =
                *random.pick(&[Fault::SwitchedOnWhileCutOff, Fault::LinkCutThenPrimaryLost]);
        }

        Self {
            seed,
            nodes,
            shards: if random.percent(10) { 2 } else { 1 },
            mode,
            forwards: random.percent(50),
            lease_millis: *random.pick(&[1_000, 1_000, 1_000, 2_000]),
            pause_millis: 200,
            distance_millis: *random.pick(&[0, 10, 30]),
            travel_max_millis: (nodes == [1, 1]).then_some(60),
            faults,
            heals_last: random.percent(30),
            is_pair: random.percent(60),
            gray: None,
        }
    }

    /// A plan for real processes, which mostly wait. The faults come in random order, each once
    /// before any repeats.
    pub fn with_processes(seed: u64, mode: Mode, nodes: [usize; 2], rounds: usize) -> Self {
        let mut random = Random::scrambled(seed);
        let mut choices = if !mode.has_witness() {
            Fault::BY_HAND.to_vec()
        } else {
            [&Fault::COMMON[..], &[Fault::LeaderFrozen]].concat()
        };
        random.shuffle(&mut choices);
        Self {
            seed,
            nodes,
            shards: 2,
            mode,
            forwards: seed.is_multiple_of(2),
            lease_millis: 2_000,
            pause_millis: 60,
            distance_millis: 0,
            travel_max_millis: None,
            faults: choices.into_iter().cycle().take(rounds).collect(),
            heals_last: true,
            is_pair: true,
            gray: None,
        }
    }

    /// The clusters that it needs.
    pub fn layout(&self) -> Layout {
        Layout {
            seed: self.seed,
            nodes: [self.nodes[0], self.nodes[1], 1, 0, 0],
            distance_millis: self.distance_millis,
            is_secured: false,
        }
    }

    /// The lease of the group.
    pub fn lease(&self) -> Duration {
        Duration::from_millis(self.lease_millis)
    }

    /// The number of threads of a run. A gray failure adds one for the application.
    pub fn threads(&self) -> usize {
        THREADS + usize::from(self.gray.is_some())
    }

    /// How long the writes of a pair wait for the standby, if the leader may fall back.
    pub(super) fn alone_after_millis(&self) -> u64 {
        if self.gray.is_some() {
            ALONE_AFTER_MILLIS
        } else {
            self.lease_millis / 3
        }
    }

    /// Whether a disk may be full or stalled, after which checks and retries with long intervals
    /// have to run.
    pub(super) fn recovers_slowly(&self) -> bool {
        self.gray.is_some()
            || self
                .faults
                .iter()
                .any(|fault| matches!(fault, Fault::During(_)))
    }

    /// Whether failover is switched on only in the first round.
    pub(super) fn arms_late(&self) -> bool {
        self.faults.first() == Some(&Fault::SwitchedOnWhileCutOff)
    }
}

/// Returns a plan with the fields that an environment variable gives as JSON, if it is set.
///
/// # Panics
/// When the variable does not fit the plan.
pub fn changed_by<P: Serialize + DeserializeOwned>(variable: &str, plan: &P) -> P {
    let mut plan = json!(plan);
    let changes: Value = std::env::var(variable).map_or(Value::Null, |text| {
        serde_json::from_str(&text).expect("JSON")
    });
    for (field, value) in changes.as_object().into_iter().flatten() {
        plan[field] = value.clone();
    }
    serde_json::from_value(plan).expect("fields of the plan")
}

fn mode(random: &mut Random) -> Mode {
    match random.below(12) {
        0..=4 => Mode::Strict,
        5 | 6 => Mode::Alone,
        7 | 8 => Mode::Lossy,
        9 => Mode::ByHand,
        10 => Mode::AloneByHand,
        _ => Mode::LossyByHand,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn two_thousand_seeds_play_every_simulated_fault() {
        let played: BTreeSet<Fault> = (1..=2_000)
            .flat_map(|seed| Plan::simulated(seed).faults)
            .collect();
        let rare = [
            Fault::ClocksWild,
            Fault::LinkCutThenPrimaryLost,
            Fault::SwitchedOnWhileCutOff,
        ];
        assert_eq!(
            played,
            BTreeSet::from_iter(
                [&Fault::COMMON[..], &Fault::SIMULATED, &Fault::TIMED, &rare].concat()
            )
        );
    }

    #[test]
    fn half_of_the_seeds_have_three_nodes_in_each_region() {
        assert!(
            (1..=500)
                .filter(|seed| Plan::simulated(*seed).nodes == [3, 3])
                .count()
                >= 250
        );
    }
}
