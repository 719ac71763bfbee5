//! `tandem migrate`: moves from OpenSearch or Elasticsearch, and back. The server does the work, so
//! a command may be interrupted.

mod compare;
mod pages;
mod unfence;

use crate::answer::{items, number, text};
use crate::api::{Api, segment};
use crate::output::{Output, failure_if, trouble_if};
use crate::plan::{Consent, Plan};
use crate::progress::{POLL_INTERVAL, Progress, Unit, during};
use crate::target::Target;
use crate::words::{parse_name, quoted};
use serde_json::{Value, json};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result, poll_until};

const API: &str = "/_plugins/_replication/_migration";
/// How long the server may take to read every index and definition of the old cluster.
const PLAN_LIMIT: Duration = Duration::from_secs(600);
/// How long a command watches a step that fails to open the old cluster. The server goes on trying.
const STUCK_LIMIT: Duration = Duration::from_secs(10);

/// How long `finish` waits to hear what stays behind. The old cluster may be gone by then.
const LEFT_BEHIND_LIMIT: Duration = Duration::from_secs(20);

/// The arguments of `tandem migrate`.
#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(subcommand)]
    step: Step,
    /// The connection to the old cluster, in rest mode; default: the only one
    #[arg(long, value_name = "ALIAS", global = true, value_parser = parse_name)]
    from: Option<String>,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, clap::Subcommand)]
enum Step {
    /// Says what would become of every index and definition, and what stays behind; exit code 3 if
    /// something is refused
    Plan(Selection),
    /// Copies the cluster metadata, and follows the indices
    Start {
        #[command(flatten)]
        selection: Selection,
        /// Leave behind what the plan refuses
        #[arg(long)]
        skip_refused: bool,
        /// Wait until the first copy is complete
        #[arg(long)]
        wait: bool,
    },
    /// Shows the progress and the lag; exit code 3 if something is paused or has failed
    Status,
    /// Sends your searches to both clusters; exit code 3 if an answer differs, or a line could not
    /// be compared
    Compare {
        /// Lines of {"index": ..., "body": ...}, or a search slow log
        file: PathBuf,
    },
    /// Moves the writes to this cluster, and keeps the old one current
    Cutover {
        /// How long writes may be stopped before it is given up
        #[arg(long, default_value = "60s", value_name = "TIME")]
        drain_timeout: String,
        /// Do not keep the old cluster current; there is no rollback then
        #[arg(long)]
        no_push: bool,
        /// Push the documents' own versions, for applications that write with external versions
        #[arg(long, conflicts_with = "no_push")]
        keep_versions: bool,
        /// Call off a rollback that cannot open the old cluster, although that may take writes
        /// already
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        consent: Consent,
    },
    /// Moves the writes back to the old cluster, or calls a cut-over off
    Rollback {
        /// How long writes may be stopped before it is given up
        #[arg(long, default_value = "60s", value_name = "TIME")]
        drain_timeout: String,
        /// Go back although the old cluster has refused changes, or still shows indices that were
        /// deleted here
        #[arg(long)]
        skip_refused: bool,
        #[command(flatten)]
        consent: Consent,
    },
    /// Stops keeping the old cluster current
    Finish {
        /// Finish although the old cluster may have writes that this one lacks
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        consent: Consent,
    },
    /// Opens the old cluster for writes when Tandem is gone; --url and the credentials are those of
    /// the old cluster
    Unfence(Consent),
}

#[derive(Debug, clap::Args)]
struct Selection {
    /// Names or patterns of indices and data streams; default: those of the last start, or all
    /// without a leading dot
    #[arg(value_name = "INDEX")]
    indices: Vec<String>,
    /// An index to leave out; may be given many times
    #[arg(long, value_name = "PATTERN")]
    exclude: Vec<String>,
    /// Names or patterns of templates, pipelines, scripts and policies, with commas; one that
    /// begins with - excludes; default: all
    #[arg(
        long,
        value_name = "PATTERNS",
        value_delimiter = ',',
        allow_hyphen_values = true
    )]
    definitions: Vec<String>,
    /// Move indices whose _source is filtered, although their copies lack the fields that are left
    /// out
    #[arg(long)]
    accept_filtered_source: bool,
}

