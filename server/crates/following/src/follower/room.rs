//! Keeps an automatic resync from filling the disk. The old copy stays until the new one is whole,
//! so both must fit below the flood stage.

use crate::CcrServices;
use std::time::Duration;
use tandem_common::env::fs;
use tandem_common::settings::catalogue::{DISK_FLOOD, DISK_THRESHOLD};
use tandem_common::units::format_bytes;
use tandem_common::{Error, Result, SeqNo, blocking, poll_until};
use tandem_indices::ShardKey;
use tandem_indices::history::remote_delta::RemoteDelta;
use tandem_indices::recovery::progress::RecoveryProgress;
use tandem_shard::delta::{DeltaPeer, DocumentChunk, LiveChunk, SeqNoSet, TombstoneChunk};
use tandem_state::DiskLevel;
use tandem_state::allocation::watermarks::Watermarks;

/// How often a resync that has stopped checks the disk.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// How long it relies on the leader's estimate of its size. A new one costs the leader a scan of
/// the shard.
const WAIT_LIMIT: Duration = Duration::from_secs(600);

/// The disk space for the resync of one shard.
pub(super) struct Room<'a> {
    pub(super) services: &'a CcrServices,
    pub(super) key: &'a ShardKey,
    pub(super) progress: &'a RecoveryProgress,
}

impl Room<'_> {
    /// Fails with [`Error::DiskFull`] unless the rest of the resync fits.
    pub(super) async fn check(&self) -> Result<()> {
        let counters = self.progress.get();
        self.require(
            counters
                .bytes_total
                .saturating_sub(counters.bytes_recovered),
        )
        .await
    }

    /// Waits, for a limited time, until the whole resync fits.
    #[tandem_common::boxed]
    pub(super) async fn wait(&self) {
        let needed = self.progress.get().bytes_total;
        _ = poll_until(
            POLL_INTERVAL,
            WAIT_LIMIT,
            || self.require(needed),
            |outcome: &Result<()>| outcome.is_ok(),
        )
        .await;
    }

    async fn require(&self, needed: u64) -> Result<()> {
        let folder = self.services.indices.shard_folder(self.key);
        let space = blocking::run(move || Ok(fs::disk_space(&folder)?)).await?;
        let settings = self.services.cluster_settings();
        let disk = self.services.cluster.state().disk_usage_with(
            &self.services.cluster.local_node().id,
            space.total,
            space.available,
        );
        let would_flood = DISK_THRESHOLD.get(&settings)
            && Watermarks::new(&settings).has_reached(DiskLevel::Flood, &disk.after_adding(needed));
        if needed < space.available && !would_flood {
            return Ok(());
        }

        let node = self.services.cluster.local_node().name.clone();
        let amount = if needed == 0 {
            "a resync".to_owned()
        } else {
            format!("about {} more", format_bytes(needed))
        };
        Err(Error::DiskFull {
            reason: format!(
                "node [{node}] has no room for {amount} below [{DISK_FLOOD}]; the old copy is kept"
            ),
        })
    }
}

/// A source that checks the room before each chunk of documents: the size is an estimate, and other
/// shards use the disk too.
pub(super) struct CheckedSource<'a> {
    pub(super) source: &'a RemoteDelta<'a>,
    pub(super) room: &'a Room<'a>,
}

impl DeltaPeer for CheckedSource<'_> {
    async fn live(&self, from: SeqNo) -> Result<LiveChunk> {
        self.source.live(from).await
    }

    async fn documents(&self, from: SeqNo) -> Result<DocumentChunk> {
        self.room.check().await?;
        self.source.documents(from).await
    }

    async fn fetch(&self, wanted: SeqNoSet) -> Result<DocumentChunk> {
        self.source.fetch(wanted).await
    }

    async fn tombstones(&self, from: SeqNo) -> Result<TombstoneChunk> {
        self.source.tombstones(from).await
    }
}
