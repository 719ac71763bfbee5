//! Compares a follower index with its leader, document by document, while both take traffic.
//!
//! Shards are compared one at a time. Replication is paused at the leader's current checkpoint, so that both sides get a searcher over the
//! same operations. Then replication resumes, and the digests of the two searchers are compared. If they differ, the range of sequence
//! numbers is bisected until it is small enough to report.

use super::CcrServices;
use super::api::{entry_of, refuse_member};
use super::calls::shard_ref;
use super::follow_progress::FollowProgress;
use super::pinned_searcher::{DIGEST_LIMIT, PinnedSearcher};
pub use super::reports::{Depth, Difference, VerifiedShard};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::transport::RemoteCluster;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, Error, PrimaryTerm, Result, SeqNo, poll_until};
use tandem_index::searcher::ShardSearcher;
use tandem_indices::history::digests;
use tandem_proto::history as wire;
use tandem_shard::IndexShard;
use tandem_shard::delta::Digest;
use tandem_state::ClusterState;

/// The timeout for the follower to reach the leader's checkpoint.
const LEVEL_LIMIT: Duration = Duration::from_secs(30);
/// The poll interval during that wait.
const LOOK_INTERVAL: Duration = Duration::from_millis(20);
/// Bisection stops at a range of at most this many sequence numbers.
const NAMED_RANGE: i64 = 16;

/// Compares every shard of a follower index.
///
/// # Errors
/// No replication is in progress, the index is in a group, a shard is not active, the leader does not respond, or the
/// deadline passes.
#[tandem_common::boxed]
pub async fn verify(services: &CcrServices, context: &Context, index: &str, depth: Depth) -> Result<Vec<VerifiedShard>> {
    refuse_member(&services.cluster.state(), context, index, "_verify")?;
    verify_in_time(services, context, index, depth).await
}

/// As [`verify`], also for a member of a group.
///
/// # Errors
/// As [`verify`].
#[tandem_common::boxed]
pub async fn verify_in_time(services: &CcrServices, context: &Context, index: &str, depth: Depth) -> Result<Vec<VerifiedShard>> {
    let late = || Error::Timeout { reason: format!("index [{index}] was not verified: the [timeout] has passed") };
    if context.remaining().is_zero() {
        return Err(late());
    }
    let outcome = clock::timeout(context.remaining(), verify_index(services, context, index, depth)).await;
    // A request to another node fails at the same moment, with an error that says less.
    let outcome = outcome.filter(|outcome| outcome.is_ok() || !context.remaining().is_zero()).unwrap_or_else(|| Err(late()));
    outcome.map_err(|error| name_pause(&services.cluster.state(), index, error))
}

/// Adds the pause of a follower to a timeout. A paused follower is not refused at once, because one that is level can be verified.
fn name_pause(state: &ClusterState, index: &str, error: Error) -> Error {
    let paused = state.replications.get(index).filter(|entry| entry.is_paused());
    let (Error::Timeout { reason }, Some(entry)) = (&error, paused) else { return error };
    let target = state.group_of_follower(index).map_or_else(|| index.to_owned(), |group| format!("_group/{}", group.name));
    Error::Timeout {
        reason: format!(
            "{reason}; its replication is paused ({}); if it is behind its leader, resume it with \
             [/_plugins/_replication/{target}/_resume] and verify again",
            entry.reason
        ),
    }
}

/// As [`verify_in_time`], but the deadline does not stop a shard on this node.
///
/// # Errors
/// As [`verify`].
pub async fn verify_index(services: &CcrServices, context: &Context, index: &str, depth: Depth) -> Result<Vec<VerifiedShard>> {
    let state = services.cluster.state();
    let source = services.source_of(entry_of(&state, index)?);
    let follower = state.index(index)?;
    let mut verified = Vec::new();
    for shard in 0..follower.number_of_shards() {
        let node = state.primary_node(&follower.uuid, shard).filter(|_| state.is_primary_started(&follower.uuid, shard));
        let inactive = || Error::UnavailableShards { reason: format!("[{index}][{shard}] primary shard is not active") };
        verified.push(source.verify_shard(services, context, node.ok_or_else(inactive)?, index, shard, depth).await?);
    }
    Ok(verified)
}

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// Verifies that a follower shard has the same contents as its leader.
    VerifyShard(index: String, shard: u32) -> VerifiedShard, "Verify" => "Verified" { verify_shard(services, &index, shard).await }
}

