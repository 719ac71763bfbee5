//! `tandem archive restore`. The cluster makes the plan, and is then asked for the very mark that
//! the plan has shown.

use super::key::{DEFAULT_FILE, KeyFile};
use super::source::Source;
use super::{API, WORK_WAIT_MAX, documents, history, path_of, restoring};
use crate::api::Api;
use crate::leader::{self, RunsAt};
use crate::output::{Output, Page, Tone, failure_if, to_json};
use crate::plan::{Consent, Plan};
use crate::progress;
use crate::snapshot::rename_rule;
use crate::target::Target;
use crate::words::{counted, grouped, listed, millis, parse_name, parse_setting, quoted};
use serde::Serialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use tandem_api::archive::{
    PlannedIndexJson, ProgressJson, RestoreJson, RestorePlanJson, RestoreState,
    RestoredDefinitionJson, RestoresJson,
};
use tandem_api::client::unreadable;
use tandem_common::env::fs;
use tandem_common::units::{format_bytes, iso_time};
use tandem_common::{Error, Result};

/// The type of the error by which the cluster asks for a timeline.
const SEVERAL_TIMELINES: &str = "archive_timeline_exception";
/// The phrases in which the cluster names fields of the request, with the options for them. A field
/// alone might be the name of an index.
const OPTION_PHRASES: [(&str, &str); 12] = [
    ("use [_restore_documents]", "add --deleted-documents"),
    ("give [at] as", "give --at as"),
    ("time as [at]", "time as --at"),
    ("its [key]", "its key with --key-file"),
    ("archive's [key]", "archive's key in --key-file"),
    ("as [timeline]", "as --timeline"),
    ("set [partial]", "add --partial"),
    ("set [overwrite]", "add --overwrite"),
    ("set [without_key]", "add --without-key"),
    ("not [before_deletion]", "not --before-deletion"),
    ("[indices] or [definitions]", "--indices or --definitions"),
    ("with [ignore_index_settings]", "with --ignore-setting"),
];
/// The options that are about new indices, or about another past than this cluster's.
const NOT_FOR_DOCUMENTS: [&str; 10] = [
    "timeline",
    "ignore_after",
    "definitions",
    "prefix",
    "rename",
    "settings",
    "ignored_settings",
    "no_aliases",
    "partial",
    "no_wait",
];

#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("part").args(["indices", "definitions"]).multiple(true))]
pub(super) struct Restore {
    #[command(flatten)]
    source: Source,
    /// A time such as "2026-05-04 16:04:59+02", "10 minutes ago" or epoch seconds, or latest; the
    /// default zone is UTC
    #[arg(long, value_name = "TIME", required_unless_present_any = ["before_deletion", "deleted_documents"])]
    at: Option<String>,
    /// Restore to just before the latest deletion of these indices, of their documents, or of this
    /// cluster metadata
    #[arg(long, conflicts_with = "at", requires = "part")]
    before_deletion: bool,
    /// Undo the latest delete by query, or the first after --at, in the live indices; ids that were
    /// written or deleted since are skipped
    #[arg(long, requires = "indices", conflicts_with_all = NOT_FOR_DOCUMENTS)]
    deleted_documents: bool,
    /// The timeline; asked for where several are alive
    #[arg(long, value_name = "ID", value_parser = parse_name)]
    timeline: Option<String>,
    /// Ignore all that was written to the repository after this time, such as that of a break-in
    #[arg(long, value_name = "TIME")]
    ignore_after: Option<String>,
    /// The key of the archive; default for a whole cluster: tandem-archive.key, if it is there
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    /// Restore a whole cluster without its users and other secrets
    #[arg(long, conflicts_with_all = ["key_file", "part"])]
    without_key: bool,
    /// Only these indices, aliases, data streams, patterns and -exclusions, with commas between
    /// them
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = parse_name)]
    indices: Vec<String>,
    /// Only this cluster metadata, such as ingest_pipeline/stamp or 'user/*', with commas between
    /// them
    #[arg(long, value_name = "TYPE/NAME", value_delimiter = ',', value_parser = parse_name)]
    definitions: Vec<String>,
    /// A prefix for each name, to restore beside what exists
    #[arg(
        long,
        value_name = "TEXT",
        conflicts_with = "rename",
        requires = "part"
    )]
    prefix: Option<String>,
    /// Rename by a regular expression; $1 in the replacement is its first group
    #[arg(long, num_args = 2, value_names = ["PATTERN", "REPLACEMENT"], action = clap::ArgAction::Set, requires = "part")]
    rename: Vec<String>,
    /// A setting of the restored indices; may be given many times
    #[arg(long = "setting", value_name = "KEY=VALUE", value_parser = parse_setting)]
    settings: Vec<(String, String)>,
    /// A key or pattern of index settings that are not restored; may be given many times
    #[arg(long = "ignore-setting", value_name = "KEY")]
    ignored_settings: Vec<String>,
    /// Leave out the aliases; renamed indices never get them
    #[arg(long)]
    no_aliases: bool,
    /// Replace existing cluster metadata
    #[arg(long, requires = "definitions")]
    overwrite: bool,
    /// Go without the indices that the archive lacks at that time, or that have lost a file
    #[arg(long)]
    partial: bool,
    /// Return as soon as it has begun
    #[arg(long)]
    no_wait: bool,
    #[command(flatten)]
    consent: Consent,
}

