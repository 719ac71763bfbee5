//! `tandem replication pause`, `resume` and `stop`: one call for each follower, and the outcome of
//! each.

use super::wait::{self, WaitOptions};
use super::{Follower, Group, Selection, follower, one_selection, path_of};
use crate::api::Api;
use crate::output::{Output, Page, Tone, failure_if, to_json};
use crate::plan::{Consent, Plan};
use crate::progress::{Progress, Unit};
use crate::words::{counted, listed, parse_name, quoted};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::process::ExitCode;
use tandem_api::replication::{GroupRole, ReplicationState, ResumedJson};
use tandem_common::wording::{PAIR_GROUP, group_label};
use tandem_common::{Error, Result, join_all};

/// How many indices are changed at once.
const AT_ONCE: usize = 8;
/// The prefix of a group's name among the outcomes. It cannot clash with an index, because index
/// names have no spaces.
const GROUP: &str = "group ";

#[derive(Debug, clap::Args)]
#[command(group = one_selection(&["group"]))]
pub(super) struct Pause {
    #[command(flatten)]
    selection: Selection,
    /// A replication group, instead of indices
    #[arg(long, value_name = "NAME", value_parser = parse_name, conflicts_with_all = ["indices", "all"])]
    group: Option<String>,
    /// What the status shows as the reason
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
}

#[derive(Debug, clap::Args)]
#[command(group = one_selection(&["group"]))]
pub(super) struct Resume {
    #[command(flatten)]
    selection: Selection,
    /// A replication group, instead of indices
    #[arg(long, value_name = "NAME", value_parser = parse_name, conflicts_with_all = ["indices", "all"])]
    group: Option<String>,
    /// Use a delta resync if the leader's history is gone or has diverged
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    patience: WaitOptions,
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
        let mut outcomes = Outcomes::default();
        let (followers, groups) = self.selection.choose(api, self.group.as_deref()).await?;
        let running = outcomes.skip(
            &followers,
            |follower| follower.state == ReplicationState::Paused,
            "was paused already",
        );
        let body = self
            .reason
            .as_ref()
            .map_or_else(|| json!({}), |reason| json!({"reason": reason}));
        outcomes
            .call(
                api,
                "POST",
                "_pause",
                &with_same_body(&running, &body),
                "is paused",
            )
            .await;
        for group in &groups {
            if group.is_paused() {
                outcomes.unchanged(&key_of(group), "was paused already");
            } else {
                if group.status.tandem.synchronous.is_some() {
                    crate::complain(&format!(
                        "{} is synchronous: until it is resumed, its leader refuses writes, or falls back to asynchronous replication if it may",
                        group_label(&group.name)
                    ));
                }
                outcomes
                    .call_group::<IgnoredAny>(api, group, "_pause", &body, "is paused")
                    .await;
            }
        }
        Ok(outcomes.print(output))
    }
}

impl Resume {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let mut outcomes = Outcomes::default();
        let (followers, groups) = self.selection.choose(api, self.group.as_deref()).await?;
        let paused = outcomes.skip(
            &followers,
            |follower| !follower.is_halted(),
            "was not paused",
        );
        let (groups, running): (Vec<&Group>, Vec<&Group>) =
            groups.iter().partition(|group| group.is_halted());
        running
            .iter()
            .for_each(|group| outcomes.unchanged(&key_of(group), "was not paused"));
        let group_names: Vec<&str> = groups.iter().map(|group| group.name.as_str()).collect();
        let mut plan = Plan {
            fields: json!({"indices": paused, "groups": group_names}),
            ..Plan::default()
        };
        if !paused.is_empty() {
            plan.steps.push(format!("Resume {}.", listed(&paused)));
        }
        plan.steps.extend(
            group_names
                .iter()
                .map(|name| format!("Resume {}.", group_label(name))),
        );
        if plan.steps.is_empty() {
            plan.steps
                .push("Nothing: no follower is paused.".to_owned());
        } else if self.force {
            plan.steps.push(
                "Use a delta resync if the leader's history is gone or has diverged.".to_owned(),
            );
            plan.warnings.push("Documents that the leader lacks are dropped here, and kept for `tandem dr lost-writes`.".to_owned());
            for group in groups.iter().filter(|group| group.delay().is_some()) {
                plan.warnings.push(format!(
                    "Such an index of {} can no longer be promoted to an earlier state.",
                    group_label(&group.name)
                ));
            }
        }
        if (self.consent.dry_run || !plan.warnings.is_empty())
            && !self.consent.is_given(&plan, output)?
        {
            return Ok(ExitCode::SUCCESS);
        }
        let body = json!({"force_resume": self.force});
        let mut members = Vec::new();
        for group in groups {
            if let Some(response) = outcomes
                .call_group::<ResumedJson>(api, group, "_resume", &body, "is resumed")
                .await
            {
                let mut still_paused = response.still_paused.unwrap_or_default();
                let deleted = group.held_deletions();
                for index in still_paused.iter().filter(|index| !deleted.contains(index)) {
                    outcomes.failed(index, "still paused; `tandem doctor` says why");
                }
                still_paused.extend_from_slice(deleted);
                members.extend(
                    group
                        .followers
                        .iter()
                        .filter(|member| !still_paused.contains(&member.index))
                        .cloned(),
                );
            }
        }
        let mut resumed = outcomes
            .call(
                api,
                "POST",
                "_resume",
                &with_same_body(&paused, &body),
                "is resumed",
            )
            .await;
        resumed.extend(super::names(&members));
        if !self.patience.no_wait {
            let followers = wait::until(api, &resumed, self.patience.timeout).await?;
            outcomes.settle(&followers);
            if self.force {
                followers
                    .iter()
                    .for_each(|follower| follower::add_dropped(&mut outcomes.notes, follower));
            }
        }
        Ok(outcomes.print(output))
    }
}

