//! The doctor that a node runs for its console.

use super::LIMIT;
use crate::NODE;
use crate::cli::findings;
use serde_json::{Value, json};
use tandem_cluster_tests::process::{TestNode, eventually};

const DOCTOR: &str = "/_console/doctor";
const SECURITY: &str = "/_plugins/_security/api";
const PASSWORD: &str = "second-opinion@123";

fn of_check(report: &Value, check: &str) -> Vec<Value> {
    report["findings"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|finding| finding["check"] == check)
        .cloned()
        .collect()
}

#[test]
fn the_console_gets_the_findings_of_the_command_as_far_as_the_caller_may_see() {
    let node = TestNode::start_secured(NODE, "console-doctor", &[]);
    let nowhere = json!({"settings": {"index.routing.allocation.require._name": "absent"}});
    node.must(
        200,
        "PUT",
        "/homeless?wait_for_active_shards=0",
        Some(&nowhere),
    );
    let report = node.must(200, "GET", DOCTOR, None);
    assert_eq!(
        (&report["cluster"], &report["not_checked"]["health"]),
        (&json!("console-doctor"), &Value::Null),
        "{report}"
    );
    let red = of_check(&report, "red_index");
    assert!(
        red[0]["message"]
            .as_str()
            .unwrap()
            .contains("index.routing.allocation.require"),
        "{report}"
    );
    assert_eq!(red, findings(&node, "red_index"));

    let role = json!({"cluster_permissions": ["cluster:monitor/nodes/info"]});
    node.must(
        201,
        "PUT",
        &format!("{SECURITY}/roles/visitor"),
        Some(&role),
    );
    let user = json!({"password": PASSWORD, "opendistro_security_roles": ["visitor"]});
    node.must(
        201,
        "PUT",
        &format!("{SECURITY}/internalusers/visitor"),
        Some(&user),
    );
    let limited = node
        .client_as("visitor", PASSWORD)
        .must(200, "GET", DOCTOR, None);
    assert!(
        limited["not_checked"]["health"].is_string() && !limited.to_string().contains("homeless"),
        "{limited}"
    );

    eventually(LIMIT, "the banner names the console", || {
        node.log()
            .lines()
            .any(|line| line.starts_with("  console  https://") && line.ends_with("/_console"))
    });
}
