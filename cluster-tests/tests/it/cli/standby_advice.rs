//! The doctor's advice at a standby works there, and leaves the leader as it is.

use super::{LIMIT, Ran, at, command, findings, in_shell, run};
use crate::NODE;
use crate::protect::{Clusters, GROUP, wait_until_ready};
use serde_json::{Value, json};
use std::io::Write as _;
use std::process::{Command, Stdio};
use tandem_cluster_tests::process::{TestNode, eventually, eventually_seen};

/// Waits for a finding of `check` with these words.
fn finding(node: &TestNode, check: &str, words: &str) -> Value {
    let look = || {
        findings(node, check)
            .into_iter()
            .find(|finding| finding.to_string().contains(words))
            .unwrap_or_default()
    };
    eventually_seen(LIMIT, check, look, Value::is_object)
}

fn wait_until_gone(node: &TestNode, check: &str) {
    eventually_seen(
        LIMIT,
        check,
        || findings(node, check).into(),
        |found| *found == json!([]),
    );
}

/// Runs the commands of a finding, and sees it gone.
fn cure(node: &TestNode, check: &str, words: &str) {
    for line in finding(node, check, words)["commands"].as_array().unwrap() {
        in_shell(node, line.as_str().unwrap()).ends_with(0);
    }
    wait_until_gone(node, check);
}

/// The same for a finding of west whose cure belongs to east.
fn cure_at_leader(Clusters { east, west, .. }: &Clusters, check: &str) {
    let found = finding(west, check, "At east");
    assert_eq!(found["commands"], json!([]));
    let line = found["advice"]
        .as_array()
        .unwrap()
        .iter()
        .find_map(|advice| advice.as_str().unwrap().strip_prefix("At east: "))
        .unwrap();
    in_shell(east, line.trim_matches('`')).ends_with(0);
    east.must(200, "POST", "/_refresh", None);
    wait_until_gone(west, check);
}

fn set(node: &TestNode, settings: &Value) {
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": settings})),
    );
}

#[test]
fn ci_the_advice_at_a_standby_works_and_names_the_leader_where_it_changes_that() {
    let folder = tempfile::tempdir().unwrap();
    let clusters =
        Clusters::start(|node| node.configure([format!("path.repo={}", folder.path().display())]));
    let Clusters { east, west, .. } = &clusters;
    let mapping =
        |all| json!({"properties": {"title": {"type": "text", "copy_to": "all"}, "all": all}});
    east.must(
        200,
        "PUT",
        "/pages",
        Some(&json!({"mappings": mapping(json!({"type": "text"}))})),
    );
    east.must(
        201,
        "PUT",
        "/pages/_doc/1?refresh=true",
        Some(&json!({"title": "fox"})),
    );
    at(east, "snapshot repositories add vault vault").ends_with(0);
    clusters
        .protect("--without-standby continue --archive vault")
        .ends_with(0);
    assert!(findings(east, "no_backup").is_empty() && findings(west, "no_backup").is_empty());

    let leader_settings =
        || ["/pages/_settings", "/_cluster/settings"].map(|path| east.must(200, "GET", path, None));
    set(east, &json!({"cluster.max_shards_per_node": 2}));
    let before = leader_settings();
    cure(west, "shard_limit", "2 of at most 2");
    assert!(
        findings(west, "yellow_index").is_empty(),
        "a standby is not yellow for being small"
    );
    set(
        west,
        &json!({"cluster.routing.allocation.enable": "primaries"}),
    );
    cure(west, "allocation_disabled", "primaries");
    set(west, &json!({"cluster.blocks.read_only": true}));
    cure(west, "block", "the whole cluster");
    assert_eq!(leader_settings(), before);
    set(east, &json!({"cluster.max_shards_per_node": null}));

    east.must(200, "PUT", "/pages/_block/write", None);
    cure_at_leader(&clusters, "block");
    east.must(
        200,
        "PUT",
        "/pages/_mapping",
        Some(&mapping(
            json!({"type": "text", "fields": {"plain": {"type": "text"}}}),
        )),
    );
    cure_at_leader(&clusters, "copy_to_unfilled");
    at(east, "archive stop --yes").ends_with(0);
    assert!(
        east.scrape()
            .contains("tandem_archive_problem{kind=\"archive_stopped\",severity=\"warning\"} 1\n")
    );
    cure_at_leader(&clusters, "archive_stopped");

    wait_until_ready(&west.client());
    for node in [east, west] {
        eventually(LIMIT, "the status is healthy", || {
            at(node, "status").code == Some(0)
        });
    }
    west.must(200, "POST", &format!("{GROUP}/_pause"), Some(&json!({})));
    assert_eq!(
        at(east, "status --json").ends_with(3).json()["healthy"],
        false
    );
    west.must(200, "POST", &format!("{GROUP}/_resume"), Some(&json!({})));
    wait_until_ready(&west.client());

    a_full_disk_is_freed_without_a_deletion_at_the_leader(&clusters);
}

