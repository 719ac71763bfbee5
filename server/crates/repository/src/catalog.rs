//! The catalog of a repository's snapshots, and the steps that add and remove a snapshot.

use super::Repository;
use super::layout::{self, CATALOG, CATALOG_LIST, Manifest, Marker, PROBES};
use bytes::Bytes;
use futures::stream::{self, StreamExt};
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::env::{clock, simulation};
use tandem_common::ids::random_text_id;
use tandem_common::{Error, Result, log};

/// How many small objects are read or removed at once.
pub(crate) const REQUESTS_MAX: usize = 8;
/// About how much memory the header of a manifest takes, and each of its indices and failures.
const MANIFEST_PART_BYTES: usize = 512;
/// A writer aborts if its marker is older than this many milliseconds.
const WRITER_SILENCE_MAX: i64 = 3 * 3_600_000;
/// A sweep removes a snapshot whose marker is older than this. The margin over
/// [`WRITER_SILENCE_MAX`] allows for clock skew.
pub(crate) const ABANDONED_AFTER: i64 = 2 * WRITER_SILENCE_MAX;
/// Another cluster's marker reserves its snapshot name for this many milliseconds after each
/// renewal.
const NAME_RESERVED: i64 = 5 * 60_000;
/// The maximum number of attempts to write the list for `url` repositories while the catalog keeps
/// changing.
const PUBLISH_ATTEMPTS: usize = 5;

/// The snapshots of a repository, by UUID. A tombstone overrides a manifest, and a manifest
/// overrides a marker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Catalog {
    pub finished: BTreeSet<String>,
    pub running: BTreeSet<String>,
    /// The deleted snapshots, each with the time of its latest deletion.
    pub(crate) deleted: BTreeMap<String, i64>,
    /// All keys, including overridden ones.
    pub(crate) keys: Vec<String>,
}

impl Catalog {
    fn of(keys: Vec<String>) -> Self {
        let mut catalog = Catalog::default();
        for (uuid, kind) in keys
            .iter()
            .filter_map(|key| key.strip_prefix(CATALOG)?.split_once('.'))
        {
            if kind == "manifest" {
                catalog.finished.insert(uuid.to_owned());
            } else if kind == "running" {
                catalog.running.insert(uuid.to_owned());
            } else if let Some(millis) = kind
                .strip_prefix("deleted-")
                .and_then(|millis| millis.parse::<i64>().ok())
            {
                let latest = catalog.deleted.entry(uuid.to_owned()).or_insert(millis);
                *latest = millis.max(*latest);
            }
        }
        catalog
            .running
            .retain(|uuid| !catalog.finished.contains(uuid) && !catalog.deleted.contains_key(uuid));
        catalog
            .finished
            .retain(|uuid| !catalog.deleted.contains_key(uuid));
        Catalog { keys, ..catalog }
    }

    /// Whether a snapshot has a manifest or a tombstone.
    pub(crate) fn has_ended(&self, uuid: &str) -> bool {
        self.finished.contains(uuid) || self.deleted.contains_key(uuid)
    }
}

impl Repository {
    /// Lists the catalog. Fails if the listing hides a snapshot that was published before it began.
    pub async fn catalog(&self) -> Result<Catalog> {
        let published = self.published().await?;
        let catalog = Catalog::of(
            self.list(CATALOG)
                .await?
                .into_iter()
                .map(|(key, _)| key)
                .collect(),
        );
        for uuid in published
            .finished
            .iter()
            .filter(|uuid| !catalog.has_ended(uuid))
        {
            self.confirm_absent(&layout::manifest_key(uuid)).await?;
        }
        Ok(catalog)
    }

    /// Reads what [`Self::publish`] wrote last. A `url` repository has nothing to compare it with,
    /// and a damaged one is written anew.
    async fn published(&self) -> Result<Catalog> {
        let keys = if self.metadata.kind == "url" {
            Ok(None)
        } else {
            self.read(CATALOG_LIST).await
        };
        match keys {
            Err(Error::Corrupt { .. }) => Ok(Catalog::default()),
            keys => Ok(Catalog::of(keys?.unwrap_or_default())),
        }
    }

