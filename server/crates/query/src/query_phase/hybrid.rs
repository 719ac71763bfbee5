//! The query phase of a `hybrid` query, whose subqueries are ranked separately. The reduction
//! combines their scores.

use crate::query::HybridQuery;
use crate::{SearchSource, TopDoc, TrackTotalHits};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::{Error, Result};

/// Returns one search for each subquery. There are none unless hits are ranked by the score of a
/// hybrid query.
///
/// # Errors
/// An option that a hybrid query does not support.
pub(crate) fn subsearches(source: &SearchSource) -> Result<Vec<SearchSource>> {
    let Some(hybrid) = HybridQuery::of(source)? else {
        return Ok(Vec::new());
    };
    let by_score = source.is_by_score();
    let conflicts = [
        (
            source.scroll.is_some(),
            "Scroll operation is not supported in hybrid query",
        ),
        (
            source.from() > 0 && hybrid.pagination_depth.is_none(),
            "pagination_depth param is missing in the search request",
        ),
        (
            !by_score && source.shows_scores(),
            "a hybrid query that is sorted by other criteria cannot use [_score] or [track_scores]",
        ),
        (
            by_score && source.search_after.is_some(),
            "a hybrid query that is sorted by score does not support [search_after]",
        ),
    ];
    if let Some((_, reason)) = conflicts.into_iter().find(|(applies, _)| *applies) {
        return Err(Error::illegal_argument(reason));
    }
    let subqueries = hybrid.subqueries(source);
    source
        .fusion
        .iter()
        .try_for_each(|fusion| fusion.check_subqueries(subqueries.len()))?;
    let search = |query| SearchSource {
        query: Some(query),
        from: None,
        size: hybrid.pagination_depth.or(source.size),
        track_total_hits: Some(TrackTotalHits::Off),
        min_score: None,
        ..source.clone()
    };
    if !by_score || source.size() == 0 {
        return Ok(Vec::new());
    }
    Ok(subqueries.into_iter().map(search).collect())
}

/// Returns the top docs of a subquery under `collapse`: its best documents, so that they score as
/// they do without it, and behind them the best of further groups, so that one large group cannot
/// fill the page.
pub(super) fn with_heads(mut best: Vec<TopDoc>, heads: Vec<TopDoc>) -> Vec<TopDoc> {
    let known: BTreeSet<i64> = best.iter().map(|top_doc| top_doc.seq_no).collect();
    best.extend(
        heads
            .into_iter()
            .filter(|head| !known.contains(&head.seq_no)),
    );
    best
}

/// Returns each document of the subqueries once, oldest first, which is their order after the
/// fusion.
pub(super) fn distinct(subqueries: &[Vec<TopDoc>]) -> Vec<&TopDoc> {
    subqueries
        .iter()
        .flatten()
        .map(|top_doc| (top_doc.seq_no, top_doc))
        .collect::<BTreeMap<_, _>>()
        .into_values()
        .collect()
}
