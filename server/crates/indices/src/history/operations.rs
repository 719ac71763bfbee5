//! Serves operations starting at a sequence number, but only if both translogs agree on the
//! preceding operation.

use super::guard::{self, CHANGES, Need};
use super::{HistoryServices, active_shard, elsewhere, shard_key, shard_of};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Error, HistoryId, PrimaryTerm, Result, SeqNo, Subject};
use tandem_proto::history as wire;
use tandem_shard::{HistoryState, IndexShard, LoggedKind, LoggedOperation};
use tandem_state::ClusterState;

/// The longest that a caller may wait for new operations.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// The maximum size of one response. A single larger operation is sent alone.
const BYTES_MAX: u32 = 32 << 20;

/// Waits until there is an operation at `from_seq_no` or the metadata is newer than the caller's.
/// Then returns the available operations, up to the global checkpoint.
#[tandem_common::boxed]
pub async fn read(
    services: &HistoryServices,
    context: &Context,
    request: wire::ReadOperationsRequest,
) -> Result<wire::ReadOperationsResponse> {
    let shard = request.shard.clone();
    let answer = serve(services, context, request).await?;
    // Check again after the wait: a pending pull must not return operations written after its role
    // was revoked.
    guard::check(
        &services.access,
        context,
        shard.as_ref(),
        Need::Permission(CHANGES),
    )?;
    Ok(answer)
}

async fn serve(
    services: &HistoryServices,
    context: &Context,
    request: wire::ReadOperationsRequest,
) -> Result<wire::ReadOperationsResponse> {
    if let Some(calls) = elsewhere(
        services,
        context,
        request.shard.as_ref(),
        Need::Permission(CHANGES),
    )? {
        let relayed = wire::ReadOperationsRequest {
            relayed: true,
            ..request
        };
        return calls.read_operations(relayed, context.remaining()).await;
    }

    let shard = shard_of(services, context, request.shard.as_ref()).await?;
    check_position(&shard, &request)?;

    let wait = Duration::from_millis(u64::from(request.wait_millis)).min(WAIT_MAX);
    let checkpoint = if suspends_async_durability(context, &request) {
        tokio::select! {
            biased;
            checkpoint = shard.wait_global_checkpoint(SeqNo(request.from_seq_no), wait) => checkpoint,
            () = wait_for_news(services, context, &request) => shard.history().global_checkpoint,
        }
    } else {
        shard.history().global_checkpoint
    };

    // An index that was deleted meanwhile is reported as such. The shard only knows that it was
    // closed.
    let shard = active_shard(
        &services.indices,
        &services.cluster.state(),
        request.shard.as_ref(),
    )?;
    batch(services, context, &shard, &request, checkpoint).await
}

/// Whether the request waits for the global checkpoint, which suspends `async` durability. A
/// recovering replica copies only what is committed, so it does not. Pure.
fn suspends_async_durability(context: &Context, request: &wire::ReadOperationsRequest) -> bool {
    request.wait_millis > 0 || is_for_follower(context, request)
}

/// Whether the request comes from another cluster, and not from a replica in this one.
fn is_for_follower(context: &Context, request: &wire::ReadOperationsRequest) -> bool {
    request.relayed || context.subject != Subject::Node
}

/// Checks that the shard's translog continues the caller's.
pub(super) fn check_position(
    shard: &IndexShard,
    request: &wire::ReadOperationsRequest,
) -> Result<()> {
    let from = SeqNo(request.from_seq_no);
    if from < SeqNo(0) {
        return Err(Error::illegal_argument(format!(
            "no operation has the sequence number [{from}]"
        )));
    }
    check_match(
        &shard.history(),
        shard.primary_term(),
        from,
        request.previous_op_term.map(PrimaryTerm),
        &HistoryId(request.history_id.clone()),
    )
}

