//! Tests of a whole shard in a temporary folder.

mod bad_sector;
mod ceiling;
mod codecs;
mod copied_log;
mod copies;
mod crash;
mod damage;
mod follower;
mod history;
mod id_filters;
mod idle;
mod incoming;
mod lookups;
mod merges;
mod model;
mod nested;
mod parallel;
mod race;
mod retries;
mod rig;
mod schema_growth;
mod segment_memory;
mod set_aside;
mod streams;
mod truncation;
mod words;
mod write;

use super::*;
use bytes::Bytes;
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;
use tandem_common::env::fs;
use tandem_common::throttle::{Pacing, Throttle};
use tandem_common::{AllocationId, HistoryId, IndexUuid, checked_file};
use tandem_index::stored_document::GetResult;
use tempfile::TempDir;

/// A temporary folder and the settings for a shard in it.
pub(crate) struct TestStore {
    folder: TempDir,
    settings: Settings,
}

impl TestStore {
    pub(crate) fn new() -> TestStore {
        TestStore {
            folder: tempfile::tempdir().unwrap(),
            settings: Settings::new(),
        }
    }

    /// With `async` durability, and no timer that syncs within a test.
    pub(crate) fn seldom_synced() -> TestStore {
        let store = TestStore::new().with("index.translog.durability", "async");
        store
            .with("index.translog.sync_interval", "1h")
            .with("index.refresh_interval", "-1")
    }

    pub(crate) fn with(mut self, key: &str, value: &str) -> TestStore {
        self.settings.set(key, value);
        self
    }

    pub(crate) fn path(&self) -> &Path {
        self.folder.path()
    }

    pub(crate) fn open_shard(&self) -> OpenShard {
        OpenShard {
            shard: ShardId {
                index: "books".into(),
                index_uuid: IndexUuid("uuid".into()),
                shard: 0,
            },
            path: self.path().join("shard"),
            mapping: Arc::new(Mapping::default()),
            analysis: Arc::new(AnalyzerRegistry::default()),
            settings: Arc::new(self.settings.clone()),
            tasks: Tasks::new(),
            buffer: IndexBuffer::default(),
            ceiling: None,
        }
    }

    pub(crate) async fn primary(&self) -> Arc<IndexShard> {
        let shard = IndexShard::create(self.open_shard(), HistoryId("history".into()))
            .await
            .unwrap();
        shard
            .activate_primary(PrimaryTerm(1), &alone())
            .await
            .unwrap();
        shard
    }

    pub(crate) async fn try_reopen(&self) -> Result<Arc<IndexShard>> {
        open_when_free(|| self.open_shard()).await
    }

    pub(crate) async fn reopen(&self, primary_term: u64) -> Arc<IndexShard> {
        let shard = self.try_reopen().await.unwrap();
        shard
            .activate_primary(PrimaryTerm(primary_term), &alone())
            .await
            .unwrap();
        shard
    }

    /// Opens the store, or creates it, as a primary whose field `n` has this type. Nothing compares
    /// that with the stored schema, so another type than before makes tantivy fail on the values of
    /// `n`.
    pub(crate) async fn with_type_of_n(&self, field_type: &str) -> Arc<IndexShard> {
        let open = OpenShard {
            mapping: mapping_with_n(field_type),
            ..self.open_shard()
        };
        let shard = if fs::exists(&open.path) {
            IndexShard::open(open).await
        } else {
            IndexShard::create(open, HistoryId("history".into())).await
        };
        let shard = shard.unwrap();
        shard
            .activate_primary(PrimaryTerm(shard.inner.log.highest_term().0 + 1), &alone())
            .await
            .unwrap();
        shard
    }

    /// Gives a field another type in the schema of the closed store.
    pub(crate) fn retype(&self, field: &str, tantivy_type: &str) {
        let path = self.path().join("shard/index/meta.json");
        let mut meta: serde_json::Value = checked_file::read(&path).unwrap().unwrap();
        meta["schema"]
            .as_array_mut()
            .unwrap()
            .iter_mut()
            .find(|entry| entry["name"] == field)
            .unwrap()["type"] = tantivy_type.into();
        checked_file::write(&path, &meta).unwrap();
    }

    pub(crate) fn log_file(&self, generation: u64) -> PathBuf {
        self.path()
            .join(format!("shard/translog/translog-{generation}.tlog"))
    }
}

/// Opens a store, waiting until the previous shard has released the folder lock.
async fn open_when_free(open: impl Fn() -> OpenShard) -> Result<Arc<IndexShard>> {
    let deadline = soon();
    loop {
        match IndexShard::open(open()).await {
            Err(Error::ShardNotReady { .. }) if clock::now() < deadline => {
                tokio::task::yield_now().await
            }
            other => return other,
        }
    }
}

pub(crate) fn mapping_with_n(field_type: &str) -> Arc<Mapping> {
    let body =
        serde_json::json!({"properties": {"n": {"type": field_type}, "v": {"type": "keyword"}}});
    Arc::new(Mapping::parse(&body, &tandem_mapping::MappingRules::default()).unwrap())
}

/// Returns an empty set of other in-sync copies.
pub(crate) fn alone() -> BTreeSet<AllocationId> {
    BTreeSet::new()
}

pub(crate) fn unthrottled() -> Throttle {
    Throttle::new(Pacing::Deferred, || 0)
}

/// Returns a deadline that only a hanging call misses.
pub(crate) fn soon() -> Instant {
    clock::now() + Duration::from_secs(30)
}

pub(crate) fn operation(id: &str, kind: WriteKind, condition: Condition) -> WriteOperation {
    WriteOperation {
        id: id.into(),
        routing: None,
        kind,
        condition,
        operation_id: 0,
    }
}

pub(crate) fn source(text: &str) -> Bytes {
    Bytes::from(format!("{{\"v\":\"{text}\"}}"))
}

pub(crate) fn index(id: &str, text: &str) -> WriteOperation {
    operation(
        id,
        WriteKind::Index {
            source: source(text),
        },
        Condition::None,
    )
}

pub(crate) fn delete(id: &str) -> WriteOperation {
    operation(id, WriteKind::Delete, Condition::None)
}

impl IndexShard {
    pub(crate) async fn all(&self, operations: Vec<WriteOperation>) -> Vec<Result<WriteResult>> {
        let parsed = operations
            .into_iter()
            .map(|operation| self.parse_any(operation))
            .collect();
        self.write(parsed, soon()).await.unwrap()
    }

    /// Parses an operation and discards its fields, so that the tests work with any mapping.
    pub(crate) fn parse_any(&self, operation: WriteOperation) -> ParsedOperation {
        let mut parsed = self.parse(operation).unwrap();
        if let Some(document) = &mut parsed.document {
            document.dynamic_update = None;
            document.values.clear();
        }
        parsed
    }

    pub(crate) async fn one(&self, operation: WriteOperation) -> Result<WriteResult> {
        self.all(vec![operation]).await.pop().unwrap()
    }

    pub(crate) async fn text(&self, id: &str) -> Option<Bytes> {
        self.get(id, true, soon())
            .await
            .unwrap()
            .map(|found| found.source)
    }

    pub(crate) async fn searchable(&self, id: &str) -> Option<GetResult> {
        self.get(id, false, soon()).await.unwrap()
    }
}
