//! The writer of the archive, with real processes. The tests read its folder themselves, so they do
//! not depend on the restore.

use crate::NODE;
use crate::groups::{definition, syncing};
use crate::lead::regions::GROUP;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tandem_archive::format::pack::read_span;
use tandem_archive::format::{
    Base, Catalogue, Key, Mark, MarkId, PackIndex, Secrets, Timeline, keys, record,
};
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::planted;
use tandem_cluster_tests::process::{TestNode, eventually};
use tandem_common::SeqNo;
use tandem_common::env::clock;
use tandem_repository::layout::ShardRecord;
use tandem_shard::LoggedKind;
use tandem_state::archive::Succession;
use tandem_state::definitions::Kind;
use tempfile::TempDir;

const ARCHIVE: &str = "/_plugins/_archive";
const LIMIT: Duration = Duration::from_secs(120);

/// The folder in which the repository `r` lies.
struct Folder(TempDir);

impl Folder {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn setting(&self) -> String {
        format!("path.repo={}", self.0.path().display())
    }

    fn path(&self, key: &str) -> PathBuf {
        self.0.path().join("r").join(key)
    }

    fn read(&self, key: &str) -> Vec<u8> {
        std::fs::read(self.path(key))
            .unwrap_or_else(|_| panic!("a mark names [{key}], which is missing"))
    }

    /// Returns the keys of all objects below a folder.
    fn keys(&self, folder: &str) -> Vec<String> {
        let root = self.path("");
        files(&self.path(folder))
            .iter()
            .map(|path| {
                path.strip_prefix(&root)
                    .unwrap()
                    .to_str()
                    .unwrap()
                    .to_owned()
            })
            .collect()
    }

    /// Returns the marks that the newest one leads back to and that are still there, oldest first.
    fn marks(&self, timeline: &str) -> Vec<Mark> {
        let keys = self.keys(&format!("tandem/archive/{timeline}"));
        let mut marks = Vec::new();
        let mut next = keys
            .iter()
            .filter_map(|key| MarkId::of_key(timeline, key))
            .max();
        while let Some(key) = next
            .map(|id| id.key(timeline))
            .filter(|key| self.path(key).exists())
        {
            let mark: Mark = record::decode(&key, &self.read(&key)).unwrap();
            next = mark.previous;
            marks.insert(0, mark);
        }
        marks
    }

    /// Checks that the last of `marks` has every index, and all objects for it. Returns its
    /// catalogue, and the sources that its operations leave, by index and id.
    fn replay(&self, marks: &[Mark]) -> (Catalogue, BTreeMap<(String, String), Value>) {
        let mut catalogue = Catalogue::default();
        let mut documents = BTreeMap::new();
        marks.iter().for_each(|mark| catalogue.apply(mark));
        assert!(catalogue.is_whole(), "{:?}", catalogue.positions);
        for (uuid, shard, log, position) in catalogue.shards() {
            if let Base::Stored(base) = &log.base {
                let commit: ShardRecord =
                    record::decode(&base.record, &self.read(&base.record)).unwrap();
                commit
                    .files
                    .iter()
                    .for_each(|file| assert_eq!(self.read(&file.key).len() as u64, file.length));
            }
            let mut last = log
                .inherited
                .last()
                .map(|part| part.last)
                .or(log.base.checkpoint())
                .unwrap();
            let mut index = PackIndex::default();
            marks
                .iter()
                .filter(|mark| mark.id.number >= log.since)
                .for_each(|mark| index.add(mark.id.number, &mark.packs));
            for span in index
                .spans
                .get(uuid)
                .into_iter()
                .flatten()
                .filter(|span| span.shard == shard)
            {
                let block = &index.blocks[span.block as usize];
                let contents = block
                    .decode(
                        &self.read(&block.key)[block.offset as usize..][..block.length as usize],
                        None,
                    )
                    .unwrap();
                let mut operations =
                    read_span(&contents, span.skip, span.first, span.count).unwrap();
                operations.retain(|operation| operation.seq_no > last);
                for operation in operations {
                    assert_eq!(
                        operation.seq_no,
                        SeqNo(last.0 + 1),
                        "an operation is missing"
                    );
                    last = operation.seq_no;
                    let id = (catalogue.indices[uuid].name.clone(), operation.id);
                    match operation.kind {
                        LoggedKind::Index { source } => {
                            documents.insert(id, serde_json::from_slice::<Value>(&source).unwrap())
                        }
                        LoggedKind::Delete => documents.remove(&id),
                    };
                }
            }
            assert_eq!(last, position.seq_no, "an operation is missing");
        }
        (catalogue, documents)
    }

