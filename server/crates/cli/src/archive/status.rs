//! `tandem archive status`.

use super::{API, time};
use crate::answer::{items, number, text, texts};
use crate::api::{Api, segment};
use crate::output::{Output, Page, Tone, trouble_if};
use crate::words::{counted, millis, quoted};
use serde_json::Value;
use std::process::ExitCode;
use std::time::Duration;
use tandem_common::Result;
use tandem_common::units::format_bytes;

/// How much older than two intervals the newest restorable time may be.
const DELAY_MAX_MILLIS: u64 = 60_000;
const RESTORES_WAIT: Duration = Duration::from_secs(5);

pub(super) async fn run(api: &Api, output: Output) -> Result<ExitCode> {
    let mut status = api.get(API).await?;
    // Unlike the status, this needs a cluster manager, and more than the permission to monitor.
    let restores = api.within(RESTORES_WAIT).get(&format!("{API}/_restores")).await.unwrap_or_default();
    let problems = if status["state"] == "standby" { Vec::new() } else { reasons(&status) };
    let mut page = Page::default();
    if let Some(repository) = status["repository"].as_str() {
        let [state, interval, retention, key] = ["state", "interval", "retention", "key_id"].map(|field| text(&status[field]));
        page.toned(Tone::Heading, &format!("Archive in {repository}: {state}; interval {interval}, retention {retention}, key {key}"));
    }
    problems.iter().for_each(|problem| page.toned(Tone::Bad, problem));
    match text(&status["state"]) {
        "off" | "stopped" => page.line(&format!("To start it: {}", api.command("archive start REPOSITORY"))),
        "standby" => page.line("The leader writes it. This cluster goes on when it takes over."),
        _ => add_progress(&status, &mut page),
    }
    let is_cut_off = add_missing_past(api, &status, &mut page);
    if status["state"] == "failing" {
        add_fresh_start(api, text(&status["repository"]), &mut page);
    }
    add_restores(api, &restores, &mut page);
    let is_wrong = is_cut_off || !problems.is_empty() || (status["state"] != "standby" && status["last_check"]["problem"].is_string());
    for field in ["restores", "off"].into_iter().filter(|field| restores[*field].is_array()) {
        status[field] = restores[field].clone();
    }
    output.print(&status, &page);
    Ok(trouble_if(is_wrong))
}

/// Returns why the whole cluster cannot be restored to about the present. Nothing only if the status says that it can.
pub(crate) fn reasons(status: &Value) -> Vec<String> {
    let lack = |one: &Value| format!("the archive lacks {}: {}", text(&one["index"]), text(&one["reason"]));
    let mut reasons: Vec<String> =
        status["error"].as_str().map(|error| format!("the archive is not written: {error}")).into_iter().collect();
    reasons.extend(items(&status["lacking"]).iter().map(lack));
    let behind = number(&status["behind_millis"]);
    if behind > number(&status["interval_millis"]).saturating_mul(2).saturating_add(DELAY_MAX_MILLIS) {
        reasons.push(format!("the newest time to which the whole cluster can be restored is {} ago", millis(behind)));
    }
    if reasons.is_empty() && status["state"] != "running" {
        reasons.push(format!("the archive is {}", text(&status["state"])));
    }
    reasons
}

/// Returns a sentence on the earlier timeline that the repository lacks, if there is one.
pub(crate) fn missing_past(status: &Value) -> Option<String> {
    let (timeline, repository) = (status["missing_timeline"].as_str()?, text(&status["repository"]));
    let began = time(&status["timeline_began_millis"]);
    Some(format!("{repository} lacks the earlier timeline {timeline}, so it is another folder or bucket, or was emptied before {began}"))
}

/// Adds that sentence with its remedy, and returns whether there is one.
pub(super) fn add_missing_past(api: &Api, status: &Value, page: &mut Page) -> bool {
    let Some(problem) = missing_past(status) else { return false };
    page.toned(Tone::Bad, &problem);
    let start = api.command(&format!("archive start {} --new-timeline", quoted(text(&status["repository"]))));
    page.line(&format!("Give every node the right one, unless it is lost. Then: {start}"));
    true
}

