//! `tandem doctor`: finds what is wrong with a cluster, and says what to do.
//!
//! [`facts`] collects data with read-only requests. The checks are pure functions from that data to findings.

mod archive;
mod cluster;
mod copies;
mod copy_to;
mod facts;
mod lost_writes;
mod old_tokens;
mod regions;
mod replication;
mod served;
mod set_aside;
mod shards;
mod two_leaders;

pub use served::{Diagnosis, diagnose};

use super::answer::{number, text};
use super::api::Api;
use super::output::{Output, Page, Tone, trouble_if};
use super::progress;
use super::target::Target;
use super::words::{self, counted, quoted};
use facts::Facts;
use serde_json::{Value, json};
use std::process::ExitCode;
use std::time::Duration;
use tandem_common::Result;

/// How many findings of one check are printed as text. JSON has all.
const SHOWN_MAX: usize = 10;

#[derive(Debug, clap::Args)]
pub struct Arguments {
    /// Exit with 3 for warnings too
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

/// The severity of a finding, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// Requests fail, or data is not being copied.
    Problem,
    /// It will become a problem, or it may be intentional.
    Warning,
}

/// One thing that is wrong.
#[derive(Debug)]
pub struct Finding {
    /// How bad it is.
    pub severity: Severity,
    /// The name of the check, for scripts.
    pub check: &'static str,
    /// What is wrong.
    pub message: String,
    /// What to do.
    pub advice: Vec<String>,
    /// Commands that apply the advice, or that show more detail.
    pub commands: Vec<String>,
}

/// The findings so far.
struct Report<'a> {
    api: &'a Api,
    findings: Vec<Finding>,
}

impl Report<'_> {
    /// Adds a finding. [`Self::advise`] and [`Self::command`] add to the last one.
    fn add(&mut self, severity: Severity, check: &'static str, message: String) -> &mut Self {
        self.findings.push(Finding { severity, check, message, advice: Vec::new(), commands: Vec::new() });
        self
    }

    fn advise(&mut self, advice: &str) -> &mut Self {
        if let Some(finding) = self.findings.last_mut() {
            finding.advice.push(advice.to_owned());
        }
        self
    }

    /// `words` is what follows `tandem`.
    fn command(&mut self, words: &str) -> &mut Self {
        if let Some(finding) = self.findings.last_mut() {
            finding.commands.push(self.api.command(words));
        }
        self
    }

    fn request(&mut self, method: &str, path: &str, body: &Value) -> &mut Self {
        self.command(&format!("req {method} {} --body {}", quoted(path), quoted(&body.to_string())))
    }
}

/// Examines the cluster.
pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let api = arguments.target.api()?.within(arguments.timeout);
    let facts = progress::during("examining the cluster", Box::pin(Facts::of(&api))).await?;
    let findings = examine(&api, &facts, arguments.max_lag);
    let problems = findings.iter().filter(|finding| finding.severity == Severity::Problem).count();
    let warnings = findings.len() - problems;
    let json = json!({
        "cluster": facts.health["cluster_name"], "problems": problems, "warnings": warnings,
        "findings": findings.iter().map(Finding::to_json).collect::<Value>(), "not_checked": facts.missing,
    });
    let mut page = page(&findings);
    page.gap();
    for (name, why) in &facts.missing {
        page.line(&format!("not checked: {name}: {}", text(why)));
    }
    if findings.is_empty() {
        let (name, nodes) = (text(&facts.health["cluster_name"]), counted(number(&facts.health["number_of_nodes"]), "node"));
        let scope = if facts.missing.is_empty() { "" } else { ", as far as it was checked" };
        page.toned(Tone::Good, &format!("Nothing is wrong with {} ({nodes}){scope}.", if name.is_empty() { "the cluster" } else { name }));
    } else {
        page.toned(Tone::Heading, &format!("{}, {}", counted(problems as u64, "problem"), counted(warnings as u64, "warning")));
    }
    output.print(&json, &page);
    Ok(trouble_if(problems > 0 || (arguments.strict && (warnings > 0 || !facts.missing.is_empty()))))
}

/// Runs the checks, causes before their effects.
fn examine(api: &Api, facts: &Facts, lag_max: Duration) -> Vec<Finding> {
    let mut report = Report { api, findings: Vec::new() };
    cluster::check(facts, &mut report);
    shards::check(facts, &mut report);
    copy_to::check(facts, &mut report);
    set_aside::check(facts, &mut report);
    two_leaders::check(facts, &mut report);
    old_tokens::check(facts, &mut report);
    replication::check(facts, lag_max, &mut report);
    regions::check(facts, &mut report);
    copies::check(facts, &mut report);
    lost_writes::check(facts, &mut report);
    archive::check(facts, &mut report);
    report.findings.sort_by_key(|finding| finding.severity);
    report.findings
}

impl Severity {
    /// Its name in text and in JSON.
    pub fn word(self) -> &'static str {
        match self {
            Severity::Problem => "problem",
            Severity::Warning => "warning",
        }
    }
}

impl Finding {
    fn to_json(&self) -> Value {
        json!({"severity": self.severity.word(), "check": self.check, "message": self.message, "advice": self.advice, "commands": self.commands})
    }
}

fn page(findings: &[Finding]) -> Page {
    let mut page = Page::default();
    for (at, finding) in findings.iter().enumerate() {
        let alike = |some: &[Finding]| some.iter().filter(|other| other.check == finding.check).count();
        let position = alike(&findings[..at]);
        if position > SHOWN_MAX {
            continue;
        }
        page.gap();
        if position == SHOWN_MAX {
            page.line(&format!("({} more of the check {}; --json shows all)", alike(&findings[at..]), finding.check));
            continue;
        }
        let tone = if finding.severity == Severity::Problem { Tone::Bad } else { Tone::Warning };
        page.toned(tone, &format!("{}  {}", finding.severity.word().to_uppercase(), finding.message));
        finding.advice.iter().for_each(|advice| page.line(&format!("  {advice}")));
        finding.commands.iter().for_each(|command| page.line(&format!("    {command}")));
    }
    page
}

#[cfg(test)]
mod tests;
