//! Runs every kind of read on `whole` as a restricted user and on `shown` as an unrestricted one,
//! and compares the responses.

use super::corpus::MARKER;
use super::{PASSWORD, ask, must};
use regex::Regex;
use serde_json::{Value, json};
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::cluster::TestCluster;

/// One request per line: the status, `METHOD /target` and the body. `@` stands for the index.
const REQUESTS: &str = include_str!("requests.txt");

/// The requests that are sent together in one `_msearch`, which saves a handshake for each.
const SEARCH: &str = "POST /@/_search";

/// Keys whose values differ between two indices with the same documents.
const UNEQUAL_KEYS: [&str; 7] = [
    "took",
    "_seq_no",
    "_node",
    "node",
    "index_uuid",
    "_shard",
    "shard",
];

struct Case {
    status: u16,
    line: String,
    body: &'static str,
}

fn cases() -> Vec<Case> {
    let case = |line: &'static str| {
        let mut parts = line.splitn(4, ' ');
        let mut next = || parts.next().unwrap_or("null");
        Case {
            status: next().parse().unwrap(),
            line: format!("{} {}", next(), next()),
            body: next(),
        }
    };
    REQUESTS
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .map(case)
        .collect()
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

/// Returns the status and response of each case, without index names and segment-local document
/// ids.
fn answers(client: &Client, index: &str, cases: &[&Case]) -> Vec<(u16, String)> {
    let numbering = Regex::new(r" in \d+\)|/[\w-]{22}\]").unwrap();
    let body = |case: &Case| serde_json::from_str::<Value>(&case.body.replace('@', index)).unwrap();
    let searches = cases
        .iter()
        .filter(|case| case.line == SEARCH)
        .flat_map(|case| [json!({}), body(case)]);
    let searched = must(
        client,
        200,
        &format!("POST /{index}/_msearch?max_concurrent_searches=2"),
        &Value::from_iter(searches),
    );
    let mut searched = searched["responses"]
        .as_array()
        .unwrap()
        .iter()
        .map(|item| (item["status"].as_u64().unwrap() as u16, item.clone()));
    let mut found = Vec::new();
    for case in cases {
        let (status, mut answer) = if case.line == SEARCH {
            searched.next().unwrap()
        } else {
            ask(client, &case.line.replace('@', index), &body(case))
        };
        without_unequal_keys(&mut answer);
        found.push((
            status,
            numbering
                .replace_all(&answer.to_string(), "#")
                .replace(index, "@"),
        ));
    }
    found
}

pub(super) fn answers_equal_those_of_an_index_with_only_the_visible_data(cluster: &TestCluster) {
    let all = cases();
    let admin = cluster.any().client();
    let mut wrong = Vec::new();
    // These run both first and last, to check that neither user gets a response cached for the
    // other.
    let cached: Vec<&Case> = all
        .iter()
        .filter(|case| case.body.starts_with(r#"{"size":0"#))
        .step_by(4)
        .collect();
    let unrestricted = answers(&admin, "whole", &cached);
    // Each node has one of the two shards, so it coordinates half of the cases and serves shard
    // requests for the others.
    for (half, node) in cluster.nodes.iter().enumerate() {
        let cases: Vec<&Case> = all.iter().skip(half).step_by(2).collect();
        let compared = answers(&node.client_as("ann", PASSWORD), "whole", &cases)
            .into_iter()
            .zip(answers(&admin, "shown", &cases));
        for (Case { status, line, body }, (found, expected)) in cases.into_iter().zip(compared) {
            if found != expected
                || found.0 != *status
                || (found.1.contains(MARKER) && !body.contains(MARKER))
            {
                wrong.push(format!(
                    "{status} {line} {body}\n  found    {} {}\n  expected {} {}",
                    found.0, found.1, expected.0, expected.1
                ));
            }
        }
    }
    assert!(
        wrong.is_empty(),
        "{} requests:\n{}",
        wrong.len(),
        wrong.join("\n")
    );
    assert_eq!(answers(&admin, "whole", &cached), unrestricted);
    let refusal = must(
        &cluster.any().client_as("ann", PASSWORD),
        500,
        "POST /whole/_search",
        &json!({"profile": true}),
    );
    assert_eq!(refusal["error"]["type"], "security_exception");
}