impl Stop {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let patterns = self.selection.patterns();
        let is_selected = |index: &String| {
            patterns
                .iter()
                .any(|pattern| super::matches(pattern, index))
        };
        let pair = Group::definitions(api)
            .await?
            .into_iter()
            .find(|group| group.definition.standby == Some(true));
        // At the leader, `--all` means its followers of other clusters.
        if pair.is_some_and(|pair| {
            pair.head.role == GroupRole::Follower
                && (self.selection.all || pair.indices.iter().any(is_selected))
        }) {
            return Err(Error::illegal_argument(format!(
                "the replication of a pair is ended by its removal: {}",
                api.command("dr remove")
            )));
        }
        let (followers, groups) = self.selection.choose(api, None).await?;
        if let Some(group) = groups.first() {
            let promote = api.command(&format!(
                "replication promote --group {}",
                quoted(&group.name)
            ));
            return Err(Error::illegal_argument(format!(
                "the replication of a group is ended by its promotion: {promote}"
            )));
        }
        let mut plan = Plan {
            fields: json!({"indices": follower::statuses(&followers)}),
            ..Plan::default()
        };
        follower::add_table(&mut plan.subject, &followers, &[]);
        plan.steps.push(format!(
            "End the replication of {}, and open for writes.",
            counted(followers.len() as u64, "index")
        ));
        plan.warnings.push("A follower that is paused or delayed, or whose leader is silent, does not catch up first. `promote` tells what is missing.".to_owned());
        if !self.consent.is_given(&plan, output)? {
            return Ok(ExitCode::SUCCESS);
        }
        let mut outcomes = Outcomes::default();
        outcomes
            .call(
                api,
                "POST",
                "_stop",
                &with_same_body(&super::names(&followers), &json!({})),
                "follows no more and takes writes",
            )
            .await;
        Ok(outcomes.print(output))
    }
}

fn key_of(group: &Group) -> String {
    format!("{GROUP}{}", group.name)
}

/// Returns what people read for the key of an outcome.
fn subject_of(key: &str) -> &str {
    if key.strip_prefix(GROUP) == Some(PAIR_GROUP) {
        "the replication of the pair"
    } else {
        key
    }
}

fn with_same_body<'a>(indices: &[&'a str], body: &Value) -> Vec<(&'a str, Value)> {
    indices.iter().map(|index| (*index, body.clone())).collect()
}

/// The outcome for each index: `{"changed": …, "result": …}` or `{"error": …}`.
#[derive(Debug, Default)]
pub(super) struct Outcomes {
    indices: BTreeMap<String, Value>,
    /// Text to print after the lines of the indices.
    pub(super) notes: Page,
}

impl Outcomes {
    pub(super) fn unchanged(&mut self, index: &str, result: &str) {
        self.indices.insert(
            index.to_owned(),
            json!({"changed": false, "result": result}),
        );
    }

    pub(super) fn changed(&mut self, index: &str, result: &str) {
        self.indices
            .insert(index.to_owned(), json!({"changed": true, "result": result}));
    }

    pub(super) fn failed(&mut self, index: &str, reason: &str) {
        self.indices
            .insert(index.to_owned(), json!({"error": reason}));
    }

