//! Switchover, failback and rejoin as operations of the server.

use super::regions::{GROUP, LIMIT, Regions, leads, must_write, write, write_eventually};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::link::{Link, Shape};
use tandem_cluster_tests::process::{TestNode, eventually};

const API: &str = "/_plugins/_replication";

/// Runs an operation to its end, which must be `done`.
#[track_caller]
fn run(node: &TestNode, path: &str, body: &Value) -> Value {
    let ended = ended(node, &node.must(200, "POST", path, Some(body)));
    assert_eq!(ended["state"], "done", "{ended}");
    ended
}

fn path_of(operation: &Value) -> String {
    format!("{API}/_operations/{}", operation["id"].as_str().unwrap())
}

fn ended(node: &TestNode, operation: &Value) -> Value {
    let mut now = Value::Null;
    eventually(LIMIT, "the operation ends", || {
        now = node.must(
            200,
            "GET",
            &format!("{}?wait_for_completion=true&timeout=1s", path_of(operation)),
            None,
        );
        !now["ended_at"].is_null()
    });
    now
}

fn wait_for_step(node: &TestNode, operation: &Value, name: &str) {
    eventually(LIMIT, "the operation has reached the step", || {
        let now = node.must(200, "GET", &path_of(operation), None);
        now["steps"]
            .as_array()
            .unwrap()
            .iter()
            .any(|step| step["name"] == name && step["state"] == "running")
    });
}

/// Returns the numbers that [`write`] has stored, in order.
fn ids(node: &TestNode) -> Vec<usize> {
    node.must(200, "POST", "/shop-orders/_refresh", None);
    let found = node.must(
        200,
        "GET",
        "/shop-orders/_search?size=10000&_source=false",
        None,
    );
    let mut ids: Vec<usize> = found["hits"]["hits"]
        .as_array()
        .unwrap()
        .iter()
        .map(|hit| hit["_id"].as_str().unwrap().parse().unwrap())
        .collect();
    ids.sort_unstable();
    ids
}

fn steps(operation: &Value) -> Vec<&str> {
    operation["steps"]
        .as_array()
        .unwrap()
        .iter()
        .map(|step| step["name"].as_str().unwrap())
        .collect()
}

#[track_caller]
fn refused(node: &TestNode, status: u16, method: &str, path: &str, body: &Value, part: &str) {
    let answer = node.must(status, method, path, Some(body));
    assert!(
        answer["error"]["reason"].as_str().unwrap().contains(part),
        "{answer}"
    );
}

fn readiness_when(node: &TestNode, path: &str, holds: impl Fn(&Value) -> bool) -> Value {
    let mut answer = Value::Null;
    eventually(LIMIT, "the readiness is as expected", || {
        answer = node.must(200, "GET", &format!("{path}/_readiness"), None);
        holds(&answer)
    });
    answer
}

/// Puts a group without failover on west, and waits until it is level.
fn put_plain_group(regions: &Regions, options: &Value) {
    let [east, west] = &regions.sides;
    let settings = json!({"number_of_shards": 2, "number_of_replicas": 0});
    east.must(
        200,
        "PUT",
        "/shop-orders",
        Some(&json!({"settings": settings, "aliases": {"orders": {"is_write_index": true}}})),
    );
    let mut group = options.clone();
    (group["leader_alias"], group["pattern"]) = ("east".into(), "shop-*".into());
    west.must(200, "PUT", GROUP, Some(&group));
    readiness_when(west, GROUP, |answer| answer["ready"] == true);
}

/// Switches over to `new` while a client writes to `old`, and checks that `new` has what that
/// client was promised.
fn switch_under_writes(old: &TestNode, new: &TestNode, first_id: usize) {
    write_eventually(old, first_id);
    let is_over = AtomicBool::new(false);
    let (acknowledged, operation) = std::thread::scope(|scope| {
        let writer = scope.spawn(|| {
            (first_id..first_id + 4_000)
                .take_while(|_| !is_over.load(Ordering::Relaxed))
                .filter(|id| write(old, *id))
                .collect::<Vec<_>>()
        });
        let answer = new.client().json(
            "POST",
            &format!("{GROUP}/_switchover?wait_for_completion=true&timeout=25s"),
            None,
        );
        is_over.store(true, Ordering::Relaxed);
        (writer.join().unwrap(), answer.unwrap().1)
    });
    assert_eq!(ended(new, &operation)["state"], "done", "{operation}");
    let found = ids(new);
    assert_eq!(
        acknowledged.iter().find(|id| !found.contains(id)),
        None,
        "an acknowledged write is lost"
    );
    assert!(leads(new) && !leads(old) && !write(old, 0));
}

