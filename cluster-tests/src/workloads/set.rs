//! A set: documents with unique ids, added singly and in bulks. Some are removed again.

use super::{WRITE_TIMEOUT, Worker};
use crate::checkers::set::Element;
use crate::history::{Outcome, Written};
use serde_json::{Value, json};

/// The percentage of single-document requests.
const SINGLE: usize = 25;
/// The percentage of documents that are removed again.
const REMOVED: usize = 6;

pub(super) fn step(worker: &mut Worker, counter: &mut u64) {
    let index = worker.shared.records().set_index();
    if worker.random.percent(SINGLE) {
        return single(worker, counter, &index);
    }
    let count = 1 + worker.random.below(worker.shared.load.bulk);
    let mut lines = String::new();
    let mut sent = Vec::new();
    for id in removable(worker, count) {
        lines.push_str(&format!("{{\"delete\":{{\"_id\":\"{id}\"}}}}\n"));
        sent.push((id, true));
    }
    for _ in 0..count {
        let id = next_id(worker, counter);
        let action = if worker.random.percent(50) {
            "index"
        } else {
            "create"
        };
        lines.push_str(&format!(
            "{{\"{action}\":{{\"_id\":\"{id}\"}}}}\n{{\"id\":\"{id}\",\"v\":{counter}}}\n"
        ));
        sent.push((id, false));
    }
    let answer = worker.send(
        "POST",
        &format!("/{index}/_bulk?timeout={WRITE_TIMEOUT}"),
        "application/x-ndjson",
        Some(lines),
    );
    let items: Option<Vec<Value>> = match answer {
        Ok((200, mut answer)) => answer["items"].as_array_mut().map(std::mem::take),
        // The whole bulk was refused, so nothing is applied.
        Ok((status @ 400..=499, _)) => Some(vec![json!({"x": {"status": status}}); sent.len()]),
        _ => None,
    };
    let mut acknowledged = 0;
    let mut records = worker.shared.records();
    for (position, (id, removal)) in sent.into_iter().enumerate() {
        let item = items
            .as_ref()
            .and_then(|items| items.get(position)?.as_object()?.values().next());
        let outcome = item.map_or(Outcome::Unknown, |item| {
            outcome(item["status"].as_u64().unwrap_or(500), item, removal)
        });
        acknowledged += u64::from(outcome.written().is_some());
        note(&mut records.set, id, removal, outcome);
    }
    drop(records);
    worker.shared.count(acknowledged > 0, acknowledged);
}

fn single(worker: &mut Worker, counter: &mut u64, index: &str) {
    let removed = removable(worker, 3)
        .pop()
        .filter(|_| worker.random.percent(20));
    let removal = removed.is_some();
    let id = removed.unwrap_or_else(|| next_id(worker, counter));
    let (method, kind) = match (removal, worker.random.percent(50)) {
        (true, _) => ("DELETE", "_doc"),
        (false, true) => ("PUT", "_doc"),
        (false, false) => ("PUT", "_create"),
    };
    let body = json!({"id": id, "v": counter});
    let answer = worker.json(
        method,
        &format!("/{index}/{kind}/{id}?timeout={WRITE_TIMEOUT}"),
        (!removal).then_some(&body),
    );
    let outcome = answer.map_or(Outcome::Unknown, |(status, answer)| {
        outcome(u64::from(status), &answer, removal)
    });
    let acknowledged = u64::from(outcome.written().is_some());
    note(&mut worker.shared.records().set, id, removal, outcome);
    worker.shared.count(acknowledged > 0, acknowledged);
}

/// Only acknowledged elements are removed, so a 404 means that the element was lost.
fn outcome(status: u64, answer: &Value, removal: bool) -> Outcome {
    match (status, removal) {
        (404, true) => Outcome::Conflict,
        _ => Outcome::of(status, Written::of(answer)),
    }
}

fn note(
    set: &mut std::collections::BTreeMap<String, Element>,
    id: String,
    removal: bool,
    outcome: Outcome,
) {
    match set.get_mut(&id) {
        Some(element) if removal => element.removed = Some(outcome),
        _ => {
            set.insert(
                id,
                Element {
                    added: outcome,
                    removed: None,
                },
            );
        }
    }
}

fn next_id(worker: &Worker, counter: &mut u64) -> String {
    *counter += 1;
    format!("{}-{counter:06}", worker.number)
}

/// Picks some of this worker's elements to remove, in proportion to the number of new ones.
fn removable(worker: &mut Worker, count: usize) -> Vec<String> {
    let wanted = count * REMOVED / 100 + usize::from(worker.random.percent(REMOVED));
    let own = format!("{}-", worker.number);
    let end = format!("{}.", worker.number);
    let shared = std::sync::Arc::clone(&worker.shared);
    let records = shared.records();
    let mine = records.set.range(own..end).rev().take(400);
    let free =
        mine.filter(|(_, element)| element.added.written().is_some() && element.removed.is_none());
    let free: Vec<&String> = free.map(|(id, _)| id).collect();
    if free.is_empty() {
        return Vec::new();
    }
    let mut chosen: Vec<String> = (0..wanted)
        .map(|_| (*worker.random.pick(&free)).clone())
        .collect();
    chosen.sort_unstable();
    chosen.dedup();
    chosen
}
