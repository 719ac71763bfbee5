//! The faults of nodes and of the network.

use crate::nodes::SimNode;
use std::time::Duration;
use tandem_cluster_tests::random::Random;
use turmoil::Sim;

/// The maximum latency of a slow network.
const SLOW: Duration = Duration::from_millis(400);
/// The maximum latency otherwise.
pub(crate) const LATENCY_MAX: Duration = Duration::from_millis(5);
/// The probability that a message breaks a lossy link for a while.
const LOSS: f64 = 0.01;

/// One kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fault {
    /// One node is partitioned from the others.
    Isolate,
    /// Like `Isolate`, but the messages are delivered after the partition.
    Stall,
    /// The link between two nodes is cut in one direction.
    OneWay,
    /// The link between two nodes is cut, and both reach the others.
    Bridge,
    /// The only links form a one-way ring.
    Ring,
    /// All messages are delayed.
    Slow,
    /// Links between nodes break and come back.
    Lossy,
    /// A node loses power.
    Cut,
    /// Two nodes lose power at once.
    CutTwo,
    /// All nodes lose power at once.
    CutAll,
    /// One node loses power, then another; the first comes back first.
    CutInTurn,
    /// A node loses power repeatedly, each time shortly after it starts.
    CutLoop,
    /// A node loses its disk, and another takes its address at once.
    Replace,
}

impl Fault {
    /// All faults.
    pub(crate) const ALL: [Fault; 13] = [
        Fault::Isolate,
        Fault::Stall,
        Fault::OneWay,
        Fault::Bridge,
        Fault::Ring,
        Fault::Slow,
        Fault::Lossy,
        Fault::Cut,
        Fault::CutTwo,
        Fault::CutAll,
        Fault::CutInTurn,
        Fault::CutLoop,
        Fault::Replace,
    ];
}

/// One step of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Act {
    Cut(usize),
    Wipe(usize),
    Start(usize),
    Part(usize, usize),
    Hold(usize, usize),
    Deafen { from: usize, to: usize },
    Slow(usize, usize),
    Lossy(usize, usize),
}

/// Returns the steps of a fault, each with its offset in milliseconds.
pub(crate) fn plan(
    fault: Fault,
    count: usize,
    millis: usize,
    random: &mut Random,
) -> Vec<(usize, Act)> {
    let any = random.below(count);
    let other = (any + 1 + random.below(count - 1)) % count;
    let others = move || (0..count).filter(move |one| *one != any);
    let pairs = move || (0..count).flat_map(move |one| (one + 1..count).map(move |two| (one, two)));
    let at_once = |acts: Vec<Act>| acts.into_iter().map(|act| (0, act)).collect();
    match fault {
        // Wipe at once, while the other copies are still in sync.
        Fault::Replace => vec![(0, Act::Wipe(any)), (random.below(300), Act::Start(any))],
        Fault::Isolate => at_once(others().map(|one| Act::Part(any, one)).collect()),
        Fault::Stall => at_once(others().map(|one| Act::Hold(any, one)).collect()),
        Fault::OneWay => at_once(vec![Act::Deafen {
            from: other,
            to: any,
        }]),
        Fault::Bridge => at_once(vec![Act::Part(any, other)]),
        Fault::Ring => at_once(
            (0..count)
                .map(|one| Act::Deafen {
                    from: (one + 1) % count,
                    to: one,
                })
                .collect(),
        ),
        Fault::Slow => at_once(pairs().map(|(one, two)| Act::Slow(one, two)).collect()),
        Fault::Lossy => at_once(pairs().map(|(one, two)| Act::Lossy(one, two)).collect()),
        Fault::Cut => at_once(vec![Act::Cut(any)]),
        Fault::CutTwo => at_once(vec![Act::Cut(any), Act::Cut(other)]),
        Fault::CutAll => at_once((0..count).map(Act::Cut).collect()),
        Fault::CutInTurn => vec![
            (0, Act::Cut(any)),
            (millis / 3, Act::Cut(other)),
            (millis / 2, Act::Start(any)),
        ],
        Fault::CutLoop => (0..4)
            .flat_map(|turn| {
                [
                    (turn * millis / 4, Act::Cut(any)),
                    (turn * millis / 4 + 50, Act::Start(any)),
                ]
            })
            .collect(),
    }
}

/// Performs one step of a fault.
pub(crate) fn carry_out(sim: &mut Sim<'_>, nodes: &mut [SimNode], act: Act, random: &mut Random) {
    let name = |node: usize| nodes[node].name().to_owned();
    match act {
        Act::Cut(node) => nodes[node].cut_power(sim, random),
        Act::Wipe(node) => nodes[node].replace(sim),
        Act::Start(node) => nodes[node].start_again(sim),
        Act::Part(one, two) => sim.partition(name(one), name(two)),
        Act::Hold(one, two) => sim.hold(name(one), name(two)),
        Act::Deafen { from, to } => sim.partition_oneway(name(from), name(to)),
        Act::Slow(one, two) => sim.set_link_max_message_latency(name(one), name(two), SLOW),
        Act::Lossy(one, two) => sim.set_link_fail_rate(name(one), name(two), LOSS),
    }
}

/// Heals all faults.
pub(crate) fn heal(sim: &mut Sim<'_>, nodes: &mut [SimNode]) {
    for one in 0..nodes.len() {
        for two in one + 1..nodes.len() {
            let one = nodes[one].name().to_owned();
            let two = nodes[two].name().to_owned();
            sim.set_link_fail_rate(one.as_str(), two.as_str(), 0.0);
            sim.set_link_max_message_latency(one.as_str(), two.as_str(), LATENCY_MAX);
            // Also repairs a link, and delivers the messages that it held.
            sim.release(one.as_str(), two.as_str());
        }
    }
    for node in nodes {
        node.start_again(sim);
    }
}
