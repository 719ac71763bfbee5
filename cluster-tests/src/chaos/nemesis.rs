//! Injects and heals faults.

use crate::cluster::TestCluster;
use crate::disk::SmallDisk;
use crate::network::{Cut, Network};
use crate::process::eventually;
use crate::random::Random;
use std::time::{Duration, Instant};

/// The timeout for finding the nodes that a fault targets.
const LOOK_LIMIT: Duration = Duration::from_secs(20);
/// The number of kills in a crash loop, and the node's maximum uptime between them in milliseconds.
const LOOP_KILLS: usize = 4;
const LOOP_LIFE: usize = 700;
/// After this long a primary has failed a lost replica, and no replacement is allocated yet.
const GIVEN_UP: Duration = Duration::from_millis(1_500);
/// The longest pause of a process, in milliseconds.
const STOPPED_MAX: usize = 6_000;
/// A pause that fault detection tolerates.
const HICCUP: Duration = Duration::from_secs(1);
/// The interval at which a full disk is topped up.
const FILL_PAUSE: Duration = Duration::from_millis(50);
/// How long writes may still be refused once a disk has space again. Nodes check their disks
/// periodically.
const BLOCK_LIMIT: Duration = Duration::from_secs(30);
/// The maximum packet delay, in milliseconds.
const LATE_MAX: usize = 150;

/// One kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// `kill -9` of the node with the primary of the registers.
    KillPrimary,
    /// `kill -9` of a node with a replica of it.
    KillReplica,
    /// `kill -9` of the cluster manager.
    KillManager,
    /// `kill -9` of any node.
    KillRandom,
    /// `kill -9` of two nodes at once, which loses the quorum of three.
    KillTwo,
    /// `kill -9` of all nodes at once.
    KillAll,
    /// The replica's node is killed, then the primary's. The stale replica restarts first.
    KillInTurn,
    /// A node is killed repeatedly, each time shortly after it starts.
    CrashLoop,
    /// A node is shut down gracefully and restarted.
    Restart,
    /// A node is killed and restarts with an empty disk, while the other copies are in sync.
    Wipe,
    /// The disk of a node is full.
    FillDisk,
    /// The primary's node is paused with SIGSTOP, then resumed.
    PausePrimary,
    /// The cluster manager is paused with SIGSTOP, then resumed.
    PauseManager,
    /// The primary's node is partitioned from the others.
    IsolatePrimary,
    /// The cluster manager is partitioned from the others.
    IsolateManager,
    /// The link between two nodes is cut in one direction.
    OneWay,
    /// The link between two nodes is cut, and both reach the others.
    Bridge,
    /// A node's transport port is cut off, but not its REST port.
    PortOnly,
    /// A third of the packets to and from a node are lost.
    Lossy,
    /// Packets to a node are delayed.
    Late,
    /// Packets to and from a node are duplicated.
    Twice,
    /// A node is paused several times, too briefly to be removed from the cluster.
    Hiccup,
}

impl Fault {
    /// All faults.
    pub const ALL: [Fault; 22] = [
        Fault::KillPrimary,
        Fault::KillReplica,
        Fault::KillManager,
        Fault::KillRandom,
        Fault::KillTwo,
        Fault::KillAll,
        Fault::KillInTurn,
        Fault::CrashLoop,
        Fault::Restart,
        Fault::Wipe,
        Fault::FillDisk,
        Fault::PausePrimary,
        Fault::PauseManager,
        Fault::IsolatePrimary,
        Fault::IsolateManager,
        Fault::OneWay,
        Fault::Bridge,
        Fault::PortOnly,
        Fault::Lossy,
        Fault::Late,
        Fault::Twice,
        Fault::Hiccup,
    ];

    /// Whether it is no reason for any request to fail.
    pub fn is_harmless(&self) -> bool {
        matches!(self, Fault::Hiccup)
    }

    /// Whether it needs a network that can be cut.
    pub fn needs_network(&self) -> bool {
        matches!(
            self,
            Fault::IsolatePrimary
                | Fault::IsolateManager
                | Fault::OneWay
                | Fault::Bridge
                | Fault::PortOnly
                | Fault::Lossy
                | Fault::Late
                | Fault::Twice
        )
    }

    /// Whether it needs a node with a disk that can be filled.
    pub fn needs_disk(&self) -> bool {
        matches!(self, Fault::FillDisk)
    }

