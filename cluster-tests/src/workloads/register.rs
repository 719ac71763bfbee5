//! Registers: a few documents that all clients write, with and without conditions, delete and read.

use super::{WRITE_TIMEOUT, Worker};
use crate::checkers::register::{Condition, Found, Read, Write};
use crate::history::{Outcome, Span, Written};
use serde_json::{Value, json};
use std::sync::Arc;

/// The size of a search, larger than the number of documents.
const SEARCHED: usize = 50;
/// The number of documents with internal versions.
const KEYS: usize = 12;
/// The number of documents with external versions.
const EXTERNAL_KEYS: usize = 3;

pub(super) fn step(worker: &mut Worker, counter: &mut u64) {
    let index = worker.shared.records().register_index();
    let key = format!("r{:02}", worker.random.below(KEYS));
    match worker.random.below(100) {
        0..=5 => search(worker, &index),
        6..=31 => {
            read(worker, &index, &key);
        }
        32..=54 => write(worker, &index, &key, counter, true, Condition::None),
        55..=62 => write(worker, &index, &key, counter, false, Condition::None),
        63..=89 => {
            // The condition comes from this read. Another client may change the document first.
            let Some(Some(found)) = read(worker, &index, &key) else {
                return;
            };
            let condition = Condition::Operation(found.written.seq_no, found.written.primary_term);
            let stays = worker.random.percent(85);
            write(worker, &index, &key, counter, stays, condition);
        }
        _ => {
            let key = format!("x{:02}", worker.random.below(EXTERNAL_KEYS));
            // Later requests usually, but not always, have higher versions.
            let jitter = worker.random.below(2_000) as i64;
            let version = i64::try_from(worker.shared.clock.now() / 16).unwrap_or(0) * 16
                + jitter * 16
                + worker.number as i64;
            write(
                worker,
                &index,
                &key,
                counter,
                true,
                Condition::External(version),
            );
        }
    }
}

/// Reads a document; `None` without an answer.
fn read(worker: &mut Worker, index: &str, key: &str) -> Option<Option<Found>> {
    let sent = worker.shared.clock.now();
    let answer = worker.json("GET", &format!("/{index}/_doc/{key}"), None);
    let span = Span::new(sent, worker.shared.clock.now());
    let found = match &answer {
        Ok((200, document)) => Some(found(document)),
        Ok((404, document)) if document["found"] == false => Some(None),
        _ => None,
    };
    worker.shared.count(found.is_some(), 0);
    let found = found?;
    worker.shared.records().registers.reads.push(Read {
        key: key.to_owned(),
        found,
        span,
        fresh: true,
    });
    Some(found)
}

/// Searches one copy, which may be on a partitioned node.
fn search(worker: &mut Worker, index: &str) {
    let body = json!({"size": SEARCHED, "version": true, "seq_no_primary_term": true});
    let sent = worker.shared.clock.now();
    let answer = worker.json(
        "POST",
        &format!("/{index}/_search?preference=_local"),
        Some(&body),
    );
    let span = Span::new(sent, worker.shared.clock.now());
    let hits = answer
        .ok()
        .filter(|(status, _)| *status == 200)
        .and_then(|(_, answer)| answer["hits"]["hits"].as_array().cloned());
    worker.shared.count(hits.is_some(), 0);
    let shown = hits.into_iter().flatten().filter_map(|hit| {
        let key = hit["_id"].as_str()?.to_owned();
        let found = found(&hit)?;
        Some(Read {
            key,
            found: Some(found),
            span,
            fresh: false,
        })
    });
    worker.shared.records().registers.reads.extend(shown);
}

/// A document as a read or a search shows it.
pub(crate) fn found(document: &Value) -> Option<Found> {
    Some(Found {
        value: document["_source"]["v"].as_u64()?,
        written: Written::of(document)?,
    })
}

fn write(
    worker: &mut Worker,
    index: &str,
    key: &str,
    counter: &mut u64,
    stays: bool,
    condition: Condition,
) {
    *counter += 1;
    let value = stays.then_some(((worker.number as u64) << 40) + *counter);
    let condition_text = match condition {
        Condition::None => String::new(),
        Condition::Operation(seq_no, term) => format!("&if_seq_no={seq_no}&if_primary_term={term}"),
        Condition::External(version) => format!("&version={version}&version_type=external"),
    };
    let target = format!("/{index}/_doc/{key}?timeout={WRITE_TIMEOUT}{condition_text}");
    let body = value.map(|value| json!({"id": key, "v": value}));
    let sent = worker.shared.clock.now();
    let answer = worker.json(if stays { "PUT" } else { "DELETE" }, &target, body.as_ref());
    let span = Span::new(sent, worker.shared.clock.now());
    let told = match &answer {
        Ok((200 | 201, _)) => String::new(),
        Ok((status, answer)) => format!("{status} {}", answer["error"]["reason"]),
        Err(error) => error.to_string(),
    };
    let outcome = answer.map_or(Outcome::Unknown, |(status, answer)| {
        Outcome::of(u64::from(status), Written::of(&answer))
    });
    let shared = Arc::clone(&worker.shared);
    shared.count(
        !matches!(outcome, Outcome::Unknown),
        u64::from(outcome.written().is_some()),
    );
    shared.records().registers.writes.push(Write {
        key: key.to_owned(),
        value,
        condition,
        span,
        outcome,
        told,
    });
}
