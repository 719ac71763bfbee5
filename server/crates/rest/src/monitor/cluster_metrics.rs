//! The Prometheus series of a cluster's health, its nodes and its snapshots.

use super::prometheus::{labels, write_series};
use tandem_action::Services;
use tandem_action::monitor::node_stats::{self, NodeStats};
use tandem_action::snapshots::SnapshotState;
use tandem_action::snapshots::listings::Summary;
use tandem_common::budget::MemoryUse;
use tandem_common::{Context, Result};
use tandem_shard::ShardStats;
use tandem_state::ClusterState;
use tandem_state::health::{self, CopyCounts, Health};

/// The figures of one node, and the sums over its shard copies.
struct NodeSample {
    name: String,
    node: NodeStats,
    shards: ShardStats,
    copies: usize,
}

/// The name after `tandem_node_`, the help text and the value of a series. It is a counter if its
/// name ends with `_total`.
type NodeSeries = (&'static str, &'static str, fn(&NodeSample) -> f64);

const OF_NODE: &[NodeSeries] = &[
    ("uptime_seconds", "The time since the node started.", |of| {
        seconds(of.node.uptime_millis)
    }),
    (
        "cpu_seconds_total",
        "The processor time of the process.",
        |of| seconds(of.node.machine.process_cpu_millis),
    ),
    (
        "memory_resident_bytes",
        "The resident memory of the process, with its mapped files.",
        |of| of.node.machine.resident as f64,
    ),
    (
        "memory_limit_bytes",
        "The memory that the process may use.",
        |of| of.node.memory_max as f64,
    ),
    ("open_files", "The open file descriptors.", |of| {
        of.node.machine.open_files as f64
    }),
    (
        "open_files_limit",
        "The limit on open file descriptors.",
        |of| of.node.machine.open_files_max as f64,
    ),
    ("memory_maps", "The memory maps of the process.", |of| {
        of.node.machine.memory_maps.count as f64
    }),
    (
        "memory_maps_limit",
        "The limit on memory maps, vm.max_map_count.",
        |of| of.node.machine.memory_maps.max as f64,
    ),
    (
        "disk_size_bytes",
        "The size of the disk of the data folder.",
        |of| of.node.disk.total as f64,
    ),
    (
        "disk_available_bytes",
        "The available space on that disk.",
        |of| of.node.disk.available as f64,
    ),
    (
        "disk_sync_seconds",
        "The median duration of the latest syncs on that disk.",
        |of| of.node.disk_sync_seconds,
    ),
    (
        "http_connections",
        "The open connections of clients.",
        |of| of.node.connections_open as f64,
    ),
    (
        "pending_tasks",
        "The changes of the cluster state that wait on the node.",
        |of| of.node.pending_changes as f64,
    ),
    ("shards", "The shard copies of the node.", |of| {
        of.copies as f64
    }),
    ("documents", "The documents in those copies.", |of| {
        of.shards.docs as f64
    }),
    ("store_bytes", "The size of those copies.", |of| {
        of.shards.store_bytes as f64
    }),
    ("segments", "The segments of those copies.", |of| {
        of.shards.segments as f64
    }),
    (
        "indexing_operations_total",
        "The documents that its copies have indexed.",
        |of| of.shards.indexing.count as f64,
    ),
    ("indexing_seconds_total", "The time that took.", |of| {
        seconds(of.shards.indexing.millis)
    }),
    (
        "search_requests_total",
        "The searches that the node has coordinated.",
        |of| of.node.requests.searches as f64,
    ),
    (
        "search_seconds_total",
        "The time from their start to their end.",
        |of| of.node.requests.search_time.as_secs_f64(),
    ),
    (
        "searches_running",
        "The searches that the node coordinates now.",
        |of| of.node.requests.searches_running as f64,
    ),
    (
        "query_phases_total",
        "The query phases that its copies have run.",
        |of| of.shards.query.count as f64,
    ),
    ("query_seconds_total", "The time that took.", |of| {
        seconds(of.shards.query.millis)
    }),
    ("refreshes_total", "The refreshes of its copies.", |of| {
        of.shards.refresh.count as f64
    }),
    (
        "merges_total",
        "The merges that its copies have started.",
        |of| of.shards.merge.count as f64,
    ),
];

