//! An application reads the same at both addresses of a pair.

use super::{Clusters, LIMIT};
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually};

/// Returns `GET /docs` without the settings that belong to one copy, which an application removes
/// before it creates an index.
fn copied(node: &TestNode) -> Value {
    let mut index = node.must(200, "GET", "/docs", None)["docs"].take();
    let settings = index["settings"]["index"].as_object_mut().unwrap();
    settings.retain(|key, _| {
        !["uuid", "creation_date", "provided_name", "version"].contains(&key.as_str())
    });
    index
}

#[test]
fn ci_what_is_copied_from_the_standby_makes_the_index_of_the_leader() {
    let clusters = Clusters::start(|_| ());
    let Clusters { east, west, .. } = &clusters;
    let settings = json!({"refresh_interval": "2s", "routing.allocation": {"exclude.rack": "old", "exclude._name": "gone", "enable": "all"}});
    let index = json!({"settings": settings, "aliases": {"current": {"is_write_index": true}}});
    east.must(200, "PUT", "/docs", Some(&index));
    clusters.protect("--without-standby continue").ends_with(0);

    let group = "/_plugins/_replication/_group/standby";
    let mut definition = west.must(200, "GET", group, None)["definition"].take();
    definition["settings"] = json!({"index.refresh_interval": "30s", "index.max_result_window": 50, "index.routing.allocation.exclude.zone": "b"});
    definition["settings"]["index.routing.allocation.exclude.rack"] = Value::Null;
    west.must(200, "PUT", group, Some(&definition));
    let own = || {
        west.must(200, "GET", "/docs/_settings?local=true", None)["docs"]["settings"]["index"]
            .take()
    };
    eventually(Duration::from_secs(30), "the overrides apply", || {
        own()["refresh_interval"] == "30s"
    });

    let before = copied(east);
    assert_eq!(copied(west), before);
    for target in [
        "/_alias/current",
        "/_cat/aliases/current?format=json",
        "/docs/_mapping",
    ] {
        assert_eq!(
            west.must(200, "GET", target, None),
            east.must(200, "GET", target, None),
            "{target}"
        );
    }

    let body = copied(west);
    west.must(200, "DELETE", "/docs", None);
    west.must(200, "PUT", "/docs", Some(&body));
    assert_eq!(copied(east), before);

    // The new leader keeps its overrides, and its standby shows them without taking them.
    eventually(LIMIT, "the overrides apply again", || {
        own()["refresh_interval"] == "30s"
    });
    west.must(
        200,
        "POST",
        &format!("{group}/_switchover?wait_for_completion=true&timeout=60s"),
        None,
    );
    assert_eq!(copied(west)["settings"]["index"]["refresh_interval"], "30s");
    assert_eq!(copied(east), copied(west));
    assert_eq!(
        east.must(200, "GET", "/docs/_settings?local=true", None)["docs"]["settings"]["index"]["refresh_interval"],
        "2s"
    );
}
