//! Lost writes are listed, read and replayed.

use crate::NODE;
use crate::cli::{at, findings, follow_advice};
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually, follow, level, replication_status};

pub(crate) const LOST: &str = "/_plugins/_replication/_lost_writes";
const LIMIT: Duration = Duration::from_secs(60);

/// Saves a file as a release before 0.11 did. An operation has an id, a version and, unless it is a
/// deletion, a source.
pub(crate) fn save(node: &TestNode, index: &str, operations: &[(String, u32, Option<Value>)]) {
    let mut lines = String::new();
    for (seq_no, (id, version, source)) in operations.iter().enumerate() {
        let mut line = json!({"reason": "dropped_delete", "_id": id, "_seq_no": seq_no, "_primary_term": 1, "_version": version});
        if let Some(source) = source {
            (line["reason"], line["_source"]) = ("dropped".into(), source.clone());
        }
        lines.push_str(&format!("{line}\n"));
    }
    let folder = node.data().join("dropped").join(index);
    std::fs::create_dir_all(&folder).unwrap();
    std::fs::write(folder.join("shard-0-1700000000000-0000abcd.ndjson"), lines).unwrap();
}

/// Returns `written`, `present`, `discarded`, `conflicts` and `failed` of a replay.
fn replay(node: &TestNode, target: &str, body: &Value) -> [u64; 5] {
    let mut body = body.clone();
    let mut counts = [0; 5];
    loop {
        let report = node.must(200, "POST", &format!("{LOST}/{target}"), Some(&body));
        for (count, key) in
            counts
                .iter_mut()
                .zip(["written", "present", "discarded", "conflicts", "failed"])
        {
            *count += report[key].as_u64().unwrap();
        }
        if report["next"].is_null() {
            return counts;
        }
        body["after"] = report["next"].clone();
    }
}

fn list(node: &TestNode) -> Value {
    node.must(200, "GET", LOST, None)
}

#[test]
fn a_former_leader_replays_its_lost_writes_in_the_new_one() {
    let old = TestNode::start(NODE, "lost-old");
    let new = TestNode::start(NODE, "lost-new");
    let stamp = json!({"processors": [{"script": {"source": "ctx.passes += 1"}}]});
    for node in [&old, &new] {
        node.must(200, "PUT", "/_ingest/pipeline/stamp", Some(&stamp));
    }
    old.must(
        200,
        "PUT",
        "/o",
        Some(&json!({"settings": {"number_of_replicas": 0, "final_pipeline": "stamp"}})),
    );
    let write = |node: &TestNode, status: u16, id: &str, by: &str| {
        node.must(
            status,
            "PUT",
            &format!("/o/_doc/{id}"),
            Some(&json!({"by": by, "passes": 0})),
        );
    };
    for id in ["changed", "deleted", "removed", "updated"] {
        write(&old, 201, id, "both");
    }
    follow(&old, &new, "o", "o");
    level(&new, "o", 3);
    new.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"indices": ["o"]})),
    );
    write(&old, 201, "created?routing=r", "old");
    for id in ["changed", "deleted", "updated"] {
        write(&old, 200, id, "old");
    }
    old.must(200, "DELETE", "/o/_doc/removed", None);
    write(&new, 200, "changed", "new");
    new.must(200, "DELETE", "/o/_doc/deleted", None);
    follow(&new, &old, "o", "o");
    eventually(LIMIT, "the resync is done", || {
        replication_status(&old, "o")["tandem"]["delta"]["state"] == "done"
    });

    let found = findings(&old, "lost_writes");
    assert!(
        found[0]["message"]
            .as_str()
            .unwrap()
            .contains("5 lost writes"),
        "{found:?}"
    );
    follow_advice(&old, &found[0]["commands"][0]);
    let page = old.must(200, "GET", &format!("{LOST}/o"), None);
    let writes = page["writes"].as_array().unwrap();
    let states: Vec<&str> = writes
        .iter()
        .map(|write| {
            write["conflict"]
                .as_str()
                .or(write["status"].as_str())
                .unwrap()
        })
        .collect();
    assert_eq!(
        states,
        ["changed", "ready", "deleted", "ready", "ready"],
        "{page}"
    );
    assert_eq!(
        (
            &writes[0]["lost"]["_source"]["by"],
            &writes[0]["current"]["_source"]["by"]
        ),
        (&json!("old"), &json!("new"))
    );

    assert_eq!(
        replay(&old, "o/_replay?dry_run=true", &json!({})),
        [3, 0, 0, 2, 0]
    );
    new.must(200, "GET", "/o/_doc/removed", None);
    at(&old, "dr lost-writes replay --yes")
        .ends_with(3)
        .says(&["3 written", "2 in conflict"]);
    let created = new.must(200, "GET", "/o/_doc/created?routing=r", None);
    assert_eq!(
        (&created["_routing"], &created["_source"]),
        (&json!("r"), &json!({"by": "old", "passes": 1}))
    );
    new.must(404, "GET", "/o/_doc/removed", None);
    // A repeated replay does not undo what has happened since.
    new.must(200, "DELETE", "/o/_doc/created?routing=r", None);
    assert_eq!(replay(&old, "_replay", &json!({})), [0, 0, 0, 2, 0]);
    // Nor does a decision on a version that is no longer the current one.
    let decision =
        |seq_no: &Value| json!({"ids": ["changed"], "conflicts": "overwrite", "if_seq_no": seq_no});
    let newer = new.must(
        200,
        "PUT",
        "/o/_doc/changed",
        Some(&json!({"by": "newer", "passes": 0})),
    );
    assert_eq!(
        replay(
            &old,
            "o/_replay",
            &decision(&writes[0]["current"]["_seq_no"])
        ),
        [0, 0, 0, 1, 0]
    );
    assert_eq!(
        replay(&old, "o/_replay", &decision(&newer["_seq_no"])),
        [1, 0, 0, 0, 0]
    );
    assert_eq!(
        new.must(200, "GET", "/o/_doc/changed", None)["_source"]["by"],
        "old"
    );

    old.must(400, "DELETE", &format!("{LOST}/o"), None);
    at(&old, "dr lost-writes discard o --yes")
        .ends_with(0)
        .says(&["1 lost write discarded"]);
    assert!(findings(&old, "lost_writes").is_empty());
    at(&old, "dr lost-writes purge o --yes").ends_with(0);
    assert_eq!(list(&old)["indices"], json!([]));
}

