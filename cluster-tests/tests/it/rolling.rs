//! A rolling restart while clients write and read. With one retry at another node, no request
//! fails.

use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::rolling::restart_under_load;

const ROUNDS: usize = 5;

#[test]
fn nightly_no_request_fails_while_the_nodes_are_restarted_in_turn() {
    let mut cluster = TestCluster::start(NODE, "rolling", 3);
    let settings = json!({"persistent": {"cluster.max_shards_per_node": 900}, "transient": {"search.max_buckets": 900}});
    cluster
        .any()
        .must(200, "PUT", "/_cluster/settings", Some(&settings));
    restart_under_load(&mut cluster, ROUNDS);
    let settings = |cluster: &TestCluster| {
        cluster
            .any()
            .must(200, "GET", "/_cluster/settings?flat_settings=true", None)
    };
    assert_eq!(
        settings(&cluster)["transient"],
        json!({"search.max_buckets": "900"}),
        "somebody was there all the time"
    );
    for node in &mut cluster.nodes {
        node.kill();
    }
    for node in &mut cluster.nodes {
        node.spawn();
    }
    cluster.wait_for_green();
    let kept = json!({"persistent": {"cluster.max_shards_per_node": "900"}, "transient": {}});
    assert_eq!(settings(&cluster), kept, "nobody was there for a moment");
}
