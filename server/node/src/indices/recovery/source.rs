//! The primary's side of a recovery: how a copy can come up, and the lease that holds the history for it meanwhile.

use super::peer::{LEASE_SOURCE, lease_id};
use crate::indices::IndicesService;
use tandem_cluster::Command;
use tandem_cluster::command::{PrimaryClaim, ShardFailed};
use tandem_common::{AllocationId, Context, Error, IndexUuid, Result, SeqNo};
use tandem_engine::shard::{HistoryState, Lineage};
use tandem_proto::shard as wire;

/// Says how a copy can come up.
///
/// # Errors
/// This node does not have the active primary.
#[tandem_common::boxed]
pub async fn plan(indices: &IndicesService, context: &Context, request: wire::PlanRecoveryRequest) -> Result<wire::PlanRecoveryResponse> {
    let key = (IndexUuid(request.index_uuid), request.shard);
    let (shard, primary_term) = indices.active_primary(&key)?;
    let lineage: Lineage = serde_json::from_slice(&request.lineage)
        .map_err(|error| Error::illegal_argument(format!("the lineage of a copy cannot be read: {error}")))?;
    let copy = AllocationId(request.allocation_id);
    let here = shard.history();
    let lowest_needed = shard.leases().iter().map(|lease| lease.retaining_seq_no).min();
    let mut theirs = Theirs {
        lineage: &lineage,
        end: SeqNo(request.end),
        global_checkpoint: SeqNo(request.global_checkpoint),
        lowest_retained: SeqNo(request.lowest_retained),
    };
    let all_committed = was_cut_off(&here, &theirs);
    if all_committed {
        theirs.global_checkpoint = theirs.end;
    }
    if let Some(from) = goes_on_from(&here, &theirs, lowest_needed) {
        let id = lease_id(&copy);
        if shard.leases().iter().any(|lease| lease.id == id) {
            shard.remove_lease(&id).await?;
        }
        if shard.add_lease(&id, from, LEASE_SOURCE).await.is_ok() {
            return Ok(wire::PlanRecoveryResponse { by_operations: true, ..Default::default() });
        }
    }
    // What is to be thrown away must not count as in sync.
    if shard.copies_in_sync().contains(&copy) {
        let state = indices.cluster.state();
        let mine = state.primary(&key.0, key.1).and_then(|copy| copy.allocation_id.clone());
        let allocation_id = mine.ok_or_else(|| Error::ShardNotReady { reason: "the primary has moved".into() })?;
        let by = Some(PrimaryClaim { allocation_id, primary_term });
        let reason = "its log cannot go on".to_owned();
        let failed = ShardFailed { uuid: key.0, shard: key.1, allocation_id: copy.clone(), by, reason, in_favour_of: None };
        indices.cluster.submit(context, Command::ShardFailed(failed)).await?;
        shard.remove_copy(&copy);
        return Err(Error::ShardNotReady { reason: format!("the copy [{copy}] is made anew") });
    }
    // A delta saves what the copy has to give up, files would not.
    let by_delta = all_committed || differs_little(&here, &theirs, shard.stats().docs);
    Ok(wire::PlanRecoveryResponse { by_operations: false, by_delta, all_committed })
}

/// What is known of the log of a copy that wants to come up.
struct Theirs<'a> {
    lineage: &'a Lineage,
    end: SeqNo,
    global_checkpoint: SeqNo,
    lowest_retained: SeqNo,
}

/// Whether the history here was parted from theirs by hand, below the end of their log: what they have above may have been
/// acknowledged, whether or not they heard of it. Pure.
fn was_cut_off(here: &HistoryState, theirs: &Theirs<'_>) -> bool {
    let shared = here.lineage.last_shared(here.max_seq_no, theirs.lineage, theirs.end);
    let parted = |shared: SeqNo| here.lineage.history_at(shared.next()) != theirs.lineage.history_at(shared.next());
    shared.is_some_and(|shared| shared < theirs.end && parted(shared))
}

