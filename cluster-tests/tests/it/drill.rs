//! Drills between real processes: a branch holds one moment, nothing leaves it, and a takeover does
//! not notice it.

use crate::groups::{clusters, create, definition, has, status_when, syncing, write};
use crate::lead::regions::{self, GROUP, LIMIT, Regions};
use crate::lost_writes::{LOST, save};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, Ordering};
use tandem_cluster_tests::process::{TestNode, eventually};

const DRILL: &str = "/_plugins/_replication/_group/shop/_rehearsal";
const REPORTS: &str = "/_plugins/_replication/_rehearsals";

fn open(node: &TestNode) -> Value {
    node.must(
        200,
        "POST",
        DRILL,
        Some(&json!({"prefix": "drill-", "timeout": "50s"})),
    )
}

fn newest_report(node: &TestNode) -> Value {
    node.must(200, "GET", REPORTS, None)["rehearsals"][0].take()
}

fn switch_to(node: &TestNode) {
    let switched = node.must(
        200,
        "POST",
        &format!(
            "{GROUP}/_switchover?wait_for_completion=true&timeout={}s",
            LIMIT.as_secs()
        ),
        None,
    );
    assert_eq!(switched["state"], "done", "{switched}");
}

/// Returns the sorted ids of the documents that an expression finds.
fn ids(node: &TestNode, indices: &str) -> Vec<String> {
    node.must(200, "POST", &format!("/{indices}/_refresh"), None);
    let found = node.must(
        200,
        "GET",
        &format!("/{indices}/_search?size=10000&_source=false"),
        None,
    );
    let mut ids: Vec<String> = found["hits"]["hits"]
        .as_array()
        .unwrap()
        .iter()
        .map(|hit| hit["_id"].as_str().unwrap().to_owned())
        .collect();
    ids.sort();
    ids
}

#[track_caller]
fn assert_no_branch(node: &TestNode) {
    assert_eq!(
        node.must(200, "GET", "/drill-*?expand_wildcards=all", None),
        json!({})
    );
}

/// Starts east with templates, a pipeline that redirects, a write alias and a data stream, and west
/// as its standby for all names.
fn standby_of_everything() -> [TestNode; 2] {
    let [east, west] = clusters(["east", "west"]);
    for (node, other) in [(&east, "west"), (&west, "east")] {
        let leader = json!({"allowed_forwarders": [other], "allowed_request_forwarders": [other]});
        let consents =
            json!({"plugins.replication": {"standby.allowed_clusters": [other], "leader": leader}});
        node.must(
            200,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": consents})),
        );
    }
    let daily =
        json!({"aliases": {"days": {}}, "mappings": {"properties": {"n": {"type": "keyword"}}}});
    for (target, body) in [
        (
            "/_index_template/day",
            json!({"index_patterns": ["day-*"], "template": daily}),
        ),
        (
            "/_index_template/logs",
            json!({"index_patterns": ["logs"], "data_stream": {}}),
        ),
        (
            "/_ingest/pipeline/redirect",
            json!({"processors": [{"set": {"field": "_index", "value": "orders"}}]}),
        ),
        (
            "/orders-000001",
            json!({"aliases": {"orders": {"is_write_index": true}}}),
        ),
    ] {
        east.must(200, "PUT", target, Some(&body));
    }
    write(&east, "orders", "real");
    east.must(
        201,
        "PUT",
        "/logs/_create/logged",
        Some(&json!({"@timestamp": 1})),
    );
    let mut group = definition(&east, &west);
    (group["pattern"], group["standby"], group["forward_writes"]) =
        (json!("*"), json!(true), json!(true));
    group["forward_requests"] = json!(true);
    west.must(200, "PUT", GROUP, Some(&group));
    syncing(&west, 2);
    [east, west]
}

#[test]
fn ci_a_drill_without_test_users_keeps_changes_of_definitions_from_the_leader() {
    let [mut east, west] = standby_of_everything();
    west.must(400, "POST", DRILL, Some(&json!({"test_users": ["app"]})));
    let id = open(&west)["id"].take();
    let pipeline = json!({"processors": []});
    for (method, target, body) in [
        ("PUT", "/_ingest/pipeline/stamp", Some(&pipeline)),
        ("DELETE", "/_index_template/day", None),
    ] {
        let refused = west.must(503, method, target, body).to_string();
        assert!(
            refused.contains(id.as_str().unwrap()) && refused.contains("[east]"),
            "{refused}"
        );
    }
    east.must(404, "GET", "/_ingest/pipeline/stamp", None);
    east.must(200, "GET", "/_index_template/day", None);
    east.must(200, "PUT", "/_ingest/pipeline/stamp", Some(&pipeline));
    west.must(200, "PUT", "/real", None);

    west.must(200, "DELETE", DRILL, None);
    west.must(200, "DELETE", "/_ingest/pipeline/stamp", None);

    // The real application needs its definitions after a failover.
    open(&west);
    east.kill();
    west.must(200, "POST", &format!("{GROUP}/_promote"), None);
    west.must(200, "PUT", "/_ingest/pipeline/stamp", Some(&pipeline));
}

