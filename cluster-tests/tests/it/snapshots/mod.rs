//! Snapshots and restores with real processes. With `S3_TEST_ENDPOINT`, which
//! `scripts/check/snapshots-s3.sh` sets, they go to an S3 server.

mod api;
mod archive_failover;
mod archive_objects;
mod archive_upkeep;
mod bucket;
mod by_query;
mod cloud;
mod deleted_documents;
mod evidence;
mod faults;
mod followers;
mod hung;
mod kept;
mod policies;
mod privacy;
mod restore_order;
mod restore_plans;
mod shared;
mod to_a_time;

use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually};
use tandem_cluster_tests::random::Random;
use tempfile::TempDir;

const LIMIT: Duration = Duration::from_secs(120);

/// Where a test keeps its repository `r`.
struct Store {
    folder: TempDir,
    s3_endpoint: Option<String>,
}

impl Store {
    /// The S3 server if there is one, or else a folder.
    fn new() -> Self {
        Self {
            s3_endpoint: std::env::var("S3_TEST_ENDPOINT").ok(),
            ..Self::folder()
        }
    }

    fn folder() -> Self {
        Self {
            folder: tempfile::tempdir().unwrap(),
            s3_endpoint: None,
        }
    }

    /// The settings that a node needs. The credentials of S3 come from the environment.
    fn node_settings(&self) -> Vec<String> {
        let endpoint = self
            .s3_endpoint
            .iter()
            .map(|endpoint| format!("s3.client.default.endpoint={endpoint}"));
        endpoint
            .chain([format!("path.repo={}", self.folder.path().display())])
            .collect()
    }

    fn node(&self, name: &str) -> TestNode {
        TestNode::start_with(
            crate::NODE,
            name,
            &self
                .node_settings()
                .iter()
                .map(String::as_str)
                .collect::<Vec<_>>(),
        )
    }

    /// Registers the repository, with more settings.
    fn register(&self, node: &TestNode, mut settings: Value) {
        let kind = if self.s3_endpoint.is_some() {
            settings["bucket"] = "tandem".into();
            settings["base_path"] = self.folder.path().file_name().unwrap().to_str().into();
            "s3"
        } else {
            settings["location"] = "r".into();
            "fs"
        };
        node.must(
            200,
            "PUT",
            "/_snapshot/r",
            Some(&json!({"type": kind, "settings": settings})),
        );
    }

    /// The files of shards in a repository that is a folder, largest first.
    fn shard_files(&self) -> Vec<PathBuf> {
        let entries = |folder: &Path| {
            folder
                .read_dir()
                .into_iter()
                .flatten()
                .map(|entry| entry.unwrap().path())
                .collect::<Vec<_>>()
        };
        let mut files: Vec<PathBuf> = entries(&self.folder.path().join("r/tandem/data"))
            .iter()
            .flat_map(|folder| entries(folder))
            .collect();
        files.retain(|path| {
            path.file_name()
                .unwrap()
                .to_string_lossy()
                .starts_with("file-")
        });
        files.sort_by_key(|path| std::cmp::Reverse(path.metadata().unwrap().len()));
        files
    }
}

fn create_index(node: &TestNode, index: &str, shards: u32, replicas: u32) {
    let settings = json!({"number_of_shards": shards, "number_of_replicas": replicas});
    let mappings = json!({"properties": {"id": {"type": "keyword"}, "noise": {"type": "keyword", "index": false, "doc_values": false}}});
    node.must(
        200,
        "PUT",
        &format!("/{index}"),
        Some(&json!({"settings": settings, "mappings": mappings})),
    );
}

/// Returns a document derived from its number, with `bytes` of poorly compressible data.
fn document(number: u64, bytes: usize) -> Value {
    let mut random = Random::new(number);
    let noise: String = (0..bytes / 16)
        .map(|_| format!("{:016x}", random.draw()))
        .collect();
    json!({"id": number.to_string(), "noise": noise})
}

fn write(node: &TestNode, index: &str, numbers: std::ops::Range<u64>, bytes: usize) {
    let lines: String = numbers
        .map(|number| {
            format!(
                "{}\n{}\n",
                json!({"index": {"_id": number.to_string()}}),
                document(number, bytes)
            )
        })
        .collect();
    let items = node.bulk(index, &lines).unwrap();
    assert!(
        items.iter().all(|item| item["index"]["error"].is_null()),
        "{items:?}"
    );
}

/// Takes a snapshot of an index, and asserts that it succeeds.
fn snapshot(node: &TestNode, name: &str, index: &str) {
    let taken = node.must(
        200,
        "PUT",
        &format!("/_snapshot/r/{name}?wait_for_completion=true"),
        Some(&json!({"indices": index})),
    );
    assert_eq!(taken["snapshot"]["state"], "SUCCESS", "{taken}");
}

/// The body of a restore of a snapshot's one index under the name `target`.
fn renamed(target: &str) -> Value {
    json!({"rename_pattern": ".+", "rename_replacement": target})
}

/// Restores the one index of a snapshot as `target`, and returns the number of shards that failed.
fn restore(node: &TestNode, name: &str, target: &str) -> u64 {
    let restored = node.must(
        200,
        "POST",
        &format!("/_snapshot/r/{name}/_restore?wait_for_completion=true"),
        Some(&renamed(target)),
    );
    restored["snapshot"]["shards"]["failed"].as_u64().unwrap()
}

/// Waits until a snapshot has ended, and returns its description.
fn ended(node: &TestNode, name: &str) -> Value {
    let mut found = Value::Null;
    eventually(LIMIT, &format!("the snapshot {name} ends"), || {
        let answer = node
            .client()
            .json("GET", &format!("/_snapshot/r/{name}?timeout=2s"), None);
        found = answer.map_or(Value::Null, |(_, body)| body["snapshots"][0].clone());
        found["state"]
            .as_str()
            .is_some_and(|state| state != "IN_PROGRESS")
    });
    found
}

/// Waits until a snapshot has copied something or has ended, and returns its status.
fn under_way(node: &TestNode, name: &str) -> Value {
    let mut found = Value::Null;
    eventually(LIMIT, &format!("the snapshot {name} copies"), || {
        found = node.must(200, "GET", &format!("/_snapshot/r/{name}/_status"), None)["snapshots"]
            [0]
        .take();
        found["state"] != "STARTED"
            || found["stats"]["processed"]["size_in_bytes"]
                .as_u64()
                .is_some_and(|bytes| bytes > 0)
    });
    found
}
