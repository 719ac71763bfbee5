//! Indices, aliases, data streams, mappings and blocks through takeovers and rejoins.

use super::*;
use crate::groups::{clusters, create, definition, has, write};
use crate::lead::regions::write_eventually;
use tandem_cluster_tests::process::replication_status;

/// Creates `shop-v1` with ten documents behind the alias `products`.
fn create_v1(east: &TestNode) {
    create_behind(east, "shop-v1", "products");
    (0..10).for_each(|id| write(east, "products", &id.to_string()));
    assert_eq!(count(east, "products"), Some(10));
}

/// Reindexes into `shop-v2`, which replaces `shop-v1` in one step, and deletes a document.
fn move_to_v2(east: &TestNode) {
    create(east, "shop-v2");
    east.must(
        200,
        "POST",
        "/_reindex?refresh=true",
        Some(&json!({"source": {"index": "shop-v1"}, "dest": {"index": "shop-v2"}})),
    );
    let actions = json!([{"add": {"index": "shop-v2", "alias": "products"}}, {"remove_index": {"index": "shop-v1"}}]);
    east.must(200, "POST", "/_aliases", Some(&json!({"actions": actions})));
    east.must(200, "DELETE", "/products/_doc/0", None);
}

/// East commits a change that west never hears of and that is not acknowledged. Then west takes
/// over. Returns the status of the response, if there was one.
fn lose_east_after(
    regions: &mut Regions,
    target: &'static str,
    body: Option<Value>,
    is_committed: impl Fn(&TestNode) -> bool,
) -> Option<u16> {
    regions.sides[WEST].pause();
    let client = regions.sides[EAST].client();
    let request = std::thread::spawn(move || {
        client
            .json("POST", target, body.as_ref())
            .ok()
            .map(|(status, _)| status)
    });
    becomes(true, || is_committed(&regions.sides[EAST]));
    regions.sides.iter_mut().for_each(TestNode::kill);
    regions.sides[WEST].restart();
    wait_until_promoted(&regions.sides[WEST]);
    request.join().unwrap()
}

#[test]
fn ci_an_alias_that_was_moved_with_remove_index_covers_one_index_after_a_takeover() {
    let mut regions = protected(|east, _| create_v1(east));
    move_to_v2(&regions.sides[EAST]);
    lose(&mut regions, EAST);
    let west = &regions.sides[WEST];
    assert_eq!(indices(west), ["shop-orders", "shop-v2"]);
    assert_eq!(count(west, "products"), Some(9));
    west.must(404, "GET", "/products/_doc/0", None);
    west.must(200, "GET", "/products/_doc/1", None);
    assert_eq!(written_to(west, "products"), "shop-v2");
}

#[test]
fn under_a_rule_the_follower_of_a_removed_index_loses_its_alias_and_keeps_its_name() {
    let [east, west] = clusters(["east", "west"]);
    create_v1(&east);
    let mut rule = definition(&east, &west);
    rule["name"] = json!("shop");
    west.must(200, "POST", &format!("{CCR}/_autofollow"), Some(&rule));
    becomes(Some(10), || count(&west, "products"));
    move_to_v2(&east);
    becomes(Some(9), || count(&west, "products"));
    becomes("PAUSED", || {
        replication_status(&west, "shop-v1")["status"].clone()
    });
    assert_eq!(
        (count(&west, "products"), count(&west, "shop-v1")),
        (Some(9), Some(10))
    );
}

#[test]
fn ci_indices_that_were_deleted_while_a_region_was_down_do_not_come_back_with_it() {
    let mut regions = protected(|east, _| create_behind(east, "shop-000001", "events"));
    written_to(&regions.sides[EAST], "events");
    lose(&mut regions, EAST);
    let west = &regions.sides[WEST];
    assert_eq!(roll_over(west, "events"), "shop-000002");
    written_to(west, "events");
    west.must(200, "DELETE", "/shop-000001", None);
    rejoin(&mut regions, EAST);
    switch_to(&regions, EAST);
    assert_eq!(written_to(&regions.sides[EAST], "events"), "shop-000002");
    for side in &regions.sides {
        assert_eq!(indices(side), ["shop-000002", "shop-orders"]);
        becomes(Some(2), || count(side, "events"));
    }
    assert_eq!(retired_names(&regions.sides[EAST]), ["shop-000001"]);
}