    /// Whether a deposed primary may keep running. It answers reads until its node lease expires.
    pub fn leaves_a_primary_behind(&self) -> bool {
        self.needs_network() || matches!(self, Fault::PausePrimary | Fault::PauseManager)
    }
}

/// Injects a fault, waits, and heals it. Returns a description.
///
/// # Panics
/// When a node cannot be started, or a firewall rule cannot be added.
pub fn inject(
    cluster: &mut TestCluster,
    fault: Fault,
    index: &str,
    limit: Duration,
    random: &mut Random,
) -> String {
    let count = cluster.nodes.len();
    let any = random.below(count);
    let other = (any + 1 + random.below(count - 1)) % count;
    let primary = || {
        place(
            cluster,
            &format!("/_cat/shards/{index}?format=json"),
            "prirep",
            "p",
            "node",
        )
        .unwrap_or(any)
    };
    let replica = || {
        place(
            cluster,
            &format!("/_cat/shards/{index}?format=json"),
            "prirep",
            "r",
            "node",
        )
        .unwrap_or(any)
    };
    let manager = || {
        place(
            cluster,
            "/_cat/nodes?format=json&h=name,cluster_manager",
            "cluster_manager",
            "*",
            "name",
        )
        .unwrap_or(any)
    };
    let cut = *random.pick(&[Cut::Silent, Cut::Refused]);
    let around = |victim: usize| -> Vec<(usize, usize)> {
        (0..count)
            .filter(|node| *node != victim)
            .flat_map(|node| [(node, victim), (victim, node)])
            .collect()
    };
    match fault {
        Fault::KillPrimary => kill(cluster, &[primary()], limit),
        Fault::KillReplica => kill(cluster, &[replica()], limit),
        Fault::KillManager => kill(cluster, &[manager()], limit),
        Fault::KillRandom => kill(cluster, &[any], limit),
        Fault::KillTwo => kill(cluster, &[any, other], limit),
        Fault::KillAll => kill(cluster, &(0..count).collect::<Vec<_>>(), limit / 4),
        Fault::KillInTurn => {
            let first = replica();
            let second = primary();
            if first == second {
                return kill(cluster, &[first], limit);
            }
            cluster.nodes[first].kill();
            std::thread::sleep(GIVEN_UP);
            cluster.nodes[second].kill();
            std::thread::sleep(Duration::from_millis(200));
            cluster.nodes[first].spawn();
            std::thread::sleep(limit);
            cluster.nodes[second].spawn();
            format!("{first}, then {second}; {first} back {limit:?} earlier")
        }
        Fault::CrashLoop => {
            for _ in 0..LOOP_KILLS {
                cluster.nodes[any].kill();
                cluster.nodes[any].spawn();
                std::thread::sleep(Duration::from_millis(random.below(LOOP_LIFE) as u64));
            }
            format!("node {any} killed {LOOP_KILLS} times")
        }
        Fault::Wipe => {
            // Each shard needs a second in-sync copy, or wiping the disk loses data.
            cluster.wait_for_green();
            let victim = if random.percent(50) { primary() } else { any };
            cluster.nodes[victim].kill();
            cluster.nodes[victim].wipe();
            std::thread::sleep(limit);
            cluster.nodes[victim].spawn();
            format!("the disk of node {victim}")
        }
        Fault::Restart => {
            let (code, took) = cluster.nodes[any].terminate();
            std::thread::sleep(limit);
            cluster.nodes[any].spawn();
            format!("node {any} ended with {code:?} in {took:?}")
        }
        Fault::FillDisk => {
            let began = Instant::now();
            assert!(
                cluster.disks().count() > 0,
                "a run that fills disks has nodes with small ones"
            );
            // Also fill the space that the node frees meanwhile.
            while began.elapsed() < limit {
                cluster.disks().for_each(SmallDisk::fill);
                std::thread::sleep(FILL_PAUSE);
            }
            cluster.disks().for_each(SmallDisk::free);
            eventually(BLOCK_LIMIT, "indices may be written again", || {
                let state = cluster
                    .any()
                    .client()
                    .json("GET", "/_cluster/state/blocks", None);
                state.is_ok_and(|(status, state)| {
                    status == 200 && state["blocks"]["indices"].is_null()
                })
            });
            format!(
                "{} of the disks for {limit:?}, writes let in after {:?}",
                cluster.disks().count(),
                began.elapsed()
            )
        }
        Fault::PausePrimary | Fault::PauseManager => {
            let victim = if fault == Fault::PausePrimary {
                primary()
            } else {
                manager()
            };
            let limit = Duration::from_millis(1_000 + random.below(STOPPED_MAX - 1_000) as u64)
                .min(limit * 2);
            cluster.nodes[victim].pause();
            std::thread::sleep(limit);
            cluster.nodes[victim].resume();
            format!("node {victim} stopped for {limit:?}")
        }
        Fault::Hiccup => {
            let began = Instant::now();
            while began.elapsed() < limit {
                cluster.nodes[any].pause();
                std::thread::sleep(HICCUP);
                cluster.nodes[any].resume();
                std::thread::sleep(HICCUP);
            }
            format!("node {any} for {limit:?}")
        }
        Fault::IsolatePrimary | Fault::IsolateManager => {
            let victim = if fault == Fault::IsolatePrimary {
                primary()
            } else {
                manager()
            };
            cut_off(cluster, &around(victim), cut, false, limit)
        }
        Fault::OneWay => cut_off(cluster, &[(any, other)], cut, random.percent(50), limit),
        Fault::Bridge => cut_off(cluster, &[(any, other), (other, any)], cut, false, limit),
        Fault::PortOnly => cut_off(cluster, &around(any), cut, true, limit),
        Fault::Lossy => cut_off(cluster, &around(any), Cut::Slow, false, limit),
        Fault::Late => {
            let by = Duration::from_millis(10 + random.below(LATE_MAX) as u64);
            network_of(cluster)
                .delayed(any, by, || std::thread::sleep(limit))
                .expect("packets can be held back");
            format!("node {any} by {by:?} for {limit:?}")
        }
        Fault::Twice => {
            let ((), copied) = network_of(cluster)
                .doubled(any, || std::thread::sleep(limit))
                .expect("packets can be copied");
            assert!(copied > 0, "nothing arrived twice");
            format!("{copied} packets from and to node {any} in {limit:?}")
        }
    }
}