/// Builds one response, without waiting for operations. `checkpoint` is the global checkpoint.
#[tandem_common::boxed]
pub(super) async fn batch(
    services: &HistoryServices,
    context: &Context,
    shard: &IndexShard,
    request: &wire::ReadOperationsRequest,
    checkpoint: SeqNo,
) -> Result<wire::ReadOperationsResponse> {
    let from = SeqNo(request.from_seq_no);
    let began = clock::now();
    let mut operations = if checkpoint >= from && request.bytes_max > 0 {
        // Reads by replicas in this cluster do not queue behind followers.
        let _turn = match context.subject {
            Subject::Node if !request.relayed => None,
            _ => Some(
                services
                    .indices
                    .leader_reads()
                    .turn(&services.cluster.state())
                    .await?,
            ),
        };
        shard
            .operations(from, request.bytes_max.min(BYTES_MAX) as usize)
            .await?
    } else {
        Vec::new()
    };

    // Operations written since the shard forked to another history must not reach a follower of the
    // old one.
    check_position(shard, request)?;
    if request.operations_max > 0 {
        operations.truncate(request.operations_max as usize);
    }
    let is_all = operations
        .last()
        .map_or(from > checkpoint, |last| last.seq_no >= checkpoint);

    let operations: Vec<wire::Operation> = operations.into_iter().map(to_wire).collect();
    let bytes = bytes_of(&operations);
    let key = shard_key(request.shard.as_ref());
    if request.bytes_max > 0 {
        services.indices.leader_reads().count(
            &key,
            operations.len() as u64,
            bytes,
            clock::now().saturating_duration_since(began),
        );
    }

    let behind = if is_all {
        bytes
    } else {
        let stats = shard.stats();
        bytes_behind(
            from,
            checkpoint,
            stats.history_operations,
            stats.history_bytes,
        )
    };

    // Read the state after the operations, so that it includes every mapping that they need.
    let state = services.cluster.state();
    let index = state.index_by_uuid(&key.0);

    // Writes that were acknowledged under `async` durability may have been synced since
    // `checkpoint` was read.
    let acknowledged = if request.bytes_max == 0 {
        Some(
            shard
                .acknowledged_unsynced()
                .unwrap_or_else(|| shard.history().global_checkpoint),
        )
    } else {
        None
    };

    Ok(wire::ReadOperationsResponse {
        operations,
        global_checkpoint: checkpoint.0,
        mapping_version: index.map_or(0, |index| index.mapping.version),
        settings_version: index.map_or(0, |index| index.settings_version),
        aliases_version: index.map_or(0, |index| index.aliases_version),
        history_id: request.history_id.clone(),
        bytes_behind: behind,
        incarnation: state.incarnations.current().id,
        acknowledged: acknowledged
            .filter(|seq_no| *seq_no > checkpoint)
            .map(|seq_no| seq_no.0),
        ..wire::ReadOperationsResponse::default()
    })
}

/// Estimates the bytes of the operations from `from` to `checkpoint`, from the mean size in the
/// translog. Pure.
pub fn bytes_behind(from: SeqNo, checkpoint: SeqNo, operations: u64, bytes: u64) -> u64 {
    let behind = u64::try_from(checkpoint.0 - from.0 + 1).unwrap_or(0);
    let estimate = u128::from(behind) * u128::from(bytes) / u128::from(operations.max(1));
    u64::try_from(estimate).unwrap_or(u64::MAX)
}

/// The size of operations, in bytes.
pub fn bytes_of(operations: &[wire::Operation]) -> u64 {
    let size = |operation: &wire::Operation| {
        operation.id.len()
            + operation.routing.as_ref().map_or(0, String::len)
            + operation.source.as_ref().map_or(0, bytes::Bytes::len)
    };
    operations
        .iter()
        .map(|operation| size(operation) as u64)
        .sum()
}

/// Resolves once [`has_metadata_changed`] is true. Never resolves if the deadline passes first.
async fn wait_for_news(
    services: &HistoryServices,
    context: &Context,
    request: &wire::ReadOperationsRequest,
) {
    if !services
        .cluster
        .wait_until(context, |state| has_metadata_changed(state, request))
        .await
    {
        std::future::pending().await
    }
}

/// Whether the index has newer metadata than the caller, is closed or is gone.
pub(super) fn has_metadata_changed(
    state: &ClusterState,
    request: &wire::ReadOperationsRequest,
) -> bool {
    state
        .index_by_uuid(&shard_key(request.shard.as_ref()).0)
        .is_none_or(|index| {
            index.mapping.version > request.mapping_version
                || request
                    .settings_version
                    .is_some_and(|known| index.settings_version > known)
                || request
                    .aliases_version
                    .is_some_and(|known| index.aliases_version > known)
                || !state.is_replicable(index)
        })
}

/// Whether the record before `from` is the same in both logs. Pure.
fn check_match(
    here: &HistoryState,
    primary_term: Option<PrimaryTerm>,
    from: SeqNo,
    previous: Option<PrimaryTerm>,
    history: &HistoryId,
) -> Result<()> {
    let before = SeqNo(from.0 - 1);
    if here.history != *history {
        return Err(mismatch(
            before,
            format!(
                "the leader is in history [{}], the follower in [{history}]",
                here.history
            ),
        ));
    }

    if before > here.global_checkpoint {
        // A restarted primary has all that earlier ones committed, but its global checkpoint is
        // stale until its in-sync copies answer.
        let is_inherited = previous.is_some()
            && previous != primary_term
            && previous == here.lineage.op_term_at(before);
        if is_inherited && before <= here.max_seq_no {
            return Err(Error::ShardNotReady {
                reason: format!(
                    "the global checkpoint of the leader has not reached [{before}] yet"
                ),
            });
        }
        return Err(mismatch(
            before,
            format!(
                "the leader has [{}] at most: {OLDER}",
                here.global_checkpoint
            ),
        ));
    }

    match (previous, here.lineage.op_term_at(before)) {
        (Some(theirs), Some(ours)) if theirs != ours => Err(mismatch(
            before,
            format!(
                "it was written under term [{ours}] on the leader and [{theirs}] on the follower: {OLDER}"
            ),
        )),
        _ => Ok(()),
    }
}

