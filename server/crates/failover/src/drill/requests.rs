//! The requests about drills that a node handles.

use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Error, PrimaryTerm, Result, SeqNo, join_in_batches};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;

/// How many shards of a node flush at once.
const AT_ONCE: usize = 32;

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// Pins a commit of each of these primaries for a drill, and returns their checkpoints in the
    /// same order.
    PinCommits { #[serde(rename = "rehearsal")] drill: String, shards: Vec<ShardKey> } -> Vec<SeqNo>, "Rehearsal/Pin" => "Rehearsal/Pinned" {
        pin(services, context, &drill, &shards).await
    }
    /// Waits until the pinned primaries have these operations, and returns the highest of their op
    /// terms.
    ReachPoint { #[serde(rename = "rehearsal")] drill: String, shards: Vec<(ShardKey, SeqNo)>, limit: Duration } -> PrimaryTerm,
    "Rehearsal/Reach" => "Rehearsal/Reached" {
        reach(services, &drill, &shards, limit).await
    }
}

#[tandem_common::boxed]
async fn pin(
    services: &CcrServices,
    context: &Context,
    drill: &str,
    shards: &[ShardKey],
) -> Result<Vec<SeqNo>> {
    // A node releases the pins of a drill that it does not know.
    let is_known = services
        .cluster
        .wait_until(context, |state| state.drills.get(drill).is_ok())
        .await;
    if !is_known {
        return Err(Error::Timeout {
            reason: format!("a node has not heard of drill [{drill}]"),
        });
    }
    let pinning: Vec<_> = shards
        .iter()
        .map(|key| services.indices.pin_for_branch(drill, key))
        .collect();
    join_in_batches(AT_ONCE, pinning)
        .await
        .into_iter()
        .collect()
}

#[tandem_common::boxed]
async fn reach(
    services: &CcrServices,
    drill: &str,
    shards: &[(ShardKey, SeqNo)],
    limit: Duration,
) -> Result<PrimaryTerm> {
    let began = clock::now();
    let mut highest = PrimaryTerm(0);
    for (key, seq_no) in shards {
        let point = services.indices.branch_point(drill, key)?;
        highest = highest.max(
            point
                .reach(*seq_no, limit.saturating_sub(began.elapsed()))
                .await?,
        );
    }
    Ok(highest)
}
