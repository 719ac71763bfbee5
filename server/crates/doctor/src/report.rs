//! Collects findings.

use super::{Finding, Severity};
use serde_json::Value;
use tandem_api::problem::{self, Problem};
use tandem_api::text::quoted;

/// The findings so far.
#[derive(Default)]
pub(super) struct Report {
    pub(super) findings: Vec<Finding>,
}

impl Report {
    /// Adds a finding. [`Self::advise`] and [`Self::command`] add to the last one.
    pub(super) fn add(&mut self, severity: Severity, check: &str, message: String) -> &mut Self {
        self.findings.push(Finding { severity, check: check.to_owned(), message, advice: Vec::new(), commands: Vec::new() });
        self
    }

    pub(super) fn advise(&mut self, advice: &str) -> &mut Self {
        if let Some(finding) = self.findings.last_mut() {
            finding.advice.push(advice.to_owned());
        }
        self
    }

    /// `words` is what follows `tandem`.
    pub(super) fn command(&mut self, words: &str) -> &mut Self {
        if let Some(finding) = self.findings.last_mut() {
            finding.commands.push(format!("tandem {words}"));
        }
        self
    }

    /// Adds a command for another cluster, or without one for this cluster. Clients point `commands` at the cluster that was examined,
    /// so the former goes into the advice.
    pub(super) fn command_at(&mut self, other_cluster: Option<&str>, words: &str) -> &mut Self {
        match other_cluster {
            Some(cluster) => self.advise(&format!("At {cluster}: `tandem {words}`")),
            None => self.command(words),
        }
    }

    pub(super) fn request(&mut self, method: &str, path: &str, body: &Value) -> &mut Self {
        self.request_at(None, method, path, body)
    }

    pub(super) fn request_at(&mut self, other_cluster: Option<&str>, method: &str, path: &str, body: &Value) -> &mut Self {
        self.command_at(other_cluster, &format!("req {method} {} --body {}", quoted(path), quoted(&body.to_string())))
    }

    /// Adds a problem that the server has found, with its remedy and what that costs. `here` names the cluster that is examined.
    pub(super) fn add_problem(&mut self, problem: &Problem, here: &str) -> &mut Self {
        let severity = match problem.severity {
            problem::Severity::Critical => Severity::Problem,
            problem::Severity::Unknown | problem::Severity::Warning => Severity::Warning,
            problem::Severity::Note => Severity::Note,
        };
        self.add(severity, &problem.kind, problem.message.clone()).advise(&problem.remedy.advice);
        for remedy in &problem.remedy.commands {
            if let Some(cost) = &remedy.cost {
                self.advise(cost);
            }
            self.command_at(remedy.cluster.as_deref().filter(|cluster| *cluster != here), remedy.command.trim_start_matches("tandem "));
        }
        self
    }
}
