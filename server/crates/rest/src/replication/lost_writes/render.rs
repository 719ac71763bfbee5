//! The responses about lost writes.

use super::encode;
use crate::framework::typed::{ErrorJson, Nullable, response};
use serde_json::Value;
use serde_json::value::RawValue;
use std::sync::Arc;
use tandem_common::IndexUuid;
use tandem_common::units::iso_time;
use tandem_failover::deleted::LostDefinition;
use tandem_failover::lost_writes::{Conflict, Item, Listing, LostIndex, Mark, NodeFailure, Outcome, Page, Report, Verdict};
use tandem_state::retired::Retired;

#[response]
pub(super) struct LostListJson {
    indices: Vec<LostIndexJson>,
    retired: Vec<LostRetiredJson>,
    definitions: Vec<LostDefinitionJson>,
    failures: Vec<LostNodeJson>,
}

/// An index that was retired whole. No replay covers its writes; `advice` says how to get them back.
#[response]
struct LostRetiredJson {
    id: String,
    index: String,
    reason: String,
    retired_at: String,
    advice: String,
}

/// The documents of an index that have a lost write. Copies on several nodes count once.
#[response]
struct LostIndexJson {
    index: String,
    pending: u64,
    replayed: u64,
    discarded: u64,
    unreadable_lines: u64,
    rolled_back: bool,
    saved_at: String,
    files: Vec<LostFileJson>,
}

#[response]
struct LostFileJson {
    node: String,
    name: String,
    size_in_bytes: u64,
}

/// A definition that was given up. `lost` and `current` are left out if they may hold a secret.
#[response]
struct LostDefinitionJson {
    id: String,
    r#type: String,
    name: String,
    saved_at: String,
    /// Whether what was lost is its deletion, which a restore repeats.
    deletion: bool,
    conflict: bool,
    /// For `if_digest` of a restore.
    current_digest: Option<String>,
    differs: Vec<String>,
    lost: Option<Value>,
    current: Option<Value>,
}

/// A node that may have lost writes which the response does not cover.
#[response]
struct LostNodeJson {
    node: String,
    error: ErrorJson,
}

#[response]
pub(super) struct LostPageJson {
    writes: Vec<LostWriteJson>,
    next: Nullable<String>,
    failures: Vec<LostNodeJson>,
}

/// The last lost operation on a document. `lost` is `null` for a deletion.
#[response]
struct LostWriteJson {
    _index: String,
    _id: String,
    _routing: Option<String>,
    operation: &'static str,
    operations: u32,
    saved_at: String,
    status: &'static str,
    conflict: Option<&'static str>,
    error: Option<ErrorJson>,
    lost: Nullable<LostVersionJson>,
    current: Option<LostVersionJson>,
}

#[response]
struct LostVersionJson {
    _version: i64,
    _seq_no: i64,
    _primary_term: u64,
    _source: Option<Box<RawValue>>,
}

/// What a replay has done. `writes` has the first conflicts and failures.
#[response]
pub(super) struct LostReplayJson {
    dry_run: bool,
    written: u64,
    present: u64,
    discarded: u64,
    conflicts: u64,
    failed: u64,
    writes: Vec<LostWriteJson>,
    errors: Vec<LostIndexErrorJson>,
    next: Nullable<String>,
    failures: Vec<LostNodeJson>,
}

#[response]
struct LostIndexErrorJson {
    index: String,
    error: ErrorJson,
}

#[response]
pub(super) struct LostDiscardJson {
    discarded: u64,
    next: Nullable<String>,
    failures: Vec<LostNodeJson>,
}

#[response]
pub(super) struct LostPurgeJson {
    acknowledged: bool,
    failures: Vec<LostNodeJson>,
}