#[test]
fn a_replay_keeps_external_versions() {
    let old = TestNode::start(NODE, "versions-old");
    let new = TestNode::start(NODE, "versions-new");
    let write = |node: &TestNode, status: u16, id: &str, version: u32, text: &str| {
        let path = format!("/o/_doc/{id}?version={version}&version_type=external");
        node.must(status, "PUT", &path, Some(&json!({"text": text})));
    };
    for id in ["changed", "same"] {
        write(&old, 201, id, 10, "both");
    }
    follow(&old, &new, "o", "o");
    level(&new, "o", 1);
    new.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"indices": ["o"]})),
    );
    write(&old, 200, "changed", 500, "old");
    write(&old, 200, "same", 500, "both");
    write(&old, 201, "created", 500, "old");
    follow(&new, &old, "o", "o");
    eventually(LIMIT, "the resync is done", || {
        replication_status(&old, "o")["tandem"]["delta"]["state"] == "done"
    });

    assert_eq!(
        replay(&old, "o/_replay", &json!({"conflicts": "overwrite"})),
        [3, 0, 0, 0, 0]
    );
    for id in ["changed", "same", "created"] {
        assert_eq!(
            new.must(200, "GET", &format!("/o/_doc/{id}"), None)["_version"],
            500
        );
        write(&new, 409, id, 499, "stale");
    }
}

#[test]
fn a_deleted_document_stays_a_conflict_without_its_history() {
    let node = TestNode::start(NODE, "lost-trimmed");
    for id in ["erased", "kept"] {
        node.must(201, "PUT", &format!("/source/_doc/{id}"), Some(&json!({})));
    }
    node.must(200, "DELETE", "/source/_doc/erased", None);

    // A clone has the documents and no history, as an index has once its history is trimmed.
    let block = |is_blocked: bool| json!({"settings": {"index.blocks.write": is_blocked}});
    node.must(200, "PUT", "/source/_settings", Some(&block(true)));
    node.must(200, "PUT", "/source/_clone/o", Some(&block(false)));
    save(&node, "o", &[("erased".to_owned(), 1, Some(json!({})))]);
    assert_eq!(replay(&node, "o/_replay", &json!({})), [0, 0, 0, 1, 0]);
}

