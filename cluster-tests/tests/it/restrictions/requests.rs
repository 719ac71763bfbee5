//! Every way to read documents, asked of `whole` by a restricted user and of `shown` by an unrestricted one.

use super::corpus::MARKER;
use super::{PASSWORD, ask};
use regex::Regex;
use serde_json::{Value, json};
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::cluster::TestCluster;

/// One request per line: the status, `METHOD /target` and the body. `@` stands for the index.
const REQUESTS: &str = include_str!("requests.txt");

/// Keys whose values differ between two indices with the same documents.
const UNEQUAL_KEYS: [&str; 6] = ["took", "_seq_no", "_node", "node", "index_uuid", "_shard"];

fn requests() -> impl Iterator<Item = (u16, String, &'static str)> {
    REQUESTS.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(|line| {
        let mut parts = line.splitn(4, ' ');
        let mut next = || parts.next().unwrap_or("null");
        (next().parse().unwrap(), format!("{} {}", next(), next()), next())
    })
}

fn without_unequal_keys(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|key, _| !UNEQUAL_KEYS.contains(&key.as_str()));
            fields.values_mut().for_each(without_unequal_keys);
        }
        Value::Array(items) => items.iter_mut().for_each(without_unequal_keys),
        _ => {}
    }
}

/// Returns the status and the answer, without what names the index or numbers the documents of a segment.
fn answer(client: &Client, index: &str, line: &str, body: &str, doc_ids: &Regex) -> (u16, String) {
    let body: Value = serde_json::from_str(&body.replace('@', index)).unwrap_or_else(|error| panic!("{body}: {error}"));
    let (status, mut answer) = ask(client, &line.replace('@', index), &body);
    without_unequal_keys(&mut answer);
    (status, doc_ids.replace_all(&answer.to_string(), "#").replace(index, "@"))
}

/// Compares what `restricted` is answered on `index` with what `admin` is answered on `shown`.
fn assert_equal_answers(restricted: &[Client], index: &str, admin: &Client) {
    let (doc_ids, mut wrong) = (Regex::new(r" in \d+\)|/[\w-]{22}\]").unwrap(), Vec::new());
    for (status, line, body) in requests() {
        // The unrestricted request comes first and last, so that neither user may get what was cached for the other.
        let unrestricted = answer(admin, index, &line, body, &doc_ids);
        let expected = answer(admin, "shown", &line, body, &doc_ids);
        if expected.0 != status {
            wrong.push(format!("{line} {body}\n  does not have status {status}: {expected:?}"));
        }
        for client in restricted {
            let found = answer(client, index, &line, body, &doc_ids);
            if found != expected || (found.1.contains(MARKER) && !body.contains(MARKER)) {
                wrong.push(format!("{line} {body}\n  found    {} {}\n  expected {} {}", found.0, found.1, expected.0, expected.1));
                break;
            }
        }
        if answer(admin, index, &line, body, &doc_ids) != unrestricted {
            wrong.push(format!("{line} {body}\n  changes for the unrestricted user"));
        }
    }
    assert!(wrong.is_empty(), "{} requests:\n{}", wrong.len(), wrong.join("\n"));
}

pub(super) fn answers_equal_those_of_an_index_with_only_the_visible_data(cluster: &TestCluster) {
    let clients: Vec<Client> = cluster.nodes.iter().map(|node| node.client_as("ann", PASSWORD)).collect();
    assert_equal_answers(&clients, "whole", &cluster.any().client());
    let (status, refusal) = ask(&clients[0], "POST /whole/_search", &json!({"profile": true}));
    assert_eq!((status, &refusal["error"]["type"]), (500, &json!("security_exception")));
}
