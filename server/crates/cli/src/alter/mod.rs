//! `tandem alter`: changes the mapping, the settings or the shards of an index while it takes
//! writes. The server does the work, so the command may end at any time.

mod file;
mod pages;
mod queue_pages;

use crate::api::{Api, segment};
use crate::interruption::Interruption;
use crate::leader::{self, RunsAt};
use crate::output::{Output, Page, failure_if, to_json, trouble_if};
use crate::plan::Consent;
use crate::progress::{self, POLL_INTERVAL, Progress, Unit};
use crate::target::Target;
use crate::words::{parse_name, parse_time, quoted};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;
use tandem_api::alter::{AlterList, AlterPlan, AlterRequest, AlterStatus, ThrottleRequest};
use tandem_common::env::clock;
use tandem_common::{Error, Result};

const CONTROL_HEADING: &str = "An alter that has started";

#[derive(Debug, clap::Args)]
pub struct Arguments {
    /// The index, or a pattern, an alias or a data stream; without options it is rebuilt with
    /// today's tokens and vector format
    #[arg(value_parser = parse_name, required_unless_present = "status")]
    index: Option<String>,
    #[command(flatten)]
    start: StartOptions,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    control: ControlOptions,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, clap::Args)]
#[group(id = "start")]
struct StartOptions {
    /// A JSON file with the fields that change; null removes a field
    #[arg(long, value_name = "FILE")]
    mapping: Option<PathBuf>,
    /// A JSON file with the settings that change, such as analyzers
    #[arg(long, value_name = "FILE")]
    settings: Option<PathBuf>,
    /// The new number of primary shards
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    shards: Option<u32>,
    /// An ingest pipeline for the documents that are written before the switch
    #[arg(long, value_name = "NAME", value_parser = parse_name)]
    pipeline: Option<String>,
    /// Run the pipeline also on indices that have been through it in an earlier alter
    #[arg(long, requires = "pipeline")]
    again: bool,
    /// Copy at most this many documents a second
    #[arg(long, value_name = "N", value_parser = parse_rate)]
    rate: Option<ThrottleRequest>,
    /// Do not wait for followers outside a group, which lose their leader index
    #[arg(long)]
    leave_followers: bool,
    /// Confirm that the document rules, field rules and masks of roles suit the new index
    #[arg(long)]
    accept_access_changes: bool,
    /// Return once it has started
    #[arg(long)]
    no_wait: bool,
}

#[derive(Debug, clap::Args)]
#[group(id = "control", multiple = false, conflicts_with_all = ["start", "dry_run"])]
struct ControlOptions {
    /// Show its progress or its outcome; without an index, list all
    #[arg(long, help_heading = CONTROL_HEADING)]
    status: bool,
    /// Show its progress until it has ended
    #[arg(long, help_heading = CONTROL_HEADING)]
    wait: bool,
    /// Change its rate to N documents a second, or to `none`
    #[arg(long, value_name = "N", value_parser = parse_rate, help_heading = CONTROL_HEADING)]
    throttle: Option<ThrottleRequest>,
    /// Let each attempt to switch hold writes this long, instead of 300ms; at most 30s
    #[arg(long, value_name = "TIME", value_parser = parse_time, help_heading = CONTROL_HEADING)]
    max_hold: Option<Duration>,
    /// Drop the copy, and leave the index as it is
    #[arg(long, help_heading = CONTROL_HEADING)]
    cancel: bool,
}

impl Arguments {
    fn runs_at(&self) -> RunsAt<'_> {
        match &self.index {
            Some(index) if !self.control.status && !self.control.wait => RunsAt::OwnerOf(index),
            _ => RunsAt::Either,
        }
    }
}

pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let api = leader::api(&arguments.target, arguments.runs_at()).await?;
    let Some(index) = &arguments.index else {
        let list: AlterList = api.request("GET", "/_alter", None).await?;
        output.print(&list, &pages::list(&list.alters));
        return Ok(ExitCode::SUCCESS);
    };
    let command = AlterCommand {
        api,
        path: format!("/{}/_alter", segment(index)),
        output,
    };
    let control = &arguments.control;
    if let Some(throttle) = &control.throttle {
        let path = format!("{}/_throttle", command.path);
        command.print(
            &command
                .api
                .request("POST", &path, Some(&to_json(throttle)))
                .await?,
        );
    } else if let Some(hold) = control.max_hold {
        let path = format!("{}/_throttle?max_hold={}ms", command.path, hold.as_millis());
        command.print(&command.api.request("POST", &path, None).await?);
    } else if control.cancel {
        let status = command
            .api
            .request("POST", &format!("{}/_cancel", command.path), None)
            .await?;
        return Box::pin(command.wait(status, "cancelled")).await;
    } else if control.status || control.wait {
        let status = command.api.request("GET", &command.path, None).await?;
        if control.wait {
            return Box::pin(command.wait(status, "done")).await;
        }
        command.print(&status);
    } else {
        return Box::pin(command.start(&arguments.start, &arguments.consent)).await;
    }
    Ok(ExitCode::SUCCESS)
}

/// The command for one index.
struct AlterCommand {
    api: Api,
    path: String,
    output: Output,
}