#[test]
fn ci_nothing_that_a_test_application_does_leaves_its_branch() {
    let [east, west] = standby_of_everything();
    west.must(403, "PUT", "/.app/_doc/1", Some(&json!({})));
    west.must(400, "POST", DRILL, Some(&json!({"prefix": "ord"})));
    east.must(
        200,
        "PUT",
        "/.uncovered",
        Some(&json!({"settings": {"index.hidden": true, "number_of_replicas": 0}})),
    );
    assert_eq!(open(&west)["branch"]["indices"], 2);
    assert_eq!(ids(&west, "drill-*"), ["logged", "real"]);

    write(&west, "drill-orders", "a");
    assert_eq!(
        west.must(200, "POST", "/drill-orders/_rollover", None)["new_index"],
        "drill-orders-000002"
    );
    west.must(200, "POST", "/drill-logs/_rollover", None);
    west.must(
        201,
        "PUT",
        "/drill-logs/_create/b",
        Some(&json!({"@timestamp": 2})),
    );
    write(&west, "drill-day-1", "c");
    assert_eq!(
        west.must(200, "GET", "/_alias/drill-days", None),
        json!({"drill-day-1": {"aliases": {"drill-days": {}}}})
    );
    let redirected = west.must(
        201,
        "PUT",
        "/drill-day-1/_doc/d?pipeline=redirect",
        Some(&json!({})),
    );
    assert_eq!(redirected["_index"], "drill-orders-000002");
    west.must(400, "PUT", "/drill-day-1/_alias/days", None);
    for (target, body) in [
        ("/orders-000001/_alias/drill-mine", json!({})),
        ("/_index_template/t", json!({"index_patterns": "drill-t*"})),
    ] {
        let (status, answer) = west.client().json("PUT", target, Some(&body)).unwrap();
        assert!((400..500).contains(&status), "{target}: {answer}");
    }
    save(&west, "gone", &[("lost".to_owned(), 1, Some(json!({})))]);
    west.must(
        400,
        "POST",
        &format!("{LOST}/gone/_replay"),
        Some(&json!({"target": "drill-orders"})),
    );
    assert_eq!(
        ids(&west, "drill-*"),
        ["a", "b", "c", "d", "logged", "real"]
    );
    for node in [&east, &west] {
        assert_eq!(ids(node, "*"), ["logged", "real"]);
    }
    syncing(&west, 2);

    let report = west.must(200, "DELETE", DRILL, None);
    assert_eq!(
        (&report["ended_by"], &report["tried"]["total"]["writes"]),
        (&json!("request"), &json!(4)),
        "{report}"
    );
    assert_eq!(report["would_have_lost"]["lag_known"], true, "{report}");
    assert_eq!(
        report["would_have_lost"]["acknowledged_writes"], true,
        "{report}"
    );
    east.must(200, "DELETE", "/.uncovered", None);
    assert!(
        report["would_have_lost"]["trials"]["count"].as_u64() > Some(0),
        "{report}"
    );
    west.must(400, "PUT", "/drill-orders/_doc/late", Some(&json!({})));
    assert_no_branch(&east);
    assert_no_branch(&west);

    open(&west);
    // While the cluster with the branch leads, its follower forwards nothing under the prefix.
    east.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.west.seeds": [west.seed()]}})),
    );
    switch_to(&west);
    for target in [
        "/drill-orders/_doc/via",
        "/drill-day-1/_doc/via?pipeline=redirect",
        "/drill-fresh/_doc/via",
    ] {
        east.must(400, "PUT", target, Some(&json!({})));
    }
    west.must(404, "GET", "/drill-fresh", None);
    switch_to(&east);
    write(&east, "drill-orders-000001", "namesake");
    eventually(LIMIT, "the real index has the name", || {
        has(&west, "drill-orders-000001", "namesake")
    });
    assert_eq!(ids(&west, "drill-*"), ["namesake"]);
    assert_eq!(newest_report(&west)["ended_by"], "collision");
    // The test application goes on, with a name that has become real and with one that nothing has.
    for target in [
        "/drill-orders-000001/_doc/late",
        "/drill-orders-000001/_doc/late?pipeline=redirect",
        "/drill-day-2/_doc/late",
    ] {
        west.must(400, "PUT", target, Some(&json!({})));
    }
    eventually(
        LIMIT,
        "readiness says that the index would refuse writes",
        || {
            west.must(200, "GET", &format!("{GROUP}/_readiness"), None)["trials"]["failed"]
                .to_string()
                .contains("test application")
        },
    );
    // Whatever west makes of this, the leader keeps its index.
    west.client()
        .json("DELETE", "/drill-orders-000001", None)
        .unwrap();
    assert_eq!(ids(&east, "*"), ["logged", "namesake", "real"]);
}

