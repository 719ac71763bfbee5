//! Runs every scenario against two single-node clusters, and the replication scenarios also against
//! clusters of three nodes.

use crate::{NODE, portable_program};
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::emulation::emulated_program;
use tandem_cluster_tests::process::{TestNode, crate_path};
use tandem_cluster_tests::scenarios::{Outcome, Runner, ScenarioFile, Server, load_all};

/// The files are dealt out to this many pairs of nodes, which run side by side.
const PAIRS: usize = 3;

#[test]
fn the_scenarios_of_documents_and_replication_pass() {
    run_on_pairs("bulk ccr document index update", PAIRS, 50);
}

#[test]
fn ci_every_scenario_passes() {
    // Emulated nodes are slow, so one pair runs alone, and `SCENARIOS` may name the folders and
    // files that it takes.
    let (pairs, chosen) = if emulated_program().is_some() {
        (1, std::env::var("SCENARIOS").ok())
    } else {
        (PAIRS, None)
    };
    let requests_min = if chosen.is_some() { 1 } else { 150 };
    run_on_pairs(&chosen.unwrap_or_default(), pairs, requests_min);
}

/// Runs the scenarios of `paths`, which spaces separate. The empty path stands for all.
fn run_on_pairs(paths: &str, pairs: usize, requests_min: usize) {
    let files: Vec<_> = paths.split(' ').flat_map(files_of).collect();
    let run_part = |part| {
        let leader = TestNode::start(portable_program(), "scenario-leader");
        let follower = TestNode::start(portable_program(), "scenario-follower");
        let runner = Runner {
            leader: leader.client(),
            server: Server::Tandem,
            follower: Some((follower.client(), leader.seed())),
        };
        run(&runner, files.iter().skip(part).step_by(pairs))
    };
    std::thread::scope(|scope| {
        for part in 0..pairs {
            scope.spawn(move || {
                assert!(
                    run_part(part) >= requests_min,
                    "the scenarios send few requests"
                )
            });
        }
    });
}

#[test]
fn nightly_replication_is_the_same_between_clusters_of_three() {
    let leader = TestCluster::start(NODE, "three-leader", 3);
    let follower = TestCluster::start(NODE, "three-follower", 3);
    // The nodes that get the requests are not always the cluster managers.
    let asked = &leader.nodes[1];
    let other = &follower.nodes[2];
    let runner = Runner {
        leader: asked.client(),
        server: Server::Tandem,
        follower: Some((other.client(), asked.seed())),
    };
    assert!(
        run(&runner, files_of("ccr").iter()) >= 100,
        "the scenarios send few requests"
    );
}

fn files_of(folder: &str) -> Vec<ScenarioFile> {
    let root = crate_path("scenarios");
    load_all(&root, &root.join(folder)).unwrap()
}

/// Returns the number of requests.
fn run<'a>(runner: &Runner, files: impl Iterator<Item = &'a ScenarioFile>) -> usize {
    let mut failures = Vec::new();
    let tally = runner.run_all(files, |title, outcome| {
        if let Outcome::Failed(why) = outcome {
            failures.push(format!("{title}\n    {why}"));
        }
    });
    assert!(
        failures.is_empty(),
        "{} of {} scenarios failed:\n{}",
        failures.len(),
        tally.passed + tally.failed,
        failures.join("\n")
    );
    assert_eq!(tally.skipped, 0, "every scenario is for this server");
    tally.requests
}
