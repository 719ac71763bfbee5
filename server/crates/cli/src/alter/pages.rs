//! The plan and the status of an alter, as text.

use super::queue_pages;
use crate::api::Api;
use crate::output::{Page, Tone, to_json};
use crate::plan::Plan;
use crate::words::{counted, grouped, quoted};
use tandem_api::alter::{AlterPlan, AlterStatus, RefusedDocument};
use tandem_common::units::format_bytes;

const STEPS: [&str; 4] = [
    "Copy the documents into a new index, and apply the writes that arrive meanwhile",
    "Verify the copy",
    "Hold writes for a moment, and give the new index the name and the aliases",
    "Keep the old index among the deleted indices",
];

/// Describes the index, what changes, and the sample.
pub(super) fn subject(planned: &AlterPlan) -> Page {
    if let Some(indices) = &planned.indices {
        return queue_pages::subject(planned, indices);
    }
    let mut page = Page::default();
    let documents = counted(planned.documents, "document");
    let shards = counted(u64::from(planned.shards_before), "shard");
    page.line(&format!(
        "{}: {documents}, {}, {shards}",
        planned.index,
        format_bytes(planned.size_in_bytes)
    ));
    for change in &planned.changes {
        page.line(&format!("  {change}"));
    }
    if planned.sampled > 0 && planned.refused.is_empty() {
        page.line(&format!(
            "The new index accepts a sample of {}.",
            counted(planned.sampled, "document")
        ));
    }
    add_documents(&mut page, &planned.refused);
    page
}

pub(super) fn plan(planned: &AlterPlan) -> Plan {
    let warnings = planned
        .warnings
        .iter()
        .map(|warning| with_options(warning))
        .collect();
    let mut plan = Plan {
        subject: subject(planned),
        fields: to_json(planned),
        steps: Vec::new(),
        warnings,
    };
    plan.subject.gap();
    if planned.blockers.is_empty() {
        let turns = planned
            .indices
            .as_ref()
            .map(|_| "Take the indices one at a time, in this order. For each of them:");
        plan.steps = turns.into_iter().chain(STEPS).map(str::to_owned).collect();
    }
    for blocker in &planned.blockers {
        plan.subject.toned(
            Tone::Bad,
            &format!("It cannot start: {}", with_options(blocker)),
        );
    }
    plan
}

/// Replaces the fields of the request in a sentence of the server by the options of the command.
pub(super) fn with_options(sentence: &str) -> String {
    sentence
        .replace("[leave_followers]", "--leave-followers")
        .replace("[accept_access_changes]", "--accept-access-changes")
        .replace("[again]", "--again")
}

/// What a run is doing, or how it has ended.
pub(super) fn activity(status: &AlterStatus) -> String {
    let step = match status.step.as_deref() {
        Some("prepare") => "preparing",
        Some("copy") => "copying",
        Some("verify") => "verifying",
        Some("switch") => "switching",
        Some("retreat") => "dropping the copy",
        other => other.unwrap_or(&status.state),
    };
    let step = status
        .queue
        .as_ref()
        .and_then(queue_pages::turn)
        .map_or_else(|| step.to_owned(), |turn| format!("{step} {turn}"));
    match status.waiting_for.as_ref().or(status.reason.as_ref()) {
        Some(detail) => format!("{step} ({})", with_options(detail)),
        None => step,
    }
}

pub(super) fn status(api: &Api, status: &AlterStatus) -> Page {
    let mut page = Page::default();
    let index = &status.index;
    let changes = counted(status.changes_applied, "change");
    match (status.state.as_str(), &status.queue) {
        ("running", queue) => {
            page.line(&format!("{index}: {}", activity(status)));
            if status.step.is_some() {
                page.line(&format!(
                    "{} of {} copied, {changes} applied",
                    grouped(status.copied),
                    counted(status.documents, "document")
                ));
            }
            if let Some(queue) = queue {
                queue_pages::add_counts(&mut page, queue);
            }
            if let Some(rate) = status.documents_per_second {
                page.line(&format!(
                    "Throttled to {} a second",
                    counted(u64::from(rate), "document")
                ));
            }
            add_refusals(&mut page, status);
            page.line(&format!(
                "To follow it: {}",
                api.command(&format!("alter {} --wait", quoted(index)))
            ));
        }
        (_, Some(queue)) => queue_pages::add_outcome(&mut page, api, status, queue),
        ("done", None) => page.toned(
            Tone::Good,
            &format!(
                "{index} is altered: {} copied, {changes} applied",
                counted(status.copied, "document")
            ),
        ),
        _ => {
            page.toned(
                tone(status),
                &format!("{index} was not altered: {}", activity(status)),
            );
            add_documents(&mut page, &status.refused);
        }
    }
    if let Some(id) = &status.old_index_id {
        let until = status
            .old_index_expires_at
            .as_deref()
            .unwrap_or("you purge it");
        page.line(&format!("The old index is kept until {until}. To read it:"));
        let restore = format!(
            "dr undelete restore {} --as {} --without-aliases",
            quoted(id),
            quoted(&format!("old-{index}"))
        );
        page.line(&format!("  {}", api.command(&restore)));
    }
    page
}

pub(super) fn list(alters: &[AlterStatus]) -> Page {
    let row = |status: &AlterStatus| {
        let mut cells = vec![status.index.clone(), status.started_at.clone()];
        cells.extend([status.copied, status.documents, status.refused_count].map(grouped));
        cells.push(activity(status));
        (tone(status), cells)
    };
    let mut page = Page::default();
    page.table(
        &[
            "INDEX",
            "STARTED",
            ">COPIED",
            ">DOCUMENTS",
            ">REFUSED",
            "STATE",
        ],
        &alters.iter().map(row).collect::<Vec<_>>(),
    );
    if alters.is_empty() {
        page.line("No index is being altered.");
    }
    page
}

pub(super) fn add_refusals(page: &mut Page, status: &AlterStatus) {
    if status.refused_count > 0 {
        let documents = counted(status.refused_count, "refused document");
        let current = status
            .queue
            .as_ref()
            .and_then(|queue| queue.current.as_ref());
        let place = current
            .map(|index| format!(" in {index}"))
            .unwrap_or_default();
        page.toned(
            Tone::Warning,
            &format!("! The switch waits until you update or delete {documents}{place}."),
        );
        add_documents(page, &status.refused);
        page.gap();
    }
}

pub(super) fn add_documents(page: &mut Page, documents: &[RefusedDocument]) {
    let row = |refused: &RefusedDocument| {
        (
            Tone::Plain,
            vec![
                refused.id.clone(),
                refused.routing.clone().unwrap_or_default(),
                refused.reason.clone(),
            ],
        )
    };
    page.table(
        &["ID", "ROUTING", "REFUSED BECAUSE"],
        &documents.iter().map(row).collect::<Vec<_>>(),
    );
}

pub(super) fn tone(status: &AlterStatus) -> Tone {
    if status.state == "failed" {
        Tone::Bad
    } else {
        Tone::Plain
    }
}
