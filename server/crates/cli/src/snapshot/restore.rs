//! `tandem snapshot restore`.

use super::{WORK_WAIT_MAX, path_of, rename_rule};
use crate::answer::{entries, items, number, text, texts};
use crate::api::Api;
use crate::archive::KeyFile;
use crate::leader::{self, RunsAt};
use crate::output::{Output, Page, Tone, failure_if};
use crate::plan::{Consent, Plan};
use crate::progress::{POLL_INTERVAL, Progress, Unit};
use crate::target::Target;
use crate::words::{counted, listed, parse_name, parse_setting};
use serde_json::{Value, json};
use std::path::PathBuf;
use std::process::ExitCode;
use tandem_common::env::clock;
use tandem_common::{Error, Result, pattern};
use tandem_script::renaming::Renaming;
use tandem_state::streams::{backing_index_name, split_backing_name};

#[derive(Debug, clap::Args)]
pub(super) struct Restore {
    /// The repository
    #[arg(value_parser = parse_name)]
    repository: String,
    /// The snapshot
    #[arg(value_parser = parse_name)]
    snapshot: String,
    /// Indices, data streams, patterns and -exclusions, with commas between them; default: all
    #[arg(long, value_name = "NAMES", value_parser = parse_name, allow_hyphen_values = true)]
    indices: Option<String>,
    /// A prefix for each name, to restore beside the existing indices
    #[arg(long, value_name = "TEXT", conflicts_with = "rename")]
    prefix: Option<String>,
    /// Rename by a regular expression; $1 in the replacement is its first group
    #[arg(long, num_args = 2, value_names = ["PATTERN", "REPLACEMENT"], action = clap::ArgAction::Set)]
    rename: Vec<String>,
    /// A setting of the restored indices; may be given many times
    #[arg(long = "setting", value_name = "KEY=VALUE", value_parser = parse_setting)]
    settings: Vec<(String, String)>,
    /// Leave out the aliases
    #[arg(long)]
    no_aliases: bool,
    /// Also replace the settings, templates, pipelines and scripts of the cluster
    #[arg(long)]
    global_state: bool,
    /// Let shards that the snapshot lacks start empty
    #[arg(long)]
    partial: bool,
    /// The key of an encrypted snapshot, if it is not that of this cluster's archive
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    /// Return as soon as it has begun
    #[arg(long)]
    no_wait: bool,
    #[command(flatten)]
    consent: Consent,
}

