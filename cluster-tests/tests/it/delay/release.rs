//! Held-back operations are released after the delay, and not before.

use super::{LIMIT, Regions, ask, count, create, write};
use serde_json::json;
use std::time::{Duration, Instant};
use tandem_cluster_tests::process::{assert_same, eventually};

#[test]
fn ci_documents_metadata_and_a_deletion_are_released_after_the_delay() {
    let regions = Regions::start("1s", 1, "");
    let east = &regions.east;
    let west = regions.west();
    let began = Instant::now();
    write(east, "shop-users", 0..5, "age");
    east.must(200, "PUT", "/shop-users/_alias/users", None);
    east.must(200, "DELETE", "/shop-orders", None);
    create(east, "shop-orders", 1);
    east.must(200, "PUT", "/shop-orders/_alias/orders", None);
    write(east, "shop-orders", 0..3, "price");
    eventually(LIMIT, "the documents are released", || {
        count(west, "shop-users") == Some(5)
    });
    assert!(
        began.elapsed() >= Duration::from_secs(1),
        "released before its time"
    );

    for (alias, index, field) in [
        ("users", "shop-users", "age"),
        ("orders", "shop-orders", "price"),
    ] {
        let query = json!({"query": {"range": {field: {"lt": 3}}}});
        eventually(
            LIMIT,
            "the alias, the field and the name are released",
            || {
                let found = ask(west, "POST", &format!("/{alias}/_search"), Some(&query))
                    .unwrap_or_default();
                found["hits"]["total"]["value"] == 3 && found["hits"]["hits"][0]["_index"] == index
            },
        );
    }
    write(east, "shop-orders", 3..6, "price");
    eventually(LIMIT, "the renamed index goes on following", || {
        count(west, "shop-orders") == Some(6)
    });
    assert_same(
        &east.documents("shop-orders"),
        &west.documents("shop-orders"),
    );
}

/// The leader is paused for the whole delay, starting right after a write.
pub(super) fn outlast_silence(bug: &str) {
    const DELAY: Duration = Duration::from_secs(10);
    // The moments before and after the pause add at most 2 s each.
    const UNSEEN: Duration = Duration::from_secs(4);
    let regions = Regions::start("10s", 1, bug);
    let began = Instant::now();
    write(&regions.east, "shop-users", 0..5, "age");
    regions.moment_with(5);
    regions.east.pause();
    let before = began.elapsed();
    std::thread::sleep(DELAY);
    let resumed = Instant::now();
    regions.east.resume();
    eventually(LIMIT, "the documents are released", || {
        count(regions.west(), "shop-users") == Some(5)
    });
    assert!(
        before + resumed.elapsed() + UNSEEN >= DELAY,
        "released before its time"
    );
}

#[test]
fn nightly_a_leader_outage_does_not_count_towards_the_delay() {
    outlast_silence("");
}
