//! What a command is about to do, shown and confirmed before anything changes.

use super::answer::entries;
use super::output::{Output, Page, Tone};
use serde_json::{Value, json};
use std::io::{IsTerminal as _, Write as _};
use tandem_common::{ErrorKind, Result};

/// The options of a command that has a plan.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Consent {
    /// Show the plan and change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Do not ask; needed where there is no terminal
    #[arg(long, short)]
    pub(crate) yes: bool,
}

/// The plan of a command.
#[derive(Debug, Default)]
pub(crate) struct Plan {
    /// What the command acts on, as text.
    pub(crate) subject: Page,
    /// The same as the fields of a JSON object, for scripts.
    pub(crate) fields: Value,
    /// What will be done, in order.
    pub(crate) steps: Vec<String>,
    /// Warnings about possible data loss, and about what to do first.
    pub(crate) warnings: Vec<String>,
}

impl Plan {
    /// Adds what has to be put right before the plan can work.
    pub(crate) fn name_missing(&mut self, missing: &[String]) {
        self.fields["missing"] = missing.into();
        if !missing.is_empty() {
            self.subject.gap();
            self.subject.toned(Tone::Heading, "Missing");
        }
        missing
            .iter()
            .for_each(|one| self.subject.toned(Tone::Bad, &format!("  {one}")));
    }

    fn page(&self) -> Page {
        let mut page = self.subject.clone();
        page.gap();
        if !self.steps.is_empty() {
            page.toned(Tone::Heading, "Plan");
        }
        for (at, step) in self.steps.iter().enumerate() {
            page.line(&format!("  {}. {step}", at + 1));
        }
        if !self.warnings.is_empty() {
            page.gap();
        }
        for warning in &self.warnings {
            page.toned(Tone::Warning, &format!("! {warning}"));
        }
        page.gap();
        page
    }
}

impl Consent {
    /// As [`Self::is_given`], for a command whose option already accepts the cost, and which
    /// scripts run without `--yes`. Where there is no terminal, it prints the warnings on standard
    /// error and goes ahead.
    pub(crate) fn is_given_or_unattended(&self, plan: &Plan, output: Output) -> Result<bool> {
        if self.dry_run || (!plan.warnings.is_empty() && std::io::stdin().is_terminal()) {
            return self.is_given(plan, output);
        }
        plan.warnings
            .iter()
            .for_each(|warning| crate::complain(warning));
        Ok(true)
    }

    /// Shows the plan and asks for confirmation. Returns `false` after a dry run.
    ///
    /// # Errors
    /// [`ErrorKind::NotConfirmed`]: the answer was no, or there is no terminal to ask on.
    pub(crate) fn is_given(&self, plan: &Plan, output: Output) -> Result<bool> {
        let mut page = plan.page();
        if self.dry_run {
            let mut json = json!({"dry_run": true, "steps": plan.steps, "warnings": plan.warnings});
            for (name, value) in entries(&plan.fields) {
                json[name] = value.clone();
            }
            page.line("This was a dry run: nothing was changed.");
            output.print(&json, &page);
            return Ok(false);
        }
        output.tell(&page);
        if self.yes {
            return Ok(true);
        }
        let refusal = |reason: &str| ErrorKind::NotConfirmed.because(reason);
        if !std::io::stdin().is_terminal() {
            return Err(refusal(
                "nothing was changed: there is no terminal to ask on; --yes confirms the plan",
            ));
        }
        // The user must see the plan before confirming it, even if standard output is redirected.
        let unseen = if output == Output::Text && std::io::stdout().is_terminal() {
            String::new()
        } else {
            page.plain()
        };
        let _ = write!(std::io::stderr(), "{unseen}Go ahead? [y/N] ");
        let mut answer = String::new();
        std::io::stdin().read_line(&mut answer)?;
        if matches!(answer.trim().to_lowercase().as_str(), "y" | "yes") {
            Ok(true)
        } else {
            Err(refusal("nothing was changed"))
        }
    }
}
