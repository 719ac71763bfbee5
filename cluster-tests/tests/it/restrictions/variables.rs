//! A variable in a document rule is a value, also in a query that has a syntax of its own.

use super::{PASSWORD, ids, put_role, put_user};
use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::process::TestNode;

#[test]
fn a_value_cannot_widen_a_rule() {
    let node = TestNode::start_secured(NODE, "variables", &[]);
    node.must(
        200,
        "PUT",
        "/notes",
        Some(&json!({"mappings": {"properties": {"team": {"type": "keyword"}}}})),
    );
    for team in ["red", "blue"] {
        node.must(
            201,
            "PUT",
            &format!("/notes/_doc/{team}?refresh=true"),
            Some(&json!({"team": team})),
        );
    }
    put_user(&node, "ann", &json!({"index_patterns": ["notes"]}));
    let ann = node.client_as("ann", PASSWORD);
    let found_as = |team: &str| {
        let patch = json!([{"op": "add", "path": "/attributes/team", "value": team}]);
        node.must(
            200,
            "PATCH",
            "/_plugins/_security/api/internalusers/ann",
            Some(&patch),
        );
        ann.must(200, "GET", "/notes/_search", None)
    };

    for (rule, hostile) in [
        (
            json!({"query_string": {"query": "team:${attr.internal.team}"}}),
            "green OR team:blue",
        ),
        (json!({"wildcard": {"team": "${attr.internal.team}"}}), "*"),
        (json!({"regexp": {"team": "${attr.internal.team}"}}), ".*"),
        (
            json!({"script": {"script": "doc['team'].value == '${attr.internal.team}'"}}),
            "' || true || '' == '",
        ),
    ] {
        put_role(
            &node,
            "ann",
            &json!({"index_patterns": ["notes"], "dls": rule.to_string()}),
        );
        assert_eq!(ids(&found_as("red")), ["red"], "{rule}");
        assert!(ids(&found_as(hostile)).is_empty(), "{rule}");
    }
}
