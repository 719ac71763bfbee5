//! A task on one node can be listed, awaited and cancelled from another.

use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::eventually;

#[test]
fn a_search_on_one_node_is_seen_and_cancelled_from_another() {
    let cluster = TestCluster::start(NODE, "tasks", 2);
    let here = &cluster.nodes[0];
    let there = &cluster.nodes[1];
    here.must(
        200,
        "PUT",
        "/t",
        Some(&json!({"settings": {"number_of_replicas": 0}})),
    );
    let headers = vec![("content-type".to_owned(), "application/json".to_owned())];
    let write = Request {
        method: "PUT".into(),
        target: "/t/_doc/1".into(),
        headers,
        body: Some(b"{}".into()),
        chunked: false,
    };
    let written = there.client().send(&write).unwrap();
    let (history, _) = written
        .header("x-tandem-checkpoint")
        .unwrap()
        .rsplit_once(':')
        .unwrap();

    // This search waits for a checkpoint that is never reached, so it runs until it is cancelled.
    let target =
        format!("/t/_search?wait_for_checkpoint={history}:1000&wait_for_checkpoint_timeout=50s");
    let client = there.client();
    let search = std::thread::spawn(move || client.json("GET", &target, None).unwrap());
    let mut task = Value::Null;
    eventually(
        Duration::from_secs(10),
        "the other node lists the search",
        || {
            let list = format!(
                "/_tasks?group_by=none&nodes={}&actions=indices:data/read/search",
                there.name()
            );
            task = here.must(200, "GET", &list, None)["tasks"]
                .get(0)
                .cloned()
                .unwrap_or_default();
            !task.is_null()
        },
    );
    let name = format!("{}:{}", task["node"].as_str().unwrap(), task["id"]);
    let found = here.must(200, "GET", &format!("/_tasks/{name}"), None);
    assert_eq!(
        (&found["completed"], &found["task"]["id"]),
        (&json!(false), &task["id"]),
        "{found}"
    );
    let cancelled = here.must(200, "POST", &format!("/_tasks/{name}/_cancel"), None);
    assert_eq!(
        cancelled["nodes"][task["node"].as_str().unwrap()]["tasks"][&name]["cancelled"],
        true,
        "{cancelled}"
    );
    let (status, answer) = search.join().unwrap();
    assert_eq!(
        (status, answer["error"]["type"].as_str()),
        (500, Some("task_cancelled_exception")),
        "{answer}"
    );

    // The result of a background task can be read through every node too.
    let merge = there.must(
        200,
        "POST",
        "/t/_forcemerge?wait_for_completion=false",
        None,
    );
    let merged = here.must(
        200,
        "GET",
        &format!(
            "/_tasks/{}?wait_for_completion=true",
            merge["task"].as_str().unwrap()
        ),
        None,
    );
    assert_eq!(
        (
            &merged["completed"],
            &merged["response"]["_shards"]["failed"]
        ),
        (&json!(true), &json!(0)),
        "{merged}"
    );
}