fn a_full_disk_is_freed_without_a_deletion_at_the_leader(Clusters { east, west, .. }: &Clusters) {
    set(
        west,
        &json!({"plugins.replication.replicate.delete_index": true}),
    );
    east.must(201, "PUT", "/old/_doc/1?refresh=true", Some(&json!({})));
    east.must(200, "DELETE", "/old", None);
    let is_kept = || {
        west.must(200, "GET", "/_plugins/_replication/_deleted", None)
            .to_string()
            .contains("\"old\"")
    };
    eventually(LIMIT, "the standby keeps the index", is_kept);
    let watermarks = ["low", "high", "flood_stage"].map(|level| {
        (
            format!("cluster.routing.allocation.disk.watermark.{level}"),
            "1pb",
        )
    });
    set(west, &Value::from_iter(watermarks));
    let disk = finding(west, "disk", "flood stage");
    assert!(!disk.to_string().contains("delete indices"), "{disk}");
    let purge = disk["commands"][0].as_str().unwrap();
    in_shell(west, purge).ends_with(4);
    in_shell(west, "tandem dr undelete purge 'other*' --yes").ends_with(0);
    assert!(is_kept());
    in_shell(west, &format!("{purge} --yes")).ends_with(0);
    assert!(!is_kept());
    east.must(200, "GET", "/pages/_doc/1", None);
}

// Needs script of util-linux for a terminal.
#[test]
fn ci_a_destructive_remedy_states_its_cost_and_asks_only_on_a_terminal() {
    let folder = tempfile::tempdir().unwrap();
    let [east, west] = ["east", "west"].map(|name| {
        TestNode::start_with(
            NODE,
            name,
            &[&format!("path.repo={}", folder.path().display())],
        )
    });
    at(&east, "snapshot repositories add vault vault").ends_with(0);
    let protect = format!(
        "protect {} {} --without-standby stop --archive vault",
        east.url(),
        west.url()
    );
    run(command(&protect).current_dir(folder.path())).ends_with(0);
    for (words, cost, path, field) in [
        (
            "archive start vault --new-timeline",
            "stores every shard anew",
            "/_plugins/_archive",
            "/timeline",
        ),
        (
            "replication group edit standby --alone-after 1s --accept-data-loss",
            "both clusters take writes",
            GROUP,
            "/definition/alone_after",
        ),
    ] {
        let answering = |answer: &str| {
            let mut script = Command::new("script");
            script
                .args(["-qec", &format!("\"$NODE\" {words}"), "/dev/null"])
                .env("NODE", NODE)
                .env("TANDEM_URL", east.url());
            let mut child = script
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .spawn()
                .unwrap();
            writeln!(child.stdin.as_mut().unwrap(), "{answer}").unwrap();
            Ran::of(child.wait_with_output().unwrap())
        };
        let current = || east.must(200, "GET", path, None).pointer(field).cloned();
        let before = current();
        answering("n").ends_with(4).says(&[cost, "Go ahead?"]);
        assert_eq!(current(), before);
        at(&east, words).ends_with(0).says(&[cost]);
        assert_ne!(current(), before);
        answering("y").ends_with(0);
    }
}