impl Selection {
    /// `before` is the status of the migration, if there is one.
    fn body(&self, before: &Value) -> Value {
        let chosen = |given: &[String], key: &str| {
            let mut patterns: Vec<Value> = given.iter().map(|pattern| json!(pattern)).collect();
            if given.iter().all(|pattern| pattern.starts_with('-')) {
                patterns.extend(
                    before[key]
                        .as_array()
                        .cloned()
                        .unwrap_or_else(|| vec![json!("*")]),
                );
            }
            patterns
        };
        let mut indices = chosen(&self.indices, "patterns");
        indices.extend(
            self.exclude
                .iter()
                .map(|pattern| json!(format!("-{pattern}"))),
        );
        let mut body =
            json!({"indices": indices, "definitions": chosen(&self.definitions, "definitions")});
        if self.accept_filtered_source || before["accept_filtered_source"] == true {
            body["accept_filtered_source"] = json!(true);
        }
        body
    }
}

/// The migration that a command is about.
struct Migration {
    api: Api,
    alias: String,
    output: Output,
}

/// Runs a step.
pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let api = arguments.target.api()?;
    if let Step::Unfence(consent) = &arguments.step {
        return Box::pin(unfence::run(&api, consent, output)).await;
    }
    let all = api.get(API).await?;
    let alias = match (&arguments.from, items(&all["connections"])) {
        (Some(alias), _) => alias.clone(),
        (None, [only]) => text(only).to_owned(),
        (None, []) => {
            let example =
                "cluster.remote.old.mode: rest and cluster.remote.old.url: http://HOST:9200";
            return Err(Error::illegal_argument(format!(
                "{} has no connection to an old cluster; start its nodes with {example}",
                api.url()
            )));
        }
        (None, _) => {
            return Err(Error::illegal_argument(format!(
                "--from must name one of {}",
                all["connections"]
            )));
        }
    };
    let before = items(&all["migrations"])
        .iter()
        .find(|one| one["alias"] == alias)
        .unwrap_or(&Value::Null);
    let migration = Migration { api, alias, output };
    match &arguments.step {
        Step::Plan(selection) => {
            let plan = during(
                "Reading the old cluster",
                migration.post("_plan", &selection.body(before)),
            )
            .await?;
            output.print(&plan, &pages::plan(&plan));
            Ok(trouble_if(number(&plan["refused"]) > 0))
        }
        Step::Start {
            selection,
            skip_refused,
            wait,
        } => {
            let mut body = selection.body(before);
            body["skip_refused"] = json!(skip_refused);
            let plan = during(
                "Copying the cluster metadata",
                migration.post("_start", &body),
            )
            .await?;
            output.tell(&pages::plan(&plan));
            let status = migration.watch_copy(*wait).await?;
            output.print(&status, &pages::status(&status));
            Ok(failure_if(pages::is_wrong(&status)))
        }
        Step::Status => {
            let status = migration.api.get(&migration.path()).await?;
            output.print(&status, &pages::status(&status));
            let is_hindered = items(&status["indices"])
                .iter()
                .any(|index| !index["reason"].is_null());
            Ok(trouble_if(pages::is_wrong(&status) || is_hindered))
        }
        Step::Compare { file } => Box::pin(compare::run(&migration, file)).await,
        Step::Cutover {
            drain_timeout,
            no_push,
            keep_versions,
            force,
            consent,
        } => {
            let mut body = json!({"drain_timeout": drain_timeout, "push": !no_push, "versions": if *keep_versions { "keep" } else { "sequence" }});
            let mut plan = pages::cutover(&migration.alias, !no_push);
            if *force && before["phase"] == "restoring" {
                (body["force"], plan) = (
                    Value::Bool(true),
                    pages::override_rollback(&migration.alias),
                );
            }
            Box::pin(migration.change("_cutover", &body, consent, plan)).await
        }
        Step::Rollback {
            drain_timeout,
            skip_refused,
            consent,
        } => {
            let mut body = json!({"drain_timeout": drain_timeout});
            if *skip_refused {
                body["skip_refused"] = Value::Bool(true);
            }
            Box::pin(migration.change(
                "_rollback",
                &body,
                consent,
                pages::rollback(&migration.alias),
            ))
            .await
        }
        Step::Finish { force, consent } => {
            let mut plan = pages::finish(&migration.alias);
            plan.warnings
                .extend(Box::pin(migration.left_behind()).await);
            let mut body = json!({});
            if *force {
                plan.warnings
                    .push("Writes that only the old cluster has are not looked for.".to_owned());
                body["force"] = Value::Bool(true);
            }
            Box::pin(migration.change("_finish", &body, consent, plan)).await
        }
        Step::Unfence(_) => Err(Error::internal("[unfence] needs no migration")),
    }
}

