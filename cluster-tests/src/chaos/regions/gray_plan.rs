//! Plans with one gray failure: a disk or a link is slow, full or silent, and nothing is dead.

use super::{Mode, Plan, Region};
use crate::random::Random;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The lease that `tandem protect` sets.
const LEASE_MILLIS: u64 = 6_000;
/// The `alone_after` of `tandem protect --without-standby continue`.
pub(super) const ALONE_AFTER_MILLIS: u64 = 5_000;
/// Longer than the permitted pause, so that writes have to resume while the fault lasts.
const FAULT_DURATION: Duration = Duration::from_secs(25);
/// The default of `cluster.info.update.interval`. Nothing may notice the flood stage for this long.
const DISK_CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// What is wrong with a region, or with one of its nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GrayKind {
    SlowDisk,
    /// The disk is above the flood-stage watermark, but still takes writes.
    FloodStage,
    FullDisk,
    StalledDisk,
    /// Its messages to and from all other nodes are dropped. Clients still reach it.
    Silent,
    /// Messages from the other two clusters are dropped.
    Deaf,
    /// Messages to the other two clusters are dropped.
    Mute,
    /// Messages between leader and standby are dropped.
    SilentLink,
    /// Its messages to the other cluster of the pair are dropped.
    OneWayLink,
    /// Its messages to and from the witness are dropped.
    SilentWitnessLink,
    /// Its links have little bandwidth, while the standby copies an index.
    ThinLink,
    /// One node has lost the other nodes of its cluster. It still reaches the other two clusters.
    CutFromCluster,
    /// The connections that it opens to the other two clusters carry nothing. Theirs to it work.
    Firewalled,
}

impl GrayKind {
    /// The kinds that can also affect a single node.
    const LOCAL: [Self; 5] = [
        Self::SlowDisk,
        Self::FloodStage,
        Self::FullDisk,
        Self::StalledDisk,
        Self::Silent,
    ];
    const REGIONAL: [Self; 6] = [
        Self::Deaf,
        Self::Mute,
        Self::SilentLink,
        Self::OneWayLink,
        Self::SilentWitnessLink,
        Self::ThinLink,
    ];
}

/// A gray failure and its place.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GrayFault {
    pub kind: GrayKind,
    /// Whether it affects the leader. If not, it affects the standby.
    pub at_leader: bool,
    /// Whether it affects only the node of the first primary, in a region of three.
    pub one_node: bool,
}

impl GrayFault {
    /// Every fault, in the order of the seeds from 1: those of whole regions first, each at the
    /// leader and then at the standby.
    pub fn all() -> Vec<Self> {
        let regions = GrayKind::LOCAL
            .into_iter()
            .chain(GrayKind::REGIONAL)
            .map(|kind| (kind, false));
        let nodes = GrayKind::LOCAL.map(|kind| (kind, true));
        let kinds = regions.chain(nodes).chain([
            (GrayKind::CutFromCluster, true),
            (GrayKind::Firewalled, false),
        ]);
        kinds
            .flat_map(|(kind, one_node)| {
                [true, false].map(|at_leader| Self {
                    kind,
                    at_leader,
                    one_node,
                })
            })
            .collect()
    }

    pub(super) fn region(self, leader: Region) -> Region {
        if self.at_leader {
            leader
        } else {
            leader.other()
        }
    }

    /// Whether the leader cannot serve. No other fault may cause a failover.
    pub(super) fn needs_failover(self) -> bool {
        let is_disabling = match self.kind {
            GrayKind::FloodStage
            | GrayKind::FullDisk
            | GrayKind::StalledDisk
            | GrayKind::Silent
            | GrayKind::Deaf
            | GrayKind::Mute => true,
            GrayKind::Firewalled => true,
            GrayKind::CutFromCluster => false,
            GrayKind::SlowDisk
            | GrayKind::SilentLink
            | GrayKind::OneWayLink
            | GrayKind::SilentWitnessLink
            | GrayKind::ThinLink => false,
        };
        is_disabling && self.at_leader && !self.one_node
    }

    /// Whether each node that falls behind hears from the witness or from the other cluster that
    /// others serve.
    pub(super) fn is_noticed(self) -> bool {
        matches!(
            self.kind,
            GrayKind::CutFromCluster
                | GrayKind::Firewalled
                | GrayKind::SilentLink
                | GrayKind::OneWayLink
        )
    }

    pub(super) fn duration(self) -> Duration {
        if self.kind == GrayKind::FloodStage {
            DISK_CHECK_INTERVAL + FAULT_DURATION
        } else {
            FAULT_DURATION
        }
    }
}

impl Plan {
    /// A pair with the options and timeouts of
    /// `tandem protect --witness --without-standby continue`, and one gray failure.
    ///
    /// The seeds cycle through [`GrayFault::all`]. The first cycle has the smallest clusters that
    /// fit the fault.
    pub fn with_gray_fault(seed: u64) -> Self {
        let faults = GrayFault::all();
        let position = seed.saturating_sub(1) as usize;
        let fault = faults[position % faults.len()];
        let is_varied = position >= faults.len();
        let mut random = Random::scrambled(seed);
        let mut nodes = if is_varied && random.percent(65) {
            [3, 3]
        } else {
            [1, 1]
        };
        if fault.one_node {
            nodes[fault.region(Region::East) as usize] = 3;
        }
        let shards = match fault.kind {
            // Each of three nodes then lacks a shard.
            GrayKind::CutFromCluster => 3,
            _ if is_varied && random.percent(30) => 2,
            _ => 1,
        };
        Self {
            seed,
            nodes,
            shards,
            mode: Mode::Alone,
            forwards: true,
            is_pair: true,
            lease_millis: LEASE_MILLIS,
            pause_millis: 1_000,
            distance_millis: *random.pick(&[0, 10, 30]),
            travel_max_millis: None,
            faults: Vec::new(),
            heals_last: true,
            gray: Some(fault),
        }
    }
}
