//! Pins searchers and computes digests of their documents, to compare shard copies.

use super::guard::{FILE_CHUNK, Need};
use super::pins::{KEEP_ALIVE, PinLimits, Pins};
use super::{HistoryServices, elsewhere, pinned_for, shard_key, shard_of};
use crate::ShardKey;
use bytes::Bytes;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result, SeqNo};
use tandem_index::searcher::ShardSearcher;
use tandem_proto::history as wire;
use tandem_shard::delta::Digest;

/// A pinned searcher is released after this long without a request.
const IDLE_LIMIT: Duration = Duration::from_secs(300);
/// The maximum number of pinned searchers.
const PINNED_MAX: usize = 64;

/// The searchers pinned on this node for comparisons.
pub type PinnedSearchers = Pins<(ShardKey, ShardSearcher)>;

/// Creates an empty registry of pinned searchers.
pub(crate) fn pinned_searchers() -> PinnedSearchers {
    let (many, gone) = ("shards are being compared", "the searcher is no longer kept");
    Pins::new(PinLimits { max: PINNED_MAX, idle: IDLE_LIMIT, many, gone })
}

/// Refreshes the shard and pins a searcher that sees every write acknowledged so far.
///
/// # Errors
/// The primary is not active; too many searchers are pinned.
#[tandem_common::boxed]
pub async fn pin(services: &HistoryServices, context: &Context, request: wire::PinSearcherRequest) -> Result<wire::PinSearcherResponse> {
    if let Some(calls) = elsewhere(services, context, request.shard.as_ref(), Need::Permission(FILE_CHUNK))? {
        return calls.pin_searcher(request, context.remaining()).await;
    }
    let shard = shard_of(services, context, request.shard.as_ref()).await?;
    shard.refresh().await?;
    let searcher = shard.searcher();
    let (checkpoint, history_id) = (searcher.checkpoint.0, shard.history().history.to_string());
    let pin_id = services.indices.searchers().add((shard_key(request.shard.as_ref()), searcher), None)?;
    Ok(wire::PinSearcherResponse { pin_id, checkpoint, history_id })
}

/// Releases a pinned searcher.
///
/// # Errors
/// The caller is not an allowed follower.
#[tandem_common::boxed]
pub async fn release(
    services: &HistoryServices,
    context: &Context,
    request: wire::ReleaseSearcherRequest,
) -> Result<wire::ReleaseSearcherResponse> {
    if let Some(calls) = elsewhere(services, context, request.shard.as_ref(), Need::Release)? {
        return calls.release_searcher(request, context.remaining()).await;
    }
    services.indices.searchers().remove(request.pin_id);
    Ok(wire::ReleaseSearcherResponse {})
}

/// Returns the digest of a pinned searcher's documents in a range of sequence numbers.
///
/// # Errors
/// The searcher is no longer pinned.
#[tandem_common::boxed]
pub async fn digest(services: &HistoryServices, context: &Context, request: wire::DigestRangeRequest) -> Result<wire::DigestRangeResponse> {
    if let Some(calls) = elsewhere(services, context, request.shard.as_ref(), Need::Permission(FILE_CHUNK))? {
        return calls.digest_range(request, context.remaining()).await;
    }
    let searcher = pinned_for(services.indices.searchers().get(request.pin_id)?, request.shard.as_ref())?;
    let mut reading = std::pin::pin!(of_range(searcher, SeqNo(request.from_seq_no), SeqNo(request.to_seq_no)));
    let digest = loop {
        match clock::timeout(KEEP_ALIVE, &mut reading).await {
            Some(digest) => break digest?,
            // The pin must outlast a long digest, because a bisection may follow.
            None => drop(services.indices.searchers().get(request.pin_id)),
        }
    };
    Ok(wire::DigestRangeResponse { documents: digest.documents, sum: Bytes::copy_from_slice(&digest.sum.to_le_bytes()) })
}

/// Returns the digest of the documents with sequence numbers in `from..=to`.
///
/// # Errors
/// The index cannot be read.
#[tandem_common::boxed]
pub async fn of_range(searcher: ShardSearcher, from: SeqNo, to: SeqNo) -> Result<Digest> {
    // A follower keeps its pin alive with an empty range.
    if from > to {
        return Ok(Digest::default());
    }
    blocking::run_stoppable(Lane::Stores, move || tandem_shard::delta::digest(&searcher, from..=to)).await
}

/// Parses the digest from a response.
///
/// # Errors
/// The digest has the wrong length.
pub fn from_wire(answer: &wire::DigestRangeResponse) -> Result<Digest> {
    let sum = <[u8; 16]>::try_from(&*answer.sum).map_err(|_| Error::Corrupt { reason: "the leader sent a digest that is none".into() })?;
    Ok(Digest { documents: answer.documents, sum: u128::from_le_bytes(sum) })
}
