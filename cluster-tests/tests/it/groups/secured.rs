//! Groups between secured clusters.

use super::*;
use tandem_cluster_tests::process::pair;

const PASSWORD: &str = "Of-1-long-passphrase!";

#[test]
fn a_group_runs_under_its_roles_and_managing_it_needs_permission_on_its_whole_pattern() {
    let [east, west] = std::thread::scope(|scope| {
        ["roles-east", "roles-west"]
            .map(|name| scope.spawn(move || TestNode::start_secured(NODE, name, &[])))
            .map(|node| node.join().unwrap())
    });
    pair(&east, &west);
    create(&east, "shop-a");
    let mut body = json!({"leader_alias": "leader", "pattern": "shop-*"});
    west.must(403, "PUT", GROUP, Some(&body));
    body["use_roles"] = json!({
        "leader_cluster_role": "cross_cluster_replication_leader_full_access",
        "follower_cluster_role": "cross_cluster_replication_follower_full_access",
    });
    west.must(200, "PUT", GROUP, Some(&body));
    syncing(&west, 1);

    let role = json!({
        "cluster_permissions": ["cluster:admin/plugins/replication/autofollow/update"],
        "index_permissions": [{"index_patterns": ["shop-a"], "allowed_actions": ["indices:admin/plugins/replication/index/*"]}],
    });
    let api = "/_plugins/_security/api";
    west.must(201, "PUT", &format!("{api}/roles/one"), Some(&role));
    west.must(
        201,
        "PUT",
        &format!("{api}/internalusers/narrow"),
        Some(&json!({"password": PASSWORD, "opendistro_security_roles": ["one"]})),
    );
    let narrow = west.client_as("narrow", PASSWORD);
    assert_eq!(
        narrow.must(200, "GET", "/_plugins/_replication/_group", None),
        json!({"groups": []})
    );
    for (method, verb) in [
        ("GET", ""),
        ("DELETE", ""),
        ("GET", "/_status"),
        ("GET", "/_moments"),
        ("POST", "/_pause"),
        ("POST", "/_promote"),
    ] {
        narrow.must(403, method, &format!("{GROUP}{verb}"), None);
    }
    assert_eq!(
        west.must(200, "POST", &format!("{GROUP}/_promote"), None)["promoted"],
        1
    );
}