    /// Removes the outcome of an index.
    pub(super) fn forget(&mut self, index: &str) {
        self.indices.remove(index);
    }

    /// Whether the call for an index has failed because the index does not exist.
    pub(super) fn is_missing(&self, index: &str) -> bool {
        self.indices
            .get(index)
            .is_some_and(|outcome| outcome["type"] == "index_not_found_exception")
    }

    /// Records the followers that need no change, and returns the others.
    fn skip<'a>(
        &mut self,
        followers: &'a [Follower],
        is_done: fn(&Follower) -> bool,
        result: &str,
    ) -> Vec<&'a str> {
        followers
            .iter()
            .filter(|follower| is_done(follower))
            .for_each(|follower| self.unchanged(&follower.index, result));
        followers
            .iter()
            .filter(|follower| !is_done(follower))
            .map(|follower| follower.index.as_str())
            .collect()
    }

    /// Calls `verb` for each index with its body. Returns the indices for which that has succeeded.
    pub(super) async fn call<'a>(
        &mut self,
        api: &Api,
        method: &str,
        verb: &str,
        calls: &[(&'a str, Value)],
        result: &str,
    ) -> Vec<&'a str> {
        let mut progress = Progress::new(verb.trim_start_matches('_'));
        let mut succeeded = Vec::new();
        for (at, some) in calls.chunks(AT_ONCE).enumerate() {
            progress.update(
                Unit::Things("indices"),
                (at * AT_ONCE) as u64,
                calls.len() as u64,
            );
            let paths: Vec<String> = some.iter().map(|(index, _)| path_of(index, verb)).collect();
            let responses = join_all(
                some.iter()
                    .zip(&paths)
                    .map(|((_, body), path)| api.call(method, path, Some(body))),
            )
            .await;
            for ((index, _), response) in some.iter().zip(responses) {
                match response {
                    Ok(_) => {
                        self.changed(index, result);
                        succeeded.push(*index);
                    }
                    Err(error) => {
                        _ = self.indices.insert(
                            (*index).to_owned(),
                            json!({"error": error.to_string(), "type": error.type_name()}),
                        )
                    }
                }
            }
        }
        succeeded
    }

    /// Calls `verb` for a group. Returns the response on success.
    async fn call_group<T: DeserializeOwned>(
        &mut self,
        api: &Api,
        group: &Group,
        verb: &str,
        body: &Value,
        result: &str,
    ) -> Option<T> {
        let response = api
            .request("POST", &Group::path(&group.name, verb), Some(body))
            .await;
        match &response {
            Ok(_) => self.changed(&key_of(group), result),
            Err(error) => self.failed(&key_of(group), &error.to_string()),
        }
        response.ok()
    }

    /// Records the result of waiting for the followers.
    pub(super) fn settle(&mut self, followers: &[Follower]) {
        for follower in followers {
            if follower.is_halted() {
                self.failed(
                    &follower.index,
                    &format!(
                        "{}: {}",
                        follower.state.as_str().to_lowercase(),
                        follower.details.reason
                    ),
                );
            } else if let Some(outcome) = self.indices.get_mut(&follower.index) {
                outcome["status"] = to_json(&follower.status);
            }
        }
    }

    /// Each failure as `index: reason`.
    fn failures(&self) -> Vec<String> {
        self.indices
            .iter()
            .filter_map(|(index, outcome)| {
                Some(format!(
                    "{}: {}",
                    subject_of(index),
                    outcome["error"].as_str()?
                ))
            })
            .collect()
    }

    /// Prints a line for each index. The exit code is 1 if any has failed.
    pub(super) fn print(&self, output: Output) -> ExitCode {
        let mut page = Page::default();
        let failures = self.failures();
        for (index, result) in self
            .indices
            .iter()
            .filter_map(|(index, outcome)| Some((index, outcome["result"].as_str()?)))
        {
            page.line(&format!("{} {result}", subject_of(index)));
        }
        failures
            .iter()
            .for_each(|failure| page.toned(Tone::Bad, failure));
        page.append(&self.notes);
        let mut json = json!({"failed": failures.len(), "indices": {}});
        for (key, outcome) in &self.indices {
            let (kind, name) = key
                .strip_prefix(GROUP)
                .map_or(("indices", key.as_str()), |name| ("groups", name));
            json[kind][name] = outcome.clone();
        }
        output.print(&json, &page);
        failure_if(!failures.is_empty())
    }
}
