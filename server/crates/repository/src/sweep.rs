//! Removes the objects that no snapshot needs. It takes no lock, and may run while this cluster or
//! others write, delete and sweep.
//!
//! A sweep first lists its candidates for removal, and then determines which objects were needed at
//! one later instant. This is safe because a snapshot that starts after that instant can reuse only
//! those objects, and its own objects are not among the candidates.
//!
//! That a listing lacks a snapshot is no evidence of its deletion. A tombstone is, and so is the
//! store's answer that its marker, its manifest and its list of keys are gone.

use super::Repository;
use super::catalog::{ABANDONED_AFTER, Catalog, REQUESTS_MAX};
use super::layout::{self, CATALOG, DATA, Marker, PROBES};
use futures::stream::{self, StreamExt, TryStreamExt};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_common::env::{clock, rng};
use tandem_common::{Result, log};
use tandem_state::snapshots::FileCount;

/// The maximum number of attempts when the catalog changes during a sweep.
const ATTEMPTS_MAX: u32 = 10;
/// The maximum pause between attempts, in milliseconds.
const PAUSE_MAX: u64 = 200;
/// How long probes are kept, in milliseconds.
const KEPT_MILLIS: i64 = 24 * 3_600_000;

/// The objects that were needed at one instant.
struct Needed {
    catalog: Catalog,
    keys: BTreeSet<String>,
}

impl Repository {
    /// Sweeps, and returns what it removed from the folders of snapshots.
    pub async fn sweep(&self) -> Result<FileCount> {
        self.bury_abandoned().await?;
        let mut marks = self.damage_marks().await?;
        let mut garbage = self.list(DATA).await?;
        // A mark outlives its object by one sweep, so that it is never gone while the object can be
        // reused.
        if !marks.is_empty() {
            marks = &marks
                - &garbage
                    .iter()
                    .map(|(key, _)| layout::damage_key(key))
                    .collect();
        }
        let Needed { catalog, mut keys } = self.needed().await?;
        garbage.retain(|(key, _)| {
            !keys.contains(key)
                && layout::owner_of(key).is_some_and(|uuid| !catalog.running.contains(uuid))
        });
        keys.extend(
            self.keys_of_unlisted(&catalog, &folders_of(&garbage))
                .await?,
        );
        garbage.retain(|(key, _)| !keys.contains(key));
        // A deletion leaves a tombstone, so a catalog without any entry explains no file.
        if catalog.keys.is_empty() && !garbage.is_empty() {
            log::warn!(
                repository = self.name,
                "no file is removed, because the catalog is empty"
            );
            return Ok(FileCount::default());
        }
        let probes = self.list(PROBES).await?;
        let (mut leftovers, tombstones) = overridden(&catalog, &keys, self.tombstone_retention);
        leftovers.extend(
            probes
                .iter()
                .map(|(key, _)| key.as_str())
                .filter(|key| is_old_probe(key, clock::wall_millis())),
        );
        leftovers.extend(marks.iter().map(String::as_str));
        for key in leftovers {
            self.remove(key).await?;
        }
        let removals: Vec<_> = garbage.iter().map(|(key, _)| self.remove(key)).collect();
        stream::iter(removals)
            .buffer_unordered(REQUESTS_MAX)
            .try_collect::<()>()
            .await?;
        // Last, so that a tombstone is never removed before the manifest and the list of keys that
        // it overrides.
        for key in tombstones {
            self.remove(key).await?;
        }
        for uuid in folders_of(&garbage) {
            self.store
                .prune(&format!("{DATA}{uuid}"))
                .await
                .map_err(|error| self.failure(error))?;
        }
        Ok(FileCount {
            files: garbage.len() as u64,
            bytes: garbage.iter().map(|(_, length)| length).sum(),
        })
    }

    /// Returns the keys that are needed by snapshots that have one of `folders`, but no entry in
    /// `catalog`. Fails if the store has an entry.
    async fn keys_of_unlisted(
        &self,
        catalog: &Catalog,
        folders: &BTreeSet<&str>,
    ) -> Result<Vec<String>> {
        let mut keys = Vec::new();
        for uuid in folders {
            if catalog.has_ended(uuid) {
                continue;
            }
            // In this order, because a marker is removed only after the manifest is written.
            self.confirm_absent(&layout::marker_key(uuid)).await?;
            self.confirm_absent(&layout::manifest_key(uuid)).await?;
            if let Some(needed) = self.read::<Vec<String>>(&layout::keys_key(uuid)).await? {
                log::warn!(
                    repository = self.name,
                    folder = *uuid,
                    object = layout::keys_key(uuid),
                    "keeping the files of a snapshot that is neither listed nor deleted; if it was deleted, remove this object by hand \
                     and run _cleanup"
                );
                keys.extend(needed);
            }
        }
        Ok(keys)
    }

