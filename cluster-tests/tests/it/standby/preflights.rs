//! Readiness notices each thing that is taken from a standby, and an application works on one that
//! it has called ready.

use super::*;
use crate::ingest::geoip::database;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;
use tandem_cluster_tests::process::{follow, level};
use tandem_cluster_tests::random::Random;

const GEOIP: &str = "ingest-geoip/GeoLite2-City.mmdb";
const WATERMARK: &str = "cluster.routing.allocation.disk.watermark";
/// A node goes on using a geoip database for a second after its file is gone.
const FILE_CACHE: Duration = Duration::from_millis(1_500);

/// Something that can be taken from the standby.
#[derive(Clone, Copy, Debug)]
enum Loss {
    /// A file of its first node.
    File(&'static str),
    /// A setting of its first node gets this value.
    NodeSetting(&'static str, &'static str),
    /// A transient setting gets this value.
    Setting(&'static str, &'static str),
    SecondNode,
    Disk,
    Connection,
}

/// Each loss, with the preflight check that notices it. Another folder is an empty one, or a
/// missing one once the standby has seen the first.
const LOSSES: [(Loss, &str); 14] = [
    (Loss::File(GEOIP), "geoip_database"),
    (Loss::File("words.txt"), "index_template"),
    (Loss::NodeSetting("path.repo", ""), "repository"),
    (
        Loss::NodeSetting("path.repo", "{folder}/other"),
        "snapshots|repository",
    ),
    (
        Loss::NodeSetting("notifications.webhook.allowlist", "127.0.0.1:1"),
        "channel",
    ),
    (
        Loss::NodeSetting("http.max_content_length", "2kb"),
        "setting",
    ),
    (
        Loss::Setting("indices.breaker.request.limit", "1b"),
        "setting",
    ),
    (
        Loss::Setting("action.auto_create_index", "false"),
        "setting",
    ),
    (
        Loss::Setting("cluster.max_shards_per_node", "1"),
        "data_stream",
    ),
    (
        Loss::Setting("cluster.routing.allocation.enable", "none"),
        "new_index",
    ),
    (Loss::SecondNode, "copies"),
    (Loss::SecondNode, "legacy_template"),
    (Loss::Disk, "disk"),
    (Loss::Connection, "connection"),
];
/// Losses that the application does not feel.
const HARMLESS: [Loss; 3] = [
    Loss::File("unused.txt"),
    Loss::NodeSetting("http.max_content_length", "200mb"),
    Loss::Setting("search.max_buckets", "100000"),
];

/// A leader and its standby of two nodes each, and a third cluster that the application searches
/// and sends notifications to.
struct World {
    east: [TestNode; 2],
    west: [TestNode; 2],
    archive: TestNode,
    /// The node setting that was taken.
    taken: Vec<String>,
    folder: tempfile::TempDir,
}

/// Starts two nodes with the same files. Only the first can be the cluster manager, so the cluster
/// outlives the second.
fn two_nodes(cluster: &str, folder: &Path, archive: &TestNode) -> [TestNode; 2] {
    let mut nodes = ["a", "b"]
        .map(|letter| TestNode::new(NODE, cluster, &format!("{cluster}-{letter}"), Vec::new()));
    let seeds = format!(
        "discovery.seed_hosts={},{}",
        nodes[0].seed(),
        nodes[1].seed()
    );
    nodes[1].configure(["node.roles=data,ingest,remote_cluster_client".to_owned()]);
    for node in &mut nodes {
        let home = folder.join(node.name());
        fs::create_dir_all(home.join("ingest-geoip")).unwrap();
        fs::write(
            home.join(GEOIP),
            database("GeoLite2-City", &json!({"country": {"iso_code": "NO"}})),
        )
        .unwrap();
        for (file, text) in [
            ("tandem.yml", ""),
            ("words.txt", "boat"),
            ("unused.txt", ""),
        ] {
            fs::write(home.join(file), text).unwrap();
        }
        node.set_variable("TANDEM_CONFIG", home.join("tandem.yml").to_str().unwrap());
        node.configure([
            seeds.clone(),
            format!("cluster.initial_cluster_manager_nodes={cluster}-a"),
            format!("path.repo={}", folder.join("shared").display()),
            format!(
                "notifications.webhook.allowlist={}",
                archive.url().trim_start_matches("http://")
            ),
        ]);
        node.restart();
    }
    nodes[0].must(
        200,
        "GET",
        "/_cluster/health?wait_for_nodes=2&timeout=60s",
        None,
    );
    set(
        &nodes[0],
        &json!({"cluster.remote.archive.seeds": [archive.seed()], "cluster.info.update.interval": "10s"}),
    );
    nodes
}

/// Stores what the application uses. Its pipeline fails for a document without an address, on both
/// clusters.
fn install(leader: &TestNode, archive: &TestNode) {
    put(archive, "/old/_doc/1", &json!({}));
    put(
        leader,
        "/_ingest/pipeline/place",
        &json!({"processors": [{"geoip": {"field": "ip"}}]}),
    );
    put(
        leader,
        "/orders",
        &json!({"settings": {"default_pipeline": "place", "write.wait_for_active_shards": "2"}}),
    );
    let filter =
        json!({"parts": {"type": "dictionary_decompounder", "word_list_path": "words.txt"}});
    let template = json!({"index_patterns": ["day-*"], "template": {"settings": {"analysis": {"filter": filter}}}});
    put(leader, "/_index_template/days", &template);
    put(
        leader,
        "/_template/safe",
        &json!({"index_patterns": ["safe-*"], "settings": {"write.wait_for_active_shards": "all"}}),
    );
    put(
        leader,
        "/_index_template/events",
        &json!({"index_patterns": ["events"], "data_stream": {}}),
    );
    leader.must(200, "PUT", "/_data_stream/events", None);
    leader.must(
        200,
        "GET",
        "/_cluster/health?wait_for_status=green&timeout=60s",
        None,
    );
    put(
        leader,
        "/_snapshot/backups",
        &json!({"type": "fs", "settings": {"location": "backups"}}),
    );
    put(
        leader,
        "/_snapshot/backups/first?wait_for_completion=true",
        &json!({"indices": "orders"}),
    );
    let config = json!({"name": "hook", "config_type": "webhook", "webhook": {"url": format!("{}/hooks/_doc", archive.url())}});
    leader.must(
        200,
        "POST",
        "/_plugins/_notifications/configs",
        Some(&json!({"config_id": "hook", "config": config})),
    );
}

/// Sends the requests of the application, and returns the first that fails.
fn failed_request(node: &TestNode) -> Option<String> {
    let order = json!({"ip": "192.0.2.1", "note": "long ".repeat(1_000)});
    let requests = [
        ("PUT", "/orders/_doc/1?timeout=10s", Some(&order)),
        ("PUT", "/day-1/_doc/1?timeout=10s", Some(&order)),
        ("PUT", "/safe-1/_doc/1?timeout=10s", Some(&order)),
        ("POST", "/events/_rollover", None),
        ("GET", "/_snapshot/backups/first", None),
        ("GET", "/archive:old/_search", None),
    ];
    for (method, target, body) in requests {
        let (status, answer) = node.client().json(method, target, body).unwrap();
        if !matches!(status, 200 | 201) {
            return Some(format!("{method} {target}: {status} {answer}"));
        }
    }
    // The receiver refuses the text of a test message, which shows that it was called.
    let answer = get(node, "/_plugins/_notifications/feature/test/hook")
        .1
        .to_string();
    answer.contains("not allowlisted").then_some(answer)
}

impl World {
    fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let archive = TestNode::start(NODE, "archive");
        for name in ["shared", "other"] {
            fs::create_dir(folder.path().join(name)).unwrap();
        }
        let [east, west] =
            ["east", "west"].map(|cluster| two_nodes(cluster, folder.path(), &archive));
        connect(&east[0], &west[0]);
        allow(&east[0], &west[0]);
        install(&east[0], &archive);
        put(
            &west[0],
            GROUP,
            &json!({"leader_alias": "east", "pattern": "*", "standby": true}),
        );
        let world = Self {
            east,
            west,
            archive,
            taken: Vec::new(),
            folder,
        };
        world.becomes_ready();
        world.west[0].must(
            200,
            "GET",
            "/_cluster/health?wait_for_status=green&timeout=60s",
            None,
        );
        world
    }

