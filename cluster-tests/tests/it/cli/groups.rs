//! `tandem replication` with groups.

use super::{LIMIT, at, findings};
use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::process::{TestNode, eventually};

#[test]
fn ci_a_wrong_deletion_is_undone_by_the_command_that_the_doctor_names() {
    let east = TestNode::start(NODE, "east");
    let west = TestNode::start(NODE, "west");
    for index in ["shop-a", "shop-b"] {
        east.must(201, "PUT", &format!("/{index}/_doc/1"), Some(&json!({})));
    }
    at(&west, &format!("remote add east {}", east.seed())).ends_with(0);
    let group = json!({"leader_alias": "east", "pattern": "shop-*", "apply_delay": "1h"});
    west.must(
        200,
        "PUT",
        "/_plugins/_replication/_group/shop",
        Some(&group),
    );
    let status =
        || at(&west, "replication status --group shop --json").json()["groups"]["shop"].clone();
    eventually(LIMIT, "the group has a common moment", || {
        status()["status"] == "SYNCING"
    });
    at(&west, "replication pause shop-a")
        .ends_with(1)
        .says(&["--group shop"]);
    at(&west, "replication pause --all")
        .ends_with(0)
        .says(&["group shop is paused"]);
    at(&west, "replication resume --group shop")
        .ends_with(0)
        .says(&["group shop is resumed"]);

    east.must(200, "DELETE", "/shop-a", None);
    eventually(LIMIT, "the deletion is held", || {
        status()["tandem"]["delay"]["held_deletions"] == json!(["shop-a"])
    });
    let undo = findings(&west, "held_deletion")[0]["commands"][0]
        .as_str()
        .unwrap()
        .replacen("tandem ", "", 1);
    at(&west, &undo)
        .ends_with(4)
        .says(&["The rest of the group goes on following"]);
    at(&west, &format!("{undo} --yes")).ends_with(0);
    west.must(200, "GET", "/shop-a/_doc/1", None);
    west.must(403, "PUT", "/shop-b/_doc/2", Some(&json!({})));
    assert_eq!(
        at(&west, "replication promote --all --yes --json")
            .ends_with(0)
            .json()["indices"]["shop-b"]["promoted"],
        true
    );
    west.must(201, "PUT", "/shop-b/_doc/2", Some(&json!({})));
}

#[test]
fn a_group_is_made_checked_switched_over_and_tidied_by_commands() {
    let east = TestNode::start(NODE, "east");
    let west = TestNode::start(NODE, "west");
    east.must(201, "PUT", "/shop-a/_doc/1", Some(&json!({})));
    for stray in ["shop-old", "shop-older"] {
        west.must(201, "PUT", &format!("/{stray}/_doc/1"), Some(&json!({})));
    }
    at(&west, &format!("remote add east {}", east.seed())).ends_with(0);
    let create = "replication group create shop --from east --pattern shop-* --templates shop*";
    at(&west, create)
        .ends_with(4)
        .says(&["or are retired: shop-old, shop-older"]);
    at(&west, &format!("{create} --yes")).ends_with(0);
    at(&west, "replication group edit shop --forward-writes").ends_with(0);
    let definition = at(&west, "replication group show shop --json")
        .ends_with(0)
        .json()["definition"]
        .take();
    assert_eq!(
        (&definition["templates"], &definition["forward_writes"]),
        (&json!(["shop*"]), &json!(true))
    );

    eventually(LIMIT, "nothing would be missing", || {
        at(&west, "replication readiness").code == Some(0)
    });
    east.must(200, "PUT", "/logs", None);
    at(&west, "replication readiness")
        .ends_with(3)
        .says(&["[logs]"]);
    assert!(
        findings(&west, "not_ready")[0]["message"]
            .as_str()
            .unwrap()
            .contains("[logs]")
    );

    at(&west, "dr undelete list")
        .ends_with(0)
        .says(&["shop-older"]);
    at(&west, "dr undelete restore shop-old --as kept").ends_with(0);
    west.must(200, "GET", "/kept/_doc/1", None);
    at(&west, "dr undelete purge shop-older --retired --yes").ends_with(0);
    assert_eq!(
        at(&west, "dr undelete list --json").json()["retired"],
        json!([])
    );

    at(&west, "replication switchover --group shop --yes")
        .ends_with(1)
        .says(&["tandem remote add west"]);
    at(&east, &format!("remote add west {}", west.seed())).ends_with(0);
    at(&west, "replication switchover --group shop")
        .ends_with(4)
        .says(&["Stop writes in east"]);
    at(&west, "replication switchover --group shop --yes")
        .ends_with(0)
        .says(&["west leads", "east follows west"]);
    at(&west, "replication switchover --group shop --yes")
        .ends_with(0)
        .says(&["west leads already"]);
    at(&west, "replication group edit shop --synchronous")
        .ends_with(1)
        .says(&["leads the group"]);
    at(&east, "replication operations")
        .ends_with(0)
        .says(&["handover", "done"]);
}