    /// Waits until the archive has all that was acknowledged so far, and returns its marks up to
    /// the last that has every index.
    fn caught_up(&self, node: &TestNode) -> Vec<Mark> {
        let now = clock::wall_millis();
        let mut status = Value::Null;
        eventually(LIMIT, "the archive has caught up", || {
            status = node.must(200, "GET", ARCHIVE, None);
            status["state"] == "running" && status["restorable_to_millis"].as_i64() > Some(now)
        });
        let mut marks = self.marks(status["timeline"].as_str().unwrap());
        marks.retain(|mark| Some(mark.id.number) <= status["mark"].as_u64());
        marks
    }
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = folder
        .read_dir()
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path());
    entries
        .flat_map(|path| {
            if path.is_dir() {
                files(&path)
            } else {
                vec![path]
            }
        })
        .collect()
}

fn register(node: &TestNode) {
    node.must(
        200,
        "PUT",
        "/_snapshot/r",
        Some(&json!({"type": "fs", "settings": {"location": "r"}})),
    );
}

/// Starts the archive, with the key of a dry run if it has none. Returns the answer to that dry
/// run.
fn start(node: &TestNode, retention: &str) -> Value {
    register(node);
    let mut body = json!({"repository": "r", "interval": "100ms", "retention": retention, "check_every": "-1", "dry_run": true});
    let planned = node.must(200, "PUT", ARCHIVE, Some(&body));
    body["dry_run"] = false.into();
    if planned["key"].is_string() {
        body["key"] = planned["key"].clone();
    }
    assert!(node.must(200, "PUT", ARCHIVE, Some(&body))["key"].is_null());
    planned
}

fn create(node: &TestNode, index: &str, shards: u32, replicas: u32) {
    node.must(
        200,
        "PUT",
        &format!("/{index}"),
        Some(&json!({"settings": {"number_of_shards": shards, "number_of_replicas": replicas}})),
    );
}

fn write(node: &TestNode, index: &str, numbers: std::ops::Range<u32>) {
    let lines: String = numbers
        .map(|n| {
            format!(
                "{}\n{}\n",
                json!({"index": {"_id": n.to_string()}}),
                json!({"n": n})
            )
        })
        .collect();
    assert!(
        node.bulk(index, &lines)
            .unwrap()
            .iter()
            .all(|item| item["index"]["error"].is_null())
    );
}

fn timeline_of(node: &TestNode) -> String {
    node.must(200, "GET", ARCHIVE, None)["timeline"]
        .as_str()
        .unwrap()
        .to_owned()
}

