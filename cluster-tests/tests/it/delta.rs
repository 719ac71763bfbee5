//! Delta resync between two clusters that share most documents: failback to the old leader, and
//! resuming a follower that needs history the leader no longer has.

use crate::NODE;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{
    TestNode, assert_same, eventually, follow, replication_status,
};
use tandem_cluster_tests::varied::{Varied, varied};

fn index(name: &str, shards: u32, settings: Value) -> Value {
    let mut body = json!({
        "settings": {"number_of_shards": shards, "number_of_replicas": 0},
        "mappings": {"properties": {"id": {"type": "keyword"}}},
    });
    body["settings"]
        .as_object_mut()
        .unwrap()
        .extend(settings.as_object().unwrap().clone());
    varied(name, body)
}

/// Returns pseudo-random text that compresses poorly.
fn text(n: usize, round: &str) -> String {
    let mut state = round.bytes().fold(n as u64 + 1, |state, byte| {
        state.wrapping_mul(31).wrapping_add(u64::from(byte))
    });
    let mut word = || {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        format!("{:x}", state >> 20)
    };
    (0..24).map(|_| word()).collect::<Vec<_>>().join(" ")
}

fn write(node: &TestNode, index: &str, ids: impl IntoIterator<Item = usize>, round: &str) {
    let mut lines = String::new();
    let drawn = Varied::named(index);
    for n in ids {
        let mut document = json!({"id": format!("d{n}"), "round": round, "text": text(n, round)});
        // Filling every document would make the large loads slow.
        if n % 50 == 1 {
            document = drawn.fill(document, n);
        }
        lines.push_str(&format!("{{\"index\":{{\"_id\":\"d{n}\"}}}}\n{document}\n"));
    }
    bulk(node, index, &lines);
}

fn delete(node: &TestNode, index: &str, ids: &[usize]) {
    let lines: String = ids
        .iter()
        .map(|n| format!("{{\"delete\":{{\"_id\":\"d{n}\"}}}}\n"))
        .collect();
    bulk(node, index, &lines);
}

fn bulk(node: &TestNode, index: &str, lines: &str) {
    let items = node.bulk(index, lines).unwrap();
    assert!(
        items
            .iter()
            .flat_map(|item| item.as_object().unwrap().values())
            .all(|item| item["error"].is_null()),
        "{items:?}"
    );
}

/// Returns the sum of `max_seq_no` over the primaries of an index.
fn checkpoints(node: &TestNode, index: &str) -> i64 {
    let stats = node.must(200, "GET", &format!("/{index}/_stats?level=shards"), None);
    let shards = stats["indices"][index]["shards"]
        .as_object()
        .cloned()
        .unwrap_or_default();
    let copies = shards
        .values()
        .flat_map(|copies| copies.as_array().cloned().unwrap_or_default());
    let primaries = copies.filter(|copy| copy["routing"]["primary"] == true);
    primaries
        .map(|copy| copy["seq_no"]["max_seq_no"].as_i64().unwrap_or(-2))
        .sum()
}

/// Waits until the follower has caught up and is syncing. Returns its replication status.
fn await_caught_up(leader: &TestNode, follower: &TestNode, index: &str) -> Value {
    let wanted = checkpoints(leader, index);
    let mut last = Value::Null;
    eventually(
        Duration::from_secs(90),
        "the follower is level with its leader",
        || {
            let Ok((200, status)) = follower.client().json(
                "GET",
                &format!("/_plugins/_replication/{index}/_status"),
                None,
            ) else {
                return false;
            };
            last = status;
            let details = &last["syncing_details"];
            // A shard reaches the checkpoint before the cluster state records the end of its delta
            // resync.
            let is_syncing =
                last["status"] == "SYNCING" && last["tandem"]["delta"]["state"] != "running";
            is_syncing
                && details["follower_checkpoint"] == wanted
                && details["leader_checkpoint"] == wanted
        },
    );
    last
}

fn verify(node: &TestNode, index: &str) {
    let verified = node.must(
        200,
        "GET",
        &format!("/_plugins/_replication/{index}/_verify"),
        None,
    );
    assert_eq!(verified["equal"], true, "{verified}");
}

