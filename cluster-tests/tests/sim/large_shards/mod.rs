//! Shards that take minutes to read: whoever needs the result waits for it, and nobody waits for
//! the shard of an index that is gone.

mod pair;

use pair::{PEER, Side, simulate};
use serde_json::{Value, json};
use std::io::ErrorKind;
use std::time::Duration;
use tandem_cluster_tests::chaos::survey;
use tandem_common::planted::{self, Bug};

/// How long it takes to read a large shard. That is longer than an idle pin lasts, and than the
/// timeout of any ordinary request.
const SCAN: Duration = Duration::from_secs(360);
/// Ample time for whatever does not wait for such a read.
const SOON: Duration = Duration::from_secs(20);
/// With one more operation, a verification bisects their range exactly once.
const DOCUMENTS: usize = 16;
const LOGS: &str = "/_plugins/_replication/logs";

fn create_logs(side: &Side) {
    side.client.must(
        200,
        "PUT",
        "/logs",
        Some(&json!({"settings": {"number_of_shards": 1, "number_of_replicas": 0}})),
    );
    for id in 0..DOCUMENTS {
        side.client.must(
            201,
            "PUT",
            &format!("/logs/_doc/{id}"),
            Some(&json!({"n": id})),
        );
    }
}

fn start_following(side: &Side) {
    side.client.must(
        200,
        "PUT",
        &format!("{LOGS}/_start"),
        Some(&json!({"leader_alias": PEER, "leader_index": "logs"})),
    );
}

/// Returns the status of the follower, which must [`SOON`] have `expected` at `pointer`.
fn await_status(side: &Side, pointer: &str, expected: &Value) -> Value {
    let mut status = Value::Null;
    let is_reached = survey::within(&side.nodes(), SOON, || {
        status = side
            .client
            .must(200, "GET", &format!("{LOGS}/_status"), None);
        status.pointer(pointer) == Some(expected)
    });
    assert!(is_reached, "{pointer} is not {expected}: {status}");
    status
}

/// Waits until the follower is syncing, and has this many operations.
fn await_operations(side: &Side, count: usize) {
    await_status(side, "/status", &json!("SYNCING"));
    await_status(
        side,
        "/syncing_details/follower_checkpoint",
        &json!(count - 1),
    );
}

fn follow_logs(leader: &Side, follower: &Side) {
    create_logs(leader);
    start_following(follower);
    await_operations(follower, DOCUMENTS);
}

/// Returns the answer of `_verify`, which must take the time of this many slow reads.
fn verify(follower: &Side, scans: u32) -> Value {
    let client = follower
        .client
        .clone()
        .with_silence_limit(SCAN * scans + SOON);
    let clock = client.clock();
    let verified = client.must(200, "GET", &format!("{LOGS}/_verify"), None);
    assert!(
        clock.elapsed() >= SCAN * scans,
        "answered after {:?}: {verified}",
        clock.elapsed()
    );
    verified
}

#[test]
fn nightly_a_verification_keeps_its_pin_while_the_follower_reads() {
    simulate(|leader, follower| {
        follow_logs(leader, follower);
        // Only the bisection needs the pin again, so the sides must differ: the follower misses a
        // deletion.
        follower
            .client
            .must(200, "POST", &format!("{LOGS}/_pause"), Some(&json!({})));
        leader
            .client
            .must(200, "DELETE", "/logs/_doc/0?refresh=true", None);
        planted::in_process(Bug::DeletionLost);
        follower
            .client
            .must(200, "POST", &format!("{LOGS}/_resume"), Some(&json!({})));
        await_operations(follower, DOCUMENTS + 1);

        follower.set_scan_time(SCAN);
        let verified = verify(follower, 2);
        let difference = json!({"from_seq_no": 0, "to_seq_no": 8, "leader_documents": 8, "follower_documents": 9});
        assert_eq!(
            verified["shards"][0]["first_difference"], difference,
            "{verified}"
        );
    });
}

