//! The plan derived from a seed: the clusters, the kinds of requests and the faults.

use crate::chaos::regions::{self, Layout, Mode};
use crate::random::Random;
use serde::{Deserialize, Serialize};

/// A kind of request. Where its subject does not exist yet, the requests that make it go first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// Writes a document to an index, an alias or a data stream.
    Write,
    /// Writes a field that is mapped by its first value, as `long` or as `float`.
    WriteNewField,
    DeleteDocument,
    Create,
    Delete,
    /// Deletes an index, and creates another of its name.
    Recreate,
    Close,
    Open,
    /// Sets or lifts a write block.
    Block,
    Settings,
    Mapping,
    RollOverAlias,
    RollOverStream,
    DeleteStream,
    /// Adds or removes an alias with a filter.
    FilterAlias,
    /// Moves an alias in one call, perhaps with `remove_index`.
    SwapAlias,
    /// Shrinks an index, or clones it if it has one shard.
    Shrink,
    Reindex,
    Snapshot,
    /// Restores over a closed index, in the place of a deleted one, or under another name.
    Restore,
    /// Puts a template, pipeline, script, policy, repository, cluster setting, role or user.
    Define,
    /// Deletes one of those.
    Undefine,
}

impl Change {
    /// Each kind, the more important ones several times.
    fn weighted() -> Vec<Self> {
        let once = [
            Self::DeleteDocument,
            Self::Recreate,
            Self::Close,
            Self::Open,
            Self::Block,
            Self::Settings,
            Self::Mapping,
            Self::DeleteStream,
            Self::FilterAlias,
            Self::Shrink,
            Self::Reindex,
            Self::Snapshot,
            Self::Restore,
        ];
        let twice = [
            Self::WriteNewField,
            Self::Create,
            Self::Delete,
            Self::RollOverAlias,
            Self::RollOverStream,
            Self::SwapAlias,
            Self::Undefine,
        ];
        [
            &once[..],
            &twice,
            &twice,
            &[Self::Define; 3],
            &[Self::Write; 10],
        ]
        .concat()
    }

    /// Whether it happens wholly or not at all. The others copy many documents; only
    /// [`Fault::LostDuringCopy`] hits such a one.
    pub(super) fn is_atomic(self) -> bool {
        !matches!(
            self,
            Self::Shrink | Self::Reindex | Self::Snapshot | Self::Restore
        )
    }
}

/// What hits a request. "Leader" and "follower" are the roles before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fault {
    /// The leader loses power during the request, or just after it.
    LeaderKilled,
    /// The leader gets the request while it is cut off from the follower and the witness.
    LeaderCutOff,
    /// The leader gets the request while it is cut off from the follower, and then loses power.
    LinkCutThenLeaderKilled,
    /// Both lose power, and the follower comes back first.
    BothKilled,
    /// Like `LeaderKilled`, and the leader comes back with empty disks.
    LeaderRebuilt,
    /// A planned switch.
    Switch,
    /// The link between the two is cut for a while.
    LinkCut,
    FollowerKilled,
    /// The follower comes back with empty disks.
    FollowerRebuilt,
    /// One node of the leader restarts.
    NodeKilled,
    /// One node of either cluster is cut off from all others for a while.
    NodeCutOff,
    /// The disk of one node of either cluster stalls for a while.
    DiskStalled,
    /// A copy of the follower runs beside it. The follower is cut off from the leader, and the
    /// leader is lost.
    FollowerCloned,
    /// The follower restarts on an old copy of its disks, and the leader may be lost.
    FollowerFromOldCopy,
    /// After a takeover the new leader is down, and the old one returns to a witness with disks
    /// from before it.
    WitnessFromOldCopy,
    /// The leader restarts on an old copy of its disks.
    LeaderFromOldCopy,
    /// A document makes indexing panic, and both regions restart.
    IndexingFails,
    /// The leader is lost at some step of replacing an index by a resize or a restore.
    LostDuringCopy,
    /// One of [`Plan::alter_faults`] hits this step of an online reindex.
    DuringAlter(AlterStep),
}

/// How far an online reindex has come when a fault hits it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AlterStep {
    Prepare,
    Copy,
    Verify,
    /// Nothing keeps a run in this step, so the fault comes shortly before, during or after the
    /// switch.
    Switch,
    Done,
    /// It is being cancelled.
    Retreat,
}

impl AlterStep {
    pub const ALL: [Self; 6] = [
        Self::Prepare,
        Self::Copy,
        Self::Verify,
        Self::Switch,
        Self::Done,
        Self::Retreat,
    ];
}

impl Fault {
    /// The faults after which the follower must take over.
    pub const TAKEOVERS: [Fault; 5] = [
        Fault::LeaderKilled,
        Fault::LeaderCutOff,
        Fault::LinkCutThenLeaderKilled,
        Fault::BothKilled,
        Fault::LeaderRebuilt,
    ];
    /// The faults in which a region runs on a copy of its disks.
    pub const COPIES: [Fault; 3] = [
        Fault::FollowerCloned,
        Fault::FollowerFromOldCopy,
        Fault::WitnessFromOldCopy,
    ];
    /// The faults that the follower must not take over from its leader.
    pub const OBEYED: [Fault; 3] = [
        Fault::LeaderFromOldCopy,
        Fault::IndexingFails,
        Fault::LostDuringCopy,
    ];
    const OTHERS: [Fault; 6] = [
        Fault::Switch,
        Fault::Switch,
        Fault::LinkCut,
        Fault::FollowerKilled,
        Fault::FollowerRebuilt,
        Fault::NodeKilled,
    ];
    /// The faults of one node that stays up. Only simulated.
    const SICK_NODES: [Fault; 2] = [Fault::NodeCutOff, Fault::DiskStalled];
}

