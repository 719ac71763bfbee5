//! `tandem archive`: writes a cluster to a repository continuously, and restores it to a time.

mod check;
mod cleanup;
mod documents;
mod history;
mod key;
mod restore;
mod restoring;
mod source;
mod start;
mod status;

pub(crate) use key::KeyFile;
pub(crate) use start::{Request as StartRequest, Starting};
pub(crate) use status::reasons;

use crate::api::{Api, segment};
use crate::leader::{self, RunsAt};
use crate::output::{Output, to_json, trouble_if};
use crate::plan::{Consent, Plan};
use crate::target::Target;
use crate::words::quoted;
use serde::Serialize;
use std::process::ExitCode;
use std::time::Duration;
use tandem_api::archive::{ArchiveFlushedJson, ArchiveStatusJson, OffJson, RestoresJson};
use tandem_common::units::iso_time;
use tandem_common::{Error, ErrorKind, Result};

/// The path of the status, below which the other routes are.
pub(crate) const API: &str = "/_plugins/_archive";
/// The timeout for a restore or a check. It continues in the cluster after the timeout.
const WORK_WAIT_MAX: Duration = Duration::from_secs(7 * 24 * 3600);
/// What stays off in a restored cluster.
const PARTS: [&str; 4] = ["repositories", "policies", "notifications", "connections"];

#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(subcommand)]
    verb: Verb,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, clap::Subcommand)]
enum Verb {
    /// Starts the archive or changes its options, and waits until the whole cluster can be restored
    Start(start::Start),
    /// Archives all that was acknowledged so far, without waiting for the interval
    Flush,
    /// Flushes and stops the archive; what it has written stays
    Stop(Consent),
    /// Shows to which times the cluster can be restored, and the last check
    Status,
    /// Restores a sample beside the live shards, and compares them
    Check(check::Check),
    /// Lists the timelines in a repository, with the times that each reaches
    Timelines(history::Timelines),
    /// Lists deletions of indices, of cluster metadata and of documents, with the time to restore
    /// to
    Deletions(history::Deletions),
    /// Restores the whole cluster on empty nodes, or some indices and cluster metadata in a running
    /// one
    Restore(Box<restore::Restore>),
    /// Deletes what has expired, for an archive whose own cluster may not delete
    Expire(cleanup::Expire),
    /// Deletes a timeline that is no longer written, except the objects that other timelines need
    RemoveTimeline(cleanup::RemoveTimeline),
    /// Turns on what stays off in a restored cluster
    TurnOn {
        /// Default: all
        #[arg(value_name = "PART", value_parser = PARTS)]
        parts: Vec<String>,
        #[command(flatten)]
        consent: Consent,
    },
}

impl Arguments {
    async fn api(&self) -> Result<Api> {
        let runs_at = match &self.verb {
            Verb::Status | Verb::Timelines(_) | Verb::Deletions(_) | Verb::TurnOn { .. } => {
                RunsAt::Either
            }
            Verb::Start(_)
            | Verb::Flush
            | Verb::Stop(_)
            | Verb::Check(_)
            | Verb::Expire(_)
            | Verb::RemoveTimeline(_) => RunsAt::Leader,
            Verb::Restore(restore) => return Box::pin(restore.api(&self.target)).await,
        };
        leader::api(&self.target, runs_at).await
    }
}

/// Runs the command.
pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let api = arguments.api().await?;
    let outcome = match &arguments.verb {
        Verb::Start(start) => Box::pin(start.run(&api, output)).await,
        Verb::Flush => Box::pin(flush(&api, output)).await,
        Verb::Stop(consent) => Box::pin(stop(&api, consent, output)).await,
        Verb::Status => Box::pin(status::run(&api, output)).await,
        Verb::Check(check) => Box::pin(check.run(&api, output)).await,
        Verb::Timelines(arguments) => Box::pin(history::timelines(&api, arguments, output)).await,
        Verb::Deletions(deletions) => Box::pin(deletions.run(&api, output)).await,
        Verb::Restore(restore) => Box::pin(restore.run(&api, output)).await,
        Verb::Expire(expire) => Box::pin(expire.run(&api, output)).await,
        Verb::RemoveTimeline(remove) => Box::pin(remove.run(&api, output)).await,
        Verb::TurnOn { parts, consent } => Box::pin(turn_on(&api, parts, consent, output)).await,
    };
    outcome.map_err(|error| with_way_out(&api, error))
}