/// Waits until the follower matches a leader that has switched to another history. Returns its
/// replication status.
fn await_resynced(leader: &TestNode, follower: &TestNode, index: &str) -> Value {
    eventually(
        Duration::from_secs(90),
        "the follower has come along",
        || {
            let verified = follower.client().json(
                "GET",
                &format!("/_plugins/_replication/{index}/_verify"),
                None,
            );
            verified.is_ok_and(|(_, verified)| verified["equal"] == true)
        },
    );
    await_caught_up(leader, follower, index)
}

/// Returns (reason, id, round) for each document in the saved files that the status lists.
fn saved(status: &Value) -> BTreeSet<(String, String, String)> {
    let shards = status["tandem"]["delta"]["shards"]
        .as_array()
        .cloned()
        .unwrap_or_default();
    let files = shards.iter().filter_map(|shard| shard["saved"].as_str());
    let lines = files.flat_map(|file| {
        let text = std::fs::read_to_string(file).unwrap();
        text.lines()
            .map(|line| serde_json::from_str::<Value>(line).unwrap())
            .collect::<Vec<_>>()
    });
    let word = |value: &Value| {
        value
            .as_str()
            .unwrap_or_else(|| panic!("no text: {value}"))
            .to_owned()
    };
    lines
        .map(|line| {
            (
                word(&line["reason"]),
                word(&line["_id"]),
                word(&line["_source"]["round"]),
            )
        })
        .collect()
}

fn sum(status: &Value, pointer: &str) -> u64 {
    let shards = status["tandem"]["delta"]["shards"]
        .as_array()
        .cloned()
        .unwrap_or_default();
    shards
        .iter()
        .map(|shard| {
            shard
                .pointer(pointer)
                .and_then(Value::as_u64)
                .unwrap_or_else(|| panic!("no {pointer}: {shard}"))
        })
        .sum()
}

/// Searches until `stop` is set. Every response must have no shard failures and at least `least`
/// hits (the documents on both sides).
fn search(url: &str, index: &str, least: u64, stop: &AtomicBool, answered: &AtomicU64) {
    let client = Client::new(url).unwrap();
    while !stop.load(Ordering::Relaxed) {
        let (code, found) = client
            .json(
                "GET",
                &format!("/{index}/_search?size=0&track_total_hits=true"),
                None,
            )
            .unwrap();
        assert!(
            code == 200 && found["_shards"]["failed"] == 0,
            "{code} {found}"
        );
        assert!(
            found["hits"]["total"]["value"].as_u64().unwrap() >= least,
            "{found}"
        );
        answered.fetch_add(1, Ordering::Relaxed);
    }
}