    /// Deletes the unfinished snapshots of writers that are gone.
    async fn bury_abandoned(&self) -> Result<()> {
        for uuid in &self.catalog().await?.running {
            let marker = self.read::<Marker>(&layout::marker_key(uuid)).await?;
            if let Some(marker) = marker.filter(|marker| {
                clock::wall_millis().saturating_sub(marker.renewed_millis) > ABANDONED_AFTER
            }) {
                self.confirm_absent(&layout::manifest_key(uuid)).await?;
                log::info!(
                    repository = self.name,
                    snapshot = marker.name,
                    "removing an abandoned snapshot"
                );
                self.write_tombstone(uuid).await?;
            }
        }
        Ok(())
    }

    async fn needed(&self) -> Result<Needed> {
        let mut obstacle = String::new();
        for _ in 0..ATTEMPTS_MAX {
            // A listing is not atomic, but two equal listings in a row show the catalog at some
            // instant between them.
            let catalog = self.catalog().await?;
            obstacle = if catalog == self.catalog().await? {
                match self.keys_of(&catalog).await? {
                    Ok(keys) => return Ok(Needed { catalog, keys }),
                    Err(missing) => format!("[{missing}] is missing"),
                }
            } else {
                "the list of snapshots keeps changing".to_owned()
            };
            clock::sleep(Duration::from_millis(rng::below(PAUSE_MAX))).await;
        }
        Err(self.failure(format!(
            "nothing was removed, because it is not known which files are needed: {obstacle}"
        )))
    }

    /// Returns the keys that the snapshots of `catalog` need, or else the key of an object that has
    /// vanished since it was listed.
    async fn keys_of(&self, catalog: &Catalog) -> Result<Result<BTreeSet<String>, String>> {
        let mut keys = BTreeSet::new();
        for uuid in &catalog.finished {
            let key = layout::keys_key(uuid);
            let Some(needed) = self.read::<Vec<String>>(&key).await? else {
                return Ok(Err(key));
            };
            keys.extend(needed);
        }
        for uuid in &catalog.running {
            let key = layout::marker_key(uuid);
            let Some(marker) = self.read::<Marker>(&key).await? else {
                return Ok(Err(key));
            };
            for base in marker.bases.difference(&catalog.finished) {
                match self.read::<Vec<String>>(&layout::keys_key(base)).await? {
                    Some(needed) => keys.extend(needed),
                    // The base was deleted before the marker was written, so the writer does not
                    // use it.
                    None if self.catalog().await?.running.contains(uuid) => {}
                    None => return Ok(Err(key)),
                }
            }
        }
        Ok(Ok(keys))
    }
}

fn folders_of(objects: &[(String, u64)]) -> BTreeSet<&str> {
    objects
        .iter()
        .filter_map(|(key, _)| layout::owner_of(key))
        .collect()
}

/// Returns the obsolete entries of the catalog, and its obsolete tombstones. One stays while the
/// list of keys of its snapshot is `needed`.
fn overridden<'a>(
    catalog: &'a Catalog,
    needed: &BTreeSet<String>,
    retention: Option<Duration>,
) -> (Vec<&'a str>, Vec<&'a str>) {
    let mut entries = Vec::new();
    let mut tombstones = Vec::new();
    for key in &catalog.keys {
        let Some((uuid, kind)) = key
            .strip_prefix(CATALOG)
            .and_then(|name| name.split_once('.'))
        else {
            continue;
        };
        let deleted = catalog.deleted.get(uuid);
        if kind.starts_with("deleted-") {
            let is_old = deleted
                .zip(retention)
                .is_some_and(|(millis, retention)| clock::wall_since(*millis) > retention);
            if is_old && !needed.contains(&layout::keys_key(uuid)) {
                tombstones.push(key.as_str());
            }
        } else if deleted.is_some() || (kind == "running" && catalog.finished.contains(uuid)) {
            entries.push(key.as_str());
        }
    }
    (entries, tombstones)
}

fn is_old_probe(key: &str, now: i64) -> bool {
    let millis = key
        .strip_prefix(PROBES)
        .and_then(|name| name.split_once('-'))
        .and_then(|(millis, _)| millis.parse::<i64>().ok());
    millis.is_some_and(|millis| now.saturating_sub(millis) > KEPT_MILLIS)
}
