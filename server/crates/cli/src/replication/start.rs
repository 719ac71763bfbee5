//! `tandem replication start`: by name with `_start`, by pattern with `_bulk_start`.

use super::change::Outcomes;
use super::wait::{self, WaitOptions};
use super::{API, Follower, Roles, Selection, follower, matches, one_selection, open_indices};
use crate::api::{Api, segment};
use crate::output::Output;
use crate::plan::{Consent, Plan};
use crate::progress::{POLL_INTERVAL, Progress, Unit};
use crate::words::{self, listed};
use serde_json::{Value, json};
use std::process::ExitCode;
use tandem_api::replication::{BulkBegunJson, BulkTaskJson, ReplicationState};
use tandem_common::poll_until;
use tandem_common::{Error, Result};

#[derive(Debug, clap::Args)]
#[command(group = one_selection(&[]))]
pub(super) struct Start {
    #[command(flatten)]
    selection: Selection,
    /// The connection to the leader cluster, as `tandem remote list` shows it
    #[arg(long, value_name = "ALIAS")]
    from: String,
    /// The name of the one index in the leader cluster; default: the same as here
    #[arg(long, value_name = "NAME", conflicts_with = "all")]
    leader_index: Option<String>,
    /// A setting of the follower index, such as index.number_of_replicas=2; may be given many times
    #[arg(long = "setting", value_name = "KEY=VALUE", value_parser = words::parse_setting, conflicts_with = "all")]
    settings: Vec<(String, String)>,
    #[command(flatten)]
    roles: Roles,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    patience: WaitOptions,
}

impl Start {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let asked = self.selection.patterns();
        let (mut patterns, names): (Vec<&str>, Vec<&str>) = asked
            .iter()
            .map(String::as_str)
            .partition(|name| name.contains('*'));
        if self.leader_index.is_some() && (asked.len() > 1 || names.is_empty()) {
            return Err(Error::illegal_argument(
                "--leader-index needs exactly one index, by its name",
            ));
        }
        if !self.settings.is_empty() && !patterns.is_empty() {
            return Err(Error::illegal_argument(
                "--setting needs indices by their names, not patterns",
            ));
        }
        let is_meant = |index: &str| asked.iter().any(|pattern| matches(pattern, index));
        let mut before = Follower::all(api).await?;
        before.retain(|follower| {
            follower.state != ReplicationState::Failed && is_meant(&follower.index)
        });
        let mut existing = open_indices(api).await?;
        existing.retain(|index| {
            is_meant(index) && !before.iter().any(|follower| follower.index == *index)
        });
        let plan = self.plan(&asked, &existing);
        if (self.consent.dry_run || !existing.is_empty())
            && !self.consent.is_given(&plan, output)?
        {
            return Ok(ExitCode::SUCCESS);
        }

