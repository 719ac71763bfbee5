//! Each command that `dr status` or the doctor prints on a pair cures its finding.
//! `cli::standby_advice` has those for a standby's settings.

use super::operator::Operator;
use super::{Clusters, GROUP, LIMIT, set, wait_until_leading, write};
use crate::cli::at;
use serde_json::{Value, json};
use std::path::PathBuf;
use tandem_cluster_tests::process::{TestNode, copy_folder, eventually};

const STATUS_EAST: &str = "dr status --context east";
const STATUS_WEST: &str = "dr status --context west";
const DOCTOR_EAST: &str = "doctor --context east";
const DOCTOR_WEST: &str = "doctor --context west";
const STRICT: &str = "--witness witness --without-standby stop";
const ALLOCATION: &str = "cluster.routing.allocation.enable";

fn index_folder(node: &TestNode, index: &str) -> PathBuf {
    let settings = node.must(200, "GET", &format!("/{index}/_settings"), None);
    node.data().join("indices").join(
        settings[index]["settings"]["index"]["uuid"]
            .as_str()
            .unwrap(),
    )
}

pub(super) fn wait_for_document(node: &TestNode, target: &str) {
    eventually(LIMIT, target, || {
        node.client()
            .json("GET", target, None)
            .is_ok_and(|(status, _)| status == 200)
    });
}

#[test]
fn ci_the_remedies_for_a_running_pair_work_from_either_cluster() {
    let folder = tempfile::tempdir().unwrap();
    let clusters = Clusters::start(|node| {
        node.secure();
        node.configure([format!("path.repo={}", folder.path().display())]);
    });
    let Clusters { east, west, .. } = &clusters;
    let operator = Operator::protecting(&clusters, &format!("{STRICT} --archive ./vault"));

    at(east, "dr maintenance on --for 1h").ends_with(0);
    operator.cure(STATUS_WEST, "suspended for maintenance");
    for node in [east, west] {
        set(node, &json!({"cluster.blocks.read_only": true}));
        operator.cure(STATUS_WEST, "because cluster.blocks.read_only is set");
    }
    operator
        .shell("tandem protect east wset")
        .ends_with(1)
        .says(&["one of the contexts east, west, witness"]);
    operator
        .shell(
            "tandem context use east && tandem context set west && tandem dr status --context west",
        )
        .says(&["west (this cluster)"]);
    at(west, "replication pause --group standby").ends_with(0);
    operator
        .shell(&format!("tandem {DOCTOR_EAST}"))
        .ends_with(3)
        .says(&["resume --all --context west`"]);
    operator.cure(STATUS_EAST, "the replication is paused");
    operator.wait_until_protected();

    for node in [east, west] {
        set(
            node,
            &json!({"plugins.replication.replicate.delete_index": null}),
        );
    }
    write(east, 201, "/old/_doc/1");
    east.must(200, "DELETE", "/old", None);
    operator.cure(DOCTOR_WEST, "west keeps every index");
    operator.cure(STATUS_WEST, "east keeps every index");
    operator.cure_at_a_cost(
        STATUS_EAST,
        "retired indices take up",
        "Delete 1 retired index",
    );

    at(east, "archive stop --yes").ends_with(0);
    operator.cure(STATUS_WEST, "the archive is stopped");
    write(east, 201, "/orders/_doc/2");
    at(east, "archive flush").ends_with(0);
    operator
        .shell(&format!(
            "find {} -type f -path '*/packs/*' -delete",
            folder.path().display()
        ))
        .ends_with(0);
    at(east, "archive check").ends_with(3);
    operator.cure(STATUS_WEST, "the last check of the archive has failed");

    // The doctor prints no command for this, because the standby would lose its replicas too.
    east.must(
        200,
        "PUT",
        "/orders/_settings",
        Some(&json!({"index.number_of_replicas": 0})),
    );
    east.must(200, "PUT", "/orders/_block/write", None);
    operator.cure(DOCTOR_EAST, "index.blocks.write");
    east.must(
        200,
        "PUT",
        "/orders/_settings",
        Some(&json!({"index.blocks.read_only_allow_delete": true})),
    );
    operator.cure(DOCTOR_EAST, "index.blocks.read_only_allow_delete");
    set(east, &json!({"cluster.max_shards_per_node": 1}));
    operator.cure(DOCTOR_EAST, "shard copies are open");
    operator.wait_until_protected();

    set(
        east,
        &json!({"cluster.routing.allocation.disk.watermark.low": "0.0001%"}),
    );
    operator.paste(DOCTOR_EAST, "the disk of east");
}

