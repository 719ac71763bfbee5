//! Lost writes as text.

use crate::api::Api;
use crate::output::{Page, Tone, to_json};
use crate::words::{counted, grouped, quoted};
use serde_json::Value;
use tandem_api::replication::{
    ConflictKind, LostDefinitionJson, LostIndexJson, LostListJson, LostNodeJson, LostReplayJson,
    LostVersionJson, LostWriteJson, LostWriteState,
};

/// The most characters of a document that are printed. `--json` has all.
const SOURCE_CHARS_MAX: usize = 2_000;

pub(super) fn listing(api: &Api, listing: &LostListJson, was_lossless: bool) -> Page {
    let LostListJson {
        indices,
        definitions,
        ..
    } = listing;
    let mut page = Page::default();
    let row = |one: &LostIndexJson| {
        let mut cells = vec![one.index.clone()];
        cells.extend(
            [
                one.pending,
                one.replayed,
                one.discarded,
                one.unreadable_lines,
            ]
            .map(grouped),
        );
        cells.push(one.saved_at.clone());
        (
            if one.pending > 0 {
                Tone::Warning
            } else {
                Tone::Plain
            },
            cells,
        )
    };
    page.table(
        &[
            "INDEX",
            ">PENDING",
            ">REPLAYED",
            ">DISCARDED",
            ">DAMAGED",
            "SAVED",
        ],
        &indices.iter().map(row).collect::<Vec<_>>(),
    );
    page.gap();
    if was_lossless {
        page.line(tandem_api::text::AFTER_LOSSLESS_PROMOTION);
    }
    if let Some(first) = indices.iter().find(|one| one.pending > 0) {
        page.line(&format!(
            "To see them: {}",
            api.command(&format!("dr lost-writes show {}", quoted(&first.index)))
        ));
        page.line(&format!(
            "To bring them back: {}",
            api.command("dr lost-writes replay")
        ));
    }
    add_retired(&mut page, api, listing);
    if !definitions.is_empty() {
        page.line(&format!(
            "{} given up: {}",
            counted(definitions.len() as u64, "definition"),
            api.command("dr lost-writes definitions")
        ));
    } else if indices.is_empty() && listing.retired.is_empty() {
        let scope = if listing.failures.is_empty() {
            "This cluster has"
        } else {
            "The nodes that answer have"
        };
        page.line(&format!("{scope} no lost writes that you may read. After a failover, they are in the former leader."));
    }
    page
}

/// Names the indices that were retired whole, with the way to their writes.
pub(super) fn add_retired(page: &mut Page, api: &Api, listing: &LostListJson) {
    let retired = &listing.retired;
    for one in retired {
        let index = &one.index;
        page.toned(
            Tone::Warning,
            &format!(
                "{index} is retired whole, with its lost writes: {}",
                one.reason
            ),
        );
        let name = format!("recovered-{}", index.trim_start_matches('.'));
        let restore = format!(
            "dr undelete restore {} --as {}",
            quoted(&one.id),
            quoted(&name)
        );
        page.line(&format!("  To open it: {}", api.command(&restore)));
        if one.pending {
            let discard = format!("dr lost-writes discard {}", quoted(index));
            page.line(&format!(
                "  To keep it closed, and settle it: {}",
                api.command(&discard)
            ));
        }
    }
    if !retired.is_empty() {
        page.line("No replay covers a retired index. Open it, then copy the documents that the leader lacks with _reindex.");
    }
}

