//! Each planted bug in synchronous replication must break a guarantee that holds without it.

use super::{LIMIT, Pair, Shape, send, write};
use serde_json::json;
use tandem_cluster_tests::process::eventually;

/// Runs `acknowledges` with and without the bug. That closure returns whether the leader
/// acknowledged a write that the follower has not confirmed.
fn is_found(bug: &str, shape: fn(&str) -> Shape<'_>, acknowledges: fn(&mut Pair) -> bool) {
    assert!(
        acknowledges(&mut Pair::start(&bug.to_lowercase(), &shape(bug))),
        "[{bug}] is not found"
    );
    assert!(
        !acknowledges(&mut Pair::start(&bug.to_lowercase(), &shape(""))),
        "the promise is broken without [{bug}]"
    );
}

fn plain(bug: &str) -> Shape<'_> {
    Shape {
        bug,
        ..Shape::default()
    }
}

fn with_replicas(bug: &str) -> Shape<'_> {
    Shape {
        bug,
        more_nodes: 2,
        settings: json!({"number_of_replicas": 1}),
    }
}

#[test]
fn nightly_confirming_what_is_not_on_enough_disks_is_found() {
    is_found("ConfirmedOnReceipt", plain, |pair| {
        pair.withhold_confirmations();
        pair.write_unconfirmed("a");
        write(pair.east.any(), "/w/_create/a?timeout=5s").status == 409
    });
}

#[test]
fn nightly_a_conflict_with_an_unconfirmed_write_is_found() {
    is_found("ConflictNotConfirmed", plain, |pair| {
        pair.withhold_confirmations();
        pair.write_unconfirmed("a");
        write(pair.east.any(), "/w/_create/a?timeout=5s").status == 409
    });
}

#[test]
fn nightly_answering_a_retry_after_a_failover_alone_is_found() {
    is_found("ReplayAnsweredAlone", with_replicas, |pair| {
        pair.withhold_confirmations();
        let primary = pair.east.primary_of("w", 0);
        let client = pair.east.nodes[(primary + 1) % 3].client();
        std::thread::scope(|scope| {
            let waiting = scope.spawn(|| {
                client
                    .json("PUT", "/w/_create/a?timeout=25s", Some(&json!({"n": 1})))
                    .unwrap()
                    .0
            });
            eventually(LIMIT, "the write is committed", || {
                send(pair.east.any(), "GET", "/w/_doc/a", None).status == 200
            });
            pair.east.nodes[primary].kill();
            waiting.join().unwrap() == 201
        })
    });
}

#[test]
fn nightly_confirming_after_a_promotion_is_found() {
    is_found("ConfirmedAfterPromotion", plain, |pair| {
        pair.promote();
        write(pair.east.any(), "/w/_doc/a?timeout=10s").status == 201
    });
}
