//! Compares one follower shard with its leader, document by document, while both take traffic.
//!
//! Replication is paused at the leader's current checkpoint, so that both sides get a searcher over
//! the same operations. Then replication resumes, and the digests of the two searchers are
//! compared. If they differ, the range of sequence numbers is bisected until it is small enough to
//! report.

use super::{Difference, ShardProgress, VerifiedShard};
use crate::CcrServices;
use crate::api::entry_of;
use crate::calls::shard_ref;
use crate::follow_progress::FollowProgress;
use crate::pinned_searcher::{DIGEST_LIMIT, PinnedSearcher};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::transport::RemoteCluster;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, PrimaryTerm, Result, SeqNo, poll_until};
use tandem_index::searcher::ShardSearcher;
use tandem_indices::IndicesService;
use tandem_indices::history::digests;
use tandem_proto::history as wire;
use tandem_shard::IndexShard;
use tandem_shard::delta::{Digest, DigestScan};

/// The timeout for the follower to reach the leader's checkpoint.
const LEVEL_LIMIT: Duration = Duration::from_secs(30);
/// The poll interval during that wait.
const LOOK_INTERVAL: Duration = Duration::from_millis(20);
/// Bisection stops at a range of at most this many sequence numbers.
const NAMED_RANGE: i64 = 16;

/// Compares a shard whose primary is on this node.
///
/// # Errors
/// The primary is not on this node, or the leader does not respond.
pub(super) async fn verify_shard(
    services: &CcrServices,
    index: &str,
    number: u32,
) -> Result<VerifiedShard> {
    let state = services.cluster.state();
    let entry = entry_of(&state, index)?;
    let key = (entry.follower_uuid.clone(), number);
    let shard = services.primary_here(&key.0, key.1).await?;
    let progress = services.follow_progress(&key).unwrap_or_default();
    let remote = services.remotes.get(&state, &entry.leader_alias)?;
    let leader = shard_ref(entry, number);
    let primary_term = shard.primary_term();
    let held = Held::new(&progress).ok_or_else(|| Error::Rejected {
        reason: format!("[{index}][{number}] is being compared already"),
    })?;
    *progress.compared.lock() = ShardProgress::default();
    let pinned = PinnedSearcher::new(&services.tasks, Arc::clone(&remote), leader.clone())
        .await
        .map_err(|error| match error {
            // The follower often has the same name, and exists.
            Error::IndexNotFound { index: missing } => {
                let detail = format!(
                    "it is the leader of [{index}] in the cluster [{}]",
                    entry.leader_alias
                );
                Error::IndexNotFoundBecause {
                    index: missing,
                    detail,
                }
            }
            other => other,
        })?;
    compare_at(
        (&services.indices, &remote),
        (&shard, number, primary_term),
        &pinned.response,
        leader,
        held,
    )
    .await
}

/// Compares a shard with a searcher pinned on the leader.
async fn compare_at(
    (indices, remote): (&IndicesService, &RemoteCluster),
    (shard, number, primary_term): (&IndexShard, u32, Option<PrimaryTerm>),
    pinned: &wire::PinSearcherResponse,
    leader: wire::ShardRef,
    held: Held<'_>,
) -> Result<VerifiedShard> {
    let checkpoint = SeqNo(pinned.checkpoint);
    if pinned.history_id != shard.history().history.to_string() {
        let detail = format!(
            "the leader is in history [{}], the follower in [{}]",
            pinned.history_id,
            shard.history().history
        );
        return Err(Error::HistoryMismatch {
            seq_no: checkpoint.0,
            detail,
        });
    }
    held.go_on_to(checkpoint);
    let searcher = searcher_at(
        (shard, primary_term),
        checkpoint,
        clock::now() + LEVEL_LIMIT,
    )
    .await?;
    // Both searchers are pinned, so replication can resume during the comparison.
    let progress = held.0;
    drop(held);

    let sides = Sides {
        indices,
        remote,
        leader,
        pinned,
        follower: searcher,
        progress,
    };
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

/// Waits for a searcher that sees exactly the operations up to `checkpoint`. The copy must stay the
/// primary of `primary_term`, because the hold does not stop another primary.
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
            return Err(Error::ShardNotReady {
                reason: format!(
                    "the primary of {} has changed during the comparison",
                    shard.shard_id()
                ),
            });
        }
        Ok(searcher)
    };
    let is_done = |seen: &Result<ShardSearcher>| {
        !seen
            .as_ref()
            .is_ok_and(|searcher| searcher.checkpoint < checkpoint)
    };
    let searcher = poll_until(
        LOOK_INTERVAL,
        deadline.saturating_duration_since(clock::now()),
        observe,
        is_done,
    )
    .await?;
    let at = searcher.checkpoint;
    if at > checkpoint {
        let detail = format!("the follower is at [{at}], the leader at [{checkpoint}]");
        return Err(Error::HistoryMismatch {
            seq_no: checkpoint.0,
            detail,
        });
    }
    if at < checkpoint {
        return Err(Error::Timeout {
            reason: format!("the follower did not reach [{checkpoint}] in time; it is at [{at}]"),
        });
    }
    Ok(searcher)
}

