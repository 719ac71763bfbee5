//! The fences are compared with what the old cluster has, and not taken from a record.

use super::checks::{auto_create, one_index, set_auto_create, takes_writes, wait_until_given_way};
use super::old::Old;
use super::walk::migrate;
use super::{LIMIT, MIGRATION, create, moved, old_and_new, sources, status_of, write};
use serde_json::{Value, json};
use tandem_cluster_tests::process::{TestNode, copy_folder, eventually};

fn open_a(old: &Old) {
    old.node.must(
        200,
        "PUT",
        "/a/_settings",
        Some(&json!({"number_of_replicas": 0, "default_pipeline": null})),
    );
}

/// Makes the migration look at the old cluster, which it does when an index is created here.
fn wake(node: &TestNode, index: &str) {
    create(node, index, 1, 0);
}

fn wait_until_named(node: &TestNode, text: &str) {
    eventually(LIMIT, text, || {
        node.must(200, "GET", MIGRATION, None)["detail"]
            .to_string()
            .contains(text)
    });
    assert!(migrate(node, 3, &["status"]).contains(text));
}

#[test]
fn ci_a_fence_that_is_removed_is_put_back_or_named_and_a_write_that_got_in_stops_finish() {
    let (old, node) = moved("", one_index);
    let settings = || old.node.must(200, "GET", "/a/_settings", None);
    let fenced = settings();
    old.intercept(|request| {
        (request.method == "PUT" && request.target == "/a/_settings").then_some((403, Value::Null))
    });
    open_a(&old);
    wake(&node, ".first");
    wait_until_named(&node, "the fence cannot be restored");
    old.intercept(|_| None);
    eventually(LIMIT, "the fence is back", || settings() == fenced);
    old.node.must(503, "DELETE", "/a/_doc/1?timeout=50ms", None);

    // The task of the push does not get to see the write.
    old.intercept(|_| Some((503, Value::Null)));
    eventually(LIMIT, "a write gets in", || {
        open_a(&old);
        takes_writes(&old.node)
    });
    old.intercept(|request| {
        (request.target == "/a/_stats/docs?level=shards").then_some((503, Value::Null))
    });
    for _ in 0..2 {
        assert!(
            migrate(&node, 1, &["finish", "--yes"]).contains("resume the push, and finish again")
        );
    }
    assert!(!takes_writes(&old.node));
    old.intercept(|_| None);
    node.must(200, "POST", "/_plugins/_replication/a/_push/_resume", None);
    assert!(
        migrate(&node, 1, &["finish", "--yes"]).contains("[a] has [24] documents here"),
        "the write was not repeated"
    );
    migrate(&node, 0, &["finish", "--yes", "--force"]);
}

#[test]
fn ci_a_connection_that_is_turned_to_this_cluster_or_a_third_changes_nothing() {
    let (old, node) = moved("", one_index);
    let third = TestNode::start(crate::NODE, "third");
    let settings = node.must(200, "GET", "/a/_settings", None);
    for (end, text, index) in [
        (&node, "leads to this cluster itself", ".first"),
        (&third, "and the migration is from", ".second"),
    ] {
        let client = end.client();
        old.intercept(move |request| {
            let response = client.send(request).ok()?;
            Some((
                response.status,
                serde_json::from_slice(&response.body).unwrap_or_default(),
            ))
        });
        wake(&node, index);
        wait_until_named(&node, text);
        for step in ["rollback", "finish"] {
            assert!(migrate(&node, 1, &[step, "--yes"]).contains(text), "{step}");
        }
        node.must(
            409,
            "PUT",
            &format!("/_plugins/_replication/{index}/_push"),
            Some(&json!({"target_alias": "old"})),
        );
        assert!(takes_writes(&node));
    }
    assert_eq!(node.must(200, "GET", "/a/_settings", None), settings);
    assert_eq!(
        (
            auto_create(&node, "persistent"),
            status_of(&third, "GET", "/a")
        ),
        (String::new(), 404)
    );
    old.intercept(|_| None);
    migrate(&node, 0, &["rollback", "--yes"]);
    assert_eq!(sources(&old.node, "a"), sources(&node, "a"));
}

#[test]
fn ci_the_operations_that_a_snapshot_leaves_out_hide_no_write_and_a_rollback_counts_the_documents()
{
    let (old, node) = moved("", one_index);
    old.intercept(|_| Some((503, Value::Null)));
    create(&node, "b", 1, 0);
    for _ in 0..5 {
        write(&node, "b", 1..5, "again");
    }
    old.intercept(|_| None);
    eventually(LIMIT, "the snapshot is delivered", || {
        status_of(&old.node, "GET", "/b/_doc/4") == 200
    });
    // The push measures before it sends this.
    write(&node, "b", 6..7, "later");
    eventually(LIMIT, "the push goes on", || {
        status_of(&old.node, "GET", "/b/_doc/6") == 200
    });
    old.node
        .must(200, "DELETE", "/b/_doc/1?wait_for_active_shards=1", None);
    assert!(migrate(&node, 1, &["finish", "--yes"]).contains("another client has written to [b]"));
    node.must(200, "POST", "/_plugins/_replication/b/_push/_resume", None);
    assert!(
        migrate(&node, 1, &["rollback", "--yes"])
            .contains("[b] has [5] documents here and [4] in the old cluster")
    );
    node.must(200, "DELETE", "/b/_doc/1", None);
    migrate(&node, 0, &["rollback", "--yes"]);
}

