//! The texts of `tandem migrate`.

use crate::answer::{items, number, text, texts};
use crate::output::{Page, Tone};
use crate::plan::Plan;
use crate::words::{grouped, millis};
use serde_json::Value;
use tandem_common::units::format_bytes;

/// How many names of one kind that stays behind are printed. The JSON has them all.
const NAMES_MAX: usize = 30;

fn tone(verdict: &Value) -> Tone {
    match text(verdict) {
        "refused" => Tone::Bad,
        "same" => Tone::Plain,
        _ => Tone::Warning,
    }
}

fn words(name: &Value) -> String {
    text(name).replace('_', " ")
}

fn shown(value: &Value, format: fn(u64) -> String) -> String {
    value.as_u64().map(format).unwrap_or_default()
}

pub(super) fn plan(plan: &Value) -> Page {
    let mut page = Page::default();
    let row = |item: &Value| {
        let sizes = [
            shown(&item["documents"], grouped),
            shown(&item["size_in_bytes"], format_bytes),
        ];
        (
            tone(&item["verdict"]),
            [
                words(&item["kind"]),
                text(&item["name"]).to_owned(),
                words(&item["verdict"]),
            ]
            .into_iter()
            .chain(sizes)
            .collect(),
        )
    };
    page.table(
        &["KIND", "NAME", "VERDICT", "DOCUMENTS", "SIZE"],
        &items(&plan["items"]).iter().map(row).collect::<Vec<_>>(),
    );
    for item in items(&plan["items"])
        .iter()
        .filter(|item| !items(&item["notes"]).is_empty())
    {
        page.gap();
        page.toned(
            Tone::Heading,
            &format!("{} {}", words(&item["kind"]), text(&item["name"])),
        );
        for note in items(&item["notes"]) {
            page.toned(
                tone(&note["verdict"]),
                &format!(
                    "  {}: {}: {}",
                    words(&note["verdict"]),
                    text(&note["subject"]),
                    text(&note["reason"])
                ),
            );
        }
    }
    let left = left_behind(plan);
    if !left.is_empty() {
        page.gap();
        page.toned(Tone::Heading, "Stays behind");
        left.iter()
            .for_each(|line| page.toned(Tone::Warning, &format!("  {line}")));
    }
    page.gap();
    for warning in texts(&plan["warnings"]) {
        page.toned(Tone::Warning, &format!("! {warning}"));
    }
    let counts = ["same", "translated", "without_effect", "refused"]
        .map(|key| format!("{} {}", number(&plan[key]), key.replace('_', " ")));
    page.line(&format!("{}: {}", text(&plan["server"]), counts.join(", ")));
    page.gap();
    page
}

/// Returns a line for each kind of thing that a plan leaves in the old cluster.
pub(super) fn left_behind(plan: &Value) -> Vec<String> {
    let line = |one: &Value| {
        let mut names = texts(&one["names"]);
        let count = one["count"]
            .as_u64()
            .map_or_else(|| "not known".to_owned(), grouped);
        names.truncate(NAMES_MAX);
        let more = if number(&one["count"]) > names.len() as u64 {
            ", ..."
        } else {
            ""
        };
        let named = if names.is_empty() {
            String::new()
        } else {
            format!(" ({}{more})", names.join(", "))
        };
        format!(
            "{}: {count}{named}: {}",
            words(&one["kind"]),
            text(&one["advice"])
        )
    };
    items(&plan["left_behind"]).iter().map(line).collect()
}

/// Says in a sentence where a migration stands.
pub(super) fn phase(status: &Value) -> &'static str {
    match text(&status["phase"]) {
        "following" => "The old cluster takes the writes, and this one follows it",
        "catching_up" => "Waiting until little is left to copy",
        "stopping_writes" => "Blocking writes in the old cluster",
        "draining" => "Waiting for the last writes, and verifying the copy",
        "unblocking" | "reopening" => "Lifting the blocks again",
        "promoting" => "Opening the indices for writes",
        "starting_push" => "This cluster takes the writes; starting the push",
        "moved" if status["push"] == true => {
            "This cluster takes the writes, and keeps the old one current"
        }
        "moved" => "This cluster takes the writes",
        "draining_push" => "Waiting until the old cluster has every write",
        "restoring" => "Opening the old cluster",
        "rolled_back"
            if items(&status["indices"])
                .iter()
                .any(|index| !index["reason"].is_null()) =>
        {
            "The old cluster takes the writes again; the indices here fall behind"
        }
        "rolled_back" => {
            "The old cluster takes the writes again; the indices here are blocked, and fall behind"
        }
        "finishing" => "Ending the push",
        "finished" => "This cluster takes the writes, and no longer needs the old one",
        _ => "In a phase that this release does not know",
    }
}

