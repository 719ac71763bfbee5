//! The read-only commands: `status`, `cat`, `doctor`, `man`, `completions`.

use super::{LIMIT, at, command, findings, run};
use crate::NODE;
use serde_json::json;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use tandem_cluster_tests::process::{TestNode, eventually, free_port};

#[test]
fn ci_the_doctor_finds_problems_and_its_commands_fix_them() {
    let mut node = TestNode::start(NODE, "patient");
    node.must(200, "PUT", "/it's", None);
    node.must(200, "PUT", "/it's/_block/write", None);
    let nowhere = json!({"settings": {"index.routing.allocation.require._name": "absent"}});
    node.must(
        200,
        "PUT",
        "/homeless?wait_for_active_shards=0",
        Some(&nowhere),
    );
    let remote = json!({"persistent": {"cluster.remote.gone.seeds": [format!("127.0.0.1:{}", free_port())]}});
    node.must(200, "PUT", "/_cluster/settings", Some(&remote));
    let told = [
        "homeless is red",
        "index.routing.allocation.require",
        "every data node has a copy already",
        "gone does not answer",
    ];
    at(&node, "doctor").ends_with(3).says(&told);
    at(&node, "status").ends_with(3).says(&[
        "patient is red: 1 node, 2 indices",
        "unreachable",
        "tandem doctor",
    ]);
    at(&node, "remote test gone")
        .ends_with(3)
        .says(&["gone does not answer"]);

    for finding in [findings(&node, "block"), findings(&node, "yellow_index")].concat() {
        let script = format!(
            "tandem() {{ \"$NODE\" \"$@\"; }}; {}",
            finding["commands"][0].as_str().unwrap()
        );
        run(std::process::Command::new("sh")
            .args(["-c", &script])
            .env("NODE", NODE)
            .env("TANDEM_URL", node.url()))
        .ends_with(0);
    }
    node.must(200, "DELETE", "/homeless", None);
    at(&node, "remote remove gone").ends_with(0);
    eventually(LIMIT, "the cluster is green", || {
        at(&node, "status --json").json()["health"]["status"] == "green"
    });
    at(&node, "status").ends_with(0);
    assert!(findings(&node, "block").is_empty());
    assert_eq!(
        at(&node, "cat indices --columns index,rep")
            .ends_with(0)
            .printed,
        "index  rep\nit's     0\n"
    );
    assert_eq!(
        at(&node, "cat indices it* -c index --json")
            .ends_with(0)
            .json(),
        json!([{"index": "it's"}])
    );
    assert_eq!(
        at(&node, "req GET /_cat/indices?h=index --json")
            .ends_with(0)
            .json(),
        json!([{"index": "it's"}])
    );
    assert_eq!(
        at(&node, "cat indices absent --json").ends_with(1).json()["error"]["type"],
        "index_not_found_exception"
    );

    node.kill();
    assert_eq!(findings(&node, "node_unreachable").len(), 1);
    at(&node, "status").ends_with(1);
}

#[test]
fn ci_a_node_without_a_quorum_reports_what_it_waits_for() {
    let seeds = format!("discovery.seed_hosts=127.0.0.1:{}", free_port());
    let mut node = TestNode::new(
        NODE,
        "alone",
        "a",
        vec![
            seeds,
            "cluster.initial_cluster_manager_nodes=a,b,c".to_owned(),
        ],
    );
    node.spawn();
    eventually(LIMIT, "the node answers", || {
        node.client().json("GET", "/", None).is_ok()
    });
    at(&node, "status")
        .ends_with(3)
        .says(&["no cluster manager"]);
    at(&node, "doctor")
        .ends_with(3)
        .says(&["there is no cluster manager", "discovery.seed_hosts"]);
}

