//! A reindex as a task: controlled from another node, retried after rejections, and with a result
//! that survives a restart.

use super::{begin, ended, fill};
use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually};

const SLOWLY: &str = "requests_per_second=0.01&refresh";

fn copy_to(index: &str) -> Value {
    json!({"source": {"index": "from", "size": 5}, "dest": {"index": index}})
}

fn wait_for_status(node: &TestNode, task: &str, what: &str, holds: impl Fn(&Value) -> bool) {
    eventually(Duration::from_secs(60), what, || {
        holds(&node.must(200, "GET", &format!("/_tasks/{task}"), None)["task"]["status"])
    });
}

#[test]
fn ci_a_task_is_cancelled_or_rethrottled_from_another_node() {
    let cluster = TestCluster::start(NODE, "reindex", 2);
    let here = &cluster.nodes[0];
    let there = &cluster.nodes[1];
    fill(here, "from", 40);
    let [cancelled, hurried] = ["cancelled", "hurried"]
        .map(|index| begin(there, &format!("{SLOWLY}&slices=2"), &copy_to(index)));
    for task in [&cancelled, &hurried] {
        wait_for_status(here, task, "each slice has written a batch", |status| {
            status["created"] == 10
        });
    }
    assert_eq!(
        here.must(200, "GET", "/_tasks?actions=*reindex&group_by=none", None)["tasks"]
            .as_array()
            .unwrap()
            .len(),
        2
    );
    here.must(200, "POST", &format!("/_tasks/{cancelled}/_cancel"), None);
    here.must(
        200,
        "POST",
        &format!("/_reindex/{hurried}/_rethrottle?requests_per_second=-1"),
        None,
    );
    for (task, index, created, reason) in [
        (cancelled, "cancelled", 10, json!("by user request")),
        (hurried, "hurried", 40, Value::Null),
    ] {
        let response = &ended(here, &task)["response"];
        assert_eq!(
            (&response["created"], &response["canceled"]),
            (&json!(created), &reason),
            "{response}"
        );
        assert_eq!(
            here.must(200, "GET", &format!("/{index}/_count"), None)["count"],
            created
        );
    }
    assert_eq!(
        here.must(200, "GET", "/from/_stats/search", None)["_all"]["total"]["search"]["scroll_current"],
        0
    );
    for node in here.must(200, "GET", "/_nodes/stats/transport", None)["nodes"]
        .as_object()
        .unwrap()
        .values()
    {
        assert!(
            node["transport"]["rx_size_in_bytes"].as_u64() > Some(0),
            "{node}"
        );
    }
}

#[test]
fn ci_a_result_survives_a_restart_and_a_task_that_died_has_none() {
    let mut node = TestNode::start(NODE, "reindex-restart");
    fill(&node, "from", 10);
    // A request that is rejected for lack of resources is retried until it succeeds.
    let scrolls = |limit: Value| json!({"transient": {"search.max_open_scroll_context": limit}});
    node.must(200, "PUT", "/_cluster/settings", Some(&scrolls(json!(0))));
    let finished = begin(&node, "", &copy_to("finished"));
    wait_for_status(&node, &finished, "the search is repeated", |status| {
        status["retries"]["search"].as_u64() > Some(0)
    });
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&scrolls(Value::Null)),
    );
    let result = ended(&node, &finished);
    assert_eq!(result["response"]["created"], 10, "{result}");

    let died = begin(&node, SLOWLY, &copy_to("died"));
    wait_for_status(&node, &died, "a batch is written", |status| {
        status["created"] == 5
    });
    node.kill();
    node.restart();
    assert_eq!(ended(&node, &finished), result);
    assert_ne!(begin(&node, "", &copy_to("later")), died);
    assert_eq!(
        node.must(404, "GET", &format!("/_tasks/{died}"), None)["error"]["type"],
        "resource_not_found_exception"
    );
}
