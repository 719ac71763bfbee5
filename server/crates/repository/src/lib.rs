//! Snapshot repositories: their stores, their stored format, and the copying of shard files.
//! `docs/internals/snapshots.md` has the design.
//!
//! - *What it is*: [`Repositories`], which opens a registered repository on this node.
//! - *Types to know*: `Repository`, `store::Store`, and the records of [`layout`].
//! - **Invariants**: a snapshot exists once its manifest does, and the manifest is written last. A
//!   snapshot writes only into its own folder. Nothing takes a lock, so several clusters may share
//!   a repository. Credentials come from the node, never from the cluster state.
//! - *How it fails*: with `repository_exception`, after the store's own retries. A damaged record
//!   is `Error::Corrupt`.
//! - *How it is tested*: the catalog and the sweep on a temporary folder, the rest with real
//!   clusters in `cluster-tests`.
#![warn(missing_docs)]

mod catalog;
mod cipher;
pub mod integrity;
mod key;
pub mod layout;
mod options;
mod store;
mod sweep;
#[cfg(test)]
mod tests;
mod transfer;

pub use cipher::Cipher;
pub use key::{Key, Sealed};
pub use store::AwsSigner;
pub use transfer::{Download, Progress};

use options::Options;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use store::Store;
use tandem_common::cache::Cache;
use tandem_common::throttle::{Pacing, Throttle};
use tandem_common::{Error, Result, Settings};
use tandem_state::ClusterState;
use tandem_state::snapshots::RepositoryMetadata;
use tokio::sync::Semaphore;

/// How many shards a node copies into repositories at once.
const SHARD_COPIES_MAX: usize = 2;

/// The repositories that this node has opened, and its running copies into them.
pub struct Repositories {
    settings: Arc<Settings>,
    opened: Mutex<BTreeMap<String, Arc<Repository>>>,
    /// A shard holds a permit while it is copied.
    pub copy_turns: Semaphore,
    /// The running copies, by snapshot UUID, index name and shard.
    pub copies: Mutex<BTreeMap<(String, String, u32), Arc<Progress>>>,
}

/// An open repository.
pub struct Repository {
    name: String,
    metadata: RepositoryMetadata,
    readonly: bool,
    append_only: bool,
    store: Box<dyn Store>,
    snapshot_throttle: Throttle,
    restore_throttle: Arc<Throttle>,
    tombstone_retention: Option<Duration>,
    /// Manifests never change, so they are cached by UUID.
    manifests: Cache,
}

impl Repositories {
    /// Creates the service for a node with these settings.
    pub fn new(settings: Arc<Settings>) -> Self {
        Self {
            settings,
            opened: Mutex::default(),
            copy_turns: Semaphore::new(SHARD_COPIES_MAX),
            copies: Mutex::default(),
        }
    }

    /// Returns the registered repository of this name, opening it at its first use.
    pub async fn get(&self, state: &ClusterState, name: &str) -> Result<Arc<Repository>> {
        let metadata = state.snapshots.repository(name)?;
        let known = self
            .opened
            .lock()
            .get(name)
            .filter(|open| open.metadata == **metadata)
            .cloned();
        if let Some(open) = known {
            open.note_use(state);
            return Ok(open);
        }
        let open = self.open(state, name, metadata).await?;
        let mut opened = self.opened.lock();
        opened.retain(|name, open| {
            state
                .snapshots
                .repositories
                .get(name)
                .is_some_and(|metadata| **metadata == open.metadata)
        });
        // If it was opened twice concurrently, only one instance may be used, because each has its
        // own rate limit.
        Ok(Arc::clone(opened.entry(name.to_owned()).or_insert(open)))
    }

