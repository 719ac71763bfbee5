//! `tandem snapshot`: takes, lists, restores and deletes snapshots.

mod create;
pub(crate) mod repository;
mod restore;

use super::answer::{entries, items, number, text, texts};
use super::api::{Api, segment};
use super::leader::{self, RunsAt};
use super::output::{Output, Page, Tone};
use super::plan::{Consent, Plan};
use super::progress::{self, Unit};
use super::target::Target;
use super::words::{counted, grouped, millis, parse_name};
use serde_json::{Map, Value, json};
use std::process::ExitCode;
use std::time::Duration;
use tandem_common::units::format_bytes;
use tandem_common::{Error, Result};

/// The timeout for a snapshot, a restore or a deletion. The operation continues in the cluster
/// after the timeout.
const WORK_WAIT_MAX: Duration = Duration::from_secs(7 * 24 * 3600);

#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(subcommand)]
    verb: Verb,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, clap::Subcommand)]
enum Verb {
    /// Lists, adds, verifies and removes repositories
    #[command(visible_alias = "repository")]
    Repositories(repository::Repositories),
    /// Takes a snapshot, and waits for it; in the repository of an encrypted archive, it is
    /// encrypted too
    Create(create::Create),
    /// Lists snapshots
    List {
        /// The repository; default: all
        #[arg(value_parser = parse_name)]
        repository: Option<String>,
    },
    /// Shows the shards and bytes of a snapshot, or of those that are running
    Status {
        /// The repository; default: all
        #[arg(value_parser = parse_name)]
        repository: Option<String>,
        /// The snapshot; default: those that are running
        #[arg(value_parser = parse_name)]
        snapshot: Option<String>,
    },
    /// Restores indices from a snapshot, and waits for them
    Restore(restore::Restore),
    /// Deletes snapshots, or aborts them
    Delete {
        /// The repository
        #[arg(value_parser = parse_name)]
        repository: String,
        /// Names or patterns
        #[arg(required = true, value_name = "SNAPSHOT", value_parser = parse_name)]
        snapshots: Vec<String>,
        #[command(flatten)]
        consent: Consent,
    },
}

impl Arguments {
    async fn api(&self) -> Result<Api> {
        let runs_at = match &self.verb {
            Verb::List { .. } | Verb::Status { .. } => RunsAt::Either,
            Verb::Create(_) | Verb::Delete { .. } => RunsAt::Leader,
            Verb::Repositories(repositories) => repositories.runs_at(),
            Verb::Restore(restore) => return Box::pin(restore.api(&self.target)).await,
        };
        leader::api(&self.target, runs_at).await
    }
}

/// Runs the command.
pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let api = arguments.api().await?;
    match &arguments.verb {
        Verb::Repositories(repositories) => repositories.run(&api, output).await?,
        Verb::Create(create) => return create.run(&api, output).await,
        Verb::List { repository } => list(&api, repository.as_deref(), output).await?,
        Verb::Status {
            repository,
            snapshot,
        } => status(&api, [repository, snapshot], output).await?,
        Verb::Restore(restore) => return Box::pin(restore.run(&api, output)).await,
        Verb::Delete {
            repository,
            snapshots,
            consent,
        } => delete(&api, repository, snapshots, consent, output).await?,
    }
    Ok(ExitCode::SUCCESS)
}

fn path_of(repository: &str, snapshot: &str) -> String {
    format!("/_snapshot/{}/{}", segment(repository), segment(snapshot))
}

/// Returns the pattern and the replacement that the options `--prefix` and `--rename` stand for.
pub(crate) fn rename_rule(prefix: Option<&str>, rename: &[String]) -> Option<(String, String)> {
    match (prefix, rename) {
        (Some(prefix), _) => Some((
            ".+".to_owned(),
            format!("{}$0", prefix.replace('\\', r"\\").replace('$', r"\$")),
        )),
        (None, [pattern, replacement]) => Some((pattern.clone(), replacement.clone())),
        (None, _) => None,
    }
}

fn tone(state: &str) -> Tone {
    match state {
        "FAILED" | "ABORTED" => Tone::Bad,
        "PARTIAL" => Tone::Warning,
        _ => Tone::Plain,
    }
}

/// Adds the table of snapshots, given as the list of each repository.
fn add_table(page: &mut Page, repositories: &Map<String, Value>) {
    let mut rows = Vec::new();
    for (repository, snapshots) in repositories {
        for snapshot in items(snapshots) {
            let name = text(&snapshot["snapshot"]);
            let state = text(&snapshot["state"]);
            let started = text(&snapshot["start_time"]);
            let started = started
                .split_once('.')
                .map_or_else(|| started.to_owned(), |(time, _)| format!("{time}Z"));
            let took = if state == "IN_PROGRESS" {
                String::new()
            } else {
                millis(number(&snapshot["duration_in_millis"]))
            };
            let indices = grouped(items(&snapshot["indices"]).len() as u64);
            let shards = format!(
                "{}/{}",
                number(&snapshot["shards"]["successful"]),
                number(&snapshot["shards"]["total"])
            );
            let mut shown_state = state.to_lowercase();
            if snapshot["tandem"]["key_id"].is_string() {
                shown_state.push_str(", encrypted");
            }
            rows.push((
                tone(state),
                vec![
                    repository.clone(),
                    name.to_owned(),
                    shown_state,
                    started,
                    took,
                    indices,
                    shards,
                ],
            ));
        }
    }
    page.table(
        &[
            "REPOSITORY",
            "SNAPSHOT",
            "STATE",
            "STARTED",
            ">TOOK",
            ">INDICES",
            ">SHARDS",
        ],
        &rows,
    );
}

