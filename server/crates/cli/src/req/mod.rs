//! `tandem req`: sends one request, and prints the response on standard output.

mod piped_body;

use super::client::{Request, Response};
use super::leader::{self, RunsAt};
use super::output::Output;
use super::plan::{Consent, Plan};
use super::target::Target;
use super::{complain, say};
use flate2::read::MultiGzDecoder;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;
use tandem_common::env::fs;
use tandem_common::{Error, Result, blocking};

/// The response timeout.
const ANSWER_WAIT_MAX: Duration = Duration::from_secs(600);
/// What a standby copies from its leader, below `/_plugins/_security/api`.
const SECURITY_METADATA: [&str; 9] = [
    "internalusers",
    "user",
    "roles",
    "rolesmapping",
    "actiongroup",
    "actiongroups",
    "tenants",
    "apitokens",
    "securityconfig",
];

#[derive(Debug, clap::Args)]
pub struct Arguments {
    /// GET, PUT, POST, DELETE, HEAD
    method: String,
    /// The path with its query, such as /_cat/indices?v
    path: String,
    /// `-` reads the body from standard input, whatever it is and however long it takes; piped JSON
    /// is read without it
    #[arg(value_parser = ["-"], conflicts_with_all = ["body", "body_file", "gzip_file"])]
    stdin: Option<String>,
    #[command(flatten)]
    target: Target,
    /// The body
    #[arg(long, conflicts_with_all = ["body_file", "gzip_file"])]
    body: Option<String>,
    /// A file with the body; `-` is standard input
    #[arg(long, value_name = "FILE", conflicts_with = "gzip_file")]
    body_file: Option<PathBuf>,
    /// A gzip file; it is decompressed and sent
    #[arg(long, value_name = "FILE")]
    gzip_file: Option<PathBuf>,
    /// The content type; default: JSON, or NDJSON for _bulk and _msearch
    #[arg(long, value_name = "TYPE")]
    content_type: Option<String>,
    /// Print nothing but failures
    #[arg(long)]
    quiet: bool,
    /// Print the status on a line of its own before the response
    #[arg(long)]
    with_status: bool,
    /// Print the value of this response header instead of the body
    #[arg(long, value_name = "NAME", conflicts_with = "quiet")]
    print_header: Option<String>,
    /// The one status that counts as success; default: every status below 400
    #[arg(long, value_name = "STATUS")]
    expect: Option<u16>,
    /// Show this cost of the request, and ask before sending it
    #[arg(long, value_name = "COST")]
    confirm: Option<String>,
    /// Do not ask; needed with --confirm where there is no terminal
    #[arg(long, short)]
    yes: bool,
}

impl Arguments {
    /// Whether the request needs a body of JSON lines.
    fn takes_lines(&self) -> bool {
        let path = self.path.split('?').next().unwrap_or_default();
        path.ends_with("_bulk") || path.ends_with("_msearch")
    }

    /// Whether it changes users, roles or tokens, for which there is no other command. Any other
    /// request goes where it is sent: a raw deletion must not find its way to the leader.
    fn needs_leader(&self) -> bool {
        let path = self.path.split('?').next().unwrap_or_default();
        let is_read = ["GET", "HEAD"]
            .iter()
            .any(|method| self.method.eq_ignore_ascii_case(method));
        match Vec::from_iter(path.trim_matches('/').split('/')).as_slice() {
            // Each cluster has its own.
            [.., "internalusers" | "user", "admin"] => false,
            ["_plugins" | "_opendistro", "_security", "api", kind, ..] => {
                !is_read && SECURITY_METADATA.contains(kind)
            }
            _ => false,
        }
    }

    /// Whether a standby may have its own of what it changes: the roles that replication runs
    /// under, and their action groups.
    fn may_be_local(&self) -> bool {
        matches!(
            self.path.trim_matches('/').split(['/', '?']).nth(3),
            Some("roles" | "actiongroup" | "actiongroups")
        )
    }