fn follow_administration(bug: &str) {
    let folder = Folder::new();
    let mut node = TestNode::new(NODE, "archive", "archive", vec![folder.setting()]);
    node.set_variable(planted::VARIABLE, bug);
    node.restart();
    assert_eq!(node.must(200, "GET", ARCHIVE, None)["state"], "off");
    create(&node, "orders", 8, 0);
    write(&node, "orders", 0..100);
    start(&node, "1d");
    folder.caught_up(&node);
    write(&node, "orders", 100..200);
    node.must(200, "DELETE", "/orders/_doc/7", None);
    let marks = folder.caught_up(&node);
    let documents = folder.replay(&marks).1;
    assert_eq!(
        (
            documents.len(),
            &documents[&("orders".to_owned(), "150".to_owned())]
        ),
        (199, &json!({"n": 150}))
    );
    assert!(marks.iter().all(|mark| mark.packs.len() <= 1));

    // An index that begins with documents, and one that is closed right after a write.
    create(&node, "closed", 1, 0);
    write(&node, "closed", 0..5);
    node.must(200, "POST", "/closed/_close", None);
    node.must(
        200,
        "PUT",
        "/_snapshot/r/s?wait_for_completion=true",
        Some(&json!({"indices": "orders"})),
    );
    let renamed = json!({"rename_pattern": ".+", "rename_replacement": "copy"});
    node.must(
        200,
        "POST",
        "/_snapshot/r/s/_restore?wait_for_completion=true",
        Some(&renamed),
    );
    folder.caught_up(&node);
    node.must(200, "DELETE", "/_snapshot/r/s", None);
    node.must(200, "POST", "/_snapshot/r/_cleanup", None);
    node.must(400, "DELETE", "/_snapshot/r", None);
    node.must(200, "DELETE", "/orders", None);
    eventually(LIMIT, "the deleted index is purged", || {
        node.must(200, "GET", "/_plugins/_replication/_deleted", None)["deleted"] == json!([])
    });
    let marks = folder.caught_up(&node);
    let catalogue = folder.replay(&marks).0;
    let operations: i64 = catalogue
        .shards()
        .map(|(.., position)| position.seq_no.0 + 1)
        .sum();
    assert_eq!((catalogue.indices.len(), operations), (2, 206));
    assert!(
        marks
            .iter()
            .flat_map(|mark| &mark.events)
            .any(|event| json!(event.kind)["index_deleted"]["name"] == "orders")
    );

    let timeline = timeline_of(&node);
    node.kill();
    node.restart();
    write(&node, "copy", 200..201);
    assert!(
        folder
            .replay(&folder.caught_up(&node))
            .1
            .contains_key(&("copy".to_owned(), "200".to_owned()))
    );
    assert_eq!(timeline_of(&node), timeline);
}

#[test]
fn ci_the_archive_follows_writes_administration_and_a_restart() {
    follow_administration("");
}

#[test]
#[cfg(debug_assertions)]
fn a_mark_before_its_packs_is_found() {
    let panic = std::panic::catch_unwind(|| follow_administration("MarkBeforePacks"))
        .expect_err("the planted bug was not found");
    assert!(
        panic
            .downcast_ref::<String>()
            .is_some_and(|message| message.contains("which is missing"))
    );
}

#[test]
fn a_restorable_time_has_the_writes_of_an_index_that_seldom_syncs() {
    let folder = Folder::new();
    let node = TestNode::start_with(NODE, "seldom", &[&folder.setting()]);
    start(&node, "1d");
    let settings = json!({"number_of_replicas": 0, "refresh_interval": -1, "translog": {"durability": "async", "sync_interval": "1h"}});
    node.must(200, "PUT", "/orders", Some(&json!({"settings": settings})));
    for end in [10, 20] {
        write(&node, "orders", end - 10..end);
        assert_eq!(
            folder.replay(&folder.caught_up(&node)).1.len(),
            end as usize
        );
    }
}