impl LostListJson {
    pub(super) fn of(listing: Listing, definitions: Vec<LostDefinition>) -> Self {
        let index = |(index, one): (String, LostIndex)| LostIndexJson {
            index,
            pending: one.counts.pending,
            replayed: one.counts.replayed,
            discarded: one.counts.discarded,
            unreadable_lines: one.unreadable_lines,
            rolled_back: one.is_rolled_back,
            saved_at: iso_time(one.saved_at_millis),
            files: one.files.into_iter().map(|(node, name, size_in_bytes)| LostFileJson { node, name, size_in_bytes }).collect(),
        };
        let definition = |one: LostDefinition| LostDefinitionJson {
            id: one.record.id.clone(),
            r#type: one.record.definition.kind.clone(),
            name: one.record.definition.name.clone(),
            saved_at: iso_time(one.record.at_millis),
            deletion: one.record.is_deletion(),
            conflict: one.is_conflict,
            current_digest: one.current_digest,
            differs: one.differs,
            lost: one.lost,
            current: one.current,
        };
        let retired = |(id, one): (IndexUuid, Arc<Retired>)| LostRetiredJson {
            id: id.as_str().to_owned(),
            index: one.index.clone(),
            reason: one.reason.to_string(),
            retired_at: iso_time(one.at_millis),
            advice: format!(
                "POST /_plugins/_replication/_retired/{id}/_restore with another name as [index], then _reindex what the leader lacks"
            ),
        };
        Self {
            indices: listing.indices.into_iter().map(index).collect(),
            retired: listing.retired.into_iter().map(retired).collect(),
            definitions: definitions.into_iter().map(definition).collect(),
            failures: nodes(&listing.failures),
        }
    }
}

impl LostPageJson {
    pub(super) fn of(page: Page) -> Self {
        Self { writes: page.items.into_iter().map(write).collect(), next: encode(page.next.as_ref()), failures: nodes(&page.failures) }
    }
}

impl LostReplayJson {
    pub(super) fn of(report: Report, dry_run: bool) -> Self {
        let Report { written, present, discarded, conflicts, failed, items, errors, next, failures } = report;
        Self {
            dry_run,
            written,
            present,
            discarded,
            conflicts,
            failed,
            writes: items.into_iter().map(write).collect(),
            errors: errors.into_iter().map(|(index, error)| LostIndexErrorJson { index, error: ErrorJson::of(&error) }).collect(),
            next: encode(next.as_ref()),
            failures: nodes(&failures),
        }
    }
}

impl LostDiscardJson {
    pub(super) fn of(report: &Report) -> Self {
        Self { discarded: report.discarded, next: encode(report.next.as_ref()), failures: nodes(&report.failures) }
    }
}

impl LostPurgeJson {
    pub(super) fn of(failures: &[NodeFailure]) -> Self {
        Self { acknowledged: failures.is_empty(), failures: nodes(failures) }
    }
}

fn nodes(failures: &[NodeFailure]) -> Vec<LostNodeJson> {
    failures.iter().map(|failure| LostNodeJson { node: failure.node.clone(), error: ErrorJson::of(&failure.error) }).collect()
}

fn write(item: Item) -> LostWriteJson {
    let Item { index, write, operations, saved_at_millis, mark, outcome } = item;
    let (verdict, current) = outcome.map_or((None, None), |Outcome { verdict, current }| (Some(verdict), current));
    let (status, conflict, error) = match verdict {
        None if mark == Mark::Discarded => ("discarded", None, None),
        None | Some(Verdict::Written) => ("replayed", None, None),
        Some(Verdict::Ready) => ("ready", None, None),
        Some(Verdict::Present) => ("present", None, None),
        Some(Verdict::Conflict(conflict)) => ("conflict", Some(conflict_name(conflict)), None),
        Some(Verdict::Failed(error)) => ("failed", None, Some(ErrorJson::of(&error))),
    };
    let lost = version(write.version, write.seq_no, write.primary_term, write.source);
    LostWriteJson {
        _index: index,
        _id: write.id,
        _routing: write.routing,
        operation: if write.is_deletion { "delete" } else { "index" },
        operations,
        saved_at: iso_time(saved_at_millis),
        status,
        conflict,
        error,
        lost: (!write.is_deletion).then_some(lost),
        current: current.map(|current| version(current.version, current.seq_no, current.primary_term, current.source)),
    }
}

fn version(number: i64, seq_no: i64, primary_term: u64, source: Option<String>) -> LostVersionJson {
    let source = source.and_then(|source| RawValue::from_string(source).ok());
    LostVersionJson { _version: number, _seq_no: seq_no, _primary_term: primary_term, _source: source }
}

fn conflict_name(conflict: Conflict) -> &'static str {
    match conflict {
        Conflict::Changed => "changed",
        Conflict::Deleted => "deleted",
        Conflict::Unknown => "unknown",
        Conflict::IndexMissing => "index_missing",
        Conflict::FieldType => "field_type",
    }
}
