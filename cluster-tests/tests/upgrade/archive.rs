//! An archive of the release before restores and continues, and keeps its format while a cluster of that release may have to write it.

use crate::pair::{expect, protect_one_way, upgrade};
use crate::{CURRENT, LIMIT, previous, switch};
use serde_json::{Value, json};
use std::path::Path;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually_seen};
use tandem_common::env::{clock, fs};
use tempfile::TempDir;

const ARCHIVE: &str = "/_plugins/_archive";
const KEY: &str = "dGhlIGtleSBvZiB0aGUgYXJjaGl2ZSdzIGNoZWNrcyE=";

/// A repository, and the times at which its index `orders` has had one more document.
struct Vault {
    folder: TempDir,
    times: Vec<i64>,
}

impl Vault {
    fn new() -> Self {
        Self { folder: tempfile::tempdir().unwrap(), times: Vec::new() }
    }

    fn setting(&self) -> String {
        format!("path.repo={}", self.folder.path().display())
    }

    /// Starts the archive. Its index is a clone, so the first document is in a base.
    fn start(&mut self, node: &TestNode) {
        node.must(200, "PUT", "/source", Some(&json!({"settings": {"number_of_shards": 3, "number_of_replicas": 0}})));
        node.must(201, "PUT", "/source/_doc/0", Some(&json!({"id": 0})));
        node.must(200, "PUT", "/source/_block/write", None);
        node.must(200, "POST", "/source/_clone/orders", Some(&json!({"settings": {"index.blocks.write": false}})));
        register(node);
        node.must(200, "PUT", ARCHIVE, Some(&json!({"repository": "vault", "key": KEY, "interval": "200ms"})));
        self.note_time(node);
    }

    /// Writes a document, and returns the timeline that has archived it.
    fn write(&mut self, node: &TestNode) -> Value {
        let id = self.times.len();
        node.must(201, "PUT", &format!("/orders/_doc/{id}"), Some(&json!({"id": id})));
        self.note_time(node)
    }

    fn note_time(&mut self, node: &TestNode) -> Value {
        let now = clock::wall_millis();
        let has_all = |status: &Value| status["state"] == "running" && status["restorable_to_millis"].as_i64() > Some(now);
        let mut status = eventually_seen(LIMIT, "the archive has caught up", || node.must(200, "GET", ARCHIVE, None), has_all);
        self.times.push(status["restorable_to_millis"].as_i64().unwrap());
        status["timeline"].take()
    }

    /// Restores each time from the one at `first` on, with a new node of `program`.
    fn assert_restores(&self, program: &str, first: usize) {
        let node = TestNode::start_with(program, "restored", &[&self.setting()]);
        register(&node);
        for (last, at) in self.times.iter().enumerate().skip(first) {
            let request = json!({"at": at, "key": KEY, "indices": ["orders"]});
            let restore = node.must(200, "POST", &format!("{ARCHIVE}/_repository/vault/_restore?wait_for_completion=true"), Some(&request));
            assert_eq!(restore["progress"]["state"], "done", "{restore}");
            let ids: Vec<usize> = node.documents("orders").iter().map(|(id, _)| id.parse().unwrap()).collect();
            assert_eq!(ids, (0..=last).collect::<Vec<_>>(), "{restore}");
            node.must(200, "DELETE", "/orders", None);
        }
    }

    fn format(&self) -> Option<u8> {
        highest_format(self.folder.path())
    }
}

/// Returns the highest format of the records and packs at or below a path.
fn highest_format(path: &Path) -> Option<u8> {
    if let Ok(names) = fs::list(path) {
        return names.iter().filter_map(|name| highest_format(&path.join(name))).max();
    }
    let bytes = fs::read_if_exists(path).unwrap()?;
    bytes.strip_prefix(b"TNDMARC").or_else(|| bytes.strip_prefix(b"TNDMPAK"))?.first().copied()
}

fn register(node: &TestNode) {
    node.must(200, "PUT", "/_snapshot/vault", Some(&json!({"type": "fs", "settings": {"location": "vault"}})));
}