#[test]
fn ci_a_deletion_a_stop_and_a_shutdown_do_not_wait_for_the_interval_to_keep_the_last_writes() {
    let folder = Folder::new();
    let mut node = TestNode::start_with(NODE, "flush", &[&folder.setting()]);
    let flush = |node: &TestNode| {
        node.must(200, "POST", &format!("{ARCHIVE}/_flush"), None)["complete"] == true
    };
    start(&node, "1d");
    node.must(200, "PUT", ARCHIVE, Some(&json!({"interval": "5m"})));
    for index in ["orders", "quiet", "unlucky"] {
        create(&node, index, 1, 0);
    }
    eventually(LIMIT, "the archive has the indices", || flush(&node));
    let timeline = timeline_of(&node);
    let count = |marks: &[Mark], index: &str| {
        folder
            .replay(marks)
            .1
            .keys()
            .filter(|(name, _)| name == index)
            .count()
    };

    let template = json!({"index_patterns": ["stream"], "data_stream": {}, "template": {"settings": {"index.translog.durability": "async"}}});
    node.must(200, "PUT", "/_index_template/stream", Some(&template));
    node.must(201, "POST", "/stream/_doc", Some(&json!({"@timestamp": 1})));
    node.must(200, "DELETE", "/_data_stream/stream", None);
    assert_eq!(count(&folder.marks(&timeline), ".ds-stream-000001"), 1);
    let removal = json!({"actions": [{"remove_index": {"index": "brief"}}]});
    for (method, target, body, documents) in [
        ("POST", "/_aliases", Some(&removal), 7),
        ("DELETE", "/brief", None, 45),
    ] {
        create(&node, "brief", 2, 0);
        write(&node, "brief", 0..documents);
        node.must(200, method, target, body);
        assert_eq!(count(&folder.marks(&timeline), "brief"), documents as usize);
    }
    create(&node, "shut", 1, 0);
    write(&node, "shut", 0..12);
    node.must(200, "POST", "/shut/_close", None);
    assert_eq!(count(&folder.marks(&timeline), "shut"), 12);
    eventually(LIMIT, "the archive has the closed index", || flush(&node));
    create(&node, "hasty", 1, 0);
    write(&node, "hasty", 0..12);
    node.must(200, "POST", "/hasty/_close", None);
    node.must(200, "DELETE", "/hasty,shut", None);
    assert!(flush(&node));
    let undo = json!({"at": "before_deletion", "indices": "hasty"});
    let plan = node.must(
        200,
        "POST",
        &format!("{ARCHIVE}/_repository/r/_restore?dry_run=true"),
        Some(&undo),
    )["plan"]
        .take();
    assert_eq!(plan["warnings"], json!([]), "{plan}");
    let marks = folder.marks(&timeline).len();
    write(&node, "orders", 0..900);
    node.must(200, "DELETE", "/quiet", None);
    assert_eq!(
        folder.marks(&timeline).len(),
        marks,
        "the archive had all of that index"
    );

    assert!(flush(&node));
    let whole = folder.marks(&timeline).last().unwrap().id.at_millis;
    for numbers in [0..90, 90..900] {
        node.bulk(
            "orders",
            &numbers
                .map(|n| format!("{}\n", json!({"delete": {"_id": n.to_string()}})))
                .collect::<String>(),
        )
        .unwrap();
        assert!(flush(&node));
    }

    let away = folder.0.path().join("away");
    std::fs::rename(folder.path("tandem"), &away).unwrap();
    write(&node, "unlucky", 0..1);
    node.must(200, "DELETE", "/unlucky", None);
    assert!(!flush(&node));
    std::fs::rename(&away, folder.path("tandem")).unwrap();
    eventually(LIMIT, "the repository is back", || flush(&node));
    let events = node.must(
        200,
        "GET",
        &format!("{ARCHIVE}/_repository/r/_events"),
        None,
    )["events"]
        .take();
    let of = |name: &str| {
        events
            .as_array()
            .unwrap()
            .iter()
            .rfind(|event| event["name"] == name)
            .unwrap()
    };
    assert_eq!(
        (&of("orders")["documents"], &of("orders")["before_millis"]),
        (&json!(900), &json!(whole))
    );
    assert_eq!(
        ["brief", "quiet", "unlucky"].map(|name| of(name)["may_lack_writes"] == true),
        [false, false, false]
    );

    write(&node, "orders", 0..10);
    node.stop_in_order();
    assert_eq!(count(&folder.marks(&timeline), "orders"), 10);
    node.restart();
    write(&node, "orders", 10..20);
    assert_eq!(node.must(200, "DELETE", ARCHIVE, None)["complete"], true);
    assert_eq!(count(&folder.marks(&timeline), "orders"), 20);
    node.must(400, "POST", &format!("{ARCHIVE}/_flush"), None);

    node.must(200, "PUT", ARCHIVE, Some(&json!({})));
    eventually(LIMIT, "the archive goes on", || flush(&node));
    write(&node, "orders", 20..30);
    node.must(200, "PUT", ARCHIVE, Some(&json!({"new_timeline": true})));
    assert_eq!(count(&folder.marks(&timeline), "orders"), 30);
}

