//! Indices that a group covers and its leader lacks.

use super::*;
use crate::groups::{clusters, create, definition, has, syncing, write};

/// West follows `shop-kept` and `shop-old`, which has one document and the alias `old`.
fn following() -> [TestNode; 2] {
    let [east, west] = clusters(["east", "west"]);
    create(&east, "shop-kept");
    create_behind(&east, "shop-old", "old");
    write(&east, "shop-old", "1");
    put(&west, GROUP, &definition(&east, &west));
    syncing(&west, 2);
    becomes(true, || has(&west, "old", "1"));
    [east, west]
}

/// Deletes `shop-old` in east, and returns the path of the retired index in west.
fn retire(east: &TestNode, west: &TestNode) -> String {
    east.must(200, "DELETE", "/shop-old", None);
    becomes(["shop-old"], || retired_names(west));
    format!(
        "{CCR}/_retired/{}",
        get(west, &format!("{CCR}/_retired"))["retired"][0]["id"]
            .as_str()
            .unwrap()
    )
}

/// Waits until west has applied a change that east makes after this call.
fn await_next_change(east: &TestNode, west: &TestNode) {
    east.must(200, "PUT", "/shop-kept/_alias/next", None);
    becomes(true, || get(west, "/_alias/next")["shop-kept"].is_object());
}

#[test]
fn nightly_force_resume_retires_a_follower_whose_leader_has_lost_a_shard() {
    let [mut east, west] = following();
    let uuid = get(&east, "/shop-old/_settings")["shop-old"]["settings"]["index"]["uuid"]
        .as_str()
        .unwrap()
        .to_owned();
    east.terminate();
    std::fs::remove_dir_all(east.data().join("indices").join(uuid).join("0")).unwrap();
    east.restart();
    let force = json!({"allocate_empty_primary": {"index": "shop-old", "shard": 0, "node": east.name(), "accept_data_loss": true}});
    let reroute = json!({"commands": [force]});
    becomes(true, || {
        east.client()
            .json("POST", "/_cluster/reroute", Some(&reroute))
            .is_ok_and(|(status, _)| status == 200)
    });
    write(&east, "shop-old", "2");
    becomes(true, || {
        get(&west, &format!("{CCR}/shop-old/_status"))["status"] == "PAUSED"
    });

    west.must(
        200,
        "POST",
        &format!("{GROUP}/_resume"),
        Some(&json!({"force_resume": true})),
    );
    becomes(true, || has(&west, "old", "2"));
    assert!(!has(&west, "old", "1"));
    assert_eq!(retired_names(&west), ["shop-old"]);
    let id = get(&west, &format!("{CCR}/_retired"))["retired"][0]["id"]
        .as_str()
        .unwrap()
        .to_owned();
    west.must(
        200,
        "POST",
        &format!("{CCR}/_retired/{id}/_restore"),
        Some(&json!({"index": "saved"})),
    );
    becomes(true, || has(&west, "saved", "1"));
}

#[test]
fn a_retired_index_is_in_no_name_or_pattern_and_is_listed_with_its_size() {
    let [east, mut west] = following();
    put_stream_template(&east);
    written_to(&east, "shop-logs");
    becomes(Some(1), || count(&west, "shop-logs"));
    retire(&east, &west);
    east.must(200, "DELETE", "/_data_stream/shop-logs", None);
    becomes([".ds-shop-logs-000001", "shop-old"], || {
        retired_names(&west)
    });
    west.kill();
    west.restart();

    assert_eq!(indices(&west), ["shop-kept"]);
    for target in [
        "/*",
        "/*?expand_wildcards=all",
        "/_all/_settings?expand_wildcards=all",
        "/_mapping?expand_wildcards=all",
        "/_alias",
    ] {
        assert_eq!(
            Vec::from_iter(
                west.must(200, "GET", target, None)
                    .as_object()
                    .unwrap()
                    .keys()
            ),
            ["shop-kept"],
            "{target}"
        );
    }
    for target in [
        "/shop-old",
        "/shop-old/_doc/1",
        "/old/_search",
        "/_alias/old",
        "/shop-logs/_search",
        "/_data_stream/shop-logs",
    ] {
        west.must(404, "GET", target, None);
    }
    assert_eq!(
        texts(&get(&west, "/_cat/shards?format=json&h=index"), "index"),
        ["shop-kept"]
    );
    assert_eq!(get(&west, "/_cat/aliases?format=json"), json!([]));
    assert_eq!(count(&west, "*"), Some(0));
    let health = west.must(
        200,
        "GET",
        "/_cluster/health?level=indices&wait_for_status=green",
        None,
    );
    assert_eq!(
        (
            &health["active_shards"],
            health["indices"].as_object().unwrap().len()
        ),
        (&json!(1), 1),
        "{health}"
    );

    let entry = || {
        let listed = get(&west, &format!("{CCR}/_retired"));
        listed["retired"]
            .as_array()
            .unwrap()
            .iter()
            .find(|entry| entry["index"] == "shop-old")
            .unwrap()
            .clone()
    };
    becomes(true, || entry()["size_in_bytes"].as_u64() > Some(0));
    assert!(
        entry()["group"] == "shop"
            && entry()["reason"].is_string()
            && !entry()["retired_at"].is_null(),
        "{}",
        entry()
    );
    assert_eq!(
        texts(&syncing(&west, 1)["tandem"]["group"]["retired"], "index"),
        retired_names(&west)
    );
}

