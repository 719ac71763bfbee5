//! Startup and shutdown of a node's process.

mod addresses;
mod configuration;
mod connections;
mod lines;
mod metrics;
mod shutdown;
mod word_files;

use crate::NODE;
use serde_json::json;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::os::unix::net::UnixDatagram;
use std::process::Command;
use std::time::Duration;
use tandem_cluster_tests::process::TestNode;

#[test]
fn ci_a_node_shuts_down_gracefully_and_keeps_its_data() {
    let mut node = TestNode::start(NODE, "orderly");
    node.must(201, "PUT", "/a/_doc/1", Some(&json!({"n": 1})));
    let settings = json!({"persistent": {"cluster.max_shards_per_node": 500}});
    node.must(200, "PUT", "/_cluster/settings", Some(&settings));
    node.stop_in_order();

    node.restart();
    assert_eq!(
        node.must(200, "GET", "/a/_doc/1", None)["_source"],
        json!({"n": 1})
    );
    assert_eq!(
        node.must(200, "GET", "/_cluster/settings?flat_settings=true", None)["persistent"]["cluster.max_shards_per_node"],
        "500"
    );
    let term = node.must(201, "PUT", "/a/_doc/2", Some(&json!({"n": 2})))["_primary_term"].as_u64();
    assert!(
        term > Some(1),
        "a new process serves under a new term: {term:?}"
    );
}

#[test]
fn systemd_is_notified_when_the_node_is_ready_and_when_it_stops() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("notify");
    let socket = UnixDatagram::bind(&path).unwrap();
    socket
        .set_read_timeout(Some(Duration::from_secs(60)))
        .unwrap();
    let heard = || {
        let mut message = [0; 64];
        let length = socket.recv(&mut message).unwrap();
        String::from_utf8_lossy(&message[..length])
            .trim()
            .to_owned()
    };
    let mut node = TestNode::new(NODE, "notifying", "notifying", Vec::new());
    node.set_variable("NOTIFY_SOCKET", path.to_str().unwrap());
    node.spawn();
    assert_eq!(heard(), "READY=1");
    node.must(200, "GET", "/_health/live", None);
    node.terminate();
    assert_eq!(heard(), "STOPPING=1");
}

#[test]
fn ci_a_second_process_on_the_same_data_is_told_who_holds_it() {
    let node = TestNode::start(NODE, "holder");
    let output = Command::new(NODE)
        .args([
            "-E",
            &format!("path.data={}", node.data().display()),
            "-E",
            "http.port=0",
            "-E",
            "transport.port=0",
        ])
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success());
    assert!(
        errors.contains(&format!(
            "the process with id [{}]",
            node.process_id().unwrap()
        )),
        "{errors}"
    );
}

#[test]
fn ci_an_unknown_setting_is_refused_with_a_suggestion() {
    let output = Command::new(NODE)
        .args(["-E", "cluster.nam=x"])
        .output()
        .unwrap();
    assert!(!output.status.success());
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(
        errors.contains("[cluster.nam]") && errors.contains("[cluster.name]"),
        "{errors}"
    );
}

#[test]
fn ci_an_open_node_does_not_listen_beyond_loopback_unless_told_so() {
    let folder = tempfile::tempdir().unwrap();
    let output = Command::new(NODE)
        .args([
            "-E",
            "network.host=0.0.0.0",
            "-E",
            "http.port=0",
            "-E",
            "transport.port=0",
            "-E",
            "plugins.security.disabled=true",
        ])
        .args(["-E", &format!("path.data={}", folder.path().display())])
        .output()
        .unwrap();
    assert!(!output.status.success());
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(errors.contains("--insecure"), "{errors}");
}

#[test]
fn request_targets_are_taken_as_clients_send_them() {
    let node = TestNode::start(NODE, "targets");
    node.must(
        201,
        "PUT",
        "a/_doc/1?refresh",
        Some(&json!({"n": 2, "t": "x y"})),
    );
    assert_eq!(
        node.must(200, "GET", "_cat/nodes?h=name&format=json", None),
        json!([{"name": "targets-1"}])
    );
    for target in [
        "_count",
        "/a/_count?q=n:>1",
        "/a/_count?q=t:\"x+y\"",
        "/<a>/_count",
    ] {
        assert_eq!(node.must(200, "GET", target, None)["count"], 1, "{target}");
    }
}

#[test]
fn ci_a_node_started_as_root_chowns_its_data_to_its_run_as_user() {
    let mut node = TestNode::start(NODE, "run-as");
    node.must(201, "PUT", "/a/_doc/1", Some(&json!({"n": 1})));
    node.kill();
    let outside = node.data().parent().unwrap().to_owned();
    std::fs::set_permissions(&outside, std::fs::Permissions::from_mode(0o755)).unwrap();
    std::os::unix::fs::symlink(&outside, node.data().join("link")).unwrap();
    let tester = outside.metadata().unwrap().uid();
    node.configure(["node.run_as=4321:4321".to_owned()]);
    node.restart();

    node.must(200, "PUT", "/a/_doc/1", Some(&json!({"n": 2})));
    // Only a process started as root switches users.
    let uid = if tester == 0 { 4321 } else { tester };
    let status =
        std::fs::read_to_string(format!("/proc/{}/status", node.process_id().unwrap())).unwrap();
    assert!(
        status.contains(&format!("Uid:\t{uid}\t{uid}\t{uid}\t{uid}")),
        "{status}"
    );
    assert_eq!(
        outside.metadata().unwrap().uid(),
        tester,
        "a link is not followed"
    );
}
