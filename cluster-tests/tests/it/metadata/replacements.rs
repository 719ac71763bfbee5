//! An index stays on the follower, with its aliases, until what replaces it is complete there.

use super::*;
use crate::groups::{clusters, definition, status_when, syncing};
use crate::lead::regions::failover;
use tandem_cluster_tests::process::replication_status;

const DOCUMENTS: u64 = 600;

pub(super) fn set(node: &TestNode, key: &str, value: impl Into<Value>) {
    put(
        node,
        "/_cluster/settings",
        &json!({"persistent": {key: value.into()}}),
    );
}

/// At this rate no copy ends while a test runs.
fn throttle(west: &TestNode) {
    set(west, "plugins.replication.replicate.delete_index", true);
    set(west, "indices.recovery.max_bytes_per_sec", "200b");
}

fn fill(east: &TestNode, index: &str) {
    let lines: String = (0..DOCUMENTS)
        .map(|id| format!("{{\"index\":{{\"_id\":\"{id}\"}}}}\n{{\"n\":{id}}}\n"))
        .collect();
    east.bulk(index, &lines).unwrap();
    east.must(200, "POST", &format!("/{index}/_flush"), None);
}

/// Creates `shop-big`, with two shards behind the alias `big`.
fn create_source(east: &TestNode) {
    put(
        east,
        "/shop-big",
        &json!({"settings": {"number_of_shards": 2, "number_of_replicas": 0}, "aliases": {"big": {}}}),
    );
    fill(east, "shop-big");
}

/// Does what a policy does: shrinks `shop-big` into `shop-small`, moves the alias and deletes the
/// source.
pub(super) fn shrink(east: &TestNode) {
    east.must(200, "PUT", "/shop-big/_block/write", None);
    let settings = json!({"settings": {"number_of_shards": 1, "number_of_replicas": 0, "index.blocks.write": null}});
    east.must(200, "POST", "/shop-big/_shrink/shop-small", Some(&settings));
    east.must(
        200,
        "GET",
        "/_cluster/health/shop-small?wait_for_status=green",
        None,
    );
    replace(east, "shop-small");
}

fn replace(east: &TestNode, index: &str) {
    let actions = json!([{"remove": {"index": "shop-big", "alias": "big"}}, {"add": {"index": index, "alias": "big"}}]);
    east.must(200, "POST", "/_aliases", Some(&json!({"actions": actions})));
    east.must(200, "DELETE", "/shop-big", None);
}

pub(super) fn holders(node: &TestNode, alias: &str) -> Vec<String> {
    texts(
        &get(node, &format!("/_cat/aliases/{alias}?format=json")),
        "index",
    )
}

fn following() -> [TestNode; 2] {
    let [east, west] = clusters(["east", "west"]);
    create_source(&east);
    put(&west, GROUP, &definition(&east, &west));
    syncing(&west, 1);
    [east, west]
}

/// Waits until west has taken all that east has changed so far.
fn await_metadata(east: &TestNode, west: &TestNode, index: &str) {
    put(
        east,
        &format!("/{index}/_settings"),
        &json!({"index.gc_deletes": "77s"}),
    );
    becomes("77s", || {
        get(west, &format!("/{index}/_settings"))[index]["settings"]["index"]["gc_deletes"].clone()
    });
}

#[test]
fn ci_a_standby_takes_over_with_the_source_of_a_shrink_and_names_the_copy_as_missing() {
    let mut regions = protected(|east, _| create_source(east));
    throttle(&regions.sides[WEST]);
    let policy = json!({"policy": {"description": "", "default_state": "hot", "states": [{"name": "hot", "actions": [], "transitions": []}]}});
    regions.sides[WEST].must(201, "PUT", "/_plugins/_ism/policies/next", Some(&policy));
    regions.sides[WEST].must(
        200,
        "POST",
        "/_plugins/_ism/add/shop-big",
        Some(&json!({"policy_id": "next"})),
    );
    shrink(&regions.sides[EAST]);
    assert_eq!(count(&regions.sides[WEST], "big"), Some(DOCUMENTS));
    assert_eq!(regions.leader_with_heir(), EAST);

    lose(&mut regions, EAST);
    let west = &regions.sides[WEST];
    assert_eq!(
        (indices(west), count(west, "big")),
        (
            vec!["shop-big".to_owned(), "shop-orders".to_owned()],
            Some(DOCUMENTS)
        )
    );
    let missing = &get(west, &format!("{GROUP}/_status"))["tandem"]["group"]["missing"];
    assert!(
        missing["shop-small"]
            .as_str()
            .is_some_and(|why| why.contains("[shop-big], whose policy is removed")),
        "{missing}"
    );

    rejoin(&mut regions, EAST);
    assert_eq!(retired_names(&regions.sides[EAST]), ["shop-small"]);
    assert_eq!(count(&regions.sides[EAST], "big"), Some(DOCUMENTS));
}

