//! Between secured clusters, a forwarded write needs two permissions: the user's in the follower,
//! and the connection's in the leader.

use super::{allow_forwarder, create_orders, follow_group, reason};
use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::process::{TestNode, pair, set_remote_roles};

const API: &str = "/_plugins/_security/api";
const LEADER_ROLE: &str = "cross_cluster_replication_leader_full_access";
const PASSWORD: &str = "blue-Tulip-47-river";

fn create_role(node: &TestNode, name: &str, actions: &[&str]) {
    let on_indices = json!([{"index_patterns": ["shop-*"], "allowed_actions": actions}]);
    let role = json!({"cluster_permissions": ["indices:data/write/bulk"], "index_permissions": on_indices});
    node.must(201, "PUT", &format!("{API}/roles/{name}"), Some(&role));
}

#[test]
fn ci_both_the_user_and_the_connection_need_the_permission() {
    let east = TestNode::start_secured(NODE, "east", &[]);
    let west = TestNode::start_secured(NODE, "west", &[]);
    pair(&east, &west);
    create_orders(&east);
    east.must(201, "PUT", "/shop-orders/_doc/0", Some(&json!({"n": 0})));
    let roles = json!({"leader_cluster_role": LEADER_ROLE, "follower_cluster_role": "cross_cluster_replication_follower_full_access"});
    follow_group(&west, &json!({"use_roles": roles}));
    allow_forwarder(&east, "west");
    let document = json!({"n": 1});
    let refused = west.must(403, "PUT", "/shop-orders/_doc/1", Some(&document));
    assert!(
        reason(&refused).contains("indices:data/write/index"),
        "{refused}"
    );

    create_role(&east, "forwarder", &["indices:data/write/index"]);
    set_remote_roles(&east, &west, &[LEADER_ROLE, "forwarder"]);
    west.must(201, "PUT", "/shop-orders/_doc/1", Some(&document));
    west.must(403, "DELETE", "/shop-orders/_doc/1", None);
    west.must(
        403,
        "PUT",
        "/shop-orders/_doc/2",
        Some(&json!({"new_field": 1})),
    );
    west.must(403, "PUT", "/shop-new/_doc/1", Some(&document));

    create_role(&east, "everything", &["*"]);
    set_remote_roles(&east, &west, &[LEADER_ROLE, "everything"]);
    create_role(
        &west,
        "clerk",
        &["indices:data/write/index", "indices:data/write/bulk*"],
    );
    west.must(
        201,
        "PUT",
        &format!("{API}/internalusers/ann"),
        Some(&json!({"password": PASSWORD, "opendistro_security_roles": ["clerk"]})),
    );
    let ann = west.client_as("ann", PASSWORD);
    ann.must(201, "PUT", "/shop-orders/_doc/3", Some(&document));
    ann.must(403, "DELETE", "/shop-orders/_doc/3", None);
    ann.must(
        403,
        "PUT",
        "/shop-orders/_doc/4",
        Some(&json!({"new_field": 1})),
    );
    ann.must(403, "PUT", "/shop-new/_doc/1", Some(&document));
    east.must(200, "GET", "/shop-orders/_doc/3", None);
    east.must(404, "GET", "/shop-new", None);
}
