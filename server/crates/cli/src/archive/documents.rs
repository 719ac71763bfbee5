//! `tandem archive restore --deleted-documents`: undoes a delete by query in the live indices.

use super::restore::with_options;
use super::{WORK_WAIT_MAX, path_of};
use crate::api::Api;
use crate::output::{Output, Page, Tone, failure_if, to_json};
use crate::plan::{Consent, Plan};
use crate::progress;
use crate::words::{counted, grouped};
use serde_json::Value;
use std::process::ExitCode;
use tandem_api::archive::{RestoredDocumentsJson, RestoredDocumentsOfIndexJson};
use tandem_common::units::iso_time;
use tandem_common::{Error, Result};

/// Shows the plan, and then asks for the very delete by query that the plan has shown. `words` are
/// the command without its time.
pub(super) async fn restore(
    api: &Api,
    repository: &str,
    words: &str,
    mut body: Value,
    consent: &Consent,
    output: Output,
) -> Result<ExitCode> {
    let patient = api.within(WORK_WAIT_MAX);
    let path = format!("{}/_restore_documents", path_of(repository));
    let dry_run = format!("{path}?dry_run=true");
    let planned: RestoredDocumentsJson =
        progress::during("planning", patient.request("POST", &dry_run, Some(&body))).await?;
    let repeat = how_to_repeat(api, words, &planned);
    if !consent.is_given(&plan(&planned, &repeat), output)? {
        return Ok(ExitCode::SUCCESS);
    }

    body["task"] = planned.task.into();
    if let Some(millis) = planned.at_millis {
        body["at"] = millis.into();
    }
    let response = progress::during("restoring", patient.request("POST", &path, Some(&body))).await;
    let done: RestoredDocumentsJson = response.map_err(|error| {
        Error::named(
            error.type_name(),
            error.status(),
            format!("{error}. {repeat}"),
        )
    })?;
    let is_complete = done
        .indices
        .iter()
        .all(|index| index.failed == 0 && index.error.is_none());
    output.print(&done, &outcome(&done, is_complete, &repeat));
    Ok(failure_if(!is_complete))
}

/// Without a time, a repeated command would undo the request that is the latest by then.
fn how_to_repeat(api: &Api, words: &str, planned: &RestoredDocumentsJson) -> String {
    let Some(millis) = planned.at_millis else {
        return format!(
            "Before you confirm a repeated command, check that its plan has the task {} (see --json).",
            planned.task
        );
    };
    let command = api.command(&format!("{words} --at {}", iso_time(millis)));
    format!(
        "If it is interrupted or fails, this goes on, and skips the documents that are back: {command}"
    )
}

fn plan(planned: &RestoredDocumentsJson, repeat: &str) -> Plan {
    let mut plan = Plan {
        fields: to_json(planned),
        ..Plan::default()
    };
    let user = planned
        .user
        .as_ref()
        .map(|user| format!(" by {user}"))
        .unwrap_or_default();
    plan.subject.line(&format!(
        "This undoes the delete by query on {}{user} at {}.",
        planned.target,
        iso_time(planned.started_millis)
    ));
    let row = |index: &RestoredDocumentsOfIndexJson| {
        (
            Tone::Plain,
            vec![
                index.name.clone(),
                grouped(index.restored),
                grouped(index.skipped),
            ],
        )
    };
    plan.subject.table(
        &["INDEX", ">COME BACK", ">SKIPPED"],
        &planned.indices.iter().map(row).collect::<Vec<_>>(),
    );
    plan.subject.line(repeat);

    plan.steps = vec![
        format!(
            "Put up to {} back, with the sources and versions that they had. No pipeline runs.",
            counted(planned.restored, "document")
        ),
        format!(
            "Skip every id that was written or deleted since: {} so far. No live document changes.",
            grouped(planned.skipped)
        ),
    ];
    let [from, to] = [planned.from_millis, planned.to_millis].map(iso_time);
    plan.warnings
        .push(format!("All deletes between {from} and {to} are undone, also those of others: the archive cannot tell them apart."));
    plan.warnings
        .extend(planned.warnings.iter().map(|warning| with_options(warning)));
    plan
}

fn outcome(done: &RestoredDocumentsJson, is_complete: bool, repeat: &str) -> Page {
    let mut page = Page::default();
    let restored = counted(done.restored, "document");
    let summary = format!(
        "Restored {restored}, and skipped {} that were written or deleted since.",
        grouped(done.skipped)
    );
    page.toned(
        if is_complete {
            Tone::Good
        } else {
            Tone::Warning
        },
        &summary,
    );
    for index in &done.indices {
        if let Some(kind) = &index.failure_type {
            page.toned(
                Tone::Bad,
                &format!(
                    "{} refuses {}: {kind}",
                    index.name,
                    counted(index.failed, "document")
                ),
            );
        }
        if let Some(error) = &index.error {
            page.toned(
                Tone::Bad,
                &format!("{} is not complete: {}", index.name, with_options(error)),
            );
        }
    }
    if !is_complete {
        page.line(repeat);
    }
    page
}
