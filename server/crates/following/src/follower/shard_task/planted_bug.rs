//! The planted bug `ConfirmedAfterPromotion`. It is compiled only with debug assertions.

use super::feed;
use crate::CcrServices;
use crate::calls::{CALL_LIMIT, shard_ref};
use futures::StreamExt as _;
use std::sync::Arc;
use tandem_common::env::clock;
use tandem_indices::history::confirmations::HEARTBEAT;
use tandem_proto::history as wire;
use tandem_shard::IndexShard;
use tandem_state::ReplicationEntry;

/// Waits for the promotion of the shard, and then confirms whatever its old leader sends.
#[tandem_common::boxed]
pub(super) async fn go_on_confirming(
    services: CcrServices,
    entry: Arc<ReplicationEntry>,
    shard: Arc<IndexShard>,
) {
    let followed = shard.history().history;
    let mut changes = services.indices.changes();
    while !shard.is_closed() {
        if shard.history().history != followed {
            confirm_all(&services, &entry, &shard).await;
        }
        clock::timeout(HEARTBEAT / 4, changes.changed()).await;
    }
}

#[tandem_common::boxed]
async fn confirm_all(
    services: &CcrServices,
    entry: &ReplicationEntry,
    shard: &IndexShard,
) -> Option<()> {
    let fork = shard.history().lineage.forks.pop()?;
    let id = shard.shard_id();
    let begin = wire::ReadOperationsRequest {
        shard: Some(shard_ref(entry, id.shard)),
        from_seq_no: fork.fork.next().0,
        history_id: fork.parent.to_string(),
        ..wire::ReadOperationsRequest::default()
    };
    let follower = wire::FollowerRef {
        index: id.index.clone(),
        index_uuid: id.index_uuid.to_string(),
        ..wire::FollowerRef::default()
    };
    let up_to = |last| wire::FollowRequest {
        confirmed: last,
        taken: last,
        bytes_max: feed::BATCH_BYTES,
        ..wire::FollowRequest::default()
    };
    let mut last = fork.fork.0;
    let (requests, sent) = feed::requests(wire::FollowRequest {
        begin: Some(begin),
        follower: Some(follower),
        ..up_to(last)
    });
    let remote = services
        .remotes
        .get(&services.cluster.state(), &entry.leader_alias)
        .ok()?;
    let calls = remote.calls().await.ok()?;
    let opened = calls.follow_operations(sent, CALL_LIMIT).await;
    let mut responses = remote.noted(&calls, opened).await.ok()?;
    loop {
        if let Some(response) = clock::timeout(HEARTBEAT, responses.next()).await {
            last = response?
                .ok()?
                .operations
                .last()
                .map_or(last, |operation| operation.seq_no);
        }
        requests.send_replace(up_to(last));
    }
}
