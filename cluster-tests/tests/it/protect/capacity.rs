//! What the plan says of the standby's disks and tiers.

use super::set;
use crate::NODE;
use crate::cli::{command, run};
use serde_json::{Value, json};
use tandem_cluster_tests::process::TestNode;

const HIGH_WATERMARK: &str = "cluster.routing.allocation.disk.watermark.high";
const FLOOD_STAGE: &str = "cluster.routing.allocation.disk.watermark.flood_stage";

#[test]
fn the_plan_refuses_disks_that_are_too_small_and_warns_of_a_missing_tier() {
    let [east, west] = ["east", "west"].map(|name| {
        let mut node = TestNode::new(NODE, name, name, Vec::new());
        node.restart();
        node
    });
    let protect = |options: &str| {
        run(&mut command(&format!(
            "protect {} {} --without-standby continue {options}",
            east.url(),
            west.url()
        )))
    };
    east.must(
        201,
        "PUT",
        "/orders/_doc/1?refresh=true",
        Some(&json!({"item": "lamp"})),
    );
    east.must(200, "POST", "/orders/_flush", None);

    set(&west, &json!({HIGH_WATERMARK: "0.0001%"}));
    protect("")
        .ends_with(4)
        .says(&["A shard of orders has", "below the high watermark"]);
    set(&west, &json!({FLOOD_STAGE: "0.0001%"}));
    protect("--dry-run")
        .ends_with(3)
        .says(&["A shard of orders has", "below the flood stage"]);
    protect("--yes")
        .ends_with(1)
        .says(&["nothing was changed", "A shard of orders has"]);
    set(
        &west,
        &json!({HIGH_WATERMARK: Value::Null, FLOOD_STAGE: Value::Null}),
    );

    let policy = "/_plugins/_ism/policies/ageing";
    let states = json!([{"name": "old", "actions": [{"allocation": {"require": {"temp": "warm"}}}], "transitions": []}]);
    east.must(
        201,
        "PUT",
        policy,
        Some(&json!({"policy": {"description": "", "default_state": "old", "states": states}})),
    );
    protect("").ends_with(4).says(&[
        "No data node of west satisfies",
        "temp:\"warm\"",
        "policy ageing",
    ]);
    east.must(200, "DELETE", policy, None);

    // Without `--yes`, any warning would stop the command.
    protect("").ends_with(0).says(&["Protected"]);
    set(&west, &json!({HIGH_WATERMARK: "0.0001%"}));
    let [leader, standby] =
        [&east, &west].map(|node| node.must(200, "GET", super::PROTECTION, None));
    let plan = west.must(
        200,
        "POST",
        &format!("{}?dry_run=true", super::PROTECTION),
        Some(&json!({"leader": leader, "standby": standby})),
    );
    assert_eq!(
        (&plan["warnings"], &plan["obstacles"]),
        (&json!([]), &json!([])),
        "the standby has the data already"
    );
}
