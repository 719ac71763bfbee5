//! A third cluster follows the leader of a pair, and then the cluster that has taken over.

use super::*;
use std::process::Command;

/// Runs the command line, and returns what it has printed.
fn tandem(words: &[&str]) -> String {
    String::from_utf8(Command::new(NODE).args(words).output().unwrap().stdout).unwrap()
}

#[test]
fn ci_a_third_region_follows_the_new_leader_and_sets_aside_what_that_lacks() {
    for is_paused in [false, true] {
        let [mut east, mut west, south] = clusters(["east", "west", "south"]);
        create(&east, "shop-1");
        write(&east, "shop-1", "shared");
        tandem(&["protect", &east.url(), &west.url(), "--async", "--yes"]);
        south.must(200, "PUT", GROUP, Some(&definition(&east, &south)));
        eventually(LIMIT, "south has the first write", || {
            has(&south, "shop-1", "shared")
        });
        eventually(LIMIT, "west has the write", || {
            west.client()
                .json("GET", "/shop-1/_doc/shared?preference=_local", None)
                .is_ok_and(|(status, _)| status == 200)
        });

        // South gets a document and an index that west misses.
        west.kill();
        write(&east, "shop-1", "lost");
        create(&east, "shop-2");
        syncing(&south, 2);
        eventually(LIMIT, "south has the write", || {
            has(&south, "shop-1", "lost")
        });
        east.kill();
        west.restart();
        eventually(LIMIT, "west takes over", || {
            tandem(&[
                "dr",
                "failover",
                "--to",
                "west",
                "--accept-two-leaders",
                "--yes",
                "--url",
                &west.url(),
            ]);
            west.client()
                .json("GET", "/_plugins/_replication/_group/standby/_leader", None)
                .is_ok_and(|(status, _)| status == 200)
        });
        write(&west, "shop-1", "after");

        let advice = tandem(&["doctor", "--url", &south.url()]);
        assert!(
            advice.contains("west is the cluster to fail over to") && !advice.contains("promote"),
            "{advice}"
        );

        south.must(
            200,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": {"cluster.remote.west.seeds": [west.seed()]}})),
        );
        if is_paused {
            south.must(200, "POST", &format!("{GROUP}/_pause"), None);
        }
        let put = south.must(
            200,
            "PUT",
            GROUP,
            Some(&json!({"leader_alias": "west", "pattern": "shop-*"})),
        );
        if is_paused {
            south.must(200, "POST", &format!("{GROUP}/_resume"), None);
        } else {
            assert_eq!(
                (&put["resynced"], &put["retired"]),
                (&json!(["shop-1"]), &json!(["shop-2"])),
                "{put}"
            );
        }
        eventually(LIMIT, "south has west's documents", || {
            has(&south, "shop-1", "after") && !has(&south, "shop-1", "lost")
        });
        let status = syncing(&south, 1);
        assert_eq!(
            status["indices"]["shop-1"]["leader_alias"], "west",
            "{status}"
        );
        assert!(has(&south, "shop-1", "shared"));
    }
}
