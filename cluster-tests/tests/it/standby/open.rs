//! Definitions between clusters without security.

use super::*;

/// One definition of each kind: where it is put, and a body. A template comes after its component.
fn definitions(name: &str) -> Vec<(String, Value)> {
    let patterns = json!([format!("{name}-*")]);
    vec![
        (
            format!("/_component_template/{name}"),
            json!({"template": {"settings": {"refresh_interval": "7s"}}}),
        ),
        (
            format!("/_index_template/{name}"),
            json!({"index_patterns": patterns, "composed_of": [name]}),
        ),
        (
            format!("/_template/{name}"),
            json!({"index_patterns": [format!("legacy-{name}-*")]}),
        ),
        (
            format!("/_scripts/{name}"),
            json!({"script": {"lang": "painless", "source": "1"}}),
        ),
        (
            format!("/_ingest/pipeline/{name}"),
            json!({"processors": [{"set": {"field": "by", "value": name}}]}),
        ),
        (
            format!("/_search/pipeline/{name}"),
            json!({"request_processors": []}),
        ),
        (format!("/_plugins/_ism/policies/{name}"), policy()),
        (
            format!("/_snapshot/{name}"),
            json!({"type": "fs", "settings": {"location": name}}),
        ),
    ]
}

/// Leaves `hot` with the second document.
fn policy() -> Value {
    let transitions = json!([{"state_name": "full", "conditions": {"min_doc_count": 2}}]);
    json!({"policy": {"description": "d", "default_state": "hot", "states": [{"name": "hot", "transitions": transitions}, {"name": "full"}]}})
}

fn lifecycle(node: &TestNode) -> Value {
    let explained = node.must(200, "GET", "/_plugins/_ism/explain/shop-a", None);
    json!({"policy": explained["shop-a"]["policy_id"], "state": explained["shop-a"]["state"], "born": explained["shop-a"]["index_creation_date"]})
}

