//! A force merge expunges deleted documents in both regions.

use super::{Clusters, GROUP, LIMIT};
use serde_json::json;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually};

fn deleted_documents(node: &TestNode) -> u64 {
    node.must(200, "GET", "/orders/_stats/docs", None)["_all"]["primaries"]["docs"]["deleted"]
        .as_u64()
        .unwrap()
}

#[test]
fn ci_a_force_merge_at_either_address_runs_in_both_regions_or_says_that_it_has_not() {
    let clusters = Clusters::start(|_| ());
    let Clusters { east, west, .. } = &clusters;
    let lines: Vec<String> = (0..50)
        .map(|id| format!("{}\n{{}}\n", json!({"index": {"_id": id.to_string()}})))
        .collect();
    east.bulk("orders", &lines.concat()).unwrap();
    clusters.protect("--async").ends_with(0);
    east.must(200, "POST", "/orders/_refresh", None);
    let delete = |id: u32| {
        east.must(
            200,
            "DELETE",
            &format!("/orders/_doc/{id}?refresh=true"),
            None,
        );
        eventually(LIMIT, "the standby has a deleted document", || {
            deleted_documents(west) == 1
        });
    };
    for (id, node) in [(1, east), (2, west)] {
        delete(id);
        assert_eq!(
            node.must(
                200,
                "POST",
                "/orders/_forcemerge?only_expunge_deletes=true",
                None
            )["_shards"]["failed"],
            0
        );
        assert_eq!([east, west].map(deleted_documents), [0, 0]);
    }
    delete(3);
    east.must(
        200,
        "POST",
        "/orders/_forcemerge?wait_for_completion=false",
        None,
    );
    eventually(LIMIT, "the task has merged the standby", || {
        deleted_documents(west) == 0
    });

    west.must(200, "POST", &format!("{GROUP}/_pause"), Some(&json!({})));
    let answer = east.must(200, "POST", "/orders/_forcemerge", None);
    assert!(
        answer["_shards"]["failed"] == 1
            && answer
                .to_string()
                .contains("the standby [west] has not merged"),
        "{answer}"
    );
}

#[test]
fn ci_a_copy_whose_node_is_away_fails_the_merge_that_erases() {
    let mut cluster = TestCluster::start(crate::NODE, "erasure", 3);
    cluster.any().must(
        200,
        "PUT",
        "/orders",
        Some(&json!({"settings": {"number_of_replicas": 2}})),
    );
    cluster.wait_for_green();
    let manager = cluster.manager();
    let merge = "/orders/_forcemerge?only_expunge_deletes=true";
    assert_eq!(
        cluster.nodes[manager].must(200, "POST", merge, None)["_shards"]["failed"],
        0
    );

    cluster.nodes[(manager + 1) % 3].kill();
    cluster.wait_for_nodes(2);

    let shards = cluster.nodes[manager].must(200, "POST", merge, None)["_shards"].take();
    assert!(
        shards["failed"] == 1 && shards.to_string().contains("repeat the merge"),
        "{shards}"
    );
}
