//! A searcher that is pinned on the leader for a verification.
//!
//! A task of its own holds the pin, because a verification is dropped wherever its timeout ends or
//! its caller hangs up.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::transport::RemoteCluster;
use tandem_common::env::clock;
use tandem_common::{Error, Result, Tasks, log};
use tandem_proto::history as wire;
use tokio::sync::oneshot;

/// How long one digest may take on the leader: it reads every document of the range, throttled. The
/// connection notices a leader that has gone.
pub(crate) const DIGEST_LIMIT: Duration = Duration::from_secs(24 * 3_600);
/// How often the pin is used. The leader drops one that has been idle for five minutes.
const KEEP_ALIVE: Duration = Duration::from_secs(60);
/// The timeout for pinning the searcher.
const PIN_LIMIT: Duration = Duration::from_secs(30);
/// The timeout for releasing it.
const RELEASE_LIMIT: Duration = Duration::from_secs(5);

/// A pin on the leader. Dropping it releases the pin.
pub(crate) struct PinnedSearcher {
    pub(crate) response: wire::PinSearcherResponse,
    _in_use: oneshot::Sender<()>,
}

impl PinnedSearcher {
    /// Pins a searcher of the leader's shard.
    ///
    /// # Errors
    /// The leader does not respond, or has too many pins.
    pub(crate) async fn new(
        tasks: &Tasks,
        remote: Arc<RemoteCluster>,
        shard: wire::ShardRef,
    ) -> Result<Self> {
        let (sender, receiver) = oneshot::channel();
        tasks.spawn("verify-pin", hold(remote, shard, sender));
        receiver.await.map_err(|_| Error::ShardNotReady {
            reason: "the node is stopping".into(),
        })?
    }
}

async fn hold(
    remote: Arc<RemoteCluster>,
    shard: wire::ShardRef,
    sender: oneshot::Sender<Result<PinnedSearcher>>,
) {
    let response = match remote
        .pin_searcher(
            wire::PinSearcherRequest {
                shard: Some(shard.clone()),
            },
            PIN_LIMIT,
        )
        .await
    {
        Ok(response) => response,
        Err(error) => {
            drop(sender.send(Err(error)));
            return;
        }
    };
    let pin_id = response.pin_id;
    let (in_use, dropped) = oneshot::channel();
    drop(sender.send(Ok(PinnedSearcher {
        response,
        _in_use: in_use,
    })));
    tokio::select! {
        biased;
        _ = dropped => {}
        never = keep_alive(&remote, &shard, pin_id) => match never {},
    }
    let release = wire::ReleaseSearcherRequest {
        shard: Some(shard.clone()),
        pin_id,
    };
    if let Err(error) = remote.release_searcher(release, RELEASE_LIMIT).await {
        log::info!(index = shard.index, shard = shard.shard, %error, "the leader keeps a searcher open until its keep-alive expires");
    }
}

/// Asks for the digest of an empty range now and then, because the follower's own digest may take
/// much longer than the leader's.
async fn keep_alive(remote: &RemoteCluster, shard: &wire::ShardRef, pin_id: u64) -> Infallible {
    loop {
        clock::sleep(KEEP_ALIVE).await;
        // If the pin is gone, the next real digest says so.
        let request = wire::DigestRangeRequest {
            shard: Some(shard.clone()),
            pin_id,
            from_seq_no: 1,
            to_seq_no: 0,
            by_murmur: false,
        };
        drop(remote.digest_range(request, KEEP_ALIVE).await);
    }
}
