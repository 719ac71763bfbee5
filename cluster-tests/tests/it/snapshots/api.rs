//! The snapshot API on one node: the scenarios that need `path.repo`, and tests that modify the
//! repository or depend on timing.

use super::{LIMIT, Store, create_index, ended, renamed, restore, snapshot, under_way, write};
use crate::NODE;
use serde_json::json;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::path::PathBuf;
use tandem_cluster_tests::process::{TestNode, assert_same, crate_path, eventually};
use tandem_cluster_tests::scenarios::{Outcome, Runner, Server, load_all};
use tandem_common::blocking;
use tandem_common::env::fs;

#[test]
fn ci_the_scenarios_that_need_a_repository_pass() {
    let store = Store::folder();
    let node = store.node("snapshot-scenarios");
    let root = crate_path("tests/it/snapshots/scenarios");
    let mut failures = Vec::new();
    let runner = Runner {
        leader: node.client(),
        server: Server::Tandem,
        follower: None,
    };
    let tally = runner.run_all(&load_all(&root, &root).unwrap(), |title, outcome| {
        if let Outcome::Failed(why) = outcome {
            failures.push(format!("{title}\n    {why}"));
        }
    });
    assert!(
        failures.is_empty() && tally.passed > 0,
        "{}",
        failures.join("\n")
    );
}

#[test]
fn a_running_snapshot_holds_its_index_and_leaves_nothing_when_it_is_deleted() {
    let store = Store::folder();
    let node = store.node("snapshot-abort");
    store.register(&node, json!({"max_snapshot_bytes_per_sec": "2kb"}));
    create_index(&node, "a", 1, 0);
    write(&node, "a", 0..100, 10_000);
    node.must(200, "PUT", "/_snapshot/r/slow", None);
    let status = under_way(&node, "slow");
    assert_eq!(
        (
            &status["state"],
            &status["indices"]["a"]["shards"]["0"]["stage"]
        ),
        (&json!("STARTED"), &json!("STARTED")),
        "{status}"
    );
    assert_eq!(
        node.must(200, "GET", "/_snapshot/r/_current", None)["snapshots"][0]["state"],
        "IN_PROGRESS"
    );
    for (method, target) in [("DELETE", "/a"), ("POST", "/a/_close")] {
        assert_eq!(
            node.must(400, method, target, None)["error"]["type"],
            "snapshot_in_progress_exception"
        );
    }
    node.must(500, "DELETE", "/_snapshot/r", None);
    write(&node, "a", 100..101, 16);
    node.must(200, "DELETE", "/_snapshot/r/slow", None);
    assert_eq!(
        node.must(200, "GET", "/_snapshot/r/_all", None)["snapshots"],
        json!([])
    );
    assert_eq!(store.shard_files(), Vec::<PathBuf>::new());
    node.must(200, "DELETE", "/a", None);
}

