//! Every answer to a crowd of clients is right, while shards go idle, clients give up, and nodes
//! pause or die.

use crate::NODE;
use std::time::Duration;
use tandem_cluster_tests::chaos::nemesis::Fault;
use tandem_cluster_tests::chaos::{self, Options, Until};
use tandem_cluster_tests::workloads::Load;

/// On a loaded machine, default fault detection may take a short pause for the loss of a node.
const PATIENT_FAULT_DETECTION: [&str; 2] = [
    "cluster.fault_detection.follower_check.timeout=10s",
    "cluster.fault_detection.leader_check.timeout=10s",
];

fn options(name: &str, fault: Fault, rounds: usize) -> Options {
    let mut options = Options::new(name, 1, Until::Rounds(rounds));
    options.faults = vec![fault];
    options.load = Load {
        set: 0,
        registers: 0,
        sessions: 0,
        metadata: 0,
        crowd: 24,
        crowd_pause: Duration::from_millis(10),
        ..options.load
    };
    options
}

fn assert_all_answers_are_right(options: &Options) {
    let report = chaos::run(NODE, options);
    assert!(
        report.violations.is_empty() && report.not_green.is_empty(),
        "{report}"
    );
    assert!(
        report.crowd_answers >= 100,
        "the run proves nothing: {report}"
    );
}

#[test]
fn ci_no_request_fails_while_a_node_pauses_and_other_clients_give_up() {
    let mut options = options("hiccups", Fault::Hiccup, 2);
    options.load.crowd = 48;
    options.settings = &PATIENT_FAULT_DETECTION;
    options.fault = (Duration::from_secs(3), Duration::from_secs(4));
    assert_all_answers_are_right(&options);
}

#[test]
fn ci_updates_and_searches_are_answered_rightly_while_nodes_are_killed() {
    let mut options = options("kills", Fault::KillRandom, 4);
    options.calm = Duration::from_secs(1);
    options.fault = (Duration::from_millis(500), Duration::from_secs(1));
    assert_all_answers_are_right(&options);
}