    /// Asks the store for an object that a listing lacks, and fails unless there is none.
    pub(crate) async fn confirm_absent(&self, key: &str) -> Result<()> {
        match self.get(key).await? {
            Some(_) => Err(self.failure(format!(
                "the listing of the store is incomplete: it lacks [{key}], which exists"
            ))),
            None => Ok(()),
        }
    }

    /// Returns the finished snapshots, oldest first. One whose manifest is damaged is left out, so
    /// that the others stay usable.
    pub(crate) async fn manifests(&self, catalog: &Catalog) -> Result<Vec<Arc<Manifest>>> {
        let reads: Vec<_> = catalog
            .finished
            .iter()
            .map(|uuid| self.manifest(uuid))
            .collect();
        let read: Vec<Result<Option<Arc<Manifest>>>> = stream::iter(reads)
            .buffer_unordered(REQUESTS_MAX)
            .collect()
            .await;
        let mut manifests = Vec::new();
        for manifest in read {
            match manifest {
                Ok(manifest) => manifests.extend(manifest),
                Err(error @ Error::Corrupt { .. }) => {
                    log::warn!(repository = self.name, %error, "a snapshot cannot be read")
                }
                Err(error) => return Err(error),
            }
        }
        manifests.sort_by_cached_key(|manifest| {
            (manifest.header.start_millis, manifest.header.name.clone())
        });
        Ok(manifests)
    }

    /// Lists the catalog and returns its finished snapshots, oldest first.
    pub async fn snapshots(&self) -> Result<Vec<Arc<Manifest>>> {
        self.manifests(&self.catalog().await?).await
    }

    /// Reads a manifest, whether or not it has a tombstone.
    pub async fn manifest(&self, uuid: &str) -> Result<Option<Arc<Manifest>>> {
        let cached = self.manifests.find(&uuid.to_owned());
        if cached.is_some() {
            return Ok(cached);
        }
        let Some(manifest) = self
            .read::<Manifest>(&layout::manifest_key(uuid))
            .await?
            .map(Arc::new)
        else {
            return Ok(None);
        };
        if manifest.header.uuid != uuid {
            return Err(Error::Corrupt {
                reason: format!(
                    "the manifest of [{uuid}] describes [{}]",
                    manifest.header.uuid
                ),
            });
        }
        // A hit skips I/O. A seeded run must not depend on what else is in the cache of the
        // process, or on its size.
        if !simulation::is_active() {
            let parts = 1 + manifest.indices.len() + manifest.failures.len();
            self.manifests
                .keep(uuid.to_owned(), &manifest, parts * MANIFEST_PART_BYTES);
        }
        Ok(Some(manifest))
    }

    /// Writes the marker of a new snapshot, then lists the catalog. Base snapshots that this
    /// listing shows as finished are safe to reuse.
    pub async fn begin(&self, uuid: &str, marker: &Marker) -> Result<Catalog> {
        self.put(&layout::marker_key(uuid), layout::encode(marker)?)
            .await?;
        self.catalog().await
    }

    /// Removes the marker of a snapshot that has a manifest or was never started.
    pub async fn release(&self, uuid: &str) -> Result<()> {
        self.remove(&layout::marker_key(uuid)).await
    }

    /// Renews a marker. Fails if a sweep may already have treated the snapshot as abandoned.
    pub async fn renew(&self, uuid: &str) -> Result<()> {
        let key = layout::marker_key(uuid);
        let now = clock::wall_millis();
        let marker = self
            .read::<Marker>(&key)
            .await?
            .filter(|marker| now.saturating_sub(marker.renewed_millis) < WRITER_SILENCE_MAX);
        let marker = marker.ok_or_else(|| {
            self.failure("the snapshot was interrupted for too long, or its marker was removed")
        })?;
        self.put(
            &key,
            layout::encode(&Marker {
                renewed_millis: now,
                ..marker
            })?,
        )
        .await
    }

