//! Data written by earlier releases opens completely and returns the recorded responses.

mod rewritten;

use crate::portable_program;
use crate::sign_in::who;
use serde_json::{Value, json};
use std::fs;
use std::process::Command;
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, crate_path, eventually, replication_status};
use tandem_state::FEATURE_LEVEL;

/// The port that stands for the cluster `east` in a sample's recorded requests.
const EAST: u16 = 9872;
const LIMIT: Duration = Duration::from_secs(60);

/// Two clusters on the data of a sample; `west` follows indices of `east`.
struct Sample {
    east: TestNode,
    west: TestNode,
    /// The port, method, target, body and response of each request, recorded before the clusters
    /// were killed.
    answers: Vec<(u16, String, String, Option<Value>, Value)>,
}

fn unpack(format: u32) -> tempfile::TempDir {
    unpack_sample(&format!("format-{format}"))
}

fn unpack_sample(name: &str) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    let archive = crate_path(&format!("data/{name}.tar.gz"));
    assert!(
        Command::new("tar")
            .arg("xzf")
            .arg(archive)
            .arg("-C")
            .arg(folder.path())
            .status()
            .unwrap()
            .success()
    );
    folder
}

fn await_health(node: &TestNode, status: &str) {
    let target = format!("/_cluster/health?wait_for_status={status}&timeout=1s");
    eventually(LIMIT, &target, || {
        node.client()
            .json("GET", &target, None)
            .is_ok_and(|(found, _)| found == 200)
    });
}

impl Sample {
    fn open(format: u32) -> Self {
        let folder = unpack(format);
        let start = |name: &str, settings: Vec<String>| {
            let mut node = TestNode::new(portable_program(), name, name, settings);
            fs::rename(folder.path().join(name), node.data()).unwrap();
            node.restart();
            await_health(&node, "green");
            node
        };
        let east = start("east", Vec::new());
        // A connection in `rest` mode is a node setting. A push pauses on a node that starts
        // without its connection.
        let west = start(
            "west",
            if format >= 9 {
                vec![format!("cluster.remote.old.url={}", east.url())]
            } else {
                Vec::new()
            },
        );
        west.must(
            200,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": {"cluster.remote.east.seeds": [east.seed()]}})),
        );
        Self {
            east,
            west,
            answers: serde_json::from_slice(&fs::read(folder.path().join("answers.json")).unwrap())
                .unwrap(),
        }
    }

    fn assert_answers(&self) {
        assert!(self.answers.len() > 40);
        for (port, method, target, body, expected) in &self.answers {
            let node = if *port == EAST {
                &self.east
            } else {
                &self.west
            };
            let body = body.clone().map(with_recorded_meaning);
            let mut found = node.must(200, method, target, body.as_ref());
            // Remove the fields that the samples did not record.
            found.as_object_mut().unwrap().shift_remove("took");
            if let Some(Value::Object(hits)) = found.get_mut("hits") {
                hits.shift_remove("max_score");
            }
            assert!(
                is_as_recorded(&found, expected),
                "{method} {target} {}: {found}",
                json!(body)
            );
        }
    }

    /// Checks a running follower, a paused follower and an auto-follow rule.
    fn assert_replication_goes_on(&self) {
        assert_eq!(
            replication_status(&self.west, "logs-a-copy")["status"],
            "PAUSED"
        );
        self.west.must(
            200,
            "POST",
            "/_plugins/_replication/logs-a-copy/_resume",
            Some(&json!({})),
        );
        for (leader, follower) in [
            ("kinds", "kinds-copy"),
            ("logs-a", "logs-a-copy"),
            ("logs-b", "logs-b"),
            ("logs-b2", "logs-b2"),
        ] {
            self.east.must(
                201,
                "PUT",
                &format!("/{leader}/_doc/later?refresh=true"),
                Some(&json!({"title": "later"})),
            );
            let count = self
                .east
                .must(200, "GET", &format!("/{leader}/_count"), None)["count"]
                .take();
            eventually(LIMIT, &format!("{follower} has {count} documents"), || {
                self.west
                    .client()
                    .json("GET", &format!("/{follower}/_count"), None)
                    .is_ok_and(|(_, found)| found["count"] == count)
            });
        }
    }
}