#[test]
fn files_of_earlier_releases_are_replayed_into_data_streams_and_other_indices() {
    let node = TestNode::start(NODE, "lost-files");
    node.must(
        200,
        "PUT",
        "/_index_template/logs",
        Some(&json!({"index_patterns": ["logs"], "data_stream": {}})),
    );
    node.must(200, "PUT", "/_data_stream/logs", None);
    node.must(200, "POST", "/logs/_rollover", None);
    let event =
        |id: &str, version: u32| (id.to_owned(), version, Some(json!({"@timestamp": version})));
    save(
        &node,
        ".ds-logs-000001",
        &[
            event("a", 1),
            event("b", 1),
            event("a", 2),
            ("b".to_owned(), 2, None),
        ],
    );
    save(&node, "gone", &[event("c", 7)]);
    assert_eq!(replay(&node, "_replay", &json!({})), [1, 1, 0, 1, 0]);
    assert_eq!(
        node.must(200, "GET", "/.ds-logs-000001/_doc/a", None)["_source"]["@timestamp"],
        2
    );
    assert_eq!(
        node.must(200, "GET", &format!("{LOST}/gone"), None)["writes"][0]["conflict"],
        "index_missing"
    );
    assert_eq!(
        replay(&node, "gone/_replay", &json!({"target": "logs"})),
        [1, 0, 0, 0, 0]
    );
    node.must(200, "GET", "/.ds-logs-000002/_doc/c", None);

    node.must(201, "PUT", "/retried/_doc/d", Some(&json!({})));
    node.must(200, "DELETE", "/retried/_doc/d", None);
    save(&node, "retried", &[event("d", 1)]);
    assert_eq!(
        node.must(200, "GET", &format!("{LOST}/retried"), None)["writes"][0]["conflict"],
        "deleted"
    );
    node.must(200, "POST", &format!("{LOST}/retried/_discard"), None);

    // An index that was made anew loses another write to the same id, under the same numbers.
    let folder = node.data().join("dropped/retried");
    let line = json!({"reason": "dropped", "_id": "d", "_seq_no": 0, "_primary_term": 1, "_version": 1, "_source": {"n": 777}});
    std::fs::write(
        folder.join("shard-0-1700000000001-0000abce.ndjson"),
        format!("{line}\n"),
    )
    .unwrap();
    assert_eq!(
        node.must(200, "GET", &format!("{LOST}/retried"), None)["writes"][0]["lost"]["_source"]["n"],
        777
    );
    node.must(400, "DELETE", &format!("{LOST}/retried"), None);
    assert_eq!(
        node.must(200, "POST", &format!("{LOST}/retried/_discard"), None)["discarded"],
        1
    );

    // This is what a replay leaves that is interrupted between its write and its mark.
    std::fs::remove_file(
        node.data()
            .join("dropped/.ds-logs-000001/shard-0-1700000000000-0000abcd.marks"),
    )
    .unwrap();
    assert_eq!(replay(&node, "_replay", &json!({})), [0, 2, 0, 0, 0]);
    for (target, body) in [
        ("gone/_replay", json!({"ids": []})),
        ("gone/_discard", json!({"after": "x"})),
        ("a%2Fb/_replay", json!({})),
    ] {
        node.must(400, "POST", &format!("{LOST}/{target}"), Some(&body));
    }
}

