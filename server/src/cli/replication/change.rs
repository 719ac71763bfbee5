//! `tandem replication pause`, `resume` and `stop`: one call for each follower, and the outcome of each.

use super::follower::{self, Follower};
use super::wait::{self, Goal, Patience};
use super::{Selection, one_selection, path_of};
use crate::cli::api::Api;
use crate::cli::output::{Output, Page, Tone, failure_if};
use crate::cli::plan::{Consent, Plan};
use crate::cli::progress::{Progress, Unit};
use crate::cli::words::{counted, listed};
use futures::future::join_all;
use serde_json::{Map, Value, json};
use std::process::ExitCode;
use tandem_common::Result;

/// How many indices are changed at once.
const AT_ONCE: usize = 8;

#[derive(Debug, clap::Args)]
#[command(group = one_selection(&[]))]
pub(super) struct Pause {
    #[command(flatten)]
    selection: Selection,
    /// What the status shows as the reason
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
}

#[derive(Debug, clap::Args)]
#[command(group = one_selection(&[]))]
pub(super) struct Resume {
    #[command(flatten)]
    selection: Selection,
    /// Where the leader's history no longer fits, take over its state by delta resync
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    patience: Patience,
}

#[derive(Debug, clap::Args)]
#[command(group = one_selection(&[]))]
pub(super) struct Stop {
    #[command(flatten)]
    selection: Selection,
    #[command(flatten)]
    consent: Consent,
}

impl Pause {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let (mut outcomes, followers) = (Outcomes::default(), self.selection.followers(api).await?);
        let running = outcomes.skip(&followers, |follower| follower.state() == "PAUSED", "was paused already");
        let body = self.reason.as_ref().map_or_else(|| json!({}), |reason| json!({"reason": reason}));
        outcomes.call(api, "POST", "_pause", &same(&running, &body), "is paused").await;
        Ok(outcomes.print(output))
    }
}

impl Resume {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let (mut outcomes, followers) = (Outcomes::default(), self.selection.followers(api).await?);
        let paused = outcomes.skip(&followers, |follower| !follower.is_halted(), "was not paused");
        let mut plan = Plan { fields: json!({"indices": paused}), ..Plan::default() };
        plan.steps.push(if paused.is_empty() {
            "Nothing: no follower is paused.".to_owned()
        } else {
            format!("Resume {}.", listed(&paused))
        });
        if self.force && !paused.is_empty() {
            plan.steps.push("Where the leader's history no longer fits, take over its state by delta resync.".to_owned());
            plan.warnings.push("Documents that the leader lacks are dropped here, and saved in dropped/ of the data folder.".to_owned());
        }
        if (self.consent.dry_run || !plan.warnings.is_empty()) && !self.consent.is_given(&plan, output)? {
            return Ok(ExitCode::SUCCESS);
        }
        let resumed = outcomes.call(api, "POST", "_resume", &same(&paused, &json!({"force_resume": self.force})), "is resumed").await;
        if !self.patience.no_wait {
            let followers = wait::until(api, &resumed, Goal::Syncing, self.patience.timeout).await?;
            outcomes.settle(&followers);
            if self.force {
                followers.iter().for_each(|follower| follower.add_dropped(&mut outcomes.notes));
            }
        }
        Ok(outcomes.print(output))
    }
}

impl Stop {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let followers = self.selection.followers(api).await?;
        let mut plan = Plan { fields: json!({"indices": follower::to_json(&followers)}), ..Plan::default() };
        follower::add_table(&mut plan.subject, &followers, &[]);
        plan.steps.push(format!("End the replication of {}, and open for writes.", counted(followers.len() as u64, "index")));
        plan.warnings.push("What has not arrived yet will not arrive. `promote` waits for it, and tells what is missing.".to_owned());
        if !self.consent.is_given(&plan, output)? {
            return Ok(ExitCode::SUCCESS);
        }
        let mut outcomes = Outcomes::default();
        outcomes.call(api, "POST", "_stop", &same(&super::names(&followers), &json!({})), "follows no more and takes writes").await;
        Ok(outcomes.print(output))
    }
}

