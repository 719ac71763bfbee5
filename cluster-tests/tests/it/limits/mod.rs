//! No request ends a node or keeps it busy. Work is measured in CPU time, so that a loaded machine
//! does not change a verdict.

mod inflation;
mod items;
mod memory;
mod multiplying;
mod samples;
mod stopping;

use procfs_core::FromRead as _;
use procfs_core::process::Status;
use serde_json::Value;
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::process::TestNode;

fn proc_file(node: &TestNode, name: &str) -> String {
    let path = format!("/proc/{}/{name}", node.process_id().unwrap());
    std::fs::read_to_string(path)
        .unwrap_or_else(|error| panic!("the node is gone: {error}\n{}", node.log()))
}

/// Returns the most resident memory that the node has had, without the pages of files.
fn peak_bytes(node: &TestNode) -> u64 {
    let status = Status::from_read(proc_file(node, "status").as_bytes()).unwrap();
    let peak_kilobytes = status
        .vmhwm
        .unwrap_or_else(|| panic!("the node has ended\n{}", node.log()));
    peak_kilobytes.saturating_sub(status.rssfile.unwrap()) << 10
}

/// Lets [`peak_bytes`] begin anew, from what the node has now.
fn forget_peak(node: &TestNode) {
    std::fs::write(
        format!("/proc/{}/clear_refs", node.process_id().unwrap()),
        "5",
    )
    .unwrap();
}

/// Returns the memory limits that a node has by default on a machine of this size.
fn limits_for(megabytes: u64) -> Vec<String> {
    let shares = [
        ("indices.breaker.total.limit", 70),
        ("indices.breaker.single_request.limit", 40),
        ("indices.breaker.request.limit", 30),
        ("network.breaker.inflight_requests.limit", 25),
        ("indexing_pressure.memory.limit", 10),
        ("indices.memory.index_buffer_size", 10),
    ];
    shares
        .iter()
        .map(|(key, percent)| format!("{key}={}kb", (megabytes << 10) * percent / 100))
        .collect()
}

fn post(target: &str, content_type: &str, body: impl Into<Vec<u8>>) -> Request {
    let headers = vec![("Content-Type".to_owned(), content_type.to_owned())];
    Request {
        method: "POST".into(),
        target: target.into(),
        headers,
        body: Some(body.into()),
        chunked: false,
    }
}

fn post_json(target: &str, body: &Value) -> Request {
    post(target, "application/json", body.to_string())
}