/// Compares a shard whose primary is on this node.
///
/// # Errors
/// The primary is not on this node, or the leader does not respond.
async fn verify_shard(services: &CcrServices, index: &str, number: u32) -> Result<VerifiedShard> {
    let state = services.cluster.state();
    let entry = entry_of(&state, index)?;
    let key = (entry.follower_uuid.clone(), number);
    let shard = services.primary_here(&key.0, key.1).await?;
    let progress = services.follow_progress(&key).unwrap_or_default();
    let remote = services.remotes.get(&state, &entry.leader_alias)?;
    let leader = shard_ref(entry, number);
    let primary_term = shard.primary_term();
    let held = Held::new(&progress).ok_or_else(|| Error::Rejected { reason: format!("[{index}][{number}] is being compared already") })?;
    let pinned = PinnedSearcher::new(&services.tasks, Arc::clone(&remote), leader.clone()).await.map_err(|error| match error {
        // The follower often has the same name, and exists.
        Error::IndexNotFound { index: missing } => {
            let detail = format!("it is the leader of [{index}] in the cluster [{}]", entry.leader_alias);
            Error::IndexNotFoundBecause { index: missing, detail }
        }
        other => other,
    })?;
    compare_at(&remote, (&shard, number, primary_term), &pinned.response, leader, held).await
}

/// Compares a shard with a searcher pinned on the leader.
async fn compare_at(
    remote: &RemoteCluster,
    (shard, number, primary_term): (&IndexShard, u32, Option<PrimaryTerm>),
    pinned: &wire::PinSearcherResponse,
    leader: wire::ShardRef,
    held: Held<'_>,
) -> Result<VerifiedShard> {
    let checkpoint = SeqNo(pinned.checkpoint);
    if pinned.history_id != shard.history().history.to_string() {
        let detail = format!("the leader is in history [{}], the follower in [{}]", pinned.history_id, shard.history().history);
        return Err(Error::HistoryMismatch { seq_no: checkpoint.0, detail });
    }
    held.go_on_to(checkpoint);
    let searcher = searcher_at((shard, primary_term), checkpoint, clock::now() + LEVEL_LIMIT).await?;
    // Both searchers are pinned, so replication can resume during the comparison.
    drop(held);
    let sides = Sides { remote, leader, pin_id: pinned.pin_id, follower: searcher };
    compare(number, checkpoint, |from, to| sides.digests(from, to)).await
}

/// A guard that pauses the replication of a shard until it is dropped.
struct Held<'a>(&'a FollowProgress);

impl<'a> Held<'a> {
    fn new(progress: &'a FollowProgress) -> Option<Self> {
        progress.hold().then(|| Self(progress))
    }

    fn go_on_to(&self, checkpoint: SeqNo) {
        self.0.hold_at(Some(checkpoint));
    }
}

impl Drop for Held<'_> {
    fn drop(&mut self) {
        self.0.hold_at(None);
    }
}

/// Waits for a searcher that sees exactly the operations up to `checkpoint`. The copy must stay the primary of `primary_term`, because the
/// hold does not stop another primary.
async fn searcher_at(
    (shard, primary_term): (&IndexShard, Option<PrimaryTerm>),
    checkpoint: SeqNo,
    deadline: Instant,
) -> Result<ShardSearcher> {
    let observe = || async {
        if shard.history().global_checkpoint >= checkpoint {
            shard.refresh().await?;
        }
        let searcher = shard.searcher();
        if primary_term.is_none() || shard.primary_term() != primary_term {
            return Err(Error::ShardNotReady { reason: format!("the primary of {} has changed during the comparison", shard.shard_id()) });
        }
        Ok(searcher)
    };
    let is_done = |seen: &Result<ShardSearcher>| !seen.as_ref().is_ok_and(|searcher| searcher.checkpoint < checkpoint);
    let searcher = poll_until(LOOK_INTERVAL, deadline.saturating_duration_since(clock::now()), observe, is_done).await?;
    let at = searcher.checkpoint;
    if at > checkpoint {
        let detail = format!("the follower is at [{at}], the leader at [{checkpoint}]");
        return Err(Error::HistoryMismatch { seq_no: checkpoint.0, detail });
    }
    if at < checkpoint {
        return Err(Error::Timeout { reason: format!("the follower did not reach [{checkpoint}] in time; it is at [{at}]") });
    }
    Ok(searcher)
}

struct Sides<'a> {
    remote: &'a RemoteCluster,
    leader: wire::ShardRef,
    pin_id: u64,
    follower: ShardSearcher,
}