#[test]
fn ci_the_first_write_to_an_unfinished_copy_is_acknowledged_only_when_the_standby_is_no_heir() {
    let regions = protected(|east, _| create_source(east));
    let [east, west] = &regions.sides;
    throttle(west);
    shrink(east);
    assert_eq!(failover(east)["heirs"], json!(["east", "west"]));
    assert_eq!(written_to(east, "big"), "shop-small");
    assert_eq!(failover(east)["heirs"], json!(["east"]));

    set(west, "indices.recovery.max_bytes_per_sec", Value::Null);
    assert_eq!(regions.leader_with_heir(), EAST);
    becomes(["shop-orders", "shop-small"], || indices(west));
    assert_eq!(count(west, "big"), Some(DOCUMENTS + 1));
}

#[test]
fn ci_the_source_goes_with_its_alias_when_the_copy_is_complete_whatever_the_time_to_keep_it() {
    let [east, west] = following();
    throttle(&west);
    set(&west, "plugins.replication.keep_deleted", "0s");
    shrink(&east);
    await_metadata(&east, &west, "shop-small");
    assert_eq!(
        (holders(&west, "big"), count(&west, "big")),
        (vec!["shop-big".to_owned()], Some(DOCUMENTS))
    );
    let status = status_when(&west, "it is copying", |status| {
        status["status"] == "BOOTSTRAPPING"
    });
    assert_eq!(
        status["tandem"]["group"]["replacing"],
        json!({"shop-small": ["shop-big"]})
    );

    set(&west, "indices.recovery.max_bytes_per_sec", Value::Null);
    syncing(&west, 1);
    assert_eq!(
        (holders(&west, "big"), count(&west, "big")),
        (vec!["shop-small".to_owned()], Some(DOCUMENTS))
    );
    assert_eq!(indices(&west), ["shop-small"]);
}

/// East has moved `big` to `shop-new`, of which west has no document, and has deleted `shop-big`.
fn reindexed() -> [TestNode; 2] {
    let [east, west] = following();
    set(&west, "plugins.replication.replicate.delete_index", true);
    put(
        &east,
        "/shop-new",
        &json!({"settings": {"number_of_replicas": 0}}),
    );
    syncing(&west, 2);
    // As on a full disk, the follower stores no operation, and tries again.
    put(
        &west,
        "/shop-new/_settings",
        &json!({"index.blocks.read_only_allow_delete": true}),
    );
    fill(&east, "shop-new");
    replace(&east, "shop-new");
    await_metadata(&east, &west, "shop-new");
    assert_eq!(
        (holders(&west, "big"), count(&west, "big")),
        (vec!["shop-big".to_owned()], Some(DOCUMENTS))
    );
    [east, west]
}

#[test]
fn ci_an_index_stays_while_the_one_that_it_was_reindexed_into_lags() {
    let [mut east, west] = reindexed();
    east.kill();
    west.must(200, "POST", &format!("{GROUP}/_promote"), None);
    assert_eq!(
        (holders(&west, "big"), count(&west, "big")),
        (vec!["shop-big".to_owned()], Some(DOCUMENTS))
    );
}

#[test]
fn nightly_a_promotion_that_catches_up_moves_the_alias() {
    let [_east, west] = reindexed();
    put(
        &west,
        "/shop-new/_settings",
        &json!({"index.blocks.read_only_allow_delete": null}),
    );
    west.must(
        200,
        "POST",
        &format!("{GROUP}/_promote?drain_timeout=90s"),
        None,
    );
    assert_eq!(
        (holders(&west, "big"), count(&west, "big")),
        (vec!["shop-new".to_owned()], Some(DOCUMENTS))
    );
}

