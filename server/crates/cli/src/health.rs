//! `tandem health`: shows the cluster health, or waits for a status.

use super::client::{Access, Request, send};
use super::output::{Output, print_json};
use super::say;
use super::target::Target;
use clap::ValueEnum;
use serde_json::Value;
use std::process::ExitCode;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result, units};

/// The retry interval while the node does not respond.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// The longest time that one request waits at the server, so that a dead connection is noticed.
const ONE_WAIT_MAX: Duration = Duration::from_secs(10);

/// Longer timeouts are capped to this.
const TIMEOUT_MAX: Duration = Duration::from_secs(24 * 3600);

#[derive(Debug, clap::Args)]
pub struct Arguments {
    /// Wait until the health is at least this status
    #[arg(long, value_enum)]
    wait: Option<Status>,
    /// How long to wait, such as 30s
    #[arg(long, default_value = "30s")]
    timeout: String,
    /// Wait only until the node has joined its cluster and takes requests; needs no password
    #[arg(long, conflicts_with = "wait")]
    ready: bool,
    #[command(flatten)]
    target: Target,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
enum Status {
    /// A primary is unassigned
    Red,
    /// A replica is unassigned
    Yellow,
    /// All shard copies are active
    Green,
}

impl Status {
    fn of(text: &str) -> Option<Self> {
        <Self as ValueEnum>::from_str(text, true).ok()
    }

    fn word(self) -> &'static str {
        match self {
            Status::Red => "red",
            Status::Yellow => "yellow",
            Status::Green => "green",
        }
    }
}

/// The status (if the node reported one), the line to print, and the body.
type Answer = (Option<Status>, String, Value);

/// Fetches the health, or waits until it reaches the requested status or the timeout expires.
pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let timeout = units::parse_time(&arguments.timeout, "--timeout")?
        .ok_or_else(|| Error::illegal_argument("--timeout takes a time such as 30s"))?;
    let deadline = clock::now() + timeout.min(TIMEOUT_MAX);
    let wanted = arguments.wait.unwrap_or(Status::Yellow);
    loop {
        let left = deadline.saturating_duration_since(clock::now());
        let outcome = if arguments.ready {
            ask_ready(arguments).await
        } else {
            ask(arguments, wanted, left.min(ONE_WAIT_MAX)).await
        };
        let last = (arguments.wait.is_none() && !arguments.ready) || left <= RETRY_INTERVAL;
        match outcome {
            Ok((status, line, body)) if last || status.is_some_and(|status| status >= wanted) => {
                match output {
                    Output::Text => say(line.as_bytes()),
                    Output::Json if body.is_null() => return Err(Error::parse(line.trim_end())),
                    Output::Json => print_json(&body),
                }
                return Ok(if status.is_some_and(|status| status >= wanted) {
                    ExitCode::SUCCESS
                } else {
                    ExitCode::FAILURE
                });
            }
            Err(error) if last => return Err(error),
            Ok(_) | Err(_) => clock::sleep(RETRY_INTERVAL).await,
        }
    }
}

async fn ask_ready(arguments: &Arguments) -> Result<Answer> {
    let (url, access) = arguments.target.resolve()?;
    let request = Request {
        method: "GET".to_owned(),
        url,
        path: "/_health/ready".to_owned(),
        ..Request::default()
    };
    let response = send(
        &request,
        &Access {
            authorization: None,
            ..access
        },
        ONE_WAIT_MAX,
    )
    .await?;
    let line = format!("{}\n", String::from_utf8_lossy(&response.body));
    let body = serde_json::from_slice(&response.body);
    Ok((
        (response.status == 200).then_some(Status::Green),
        line,
        body.unwrap_or_default(),
    ))
}

async fn ask(arguments: &Arguments, wanted: Status, wait: Duration) -> Result<Answer> {
    let query = match arguments.wait {
        Some(_) => format!(
            "?wait_for_status={}&timeout={}ms",
            wanted.word(),
            wait.as_millis()
        ),
        None => String::new(),
    };
    let request = Request {
        method: "GET".to_owned(),
        path: format!("/_cluster/health{query}"),
        ..Request::default()
    };
    let response = arguments
        .target
        .send(request, wait + Duration::from_secs(5))
        .await?;
    let body: Value = serde_json::from_slice(&response.body).unwrap_or(Value::Null);
    let text = |name: &str| {
        body.get(name)
            .map(|value| {
                value
                    .as_str()
                    .map_or_else(|| value.to_string(), str::to_owned)
            })
            .unwrap_or_default()
    };
    let Some(status) = body
        .get("status")
        .and_then(Value::as_str)
        .and_then(Status::of)
    else {
        return Ok((
            None,
            format!(
                "status {}: {}\n",
                response.status,
                String::from_utf8_lossy(&response.body)
            ),
            body.clone(),
        ));
    };
    let line = format!(
        "{} · cluster {} · {} nodes · {} active shards, {} initializing, {} unassigned\n",
        status.word(),
        text("cluster_name"),
        text("number_of_nodes"),
        text("active_shards"),
        text("initializing_shards"),
        text("unassigned_shards"),
    );
    Ok((Some(status), line, body))
}
