//! Sends the same searches to the old cluster and to this one, and names what differs.
//!
//! Hits that tie may come in any order. Scores differ, because deleted documents count in the old cluster's term statistics, so of a
//! ranking only the overlap is reported.

use super::difference::{Part, differ};
use super::require_administrator;
use crate::connection::exact_total;
use crate::{Connection, Method, encode};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result, budget};
use tandem_following::CcrServices;

/// The most searches in one request.
pub const SEARCHES_MAX: usize = 100;
/// A difference counts only if it is seen this often, because the follower may be behind.
const ATTEMPTS: usize = 3;
/// The pause between those attempts: more than a poll and a refresh.
const PAUSE: Duration = Duration::from_millis(1_500);

/// A search to compare.
#[derive(Clone, Debug)]
pub struct Search {
    /// The indices, as in the path.
    pub index: String,
    /// The body.
    pub body: Value,
}

/// The outcome for one search.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Compared {
    /// The first difference, if there is one.
    pub difference: Option<String>,
    /// For a ranking by score: the share of the old cluster's hits that are among ours.
    pub overlap: Option<f64>,
    /// The error of the old cluster, if both refuse the search.
    pub refused_by_both: Option<String>,
    /// The `took` of the old cluster.
    pub old_took_millis: Option<u64>,
    /// The `took` of this one.
    pub new_took_millis: Option<u64>,
}

/// Compares searches. `search_here` runs one in this cluster, and returns the response.
///
/// # Errors
/// There are too many; the old cluster does not answer.
pub async fn compare<F: Future<Output = Result<Value>>>(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    searches: &[Search],
    mut search_here: impl FnMut(Search) -> F,
) -> Result<Vec<Compared>> {
    require_administrator(services, context)?;
    if searches.len() > SEARCHES_MAX {
        return Err(Error::illegal_argument(format!("at most [{SEARCHES_MAX}] searches are compared at once, not [{}]", searches.len())));
    }
    let connection = Connection::get(services, alias)?;
    let mut outcomes = vec![Compared::default(); searches.len()];
    for attempt in 1..=ATTEMPTS {
        for (search, outcome) in searches.iter().zip(&mut outcomes) {
            if attempt == 1 || outcome.difference.is_some() {
                let mut old = search_there(&connection, search).await?;
                let mut new = search_here(search.clone()).await;
                if let (Ok(old), Ok(new)) = (&mut old, &mut new)
                    && total(old).zip(total(new)).is_none()
                    && search.body.is_object()
                {
                    // Counting stops at 10,000 by default. The times stay those of the search as it was given.
                    let mut counting = search.clone();
                    counting.body["track_total_hits"] = true.into();
                    set_total(old, search_there(&connection, &counting).await?);
                    set_total(new, search_here(counting).await);
                }
                *outcome = judge(&search.body, old, new);
            }
        }
        if attempt == ATTEMPTS || outcomes.iter().all(|outcome| outcome.difference.is_none()) {
            break;
        }
        clock::sleep(PAUSE).await;
    }
    Ok(outcomes)
}

/// The inner error is the old cluster's refusal.
async fn search_there(connection: &Connection, search: &Search) -> Result<Result<Value>> {
    match connection.json(Method::POST, &format!("/{}/_search", encode(&search.index)), Some(&search.body)).await {
        Err(error) if !error.is_status() && !error.is_missing_index() => Err(error),
        answer => Ok(answer),
    }
}

fn total(response: &Value) -> Option<u64> {
    exact_total(&response["hits"]["total"])
}

/// Gives a response the total of another, if that is complete.
fn set_total(response: &mut Value, counted: Result<Value>) {
    let counted = counted.ok().filter(|counted| !is_partial(counted)).as_ref().and_then(total);
    if let Some(hits) = response.get_mut("hits").and_then(Value::as_object_mut) {
        hits.insert("total".into(), counted.into());
    }
}

fn is_partial(response: &Value) -> bool {
    response["timed_out"] == true || response["_shards"]["successful"].as_u64() < response["_shards"]["total"].as_u64()
}

