//! Rules and groups on a connection in `rest` mode.

use super::{API, LIMIT, await_equal, create, documents, follower_of, write};
use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::process::{TestNode, assert_same, eventually, replication_status};

#[test]
fn a_rule_finds_new_indices_and_a_group_is_paused_and_promoted_as_one() {
    let leader = TestNode::start(NODE, "rest-group-leader");
    let follower = follower_of(&leader, "rest-group", "");
    follower.must(200, "POST", &format!("{API}/_autofollow"), Some(&json!({"leader_alias": "old", "name": "logs", "pattern": "logs-*"})));
    for index in ["logs-1", "shop-a"] {
        create(&leader, index, 1);
        write(&leader, index, 0..30, 7);
    }
    await_equal(&leader, &follower, "logs-1");

    let group = format!("{API}/_group/shop");
    for (option, value) in [("synchronous", json!(true)), ("apply_delay", json!("1h")), ("templates", json!(["*"]))] {
        let refused = follower.must(400, "PUT", &group, Some(&json!({"leader_alias": "old", "pattern": "shop-*", (option): value})));
        assert_eq!(refused["error"]["reason"], format!("[{option}] cannot be used with a connection in rest mode"));
    }
    leader.must(200, "PUT", "/shop-a/_alias/shop", Some(&json!({"is_write_index": true})));
    follower.must(200, "PUT", &group, Some(&json!({"leader_alias": "old", "pattern": "shop-*"})));
    await_equal(&leader, &follower, "shop-a");
    eventually(LIMIT, "the group syncs", || follower.must(200, "GET", &format!("{group}/_status"), None)["status"] == "SYNCING");
    follower.must(200, "POST", &format!("{group}/_pause"), Some(&json!({})));
    assert_eq!(replication_status(&follower, "shop-a")["status"], "PAUSED");
    write(&leader, "shop-a", 10..40, 5);
    follower.must(200, "POST", &format!("{group}/_resume"), Some(&json!({})));
    assert_eq!(follower.must(200, "GET", &format!("{group}/_verify?full"), None)["equal"], true);

    create(&leader, "shop-b", 2);
    write(&leader, "shop-b", 0..30, 4);
    write(&leader, "shop-a", 0..20, 2);
    follower.must(200, "POST", &format!("{group}/_promote"), Some(&json!({})));
    for index in ["shop-a", "shop-b"] {
        assert_same(&documents(&follower, index), &documents(&leader, index));
    }
    assert_eq!(follower.must(200, "GET", "/shop-a/_alias", None)["shop-a"]["aliases"]["shop"]["is_write_index"], true);
}
