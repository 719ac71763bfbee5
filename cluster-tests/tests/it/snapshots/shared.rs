//! Two clusters on one repository.

use super::{Store, create_index, restore, snapshot, write};
use serde_json::json;
use std::sync::atomic::{AtomicBool, Ordering};
use tandem_cluster_tests::process::assert_same;

/// Each snapshot builds on one that the other cluster is deleting at that time.
#[test]
fn ci_one_cluster_takes_snapshots_while_another_deletes_their_bases_and_cleans_up() {
    let rounds = if std::env::var("TANDEM_ROUNDS").is_ok_and(|rounds| rounds == "full") {
        100
    } else {
        4
    };
    let store = Store::new();
    let east = store.node("snapshot-east");
    let west = store.node("snapshot-west");
    [&east, &west]
        .into_iter()
        .for_each(|node| store.register(node, json!({})));
    create_index(&east, "a", 2, 0);
    snapshot(&east, "s0", "a");
    assert_eq!(
        west.must(400, "PUT", "/_snapshot/r/s0", None)["error"]["type"],
        "invalid_snapshot_name_exception"
    );
    for round in 1..=rounds {
        write(&east, "a", round * 10..round * 10 + 10, 1_000);
        let name = format!("s{round}");
        let taken = AtomicBool::new(false);
        let other = west.client();
        std::thread::scope(|scope| {
            scope.spawn(|| {
                assert_eq!(
                    other
                        .json("DELETE", &format!("/_snapshot/r/s{}", round - 1), None)
                        .unwrap()
                        .0,
                    200
                );
                while !taken.load(Ordering::Relaxed) {
                    let (status, answer) =
                        other.json("POST", "/_snapshot/r/_cleanup", None).unwrap();
                    assert_eq!(status, 200, "{answer}");
                }
            });
            let answer = east.client().json(
                "PUT",
                &format!("/_snapshot/r/{name}?wait_for_completion=true"),
                None,
            );
            taken.store(true, Ordering::Relaxed);
            assert_eq!(
                answer.as_ref().unwrap().1["snapshot"]["state"],
                "SUCCESS",
                "{answer:?}"
            );
        });
        assert_eq!(restore(&west, &name, "copy"), 0, "round {round}");
        assert_same(&west.documents("copy"), &east.documents("a"));
        west.must(200, "DELETE", "/copy", None);
    }
    west.must(200, "DELETE", "/_snapshot/r/*", None);
    assert_eq!(
        east.must(200, "POST", "/_snapshot/r/_cleanup", None)["results"]["deleted_blobs"],
        0
    );
    assert!(store.shard_files().is_empty());
}
