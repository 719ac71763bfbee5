//! `tandem doctor`: prints what a node finds wrong with its cluster. The checks are in the crate
//! `doctor`.

use super::api::Api;
use super::output::{Output, Page, Tone, to_json, trouble_if};
use super::progress;
use super::target::Target;
use super::words::{self, counted};
use serde_json::Value;
use std::process::ExitCode;
use std::time::Duration;
use tandem_api::Named;
use tandem_api::client::if_permitted;
use tandem_api::doctor::{DoctorFindingJson, DoctorJson, FindingSeverity, PATH, total_timeout};
use tandem_api::protection::ProtectionStatus;
use tandem_api::text::quoted;
use tandem_common::{Error, Result};

/// How many findings of one check are printed as text. JSON has all.
const SHOWN_MAX: usize = 10;

#[derive(Debug, clap::Args)]
pub struct Arguments {
    /// Exit with 3 for warnings too, but not for notes
    #[arg(long)]
    strict: bool,
    /// Warn of a follower that is further behind than this
    #[arg(long, default_value = "1m", value_name = "TIME", value_parser = words::parse_time)]
    max_lag: Duration,
    /// The longest wait for each answer
    #[arg(long, default_value = "15s", value_name = "TIME", value_parser = words::parse_time)]
    timeout: Duration,
    #[command(flatten)]
    target: Target,
}

/// What the command needs of a node's own view of the health.
#[derive(serde::Deserialize)]
struct LocalHealth {
    number_of_nodes: u64,
}

/// Has the node examine its cluster.
pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let api = arguments.target.api()?.within(arguments.timeout);
    // An examination may take a minute. A quick request first finds a node that hangs within
    // --timeout.
    let health = if_permitted(
        progress::during(
            "asking the node",
            api.read::<LocalHealth>("/_cluster/health?local=true"),
        )
        .await,
    );
    let nodes = health
        .as_ref()
        .ok()
        .and_then(Option::as_ref)
        .map(|health| health.number_of_nodes);
    let mut report = match health {
        Ok(_) => {
            progress::during("examining the cluster", Box::pin(examine(&api, arguments))).await?
        }
        Err(error) if error.status() == 401 => return Err(error),
        Err(error @ Error::Named { status: 503, .. }) => {
            only(DoctorFindingJson::never_joined(&error.to_string()))
        }
        Err(error) => only(DoctorFindingJson::node_unreachable(&error.to_string())),
    };
    for command in report
        .findings
        .iter_mut()
        .flat_map(|finding| &mut finding.commands)
    {
        *command = api.with_options(command);
    }
    add_contexts(&api, &mut report).await;
    let mut json = to_json(&report);
    if report.cluster.is_empty() {
        json["cluster"] = Value::Null;
    }
    let mut page = page(&report.findings);
    add_summary(&mut page, &report, nodes);
    output.print(&json, &page);
    Ok(trouble_if(
        report.problems > 0
            || (arguments.strict && (report.warnings > 0 || !report.not_checked.is_empty())),
    ))
}

async fn examine(api: &Api, arguments: &Arguments) -> Result<DoctorJson> {
    let api = api.within(total_timeout(arguments.timeout) + arguments.timeout);
    let path = format!(
        "{PATH}?max_lag={}ms&answer_timeout={}ms",
        arguments.max_lag.as_millis(),
        arguments.timeout.as_millis()
    );
    match api.read(&path).await {
        // What the node has answered has a name. Any other error is one of the connection.
        Err(error) if !matches!(error, Error::Named { .. }) => Ok(only(
            DoctorFindingJson::node_unreachable(&error.to_string()),
        )),
        response => response,
    }
}

/// Points the commands for the other cluster of a pair at its saved context, if there is one.
async fn add_contexts(api: &Api, report: &mut DoctorJson) {
    let advice = report
        .findings
        .iter_mut()
        .flat_map(|finding| &mut finding.advice);
    let mut commands: Vec<&mut String> = advice
        .filter(|line| line.starts_with("At ") && line.ends_with('`'))
        .collect();
    if commands.is_empty() {
        return;
    }
    let Ok(Some(pair)) = ProtectionStatus::fetch(api).await else {
        return;
    };
    for site in pair.standby.iter().chain([&pair.leader]) {
        let Some(context) = crate::context::find_for_uuid(&site.uuid) else {
            continue;
        };
        for line in commands
            .iter_mut()
            .filter(|line| line.starts_with(&format!("At {}: `tandem ", site.name)))
        {
            line.insert_str(line.len() - 1, &format!(" --context {}", quoted(&context)));
        }
    }
}

fn only(finding: DoctorFindingJson) -> DoctorJson {
    DoctorJson::new(String::new(), vec![finding], Named::new())
}

fn add_summary(page: &mut Page, report: &DoctorJson, nodes: Option<u64>) {
    page.gap();
    for (name, why) in &report.not_checked {
        page.line(&format!("not checked: {name}: {why}"));
    }
    if report.problems + report.warnings > 0 {
        page.toned(
            Tone::Heading,
            &format!(
                "{}, {}",
                counted(report.problems as u64, "problem"),
                counted(report.warnings as u64, "warning")
            ),
        );
        return;
    }
    let name = if report.cluster.is_empty() {
        "the cluster"
    } else {
        &report.cluster
    };
    let nodes = nodes
        .map(|nodes| format!(" ({})", counted(nodes, "node")))
        .unwrap_or_default();
    let scope = if report.not_checked.is_empty() {
        ""
    } else {
        ", as far as it was checked"
    };
    page.toned(
        Tone::Good,
        &format!("Nothing is wrong with {name}{nodes}{scope}."),
    );
}

fn page(findings: &[DoctorFindingJson]) -> Page {
    let mut page = Page::default();
    for (at, finding) in findings.iter().enumerate() {
        let alike = |some: &[DoctorFindingJson]| {
            some.iter()
                .filter(|other| other.check == finding.check)
                .count()
        };
        let position = alike(&findings[..at]);
        if position > SHOWN_MAX {
            continue;
        }
        page.gap();
        if position == SHOWN_MAX {
            page.line(&format!(
                "({} more of the check {}; --json shows all)",
                alike(&findings[at..]),
                finding.check
            ));
            continue;
        }
        let tone = match finding.severity {
            FindingSeverity::Problem => Tone::Bad,
            FindingSeverity::Warning => Tone::Warning,
            FindingSeverity::Note => Tone::Heading,
        };
        page.toned(
            tone,
            &format!(
                "{}  {}",
                finding.severity.as_str().to_uppercase(),
                finding.message
            ),
        );
        finding
            .advice
            .iter()
            .for_each(|advice| page.line(&format!("  {advice}")));
        finding
            .commands
            .iter()
            .for_each(|command| page.line(&format!("    {command}")));
    }
    page
}
