//! Inspects a cluster through REST: its health, and the contents of each copy.

use crate::checkers::convergence::{self, Checkpoints, Copy};
use crate::checkers::{self, Violation};
use crate::client::Client;
use crate::history::{Outcome, Written};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

/// The `max_result_window` of the indices. No shard has more documents.
pub(crate) const DOCUMENTS_MAX: usize = 1_000_000;
/// Slower requests are logged.
const SLOW: Duration = Duration::from_secs(3);
/// The polling interval.
const PAUSE: Duration = Duration::from_millis(60);

/// The name and client of each node. All must be running.
pub type Nodes = [(String, Client)];

/// Documents by id: the last operation and the source.
pub type Documents = BTreeMap<String, (Written, String)>;

/// Waits until all nodes are members, only members vote, and the cluster is green. Returns `false`
/// on timeout.
pub fn green(nodes: &Nodes, limit: Duration) -> bool {
    let count = nodes.len();
    let target = format!(
        "/_cluster/health?wait_for_status=green&wait_for_nodes={count}&wait_for_no_initializing_shards=true&timeout=1s"
    );
    within(nodes, limit, || {
        nodes.iter().all(|(_, client)| {
            let answer = client
                .clone()
                .with_silence_limit(limit)
                .json("GET", &target, None);
            answer.is_ok_and(|(status, health)| status == 200 && health["status"] == "green")
                && members_vote(client)
        })
    })
}

/// Whether all voters that a node knows are members.
fn members_vote(client: &Client) -> bool {
    let Ok((200, state)) = client.json("GET", "/_cluster/state/metadata,nodes", None) else {
        return false;
    };
    let voters = state["metadata"]["cluster_coordination"]["last_committed_config"]
        .as_array()
        .cloned()
        .unwrap_or_default();
    !voters.is_empty()
        && voters.iter().all(|voter| {
            state["nodes"]
                .get(voter.as_str().unwrap_or_default())
                .is_some()
        })
}

/// Polls until a condition holds. Returns `false` on timeout.
pub fn within(nodes: &Nodes, limit: Duration, mut condition: impl FnMut() -> bool) -> bool {
    let Some((_, client)) = nodes.first() else {
        return false;
    };
    let clock = client.clock();
    loop {
        if condition() {
            return true;
        }
        if clock.elapsed() >= limit {
            return false;
        }
        client.pause(PAUSE);
    }
}

/// Waits until the copies of an index converge. Returns its documents and the remaining violations.
pub fn at_rest(nodes: &Nodes, index: &str, limit: Duration) -> (Documents, Vec<Violation>) {
    let mut last: (Documents, Vec<Violation>) = Default::default();
    let Some((_, client)) = nodes.first() else {
        return last;
    };
    let began = client.clock();
    let mut waited = String::new();
    within(nodes, limit, || {
        if let Some(violation) = last.1.first() {
            waited = violation.to_string();
        }
        last = match look(nodes, index) {
            Ok(shards) => {
                let violations = shards
                    .iter()
                    .flat_map(|(shard, copies)| {
                        convergence::check(&format!("[{index}][{shard}]"), copies)
                    })
                    .collect();
                let documents = shards
                    .into_values()
                    .filter_map(|copies| copies.into_values().next())
                    .flat_map(|copy| copy.documents);
                (documents.collect(), violations)
            }
            Err(error) => {
                let detail = format!("[{index}] cannot be looked at: {error}");
                (
                    Documents::new(),
                    vec![Violation::new(checkers::Kind::Diverged, detail)],
                )
            }
        };
        last.1.is_empty()
    });
    if began.elapsed() > SLOW {
        eprintln!(
            "  [{index}] was at rest after {:.0?}; {} documents, waited for: {waited}",
            began.elapsed(),
            last.0.len()
        );
    }
    last
}

