//! Rules and groups on a connection in `rest` mode.

use super::{API, LIMIT, await_equal, create, documents, follower_of, write};
use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::process::{TestNode, assert_same, eventually, replication_status};

#[test]
fn ci_a_rule_finds_new_indices_and_a_group_is_paused_and_promoted_as_one() {
    let leader = TestNode::start(NODE, "rest-group-leader");
    let follower = follower_of(&leader, "rest-group", "");
    follower.must(
        200,
        "POST",
        &format!("{API}/_autofollow"),
        Some(&json!({"leader_alias": "old", "name": "logs", "pattern": "logs-*"})),
    );
    for index in ["logs-1", "shop-a"] {
        create(&leader, index, 1);
        write(&leader, index, 0..30, 7);
    }
    await_equal(&leader, &follower, "logs-1");

    let group = format!("{API}/_group/shop");
    for (option, value) in [("synchronous", json!(true)), ("apply_delay", json!("1h"))] {
        let refused = follower.must(
            400,
            "PUT",
            &group,
            Some(&json!({"leader_alias": "old", "pattern": "shop-*", (option): value})),
        );
        assert_eq!(
            refused["error"]["reason"],
            format!("[{option}] cannot be used with a connection in rest mode")
        );
    }
    leader.must(
        200,
        "PUT",
        "/shop-a/_alias/shop",
        Some(&json!({"is_write_index": true})),
    );
    follower.must(
        200,
        "PUT",
        &group,
        Some(&json!({"leader_alias": "old", "pattern": "shop-*"})),
    );
    await_equal(&leader, &follower, "shop-a");
    eventually(LIMIT, "the group syncs", || {
        follower.must(200, "GET", &format!("{group}/_status"), None)["status"] == "SYNCING"
    });
    follower.must(200, "POST", &format!("{group}/_pause"), Some(&json!({})));
    assert_eq!(replication_status(&follower, "shop-a")["status"], "PAUSED");
    write(&leader, "shop-a", 10..40, 5);
    follower.must(200, "POST", &format!("{group}/_resume"), Some(&json!({})));
    assert_eq!(
        follower.must(200, "GET", &format!("{group}/_verify?full"), None)["equal"],
        true
    );

    create(&leader, "shop-b", 2);
    write(&leader, "shop-b", 0..30, 4);
    write(&leader, "shop-a", 0..20, 2);
    follower.must(200, "POST", &format!("{group}/_promote"), Some(&json!({})));
    for index in ["shop-a", "shop-b"] {
        assert_same(&documents(&follower, index), &documents(&leader, index));
    }
    assert_eq!(
        follower.must(200, "GET", "/shop-a/_alias", None)["shop-a"]["aliases"]["shop"]["is_write_index"],
        true
    );
}

#[test]
fn ci_a_group_keeps_the_definitions_that_it_names_with_what_they_need() {
    let leader = TestNode::start(NODE, "rest-kept-leader");
    let follower = follower_of(&leader, "rest-kept", "");
    let template = |shards: u32| json!({"index_patterns": ["shop-*"], "composed_of": ["part"], "template": {"settings": {"number_of_shards": shards}}});
    let script = json!({"script": {"lang": "painless", "source": "ctx.n = 1"}});
    let kept = [
        ("/_scripts/called", script.clone()),
        ("/_scripts/shop", script),
        (
            "/_ingest/pipeline/inner",
            json!({"processors": [{"script": {"id": "called"}}]}),
        ),
        (
            "/_ingest/pipeline/shop",
            json!({"processors": [{"pipeline": {"name": "inner"}}]}),
        ),
        (
            "/_component_template/part",
            json!({"template": {"mappings": {"properties": {"id": {"type": "keyword"}}}}}),
        ),
        ("/_index_template/shop", template(2)),
        (
            "/_template/shop-old",
            json!({"index_patterns": ["old-*"], "settings": {"number_of_shards": 2}}),
        ),
    ];
    for (target, body) in &kept {
        leader.must(200, "PUT", target, Some(body));
    }
    leader.must(
        200,
        "PUT",
        "/_ingest/pipeline/other",
        Some(&json!({"processors": []})),
    );
    let policy = json!({"policy": {"description": "", "default_state": "s", "states": [{"name": "s", "actions": [], "transitions": []}]}});
    leader.must(201, "PUT", "/_plugins/_ism/policies/shop", Some(&policy));
    let names = json!(["shop*"]);
    let group = json!({"leader_alias": "old", "pattern": "shop-*", "templates": names, "pipelines": names, "scripts": names, "policies": names});
    follower.must(200, "PUT", &format!("{API}/_group/shop"), Some(&group));
    let is_kept = |target: &str| {
        follower.client().json("GET", target, None).unwrap().1
            == leader.must(200, "GET", target, None)
    };
    eventually(LIMIT, "the definitions are here", || {
        kept.iter().all(|(target, _)| is_kept(target))
    });
    follower.must(404, "GET", "/_ingest/pipeline/other", None);
    for shards in [3, 4] {
        leader.must(200, "PUT", "/_index_template/shop", Some(&template(shards)));
        eventually(LIMIT, "a change arrives", || {
            is_kept("/_index_template/shop")
        });
    }
    assert_eq!(
        follower.must(200, "GET", "/_plugins/_ism/policies/shop", None)["_version"],
        1
    );
    assert!(
        follower.log().matches("replicated a definition").count() <= kept.len() + 3,
        "what is the same is not stored again"
    );
}
