//! The status tells one true story at both clusters, through a failover, a rejoin and a switchover.

use super::operator::Operator;
use super::{Clusters, LIMIT, PROTECTION, set, wait_until_leading, write};
use crate::cli::at;
use serde_json::{Value, json};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::process::{TestNode, eventually, eventually_seen};

/// Words of advice that removes, forces or deletes. None of it is due in an outage of under five
/// minutes.
const DESTRUCTIVE: [&str; 6] = [
    "dr remove",
    "lead-alone",
    "--accept-",
    "replace it",
    "delete them",
    "wipe",
];

fn status_in(node: &TestNode, phase: &str) -> Value {
    let read = || node.must(200, "GET", &format!("{PROTECTION}/_status"), None);
    eventually_seen(LIMIT, phase, read, |status| status["phase"] == phase)
}

/// Returns every status that the two clusters give while `event` runs.
fn sample(clients: [Client; 2], event: impl FnOnce()) -> Vec<Value> {
    /// Also ends the samplers if the event panics.
    struct Stop<'a>(&'a AtomicBool);
    impl Drop for Stop<'_> {
        fn drop(&mut self) {
            self.0.store(true, Ordering::Relaxed);
        }
    }

    let is_over = AtomicBool::new(false);
    let samples = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        for client in &clients {
            scope.spawn(|| {
                while !is_over.load(Ordering::Relaxed) {
                    if let Ok((200, status)) =
                        client.json("GET", &format!("{PROTECTION}/_status"), None)
                    {
                        samples.lock().unwrap().push(status);
                    }
                    std::thread::sleep(Duration::from_millis(50));
                }
            });
        }
        let _stop = Stop(&is_over);
        event();
    });
    samples.into_inner().unwrap()
}

#[track_caller]
fn assert_true_and_harmless(samples: &[Value]) {
    assert!(!samples.is_empty());
    for status in samples {
        let text = status.to_string();
        let headline = status["headline"].as_str().unwrap();
        assert!(
            DESTRUCTIVE.iter().all(|words| !text.contains(words)),
            "{status}"
        );
        assert!(
            !text.contains("the group") && !text.contains("may have been lost"),
            "{status}"
        );
        assert_ne!(status["state"], "split_brain", "{status}");

        let named = match status["phase"].as_str().unwrap() {
            "steady" => &["Protected: ", "Degraded: ", "Unknown: ", "Unprotected: "][..],
            "leader_down" | "standby_down" => &["is down or cut off"],
            "partitioned" => &["is cut off"],
            "leader_changing" => &["while the leader changes"],
            "switching_over" => &[
                "Switchover: east is taking over from west",
                "Switchover: east has taken over",
            ],
            "failed_over" => &["took over", "has taken over"],
            "rejoining" => &["is rejoining", "rejoins when"],
            "catching_up" => &["is catching up"],
            other => panic!("{other}: {status}"),
        };
        assert!(
            named.iter().any(|words| headline.contains(words)),
            "{status}"
        );
        assert!(!headline.contains("127.0.0.1"), "{status}");

        // The witness runs all the time. Only a former leader that has heard of nobody yet may
        // doubt that.
        let knows_leader = status["leader"]["takes_writes"] == true;
        assert!(
            !knows_leader || status["witness"]["reachable"] != false,
            "{status}"
        );
    }
}

#[test]
fn the_headline_names_the_phase_and_no_advice_is_destructive() {
    let mut clusters = Clusters::start(|_| ());
    let operator = Operator::protecting(&clusters, "--witness witness --without-standby stop");
    let Clusters { east, west, .. } = &mut clusters;

    let failover = sample([east.client(), west.client()], || {
        // West never gets this write, so east does not acknowledge it.
        west.pause();
        std::thread::scope(|scope| {
            let client = east.client();
            scope.spawn(move || client.json("PUT", "/orders/_doc/unconfirmed", Some(&json!({}))));
            let stats = || east.must(200, "GET", "/orders/_stats?level=shards", None);
            eventually(LIMIT, "east has the write", || {
                stats()["indices"]["orders"]["shards"]["0"][0]["seq_no"]["global_checkpoint"] == 1
            });
            east.kill();
        });
        west.kill();
        west.restart();
        wait_until_leading(&west.client());

        let status = status_in(west, "failed_over");
        let headline = status["headline"].as_str().unwrap();
        assert!(headline.starts_with("west took over "), "{headline}");
        assert!(
            headline.ends_with(
                " s ago and takes writes. No acknowledged write was lost. east is down or cut off."
            ),
            "{headline}"
        );
        assert_eq!(
            json!([status["state"], status["standby"]["takes_writes"]]),
            json!(["unprotected", false])
        );
        let problems = status["problems"].as_array().unwrap();
        let causes: Vec<&Value> = problems
            .iter()
            .filter(|problem| problem["caused_by"].is_null())
            .map(|problem| &problem["kind"])
            .collect();
        assert_eq!(json!(causes), json!(["standby_unreachable"]));
        write(west, 201, "/orders/_doc/2");
    });
    assert_true_and_harmless(&failover);

    let rejoin = sample([east.client(), west.client()], || {
        east.restart();
        operator.wait_until_protected();
    });
    assert_true_and_harmless(&rejoin);
    assert!(rejoin.iter().any(|status| status["phase"] == "rejoining"));
    for words in ["dr status", "doctor"] {
        let printed = at(east, words).printed;
        assert!(!printed.contains("lost write"), "{printed}");
        assert!(
            printed.contains("set aside 1 write") || printed.contains("1 set-aside write"),
            "{printed}"
        );
    }

    let switchover = sample([east.client(), west.client()], || {
        at(west, "dr switchover --yes").ends_with(0);
        operator.wait_until_protected();
    });
    assert_true_and_harmless(&switchover);
}