#[test]
fn a_damaged_file_fails_its_restore_and_a_lost_one_is_copied_again() {
    let store = Store::folder();
    let node = store.node("snapshot-damage");
    store.register(&node, json!({}));
    create_index(&node, "a", 1, 0);
    write(&node, "a", 0..100, 1_000);
    snapshot(&node, "first", "a");
    let largest = store.shard_files().remove(0);
    let mut bytes = fs::read(&largest).unwrap();
    bytes[100] ^= 1;
    fs::write_durably(&largest, &bytes).unwrap();
    let mut once = renamed("damaged");
    once["index_settings"] = json!({"index.allocation.max_retries": 1});
    let answer = node.must(
        200,
        "POST",
        "/_snapshot/r/first/_restore?wait_for_completion=true",
        Some(&once),
    );
    assert_eq!(answer["snapshot"]["shards"]["failed"], 1);
    assert_eq!(
        node.must(200, "GET", "/_cluster/health/damaged", None)["status"],
        "red"
    );

    // Its shard is missing from a partial snapshot, and starts empty in a partial restore.
    assert_eq!(
        node.must(500, "PUT", "/_snapshot/r/whole", None)["error"]["type"],
        "snapshot_exception"
    );
    fs::remove_file(&largest).unwrap();
    node.must(
        200,
        "PUT",
        "/_snapshot/r/partial",
        Some(&json!({"partial": true})),
    );
    let partial = ended(&node, "partial");
    assert_eq!(
        (&partial["state"], &partial["failures"][0]["index"]),
        (&json!("PARTIAL"), &json!("damaged")),
        "{partial}"
    );
    let expected = node.documents("a");
    node.must(200, "DELETE", "/a,damaged", None);
    node.must(500, "POST", "/_snapshot/r/partial/_restore", None);
    node.must(
        200,
        "POST",
        "/_snapshot/r/partial/_restore?wait_for_completion=true",
        Some(&json!({"partial": true})),
    );
    assert_same(&node.documents("a"), &expected);
    assert_same(&node.documents("damaged"), &[]);
}

// Waits a minute for the primary.
#[test]
fn nightly_a_snapshot_ends_if_it_finds_the_only_copy_damaged() {
    let store = Store::folder();
    let node = store.node("source-damage");
    store.register(&node, json!({}));
    create_index(&node, "a", 1, 0);
    write(&node, "a", 0..100, 16_000);
    node.must(200, "POST", "/a/_flush", None);
    let segments = super::to_a_time::files_below(&node.data())
        .into_iter()
        .filter(|path| path.extension().is_some_and(|end| end == "store"));
    let largest = segments
        .max_by_key(|path| path.metadata().unwrap().len())
        .unwrap();
    let file = std::fs::OpenOptions::new()
        .write(true)
        .open(&largest)
        .unwrap();
    std::os::unix::fs::FileExt::write_all_at(&file, b"damage", file.metadata().unwrap().len() / 2)
        .unwrap();

    node.must(200, "PUT", "/_snapshot/r/damaged", None);
    let state =
        || node.must(200, "GET", "/_snapshot/r/damaged", None)["snapshots"][0]["state"].take();
    eventually(
        std::time::Duration::from_secs(120),
        "the snapshot ends",
        || state() != "IN_PROGRESS",
    );
    assert_ne!(state(), "SUCCESS");
}

#[test]
fn a_snapshot_goes_on_after_a_restart_and_its_large_files_come_back_whole() {
    let store = Store::new();
    let mut node = store.node("snapshot-restart");
    // With S3, one file must be large enough for an upload in parts.
    let (documents, rate) = if store.s3_endpoint.is_some() {
        (2_000, "20mb")
    } else {
        (20, "300kb")
    };
    store.register(&node, json!({"max_snapshot_bytes_per_sec": rate}));
    create_index(&node, "a", 1, 0);
    (0..10).for_each(|tenth| {
        write(
            &node,
            "a",
            tenth * documents / 10..(tenth + 1) * documents / 10,
            20_000,
        )
    });
    node.must(200, "POST", "/a/_forcemerge?max_num_segments=1", None);
    node.must(200, "PUT", "/_snapshot/r/s", None);
    under_way(&node, "s");
    node.kill();
    node.restart();
    assert_eq!(ended(&node, "s")["state"], "SUCCESS");
    node.must(200, "POST", "/_snapshot/r/_cleanup", None);
    assert_eq!(restore(&node, "s", "b"), 0);
    node.kill();
    node.restart();
    eventually(LIMIT, "both indices serve", || {
        node.must(200, "GET", "/_cluster/health", None)["status"] == "green"
    });
    assert_same(&node.documents("b"), &node.documents("a"));
}

