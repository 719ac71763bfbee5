//! `tandem archive check`.

use super::{API, WORK_WAIT_MAX};
use crate::api::Api;
use crate::output::{Output, Page, Tone, to_json, trouble_if};
use crate::progress;
use crate::words::{counted, grouped, millis, parse_name};
use serde::Serialize;
use std::process::ExitCode;
use tandem_api::archive::{ArchiveCheckJson, ArchiveCheckedShardJson, CheckResult};
use tandem_common::Result;

#[derive(Debug, Serialize, clap::Args)]
pub(super) struct Check {
    /// Every shard of these indices, data streams or patterns, with commas between them; '*' is the
    /// whole cluster. Default: a sample
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = parse_name)]
    indices: Vec<String>,
}

impl Check {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let patient = api.within(WORK_WAIT_MAX);
        let path = format!("{API}/_check");
        let body = to_json(self);
        let report: ArchiveCheckJson =
            progress::during("checking", patient.request("POST", &path, Some(&body))).await?;
        let row = |shard: &ArchiveCheckedShardJson| {
            let tone = if shard.result == CheckResult::Equal {
                Tone::Plain
            } else {
                Tone::Bad
            };
            let documents = shard.documents.map(grouped).unwrap_or_default();
            let reason = shard.reason.clone().unwrap_or_default();
            (
                tone,
                vec![
                    shard.index.clone(),
                    shard.shard.to_string(),
                    documents,
                    shard.result.to_string(),
                    reason,
                ],
            )
        };
        let mut page = Page::default();
        page.table(
            &["INDEX", ">SHARD", ">DOCUMENTS", "RESULT", "REASON"],
            &report.sample.iter().map(row).collect::<Vec<_>>(),
        );
        page.gap();
        let has_passed = report.passed;
        if has_passed {
            let shards = counted(report.shards.into(), "shard");
            let documents = counted(report.documents, "document");
            let took = millis(report.took_millis);
            page.toned(
                Tone::Good,
                &format!("The check has passed in {took}: the cluster metadata and {shards} with {documents} are equal."),
            );
        } else {
            page.toned(
                Tone::Bad,
                &format!(
                    "The check has failed: {}",
                    report.problem.as_deref().unwrap_or("no reason is given")
                ),
            );
            page.line(&format!(
                "If an object is damaged or missing: {}",
                api.command("archive start REPOSITORY --new-timeline")
            ));
            page.line("If that is refused, the repository itself is damaged: register an empty one, and start the archive there.");
        }
        output.print(&report, &page);
        Ok(trouble_if(!has_passed))
    }
}
