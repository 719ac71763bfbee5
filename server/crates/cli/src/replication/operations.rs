//! `tandem replication operations`: lists, watches and cancels switchovers, failbacks and rejoins.

use super::{API, follower};
use crate::answer::text;
use crate::api::{Api, segment};
use crate::output::{Output, Page, Tone, failure_if};
use crate::progress::{POLL_INTERVAL, Progress};
use crate::words::{counted, parse_name, quoted};
use std::process::ExitCode;
use tandem_api::error::ErrorJson;
use tandem_api::replication::{OperationJson, OperationState, OperationsJson, StepJson, StepName};
use tandem_common::{Error, Result};

#[derive(Debug, clap::Args)]
pub(super) struct Operations {
    /// The id of one operation, to show its steps
    #[arg(value_parser = parse_name, allow_hyphen_values = true)]
    id: Option<String>,
    /// Wait until it has ended
    #[arg(long, requires = "id", conflicts_with = "cancel")]
    wait: bool,
    /// Cancel it; the leader takes writes again
    #[arg(long, requires = "id")]
    cancel: bool,
    /// Cancel it even during its promotion, after which both clusters may take writes
    #[arg(long, requires = "cancel")]
    force: bool,
}

impl Operations {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let mut page = Page::default();
        let Some(id) = &self.id else {
            let all: OperationsJson = api.read(&format!("{API}/_operations")).await?;
            page.table(
                &["ID", "TYPE", "OF", "PEER", "STATE", "STARTED"],
                &all.operations.iter().map(row).collect::<Vec<_>>(),
            );
            if all.operations.is_empty() {
                page.line("There are no operations.");
            }
            output.print(&all, &page);
            return Ok(ExitCode::SUCCESS);
        };
        let (method, query) = if self.cancel {
            ("DELETE", format!("?force={}", self.force))
        } else {
            ("GET", String::new())
        };
        let mut operation: OperationJson = api
            .request(
                method,
                &format!("{API}/_operations/{}{query}", segment(id)),
                None,
            )
            .await?;
        if self.wait {
            operation = Box::pin(watch(
                api,
                text(&api.get("/").await?["cluster_name"]),
                operation,
                output,
            ))
            .await?;
        }
        page.table(
            &["ID", "TYPE", "OF", "PEER", "STATE", "STARTED"],
            &[row(&operation)],
        );
        page.gap();
        let step = |step: &StepJson| {
            let detail = step.detail.clone().unwrap_or_default();
            (
                tone(step.state),
                vec![
                    step.name.to_string(),
                    step.state.to_string(),
                    step.description.clone(),
                    detail,
                ],
            )
        };
        page.table(
            &["STEP", "STATE", "DOES", "WAITS FOR"],
            &operation.steps.iter().map(step).collect::<Vec<_>>(),
        );
        if let Some(error) = &operation.error {
            page.toned(Tone::Bad, &error.reason());
        }
        output.print(&operation, &page);
        Ok(failure_if(
            self.wait && operation.state != OperationState::Done,
        ))
    }
}

fn tone(state: OperationState) -> Tone {
    if state == OperationState::Failed {
        Tone::Bad
    } else {
        Tone::Plain
    }
}

fn row(operation: &OperationJson) -> (Tone, Vec<String>) {
    let subject = operation
        .group
        .clone()
        .unwrap_or_else(|| counted(operation.indices.iter().flatten().count() as u64, "index"));
    let cells = vec![
        operation.id.clone().unwrap_or_default(),
        operation.r#type.to_string(),
        subject,
        operation.peer.cluster_name.clone(),
        operation.state.to_string(),
        operation.started_at.clone().unwrap_or_default(),
    ];
    (tone(operation.state), cells)
}

/// Polls an operation of the cluster `here` until it has ended, and tells what each step has
/// achieved.
pub(super) async fn watch(
    api: &Api,
    here: &str,
    mut operation: OperationJson,
    output: Output,
) -> Result<OperationJson> {
    // An operation that had nothing to do has no id.
    let Some(id) = &operation.id else {
        return Ok(operation);
    };
    let path = format!(
        "{API}/_operations/{}?wait_for_completion=true&timeout={}ms",
        segment(id),
        POLL_INTERVAL.as_millis()
    );
    let mut told = 0;
    let mut progress = None::<Progress>;
    loop {
        let steps = &operation.steps;
        while let Some(step) = steps
            .get(told)
            .filter(|step| step.state == OperationState::Done)
        {
            progress = None;
            output.tell(&achieved(&operation, here, step.name));
            told += 1;
        }
        if !matches!(
            operation.state,
            OperationState::Running | OperationState::Cancelling
        ) {
            return Ok(operation);
        }
        let label = steps.get(told).map_or("", |step| {
            step.detail.as_deref().unwrap_or(&step.description)
        });
        let bar = progress.get_or_insert_with(|| Progress::new(label));
        bar.rename(label);
        bar.tick();
        operation = api.poll_as(&path).await?;
    }
}

/// Cancels the operation of an interrupted command, unless its promotion has begun. Returns the
/// error that the command ends with.
pub(super) async fn interrupt(api: &Api, id: &str, cause: &Error) -> Error {
    let rest = match api
        .request::<OperationJson>(
            "DELETE",
            &format!("{API}/_operations/{}", segment(id)),
            None,
        )
        .await
    {
        Ok(operation) if operation.state == OperationState::Done => {
            "the operation was done by then".to_owned()
        }
        Ok(operation) => format!("{} still leads", operation.peer.cluster_name),
        Err(_) => format!(
            "the operation goes on: {}",
            api.command(&format!("replication operations {} --wait", quoted(id)))
        ),
    };
    Error::illegal_argument(format!("{cause}; {rest}"))
}

fn achieved(operation: &OperationJson, here: &str, step: StepName) -> Page {
    let mut page = Page::default();
    let there = &operation.peer.cluster_name;
    match step {
        StepName::ReplacePeer => page.line(&format!(
            "{there} has put {here} in the place of the cluster that it lost"
        )),
        StepName::CatchUp => {
            page.line(&format!("{here} follows {there}"));
            for (index, shards) in operation.resynced.iter().flatten() {
                shards.iter().for_each(|shard| {
                    follower::add_dropped_by_shard(&mut page, index, &shard.delta)
                });
            }
        }
        StepName::Drain => page.line(&format!(
            "{there} takes no more writes, and {here} has all of them"
        )),
        StepName::Promote => page.toned(Tone::Good, &format!("{here} leads, and takes the writes")),
        _ => {}
    }
    page
}

/// Fails unless an operation that has ended is done.
pub(super) fn require_done(operation: &OperationJson) -> Result<()> {
    if operation.state == OperationState::Done {
        return Ok(());
    }
    let why = operation.error.as_ref().map_or_else(
        || format!("the operation was {}", operation.state),
        ErrorJson::reason,
    );
    let was_promoting = operation
        .steps
        .iter()
        .any(|step| step.name == StepName::Promote && step.state != OperationState::Pending);
    let rest = if was_promoting {
        String::new()
    } else {
        format!("; {} still leads", operation.peer.cluster_name)
    };
    Err(Error::named(
        operation
            .error
            .as_ref()
            .map_or("task_cancelled_exception", ErrorJson::type_name),
        400,
        format!("{why}{rest}"),
    ))
}