/// Serves a folder as a simple web server does, without ranges, until the process ends. Returns its
/// URL.
#[allow(clippy::disallowed_methods, reason = "the server is the test's own")]
fn serve(folder: PathBuf) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let serving = move || {
        for mut stream in listener.incoming().flatten() {
            let head: Vec<String> = BufReader::new(&stream)
                .lines()
                .map_while(Result::ok)
                .take_while(|line| !line.is_empty())
                .collect();
            let path = head
                .first()
                .and_then(|line| line.split(' ').nth(1))
                .unwrap_or_default()
                .trim_start_matches('/');
            let (status, body) =
                fs::read(&folder.join(path)).map_or((404, Vec::new()), |body| (200, body));
            let head = format!(
                "HTTP/1.1 {status} X\r\nContent-Length: {}\r\nConnection: close\r\n\r\n",
                body.len()
            );
            stream.write_all(&[head.as_bytes(), &body].concat()).ok();
        }
    };
    blocking::thread("web-server", serving).unwrap();
    url
}

#[test]
fn a_url_repository_reads_what_is_allowed_and_writes_nothing() {
    let store = Store::folder();
    let url = serve(store.folder.path().to_owned());
    let settings = [
        store.node_settings().remove(0),
        format!("repositories.url.allowed_urls={url}/r*"),
    ];
    let node = TestNode::start_with(NODE, "snapshot-url", &[&settings[0], &settings[1]]);
    store.register(&node, json!({}));
    create_index(&node, "a", 2, 0);
    write(&node, "a", 0..50, 1_000);
    snapshot(&node, "s", "a");
    let register = |status, url: String| {
        node.must(
            status,
            "PUT",
            "/_snapshot/r",
            Some(&json!({"type": "url", "settings": {"url": url}})),
        )
    };
    let folder = store.folder.path().display();
    for refused in [
        format!("{url}/other"),
        format!("{url}/r/../other"),
        format!("file://{folder}/.."),
    ] {
        assert_eq!(
            register(500, refused)["error"]["type"],
            "repository_exception"
        );
    }
    for (target, allowed) in [
        ("web", format!("{url}/r")),
        ("file", format!("file://{folder}/r")),
    ] {
        register(200, allowed);
        assert_eq!(restore(&node, "s", target), 0);
        assert_same(&node.documents(target), &node.documents("a"));
        for (method, path) in [
            ("PUT", "/_snapshot/r/new"),
            ("DELETE", "/_snapshot/r/s"),
            ("POST", "/_snapshot/r/_cleanup"),
        ] {
            assert_eq!(
                node.must(500, method, path, None)["error"]["type"],
                "repository_exception"
            );
        }
    }
}

#[test]
fn a_user_restores_only_into_indices_that_it_may_write_and_never_the_global_state() {
    let store = Store::folder();
    let node = TestNode::start_secured(NODE, "snapshot-roles", &[&store.node_settings()[0]]);
    store.register(&node, json!({}));
    create_index(&node, "a", 1, 0);
    snapshot(&node, "s", "a");
    let indices = json!([{"index_patterns": ["own-*"], "allowed_actions": ["indices:admin/create", "indices:data/write/index"]}]);
    let role = json!({"cluster_permissions": ["manage_snapshots"], "index_permissions": indices});
    node.must(
        201,
        "PUT",
        "/_plugins/_security/api/roles/restorer",
        Some(&role),
    );
    let user = json!({"password": "a-long-Phrase-17-for-rita!", "opendistro_security_roles": ["restorer"]});
    node.must(
        201,
        "PUT",
        "/_plugins/_security/api/internalusers/operator",
        Some(&user),
    );
    let client = node.client_as("operator", "a-long-Phrase-17-for-rita!");
    let mut global = renamed("own-b");
    global["include_global_state"] = true.into();
    for (status, body) in [
        (403, renamed("other")),
        (403, global),
        (200, renamed("own-a")),
    ] {
        client.must(
            status,
            "POST",
            "/_snapshot/r/s/_restore?wait_for_completion=true",
            Some(&body),
        );
    }
}