#[test]
fn ci_a_backing_index_that_only_the_old_leader_made_does_not_block_the_next_rollover() {
    let mut regions = protected(|east, west| {
        put_stream_template(east);
        put_stream_template(west);
        written_to(east, "shop-logs");
    });
    lose_east_after(&mut regions, "/shop-logs/_rollover", None, |east| {
        backing_indices(east).len() == 2
            && get(
                east,
                "/_cluster/health?wait_for_status=yellow&wait_for_no_initializing_shards=true",
            )["timed_out"]
                == false
    });
    rejoin(&mut regions, EAST);
    let [east, west] = &regions.sides;
    assert_eq!(backing_indices(east), [".ds-shop-logs-000001"]);
    assert_eq!(
        west.must(200, "POST", "/shop-logs/_rollover", None)["new_index"],
        ".ds-shop-logs-000002"
    );
    assert_eq!(written_to(west, "shop-logs"), ".ds-shop-logs-000002");
    becomes(Some(2), || count(east, "shop-logs"));
    assert_eq!(retired_names(east), [".ds-shop-logs-000002"]);
}

#[test]
fn nightly_a_field_that_the_two_regions_mapped_differently_gets_the_type_of_the_leader() {
    let price_type = |node: &TestNode| {
        get(node, "/shop-orders/_mapping")["shop-orders"]["mappings"]["properties"]["price"]["type"]
            .clone()
    };
    let mut regions = protected(|_, _| {});
    write_eventually(&regions.sides[EAST], 0);
    // A strict leader sequences no write once its follower has been silent for 3 s. This one does,
    // and waits longer than the test runs.
    put(
        &regions.sides[WEST],
        &format!("{GROUP}/_alone_after"),
        &json!({"alone_after": "5m"}),
    );
    let status = lose_east_after(
        &mut regions,
        "/shop-orders/_doc/whole",
        Some(json!({"price": 5})),
        |east| price_type(east) == "long" && get(east, "/shop-orders/_doc/whole")["found"] == true,
    );
    assert!(status.is_none_or(|status| status >= 500), "{status:?}");
    regions.sides[WEST].must(
        201,
        "PUT",
        "/shop-orders/_doc/half",
        Some(&json!({"price": 2.5})),
    );
    rejoin(&mut regions, EAST);
    write(&regions.sides[WEST], "shop-orders", "last");
    lose(&mut regions, WEST);
    let east = &regions.sides[EAST];
    assert_eq!(price_type(east), "float");
    assert_eq!(
        ["0", "half", "last", "whole"].map(|id| has(east, "shop-orders", id)),
        [true, true, true, false]
    );
}

#[test]
fn ci_a_write_block_holds_after_a_takeover_until_it_is_lifted() {
    let mut regions = protected(|_, _| {});
    regions.sides[EAST].must(200, "PUT", "/shop-orders/_block/write", None);
    lose(&mut regions, EAST);
    let west = &regions.sides[WEST];
    let refused = west.must(403, "PUT", "/shop-orders/_doc/1", Some(&json!({})));
    assert!(
        refused["error"]["reason"]
            .as_str()
            .unwrap()
            .contains("FORBIDDEN/8/"),
        "{refused}"
    );
    put(
        west,
        "/shop-orders/_settings",
        &json!({"index.blocks.write": false}),
    );
    write(west, "shop-orders", "1");
    rejoin(&mut regions, EAST);
    switch_to(&regions, EAST);
    write(&regions.sides[EAST], "shop-orders", "2");
}

#[test]
fn ci_a_group_keeps_pipelines_and_templates_in_the_other_direction_after_a_takeover() {
    let mut regions = Regions::start();
    create(&regions.sides[EAST], "shop-orders");
    let mut group = json!({"leader_alias": "east", "pattern": "shop-*", "pipelines": ["*"], "templates": ["*"], "synchronous": true});
    group["failover"] = json!({"witnesses": ["w"], "lease": LEASE});
    put(&regions.sides[WEST], GROUP, &group);
    assert_eq!(regions.leader_with_heir(), EAST);
    lose(&mut regions, EAST);
    rejoin(&mut regions, EAST);
    let [east, west] = &regions.sides;
    put(west, "/_ingest/pipeline/later", &json!({"processors": []}));
    put_stream_template(west);
    becomes(true, || {
        get(east, "/_ingest/pipeline/later")["later"].is_object()
    });
    becomes(true, || {
        get(east, "/_index_template/logs")["index_templates"][0].is_object()
    });
}
