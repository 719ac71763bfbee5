//! Compares the numbers of documents of both clusters. Unlike the count of sequence numbers, it
//! owes nothing to the push.
//!
//! One search counts many old indices, without their nested documents. Only those that seem to
//! differ are counted again, one by one.

use super::cutover::for_each;
use super::generations;
use super::phases::{Work, failed, is_refusal};
use super::survey::{Survey, counterpart};
use super::way_back::present;
use crate::connection::exact_total;
use crate::follower::lists;
use crate::push::{self, CountDocuments};
use crate::{Connection, Method};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::{Error, ErrorClass, Result, planted};
use tandem_following::changes::ask_primaries;
use tandem_state::IndexState;

/// The ways to ask for a count, best first. A replica may lag, and a default search pipeline could
/// hide documents, but not every server knows these parameters.
const PARAMETERS: [&str; 3] = [
    "&search_pipeline=_none&preference=_primary",
    "&search_pipeline=_none",
    "",
];

/// An index, or the backing indices of a data stream. Those are counted together, because a push
/// writes to the stream.
#[derive(Default)]
pub(super) struct Group {
    /// Their names here.
    pub(super) names: Vec<String>,
    pub(super) targets: BTreeSet<String>,
    pub(super) is_stream: bool,
}

/// The groups, by the name of their index or data stream.
pub(super) type Groups = BTreeMap<String, Group>;

/// Returns what is pushed, and open in both clusters.
pub(super) fn groups(work: &Work<'_>, old: &Survey) -> Groups {
    let state = work.services.cluster.state();
    let mut groups = Groups::new();
    for index in present(&state, work.migration) {
        // A push that has not begun has no write to send, and its target may refuse a refresh.
        let Some(found) = state
            .pushes
            .get(&index.uuid)
            .filter(|found| !push::has_not_begun(found))
        else {
            continue;
        };
        if index.state == IndexState::Open
            && counterpart(old, work.migration, &index.name).is_some_and(|there| !there.is_closed())
        {
            let group = groups
                .entry(
                    found
                        .target_stream
                        .clone()
                        .unwrap_or_else(|| index.name.clone()),
                )
                .or_default();
            group.names.push(index.name.clone());
            group.targets.insert(found.target.clone());
            group.is_stream = found.target_stream.is_some();
        }
    }
    groups
}

/// Fails unless the old cluster has as many documents as this one. Writes must be stopped, and the
/// pushes drained.
#[tandem_common::boxed]
pub(super) async fn require_equal(work: &Work<'_>, old: &Survey) -> Result<()> {
    planted!(RollbackUnchecked, return Ok(()));
    let groups = groups(work, old);
    let mut reasons = Vec::new();
    for (name, difference) in differences(work, &groups).await? {
        let advice = "make the documents here as they should be and write them again, or save what only the old index has and delete it \
                      there, so that this one is pushed anew";
        let advice = if groups[&name].is_stream {
            generations::way_out(&name)
        } else {
            advice.to_owned()
        };
        reasons.push(format!("{difference}; {advice}"));
    }
    if reasons.is_empty() {
        Ok(())
    } else {
        Err(failed(reasons.join("; ")))
    }
}

/// Returns the groups whose counts differ, each by name and in words.
#[tandem_common::boxed]
pub(super) async fn differences(work: &Work<'_>, groups: &Groups) -> Result<Vec<(String, String)>> {
    let targets: BTreeSet<String> = groups
        .values()
        .flat_map(|group| group.targets.iter().cloned())
        .collect();
    let theirs = &count_all(&work.connection, &targets).await?;
    let compared = for_each(Vec::from_iter(groups.keys().cloned()), |name| async move {
        let difference = compare(work, &name, &groups[&name], theirs.as_ref()).await?;
        Ok(difference.map(|difference| (name, difference)))
    });
    Ok(compared.await?.into_iter().flatten().collect())
}

#[tandem_common::boxed]
async fn compare(
    work: &Work<'_>,
    name: &str,
    group: &Group,
    all: Option<&BTreeMap<String, u64>>,
) -> Result<Option<String>> {
    let state = work.services.cluster.state();
    let mut ours = 0_u64;
    let mut theirs = 0_u64;
    for index in &group.names {
        let counts: Vec<u64> = ask_primaries(
            work.services,
            &work.context,
            state.index(index)?,
            CountDocuments,
        )
        .await?;
        ours += counts.iter().sum::<u64>();
    }
    if all.is_some_and(|all| {
        group
            .targets
            .iter()
            .filter_map(|target| all.get(target))
            .sum::<u64>()
            == ours
    }) {
        return Ok(None);
    }
    for list in lists(&group.targets) {
        let found = search(&work.connection, &list, None).await?;
        theirs += exact_total(&found["hits"]["total"]).ok_or_else(|| incomplete(&list))?;
    }
    Ok((ours != theirs)
        .then(|| format!("[{name}] has [{ours}] documents here and [{theirs}] in the old cluster")))
}

/// Refreshes old indices, and returns the counts of those that have documents, unless the server
/// refuses the aggregation. A `_doc_count` field makes a count too high.
#[tandem_common::boxed]
async fn count_all(
    connection: &Connection,
    names: &BTreeSet<String>,
) -> Result<Option<BTreeMap<String, u64>>> {
    let terms = Value::from_iter([
        ("field", Value::from("_index")),
        ("size", Value::from(names.len())),
    ]);
    let body = ["terms", "indices", "aggs"]
        .into_iter()
        .fold(terms, |inner, key| Value::from_iter([(key, inner)]));
    let mut counts = BTreeMap::new();
    let mut is_refused = false;
    for list in lists(names) {
        if connection
            .json(Method::POST, &format!("/{list}/_refresh"), None)
            .await?["_shards"]["failed"]
            != 0
        {
            return Err(incomplete(&list));
        }
        match search(connection, &list, Some(&body)).await {
            Err(error) if is_refusal(&error) => is_refused = true,
            found => {
                let found = found?;
                let buckets = found["aggregations"]["indices"]["buckets"].as_array();
                is_refused |= buckets.is_none();
                let read = |bucket: &Value| {
                    Some((
                        bucket["key"].as_str()?.to_owned(),
                        bucket["doc_count"].as_u64()?,
                    ))
                };
                counts.extend(buckets.into_iter().flatten().filter_map(read));
            }
        }
    }
    Ok((!is_refused).then_some(counts))
}

/// Searches a list of encoded names for no hits. Every shard has to answer.
#[tandem_common::boxed]
async fn search(connection: &Connection, list: &str, body: Option<&Value>) -> Result<Value> {
    let method = if body.is_some() {
        Method::POST
    } else {
        Method::GET
    };
    let mut found = Ok(Value::Null);
    for parameters in PARAMETERS {
        found = connection
            .json(
                method.clone(),
                &format!("/{list}/_search?size=0&track_total_hits=true{parameters}"),
                body,
            )
            .await;
        if !found
            .as_ref()
            .is_err_and(|error| error.class() == ErrorClass::Invalid)
        {
            break;
        }
    }
    let found = found?;
    let is_whole =
        found["_shards"]["successful"] == found["_shards"]["total"] && found["timed_out"] != true;
    if is_whole {
        Ok(found)
    } else {
        Err(incomplete(list))
    }
}

fn incomplete(list: &str) -> Error {
    Error::UnavailableShards {
        reason: format!("not every old shard of [{list}] has answered"),
    }
}
