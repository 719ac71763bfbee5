//! The source side of a delta resync: serves a pinned state of a primary to a follower or replica
//! that has most of its documents.

use super::guard::{self, FILE_CHUNK, Need, VALIDATE};
use super::packed_vectors::{self, document_sources};
use super::pins::{Holder, PinLimits, Pins};
use super::{HistoryServices, elsewhere, pinned_for, shard_key, shard_of};
use crate::ShardKey;
use crate::recovery::peer;
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, PrimaryTerm, Result, SeqNo, blocking};
use tandem_proto::history as wire;
use tandem_shard::delta::{
    DeltaBegin, DeltaDocument, DeltaRequest, DeltaSource, DocumentChunk, LiveChunk, SeqNoSet,
    Tombstone, TombstoneChunk,
};
use tandem_shard::{HistoryState, Lineage};
use wire::read_delta_request::Part;

/// A pinned state is released after this long without a read. The target may be busy for a while
/// between two requests.
const IDLE_LIMIT: Duration = Duration::from_secs(300);
/// The maximum number of pinned states. Each retains old files, and a little memory per document
/// that the target lacks.
pub const PINNED_MAX: usize = 16;

/// The delta sources pinned on this node.
pub type PinnedDeltas = Pins<(ShardKey, Arc<DeltaSource>)>;

/// Creates an empty registry of delta sources.
pub(crate) fn pinned_deltas() -> PinnedDeltas {
    let many = "shards are the sources of deltas";
    let gone = "the state is no longer pinned";
    Pins::new(PinLimits {
        max: PINNED_MAX,
        idle: IDLE_LIMIT,
        many,
        gone,
    })
}

/// Parses the lineage in a message.
pub fn read_lineage(bytes: &[u8]) -> Result<Lineage> {
    serde_json::from_slice(bytes).map_err(|error| {
        Error::illegal_argument(format!("the lineage of a copy cannot be read: {error}"))
    })
}

/// Compares a copy's history with the primary's. Returns the last shared operation, whether the
/// copy can catch up by replaying operations, and if not, whether a fork is the cause.
///
/// # Errors
/// The primary is not active.
#[tandem_common::boxed]
pub async fn compare(
    services: &HistoryServices,
    context: &Context,
    request: wire::CompareHistoryRequest,
) -> Result<wire::CompareHistoryResponse> {
    if let Some(calls) = elsewhere(
        services,
        context,
        request.shard.as_ref(),
        Need::Permission(VALIDATE),
    )? {
        return calls.compare_history(request, context.remaining()).await;
    }
    let shard = shard_of(services, context, request.shard.as_ref()).await?;
    let theirs = read_lineage(&request.lineage)?;
    let end = SeqNo(request.max_seq_no);
    let here = shard.history();
    let lineage = if here.history == theirs.history {
        Bytes::new()
    } else {
        to_bytes(&here.lineage)?
    };
    Ok(wire::CompareHistoryResponse {
        lineage,
        ..compared(&here, &theirs, end)
    })
}

/// Compares the local history with that of a copy whose translog ends at `end`. A pure function.
fn compared(here: &HistoryState, theirs: &Lineage, end: SeqNo) -> wire::CompareHistoryResponse {
    let shared = here
        .lineage
        .last_shared(here.global_checkpoint, theirs, end);
    let whole = shared == Some(end);
    let alike = here.history == theirs.history;
    let at_fork = here
        .lineage
        .forks
        .iter()
        .any(|fork| Some(fork.fork) == shared);
    wire::CompareHistoryResponse {
        shared: shared.map(|shared| shared.0),
        by_operations: whole && alike && here.lowest_retained <= end.next(),
        forked: !alike && (whole || at_fork),
        lineage: Bytes::new(),
    }
}

/// Pins the shard's current state and takes a retention lease on the operations after it.
///
/// # Errors
/// The copies share too little history or none; too many states are pinned; the primary is not
/// active.
#[tandem_common::boxed]
pub async fn begin(
    services: &HistoryServices,
    context: &Context,
    request: wire::BeginDeltaRequest,
) -> Result<wire::BeginDeltaResponse> {
    guard::check_lease(&services.access, context, &request.lease_id)?;
    let mut answer = pin(services, context, request).await?;
    if guard::hides_leases(&services.access, context) {
        answer.leases = Bytes::from_static(b"[]");
    }
    Ok(answer)
}