/// What each copy of each shard holds, by the id of its node.
fn look(nodes: &Nodes, index: &str) -> io::Result<BTreeMap<u32, BTreeMap<String, Copy>>> {
    ask(nodes, "POST", &format!("/{index}/_refresh"), None)?;
    // Two runs of a simulation must get the same answers, and their data paths and segment names
    // differ.
    let stats = ask(
        nodes,
        "GET",
        &format!("/{index}/_stats/docs?level=shards&filter_path=-**.shard_path,-**.commit"),
        None,
    )?;
    let mut shards = BTreeMap::new();
    for (number, copies) in stats["indices"][index]["shards"]
        .as_object()
        .into_iter()
        .flatten()
    {
        let number: u32 = number.parse().map_err(io::Error::other)?;
        for copy in copies.as_array().into_iter().flatten() {
            let node = copy["routing"]["node"]
                .as_str()
                .ok_or_else(|| io::Error::other(format!("a copy without a node: {copy}")))?;
            let figure = |name: &str| {
                copy["seq_no"][name]
                    .as_i64()
                    .ok_or_else(|| io::Error::other(format!("no {name}: {copy}")))
            };
            let checkpoints = Checkpoints {
                max_seq_no: figure("max_seq_no")?,
                local: figure("local_checkpoint")?,
                global: figure("global_checkpoint")?,
            };
            // Compare documents only once the copies are idle.
            let rests = checkpoints.local == checkpoints.max_seq_no
                && checkpoints.global == checkpoints.max_seq_no;
            let documents = if rests {
                documents(nodes, index, number, node)?
            } else {
                Documents::new()
            };
            shards.entry(number).or_insert_with(BTreeMap::new).insert(
                node.to_owned(),
                Copy {
                    documents,
                    checkpoints,
                },
            );
        }
    }
    Ok(shards)
}

fn documents(nodes: &Nodes, index: &str, shard: u32, node: &str) -> io::Result<Documents> {
    let body = json!({"size": DOCUMENTS_MAX, "version": true, "seq_no_primary_term": true, "sort": ["_doc"], "track_total_hits": true});
    let target = format!(
        "/{index}/_search?allow_partial_search_results=false&preference=_shards:{shard}%7C_only_nodes:{node}"
    );
    let answer = ask(nodes, "POST", &target, Some(&body))?;
    let hits = answer["hits"]["hits"]
        .as_array()
        .map(Vec::as_slice)
        .unwrap_or_default();
    let all = answer["hits"]["total"]["value"]
        .as_u64()
        .unwrap_or(u64::MAX);
    if hits.len() as u64 != all {
        return Err(io::Error::other(format!(
            "[{index}][{shard}] shows {} of {all} documents",
            hits.len()
        )));
    }
    let mut found = Documents::new();
    for hit in hits {
        let id = hit["_id"].as_str().unwrap_or_default().to_owned();
        let written = Written::of(hit)
            .ok_or_else(|| io::Error::other(format!("a hit without its operation: {hit}")))?;
        found.insert(id, (written, hit["_source"].to_string()));
    }
    Ok(found)
}

/// Waits until every node knows the same aliases. Returns the remaining violations.
pub fn metadata(
    nodes: &Nodes,
    added: &BTreeMap<String, Outcome>,
    limit: Duration,
) -> Vec<Violation> {
    let mut violations = Vec::new();
    within(nodes, limit, || {
        let mut known = BTreeMap::new();
        for (name, client) in nodes {
            let index = crate::workloads::metadata::INDEX;
            let answer = client.json("GET", &format!("/{index}/_alias"), None);
            let names: BTreeSet<String> = match answer {
                Ok((200, answer)) => answer[index]["aliases"]
                    .as_object()
                    .into_iter()
                    .flatten()
                    .map(|(name, _)| name.clone())
                    .collect(),
                _ => BTreeSet::new(),
            };
            known.insert(name.clone(), names);
        }
        violations = checkers::metadata::check(added, &known);
        violations.is_empty()
    });
    violations
}

/// Sends a request to the first node. It must succeed on every shard.
pub(super) fn ask(
    nodes: &Nodes,
    method: &str,
    target: &str,
    body: Option<&Value>,
) -> io::Result<Value> {
    let (_, client) = nodes
        .first()
        .ok_or_else(|| io::Error::other("no node to ask"))?;
    match client.json(method, target, body)? {
        (200, answer) if answer["_shards"]["failed"].as_u64().unwrap_or(0) == 0 => Ok(answer),
        (status, answer) => Err(io::Error::other(format!(
            "{method} {target}: {status} {answer}"
        ))),
    }
}