/// Starts the node of a cluster again from empty disks, with its connections and its consent.
fn rebuild(regions: &mut Regions, side: usize) {
    let settings = regions.sides[side].must(200, "GET", "/_cluster/settings", None);
    regions.sides[side].kill();
    regions.sides[side].wipe();
    regions.sides[side].restart();
    regions.sides[side].must(200, "PUT", "/_cluster/settings", Some(&settings));
}

#[test]
fn ci_a_switchover_loses_no_write_and_takes_the_definition_along() {
    let regions = Regions::start();
    let [east, west] = &regions.sides;
    put_plain_group(&regions, &json!({"templates": ["shop*"]}));
    let plan = west.must(
        200,
        "POST",
        &format!("{GROUP}/_switchover?dry_run=true"),
        None,
    );
    assert_eq!(
        (&plan["state"], steps(&plan)),
        (
            &json!("planned"),
            vec!["catch_up", "stop_writes", "drain", "promote", "reverse"]
        )
    );
    assert_eq!(
        west.must(200, "GET", &format!("{API}/_operations"), None),
        json!({"operations": []})
    );

    switch_under_writes(east, west, 1);
    west.must(201, "PUT", "/orders/_doc/0", Some(&json!({})));
    assert_eq!(
        east.must(200, "GET", GROUP, None)["definition"]["templates"],
        json!(["shop*"])
    );
    let again = west.must(200, "POST", &format!("{GROUP}/_switchover"), None);
    assert_eq!(
        (&again["state"], &again["id"]),
        (&json!("done"), &Value::Null)
    );
    refused(
        west,
        400,
        "POST",
        &format!("{GROUP}/_rejoin"),
        &json!({}),
        "this cluster leads",
    );
    switch_under_writes(west, east, 1_000_000);
}

#[test]
fn ci_secured_clusters_with_failover_switch_over_and_back() {
    let regions = Regions::start_secured().with_long_lease();
    let [east, west] = &regions.sides;
    for (old, new, first_id) in [(east, west, 1), (west, east, 1_000_000)] {
        regions.leader_with_heir();
        switch_under_writes(old, new, first_id);
        assert_eq!(
            old.must(200, "GET", "/_plugins/_replication/_votes", None)["votes"][0]["heirs"],
            json!(["east", "west"])
        );
    }
    let consent = json!({"persistent": {"plugins.replication.leader.may_hold_writes": null}});
    east.must(200, "PUT", "/_cluster/settings", Some(&consent));
    refused(
        west,
        403,
        "POST",
        &format!("{GROUP}/_switchover"),
        &json!({}),
        "has to allow the switchover",
    );
}