#[test]
fn the_key_is_shown_once_and_the_repository_gives_no_secret_away() {
    let folder = Folder::new();
    let node = TestNode::start_secured(NODE, "sealed", &[&folder.setting()]);
    register(&node);
    for wrong in [
        json!({}),
        json!({"repository": "r", "interval": "1ms"}),
        json!({"repository": "r", "key": "short"}),
        json!({"x": 1}),
    ] {
        node.must(400, "PUT", ARCHIVE, Some(&wrong));
    }
    assert!(
        node.must(400, "PUT", ARCHIVE, Some(&json!({"repository": "r"})))
            .to_string()
            .contains("needs a [key]")
    );
    node.must(404, "DELETE", ARCHIVE, None);
    let key = start(&node, "1d")["key"].as_str().unwrap().to_owned();
    assert!(start(&node, "1d")["key"].is_null());
    node.must(
        201,
        "PUT",
        "/_plugins/_security/api/internalusers/kim",
        Some(&json!({"password": "Pw-4-the-archive-9x"})),
    );
    let marks = folder.caught_up(&node);
    let secrets: Secrets = Key::parse(&key)
        .unwrap()
        .open(
            &timeline_of(&node),
            &folder.replay(&marks).0.secrets.unwrap(),
        )
        .unwrap();
    let hash = secrets.definitions.value(Kind::User, "kim").unwrap()["hash"]
        .as_str()
        .unwrap()
        .to_owned();
    let public = json!([
        marks,
        node.must(200, "GET", ARCHIVE, None),
        node.must(200, "GET", "/_cluster/state", None),
        node.log()
    ])
    .to_string();
    assert!(secrets.administrator.is_some() && !public.contains(&hash) && !public.contains(&key));
}

#[test]
fn nightly_a_repository_that_is_away_holds_no_write_and_what_has_expired_goes() {
    let folder = Folder::new();
    let node = TestNode::start_with(NODE, "away", &[&folder.setting()]);
    create(&node, "orders", 1, 0);
    start(&node, "4s");
    folder.caught_up(&node);
    let timeline = timeline_of(&node);
    let mut written = 0;
    let mut write_until = |what: &str, holds: &dyn Fn(&Value) -> bool| {
        eventually(LIMIT, what, || {
            write(&node, "orders", written..written + 1);
            written += 1;
            holds(&node.must(200, "GET", ARCHIVE, None))
        });
    };
    let away = folder.0.path().join("away");
    std::fs::rename(folder.path("tandem"), &away).unwrap();
    write_until("the archive is behind", &|status| {
        status["state"] == "failing" && status["behind_millis"].as_u64() > Some(3_000)
    });
    std::fs::rename(&away, folder.path("tandem")).unwrap();
    write_until("it has caught up", &|status| {
        status["state"] == "running" && status["behind_millis"].as_u64() < Some(1_000)
    });
    let bases = keys::bases(&timeline);
    write_until("there is a base", &|status| {
        status["bases"]["size_in_bytes"].as_u64() > Some(0)
    });
    let first = folder
        .keys(&bases)
        .into_iter()
        .filter(|key| key.ends_with("/record"))
        .min()
        .unwrap();
    write_until("that base has expired", &|_| !folder.path(&first).exists());
    node.must(200, "DELETE", ARCHIVE, None);
    eventually(LIMIT, "the lease is gone", || {
        !node
            .must(200, "GET", "/orders/_stats?level=shards", None)
            .to_string()
            .contains("\"archive\"")
    });
    let marks = folder.marks(&timeline);
    let floor = marks.last().unwrap().floor.unwrap();
    assert!(marks[0].id.number > 1 && marks[0].id <= floor);
    for last in (0..marks.len())
        .filter(|last| marks[*last].id >= floor)
        .step_by(10)
    {
        folder.replay(&marks[..=last]);
    }
}

#[test]
fn nightly_timelines_that_are_each_shorter_than_the_retention_expire_and_none_before_its_time() {
    let folder = Folder::new();
    let node = TestNode::start_with(NODE, "renewals", &[&folder.setting()]);
    create(&node, "orders", 1, 0);
    start(&node, "4s");
    // Each timeline that was ended, with a time at which it still led.
    let mut ended = Vec::<(String, i64)>::new();
    let mut written = 0;
    eventually(LIMIT, "the first timeline has expired", || {
        write(&node, "orders", written..written + 1);
        written += 1;
        let status = node.must(200, "GET", ARCHIVE, None);
        let span = status["restorable_to_millis"]
            .as_i64()
            .zip(status["restorable_from_millis"].as_i64());
        if let Some(timeline) = status["timeline"].as_str()
            && span.is_some_and(|(to, from)| to - from >= 3_000)
            && ended.iter().all(|(known, _)| known != timeline)
        {
            ended.push((timeline.to_owned(), clock::wall_millis()));
            node.must(200, "PUT", ARCHIVE, Some(&json!({"new_timeline": true})));
        }
        for (timeline, led_at) in &ended {
            let is_there = folder.path(&keys::timeline(timeline)).exists()
                && !folder.keys(&keys::full_marks(timeline)).is_empty();
            assert!(
                is_there || clock::wall_since(*led_at) >= Duration::from_secs(4),
                "[{timeline}] was removed within the retention"
            );
        }
        ended
            .first()
            .is_some_and(|(first, _)| !folder.path(&keys::timeline(first)).exists())
    });
}