/// The samples recorded synonyms as terms that each add to the score. They now score as one term,
/// so this spells the old query out.
fn with_recorded_meaning(mut body: Value) -> Value {
    if body["query"] == json!({"match": {"title": "quick stone"}}) {
        body["query"] = json!({"bool": {"should": (["quick", "fast", "stone"].map(|word| json!({"term": {"title": word}})))}});
    }
    body
}

/// Fractions were recorded to four decimal places.
fn is_as_recorded(found: &Value, recorded: &Value) -> bool {
    match (found, recorded) {
        (Value::Array(found), Value::Array(recorded)) => {
            found.len() == recorded.len()
                && found
                    .iter()
                    .zip(recorded)
                    .all(|(found, recorded)| is_as_recorded(found, recorded))
        }
        (Value::Object(found), Value::Object(recorded)) => {
            found.len() == recorded.len()
                && recorded.iter().all(|(key, recorded)| {
                    found
                        .get(key)
                        .is_some_and(|found| is_as_recorded(found, recorded))
                })
        }
        _ if found.is_f64() && recorded.is_f64() => {
            (found.as_f64().unwrap() - recorded.as_f64().unwrap()).abs() < 1e-4
        }
        _ => found == recorded,
    }
}

#[test]
fn every_format_answers_as_before_and_goes_on_replicating() {
    for format in 1..=FEATURE_LEVEL {
        let sample = Sample::open(format);
        sample.assert_answers();
        sample.assert_replication_goes_on();
        sample.east.must(200, "POST", "/old-closed/_open", None);
        assert_eq!(
            sample.east.must(200, "GET", "/old-closed/_count", None)["count"],
            1
        );
    }
}

#[test]
fn data_of_the_first_format_answers_aggregations() {
    let node = Sample::open(1).east;
    let body = json!({
        "size": 0,
        "aggs": {
            "status": {"terms": {"field": "status", "order": {"_key": "asc"}}},
            "texts": {"cardinality": {"field": "message.keyword"}},
            "last": {"max": {"field": "at"}},
        },
    });
    let found = node.must(200, "POST", "/logs-a/_search", Some(&body))["aggregations"].take();
    let buckets = found["status"]["buckets"].as_array().unwrap().iter();
    let counts: Vec<_> = buckets
        .map(|bucket| {
            (
                bucket["key"].as_u64().unwrap(),
                bucket["doc_count"].as_u64().unwrap(),
            )
        })
        .collect();
    assert_eq!(counts, [(200, 500), (201, 100), (404, 500), (500, 500)]);
    assert!(
        found["texts"]["value"].as_u64().unwrap() > 1_000 && found["last"]["value"].is_number(),
        "{found}"
    );
    // A field of a newer type is searchable from its first write.
    node.must(
        201,
        "POST",
        "/logs-a/_doc?refresh=true",
        Some(&json!({"status": 201, "_doc_count": 10})),
    );
    let found = node.must(
        200,
        "POST",
        "/logs-a/_search",
        Some(&json!({"size": 0, "aggs": {"a": {"terms": {"field": "status"}}}})),
    );
    assert!(
        found["aggregations"]["a"]["buckets"]
            .as_array()
            .unwrap()
            .iter()
            .any(|bucket| bucket["doc_count"] == 110),
        "{found}"
    );
}

