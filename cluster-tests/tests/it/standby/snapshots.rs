//! A standby has the snapshot policies of its leader, and runs them only once it is promoted.

use super::{
    GROUP, LIMIT, allow, connect, definition, get, promote, protected, put, refused, start,
};
use serde_json::{Value, json};
use tandem_cluster_tests::process::{TestNode, eventually};

const POLICY: &str = "/_plugins/_sm/policies/often";

#[test]
fn scheduled_snapshots_go_on_after_a_failover() {
    let folder = tempfile::tempdir().unwrap();
    let [mut east, west] =
        start(|node| node.configure([format!("path.repo={}", folder.path().display())]));
    connect(&east, &west);
    allow(&east, &west);
    put(
        &east,
        "/shop-1",
        &json!({"settings": {"number_of_replicas": 0}}),
    );
    put(&west, GROUP, &definition("east"));
    protected(&east, &west, &["shop-1"]);
    put(
        &east,
        "/_snapshot/r",
        &json!({"type": "fs", "settings": {"location": "r"}}),
    );
    let policy = json!({"creation": {"schedule": {"interval": {"period": 1, "unit": "Seconds"}}}, "snapshot_config": {"repository": "r"}});
    east.must(201, "POST", POLICY, Some(&policy));
    assert_eq!(get(&west, POLICY), get(&east, POLICY));
    refused(
        &west,
        403,
        &format!("DELETE {POLICY}"),
        &Value::Null,
        "snapshot policy [often]",
    );

    let latest = |node: &TestNode| {
        get(node, &format!("{POLICY}/_explain")).1["policies"][0]["creation"]["latest_execution"]["status"].take()
    };
    eventually(LIMIT, "the leader takes a snapshot", || {
        latest(&east) == "SUCCESS"
    });
    assert_eq!(latest(&west), Value::Null);
    east.kill();
    promote(&west);
    eventually(LIMIT, "the former standby takes a snapshot", || {
        latest(&west) == "SUCCESS"
    });
}
