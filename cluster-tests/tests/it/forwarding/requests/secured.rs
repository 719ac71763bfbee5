//! A forwarded request has the permissions of its user, and a load balancer has none.

use super::{GROUP, allow_requests, ids, is_not_ready_for, make_standby, next_page, reason};
use crate::NODE;
use crate::access::audit::await_line;
use crate::access::operators::check_roles_on_pair;
use serde_json::json;
use tandem_cluster_tests::process::{TestNode, pair, set_remote_roles};

const API: &str = "/_plugins/_security/api";
const PASSWORD: &str = "blue-Tulip-47-river";

#[test]
fn ci_a_user_gains_nothing_by_forwarding_and_a_stranger_learns_only_who_leads() {
    let east = TestNode::start_secured(NODE, "east", &[]);
    let west = TestNode::start_secured(NODE, "west", &[]);
    pair(&east, &west);
    east.must(
        200,
        "POST",
        "/_remote/_add",
        Some(&json!({"alias": "west", "seeds": [west.seed()]})),
    );
    make_standby(&east, &west);
    allow_requests(&east, &west);
    let refused = west.must(403, "PUT", "/shop-a", None);
    assert!(
        reason(&refused).contains("cluster:admin/plugins/replication/forward_requests"),
        "{refused}"
    );
    set_remote_roles(
        &west,
        &east,
        &["cross_cluster_replication_leader_full_access", "readall"],
    );
    is_not_ready_for(&west, "[east] gives [west] no role that may write");
    is_not_ready_for(
        &west,
        "[west] gives [east] no role that may forward requests",
    );
    let roles = [
        "cross_cluster_replication_leader_full_access",
        "cross_cluster_replication_forwarder",
    ];
    set_remote_roles(&east, &west, &roles);
    set_remote_roles(&west, &east, &roles);
    for (id, public) in [(1, true), (2, false), (3, true)] {
        west.must(
            201,
            "PUT",
            &format!("/shop-orders/_doc/{id}?refresh=true"),
            Some(&json!({"n": id, "public": public, "secret": "x"})),
        );
    }

    let on_indices = json!({
        "index_patterns": ["shop-*"], "allowed_actions": ["read", "indices:admin/create"],
        "dls": r#"{"term": {"public": true}}"#, "fls": ["~secret"],
    });
    let role = json!({"cluster_permissions": ["indices:data/read/scroll*"], "index_permissions": [on_indices]});
    east.must(201, "PUT", &format!("{API}/roles/clerk"), Some(&role));
    for name in ["ann", "bob"] {
        let user = json!({"password": PASSWORD, "opendistro_security_roles": ["clerk"]});
        east.must(
            201,
            "PUT",
            &format!("{API}/internalusers/{name}"),
            Some(&user),
        );
    }
    let ann = west.client_as("ann", PASSWORD);
    ann.must(200, "PUT", "/shop-a", None);
    ann.must(403, "DELETE", "/shop-a", None);
    for (node, side) in [(&west, "sent"), (&east, "received")] {
        await_line(
            node,
            "indices:admin/create",
            &json!({"request_effective_user": "ann", "forwarding": side, "outcome": "success"}),
        );
    }
    // Only the cluster that runs the request reads its body.
    let refused = ann.must(
        403,
        "PUT",
        "/shop-b",
        Some(&json!({"aliases": {"payments": {}}})),
    );
    assert!(reason(&refused).contains("name=ann"), "{refused}");

    for (here, there) in [(&east, &west), (&west, &east)] {
        let first = here.client_as("ann", PASSWORD).must(
            200,
            "GET",
            "/shop-orders/_search?scroll=5m&size=1&sort=n",
            None,
        );
        let next = next_page(&first);
        let bob = there.client_as("bob", PASSWORD);
        bob.must(403, "POST", "/_search/scroll", Some(&next));
        bob.must(
            403,
            "DELETE",
            "/_search/scroll",
            Some(&json!({"scroll_id": first["_scroll_id"]})),
        );
        let second =
            there
                .client_as("ann", PASSWORD)
                .must(200, "POST", "/_search/scroll", Some(&next));
        assert_eq!(ids(&second), ["3"]);
        assert_eq!(
            second["hits"]["hits"][0]["_source"],
            json!({"n": 3, "public": true})
        );
    }

    let answer = |group: &str, leads: bool| json!({"group": group, "leads": leads, "leader": null, "epoch": null});
    assert_eq!(
        east.anonymous()
            .must(200, "GET", &format!("{GROUP}/_leader"), None),
        answer("shop", true)
    );
    assert_eq!(
        west.anonymous()
            .must(503, "GET", &format!("{GROUP}/_leader"), None),
        answer("shop", false)
    );
    let unknown = "/_plugins/_replication/_group/none/_leader?index=shop-orders";
    assert_eq!(
        east.anonymous().must(503, "GET", unknown, None),
        answer("none", false)
    );
    assert_eq!(
        west.must(503, "GET", &format!("{GROUP}/_leader"), None)["leader"],
        "east"
    );
    check_roles_on_pair(&east, &west);
}
