//! Tests of the catalog and the sweep, on a temporary folder. Each handle stands for a cluster.

use super::layout::{self, Manifest, Marker};
use super::{Repositories, Repository};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::env::clock;
use tandem_common::env::disk::{TestDisk, Variant};
use tandem_common::{Error, Settings, checked_file};
use tandem_state::ClusterState;
use tandem_state::snapshots::{RepositoryMetadata, SnapshotHeader};
use tempfile::TempDir;

async fn unregistered(folder: &TempDir) -> Arc<Repository> {
    with_settings(folder, Settings::new()).await
}

async fn with_settings(folder: &TempDir, mut settings: Settings) -> Arc<Repository> {
    let mut node = Settings::new();
    node.set("path.repo", folder.path().to_str().unwrap());
    node.set("path.data", folder.path().join("node").to_str().unwrap());
    settings.set("location", "r");
    Repositories::new(Arc::new(node))
        .open(
            &ClusterState::default(),
            "r",
            &RepositoryMetadata {
                kind: "fs".into(),
                settings,
            },
        )
        .await
        .unwrap()
}

async fn open(folder: &TempDir) -> Arc<Repository> {
    let repository = unregistered(folder).await;
    repository.create(None).await.unwrap();
    repository
}

#[tokio::test]
async fn a_folder_is_begun_only_by_a_node_that_has_never_seen_it() {
    let folder = tempfile::tempdir().unwrap();
    take(&*unregistered(&folder).await, "a").await;
    tandem_common::env::fs::remove_folder(&folder.path().join("r")).unwrap();
    let refusal = unregistered(&folder)
        .await
        .write_probe()
        .await
        .map(drop)
        .unwrap_err();
    assert!(
        refusal.to_string().contains("mount its file system"),
        "{refusal}"
    );
}

fn file(uuid: &str) -> String {
    layout::data_key(uuid, "file")
}

/// Begins a snapshot and writes its one file. Returns whether its bases may be used.
async fn begin(repository: &Repository, uuid: &str, bases: &[&str], renewed_millis: i64) -> bool {
    let bases = bases.iter().map(|base| (*base).to_owned()).collect();
    let marker = Marker {
        name: uuid.into(),
        cluster_uuid: "c".into(),
        bases,
        renewed_millis,
    };
    let catalog = repository.begin(uuid, &marker).await.unwrap();
    repository
        .put(&file(uuid), Bytes::from_static(b"bytes"))
        .await
        .unwrap();
    marker.bases.is_subset(&catalog.finished)
}

/// Finishes a snapshot that needs its own file and those of `bases`.
async fn finish(repository: &Repository, uuid: &str, bases: &[&str]) {
    let keys: Vec<String> = bases
        .iter()
        .map(|base| file(base))
        .chain([file(uuid), layout::keys_key(uuid)])
        .collect();
    repository
        .put(&layout::keys_key(uuid), layout::encode(&keys).unwrap())
        .await
        .unwrap();
    let header = SnapshotHeader {
        name: uuid.into(),
        uuid: uuid.into(),
        ..SnapshotHeader::default()
    };
    let manifest = Manifest {
        header,
        cluster_uuid: "c".into(),
        feature_level: 4,
        end_millis: 0,
        indices: [].into(),
        failures: Vec::new(),
    };
    repository.commit(&manifest).await.unwrap();
    repository.release(uuid).await.unwrap();
}

async fn take(repository: &Repository, uuid: &str) {
    begin(repository, uuid, &[], clock::wall_millis()).await;
    finish(repository, uuid, &[]).await;
}

/// Sweeps, and returns the snapshots whose file is left.
async fn swept(repository: &Repository) -> String {
    repository.sweep().await.unwrap();
    let left = repository.list(layout::DATA).await.unwrap();
    left.iter()
        .filter(|(key, _)| key.ends_with("/file"))
        .filter_map(|(key, _)| layout::owner_of(key))
        .collect()
}

#[tokio::test]
async fn a_tombstone_stays_for_the_retention_of_its_repository() {
    let folder = tempfile::tempdir().unwrap();
    let repository = open(&folder).await;
    repository
        .put(
            &layout::tombstone_key("a", clock::wall_millis() - 2 * 3_600_000),
            Bytes::new(),
        )
        .await
        .unwrap();
    for (retention, tombstones) in [(None, 1), (Some("-1"), 1), (Some("3h"), 1), (Some("1h"), 0)] {
        let mut settings = Settings::new();
        if let Some(retention) = retention {
            settings.set("tombstone_retention", retention);
        }
        with_settings(&folder, settings)
            .await
            .sweep()
            .await
            .unwrap();
        assert_eq!(
            repository.catalog().await.unwrap().deleted.len(),
            tombstones,
            "{retention:?}"
        );
    }
}

#[tokio::test]
async fn a_file_stays_while_another_cluster_builds_on_its_deleted_snapshot() {
    let folder = tempfile::tempdir().unwrap();
    let east = open(&folder).await;
    let west = open(&folder).await;
    take(&east, "a").await;
    assert!(begin(&east, "b", &["a"], clock::wall_millis()).await);
    west.write_tombstone("a").await.unwrap();
    assert_eq!(
        swept(&west).await,
        "ab",
        "the marker protects its base and its own folder"
    );
    finish(&east, "b", &["a"]).await;
    assert_eq!(swept(&west).await, "ab", "now the list of keys does");
    assert!(
        !begin(&east, "c", &["a"], clock::wall_millis()).await,
        "a deleted snapshot is no base"
    );
    west.write_tombstone("b").await.unwrap();
    assert_eq!(swept(&west).await, "c");
}

