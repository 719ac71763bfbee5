//! Lost writes as text.

use crate::answer::{items, number, reason, text, texts};
use crate::api::Api;
use crate::output::{Page, Tone};
use crate::words::{counted, grouped, quoted};
use serde_json::Value;

/// The most characters of a document that are printed. `--json` has all.
const SOURCE_CHARS_MAX: usize = 2_000;

pub(super) fn listing(api: &Api, listing: &Value) -> Page {
    let (mut page, indices, definitions) = (Page::default(), items(&listing["indices"]), items(&listing["definitions"]));
    let row = |one: &Value| {
        let mut cells = vec![text(&one["index"]).to_owned()];
        cells.extend(["pending", "replayed", "discarded", "unreadable_lines"].map(|key| grouped(number(&one[key]))));
        cells.push(text(&one["saved_at"]).to_owned());
        (if number(&one["pending"]) > 0 { Tone::Warning } else { Tone::Plain }, cells)
    };
    page.table(&["INDEX", ">PENDING", ">REPLAYED", ">DISCARDED", ">DAMAGED", "SAVED"], &indices.iter().map(row).collect::<Vec<_>>());
    page.gap();
    if let Some(first) = indices.iter().find(|one| number(&one["pending"]) > 0) {
        page.line(&format!("To see them: {}", api.command(&format!("replication lost show {}", quoted(text(&first["index"]))))));
        page.line(&format!("To bring them back: {}", api.command("replication lost replay")));
    }
    add_retired(&mut page, api, listing);
    if !definitions.is_empty() {
        page.line(&format!(
            "{} given up: {}",
            counted(definitions.len() as u64, "definition"),
            api.command("replication lost definitions")
        ));
    } else if indices.is_empty() && items(&listing["retired"]).is_empty() {
        let scope = if items(&listing["failures"]).is_empty() { "This cluster has" } else { "The nodes that answer have" };
        page.line(&format!("{scope} no lost writes that you may read. After a failover, they are in the former leader."));
    }
    page
}

/// Names the indices that were retired whole, with the way to their writes.
pub(super) fn add_retired(page: &mut Page, api: &Api, listing: &Value) {
    let retired = items(&listing["retired"]);
    for one in retired {
        let index = text(&one["index"]);
        page.toned(Tone::Warning, &format!("{index} is retired whole, with its lost writes: {}", text(&one["reason"])));
        let name = format!("recovered-{}", index.trim_start_matches('.'));
        let restore = format!("replication retired restore {} --as {}", quoted(text(&one["id"])), quoted(&name));
        page.line(&format!("  To open it: {}", api.command(&restore)));
    }
    if !retired.is_empty() {
        page.line("No replay covers a retired index. Open it, then copy the documents that the leader lacks with _reindex.");
    }
}

pub(super) fn definitions(api: &Api, all: &[Value]) -> Page {
    let mut page = Page::default();
    for one in all {
        let (id, is_conflict) = (quoted(text(&one["id"])), one["conflict"] == true);
        let (state, verb) = match (one["deletion"] == true, is_conflict) {
            (true, _) => ("this cluster deleted it; the leader missed that, or has created it again", "delete: "),
            (false, true) => ("the leader has another version", "restore:"),
            (false, false) => ("the leader does not have it", "restore:"),
        };
        page.gap();
        page.toned(Tone::Heading, &format!("{} {}: {state}", text(&one["type"]).replace('_', " "), text(&one["name"])));
        if !items(&one["differs"]).is_empty() {
            page.line(&format!("  differs: {}", texts(&one["differs"]).join(", ")));
        }
        for (label, key) in [("lost:   ", "lost"), ("current:", "current")].into_iter().filter(|(_, key)| !one[*key].is_null()) {
            page.line(&format!("  {label} {}", shortened(&one[key])));
        }
        if one["type"] == "index_aliases" && is_conflict {
            page.line("  A restore removes an alias that is null, and takes one that was moved from the indices that it was moved from.");
        }
        let overwrite = if is_conflict { format!(" --overwrite --if-digest {}", text(&one["current_digest"])) } else { String::new() };
        page.line(&format!("  {verb} {}", api.command(&format!("replication deleted restore {id}{overwrite}"))));
        page.line(&format!("  purge:   {}", api.command(&format!("replication deleted purge {id}"))));
    }
    if all.is_empty() {
        page.line("No definition was given up.");
    }
    page
}

pub(super) fn add_writes(page: &mut Page, writes: &[Value]) {
    for write in writes {
        let (tone, state) = match (text(&write["status"]), text(&write["conflict"])) {
            ("conflict", "changed") => (Tone::Warning, "conflict: the document has changed since".to_owned()),
            ("conflict", "deleted") => (Tone::Warning, "conflict: the document may have been deleted since".to_owned()),
            ("conflict", "index_missing") => (Tone::Warning, "conflict: the index is gone; replay --into names another".to_owned()),
            ("conflict", "field_type") => (Tone::Warning, "conflict: a field has another type now; see `lost definitions`".to_owned()),
            ("conflict", _) => (Tone::Warning, "conflict: the document may have changed since".to_owned()),
            ("failed", _) => (Tone::Bad, format!("failed: {}", reason(&write["error"]))),
            (status, _) => (Tone::Heading, status.to_owned()),
        };
        let routing = write["_routing"].as_str().map(|routing| format!(" (routing {routing})")).unwrap_or_default();
        page.gap();
        page.toned(tone, &format!("{}/{}{routing}: {state}", text(&write["_index"]), text(&write["_id"])));
        let lost = if write["lost"].is_null() { "its deletion".to_owned() } else { shortened(&write["lost"]["_source"]) };
        page.line(&format!("  lost:    {lost}"));
        if write["status"] == "conflict" && !write["current"].is_null() {
            page.line(&format!("  current: {} (_seq_no {})", shortened(&write["current"]["_source"]), write["current"]["_seq_no"]));
        }
    }
}

/// What a replay leaves undone.
pub(super) fn problems(report: &Value) -> Page {
    let (mut page, writes) = (Page::default(), items(&report["writes"]));
    add_writes(&mut page, writes);
    page.gap();
    let more = (number(&report["conflicts"]) + number(&report["failed"])).saturating_sub(writes.len() as u64);
    if more > 0 {
        page.line(&format!("({} more; `replication lost show` has all)", grouped(more)));
    }
    for one in items(&report["errors"]) {
        page.toned(Tone::Bad, &format!("{}: {}", text(&one["index"]), reason(&one["error"])));
    }
    add_failures(&mut page, report);
    page
}

pub(super) fn totals(report: &Value) -> String {
    let [written, present, discarded, conflicts, failed] =
        ["written", "present", "discarded", "conflicts", "failed"].map(|key| grouped(number(&report[key])));
    format!("{written} written, {present} present already, {discarded} discarded, {conflicts} in conflict, {failed} failed")
}

pub(super) fn add_failures(page: &mut Page, response: &Value) {
    for one in items(&response["failures"]) {
        page.toned(Tone::Bad, &format!("Node {} is missing from this, and may have more: {}", text(&one["node"]), reason(&one["error"])));
    }
}

fn shortened(source: &Value) -> String {
    let whole = if source.is_null() { "not shown".to_owned() } else { source.to_string() };
    match whole.char_indices().nth(SOURCE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &whole[..end]),
        None => whole,
    }
}
