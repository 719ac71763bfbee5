//! Reads and writes at a standby whose link to the leader drops packets.

use super::{Clusters, LIMIT, wait_until_ready, write};
use serde_json::json;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tandem_cluster_tests::client::{Request, json_request};
use tandem_cluster_tests::link::{Link, Shape};
use tandem_cluster_tests::process::eventually;
use tandem_common::env::disk::DiskCondition;

/// The default timeout of opensearch-py.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(10);

#[test]
fn nightly_a_cut_off_standby_refuses_while_its_leader_lives_and_serves_reads_once_that_is_lost() {
    let links = Mutex::new(Vec::new());
    let mut clusters = Clusters::start(|node| {
        if node.name() != "witness" {
            links.lock().unwrap().push(Link::to(
                node,
                Shape {
                    delay: Duration::ZERO,
                    megabits_per_second: 1_000,
                },
            ));
        }
    });
    write(&clusters.east, 201, "/orders/_doc/1");
    clusters
        .protect("--without-standby continue")
        .ends_with(0)
        .says(&["docs/guide/clients.md"]);
    let west = clusters.west.client().with_silence_limit(CLIENT_TIMEOUT);
    let read = || {
        west.send(&json_request("GET", "/orders/_doc/1", None))
            .unwrap()
    };
    assert_eq!(read().header("warning"), None);

    // A standby that cannot store that it is behind knows it all the same.
    clusters.west.set_disk(DiskCondition::Stalled);
    write(&clusters.east, 201, "/orders/_doc/stalled");
    eventually(LIMIT, "the read is forwarded", || {
        west.json("GET", "/orders/_doc/stalled", None).unwrap().0 == 200
    });
    clusters.west.set_disk(DiskCondition::Healthy);
    wait_until_ready(&clusters.west.client());

    let is_silent = Arc::new(AtomicBool::new(true));
    for link in links.lock().unwrap().iter() {
        let is_silent = Arc::clone(&is_silent);
        link.filter(move |_| {
            eventually(LIMIT, "the link is back", || {
                !is_silent.load(Ordering::Relaxed)
            });
            false
        });
    }
    for target in [
        "/orders/_doc/in-flight",
        "/orders/_doc/later",
        "/new/_doc/1",
        "/created",
    ] {
        let refused = west.must(503, "PUT", target, Some(&json!({})));
        assert!(
            refused.to_string().contains("the witness confirms"),
            "{refused}"
        );
    }
    write(&clusters.east, 201, "/orders/_doc/2");
    eventually(LIMIT, "the standby knows that it is behind", || {
        read().status == 503
    });
    for target in [
        "/_search",
        "/new-*/_count",
        "/orders/_doc/2?preference=_primary",
        "/orders/_termvectors/2",
    ] {
        west.must(503, "GET", target, None);
    }
    west.must(200, "GET", "/orders/_doc/1?preference=_local", None);

    clusters.east.kill();
    eventually(LIMIT, "the standby serves what it has", || {
        read().status == 200
    });
    assert!(
        read()
            .header("warning")
            .is_some_and(|warning| warning.contains("may lack acknowledged writes"))
    );
    let lines =
        ["new", "orders"].map(|index| format!("{}\n{{}}\n", json!({"index": {"_index": index}})));
    let bulk = Request {
        body: Some(lines.concat().into_bytes()),
        ..json_request("POST", "/_bulk", Some(&json!({})))
    };
    assert_eq!(west.send(&bulk).unwrap().status, 503);
    is_silent.store(false, Ordering::Relaxed);
}