fn encrypt(node: &TestNode, status: u16) -> String {
    node.must(status, "PUT", ARCHIVE, Some(&json!({"repository": "vault", "key": KEY, "encrypt": true}))).to_string()
}

#[test]
fn an_archive_continues_through_a_rolling_upgrade_and_is_encrypted_only_after_it() {
    let mut vault = Vault::new();
    let mut cluster = TestCluster::start_with(&previous(), "archived", 3, &[&vault.setting()]);
    vault.start(cluster.any());
    let timeline = vault.write(cluster.any());
    vault.assert_restores(CURRENT, 0);

    for place in 0..2 {
        switch(&mut cluster.nodes[place], CURRENT);
        cluster.wait_for_green();
        assert_eq!(vault.write(&cluster.nodes[place]), timeline);
    }
    let refusal = encrypt(&cluster.nodes[0], 400);
    assert!(refusal.contains("upgrade"), "{refusal}");
    assert_eq!(vault.format(), Some(1));
    vault.assert_restores(&previous(), 0);

    upgrade(&mut cluster.nodes[2]);
    cluster.wait_for_green();
    assert_eq!(vault.write(cluster.any()), timeline);
    let check = cluster.any().must(200, "POST", &format!("{ARCHIVE}/_check"), Some(&json!({})));
    assert_eq!(check["passed"], true, "{check}");
    encrypt(&cluster.nodes[2], 200);
    assert_ne!(vault.write(&cluster.nodes[2]), timeline);
    assert_eq!(vault.format(), Some(2));
    vault.assert_restores(CURRENT, 0);
}

#[test]
fn a_pair_keeps_the_old_format_until_both_clusters_are_upgraded() {
    let mut vault = Vault::new();
    let [mut east, mut west] = ["east", "west"].map(|name| TestNode::start_with(previous(), name, &[&vault.setting()]));
    vault.start(&east);
    let protect = format!("protect {} {} --without-standby continue --timeout 90s", east.url(), west.url());
    expect(&east, &protect, 0, "Protected");
    let switch_to = |standby: &TestNode| {
        let readiness = || standby.must(200, "GET", "/_plugins/_replication/_group/standby/_readiness", None);
        eventually_seen(LIMIT, "the standby is ready", readiness, |readiness| readiness["ready"] == true);
        expect(standby, "replication switchover --all --yes", 0, "");
    };

    upgrade(&mut west);
    switch_to(&west);
    vault.write(&west);
    let refusal = encrypt(&west, 400);
    assert!(refusal.contains("upgrade"), "{refusal}");
    switch_to(&east);
    vault.write(&east);
    assert_eq!(vault.format(), Some(1));
    // The earlier release restores no time at which a cluster of a higher feature level led.
    vault.assert_restores(&previous(), vault.times.len() - 1);

    upgrade(&mut east);
    vault.write(&east);
    switch_to(&west);
    vault.write(&west);
    assert_eq!(vault.format(), Some(2), "the new leader has not continued from the old one's bases");
    encrypt(&west, 200);
    vault.write(&west);
    vault.assert_restores(CURRENT, 0);
}

#[test]
fn a_leader_without_a_connection_to_its_standby_encrypts_only_after_the_standbys_upgrade() {
    let mut vault = Vault::new();
    let east = TestNode::start_with(CURRENT, "east", &[&vault.setting()]);
    let mut west = TestNode::start_with(previous(), "west", &[&vault.setting()]);
    vault.start(&east);
    protect_one_way(&east, &west);
    let refusal = encrypt(&east, 400);
    assert!(refusal.contains("upgrade it first"), "{refusal}");
    upgrade(&mut west);
    let start = || east.client().json("PUT", ARCHIVE, Some(&json!({"encrypt": true}))).unwrap().1;
    eventually_seen(LIMIT, "the standby has stated its new level", start, |answer| answer["error"].is_null());
    vault.write(&east);
    assert_eq!(vault.format(), Some(2));
}