impl Migration {
    fn path(&self) -> String {
        format!("{API}/{}", segment(&self.alias))
    }

    async fn post(&self, step: &str, body: &Value) -> Result<Value> {
        self.api
            .within(PLAN_LIMIT)
            .call("POST", &format!("{}/{step}", self.path()), Some(body))
            .await
    }

    /// Returns a warning for each kind of thing that only the old cluster has. A plan of nothing
    /// lists them.
    async fn left_behind(&self) -> Vec<String> {
        let nothing =
            Value::from_iter(["indices", "definitions"].map(|key| (key, Value::Array(Vec::new()))));
        let api = self.api.within(LEFT_BEHIND_LIMIT);
        let path = format!("{}/_plan", self.path());
        match api.call("POST", &path, Some(&nothing)).await {
            Ok(plan) => pages::left_behind(&plan)
                .iter()
                .map(|line| format!("Stays behind: {line}"))
                .collect(),
            Err(error) => vec![format!("What stays behind is not known: {error}")],
        }
    }

    /// Returns the status once every follower exists, or with `is_whole` once each has its first
    /// copy.
    async fn watch_copy(&self, is_whole: bool) -> Result<Value> {
        let mut progress = Progress::new("Copying");
        let path = self.path();
        let is_busy = |index: &Value| {
            index["state"] == "waiting" || (is_whole && index["state"] == "copying")
        };
        let is_done = |polled: &Result<Value>| {
            let Ok(status) = polled else { return true };
            if !items(&status["indices"]).iter().any(is_busy) || pages::is_wrong(status) {
                return true;
            }
            progress.update(
                Unit::Things("documents"),
                number(&status["copied_documents"]),
                number(&status["total_documents"]),
            );
            false
        };
        poll_until(
            POLL_INTERVAL,
            Duration::MAX,
            || self.api.poll(&path),
            is_done,
        )
        .await
    }

    /// Confirms and begins a step, and watches it until the migration is in a phase that lasts, or
    /// is stuck.
    async fn change(
        &self,
        step: &str,
        body: &Value,
        consent: &Consent,
        plan: Plan,
    ) -> Result<ExitCode> {
        let before = self.api.get(&self.path()).await?;
        let plan = Plan {
            subject: pages::status(&before),
            fields: json!({"migration": before}),
            ..plan
        };
        if !consent.is_given(&plan, self.output)? {
            return Ok(ExitCode::SUCCESS);
        }
        let mut status = self.post(step, body).await?;
        let path = format!(
            "{}?wait_for_completion=true&timeout={}ms",
            self.path(),
            POLL_INTERVAL.as_millis()
        );
        let mut progress = Progress::new("");
        let mut went_on = clock::now();
        while status["settled"] != true && clock::now() < went_on + STUCK_LIMIT {
            progress.rename(
                status["detail"]
                    .as_str()
                    .unwrap_or_else(|| pages::phase(&status)),
            );
            progress.tick();
            status = self.api.poll(&path).await?;
            if !pages::is_stuck(&status) {
                went_on = clock::now();
            }
        }
        drop(progress);
        let mut page = pages::status(&status);
        if status["phase"] == "restoring" {
            let command = self.api.command(&format!(
                "migrate cutover --force --from {}",
                quoted(&self.alias)
            ));
            page.line(&format!(
                "If the old cluster takes no writes, and this one is to take them again: {command}"
            ));
        }
        if status["phase"] == "rolled_back" {
            page.line(&format!(
                "To move again: {}",
                self.api
                    .command(&format!("migrate start --from {}", quoted(&self.alias)))
            ));
        }
        if status["phase"] == "finished" && !status["failure"].is_null() {
            page.line(&format!(
                "To try again: {}",
                self.api
                    .command(&format!("migrate finish --from {}", quoted(&self.alias)))
            ));
        }
        self.output.print(&status, &page);
        let is_done = match step {
            "_cutover" => status["phase"] == "moved",
            "_rollback" => {
                matches!(text(&status["phase"]), "rolled_back" | "following")
                    && status["failure"].is_null()
            }
            _ => status["phase"] == "finished" && status["failure"].is_null(),
        };
        Ok(failure_if(!is_done))
    }
}