#[test]
fn nightly_the_remedies_for_a_lost_standby_let_writes_continue_and_release_its_history() {
    let mut clusters = Clusters::start(|_| ());
    let operator = Operator::protecting(&clusters, STRICT);
    let Clusters { east, west, .. } = &mut clusters;
    let strict = json!({"index.plugins.replication.leader.alone_after": "-1", "index.soft_deletes.retention_lease.period": "60s"});
    east.must(200, "PUT", "/it's", Some(&json!({"settings": strict})));
    write(east, 201, "/it's/_doc/1");
    west.kill();
    let commands = operator.commands(STATUS_EAST, "[it's], [orders]");
    operator
        .shell(&commands[0])
        .ends_with(4)
        .says(&["are lost if east is lost"]);
    operator
        .shell(&format!("{} --yes", commands[0]))
        .ends_with(0);
    write(east, 201, "/orders/_doc/2");
    operator.cure_at_a_cost(
        STATUS_EAST,
        "writes are refused",
        "are lost if east is lost",
    );
    write(east, 201, "/it's/_doc/2");
    operator.cure_at_a_cost(DOCTOR_EAST, "the retention lease of west", "needs a resync");
    west.restart();
    operator.wait_until_protected();
    west.must(200, "GET", "/it's/_doc/2", None);
}

#[test]
fn nightly_the_remedies_for_a_leader_that_was_rolled_back_keep_either_state() {
    let mut clusters = Clusters::start(|_| ());
    let operator = Operator::protecting(&clusters, "--async");
    let Clusters { east, west, .. } = &mut clusters;

    // Only the shard is rolled back.
    let copy = east.copy();
    write(east, 201, "/orders/_doc/2");
    wait_for_document(west, "/orders/_doc/2");
    let shards = index_folder(east, "orders");
    east.kill();
    std::fs::remove_dir_all(&shards).unwrap();
    copy_folder(
        &copy.data().join(shards.strip_prefix(east.data()).unwrap()),
        &shards,
    );
    east.restart();
    operator.cure_at_a_cost(
        STATUS_EAST,
        "The leader has lost writes",
        "are dropped here",
    );
    operator.wait_until_protected();
    operator.paste(DOCTOR_WEST, "1 lost write");
    operator.paste(STATUS_EAST, "1 lost write");

    let copy = east.copy();
    write(east, 201, "/newer/_doc/1");
    operator.wait_until_protected();
    wait_for_document(west, "/newer/_doc/1");
    east.roll_back_to(&copy);
    east.restart();
    operator.cure_at_a_cost(STATUS_EAST, "west has the newer state", "Data loss");
    operator.cure_at_a_cost(STATUS_WEST, "act as the leader", "lost");
    operator.wait_until_protected();
    east.must(200, "GET", "/newer/_doc/1", None);
}