fn network_of(cluster: &TestCluster) -> &Network {
    cluster
        .network
        .as_ref()
        .expect("a run with network faults has a network of its own")
}

fn kill(cluster: &mut TestCluster, victims: &[usize], limit: Duration) -> String {
    for victim in victims {
        cluster.nodes[*victim].kill();
    }
    std::thread::sleep(limit);
    for victim in victims {
        cluster.nodes[*victim].spawn();
    }
    format!("{victims:?} for {limit:?}")
}

fn cut_off(
    cluster: &TestCluster,
    pairs: &[(usize, usize)],
    cut: Cut,
    ports_only: bool,
    limit: Duration,
) -> String {
    let network = network_of(cluster);
    for (from, to) in pairs {
        // Either node may have opened the connection, so cut by both source and destination port.
        let ports = match ports_only {
            true => [*from, *to]
                .map(|node| Some(cluster.nodes[node].transport_port()))
                .to_vec(),
            false => vec![None],
        };
        for port in ports {
            network
                .cut(*from, *to, cut, port)
                .expect("a rule can be made");
        }
    }
    let began = Instant::now();
    std::thread::sleep(limit);
    network.heal().expect("rules can be removed");
    format!(
        "{pairs:?} {cut:?}{} for {:?}",
        if ports_only {
            " at the ports for nodes"
        } else {
            ""
        },
        began.elapsed()
    )
}

/// Returns the position of the node that a `_cat` row names.
fn place(
    cluster: &TestCluster,
    target: &str,
    column: &str,
    value: &str,
    name: &str,
) -> Option<usize> {
    let mut found = None;
    let end = Instant::now() + LOOK_LIMIT;
    eventually(LOOK_LIMIT * 2, "a list of the cluster", || {
        let rows = cluster.any().client().json("GET", target, None);
        let row = rows.ok().and_then(|(_, rows)| {
            rows.as_array()?
                .iter()
                .find(|row| row[column] == value)
                .cloned()
        });
        found = row.and_then(|row| {
            cluster
                .nodes
                .iter()
                .position(|node| row[name] == node.name())
        });
        found.is_some() || Instant::now() > end
    });
    found
}
