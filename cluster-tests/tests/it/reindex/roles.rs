//! Reindex, the by-query calls and the monitoring APIs under a restricted role.

use super::{begin, ended, fill};
use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::process::TestNode;

const PASSWORD: &str = "Quite-long-pass-4711";

#[test]
fn ci_a_user_copies_only_what_the_role_shows_and_never_writes_it_back() {
    let node = TestNode::start_secured(NODE, "reindex-roles", &[]);
    fill(&node, "shared", 6);
    fill(&node, "private", 1);
    node.must(200, "PUT", "/shared/_alias/shared-alias", None);
    let some = json!({"range": {"n": {"lt": 3}}}).to_string();
    let role = json!({
        "cluster_permissions": ["cluster_composite_ops", "cluster_monitor", "indices:data/read/scroll*"],
        "index_permissions": [
            {"index_patterns": ["shared"], "allowed_actions": ["crud"], "dls": some, "fls": ["~secret"]},
            {"index_patterns": ["own*"], "allowed_actions": ["crud", "create_index"]},
        ],
    });
    node.must(
        201,
        "PUT",
        "/_plugins/_security/api/roles/copier",
        Some(&role),
    );
    let user = json!({"password": PASSWORD, "opendistro_security_roles": ["copier"]});
    node.must(
        201,
        "PUT",
        "/_plugins/_security/api/internalusers/kim",
        Some(&user),
    );
    let kim = node.client_as("kim", PASSWORD);
    let copy = |from: &str, to: &str| json!({"source": {"index": from}, "dest": {"index": to}});
    let redirected = |to: &str| json!({"source": {"index": "shared"}, "dest": {"index": "own"}, "script": {"source": format!("ctx._index = '{to}'")}});

    let task = kim.must(
        200,
        "POST",
        "/_reindex?wait_for_completion=false&refresh",
        Some(&copy("shared", "own")),
    )["task"]
        .take();
    let result = kim.must(
        200,
        "GET",
        &format!("/_tasks/{}?wait_for_completion", task.as_str().unwrap()),
        None,
    );
    assert_eq!(result["response"]["created"], 3, "{result}");
    assert_eq!(
        node.must(200, "GET", "/own/_source/1", None),
        json!({"n": 1})
    );
    assert_eq!(
        kim.must(200, "POST", "/own/_update_by_query", None)["updated"],
        3
    );

    let everything = json!({"query": {"match_all": {}}});
    for (status, target, body) in [
        (403, "/_reindex", copy("private", "own")),
        (
            403,
            "/_reindex?wait_for_completion=false",
            copy("shared", "private"),
        ),
        (403, "/_reindex", redirected("private")),
        (403, "/private/_delete_by_query", everything.clone()),
        (500, "/_reindex", redirected("shared-alias")),
        (500, "/shared/_update_by_query", everything.clone()),
    ] {
        assert!(
            kim.must(status, "POST", target, Some(&body))
                .to_string()
                .contains("security_exception"),
            "{target} {body}"
        );
    }
    assert_eq!(
        node.must(200, "GET", "/shared/_source/1", None)["secret"],
        "s1"
    );
    assert_eq!(
        kim.must(
            200,
            "POST",
            "/shared/_delete_by_query?refresh",
            Some(&everything)
        )["deleted"],
        3
    );
    assert_eq!(
        node.must(200, "GET", "/shared,private/_count", None)["count"],
        4
    );

    // Neither other users' tasks nor cluster listings reveal an index outside the role.
    let finished = begin(&node, "", &copy("private", "private-copy"));
    ended(&node, &finished);
    kim.must(403, "GET", &format!("/_tasks/{finished}"), None);
    begin(
        &node,
        "requests_per_second=0.01",
        &json!({"source": {"index": "shared", "size": 1}, "dest": {"index": "private-slow"}}),
    );
    for target in [
        "/_tasks?detailed",
        "/_cluster/state",
        "/_cluster/health?level=indices",
        "/_nodes/stats/indices?level=shards",
    ] {
        let names = |answer: Value| answer.to_string().contains("private");
        assert!(
            names(node.must(200, "GET", target, None))
                && !names(kim.must(200, "GET", target, None)),
            "{target}"
        );
    }
}