#[test]
fn ci_a_rejoin_that_copies_an_index_shows_its_progress() {
    const RATE: &str = "indices.recovery.max_bytes_per_sec";
    let mut clusters = Clusters::start(|_| ());
    let operator = Operator::protecting(&clusters, "--witness witness --without-standby continue");
    let Clusters { east, west, .. } = &mut clusters;
    set(
        east,
        &json!({RATE: "100kb", "plugins.replication.follower.index.recovery.chunk_size": "1mb"}),
    );
    east.kill();
    wait_until_leading(&west.client());
    crate::costs::load(west, 0);

    // One of the two shards needs no copy, so anything above a half is progress of the other.
    east.restart();
    let percent = |status: &Value| -> Option<u8> {
        status["headline"]
            .as_str()?
            .strip_prefix("east is rejoining: ")?
            .split_once(" %. west took over ")?
            .0
            .parse()
            .ok()
    };
    let read = || west.must(200, "GET", &format!("{PROTECTION}/_status"), None);
    let status = eventually_seen(LIMIT, "a part is copied", read, |status| {
        matches!(percent(status), Some(51..99))
    });
    assert!(
        status["headline"]
            .as_str()
            .unwrap()
            .ends_with("No acknowledged write was lost. Nothing to do."),
        "{status}"
    );
    assert_true_and_harmless(&[status]);

    set(east, &json!({RATE: null}));
    operator.wait_until_protected();
}

#[test]
fn nightly_advice_to_give_a_lost_site_up_comes_after_five_minutes() {
    const FIVE_MINUTES: Duration = Duration::from_secs(300);
    let [mut one, mut other] = [(); 2].map(|()| Clusters::start(|_| ()));
    for clusters in [&one, &other] {
        Operator::protecting(clusters, "--witness witness --without-standby stop");
    }

    // A leader is left of one pair, and a standby of the other.
    let lost = Instant::now();
    for node in [
        &mut one.witness,
        &mut one.west,
        &mut other.witness,
        &mut other.east,
    ] {
        node.kill();
    }
    let mut due = vec![
        (&one.east, "dr lead-alone"),
        (&one.east, "replace it"),
        (&other.west, "--to west --accept-two-leaders"),
    ];
    eventually(FIVE_MINUTES + LIMIT, "the advice to give up", || {
        std::thread::sleep(Duration::from_secs(1));
        due.retain(|(node, advice)| {
            let text = node
                .must(200, "GET", &format!("{PROTECTION}/_status"), None)
                .to_string();
            assert!(
                lost.elapsed() >= FIVE_MINUTES
                    || DESTRUCTIVE.iter().all(|words| !text.contains(words)),
                "{text}"
            );
            !text.contains(advice)
        });
        due.is_empty()
    });
}

#[test]
fn a_pause_and_a_resume_speak_of_the_pair() {
    let clusters = Clusters::start(|_| ());
    Operator::protecting(&clusters, "--without-standby stop");
    for (words, code, expected) in [
        ("pause orders", 1, "[orders] belongs to the pair"),
        ("pause --all", 0, "the replication of the pair is paused"),
        ("resume --all --dry-run", 0, "Resume the pair."),
        ("resume --all", 0, "the replication of the pair is resumed"),
    ] {
        let ran = at(&clusters.west, &format!("replication {words}")).ends_with(code);
        ran.says(&[expected]);
        assert!(
            !format!("{}{}", ran.printed, ran.errors).contains("group"),
            "{}{}",
            ran.printed,
            ran.errors
        );
    }
}
