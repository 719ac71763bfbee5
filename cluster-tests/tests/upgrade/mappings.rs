//! The mappings and processors of feature level 12 never reach a node or a follower of release 0.11.

use crate::pair::{has_pipeline, protect_one_way, upgrade};
use crate::{CURRENT, LIMIT, previous, switch};
use serde_json::{Value, json};
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually, eventually_seen, follow, level, replication_status};

/// Returns a mapping for each new type or parameter, with the name of its only field.
fn new_mappings() -> [(&'static str, Value); 5] {
    [
        ("version", json!({"type": "version"})),
        ("skip_list", json!({"type": "long", "skip_list": true})),
        ("disable_objects", json!({"type": "object", "disable_objects": true})),
        ("false_allow_templates", json!({"type": "object", "dynamic": "false_allow_templates"})),
        ("engine", json!({"type": "knn_vector", "dimension": 2, "engine": "lucene"})),
    ]
    .map(|(name, field)| (name, json!({"properties": {name: field}})))
}

#[test]
fn they_are_refused_until_the_last_node_is_upgraded() {
    let mut cluster = TestCluster::start(&previous(), "gated", 3);
    let knn = json!({"index.knn": true});
    cluster.any().must(200, "PUT", "/i", Some(&json!({"settings": knn})));
    cluster.wait_for_green();
    switch(&mut cluster.nodes[0], CURRENT);
    cluster.wait_for_green();
    let mut requests = vec![
        ("/_template/derived".to_owned(), json!({"index_patterns": ["derived"], "settings": {"index.derived_source.enabled": true}})),
        (
            "/_ingest/pipeline/chunks".to_owned(),
            json!({"processors": [{"text_chunking": {"algorithm": {"delimiter": {}}, "field_map": {"text": "chunks"}}}]}),
        ),
    ];
    for (name, mapping) in new_mappings() {
        let index = json!({"settings": knn, "mappings": mapping});
        requests.push((format!("/_index_template/{name}"), json!({"index_patterns": [format!("{name}-*")], "template": index})));
        requests.push((format!("/{name}"), index));
        requests.push(("/i/_mapping".to_owned(), mapping));
    }
    for (target, body) in &requests {
        let refusal = cluster.nodes[0].must(400, "PUT", target, Some(body));
        assert!(refusal.to_string().contains("until all nodes are upgraded"), "{target} {body}: {refusal}");
    }
    switch(&mut cluster.nodes[1], CURRENT);
    upgrade(&mut cluster.nodes[2]);
    cluster.wait_for_green();
    for (target, body) in &requests {
        cluster.nodes[2].must(200, "PUT", target, Some(body));
    }
}

#[test]
fn an_earlier_follower_pauses_with_the_reason_and_goes_on_after_its_upgrade() {
    let leader = TestNode::start(CURRENT, "new");
    let mut follower = TestNode::start(previous(), "old");
    for (index, mapping) in new_mappings() {
        // The setting for derived source has no effect, and must not stop the follower.
        let settings = json!({"index.knn": index == "engine", "index.derived_source.enabled": true});
        leader.must(200, "PUT", &format!("/{index}"), Some(&json!({"settings": settings})));
        leader.must(201, "PUT", &format!("/{index}/_doc/before"), Some(&json!({})));
        follow(&leader, &follower, index, index);
        level(&follower, index, 0);
        leader.must(200, "PUT", &format!("/{index}/_mapping"), Some(&mapping));
        leader.must(201, "PUT", &format!("/{index}/_doc/after"), Some(&json!({})));
        eventually(LIMIT, &format!("[{index}] has paused"), || replication_status(&follower, index)["status"] == "PAUSED");
        let reason = replication_status(&follower, index)["reason"].to_string();
        assert!(reason.contains("requires feature level [12]"), "{reason}");
    }
    upgrade(&mut follower);
    follower.must(200, "GET", "/_cluster/health?wait_for_status=yellow", None);
    for (index, _) in new_mappings() {
        follower.must(200, "POST", &format!("/_plugins/_replication/{index}/_resume"), Some(&json!({})));
        level(&follower, index, 1);
        let target = format!("/{index}/_mapping");
        let expected = leader.must(200, "GET", &target, None);
        eventually(LIMIT, &format!("[{index}] has the mapping"), || follower.must(200, "GET", &target, None) == expected);
    }
}

#[test]
fn an_earlier_standby_gets_a_pipeline_with_text_chunking_only_after_its_upgrade() {
    let east = TestNode::start(CURRENT, "east");
    let mut west = TestNode::start(previous(), "west");
    east.must(201, "PUT", "/orders/_doc/1", Some(&json!({})));
    protect_one_way(&east, &west);
    let chunking = json!({"text_chunking": {"algorithm": {"delimiter": {}}, "field_map": {"text": "chunks"}}});
    let pipeline = json!({"processors": [{"foreach": {"field": "parts", "processor": chunking}}]});
    east.must(200, "PUT", "/_ingest/pipeline/chunks", Some(&pipeline));
    let status = || west.must(200, "GET", "/_plugins/_replication/_group/standby/_status", None);
    eventually_seen(LIMIT, "the standby says why it waits", status, |status| {
        status["tandem"]["group"]["last_failure"].to_string().contains("the processor [text_chunking] requires feature level [12]")
    });
    west.must(404, "GET", "/_ingest/pipeline/chunks", None);
    upgrade(&mut west);
    eventually(LIMIT, "the standby has the pipeline", || has_pipeline(&west, "chunks"));
}