/// Adds the way to an empty repository. Its own errors advise to unregister it, which is refused while the archive runs.
fn add_fresh_start(api: &Api, repository: &str, page: &mut Page) {
    let name = quoted(repository);
    page.gap();
    page.line("It goes on by itself once the cause is gone. Only if the repository is lost for good, begin an empty one:");
    for words in [
        "archive stop --yes".to_owned(),
        format!("req DELETE /_snapshot/{}", segment(repository)),
        format!("snapshot repositories add {name} LOCATION"),
        format!("archive start {name} --new-timeline"),
    ] {
        page.line(&format!("  {}", api.command(&words)));
    }
}

/// Returns a sentence on the times that can be restored.
pub(super) fn reach(status: &Value) -> String {
    if status["restorable_to_millis"].is_null() {
        return "No time is known to be restorable.".to_owned();
    }
    let (from, to) = (time(&status["restorable_from_millis"]), time(&status["restorable_to_millis"]));
    format!("It can be restored from {from} to {to}, {} ago.", millis(number(&status["behind_millis"])))
}

fn add_progress(status: &Value, page: &mut Page) {
    page.line(&reach(status));
    let (bytes, operations) = (number(&status["bases"]["size_in_bytes"]), number(&status["bases"]["replay_operations"]));
    page.line(&format!("A restore copies {} and replays {}.", format_bytes(bytes), counted(operations, "operation")));
    if let Some(warning) = status["warning"].as_str() {
        page.toned(Tone::Warning, warning);
    }
    let check = &status["last_check"];
    match check["problem"].as_str() {
        Some(problem) => page.toned(Tone::Bad, &format!("The check at {} has failed: {problem}", time(&check["at_millis"]))),
        None if check.is_null() => page.line("It has not been checked yet."),
        None => {
            page.line(&format!("The check at {} found {} equal.", time(&check["at_millis"]), counted(number(&check["shards"]), "shard")))
        }
    }
    let gap = |gap: &Value| (Tone::Warning, vec![time(&gap["from_millis"]), time(&gap["to_millis"]), text(&gap["reason"]).to_owned()]);
    page.table(&["GAP FROM", "TO", "REASON"], &items(&status["gaps"]).iter().map(gap).collect::<Vec<_>>());
}

fn add_restores(api: &Api, restores: &Value, page: &mut Page) {
    let row = |restore: &Value| {
        let shards = format!("{}/{}", number(&restore["shards_done"]), number(&restore["shards"]));
        let (state, reason) = (text(&restore["state"]), text(&restore["failures"][0]["reason"]));
        let cells = vec![time(&restore["start_millis"]), time(&restore["at_millis"]), state.to_owned(), shards, reason.to_owned()];
        (if state == "failed" { Tone::Bad } else { Tone::Plain }, cells)
    };
    page.table(&["RESTORE BEGUN", "TO", "STATE", ">SHARDS", "REASON"], &items(&restores["restores"]).iter().map(row).collect::<Vec<_>>());
    let off = texts(&restores["off"]);
    if !off.is_empty() {
        page.gap();
        page.toned(
            Tone::Warning,
            &format!("Off since the restore: {}. To turn them on: {}", off.join(", "), api.command("archive turn-on")),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_a_running_archive_that_is_up_to_date_has_nothing_against_it() {
        assert!(reasons(&json!({"state": "running", "interval_millis": 300_000, "behind_millis": 600_000})).is_empty());
        for (status, reason) in [
            (json!({"state": "running", "interval_millis": 1_000, "behind_millis": 120_000}), "is 2m ago"),
            (json!({"state": "failing", "error": "no route"}), "not written: no route"),
            (json!({"state": "incomplete", "lacking": [{"index": "a", "reason": "no primary"}]}), "lacks a: no primary"),
            (json!({"state": "stopped"}), "is stopped"),
            (json!({}), "the archive is"),
        ] {
            assert!(matches!(reasons(&status).as_slice(), [only] if only.contains(reason)), "{status}");
        }
    }
}
