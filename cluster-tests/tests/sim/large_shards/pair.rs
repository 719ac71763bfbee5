//! Runs a script against two simulated clusters of one node each, in a process of its own.

use crate::children::{self, OUTCOME_VARIABLE};
use crate::nodes::SimNode;
use crate::threads::Threads;
use crate::trace::Trace;
use crate::world::{self, Conditions};
use crate::{calendar, run};
use serde_json::json;
use std::path::Path;
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;
use tandem_cluster_tests::chaos::regions::Counts;
use tandem_cluster_tests::chaos::survey::{self, Nodes};
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::cluster::GREEN_LIMIT;

/// The alias under which each cluster knows the other.
pub(super) const PEER: &str = "peer";

const SEED: u64 = 1;
/// The time slice of a node. It is long, because the scripts wait for minutes.
const TICK: Duration = Duration::from_millis(25);
const LATENCY_MAX: Duration = Duration::from_millis(2);
/// The maximum simulated duration.
const LONGEST: Duration = Duration::from_secs(1_800);

/// One of the two clusters, as a script sees it.
pub(super) struct Side {
    name: &'static str,
    pub(super) client: Client,
    /// Conditions belong to the thread of the simulation, which sets them between two steps.
    scan_times: Sender<(&'static str, Duration)>,
}

impl Side {
    /// Sets how long it takes to read a whole shard. Reads that have begun keep their time.
    pub(super) fn set_scan_time(&self, time: Duration) {
        self.scan_times
            .send((self.name, time))
            .expect("the simulation outlives the script");
    }

    /// Returns the cluster as [`survey`] takes it.
    pub(super) fn nodes(&self) -> Box<Nodes> {
        Box::new([(self.name.to_owned(), self.client.clone())])
    }
}

/// Runs the calling test again in a child process, and there runs `script` with the leader and the
/// follower.
pub(super) fn simulate(script: fn(&Side, &Side)) {
    if let Ok(outcome) = std::env::var(OUTCOME_VARIABLE) {
        tandem_search::logging::start();
        let seed = children::given_seed();
        let trace = run::seeded(seed, move |folder| run_here(seed, folder, script));
        std::fs::write(
            outcome,
            children::text_with_counts(&Counts::default(), &[], &trace),
        )
        .unwrap();
    } else {
        let thread = std::thread::current();
        let child = children::run_test(
            thread.name().expect("a test's thread has its name"),
            SEED,
            &[],
        );
        assert!(child.wrong.is_empty(), "{}", child.told());
    }
}

/// Returns the trace of the script, or passes on its panic.
fn run_here(seed: u64, folder: &Path, script: fn(&Side, &Side)) -> String {
    let mut sim = turmoil::Builder::new()
        .rng_seed(seed)
        .tick_duration(TICK)
        .simulation_duration(LONGEST)
        .max_message_latency(LATENCY_MAX)
        .tcp_capacity(4_096)
        .build();
    let nodes = ["east", "west"].map(|name| {
        (
            name,
            SimNode::start_in(&mut sim, folder, Some(name), name, &[name.to_owned()], &[]),
        )
    });
    let trace = Trace::default();
    let threads = Threads::new(trace.clone());
    let (scan_times, wanted) = channel();
    let way = threads.way("script".to_owned());
    let [leader, follower] = nodes.each_ref().map(|&(name, ref node)| Side {
        name,
        client: Client::new(&node.url())
            .expect("a URL of our own")
            .through(way.clone()),
        scan_times: scan_times.clone(),
    });
    // The script has ended when its last handle is dropped.
    drop(way);
    let [leader_seed, follower_seed] = nodes.each_ref().map(|(_, node)| node.seed());
    let served = threads.clone();
    sim.client("clients", async move {
        served.serve_fresh();
        std::future::pending().await
    });
    let director = std::thread::spawn(move || {
        assert!(
            [&leader, &follower]
                .iter()
                .all(|side| survey::green(&side.nodes(), GREEN_LIMIT)),
            "the clusters did not form"
        );
        for (side, peer_seed) in [(&leader, follower_seed), (&follower, leader_seed)] {
            let settings =
                json!({"persistent": {(format!("cluster.remote.{PEER}.seeds")): [peer_seed]}});
            side.client
                .must(200, "PUT", "/_cluster/settings", Some(&settings));
        }
        script(&leader, &follower);
    });
    while threads.running() > 0 {
        calendar::set(sim.elapsed());
        sim.step().expect("the simulation goes on");
        for (cluster, scan_time) in wanted.try_iter() {
            world::set_conditions(
                cluster,
                Conditions {
                    scan_time,
                    ..Conditions::default()
                },
            );
        }
    }
    // The nodes stop before their disks are removed.
    drop(sim);
    director
        .join()
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    trace.text()
}