#[test]
fn the_users_and_the_repository_of_the_fourth_format_are_read() {
    let folder = unpack(4);
    let repository = folder.path().join("repository");
    let mut node = TestNode::new(
        portable_program(),
        "secured",
        "secured",
        vec![format!("path.repo={}", repository.display())],
    );
    fs::rename(folder.path().join("secured"), node.data()).unwrap();
    node.secure();
    node.restart();
    await_health(&node, "yellow");
    let reader = node.client_as("reader", "a-password-for-the-Sample-4");
    let hits = reader.must(200, "GET", "/notes/_search", None)["hits"]["hits"].take();
    assert_eq!(
        (hits.as_array().unwrap().len(), &hits[0]["_source"]),
        (1, &json!({"owner": "reader"}))
    );
    reader.must(403, "DELETE", "/notes", None);

    node.must(
        200,
        "PUT",
        "/_snapshot/old",
        Some(&json!({"type": "fs", "settings": {"location": repository, "readonly": true}})),
    );
    node.must(
        200,
        "POST",
        "/_snapshot/old/first/_restore?wait_for_completion=true",
        None,
    );
    assert_eq!(
        node.must(200, "GET", "/events/_count?q=tag:piped", None)["count"],
        2
    );
}

#[test]
fn the_fourteenth_format_keeps_former_users_the_rules_of_a_copy_and_an_encrypted_snapshot() {
    let folder = unpack(14);
    let repository = folder.path().join("repository");
    let mut node = TestNode::new(
        portable_program(),
        "secured",
        "secured",
        vec![format!("path.repo={}", repository.display())],
    );
    fs::rename(folder.path().join("secured"), node.data()).unwrap();
    node.secure();
    node.restart();
    await_health(&node, "yellow");
    let client = |name: &str| node.client_as(name, "a-password-for-the-Sample-14");

    assert_eq!(
        client("reader").must(200, "GET", "/copy/_count", None)["count"],
        1
    );
    client("namesake").must(403, "GET", "/notes/_count", None);
    node.must(
        200,
        "GET",
        "/_plugins/_security/api/internalusers/disabled",
        None,
    );
    assert_eq!(who(&client("disabled")), "401");

    let rename = json!({"rename_pattern": "notes", "rename_replacement": "restored"});
    node.must(
        200,
        "POST",
        "/_snapshot/backups/first/_restore?wait_for_completion=true",
        Some(&rename),
    );
    assert_eq!(node.must(200, "GET", "/restored/_count", None)["count"], 2);
}

#[test]
fn the_groups_of_the_fifth_format_are_converted_and_keep_their_delay_and_their_votes() {
    const GROUP: &str = "/_plugins/_replication/_group";
    let Sample { mut east, west, .. } = Sample::open(5);
    let mut witness = TestNode::new(portable_program(), "witness", "witness", Vec::new());
    fs::rename(unpack(5).path().join("witness"), witness.data()).unwrap();
    witness.restart();
    for (node, alias, other) in [
        (&east, "west", &west),
        (&east, "w", &witness),
        (&west, "w", &witness),
    ] {
        node.must(
            200,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": {format!("cluster.remote.{alias}.seeds"): [other.seed()]}})),
        );
    }
    let is_written = |node: &TestNode, id: &str| {
        let answer = node.client().json(
            "PUT",
            &format!("/voted/_doc/{id}?timeout=2s"),
            Some(&json!({})),
        );
        answer.is_ok_and(|(status, _)| status < 300)
    };
    eventually(LIMIT, "one of the two has the lead", || {
        is_written(&east, "later") || is_written(&west, "later")
    });
    // In the fifth format each member copied its own settings, and no blocks.
    let block = json!({"index.blocks.write": true});
    let is_blocked = |node: &TestNode| {
        let answer = node
            .client()
            .json("GET", "/voted/_settings?flat_settings=true", None);
        answer.is_ok_and(|(_, found)| found["voted"]["settings"]["index.blocks.write"] == "true")
    };
    let blocks = |node: &TestNode| {
        node.client()
            .json("PUT", "/voted/_settings", Some(&block))
            .is_ok_and(|(status, _)| status == 200)
    };
    eventually(LIMIT, "the leader takes a block", || {
        blocks(&east) || blocks(&west)
    });
    eventually(LIMIT, "its follower takes it too", || {
        is_blocked(&east) && is_blocked(&west)
    });
    east.kill();
    west.must(404, "GET", "/delayed/_doc/held", None);
    west.must(
        200,
        "POST",
        &format!("{GROUP}/delayed/_promote?drain_timeout=0s"),
        None,
    );
    west.must(200, "GET", "/delayed/_doc/held", None);
    west.must(200, "GET", "/voted/_doc/first", None);
}