        let mut outcomes = Outcomes::default();
        let result = format!("follows {}", self.from);
        let mut wanted: Vec<String> = Vec::new();
        for follower in before.iter().filter(|follower| self.is_same(follower)) {
            outcomes.unchanged(&follower.index, &format!("{result} already"));
            wanted.push(follower.index.clone());
        }
        let calls: Vec<(&str, Value)> = names
            .iter()
            .filter(|name| !wanted.iter().any(|index| index == **name))
            .map(|name| (*name, self.body(name)))
            .collect();
        wanted.extend(
            outcomes
                .call(api, "PUT", "_start", &calls, &result)
                .await
                .into_iter()
                .map(str::to_owned),
        );
        // A missing index may be a data stream, which can only be started by pattern.
        if self.leader_index.is_none() && self.settings.is_empty() {
            for name in names {
                if outcomes.is_missing(name) {
                    outcomes.forget(name);
                    patterns.push(name);
                }
            }
        }
        for pattern in patterns {
            for index in Box::pin(self.start_matching(api, pattern, &mut outcomes)).await? {
                outcomes.changed(&index, &result);
                wanted.push(index);
            }
        }
        if !self.patience.no_wait {
            let wanted: Vec<&str> = wanted.iter().map(String::as_str).collect();
            let followers = wait::until(api, &wanted, self.patience.timeout).await?;
            outcomes.settle(&followers);
            followers
                .iter()
                .filter(|follower| existing.contains(&follower.index))
                .for_each(|one| follower::add_dropped(&mut outcomes.notes, one));
        }
        Ok(outcomes.print(output))
    }

    fn plan(&self, asked: &[String], existing: &[String]) -> Plan {
        let mut plan = Plan {
            fields: json!({"existing": existing}),
            ..Plan::default()
        };
        plan.steps.push(format!(
            "Follow {} of {}.",
            self.leader_index
                .clone()
                .unwrap_or_else(|| asked.join(", ")),
            self.from
        ));
        if !existing.is_empty() {
            let names = listed(&existing.iter().map(String::as_str).collect::<Vec<_>>());
            plan.steps.push(format!("Bring what exists here to the leader's state by delta resync, if the two share a history: {names}."));
            plan.warnings
                .push("Such an index takes no more writes here.".to_owned());
            plan.warnings.push(format!(
                "Its writes that {} lacks are dropped, and kept for `tandem dr lost-writes`.",
                self.from
            ));
        }
        plan
    }

    fn is_same(&self, follower: &Follower) -> bool {
        follower.alias() == self.from
            && follower.details.leader_index
                == self.leader_index.as_deref().unwrap_or(&follower.index)
    }

    fn body(&self, index: &str) -> Value {
        let mut body = self.roles.body(&self.from);
        body["leader_index"] = self.leader_index.as_deref().unwrap_or(index).into();
        body["settings"] = Value::Object(
            self.settings
                .iter()
                .map(|(key, value)| (key.clone(), value.as_str().into()))
                .collect(),
        );
        body
    }

    /// Starts following the matching leader indices that are not followed yet. Returns the new
    /// followers.
    async fn start_matching(
        &self,
        api: &Api,
        pattern: &str,
        outcomes: &mut Outcomes,
    ) -> Result<Vec<String>> {
        let matching = async || -> Result<Vec<String>> {
            let followers = Follower::all(api).await?.into_iter();
            let running = followers.filter(|follower| {
                follower.state != ReplicationState::Failed && self.is_same(follower)
            });
            Ok(running
                .map(|follower| follower.index)
                .filter(|index| matches(pattern, index))
                .collect())
        };
        let before = matching().await?;
        let mut body = self.roles.body(&self.from);
        (body["pattern"], body["filters"]) = (pattern.into(), json!({"exclude_index": before}));
        let task: BulkBegunJson = match api
            .request("POST", &format!("{API}/_bulk_start"), Some(&body))
            .await
        {
            Ok(task) => task,
            Err(error) if error.is_resource_not_found() && !before.is_empty() => {
                return Ok(Vec::new());
            }
            Err(error) => {
                outcomes.failed(pattern, &error.to_string());
                return Ok(Vec::new());
            }
        };
        // The server ends the task after `plugins.replication.follower.bulk_poll_timeout`.
        let path = format!("{API}/_task_status/{}", segment(&task.task_id));
        let mut progress = Progress::new("start");
        let has_ended = |status: &Result<BulkTaskJson>| {
            let Ok(status) = status else { return true };
            if status.num_pending == 0 {
                return true;
            }
            let done = status.num_success.saturating_add(status.num_failed as u64);
            progress.update(
                Unit::Things("indices"),
                done,
                done.saturating_add(status.num_pending),
            );
            false
        };
        let status = poll_until(
            POLL_INTERVAL,
            self.patience.timeout,
            || api.poll_as(&path),
            has_ended,
        )
        .await?;
        if status.num_pending > 0 {
            return Err(Error::Timeout {
                reason: format!("the time is up; the start goes on, see GET {path}"),
            });
        }

        for failure in &status.failed_indices {
            outcomes.failed(&failure.index, &failure.failure_reason);
        }
        if status.num_cancelled > 0 {
            outcomes.failed(
                pattern,
                "the task was cancelled before it had started every index",
            );
        }
        Ok(matching()
            .await?
            .into_iter()
            .filter(|index| !before.contains(index))
            .collect())
    }
}
