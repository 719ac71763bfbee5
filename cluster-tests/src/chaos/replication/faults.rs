//! Injects and heals faults in two clusters.

use super::pair::{Pair, Side};
use crate::network::Cut;
use crate::random::Random;
use std::time::{Duration, Instant};

/// The number of times that a flapping link is cut.
const FLAPS: u32 = 4;

/// One kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// The clusters are partitioned.
    LinkCut,
    /// The link between them flaps.
    LinkFlapping,
    /// The link between them is cut in one direction.
    LinkOneWay,
    /// A third of the packets between them are lost.
    LinkSlow,
    /// `kill -9` of the node with a primary of the follower.
    KillFollowerPrimary,
    /// `kill -9` of the node with a primary of the leader.
    KillLeaderPrimary,
    /// `kill -9` of the cluster managers of both.
    KillManagers,
    /// `kill -9` of every node of the leader.
    KillLeader,
}

impl Fault {
    /// All faults.
    pub const ALL: [Fault; 8] = [
        Fault::LinkCut,
        Fault::LinkFlapping,
        Fault::LinkOneWay,
        Fault::LinkSlow,
        Fault::KillFollowerPrimary,
        Fault::KillLeaderPrimary,
        Fault::KillManagers,
        Fault::KillLeader,
    ];

    /// Whether the follower reaches its leader all the time.
    pub const fn keeps_leader_reachable(self) -> bool {
        matches!(self, Fault::KillFollowerPrimary)
    }
}

/// Injects a fault, runs an action halfway through it, and heals it. Returns a description.
///
/// # Panics
/// When a node cannot be started, or a firewall rule cannot be added.
pub fn inject(
    pair: &mut Pair,
    fault: Fault,
    index: &str,
    limit: Duration,
    random: &mut Random,
    during: &mut dyn FnMut(&Pair),
) -> String {
    let began = Instant::now();
    let shard = u32::from(random.percent(50));
    let cut = *random.pick(&[Cut::Silent, Cut::Refused]);
    let deaf = *random.pick(&[Side::Leader, Side::Follower]);
    let wait = |limit: Duration| std::thread::sleep(limit.saturating_sub(began.elapsed()));
    let victims: Vec<(Side, usize)> = match fault {
        Fault::LinkCut | Fault::LinkOneWay | Fault::LinkSlow => {
            let cut = if fault == Fault::LinkSlow {
                Cut::Slow
            } else {
                cut
            };
            let deaf = (fault == Fault::LinkOneWay).then_some(deaf);
            pair.cut(cut, deaf);
            during(pair);
            wait(limit);
            pair.heal();
            return format!(
                "{cut:?}{} for {:.1?}",
                deaf.map_or(String::new(), |deaf| format!(", the {deaf:?} deaf")),
                began.elapsed()
            );
        }
        Fault::LinkFlapping => {
            for flap in 0..FLAPS {
                pair.cut(cut, None);
                if flap == 1 {
                    during(pair);
                }
                std::thread::sleep(limit / FLAPS / 2);
                pair.heal();
                std::thread::sleep(limit / FLAPS / 2);
            }
            return format!("{FLAPS} times {cut:?} in {:.1?}", began.elapsed());
        }
        Fault::KillFollowerPrimary => {
            vec![(Side::Follower, pair.primary(Side::Follower, index, shard))]
        }
        Fault::KillLeaderPrimary => vec![(Side::Leader, pair.primary(Side::Leader, index, shard))],
        Fault::KillManagers => [Side::Leader, Side::Follower]
            .map(|side| (side, pair.cluster(side).manager()))
            .to_vec(),
        Fault::KillLeader => (0..super::pair::NODES)
            .map(|node| (Side::Leader, node))
            .collect(),
    };
    for (side, node) in &victims {
        pair.cluster_mut(*side).nodes[*node].kill();
    }
    during(pair);
    wait(limit);
    for (side, node) in &victims {
        pair.cluster_mut(*side).nodes[*node].spawn();
    }
    format!("{victims:?} for {:.1?}", began.elapsed())
}
