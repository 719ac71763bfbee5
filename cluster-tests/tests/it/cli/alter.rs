//! `tandem alter`.

use super::{at, in_shell};
use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::process::TestNode;

#[test]
fn ci_an_alter_is_planned_throttled_cancelled_and_finished() {
    let node = TestNode::start(NODE, "alter");
    node.must(
        201,
        "PUT",
        "/orders/_doc/good",
        Some(&json!({"total": "12"})),
    );
    node.must(
        201,
        "PUT",
        "/orders/_doc/odd-one?refresh=true",
        Some(&json!({"total": "twelve"})),
    );
    let mapping = json!({"properties": {"total": {"type": "long"}}});
    let alter = |options: &str| {
        in_shell(
            &node,
            &format!("echo '{mapping}' | tandem alter orders --mapping /dev/stdin {options}"),
        )
    };
    alter("--dry-run")
        .ends_with(3)
        .says(&["2 documents", "odd-one", "nothing was changed"]);
    at(&node, "alter orders --shards 2").ends_with(4);
    at(&node, "alter --status")
        .ends_with(0)
        .says(&["No index is being altered"]);

    // The refused document keeps it running.
    alter("--yes --no-wait --rate 5")
        .ends_with(0)
        .says(&["Throttled to 5 documents", "alter orders --wait"]);
    alter("--yes").ends_with(1).says(&["nothing was changed"]);
    at(&node, "alter orders --max-hold 5s")
        .ends_with(0)
        .says(&["Throttled to 5 documents"]);
    at(&node, "alter orders --max-hold 1m")
        .ends_with(1)
        .says(&["[max_hold]"]);
    assert!(
        at(&node, "alter orders --throttle none --json")
            .ends_with(0)
            .json()["documents_per_second"]
            .is_null()
    );
    at(&node, "alter orders --cancel")
        .ends_with(0)
        .says(&["orders was not altered: cancelled"]);
    at(&node, "alter orders --wait").ends_with(1);

    node.must(200, "DELETE", "/orders/_doc/odd-one", None);
    let done = alter("--shards 2 --yes").ends_with(0);
    done.says(&["orders is altered"]);
    assert_eq!(
        node.must(200, "GET", "/orders", None)["orders"]["mappings"],
        mapping
    );
    in_shell(&node, done.printed.lines().last().unwrap()).ends_with(0);
    assert_eq!(
        node.must(200, "GET", "/old-orders", None)["old-orders"]["mappings"]["properties"]["total"]
            ["type"],
        "text"
    );
}