#[test]
fn ci_a_standby_has_every_acknowledged_definition_and_gives_them_back_after_a_failover() {
    let repositories = tempfile::tempdir().unwrap();
    let [mut east, west] =
        start(|node| node.configure([format!("path.repo={}", repositories.path().display())]));
    connect(&east, &west);
    allow(&east, &west);
    set(
        &east,
        &json!({"plugins.index_state_management.check_interval": "100ms", "cluster.routing.rebalance.enable": "none"}),
    );
    set(&west, &json!({"search.max_buckets": 5}));
    for (node, name) in [(&east, "before"), (&west, "own")] {
        definitions(name)
            .iter()
            .for_each(|(target, body)| put(node, target, body));
    }
    put(&east, "/shop-a/_doc/1", &json!({}));
    put(&east, "/.kibana_1", &json!({"aliases": {".kibana": {}}}));
    put(&east, "/.kibana/_doc/dashboard", &json!({}));
    east.must(
        200,
        "POST",
        "/_plugins/_ism/add/shop-a",
        Some(&json!({"policy_id": "before"})),
    );
    eventually(LIMIT, "the policy runs", || {
        lifecycle(&east)["state"]["name"] == "hot"
    });

    let answer = west.must(200, "PUT", GROUP, Some(&definition("east")));
    for replaced in ["script [own]", "setting [search.max_buckets]"] {
        assert!(
            answer["replaced"]
                .as_array()
                .unwrap()
                .contains(&json!(replaced))
                && west.log().contains(replaced),
            "{answer}"
        );
    }
    protected(&east, &west, &[".kibana_1", "shop-a"]);
    assert_eq!(
        west.must(200, "GET", GROUP, None)["definition"]["standby"],
        true
    );
    let settings =
        west.must(200, "GET", "/_cluster/settings?flat_settings=true", None)["persistent"].take();
    assert_eq!(
        settings["plugins.index_state_management.check_interval"],
        "100ms"
    );
    assert!(
        settings["search.max_buckets"].is_null()
            && settings["cluster.routing.rebalance.enable"].is_null(),
        "{settings}"
    );
    assert_eq!(
        (&settings[ALLOWED], &settings["cluster.remote.west.seeds"]),
        (&json!(["east"]), &Value::Null)
    );
    for (target, body) in definitions("own") {
        assert_eq!(get(&west, &target).0, 404, "{target}");
        let before = target.replace("own", "before");
        assert_eq!(get(&west, &before), get(&east, &before));
        // This template would fail for its missing component.
        if !target.starts_with("/_index_template") {
            refused(
                &west,
                403,
                &format!("PUT {target}"),
                &body,
                "this cluster is the standby of [east]",
            );
        }
    }
    refused(
        &west,
        403,
        "PUT /_cluster/settings",
        &json!({"persistent": {"search.max_buckets": 5}}),
        "[search.max_buckets]",
    );
    refused(
        &west,
        403,
        "PUT /_snapshot/before/mine",
        &Value::Null,
        "standby",
    );
    refused(
        &west,
        403,
        "PUT /_saved_objects/request/mine",
        &json!({}),
        "standby",
    );

    // Nothing waits from here on: the acknowledgement is the promise.
    for (target, body) in definitions("after") {
        put(&east, &target, &body);
        assert_eq!(get(&west, &target), get(&east, &target));
    }
    let limits =
        json!({"name": "reports", "resiliency_mode": "soft", "resource_limits": {"cpu": 0.25}});
    put(&east, "/_wlm/workload_group", &limits);
    put(
        &east,
        "/_saved_objects/request/mine",
        &json!({"text": "GET /"}),
    );
    let place = lifecycle(&east);
    let workload = get(&east, "/_wlm/workload_group");
    east.kill();
    promote(&west);
    assert_eq!(
        (lifecycle(&west), get(&west, "/_wlm/workload_group")),
        (place, workload)
    );
    assert_eq!(
        west.must(200, "GET", "/_saved_objects/request/mine", None)["content"]["text"],
        "GET /"
    );
    west.must(200, "GET", "/.kibana/_doc/dashboard", None);
    put(&west, "/shop-a/_doc/2?refresh=true", &json!({}));
    eventually(LIMIT, "the policy goes on", || {
        lifecycle(&west)["state"]["name"] == "full"
    });
    definitions("before")
        .iter()
        .rev()
        .for_each(|(target, _)| drop(west.must(200, "DELETE", target, None)));

    east.restart();
    east.must(200, "PUT", GROUP, Some(&definition("west")));
    protected(&west, &east, &[".kibana_1", ".tandem-console", "shop-a"]);
    assert_eq!(lifecycle(&east), lifecycle(&west));
    for (target, _) in definitions("after").iter().rev() {
        assert_eq!(
            (
                get(&east, &target.replace("after", "before")).0,
                get(&east, target).0
            ),
            (404, 200),
            "{target}"
        );
        west.must(200, "DELETE", target, None);
        assert_eq!(get(&east, target).0, 404, "{target}");
    }
}

