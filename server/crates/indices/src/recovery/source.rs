//! The primary's side of peer recovery: chooses the method, and adds a retention lease for the
//! operations that the replica needs.

use super::peer::{LEASE_SOURCE, lease_id};
use crate::IndicesService;
use tandem_common::{AllocationId, Context, Error, IndexUuid, Result, SeqNo};
use tandem_proto::shard as wire;
use tandem_shard::{HistoryState, Lineage};
use tandem_state::command::{Command, PrimaryClaim, ShardFailed};

/// Decides whether a replica recovers by operations, by delta resync or by files.
///
/// # Errors
/// This node does not have the active primary.
#[tandem_common::boxed]
pub async fn plan(
    indices: &IndicesService,
    context: &Context,
    request: wire::PlanRecoveryRequest,
) -> Result<wire::PlanRecoveryResponse> {
    let key = (IndexUuid(request.index_uuid), request.shard);
    let (shard, primary_term) = indices.active_primary(&key)?;
    let lineage: Lineage = serde_json::from_slice(&request.lineage).map_err(|error| {
        Error::illegal_argument(format!("the lineage of a copy cannot be read: {error}"))
    })?;
    let copy = AllocationId(request.allocation_id);
    let here = shard.history();
    let lowest_needed = shard
        .leases()
        .iter()
        .map(|lease| lease.retaining_seq_no)
        .min();
    let mut theirs = ReplicaLog {
        lineage: &lineage,
        end: SeqNo(request.end),
        global_checkpoint: SeqNo(request.global_checkpoint),
        lowest_retained: SeqNo(request.lowest_retained),
    };
    let all_committed = was_cut_off(&here, &theirs);
    if all_committed {
        theirs.global_checkpoint = theirs.end;
    }
    if let Some(from) = replay_start(&here, &theirs, lowest_needed) {
        let id = lease_id(&copy);
        if shard.leases().iter().any(|lease| lease.id == id) {
            shard.remove_lease(&id).await?;
        }
        if shard.add_lease(&id, from, LEASE_SOURCE).await.is_ok() {
            return Ok(wire::PlanRecoveryResponse {
                by_operations: true,
                ..Default::default()
            });
        }
    }
    // A copy must leave the in-sync set before its data is discarded.
    if shard.copies_in_sync().contains(&copy) {
        let state = indices.cluster.state();
        let mine = state
            .primary(&key.0, key.1)
            .and_then(|copy| copy.allocation_id.clone());
        let allocation_id = mine.ok_or_else(|| Error::ShardNotReady {
            reason: "the primary has moved".into(),
        })?;
        let by = Some(PrimaryClaim {
            allocation_id,
            primary_term,
        });
        let reason = "its log cannot go on".to_owned();
        let failed = ShardFailed {
            uuid: key.0,
            shard: key.1,
            allocation_id: copy.clone(),
            by,
            reason,
            in_favour_of: None,
        };
        indices
            .cluster
            .submit(context, Command::ShardFailed(failed))
            .await?;
        shard.remove_copy(&copy);
        return Err(Error::ShardNotReady {
            reason: format!("the copy [{copy}] is made anew"),
        });
    }
    // A delta resync saves the documents that the replica must drop. A file-based recovery would
    // lose them.
    let by_delta = all_committed || differs_little(&here, &theirs, shard.stats().docs);
    Ok(wire::PlanRecoveryResponse {
        by_operations: false,
        by_delta,
        all_committed,
    })
}

/// The translog state that the recovering replica reported.
struct ReplicaLog<'a> {
    lineage: &'a Lineage,
    end: SeqNo,
    global_checkpoint: SeqNo,
    lowest_retained: SeqNo,
}

/// Returns whether an operator forced the primary's history to fork before the end of the replica's
/// translog. The replica's operations after the fork may have been acknowledged, even those above
/// its global checkpoint. Pure.
fn was_cut_off(here: &HistoryState, theirs: &ReplicaLog<'_>) -> bool {
    let shared = here
        .lineage
        .last_shared(here.max_seq_no, theirs.lineage, theirs.end);
    let parted = |shared: SeqNo| {
        here.lineage.history_at(shared.next()) != theirs.lineage.history_at(shared.next())
    };
    shared.is_some_and(|shared| shared < theirs.end && parted(shared))
}

/// Returns the first sequence number to send, if the replica can recover by operations alone. The
/// primary must have all of the replica's committed operations and retain the missing ones, and the
/// replica's translog must cover all retention leases. Pure.
fn replay_start(
    here: &HistoryState,
    theirs: &ReplicaLog<'_>,
    lowest_needed: Option<SeqNo>,
) -> Option<SeqNo> {
    let shared = here
        .lineage
        .last_shared(here.max_seq_no, theirs.lineage, theirs.end)?;
    let from = shared.next();
    let holds_leases =
        lowest_needed.is_none_or(|lowest| theirs.lowest_retained <= lowest || lowest >= from);
    (shared >= theirs.global_checkpoint && from >= here.lowest_retained && holds_leases)
        .then_some(from)
}