#[test]
fn ci_copies_on_several_nodes_count_once_and_a_lost_node_is_named() {
    let mut cluster = TestCluster::start(NODE, "lost-copies", 3);
    cluster.nodes[0].must(
        200,
        "PUT",
        "/o",
        Some(&json!({"settings": {"number_of_replicas": 0}})),
    );
    let operations: Vec<_> = (0..2_500)
        .map(|n| (format!("{n:04}"), 1, Some(json!({"n": n}))))
        .collect();
    save(&cluster.nodes[1], "o", &operations[..1_200]);
    save(&cluster.nodes[2], "o", &operations);
    assert_eq!(list(&cluster.nodes[0])["indices"][0]["pending"], 2_500);
    let first = cluster.nodes[0].must(200, "GET", &format!("{LOST}/o?size=1000"), None);
    let second = cluster.nodes[1].must(
        200,
        "GET",
        &format!("{LOST}/o?after={}", first["next"].as_str().unwrap()),
        None,
    );
    assert_eq!(
        (&first["writes"][999]["_id"], &second["writes"][0]["_id"]),
        (&json!("0999"), &json!("1000"))
    );
    assert_eq!(
        replay(&cluster.nodes[0], "o/_replay", &json!({})),
        [2_500, 0, 0, 0, 0]
    );

    cluster.nodes[2].kill();
    let listing = list(&cluster.nodes[0]);
    assert_eq!(
        (
            &listing["indices"][0]["replayed"],
            listing["failures"].as_array().unwrap().len()
        ),
        (&json!(1_200), 1),
        "{listing}"
    );
    cluster.nodes[0].must(400, "DELETE", &format!("{LOST}/o"), None);
}