struct Sides<'a> {
    indices: &'a IndicesService,
    remote: &'a RemoteCluster,
    leader: wire::ShardRef,
    pinned: &'a wire::PinSearcherResponse,
    follower: ShardSearcher,
    progress: &'a FollowProgress,
}

/// Compares the documents up to `checkpoint`. `digests` returns the (follower, leader) digests of a
/// range. Bisection checks the lower half first, so it finds the first difference.
async fn compare<F>(
    shard: u32,
    checkpoint: SeqNo,
    digests: impl Fn(i64, i64) -> F,
) -> Result<VerifiedShard>
where
    F: Future<Output = Result<(Digest, Digest)>>,
{
    let mut from = 0;
    let mut to = checkpoint.0.max(0);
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
            (from, found) = (
                middle + 1,
                (found.0.without(lower.0), found.1.without(lower.1)),
            );
        } else {
            (to, found) = (middle, lower);
        }
    }
    let (here, there) = found;
    verified.difference = Some(Difference {
        from,
        to,
        leader_documents: there.documents,
        follower_documents: here.documents,
    });
    Ok(verified)
}

impl Sides<'_> {
    /// Returns the (follower, leader) digests of a range.
    async fn digests(&self, from: i64, to: i64) -> Result<(Digest, Digest)> {
        let pin_id = self.pinned.pin_id;
        let request = wire::DigestRangeRequest {
            shard: Some(self.leader.clone()),
            pin_id,
            from_seq_no: from,
            to_seq_no: to,
            by_murmur: true,
        };
        let is_whole_shard = from == 0 && to >= self.pinned.checkpoint;
        let report = |scan: &DigestScan| {
            if is_whole_shard {
                *self.progress.compared.lock() = ShardProgress {
                    documents: scan.digest().documents,
                    fraction: scan.fraction_done(),
                };
            }
        };
        let here = digests::of_range(
            self.indices,
            self.follower.clone(),
            SeqNo(from)..=SeqNo(to),
            &report,
        );
        let (here, there) =
            tokio::try_join!(here, self.remote.digest_range(request, DIGEST_LIMIT))?;
        Ok((here, digests::from_wire(&there)?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the digest of a range, for a shard whose documents have the sequence numbers
    /// `seq_nos`.
    fn digest(seq_nos: &[i64], from: i64, to: i64) -> Digest {
        let inside = seq_nos
            .iter()
            .filter(|seq_no| (from..=to).contains(*seq_no));
        inside.fold(Digest::default(), |digest, seq_no| Digest {
            documents: digest.documents + 1,
            sum: digest.sum + (u128::from(seq_no.unsigned_abs()) + 1) * 7_919,
        })
    }

    async fn compared(here: &[i64], there: &[i64], checkpoint: i64) -> VerifiedShard {
        let digests =
            |from, to| std::future::ready(Ok((digest(here, from, to), digest(there, from, to))));
        compare(3, SeqNo(checkpoint), digests).await.unwrap()
    }

    #[tokio::test]
    async fn equal_sides_have_no_difference() {
        let same: Vec<i64> = (0..1_000).step_by(3).collect();
        let verified = compared(&same, &same, 1_000).await;
        assert_eq!(
            (
                verified.difference,
                verified.leader_documents,
                verified.shard
            ),
            (None, 334, 3)
        );
        assert_eq!(compared(&[], &[], -1).await.difference, None);
    }

    #[tokio::test]
    async fn the_first_of_several_differences_is_named_in_a_small_range() {
        let there: Vec<i64> = (0..10_000).collect();
        for missing in [0, 1, 4_711, 9_998] {
            let here: Vec<i64> = there
                .iter()
                .copied()
                .filter(|seq_no| *seq_no != missing && *seq_no != 9_999)
                .collect();
            let difference = compared(&here, &there, 9_999).await.difference.unwrap();
            assert!(
                difference.from <= missing && missing <= difference.to,
                "{missing} {difference:?}"
            );
            assert!(difference.to - difference.from < NAMED_RANGE);
            assert!(difference.leader_documents > difference.follower_documents);
        }
    }

    #[tokio::test]
    async fn a_pin_that_is_lost_during_the_bisection_gives_no_verdict() {
        let digests = |from: i64, to: i64| {
            let gone = || Error::ShardNotReady {
                reason: "the searcher is no longer kept".into(),
            };
            std::future::ready(
                (to - from > 100)
                    .then(|| (digest(&[], from, to), digest(&[7], from, to)))
                    .ok_or_else(gone),
            )
        };
        assert!(matches!(
            compare(0, SeqNo(1_000), digests).await,
            Err(Error::ShardNotReady { .. })
        ));
    }

    #[test]
    fn a_second_verification_does_not_release_the_hold_of_the_first() {
        let progress = FollowProgress::default();
        let _first = Held::new(&progress).unwrap();
        assert!(Held::new(&progress).is_none());
        assert!(!progress.hold());
    }
}
