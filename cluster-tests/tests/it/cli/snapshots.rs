//! `tandem snapshot`.

use super::{at, findings};
use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::process::TestNode;

#[test]
fn ci_a_snapshot_is_taken_restored_and_deleted() {
    let folder = tempfile::tempdir().unwrap();
    let node = TestNode::start_with(
        NODE,
        "saved",
        &[&format!("path.repo={}", folder.path().display())],
    );
    node.must(201, "PUT", "/a/_doc/1", Some(&json!({"n": 1})));
    at(&node, "snapshot repositories add backups nightly").ends_with(0);
    at(&node, "snapshot repositories")
        .ends_with(0)
        .says(&["backups", "nightly"]);
    at(&node, "snapshot create backups one")
        .ends_with(0)
        .says(&["backups/one is taken", "1 index"]);
    at(&node, "snapshot status backups one")
        .ends_with(0)
        .says(&["success", "(100%)"]);
    assert_eq!(
        at(&node, "snapshot list --json").ends_with(0).json()["backups"][0]["snapshot"],
        "one"
    );

    at(&node, "snapshot restore backups one")
        .ends_with(1)
        .says(&["in the way: a."]);
    at(&node, "snapshot restore backups one --prefix old-")
        .ends_with(0)
        .says(&["1 index restored: old-a"]);
    node.must(200, "GET", "/old-a/_doc/1", None);
    node.must(200, "POST", "/old-a/_close", None);
    at(&node, "snapshot restore backups one --rename (.+) old-$1")
        .ends_with(4)
        .says(&["once its restore is whole: old-a"]);
    at(
        &node,
        "snapshot restore backups one --rename (.+) old-$1 --yes",
    )
    .ends_with(0);

    let nowhere = json!({"settings": {"index.routing.allocation.require._name": "absent"}});
    node.must(
        200,
        "PUT",
        "/homeless?wait_for_active_shards=0",
        Some(&nowhere),
    );
    at(&node, "snapshot create backups two --partial")
        .ends_with(1)
        .says(&["backups/two is partial", "homeless[0]"]);
    assert_eq!(findings(&node, "snapshot").len(), 1);

    at(&node, "snapshot delete backups *")
        .ends_with(4)
        .says(&["Delete 2 snapshots"]);
    assert_eq!(
        at(&node, "snapshot delete backups t* --yes --json")
            .ends_with(0)
            .json(),
        json!({"deleted": ["two"]})
    );
    assert!(findings(&node, "snapshot").is_empty());
    at(&node, "snapshot repositories remove backups").ends_with(0);
}