async fn list(api: &Api, repository: Option<&str>, output: Output) -> Result<()> {
    let mut found = Map::new();
    for (name, _) in entries(
        &api.get(&format!(
            "/_snapshot/{}",
            segment(repository.unwrap_or("_all"))
        ))
        .await?,
    ) {
        let response =
            progress::during(&format!("reading {name}"), api.get(&path_of(name, "_all"))).await?;
        found.insert(name.to_owned(), response["snapshots"].clone());
    }
    let mut page = Page::default();
    add_table(&mut page, &found);
    if found.values().all(|snapshots| items(snapshots).is_empty()) {
        page.line("There are no snapshots.");
    }
    output.print(&Value::Object(found), &page);
    Ok(())
}

/// Returns the copied and the total bytes of an entry of `_status`.
fn copied(status: &Value) -> (u64, u64) {
    let total = number(&status["stats"]["incremental"]["size_in_bytes"]);
    // `processed` is left out where it equals `incremental`.
    (
        status["stats"]["processed"]["size_in_bytes"]
            .as_u64()
            .unwrap_or(total),
        total,
    )
}

async fn status(api: &Api, names: [&Option<String>; 2], output: Output) -> Result<()> {
    let names: String = names
        .into_iter()
        .flatten()
        .map(|name| format!("/{}", segment(name)))
        .collect();
    let response = api.get(&format!("/_snapshot{names}/_status")).await?;
    let mut page = Page::default();
    for snapshot in items(&response["snapshots"]) {
        let state = text(&snapshot["state"]);
        let (done, total) = copied(snapshot);
        let rate = if done < total {
            snapshot["stats"]["bytes_per_second"].as_f64()
        } else {
            None
        };
        let repository = text(&snapshot["repository"]);
        let name = text(&snapshot["snapshot"]);
        let summary = progress::summary(Unit::Bytes, done, total, rate);
        page.gap();
        page.toned(
            tone(state),
            &format!(
                "{repository}/{name}: {}, copied {summary}",
                state.to_lowercase()
            ),
        );
        let row = |(index, status): (&str, &Value)| {
            let shards = |stage: &str| number(&status["shards_stats"][stage]);
            let sizes = [
                copied(status).0,
                number(&status["stats"]["total"]["size_in_bytes"]),
            ]
            .map(format_bytes);
            let mut cells = vec![
                index.to_owned(),
                format!("{}/{}", shards("done"), shards("total")),
                shards("failed").to_string(),
            ];
            cells.extend(sizes);
            (
                if shards("failed") > 0 {
                    Tone::Bad
                } else {
                    Tone::Plain
                },
                cells,
            )
        };
        page.table(
            &["INDEX", ">SHARDS", ">FAILED", ">COPIED", ">SIZE"],
            &entries(&snapshot["indices"]).map(row).collect::<Vec<_>>(),
        );
    }
    if items(&response["snapshots"]).is_empty() {
        page.line("No snapshot is running.");
    }
    output.print(&response, &page);
    Ok(())
}

async fn delete(
    api: &Api,
    repository: &str,
    patterns: &[String],
    consent: &Consent,
    output: Output,
) -> Result<()> {
    let found = api.get(&path_of(repository, &patterns.join(","))).await?;
    let names: Value = items(&found["snapshots"])
        .iter()
        .map(|snapshot| snapshot["snapshot"].clone())
        .collect();
    if items(&names).is_empty() {
        return Err(Error::ResourceNotFound {
            reason: format!(
                "[{}] matches no snapshot in [{repository}]",
                patterns.join(", ")
            ),
        });
    }
    let count = counted(items(&names).len() as u64, "snapshot");
    let mut plan = Plan {
        fields: json!({"snapshots": names}),
        ..Plan::default()
    };
    add_table(
        &mut plan.subject,
        &Map::from_iter([(repository.to_owned(), found["snapshots"].clone())]),
    );
    plan.steps.push(format!(
        "Delete {count}, and the files that no other snapshot needs."
    ));
    plan.warnings.push("This cannot be undone.".to_owned());
    if consent.is_given(&plan, output)? {
        /// The number of names per request, limited so that the request line is not too long.
        const AT_ONCE: usize = 10;
        // Delete by name, so that a snapshot created after the plan was shown is kept.
        for some in texts(&names).chunks(AT_ONCE) {
            progress::during(
                "deleting",
                api.within(WORK_WAIT_MAX).call(
                    "DELETE",
                    &path_of(repository, &some.join(",")),
                    None,
                ),
            )
            .await?;
        }
        output.print_line(&json!({"deleted": names}), &format!("{count} deleted"));
    }
    Ok(())
}