/// Compares the documents up to `checkpoint`. `digests` returns the (follower, leader) digests of a range. Bisection checks the lower half
/// first, so it finds the first difference.
async fn compare<F>(shard: u32, checkpoint: SeqNo, digests: impl Fn(i64, i64) -> F) -> Result<VerifiedShard>
where
    F: Future<Output = Result<(Digest, Digest)>>,
{
    let (mut from, mut to) = (0, checkpoint.0.max(0));
    let mut found = digests(from, to).await?;
    let mut verified = VerifiedShard {
        shard,
        checkpoint: checkpoint.0,
        leader_documents: found.1.documents,
        follower_documents: found.0.documents,
        difference: None,
    };
    if found.0 == found.1 {
        return Ok(verified);
    }
    while to - from >= NAMED_RANGE {
        let middle = from + (to - from) / 2;
        let lower = digests(from, middle).await?;
        if lower.0 == lower.1 {
            from = middle + 1;
            found = digests(from, to).await?;
        } else {
            (to, found) = (middle, lower);
        }
    }
    let (here, there) = found;
    verified.difference = Some(Difference { from, to, leader_documents: there.documents, follower_documents: here.documents });
    Ok(verified)
}

impl Sides<'_> {
    /// Returns the (follower, leader) digests of a range.
    async fn digests(&self, from: i64, to: i64) -> Result<(Digest, Digest)> {
        let request = wire::DigestRangeRequest { shard: Some(self.leader.clone()), pin_id: self.pin_id, from_seq_no: from, to_seq_no: to };
        let here = digests::of_range(self.follower.clone(), SeqNo(from), SeqNo(to));
        let (here, there) = tokio::try_join!(here, self.remote.digest_range(request, DIGEST_LIMIT))?;
        Ok((here, digests::from_wire(&there)?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the digest of a range, for a shard whose documents have the sequence numbers `seq_nos`.
    fn digest(seq_nos: &[i64], from: i64, to: i64) -> Digest {
        let inside = seq_nos.iter().filter(|seq_no| (from..=to).contains(*seq_no));
        inside.fold(Digest::default(), |digest, seq_no| Digest {
            documents: digest.documents + 1,
            sum: digest.sum + (u128::from(seq_no.unsigned_abs()) + 1) * 7_919,
        })
    }

    async fn compared(here: &[i64], there: &[i64], checkpoint: i64) -> VerifiedShard {
        let digests = |from, to| std::future::ready(Ok((digest(here, from, to), digest(there, from, to))));
        compare(3, SeqNo(checkpoint), digests).await.unwrap()
    }

    #[tokio::test]
    async fn equal_sides_have_no_difference() {
        let same: Vec<i64> = (0..1_000).step_by(3).collect();
        let verified = compared(&same, &same, 1_000).await;
        assert_eq!((verified.difference, verified.leader_documents, verified.shard), (None, 334, 3));
        assert_eq!(compared(&[], &[], -1).await.difference, None);
    }

    #[tokio::test]
    async fn the_first_of_several_differences_is_named_in_a_small_range() {
        let there: Vec<i64> = (0..10_000).collect();
        for missing in [0, 1, 4_711, 9_998] {
            let here: Vec<i64> = there.iter().copied().filter(|seq_no| *seq_no != missing && *seq_no != 9_999).collect();
            let difference = compared(&here, &there, 9_999).await.difference.unwrap();
            assert!(difference.from <= missing && missing <= difference.to, "{missing} {difference:?}");
            assert!(difference.to - difference.from < NAMED_RANGE);
            assert!(difference.leader_documents > difference.follower_documents);
        }
    }

    #[tokio::test]
    async fn a_pin_that_is_lost_during_the_bisection_gives_no_verdict() {
        let digests = |from: i64, to: i64| {
            let gone = || Error::ShardNotReady { reason: "the searcher is no longer kept".into() };
            std::future::ready((to - from > 100).then(|| (digest(&[], from, to), digest(&[7], from, to))).ok_or_else(gone))
        };
        assert!(matches!(compare(0, SeqNo(1_000), digests).await, Err(Error::ShardNotReady { .. })));
    }

    #[test]
    fn a_second_verification_does_not_release_the_hold_of_the_first() {
        let progress = FollowProgress::default();
        let _first = Held::new(&progress).unwrap();
        assert!(Held::new(&progress).is_none());
        assert!(!progress.hold());
    }
}