/// The body of `_restore`. What is not given is left to the cluster.
#[derive(Serialize)]
struct Request<'a> {
    at: &'a str,
    timeline: Option<&'a str>,
    ignore_after: Option<&'a str>,
    key: Option<&'a str>,
    without_key: bool,
    indices: &'a [String],
    definitions: &'a [String],
    ignore_index_settings: &'a [String],
    rename_pattern: Option<String>,
    rename_replacement: Option<String>,
    index_settings: BTreeMap<&'a str, &'a str>,
    include_aliases: Option<bool>,
    overwrite: bool,
    partial: bool,
}

/// What `--json` prints for a restore that was running already. The cluster does not keep its plan.
#[derive(Serialize)]
struct Rejoined<'a> {
    id: &'a str,
    progress: &'a ProgressJson,
}

impl Restore {
    /// Returns the API of the cluster that is to run it.
    pub(super) async fn api(&self, target: &Target) -> Result<Api> {
        let indices = self.indices.join(",");
        // What a regular expression makes of a pattern is not known before the plan.
        let new_names = self
            .prefix
            .as_ref()
            .map_or_else(|| "*".to_owned(), |prefix| format!("{prefix}*"));
        // A standby can register no repository.
        if self.deleted_documents || !Box::pin(self.source.is_registered(&target.api()?)).await {
            return leader::api(target, RunsAt::Leader).await;
        }

        let runs_at = if self.indices.is_empty() || !self.definitions.is_empty() {
            RunsAt::Leader
        } else if self.prefix.is_some() || !self.rename.is_empty() {
            RunsAt::RestorerAs(&new_names)
        } else {
            RunsAt::RestorerOf(&indices)
        };
        leader::api_for_restore(target, runs_at, &self.consent).await
    }

    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let mut body = self.body()?;
        let repository = Box::pin(self.source.register(api)).await?;
        if self.deleted_documents {
            let fields = ["at", "indices", "key"]
                .into_iter()
                .filter_map(|name| Some((name, body.get(name)?.clone())))
                .collect();
            let key = self
                .key_file
                .as_ref()
                .map(|path| format!(" --key-file {}", quoted(&path.to_string_lossy())))
                .unwrap_or_default();
            let words = format!(
                "archive restore {} --deleted-documents --indices {}{key}",
                self.source.words(),
                quoted(&self.indices.join(","))
            );
            let outcome = Box::pin(documents::restore(
                api,
                &repository.name,
                &words,
                fields,
                &self.consent,
                output,
            ))
            .await;
            Box::pin(repository.release(api)).await;
            return outcome.map_err(reworded);
        }
        if !self.consent.dry_run
            && let Some(running) = Box::pin(restoring::find_running(
                api,
                &repository.name,
                &body,
                self.timeline.as_deref(),
            ))
            .await
        {
            return Box::pin(self.rejoin(api, running, output)).await;
        }