    /// Returns whether another cluster is writing a snapshot with this name. Conflicts within
    /// `cluster_uuid` are left to the cluster state.
    pub async fn is_reserved(
        &self,
        catalog: &Catalog,
        name: &str,
        cluster_uuid: &str,
    ) -> Result<bool> {
        for uuid in &catalog.running {
            let marker = match self.read::<Marker>(&layout::marker_key(uuid)).await {
                Err(Error::Corrupt { .. }) => None,
                read => read?,
            };
            let is_fresh = |marker: &Marker| {
                clock::wall_millis().saturating_sub(marker.renewed_millis) < NAME_RESERVED
            };
            if marker.is_some_and(|marker| {
                marker.name == name && marker.cluster_uuid != cluster_uuid && is_fresh(&marker)
            }) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Checks that the store lists those of `keys` that the snapshot `uuid` has written. An
    /// acknowledgement may have come from a proxy.
    pub async fn confirm_written(&self, uuid: &str, keys: &BTreeSet<String>) -> Result<()> {
        let folder = layout::data_key(uuid, "");
        let listed: BTreeSet<String> = self
            .list(&folder)
            .await?
            .into_iter()
            .map(|(key, _)| key)
            .collect();
        match keys
            .difference(&listed)
            .find(|key| key.starts_with(&folder))
        {
            Some(key) => Err(self.failure(format!(
                "[{key}] was written, but the store does not have it"
            ))),
            None => Ok(()),
        }
    }

    /// Commits a snapshot by writing its manifest. Everything that the snapshot needs must already
    /// be durable.
    pub async fn commit(&self, manifest: &Manifest) -> Result<()> {
        self.put(
            &layout::manifest_key(&manifest.header.uuid),
            layout::encode(manifest)?,
        )
        .await
    }

    /// Deletes a finished or unfinished snapshot by writing a tombstone, and leaves its data. The
    /// tombstone also overrides a manifest that a paused process writes later.
    pub async fn write_tombstone(&self, uuid: &str) -> Result<()> {
        self.put(
            &layout::tombstone_key(uuid, clock::wall_millis()),
            Bytes::new(),
        )
        .await?;
        self.remove(&layout::manifest_key(uuid)).await?;
        self.remove(&layout::marker_key(uuid)).await
    }

    /// Rewrites the list of manifests that `url` repositories read. Lists the catalog again
    /// afterwards, to detect a concurrent writer.
    pub async fn publish(&self) -> Result<()> {
        let mut finished = self.catalog().await?.finished;
        for _ in 0..PUBLISH_ATTEMPTS {
            let keys: Vec<String> = finished
                .iter()
                .map(|uuid| layout::manifest_key(uuid))
                .collect();
            self.put(CATALOG_LIST, layout::encode(&keys)?).await?;
            let after = self.catalog().await?.finished;
            if after == finished {
                break;
            }
            finished = after;
        }
        Ok(())
    }

    /// Writes an object for other nodes to find, and returns its key.
    pub async fn write_probe(&self) -> Result<String> {
        let key = format!("{PROBES}{}-{}", clock::wall_millis(), random_text_id());
        self.put(&key, Bytes::from(key.clone())).await?;
        Ok(key)
    }

    /// Removes a probe, unless the repository is append-only.
    pub async fn remove_probe(&self, key: &str) -> Result<()> {
        if self.append_only {
            return Ok(());
        }
        let hint = "if the credentials are not meant to delete, register the repository with [append_only: true]";
        self.remove(key).await.map_err(|error| {
            Error::named(
                error.type_name(),
                error.status(),
                format!("{error}; {hint}"),
            )
        })
    }

    /// Checks that this node sees the probe, and can write, list and remove next to it.
    pub async fn check_probe(&self, key: &str) -> Result<()> {
        if self
            .get(key)
            .await?
            .is_none_or(|found| found != key.as_bytes())
        {
            return Err(self.failure("a file that another node wrote is not visible here; the store must be shared by all nodes"));
        }
        let own = self.write_probe().await?;
        let listed = self.list(PROBES).await;
        self.remove_probe(&own).await?;
        if listed?.iter().all(|(key, _)| *key != own) {
            return Err(self.failure("the store does not list a file that was just written"));
        }
        Ok(())
    }

    /// Reads a record; `None` if there is no such object.
    pub async fn read<T: DeserializeOwned>(&self, key: &str) -> Result<Option<T>> {
        self.get(key)
            .await?
            .map(|bytes| layout::decode(key, &bytes))
            .transpose()
    }

    /// Reads a record that a snapshot needs.
    pub async fn require<T: DeserializeOwned>(&self, key: &str) -> Result<T> {
        self.read(key).await?.ok_or_else(|| {
            self.failure(format!(
                "[{key}] is missing; its snapshot may have been deleted"
            ))
        })
    }

    /// Reads a whole object; `None` if there is none.
    pub async fn get(&self, key: &str) -> Result<Option<Bytes>> {
        layout::check_key(key)?;
        self.store
            .get(key)
            .await
            .map_err(|error| self.failure(error))
    }

    /// Reads a part of an object. `length` is not 0.
    pub async fn get_range(&self, key: &str, offset: u64, length: u64) -> Result<Bytes> {
        layout::check_key(key)?;
        self.store
            .read(key, offset, length)
            .await
            .map_err(|error| self.failure(error))
    }

    /// Removes a folder of a file system if it is empty. Its name has no slash at the end.
    pub async fn prune(&self, folder: &str) -> Result<()> {
        layout::check_key(folder)?;
        self.require_deletable("cannot delete from a readonly repository")?;
        self.store
            .prune(folder)
            .await
            .map_err(|error| self.failure(error))
    }

    /// Writes an object, atomically and durably.
    pub async fn put(&self, key: &str, bytes: Bytes) -> Result<()> {
        layout::check_key(key)?;
        self.require_writable("cannot write to a readonly repository")?;
        self.store
            .put(key, bytes)
            .await
            .map_err(|error| self.failure(error))
    }

    /// Removes an object, if it exists.
    pub async fn remove(&self, key: &str) -> Result<()> {
        layout::check_key(key)?;
        self.require_deletable("cannot delete from a readonly repository")?;
        self.store
            .remove(key)
            .await
            .map_err(|error| self.failure(error))
    }

    /// Returns when an object was written, by the store's clock; `None` if there is none.
    pub async fn written_millis(&self, key: &str) -> Result<Option<i64>> {
        layout::check_key(key)?;
        self.store
            .written_millis(key)
            .await
            .map_err(|error| self.failure(error))
    }

    /// Lists the objects and folders right below a folder, sorted by key. A length is given only
    /// where it costs no further request.
    pub async fn list_children(&self, folder: &str) -> Result<Vec<(String, Option<u64>)>> {
        let mut children = self
            .store
            .list_children(folder)
            .await
            .map_err(|error| self.failure(error))?;
        children.retain(|(key, _)| key.starts_with(folder) && layout::check_key(key).is_ok());
        children.sort();
        Ok(children)
    }

    /// Lists the objects below a folder with their lengths, sorted by key. Foreign files are left
    /// out.
    pub async fn list(&self, folder: &str) -> Result<Vec<(String, u64)>> {
        let mut objects = self
            .store
            .list(folder)
            .await
            .map_err(|error| self.failure(error))?;
        objects.retain(|(key, _)| key.starts_with(folder) && layout::check_key(key).is_ok());
        objects.sort();
        Ok(objects)
    }
}