#[test]
fn nightly_a_switch_that_cannot_finish_leaves_no_fence_and_one_that_can_survives_restarts() {
    let mut regions = Regions::start();
    let link = Link::to(
        &mut regions.sides[0],
        Shape {
            delay: Duration::ZERO,
            megabits_per_second: 10_000,
        },
    );
    regions.sides[0].kill();
    regions.sides[0].restart();
    // The filter reads the requests.
    let readable = json!({"cluster.remote.east.seeds": [link.address()], "cluster.remote.east.transport.compress": false});
    regions.sides[1].must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": readable})),
    );
    put_plain_group(&regions, &json!({}));
    // The follower never learns where the writes have stopped.
    link.filter(|sent| !sent.contains(r#"{"Stopped":"#));
    let [east, west] = &mut regions.sides;
    let switchover = format!("{GROUP}/_switchover");
    let begin = |west: &TestNode, drain_timeout: &str| {
        west.must(
            200,
            "POST",
            &switchover,
            Some(&json!({"drain_timeout": drain_timeout})),
        )
    };

    let operation = begin(west, "5m");
    wait_for_step(west, &operation, "drain");
    for (method, target) in [
        ("PUT", "/shop-orders/_doc/0"),
        ("PUT", "/shop-new"),
        ("DELETE", "/shop-orders"),
    ] {
        let refusal = east.must(
            503,
            method,
            target,
            (method == "PUT").then(|| json!({})).as_ref(),
        );
        assert!(
            refusal["error"]["reason"]
                .as_str()
                .unwrap()
                .contains("is being handed over"),
            "{refusal}"
        );
    }
    assert_eq!(begin(west, "5m")["id"], operation["id"]);
    assert_eq!(
        west.must(200, "DELETE", &path_of(&operation), None)["state"],
        "cancelled"
    );
    write_eventually(east, 1);

    let failed = ended(west, &begin(west, "1s"));
    assert!(
        failed["error"]["reason"]
            .as_str()
            .unwrap()
            .contains("[drain_timeout]"),
        "{failed}"
    );
    write_eventually(east, 2);

    // A leader whose follower is lost takes writes again by itself.
    let operation = begin(west, "3s");
    eventually(LIMIT, "writes have stopped", || {
        east.client()
            .json("GET", &path_of(&operation), None)
            .unwrap()
            .0
            == 200
    });
    west.kill();
    write_eventually(east, 3);
    west.restart();
    assert_eq!(ended(west, &operation)["state"], "failed");

    let operation = begin(west, "5m");
    wait_for_step(west, &operation, "drain");
    for side in [&mut *east, &mut *west] {
        side.kill();
        side.restart();
    }
    assert!(!write(east, 4));
    link.filter(|_| true);
    assert_eq!(ended(west, &operation)["state"], "done");
    assert_eq!(ids(west), [1, 2, 3]);
}

#[test]
fn a_former_leader_fails_back_and_names_the_writes_that_it_gives_up() {
    let regions = Regions::start();
    let [east, west] = &regions.sides;
    put_plain_group(&regions, &json!({"apply_delay": "1h"}));
    west.must(200, "POST", &format!("{GROUP}/_promote"), None);
    must_write(east, 1);
    must_write(west, 2);
    let failback = run(
        east,
        &format!("{GROUP}/_failback"),
        &json!({"leader_alias": "west"}),
    );
    assert_eq!(
        steps(&failback),
        [
            "follow",
            "catch_up",
            "stop_writes",
            "drain",
            "promote",
            "reverse"
        ]
    );
    assert_eq!(failback["resynced"]["shop-orders"][0]["dropped"], 1);
    assert_eq!(ids(east), [2]);
    assert_eq!(
        west.must(200, "GET", GROUP, None)["definition"]["apply_delay"],
        "1h"
    );
}

#[test]
fn ci_a_leader_that_is_rebuilt_from_empty_disks_is_replaced_and_rejoins_as_an_heir() {
    let mut regions = Regions::start();
    regions.put_group(true, json!({"lease": "5s"}));
    let lost = regions.leader_with_heir();
    write_eventually(&regions.sides[lost], 1);
    // The empty cluster answers at the old address before the lease has expired.
    rebuild(&mut regions, lost);
    let rebuilt = &regions.sides[lost];
    let survivor = &regions.sides[1 - lost];
    let alias = ["west", "east"][lost];
    write_eventually(survivor, 2);
    let group = json!({"leader_alias": alias, "pattern": "shop-*", "synchronous": true});
    refused(rebuilt, 400, "PUT", GROUP, &group, "_group/shop/_rejoin");

    let rejoin = run(
        rebuilt,
        &format!("{GROUP}/_rejoin"),
        &json!({"leader_alias": alias}),
    );
    assert_eq!(
        steps(&rejoin),
        ["replace_peer", "follow", "catch_up", "protect"]
    );
    assert_eq!(
        rebuilt.must(200, "GET", GROUP, None)["definition"]["failover"]["lease"],
        "5s"
    );
    assert_eq!(regions.leader_with_heir(), 1 - lost);
    readiness_when(rebuilt, GROUP, |answer| {
        answer["ready"] == true && answer["takeover"]["would_happen"] == true
    });
    regions.sides[1 - lost].kill();
    write_eventually(&regions.sides[lost], 3);
    assert_eq!(ids(&regions.sides[lost]), [1, 2, 3]);
}

#[test]
fn a_follower_is_replaced_only_when_its_leader_sees_that_it_is_gone() {
    let mut regions = Regions::start();
    put_plain_group(
        &regions,
        &json!({"synchronous": true, "settings": {"index.priority": 7}}),
    );
    write_eventually(&regions.sides[0], 1);
    let rejoin = format!("{GROUP}/_rejoin");
    let body = json!({"leader_alias": "east"});
    let namesake = TestNode::start(crate::NODE, "west");
    let connect = |from: &TestNode, alias: &str, seeds: Value| {
        from.must(
            200,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": {format!("cluster.remote.{alias}.seeds"): seeds}})),
        );
    };
    connect(&namesake, "east", json!([regions.sides[0].seed()]));
    connect(&regions.sides[0], "new", json!([namesake.seed()]));
    refused(&namesake, 400, "POST", &rejoin, &body, "keeps [west/");
    regions.sides[1].kill();
    eventually(
        LIMIT,
        "the leader doubts that a silent follower is gone",
        || {
            namesake.must(400, "POST", &rejoin, Some(&body))["error"]["reason"]
                .as_str()
                .unwrap()
                .contains("may only be cut off")
        },
    );
    connect(&regions.sides[0], "west", Value::Null);
    run(&namesake, &rejoin, &body);
    assert_eq!(
        namesake.must(200, "GET", GROUP, None)["definition"]["settings"],
        json!({"index.priority": "7"})
    );
    must_write(&regions.sides[0], 2);
    assert_eq!(ids(&namesake), [1, 2]);
}

#[test]
fn a_leader_does_not_call_a_wiped_follower_complete() {
    let mut regions = Regions::start();
    put_plain_group(&regions, &json!({"synchronous": true}));
    let part = |east: &TestNode| {
        east.must(200, "GET", &format!("{GROUP}/_status"), None)["tandem"]["synchronous"].take()
    };
    eventually(LIMIT, "the follower is complete", || {
        part(&regions.sides[0])["state"] == "complete"
    });
    rebuild(&mut regions, 1);
    let [east, west] = &regions.sides;
    eventually(LIMIT, "the leader knows that its follower is gone", || {
        part(east)["state"] == "joining"
    });
    assert_eq!(
        (&part(east)["incomplete_indices"], &part(east)["connected"]),
        (&json!(["shop-orders"]), &json!(false))
    );
    run(
        west,
        &format!("{GROUP}/_rejoin"),
        &json!({"leader_alias": "east"}),
    );
    eventually(LIMIT, "the new follower is complete", || {
        part(east)["state"] == "complete"
    });
}

#[test]
fn ci_a_follower_keeps_its_indices_when_an_empty_cluster_answers_for_its_leader() {
    let mut regions = Regions::start();
    put_plain_group(&regions, &json!({"synchronous": true}));
    write_eventually(&regions.sides[0], 1);
    rebuild(&mut regions, 0);
    let [east, west] = &regions.sides;
    readiness_when(west, GROUP, |answer| {
        answer["problems"][0]["reason"]
            .as_str()
            .is_some_and(|reason| reason.contains("another cluster"))
    });
    refused(
        west,
        400,
        "PUT",
        GROUP,
        &json!({"leader_alias": "east", "pattern": "shop-*"}),
        "has none of its indices",
    );
    refused(
        west,
        400,
        "POST",
        &format!("{GROUP}/_switchover"),
        &json!({}),
        "promote the group here",
    );
    refused(
        east,
        400,
        "POST",
        &format!("{GROUP}/_rejoin"),
        &json!({"leader_alias": "west"}),
        "promote the group in [west] first",
    );
    assert_eq!(
        west.must(200, "POST", &format!("{GROUP}/_promote"), None)["promoted"],
        1
    );
    run(
        east,
        &format!("{GROUP}/_failback"),
        &json!({"leader_alias": "west"}),
    );
    must_write(east, 2);
    assert_eq!(ids(east), [1, 2]);
    west.must(200, "GET", "/shop-orders/_doc/2", None);
}

#[test]
fn readiness_names_what_the_loss_of_the_leader_would_cost() {
    let regions = Regions::start();
    let [east, west] = &regions.sides;
    put_plain_group(&regions, &json!({}));
    assert_eq!(
        west.must(200, "GET", &format!("{API}/_readiness"), None)["ready"],
        true
    );
    east.must(404, "GET", &format!("{GROUP}/_readiness"), None);

    east.must(200, "PUT", "/logs", None);
    for (node, value) in [(east, 1), (west, 2)] {
        node.must(
            200,
            "PUT",
            "/_ingest/pipeline/tag",
            Some(&json!({"processors": [{"set": {"field": "a", "value": value}}]})),
        );
    }
    east.must(
        200,
        "PUT",
        "/_index_template/logs",
        Some(&json!({"index_patterns": ["logs-*"]})),
    );
    let all = west.must(200, "GET", &format!("{API}/_readiness"), None);
    let leader = &all["leaders"][0];
    assert_eq!(
        (
            &all["ready"],
            &leader["not_covered"],
            &leader["groups"][0]["ready"]
        ),
        (&json!(false), &json!(["logs"]), &json!(true))
    );
    assert_eq!(
        leader["definitions"]["ingest_pipelines"]["different"],
        json!(["tag"])
    );
    assert_eq!(
        leader["definitions"]["index_templates"]["missing"],
        json!(["logs"])
    );

    west.must(200, "POST", &format!("{GROUP}/_pause"), None);
    east.must(200, "PUT", "/shop-new", None);
    let group = west.must(200, "GET", &format!("{GROUP}/_readiness"), None);
    assert_eq!(
        group["not_followed"]
            .as_object()
            .unwrap()
            .keys()
            .collect::<Vec<_>>(),
        ["shop-new", "shop-orders"]
    );
    let request = Request {
        method: "GET".into(),
        target: "/_prometheus/metrics".into(),
        ..Request::default()
    };
    let metrics = west.client().send(&request).unwrap().text();
    assert!(
        metrics.contains("tandem_replication_ready{leader_alias=\"east\",group=\"shop\"} 0"),
        "{metrics}"
    );
}