#[test]
fn ci_a_promotion_does_not_give_up_the_writes_of_a_leader_that_answers_unless_it_is_told_to() {
    let [east, west] = following();
    throttle(&west);
    shrink(&east);
    assert_eq!(written_to(&east, "big"), "shop-small");
    let refusal = west.must(
        409,
        "POST",
        &format!("{GROUP}/_promote?drain_timeout=2s"),
        None,
    );
    assert!(
        refusal.to_string().contains("[shop-small] is not complete"),
        "{refusal}"
    );
    west.must(200, "POST", &format!("{GROUP}/_pause"), Some(&json!({})));
    west.must(
        409,
        "POST",
        &format!("{GROUP}/_promote?drain_timeout=1s"),
        None,
    );
    let report = west.must(
        200,
        "POST",
        &format!("{GROUP}/_promote?drain_timeout=0"),
        None,
    );
    assert!(report["not_promoted"]["shop-small"].is_string(), "{report}");
    assert_eq!(count(&west, "big"), Some(DOCUMENTS));
}

#[test]
fn ci_the_promotion_of_a_paused_group_names_the_index_that_it_has_not_heard_of() {
    let [east, west] = following();
    west.must(200, "POST", &format!("{GROUP}/_pause"), Some(&json!({})));
    let dry_run = west.must(200, "POST", &format!("{GROUP}/_promote?dry_run=true"), None);
    assert_eq!(dry_run["indices"]["shop-big"]["leader"], "reachable");
    shrink(&east);
    let report = west.must(200, "POST", &format!("{GROUP}/_promote"), None);
    assert!(report["not_promoted"]["shop-small"].is_string(), "{report}");
    let source = &report["indices"]["shop-big"];
    assert!(
        source["leader"] == "unreachable" && source["warning"].is_string(),
        "{report}"
    );
}

/// West follows `shop-big` by a rule that keeps no definitions.
pub(super) fn following_by_a_rule() -> [TestNode; 2] {
    let [east, west] = clusters(["east", "west"]);
    create_source(&east);
    let mut rule = definition(&east, &west);
    rule["name"] = json!("shop");
    west.must(200, "POST", &format!("{CCR}/_autofollow"), Some(&rule));
    becomes(Some(DOCUMENTS), || count(&west, "big"));
    [east, west]
}

fn promote_all(west: &TestNode) -> Value {
    west.must(
        200,
        "POST",
        &format!("{CCR}/_promote?drain_timeout=2s"),
        Some(&json!({"pattern": "shop-*"})),
    )
}

/// West follows by a rule, and has taken the deletion of `shop-big` while it copies `shop-small`.
pub(super) fn shrunk_under_a_rule() -> [TestNode; 2] {
    let [east, west] = following_by_a_rule();
    throttle(&west);
    shrink(&east);
    becomes("PAUSED", || {
        replication_status(&west, "shop-big")["status"].clone()
    });
    becomes(["shop-big", "shop-small"], || indices(&west));
    assert_eq!(
        (holders(&west, "big"), count(&west, "big")),
        (vec!["shop-big".to_owned()], Some(DOCUMENTS))
    );
    [east, west]
}

#[test]
fn ci_under_a_rule_the_source_goes_with_its_alias_when_the_copy_is_complete() {
    let [east, west] = shrunk_under_a_rule();
    set(&west, "indices.recovery.max_bytes_per_sec", Value::Null);
    becomes(["shop-small"], || indices(&west));
    assert_eq!(
        (holders(&west, "big"), count(&west, "big")),
        (vec!["shop-small".to_owned()], Some(DOCUMENTS))
    );

    // A sibling in the alias replaces nothing, however far it lags.
    put(
        &east,
        "/shop-next",
        &json!({"settings": {"number_of_replicas": 0}, "aliases": {"big": {}}}),
    );
    becomes(["shop-next", "shop-small"], || indices(&west));
    becomes("SYNCING", || {
        replication_status(&west, "shop-next")["status"].clone()
    });
    west.must(
        200,
        "POST",
        &format!("{CCR}/shop-next/_pause"),
        Some(&json!({})),
    );
    fill(&east, "shop-next");
    east.must(200, "DELETE", "/shop-small", None);
    becomes(["shop-next"], || indices(&west));
    assert_eq!(holders(&west, "big"), ["shop-next"]);
}