/// Runs `work` while another thread continuously searches the index.
fn while_searched<T>(node: &TestNode, index: &str, least: u64, work: impl FnOnce() -> T) -> T {
    let stop = AtomicBool::new(false);
    let answered = AtomicU64::new(0);
    let url = node.url();
    let outcome = std::thread::scope(|scope| {
        let searching = scope.spawn(|| search(&url, index, least, &stop, &answered));
        let outcome = std::panic::catch_unwind(std::panic::AssertUnwindSafe(work));
        stop.store(true, Ordering::Relaxed);
        searching.join().unwrap();
        outcome
    });
    assert!(
        answered.load(Ordering::Relaxed) > 10,
        "hardly anything was searched"
    );
    outcome.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

#[test]
fn ci_the_old_leader_fails_back_by_delta_resync_and_saves_dropped_documents() {
    const DOCUMENTS: usize = 4_000;
    let mut old = TestNode::start(NODE, "delta-old");
    let new = TestNode::start(NODE, "delta-new");
    old.must(200, "PUT", "/o", Some(&index("o", 2, json!({}))));
    for part in 0..8 {
        write(
            &old,
            "o",
            part * DOCUMENTS / 8..(part + 1) * DOCUMENTS / 8,
            "first",
        );
    }
    follow(&old, &new, "o", "o");
    await_caught_up(&old, &new, "o");
    // The old leader's next changes never reach the follower.
    new.must(
        200,
        "POST",
        "/_plugins/_replication/o/_pause",
        Some(&json!({})),
    );
    write(&old, "o", [1, 2, 3, DOCUMENTS, DOCUMENTS + 1], "lost");
    delete(&old, "o", &[4, 5, 6]);
    old.must(
        200,
        "PUT",
        "/o/_mapping",
        Some(&json!({"properties": {"lost": {"type": "keyword"}}})),
    );
    old.kill();
    new.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"indices": ["o"]})),
    );
    write(&new, "o", (0..DOCUMENTS).filter(|n| n % 100 == 3), "second");
    write(&new, "o", DOCUMENTS + 2..DOCUMENTS + 20, "second");
    delete(&new, "o", &[2, 5, 7]);
    new.must(
        200,
        "POST",
        "/_aliases",
        Some(&json!({"actions": [{"add": {"index": "o", "alias": "written-anew"}}]})),
    );
    new.must(
        200,
        "PUT",
        "/o/_settings",
        Some(&json!({"index.refresh_interval": "50ms"})),
    );
    old.restart();
    eventually(
        Duration::from_secs(30),
        "the old leader has its index",
        || {
            old.client()
                .json("GET", "/_cluster/health?wait_for_status=green", None)
                .is_ok_and(|(_, health)| health["status"] == "green")
        },
    );

    let least = DOCUMENTS as u64 - 3;
    let status = while_searched(&old, "o", least, || {
        follow(&new, &old, "o", "o");
        let refused = old.must(403, "PUT", "/o/_doc/mine", Some(&json!({"id": "mine"})));
        assert!(
            refused["error"]["reason"]
                .as_str()
                .unwrap()
                .contains("FORBIDDEN/1000"),
            "{refused}"
        );
        await_caught_up(&new, &old, "o")
    });
    verify(&old, "o");
    assert_same(&new.documents("o"), &old.documents("o"));
    assert_eq!(status["tandem"]["delta"]["state"], "done", "{status}");
    let expected = [
        ("dropped", "d1", "lost"),
        ("dropped", "d2", "lost"),
        ("dropped", "d3", "lost"),
        ("dropped", "d4000", "lost"),
        ("dropped", "d4001", "lost"),
        ("brought_back", "d4", "first"),
        ("brought_back", "d6", "first"),
    ];
    let expected: BTreeSet<_> = expected
        .map(|(reason, id, round)| (reason.to_owned(), id.to_owned(), round.to_owned()))
        .into();
    assert_eq!(saved(&status), expected, "{status}");
    assert_eq!(
        (
            sum(&status, "/documents/dropped"),
            sum(&status, "/documents/brought_back")
        ),
        (5, 2),
        "{status}"
    );
    let moved = sum(&status, "/bytes_moved");
    let total = sum(&status, "/bytes_total");
    assert!(moved * 10 < total, "{moved} of {total} bytes moved");
    // The old leader also takes the new leader's mappings, aliases and settings.
    let described = old.must(200, "GET", "/o", None);
    assert!(
        described["o"]["mappings"]["properties"]["lost"].is_null(),
        "{described}"
    );
    assert!(
        described["o"]["aliases"]["written-anew"].is_object(),
        "{described}"
    );
    assert_eq!(
        described["o"]["settings"]["index"]["refresh_interval"], "50ms",
        "{described}"
    );
    write(&new, "o", [10, 11], "third");
    await_caught_up(&new, &old, "o");

    // Swap the roles again. The follower has caught up, so no document is dropped.
    old.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"indices": ["o"]})),
    );
    write(&old, "o", [12, 13], "fourth");
    follow(&old, &new, "o", "o");
    let status = await_caught_up(&old, &new, "o");
    verify(&new, "o");
    assert_eq!(
        (sum(&status, "/documents/dropped"), saved(&status).len()),
        (0, 0),
        "{status}"
    );
    assert_same(&old.documents("o"), &new.documents("o"));
    new.must(
        400,
        "PUT",
        "/_plugins/_replication/o/_start",
        Some(&json!({"leader_alias": "leader", "leader_index": "o"})),
    );
}