async fn pin(
    services: &HistoryServices,
    context: &Context,
    request: wire::BeginDeltaRequest,
) -> Result<wire::BeginDeltaResponse> {
    if let Some(calls) = elsewhere(
        services,
        context,
        request.shard.as_ref(),
        Need::Permission(FILE_CHUNK),
    )? {
        return calls.begin_delta(request, context.remaining()).await;
    }
    let shard = shard_of(services, context, request.shard.as_ref()).await?;
    let pinned = services.indices.pinned_deltas();
    let holder = Holder {
        id: (shard_key(request.shard.as_ref()), request.lease_id.clone()),
        keeps_alive: request.keeps_alive,
    };
    pinned.make_room(&holder)?;
    let lineage = read_lineage(&request.lineage)?;
    let is_replica = peer::copy_of(&request.lease_id).is_some();
    match shard
        .leases()
        .into_iter()
        .find(|lease| lease.id == request.lease_id)
    {
        // The replicas have this history too, so a follower that copies the translog finds it after
        // a failed attempt or a failover.
        Some(lease)
            if request.whole_log
                && !is_replica
                && lease.retaining_seq_no <= shard.history().global_checkpoint =>
        {
            shard
                .renew_lease(&lease.id, lease.retaining_seq_no, &request.lease_source)
                .await?;
        }
        // The lease of an earlier attempt: the target has not reached that state, and may recover
        // differently this time.
        Some(lease) => shard.remove_lease(&lease.id).await?,
        None => {}
    }
    let source = shard
        .begin_delta(DeltaRequest {
            lineage,
            max_seq_no: SeqNo(request.max_seq_no),
            lease: request.lease_id,
            lease_source: request.lease_source,
            whole_log: request.whole_log,
            is_replica,
        })
        .await?;
    let begin = source.begin();
    let stats = shard.stats();
    let document_bytes = stats.index_bytes() / stats.docs.max(1);
    let answer = wire::BeginDeltaResponse {
        pin_id: 0,
        shared: begin.shared.0,
        checkpoint: begin.checkpoint.0,
        lineage: to_bytes(&begin.lineage)?,
        mapping_version: begin.mapping_version,
        operation_id_max: begin.operation_id_max,
        live_shared: begin.live_shared,
        live_above: begin.live_above,
        bytes_expected: begin.live_above * document_bytes,
        lowest_retained: shard.history().lowest_retained.0,
        leases: to_bytes(&shard.leases())?,
    };
    Ok(wire::BeginDeltaResponse {
        pin_id: pinned.add((shard_key(request.shard.as_ref()), source), Some(holder))?,
        ..answer
    })
}

/// Returns one chunk of a pinned state: live sequence numbers, documents or tombstones.
///
/// # Errors
/// The state is no longer pinned; a requested document is not live.
#[tandem_common::boxed]
pub async fn read(
    services: &HistoryServices,
    context: &Context,
    request: wire::ReadDeltaRequest,
) -> Result<wire::DeltaPart> {
    if let Some(calls) = elsewhere(
        services,
        context,
        request.shard.as_ref(),
        Need::Permission(FILE_CHUNK),
    )? {
        return calls.read_delta(request, context.remaining()).await;
    }
    let source = pinned_for(
        services.indices.pinned_deltas().get(request.pin_id)?,
        request.shard.as_ref(),
    )?;
    let part = request
        .part
        .ok_or_else(|| Error::illegal_argument("the part is missing"))?;
    let mut answer = blocking::run(move || {
        let shared = source.begin().shared;
        Ok(match part {
            Part::LiveFrom(from) => live_to_wire(source.live_from(SeqNo(from))),
            Part::DocumentsFrom(from) => documents_to_wire(source.documents_from(SeqNo(from))?),
            Part::Wanted(set) => {
                documents_to_wire(source.fetch_live(&SeqNoSet::decode(&set, shared)?)?)
            }
            Part::TombstonesFrom(from) => tombstones_to_wire(source.tombstones_from(SeqNo(from))),
        })
    })
    .await?;
    if request.accepts_packed_vectors {
        packed_vectors::pack(
            &services.cluster.state(),
            request.shard.as_ref(),
            document_sources(&mut answer),
        )
        .await?;
    }
    Ok(answer)
}

/// Releases a pinned state.
///
/// # Errors
/// The caller is not an allowed follower.
#[tandem_common::boxed]
pub async fn end(
    services: &HistoryServices,
    context: &Context,
    request: wire::EndDeltaRequest,
) -> Result<wire::EndDeltaResponse> {
    if let Some(calls) = elsewhere(services, context, request.shard.as_ref(), Need::Release)? {
        return calls.end_delta(request, context.remaining()).await;
    }
    services.indices.pinned_deltas().remove(request.pin_id);
    Ok(wire::EndDeltaResponse {})
}