    fn confirm(&self, target: &Target, output: Output) -> Result<()> {
        let Some(cost) = &self.confirm else {
            return Ok(());
        };
        let step = format!(
            "Send {} {} to {}.",
            self.method.to_ascii_uppercase(),
            self.path,
            target.api()?.url()
        );
        let plan = Plan {
            steps: vec![step],
            warnings: vec![cost.clone()],
            ..Plan::default()
        };
        let consent = Consent {
            dry_run: false,
            yes: self.yes,
        };
        consent.is_given(&plan, output)?;
        Ok(())
    }
}

/// Whether a cluster has refused a change by a block, as a standby does.
fn is_blocked(response: &Response) -> bool {
    let body = serde_json::from_slice::<serde_json::Value>(&response.body);
    response.status == 403
        && body.is_ok_and(|body| body["error"]["type"] == "cluster_block_exception")
}

/// Sends the request.
pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let mut target = arguments.target.clone();
    if arguments.needs_leader() && !arguments.may_be_local() {
        target = leader::target_unless_named(&target).await?;
    }
    arguments.confirm(&target, output)?;
    let default_type = if arguments.takes_lines() {
        "application/x-ndjson"
    } else {
        "application/json"
    };
    let request = Request {
        method: arguments.method.to_ascii_uppercase(),
        path: arguments.path.clone(),
        body: body(arguments).await?,
        content_type: arguments
            .content_type
            .clone()
            .unwrap_or_else(|| default_type.to_owned()),
        accepts_json: output == Output::Json,
        ..Request::default()
    };
    let repeated = (arguments.needs_leader() && !target.is_explicit()).then(|| request.clone());
    let mut response = target.send(request, ANSWER_WAIT_MAX).await?;
    if let Some(request) = repeated
        && is_blocked(&response)
    {
        target = leader::target_unless_named(&target).await?;
        // The leader's target names its context.
        if target.is_explicit() {
            arguments.confirm(&target, output)?;
            response = target.send(request, ANSWER_WAIT_MAX).await?;
        }
    }

    let succeeded = arguments.expect.map_or(response.status < 400, |expected| {
        response.status == expected
    });
    if arguments.with_status {
        say(format!("{}\n", response.status).as_bytes());
    }
    if succeeded && let Some(name) = &arguments.print_header {
        let value = response
            .header(name)
            .ok_or_else(|| Error::illegal_argument(format!("the answer has no header [{name}]")))?;
        say(format!("{value}\n").as_bytes());
    } else if !arguments.quiet || !succeeded {
        say(&response.body);
        if !response.body.is_empty() && !response.body.ends_with(b"\n") {
            say(b"\n");
        }
    }
    if !succeeded {
        complain(&format!(
            "{} {} answered {}",
            arguments.method.to_ascii_uppercase(),
            arguments.path,
            response.status
        ));
        if arguments.needs_leader()
            && response.status != 401
            && target.is_explicit()
            && let Err(refusal) = Box::pin(leader::target(&target, RunsAt::Leader)).await
        {
            complain(&refusal.to_string());
        }
    }
    Ok(if succeeded {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

async fn body(arguments: &Arguments) -> Result<Vec<u8>> {
    if let Some(text) = &arguments.body {
        return Ok(text.clone().into_bytes());
    }
    let names_stdin =
        arguments.stdin.is_some() || arguments.body_file.as_deref() == Some(Path::new("-"));
    let names_file = arguments.body_file.is_some() || arguments.gzip_file.is_some();
    let from_stdin = names_stdin || (!names_file && piped_body::is_piped(arguments).await?);
    let plain = arguments.body_file.clone();
    let gzipped = arguments.gzip_file.clone();
    blocking::run(move || {
        if from_stdin {
            let mut bytes = Vec::new();
            std::io::stdin().lock().read_to_end(&mut bytes)?;
            return Ok(bytes);
        }
        match (plain, gzipped) {
            (Some(path), _) => Ok(fs::read(&path)?),
            (None, Some(path)) => {
                let mut bytes = Vec::new();
                let compressed = fs::read(&path)?;
                let named = |error: std::io::Error| Error::Io {
                    reason: format!("[{}] is not gzip: {error}", path.display()),
                };
                MultiGzDecoder::new(compressed.as_slice())
                    .read_to_end(&mut bytes)
                    .map_err(named)?;
                Ok(bytes)
            }
            (None, None) => Ok(Vec::new()),
        }
    })
    .await
}