#[test]
fn ci_followers_of_an_index_resync_when_it_fails_back() {
    const DOCUMENTS: usize = 600;
    let mut old = TestNode::start(NODE, "fork-old");
    let new = TestNode::start(NODE, "fork-new");
    let third = TestNode::start(NODE, "fork-third");
    old.must(200, "PUT", "/k", Some(&index("k", 2, json!({}))));
    write(&old, "k", 0..DOCUMENTS, "first");
    for follower in [&new, &third] {
        follow(&old, follower, "k", "k");
        await_caught_up(&old, follower, "k");
    }
    // The old leader's next changes reach only `third`. Then the other follower, `new`, is
    // promoted.
    new.must(
        200,
        "POST",
        "/_plugins/_replication/k/_pause",
        Some(&json!({})),
    );
    write(&old, "k", [1, 2, DOCUMENTS], "lost");
    old.must(
        200,
        "PUT",
        "/k/_mapping",
        Some(&json!({"properties": {"lost": {"type": "keyword"}}})),
    );
    await_caught_up(&old, &third, "k");
    old.kill();
    new.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"indices": ["k"]})),
    );
    new.must(
        200,
        "PUT",
        "/k/_mapping",
        Some(&json!({"properties": {"found": {"type": "keyword"}}})),
    );
    write(&new, "k", [2, 3, DOCUMENTS + 1], "second");
    old.restart();
    eventually(
        Duration::from_secs(30),
        "the old leader has its index",
        || {
            old.client()
                .json("GET", "/_cluster/health?wait_for_status=green", None)
                .is_ok_and(|(_, health)| health["status"] == "green")
        },
    );
    let status = while_searched(&third, "k", DOCUMENTS as u64, || {
        follow(&new, &old, "k", "k");
        await_caught_up(&new, &old, "k");
        await_resynced(&old, &third, "k")
    });
    assert_same(&new.documents("k"), &third.documents("k"));
    let lost = |id: &str| ("dropped".to_owned(), id.to_owned(), "lost".to_owned());
    assert_eq!(
        saved(&status),
        ["d1", "d2", &format!("d{DOCUMENTS}")].map(lost).into(),
        "{status}"
    );
    let described = third.must(200, "GET", "/k/_mapping", None);
    let fields = &described["k"]["mappings"]["properties"];
    assert!(
        fields["found"].is_object() && fields["lost"].is_null(),
        "{described}"
    );

    // The old leader is promoted again. `third` catches up with it and drops no document.
    old.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"indices": ["k"]})),
    );
    write(&old, "k", [4, 5], "third");
    let status = await_resynced(&old, &third, "k");
    assert_eq!(
        (
            sum(&status, "/documents/dropped"),
            status["reason"].as_str()
        ),
        (0, Some("User initiated")),
        "{status}"
    );
}

/// Returns the ids of all documents that any delta resync of the index has saved on this node.
fn ever_saved(node: &TestNode, index: &str) -> BTreeSet<String> {
    let folder = node.data().join("dropped").join(index);
    let files = std::fs::read_dir(folder)
        .into_iter()
        .flatten()
        .map(|file| file.unwrap().path());
    let lines = files.flat_map(|file| {
        std::fs::read_to_string(file)
            .unwrap()
            .lines()
            .map(str::to_owned)
            .collect::<Vec<_>>()
    });
    lines
        .map(|line| {
            serde_json::from_str::<Value>(&line).unwrap()["_id"]
                .as_str()
                .unwrap()
                .to_owned()
        })
        .collect()
}

#[test]
fn ci_a_stopped_failback_loses_nothing_and_a_paused_one_resumes() {
    let old = TestNode::start(NODE, "halted-old");
    let new = TestNode::start(NODE, "halted-new");
    old.must(200, "PUT", "/h", Some(&index("h", 2, json!({}))));
    write(&old, "h", 0..1_000, "first");
    follow(&old, &new, "h", "h");
    await_caught_up(&old, &new, "h");
    new.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"indices": ["h"]})),
    );
    write(&new, "h", (0..1_000).step_by(20), "second");
    for round in 0..4 {
        write(&old, "h", [2_000 + round, 3_000 + round], "mine");
        let all: BTreeSet<String> = (0..=round)
            .flat_map(|round| [format!("d{}", 2_000 + round), format!("d{}", 3_000 + round)])
            .collect();
        follow(&new, &old, "h", "h");
        std::thread::sleep(Duration::from_millis(50 * round as u64));
        old.must(
            200,
            "POST",
            "/_plugins/_replication/h/_stop",
            Some(&json!({})),
        );
        old.must(
            201,
            "POST",
            "/h/_doc",
            Some(&json!({"id": "more", "round": "mine"})),
        );
        let here: BTreeSet<String> = old.documents("h").into_iter().map(|(id, _)| id).collect();
        let saved = ever_saved(&old, "h");
        let lost: Vec<&String> = all
            .iter()
            .filter(|id| !here.contains(*id) && !saved.contains(*id))
            .collect();
        assert!(lost.is_empty(), "round {round}: {lost:?}");
        assert!(here.len() > 1_000, "{}", here.len());
    }
    follow(&new, &old, "h", "h");
    old.must(
        200,
        "POST",
        "/_plugins/_replication/h/_pause",
        Some(&json!({})),
    );
    old.must(403, "POST", "/h/_doc", Some(&json!({"id": "more"})));
    old.must(
        200,
        "POST",
        "/_plugins/_replication/h/_resume",
        Some(&json!({})),
    );
    let status = await_caught_up(&new, &old, "h");
    assert_eq!(status["tandem"]["delta"]["state"], "done", "{status}");
    verify(&old, "h");
    assert_same(&new.documents("h"), &old.documents("h"));
}

