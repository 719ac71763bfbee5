//! Input that nests without nesting its JSON: in a name, in a string, or by the length of a list.

use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::TestNode;

const LEVELS: usize = 200_000;

fn dotted(parts: usize) -> String {
    vec!["a"; parts].join(".")
}

#[test]
fn ci_names_of_very_many_parts_are_refused() {
    let repositories = tempfile::tempdir().unwrap();
    let node = TestNode::start_with(
        NODE,
        "dotted",
        &[&format!("path.repo={}", repositories.path().display())],
    );
    let under = |prefix: &str, value: Value| json!({format!("{prefix}.{}", dotted(LEVELS)): value});
    node.must(
        200,
        "PUT",
        "/a",
        Some(&json!({"settings": {"mapping.depth.limit": LEVELS}})),
    );
    for (target, body) in [
        (
            "/_cluster/settings",
            json!({"persistent": under("cluster.metadata", json!(1))}),
        ),
        (
            "/b",
            json!({"settings": under("analysis.filter", json!(1))}),
        ),
        (
            "/_template/b",
            json!({"index_patterns": ["b"], "settings": under("analysis.filter", json!(1))}),
        ),
        ("/a/_doc/1", json!({dotted(20_000): 1})),
        (
            "/a/_mapping",
            json!({"properties": {dotted(20_000): {"type": "long"}}}),
        ),
    ] {
        node.must(400, "PUT", target, Some(&body));
    }
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": under("cluster.metadata", Value::Null)})),
    );
    let repository = json!({"type": "fs", "settings": {"location": "a/".repeat(LEVELS)}});
    assert!(
        node.must(500, "PUT", "/_snapshot/r", Some(&repository))
            .to_string()
            .contains("path.repo")
    );
    for wildcards in ["**.".repeat(1_000), "**.*.".repeat(500)] {
        node.must(
            200,
            "GET",
            &format!("/_cluster/state?filter_path={wildcards}uuid"),
            None,
        );
    }
}

#[test]
fn ci_long_chains_do_not_grow_the_stack() {
    let node = TestNode::start(NODE, "chains");
    let analysis =
        json!({"tokenizer": "keyword", "filter": vec!["lowercase"; LEVELS], "text": "A"});
    assert_eq!(
        node.must(200, "POST", "/_analyze", Some(&analysis))["tokens"][0]["token"],
        "a"
    );

    node.must(
        201,
        "PUT",
        "/a/_doc/1?refresh",
        Some(&json!({"day": "2024-01-01"})),
    );
    let conditions = json!({"bool": {"should": [{"exists": {"field": "day"}}], "minimum_should_match": "0<".repeat(LEVELS) + "1"}});
    assert_eq!(
        node.must(
            200,
            "POST",
            "/a/_count",
            Some(&json!({"query": conditions}))
        )["count"],
        1
    );
    let sections = "[".repeat(LEVELS);
    node.must(
        400,
        "POST",
        "/a/_search",
        Some(&json!({"query": {"range": {"day": {"gte": "1", "format": sections}}}})),
    );
    node.must(
        400,
        "PUT",
        "/a/_mapping",
        Some(&json!({"properties": {"other": {"type": "date", "format": sections}}})),
    );
}

#[test]
fn ci_a_deeply_nested_ldap_filter_is_refused() {
    let node = TestNode::start_secured(
        NODE,
        "ldap-filter",
        &["plugins.security.unsupported.restapi.allow_securityconfig_modification=true"],
    );
    let filter = "(!".repeat(20_000) + "(uid={0})" + &")".repeat(20_000);
    let backend =
        json!({"type": "ldap", "config": {"hosts": ["127.0.0.1:1"], "usersearch": filter}});
    let domain = json!({"http_enabled": true, "order": 1, "http_authenticator": {"type": "basic"}, "authentication_backend": backend});
    let config = json!({"dynamic": {"authc": {"ldap": domain}}});
    let refused = node.must(
        400,
        "PUT",
        "/_plugins/_security/api/securityconfig/config",
        Some(&config),
    );
    assert!(refused.to_string().contains("nested at most"), "{refused}");
}

#[test]
fn ci_a_deep_query_reaches_the_shards_of_other_nodes() {
    let cluster = TestCluster::start(NODE, "deep-query", 2);
    let node = cluster.any();
    node.must(
        200,
        "PUT",
        "/i",
        Some(&json!({"settings": {"number_of_shards": 2, "number_of_replicas": 0}})),
    );
    cluster.wait_for_green();
    node.must(201, "PUT", "/i/_doc/1?refresh", Some(&json!({"t": "a"})));
    let query = (0..90).fold(
        json!({"term": {"t": "a"}}),
        |inner, _| json!({"bool": {"must": [inner]}}),
    );
    let body = json!({"query": query});
    let found = node.must(200, "POST", "/i/_search", Some(&body));
    assert_eq!(
        (
            &found["_shards"]["failed"],
            &found["hits"]["total"]["value"]
        ),
        (&json!(0), &json!(1))
    );
    assert_eq!(
        node.must(
            200,
            "POST",
            "/i/_explain/1?filter_path=matched",
            Some(&body)
        )["matched"],
        true
    );
}
