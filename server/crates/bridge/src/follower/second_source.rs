//! Checks a copy by other means than the searches that have made it: the statistics, and gets.
//!
//! What hides a document or a field from those searches, such as a search pipeline, would hide it
//! from a verification by searches too.

use super::leader::LeaderShard;
use super::sides::Leader;
use super::store::LocalShard;
use crate::{Body, Method, encode};
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;
use tandem_common::env::rng;
use tandem_common::{Result, blocking};
use tandem_following::verify::Difference;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::Mapping;

/// How many documents of a shard are fetched.
const SAMPLES: usize = 10;

/// The answer to a get of a document that exists.
#[derive(Deserialize)]
struct Fetched {
    #[serde(rename = "_seq_no")]
    seq_no: i64,
    #[serde(rename = "_version")]
    version: i64,
    #[serde(rename = "_source")]
    source: Box<RawValue>,
}

/// Whether the leader's `docs.count` exceeds ours by more than `operations` can have added. Both
/// include nested documents. Pure.
///
/// Ours may be higher without a fault: a field that became `nested` later is so in all documents
/// here.
pub(super) fn lacks_documents(
    mapping: &Mapping,
    (theirs, ours): (u64, u64),
    operations: i64,
) -> bool {
    let (includes, excludes) = mapping.source_patterns();
    // One operation adds any number of nested documents, and a filtered source may lack them.
    let is_unknown = !mapping.nested_paths().is_empty()
        && (operations > 0 || !includes.is_empty() || !excludes.is_empty());
    !is_unknown && theirs > ours.saturating_add_signed(operations.max(0))
}

/// Compares a searcher with the leader's copy on `node`. Both show every operation up to
/// `checkpoint`.
#[tandem_common::boxed]
pub(super) async fn difference(
    local: &LocalShard,
    node: &str,
    searcher: ShardSearcher,
    checkpoint: i64,
) -> Result<Option<Difference>> {
    let leader = &local.leader;
    let mapping = local.shard.mapping();
    let poll = leader.poll().await?;
    let counts = (poll.documents, searcher.searcher.num_docs());
    // The figures of one answer are not of one instant, so the operations are counted again.
    if lacks_documents(&mapping, counts, poll.max_seq_no - checkpoint) {
        let operations = leader.poll().await?.max_seq_no - checkpoint;
        if lacks_documents(&mapping, counts, operations) {
            return Ok(Some(Difference {
                from: 0,
                to: checkpoint,
                leader_documents: counts.0,
                follower_documents: counts.1,
            }));
        }
    }
    let sampled = searcher.clone();
    let ids = blocking::run(move || sample(&sampled, checkpoint)).await?;
    for id in ids {
        let searcher = searcher.clone();
        let wanted = id.clone();
        let Some(ours) = blocking::run(move || searcher.get(&wanted)).await? else {
            continue;
        };
        let Some(theirs) = fetch(leader, node, &id, ours.routing.as_deref()).await? else {
            continue;
        };
        if theirs.seq_no <= checkpoint
            && (theirs.version != ours.version
                || differ(theirs.source.get().as_bytes(), &ours.source))
        {
            return Ok(Some(Difference {
                from: theirs.seq_no,
                to: theirs.seq_no,
                leader_documents: 1,
                follower_documents: 1,
            }));
        }
    }
    Ok(None)
}

/// Returns the ids of some documents, each as likely as any other. Blocking.
fn sample(searcher: &ShardSearcher, checkpoint: i64) -> Result<Vec<String>> {
    let mut chosen = Vec::new();
    let mut seen = 0;
    searcher.visit_origins(&(0..=checkpoint), &mut |origin| {
        seen += 1;
        if chosen.len() < SAMPLES {
            chosen.push(origin);
        } else if let Some(place) = chosen.get_mut(rng::below(seen) as usize) {
            *place = origin;
        }
    })?;
    chosen
        .into_iter()
        .map(|origin| searcher.id_at(origin))
        .collect()
}

/// Returns `None` if the get shows nothing to compare: the document was deleted since, its id
/// cannot stand in a path, or its source is not standard JSON.
async fn fetch(
    leader: &LeaderShard,
    node: &str,
    id: &str,
    routing: Option<&str>,
) -> Result<Option<Fetched>> {
    if matches!(id, "." | "..") {
        return Ok(None);
    }
    let type_name = if leader.connection.version().await?.has_types() {
        "_all"
    } else {
        "_doc"
    };
    let index = encode(&leader.index);
    let preference = encode(&format!("_only_nodes:{node}"));
    let routing = routing
        .map(|routing| format!("&routing={}", encode(routing)))
        .unwrap_or_default();
    let target = format!(
        "/{index}/{type_name}/{}?realtime=false&preference={preference}{routing}",
        encode(id)
    );
    let reply = leader
        .connection
        .send(Method::GET, &target, Body::None)
        .await?;
    if matches!(reply.status, 400 | 404 | 405 | 414) {
        return Ok(None);
    }
    Ok(serde_json::from_slice(&reply.success()?).ok())
}

/// A source that the leader derives from its index may come with its keys in any order. Pure.
fn differ(theirs: &[u8], ours: &[u8]) -> bool {
    let parsed = |source: &[u8]| serde_json::from_slice::<Value>(source).ok();
    theirs != ours
        && parsed(theirs)
            .zip(parsed(ours))
            .is_some_and(|(theirs, ours)| theirs != ours)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use tandem_common::Settings;
    use tandem_mapping::MappingRules;

    #[test]
    fn only_a_surplus_that_nothing_explains_counts() {
        let flat = json!({});
        let nested = json!({"properties": {"parts": {"type": "nested"}}});
        let filtered = json!({"_source": {"excludes": ["parts"]}, "properties": {"parts": {"type": "nested"}}});
        for (mapping, counts, operations, expected) in [
            (&flat, (20, 10), 0, true),
            (&flat, (20, 10), 9, true),
            (&flat, (20, 10), 10, false),
            (&nested, (20, 19), 0, true),
            (&nested, (20, 10), 1, false),
            (&nested, (10, 20), 0, false),
            (&filtered, (20, 10), 0, false),
        ] {
            let parsed =
                Mapping::parse(mapping, &MappingRules::from_settings(&Settings::new())).unwrap();
            assert_eq!(
                lacks_documents(&parsed, counts, operations),
                expected,
                "{mapping} {counts:?} {operations}"
            );
        }
    }
}