#[test]
fn replication_onto_an_index_without_shared_history_is_refused() {
    let leader = TestNode::start(NODE, "stranger-leader");
    let follower = TestNode::start(NODE, "stranger-follower");
    for node in [&leader, &follower] {
        node.must(200, "PUT", "/s", Some(&index("s", 1, json!({}))));
        write(node, "s", 0..10, "own");
    }
    let seeds = json!({"persistent": {"cluster.remote.leader.seeds": [leader.seed()]}});
    follower.must(200, "PUT", "/_cluster/settings", Some(&seeds));
    let start = json!({"leader_alias": "leader", "leader_index": "s"});
    let refused = follower.must(400, "PUT", "/_plugins/_replication/s/_start", Some(&start));
    assert_eq!(
        refused["error"]["reason"],
        "Cant use same index again for replication. Delete the index:s"
    );
    follower.must(
        200,
        "PUT",
        "/s/_doc/d1",
        Some(&json!({"id": "d1", "round": "mine"})),
    );
}

#[test]
fn nightly_a_follower_whose_history_is_gone_comes_back_by_delta_resync_and_answers_throughout() {
    const DOCUMENTS: usize = 3_000;
    let leader = TestNode::start(NODE, "gone-history-leader");
    let follower = TestNode::start(NODE, "gone-history-follower");
    leader.must(
        200,
        "PUT",
        "/g",
        Some(&index("g", 1, json!({"index.gc_deletes": "0s"}))),
    );
    let period = |period: Value| {
        leader.must(
            200,
            "PUT",
            "/g/_settings",
            Some(&json!({"index.soft_deletes.retention_lease.period": period})),
        );
    };
    for part in 0..6 {
        write(
            &leader,
            "g",
            part * DOCUMENTS / 6..(part + 1) * DOCUMENTS / 6,
            "first",
        );
    }
    follow(&leader, &follower, "g", "g");
    await_caught_up(&leader, &follower, "g");
    follower.must(
        200,
        "POST",
        "/_plugins/_replication/g/_pause",
        Some(&json!({})),
    );
    write(
        &leader,
        "g",
        (0..DOCUMENTS).filter(|n| n % 60 == 5),
        "second",
    );
    delete(&leader, "g", &[1, 2, 3]);
    let had = checkpoints(&follower, "g");
    // Shorten the lease period only now: on a busy machine, the lease could expire between two
    // steps of the bootstrap.
    period(json!("1s"));
    // Even without a retention lease, history is retained during the window for idempotent retries.
    eventually(Duration::from_secs(180), "the history is gone", || {
        write(&leader, "g", [DOCUMENTS], "tick");
        leader.must(200, "POST", "/g/_flush?force=true", None);
        let stats = leader.must(200, "GET", "/g/_stats?level=shards", None);
        let copy = &stats["indices"]["g"]["shards"]["0"][0];
        let kept = copy["tandem"]["history"]["operations"].as_i64().unwrap();
        copy["seq_no"]["max_seq_no"].as_i64().unwrap() - kept > had
    });
    let refused = follower.must(
        404,
        "POST",
        "/_plugins/_replication/g/_resume",
        Some(&json!({})),
    );
    assert!(
        refused["error"]["reason"]
            .as_str()
            .unwrap()
            .contains("force_resume=true"),
        "{refused}"
    );
    period(Value::Null);
    let status = while_searched(&follower, "g", DOCUMENTS as u64 - 3, || {
        follower.must(
            200,
            "POST",
            "/_plugins/_replication/g/_resume",
            Some(&json!({"force_resume": true})),
        );
        await_caught_up(&leader, &follower, "g")
    });
    verify(&follower, "g");
    assert_same(&leader.documents("g"), &follower.documents("g"));
    let moved = sum(&status, "/bytes_moved");
    let total = sum(&status, "/bytes_total");
    assert!(moved * 10 < total, "{moved} of {total} bytes moved");
    assert_eq!(sum(&status, "/documents/dropped"), 0, "{status}");
    write(&leader, "g", [0], "last");
    await_caught_up(&leader, &follower, "g");
    assert_eq!(replication_status(&follower, "g")["status"], "SYNCING");
}