impl AlterCommand {
    async fn start(&self, options: &StartOptions, consent: &Consent) -> Result<ExitCode> {
        let body = to_json(&AlterRequest {
            mappings: options
                .mapping
                .as_deref()
                .map(|path| file::read(path, "mappings"))
                .transpose()?,
            settings: options
                .settings
                .as_deref()
                .map(|path| file::read(path, "settings"))
                .transpose()?,
            shards: options.shards,
            pipeline: options.pipeline.clone(),
            documents_per_second: options.rate.and_then(|rate| rate.documents_per_second),
            leave_followers: options.leave_followers,
            accept_access_changes: options.accept_access_changes,
            again: options.again,
        });
        let dry_run = format!("{}?dry_run=true", self.path);
        let planned: AlterPlan = progress::during(
            "trying a sample",
            Box::pin(self.api.request("POST", &dry_run, Some(&body))),
        )
        .await?;
        if !planned.blockers.is_empty() && !consent.dry_run {
            self.output.tell(&pages::subject(&planned));
            return Err(Error::illegal_argument(format!(
                "nothing was changed: {}",
                pages::with_options(&planned.blockers.join("; "))
            )));
        }
        if planned.indices.as_ref().is_some_and(Vec::is_empty) && planned.blockers.is_empty() {
            self.output
                .print(&planned, &queue_pages::nothing_to_do(&planned));
            return Ok(ExitCode::SUCCESS);
        }
        if !consent.is_given(&pages::plan(&planned), self.output)? {
            let has_refusals = planned
                .indices
                .iter()
                .flatten()
                .chain([&planned])
                .any(|plan| !plan.refused.is_empty());
            return Ok(trouble_if(!planned.blockers.is_empty() || has_refusals));
        }
        let status: AlterStatus = self.api.request("POST", &self.path, Some(&body)).await?;
        if options.no_wait {
            self.print(&status);
            return Ok(ExitCode::SUCCESS);
        }
        Box::pin(self.wait(status, "done")).await
    }

    /// Succeeds if the run ends in `wanted_state`.
    async fn wait(&self, status: AlterStatus, wanted_state: &str) -> Result<ExitCode> {
        let resume = self
            .api
            .command(&format!("alter {} --wait", quoted(&status.index)));
        let mut interruption = Interruption::listen()?;
        let outcome = tokio::select! {
            outcome = Box::pin(self.watch(status)) => outcome,
            error = interruption.arrives() => Err(error),
        };
        if let Some(code) = interruption.exit_code() {
            crate::complain(&format!("interrupted; the alter goes on: {resume}"));
            return Ok(code);
        }
        let ended = outcome.inspect_err(|_| {
            crate::complain(&format!("the outcome is unknown; ask again with: {resume}"))
        })?;
        self.print(&ended);
        Ok(failure_if(ended.state != wanted_state))
    }

    /// Polls until the run has ended. Names the refused documents whenever only they are left,
    /// because the run then waits for a person.
    async fn watch(&self, mut status: AlterStatus) -> Result<AlterStatus> {
        let id = status.id.clone();
        let mut progress = Progress::new("");
        let mut refusals_told = 0;
        while status.state == "running" {
            let is_copying = status.step.as_deref() == Some("copy");
            if !is_copying && status.refused_count != refusals_told {
                refusals_told = status.refused_count;
                progress = Progress::new("");
                let mut page = Page::default();
                pages::add_refusals(&mut page, &status);
                self.output.tell(&page);
            }
            progress.rename(&pages::activity(&status));
            progress.update(
                Unit::Things("documents"),
                status.copied,
                if is_copying { status.documents } else { 0 },
            );
            clock::sleep(POLL_INTERVAL).await;
            status = self.api.poll_as(&self.path).await?;
            if status.id != id {
                return Err(Error::illegal_argument(format!(
                    "another alter of [{}] has started since",
                    status.index
                )));
            }
        }
        Ok(status)
    }

    fn print(&self, status: &AlterStatus) {
        self.output.print(status, &pages::status(&self.api, status));
    }
}

fn parse_rate(text: &str) -> std::result::Result<ThrottleRequest, String> {
    match text.parse::<u32>() {
        Ok(rate @ 1..) => Ok(ThrottleRequest {
            documents_per_second: Some(rate),
        }),
        _ if text == "none" => Ok(ThrottleRequest {
            documents_per_second: None,
        }),
        _ => Err("expected a whole number above 0, or none".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    #[test]
    fn an_option_that_would_be_ignored_is_refused() {
        let parses = |words: &str| {
            crate::Arguments::try_parse_from(format!("tandem alter {words}").split(' ')).is_ok()
        };
        for words in [
            "a",
            "a --shards 2 --rate 5 --dry-run",
            "--status",
            "a --throttle none",
            "a --cancel --yes",
        ] {
            assert!(parses(words), "{words}");
        }
        for words in [
            "--cancel",
            "--shards 2",
            "a --cancel --dry-run",
            "a --shards 2 --throttle 5",
            "a --status --cancel",
            "a --rate 0",
        ] {
            assert!(!parses(words), "{words}");
        }
    }
}