#[test]
fn a_standby_of_the_sixth_format_keeps_its_retired_indices_and_can_be_promoted() {
    const REPLICATION: &str = "/_plugins/_replication";
    let mut south = TestNode::new(portable_program(), "south", "south", Vec::new());
    fs::rename(unpack(6).path().join("south"), south.data()).unwrap();
    south.restart();
    south.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.north.seeds": null}})),
    );
    await_health(&south, "green");
    south.must(
        200,
        "POST",
        &format!("{REPLICATION}/_group/all/_promote?drain_timeout=0s"),
        None,
    );
    let retired =
        south.must(200, "GET", &format!("{REPLICATION}/_retired"), None)["retired"].take();
    for (position, stored_in) in ["snapshot", "log"].into_iter().enumerate() {
        south.must(
            200,
            "POST",
            &format!(
                "{REPLICATION}/_retired/{}/_restore",
                retired[position]["id"].as_str().unwrap()
            ),
            None,
        );
        south.must(200, "GET", &format!("/deleted-{stored_in}/_doc/1"), None);
        south.must(400, "GET", &format!("/closed-{stored_in}/_doc/1"), None);
        south.must(200, "POST", &format!("/closed-{stored_in}/_open"), None);
        south.must(200, "GET", &format!("/closed-{stored_in}/_doc/1"), None);
        south.must(200, "GET", &format!("/_ingest/pipeline/{stored_in}"), None);
    }
    assert_eq!(
        south.must(201, "PUT", "/writes/_doc/2", Some(&json!({})))["_index"],
        "orders"
    );
}

#[test]
fn the_compressed_index_of_the_tenth_format_is_read_and_merged() {
    let node = Sample::open(10).east;
    let hits =
        || node.must(200, "GET", "/tenth/_search?size=2000&sort=n", None)["hits"]["hits"].take();
    let before = hits();
    assert_eq!(before.as_array().unwrap().len(), 1_000);
    node.must(200, "POST", "/tenth/_forcemerge?max_num_segments=1", None);
    assert_eq!(hits(), before);
}

#[test]
fn the_field_names_of_the_eleventh_format_are_found_and_merged() {
    let node = Sample::open(11).east;
    node.must(
        200,
        "POST",
        "/eleventh/_forcemerge?max_num_segments=1",
        None,
    );
    for name in ["-a", "a\0b", "_root", "_primary_term"] {
        let search = json!({"query": {"range": {name: {"gte": 2}}}, "aggs": {"a": {"sum": {"field": name}}}});
        assert_eq!(
            node.must(200, "POST", "/eleventh/_search", Some(&search))["aggregations"]["a"]["value"],
            5.0,
            "{name:?}"
        );
    }
}

#[test]
fn the_twelfth_format_keeps_retired_aliases_and_an_interrupted_removal() {
    const REPLICATION: &str = "/_plugins/_replication";
    let mut north = TestNode::new(portable_program(), "north", "north", Vec::new());
    fs::rename(unpack(12).path().join("north"), north.data()).unwrap();
    north.restart();
    await_health(&north, "yellow");
    let removal = north.must(
        200,
        "POST",
        &format!("{REPLICATION}/_protection/_remove"),
        None,
    );
    assert_eq!(removal["summary"], "north has left its pair with south.");
    let retired =
        north.must(200, "GET", &format!("{REPLICATION}/_retired"), None)["retired"][0].take();
    north.must(
        200,
        "POST",
        &format!(
            "{REPLICATION}/_retired/{}/_restore",
            retired["id"].as_str().unwrap()
        ),
        None,
    );
    assert_eq!(
        north.must(200, "GET", "/alias-of-stray/_doc/1", None)["_index"],
        "stray"
    );
}

