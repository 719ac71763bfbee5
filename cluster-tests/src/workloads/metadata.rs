//! Metadata: aliases that are added to the cluster state one by one.

use super::Worker;
use crate::checkers::metadata::NAMED;
use crate::history::Outcome;
use serde_json::json;
use std::time::Duration;

/// The index that gets the aliases.
pub const INDEX: &str = "meta";
/// An extra pause, because every alias stays for the whole run.
const PAUSE: Duration = Duration::from_millis(150);

pub(super) fn step(worker: &mut Worker, counter: &mut u64) {
    *counter += 1;
    let name = format!("m{}-{counter:05}", worker.number);
    let body = json!({"actions": [{"add": {"index": INDEX, "alias": name}}]});
    let answer = worker.json(
        "POST",
        "/_aliases?timeout=5s&cluster_manager_timeout=5s",
        Some(&body),
    );
    let outcome = answer.map_or(Outcome::Unknown, |(status, _)| match status {
        // Committed, though not every node may have applied it.
        200 => Outcome::Acknowledged(NAMED),
        _ => Outcome::of(u64::from(status), None),
    });
    worker.shared.count(outcome.written().is_some(), 0);
    worker.shared.records().metadata.insert(name, outcome);
    worker.pause(PAUSE);
}