/// Pure.
fn judge(body: &Value, old: Result<Value>, new: Result<Value>) -> Compared {
    let differing = |difference| Compared { difference: Some(difference), ..Compared::default() };
    let (old, new) = match (old, new) {
        (Ok(old), Ok(new)) => (old, new),
        (Err(old), Err(new)) if old.status() != new.status() => {
            return differing(format!("the old cluster refuses it with [{}], and this one with [{}]: {new}", old.status(), new.status()));
        }
        (Err(error), Err(_)) => return Compared { refused_by_both: Some(error.to_string()), ..Compared::default() },
        (Ok(_), Err(error)) => return differing(format!("only this cluster refuses it: {error}")),
        (Err(error), Ok(_)) => return differing(format!("only the old cluster refuses it: {error}")),
    };
    let (theirs, ours) = (hits(&old), hits(&new));
    let sort = body["sort"].to_string();
    let is_sorted =
        theirs.iter().all(|hit| hit.get("sort").is_some()) && !["\"_score", "\"_doc\"", "\"_shard_doc"].iter().any(|by| sort.contains(by));
    let keys = if ["\"_geo_distance\"", "\"_script\""].iter().any(|by| sort.contains(by)) { Part::Computed } else { Part::Exact };
    let fields = if body["script_fields"].is_null() { Part::Exact } else { Part::Computed };
    let [old_total, new_total] = [&old, &new].map(total);
    let is_whole = old_total.is_some_and(|total| total <= theirs.len() as u64);
    let is_ranked = !is_sorted && theirs.windows(2).any(|pair| pair[0]["_score"] != pair[1]["_score"]);
    let common = ids(theirs).intersection(&ids(ours)).count();
    let difference = match old_total.zip(new_total) {
        _ if is_partial(&old) => Some("the old cluster has answered only in part".to_owned()),
        _ if is_partial(&new) => Some("this cluster has answered only in part".to_owned()),
        None => Some("hits.total: the matches could not be counted".to_owned()),
        Some((old, new)) if old != new => Some(format!("hits.total: [{old}] there, [{new}] here")),
        _ if theirs.len() != ours.len() => Some(format!("hits: [{}] there, [{}] here", theirs.len(), ours.len())),
        _ if is_whole && common < ids(theirs).len() => Some(format!("hits: only [{common}] of [{}] are the same documents", theirs.len())),
        _ if is_sorted => in_order(theirs, ours, body["from"].as_u64().is_some_and(|from| from > 0), keys),
        _ => None,
    };
    let of_hit = |hit: &Value| {
        let twin = ours.iter().find(|ours| id(ours) == id(hit))?;
        let parts = [("_source", Part::Exact), ("fields", fields), ("highlight", Part::Exact)];
        parts.into_iter().find_map(|(key, part)| differ(&format!("hit [{}].{key}", id(hit).1), &hit[key], &twin[key], part))
    };
    let of_parts = || ["aggregations", "suggest"].iter().find_map(|part| differ(part, &old[part], &new[part], Part::Answer(body)));
    Compared {
        difference: difference.or_else(|| theirs.iter().find_map(of_hit)).or_else(of_parts),
        overlap: is_ranked.then(|| common as f64 / ids(theirs).len() as f64),
        refused_by_both: None,
        old_took_millis: old["took"].as_u64(),
        new_took_millis: new["took"].as_u64(),
    }
}

fn hits(response: &Value) -> &[Value] {
    response["hits"]["hits"].as_array().map_or(&[], Vec::as_slice)
}

fn id(hit: &Value) -> (&str, &str) {
    budget::tick();
    (hit["_index"].as_str().unwrap_or_default(), hit["_id"].as_str().unwrap_or_default())
}

fn ids(hits: &[Value]) -> BTreeSet<(&str, &str)> {
    hits.iter().map(id).collect()
}

/// Compares two sorted pages of the same length. A tie at an edge of the page may go on beyond it, so any of its documents may be shown.
fn in_order(theirs: &[Value], ours: &[Value], begins_later: bool, keys: Part<'_>) -> Option<String> {
    let of_keys = |(place, (old, new)): (usize, (&Value, &Value))| differ(&format!("hits[{place}].sort"), &old["sort"], &new["sort"], keys);
    theirs.iter().zip(ours).enumerate().find_map(of_keys).or_else(|| {
        let mut start = 0;
        theirs.chunk_by(|one, other| one["sort"] == other["sort"]).find_map(|tie| {
            let range = start..start + tie.len();
            start = range.end;
            let is_cut = range.end == theirs.len() || (range.start == 0 && begins_later);
            (!is_cut && ids(tie) != ids(&ours[range.clone()])).then(|| format!("hits[{}]: other documents", range.start))
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn page(key: &str, hits: &[(&str, i64)]) -> Result<Value> {
        let hits: Vec<Value> = hits.iter().map(|(id, value)| json!({"_id": id, key: [value]})).collect();
        Ok(json!({"hits": {"total": {"value": 9, "relation": "eq"}, "hits": hits}}))
    }

    #[test]
    fn ties_are_sets_and_the_last_may_be_cut_anywhere() {
        let differs = |ours| judge(&json!({"sort": "n"}), page("sort", &[("a", 1), ("b", 1), ("c", 2)]), page("sort", ours)).difference;
        assert_eq!(differs(&[("b", 1), ("a", 1), ("x", 2)]), None);
        assert_eq!(differs(&[("b", 1), ("x", 1), ("c", 2)]).as_deref(), Some("hits[0]: other documents"));
        assert_eq!(differs(&[("a", 1), ("b", 1), ("c", 3)]).as_deref(), Some("hits[2].sort[0]: [2] there, [3] here"));
    }

    #[test]
    fn a_ranking_has_an_overlap_and_no_difference() {
        let compared = judge(&json!({}), page("_score", &[("a", 2), ("b", 1)]), page("_score", &[("a", 3), ("c", 1)]));
        assert_eq!((compared.difference, compared.overlap), (None, Some(0.5)));
    }

    #[test]
    fn what_was_not_compared_in_whole_is_not_the_same() {
        let whole = || page("_score", &[]);
        let with = |key: &str, value: Value| {
            let mut response = whole().unwrap();
            response[key] = value;
            Ok(response)
        };
        let refusal = |status| Err(Error::named("status_exception", status, ""));
        for (old, new) in [
            (with("timed_out", json!(true)), whole()),
            (whole(), with("_shards", json!({"total": 2, "successful": 1}))),
            (with("hits", json!({"total": {"value": 9, "relation": "gte"}})), whole()),
            (refusal(429), refusal(400)),
        ] {
            assert!(judge(&json!({}), old, new).difference.is_some());
        }
    }
}