#[test]
fn nightly_the_remedies_for_shards_snapshots_and_a_stuck_switchover_work() {
    let folder = tempfile::tempdir().unwrap();
    let mut clusters =
        Clusters::start(|node| node.configure([format!("path.repo={}", folder.path().display())]));
    let operator = Operator::protecting(&clusters, "--witness witness --without-standby continue");
    let Clusters { east, west, .. } = &mut clusters;

    set(east, &json!({ALLOCATION: "none"}));
    east.must(
        200,
        "PUT",
        "/late?wait_for_active_shards=0",
        Some(&json!({"settings": {"allocation.max_retries": 1}})),
    );
    operator.paste(DOCTOR_EAST, "late is red");
    at(east, "snapshot repositories add vault vault").ends_with(0);
    at(east, "snapshot create vault partial --partial").ends_with(1);
    at(
        west,
        "replication switchover --group standby --yes --no-wait",
    )
    .ends_with(0);
    operator.cure(DOCTOR_WEST, "there is a running");
    east.must(200, "GET", &format!("{GROUP}/_leader"), None);

    let blocker = index_folder(east, "late");
    std::fs::write(&blocker, "a file in the place of the folder").unwrap();
    operator.cure(DOCTOR_EAST, "so lost copies are not made again");
    operator.commands(DOCTOR_EAST, "retry_failed");
    std::fs::remove_file(blocker).unwrap();
    operator.cure(DOCTOR_EAST, "late is red");
    operator.cure(DOCTOR_EAST, "the last snapshot");
    operator.wait_until_protected();

    // At any other time, a standby copies a damaged index anew by itself.
    operator
        .shell("tandem dr maintenance on --for 1h --context west")
        .ends_with(0);
    let shards = index_folder(west, "orders");
    west.kill();
    std::fs::remove_dir_all(shards).unwrap();
    west.restart();
    let copy_anew = operator
        .commands(DOCTOR_WEST, "copy it anew")
        .pop()
        .unwrap();
    operator
        .shell(&copy_anew)
        .ends_with(4)
        .says(&["given up for good"]);
    operator.shell(&format!("{copy_anew} --yes")).ends_with(0);
    operator.cure(DOCTOR_WEST, "[orders] is paused");
    operator.wait_until_gone(DOCTOR_WEST, "orders is red");
    operator
        .shell("tandem dr maintenance off --context west")
        .ends_with(0);
    operator.wait_until_protected();
    west.must(200, "GET", "/orders/_doc/1", None);
    for words in [
        "cat shards",
        "cat recovery",
        "replication readiness",
        "dr lost-writes definitions",
    ] {
        at(west, words).ends_with(0);
    }
}

#[test]
fn nightly_the_remedy_for_a_clone_and_for_a_copied_voter_keeps_one_cluster() {
    let mut clusters = Clusters::start(|_| ());
    let operator = Operator::protecting(&clusters, STRICT);
    let Clusters {
        east,
        west,
        witness,
        ..
    } = &mut clusters;
    let mut clone = west.copy();
    clone.restart();
    operator.commands(DOCTOR_WEST, "Neither takes over by itself");
    clone.kill();
    operator.cure_at_a_cost(
        DOCTOR_WEST,
        "Neither takes over by itself",
        "may lack what it has acknowledged",
    );
    operator.wait_until_protected();

    let copy = witness.copy();
    east.kill();
    wait_until_leading(&west.client());
    witness.roll_back_to(&copy);
    witness.restart();
    // A choice does not cover what the witness learns later, and the first call of west can tell it
    // that its copy is old.
    let votes = || {
        witness
            .client()
            .must(200, "GET", "/_plugins/_replication/_votes", None)
    };
    eventually(LIMIT, "the witness has heard west", || {
        votes()["votes"][0]["leader"] == "west"
    });
    operator.cure_at_a_cost(
        "doctor --context witness",
        "does not vote on standby",
        "may have forgotten who leads",
    );
    wait_until_leading(&west.client());
}

// Needs openssl.
#[test]
fn ci_the_remedy_for_an_expiring_certificate_loads_the_new_one() {
    let mut clusters = Clusters::start(TestNode::secure);
    let operator = Operator::protecting(&clusters, STRICT);
    let files = tempfile::tempdir().unwrap();
    let folder = files.path().display();
    let issue = |name: &str, options: &str| {
        let key = format!("-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout {name}.key");
        operator
            .shell(&format!(
                "cd {folder} && openssl req -x509 {key} -out {name}.pem -subj /CN={name} {options}"
            ))
            .ends_with(0);
    };
    let signed = "-CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE";
    issue("ca", "-days 400");
    issue("web", &format!("{signed} -days 3"));
    let west = &mut clusters.west;
    west.kill();
    let settings = [
        ("cert", "web.pem"),
        ("key", "web.key"),
        ("trustedcas", "ca.pem"),
    ];
    west.configure(settings.map(|(kind, file)| {
        format!("plugins.security.ssl.http.pem{kind}_filepath={folder}/{file}")
    }));
    west.spawn();
    let doctor = format!("{DOCTOR_WEST} --cacert {folder}/ca.pem");
    let commands = operator.commands(&doctor, "[CN=web]");
    issue("web", &format!("{signed} -days 300"));
    operator.shell(&commands[0]).ends_with(0);
    let report: Value = operator.shell(&format!("tandem {doctor} --json")).json();
    assert!(
        report["cluster"] == "west" && !report.to_string().contains("[CN=web]"),
        "{report}"
    );
}
