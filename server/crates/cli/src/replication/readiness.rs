//! `tandem replication readiness`: what would be missing if the leader were lost now.

use super::{API, Group};
use crate::api::Api;
use crate::output::{Output, Page, Tone, trouble_if};
use crate::words::{self, grouped, listed, seconds};
use std::collections::BTreeSet;
use std::process::ExitCode;
use std::time::Duration;
use tandem_api::overview::ReadinessSubject;
use tandem_api::replication::{
    FindingsJson, GroupReadinessJson, ReadinessJson, RetiredNameJson, StandbyReadinessJson,
};
use tandem_api::text::non_negative;
use tandem_common::Result;
use tandem_common::wording::group_label;

/// How long the plan of a promotion waits for the readiness. An outage is no time for more.
const PLAN_WAIT_MAX: Duration = Duration::from_secs(10);

#[derive(Debug, clap::Args)]
pub(super) struct Readiness {
    /// Only this replication group
    #[arg(long, value_name = "NAME", value_parser = words::parse_name)]
    group: Option<String>,
    /// The lag that is no problem
    #[arg(long, default_value = "30s", value_name = "TIME", value_parser = words::parse_time)]
    max_lag: Duration,
}

impl Readiness {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let query = format!("max_lag={}ms", self.max_lag.as_millis());
        if let Some(name) = &self.group {
            let response: GroupReadinessJson = api
                .read(&Group::path(name, &format!("_readiness?{query}")))
                .await?;
            let page = page(&[ReadinessSubject::from(&response)], &[], &response.retired);
            return Ok(finish(output, &response, page, response.findings.ready));
        }
        let response: ReadinessJson = api
            .read(&format!("{API}/_readiness?include_standbys=true&{query}"))
            .await?;
        let page = page(
            &response.subjects(),
            response.standbys.as_deref().unwrap_or_default(),
            &response.retired,
        );
        Ok(finish(output, &response, page, response.ready))
    }
}

fn finish(
    output: Output,
    response: &impl serde::Serialize,
    mut page: Page,
    is_ready: bool,
) -> ExitCode {
    if is_ready {
        page.toned(Tone::Good, "Nothing would be missing beyond the lag.");
    }
    output.print(response, &page);
    trouble_if(!is_ready)
}

fn page(
    subjects: &[ReadinessSubject<'_>],
    standbys: &[StandbyReadinessJson],
    retired: &[RetiredNameJson],
) -> Page {
    let mut page = Page::default();
    page.table(
        &[
            "LEADER",
            "GROUP",
            "READY",
            ">LAG",
            ">OPERATIONS",
            "TAKEOVER",
        ],
        &subjects.iter().map(row).collect::<Vec<_>>(),
    );
    page.gap();
    subjects
        .iter()
        .for_each(|subject| add_findings(&mut page, subject));
    for standby in standbys {
        let StandbyReadinessJson {
            group,
            cluster_name,
            ..
        } = standby;
        match standby.describe_not_ready() {
            Some(trouble) => page.toned(Tone::Warning, &trouble),
            None => page.line(&format!(
                "This cluster leads {}, and {cluster_name} is ready to take its place.",
                group_label(group)
            )),
        }
        if let Some(stranded) = standby.describe_only_in_standby() {
            page.toned(Tone::Warning, &stranded);
        }
    }
    if !retired.is_empty() {
        page.line(&format!(
            "Retired: {}",
            listed(&retired.iter().map(|one| &one.index).collect::<Vec<_>>())
        ));
    }
    if subjects.is_empty() && standbys.is_empty() {
        page.toned(Tone::Warning, "This cluster follows no other, and has no standby. If it has a follower, ask that one.");
    }
    page
}

fn add_findings(page: &mut Page, subject: &ReadinessSubject<'_>) {
    let findings = subject.findings;
    let name = subject.group_name().unwrap_or(&findings.leader_alias);
    findings
        .problems
        .iter()
        .for_each(|problem| page.toned(Tone::Warning, &format!("{name}: {}", problem.reason)));
    if findings.reachable
        && findings
            .preflights
            .as_ref()
            .is_some_and(|preflights| !preflights.compared)
    {
        page.line(&format!(
            "{name}: the leader has not run the preflight checks, so not everything was compared"
        ));
    }
    if let Some(known) = subject.describe_last_known() {
        page.toned(Tone::Heading, &format!("{name}: {known}."));
    }
    if let Some(stranded) = subject.describe_only_in_standby() {
        page.toned(Tone::Warning, &stranded);
    }
    if let Some(loss) = subject.group.and_then(|group| group.data_loss.as_ref()) {
        page.line(&format!(
            "{name}: data loss if the leader were lost now: {}",
            loss.description
        ));
    }
}

/// Returns the lines of `tandem status` about a response of `_readiness`.
pub(crate) fn readiness_lines(response: &ReadinessJson) -> Vec<String> {
    let mut lines = Vec::new();
    for subject in response.subjects() {
        let name = subject
            .group_name()
            .map_or_else(|| subject.findings.leader_alias.clone(), group_label);
        if !subject.findings.reachable {
            lines.extend(missing(subject));
        } else if !subject.findings.problems.is_empty() {
            lines.push(format!(
                "this cluster is not ready to take over {name}: {}",
                subject.reasons()
            ));
        }
    }
    lines.extend(
        response
            .standbys
            .iter()
            .flatten()
            .filter_map(StandbyReadinessJson::describe_not_ready),
    );
    lines
}

/// Returns a sentence for each thing that a promotion of a leader or a group will or may be
/// without.
fn missing(ReadinessSubject { findings, .. }: ReadinessSubject<'_>) -> Vec<String> {
    let say = |reason: &String| {
        if findings.late_writes.as_ref() == Some(reason) {
            format!("The {reason}.")
        } else {
            format!("Something will be missing: {reason}.")
        }
    };
    findings.will_be_missing.iter().map(say).collect()
}

/// Returns the warnings of the plan that promotes these groups, and indices of the leaders with
/// these aliases.
pub(super) async fn plan_warnings(api: &Api, aliases: &[&str], groups: &[Group]) -> Vec<String> {
    let response: ReadinessJson = match api
        .within(PLAN_WAIT_MAX)
        .read(&format!("{API}/_readiness"))
        .await
    {
        Ok(response) => response,
        Err(error) => {
            return vec![format!(
                "Whether writes since the last contact or anything else will be missing is not known: {error}"
            )];
        }
    };
    let is_meant = |subject: &ReadinessSubject<'_>| match subject.group_name() {
        Some(name) => groups.iter().any(|group| group.name == name),
        None => aliases.contains(&subject.findings.leader_alias.as_str()),
    };
    let warnings: BTreeSet<String> = response
        .subjects()
        .into_iter()
        .filter(is_meant)
        .flat_map(missing)
        .collect();
    warnings.into_iter().collect()
}

fn row(subject: &ReadinessSubject<'_>) -> (Tone, Vec<String>) {
    let FindingsJson {
        leader_alias,
        ready,
        lag,
        ..
    } = subject.findings;
    let (tone, ready) = if *ready {
        (Tone::Plain, "yes")
    } else {
        (Tone::Warning, "no")
    };
    let takeover = if subject
        .group
        .is_some_and(|group| group.takeover.would_happen)
    {
        "automatic"
    } else {
        "by hand"
    };
    let group = subject.group_name().unwrap_or_default();
    (
        tone,
        vec![
            leader_alias.clone(),
            group.into(),
            ready.into(),
            seconds(lag.seconds),
            grouped(non_negative(lag.operations)),
            takeover.into(),
        ],
    )
}