/// The first operation that a copy needs, if operations are all it needs: nothing that is committed there is unknown here, the
/// log here reaches back far enough, and theirs holds everything that leases ask for. Pure.
fn goes_on_from(here: &HistoryState, theirs: &Theirs<'_>, lowest_needed: Option<SeqNo>) -> Option<SeqNo> {
    let shared = here.lineage.last_shared(here.max_seq_no, theirs.lineage, theirs.end)?;
    let from = shared.next();
    let holds_leases = lowest_needed.is_none_or(|lowest| theirs.lowest_retained <= lowest || lowest >= from);
    (shared >= theirs.global_checkpoint && from >= here.lowest_retained && holds_leases).then_some(from)
}

/// Whether a copy shares so much that what differs is less than the whole: fewer operations lie above what both have than half of
/// the documents here. Pure.
fn differs_little(here: &HistoryState, theirs: &Theirs<'_>, documents: u64) -> bool {
    let Some(shared) = here.lineage.last_shared(here.global_checkpoint, theirs.lineage, theirs.global_checkpoint) else { return false };
    // Theirs is what a peer says: any number.
    let above = (here.max_seq_no.0.saturating_sub(shared.0)).saturating_add(theirs.global_checkpoint.0.saturating_sub(shared.0));
    shared > SeqNo::NONE && above.unsigned_abs() < documents / 2
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::{HistoryId, PrimaryTerm};

    #[test]
    fn operations_are_enough_while_nothing_is_lost_on_either_side() {
        let lineage = |terms: &[(i64, u64)]| {
            let mut lineage = Lineage::new(HistoryId("h".into()));
            terms.iter().for_each(|(seq_no, op_term)| lineage.note(SeqNo(*seq_no), PrimaryTerm(*op_term)));
            lineage
        };
        let here = |lowest: i64| HistoryState {
            history: HistoryId("h".into()),
            lineage: lineage(&[(0, 1), (10, 2)]),
            max_seq_no: SeqNo(20),
            global_checkpoint: SeqNo(20),
            lowest_retained: SeqNo(lowest),
        };
        let (same, old, other) = (lineage(&[(0, 1), (10, 2)]), lineage(&[(0, 1)]), Lineage::new(HistoryId("x".into())));
        // (here's lowest, their lineage, end, global, lowest, lowest lease, from)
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
        for (number, (lowest, lineage, end, global, retained, lease, expected)) in table.into_iter().enumerate() {
            let theirs = Theirs { lineage, end: SeqNo(end), global_checkpoint: SeqNo(global), lowest_retained: SeqNo(retained) };
            assert_eq!(goes_on_from(&here(lowest), &theirs, lease.map(SeqNo)), expected.map(SeqNo), "case {number}");
        }
        // (our lineage, their lineage, their end, whether they were cut off)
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
            let here = HistoryState { lineage: lineage.clone(), ..here(0) };
            let theirs = Theirs { lineage: theirs, end: SeqNo(end), global_checkpoint: SeqNo(9), lowest_retained: SeqNo(0) };
            assert_eq!(was_cut_off(&here, &theirs), expected, "case {number}");
        }
        // (their lineage, global, documents here, whether little differs)
        let table = [
            (&same, 15, 12, true),
            (&same, 15, 11, false),
            // They share up to 9: eleven operations here and two there.
            (&old, 11, 28, true),
            (&old, 11, 27, false),
            (&same, -1, 1000, false),
            (&same, i64::MAX, 1000, false),
            (&same, i64::MIN, 1000, false),
            (&other, 15, 1000, false),
        ];
        for (number, (lineage, global, documents, expected)) in table.into_iter().enumerate() {
            let end = SeqNo(global);
            let theirs = Theirs { lineage, end, global_checkpoint: end, lowest_retained: SeqNo(0) };
            assert_eq!(differs_little(&here(11), &theirs, documents), expected, "case {number}");
        }
    }
}
