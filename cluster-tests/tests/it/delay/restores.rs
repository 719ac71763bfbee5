//! A delayed follower that learns of a restore only after its leader has handed over the lead.

use super::{GROUP, LIMIT, answer, ask, connect, count, create, settled_count, write};
use crate::NODE;
use crate::groups::{clusters, status_when, syncing};
use serde_json::json;
use tandem_cluster_tests::process::{TestNode, eventually, eventually_seen};

const INDEX: &str = "shop-orders";

#[test]
fn ci_a_restore_before_a_switchover_waits_for_the_delay_of_a_follower_that_was_down() {
    let folder = tempfile::tempdir().unwrap();
    let east = TestNode::start_with(
        NODE,
        "east",
        &[&format!("path.repo={}", folder.path().display())],
    );
    let [west, mut south] = clusters(["west", "south"]);
    for (here, other, name) in [
        (&west, &east, "east"),
        (&east, &west, "west"),
        (&south, &east, "east"),
    ] {
        connect(here, other, name);
    }
    let put_delay = |south: &TestNode, delay: &str| {
        south.must(
            200,
            "PUT",
            GROUP,
            Some(&json!({"leader_alias": "east", "pattern": "shop-*", "apply_delay": delay})),
        );
    };
    create(&east, INDEX, 2);
    write(&east, INDEX, 0..10, "first");
    east.must(
        200,
        "PUT",
        "/_snapshot/r",
        Some(&json!({"type": "fs", "settings": {"location": "r"}})),
    );
    east.must(200, "PUT", "/_snapshot/r/s?wait_for_completion=true", None);
    write(&east, INDEX, 10..20, "first");
    west.must(
        200,
        "PUT",
        GROUP,
        Some(&json!({"leader_alias": "east", "pattern": "shop-*"})),
    );
    put_delay(&south, "1h");
    eventually(LIMIT, "both have all documents", || {
        [&west, &south]
            .iter()
            .all(|node| count(node, INDEX) == Some(20))
    });
    syncing(&south, 1);

    south.terminate();
    east.must(200, "POST", &format!("/{INDEX}/_close"), None);
    east.must(
        200,
        "POST",
        "/_snapshot/r/s/_restore?wait_for_completion=true",
        None,
    );
    eventually(LIMIT, "the standby has the restored index", || {
        count(&west, INDEX) == Some(10)
    });
    syncing(&west, 1);
    let switched = west.must(
        200,
        "POST",
        &format!("{GROUP}/_switchover?wait_for_completion=true"),
        Some(&json!({})),
    );
    assert_eq!(switched["state"], "done", "{switched}");
    south.restart();

    let look = || {
        answer(
            &south,
            "GET",
            &format!("/_plugins/_replication/{INDEX}/_status"),
            None,
        )
    };
    eventually_seen(
        LIMIT,
        "the follower pauses for the restore",
        look,
        |status| status["reason"].to_string().contains("restored"),
    );
    status_when(&south, "the group waits for the delay", |status| {
        status
            .to_string()
            .contains("copied anew when the delay has passed")
    });
    let send = |verb: &str| south.must(200, "POST", &format!("{GROUP}/{verb}"), Some(&json!({})));
    assert_eq!(send("_resume")["still_paused"], json!([INDEX]));
    send("_pause");
    assert!(send("_resume")["still_paused"].is_null());
    eventually_seen(
        LIMIT,
        "the follower begins its delay anew",
        look,
        |status| status["reason"].to_string().contains("restored"),
    );
    assert_eq!(settled_count(&south, INDEX), 20);

    put_delay(&south, "1s");
    write(&west, INDEX, 30..35, "first");
    eventually(
        LIMIT,
        "the restored index is copied after the delay",
        || count(&south, INDEX) == Some(15),
    );
    let lost = ask(&south, "GET", "/_plugins/_replication/_lost_writes", None).unwrap();
    assert_eq!(lost["indices"], json!([]), "the old index is kept whole");
}