/// The likely cause of a mismatch, for the error message.
const OLDER: &str = "it has lost what was followed, or was put back to an older state";

fn mismatch(seq_no: SeqNo, detail: String) -> Error {
    Error::HistoryMismatch {
        seq_no: seq_no.0,
        detail,
    }
}

/// Converts an operation to its wire message.
pub fn to_wire(operation: LoggedOperation) -> wire::Operation {
    wire::Operation {
        seq_no: operation.seq_no.0,
        op_term: operation.op_term.0,
        mapping_version: operation.mapping_version,
        operation_id: operation.operation_id,
        version: operation.version,
        id: operation.id,
        routing: operation.routing,
        fresh: operation.fresh,
        source: match operation.kind {
            LoggedKind::Index { source } => Some(source),
            LoggedKind::Delete => None,
        },
    }
}

/// Parses an operation from its wire message.
pub fn from_wire(operation: wire::Operation) -> LoggedOperation {
    LoggedOperation {
        seq_no: SeqNo(operation.seq_no),
        op_term: PrimaryTerm(operation.op_term),
        mapping_version: operation.mapping_version,
        operation_id: operation.operation_id,
        version: operation.version,
        id: operation.id,
        routing: operation.routing,
        fresh: operation.fresh,
        kind: match operation.source {
            Some(source) => LoggedKind::Index { source },
            None => LoggedKind::Delete,
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::Action;
    use tandem_shard::Lineage;

    #[test]
    fn a_follower_suspends_async_durability_and_a_recovering_replica_does_not() {
        let suspends = |subject, relayed, wait_millis| {
            let request = wire::ReadOperationsRequest {
                relayed,
                wait_millis,
                ..wire::ReadOperationsRequest::default()
            };
            suspends_async_durability(
                &Context::with_timeout(subject, Action("t"), WAIT_MAX),
                &request,
            )
        };
        assert!(!suspends(Subject::Node, false, 0), "a recovering replica");
        assert!(
            suspends(Subject::Node, false, 1),
            "a node that waits for operations"
        );
        assert!(
            suspends(Subject::Node, true, 0),
            "a follower through another node"
        );
        assert!(
            suspends(
                Subject::RemoteCluster {
                    uuid: "u".into(),
                    name: "n".into()
                },
                false,
                0
            ),
            "a follower"
        );
    }

    #[test]
    fn a_follower_above_a_stale_global_checkpoint_waits_if_the_translog_has_its_last_operation() {
        let history = HistoryId("h".into());
        let mut lineage = Lineage::new(history.clone());
        lineage.note(SeqNo(0), PrimaryTerm(1));
        let here = HistoryState {
            history: history.clone(),
            lineage,
            max_seq_no: SeqNo(9),
            global_checkpoint: SeqNo(5),
            lowest_retained: SeqNo(0),
        };
        let check = |primary_term, last: i64, op_term| {
            check_match(
                &here,
                Some(PrimaryTerm(primary_term)),
                SeqNo(last + 1),
                Some(PrimaryTerm(op_term)),
                &history,
            )
        };
        assert!(check(3, 5, 1).is_ok());
        assert!(matches!(check(3, 9, 1), Err(Error::ShardNotReady { .. })));
        for (primary_term, last, op_term) in [(1, 9, 1), (3, 9, 2), (3, 10, 1)] {
            assert!(
                matches!(
                    check(primary_term, last, op_term),
                    Err(Error::HistoryMismatch { .. })
                ),
                "{primary_term} {last} {op_term}"
            );
        }
    }

    #[test]
    fn the_lag_in_bytes_is_estimated_from_the_mean_operation_size() {
        assert_eq!(bytes_behind(SeqNo(10), SeqNo(9), 5, 500), 0);
        assert_eq!(bytes_behind(SeqNo(10), SeqNo(12), 5, 500), 300);
        assert_eq!(
            bytes_behind(SeqNo(0), SeqNo(i64::MAX - 1), 1, u64::MAX),
            u64::MAX
        );
        assert_eq!(bytes_behind(SeqNo(0), SeqNo(3), 0, 0), 0);
    }
}
