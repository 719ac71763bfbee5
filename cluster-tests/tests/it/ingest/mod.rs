//! Ingest pipelines on a cluster, and the limits of one document.

mod attachment;
pub(crate) mod geoip;
mod permissions;

use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::TestNode;

#[test]
fn ci_each_write_runs_its_pipeline_once_on_any_node_and_after_a_restart() {
    let mut cluster = TestCluster::start(NODE, "ingest", 2);
    let count = json!({"processors": [{"script": "ctx.runs = (ctx.runs ?: 0) + 1"}]});
    cluster.nodes[0].must(200, "PUT", "/_ingest/pipeline/count", Some(&count));
    let settings = json!({"settings": {"number_of_shards": 2, "number_of_replicas": 1, "default_pipeline": "count"}});
    cluster.nodes[1].must(200, "PUT", "/i", Some(&settings));
    cluster.wait_for_green();

    // More documents than one chunk has. The last write of an id wins.
    let lines: Vec<String> = (0..400)
        .map(|n| format!("{{\"index\":{{\"_id\":\"{}\"}}}}\n{{\"n\":{n}}}\n", n % 2))
        .collect();
    cluster.nodes[1].bulk("i", &lines.concat()).unwrap();
    for node in &cluster.nodes {
        node.must(
            200,
            "POST",
            "/i/_update/1",
            Some(&json!({"doc": {"by": node.name()}})),
        );
    }
    assert_eq!(
        cluster.nodes[0].must(200, "GET", "/i/_source/0", None),
        json!({"n": 398, "runs": 1})
    );
    assert_eq!(
        cluster.nodes[0].must(200, "GET", "/i/_source/1", None)["runs"],
        3
    );

    cluster.nodes[1].terminate();
    cluster.nodes[1].restart();
    cluster.wait_for_green();
    cluster.nodes[1].must(201, "PUT", "/i/_doc/2", Some(&json!({})));
    assert_eq!(
        cluster.nodes[1].must(200, "GET", "/i/_source/2", None),
        json!({"runs": 1})
    );
}

#[test]
fn a_document_that_exceeds_a_limit_fails_alone_and_no_handler_hides_that() {
    let node = TestNode::start(NODE, "ingest-limits");
    let refusal = |processors: Value, source: Value| {
        let pipeline = json!({"processors": processors, "on_failure": [{"set": {"field": "handled", "value": true}}]});
        let body = json!({"pipeline": pipeline, "docs": [{"_source": source}]});
        let answer = node.must(200, "POST", "/_ingest/pipeline/_simulate", Some(&body));
        answer["docs"][0]["error"]["reason"]
            .as_str()
            .unwrap_or("it has passed")
            .to_owned()
    };
    let copy = json!({"copy": {"source_field": "text", "target_field": "copy", "override_target": true, "ignore_failure": true}});
    let copies = json!([{"foreach": {"field": "list", "processor": copy}}]);
    assert!(
        refusal(
            copies,
            json!({"text": "x".repeat(1 << 20), "list": vec![0; 300]})
        )
        .contains("bytes of memory")
    );

    let nested = |next: &str| {
        (0..34).fold(
            json!({"pipeline": {"name": next}}),
            |inner, _| json!({"fail": {"message": "m", "on_failure": [inner]}}),
        )
    };
    for (id, next) in [("second", "third"), ("third", "none")] {
        node.must(
            200,
            "PUT",
            &format!("/_ingest/pipeline/{id}"),
            Some(&json!({"processors": [nested(next)]})),
        );
    }
    assert!(refusal(json!([nested("second")]), json!({})).contains("levels deep"));
}
