//! A group is promoted when its leader is lost, and fails back when it is defined on the old
//! leader.

use super::*;

#[test]
fn a_group_fails_over_and_back_with_its_write_alias_and_its_newest_index() {
    let [mut east, west] = clusters(["back-east", "back-west"]);
    east.must(
        200,
        "PUT",
        "/shop-1",
        Some(&varied("shop-1", json!({"settings": {"number_of_replicas": 0}, "aliases": {"orders": {"is_write_index": true}}}))),
    );
    create(&east, "shop-users");
    west.must(200, "PUT", GROUP, Some(&definition(&east, &west)));
    write(&east, "orders", "shared");
    eventually(LIMIT, "the write arrives", || {
        has(&west, "shop-1", "shared")
    });
    eventually(LIMIT, "a moment has both indices", || {
        moments_of(&west).iter().any(|moment| {
            moment["common"] == true && moment["indices"].as_object().unwrap().len() == 2
        })
    });
    let refused = east.must(400, "PUT", GROUP, Some(&definition(&west, &east)));
    assert!(
        refused["error"]["reason"]
            .as_str()
            .unwrap()
            .contains("promote it there first"),
        "{refused}"
    );

    west.must(200, "POST", &format!("{GROUP}/_pause"), None);
    write(&east, "shop-users", "lost");
    east.kill();
    let report = west.must(200, "POST", &format!("{GROUP}/_promote"), None);
    assert_eq!(
        (&report["promoted"], &report["indices"]["shop-1"]["leader"]),
        (&json!(2), &json!("unreachable")),
        "{report}"
    );
    write(&west, "orders", "after");

    east.restart();
    eventually(LIMIT, "east has its indices back", || {
        has(&east, "shop-1", "shared") && has(&east, "shop-users", "lost")
    });
    let put = east.must(200, "PUT", GROUP, Some(&definition(&west, &east)));
    assert_eq!(put["resynced"], json!(["shop-1", "shop-users"]));
    let status = syncing(&east, 2);
    assert!(
        status["indices"]["shop-1"]["tandem"]["delta"]["state"] == "done",
        "{status}"
    );
    eventually(LIMIT, "east has west's write", || {
        has(&east, "shop-1", "after")
    });

    // A planned switch waits for an index and an alias that the leader has only just made.
    west.must(
        200,
        "POST",
        "/orders/_rollover/shop-2",
        Some(&varied(
            "shop-2",
            json!({"settings": {"number_of_replicas": 0}}),
        )),
    );
    write(&west, "orders", "newest");
    let report = east.must(
        200,
        "POST",
        &format!("{GROUP}/_promote?drain_timeout=90s"),
        None,
    );
    assert_eq!(report["promoted"], 3, "{report}");
    assert!(has(&east, "shop-2", "newest"));
    assert_eq!(
        east.must(201, "PUT", "/orders/_doc/again", Some(&json!({})))["_index"],
        "shop-2"
    );
}