#[tokio::test]
async fn a_manifest_that_comes_after_its_tombstone_does_not_count() {
    let folder = tempfile::tempdir().unwrap();
    let repository = open(&folder).await;
    begin(&repository, "a", &[], clock::wall_millis()).await;
    repository.write_tombstone("a").await.unwrap();
    finish(&repository, "a", &[]).await;
    assert!(repository.snapshots().await.unwrap().is_empty());
    assert_eq!(swept(&repository).await, "");
    assert_eq!(
        repository.catalog().await.unwrap().keys.len(),
        1,
        "only the tombstone is left"
    );
}

#[tokio::test]
async fn a_writer_aborts_before_a_sweep_treats_its_snapshot_as_abandoned() {
    let folder = tempfile::tempdir().unwrap();
    let repository = open(&folder).await;
    for (uuid, hours) in [("a", 2), ("b", 4), ("c", 7)] {
        begin(
            &repository,
            uuid,
            &[],
            clock::wall_millis() - hours * 3_600_000,
        )
        .await;
        assert_eq!(repository.renew(uuid).await.is_ok(), uuid == "a");
    }
    assert_eq!(swept(&repository).await, "ab");
}

#[tokio::test]
async fn a_sweep_removes_nothing_while_it_cannot_read_what_a_snapshot_needs() {
    let folder = tempfile::tempdir().unwrap();
    let repository = open(&folder).await;
    take(&repository, "a").await;
    repository.put(&file("stray"), Bytes::new()).await.unwrap();
    for unreadable in [
        b"damaged".to_vec(),
        checked_file::seal(br#"{"format":2,"record":[]}"#),
    ] {
        repository
            .put(&layout::keys_key("a"), unreadable.into())
            .await
            .unwrap();
        assert!(matches!(
            repository.sweep().await,
            Err(Error::Corrupt { .. })
        ));
        assert_eq!(repository.list(layout::DATA).await.unwrap().len(), 3);
    }
}

#[tokio::test]
async fn a_snapshot_that_only_vanished_from_the_catalog_keeps_its_files() {
    let folder = tempfile::tempdir().unwrap();
    let repository = open(&folder).await;
    take(&repository, "a").await;
    begin(&repository, "b", &["a"], clock::wall_millis()).await;
    finish(&repository, "b", &["a"]).await;
    repository.write_tombstone("a").await.unwrap();
    repository.remove(&layout::manifest_key("b")).await.unwrap();
    assert_eq!(swept(&repository).await, "ab");
    repository.write_tombstone("b").await.unwrap();
    assert_eq!(swept(&repository).await, "");
}

#[tokio::test]
async fn no_file_is_removed_while_the_catalog_is_empty() {
    let folder = tempfile::tempdir().unwrap();
    let repository = open(&folder).await;
    repository.put(&file("x"), Bytes::new()).await.unwrap();
    assert_eq!(swept(&repository).await, "x");
    take(&repository, "a").await;
    assert_eq!(swept(&repository).await, "a");
}

#[tokio::test]
async fn a_crash_at_any_file_operation_leaves_each_listed_snapshot_whole() {
    let folder = tempfile::tempdir().unwrap();
    let disk = TestDisk::install(folder.path()).unwrap();
    let repository = open(&folder).await;
    take(&repository, "a").await;
    repository.publish().await.unwrap();
    begin(&repository, "b", &["a"], clock::wall_millis()).await;
    finish(&repository, "b", &["a"]).await;
    let has_b = disk.position();
    repository.write_tombstone("a").await.unwrap();
    let lacks_a = disk.position();
    repository.publish().await.unwrap();
    repository.sweep().await.unwrap();
    let mut replay = disk.replay();
    let mut states = BTreeMap::new();
    for position in 0..=replay.len() {
        replay.advance(position);
        states.extend(
            Variant::all(position as u64)
                .map(|variant| replay.state(variant))
                .map(|state| (state.digest(), (state, position))),
        );
    }
    for (state, position) in states.into_values() {
        let folder = tempfile::tempdir().unwrap();
        let what = replay.describe(position);
        state.write_to(folder.path()).unwrap();
        let _unsynced = TestDisk::install(folder.path()).unwrap();
        let repository = open(&folder).await;
        repository
            .sweep()
            .await
            .unwrap_or_else(|error| panic!("{what}: {error}"));
        let listed: String = repository
            .snapshots()
            .await
            .unwrap()
            .iter()
            .map(|manifest| manifest.header.uuid.as_str())
            .collect();
        assert!(
            (position < has_b || listed.contains('b'))
                && (position < lacks_a || !listed.contains('a')),
            "{what}: {listed}"
        );
        for uuid in listed.matches(char::is_alphabetic) {
            let keys: BTreeSet<String> = repository.require(&layout::keys_key(uuid)).await.unwrap();
            for owner in ["a", "b"] {
                repository
                    .confirm_written(owner, &keys)
                    .await
                    .unwrap_or_else(|error| panic!("{what}: {error}"));
            }
        }
    }
}

#[test]
fn a_key_from_a_record_cannot_leave_the_repository() {
    assert!(layout::check_key("tandem/data/a-_0/file-1").is_ok());
    for key in [
        "",
        "/etc/passwd",
        "tandem/../x",
        "tandem//x",
        "tandem/a?b",
        "tandem/%2e%2e/x",
        "other/x",
    ] {
        assert!(layout::check_key(key).is_err(), "{key}");
    }
}
