//! `tandem archive check`.

use super::{API, WORK_WAIT_MAX, json_of};
use crate::answer::{items, number, text};
use crate::api::Api;
use crate::output::{Output, Page, Tone, trouble_if};
use crate::progress;
use crate::words::{counted, grouped, millis, parse_name};
use serde::Serialize;
use serde_json::Value;
use std::process::ExitCode;
use tandem_common::Result;

#[derive(Debug, Serialize, clap::Args)]
pub(super) struct Check {
    /// Every shard of these indices, data streams or patterns, with commas between them; '*' is the whole cluster. Default: a sample
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = parse_name)]
    indices: Vec<String>,
}

impl Check {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let (patient, path, body) = (api.within(WORK_WAIT_MAX), format!("{API}/_check"), json_of(self));
        let report = progress::during("checking", patient.call("POST", &path, Some(&body))).await?;
        let row = |shard: &Value| {
            let [index, result, reason] = ["index", "result", "reason"].map(|field| text(&shard[field]).to_owned());
            let tone = if result == "equal" { Tone::Plain } else { Tone::Bad };
            (tone, vec![index, number(&shard["shard"]).to_string(), grouped(number(&shard["documents"])), result, reason])
        };
        let mut page = Page::default();
        page.table(&["INDEX", ">SHARD", ">DOCUMENTS", "RESULT", "REASON"], &items(&report["sample"]).iter().map(row).collect::<Vec<_>>());
        page.gap();
        let has_passed = report["passed"] == true;
        if has_passed {
            let (shards, documents) = (counted(number(&report["shards"]), "shard"), counted(number(&report["documents"]), "document"));
            let took = millis(number(&report["took_millis"]));
            page.toned(Tone::Good, &format!("The check has passed in {took}: the definitions and {shards} with {documents} are equal."));
        } else {
            page.toned(Tone::Bad, &format!("The check has failed: {}", text(&report["problem"])));
            page.line(&format!("If an object is damaged or missing: {}", api.command("archive start REPOSITORY --new-timeline")));
            page.line("If that is refused, the repository itself is damaged: register an empty one, and start the archive there.");
        }
        output.print(&report, &page);
        Ok(trouble_if(!has_passed))
    }
}
