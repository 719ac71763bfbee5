//! A folder in which this node rebuilds a shard from the archive, only to read it.

use std::path::PathBuf;
use std::sync::Arc;
use tandem_common::env::fs;
use tandem_common::settings::catalogue::{DISK_FLOOD, DISK_THRESHOLD};
use tandem_common::units::format_bytes;
use tandem_common::{Error, IndexUuid, Result, blocking};
use tandem_following::CcrServices;
use tandem_shard::{IndexBuffer, OpenShard};
use tandem_state::allocation::watermarks::Watermarks;
use tandem_state::{DiskLevel, IndexMetadata};
use tokio::sync::oneshot;

/// The rebuilt shard has an indexing buffer of its own, so that it holds back no write.
const BUFFER_BYTES: usize = 64 << 20;

/// The folder of an index that does not exist. So a node that starts removes it, with the data of
/// deleted indices.
pub(crate) struct ScratchFolder(PathBuf);

impl ScratchFolder {
    /// The caller makes sure that nobody else uses `name` meanwhile.
    pub(crate) fn new(services: &CcrServices, name: &str) -> Self {
        let mut folder = services
            .indices
            .shard_folder(&(IndexUuid(name.to_owned()), 0));
        folder.pop();
        Self(folder)
    }

    pub(crate) async fn remove(&self) -> Result<()> {
        let folder = self.0.clone();
        blocking::run(move || Ok(fs::remove_folder(&folder)?)).await
    }

    /// Fails unless its disk has this many free bytes. `purpose` begins the message.
    pub(crate) async fn require_space(&self, needed: u64, purpose: &str) -> Result<()> {
        let disk = self.0.with_file_name("");
        let available = blocking::run(move || Ok(fs::disk_space(&disk)?))
            .await?
            .available;
        if available >= needed {
            return Ok(());
        }
        let [needed, available] = [needed, available].map(format_bytes);
        Err(Error::IllegalState {
            reason: format!(
                "{purpose} needs [{needed}] of free disk space, and its node has [{available}]"
            ),
        })
    }

    /// As [`Self::require_space`], and the disk must stay below the flood stage, at which the live
    /// indices would refuse writes.
    pub(crate) async fn require_space_below_flood_stage(
        &self,
        services: &CcrServices,
        needed: u64,
        purpose: &str,
    ) -> Result<()> {
        self.require_space(needed, purpose).await?;
        let folder = self.0.with_file_name("");
        let space = blocking::run(move || Ok(fs::disk_space(&folder)?)).await?;
        let settings = services.cluster_settings();
        let disk = services.cluster.state().disk_usage_with(
            &services.cluster.local_node().id,
            space.total,
            space.available,
        );
        if DISK_THRESHOLD.get(&settings)
            && Watermarks::new(&settings).has_reached(DiskLevel::Flood, &disk.after_adding(needed))
        {
            let needed = format_bytes(needed);
            return Err(Error::IllegalState {
                reason: format!(
                    "{purpose} needs [{needed}], which would take its node past [{DISK_FLOOD}]"
                ),
            });
        }
        Ok(())
    }

    /// Returns the parameters of a shard in this folder. `index` is as the archive has it.
    #[tandem_common::boxed]
    pub(crate) async fn shard(
        &self,
        services: &CcrServices,
        index: &Arc<IndexMetadata>,
        shard: u32,
    ) -> Result<OpenShard> {
        let indices = Arc::clone(&services.indices);
        let archived = Arc::clone(index);
        let analysis = blocking::run(move || indices.analyzers_of(&archived)).await?;
        Ok(OpenShard {
            shard: index.shard_id(shard),
            path: self.0.join(shard.to_string()),
            mapping: Arc::clone(&index.mapping),
            analysis,
            settings: Arc::clone(&index.settings),
            tasks: services.tasks.clone(),
            buffer: IndexBuffer::new(BUFFER_BYTES),
            ceiling: None,
        })
    }
}

/// Runs `work` in a task that outlives the caller, so that it cleans up and records its outcome,
/// and has no budget.
pub(crate) async fn detached<T: Send + 'static>(
    services: &CcrServices,
    name: &'static str,
    work: impl Future<Output = Result<T>> + Send + 'static,
) -> Result<T> {
    let (sender, receiver) = oneshot::channel();
    services
        .tasks
        .spawn(name, async move { drop(sender.send(work.await)) });
    receiver.await.unwrap_or_else(|_| {
        Err(Error::IllegalState {
            reason: "the node has stopped meanwhile".into(),
        })
    })
}
