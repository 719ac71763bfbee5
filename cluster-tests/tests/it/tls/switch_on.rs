//! Security is turned on in a running cluster, node by node.

use super::{LIMIT, Load, tandem};
use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually};

#[test]
fn ci_security_is_turned_on_node_by_node_under_load() {
    let mut cluster = TestCluster::start(NODE, "switched", 3);
    cluster.any().must(
        200,
        "PUT",
        "/load",
        Some(&json!({"settings": {"number_of_shards": 2}})),
    );
    cluster.wait_for_green();
    assert!(
        cluster
            .any()
            .must(200, "GET", "/_cluster/health", None)
            .get("tls")
            .is_none()
    );
    let load = Load::start(cluster.any().client());
    let end = json!({"persistent": {"plugins.security_config.ssl_dual_mode_enabled": false}});
    for number in 0..3 {
        load.move_to(cluster.nodes[(number + 1) % 3].client());
        load.goes_on();
        if number == 0 {
            tandem(&cluster.nodes[0], &["certs", "init", "--used", "secure"]).unwrap();
        } else {
            let refused = cluster.nodes[0].must(400, "PUT", "/_cluster/settings", Some(&end));
            assert!(refused.to_string().contains("switched-c"), "{refused}");
            let token = tandem(&cluster.nodes[0], &["certs", "token"]).unwrap();
            cluster.nodes[number].set_variable("TANDEM_JOIN_TOKEN", &token);
        }
        let node = &mut cluster.nodes[number];
        node.terminate();
        node.secure();
        node.restart();
        node.must(
            200,
            "GET",
            "/_cluster/health?wait_for_status=green&wait_for_nodes=3",
            None,
        );
    }
    let is_dual = |node: &TestNode| {
        node.must(200, "GET", "/_cluster/health", None)["tls"]["dual_mode"] == true
    };
    assert!(cluster.nodes.iter().all(is_dual));
    let open = TestNode::start(NODE, "open");
    let add = json!({"alias": "secured", "seeds": [cluster.any().seed()]});
    open.must(200, "POST", "/_remote/_add", Some(&add));

    cluster
        .any()
        .must(200, "PUT", "/_cluster/settings", Some(&end));
    eventually(LIMIT, "dual mode ends", || {
        !cluster.nodes.iter().any(is_dual)
    });
    assert!(
        open.must(400, "POST", "/_remote/_add", Some(&add))
            .to_string()
            .contains("does not use TLS")
    );
    load.goes_on();
    let written = load.finish();
    cluster.any().must(200, "POST", "/load/_refresh", None);
    assert_eq!(
        cluster.any().must(200, "GET", "/load/_count", None)["count"],
        written
    );
    cluster
        .any()
        .anonymous()
        .must(401, "GET", "/load/_count", None);
}
