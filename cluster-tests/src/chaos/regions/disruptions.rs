//! Draws a fault and its place: a node, a region or a link.

use super::{Act, Plan, Region};
use crate::random::Random;
use std::time::Duration;
use tandem_common::env::disk::DiskCondition;

const DISK_FAULTS: [DiskCondition; 3] = [
    DiskCondition::Stalled,
    DiskCondition::Full,
    DiskCondition::Slow(Duration::from_millis(100)),
];
/// The latency of a slow link, one way.
const SLOW_LINK: Duration = Duration::from_millis(150);

/// Returns the actions of one fault. Healing ends it.
pub(super) fn draw(plan: &Plan, random: &mut Random) -> Vec<Act> {
    let region = *random.pick(&[
        Region::East,
        Region::East,
        Region::East,
        Region::West,
        Region::West,
        Region::West,
        Region::Witness,
    ]);
    let nodes = plan.layout().nodes[region as usize];
    let others: Vec<Region> = Region::ALL
        .into_iter()
        .filter(|other| *other != region)
        .collect();

    match random.below(4) {
        0 => of_region(region, nodes, &others, random),
        1 => vec![of_link(region, *random.pick(&others), random)],
        _ => vec![of_node(region, random.below(nodes), random)],
    }
}

fn of_node(region: Region, node: usize, random: &mut Random) -> Act {
    match random.below(6) {
        0 => Act::KillNode(region, node),
        1 => Act::ShutDownNode(region, node),
        2 => Act::Isolate(region, node),
        3 => Act::CutNode {
            region,
            node,
            from: *random.pick(&Region::ALL),
        },
        _ => Act::SetDisk(region, node, *random.pick(&DISK_FAULTS)),
    }
}

fn of_region(region: Region, nodes: usize, others: &[Region], random: &mut Random) -> Vec<Act> {
    let on_each_link = |act: &dyn Fn(Region) -> Act| others.iter().copied().map(act).collect();
    match random.below(8) {
        0 => vec![Act::Kill(region)],
        1 => vec![Act::ShutDown(region)],
        2 => on_each_link(&|other| Act::Cut(region, other)),
        3 => on_each_link(&|to| Act::Mute { from: region, to }),
        4 => on_each_link(&|from| Act::Mute { from, to: region }),
        5 => on_each_link(&|to| Act::Firewall { from: region, to }),
        _ => {
            let condition = *random.pick(&DISK_FAULTS);
            (0..nodes)
                .map(|node| Act::SetDisk(region, node, condition))
                .collect()
        }
    }
}

fn of_link(from: Region, to: Region, random: &mut Random) -> Act {
    *random.pick(&[
        Act::Cut(from, to),
        Act::Mute { from, to },
        Act::Firewall { from, to },
        Act::Delay(from, to, SLOW_LINK),
    ])
}