/// Parses the description of the pinned state from a response.
pub(super) fn begin_from_wire(answer: &wire::BeginDeltaResponse) -> Result<DeltaBegin> {
    let lineage = serde_json::from_slice(&answer.lineage).map_err(|error| Error::Corrupt {
        reason: format!("the lineage of the source cannot be read: {error}"),
    })?;
    Ok(DeltaBegin {
        shared: SeqNo(answer.shared),
        checkpoint: SeqNo(answer.checkpoint),
        lineage,
        mapping_version: answer.mapping_version,
        operation_id_max: answer.operation_id_max,
        live_shared: answer.live_shared,
        live_above: answer.live_above,
    })
}

/// Returns the checksum of a part's contents. Delta data goes straight into the index and is never
/// checked against a translog.
fn checksum(part: &wire::DeltaPart) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    let mut text = |bytes: &[u8]| {
        hasher.update(&(bytes.len() as u64).to_le_bytes());
        hasher.update(bytes);
    };
    text(&part.live);
    text(&part.next.unwrap_or(-1).to_le_bytes());
    for document in &part.documents {
        text(document.id.as_bytes());
        text(document.routing.as_deref().unwrap_or_default().as_bytes());
        text(&document.source);
        text(
            [
                document.seq_no.to_le_bytes(),
                document.op_term.to_le_bytes(),
                document.version.to_le_bytes(),
            ]
            .as_flattened(),
        );
    }
    for tombstone in &part.tombstones {
        text(tombstone.id.as_bytes());
        text(
            [
                tombstone.seq_no.to_le_bytes(),
                tombstone.op_term.to_le_bytes(),
                tombstone.version.to_le_bytes(),
            ]
            .as_flattened(),
        );
    }
    hasher.finalize()
}

fn sealed(part: wire::DeltaPart) -> wire::DeltaPart {
    wire::DeltaPart {
        crc32: checksum(&part),
        ..part
    }
}

/// Returns the part if its checksum matches, and [`Error::Corrupt`] otherwise.
pub(super) fn checked(part: wire::DeltaPart) -> Result<wire::DeltaPart> {
    if checksum(&part) == part.crc32 {
        return Ok(part);
    }
    Err(Error::Corrupt {
        reason: "a part of a delta was damaged on its way".into(),
    })
}

fn live_to_wire(chunk: LiveChunk) -> wire::DeltaPart {
    let next = chunk.next.map(|next| next.0);
    sealed(wire::DeltaPart {
        next,
        live: Bytes::from(chunk.bits),
        ..wire::DeltaPart::default()
    })
}

/// Extracts the live sequence numbers from a part.
pub(super) fn live_from_wire(part: wire::DeltaPart) -> LiveChunk {
    LiveChunk {
        bits: part.live.to_vec(),
        next: part.next.map(SeqNo),
    }
}

fn documents_to_wire(chunk: DocumentChunk) -> wire::DeltaPart {
    let document = |document: DeltaDocument| wire::DeltaDocument {
        id: document.id,
        routing: document.routing,
        seq_no: document.seq_no.0,
        op_term: document.op_term.0,
        version: document.version,
        source: document.source,
    };
    let documents = chunk.documents.into_iter().map(document).collect();
    sealed(wire::DeltaPart {
        next: chunk.next.map(|next| next.0),
        documents,
        ..wire::DeltaPart::default()
    })
}

/// Extracts the documents from a part.
pub(super) fn documents_from_wire(part: wire::DeltaPart) -> DocumentChunk {
    let document = |document: wire::DeltaDocument| DeltaDocument {
        id: document.id,
        routing: document.routing,
        seq_no: SeqNo(document.seq_no),
        op_term: PrimaryTerm(document.op_term),
        version: document.version,
        source: document.source,
    };
    DocumentChunk {
        documents: part.documents.into_iter().map(document).collect(),
        next: part.next.map(SeqNo),
    }
}

fn tombstones_to_wire(chunk: TombstoneChunk) -> wire::DeltaPart {
    let tombstone = |tombstone: Tombstone| wire::DeltaTombstone {
        id: tombstone.id,
        seq_no: tombstone.seq_no.0,
        op_term: tombstone.op_term.0,
        version: tombstone.version,
    };
    let tombstones = chunk.tombstones.into_iter().map(tombstone).collect();
    sealed(wire::DeltaPart {
        next: chunk.next.map(|next| next.0),
        tombstones,
        ..wire::DeltaPart::default()
    })
}