pub(super) fn definitions(api: &Api, all: &[LostDefinitionJson]) -> Page {
    let mut page = Page::default();
    for one in all {
        let id = quoted(&one.id);
        let is_conflict = one.conflict;
        let (state, verb) = match (one.deletion, is_conflict) {
            (true, _) => (
                "this cluster deleted it; the leader missed that, or has created it again",
                "delete: ",
            ),
            (false, true) => ("the leader has another version", "restore:"),
            (false, false) => ("the leader does not have it", "restore:"),
        };
        page.gap();
        page.toned(
            Tone::Heading,
            &format!("{} {}: {state}", one.r#type.replace('_', " "), one.name),
        );
        if !one.differs.is_empty() {
            page.line(&format!("  differs: {}", one.differs.join(", ")));
        }
        for (label, version) in [("lost:   ", &one.lost), ("current:", &one.current)] {
            if let Some(version) = version {
                page.line(&format!("  {label} {}", shortened(version)));
            }
        }
        if one.r#type == "index_aliases" && is_conflict {
            page.line("  A restore removes an alias that is null, and takes one that was moved from the indices that it was moved from.");
        }
        let overwrite = match &one.current_digest {
            Some(digest) if is_conflict => format!(" --overwrite --if-digest {}", quoted(digest)),
            None if is_conflict => " --overwrite".to_owned(),
            _ => String::new(),
        };
        page.line(&format!(
            "  {verb} {}",
            api.command(&format!("dr undelete restore {id}{overwrite}"))
        ));
        page.line(&format!(
            "  purge:   {}",
            api.command(&format!("dr undelete purge {id}"))
        ));
    }
    if all.is_empty() {
        page.line("No definition was given up.");
    }
    page
}

pub(super) fn add_writes(page: &mut Page, writes: &[LostWriteJson]) {
    for write in writes {
        let (tone, state) = match (write.conflict, &write.error) {
            (Some(conflict), _) => (
                Tone::Warning,
                format!("conflict: {}", describe_conflict(conflict)),
            ),
            (None, Some(error)) => (Tone::Bad, format!("failed: {}", error.reason())),
            (None, None) => (Tone::Heading, write.status.to_string()),
        };
        let routing = write
            ._routing
            .as_deref()
            .map(|routing| format!(" (routing {routing})"))
            .unwrap_or_default();
        page.gap();
        page.toned(
            tone,
            &format!("{}/{}{routing}: {state}", write._index, write._id),
        );
        let lost = write
            .lost
            .as_ref()
            .map_or_else(|| "its deletion".to_owned(), source);
        page.line(&format!("  lost:    {lost}"));
        if write.status == LostWriteState::Conflict
            && let Some(current) = &write.current
        {
            page.line(&format!(
                "  current: {} (_seq_no {})",
                source(current),
                current._seq_no
            ));
        }
    }
}

fn describe_conflict(conflict: ConflictKind) -> &'static str {
    match conflict {
        ConflictKind::Changed => "the document has changed since",
        ConflictKind::Deleted => "the document may have been deleted since",
        ConflictKind::IndexMissing => "the index is gone; replay --into names another",
        ConflictKind::FieldType => "a field has another type now; see `lost definitions`",
        ConflictKind::Unknown => "the document may have changed since",
    }
}

fn source(version: &LostVersionJson) -> String {
    shortened(&to_json(&version._source))
}

/// What a replay leaves undone.
pub(super) fn problems(report: &LostReplayJson) -> Page {
    let mut page = Page::default();
    let writes = &report.writes;
    add_writes(&mut page, writes);
    page.gap();
    let more = (report.conflicts + report.failed).saturating_sub(writes.len() as u64);
    if more > 0 {
        page.line(&format!(
            "({} more; `dr lost-writes show` has all)",
            grouped(more)
        ));
    }
    for one in &report.errors {
        page.toned(Tone::Bad, &format!("{}: {}", one.index, one.error.reason()));
    }
    add_failures(&mut page, &report.failures);
    page
}

pub(super) fn totals(report: &LostReplayJson) -> String {
    let [written, present, discarded, conflicts, failed] = [
        report.written,
        report.present,
        report.discarded,
        report.conflicts,
        report.failed,
    ]
    .map(grouped);
    format!(
        "{written} written, {present} present already, {discarded} discarded, {conflicts} in conflict, {failed} failed"
    )
}

pub(super) fn add_failures(page: &mut Page, failures: &[LostNodeJson]) {
    for one in failures {
        page.toned(
            Tone::Bad,
            &format!(
                "Node {} is missing from this, and may have more: {}",
                one.node,
                one.error.reason()
            ),
        );
    }
}

fn shortened(source: &Value) -> String {
    let whole = if source.is_null() {
        "not shown".to_owned()
    } else {
        source.to_string()
    };
    match whole.char_indices().nth(SOURCE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &whole[..end]),
        None => whole,
    }
}