/// Returns whether a delta resync is cheaper than a full copy: the operations after the last shared
/// one, on both sides together, number less than half of the primary's documents. Pure.
fn differs_little(here: &HistoryState, theirs: &ReplicaLog<'_>, documents: u64) -> bool {
    let Some(shared) = here.lineage.last_shared(
        here.global_checkpoint,
        theirs.lineage,
        theirs.global_checkpoint,
    ) else {
        return false;
    };
    // Saturate, because the replica's checkpoint is unvalidated input.
    let above = (here.max_seq_no.0.saturating_sub(shared.0))
        .saturating_add(theirs.global_checkpoint.0.saturating_sub(shared.0));
    shared > SeqNo::NONE && above.unsigned_abs() < documents / 2
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::{HistoryId, PrimaryTerm};

    #[test]
    fn recovery_by_operations_needs_complete_history_on_both_sides() {
        let lineage = |terms: &[(i64, u64)]| {
            let mut lineage = Lineage::new(HistoryId("h".into()));
            terms
                .iter()
                .for_each(|(seq_no, op_term)| lineage.note(SeqNo(*seq_no), PrimaryTerm(*op_term)));
            lineage
        };
        let here = |lowest: i64| HistoryState {
            history: HistoryId("h".into()),
            lineage: lineage(&[(0, 1), (10, 2)]),
            max_seq_no: SeqNo(20),
            global_checkpoint: SeqNo(20),
            lowest_retained: SeqNo(lowest),
        };
        let same = lineage(&[(0, 1), (10, 2)]);
        let old = lineage(&[(0, 1)]);
        let other = Lineage::new(HistoryId("x".into()));
        // (primary's lowest retained; replica's lineage, end, global checkpoint, lowest retained;
        // lowest lease; expected start)
        let table = [
            (0, &same, 15, 12, 0, None, Some(16)),
            (0, &old, 13, 9, 0, None, Some(10)),
            (0, &old, 13, 11, 0, None, None),
            (11, &old, 9, 9, 0, None, None),
            (0, &other, 9, 9, 0, None, None),
            (0, &same, 15, 12, 8, Some(4), None),
            (0, &same, 15, 12, 4, Some(4), Some(16)),
            (0, &same, 15, 12, 16, Some(17), Some(16)),
        ];
        for (number, (lowest, lineage, end, global, retained, lease, expected)) in
            table.into_iter().enumerate()
        {
            let theirs = ReplicaLog {
                lineage,
                end: SeqNo(end),
                global_checkpoint: SeqNo(global),
                lowest_retained: SeqNo(retained),
            };
            assert_eq!(
                replay_start(&here(lowest), &theirs, lease.map(SeqNo)),
                expected.map(SeqNo),
                "case {number}"
            );
        }
        // (primary's lineage, replica's lineage, replica's end, expected)
        let mut forked = same.clone();
        forked.fork(HistoryId("f".into()), SeqNo(20));
        let table = [
            (&forked, &same, 20, false),
            (&forked, &same, 21, true),
            (&forked, &forked, 21, false),
            (&same, &old, 13, false),
            (&same, &other, 13, false),
        ];
        for (number, (lineage, theirs, end, expected)) in table.into_iter().enumerate() {
            let here = HistoryState {
                lineage: lineage.clone(),
                ..here(0)
            };
            let theirs = ReplicaLog {
                lineage: theirs,
                end: SeqNo(end),
                global_checkpoint: SeqNo(9),
                lowest_retained: SeqNo(0),
            };
            assert_eq!(was_cut_off(&here, &theirs), expected, "case {number}");
        }
        // (replica's lineage, replica's global checkpoint, primary's documents, expected)
        let table = [
            (&same, 15, 12, true),
            (&same, 15, 11, false),
            // The last shared operation is 9. The primary has eleven more, the replica two.
            (&old, 11, 28, true),
            (&old, 11, 27, false),
            (&same, -1, 1000, false),
            (&same, i64::MAX, 1000, false),
            (&same, i64::MIN, 1000, false),
            (&other, 15, 1000, false),
        ];
        for (number, (lineage, global, documents, expected)) in table.into_iter().enumerate() {
            let end = SeqNo(global);
            let theirs = ReplicaLog {
                lineage,
                end,
                global_checkpoint: end,
                lowest_retained: SeqNo(0),
            };
            assert_eq!(
                differs_little(&here(11), &theirs, documents),
                expected,
                "case {number}"
            );
        }
    }
}
