//! Sends the same searches to the old cluster and to this one, and names what differs.

use super::difference::{first_difference, first_unequal_estimate, overlap};
use super::require_administrator;
use crate::connection::exact_total;
use crate::{Connection, Method, encode};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result};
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
    /// If there is none: the first estimate, such as a percentile, that is close but not the same.
    pub unequal_estimate: Option<String>,
    /// For a ranking by score, or a page that ends in a tie: the share of the old cluster's hits
    /// that are among ours.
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
        return Err(Error::illegal_argument(format!(
            "at most [{SEARCHES_MAX}] searches are compared at once, not [{}]",
            searches.len()
        )));
    }
    // This cluster would agree with itself.
    Connection::guarded(services, alias)?
        .patient()
        .verify()
        .await?;
    let connection = Connection::get(services, alias)?;
    let followers: BTreeSet<String> = services
        .cluster
        .state()
        .replications
        .keys()
        .cloned()
        .collect();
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
                    // Counting stops at 10,000 by default. The times stay those of the search as it
                    // was given.
                    let mut counting = search.clone();
                    counting.body["track_total_hits"] = true.into();
                    set_total(old, search_there(&connection, &counting).await?);
                    set_total(new, search_here(counting).await);
                }
                *outcome = judge(&search.body, &followers, old, new);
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
    match connection
        .json(
            Method::POST,
            &format!("/{}/_search", encode(&search.index)),
            Some(&search.body),
        )
        .await
    {
        Err(error) if !error.is_status() && !error.is_missing_index() => Err(error),
        answer => Ok(answer),
    }
}

fn total(response: &Value) -> Option<u64> {
    exact_total(&response["hits"]["total"])
}

/// Gives a response the total of another, if that is complete.
fn set_total(response: &mut Value, counted: Result<Value>) {
    let counted = counted
        .ok()
        .filter(|counted| !is_partial(counted))
        .as_ref()
        .and_then(total);
    if let Some(hits) = response.get_mut("hits").and_then(Value::as_object_mut) {
        hits.insert("total".into(), counted.into());
    }
}

fn is_partial(response: &Value) -> bool {
    let shards = |key: &str| response["_shards"][key].as_u64();
    response["timed_out"] == true
        || shards("successful") < shards("total")
        || shards("failed") > Some(0)
}

/// Pure.
fn judge(
    body: &Value,
    followers: &BTreeSet<String>,
    old: Result<Value>,
    new: Result<Value>,
) -> Compared {
    let differing = |difference| Compared {
        difference: Some(difference),
        ..Compared::default()
    };
    let (old, new) = match (old, new) {
        (Ok(old), Ok(new)) => (old, new),
        (Err(old), Err(new)) if old.status() != new.status() => {
            return differing(format!(
                "the old cluster refuses it with [{}], and this one with [{}]: {new}",
                old.status(),
                new.status()
            ));
        }
        (Err(error), Err(_)) => {
            return Compared {
                refused_by_both: Some(error.to_string()),
                ..Compared::default()
            };
        }
        (Ok(_), Err(error)) => return differing(format!("only this cluster refuses it: {error}")),
        (Err(error), Ok(_)) => {
            return differing(format!("only the old cluster refuses it: {error}"));
        }
    };
    let difference = if old["_shards"]["total"] == 0 {
        Some("no index of the old cluster matches, so nothing was compared".to_owned())
    } else if new["_shards"]["total"] == 0 {
        Some("no index of this cluster matches".to_owned())
    } else if is_partial(&old) {
        Some("the old cluster has answered only in part".to_owned())
    } else if is_partial(&new) {
        Some("this cluster has answered only in part".to_owned())
    } else if total(&old).zip(total(&new)).is_none() {
        Some("hits.total: the matches could not be counted".to_owned())
    } else {
        first_difference(body, followers, &old, &new)
    };
    let unequal_estimate = if difference.is_none() {
        first_unequal_estimate(body, followers, &old, &new)
    } else {
        None
    };
    Compared {
        difference,
        unequal_estimate,
        overlap: overlap(body, &old, &new),
        refused_by_both: None,
        old_took_millis: old["took"].as_u64(),
        new_took_millis: new["took"].as_u64(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn page(hits: &[(&str, i64)]) -> Result<Value> {
        let hits: Vec<Value> = hits
            .iter()
            .map(|(id, score)| json!({"_id": id, "_score": score}))
            .collect();
        Ok(json!({"hits": {"total": {"value": 9, "relation": "eq"}, "hits": hits}}))
    }

    #[test]
    fn a_ranking_or_a_tie_that_is_cut_has_an_overlap_and_no_difference() {
        let search = json!({"size": 2, "query": {"match": {"t": "x"}}});
        for best in [1, 2] {
            let compared = judge(
                &search,
                &BTreeSet::new(),
                page(&[("a", best), ("b", 1)]),
                page(&[("a", 3), ("c", 1)]),
            );
            assert_eq!((compared.difference, compared.overlap), (None, Some(0.5)));
        }
    }

    #[test]
    fn what_was_not_compared_in_whole_is_not_the_same() {
        let whole = || page(&[]);
        let with = |key: &str, value: Value| {
            let mut response = whole().unwrap();
            response[key] = value;
            Ok(response)
        };
        let refusal = |status| Err(Error::named("status_exception", status, ""));
        for (old, new) in [
            (with("timed_out", json!(true)), whole()),
            (
                whole(),
                with("_shards", json!({"total": 2, "successful": 1})),
            ),
            (
                whole(),
                with("_shards", json!({"total": 2, "successful": 2, "failed": 1})),
            ),
            (
                with("hits", json!({"total": {"value": 9, "relation": "gte"}})),
                whole(),
            ),
            (
                with("_shards", json!({"total": 0, "successful": 0})),
                with("_shards", json!({"total": 0, "successful": 0})),
            ),
            (refusal(429), refusal(400)),
        ] {
            assert!(
                judge(&json!({}), &BTreeSet::new(), old, new)
                    .difference
                    .is_some()
            );
        }
    }
}
