//! The responses about lost writes.

use super::encode;
use crate::framework::typed::error_json;
use serde_json::value::RawValue;
use std::sync::Arc;
use tandem_api::replication::{
    ConflictKind, LostDefinitionJson, LostDiscardJson, LostFileJson, LostIndexErrorJson,
    LostIndexJson, LostListJson, LostNodeJson, LostPageJson, LostPurgeJson, LostReplayJson,
    LostRetiredJson, LostVersionJson, LostWriteJson, LostWriteState,
};
use tandem_common::IndexUuid;
use tandem_common::units::iso_time;
use tandem_failover::recovery::deleted::LostDefinition;
use tandem_failover::recovery::lost_writes::{
    Conflict, Item, Listing, LostIndex, Mark, NodeFailure, Outcome, Page, Report, Verdict,
};
use tandem_state::retired::Retired;

pub(super) fn lost_list_json(listing: Listing, definitions: Vec<LostDefinition>) -> LostListJson {
    let index = |(index, lost): (String, LostIndex)| LostIndexJson {
        index,
        pending: lost.counts.pending,
        replayed: lost.counts.replayed,
        discarded: lost.counts.discarded,
        unreadable_lines: lost.unreadable_lines,
        rolled_back: lost.is_rolled_back,
        saved_at: iso_time(lost.saved_at_millis),
        files: lost
            .files
            .into_iter()
            .map(|(node, name, size_in_bytes)| LostFileJson {
                node,
                name,
                size_in_bytes,
            })
            .collect(),
    };

    let definition = |saved: LostDefinition| LostDefinitionJson {
        id: saved.record.id.clone(),
        r#type: saved.record.definition.kind.clone(),
        name: saved.record.definition.name.clone(),
        saved_at: iso_time(saved.record.at_millis),
        deletion: saved.record.is_deletion(),
        conflict: saved.is_conflict,
        current_digest: saved.current_digest,
        differs: saved.differs,
        lost: saved.lost,
        current: saved.current,
    };

    let retired = |(id, saved): (IndexUuid, Arc<Retired>)| LostRetiredJson {
        id: id.as_str().to_owned(),
        index: saved.index.clone(),
        reason: saved.reason.to_string(),
        retired_at: iso_time(saved.at_millis),
        pending: saved.has_lost_writes,
        advice: format!(
            "POST /_plugins/_replication/_retired/{id}/_restore with another name as [index], then _reindex what the leader lacks"
        ),
    };

    LostListJson {
        indices: listing.indices.into_iter().map(index).collect(),
        retired: listing.retired.into_iter().map(retired).collect(),
        definitions: definitions.into_iter().map(definition).collect(),
        failures: nodes(&listing.failures),
    }
}

pub(super) fn lost_page_json(page: Page) -> LostPageJson {
    LostPageJson {
        writes: page.items.into_iter().map(write).collect(),
        next: encode(page.next.as_ref()),
        failures: nodes(&page.failures),
    }
}

pub(super) fn lost_replay_json(report: Report, dry_run: bool) -> LostReplayJson {
    let Report {
        written,
        present,
        discarded,
        conflicts,
        failed,
        items,
        errors,
        next,
        failures,
    } = report;

    LostReplayJson {
        dry_run,
        written,
        present,
        discarded,
        conflicts,
        failed,
        writes: items.into_iter().map(write).collect(),
        errors: errors
            .into_iter()
            .map(|(index, error)| LostIndexErrorJson {
                index,
                error: error_json(&error),
            })
            .collect(),
        next: encode(next.as_ref()),
        failures: nodes(&failures),
    }
}

pub(super) fn lost_discard_json(report: &Report) -> LostDiscardJson {
    LostDiscardJson {
        discarded: report.discarded,
        next: encode(report.next.as_ref()),
        failures: nodes(&report.failures),
    }
}

pub(super) fn lost_purge_json(failures: &[NodeFailure]) -> LostPurgeJson {
    LostPurgeJson {
        acknowledged: failures.is_empty(),
        failures: nodes(failures),
    }
}

fn nodes(failures: &[NodeFailure]) -> Vec<LostNodeJson> {
    failures
        .iter()
        .map(|failure| LostNodeJson {
            node: failure.node.clone(),
            error: error_json(&failure.error),
        })
        .collect()
}

fn write(item: Item) -> LostWriteJson {
    let Item {
        index,
        write,
        operations,
        saved_at_millis,
        mark,
        outcome,
    } = item;
    let (verdict, current) = outcome.map_or((None, None), |Outcome { verdict, current }| {
        (Some(verdict), current)
    });
    let (status, conflict, error) = match verdict {
        None if mark == Mark::Discarded => (LostWriteState::Discarded, None, None),
        None | Some(Verdict::Written) => (LostWriteState::Replayed, None, None),
        Some(Verdict::Ready) => (LostWriteState::Ready, None, None),
        Some(Verdict::Present) => (LostWriteState::Present, None, None),
        Some(Verdict::Conflict(conflict)) => (
            LostWriteState::Conflict,
            Some(conflict_kind(conflict)),
            None,
        ),
        Some(Verdict::Failed(error)) => (LostWriteState::Failed, None, Some(error_json(&error))),
    };

    let lost = version(
        write.version,
        write.seq_no,
        write.primary_term,
        write.source,
    );
    LostWriteJson {
        _index: index,
        _id: write.id,
        _routing: write.routing,
        operation: if write.is_deletion { "delete" } else { "index" }.to_owned(),
        operations,
        saved_at: iso_time(saved_at_millis),
        status,
        conflict,
        error,
        lost: (!write.is_deletion).then_some(lost),
        current: current.map(|current| {
            version(
                current.version,
                current.seq_no,
                current.primary_term,
                current.source,
            )
        }),
    }
}

fn version(number: i64, seq_no: i64, primary_term: u64, source: Option<String>) -> LostVersionJson {
    let source = source.and_then(|source| RawValue::from_string(source).ok());
    LostVersionJson {
        _version: number,
        _seq_no: seq_no,
        _primary_term: primary_term,
        _source: source,
    }
}

fn conflict_kind(conflict: Conflict) -> ConflictKind {
    match conflict {
        Conflict::Changed => ConflictKind::Changed,
        Conflict::Deleted => ConflictKind::Deleted,
        Conflict::Unknown => ConflictKind::Unknown,
        Conflict::IndexMissing => ConflictKind::IndexMissing,
        Conflict::FieldType => ConflictKind::FieldType,
    }
}
