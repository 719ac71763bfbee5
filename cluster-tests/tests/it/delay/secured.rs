//! A delayed follower between secured clusters.

use super::{GROUP, LIMIT, ask, count, create, write};
use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::process::{TestNode, eventually, pair};

#[test]
fn ci_an_index_with_a_provisional_name_is_followed_under_a_role_for_its_real_name() {
    let east = TestNode::start_secured(NODE, "east", &[]);
    let west = TestNode::start_secured(NODE, "west", &[]);
    pair(&east, &west);
    let actions = [
        "indices:admin/plugins/replication/index/*",
        "indices:data/write/plugins/replication/changes",
    ];
    let role =
        json!({"index_permissions": [{"index_patterns": ["shop-*"], "allowed_actions": actions}]});
    west.must(
        201,
        "PUT",
        "/_plugins/_security/api/roles/shop",
        Some(&role),
    );
    create(&east, "shop-orders", 1);
    let roles = json!({"leader_cluster_role": "cross_cluster_replication_leader_full_access", "follower_cluster_role": "shop"});
    let put = |delay: &str| {
        let body = json!({"leader_alias": "leader", "pattern": "shop-*", "apply_delay": delay, "use_roles": roles});
        west.must(200, "PUT", GROUP, Some(&body));
    };
    let status = || ask(&west, "GET", &format!("{GROUP}/_status"), None).unwrap_or_default();
    put("1h");
    eventually(LIMIT, "a moment has the index", || {
        status()["tandem"]["group"]["common"].is_object()
    });

    east.must(200, "DELETE", "/shop-orders", None);
    create(&east, "shop-orders", 1);
    eventually(LIMIT, "the new index is followed", || {
        let found = status();
        found["indices"]
            .as_object()
            .into_iter()
            .flatten()
            .any(|(name, index)| name.starts_with(".held-") && index["status"] == "SYNCING")
    });
    write(&east, "shop-orders", 0..3, "price");
    eventually(LIMIT, "its operations are held", || {
        status()["tandem"]["delay"]["held_operations"] == 3
    });
    put("1s");
    eventually(LIMIT, "it has its name", || {
        count(&west, "shop-orders") == Some(3)
    });
}
