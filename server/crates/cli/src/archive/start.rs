//! `tandem archive start`, which `tandem protect` runs too.

use super::API;
use super::key::{DEFAULT_FILE, KeyFile};
use super::status::{add_earlier_timelines, add_problems, reach, reasons};
use crate::api::Api;
use crate::output::{Output, Page, Tone, failure_if, to_json};
use crate::plan::{Consent, Plan};
use crate::progress::{self, POLL_INTERVAL, Progress};
use crate::words::{counted, parse_name, parse_time};
use serde::Serialize;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;
use tandem_api::archive::{ArchiveStartedJson, ArchiveState, ArchiveStatusJson, NEW_TIMELINE_COST};
use tandem_common::{Result, poll_until};

#[derive(Debug, clap::Args)]
pub(super) struct Start {
    #[command(flatten)]
    request: Request,
    /// The key for users, secrets and --encrypt; made if the file is missing. Default: the
    /// cluster's present key, or tandem-archive.key
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    /// How long to wait until the whole cluster can be restored; the archive goes on after that
    #[arg(long, default_value = "10m", value_name = "TIME", value_parser = parse_time)]
    timeout: Duration,
    /// Return as soon as it has begun
    #[arg(long, conflicts_with = "timeout")]
    no_wait: bool,
    #[command(flatten)]
    consent: Consent,
}

/// The options that the cluster gets. It keeps the present value of one that is not given.
#[derive(Clone, Debug, Default, Serialize, clap::Args)]
pub(crate) struct Request {
    /// A registered repository
    #[arg(value_parser = parse_name)]
    repository: String,
    /// The time between two restorable states; at first 1s
    #[arg(long, value_name = "TIME", value_parser = valid_time)]
    #[serde(skip_serializing_if = "Option::is_none")]
    interval: Option<String>,
    /// How far back a restore can go; at first 7d
    #[arg(long, value_name = "TIME", value_parser = valid_time)]
    #[serde(skip_serializing_if = "Option::is_none")]
    retention: Option<String>,
    /// The time between two checks, or never; at first 24h
    #[arg(long, value_name = "TIME", value_parser = valid_time_or_never)]
    #[serde(skip_serializing_if = "Option::is_none")]
    check_every: Option<String>,
    /// Encrypt the documents with the key too. A lost key is then a lost archive
    #[arg(long)]
    #[serde(skip)]
    encrypt: bool,
    /// Stop encrypting the documents
    #[arg(long, conflicts_with = "encrypt")]
    #[serde(skip)]
    no_encrypt: bool,
    /// Store every shard anew, as after a check that has found damage
    #[arg(long)]
    new_timeline: bool,
}

impl Request {
    pub(crate) fn of(repository: &str) -> Self {
        Self {
            repository: repository.to_owned(),
            ..Self::default()
        }
    }

    pub(crate) fn encrypted(repository: &str) -> Self {
        Self {
            encrypt: true,
            ..Self::of(repository)
        }
    }

    fn body(&self, key: Option<&KeyFile>) -> Value {
        let mut body = to_json(self);
        if self.encrypt || self.no_encrypt {
            body["encrypt"] = self.encrypt.into();
        }
        if let Some(key) = key {
            body["key"] = key.text.as_str().into();
        }
        body
    }
}

pub(super) fn valid_time(text: &str) -> Result<String, String> {
    parse_time(text).map(|_| text.to_owned())
}

fn valid_time_or_never(text: &str) -> Result<String, String> {
    if text == "never" {
        Ok("-1".to_owned())
    } else {
        valid_time(text)
    }
}

impl Start {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let starting = Box::pin(Starting::prepare(
            api,
            self.request.clone(),
            self.key_file.as_deref(),
        ))
        .await?;
        Box::pin(starting.run(
            &self.consent,
            (!self.no_wait).then_some(self.timeout),
            output,
        ))
        .await
    }
}

/// A start that the cluster has found possible.
pub(crate) struct Starting {
    api: Api,
    request: Request,
    key: Option<KeyFile>,
    /// The status before the start.
    before: ArchiveStatusJson,
    /// The answer to the dry run.
    after: ArchiveStartedJson,
}