#[test]
fn ci_the_next_cluster_manager_goes_on_in_the_same_timeline() {
    let folder = Folder::new();
    let mut cluster = TestCluster::start_with(NODE, "archive", 3, &[&folder.setting()]);
    start(cluster.any(), "1d");
    create(cluster.any(), "orders", 6, 1);
    cluster.wait_for_green();
    write(cluster.any(), "orders", 0..100);
    folder.caught_up(cluster.any());
    let timeline = timeline_of(cluster.any());
    let manager = cluster.manager();
    write(cluster.any(), "orders", 100..200);
    cluster.nodes[manager].kill();
    cluster.wait_for_nodes(2);
    write(cluster.any(), "orders", 200..300);
    let marks = folder.caught_up(cluster.any());
    assert_eq!(
        (folder.replay(&marks).1.len(), timeline_of(cluster.any())),
        (300, timeline)
    );
    assert!(marks.iter().all(|mark| mark.packs.len() <= 3));
}

#[test]
fn ci_a_promoted_standby_goes_on_in_a_timeline_of_its_own() {
    let folder = Folder::new();
    let [mut east, west] =
        ["east", "west"].map(|name| TestNode::start_with(NODE, name, &[&folder.setting()]));
    for (node, other) in [(&east, "west"), (&west, "east")] {
        node.must(
            200,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": {"plugins.replication.standby.allowed_clusters": [other]}})),
        );
    }
    create(&east, "shop-1", 1, 0);
    write(&east, "shop-1", 0..10);
    create(&east, "gone", 1, 0);
    write(&east, "gone", 0..3);
    let key_id = start(&east, "1d")["key_id"].take();
    folder.caught_up(&east);
    east.must(200, "DELETE", "/gone", None);
    folder.caught_up(&east);
    let first = timeline_of(&east);
    let mut group = definition(&east, &west);
    group["standby"] = json!(true);
    west.must(200, "PUT", GROUP, Some(&group));
    syncing(&west, 1);
    eventually(LIMIT, "the standby knows the archive", || {
        west.must(200, "GET", ARCHIVE, None)["state"] == "standby"
    });
    west.must(403, "DELETE", ARCHIVE, None);
    east.kill();
    let of_east = folder.marks(&first);
    west.must(200, "POST", &format!("{GROUP}/_promote"), None);
    write(&west, "shop-1", 10..20);
    let catalogue = folder.replay(&folder.caught_up(&west)).0;
    assert_eq!(
        catalogue
            .shards()
            .map(|(.., position)| position.seq_no)
            .collect::<Vec<_>>(),
        [SeqNo(19)]
    );
    let key = keys::timeline(&timeline_of(&west));
    let second: Timeline = record::decode(&key, &folder.read(&key)).unwrap();
    assert_eq!(
        second.parent.map(|parent| (parent.timeline, parent.cause)),
        Some((first.clone(), Succession::Failover))
    );
    assert!(key_id == second.key_id && folder.marks(&first) == of_east);

    let events = west.must(
        200,
        "GET",
        &format!("{ARCHIVE}/_repository/r/_events"),
        None,
    )["events"]
        .take();
    assert!(
        events
            .as_array()
            .unwrap()
            .iter()
            .any(|event| event["name"] == "gone"),
        "{events}"
    );
    let undo = json!({"at": "before_deletion", "indices": "gone"});
    let undone = west.must(
        200,
        "POST",
        &format!("{ARCHIVE}/_repository/r/_restore?wait_for_completion=true"),
        Some(&undo),
    );
    assert_eq!(undone["plan"]["timeline"], first);
    west.must(200, "GET", "/gone/_doc/2", None);
}
