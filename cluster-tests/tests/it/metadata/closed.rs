//! Closed indices in a group with automatic failover.

use super::*;
use crate::groups::{create, has, write};

#[test]
fn ci_an_index_that_was_closed_and_opened_takes_writes_and_fails_over() {
    let mut regions = protected(|_, _| {});
    let [east, west] = &regions.sides;
    write(east, "shop-orders", "before");
    east.must(200, "POST", "/shop-orders/_close", None);
    assert_eq!(state_of(west, "shop-orders"), "close");
    let analysis = json!({
        "filter": {"same": {"type": "synonym", "synonyms": ["sofa => couch"]}},
        "analyzer": {"furniture": {"tokenizer": "standard", "filter": ["same"]}},
    });
    put(
        east,
        "/shop-orders/_settings",
        &json!({"analysis": analysis}),
    );
    east.must(200, "POST", "/shop-orders/_open", None);
    write(east, "shop-orders", "after");
    lose(&mut regions, EAST);
    let west = &regions.sides[WEST];
    assert!(has(west, "shop-orders", "before") && has(west, "shop-orders", "after"));
    let analyzed = west.must(
        200,
        "POST",
        "/shop-orders/_analyze",
        Some(&json!({"analyzer": "furniture", "text": "sofa"})),
    );
    assert_eq!(analyzed["tokens"][0]["token"], "couch");
}

#[test]
fn ci_an_index_that_is_closed_while_a_region_is_down_reaches_it_with_its_last_writes() {
    let mut regions = protected(|_, _| {});
    write(&regions.sides[EAST], "shop-orders", "before");
    lose(&mut regions, EAST);
    write(&regions.sides[WEST], "shop-orders", "meanwhile");
    regions.sides[WEST].must(200, "POST", "/shop-orders/_close", None);
    rejoin(&mut regions, EAST);
    lose(&mut regions, WEST);
    let east = &regions.sides[EAST];
    assert_eq!(state_of(east, "shop-orders"), "close");
    east.must(200, "POST", "/shop-orders/_open", None);
    becomes(Some(2), || count(east, "shop-orders"));
}

#[test]
fn ci_an_index_that_was_closed_before_the_group_existed_survives_the_leader() {
    let mut regions = protected(|east, _| {
        create(east, "shop-archive");
        write(east, "shop-archive", "old");
        east.must(200, "POST", "/shop-archive/_close", None);
    });
    lose(&mut regions, EAST);
    let west = &regions.sides[WEST];
    assert_eq!(state_of(west, "shop-archive"), "close");
    west.must(200, "POST", "/shop-archive/_open", None);
    becomes(Some(1), || count(west, "shop-archive"));
}
