//! What the plan and the status of an alter of several indices have beyond those of one.

use super::pages::{activity, add_documents, tone, with_options};
use crate::api::Api;
use crate::output::{Page, Tone};
use crate::words::{counted, grouped};
use tandem_api::alter::{AlterPlan, AlterStatus, NEEDS_NO_CHANGE, QueueStatus, SkippedIndex};
use tandem_common::units::format_bytes;

/// A table of the plan has at most this many rows. `--json` has all.
const ROWS_MAX: usize = 20;

fn indices(count: usize) -> String {
    if count == 1 {
        "1 index".to_owned()
    } else {
        format!("{} indices", grouped(count as u64))
    }
}

/// Describes the indices in the order of their turns, what changes, and the sample.
pub(super) fn subject(planned: &AlterPlan, plans: &[AlterPlan]) -> Page {
    let mut page = Page::default();
    let documents = counted(planned.documents, "document");
    page.line(&format!(
        "{}: {} to alter, {documents}, {}",
        planned.index,
        indices(plans.len()),
        format_bytes(planned.size_in_bytes)
    ));
    for change in &planned.changes {
        page.line(&format!("  {change}"));
    }

    page.gap();
    let row = |plan: &AlterPlan| {
        (
            Tone::Plain,
            vec![
                plan.index.clone(),
                grouped(plan.documents),
                format_bytes(plan.size_in_bytes),
            ],
        )
    };
    page.table(
        &["INDEX", ">DOCUMENTS", ">SIZE"],
        &plans.iter().take(ROWS_MAX).map(row).collect::<Vec<_>>(),
    );
    if plans.len() > ROWS_MAX {
        page.line(&format!("and {} more", plans.len() - ROWS_MAX));
    }
    add_skipped(&mut page, planned.skipped.as_deref().unwrap_or_default());

    let mut refusing = plans
        .iter()
        .filter(|plan| !plan.refused.is_empty())
        .peekable();
    if planned.sampled > 0 && refusing.peek().is_none() {
        page.line(&format!(
            "The new indices accept a sample of {}.",
            counted(planned.sampled, "document")
        ));
    }
    for plan in refusing.take(ROWS_MAX) {
        page.gap();
        page.line(&format!("In {}:", plan.index));
        add_documents(&mut page, &plan.refused);
    }
    page
}

/// The page of a plan in which every index is skipped.
pub(super) fn nothing_to_do(planned: &AlterPlan) -> Page {
    let mut page = Page::default();
    page.line(&format!("{}: no index to alter", planned.index));
    add_skipped(&mut page, planned.skipped.as_deref().unwrap_or_default());
    for warning in &planned.warnings {
        page.toned(Tone::Warning, &format!("! {}", with_options(warning)));
    }
    page
}

/// Counts the indices that need no change, and names the others, which keep their old definitions.
fn add_skipped(page: &mut Page, skipped: &[SkippedIndex]) {
    let (unchanged, others): (Vec<_>, Vec<_>) = skipped
        .iter()
        .partition(|skipped| skipped.reason == NEEDS_NO_CHANGE);
    match unchanged.as_slice() {
        [] => {}
        [only] => page.line(&format!("{} is skipped: it needs no change.", only.index)),
        [first, rest @ ..] => page.line(&format!(
            "{} and {} more are skipped: they need no change.",
            first.index,
            rest.len()
        )),
    }
    for skipped in others.iter().take(ROWS_MAX) {
        page.toned(
            Tone::Warning,
            &format!("{} is skipped: {}.", skipped.index, skipped.reason),
        );
    }
    if others.len() > ROWS_MAX {
        page.toned(
            Tone::Warning,
            &format!("{} more are skipped.", others.len() - ROWS_MAX),
        );
    }
}

/// Names the index that is being altered, with its place among all.
pub(super) fn turn(queue: &QueueStatus) -> Option<String> {
    let place = queue.altered.len() + 1;
    queue
        .current
        .as_ref()
        .map(|index| format!("{index}, {place} of {}", place + queue.pending.len()))
}

pub(super) fn add_counts(page: &mut Page, queue: &QueueStatus) {
    page.line(&format!(
        "{} altered, {} skipped, {} to come",
        indices(queue.altered.len()),
        queue.skipped.len(),
        queue.pending.len()
    ));
}

pub(super) fn add_outcome(page: &mut Page, api: &Api, status: &AlterStatus, queue: &QueueStatus) {
    let altered = indices(queue.altered.len());
    if status.state == "done" {
        page.toned(
            Tone::Good,
            &format!("{} is done: {altered} altered", status.index),
        );
    } else {
        page.toned(
            tone(status),
            &format!(
                "{} has stopped with {altered} altered: {}",
                status.index,
                activity(status)
            ),
        );
        page.line("The same command goes on with the indices that still need the change.");
        if let Some(pipeline) = &queue.pipeline
            && !queue.altered.is_empty()
        {
            let altered = queue.altered.join(", ");
            page.line(&format!(
                "Only this cluster knows where {pipeline} has run. At another, or with another command, leave out: {altered}"
            ));
        }
    }
    if !queue.appeared.is_empty() {
        let new = queue.appeared.join(", ");
        page.toned(
            Tone::Warning,
            &format!("These have appeared since it began, and were not altered: {new}"),
        );
    }
    add_skipped(page, &queue.skipped);
    if !queue.altered.is_empty() {
        page.line(&format!(
            "The old indices are kept for a while. To list them: {}",
            api.command("dr undelete list")
        ));
    }
}
