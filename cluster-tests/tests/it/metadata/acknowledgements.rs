//! What the acknowledgement of a change of metadata promises in a synchronous group.

use super::*;
use crate::groups::create;
use crate::lead::regions::failover;

fn add_alias(alias: &str) -> Value {
    json!({"actions": [{"add": {"index": "shop-orders", "alias": alias}}]})
}

#[test]
fn an_acknowledged_change_is_on_the_follower() {
    let regions = protected(|_, _| {});
    let [east, west] = &regions.sides;
    create(east, "shop-new");
    assert_eq!(indices(west), ["shop-new", "shop-orders"]);
    east.must(200, "POST", "/_aliases", Some(&add_alias("orders")));
    west.must(200, "GET", "/_alias/orders", None);
    put(
        east,
        "/shop-orders/_mapping",
        &json!({"properties": {"fresh": {"type": "ip"}}}),
    );
    assert_eq!(
        get(west, "/shop-orders/_mapping")["shop-orders"]["mappings"]["properties"]["fresh"]["type"],
        "ip"
    );
    put(
        east,
        "/shop-orders/_settings",
        &json!({"index.gc_deletes": "77s"}),
    );
    assert_eq!(
        get(west, "/shop-orders/_settings")["shop-orders"]["settings"]["index"]["gc_deletes"],
        "77s"
    );
    east.must(200, "DELETE", "/shop-new", None);
    assert_eq!(indices(west), ["shop-orders"]);
}

#[test]
fn nightly_a_strict_group_acknowledges_no_change_while_its_follower_is_down() {
    let mut regions = protected(|east, _| create(east, "shop-old"));
    regions.sides[WEST].kill();
    let east = &regions.sides[EAST];
    east.must(
        504,
        "POST",
        &format!("/_aliases?{IMPATIENT}"),
        Some(&add_alias("orders")),
    );
    east.must(504, "DELETE", &format!("/shop-old?{IMPATIENT}"), None);
    create(east, "other");
    assert_eq!(failover(east)["heirs"], json!(["east", "west"]));

    rejoin(&mut regions, WEST);
    let west = &regions.sides[WEST];
    becomes(["shop-orders"], || indices(west));
    west.must(200, "GET", "/_alias/orders", None);
}

#[test]
fn after_alone_after_a_change_is_acknowledged_and_the_follower_is_no_heir() {
    let mut regions = protected(|_, _| {});
    put(
        &regions.sides[EAST],
        "/shop-orders/_settings",
        &json!({"index.plugins.replication.leader.alone_after": "1s"}),
    );
    regions.sides[WEST].kill();
    let east = &regions.sides[EAST];
    assert_eq!(
        east.must(200, "POST", "/_aliases", Some(&add_alias("orders")))["acknowledged"],
        true
    );
    assert_eq!(failover(east)["heirs"], json!(["east"]));

    rejoin(&mut regions, WEST);
    regions.sides[WEST].must(200, "GET", "/_alias/orders", None);
}
