//! Keeps the store of a closed index while a snapshot is restored over it.
//!
//! The store moves out of the shard's folder before the restore writes there, and moves back if the
//! cluster opens that copy again. It stays in the folder of its index, so that it goes with a
//! deletion. Each move is one rename, and can be repeated after a crash.

use crate::{IndicesService, ShardKey};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use tandem_common::blocking::{self, Lane};
use tandem_common::env::fs;
use tandem_common::{AllocationId, IndexUuid, Result, log};
use tandem_shard::{CommitFile, IncomingFiles, OpenShard};
use tandem_state::ClusterState;

const FOLDER_PREFIX: &str = "replaced-";

/// The stores that this node has set aside, each by its index and its copy.
#[derive(Default)]
pub(crate) struct SetAsideStores(Mutex<BTreeSet<(IndexUuid, AllocationId)>>);

impl IndicesService {
    fn aside_folder(&self, index: &IndexUuid, copy: &AllocationId) -> PathBuf {
        self.folder
            .join(index.as_str())
            .join(format!("{FOLDER_PREFIX}{copy}"))
    }

    /// Moves the store of `copy` out of its shard's folder, unless that was done before.
    pub(crate) async fn set_aside(&self, key: &ShardKey, copy: &AllocationId) -> Result<()> {
        let store = self.shard_folder(key);
        let aside = self.aside_folder(&key.0, copy);
        blocking::run_in(Lane::Stores, move || {
            if fs::exists(&aside) {
                return Ok(());
            }
            // Even a missing store is set aside, or the next attempt would take the restored files
            // for it.
            fs::create_folders(&store)?;
            rename_durably(&store, &aside)
        })
        .await?;
        self.set_aside
            .0
            .lock()
            .insert((key.0.clone(), copy.clone()));
        Ok(())
    }

    /// Offers a restore the files that it shares with the store which it has set aside, if any.
    pub(crate) async fn link_set_aside(
        &self,
        open: &OpenShard,
        files: Vec<CommitFile>,
    ) -> Result<()> {
        let state = self.cluster.state();
        let uuid = &open.shard.index_uuid;
        let Some(replaced) = state.snapshots.replaced.get(uuid) else {
            return Ok(());
        };
        let Some(copy) = replaced.copy_on(&self.cluster.local_node().id, open.shard.shard) else {
            return Ok(());
        };

        let aside = self.aside_folder(uuid, copy);
        let store = open.path.clone();
        blocking::run_in(Lane::Stores, move || {
            IncomingFiles::link_from(&aside, &store, &files)
        })
        .await
    }

    /// Moves the store of `copy` back over what a failed restore has left, if it was set aside.
    pub(crate) async fn take_back(&self, key: &ShardKey, copy: &AllocationId) -> Result<()> {
        let store = self.shard_folder(key);
        let aside = self.aside_folder(&key.0, copy);
        blocking::run_in(Lane::Stores, move || {
            if !fs::exists(&aside) {
                return Ok(());
            }
            fs::remove_folder(&store)?;
            rename_durably(&aside, &store)
        })
        .await?;
        self.set_aside
            .0
            .lock()
            .remove(&(key.0.clone(), copy.clone()));
        Ok(())
    }

    /// Finds the stores that were set aside before this process started.
    pub(crate) async fn find_set_aside(&self) -> Result<()> {
        let folder = self.folder.clone();
        let found = blocking::run(move || {
            let mut found = Vec::new();
            for uuid in fs::list(&folder)? {
                let names = fs::list(&folder.join(&uuid)).unwrap_or_default();
                let copies = names
                    .iter()
                    .filter_map(|name| name.strip_prefix(FOLDER_PREFIX));
                found.extend(
                    copies.map(|copy| (IndexUuid(uuid.clone()), AllocationId(copy.to_owned()))),
                );
            }
            Ok(found)
        })
        .await?;
        self.set_aside.0.lock().extend(found);
        Ok(())
    }

    /// Removes the stores that can no longer come back.
    pub(crate) fn remove_replaced(&self, state: &ClusterState) {
        let mut stores = self.set_aside.0.lock();
        for (uuid, copy) in stores.extract_if(.., |(uuid, copy)| !may_come_back(state, uuid, copy))
        {
            let folder = self.aside_folder(&uuid, &copy);
            self.tasks.spawn("remove-replaced-store", async move {
                if let Err(error) =
                    blocking::run_in(Lane::Stores, move || Ok(fs::remove_folder(&folder)?)).await
                {
                    log::warn!(%error, "the data that a restore has replaced was not removed");
                }
            });
        }
    }
}

fn may_come_back(state: &ClusterState, uuid: &IndexUuid, copy: &AllocationId) -> bool {
    let is_in_sync = state.index_by_uuid(uuid).is_some_and(|index| {
        index
            .shards
            .iter()
            .any(|shard| shard.in_sync.contains(copy))
    });
    is_in_sync || state.snapshots.replaced.contains_key(uuid)
}

fn rename_durably(from: &Path, to: &Path) -> Result<()> {
    fs::rename(from, to)?;
    if let Some(folder) = to.parent() {
        fs::sync_folder(folder)?;
    }
    Ok(())
}