#[test]
fn ci_definitions_that_a_rejoin_replaces_are_shown_without_secrets_and_restored_on_the_leader() {
    const GROUP: &str = "/_plugins/_replication/_group/standby";
    let mut east = TestNode::start(NODE, "east");
    let west = TestNode::start(NODE, "west");
    let connect = |node: &TestNode, other: &TestNode| {
        let settings = json!({"cluster.remote.other.seeds": [other.seed()], "plugins.replication.standby.allowed_clusters": ["east", "west"]});
        node.must(
            200,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": settings})),
        );
    };
    let describe = |node: &TestNode, text: &str| {
        node.must(
            200,
            "PUT",
            "/_ingest/pipeline/p",
            Some(&json!({"description": text, "processors": []})),
        );
    };
    connect(&east, &west);
    connect(&west, &east);
    east.must(
        200,
        "PUT",
        "/shop-a",
        Some(&json!({"settings": {"number_of_replicas": 0}})),
    );
    for index in [
        "shop-b",
        "shop-c",
        "shop-deleted",
        "shop-reset",
        "shop-target",
    ] {
        east.must(
            200,
            "PUT",
            &format!("/{index}"),
            Some(&json!({"settings": {"number_of_replicas": 0}})),
        );
    }
    east.must(
        200,
        "PUT",
        "/shop-reset/_settings",
        Some(&json!({"max_result_window": 77})),
    );
    east.must(200, "PUT", "/shop-a/_alias/both", None);
    east.must(200, "PUT", "/shop-a/_alias/cur", None);
    east.must(200, "PUT", "/shop-a/_alias/revoked", None);
    east.must(
        200,
        "PUT",
        "/_ingest/pipeline/old",
        Some(&json!({"processors": []})),
    );
    west.must(
        200,
        "PUT",
        GROUP,
        Some(&json!({"leader_alias": "other", "pattern": "shop-*", "standby": true})),
    );
    for index in [
        "shop-a",
        "shop-b",
        "shop-c",
        "shop-deleted",
        "shop-reset",
        "shop-target",
    ] {
        level(&west, index, -1);
    }
    west.must(200, "POST", &format!("{GROUP}/_pause"), None);
    east.must(200, "DELETE", "/_ingest/pipeline/old", None);
    east.must(200, "DELETE", "/shop-a/_alias/revoked", None);
    let move_alias = |node: &TestNode, alias: &str, to: &str| {
        let moved = json!([{"remove": {"index": "shop-a", "alias": alias}}, {"add": {"index": to, "alias": alias}}]);
        node.must(200, "POST", "/_aliases", Some(&json!({"actions": moved})));
    };
    move_alias(&east, "cur", "shop-b");
    move_alias(&east, "both", "shop-target");
    east.must(200, "DELETE", "/shop-deleted", None);
    east.must(
        200,
        "PUT",
        "/shop-reset/_settings",
        Some(&json!({"max_result_window": null})),
    );
    east.must(201, "PUT", "/shop-c/_doc/1", Some(&json!({"price": 1.5})));
    describe(&east, "of east");
    let channel = json!({"config_id": "team", "config": {"name": "n", "config_type": "slack", "slack": {"url": "http://127.0.0.1:1/secret"}}});
    east.must(
        200,
        "POST",
        "/_plugins/_notifications/configs",
        Some(&channel),
    );
    east.kill();
    west.must(200, "POST", &format!("{GROUP}/_promote"), None);
    describe(&west, "of west");
    west.must(
        200,
        "PUT",
        "/_ingest/pipeline/new",
        Some(&json!({"processors": []})),
    );
    west.must(200, "PUT", "/shop-a/_alias/added", None);
    move_alias(&west, "both", "shop-b");
    west.must(
        201,
        "PUT",
        "/shop-c/_doc/2",
        Some(&json!({"price": "cheap"})),
    );
    east.restart();
    east.must(200, "GET", "/_cluster/health?wait_for_status=green", None);
    at(
        &east,
        "replication rejoin --group standby --from other --yes",
    )
    .ends_with(0)
    .says(&["dr lost-writes", "shop-c is retired whole"]);

    eventually(LIMIT, "the deleted index is listed", || {
        list(&east).to_string().contains("index_deletion")
    });
    let listing = list(&east);
    let named = |name: &str| {
        listing["definitions"]
            .as_array()
            .unwrap()
            .iter()
            .find(|one| one["name"] == name)
            .unwrap()
            .clone()
    };
    assert!(
        named("team")["conflict"] == false && !listing.to_string().contains("secret"),
        "{listing}"
    );
    assert_eq!(
        (
            &named("p")["lost"]["description"],
            &named("p")["current"]["description"]
        ),
        (&json!("of east"), &json!("of west"))
    );
    assert_eq!(findings(&east, "lost_definitions").len(), 1);
    describe(&west, "newer");
    let seen = named("p");
    let restore = |id: &Value| {
        format!(
            "/_plugins/_replication/_deleted/{}/_restore",
            id.as_str().unwrap()
        )
    };
    east.must(
        409,
        "POST",
        &restore(&seen["id"]),
        Some(&json!({"overwrite": true, "if_digest": seen["current_digest"]})),
    );
    let current = || {
        list(&east)["definitions"]
            .as_array()
            .unwrap()
            .iter()
            .find(|one| one["name"] == "p")
            .unwrap()
            .clone()
    };
    eventually(LIMIT, "east has the newer version", || {
        current()["current"]["description"] == "newer"
    });
    let command = format!(
        "dr undelete restore p --overwrite --if-digest {}",
        current()["current_digest"].as_str().unwrap()
    );
    at(&east, &command).ends_with(0);
    assert_eq!(
        west.must(200, "GET", "/_ingest/pipeline/p", None)["p"]["description"],
        "of east"
    );

    assert_eq!(listing["retired"][0]["index"], "shop-c", "{listing}");
    assert!(findings(&east, "only_in_standby").is_empty());
    // What only the new leader has created is no lost deletion.
    assert!(
        listing["definitions"]
            .as_array()
            .unwrap()
            .iter()
            .all(|one| one["name"] != "new"),
        "{listing}"
    );
    assert_eq!(
        (&named("old")["deletion"], &named("shop-a")["lost"]),
        (&json!(true), &json!({"revoked": null}))
    );
    let repeat = |one: Value| {
        east.must(400, "POST", &restore(&one["id"]), None);
        east.must(
            200,
            "POST",
            &restore(&one["id"]),
            Some(&json!({"overwrite": true})),
        );
    };
    repeat(named("old"));
    west.must(404, "GET", "/_ingest/pipeline/old", None);
    repeat(named("shop-b"));
    assert_eq!(
        west.must(200, "GET", "/_alias/cur", None),
        json!({"shop-b": {"aliases": {"cur": {}}}})
    );
    repeat(named("shop-a"));
    assert_eq!(
        west.must(200, "GET", "/shop-a/_alias", None),
        json!({"shop-a": {"aliases": {"added": {}}}})
    );
    repeat(named("shop-target"));
    assert_eq!(
        west.must(200, "GET", "/_alias/both", None),
        json!({"shop-target": {"aliases": {"both": {}}}})
    );
    assert_eq!(
        (
            &named("shop-deleted")["deletion"],
            &named("shop-reset")["lost"]
        ),
        (&json!(true), &json!({"index.max_result_window": null}))
    );
    repeat(named("shop-reset"));
    assert!(
        !west
            .must(200, "GET", "/shop-reset/_settings", None)
            .to_string()
            .contains("max_result_window")
    );
    repeat(named("shop-deleted"));
    west.must(404, "GET", "/shop-deleted", None);
}
