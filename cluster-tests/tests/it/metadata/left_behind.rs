//! Outside groups, a switchover, a promotion or a failback leaves no index behind in silence.

use super::replacements::{following_by_a_rule, holders, set, shrunk_under_a_rule};
use super::*;
use crate::groups::{create, definition};

fn plan(node: &TestNode, status: u16, verb: &str, pattern: &str) -> Value {
    node.must(
        status,
        "POST",
        &format!("{CCR}/{verb}?dry_run=true"),
        Some(&json!({"indices": [pattern], "leader_alias": "leader"})),
    )
}

fn warning(plan: &Value, kind: &str) -> String {
    let position = plan["warning_types"]
        .as_array()
        .unwrap()
        .iter()
        .position(|found| found == kind);
    plan["warnings"][position.unwrap_or_else(|| panic!("{plan}"))].to_string()
}

fn promote(west: &TestNode, index: &str, drain_timeout: &str) -> Value {
    let target = format!("{CCR}/_promote?drain_timeout={drain_timeout}");
    west.must(200, "POST", &target, Some(&json!({"indices": [index]})))["indices"][index].take()
}

#[test]
fn a_switchover_names_an_index_without_a_follower_and_is_refused_if_that_takes_the_writes_of_an_alias()
 {
    let [east, west] = following_by_a_rule();
    definition(&west, &east);
    create(&east, "unfollowed");
    assert!(warning(&plan(&west, 200, "_switchover", "*"), "left_out").contains("[unfollowed]"));
    put(
        &east,
        "/unfollowed/_alias/big",
        &json!({"is_write_index": true}),
    );
    let refusal = plan(&west, 400, "_switchover", "*");
    assert!(
        refusal
            .to_string()
            .contains("[unfollowed], the write index of the alias [big]"),
        "{refusal}"
    );
}

#[test]
fn nightly_a_promotion_waits_for_a_first_copy_while_the_leader_answers() {
    let [_east, west] = shrunk_under_a_rule();
    set(&west, "indices.recovery.max_bytes_per_sec", Value::Null);
    let report = promote(&west, "shop-small", "90s");
    assert_eq!(report["promoted"], true, "{report}");
    assert_eq!(written_to(&west, "big"), "shop-small");
}

#[test]
fn ci_the_promotion_of_a_source_names_its_replacement() {
    let [_east, west] = shrunk_under_a_rule();
    let report = promote(&west, "shop-big", "1s");
    assert!(
        report["warning"]
            .to_string()
            .contains("[shop-small] replaces it"),
        "{report}"
    );
}

#[test]
fn ci_the_rejoin_of_a_failback_warns_of_an_alias_that_another_index_has_taken_meanwhile() {
    let [east, west] = following_by_a_rule();
    definition(&west, &east);
    promote(&west, "shop-big", "1s");
    east.must(200, "DELETE", "/shop-big/_alias/big", None);
    create_behind(&east, "other", "big");
    assert_eq!(holders(&west, "big"), ["shop-big"]);
    assert!(warning(&plan(&east, 200, "_rejoin", "shop-big"), "shared_alias").contains("[other]"));
}