#[test]
fn nightly_neither_a_backlog_nor_a_closed_index_hides_a_write_from_finish() {
    let (old, node) = moved("", one_index);
    old.intercept(|request| {
        request
            .target
            .starts_with("/_bulk")
            .then_some((429, Value::Null))
    });
    write(&node, "a", 30..60, "second");
    eventually(LIMIT, "the push is refused", || {
        node.must(200, "GET", MIGRATION, None)["indices"][0]["reason"]
            .to_string()
            .contains("429")
    });
    old.node
        .must(200, "DELETE", "/a/_doc/1?wait_for_active_shards=1", None);
    assert!(migrate(&node, 1, &["finish", "--yes"]).contains("the push of [a] has not caught up"));
    node.must(200, "POST", "/a/_close", None);
    assert!(migrate(&node, 1, &["finish", "--yes"]).contains("[a] is closed here"));
    assert_eq!(node.must(200, "GET", MIGRATION, None)["phase"], "moved");
}

#[test]
fn ci_a_resume_does_not_accept_a_write_that_got_in_during_the_pause() {
    let (old, node) = moved("", one_index);
    node.must(200, "POST", "/_plugins/_replication/a/_push/_pause", None);
    old.node.must(
        200,
        "PUT",
        "/a/_doc/1?pipeline=_none&wait_for_active_shards=1",
        Some(&json!({"n": 0})),
    );
    write(&node, "a", 30..31, "second");
    node.must(200, "POST", "/_plugins/_replication/a/_push/_resume", None);
    assert!(migrate(&node, 1, &["finish", "--yes"]).contains("another client"));
}

#[test]
fn ci_finish_finds_a_write_that_no_push_counts() {
    let (old, node) = super::copied("", one_index);
    migrate(&node, 0, &["cutover", "--yes", "--no-push"]);
    eventually(LIMIT, "a write gets in", || {
        old.node.must(
            200,
            "PUT",
            "/a/_settings",
            Some(&json!({"blocks.write": null})),
        );
        takes_writes(&old.node)
    });
    for _ in 0..2 {
        assert!(
            migrate(&node, 1, &["finish", "--yes"])
                .contains("[a] has no push, and is not as it was")
        );
    }
    migrate(&node, 0, &["finish", "--yes", "--force"]);
}

#[test]
fn nightly_a_finished_wave_stays_fenced_and_the_rules_of_one_that_was_rolled_back_do_not_return() {
    let (old, node) = old_and_new("");
    let document = json!({});
    let rules = || auto_create(&old.node, "persistent");
    old.node
        .must(200, "PUT", "/a", Some(&json!({"aliases": {"w": {}}})));
    create(&old.node, "b", 1, 0);
    for step in [
        "start a* --wait",
        "cutover --yes",
        "finish --yes",
        "start b* --wait",
    ] {
        migrate(&node, 0, &Vec::from_iter(step.split(' ')));
    }
    let of_first = rules();
    old.node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"action.auto_create_index": null}})),
    );
    old.node.must(
        200,
        "PUT",
        "/a/_settings",
        Some(&json!({"blocks.write": null})),
    );
    wake(&node, ".first");
    wait_until_named(&node, "[a] of the finished wave [a*] takes writes");
    eventually(
        LIMIT,
        "the names of the first wave are fenced again",
        || rules() == of_first,
    );
    old.node.must(200, "DELETE", "/a", None);
    for name in ["a-tomorrow", "w"] {
        old.node
            .must(404, "POST", &format!("/{name}/_doc"), Some(&document));
    }

    migrate(&node, 0, &["cutover", "--yes"]);
    let saved = rules();
    for (step, index) in [
        (&["rollback", "--yes"], ".second"),
        (&["start", "--wait"], ".third"),
    ] {
        migrate(&node, 0, step);
        set_auto_create(&old.node, "persistent", &saved);
        wake(&node, index);
        eventually(LIMIT, "only the rules of the first wave stand", || {
            rules() == of_first
        });
    }
    old.node
        .must(201, "POST", "/b-tomorrow/_doc", Some(&document));
}

#[test]
fn ci_a_cluster_that_is_started_from_its_data_of_before_a_rollback_gives_way() {
    let (old, mut node) = moved("", one_index);
    let folder = tempfile::tempdir().unwrap();
    let data = node.data();
    let copy = folder.path().join("copy");
    node.kill();
    copy_folder(&data, &copy);
    node.restart();
    eventually(LIMIT, "this cluster takes the writes", || {
        takes_writes(&node)
    });
    migrate(&node, 0, &["rollback", "--yes"]);
    node.kill();
    std::fs::remove_dir_all(&data).unwrap();
    copy_folder(&copy, &data);
    node.restart();
    wait_until_given_way(&node);
    assert!(
        migrate(&node, 3, &["status"])
            .contains("a rollback that this cluster's data does not know of")
    );
    assert!(takes_writes(&old.node) && !takes_writes(&node));
    old.node
        .must(201, "POST", "/tomorrow/_doc", Some(&json!({})));
}