/// Whether a migration waits for what may never come: in a phase that lasts, or in one that opens
/// the old cluster and has no timeout.
pub(super) fn is_stuck(status: &Value) -> bool {
    (status["settled"] == true || matches!(text(&status["phase"]), "restoring" | "unblocking"))
        && !status["detail"].is_null()
}

pub(super) fn is_wrong(status: &Value) -> bool {
    is_stuck(status)
        || !status["failure"].is_null()
        || items(&status["indices"])
            .iter()
            .any(|index| index["state"] == "paused")
}

pub(super) fn status(status: &Value) -> Page {
    let mut page = Page::default();
    page.toned(
        Tone::Heading,
        &format!("{}: {}", text(&status["alias"]), phase(status)),
    );
    let row = |index: &Value| {
        let is_copying = index["state"] == "copying";
        let copied = format!(
            "{} of {}",
            shown(&index["copied_documents"], grouped),
            shown(&index["total_documents"], grouped)
        );
        let cells = vec![
            text(&index["index"]).to_owned(),
            words(&index["state"]),
            if is_copying { copied } else { String::new() },
            shown(&index["write_lag_millis"], millis),
            shown(&index["delete_lag_millis"], millis),
            shown(&index["pending_operations"], grouped),
            text(&index["reason"]).to_owned(),
        ];
        (
            if index["reason"].is_null() {
                Tone::Plain
            } else {
                Tone::Bad
            },
            cells,
        )
    };
    let headings = [
        "INDEX",
        "STATE",
        "COPIED",
        "WRITE LAG",
        "DELETE LAG",
        "TO PUSH",
        "REASON",
    ];
    page.table(
        &headings,
        &items(&status["indices"])
            .iter()
            .map(row)
            .collect::<Vec<_>>(),
    );
    if let Some(left) = status["time_left_millis"].as_u64() {
        page.line(&format!(
            "The first copy needs about {} more.",
            millis(left)
        ));
    }
    let deleted: Vec<&str> = items(&status["indices"])
        .iter()
        .filter(|index| index["state"] == "deleted")
        .map(|index| text(&index["index"]))
        .collect();
    if !deleted.is_empty() {
        page.line(&format!(
            "Deleted here, and yours to delete in the old cluster: {}",
            deleted.join(", ")
        ));
    }
    for warning in texts(&status["warnings"]) {
        page.toned(Tone::Warning, &format!("! {warning}"));
    }
    if let Some(detail) = status["detail"].as_str() {
        page.toned(Tone::Warning, detail);
    }
    if let Some(failure) = status["failure"].as_str() {
        page.toned(Tone::Bad, &format!("The last step has failed: {failure}"));
    }
    page
}

pub(super) fn cutover(alias: &str, pushes: bool) -> Plan {
    let mut steps = vec![
        format!("Block writes to these indices in {alias}, and to new ones with selected names"),
        "Wait for the last writes, and verify the copy; if that fails, lift the block".to_owned(),
        "Open the indices here for writes, with their write aliases and policies".to_owned(),
    ];
    let warning = if pushes {
        steps.push(format!(
            "Push every write to {alias}, where a fence takes the place of the block"
        ));
        format!(
            "The indices in {alias} will be yellow: their fence is a replica that is never allocated, for which other writes wait."
        )
    } else {
        format!("{alias} will fall behind, so there is no rollback.")
    };
    Plan {
        steps,
        warnings: vec![
            "Writers are refused until they turn to this cluster.".to_owned(),
            warning,
        ],
        ..Plan::default()
    }
}

pub(super) fn rollback(alias: &str) -> Plan {
    let steps = vec![
        format!("Check that {alias} has every index, alias and definition as it is here"),
        format!(
            "Wait until {alias} has every write, and block writes here; if that fails, lift the block"
        ),
        format!("Lift the fence in {alias}, and end the push"),
    ];
    Plan {
        steps,
        warnings: vec![format!("Writers are refused until they turn to {alias}.")],
        ..Plan::default()
    }
}

pub(super) fn override_rollback(alias: &str) -> Plan {
    let steps = vec![
        "Open the indices here for writes again".to_owned(),
        format!("Fence {alias} again as soon as it answers"),
    ];
    let warning = format!(
        "{alias} may be open. Keep its clients away: what they write there does not come here."
    );
    Plan {
        steps,
        warnings: vec![warning],
        ..Plan::default()
    }
}

pub(super) fn finish(alias: &str) -> Plan {
    let steps = vec![format!(
        "End the push, and block writes to these indices in {alias}"
    )];
    Plan {
        steps,
        warnings: vec!["There is no rollback afterwards.".to_owned()],
        ..Plan::default()
    }
}