    /// Checks the settings of a repository against this node's and opens it. Neither reads nor
    /// writes its store.
    pub async fn open(
        &self,
        state: &ClusterState,
        name: &str,
        metadata: &RepositoryMetadata,
    ) -> Result<Arc<Repository>> {
        if !store::KINDS.contains(&metadata.kind.as_str()) {
            return Err(failure(
                name,
                format!("repository type [{}] does not exist", metadata.kind),
            ));
        }
        let unusable = |error: Error| Error::Named {
            name: "repository_exception".into(),
            status: 500,
            reason: format!("[{name}] failed to create repository"),
            cause: Some(Box::new(failure(name, error))),
        };
        let options = Options::parse(metadata).map_err(unusable)?;
        let store = store::open(metadata, options, &self.settings)
            .await
            .map_err(unusable)?;
        let repository = Repository {
            name: name.to_owned(),
            metadata: metadata.clone(),
            readonly: options.readonly,
            append_only: options.append_only,
            store,
            snapshot_throttle: throttle(options.snapshot_rate),
            restore_throttle: Arc::new(throttle(options.restore_rate)),
            tombstone_retention: options.tombstone_retention,
            manifests: Cache::default(),
        };
        repository.note_use(state);
        Ok(Arc::new(repository))
    }
}

/// The rate limit of one direction of one repository on this node.
fn throttle(rate: u64) -> Throttle {
    Throttle::new(Pacing::Burst(Duration::from_millis(500)), move || rate)
}

impl Repository {
    /// Whether this cluster may only read it.
    pub fn is_readonly(&self) -> bool {
        self.readonly
    }

    /// Whether this cluster may add objects, but delete none.
    pub fn is_append_only(&self) -> bool {
        self.append_only
    }

    /// Returns a read-only view without all that was written after a time, by the store's clock. In
    /// a versioned S3 bucket, it also has the objects that were overwritten or deleted since.
    pub fn as_of(&self, millis: i64) -> Result<Arc<Repository>> {
        let store = self.store.as_of(millis).ok_or_else(|| {
            self.failure("a web server does not tell when its objects were written")
        })?;
        Ok(Arc::new(Repository {
            name: self.name.clone(),
            metadata: self.metadata.clone(),
            readonly: true,
            append_only: false,
            store,
            snapshot_throttle: throttle(0),
            restore_throttle: Arc::clone(&self.restore_throttle),
            tombstone_retention: None,
            manifests: Cache::default(),
        }))
    }

    /// Keeps a folder that has held a snapshot from being made anew, also on a node that has never
    /// seen it.
    fn note_use(&self, state: &ClusterState) {
        if !self.readonly {
            self.store
                .set_used(state.snapshots.used_locations(&self.name));
        }
    }

    /// Prepares the store of a repository that is being registered. `former` is what was registered
    /// under its name so far: a folder that this one wrote to is not made anew, because its mount
    /// may be absent.
    pub async fn create(&self, former: Option<&RepositoryMetadata>) -> Result<()> {
        let writable =
            former.filter(|former| Options::parse(former).is_ok_and(|options| !options.readonly));
        let written = writable.and_then(RepositoryMetadata::folder);
        if self.readonly || (written.is_some() && written == self.metadata.folder()) {
            return Ok(());
        }
        self.store
            .create(written.map(str::to_owned))
            .await
            .map_err(|error| self.failure(error))
    }

    /// Fails with `refusal` if the repository is read-only.
    pub fn require_writable(&self, refusal: &str) -> Result<()> {
        if self.readonly {
            Err(self.failure(refusal))
        } else {
            Ok(())
        }
    }

    /// The same, and also fails if the repository is append-only. Even a new snapshot deletes an
    /// object, its marker.
    pub fn require_deletable(&self, refusal: &str) -> Result<()> {
        self.require_writable(refusal)?;
        if self.append_only {
            Err(self.failure("this needs to delete objects, but the repository is [append_only]"))
        } else {
            Ok(())
        }
    }

    fn failure(&self, detail: impl std::fmt::Display) -> Error {
        failure(&self.name, detail)
    }
}

/// Creates a `repository_exception`.
pub fn failure(repository: &str, detail: impl std::fmt::Display) -> Error {
    Error::named(
        "repository_exception",
        500,
        format!("[{repository}] {detail}"),
    )
}