#[test]
fn nightly_under_a_rule_a_promotion_opens_the_source_with_its_alias() {
    let [mut east, west] = shrunk_under_a_rule();
    east.kill();
    let report = promote_all(&west);
    assert!(
        report["promoted"] == 1 && report["indices"]["shop-small"]["promoted"] == false,
        "{report}"
    );
    assert_eq!(written_to(&west, "big"), "shop-big");
    assert_eq!(count(&west, "big"), Some(DOCUMENTS + 1));

    // The rule fetches the copy again from the leader that returns.
    set(&west, "indices.recovery.max_bytes_per_sec", Value::Null);
    east.restart();
    becomes(Some(DOCUMENTS), || count(&west, "shop-small"));
    assert_eq!(holders(&west, "big"), ["shop-big"]);
}

#[test]
fn ci_a_paused_source_keeps_its_alias_and_its_name_from_the_copy_until_it_is_deleted() {
    let [east, west] = following_by_a_rule();
    west.must(
        200,
        "POST",
        &format!("{CCR}/shop-big/_pause"),
        Some(&json!({})),
    );
    shrink(&east);
    put(&east, "/shop-small/_alias/shop-big", &json!({}));
    becomes(Some(DOCUMENTS), || count(&west, "shop-small"));
    await_metadata(&east, &west, "shop-small");
    assert_eq!(holders(&west, "big"), ["shop-big"]);

    west.must(
        200,
        "POST",
        &format!("{CCR}/shop-big/_stop"),
        Some(&json!({})),
    );
    west.must(200, "DELETE", "/shop-big/_alias/big", None);
    assert_eq!(holders(&west, "big"), ["shop-small"]);
    let refusal = west.must(
        400,
        "POST",
        &format!("{CCR}/_switchover?dry_run=true"),
        Some(&json!({"indices": ["shop-*"]})),
    );
    assert!(
        refusal
            .to_string()
            .contains("the index [shop-big] has its name"),
        "{refusal}"
    );
    west.must(200, "DELETE", "/shop-big", None);
    assert_eq!(holders(&west, "shop-big"), ["shop-small"]);
}

fn following_without_a_group() -> [TestNode; 2] {
    let [east, west] = clusters(["east", "west"]);
    create_source(&east);
    tandem_cluster_tests::process::follow(&east, &west, "shop-big", "shop-big");
    becomes(Some(DOCUMENTS), || count(&west, "big"));
    [east, west]
}

#[test]
fn nightly_outside_a_group_a_deleted_source_does_not_expire_and_is_retired_when_its_copy_is_stopped()
 {
    let [east, west] = following_without_a_group();
    put(
        &east,
        "/shop-other",
        &json!({"settings": {"number_of_replicas": 0}}),
    );
    tandem_cluster_tests::process::follow(&east, &west, "shop-other", "shop-other");
    throttle(&west);
    let connection = replication_status(&west, "shop-other")["leader_alias"].clone();
    shrink(&east);
    east.must(200, "DELETE", "/shop-other", None);
    let deleted = || {
        texts(
            &get(&west, "/_plugins/_replication/_deleted")["deleted"],
            "name",
        )
    };
    becomes(2, || deleted().len());
    put(
        &west,
        "/_plugins/_replication/shop-small/_start",
        &json!({"leader_alias": connection, "leader_index": "shop-small"}),
    );
    set(&west, "plugins.replication.keep_deleted", "0s");
    becomes(["shop-big"], deleted);
    west.must(
        200,
        "POST",
        "/_plugins/_replication/shop-small/_stop",
        Some(&json!({})),
    );
    assert_eq!(retired_names(&west), ["shop-big"]);
}

