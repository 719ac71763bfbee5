//! The replica's end of a replication stream: it matches its translog with the primary's, and
//! appends the operations that follow.

use super::routing_of;
use crate::recovery::peer;
use crate::{IndicesService, ShardKey};
use std::sync::Arc;
use tandem_common::{AllocationId, Context, Error, PrimaryTerm, Result, SeqNo};
use tandem_proto::shard as wire;
use tandem_shard::RetentionLease;
use tandem_state::ClusterState;

/// On a replica, finds the last operation that it shares with the primary.
///
/// # Errors
/// The copy is not open on this node, the sender is a stale primary, the translogs have too little
/// in common, or the replica has possibly acknowledged operations that the primary lacks.
#[tandem_common::boxed]
pub async fn match_copy(
    indices: &IndicesService,
    _context: &Context,
    request: wire::MatchRequest,
) -> Result<wire::MatchResponse> {
    let (key, id, primary_term) = read_ref(request.copy)?;
    let (shard, session) = indices.copy(&key, &id).ok_or_else(|| not_here(&id))?;
    let lineage = serde_json::from_slice(&request.lineage).map_err(|error| {
        Error::illegal_argument(format!("the lineage of a primary cannot be read: {error}"))
    })?;

    shard.activate_replica(primary_term).await?;
    indices.note_replica(&key, &id, primary_term);

    // This check must precede the match, which would truncate the acknowledged operations that the
    // primary has lost.
    if let Some(began) = request
        .recovered_max_seq_no
        .filter(|began| shard.has_more_than(primary_term, &lineage, SeqNo(*began)))
    {
        let detail = format!(
            "this copy goes up to [{}], the log of the primary to [{began}]",
            shard.history().max_seq_no
        );
        return Err(Error::HistoryMismatch {
            seq_no: began,
            detail,
        });
    }

    let last = shard
        .match_log(primary_term, &lineage, SeqNo(request.end))
        .await?;
    if shard.ceiling().is_some() {
        // The copy may just have learned of its promotion, which lifts the ceiling.
        indices.changed(&key);
    }
    Ok(wire::MatchResponse {
        last: last.0,
        session: session.0,
    })
}

/// On a replica, appends the next operations from the primary.
///
/// # Errors
/// The copy is not open on this node, the sender is a stale primary, or the sequence numbers have a
/// gap.
#[tandem_common::boxed]
pub async fn append_to_copy(
    indices: &IndicesService,
    context: &Context,
    request: wire::ReplicateRequest,
) -> Result<wire::ReplicateResponse> {
    let (key, id, primary_term) = read_ref(request.copy)?;
    let (shard, _) = indices.copy(&key, &id).ok_or_else(|| not_here(&id))?;

    let mapping_version = request
        .operations
        .iter()
        .map(|operation| operation.mapping_version)
        .max();
    if let Some(version) = mapping_version
        .filter(|version| *version > shard.mapping().version && shard.ceiling().is_none())
    {
        // The mapping update was committed before the primary wrote the operation, so it will reach
        // this node, unless a delay has begun.
        let newer = |state: &ClusterState| {
            let index = state.index_by_uuid(&key.0)?;
            (index.mapping.version >= version || state.holds_back(index))
                .then(|| Arc::clone(&index.mapping))
        };
        let mapping = indices.cluster.wait_for(context, newer).await;
        shard.set_mapping(mapping.ok_or_else(|| Error::ShardNotReady {
            reason: format!("mapping version [{version}] has not arrived"),
        })?);
    }

    let count = request.operations.len() as u64;
    let operations = request
        .operations
        .into_iter()
        .map(crate::history::operations::from_wire)
        .collect();
    let previous = SeqNo(request.previous);
    let global = SeqNo(request.global_checkpoint);
    let progress = shard
        .append_as_replica(primary_term, previous, operations, global, context.deadline)
        .await?;
    if count > 0
        && routing_of(&indices.cluster.state(), &key, &id).is_some_and(|copy| !copy.is_started())
    {
        indices.note_recovered(&key, count);
    }

    // Replace the retention leases only now that the append has verified the sender's primary term.
    if let Some(leases) = &request.leases {
        let leases: Vec<RetentionLease> = serde_json::from_slice(leases).map_err(|error| {
            Error::illegal_argument(format!("the leases of a primary cannot be read: {error}"))
        })?;
        excuse_recoveries(shard.replace_leases(leases.clone()).await, &leases)?;
    }
    Ok(wire::ReplicateResponse {
        local_checkpoint: progress.local_checkpoint.0,
        refreshed_checkpoint: progress.refreshed_checkpoint.0,
    })
}

/// Drops the error of a replica that has stored `leases` and lacks only history that peer
/// recoveries hold. A recovery leases all that the primary retains, and each copy trims on its own,
/// so a healthy replica may have less. Only the leases of other holders must be served after a
/// promotion: a recovery can start again. Pure.
fn excuse_recoveries(replaced: Result<()>, leases: &[RetentionLease]) -> Result<()> {
    let Err(Error::HistoryNotAvailable { lowest, .. }) = replaced else {
        return replaced;
    };
    let needed = leases
        .iter()
        .filter(|lease| peer::copy_of(&lease.id).is_none())
        .map(|lease| lease.retaining_seq_no.0)
        .min();
    match needed {
        Some(from) if from < lowest => Err(Error::HistoryNotAvailable { from, lowest }),
        _ => Ok(()),
    }
}

fn read_ref(copy: Option<wire::CopyRef>) -> Result<(ShardKey, AllocationId, PrimaryTerm)> {
    let copy = copy.ok_or_else(|| Error::illegal_argument("the copy is missing"))?;
    Ok((
        (tandem_common::IndexUuid(copy.index_uuid), copy.shard),
        AllocationId(copy.allocation_id),
        PrimaryTerm(copy.primary_term),
    ))
}

fn not_here(id: &AllocationId) -> Error {
    Error::ShardNotReady {
        reason: format!("the copy [{id}] is not open here"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_needs_the_history_of_every_lease_but_those_of_peer_recoveries() {
        let lease = |id: &str, from| RetentionLease {
            id: id.to_owned(),
            retaining_seq_no: SeqNo(from),
            timestamp: 0,
            source: String::new(),
        };
        let recovery = lease(&peer::lease_id(&AllocationId("target".into())), 0);
        let lacks = |from| Error::HistoryNotAvailable { from, lowest: 2 };
        let table = [
            (vec![recovery.clone()], Ok(())),
            (vec![recovery.clone(), lease("follower", 2)], Ok(())),
            (vec![recovery.clone(), lease("follower", 1)], Err(lacks(1))),
            (vec![lease("follower", 0)], Err(lacks(0))),
        ];
        for (leases, expected) in table {
            assert_eq!(
                excuse_recoveries(Err(lacks(0)), &leases),
                expected,
                "{leases:?}"
            );
        }
        let other = Error::internal("the leases were not stored");
        assert_eq!(
            excuse_recoveries(Err(other.clone()), &[recovery]),
            Err(other)
        );
    }
}
