//! `tandem snapshot create`.

use super::{WORK_WAIT_MAX, copied, path_of, tone};
use crate::answer::{items, number, text};
use crate::api::Api;
use crate::output::{Output, Page, failure_if};
use crate::progress::{POLL_INTERVAL, Progress, Unit};
use crate::words::{counted, millis, parse_name, quoted};
use serde_json::{Value, json};
use std::process::ExitCode;
use std::time::Duration;
use tandem_api::archive::ArchiveStatusJson;
use tandem_common::env::clock;
use tandem_common::poll_until;
use tandem_common::{Error, Result, units};

const ARCHIVE_STATUS_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, clap::Args)]
pub(super) struct Create {
    /// The repository
    #[arg(value_parser = parse_name)]
    repository: String,
    /// The name of the snapshot; default: the time, such as 2026-05-04-140459
    #[arg(value_parser = parse_name)]
    name: Option<String>,
    /// Indices, data streams and patterns, with commas between them; default: all
    #[arg(long, value_name = "NAMES", value_parser = parse_name)]
    indices: Option<String>,
    /// Leave out settings, templates, pipelines and scripts of the cluster
    #[arg(long)]
    no_global_state: bool,
    /// Keep the snapshot even if a shard is missing
    #[arg(long)]
    partial: bool,
    /// Return as soon as it has begun
    #[arg(long)]
    no_wait: bool,
}

impl Create {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let name = self
            .name
            .clone()
            .unwrap_or_else(|| name_at(clock::wall_millis()));
        if name.starts_with('<') {
            return Err(Error::illegal_argument(
                "a name with date math could not be found again; leave it out to get the time",
            ));
        }
        let path = path_of(&self.repository, &name);
        let shown = format!("{}/{name}", self.repository);
        let mut body =
            json!({"include_global_state": !self.no_global_state, "partial": self.partial});
        if let Some(indices) = &self.indices {
            body["indices"] = indices.as_str().into();
        }
        warn_if_archive_is_encrypted(api, &self.repository).await;
        api.call("PUT", &path, Some(&body)).await?;
        if self.no_wait {
            let status = api.command(&format!(
                "snapshot status {} {}",
                quoted(&self.repository),
                quoted(&name)
            ));
            output.print_line(
                &json!({"snapshot": name, "state": "IN_PROGRESS"}),
                &format!("{shown} has begun; to see how far it is: {status}"),
            );
            return Ok(ExitCode::SUCCESS);
        }
        let (snapshot, status) = wait(api, &path, &shown).await?;
        let state = text(&snapshot["state"]);
        let indices = counted(items(&snapshot["indices"]).len() as u64, "index");
        let took = millis(number(&snapshot["duration_in_millis"]));
        let sizes = [
            number(&status["stats"]["total"]["size_in_bytes"]),
            copied(&status).0,
        ]
        .map(units::format_bytes);
        let sizes = if status.is_null() {
            String::new()
        } else {
            format!(", {}, of which {} were copied", sizes[0], sizes[1])
        };
        let mut page = Page::default();
        match state {
            "SUCCESS" => page.line(&format!("{shown} is taken in {took}: {indices}{sizes}")),
            "PARTIAL" => page.toned(
                tone(state),
                &format!("{shown} is partial: {indices}{sizes}"),
            ),
            _ => page.toned(
                tone(state),
                &format!("{shown} has failed: {}", text(&snapshot["reason"])),
            ),
        }
        for failure in items(&snapshot["failures"]) {
            page.line(&format!(
                "  {}[{}]: {}",
                text(&failure["index"]),
                failure["shard_id"],
                text(&failure["reason"])
            ));
        }
        output.print(&snapshot, &page);
        Ok(failure_if(state != "SUCCESS"))
    }
}

/// Whoever has encrypted the archive may believe that of snapshots too. A status that cannot be
/// read stops no snapshot.
async fn warn_if_archive_is_encrypted(api: &Api, repository: &str) {
    let status = api
        .within(ARCHIVE_STATUS_TIMEOUT)
        .read::<ArchiveStatusJson>(crate::archive::API)
        .await;
    if status.is_ok_and(|status| status.encrypted == Some(true)) {
        crate::complain(&format!(
            "snapshots are not encrypted, unlike the archive: whoever can read {repository} can read these documents"
        ));
    }
}

/// Waits for the snapshot to finish. Returns it, and its entry of `_status` if available.
async fn wait(api: &Api, path: &str, shown: &str) -> Result<(Value, Value)> {
    let mut progress = Progress::new(shown);
    let observe = || async {
        let snapshot = api.poll(path).await?["snapshots"][0].clone();
        // `_status` may fail: it needs its own permission, and is rejected for a snapshot with very
        // many shards.
        let statuses = api
            .get(&format!("{path}/_status"))
            .await
            .unwrap_or_default();
        Ok((snapshot, statuses["snapshots"][0].clone()))
    };
    let has_ended = |seen: &Result<(Value, Value)>| {
        let Ok((snapshot, status)) = seen else {
            return true;
        };
        if snapshot["state"] != "IN_PROGRESS" {
            return true;
        }
        let (done, total) = copied(status);
        progress.update(Unit::Bytes, done, total);
        false
    };

    let (snapshot, status) = poll_until(POLL_INTERVAL, WORK_WAIT_MAX, observe, has_ended).await?;
    if snapshot["state"] == "IN_PROGRESS" {
        return Err(Error::Timeout {
            reason: format!("{shown} is still running"),
        });
    }
    Ok((snapshot, status))
}

fn name_at(wall_millis: i64) -> String {
    units::iso_time(wall_millis)
        .chars()
        .take_while(|letter| *letter != '.')
        .filter(|letter| *letter != ':')
        .collect::<String>()
        .replace('T', "-")
}
