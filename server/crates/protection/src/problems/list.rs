//! The list in which a cluster collects its problems, each with its remedy.

use super::rejoin_command;
use tandem_api::problem::{Problem, ProblemKind, Remedy, RemedyCommand, Severity};
use tandem_common::wording;

/// Collects the problems that one cluster finds.
pub(crate) struct ProblemList<'a> {
    pub(crate) cluster: &'a str,
    pub(crate) found: Vec<Problem>,
}

impl<'a> ProblemList<'a> {
    pub(crate) fn new(cluster: &'a str) -> Self {
        Self {
            cluster,
            found: Vec::new(),
        }
    }

    pub(crate) fn add(
        &mut self,
        severity: Severity,
        kind: ProblemKind,
        message: &str,
        advice: &str,
    ) -> &mut Self {
        let remedy = Remedy {
            advice: advice.to_owned(),
            commands: Vec::new(),
        };
        self.found.push(Problem {
            kind,
            severity,
            cluster: self.cluster.to_owned(),
            message: wording::plain(message),
            remedy,
            caused_by: None,
        });
        self
    }

    /// Adds a command to the last problem. `words` is what follows `tandem`.
    pub(crate) fn command(&mut self, cluster: &str, words: &str, cost: Option<&str>) -> &mut Self {
        let command = RemedyCommand {
            command: format!("tandem {words}"),
            cluster: Some(cluster.to_owned()),
            cluster_uuid: None,
            cost: cost.map(str::to_owned),
        };
        if let Some(problem) = self.found.last_mut() {
            problem.remedy.commands.push(command);
        }
        self
    }

    /// Adds a command that works at either cluster of a pair.
    pub(super) fn command_at_either(&mut self, words: &str) {
        if let Some(problem) = self.found.last_mut() {
            problem.remedy.commands.push(RemedyCommand {
                command: format!("tandem {words}"),
                cluster: None,
                cluster_uuid: None,
                cost: None,
            });
        }
    }

    /// Adds the command by which the `former` leader of a group follows the `new` one.
    pub(crate) fn rejoin(&mut self, group: &str, former: &str, new: &str) {
        let cost = format!(
            "{former} takes the state of {new}. Writes that only {former} has are set aside as lost writes, which can be replayed."
        );
        self.command(former, &rejoin_command(group), Some(&cost));
    }
}