type BreakerSeries = (&'static str, &'static str, fn(&MemoryUse) -> u64);

const OF_BREAKER: [BreakerSeries; 3] = [
    (
        "breaker_used_bytes",
        "The memory that a circuit breaker has admitted.",
        |breaker| breaker.used,
    ),
    (
        "breaker_limit_bytes",
        "The limit of a circuit breaker.",
        |breaker| breaker.limit,
    ),
    (
        "breaker_tripped_total",
        "The requests that a circuit breaker has refused.",
        |breaker| breaker.refused,
    ),
];

/// Renders the series. A node or a repository that does not answer has none but the one that says
/// so.
#[tandem_common::boxed]
pub(crate) async fn render(services: &Services, context: &Context) -> Result<String> {
    let state = services.cluster.state();
    let (responses, indices) = tokio::join!(
        node_stats::with_shards(services, context, ""),
        node_stats::all_indices(services, context)
    );
    let responses = responses?;
    let indices = indices?;
    let mut text = String::new();
    cluster(&mut text, &state);
    let has_manager = [(String::new(), u8::from(services.cluster.manager_known()))];
    write_series(
        &mut text,
        "tandem_cluster_has_manager",
        "gauge",
        "Whether the scraped node knows a cluster manager.",
        has_manager,
    );

    // Several nodes on one machine have the same name by default.
    let name_of = |name: &str, id: &str| match state
        .nodes
        .values()
        .filter(|node| node.name == name)
        .count()
    {
        0 | 1 => name.to_owned(),
        _ => format!("{name}/{id}"),
    };
    let mut up = Vec::new();
    let mut samples = Vec::new();
    for (node, stats) in responses {
        let name = name_of(&node.name, node.id.as_str());
        up.push((labels(&[("node", &name)]), u8::from(stats.is_ok())));
        let copies = indices
            .iter()
            .flat_map(|index| &index.copies)
            .filter(|copy| copy.node.as_ref() == Some(&node.id))
            .count();
        samples.extend(stats.ok().map(|stats| NodeSample {
            name,
            shards: stats.shard_sums(&node.id, &indices),
            node: stats,
            copies,
        }));
    }
    write_series(
        &mut text,
        "tandem_node_up",
        "gauge",
        "Whether a member has answered the scraped node.",
        up,
    );
    let faults = services.cluster.faulty_disks();
    let faults = faults.iter().map(|(id, disk)| {
        (
            labels(&[
                ("node", &name_of(&disk.node_name, id.as_str())),
                ("fault", disk.fault.as_str()),
            ]),
            1,
        )
    });
    write_series(
        &mut text,
        "tandem_node_disk_fault",
        "gauge",
        "1 for a disk that is slow, full, stalled or failing.",
        faults,
    );
    nodes(&mut text, &samples);
    snapshots(&mut text, &services.listings.latest(&state));
    Ok(text)
}

fn cluster(text: &mut String, state: &ClusterState) {
    let mut worst = Health::Green;
    let mut copies = CopyCounts::default();
    for index in state.indices.values() {
        let (health, counts) = health::of_index(state, index);
        worst = worst.min(health);
        copies.add(counts);
    }
    let statuses = [Health::Green, Health::Yellow, Health::Red]
        .map(|one| (labels(&[("status", one.as_str())]), u8::from(one == worst)));
    write_series(
        text,
        "tandem_cluster_health",
        "gauge",
        "1 for the status that the cluster has.",
        statuses,
    );
    let by_state = [
        ("active", copies.active),
        ("active_primary", copies.active_primary),
        ("initializing", copies.initializing),
        ("relocating", copies.relocating),
        ("unassigned", copies.unassigned),
    ];
    let by_state = by_state.map(|(name, count)| (labels(&[("state", name)]), count));
    write_series(
        text,
        "tandem_cluster_shards",
        "gauge",
        "Shard copies by state.",
        by_state,
    );
    for (name, help, count) in [
        (
            "tandem_cluster_nodes",
            "The members of the cluster.",
            state.nodes.len(),
        ),
        (
            "tandem_cluster_data_nodes",
            "The members that hold data.",
            state.nodes.values().filter(|node| node.is_data()).count(),
        ),
        (
            "tandem_cluster_indices",
            "The indices, open and closed.",
            state.indices.len(),
        ),
    ] {
        write_series(text, name, "gauge", help, [(String::new(), count)]);
    }
}

