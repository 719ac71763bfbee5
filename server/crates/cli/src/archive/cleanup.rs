//! `tandem archive expire` and `tandem archive remove-timeline`.

use super::start::valid_time;
use super::{WORK_WAIT_MAX, path_of};
use crate::api::{Api, segment};
use crate::output::{Output, Page, to_json};
use crate::plan::{Consent, Plan};
use crate::progress;
use crate::words::{counted, parse_name};
use std::process::ExitCode;
use tandem_api::archive::ArchiveRemovedJson;
use tandem_common::Result;
use tandem_common::units::format_bytes;

#[derive(Debug, clap::Args)]
pub(super) struct Expire {
    /// A registered repository in which this cluster may delete
    #[arg(value_parser = parse_name)]
    repository: String,
    /// Keep at least this much, even if the cluster that writes the archive has a shorter retention
    #[arg(long, value_name = "TIME", value_parser = valid_time)]
    retention: String,
    #[command(flatten)]
    consent: Consent,
}

#[derive(Debug, clap::Args)]
pub(super) struct RemoveTimeline {
    /// A registered repository in which this cluster may delete
    #[arg(value_parser = parse_name)]
    repository: String,
    /// Its id, as `tandem archive timelines` lists it
    #[arg(allow_hyphen_values = true, value_parser = parse_name)]
    timeline: String,
    #[command(flatten)]
    consent: Consent,
}

impl Expire {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let target = format!(
            "{}/_expire?retention={}&",
            path_of(&self.repository),
            segment(&self.retention)
        );
        delete(api, "POST", &target, &self.consent, output).await
    }
}

impl RemoveTimeline {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let target = format!(
            "{}/_timeline/{}?",
            path_of(&self.repository),
            segment(&self.timeline)
        );
        delete(api, "DELETE", &target, &self.consent, output).await
    }
}

/// Shows a dry run as the plan, and then deletes. `target` ends where a parameter can follow.
async fn delete(
    api: &Api,
    method: &str,
    target: &str,
    consent: &Consent,
    output: Output,
) -> Result<ExitCode> {
    let patient = api.within(WORK_WAIT_MAX);
    let dry_run = format!("{target}dry_run=true");
    let planned: ArchiveRemovedJson = progress::during(
        "reading the archive",
        patient.request(method, &dry_run, None),
    )
    .await?;
    let mut steps = vec![format!("Delete {}.", amount(&planned))];
    steps.extend(
        planned
            .partly_kept
            .iter()
            .map(|id| format!("Keep the objects of timeline {id} that other timelines need.")),
    );
    let warnings = planned
        .timelines
        .iter()
        .map(|id| format!("No time of timeline {id} can be restored afterwards."))
        .collect();
    let mut plan = Plan {
        fields: to_json(&planned),
        steps,
        warnings,
        ..Plan::default()
    };
    planned
        .notes
        .iter()
        .for_each(|note| plan.subject.line(note));
    if consent.is_given(&plan, output)? {
        let path = format!("{target}dry_run=false");
        let removed: ArchiveRemovedJson =
            progress::during("deleting", patient.request(method, &path, None)).await?;
        let mut page = Page::default();
        removed
            .timelines
            .iter()
            .for_each(|id| page.line(&format!("Timeline {id} is removed.")));
        page.line(&format!("Deleted {}.", amount(&removed)));
        output.print(&removed, &page);
    }
    Ok(ExitCode::SUCCESS)
}

fn amount(removed: &ArchiveRemovedJson) -> String {
    format!(
        "{} ({})",
        counted(removed.objects, "object"),
        format_bytes(removed.size_in_bytes)
    )
}