#[test]
fn nightly_a_verification_waits_while_the_leader_reads() {
    simulate(|leader, follower| {
        follow_logs(leader, follower);
        leader.set_scan_time(SCAN);
        let verified = verify(follower, 1);
        assert_eq!(verified["equal"], true, "{verified}");
    });
}

#[test]
fn nightly_a_delta_resync_waits_while_its_source_visits_every_document() {
    simulate(|old, new| {
        follow_logs(old, new);
        let promoted = new.client.must(
            200,
            "POST",
            "/_plugins/_replication/_promote",
            Some(&json!({"indices": ["logs"]})),
        );
        assert_eq!(promoted["promoted"], 1, "{promoted}");
        new.client
            .must(201, "PUT", "/logs/_doc/late", Some(&json!({"n": 0})));

        new.set_scan_time(SCAN);
        start_following(old);
        old.client.pause(SCAN - SOON);
        await_status(old, "/tandem/delta/state", &json!("running"));
        old.client.pause(SOON);
        await_status(old, "/tandem/delta/state", &json!("done"));
        await_operations(old, DOCUMENTS + 1);
    });
}

#[test]
fn nightly_a_bootstrap_waits_while_the_leader_verifies_its_files() {
    simulate(|leader, follower| {
        create_logs(leader);
        leader.set_scan_time(SCAN);
        start_following(follower);
        follower.client.pause(SCAN - SOON);
        await_status(follower, "/status", &json!("BOOTSTRAPPING"));
        follower.client.pause(SOON);
        await_operations(follower, DOCUMENTS);
    });
}

#[test]
fn a_bootstrap_fails_at_once_if_the_leader_index_is_deleted_while_its_files_are_verified() {
    simulate(|leader, follower| {
        create_logs(leader);
        leader.set_scan_time(SCAN);
        start_following(follower);
        follower.client.pause(SOON);
        await_status(follower, "/status", &json!("BOOTSTRAPPING"));

        leader.client.must(200, "DELETE", "/logs", None);
        let status = await_status(follower, "/status", &json!("FAILED"));
        assert!(
            status["reason"]
                .as_str()
                .is_some_and(|reason| reason.contains("no such index [logs]")),
            "{status}"
        );
    });
}

/// Sends this request during a long warm-up of the index `large`. Another warm-up, which had to
/// wait, must then get its turn.
fn assert_ends_warm_up(side: &Side, method: &str, target: &str) {
    let definition = json!({
        "settings": {"index.knn": true, "number_of_shards": 1, "number_of_replicas": 0},
        "mappings": {"properties": {"v": {"type": "knn_vector", "dimension": 2}}},
    });
    for index in ["large", "small"] {
        side.client
            .must(200, "PUT", &format!("/{index}"), Some(&definition));
        side.client.must(
            201,
            "PUT",
            &format!("/{index}/_doc/1?refresh=true"),
            Some(&json!({"v": [1, 2]})),
        );
    }
    let impatient = side.client.clone().with_silence_limit(SOON);
    let warm = |index: &str| {
        let answer = impatient.json("GET", &format!("/_plugins/_knn/warmup/{index}"), None);
        answer
            .map(|(status, body)| (status, body["_shards"]["successful"].as_u64()))
            .map_err(|error| error.kind())
    };
    side.set_scan_time(SCAN);
    assert_eq!(warm("large"), Err(ErrorKind::TimedOut));
    side.set_scan_time(Duration::ZERO);
    assert_eq!(
        warm("small"),
        Err(ErrorKind::TimedOut),
        "the first warm-up goes on without its client"
    );

    side.client.must(200, method, target, None);
    assert_eq!(warm("small"), Ok((200, Some(1))));
}

#[test]
fn a_warm_up_ends_when_its_index_is_closed() {
    simulate(|side, _| assert_ends_warm_up(side, "POST", "/large/_close"));
}

#[test]
fn a_warm_up_ends_when_its_index_is_deleted() {
    simulate(|side, _| assert_ends_warm_up(side, "DELETE", "/large"));
}
