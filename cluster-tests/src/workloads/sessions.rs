//! Sessions: one client changes a few documents and repeatedly searches one copy for them.

use super::{WRITE_TIMEOUT, Worker};
use crate::checkers::sessions::SessionRead;
use serde_json::json;
use std::collections::BTreeMap;

/// The number of documents of a session.
const DOCUMENTS: usize = 5;
/// The size of a search, which also returns the documents of the other sessions.
const SIZE: usize = 50;

/// `counter` numbers the sessions of this client. A failed search ends the session, because another
/// copy may answer the next one.
pub(super) fn step(worker: &mut Worker, counter: &mut u64) {
    let (index, generation) = {
        let records = worker.shared.records();
        (records.session_index(), records.generation)
    };
    let id = format!("s{}-{}", worker.number, worker.random.below(DOCUMENTS));
    let value = worker.shared.clock.now();
    let written = worker.json(
        "PUT",
        &format!("/{index}/_doc/{id}?timeout={WRITE_TIMEOUT}"),
        Some(&json!({"id": id, "v": value})),
    );
    let acknowledged = written.is_ok_and(|(status, _)| status < 300);
    worker.shared.count(acknowledged, u64::from(acknowledged));
    for number in 0..worker.shared.nodes.len() {
        let node = worker.shared.nodes[number].0.clone();
        let body = json!({"size": SIZE, "seq_no_primary_term": true, "_source": false});
        let target = format!(
            "/{index}/_search?preference=_only_nodes:{node}&allow_partial_search_results=false"
        );
        let answer = worker.json("POST", &target, Some(&body));
        let Ok((200, answer)) = answer else {
            *counter += 1;
            continue;
        };
        let hits = answer["hits"]["hits"]
            .as_array()
            .map(Vec::as_slice)
            .unwrap_or_default();
        let seen: BTreeMap<String, i64> = hits
            .iter()
            .filter_map(|hit| Some((hit["_id"].as_str()?.to_owned(), hit["_seq_no"].as_i64()?)))
            .collect();
        worker.shared.count(true, 0);
        let session = format!("{generation}/{}/{node}/{counter}", worker.number);
        worker
            .shared
            .records()
            .looks
            .push(SessionRead { session, seen });
    }
}