/// Adds what to do to the errors that a first use meets.
pub(crate) fn with_way_out(api: &Api, error: Error) -> Error {
    let reason = if error.is(ErrorKind::UnknownRoute) {
        format!("{} is not Tandem, and has no archive", api.url())
    } else if error.type_name() == "repository_missing_exception" {
        let add = api.command("snapshot repositories add NAME LOCATION");
        format!(
            "{error}; a restore also takes a location, such as ./FOLDER or s3://BUCKET/PATH. To register the repository: {add}"
        )
    } else {
        return error;
    };
    Error::named(error.type_name(), error.status(), reason)
}

async fn flush(api: &Api, output: Output) -> Result<ExitCode> {
    Ok(report_flush(
        &api.request("POST", &format!("{API}/_flush"), None).await?,
        "",
        output,
    ))
}

/// Prints whether the archive has the last writes, and then `more`.
fn report_flush(response: &ArchiveFlushedJson, more: &str, output: Output) -> ExitCode {
    let verdict = match response.problem.as_deref() {
        Some(problem) => format!("The archive may lack the last writes: {problem}."),
        None if response.complete == Some(true) => {
            "The archive has all that was acknowledged.".to_owned()
        }
        None => String::new(),
    };
    output.print_line(response, format!("{verdict} {more}").trim());
    trouble_if(response.complete == Some(false))
}

async fn stop(api: &Api, consent: &Consent, output: Output) -> Result<ExitCode> {
    let status: ArchiveStatusJson = api.read(API).await?;
    let Some(repository) = status.repository.as_deref() else {
        return Err(Error::ResourceNotFound {
            reason: "this cluster has no archive".to_owned(),
        });
    };
    let plan = Plan {
        steps: vec![format!(
            "Stop writing the archive to {repository}. What it has stays there, and no longer expires."
        )],
        warnings: vec!["No later time can be restored.".to_owned()],
        ..Plan::default()
    };
    if consent.is_given(&plan, output)? {
        let again = api.command(&format!("archive start {}", quoted(repository)));
        return Ok(report_flush(
            &api.request("DELETE", API, None).await?,
            &format!("The archive is stopped. To go on: {again}"),
            output,
        ));
    }
    Ok(ExitCode::SUCCESS)
}

async fn turn_on(
    api: &Api,
    parts: &[String],
    consent: &Consent,
    output: Output,
) -> Result<ExitCode> {
    #[derive(Serialize)]
    struct Request<'a> {
        parts: Vec<&'a str>,
    }
    let before: RestoresJson = api.read(&format!("{API}/_restores")).await?;
    let parts: Vec<&str> = before
        .off
        .iter()
        .map(String::as_str)
        .filter(|off| parts.is_empty() || parts.iter().any(|part| part == off))
        .collect();
    if parts.is_empty() {
        output.print_line(&before, "Nothing of that is off.");
        return Ok(ExitCode::SUCCESS);
    }
    let plan = Plan {
        steps: vec![format!("Turn on the {}.", parts.join(", "))],
        warnings: vec![
            "They are the original's. If that still runs, this cluster may delete its snapshots, notify its operators and call its peers."
                .to_owned(),
        ],
        ..Plan::default()
    };
    if consent.is_given(&plan, output)? {
        let response: OffJson = api
            .request(
                "POST",
                &format!("{API}/_turn_on"),
                Some(&to_json(&Request { parts })),
            )
            .await?;
        let line = match response.off.as_slice() {
            [] => format!(
                "All is on. To archive this cluster too: {}",
                api.command("archive start REPOSITORY")
            ),
            off => format!("Still off: {}.", off.join(", ")),
        };
        output.print_line(&response, &line);
    }
    Ok(ExitCode::SUCCESS)
}

fn path_of(repository: &str) -> String {
    format!("{API}/_repository/{}", segment(repository))
}

/// Formats epoch milliseconds as `--at` takes them. An unknown time is empty.
fn time(millis: Option<i64>) -> String {
    millis.map(iso_time).unwrap_or_default()
}