#[test]
fn ci_outside_a_group_an_index_does_not_expire_before_the_copy_that_was_under_way_at_its_deletion()
{
    let [east, west] = following_without_a_group();
    throttle(&west);
    put(
        &east,
        "/shop-new",
        &json!({"settings": {"number_of_replicas": 0}}),
    );
    fill(&east, "shop-new");
    let connection = replication_status(&west, "shop-big")["leader_alias"].clone();
    put(
        &west,
        "/_plugins/_replication/shop-new/_start",
        &json!({"leader_alias": connection, "leader_index": "shop-new"}),
    );
    east.must(200, "DELETE", "/shop-big", None);
    becomes(["shop-big"], || {
        texts(
            &get(&west, "/_plugins/_replication/_deleted")["deleted"],
            "name",
        )
    });
    let missing = promote_all(&west)["indices"]["shop-new"]["error"].to_string();
    assert!(
        missing.contains("[shop-big], which it may replace, is retired"),
        "{missing}"
    );
    assert_eq!(retired_names(&west), ["shop-big"]);
}

/// Returns a throttled pair whose leader has the snapshot `r/s` in `folder`.
fn with_snapshot(folder: &tempfile::TempDir) -> [TestNode; 2] {
    let [mut east, west] = following();
    east.kill();
    east.configure([format!("path.repo={}", folder.path().display())]);
    east.restart();
    east.must(200, "GET", "/_cluster/health?wait_for_status=green", None);
    put(
        &east,
        "/_snapshot/r",
        &json!({"type": "fs", "settings": {"location": "r"}}),
    );
    put(&east, "/_snapshot/r/s?wait_for_completion=true", &json!({}));
    throttle(&west);
    [east, west]
}

#[test]
fn ci_a_promotion_brings_back_an_index_that_was_deleted_to_make_room_for_its_restore() {
    let folder = tempfile::tempdir().unwrap();
    let [mut east, west] = with_snapshot(&folder);
    east.must(200, "DELETE", "/shop-big", None);
    becomes(true, || indices(&west).is_empty());
    east.must(
        200,
        "POST",
        "/_snapshot/r/s/_restore?wait_for_completion=true",
        None,
    );
    status_when(&west, "it has a source", |status| {
        status["tandem"]["group"]["replacing"]["shop-big"].is_array()
    });

    east.kill();
    west.must(200, "POST", &format!("{GROUP}/_promote"), None);
    becomes(Some(DOCUMENTS), || count(&west, "big"));
}

#[test]
fn ci_a_new_index_that_only_has_the_name_of_a_deleted_one_does_not_replace_it() {
    let [east, west] = following();
    throttle(&west);
    east.must(200, "DELETE", "/shop-big", None);
    becomes(true, || indices(&west).is_empty());

    // It is hidden until it has documents, so that its copy does not end.
    put(
        &east,
        "/shop-big",
        &json!({"settings": {"hidden": true, "number_of_replicas": 0}}),
    );
    fill(&east, "shop-big");
    put(
        &east,
        "/shop-big/_settings",
        &json!({"index.hidden": false}),
    );
    let status = status_when(&west, "it is being copied", |status| {
        status["indices"]["shop-big"].is_object()
    });
    assert!(
        status["tandem"]["group"]["replacing"]["shop-big"].is_null(),
        "{status}"
    );
}

#[test]
fn ci_a_promotion_brings_back_the_index_that_an_unfinished_restore_has_replaced() {
    let folder = tempfile::tempdir().unwrap();
    let [mut east, west] = with_snapshot(&folder);
    east.must(200, "POST", "/shop-big/_close", None);
    becomes("close", || state_of(&west, "shop-big"));
    east.must(
        200,
        "POST",
        "/_snapshot/r/s/_restore?wait_for_completion=true",
        None,
    );
    becomes("BOOTSTRAPPING", || {
        replication_status(&west, "shop-big")["status"].clone()
    });

    east.kill();
    let report = west.must(200, "POST", &format!("{GROUP}/_promote"), None);
    assert!(report["not_promoted"]["shop-big"].is_string(), "{report}");
    assert_eq!(state_of(&west, "shop-big"), "close");
    west.must(200, "POST", "/shop-big/_open", None);
    becomes(Some(DOCUMENTS), || count(&west, "big"));
}
