//! `tandem replication promotions` and `separate`, and how other commands tell of two leaders.

use super::{API, Group, path_of};
use crate::api::Api;
use crate::output::{Output, Page, Tone};
use crate::words::{self, grouped, listed};
use serde_json::Value;
use std::process::ExitCode;
use tandem_api::overview::TwoLeaders;
use tandem_api::replication::{PromotionRecordJson, PromotionsJson, SplitJson};
use tandem_common::Result;

/// Adds a line for each case of two leaders.
pub(super) fn add_two_leaders(page: &mut Page, splits: &[SplitJson]) {
    for found in TwoLeaders::among(splits) {
        page.gap();
        page.toned(
            Tone::Bad,
            &format!("{}; see tandem doctor", found.sentence()),
        );
    }
}

/// Lists the promotions of the cluster.
pub(super) async fn list(api: &Api, output: Output) -> Result<ExitCode> {
    let response: PromotionsJson = api.read(&format!("{API}/_promotions")).await?;
    let mut page = Page::default();
    let row = |one: &PromotionRecordJson| {
        let group = one.group.clone().unwrap_or_default();
        let cells = vec![
            one.at.clone(),
            one.cause.clone(),
            one.leader_alias.clone(),
            group,
            grouped(one.promoted as u64),
            listed(&one.indices),
        ];
        (Tone::Plain, cells)
    };
    let rows: Vec<_> = response.promotions.iter().map(row).collect();
    page.table(
        &["TIME", "CAUSE", "FROM", "GROUP", ">PROMOTED", "INDICES"],
        &rows,
    );
    if rows.is_empty() {
        page.line("No promotion is recorded in this cluster.");
    }
    add_two_leaders(&mut page, &response.splits);
    output.print(&response, &page);
    Ok(ExitCode::SUCCESS)
}

#[derive(Debug, clap::Args)]
pub(super) struct Separate {
    /// Indices, data streams or patterns such as 'logs-*'
    #[arg(value_name = "INDEX", value_parser = words::parse_name, required_unless_present = "group")]
    indices: Vec<String>,
    /// A replication group, instead of indices
    #[arg(long, value_name = "NAME", value_parser = words::parse_name, conflicts_with = "indices")]
    group: Option<String>,
}

impl Separate {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let paths: Vec<String> = match &self.group {
            Some(name) => vec![Group::path(name, "_separate")],
            None => self
                .indices
                .iter()
                .map(|index| path_of(index, "_separate"))
                .collect(),
        };
        let mut response = Value::Null;
        for path in &paths {
            response = api.call("POST", path, None).await?;
        }
        output.print_line(
            &response,
            "Separated. Both clusters may take writes, and that is no longer reported.",
        );
        Ok(ExitCode::SUCCESS)
    }
}
