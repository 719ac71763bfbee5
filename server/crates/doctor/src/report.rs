//! Collects findings.

use super::{Finding, Severity};
use serde_json::Value;
use tandem_api::problem::{self, Problem};
use tandem_api::text::{confirmed_request, quoted};

/// The findings so far.
#[derive(Default)]
pub(super) struct Report {
    pub(super) findings: Vec<Finding>,
}

impl Report {
    /// Adds a finding. [`Self::advise`] and [`Self::command`] add to the last one.
    pub(super) fn add(&mut self, severity: Severity, check: &str, message: String) -> &mut Self {
        self.findings.push(Finding {
            severity,
            check: check.to_owned(),
            kind: None,
            message,
            advice: Vec::new(),
            commands: Vec::new(),
        });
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

    /// Adds a command for another cluster, or without one for this cluster. Clients point
    /// `commands` at the cluster that was examined, so the former goes into the advice.
    pub(super) fn command_at(&mut self, other_cluster: Option<&str>, words: &str) -> &mut Self {
        match other_cluster {
            Some(cluster) => self.advise(&format!("At {cluster}: `tandem {words}`")),
            None => self.command(words),
        }
    }

    pub(super) fn request(&mut self, method: &str, path: &str, body: &Value) -> &mut Self {
        self.request_at(None, method, path, body)
    }

    pub(super) fn request_at(
        &mut self,
        other_cluster: Option<&str>,
        method: &str,
        path: &str,
        body: &Value,
    ) -> &mut Self {
        self.command_at(
            other_cluster,
            &format!(
                "req {method} {} --body {}",
                quoted(path),
                quoted(&body.to_string())
            ),
        )
    }

    /// Adds a request that states its cost and asks.
    pub(super) fn destructive_request(
        &mut self,
        method: &str,
        path: &str,
        body: &Value,
        cost: &str,
    ) -> &mut Self {
        self.command(&confirmed_request(method, path, &body.to_string(), cost))
    }

    /// Whether there is a finding of this check.
    pub(super) fn has(&self, check: &str) -> bool {
        self.findings.iter().any(|finding| finding.check == check)
    }

    /// Whether a finding already quotes this reason.
    pub(super) fn mentions(&self, reason: &str) -> bool {
        self.findings
            .iter()
            .any(|finding| finding.message.contains(reason))
    }

    /// Adds a problem that this cluster has found, with its remedy and what that costs.
    pub(super) fn add_problem(&mut self, problem: &Problem) -> &mut Self {
        self.add_problem_as(
            finding_severity(problem),
            problem.kind.as_str(),
            problem,
            &problem.cluster,
        )
    }

    /// The same for a problem of any cluster, as a finding of `check`. `here` names the cluster
    /// that is examined.
    pub(super) fn add_problem_as(
        &mut self,
        severity: Severity,
        check: &str,
        problem: &Problem,
        here: &str,
    ) -> &mut Self {
        self.findings.push(Finding {
            severity,
            check: check.to_owned(),
            kind: Some(problem.kind.to_string()),
            message: problem.message.clone(),
            advice: vec![problem.remedy.advice.clone()],
            commands: Vec::new(),
        });
        for remedy in &problem.remedy.commands {
            if let Some(cost) = &remedy.cost {
                self.advise(&format!("Cost: {cost}"));
            }
            self.command_at(
                remedy.cluster.as_deref().filter(|cluster| *cluster != here),
                remedy.command.trim_start_matches("tandem "),
            );
        }
        self
    }
}

pub(super) fn finding_severity(problem: &Problem) -> Severity {
    match problem.severity {
        problem::Severity::Critical => Severity::Problem,
        problem::Severity::Unknown | problem::Severity::Warning => Severity::Warning,
        problem::Severity::Note => Severity::Note,
    }
}
