//! The client through which the target of a delta resync reads a pinned shard state on another
//! node.

use super::deltas;
use super::packed_vectors::{self, document_sources};
use super::pins::KEEP_ALIVE;
use crate::recovery::progress::RecoveryProgress;
use std::convert::Infallible;
use std::time::Duration;
use tandem_cluster::transport::HistoryCalls;
use tandem_common::env::clock;
use tandem_common::json::to_bytes;
use tandem_common::{Error, Result, SeqNo, log};
use tandem_proto::history as wire;
use tandem_shard::RetentionLease;
use tandem_shard::delta::{
    DeltaBegin, DeltaPeer, DeltaRequest, DocumentChunk, LiveChunk, SeqNoSet, TombstoneChunk,
};
use wire::read_delta_request::Part;

/// The timeout for pinning the state, for which the source visits every document.
const BEGIN_LIMIT: Duration = Duration::from_secs(3_600);
/// The timeout for reading one part.
const READ_LIMIT: Duration = Duration::from_secs(60);
/// How long releasing the pinned state may take.
const END_LIMIT: Duration = Duration::from_secs(10);

/// A shard state that is pinned on another node.
pub struct RemoteDelta<'a> {
    calls: &'a HistoryCalls,
    shard: Option<wire::ShardRef>,
    pinned: wire::BeginDeltaResponse,
    progress: &'a RecoveryProgress,
}

impl<'a> RemoteDelta<'a> {
    /// Asks the source to pin its current state. All work with it must run in [`Self::kept_alive`].
    ///
    /// # Errors
    /// The source does not respond, or shares no history.
    pub async fn begin(
        calls: &'a HistoryCalls,
        shard: wire::ShardRef,
        request: DeltaRequest,
        progress: &'a RecoveryProgress,
    ) -> Result<Self> {
        let shard = Some(shard);
        let request = wire::BeginDeltaRequest {
            shard: shard.clone(),
            lineage: to_bytes(&request.lineage)?,
            max_seq_no: request.max_seq_no.0,
            lease_id: request.lease,
            lease_source: request.lease_source,
            whole_log: request.whole_log,
            keeps_alive: true,
        };
        let pinned = calls.begin_delta(request, BEGIN_LIMIT).await?;
        progress.begin(0, pinned.bytes_expected);
        Ok(Self {
            calls,
            shard,
            pinned,
            progress,
        })
    }

    /// Returns the description of the pinned state.
    ///
    /// # Errors
    /// The response cannot be parsed.
    pub fn described(&self) -> Result<DeltaBegin> {
        deltas::begin_from_wire(&self.pinned)
    }

    /// Returns the lowest operation in the source's translog, and the source's retention leases.
    ///
    /// # Errors
    /// The response cannot be parsed.
    pub fn retained(&self) -> Result<(SeqNo, Vec<RetentionLease>)> {
        let leases =
            serde_json::from_slice(&self.pinned.leases).map_err(|error| Error::Corrupt {
                reason: format!("the leases of the source cannot be read: {error}"),
            })?;
        Ok((SeqNo(self.pinned.lowest_retained), leases))
    }

    /// Runs `work`, and meanwhile shows the source that the state is still needed. The target may
    /// be busy for long between two reads.
    pub async fn kept_alive<T>(&self, work: impl Future<Output = T>) -> T {
        tokio::select! {
            biased;
            outcome = work => outcome,
            never = self.keep_alive() => match never {},
        }
    }

    async fn keep_alive(&self) -> Infallible {
        loop {
            clock::sleep(KEEP_ALIVE).await;
            // This part is always empty. If the pin is gone, the next real read says so.
            let part = Some(Part::TombstonesFrom(i64::MAX));
            let request = wire::ReadDeltaRequest {
                shard: self.shard.clone(),
                pin_id: self.pinned.pin_id,
                part,
                accepts_packed_vectors: false,
            };
            drop(self.calls.read_delta(request, KEEP_ALIVE).await);
        }
    }

    /// Releases the pinned state. If the request is lost, the source releases it by itself.
    pub async fn end(self) {
        let end = wire::EndDeltaRequest {
            shard: self.shard,
            pin_id: self.pinned.pin_id,
        };
        if let Err(error) = self.calls.end_delta(end, END_LIMIT).await {
            log::debug!(%error, "the state that a delta was made from was not released");
        }
    }

    /// Requests a part, and counts the received bytes.
    async fn read<T>(
        &self,
        part: Part,
        from_wire: fn(wire::DeltaPart) -> T,
        bytes: fn(&T) -> usize,
    ) -> Result<T> {
        let request = wire::ReadDeltaRequest {
            shard: self.shard.clone(),
            pin_id: self.pinned.pin_id,
            part: Some(part),
            accepts_packed_vectors: true,
        };
        let mut answer = self.calls.read_delta(request, READ_LIMIT).await?;
        packed_vectors::unpack(document_sources(&mut answer)).await?;
        let chunk = from_wire(deltas::checked(answer)?);
        self.progress.add_bytes(bytes(&chunk) as u64);
        Ok(chunk)
    }
}

impl DeltaPeer for RemoteDelta<'_> {
    async fn live(&self, from: SeqNo) -> Result<LiveChunk> {
        self.read(
            Part::LiveFrom(from.0),
            deltas::live_from_wire,
            LiveChunk::bytes,
        )
        .await
    }

    async fn documents(&self, from: SeqNo) -> Result<DocumentChunk> {
        self.read(
            Part::DocumentsFrom(from.0),
            deltas::documents_from_wire,
            DocumentChunk::bytes,
        )
        .await
    }

    async fn fetch(&self, wanted: SeqNoSet) -> Result<DocumentChunk> {
        let (set, _) = wanted.encode(SeqNo(0), usize::MAX);
        self.read(
            Part::Wanted(set.into()),
            deltas::documents_from_wire,
            DocumentChunk::bytes,
        )
        .await
    }

    async fn tombstones(&self, from: SeqNo) -> Result<TombstoneChunk> {
        self.read(
            Part::TombstonesFrom(from.0),
            deltas::tombstones_from_wire,
            TombstoneChunk::bytes,
        )
        .await
    }
}