#[test]
fn a_restored_index_has_its_documents_and_is_not_retired_again() {
    let [east, west] = following();
    let retired = retire(&east, &west);
    west.must(200, "POST", &format!("{retired}/_restore"), None);
    await_next_change(&east, &west);
    becomes(true, || has(&west, "shop-old", "1"));
    write(&west, "shop-old", "2");
    assert!(retired_names(&west).is_empty());
    west.must(404, "POST", &format!("{retired}/_restore"), None);
}

#[test]
fn a_retired_index_gives_up_its_name_and_is_restored_under_another() {
    let [east, west] = following();
    let retired = retire(&east, &west);
    create(&east, "shop-old");
    write(&east, "shop-old", "new");
    becomes(true, || has(&west, "shop-old", "new"));
    west.must(400, "POST", &format!("{retired}/_restore"), None);
    west.must(
        200,
        "POST",
        &format!("{retired}/_restore"),
        Some(&json!({"index": "saved"})),
    );
    becomes(true, || has(&west, "saved", "1"));
    assert!(!has(&west, "shop-old", "1") && !has(&west, "saved", "new"));
    syncing(&west, 2);
}

#[test]
fn a_purged_index_leaves_the_list_and_the_disk() {
    let [east, west] = following();
    let settings = get(&west, "/shop-old/_settings");
    let folder = west.data().join("indices").join(
        settings["shop-old"]["settings"]["index"]["uuid"]
            .as_str()
            .unwrap(),
    );
    let retired = retire(&east, &west);
    west.must(
        200,
        "DELETE",
        "/other-*,*retired*?expand_wildcards=all",
        None,
    );
    assert!(folder.exists() && retired_names(&west) == ["shop-old"]);
    west.must(200, "DELETE", &retired, None);
    assert!(retired_names(&west).is_empty());
    becomes(false, || folder.exists());
    west.must(404, "DELETE", &retired, None);
}

#[test]
fn stop_keeps_the_follower_of_a_deleted_index_as_a_writable_index() {
    let [east, west] = following();
    retire(&east, &west);
    west.must(
        200,
        "POST",
        &format!("{CCR}/shop-old/_stop"),
        Some(&json!({})),
    );
    await_next_change(&east, &west);
    becomes(true, || has(&west, "shop-old", "1"));
    write(&west, "shop-old", "2");
    assert!(retired_names(&west).is_empty());
}

#[test]
fn a_forced_resume_still_takes_over_an_index_that_was_made_anew() {
    let [east, west] = following();
    retire(&east, &west);
    create(&east, "shop-old");
    write(&east, "shop-old", "new");
    west.must(
        200,
        "POST",
        &format!("{CCR}/shop-old/_resume"),
        Some(&json!({"force_resume": true})),
    );
    becomes(true, || has(&west, "shop-old", "new"));
    assert!(!has(&west, "shop-old", "1"));
    syncing(&west, 2);
}

#[test]
fn with_delete_index_the_follower_of_a_deleted_index_is_not_kept() {
    let [east, west] = following();
    put(
        &west,
        "/_cluster/settings",
        &json!({"persistent": {"plugins.replication.replicate.delete_index": true}}),
    );
    east.must(200, "DELETE", "/shop-old", None);
    becomes(["shop-kept"], || indices(&west));
    becomes(true, || retired_names(&west).is_empty());
}

#[test]
fn a_new_follower_retires_what_the_group_covers_and_leaves_the_rest_with_its_aliases() {
    let [east, west] = clusters(["east", "west"]);
    put(
        &east,
        "/shop-1",
        &varied(
            "shop-1",
            json!({"settings": {"number_of_replicas": 0}, "aliases": {"all": {}}}),
        ),
    );
    write(&east, "shop-1", "east");
    create_behind(&west, "local", "all");
    for index in ["shop-1", "shop-stray"] {
        create(&west, index);
        write(&west, index, "west");
    }
    put(&west, GROUP, &definition(&east, &west));
    becomes(true, || has(&west, "shop-1", "east"));
    syncing(&west, 1);
    assert_eq!(indices(&west), ["local", "shop-1"]);
    assert_eq!(retired_names(&west), ["shop-1", "shop-stray"]);
    assert_eq!(written_to(&west, "all"), "local");
    becomes(Some(2), || count(&west, "all"));

    east.must(200, "DELETE", "/shop-1/_alias/all", None);
    becomes(
        json!({"local": {"aliases": {"all": {"is_write_index": true}}}}),
        || get(&west, "/_alias/all"),
    );
}