    #[track_caller]
    fn readiness_when(&self, what: &str, holds: impl Fn(&Value) -> bool) -> Value {
        let began = Instant::now();
        let mut answer = Value::Null;
        eventually(LIMIT * 2, what, || {
            answer = get(&self.west[0], &format!("{GROUP}/_readiness")).1;
            assert!(
                began.elapsed() < LIMIT,
                "waited in vain for {what}: {answer}"
            );
            holds(&answer)
        });
        answer
    }

    #[track_caller]
    fn becomes_ready(&self) -> Value {
        self.readiness_when("ready", |answer| answer["ready"] == true)
    }

    /// Returns the paths of a file of the standby's first node, and of the place that it is moved
    /// to.
    fn places(&self, file: &str) -> (PathBuf, PathBuf) {
        (
            self.folder.path().join("west-a").join(file),
            self.folder.path().join("taken"),
        )
    }

    /// Restarts the standby's first node with `settings` in place of `key`, and returns what it
    /// had.
    fn reconfigure(&mut self, key: &str, settings: Vec<String>) -> Vec<String> {
        let node = &mut self.west[0];
        node.kill();
        let before = node.take_settings(key);
        node.configure(settings);
        node.restart();
        before
    }

    fn set_transient(&self, transient: &Value) {
        put(
            &self.west[0],
            "/_cluster/settings",
            &json!({"transient": transient}),
        );
    }

