//! Replication between two single-node clusters, and the loss of either.

use crate::NODE;
use serde_json::{Value, json};
use std::net::{TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tandem_cluster_tests::process::{
    TestNode, assert_same, copy_folder, eventually, follow, level, replication_status,
    stop_following,
};
use tandem_cluster_tests::varied::{Varied, varied};

fn index(name: &str, shards: u32) -> Value {
    let settings = json!({"number_of_shards": shards, "number_of_replicas": 0});
    varied(
        name,
        json!({"settings": settings, "mappings": {"properties": {"id": {"type": "keyword"}}}}),
    )
}

/// Writes documents, then changes or deletes a third of them again.
fn load(node: &TestNode, index: &str, from: usize, to: usize) {
    let drawn = Varied::named(index);
    for part in (from..to).step_by(500) {
        let mut lines = String::new();
        for n in part..(part + 500).min(to) {
            let mut document =
                json!({"id": format!("d{n}"), "n": n, "t": format!("document number {n}")});
            // Filling every document would make the large loads slow.
            if n % 50 == 1 {
                document = drawn.fill(document, n);
            }
            lines.push_str(&format!("{{\"index\":{{\"_id\":\"d{n}\"}}}}\n{document}\n"));
            match n % 6 {
                0 => lines.push_str(&format!(
                    "{{\"update\":{{\"_id\":\"d{n}\"}}}}\n{{\"doc\":{{\"n\":-{n}}}}}\n"
                )),
                3 => lines.push_str(&format!("{{\"delete\":{{\"_id\":\"d{}\"}}}}\n", n - 1)),
                _ => {}
            }
        }
        let items = node.bulk(index, &lines).unwrap();
        let failed: Vec<&Value> = items
            .iter()
            .filter(|item| {
                item.as_object()
                    .is_some_and(|item| item.values().any(|item| !item["error"].is_null()))
            })
            .collect();
        assert!(failed.is_empty(), "{failed:?}");
    }
}

fn max_seq_no_sum(node: &TestNode, index: &str) -> i64 {
    let stats = node.must(200, "GET", &format!("/{index}/_stats?level=shards"), None);
    stats["indices"][index]["shards"]
        .as_object()
        .unwrap()
        .values()
        .map(|copies| copies[0]["seq_no"]["max_seq_no"].as_i64().unwrap())
        .sum()
}

fn leases(node: &TestNode, index: &str) -> Vec<Value> {
    let stats = node.must(
        200,
        "GET",
        &format!("/{index}/_stats/docs?level=shards"),
        None,
    );
    let shards = stats["indices"][index]["shards"].as_object().unwrap();
    shards
        .values()
        .flat_map(|copies| {
            copies[0]["retention_leases"]["leases"]
                .as_array()
                .unwrap()
                .clone()
        })
        .collect()
}

#[test]
fn nightly_documents_written_while_the_copy_is_made_arrive_each_once_and_in_order() {
    let leader = TestNode::start(NODE, "boot-leader");
    let follower = TestNode::start(NODE, "boot-follower");
    leader.must(200, "PUT", "/b", Some(&index("b", 3)));
    load(&leader, "b", 0, 6_000);
    let url = leader.url();
    std::thread::scope(|scope| {
        let loading = scope.spawn(|| load(&leader, "b", 6_000, 12_000));
        follow(&leader, &follower, "b", "b");
        loading.join().unwrap();
    });
    level(&follower, "b", max_seq_no_sum(&leader, "b"));
    let here = leader.documents("b");
    let there = follower.documents("b");
    assert_eq!(here.len(), 10_000, "{url}");
    assert_same(&here, &there);
    answers_as(&leader, &follower, "b");
}

/// At the same checkpoint both sides find the same hits, in the same order, and the same buckets.
fn answers_as(leader: &TestNode, follower: &TestNode, index: &str) {
    let bodies = [
        json!({"query": {"range": {"n": {"gte": 100}}}, "sort": [{"n": "desc"}], "size": 50, "track_total_hits": true}),
        json!({"query": {"term": {"id": "d4242"}}}),
        json!({"size": 0, "aggs": {
            "n": {"histogram": {"field": "n", "interval": 1000}, "aggs": {"ids": {"cardinality": {"field": "id"}}, "n": {"stats": {"field": "n"}}}},
            "ids": {"terms": {"field": "id", "size": 20, "order": {"_key": "asc"}}},
            "all": {"value_count": {"field": "id"}},
        }}),
    ];
    for body in &bodies {
        let ask = |node: &TestNode| {
            node.must(200, "POST", &format!("/{index}/_refresh"), None);
            let answer = node.must(200, "POST", &format!("/{index}/_search"), Some(body));
            (answer["hits"].clone(), answer["aggregations"].clone())
        };
        let here = ask(leader);
        let there = ask(follower);
        assert_eq!(here, there, "{body}");
        assert!(here.0["total"]["value"].as_u64().unwrap() > 0, "{body}");
    }
}

/// Writes, updates and deletes a few documents until it is stopped. Returns the number of rounds.
fn write_conflicting(node: &TestNode, index: &str, writer: usize, stop: &AtomicBool) -> usize {
    let mut rounds = 0;
    while !stop.load(Ordering::Relaxed) {
        rounds += 1;
        let mut lines = String::new();
        for step in 0..40 {
            let id = (writer + rounds * 7 + step * 13) % 300;
            match step % 4 {
                0 => lines.push_str(&format!("{{\"delete\":{{\"_id\":\"q{id}\"}}}}\n")),
                1 => lines
                    .push_str(&format!("{{\"update\":{{\"_id\":\"q{id}\"}}}}\n{{\"doc\":{{\"n\":{rounds}}},\"doc_as_upsert\":true}}\n")),
                _ => lines.push_str(&format!("{{\"index\":{{\"_id\":\"q{id}\"}}}}\n{{\"id\":\"q{id}\",\"w\":{writer},\"n\":{rounds}}}\n")),
            }
        }
        // A version conflict with another writer fails only that item.
        assert_eq!(node.bulk(index, &lines).unwrap().len(), 40);
    }
    rounds
}

#[test]
fn nightly_a_copy_that_is_made_while_eight_write_the_same_documents_is_equal_each_time() {
    let leader = TestNode::start(NODE, "quarrel-leader");
    let follower = TestNode::start(NODE, "quarrel-follower");
    leader.must(200, "PUT", "/q", Some(&index("q", 2)));
    load(&leader, "q", 0, 6_000);
    for round in 0..20 {
        let copy = format!("q{round}");
        let stop = AtomicBool::new(false);
        std::thread::scope(|scope| {
            let writers: Vec<_> = (0..8)
                .map(|writer| {
                    scope.spawn({
                        let leader = &leader;
                        let stop = &stop;
                        move || write_conflicting(leader, "q", writer, stop)
                    })
                })
                .collect();
            follow(&leader, &follower, "q", &copy);
            eventually(Duration::from_secs(30), "the copy is made", || {
                replication_status(&follower, &copy)["status"] == "SYNCING"
            });
            stop.store(true, Ordering::Relaxed);
            for writer in writers {
                assert!(
                    writer.join().unwrap() > 0,
                    "round {round}: a writer wrote nothing meanwhile"
                );
            }
        });
        level(&follower, &copy, max_seq_no_sum(&leader, "q"));
        let verified = follower.must(
            200,
            "GET",
            &format!("/_plugins/_replication/{copy}/_verify"),
            None,
        );
        assert_eq!(verified["equal"], true, "round {round}: {verified}");
        follower.must(
            200,
            "POST",
            &format!("/_plugins/_replication/{copy}/_stop"),
            Some(&json!({})),
        );
        follower.must(200, "DELETE", &format!("/{copy}"), None);
    }
}

#[test]
fn ci_a_bootstrap_obeys_the_rate_limit() {
    const BYTES_PER_SECOND: f64 = 100_000.0;
    let leader = TestNode::start(NODE, "pace-leader");
    let follower = TestNode::start(NODE, "pace-follower");
    leader.must(200, "PUT", "/p", Some(&index("p", 4)));
    load(&leader, "p", 0, 6_000);
    let limits = json!({"persistent": {"indices.recovery.max_bytes_per_sec": format!("{BYTES_PER_SECOND}b")}});
    follower.must(200, "PUT", "/_cluster/settings", Some(&limits));
    let began = Instant::now();
    follow(&leader, &follower, "p", "p");
    level(&follower, "p", max_seq_no_sum(&leader, "p"));
    let took = began.elapsed().as_secs_f64();
    let recovery = follower.must(200, "GET", "/p/_recovery", None);
    let shards = recovery["p"]["shards"].as_array().unwrap();
    let bytes: f64 = shards
        .iter()
        .map(|shard| shard["index"]["size"]["total_in_bytes"].as_f64().unwrap())
        .sum();
    // The rate limit does not delay the last file of a shard.
    assert!(
        bytes > BYTES_PER_SECOND && took > bytes * 0.7 / BYTES_PER_SECOND,
        "{bytes} bytes in {took} s"
    );
    assert_same(&leader.documents("p"), &follower.documents("p"));
}

#[test]
fn ci_a_document_larger_than_a_batch_is_sent_alone() {
    let leader = TestNode::start(NODE, "large-leader");
    let follower = TestNode::start(NODE, "large-follower");
    let settings = json!({"settings": {"number_of_replicas": 0}, "mappings": {"dynamic": false}});
    leader.must(200, "PUT", "/l", Some(&varied("large", settings)));
    follow(&leader, &follower, "l", "l");
    eventually(Duration::from_secs(10), "it follows", || {
        replication_status(&follower, "l")["status"] == "SYNCING"
    });
    follower.must(200, "POST", "/_plugins/_replication/l/_pause", None);
    let large = "x".repeat(20 << 20);
    for (id, text) in [("1", "a"), ("2", &large), ("3", "b")] {
        leader.must(
            201,
            "PUT",
            &format!("/l/_doc/{id}"),
            Some(&json!({"n": id, "t": text})),
        );
    }
    follower.must(
        200,
        "POST",
        "/_plugins/_replication/l/_resume",
        Some(&json!({})),
    );
    level(&follower, "l", 2);
    let found = follower.must(200, "GET", "/l/_doc/2", None);
    assert_eq!(
        found["_source"]["t"].as_str().map(str::len),
        Some(large.len())
    );
}

#[test]
fn followers_with_the_same_name_have_separate_retention_leases() {
    let leader = TestNode::start(NODE, "kept-leader");
    let [one, other] = ["one", "other"].map(|name| {
        let mut node = TestNode::new(NODE, "twin", name, Vec::new());
        node.restart();
        node
    });
    leader.must(200, "PUT", "/t", Some(&index("t", 1)));
    load(&leader, "t", 0, 60);
    for follower in [&one, &other] {
        follow(&leader, follower, "t", "t");
        level(follower, "t", max_seq_no_sum(&leader, "t"));
    }
    let followers = || {
        leader.must(200, "GET", "/_plugins/_replication/t/_followers", None)["indices"]["t"]
            .as_array()
            .map_or(0, Vec::len)
    };
    assert_eq!(followers(), 2);
    one.must(
        200,
        "POST",
        "/_plugins/_replication/t/_stop",
        Some(&json!({})),
    );
    assert_eq!(followers(), 1);
    load(&leader, "t", 60, 120);
    level(&other, "t", max_seq_no_sum(&leader, "t"));
    assert_same(&leader.documents("t"), &other.documents("t"));
}

#[test]
fn retention_leases_are_acquired_advanced_and_released() {
    let leader = TestNode::start(NODE, "lease-leader");
    let follower = TestNode::start(NODE, "lease-follower");
    leader.must(200, "PUT", "/l", Some(&index("l", 1)));
    load(&leader, "l", 0, 600);
    follow(&leader, &follower, "l", "f");
    level(&follower, "f", max_seq_no_sum(&leader, "l"));
    let taken = leases(&leader, "l");
    assert_eq!(taken.len(), 1, "{taken:?}");
    assert!(
        taken[0]["id"]
            .as_str()
            .unwrap()
            .starts_with("replication:lease-follower:"),
        "{taken:?}"
    );
    load(&leader, "l", 600, 1_200);
    let before = taken[0]["retaining_seq_no"].as_i64().unwrap();
    eventually(Duration::from_secs(60), "the lease moves on", || {
        load(&leader, "l", 1_200, 1_206);
        leases(&leader, "l")[0]["retaining_seq_no"]
            .as_i64()
            .unwrap()
            > before
    });
    follower.must(
        200,
        "POST",
        "/_plugins/_replication/f/_stop",
        Some(&json!({})),
    );
    assert!(leases(&leader, "l").is_empty());
}

#[test]
fn a_follower_opens_for_writes_when_its_leader_is_gone() {
    let mut leader = TestNode::start(NODE, "gone-leader");
    let mut follower = TestNode::start(NODE, "gone-follower");
    leader.must(200, "PUT", "/g", Some(&index("g", 1)));
    load(&leader, "g", 0, 600);
    follow(&leader, &follower, "g", "g");
    level(&follower, "g", max_seq_no_sum(&leader, "g"));
    let had = leader.documents("g");
    leader.kill();

    let refused = follower.must(403, "PUT", "/g/_doc/mine", Some(&json!({"id": "mine"})));
    assert_eq!(
        refused["error"]["reason"],
        "index [g] blocked by: [FORBIDDEN/1000/index read-only(cross-cluster-replication)];"
    );
    assert_eq!(
        replication_status(&follower, "g")["status"],
        "SYNCING",
        "the follower answers from what it knows"
    );
    follower.must(
        200,
        "POST",
        "/_plugins/_replication/g/_stop",
        Some(&json!({})),
    );
    assert_same(&follower.documents("g"), &had);
    let mine = follower.must(201, "PUT", "/g/_doc/mine", Some(&json!({"id": "mine"})));
    assert!(
        mine["_primary_term"].as_i64().unwrap() >= 1 << 20,
        "terms of the two sides never meet: {mine}"
    );
    follower.kill();
    follower.restart();
    assert_eq!(follower.documents("g").len(), had.len() + 1);
}

#[test]
fn replication_resumes_automatically_after_a_leader_outage() {
    let mut leader = TestNode::start(NODE, "back-leader");
    let follower = TestNode::start(NODE, "back-follower");
    leader.must(200, "PUT", "/r", Some(&index("r", 1)));
    load(&leader, "r", 0, 60);
    follow(&leader, &follower, "r", "r");
    level(&follower, "r", max_seq_no_sum(&leader, "r"));
    leader.kill();
    leader.restart();
    load(&leader, "r", 60, 120);
    level(&follower, "r", max_seq_no_sum(&leader, "r"));
    assert_same(&leader.documents("r"), &follower.documents("r"));
}

#[test]
fn a_new_field_reaches_the_follower_without_a_document() {
    let leader = TestNode::start(NODE, "field-leader");
    let follower = TestNode::start(NODE, "field-follower");
    leader.must(200, "PUT", "/m", Some(&index("m", 1)));
    follow(&leader, &follower, "m", "m");
    level(&follower, "m", -1);
    leader.must(
        200,
        "PUT",
        "/m/_mapping",
        Some(&json!({"properties": {"fresh": {"type": "keyword"}}})),
    );
    // Shorter than the interval of idle responses, which would bring the field too.
    eventually(
        Duration::from_secs(15),
        "the new field is on the follower",
        || {
            follower.must(200, "GET", "/m/_mapping", None)["m"]["mappings"]["properties"]["fresh"]["type"]
                == "keyword"
        },
    );
}

#[test]
fn a_deleted_and_recreated_leader_index_is_not_followed() {
    let leader = TestNode::start(NODE, "anew-leader");
    let follower = TestNode::start(NODE, "anew-follower");
    leader.must(200, "PUT", "/x", Some(&index("x", 1)));
    load(&leader, "x", 0, 60);
    follow(&leader, &follower, "x", "x");
    level(&follower, "x", max_seq_no_sum(&leader, "x"));
    let had = follower.documents("x");
    leader.must(200, "DELETE", "/x", None);
    leader.must(200, "PUT", "/x", Some(&index("x", 1)));
    load(&leader, "x", 0, 12);
    eventually(Duration::from_secs(60), "the follower pauses", || {
        replication_status(&follower, "x")["status"] == "PAUSED"
    });
    let reason = replication_status(&follower, "x")["reason"]
        .as_str()
        .unwrap()
        .to_owned();
    assert!(
        reason.contains("IndexNotFoundException") && reason.contains("no such index [x]"),
        "{reason}"
    );
    // No document of the new index has reached the follower.
    assert_same(&follower.documents("x"), &had);
}

#[test]
fn ci_a_leader_rolled_back_to_an_older_state_is_no_longer_followed() {
    let mut leader = TestNode::start(NODE, "older-leader");
    let follower = TestNode::start(NODE, "older-follower");
    // This holds whether or not the leader has reused the sequence numbers that its follower has
    // seen.
    for (index_name, written_after) in [("o1", 0), ("o2", 120)] {
        leader.must(
            200,
            "PUT",
            &format!("/{index_name}"),
            Some(&index(index_name, 1)),
        );
        load(&leader, index_name, 0, 30);
        leader.terminate();
        let older = leader.data().with_extension(index_name);
        copy_folder(&leader.data(), &older);
        leader.restart();
        load(&leader, index_name, 30, 90);
        follow(&leader, &follower, index_name, index_name);
        level(&follower, index_name, max_seq_no_sum(&leader, index_name));
        let had = follower.documents(index_name);
        leader.terminate();
        leader.wipe();
        copy_folder(&older, &leader.data());
        leader.restart();
        load(&leader, index_name, 500, 500 + written_after);
        eventually(Duration::from_secs(60), "the follower pauses", || {
            replication_status(&follower, index_name)["status"] == "PAUSED"
        });
        let reason = replication_status(&follower, index_name)["reason"]
            .as_str()
            .unwrap()
            .to_owned();
        assert!(
            reason.starts_with("AutoPaused: ") && reason.contains("older"),
            "{reason}"
        );
        let resume = format!("/_plugins/_replication/{index_name}/_resume");
        let (status, refused) = follower
            .client()
            .json("POST", &resume, Some(&json!({})))
            .unwrap();
        assert!(
            (400..500).contains(&status) && refused.to_string().contains("force_resume=true"),
            "{status} {refused}"
        );
        // None of the leader's later writes has reached the follower.
        assert_same(&follower.documents(index_name), &had);
    }
}

/// Returns an address at which connecting hangs while the returned values live: the listener's
/// backlog is full.
fn silent_address() -> (String, TcpListener, Vec<TcpStream>) {
    const QUEUE_MAX: usize = 10_000;
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let connect = |_| TcpStream::connect_timeout(&address, Duration::from_millis(300)).ok();
    let waiting: Vec<TcpStream> = (0..QUEUE_MAX).map_while(connect).collect();
    assert!(waiting.len() < QUEUE_MAX, "the queue has no end");
    (address.to_string(), listener, waiting)
}

#[test]
fn ci_an_unreachable_leader_does_not_block_a_stop() {
    let leader = TestNode::start(NODE, "silent-leader");
    let follower = TestNode::start(NODE, "silent-follower");
    leader.must(200, "PUT", "/s", Some(&index("s", 3)));
    follow(&leader, &follower, "s", "s");
    eventually(Duration::from_secs(30), "the follower follows", || {
        replication_status(&follower, "s")["status"] == "SYNCING"
    });
    let (silent, _listener, _waiting) = silent_address();
    let seeds = json!({"persistent": {"cluster.remote.leader.seeds": [silent, silent, silent]}});
    follower.must(200, "PUT", "/_cluster/settings", Some(&seeds));
    stop_following(&follower, "s");
    follower.must(201, "PUT", "/s/_doc/mine", Some(&json!({"n": 1})));
}

/// A follower of the index `i` whose leader was killed, and the failure that its status shows.
fn interrupted(name: &str) -> (TestNode, TestNode, Value) {
    let mut leader = TestNode::start(NODE, &format!("{name}-leader"));
    let follower = TestNode::start(NODE, &format!("{name}-follower"));
    leader.must(201, "PUT", "/i/_doc/1", Some(&json!({"n": 1})));
    follow(&leader, &follower, "i", "i");
    level(&follower, "i", 0);
    leader.kill();
    let mut failure = Value::Null;
    eventually(Duration::from_secs(20), "the failure is shown", || {
        failure = replication_status(&follower, "i")["tandem"]["last_failure"].take();
        failure.is_object()
    });
    (leader, follower, failure)
}

#[test]
fn the_tasks_of_a_follower_stay_listed_while_its_leader_is_unreachable() {
    let (_leader, follower, _) = interrupted("listed");
    let tasks = follower.must(
        200,
        "GET",
        "/_cat/tasks?actions=cluster:indices/*&h=action&s=action&format=json",
        None,
    );
    assert_eq!(
        tasks,
        json!([{"action": "cluster:indices/admin/replication[c]"}, {"action": "cluster:indices/shards/replication[c]"}])
    );
    follower.must(
        200,
        "POST",
        "/_tasks/_cancel?actions=cluster:indices/admin/*",
        None,
    );
    eventually(Duration::from_secs(10), "the index is paused", || {
        replication_status(&follower, "i")["status"] == "PAUSED"
    });
}

#[test]
fn a_failure_has_a_timestamp_and_clears_when_an_idle_leader_returns() {
    let began = tandem_common::env::clock::wall_millis();
    let (mut leader, follower, failure) = interrupted("ended");
    leader.restart();
    // Well below the 30 s of a long poll.
    eventually(Duration::from_secs(20), "the failure has ended", || {
        replication_status(&follower, "i")["tandem"]["last_failure"].is_null()
    });
    assert!(failure["at_millis"].as_i64() >= Some(began), "{failure}");
}

#[test]
fn a_connection_to_a_rest_port_is_told_the_transport_port() {
    let mut leader = TestNode::start(NODE, "port-leader");
    let follower = TestNode::start(NODE, "port-follower");
    let rest = leader.url().replace("http://", "");
    let transport = leader.seed();
    let connect = |status, remote: Value| {
        follower.must(
            status,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": {"cluster.remote": remote}})),
        )
    };
    let assert_explains = |error: &Value| {
        let reason = error["reason"].as_str().unwrap();
        assert!(
            reason.contains("REST (HTTP) port of cluster [port-leader]")
                && reason.contains(&transport),
            "{reason}"
        );
    };
    assert_explains(&connect(400, json!({"a.seeds": [rest]}))["error"]);
    assert_explains(&connect(400, json!({"a": {"mode": "proxy", "proxy_address": rest}}))["error"]);
    assert_eq!(follower.must(200, "GET", "/_remote/info", None), json!({}));
    connect(200, json!({"partly.seeds": [rest, transport]}));

    // A cluster that is down cannot be identified yet. Its first use reveals it.
    leader.kill();
    connect(200, json!({"a.seeds": [rest]}));
    leader.restart();
    let start = json!({"leader_alias": "a", "leader_index": "i"});
    assert_explains(
        &follower.must(500, "PUT", "/_plugins/_replication/i/_start", Some(&start))["error"],
    );
    assert_explains(&follower.must(200, "GET", "/_remote/info", None)["a"]["tandem"]["last_error"]);
    connect(200, json!({"partly.seeds": null}));
}