#[test]
fn the_indices_that_a_field_name_has_failed_in_the_tenth_format_open_again() {
    let mut node = TestNode::new(portable_program(), "failed", "failed", Vec::new());
    fs::rename(unpack(11).path().join("failed"), node.data()).unwrap();
    node.restart();
    await_health(&node, "green");
    node.must(200, "POST", "/_refresh", None);
    for (index, name) in [("dash", "-a"), ("term", "_primary_term")] {
        assert_eq!(
            node.must(200, "GET", &format!("/{index}/_count"), None)["count"],
            2
        );
        assert_eq!(
            node.must(
                200,
                "POST",
                &format!("/{index}/_count"),
                Some(&json!({"query": {"term": {name: 1}}}))
            )["count"],
            1
        );
    }
}

#[test]
fn the_migration_the_push_and_the_consumer_of_the_ninth_format_go_on() {
    let Sample { east, west, .. } = Sample::open(9);
    assert_eq!(
        west.must(200, "GET", "/_plugins/_replication/_migration/old", None)["phase"],
        "following"
    );
    east.must(200, "DELETE", "/ninth/_doc/0", None);
    east.must(201, "PUT", "/ninth/_doc/4", Some(&json!({"n": 4})));
    west.must(201, "PUT", "/pushed/_doc/2", Some(&json!({"n": 2})));
    for (node, target, status) in [
        (&west, "/ninth/_doc/0", 404),
        (&west, "/ninth/_doc/4", 200),
        (&east, "/pushed/_doc/2", 200),
    ] {
        eventually(LIMIT, target, || {
            node.client()
                .json("GET", target, None)
                .is_ok_and(|(found, _)| found == status)
        });
    }
    // The leases of the sample last a hundred years.
    let (status, feed) = east
        .client()
        .json("GET", "/ninth/_changes?consumer=audit", None)
        .unwrap();
    assert_eq!(
        (status, feed["changes"].as_array().map(Vec::len)),
        (200, Some(6)),
        "{feed}"
    );
}

#[test]
fn the_archive_of_the_first_format_restores_each_of_its_times_with_its_user() {
    assert_archive_restores("archive-1");
}

#[test]
fn the_encrypted_archive_of_the_second_format_restores_each_of_its_times_with_its_user() {
    assert_archive_restores("archive-2");
}

fn assert_archive_restores(name: &str) {
    let folder = unpack_sample(name);
    let repository = folder.path().join("repository");
    let sample: Value =
        serde_json::from_slice(&fs::read(folder.path().join("answers.json")).unwrap()).unwrap();
    let times = sample["times"].as_array().unwrap();
    assert_eq!(times.len(), 2);
    for time in times {
        let node = TestNode::start_secured(
            portable_program(),
            "restored",
            &[&format!("path.repo={}", repository.display())],
        );
        node.must(
            200,
            "PUT",
            "/_snapshot/old",
            Some(&json!({"type": "fs", "settings": {"location": repository, "readonly": true}})),
        );
        let request = json!({"at": time["at"], "key": sample["key"]});
        let restore = node.must(
            200,
            "POST",
            "/_plugins/_archive/_repository/old/_restore?wait_for_completion=true",
            Some(&request),
        );
        assert_eq!(restore["progress"]["state"], "done", "{restore}");
        let answers: Vec<(String, Value)> =
            serde_json::from_value(time["answers"].clone()).unwrap();
        for (target, expected) in answers {
            assert_eq!(
                node.client().json("GET", &target, None).unwrap().1,
                expected,
                "{target}"
            );
        }
        node.client_as("ann", sample["password"].as_str().unwrap())
            .must(200, "GET", "/_plugins/_security/authinfo", None);
    }
}