/// Extracts the tombstones from a part.
pub(super) fn tombstones_from_wire(part: wire::DeltaPart) -> TombstoneChunk {
    let tombstone = |tombstone: wire::DeltaTombstone| Tombstone {
        id: tombstone.id,
        seq_no: SeqNo(tombstone.seq_no),
        op_term: PrimaryTerm(tombstone.op_term),
        version: tombstone.version,
    };
    TombstoneChunk {
        tombstones: part.tombstones.into_iter().map(tombstone).collect(),
        next: part.next.map(SeqNo),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::HistoryId;

    fn documents() -> DocumentChunk {
        let document = |id: &str, routing: Option<&str>, seq_no| DeltaDocument {
            id: id.into(),
            routing: routing.map(str::to_owned),
            seq_no: SeqNo(seq_no),
            op_term: PrimaryTerm(3),
            version: 2,
            source: Bytes::from_static(b"{\"a\":1}"),
        };
        DocumentChunk {
            documents: vec![document("a", None, 4), document("b", Some("r"), 9)],
            next: Some(SeqNo(12)),
        }
    }

    #[test]
    fn parts_round_trip_and_corrupt_parts_are_rejected() {
        let part = documents_to_wire(documents());
        assert_eq!(
            documents_from_wire(checked(part.clone()).unwrap()),
            documents()
        );
        let damages: [fn(&mut wire::DeltaPart); 7] = [
            |part| part.next = None,
            |part| part.live = Bytes::from_static(b"x"),
            |part| part.documents.truncate(1),
            |part| part.documents[0].id.push('x'),
            |part| part.documents[1].routing = None,
            |part| part.documents[1].source = Bytes::from_static(b"{\"a\":2}"),
            |part| part.documents[1].version = 3,
        ];
        for (number, damage) in damages.into_iter().enumerate() {
            let mut part = part.clone();
            damage(&mut part);
            assert!(
                matches!(checked(part), Err(Error::Corrupt { .. })),
                "damage {number}"
            );
        }
        let live = LiveChunk {
            bits: vec![1, 2],
            next: None,
        };
        assert_eq!(
            live_from_wire(checked(live_to_wire(live.clone())).unwrap()),
            live
        );
        let tombstone = Tombstone {
            id: "t".into(),
            seq_no: SeqNo(4),
            op_term: PrimaryTerm(1),
            version: 7,
        };
        let tombstones = TombstoneChunk {
            tombstones: vec![tombstone],
            next: None,
        };
        assert_eq!(
            tombstones_from_wire(checked(tombstones_to_wire(tombstones.clone())).unwrap()),
            tombstones
        );
    }

    #[test]
    fn replay_suffices_if_the_copy_has_not_diverged_and_the_operations_are_retained() {
        let mut lineage = Lineage::new(HistoryId("h".into()));
        lineage.note(SeqNo(0), PrimaryTerm(1));
        let here = |lowest| HistoryState {
            history: lineage.history.clone(),
            lineage: lineage.clone(),
            max_seq_no: SeqNo(20),
            global_checkpoint: SeqNo(18),
            lowest_retained: SeqNo(lowest),
        };
        let mut forked = lineage.clone();
        forked.fork(HistoryId("f".into()), SeqNo(9));
        forked.note(SeqNo(10), PrimaryTerm(1000));
        let table = [
            (0, &lineage, 9, Some(9), true),
            (10, &lineage, 9, Some(9), true),
            (11, &lineage, 9, Some(9), false),
            // The copy's operations above the local global checkpoint are not known to be
            // committed.
            (0, &lineage, 19, Some(18), false),
            (0, &forked, 12, Some(9), false),
            (0, &Lineage::new(HistoryId("x".into())), 9, None, false),
        ];
        for (number, (lowest, theirs, end, shared, by_operations)) in table.into_iter().enumerate()
        {
            let expected = wire::CompareHistoryResponse {
                shared,
                by_operations,
                ..Default::default()
            };
            assert_eq!(
                compared(&here(lowest), theirs, SeqNo(end)),
                expected,
                "case {number}"
            );
        }
        // Now the source has forked. The fork is reported as the cause unless the histories
        // diverged earlier through lost operations.
        let mut older = lineage.clone();
        older.note(SeqNo(5), PrimaryTerm(2));
        let elsewhere = HistoryState {
            history: forked.history.clone(),
            lineage: forked.clone(),
            ..here(0)
        };
        for (theirs, end, forked) in [
            (&lineage, 12, true),
            (&lineage, 9, true),
            (&lineage, 4, true),
            (&older, 9, false),
            (&forked, 12, false),
        ] {
            assert_eq!(
                compared(&elsewhere, theirs, SeqNo(end)).forked,
                forked,
                "{theirs:?} {end}"
            );
        }
    }
}
