//! The documents of the filler indices. The workloads use only a few shards, and these reach the
//! others.

use crate::chaos::REST_LIMIT;
use crate::chaos::size::{FILLER_PRIMARIES, filler};
use crate::chaos::survey::{self, Nodes};
use crate::checkers::Violation;
use crate::checkers::set::{self, Element};
use crate::client::{Client, Request};
use crate::history::{Outcome, Written};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

/// The documents of one bulk request.
const BULK: usize = 200;
/// The timeout of a bulk request in the cluster. The client waits twice as long.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Acknowledged documents, by index and id.
pub(super) type Acknowledged = BTreeMap<String, BTreeMap<String, Element>>;

/// Writes as many new documents to each filler as it has primaries, through the nodes in turn.
/// Every one must be acknowledged.
pub(super) fn write(nodes: &Nodes, fillers: usize, round: usize) -> io::Result<Acknowledged> {
    // The ids differ between indices, so that they do not leave out the same shards in each.
    let of_index = |index: usize| {
        (0..FILLER_PRIMARIES)
            .map(move |number| (filler(index), format!("{round}-{index}-{number}")))
    };
    let documents: Vec<(String, String)> = (0..fillers).flat_map(of_index).collect();
    let mut acknowledged = Acknowledged::new();
    for (part, (_, client)) in documents.chunks(BULK).zip(nodes.iter().cycle()) {
        let answer = bulk(client, part)?;
        for (position, (index, id)) in part.iter().enumerate() {
            let item = &answer["items"][position]["create"];
            let written = Written::of(item).filter(|_| item["status"] == 201);
            let written = written.ok_or_else(|| {
                io::Error::other(format!("[{index}] did not take [{id}]: {item}"))
            })?;
            let element = Element {
                added: Outcome::Acknowledged(written),
                removed: None,
            };
            acknowledged
                .entry(index.clone())
                .or_default()
                .insert(id.clone(), element);
        }
    }
    Ok(acknowledged)
}

fn bulk(client: &Client, documents: &[(String, String)]) -> io::Result<Value> {
    let mut lines = String::new();
    for (index, id) in documents {
        lines.push_str(&format!(
            "{}\n{}\n",
            json!({"create": {"_index": index, "_id": id}}),
            json!({"id": id})
        ));
    }
    let request = Request {
        method: "POST".to_owned(),
        target: format!("/_bulk?timeout={}s", TIMEOUT.as_secs()),
        headers: vec![("Content-Type".to_owned(), "application/x-ndjson".to_owned())],
        body: Some(lines.into_bytes()),
        chunked: false,
    };
    let response = client
        .clone()
        .with_silence_limit(2 * TIMEOUT)
        .send(&request)?;
    if response.status != 200 {
        return Err(io::Error::other(format!(
            "a bulk request failed: {response}"
        )));
    }
    Ok(serde_json::from_slice(&response.body)?)
}

/// Checks that every copy has exactly the acknowledged documents. It ends at the first index that
/// does not, because each such index is waited for.
pub(super) fn check(nodes: &Nodes, acknowledged: &Acknowledged) -> Vec<Violation> {
    let of_index = |(index, elements): (&String, &BTreeMap<String, Element>)| {
        let (documents, mut violations) = survey::at_rest(nodes, index, REST_LIMIT);
        let found = documents
            .into_iter()
            .map(|(id, (written, _))| (id, written))
            .collect();
        violations.extend(set::check(elements, &found));
        violations
    };
    acknowledged
        .iter()
        .map(of_index)
        .find(|violations| !violations.is_empty())
        .unwrap_or_default()
}