/// Waits until the follower cluster is green and has caught up, polling any running node.
fn await_cluster_caught_up(leader: &TestCluster, follower: &TestCluster, index: &str) -> Value {
    follower.wait_for_green();
    let status = await_caught_up(leader.any(), follower.any(), index);
    follower.wait_for_green();
    status
}

#[test]
fn nightly_the_primary_of_a_shard_may_die_at_any_moment_of_a_delta() {
    const DOCUMENTS: usize = 2_000;
    let leader = TestCluster::start(NODE, "delta-east", 3);
    let mut back = TestCluster::start(NODE, "delta-west", 3);
    let mut body = index(
        "w",
        2,
        json!({"index.unassigned.node_left.delayed_timeout": "0s"}),
    );
    body["settings"]["number_of_replicas"] = json!(1);
    leader.any().must(200, "PUT", "/w", Some(&body));
    leader.wait_for_green();
    for part in 0..4 {
        write(
            leader.any(),
            "w",
            part * DOCUMENTS / 4..(part + 1) * DOCUMENTS / 4,
            "first",
        );
    }
    let seeds: Vec<String> = leader.nodes.iter().map(TestNode::seed).collect();
    back.any().must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.leader.seeds": seeds}})),
    );
    let start = json!({"leader_alias": "leader", "leader_index": "w"});
    back.any().must(
        200,
        "PUT",
        "/_plugins/_replication/w/_start?wait_for_restore=true",
        Some(&start),
    );
    await_cluster_caught_up(&leader, &back, "w");
    for (round, delay) in [0, 30, 80, 150, 250, 400].into_iter().enumerate() {
        // The clusters diverge: each takes its own writes.
        back.any().must(
            200,
            "POST",
            "/_plugins/_replication/w/_stop",
            Some(&json!({})),
        );
        let lost = format!("lost-{round}");
        let mine = format!("leader-{round}");
        let gone: Vec<usize> = (0..40).map(|n| n * 7 + round).collect();
        write(
            back.any(),
            "w",
            gone.iter().copied().chain([DOCUMENTS + round]),
            &lost,
        );
        write(leader.any(), "w", (0..300).map(|n| n * 5 + round), &mine);
        back.wait_for_green();
        let victim = back.primary_of("w", 0);
        back.any()
            .must(200, "PUT", "/_plugins/_replication/w/_start", Some(&start));
        std::thread::sleep(Duration::from_millis(delay));
        back.nodes[victim].kill();
        back.nodes[victim].restart();
        back.wait_for_nodes(3);
        let status = await_cluster_caught_up(&leader, &back, "w");
        verify(back.any(), "w");
        let documents = leader.any().documents("w");
        for node in back.running() {
            assert_same(&documents, &node.documents("w"));
        }
        let dropped: BTreeSet<String> = saved(&status)
            .into_iter()
            .filter(|(reason, _, round)| reason == "dropped" && *round == lost)
            .map(|(_, id, _)| id)
            .collect();
        let expected: BTreeSet<String> = gone
            .iter()
            .copied()
            .chain([DOCUMENTS + round])
            .map(|n| format!("d{n}"))
            .collect();
        assert_eq!(dropped, expected, "round {round}: {status}");
    }
}