#[test]
fn ci_what_was_promoted_with_all_fails_back_with_all_and_a_group_stays_a_group() {
    const GROUPS: &str = "/_plugins/_replication/_group";
    let east = TestNode::start(NODE, "east");
    let west = TestNode::start(NODE, "west");
    at(&west, &format!("remote add east {}", east.seed())).ends_with(0);
    at(&east, &format!("remote add west {}", west.seed())).ends_with(0);
    for index in ["shop-a", "logs"] {
        east.must(201, "PUT", &format!("/{index}/_doc/1"), Some(&json!({})));
    }
    at(&west, "replication start logs --from east").ends_with(0);
    west.must(
        200,
        "PUT",
        &format!("{GROUPS}/shop"),
        Some(&json!({"leader_alias": "east", "pattern": "shop-*"})),
    );
    eventually(LIMIT, "the group follows, and east remembers it", || {
        west.must(200, "GET", &format!("{GROUPS}/shop/_status"), None)["status"] == "SYNCING"
            && east.must(
                200,
                "GET",
                &format!("{GROUPS}?include_remembered=true"),
                None,
            )["remembered"]
                == json!(["shop"])
    });
    at(&west, "replication status").says(&["following"]);
    at(&west, "replication promote --all --yes").ends_with(0);
    west.must(201, "PUT", "/shop-new/_doc/1", Some(&json!({})));

    for leader in [
        "--from west".to_owned(),
        format!("--leader-url {}", west.url()),
    ] {
        let plan = at(
            &east,
            &format!("replication failback --all --dry-run --json {leader}"),
        )
        .ends_with(0)
        .json();
        assert_eq!(
            (
                &plan["indices"],
                &plan["groups"]["shop"]["operation"]["state"]
            ),
            (&json!(["logs"]), &json!("planned")),
            "{plan}"
        );
    }
    let failback = "replication failback --all --from west";
    at(&east, failback)
        .ends_with(4)
        .says(&["For the group shop: Stop writes in west"]);
    let done = at(&east, &format!("{failback} --yes --json"))
        .ends_with(0)
        .json();
    assert_eq!(
        (
            &done["operation"]["state"],
            &done["groups"]["shop"]["operation"]["state"]
        ),
        (&json!("done"), &json!("done")),
        "{done}"
    );
    let group = west.must(200, "GET", &format!("{GROUPS}/shop"), None);
    assert_eq!(
        (&group["role"], &group["indices"]),
        (&json!("follower"), &json!(["shop-a", "shop-new"]))
    );
    for index in ["shop-new", "logs"] {
        east.must(201, "PUT", &format!("/{index}/_doc/2"), Some(&json!({})));
    }
    at(&east, failback)
        .ends_with(0)
        .says(&["east leads already"]);
}