    fn set_watermarks(&self, mark: Option<&str>) {
        let marks =
            ["low", "high", "flood_stage"].map(|name| (format!("{WATERMARK}.{name}"), json!(mark)));
        self.set_transient(&Value::Object(marks.into_iter().collect()));
    }

    fn take(&mut self, loss: Loss) {
        match loss {
            Loss::File(file) => {
                let (home, away) = self.places(file);
                fs::rename(home, away).unwrap();
            }
            Loss::NodeSetting(key, value) => {
                let setting = format!(
                    "{key}={}",
                    value.replace("{folder}", self.folder.path().to_str().unwrap())
                );
                self.taken = self.reconfigure(
                    key,
                    if value.is_empty() {
                        Vec::new()
                    } else {
                        vec![setting]
                    },
                );
            }
            Loss::Setting(key, value) => self.set_transient(&json!({key: value})),
            Loss::SecondNode => self.west[1].kill(),
            Loss::Disk => self.set_watermarks(Some("0.0001%")),
            Loss::Connection => set(
                &self.west[0],
                &json!({"cluster.remote.archive.seeds": null}),
            ),
        }
    }

    fn put_back(&mut self, loss: Loss) {
        match loss {
            Loss::File(file) => {
                let (home, away) = self.places(file);
                fs::rename(away, home).unwrap();
            }
            Loss::NodeSetting(key, _) => {
                let before = std::mem::take(&mut self.taken);
                self.reconfigure(key, before);
            }
            Loss::Setting(key, _) => self.set_transient(&json!({key: null})),
            Loss::SecondNode => self.west[1].restart(),
            Loss::Disk => self.set_watermarks(None),
            Loss::Connection => set(
                &self.west[0],
                &json!({"cluster.remote.archive.seeds": [self.archive.seed()]}),
            ),
        }
    }

    fn fail_over(&mut self) {
        self.east.iter_mut().for_each(TestNode::kill);
        promote(&self.west[0]);
    }
}

#[test]
fn nightly_a_preflight_names_each_thing_that_a_standby_lacks_and_leaves_no_trace() {
    let mut world = World::start();
    for (loss, preflight) in LOSSES {
        world.take(loss);
        let names_it = |answer: &Value| {
            answer["trials"]["failed"].as_array().is_some_and(|all| {
                all.iter()
                    .any(|one| preflight.split('|').any(|name| one["trial"] == name))
            })
        };
        let answer = world.readiness_when(preflight, names_it);
        assert_eq!(answer["ready"], false, "{loss:?}: {answer}");
        assert!(
            answer["problems"]
                .as_array()
                .unwrap()
                .iter()
                .any(|problem| problem["kind"] == "trial"),
            "{loss:?}: {answer}"
        );
        world.put_back(loss);
        assert_eq!(world.becomes_ready()["trials"]["compared"], true);
    }
    for node in [&world.east[0], &world.west[0]] {
        let stats = get(node, "/_nodes/stats/ingest").1;
        assert!(
            stats["nodes"]
                .as_object()
                .unwrap()
                .values()
                .all(|one| one["ingest"]["total"]["count"] == 0),
            "{stats}"
        );
        assert_eq!(
            get(node, "/_cat/indices?format=json&expand_wildcards=all")
                .1
                .as_array()
                .unwrap()
                .len(),
            2
        );
    }
    assert_eq!(get(&world.archive, "/hooks").0, 404);

    // A copy of the repository will do until the leader takes another snapshot.
    let [shared, other] = ["shared/.", "other"].map(|name| world.folder.path().join(name));
    assert!(
        std::process::Command::new("cp")
            .arg("-R")
            .args([shared, other])
            .status()
            .unwrap()
            .success()
    );
    world.take(Loss::NodeSetting("path.repo", "{folder}/other"));
    world.becomes_ready();
    put(
        &world.east[0],
        "/_snapshot/backups/second?wait_for_completion=true",
        &json!({"indices": "orders"}),
    );
    world.readiness_when("a stale repository", |answer| {
        answer["trials"]["failed"][0]["trial"] == "snapshots"
    });

    put(&world.east[0], "/.jobs", &json!({}));
    let answer = get(&world.west[0], &format!("{GROUP}/_readiness")).1;
    assert!(
        answer["ready"] == false && answer["problems"].to_string().contains("[.jobs]"),
        "{answer}"
    );
}