impl Starting {
    /// Asks for a dry run. Changes nothing, and writes no file.
    pub(crate) async fn prepare(
        api: &Api,
        mut request: Request,
        key_file: Option<&Path>,
    ) -> Result<Self> {
        let before: ArchiveStatusJson = api.read(API).await?;
        let key_file =
            key_file.or_else(|| before.key_id.is_none().then(|| Path::new(DEFAULT_FILE)));
        let key = key_file.map(KeyFile::read_or_make).transpose()?;
        let mut body = request.body(key.as_ref());
        body["dry_run"] = true.into();
        let after: ArchiveStartedJson = progress::during(
            "verifying the repository",
            api.request("PUT", API, Some(&body)),
        )
        .await?;
        // The timeline then ends with the start itself, so that its status cannot pass for that of
        // the next one.
        request.new_timeline |= replaced(before.key_id.as_deref(), &after.key_id).is_some()
            || replaced(before.repository.as_deref(), &after.repository).is_some()
            || before
                .encrypted
                .is_some_and(|was| Some(was) != after.encrypted);
        Ok(Self {
            api: api.clone(),
            request,
            key,
            before,
            after,
        })
    }

    /// Asks if the plan has a warning, starts, waits for at most `limit`, and prints the status.
    /// Without a limit it does not wait.
    pub(crate) async fn run(
        &self,
        consent: &Consent,
        limit: Option<Duration>,
        output: Output,
    ) -> Result<ExitCode> {
        let plan = self.plan();
        let is_given = if warnings(&self.before, &self.after).is_empty() {
            consent.is_given_or_unattended(&plan, output)?
        } else {
            consent.is_given(&plan, output)?
        };
        if !is_given {
            return Ok(ExitCode::SUCCESS);
        }
        self.begin().await?;
        let status = self.wait(limit.unwrap_or_default()).await?;
        let mut page = Page::default();
        if limit.is_none() {
            page.line(&format!(
                "The archive has begun. To see how far it is: {}",
                self.api.command("archive status")
            ));
        } else {
            self.add_outcome(&status, &mut page);
        }
        let mut json = to_json(&status);
        if let Some(key) = &self.key {
            json["key_file"] = key.path.display().to_string().into();
        }
        output.print(&json, &page);
        Ok(failure_if(limit.is_some() && !reasons(&status).is_empty()))
    }

    pub(crate) fn plan(&self) -> Plan {
        let ArchiveStartedJson {
            repository,
            interval,
            retention,
            timelines,
            other_key_ids,
            ..
        } = &self.after;
        let mut plan = Plan {
            fields: to_json(&self.after),
            warnings: warnings(&self.before, &self.after),
            ..Plan::default()
        };
        if self.request.new_timeline && self.before.repository.is_some() {
            plan.warnings.push(NEW_TIMELINE_COST.to_owned());
        }
        self.after
            .notes
            .iter()
            .flatten()
            .for_each(|note| plan.subject.line(note));
        if *timelines > 0 {
            let others = if other_key_ids.is_empty() {
                ""
            } else {
                " Some need another key."
            };
            plan.subject.line(&format!(
                "{repository} has {} already.{others}",
                counted(*timelines as u64, "timeline")
            ));
        }
        plan.steps.extend(self.key.iter().map(|key| {
            format!(
                "{} {}. Keep it outside the cluster.",
                if key.is_new {
                    "Write a new key to"
                } else {
                    "Take the key in"
                },
                key.path.display()
            )
        }));
        plan.steps.push(format!(
            "Archive the cluster to {repository} every {interval}, and keep {retention} of that."
        ));
        plan
    }

    /// Saves the key first, so that no archive has a key that nobody holds.
    pub(crate) async fn begin(&self) -> Result<()> {
        if let Some(key) = &self.key {
            key.save()?;
        }
        progress::during(
            "starting the archive",
            self.api
                .call("PUT", API, Some(&self.request.body(self.key.as_ref()))),
        )
        .await?;
        // At once and on standard error, because the wait may be interrupted, and JSON has no place
        // for advice.
        let place = self.key.as_ref().map_or_else(
            || "the one that the archive had".to_owned(),
            |key| format!("in {}", key.path.display()),
        );
        // The notes of an encrypted archive say what depends on the key.
        let why = if self.after.encrypted == Some(true) {
            ""
        } else {
            ": without it, a restore brings back no users or secrets"
        };
        crate::complain(&format!(
            "the key is {place}. Keep it outside the cluster{why}"
        ));
        self.after
            .notes
            .iter()
            .flatten()
            .for_each(|note| crate::complain(note));
        Ok(())
    }

