//! A document that cannot be indexed takes neither its shard nor the follower.

use crate::NODE;
use crate::cli::findings;
use serde_json::{Value, json};
use std::fs;
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually, follow, level};
use tandem_common::checked_file;

const LIMIT: Duration = Duration::from_secs(60);

/// Creates the index `i`, in which tantivy panics on every value of `n`: its stored schema has
/// another type than its mapping.
fn create_panicking(node: &mut TestNode) {
    let properties = json!({"n": {"type": "long"}, "tag": {"type": "keyword"}});
    node.must(
        200,
        "PUT",
        "/i",
        Some(
            &json!({"settings": {"number_of_replicas": 0}, "mappings": {"properties": properties}}),
        ),
    );
    retype(node);
}

/// Restarts a node, with another type for `n` in the stored schema of its only index.
fn retype(node: &mut TestNode) {
    node.terminate();
    let path = fs::read_dir(node.data().join("indices"))
        .unwrap()
        .next()
        .unwrap()
        .unwrap()
        .path()
        .join("0/index/meta.json");
    let mut meta: Value =
        serde_json::from_slice(&checked_file::unseal(&path, &fs::read(&path).unwrap()).unwrap())
            .unwrap();
    meta["schema"]
        .as_array_mut()
        .unwrap()
        .iter_mut()
        .find(|field| field["name"] == "n")
        .unwrap()["type"] = "u64".into();
    fs::write(&path, checked_file::seal(meta.to_string().as_bytes())).unwrap();
    node.restart();
    node.must(
        200,
        "GET",
        "/_cluster/health/i?wait_for_status=green&timeout=30s",
        None,
    );
}

#[test]
fn the_leader_and_the_follower_keep_the_document_count_it_and_go_on() {
    let mut leader = TestNode::start(NODE, "aside");
    let follower = TestNode::start(NODE, "aside-follower");
    create_panicking(&mut leader);
    leader.must(
        201,
        "PUT",
        "/i/_doc/bad?refresh=true",
        Some(&json!({"tag": "old"})),
    );
    follow(&leader, &follower, "i", "i");
    let has = |id: &str| {
        follower
            .client()
            .json("GET", &format!("/i/_doc/{id}"), None)
            .is_ok_and(|(status, _)| status == 200)
    };
    eventually(LIMIT, "the follower has begun", || has("bad"));
    let bad = json!({"tag": "new", "n": 1});
    leader.must(200, "PUT", "/i/_doc/bad", Some(&bad));
    leader.must(201, "PUT", "/i/_doc/later", Some(&json!({"tag": "later"})));
    eventually(LIMIT, "the follower goes on", || has("later"));
    for node in [&leader, &follower] {
        node.must(200, "POST", "/i/_refresh", None);
        let found = node.must(200, "GET", "/i/_doc/bad", None);
        assert_eq!((&found["_source"], &found["_version"]), (&bad, &json!(2)));
        assert_eq!(node.must(200, "GET", "/i/_count?q=tag:*", None)["count"], 1);
        assert_eq!(
            node.must(200, "GET", "/i/_stats/docs", None)["_all"]["primaries"]["docs"]["tandem"]["set_aside"],
            1
        );
        assert_eq!(
            findings(node, "set_aside")[0]["message"],
            "[i] has set aside 1 document whose fields could not be indexed, such as [bad]"
        );
    }
}

#[test]
fn ci_a_follower_that_cannot_index_what_its_leader_has_indexed_is_not_ready() {
    let leader = TestNode::start(NODE, "indexed");
    let mut follower = TestNode::start(NODE, "indexed-follower");
    leader.must(
        200,
        "PUT",
        "/i",
        Some(&json!({"settings": {"number_of_replicas": 0}, "mappings": {"properties": {"n": {"type": "long"}}}})),
    );
    follow(&leader, &follower, "i", "i");
    level(&follower, "i", -1);
    retype(&mut follower);
    leader.must(201, "PUT", "/i/_doc/1?refresh=true", Some(&json!({"n": 1})));
    eventually(LIMIT, "readiness names both trials", || {
        let _ = follower.client().json("POST", "/i/_refresh", None);
        let readiness = follower
            .must(200, "GET", "/_plugins/_replication/_readiness", None)
            .to_string();
        [
            r#""trial":"field_types""#,
            r#""trial":"set_aside""#,
            r#""ready":false"#,
        ]
        .iter()
        .all(|part| readiness.contains(part))
    });
}

#[test]
fn a_rule_for_documents_hides_one_that_it_cannot_judge() {
    let mut node = TestNode::start_secured(NODE, "aside-secured", &[]);
    create_panicking(&mut node);
    node.must(
        201,
        "PUT",
        "/i/_doc/secret",
        Some(&json!({"tag": "secret", "n": 1})),
    );
    node.must(
        201,
        "PUT",
        "/i/_doc/open?refresh=true",
        Some(&json!({"tag": "open"})),
    );
    let rule = json!({"bool": {"must_not": {"term": {"tag": "secret"}}}}).to_string();
    let role = json!({"index_permissions": [{"index_patterns": ["i"], "allowed_actions": ["read"], "dls": rule}]});
    node.must(
        201,
        "PUT",
        "/_plugins/_security/api/roles/reader",
        Some(&role),
    );
    let password = "seven quiet Herons, 41";
    node.must(
        201,
        "PUT",
        "/_plugins/_security/api/internalusers/u",
        Some(&json!({"password": password, "opendistro_security_roles": ["reader"]})),
    );
    let reader = node.client_as("u", password);
    assert_eq!(reader.must(200, "GET", "/i/_count", None)["count"], 1);
    reader.must(404, "GET", "/i/_doc/secret", None);
    node.must(200, "GET", "/i/_doc/secret", None);
}