#[test]
fn ci_a_branch_holds_one_moment_of_a_group_that_is_written_to_and_a_schedule_opens_and_ends_one() {
    let [east, west] = clusters(["east", "west"]);
    east.must(
        200,
        "PUT",
        "/shop-a",
        Some(&json!({"settings": {"number_of_shards": 3, "number_of_replicas": 0}})),
    );
    create(&east, "shop-b");
    west.must(200, "PUT", GROUP, Some(&definition(&east, &west)));
    syncing(&west, 2);
    // A paused group reports no lag, and that is no evidence.
    status_when(&west, "the group has a common checkpoint", |status| {
        status["tandem"]["group"]["common"].is_object()
    });
    west.must(200, "POST", &format!("{GROUP}/_pause"), None);
    open(&west);
    let report = west.must(200, "DELETE", DRILL, None);
    let lost = &report["would_have_lost"];
    assert_eq!(
        (&lost["acknowledged_writes"], &lost["lag_known"]),
        (&json!(true), &json!(false)),
        "{report}"
    );
    west.must(200, "POST", &format!("{GROUP}/_resume"), None);
    syncing(&west, 2);

    let id = |number: usize| format!("{number:05}");
    let client = east.client();
    let is_done = AtomicBool::new(false);
    let opened = std::thread::scope(|scope| {
        // Each write begins after the one before was acknowledged, so a moment has the first ones
        // and no gap.
        scope.spawn(|| {
            for number in (0..9_000).take_while(|_| !is_done.load(Ordering::Relaxed)) {
                client.must(
                    201,
                    "PUT",
                    &format!("/shop-{}/_doc/{}", ["a", "b"][number % 2], id(number)),
                    Some(&json!({})),
                );
            }
        });
        eventually(LIMIT, "the writes arrive", || has(&west, "shop-a", &id(10)));
        let opened = west.client().json(
            "POST",
            DRILL,
            Some(&json!({"prefix": "drill-", "timeout": "50s"})),
        );
        is_done.store(true, Ordering::Relaxed);
        opened.unwrap()
    });
    assert_eq!(opened.0, 200, "{}", opened.1);
    let found = ids(&west, "drill-*");
    assert!(
        found.len() > 10
            && found
                .iter()
                .enumerate()
                .all(|(number, found)| *found == id(number)),
        "{found:?}"
    );
    west.must(200, "DELETE", DRILL, None);

    let schedule = json!({"prefix": "drill-", "ttl": "100ms", "schedule": {"interval": {"period": 1, "unit": "seconds"}}});
    west.must(200, "PUT", &format!("{DRILL}/_schedule"), Some(&schedule));
    eventually(LIMIT, "a scheduled rehearsal has expired", || {
        let all = west.must(200, "GET", REPORTS, None);
        all["rehearsals"]
            .as_array()
            .unwrap()
            .iter()
            .any(|one| one["scheduled"] == true && one["ended_by"] == "ttl")
    });
    west.must(200, "DELETE", &format!("{DRILL}/_schedule"), None);
}

#[test]
fn ci_a_takeover_during_a_drill_loses_nothing_and_the_former_leader_never_gets_the_branch() {
    let mut regions = Regions::start();
    let [east, west] = &regions.sides;
    create(east, "shop-orders");
    let failover = json!({"witnesses": ["w"], "lease": "5s"});
    let redirect = json!({"processors": [{"set": {"field": "_index", "value": "shop-orders"}}]});
    for (node, other) in [(east, "west"), (west, "east")] {
        node.must(200, "PUT", "/_ingest/pipeline/redirect", Some(&redirect));
        let consent = json!({"plugins.replication.leader.allowed_forwarders": [other]});
        node.must(
            200,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": consent})),
        );
    }
    let group = json!({"leader_alias": "east", "pattern": "*", "synchronous": true, "forward_writes": true, "failover": failover});
    west.must(200, "PUT", GROUP, Some(&group));
    // On a machine that stalls, the lead may have moved.
    let lost = regions.leader_with_heir();
    let leader = &regions.sides[lost];
    let standby = &regions.sides[1 - lost];
    regions::write_eventually(leader, 0);
    open(standby);
    write(standby, "drill-shop-orders", "before");
    regions::write_eventually(leader, 1);
    assert_eq!(
        regions.leader_with_heir(),
        lost,
        "the standby stays an heir"
    );

    regions.sides[lost].kill();
    let survivor = &regions.sides[1 - lost];
    regions::write_eventually(survivor, 2);
    write(survivor, "drill-new", "after");
    assert_eq!(ids(survivor, "*"), ["0", "1", "2"]);

    regions.sides[lost].restart();
    // The former leader may run the pipeline before it learns the prefix, and hold the write until
    // it follows.
    let (status, early) = regions.sides[lost]
        .client()
        .json(
            "PUT",
            "/drill-shop-orders/_doc/early?pipeline=redirect",
            Some(&json!({})),
        )
        .unwrap();
    assert!(status >= 400, "{early}");
    regions.leader_with_heir();
    let former = &regions.sides[lost];
    let survivor = &regions.sides[1 - lost];
    write(survivor, "drill-shop-orders", "rejoined");
    assert_eq!(
        ids(survivor, "drill-*"),
        ["0", "after", "before", "rejoined"]
    );
    eventually(LIMIT, "the former leader has every write", || {
        has(former, "shop-orders", "2")
    });
    assert_eq!(ids(former, "*"), ["0", "1", "2"]);
    assert_no_branch(former);
    assert_eq!(newest_report(survivor)["status"], "open");
}