        let confirmed = Box::pin(self.confirm(api, &repository.name, body.clone(), output)).await;
        let Ok(Some(planned)) = &confirmed else {
            Box::pin(repository.release(api)).await;
            return confirmed.map(|_| ExitCode::SUCCESS).map_err(reworded);
        };
        body["timeline"] = planned.timeline.as_str().into();
        body["mark"] = planned.mark.into();
        let path = format!("{}/_restore", path_of(&repository.name));
        let mut response = if planned.whole_cluster && !self.no_wait {
            Box::pin(restoring::restore_cluster(api, &path, &body, planned)).await?
        } else {
            Box::pin(restoring::start(api, &path, &body)).await?
        };
        if !self.no_wait
            && let Some(begun) = response.progress.take()
        {
            response.progress = Some(Box::pin(restoring::follow(api, begun)).await?);
        }
        let progress = response
            .progress
            .as_ref()
            .ok_or_else(|| unreadable("the response to the restore lacks `progress`"))?;
        output.print(
            &response,
            &outcome(
                api,
                Some(&response.plan),
                &response.plan.stays_off,
                progress,
            ),
        );
        Ok(self.exit_code(progress))
    }

    /// Follows the restore that an earlier run of this command has started.
    async fn rejoin(
        &self,
        api: &Api,
        mut progress: ProgressJson,
        output: Output,
    ) -> Result<ExitCode> {
        crate::complain(&format!(
            "this restore has been running since {}, and is not started again",
            iso_time(progress.start_millis)
        ));
        let RestoresJson { off, .. } = api.read(&format!("{API}/_restores")).await?;
        if !self.no_wait {
            progress = Box::pin(restoring::follow(api, progress)).await?;
        }
        output.print(
            &Rejoined {
                id: &progress.id,
                progress: &progress,
            },
            &outcome(api, None, &off, &progress),
        );
        Ok(self.exit_code(&progress))
    }

    fn exit_code(&self, progress: &ProgressJson) -> ExitCode {
        failure_if(
            progress.state != RestoreState::Done
                && !(self.no_wait && progress.state == RestoreState::Running),
        )
    }

    /// Shows the plan, and returns it once it is confirmed; `None` after a dry run.
    async fn confirm(
        &self,
        api: &Api,
        repository: &str,
        mut body: Value,
        output: Output,
    ) -> Result<Option<RestorePlanJson>> {
        let patient = api.within(WORK_WAIT_MAX);
        let dry_run = format!("{}/_restore?dry_run=true", path_of(repository));
        let first =
            progress::during("planning", patient.request("POST", &dry_run, Some(&body))).await;
        let answer: RestoreJson = match first {
            Err(error) if error.type_name() == SEVERAL_TIMELINES && self.timeline.is_none() => {
                body["timeline"] = history::ask_for_timeline(
                    api,
                    repository,
                    self.ignore_after.as_deref(),
                    &with_options(&error.to_string()),
                )
                .await?
                .into();
                progress::during("planning", patient.request("POST", &dry_run, Some(&body))).await?
            }
            answer => answer?,
        };
        Ok(self
            .consent
            .is_given(&plan(&answer.plan), output)?
            .then_some(answer.plan))
    }

    fn body(&self) -> Result<Value> {
        let is_whole = self.indices.is_empty() && self.definitions.is_empty();
        let default = Some(Path::new(DEFAULT_FILE))
            .filter(|file| is_whole && !self.without_key && fs::exists(file));
        let key = self
            .key_file
            .as_deref()
            .or(default)
            .map(KeyFile::read)
            .transpose()?;
        let (rename_pattern, rename_replacement) =
            rename_rule(self.prefix.as_deref(), &self.rename).unzip();
        let mut body = to_json(&Request {
            at: self.at.as_deref().unwrap_or("before_deletion"),
            timeline: self.timeline.as_deref(),
            ignore_after: self.ignore_after.as_deref(),
            key: key.as_ref().map(|key| key.text.as_str()),
            without_key: self.without_key,
            indices: &self.indices,
            definitions: &self.definitions,
            ignore_index_settings: &self.ignored_settings,
            rename_pattern,
            rename_replacement,
            index_settings: self
                .settings
                .iter()
                .map(|(key, value)| (key.as_str(), value.as_str()))
                .collect(),
            include_aliases: self.no_aliases.then_some(false),
            overwrite: self.overwrite,
            partial: self.partial,
        });
        if let Some(fields) = body.as_object_mut() {
            fields.retain(|_, value| {
                !value.is_null() && !value.as_array().is_some_and(Vec::is_empty)
            });
        }
        Ok(body)
    }
}

