//! What a rejoin drops of an index: its fields come back with any type, and its fields, aliases and
//! settings are kept.

use crate::NODE;
use crate::lost_writes::LOST;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually, follow, level, replication_status};

const LIMIT: Duration = Duration::from_secs(60);

/// Returns two clusters that both lead the index `m`, which has one shared document.
fn forked(name: &str) -> (TestNode, TestNode) {
    let east = TestNode::start(NODE, &format!("{name}-east"));
    let west = TestNode::start(NODE, &format!("{name}-west"));
    east.must(
        200,
        "PUT",
        "/m",
        Some(&json!({"settings": {"number_of_replicas": 0}})),
    );
    east.must(201, "PUT", "/m/_doc/shared", Some(&json!({"v": 0})));
    follow(&east, &west, "m", "m");
    level(&west, "m", 0);
    promote(&west);
    (east, west)
}

fn promote(node: &TestNode) {
    node.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"indices": ["m"]})),
    );
}

fn rejoin(node: &TestNode, leader: &TestNode) {
    follow(leader, node, "m", "m");
    eventually(LIMIT, "the resync is done", || {
        replication_status(node, "m")["tandem"]["delta"]["state"] == "done"
    });
}

fn finds(node: &TestNode, query: &str, count: u64) {
    eventually(LIMIT, &format!("[{query}] finds {count}"), || {
        let _ = node.client().json("POST", "/m/_refresh", None);
        node.client()
            .json("GET", &format!("/m/_count?q={query}"), None)
            .is_ok_and(|(_, found)| found["count"] == count)
    });
}

#[test]
fn ci_a_field_that_a_rejoin_has_dropped_comes_back_with_another_type() {
    let (mut east, west) = forked("retyped");
    east.must(
        200,
        "PUT",
        "/m/_mapping",
        Some(&json!({"properties": {"sku": {"type": "keyword"}}})),
    );
    east.must(
        201,
        "PUT",
        "/m/_doc/lost",
        Some(&json!({"price": 1.5, "sku": "AB"})),
    );
    rejoin(&east, &west);
    let lamp = json!({"price": 2, "sku": "red lamp"});
    let finds_lamps = |node: &TestNode, count: u64| {
        for (query, count) in [("price:2", count), ("sku:lamp", count), ("v:0", 1)] {
            finds(node, query, count);
        }
    };
    west.must(201, "PUT", "/m/_doc/1", Some(&lamp));
    finds_lamps(&east, 1);
    east.terminate();
    east.restart();
    west.must(201, "PUT", "/m/_doc/2", Some(&lamp));
    finds_lamps(&east, 2);

    let write = east.must(200, "GET", &format!("{LOST}/m"), None)["writes"][0].take();
    assert_eq!(
        (&write["_id"], &write["conflict"]),
        (&json!("lost"), &json!("field_type")),
        "{write}"
    );
    assert_eq!(
        east.must(200, "GET", LOST, None)["definitions"][0]["differs"],
        json!(["price", "sku"])
    );
    assert_eq!(
        east.must(200, "POST", &format!("{LOST}/m/_replay"), None)["conflicts"],
        1
    );
    assert_eq!(
        east.must(
            200,
            "POST",
            &format!("{LOST}/m/_replay"),
            Some(&json!({"conflicts": "overwrite"}))
        )["written"],
        1
    );
    finds(&east, "sku:ab", 1);

    promote(&east);
    east.must(201, "PUT", "/m/_doc/3", Some(&lamp));
    finds_lamps(&east, 3);
}

#[test]
fn ci_lost_fields_aliases_and_settings_are_listed_and_brought_back() {
    let (east, west) = forked("parts");
    let fields = json!({"place": {"type": "geo_point"}, "sku": {"type": "keyword"}});
    let alias = json!({"filter": {"term": {"sku": "AB-1"}}});
    east.must(
        200,
        "PUT",
        "/m/_mapping",
        Some(&json!({"properties": fields})),
    );
    east.must(200, "PUT", "/m/_alias/some", Some(&alias));
    east.must(
        200,
        "PUT",
        "/m/_settings",
        Some(&json!({"max_result_window": 12_345})),
    );
    east.must(
        201,
        "PUT",
        "/m/_doc/lost",
        Some(&json!({"place": {"lat": 1, "lon": 2}, "sku": "AB-1"})),
    );
    rejoin(&east, &west);
    let definitions = || {
        east.must(200, "GET", LOST, None)["definitions"]
            .as_array()
            .unwrap()
            .clone()
    };
    let listed = definitions();
    let lost: Value = listed
        .iter()
        .map(|one| (one["type"].as_str().unwrap(), one["lost"].clone()))
        .collect();
    let settings = json!({"index.max_result_window": "12345"});
    assert_eq!(
        lost,
        json!({"index_mapping": fields, "index_aliases": {"some": alias}, "index_settings": settings})
    );

    let mapped =
        || west.must(200, "GET", "/m/_mapping", None)["m"]["mappings"]["properties"].take();
    assert_eq!(
        east.must(200, "POST", &format!("{LOST}/m/_replay?dry_run=true"), None)["written"],
        1
    );
    assert!(mapped()["place"].is_null());
    assert_eq!(
        east.must(200, "POST", &format!("{LOST}/m/_replay"), None)["written"],
        1
    );
    assert_eq!(
        (&mapped()["place"], &mapped()["sku"]),
        (&fields["place"], &fields["sku"])
    );

    let restore = |one: &Value| {
        format!(
            "/_plugins/_replication/_deleted/{}/_restore",
            one["id"].as_str().unwrap()
        )
    };
    east.must(200, "POST", &restore(&listed[1]), None);
    west.must(
        200,
        "PUT",
        "/m/_settings",
        Some(&json!({"max_result_window": 777})),
    );
    east.must(400, "POST", &restore(&listed[2]), None);
    east.must(
        200,
        "POST",
        &restore(&listed[2]),
        Some(&json!({"overwrite": true})),
    );
    let index = west.must(200, "GET", "/m", None)["m"].take();
    assert_eq!(
        (
            &index["aliases"]["some"],
            &index["settings"]["index"]["max_result_window"]
        ),
        (&alias, &json!("12345"))
    );
    eventually(LIMIT, "nothing is listed any more", || {
        definitions().is_empty()
    });
}