#[test]
fn a_document_of_an_index_reaches_a_processor_that_an_empty_one_does_not() {
    let [east, west] = start(|_| ());
    let route =
        json!({"processors": [{"pipeline": {"name": "{{kind}}", "if": "ctx.kind != null"}}]});
    let once = json!({"processors": [{"rename": {"field": "kind", "target_field": "sort"}}]});
    let boats = json!({"processors": [{"set": {"field": "floats", "value": true}}]});
    put(&east, "/_ingest/pipeline/boats", &boats);
    // The stored document of `once` fails in both clusters, which does not count.
    for (name, pipeline) in [("route", &route), ("once", &once)] {
        for node in [&east, &west] {
            put(node, &format!("/_ingest/pipeline/{name}"), pipeline);
        }
        put(
            &east,
            &format!("/{name}"),
            &json!({"settings": {"default_pipeline": name}}),
        );
        put(
            &east,
            &format!("/{name}/_doc/1?refresh=true"),
            &json!({"kind": "boats"}),
        );
        let copy = format!("{name}-copy");
        follow(&east, &west, name, &copy);
        level(&west, &copy, 0);
        assert_eq!(hits(&west, &copy, "*"), ["1"]);
    }
    let failures_become = |expected: Value| {
        eventually(LIMIT, &format!("the failed trials are {expected}"), || {
            let preflights =
                get(&west, "/_plugins/_replication/_readiness").1["leaders"][0]["trials"].clone();
            let failed: Value = preflights["failed"]
                .as_array()
                .into_iter()
                .flatten()
                .map(|one| json!([one["trial"], one["subject"]]))
                .collect();
            preflights["compared"] == true && failed == expected
        });
    };
    failures_become(json!([["write", "route-copy"]]));
    put(&west, "/_ingest/pipeline/boats", &boats);
    failures_become(json!([]));
}

/// `TRIALS_SEED` chooses the losses, and `TRIALS_LOSSES` says how many harmful ones there are. A
/// harmless one comes last.
#[test]
fn the_application_works_after_a_takeover_whenever_readiness_said_ready() {
    let number = |name: &str, default: u64| {
        std::env::var(name).map_or(default, |text| text.parse().unwrap())
    };
    let round = std::env::var("TANDEM_ROUNDS").unwrap_or_default();
    let seed = number("TRIALS_SEED", round.parse().unwrap_or(1));
    let mut random = Random::scrambled(seed);
    let mut losses = LOSSES.map(|(loss, _)| loss).to_vec();
    random.shuffle(&mut losses);
    losses.truncate(number("TRIALS_LOSSES", if round == "full" { u64::MAX } else { 2 }) as usize);
    losses.push(*random.pick(&HARMLESS));
    for (position, loss) in losses.iter().copied().enumerate() {
        let mut world = World::start();
        world.take(loss);
        let taken = Instant::now();
        let is_harmless = position + 1 == losses.len();
        let answer = world.readiness_when("a result from after the loss", |answer| {
            let age = answer["trials"]["age_seconds"]
                .as_f64()
                .map(Duration::from_secs_f64);
            age.is_some_and(|age| age + FILE_CACHE < taken.elapsed())
                && (!is_harmless || answer["ready"] == true)
        });
        world.fail_over();
        if answer["ready"] == true {
            assert_eq!(
                failed_request(&world.west[0]),
                None,
                "seed {seed}: ready without {loss:?}"
            );
        } else {
            world.put_back(loss);
            eventually(
                LIMIT,
                &format!("seed {seed}: the application works once {loss:?} is back"),
                || failed_request(&world.west[0]).is_none(),
            );
        }
    }
}