fn plan(planned: &RestorePlanJson) -> Plan {
    let mut plan = Plan {
        fields: to_json(planned),
        ..Plan::default()
    };
    let from = iso_time(
        planned
            .restorable_from_millis
            .unwrap_or(planned.from_millis),
    );
    let to = iso_time(planned.restorable_to_millis.unwrap_or(planned.to_millis));
    let at = iso_time(planned.at_millis);
    plan.subject
        .line(&format!("The archive can be restored from {from} to {to}."));
    let index = |index: &PlannedIndexJson| {
        let [shards, operations] = [index.shards.into(), index.operations].map(grouped);
        (
            Tone::Plain,
            vec![
                index.source.clone(),
                index.name.clone(),
                iso_time(index.at_millis),
                shards,
                format_bytes(index.bytes),
                operations,
            ],
        )
    };
    let RestorePlanJson {
        indices,
        definitions,
        ..
    } = planned;
    plan.subject.table(
        &[
            "INDEX",
            "RESTORED AS",
            "AS OF",
            ">SHARDS",
            ">SIZE",
            ">OPERATIONS",
        ],
        &indices.iter().map(index).collect::<Vec<_>>(),
    );
    let definition = |one: &RestoredDefinitionJson| {
        let tone = if one.action == "create" {
            Tone::Plain
        } else {
            Tone::Warning
        };
        (
            tone,
            vec![one.r#type.clone(), one.name.clone(), one.action.clone()],
        )
    };
    plan.subject.table(
        &["DEFINITION", "NAME", "ACTION"],
        &definitions.iter().map(definition).collect::<Vec<_>>(),
    );
    let what = if planned.whole_cluster {
        "the whole cluster"
    } else {
        "these"
    };
    let indices = counted(indices.len() as u64, "index");
    let definitions = counted(definitions.len() as u64, "definition");
    plan.steps.push(format!(
        "Restore {what} to {at}: {indices} and {definitions}."
    ));
    let bytes = format_bytes(planned.bytes);
    let operations = counted(planned.operations, "operation");
    plan.steps.push(format!(
        "Copy {bytes} and replay {operations}, in about {}.",
        millis(planned.estimated_millis)
    ));
    if planned.indices.len() > 1 {
        plan.steps.push("Take the indices in the order above. Each serves searches and writes as soon as it is whole.".to_owned());
    }
    let off = &planned.stays_off;
    if !off.is_empty() {
        plan.steps.push(format!(
            "Leave these off until you turn them on: {}.",
            off.join(", ")
        ));
    }
    plan.warnings.extend(left_out(planned));
    plan.warnings
        .extend(planned.warnings.iter().map(|warning| with_options(warning)));
    plan
}

/// Rewords the cluster's advice for the command line. Nothing may decide by the result.
pub(super) fn with_options(text: &str) -> String {
    OPTION_PHRASES
        .iter()
        .fold(text.to_owned(), |text, (field, option)| {
            text.replace(*field, option)
        })
}

fn reworded(error: Error) -> Error {
    let original = error.to_string();
    let reason = with_options(&original);
    if reason == original {
        error
    } else {
        Error::named(error.type_name(), error.status(), reason)
    }
}

fn left_out(planned: &RestorePlanJson) -> Vec<String> {
    planned
        .left_out
        .iter()
        .map(|one| format!("{} is left out: {}", one.name, one.reason))
        .collect()
}

fn outcome(
    api: &Api,
    planned: Option<&RestorePlanJson>,
    stays_off: &[String],
    progress: &ProgressJson,
) -> Page {
    let mut page = Page::default();
    match (progress.state, planned) {
        (RestoreState::Done, Some(planned)) => {
            let definitions = planned
                .definitions
                .iter()
                .filter(|one| one.action != "delete")
                .map(|one| &one.name);
            let names: Vec<&String> = planned
                .indices
                .iter()
                .map(|index| &index.name)
                .chain(definitions)
                .collect();
            page.toned(
                Tone::Good,
                &format!(
                    "Restored to {}: {}",
                    iso_time(planned.at_millis),
                    listed(&names)
                ),
            );
            left_out(planned)
                .iter()
                .for_each(|line| page.toned(Tone::Warning, line));
        }
        (RestoreState::Done, None) => page.toned(
            Tone::Good,
            &format!("Restored to {}.", iso_time(progress.at_millis)),
        ),
        (RestoreState::Running, _) => page.line(&format!(
            "The restore goes on. To see how far it is: {}",
            api.command("archive status")
        )),
        (RestoreState::Failed, _) => page.toned(Tone::Bad, "The restore has failed."),
    }
    for failure in &progress.failures {
        page.line(&format!("  {}: {}", failure.index, failure.reason));
    }

    restoring::add_standing(progress, &mut page);
    if progress.state == RestoreState::Failed
        && progress
            .pending_indices
            .as_ref()
            .is_some_and(|names| !names.is_empty())
    {
        page.line("The usable indices stay. The others are tried again until you delete them.");
    }
    if !stays_off.is_empty() {
        page.line(&format!(
            "Once the original is gone for good, turn on what has stayed off: {}",
            api.command("archive turn-on")
        ));
    }
    if let Some(warning) = restoring::unarchived_writes(api, progress) {
        page.toned(Tone::Warning, &warning);
    }
    page
}
