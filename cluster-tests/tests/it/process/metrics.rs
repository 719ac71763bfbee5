//! The Prometheus series of health, nodes and snapshots.

use crate::NODE;
use serde_json::json;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tandem_cluster_tests::link::{Link, Shape};
use tandem_cluster_tests::process::{TestNode, crate_path, eventually};

#[test]
fn ci_a_scrape_has_every_series_of_the_dashboard_and_the_alerts() {
    let backups = tempfile::tempdir().unwrap();
    let node = TestNode::start_secured(
        NODE,
        "m",
        &[&format!("path.repo={}", backups.path().display())],
    );
    node.must(201, "PUT", "/a/_doc/1?refresh", Some(&json!({})));
    node.must(200, "GET", "/a/_search", None);
    node.must(
        200,
        "PUT",
        "/_snapshot/b",
        Some(&json!({"type": "fs", "settings": {"location": backups.path()}})),
    );
    node.must(200, "PUT", "/_snapshot/b/s?wait_for_completion=true", None);
    eventually(Duration::from_secs(30), "the repository is listed", || {
        node.scrape().contains(r#"state="success"} 1"#)
    });
    let text = node.scrape();
    for line in [
        r#"tandem_cluster_health{status="yellow"} 1"#,
        r#"tandem_cluster_shards{state="unassigned"} 1"#,
        "tandem_cluster_nodes 1",
        r#"tandem_node_documents{node="m-1"} 1"#,
        r#"tandem_node_indexing_operations_total{node="m-1"} 1"#,
        r#"tandem_node_search_requests_total{node="m-1"} 1"#,
        r#"tandem_node_breaker_tripped_total{node="m-1",breaker="request"} 0"#,
        r#"tandem_snapshots{repository="b",state="success"} 1"#,
        r#"tandem_snapshot_last_failure_timestamp_seconds{repository="b"} 0"#,
    ] {
        assert!(text.lines().any(|found| found == line), "{line}\n{text}");
    }
    let stats = node.must(200, "GET", "/_nodes/stats/process", None);
    let maps = &stats["nodes"].as_object().unwrap().values().next().unwrap()["process"]["tandem"];
    let limit = std::fs::read_to_string("/proc/sys/vm/max_map_count").unwrap();
    assert!(
        maps["memory_maps"].as_u64() > Some(10)
            && maps["max_memory_maps"].as_u64() == limit.trim().parse().ok(),
        "{maps}"
    );
    for file in ["alerts.yml", "dashboard.json"] {
        let used = std::fs::read_to_string(crate_path("../server/packaging/monitoring").join(file))
            .unwrap();
        for series in used
            .split(|letter: char| !letter.is_ascii_lowercase() && letter != '_')
            .filter(|word| word.starts_with("tandem_"))
        {
            assert!(
                text.contains(&format!("# TYPE {series} ")),
                "{file} names {series}"
            );
        }
    }
}

#[test]
fn the_counters_of_a_node_do_not_fall_when_an_index_goes() {
    let node = TestNode::start(NODE, "c");
    let figures = || {
        let stats = node.must(200, "GET", "/_nodes/stats/indices", None);
        let of = &stats["nodes"].as_object().unwrap().values().next().unwrap()["indices"];
        json!([
            of["indexing"]["index_total"],
            of["search"]["query_total"],
            of["docs"]["count"]
        ])
    };
    for index in ["deleted", "closed", "kept"] {
        node.must(
            201,
            "PUT",
            &format!("/{index}/_doc/1?refresh"),
            Some(&json!({})),
        );
        node.must(200, "GET", &format!("/{index}/_search"), None);
    }
    assert_eq!(figures(), json!([3, 3, 3]));
    node.must(200, "DELETE", "/deleted", None);
    node.must(200, "POST", "/closed/_close", None);
    assert_eq!(figures(), json!([3, 3, 1]));
    node.must(200, "POST", "/closed/_open?wait_for_active_shards=1", None);
    node.must(201, "PUT", "/closed/_doc/2?refresh", Some(&json!({})));
    assert_eq!(figures(), json!([4, 3, 3]));
    assert!(
        node.scrape()
            .contains("tandem_node_indexing_operations_total{node=\"c-1\"} 4\n")
    );
    assert_eq!(
        node.must(
            200,
            "GET",
            "/_cat/nodes?format=json&h=indexing.index_total",
            None
        )[0]["indexing.index_total"],
        "4"
    );
}

#[test]
fn ci_a_scrape_calls_no_other_cluster() {
    const SCRAPES: usize = 200;
    const LIMIT: Duration = Duration::from_secs(60);
    let mut leader = TestNode::start(NODE, "asked");
    let follower = TestNode::start(NODE, "scraped");
    let link = Link::to(
        &mut leader,
        Shape {
            delay: Duration::ZERO,
            megabits_per_second: 10_000,
        },
    );
    leader.kill();
    leader.restart();
    leader.must(201, "PUT", "/a/_doc/1", Some(&json!({})));
    follower.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.east.seeds": [link.address()]}})),
    );
    follower.must(
        200,
        "PUT",
        "/_plugins/_replication/a/_start",
        Some(&json!({"leader_alias": "east", "leader_index": "a"})),
    );
    let shows = |line: &str| follower.scrape().contains(line);
    eventually(LIMIT, "the follower is ready", || {
        shows(r#"tandem_replication_ready{leader_alias="east",group=""} 1"#)
    });
    follower.must(
        200,
        "POST",
        "/_plugins/_replication/a/_pause",
        Some(&json!({})),
    );

    let writes = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&writes);
    link.filter(move |_| {
        counted.fetch_add(1, Ordering::Relaxed);
        true
    });
    (0..SCRAPES).for_each(|_| drop(follower.scrape()));
    // The calls in the background fall among them.
    assert!(writes.load(Ordering::Relaxed) < SCRAPES, "{writes:?}");
    leader.kill();
    eventually(LIMIT, "the leader is missed", || {
        shows(r#"leader_reachable{index="a",leader_alias="east"} 0"#)
    });
}