#[test]
fn ci_both_clusters_must_allow_their_only_standby_group_and_a_change_without_the_standby_is_not_acknowledged()
 {
    let [east, west] = start(|_| {});
    connect(&east, &west);
    let request = format!("PUT {GROUP}");
    set(
        &east,
        &json!({ALLOWED: ["west"], "plugins.replication.leader.may_hold_writes": ["west"]}),
    );
    refused(
        &west,
        403,
        &request,
        &definition("east"),
        &format!("[{ALLOWED}] of [west]"),
    );
    set(&east, &json!({ALLOWED: ["*"]}));
    set(
        &west,
        &json!({ALLOWED: [east.must(200, "GET", "/", None)["cluster_uuid"]]}),
    );
    refused(
        &west,
        403,
        &request,
        &definition("east"),
        &format!("[{ALLOWED}] of [east]"),
    );
    allow(&east, &west);
    for (field, value) in [
        ("apply_delay", json!("1h")),
        ("follower_index_pattern", json!("x-{{leader_index}}")),
        ("scripts", json!(["s"])),
    ] {
        let mut body = definition("east");
        body[field] = value;
        refused(&west, 400, &request, &body, "a standby group cannot have");
    }
    put(&east, "/shop-a", &json!({}));
    west.must(200, "PUT", GROUP, Some(&definition("east")));
    let second = json!({"leader_alias": "east", "pattern": "logs-*", "standby": true});
    refused(
        &west,
        400,
        "PUT /_plugins/_replication/_group/logs",
        &second,
        "only one such group",
    );
    protected(&east, &west, &["shop-a"]);

    let script = json!({"script": {"lang": "painless", "source": "1"}});
    set(&east, &json!({ALLOWED: null}));
    refused(
        &east,
        504,
        "PUT /_scripts/s?timeout=3s&cluster_manager_timeout=3s",
        &script,
        "did not confirm",
    );
    assert_eq!(get(&west, "/_scripts/s").0, 404);
    allow(&east, &west);
    eventually(LIMIT, "the script arrives", || {
        get(&west, "/_scripts/s").0 == 200
    });

    // Without the option the cluster keeps what it has, as its own.
    let mut plain = definition("east");
    plain["standby"] = false.into();
    west.must(200, "PUT", GROUP, Some(&plain));
    west.must(200, "DELETE", "/_scripts/s", None);
}

/// Returns whether the standby still has a script after its deletion on the leader was
/// acknowledged.
fn keeps_a_deleted_script(planted_bug: &str) -> bool {
    let [east, west] = start(|node| node.set_variable("PLANTED_BUG", planted_bug));
    connect(&east, &west);
    allow(&east, &west);
    put(&east, "/shop-a", &json!({}));
    put(
        &east,
        "/_scripts/s",
        &json!({"script": {"lang": "painless", "source": "1"}}),
    );
    west.must(200, "PUT", GROUP, Some(&definition("east")));
    protected(&east, &west, &["shop-a"]);
    west.must(200, "GET", "/_scripts/s", None);
    east.must(200, "DELETE", "/_scripts/s", None);
    get(&west, "/_scripts/s").0 == 200
}

#[test]
fn a_standby_that_keeps_deleted_definitions_is_found() {
    assert!(!keeps_a_deleted_script("") && keeps_a_deleted_script("StandbyKeepsDeleted"));
}

#[test]
fn a_group_without_indices_does_not_give_its_standby_up() {
    let [east, west] = start(|_| {});
    connect(&east, &west);
    allow(&east, &west);
    west.must(200, "PUT", GROUP, Some(&definition("east")));
    protected(&east, &west, &[]);
    west.pause();
    let script = json!({"script": {"lang": "painless", "source": "1"}});
    refused(
        &east,
        504,
        "PUT /_scripts/s?timeout=3s&cluster_manager_timeout=3s",
        &script,
        "did not confirm",
    );
    west.resume();
    eventually(LIMIT, "the script arrives", || {
        get(&west, "/_scripts/s").0 == 200
    });
}

#[test]
fn a_standby_creates_no_index_that_its_leader_may_create() {
    let [east, west] = start(|_| {});
    connect(&east, &west);
    allow(&east, &west);
    put(
        &east,
        "/_index_template/logs",
        &json!({"index_patterns": ["logs"], "data_stream": {}}),
    );
    put(
        &west,
        GROUP,
        &json!({"leader_alias": "east", "pattern": "*", "filters": {"exclude_index": ["own-*"]}, "standby": true}),
    );
    for request in ["PUT /tomorrow/_doc/1", "POST /logs/_doc"] {
        refused(
            &west,
            403,
            request,
            &json!({"@timestamp": 1}),
            "the standby of [east]",
        );
    }
    refused(
        &west,
        403,
        "PUT /tomorrow",
        &json!({}),
        "the standby of [east]",
    );
    put(&west, "/own-1/_doc/1", &json!({}));
    promote(&west);
    put(&west, "/tomorrow/_doc/1", &json!({}));
}
