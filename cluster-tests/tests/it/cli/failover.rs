//! `tandem remote` and `tandem replication`.

use super::{LIMIT, Ran, at, command, findings, run};
use crate::NODE;
use serde_json::json;
use std::process::{Command, Stdio};
use tandem_cluster_tests::process::{TestNode, eventually, level};

fn write(node: &TestNode, status: u16, id: &str) {
    node.must(
        status,
        "PUT",
        &format!("/orders-write/_doc/{id}"),
        Some(&json!({"id": id})),
    );
}

#[test]
fn the_runbook_is_carried_out_by_commands() {
    let east = TestNode::start_secured(NODE, "east", &[]);
    let west = TestNode::start_secured(NODE, "west", &[]);
    let code = at(&east, "remote invite --json").ends_with(0).json();
    at(
        &west,
        &format!(
            "remote add east {} --code {}",
            east.seed(),
            code["code"].as_str().unwrap()
        ),
    )
    .ends_with(0);
    at(&west, "remote test")
        .ends_with(0)
        .says(&["east answers in"]);
    let definition = json!({"mappings": {"properties": {"id": {"type": "keyword"}}}, "aliases": {"orders-write": {"is_write_index": true}}});
    east.must(200, "PUT", "/orders", Some(&definition));
    east.must(200, "PUT", "/logs-1", None);
    write(&east, 201, "1");

    at(&west, "replication start orders logs-* --from east")
        .ends_with(0)
        .says(&["orders follows east", "logs-1 follows east"]);
    at(&west, "replication start --all --from east")
        .ends_with(0)
        .says(&["orders follows east already"]);
    at(&west, "replication start absent --from east")
        .ends_with(1)
        .says(&["absent: "]);
    at(&west, "remote remove east")
        .ends_with(4)
        .says(&["will be paused: logs-1, orders"]);
    at(&west, "replication pause logs-* --reason tea").ends_with(0);
    at(&west, "replication status")
        .ends_with(3)
        .says(&["logs-1 is paused: tea"]);
    assert_eq!(
        findings(&west, "follower_paused")[0]["commands"],
        json!(["tandem replication resume logs-1"])
    );
    at(&west, "replication resume --all")
        .ends_with(0)
        .says(&["logs-1 is resumed", "orders was not paused"]);
    assert_eq!(
        at(&east, "replication status --json").json()["leaders"]["orders"][0]["follower_cluster"],
        "west"
    );

    // Neither a dry run nor an unconfirmed plan changes anything.
    level(&west, "orders", 0);
    assert_eq!(
        at(&west, "replication promote --all --dry-run --json")
            .ends_with(0)
            .json()["dry_run"],
        true
    );
    at(&west, "replication promote --all")
        .ends_with(4)
        .says(&["Plan", "--yes"]);
    west.must(403, "PUT", "/orders/_doc/2", Some(&json!({})));
    assert_eq!(
        at(&west, "replication promote --all --yes --json")
            .ends_with(0)
            .json()["promoted"],
        2
    );

    // Both sides take writes now.
    write(&east, 201, "only-east");
    west.must(
        200,
        "PUT",
        "/orders/_alias/orders-write",
        Some(&json!({"is_write_index": true})),
    );
    write(&west, 201, "only-west");
    west.must(200, "PUT", "/made-in-west", None);
    let failback = format!(
        "replication failback --all --yes --leader-url {} --leader-cacert {}",
        west.url(),
        west.ca_file().display()
    );
    at(&east, &failback)
        .ends_with(1)
        .says(&["east has no connection", "tandem remote add west"]);
    at(&east, &format!("remote add other {}", west.seed())).ends_with(0);
    at(&east, &failback).ends_with(0).says(&[
        "1 document dropped",
        "east leads",
        "west follows east",
    ]);
    at(&east, &failback)
        .ends_with(0)
        .says(&["east leads already"]);
    write(&east, 201, "after");
    west.must(403, "PUT", "/orders/_doc/refused", Some(&json!({})));
    let ids = |node: &TestNode| {
        node.documents("orders")
            .into_iter()
            .map(|(id, _)| id)
            .collect::<Vec<_>>()
    };
    eventually(LIMIT, "west has what east has", || {
        ids(&west) == ["1", "after", "only-west"]
    });
    assert_eq!(ids(&east), ids(&west));

    // Swapping the roles has removed the write block.
    at(&west, "replication stop orders made-in-west --yes").ends_with(0);
    west.must(201, "PUT", "/orders/_doc/free", Some(&json!({})));
    at(&east, "remote remove other").ends_with(0);
    assert_eq!(
        at(&east, "remote list --json").ends_with(0).json(),
        json!({})
    );
}

#[test]
fn an_interrupted_switch_is_cancelled_and_a_failback_reports_its_delta_resyncs() {
    let east = TestNode::start(NODE, "east");
    let west = TestNode::start(NODE, "west");
    at(&west, &format!("remote add east {}", east.seed())).ends_with(0);
    at(&east, &format!("remote add west {}", west.seed())).ends_with(0);
    east.must(201, "PUT", "/orders/_doc/1", Some(&json!({})));
    at(&west, "replication start orders --from east").ends_with(0);
    at(&west, "replication promote orders --yes").ends_with(0);
    west.must(201, "PUT", "/orders/_doc/2", Some(&json!({})));
    let failback = format!(
        "replication failback --all --yes --json --url {} --leader-url {}",
        east.url(),
        west.url()
    );

    // An index without a primary cannot be copied, so the operation waits before its promotion.
    west.must(
        200,
        "PUT",
        "/stuck?wait_for_active_shards=0",
        Some(&json!({"settings": {"routing.allocation.require._name": "none"}})),
    );
    let running = command(&failback)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let operation = || {
        east.must(200, "GET", "/_plugins/_replication/_operations", None)["operations"][0].clone()
    };
    eventually(LIMIT, "the operation waits for the primary", || {
        operation()
            .to_string()
            .contains("[west:stuck] are not active")
    });
    assert_eq!(operation()["state"], "running");
    assert!(
        Command::new("sh")
            .args(["-c", &format!("kill -INT {}", running.id())])
            .status()
            .unwrap()
            .success()
    );
    Ran::of(running.wait_with_output().unwrap())
        .ends_with(1)
        .says(&["interrupted; west still leads"]);
    assert_eq!(operation()["state"], "cancelled");
    west.must(201, "PUT", "/orders/_doc/3", Some(&json!({})));

    west.must(200, "DELETE", "/stuck", None);
    at(&east, "replication stop --all --yes");
    east.must(200, "DELETE", "/stuck?ignore_unavailable=true", None);
    let resync = run(&mut command(&failback)).ends_with(0).json()["resync"]["orders"].take();
    assert_eq!(
        (
            &resync["status"],
            &resync["tandem"]["delta"]["shards"][0]["state"]
        ),
        (&json!("SYNCING"), &json!("done")),
        "{resync}"
    );
    assert!(
        resync["tandem"]["delta"]["shards"][0]["documents"]["fetched"].is_u64(),
        "{resync}"
    );
    assert_eq!(
        resync["syncing_details"],
        json!({"leader_checkpoint": 2, "follower_checkpoint": 2, "seq_no": 3})
    );
    assert_eq!(resync["tandem"]["lag"]["operations"], 0);
}