impl Restore {
    /// Returns the API of the cluster that is to run it.
    pub(super) async fn api(&self, target: &Target) -> Result<Api> {
        if self.global_state {
            return leader::api_for_restore(target, RunsAt::Leader, &self.consent).await;
        }
        // Without a new name, only a named standby may keep the command, so only then do the names
        // matter.
        let is_renamed = self.rule().is_some();
        let mut names = Vec::new();
        if is_renamed || target.is_explicit() {
            let found = target
                .api()?
                .get(&path_of(&self.repository, &self.snapshot))
                .await?;
            names.extend(
                self.targets(&texts(&found["snapshots"][0]["indices"]))?
                    .into_iter()
                    .map(|(_, name)| name),
            );
        }
        let names = names.join(",");
        let runs_at = if is_renamed {
            RunsAt::RestorerAs(&names)
        } else {
            RunsAt::RestorerOf(&names)
        };
        leader::api_for_restore(target, runs_at, &self.consent).await
    }

    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let path = path_of(&self.repository, &self.snapshot);
        let snapshot = api.get(&path).await?["snapshots"][0].clone();
        if snapshot["snapshot"] != self.snapshot {
            return Err(Error::illegal_argument(
                "a snapshot is restored by its name, not by a pattern",
            ));
        }
        let targets = self.targets(&texts(&snapshot["indices"]))?;
        let plan = self.plan(
            &targets,
            &api.get("/_resolve/index/*?expand_wildcards=all").await?,
        )?;
        if (self.consent.dry_run || !plan.warnings.is_empty())
            && !self.consent.is_given(&plan, output)?
        {
            return Ok(ExitCode::SUCCESS);
        }
        let restore = format!("{path}/_restore?wait_for_completion={}", !self.no_wait);
        let body = self.body()?;
        let patient = api.within(WORK_WAIT_MAX);
        let response = tokio::select! {
            response = patient.send("POST", &restore, body.to_string().into_bytes()) => response.map_err(with_option)?,
            never = self.show_progress(api, &path, &targets) => match never {},
        };
        let warnings = response.warnings();
        let response: Value = tandem_api::client::decode(&restore, &response.body)?;
        let mut page = Page::default();
        let failed = number(&response["snapshot"]["shards"]["failed"]);
        if response["snapshot"].is_null() {
            page.line(&format!(
                "the restore has begun; to see how far it is: {}",
                api.command("cat recovery")
            ));
        } else if failed > 0 {
            page.toned(
                Tone::Bad,
                &format!(
                    "{} could not be restored; to see why: {}",
                    counted(failed, "shard"),
                    api.command("doctor")
                ),
            );
        } else {
            let indices = texts(&response["snapshot"]["indices"]);
            page.line(&format!(
                "{} restored: {}",
                counted(indices.len() as u64, "index"),
                listed(&indices)
            ));
        }
        warnings
            .iter()
            .for_each(|warning| page.toned(Tone::Warning, warning));
        output.print(&response, &page);
        Ok(failure_if(failed > 0))
    }

    fn rule(&self) -> Option<(String, String)> {
        rename_rule(self.prefix.as_deref(), &self.rename)
    }

    /// Returns the selected indices of the snapshot, each with its restored name. This mirrors the
    /// server's logic.
    fn targets(&self, indices: &[&str]) -> Result<Vec<(String, String)>> {
        let asked = self
            .indices
            .as_deref()
            .unwrap_or("*")
            .split(',')
            .map(|part| if part == "_all" { "*" } else { part.trim() });
        let (excluded, mut included): (Vec<&str>, Vec<&str>) =
            asked.partition(|part| part.starts_with('-'));
        if included.is_empty() {
            included.push("*");
        }
        let rule = self.rule();
        let mut targets = Vec::new();
        for index in indices {
            let by_stream = |part: &str| {
                split_backing_name(index).filter(|(stream, _)| pattern::matches(part, stream))
            };
            let fits = |part: &str| by_stream(part).is_some() || pattern::matches(part, index);
            let Some(part) = included
                .iter()
                .map(|part| part.trim_start_matches('+'))
                .rfind(|part| fits(part))
            else {
                continue;
            };
            if excluded.iter().any(|part| fits(&part[1..])) {
                continue;
            }
            let name = match by_stream(part) {
                Some((stream, generation)) => {
                    backing_index_name(&Renaming::new(rule.as_ref())?.apply(stream)?, generation)
                }
                None => Renaming::new(rule.as_ref())?.apply(index)?,
            };
            targets.push(((*index).to_owned(), name));
        }
        Ok(targets)
    }

    /// `present` is the answer of `_resolve/index`.
    fn plan(&self, targets: &[(String, String)], present: &Value) -> Result<Plan> {
        let is_closed = |name: &str| {
            let found = items(&present["indices"])
                .iter()
                .find(|index| index["name"] == name)?;
            Some(texts(&found["attributes"]).contains(&"closed"))
        };
        let those = |closed: bool| {
            targets
                .iter()
                .map(|(_, name)| name.as_str())
                .filter(|name| is_closed(name) == Some(closed))
                .collect::<Vec<_>>()
        };
        let open = those(false);
        let closed = those(true);
        if !open.is_empty() {
            let reason = format!(
                "open indices are in the way: {}. Restore beside them with --prefix, or close or delete them",
                listed(&open)
            );
            return Err(Error::illegal_argument(reason));
        }
        let names: Vec<&str> = targets.iter().map(|(_, name)| name.as_str()).collect();
        let mut plan = Plan {
            fields: json!({"indices": names, "replaced": closed}),
            ..Plan::default()
        };
        let rows: Vec<_> = targets
            .iter()
            .map(|(index, name)| (Tone::Plain, vec![index.clone(), name.clone()]))
            .collect();
        plan.subject.table(&["INDEX", "RESTORED AS"], &rows);
        plan.steps.push(format!(
            "Restore {} from {}/{}.",
            counted(names.len() as u64, "index"),
            self.repository,
            self.snapshot
        ));
        if !closed.is_empty() {
            plan.warnings.push(format!(
                "These closed indices are replaced, each once its restore is whole: {}.",
                listed(&closed)
            ));
        }
        if self.global_state {
            plan.warnings.push("The persistent settings, templates, pipelines and scripts of the cluster are replaced.".to_owned());
        }
        Ok(plan)
    }

    fn body(&self) -> Result<Value> {
        let mut body = json!({"include_global_state": self.global_state, "include_aliases": !self.no_aliases, "partial": self.partial});
        if let Some(indices) = &self.indices {
            body["indices"] = indices.as_str().into();
        }
        if let Some((pattern, replacement)) = self.rule() {
            (body["rename_pattern"], body["rename_replacement"]) =
                (pattern.into(), replacement.into());
        }
        for (key, value) in &self.settings {
            body["index_settings"][key] = value.as_str().into();
        }
        if let Some(path) = &self.key_file {
            body["key"] = KeyFile::read(path)?.text.into();
        }
        Ok(body)
    }

    /// Shows the bytes that the primaries have recovered, until the future is dropped. Values that
    /// cannot be fetched count as unknown.
    async fn show_progress(
        &self,
        api: &Api,
        path: &str,
        targets: &[(String, String)],
    ) -> std::convert::Infallible {
        let mut progress = Progress::new("restoring");
        let status = api
            .get(&format!("{path}/_status"))
            .await
            .unwrap_or_default();
        let size = |(index, _): &(String, String)| {
            number(&status["snapshots"][0]["indices"][index]["stats"]["total"]["size_in_bytes"])
        };
        let total = targets.iter().map(size).fold(0, u64::saturating_add);
        loop {
            clock::sleep(POLL_INTERVAL).await;
            let recoveries = api.get("/_recovery").await.unwrap_or_default();
            let own = entries(&recoveries)
                .filter(|(index, _)| targets.iter().any(|(_, name)| name == index));
            let shards = own
                .flat_map(|(_, index)| items(&index["shards"]))
                .filter(|shard| text(&shard["source"]["snapshot"]) == self.snapshot);
            let done = shards
                .map(|shard| number(&shard["index"]["size"]["recovered_in_bytes"]))
                .fold(0, u64::saturating_add);
            progress.update(Unit::Bytes, done, total);
        }
    }
}

/// Words the server's request for a key for the command line.
fn with_option(error: Error) -> Error {
    let reason = error.to_string();
    if !reason.contains("[key]") {
        return error;
    }
    Error::named(
        error.type_name(),
        error.status(),
        reason.replace("[key]", "--key-file"),
    )
}