    /// Waits until the whole cluster can be restored, or the time is up. Returns the status.
    pub(crate) async fn wait(&self, limit: Duration) -> Result<ArchiveStatusJson> {
        let mut progress = Progress::new("");
        let is_done = |polled: &Result<ArchiveStatusJson>| {
            let Ok(status) = polled else { return true };
            if matches!(
                status.state,
                ArchiveState::Off | ArchiveState::Stopped | ArchiveState::Standby
            ) {
                return true;
            }
            let problems = reasons(status);
            let Some(first) = problems.first() else {
                return true;
            };
            progress.rename(first);
            progress.tick();
            false
        };
        poll_until(POLL_INTERVAL, limit, || self.api.poll_as(API), is_done).await
    }

    pub(crate) fn add_outcome(&self, status: &ArchiveStatusJson, page: &mut Page) {
        let repository = &self.request.repository;
        let problems = reasons(status);
        if problems.is_empty() {
            page.toned(
                Tone::Good,
                &format!(
                    "The cluster is archived to {repository} every {}.",
                    self.after.interval
                ),
            );
            page.line(&reach(status));
            add_earlier_timelines(&self.api, status, page);
            add_problems(&self.api, status, page);
        } else {
            page.toned(
                Tone::Bad,
                &format!("The cluster cannot be restored from {repository} yet."),
            );
            problems
                .iter()
                .for_each(|problem| page.line(&format!("  {problem}")));
            page.line(&format!(
                "To see how it goes on: {}",
                self.api.command("archive status")
            ));
        }
    }
}

/// Returns what the operator gives up when the archive of the status `before` gets the options
/// `after`.
fn warnings(before: &ArchiveStatusJson, after: &ArchiveStartedJson) -> Vec<String> {
    let mut warnings = Vec::new();
    if let Some(id) = replaced(before.key_id.as_deref(), &after.key_id) {
        warnings.push(format!(
            "The key changes. Keep the former one, {id}: the times until now need it."
        ));
    }
    if let Some(name) = replaced(before.repository.as_deref(), &after.repository) {
        warnings.push(format!(
            "The archive leaves {name}. What it has there stays, and no longer expires."
        ));
    }
    if before.encrypted == Some(true) && after.encrypted == Some(false) {
        warnings
            .push("The encryption ends, and all documents are stored again, readable.".to_owned());
    }
    if let Some(longer) = &before.retention
        && before.retention_millis > Some(after.retention_millis)
    {
        warnings.push(format!(
            "The retention was {longer}. Older times will be deleted."
        ));
    }
    warnings
}

/// Returns the former value of an option that changes.
fn replaced<'a>(before: Option<&'a str>, after: &str) -> Option<&'a str> {
    before.filter(|before| *before != after)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_a_start_that_gives_something_up_asks() {
        for (repository, key, retention, count) in [
            ("a", "1", 7, 0),
            ("a", "1", 30, 0),
            ("a", "1", 1, 1),
            ("b", "2", 7, 2),
        ] {
            let before = json!({
                "state": "running", "repository": "a", "key_id": "1", "retention": "7ms", "retention_millis": 7, "lacking": [], "gaps": [],
                "bases": {"running": 0, "size_in_bytes": 0, "replay_operations": 0},
            });
            let after = json!({
                "acknowledged": false, "dry_run": true, "repository": repository, "key_id": key, "interval": "1s", "retention": "",
                "retention_millis": retention, "check_every": "-1", "timelines": 1, "other_key_ids": [],
            });
            let found = warnings(
                &serde_json::from_value(before).unwrap(),
                &serde_json::from_value(after).unwrap(),
            );
            assert_eq!(found.len(), count, "{found:?}");
        }
    }
}
