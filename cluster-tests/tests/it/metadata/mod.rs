//! Metadata as part of a group's history: after a failover, the cluster is the one that was lost.

mod acknowledgements;
mod active_active;
mod alone;
mod analysis;
mod bootstrap_order;
mod clones;
mod closed;
pub(crate) mod deleted;
mod fences;
mod further_followers;
mod left_behind;
mod old_leader;
mod outage;
mod overrides;
mod placement;
mod replacements;
mod retired;
mod switchovers;
mod takeovers;

use crate::lead::regions::{GROUP, LIMIT, Regions, wait_for_lead};
use serde_json::{Value, json};
use std::fmt::Debug;
use std::time::Instant;
use tandem_cluster_tests::process::{TestNode, eventually};
use tandem_cluster_tests::varied::varied;

const CCR: &str = "/_plugins/_replication";
const EAST: usize = 0;
const WEST: usize = 1;
/// Short enough to wait for, and long enough that the lead does not move when the machine stalls.
const LEASE: &str = "4s";
/// The parameters of a request that is not expected to be acknowledged. The leader must still have
/// time to commit it.
const IMPATIENT: &str = "timeout=10s&cluster_manager_timeout=10s";

/// Starts a synchronous group with automatic failover, which east leads. It has the index
/// `shop-orders`, and what `prepare` makes.
fn protected(prepare: impl FnOnce(&TestNode, &TestNode)) -> Regions {
    let regions = Regions::start();
    prepare(&regions.sides[EAST], &regions.sides[WEST]);
    regions.put_group(true, json!({"lease": LEASE}));
    assert_eq!(regions.leader_with_heir(), EAST);
    regions
}

/// Kills the leader, and waits until the other side has taken over.
fn lose(regions: &mut Regions, lost: usize) {
    regions.sides[lost].kill();
    wait_until_promoted(&regions.sides[1 - lost]);
}

fn wait_until_promoted(node: &TestNode) {
    wait_for_lead(node);
    becomes(json!("LEADING"), || {
        get(node, &format!("{GROUP}/_status"))["status"].clone()
    });
    node.must(
        200,
        "GET",
        "/_cluster/health?wait_for_status=yellow&wait_for_no_initializing_shards=true",
        None,
    );
}

/// Starts the lost side again, and waits until it is an in-sync standby.
fn rejoin(regions: &mut Regions, lost: usize) {
    regions.sides[lost].restart();
    assert_eq!(regions.leader_with_heir(), 1 - lost);
}

/// Makes a planned switch, and waits until the old leader is an in-sync standby.
fn switch_to(regions: &Regions, side: usize) {
    regions.sides[side].must(200, "POST", &format!("{GROUP}/_promote"), None);
    assert_eq!(regions.leader_with_heir(), side);
}

/// Waits until `look` returns `expected`. A failure shows what it returned last.
#[track_caller]
fn becomes<T: PartialEq<E> + Debug, E: Debug>(expected: E, mut look: impl FnMut() -> T) {
    let began = Instant::now();
    let mut last = None;
    eventually(LIMIT * 2, "an answer", || {
        *last.insert(look()) == expected || began.elapsed() > LIMIT
    });
    assert_eq!(last.unwrap(), expected);
}

/// Returns the body of the response, whatever its status.
fn get(node: &TestNode, target: &str) -> Value {
    node.client().json("GET", target, None).unwrap().1
}

fn put(node: &TestNode, target: &str, body: &Value) -> Value {
    node.must(200, "PUT", target, Some(body))
}

/// Creates an index that is the write index of `alias`.
fn create_behind(node: &TestNode, index: &str, alias: &str) {
    let body = json!({"settings": {"number_of_replicas": 0}, "aliases": {alias: {"is_write_index": true}}});
    put(node, &format!("/{index}"), &varied(index, body));
}

/// Rolls an alias over, and returns the new index.
fn roll_over(node: &TestNode, alias: &str) -> Value {
    let body = varied(alias, json!({"settings": {"number_of_replicas": 0}}));
    node.must(200, "POST", &format!("/{alias}/_rollover"), Some(&body))["new_index"].take()
}

/// Writes a new document, and returns the index that took it.
fn written_to(node: &TestNode, name: &str) -> Value {
    node.must(
        201,
        "POST",
        &format!("/{name}/_doc"),
        Some(&json!({"@timestamp": 1})),
    )["_index"]
        .take()
}

/// Stores the template of the data stream `shop-logs`.
fn put_stream_template(node: &TestNode) {
    let template = varied("shop-logs", json!({"settings": {"number_of_replicas": 0}}));
    put(
        node,
        "/_index_template/logs",
        &json!({"index_patterns": ["shop-logs"], "data_stream": {}, "template": template}),
    );
}

fn texts(rows: &Value, key: &str) -> Vec<String> {
    let mut texts: Vec<String> = rows
        .as_array()
        .into_iter()
        .flatten()
        .map(|row| row[key].as_str().unwrap().to_owned())
        .collect();
    texts.sort();
    texts
}

/// Returns the names of all indices, hidden and closed ones too.
fn indices(node: &TestNode) -> Vec<String> {
    texts(
        &get(
            node,
            "/_cat/indices?format=json&h=index&expand_wildcards=all",
        ),
        "index",
    )
}

fn backing_indices(node: &TestNode) -> Vec<String> {
    texts(
        &get(node, "/_data_stream/shop-logs")["data_streams"][0]["indices"],
        "index_name",
    )
}

/// Returns the names that the retired indices had.
fn retired_names(node: &TestNode) -> Vec<String> {
    texts(
        &node.must(200, "GET", &format!("{CCR}/_retired"), None)["retired"],
        "index",
    )
}

/// Returns `open` or `close`.
fn state_of(node: &TestNode, index: &str) -> Value {
    get(node, &format!("/_cat/indices/{index}?format=json&h=status"))[0]["status"].clone()
}

/// Returns the number of documents after a refresh.
fn count(node: &TestNode, name: &str) -> Option<u64> {
    node.client()
        .json("POST", &format!("/{name}/_refresh"), None)
        .unwrap();
    get(node, &format!("/{name}/_count"))["count"].as_u64()
}