fn same<'a>(indices: &[&'a str], body: &Value) -> Vec<(&'a str, Value)> {
    indices.iter().map(|index| (*index, body.clone())).collect()
}

/// What has become of each index: `{"changed": …, "result": …}` or `{"error": …}`.
#[derive(Debug, Default)]
pub(super) struct Outcomes {
    indices: Map<String, Value>,
    /// What follows the lines of the indices.
    pub(super) notes: Page,
}

impl Outcomes {
    pub(super) fn unchanged(&mut self, index: &str, result: &str) {
        self.indices.insert(index.to_owned(), json!({"changed": false, "result": result}));
    }

    pub(super) fn changed(&mut self, index: &str, result: &str) {
        self.indices.insert(index.to_owned(), json!({"changed": true, "result": result}));
    }

    pub(super) fn failed(&mut self, index: &str, reason: &str) {
        self.indices.insert(index.to_owned(), json!({"error": reason}));
    }

    /// Notes the followers that need no change, and returns the others.
    fn skip<'a>(&mut self, followers: &'a [Follower], is_done: fn(&Follower) -> bool, result: &str) -> Vec<&'a str> {
        followers.iter().filter(|follower| is_done(follower)).for_each(|follower| self.unchanged(&follower.index, result));
        followers.iter().filter(|follower| !is_done(follower)).map(|follower| follower.index.as_str()).collect()
    }

    /// Calls `verb` for each index with its body. Returns the indices for which that has succeeded.
    pub(super) async fn call<'a>(&mut self, api: &Api, method: &str, verb: &str, calls: &[(&'a str, Value)], result: &str) -> Vec<&'a str> {
        let (mut progress, mut succeeded) = (Progress::new(verb.trim_start_matches('_')), Vec::new());
        for (at, some) in calls.chunks(AT_ONCE).enumerate() {
            progress.update(Unit::Things("indices"), (at * AT_ONCE) as u64, calls.len() as u64);
            let paths: Vec<String> = some.iter().map(|(index, _)| path_of(index, verb)).collect();
            let answers = join_all(some.iter().zip(&paths).map(|((_, body), path)| api.call(method, path, Some(body)))).await;
            for ((index, _), answer) in some.iter().zip(answers) {
                match answer {
                    Ok(_) => {
                        self.changed(index, result);
                        succeeded.push(*index);
                    }
                    Err(error) => self.failed(index, &error.to_string()),
                }
            }
        }
        succeeded
    }

    /// Notes how the wait for followers has ended.
    pub(super) fn settle(&mut self, followers: &[Follower]) {
        for follower in followers {
            if follower.is_halted() {
                self.failed(&follower.index, &format!("{}: {}", follower.state().to_lowercase(), follower.reason()));
            } else if let Some(outcome) = self.indices.get_mut(&follower.index) {
                outcome["status"] = follower.status.clone();
            }
        }
    }

    /// Each failure as `index: reason`.
    pub(super) fn failures(&self) -> Vec<String> {
        self.indices.iter().filter_map(|(index, outcome)| Some(format!("{index}: {}", outcome["error"].as_str()?))).collect()
    }

    /// Prints a line for each index. The exit code is 1 if any has failed.
    pub(super) fn print(&self, output: Output) -> ExitCode {
        let (mut page, failures) = (Page::default(), self.failures());
        for (index, result) in self.indices.iter().filter_map(|(index, outcome)| Some((index, outcome["result"].as_str()?))) {
            page.line(&format!("{index} {result}"));
        }
        failures.iter().for_each(|failure| page.toned(Tone::Bad, failure));
        page.append(&self.notes);
        output.print(&json!({"failed": failures.len(), "indices": self.indices}), &page);
        failure_if(!failures.is_empty())
    }
}
