//! `tandem replication operations`: lists, watches and cancels switchovers, failbacks and rejoins.

use super::{API, Follower};
use crate::answer::{entries, items, reason, text};
use crate::api::{Api, segment};
use crate::output::{Output, Page, Tone, failure_if};
use crate::progress::{POLL_INTERVAL, Progress};
use crate::words::{counted, parse_name, quoted};
use serde_json::{Value, json};
use std::process::ExitCode;
use tandem_common::{Error, ErrorKind, Result};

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
            let all = api.get(&format!("{API}/_operations")).await?;
            page.table(&["ID", "TYPE", "OF", "PEER", "STATE", "STARTED"], &items(&all["operations"]).iter().map(row).collect::<Vec<_>>());
            if items(&all["operations"]).is_empty() {
                page.line("There are no operations.");
            }
            output.print(&all, &page);
            return Ok(ExitCode::SUCCESS);
        };
        let (method, query) = if self.cancel { ("DELETE", format!("?force={}", self.force)) } else { ("GET", String::new()) };
        let mut operation = api.call(method, &format!("{API}/_operations/{}{query}", segment(id)), None).await?;
        if self.wait {
            operation = Box::pin(watch(api, text(&api.get("/").await?["cluster_name"]), operation, output)).await?;
        }
        page.table(&["ID", "TYPE", "OF", "PEER", "STATE", "STARTED"], &[row(&operation)]);
        page.gap();
        let step = |step: &Value| (tone(step), ["name", "state", "description", "detail"].map(|key| text(&step[key]).to_owned()).to_vec());
        page.table(&["STEP", "STATE", "DOES", "WAITS FOR"], &items(&operation["steps"]).iter().map(step).collect::<Vec<_>>());
        if operation["state"] == "failed" {
            page.toned(Tone::Bad, &reason(&operation["error"]));
        }
        output.print(&operation, &page);
        Ok(failure_if(self.wait && operation["state"] != "done"))
    }
}

fn tone(one: &Value) -> Tone {
    if one["state"] == "failed" { Tone::Bad } else { Tone::Plain }
}

fn row(operation: &Value) -> (Tone, Vec<String>) {
    let of = operation["group"].as_str().map_or_else(|| counted(items(&operation["indices"]).len() as u64, "index"), str::to_owned);
    let field = |key: &str| text(&operation[key]).to_owned();
    (
        tone(operation),
        vec![field("id"), field("type"), of, text(&operation["peer"]["cluster_name"]).to_owned(), field("state"), field("started_at")],
    )
}

/// Calls a route that the release before lacks.
pub(super) async fn call_new(api: &Api, method: &str, path: &str, body: Option<&Value>) -> Result<Value> {
    api.call(method, path, body).await.map_err(|error| {
        if error.status() != 405 && !error.is(ErrorKind::UnknownRoute) {
            return error;
        }
        let reason =
            format!("{} runs a release that is too old for this command; upgrade it, or use the tandem of that release", api.url());
        Error::named("unsupported_operation_exception", 400, reason)
    })
}

/// Polls an operation of the cluster `here` until it has ended, and tells what each step has achieved.
pub(super) async fn watch(api: &Api, here: &str, mut operation: Value, output: Output) -> Result<Value> {
    let path =
        format!("{API}/_operations/{}?wait_for_completion=true&timeout={}ms", segment(text(&operation["id"])), POLL_INTERVAL.as_millis());
    let (mut told, mut progress) = (0, None::<Progress>);
    loop {
        let steps = items(&operation["steps"]);
        while let Some(step) = steps.get(told).filter(|step| step["state"] == "done") {
            progress = None;
            output.tell(&achieved(&operation, here, text(&step["name"])));
            told += 1;
        }
        if !matches!(text(&operation["state"]), "running" | "cancelling") {
            return Ok(operation);
        }
        let label = steps.get(told).map_or("", |step| step["detail"].as_str().unwrap_or_else(|| text(&step["description"])));
        let bar = progress.get_or_insert_with(|| Progress::new(label));
        bar.rename(label);
        bar.tick();
        operation = api.poll(&path).await?;
    }
}

/// Cancels the operation of an interrupted command, unless its promotion has begun. Returns the error that the command ends with.
pub(super) async fn interrupt(api: &Api, id: &str, cause: &Error) -> Error {
    let rest = match api.call("DELETE", &format!("{API}/_operations/{}", segment(id)), None).await {
        Ok(operation) if operation["state"] == "done" => "the operation was done by then".to_owned(),
        Ok(operation) => format!("{} still leads", text(&operation["peer"]["cluster_name"])),
        Err(_) => format!("the operation goes on: {}", api.command(&format!("replication operations {} --wait", quoted(id)))),
    };
    Error::illegal_argument(format!("{cause}; {rest}"))
}

fn achieved(operation: &Value, here: &str, step: &str) -> Page {
    let (mut page, there) = (Page::default(), text(&operation["peer"]["cluster_name"]));
    match step {
        "replace_peer" => page.line(&format!("{there} has put {here} in the place of the cluster that it lost")),
        "catch_up" => {
            page.line(&format!("{here} follows {there}"));
            entries(&operation["resynced"]).for_each(|(index, _)| resynced(operation, index).add_dropped(&mut page));
        }
        "drain" => page.line(&format!("{there} takes no more writes, and {here} has all of them")),
        "promote" => page.toned(Tone::Good, &format!("{here} leads, and takes the writes")),
        _ => {}
    }
    page
}

/// Returns the delta resync of an index, as its `_status` had it then.
pub(super) fn resynced(operation: &Value, index: &str) -> Follower {
    let shards = &operation["resynced"][index];
    let status = if shards.is_null() { json!({}) } else { json!({"tandem": {"delta": {"state": "done", "shards": shards}}}) };
    Follower { index: index.to_owned(), status }
}

/// Fails unless an operation that has ended is done.
pub(super) fn require_done(operation: &Value) -> Result<()> {
    let why = match text(&operation["state"]) {
        "done" => return Ok(()),
        "failed" => reason(&operation["error"]),
        state => format!("the operation was {state}"),
    };
    let was_promoting = items(&operation["steps"]).iter().any(|step| step["name"] == "promote" && step["state"] != "pending");
    let rest = if was_promoting { String::new() } else { format!("; {} still leads", text(&operation["peer"]["cluster_name"])) };
    Err(Error::named(operation["error"]["type"].as_str().unwrap_or("task_cancelled_exception"), 400, format!("{why}{rest}")))
}