fn nodes(text: &mut String, samples: &[NodeSample]) {
    let kind = |name: &str| {
        if name.ends_with("_total") {
            "counter"
        } else {
            "gauge"
        }
    };
    for (name, help, value) in OF_NODE {
        let values = samples
            .iter()
            .map(|sample| (labels(&[("node", &sample.name)]), value(sample)));
        write_series(
            text,
            &format!("tandem_node_{name}"),
            kind(name),
            help,
            values,
        );
    }
    for (name, help, value) in OF_BREAKER {
        let values = samples.iter().flat_map(|NodeSample { name, node, .. }| {
            let breakers = [
                ("request", node.aggregations),
                ("in_flight_requests", node.in_flight),
                ("indexing_pressure", node.writes),
            ];
            breakers.map(|(breaker, used)| {
                (
                    labels(&[("node", name), ("breaker", breaker)]),
                    value(&used),
                )
            })
        });
        write_series(
            text,
            &format!("tandem_node_{name}"),
            kind(name),
            help,
            values,
        );
    }
    let writes = samples.iter().flat_map(|sample| {
        let count = |class: u16| {
            sample
                .node
                .requests
                .doc_status
                .get(&class)
                .copied()
                .unwrap_or(0)
        };
        [2, 4, 5].map(|class| {
            (
                labels(&[("node", &sample.name), ("status", &format!("{class}xx"))]),
                count(class),
            )
        })
    });
    write_series(
        text,
        "tandem_node_writes_total",
        "counter",
        "The writes of documents that the node has coordinated.",
        writes,
    );
}

fn snapshots(text: &mut String, repositories: &[(&str, Option<Vec<Summary>>)]) {
    const STATES: [SnapshotState; 4] = [
        SnapshotState::InProgress,
        SnapshotState::Success,
        SnapshotState::Partial,
        SnapshotState::Failed,
    ];
    let mut readable = Vec::new();
    let mut counts = Vec::new();
    let mut successes = Vec::new();
    let mut failures = Vec::new();
    for &(repository, ref listing) in repositories {
        let own = labels(&[("repository", repository)]);
        readable.push((own.clone(), u8::from(listing.is_some())));
        let Some(listing) = listing else { continue };
        counts.extend(STATES.map(|state| {
            let count = listing
                .iter()
                .filter(|snapshot| snapshot.state == state)
                .count();
            (
                labels(&[
                    ("repository", repository),
                    ("state", &state.as_str().to_lowercase()),
                ]),
                count,
            )
        }));
        let last_end = |states: &[SnapshotState]| {
            let ends = listing
                .iter()
                .filter(|snapshot| states.contains(&snapshot.state))
                .filter_map(|snapshot| snapshot.end_millis);
            ends.max().map_or(0.0, |millis| millis as f64 / 1_000.0)
        };
        successes.push((own.clone(), last_end(&[SnapshotState::Success])));
        failures.push((
            own,
            last_end(&[SnapshotState::Partial, SnapshotState::Failed]),
        ));
    }
    write_series(
        text,
        "tandem_snapshot_repository_readable",
        "gauge",
        "Whether the scraped node has listed a repository in time.",
        readable,
    );
    write_series(
        text,
        "tandem_snapshots",
        "gauge",
        "The snapshots of a repository by state.",
        counts,
    );
    write_series(
        text,
        "tandem_snapshot_last_success_timestamp_seconds",
        "gauge",
        "When the last complete one ended; 0 for never.",
        successes,
    );
    write_series(
        text,
        "tandem_snapshot_last_failure_timestamp_seconds",
        "gauge",
        "When the last other one ended; 0 for never.",
        failures,
    );
}

fn seconds(millis: u64) -> f64 {
    millis as f64 / 1_000.0
}
