//! Pins searchers and computes digests of their documents, to compare shard copies.

use super::guard::{FILE_CHUNK, Need};
use super::pins::{KEEP_ALIVE, PinLimits, Pins};
use super::{HistoryServices, elsewhere, pinned_for, shard_key, shard_of};
use crate::{IndicesService, ShardKey};
use bytes::Bytes;
use std::ops::RangeInclusive;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock;
use tandem_common::settings::catalogue::VERIFY_BYTES_PER_SECOND;
use tandem_common::throttle::{Pacing, Throttle};
use tandem_common::{Context, Error, Result, SeqNo, feature_level};
use tandem_index::searcher::ShardSearcher;
use tandem_proto::history as wire;
use tandem_shard::delta::{Digest, DigestScan};

/// A pinned searcher is released after this long without a request.
const IDLE_LIMIT: Duration = Duration::from_secs(300);
/// The maximum number of pinned searchers.
const PINNED_MAX: usize = 64;
/// The time that a step takes counts towards the throttle's pause, up to this limit.
const THROTTLE_BURST: Duration = Duration::from_secs(1);

/// The searchers pinned on this node for comparisons.
pub type PinnedSearchers = Pins<(ShardKey, ShardSearcher)>;

/// Creates an empty registry of pinned searchers.
pub(crate) fn pinned_searchers() -> PinnedSearchers {
    let many = "shards are being compared";
    let gone = "the searcher is no longer kept";
    Pins::new(PinLimits {
        max: PINNED_MAX,
        idle: IDLE_LIMIT,
        many,
        gone,
    })
}

/// Creates the throttle that all digests of this node share.
pub(crate) fn throttle(cluster: ClusterService) -> Throttle {
    Throttle::new(Pacing::Burst(THROTTLE_BURST), move || {
        u64::try_from(VERIFY_BYTES_PER_SECOND.get(&cluster.state())).unwrap_or(0)
    })
}

/// Refreshes the shard and pins a searcher that sees every write acknowledged so far.
///
/// # Errors
/// The primary is not active; too many searchers are pinned.
#[tandem_common::boxed]
pub async fn pin(
    services: &HistoryServices,
    context: &Context,
    request: wire::PinSearcherRequest,
) -> Result<wire::PinSearcherResponse> {
    if let Some(calls) = elsewhere(
        services,
        context,
        request.shard.as_ref(),
        Need::Permission(FILE_CHUNK),
    )? {
        return calls.pin_searcher(request, context.remaining()).await;
    }
    let shard = shard_of(services, context, request.shard.as_ref()).await?;
    shard.refresh().await?;
    let searcher = shard.searcher();
    let checkpoint = searcher.checkpoint.0;
    let history_id = shard.history().history.to_string();
    let pin_id = services
        .indices
        .searchers()
        .add((shard_key(request.shard.as_ref()), searcher), None)?;
    // A cluster of 0.13 asks for digests by another hash unless it is told this.
    Ok(wire::PinSearcherResponse {
        pin_id,
        checkpoint,
        history_id,
        knows_murmur: true,
    })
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
pub async fn digest(
    services: &HistoryServices,
    context: &Context,
    request: wire::DigestRangeRequest,
) -> Result<wire::DigestRangeResponse> {
    if let Some(calls) = elsewhere(
        services,
        context,
        request.shard.as_ref(),
        Need::Permission(FILE_CHUNK),
    )? {
        return calls.digest_range(request, context.remaining()).await;
    }
    let searcher = pinned_for(
        services.indices.searchers().get(request.pin_id)?,
        request.shard.as_ref(),
    )?;
    let range = SeqNo(request.from_seq_no)..=SeqNo(request.to_seq_no);
    // An empty range only keeps the pin alive. For any other, a digest by another hash would be
    // taken for a difference.
    if !request.by_murmur && !range.is_empty() {
        return Err(Error::illegal_argument(feature_level::too_old(
            "the follower",
        )));
    }

    let mut reading = std::pin::pin!(of_range(&services.indices, searcher, range, &|_| {}));
    let digest = loop {
        match clock::timeout(KEEP_ALIVE, &mut reading).await {
            Some(digest) => break digest?,
            // The pin must outlast a long digest, because a bisection may follow.
            None => drop(services.indices.searchers().get(request.pin_id)),
        }
    };
    Ok(wire::DigestRangeResponse {
        documents: digest.documents,
        sum: Bytes::copy_from_slice(&digest.sum.to_le_bytes()),
    })
}

/// Returns the digest of the documents with sequence numbers in `range`, at the pace that the node
/// allows. `progress` is called after each step.
///
/// # Errors
/// The index cannot be read.
#[tandem_common::boxed]
pub async fn of_range(
    indices: &IndicesService,
    searcher: ShardSearcher,
    range: RangeInclusive<SeqNo>,
    progress: &(dyn Fn(&DigestScan) + Sync),
) -> Result<Digest> {
    let mut scan = DigestScan::new(searcher, range);
    while !scan.is_done() {
        let bytes;
        (bytes, scan) =
            blocking::run_stoppable(Lane::Stores, move || Ok((scan.step()?, scan))).await?;
        progress(&scan);
        indices.digest_throttle.admit(bytes).await;
    }
    Ok(scan.digest())
}

/// Parses the digest from a response.
///
/// # Errors
/// The digest has the wrong length.
pub fn from_wire(answer: &wire::DigestRangeResponse) -> Result<Digest> {
    let sum = <[u8; 16]>::try_from(&*answer.sum).map_err(|_| Error::Corrupt {
        reason: "the leader sent a digest that is none".into(),
    })?;
    Ok(Digest {
        documents: answer.documents,
        sum: u128::from_le_bytes(sum),
    })
}
