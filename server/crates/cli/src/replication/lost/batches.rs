//! Repeats a replay or a discard from where each response has ended, and adds the responses up.

use crate::api::Api;
use crate::output::to_json;
use serde::Serialize;
use serde_json::Value;
use tandem_api::replication::{LostDiscardJson, LostReplayJson};
use tandem_common::Result;

/// The most conflicts and failures that the responses to one command add up to.
const SHOWN_MAX: usize = 100;

pub(super) async fn replay(api: &Api, path: &str, mut body: Value) -> Result<LostReplayJson> {
    let mut total: LostReplayJson = api.request("POST", path, Some(&body)).await?;
    while let Some(next) = total.next.take() {
        body["after"] = next.into();
        let batch: LostReplayJson = api.request("POST", path, Some(&body)).await?;
        total.written += batch.written;
        total.present += batch.present;
        total.discarded += batch.discarded;
        total.conflicts += batch.conflicts;
        total.failed += batch.failed;
        add_distinct(&mut total.writes, batch.writes);
        add_distinct(&mut total.errors, batch.errors);
        add_distinct(&mut total.failures, batch.failures);
        total.next = batch.next;
    }
    Ok(total)
}

pub(super) async fn discard(api: &Api, path: &str, mut body: Value) -> Result<LostDiscardJson> {
    let mut total: LostDiscardJson = api.request("POST", path, Some(&body)).await?;
    while let Some(next) = total.next.take() {
        body["after"] = next.into();
        let batch: LostDiscardJson = api.request("POST", path, Some(&body)).await?;
        total.discarded += batch.discarded;
        add_distinct(&mut total.failures, batch.failures);
        total.next = batch.next;
    }
    Ok(total)
}

/// Compares as JSON, because the raw source of a document has no equality.
fn add_distinct<T: Serialize>(known: &mut Vec<T>, more: Vec<T>) {
    let seen: Vec<Value> = known.iter().map(to_json).collect();
    known.extend(
        more.into_iter()
            .filter(|item| !seen.contains(&to_json(item))),
    );
    known.truncate(SHOWN_MAX);
}