#[test]
fn ci_text_from_the_server_is_escaped_and_a_watch_ends_with_its_reader() {
    let node = TestNode::start(NODE, "escapes");
    node.must(
        200,
        "PUT",
        "/_index_template/t",
        Some(&json!({"index_patterns": ["a\u{1b}[2j\u{9b}\nforged"]})),
    );
    let printed = at(&node, "cat templates t -c index_patterns")
        .ends_with(0)
        .printed;
    assert_eq!(
        printed,
        "index_patterns\n[a\\u001b[2j\\u009b\\u000aforged]\n"
    );

    let mut watch = command(&format!(
        "replication status --watch --interval 100ms --json --url {}",
        node.url()
    ));
    let mut watch = watch.stdout(Stdio::piped()).spawn().unwrap();
    let lines: Vec<String> = BufReader::new(watch.stdout.take().unwrap())
        .lines()
        .take(2)
        .map(Result::unwrap)
        .collect();
    assert!(watch.wait().unwrap().success());
    assert!(
        lines.iter().all(
            |line| serde_json::from_str::<serde_json::Value>(line).unwrap()["healthy"] == true
        ),
        "{lines:?}"
    );
}

#[test]
fn every_command_has_a_man_page_and_shell_completion() {
    let folder = tempfile::tempdir().unwrap();
    run(command("man").arg(folder.path().join("man1"))).ends_with(0);
    let page =
        std::fs::read_to_string(folder.path().join("man1/tandem-replication-promote.1")).unwrap();
    assert!(page.contains(r"\-\-dry\-run"), "{page}");
    run(&mut command("man"))
        .ends_with(0)
        .says(&[".TH tandem 1", "Exit codes"]);
    for shell in ["bash", "zsh", "fish"] {
        run(&mut command(&format!("completions {shell}")))
            .ends_with(0)
            .says(&["failback", "leader-url"]);
    }
    run(&mut command("replication promote")).ends_with(2);
    run(&mut command("--json"))
        .ends_with(1)
        .says(&["--json is for commands"]);
}

#[test]
fn ci_the_doctor_finds_a_multi_field_that_copy_to_has_not_filled() {
    let node = TestNode::start(NODE, "unfilled");
    let mapping =
        |all| json!({"properties": {"title": {"type": "text", "copy_to": "all"}, "all": all}});
    node.must(
        200,
        "PUT",
        "/pages",
        Some(&json!({"mappings": mapping(json!({"type": "text"}))})),
    );
    node.must(
        201,
        "PUT",
        "/pages/_doc/1?refresh=true",
        Some(&json!({"title": "fox"})),
    );
    node.must(
        200,
        "PUT",
        "/pages/_mapping",
        Some(&mapping(
            json!({"type": "text", "fields": {"plain": {"type": "text"}}}),
        )),
    );
    assert_eq!(
        findings(&node, "copy_to_unfilled")[0]["message"],
        "[all.plain] of [pages] lacks the values of 1 document"
    );
    node.must(
        200,
        "POST",
        "/pages/_update_by_query?conflicts=proceed&refresh=true",
        Some(&json!({})),
    );
    assert!(findings(&node, "copy_to_unfilled").is_empty());
}

#[test]
fn ci_notes_change_no_exit_code() {
    let folder = tempfile::tempdir().unwrap();
    let node = TestNode::start_with(
        NODE,
        "noted",
        &[&format!("path.repo={}", folder.path().display())],
    );
    // The disk and the limits of this machine may be findings.
    let before = at(&node, "doctor --json").json();
    let code = if before["problems"] == 0 && before["warnings"] == 0 {
        0
    } else {
        3
    };
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.max_shards_per_node": 1}})),
    );
    node.must(
        200,
        "PUT",
        "/only",
        Some(&json!({"settings": {"number_of_replicas": 0}})),
    );
    at(&node, "doctor --strict").ends_with(code).says(&[
        "NOTE  this cluster has no standby",
        "NOTE  1 of at most 1 shard copies",
    ]);
    at(&node, "snapshot repositories add vault vault").ends_with(0);
    assert_eq!(at(&node, "doctor --json").json()["notes"], 2);
    at(&node, "snapshot create vault").ends_with(0);
    node.must(200, "POST", "/only/_close", None);
    assert_eq!(at(&node, "doctor --json").json()["notes"], 0);
}