/// One run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    pub seed: u64,
    /// The nodes of east, and of west: one or three.
    pub nodes: usize,
    /// Whether a third region follows east with a delay. East is then never rebuilt.
    pub south: bool,
    /// Whether the clusters have TLS and users. Only with processes, and without `south`; no region
    /// is rebuilt then.
    pub secured: bool,
    /// Whether the group has the options of `tandem protect`. If not, each cluster gets the same
    /// few definitions, and they never change.
    pub standby: bool,
    /// Whether the server's operations are used: `_rejoin` for rebuilt regions, and `_switchover`.
    /// If not, regions keep their disks.
    pub rebuilds: bool,
    pub lease_millis: u64,
    /// How long a message takes between two regions. Only simulated.
    pub distance_millis: u64,
    /// What requests are drawn from.
    pub changes: Vec<Change>,
    pub faults: Vec<Fault>,
    /// What [`Fault::DuringAlter`] draws from: faults that hit one request.
    pub alter_faults: Vec<Fault>,
}

impl Plan {
    /// A plan for the simulation, with two or three faults. An odd seed has three nodes with
    /// replicas in each region.
    pub fn simulated(seed: u64) -> Self {
        let mut random = Random::scrambled(seed);
        let nodes = if seed.is_multiple_of(2) { 1 } else { 3 };
        let all = [&Fault::TAKEOVERS[..], &Fault::OTHERS, &Fault::SICK_NODES].concat();
        let mut faults = vec![*random.pick(&Fault::TAKEOVERS), *random.pick(&all)];
        if random.percent(30) {
            faults.push(*random.pick(&all));
        }
        random.shuffle(&mut faults);
        let south = random.percent(15);
        let distance_millis = *random.pick(&[0, 10, 30]);
        // South would be ahead of an east from the past.
        if !south && random.percent(30) {
            faults.insert(random.below(faults.len() + 1), *random.pick(&Fault::COPIES));
        }
        if !south && random.percent(30) {
            faults.insert(random.below(faults.len() + 1), *random.pick(&Fault::OBEYED));
        }
        if !south && random.percent(10) {
            faults.insert(
                random.below(faults.len() + 1),
                Fault::DuringAlter(*random.pick(&AlterStep::ALL)),
            );
        }
        let lease_millis = if nodes == 3 { 2_000 } else { 1_000 };
        Self {
            nodes,
            south,
            lease_millis,
            distance_millis,
            faults,
            alter_faults: all,
            ..Self::with_processes(seed, 0)
        }
    }

    /// A plan for real processes with this many takeovers, and another fault after every second
    /// one.
    pub fn with_processes(seed: u64, takeovers: usize) -> Self {
        let mut random = Random::scrambled(seed);
        let mut kinds = Fault::TAKEOVERS;
        random.shuffle(&mut kinds);
        let mut faults = Vec::new();
        for number in 0..takeovers {
            faults.push(kinds[number % kinds.len()]);
            if number % 2 == 1 {
                faults.push(*random.pick(&Fault::OTHERS));
            }
        }
        Self {
            seed,
            nodes: 1,
            south: false,
            secured: false,
            standby: true,
            rebuilds: true,
            lease_millis: 4_000,
            distance_millis: 0,
            changes: Change::weighted(),
            faults,
            alter_faults: [&Fault::TAKEOVERS[..], &Fault::OTHERS].concat(),
        }
    }

    /// The clusters that it needs.
    pub fn layout(&self) -> Layout {
        let nodes = [self.nodes, self.nodes, 1, usize::from(self.south), 1];
        Layout {
            seed: self.seed,
            nodes,
            distance_millis: self.distance_millis,
            is_secured: self.secured,
        }
    }

    /// The options of the group, as the operator of [`regions`] takes them.
    pub(super) fn group(&self) -> regions::Plan {
        let strict = regions::Plan::with_processes(self.seed, Mode::Strict, [self.nodes; 2], 0);
        regions::Plan {
            forwards: self.standby,
            is_pair: self.standby,
            lease_millis: self.lease_millis,
            ..strict
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_thousand_seeds_play_every_fault_and_every_takeover_on_large_clusters() {
        let large = (1..=2_000)
            .map(Plan::simulated)
            .filter(|plan| plan.nodes == 3 && plan.south);
        let played: Vec<Fault> = large.flat_map(|plan| plan.faults).collect();
        assert!(
            Fault::TAKEOVERS.iter().all(|fault| played.contains(fault)),
            "{played:?}"
        );
        let played: Vec<Fault> = (1..=2_000)
            .flat_map(|seed| Plan::simulated(seed).faults)
            .collect();
        assert!(
            Fault::OTHERS
                .iter()
                .chain(&Fault::COPIES)
                .chain(&Fault::OBEYED)
                .all(|fault| played.contains(fault))
        );
    }
}
