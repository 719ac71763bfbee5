//! Merges the query results of several shards.

use super::query_phase::{QueryResult, TopDoc, TotalRelation, compare_top_docs, counted};
use super::source::{SearchSource, TrackTotalHits};
use std::collections::HashSet;

/// The merged query result of all shards.
#[derive(Clone, Debug, PartialEq)]
pub struct Reduced {
    /// The number of matches, capped by `track_total_hits`; `None` if they are not counted.
    pub total: Option<u64>,
    /// Whether `total` is exact.
    pub relation: TotalRelation,
    /// The highest score, if scores were requested and a document matched.
    pub max_score: Option<f32>,
    /// The top docs of the requested page, best first. [`TopDoc::shard_position`] identifies the
    /// shard of each.
    pub top_docs: Vec<TopDoc>,
    /// Whether any shard timed out.
    pub timed_out: bool,
    /// Whether a shard reached `terminate_after`.
    pub terminated_early: bool,
}

/// Merges the results of shards, in the order in which they are given.
pub fn reduce(mut results: Vec<QueryResult>, source: &SearchSource) -> Reduced {
    if results.iter().any(|result| !result.subqueries.is_empty()) {
        fuse(&mut results, source);
    }
    let mut total = 0;
    let mut is_exact = true;
    let mut reduced = Reduced {
        total: None,
        relation: TotalRelation::Equal,
        max_score: None,
        top_docs: Vec::new(),
        timed_out: false,
        terminated_early: false,
    };
    let mut ranked = Vec::new();
    for (position, result) in results.into_iter().enumerate() {
        total += result.total.unwrap_or(0);
        is_exact &= result.relation == TotalRelation::Equal;
        reduced.max_score = match (reduced.max_score, result.max_score) {
            (Some(a), Some(b)) => Some(a.max(b)),
            (a, b) => a.or(b),
        };
        reduced.timed_out |= result.timed_out;
        reduced.terminated_early |= result.terminated_early;
        let position = u32::try_from(position).unwrap_or(u32::MAX);
        let mut groups = result.groups.into_iter();
        ranked.extend(result.top_docs.into_iter().map(|top_doc| {
            (
                TopDoc {
                    shard_position: position,
                    ..top_doc
                },
                groups.next(),
            )
        }));
    }
    // The sorts are stable: ties stay in shard order, and keep their order within a shard.
    if source.is_by_score() {
        ranked.sort_by(|(a, _), (b, _)| b.score.unwrap_or(0.0).total_cmp(&a.score.unwrap_or(0.0)));
    } else {
        ranked.sort_by(|(a, _), (b, _)| compare_top_docs(&source.sort, a, b));
    }
    let mut seen = HashSet::new();
    let collapsed = ranked.into_iter().filter_map(|(top_doc, group)| {
        group
            .is_none_or(|group| seen.insert(group))
            .then_some(top_doc)
    });
    reduced.top_docs = collapsed.skip(source.from()).take(source.size()).collect();
    (reduced.total, reduced.relation) = counted(source.track_total_hits(), total);
    if !is_exact && source.track_total_hits() != TrackTotalHits::Exact {
        reduced.relation = TotalRelation::AtLeast;
    }
    reduced
}

/// Turns the top docs of a hybrid query's subqueries into the top docs of each shard.
fn fuse(results: &mut [QueryResult], source: &SearchSource) {
    let subqueries: Vec<_> = results
        .iter_mut()
        .map(|result| std::mem::take(&mut result.subqueries))
        .collect();
    for (result, mut top_docs) in results
        .iter_mut()
        .zip(source.fusion.clone().unwrap_or_default().fuse(&subqueries))
    {
        let groups = std::mem::take(&mut result.groups)
            .into_iter()
            .zip(&top_docs);
        result.groups = groups
            .filter(|(_, top_doc)| top_doc.score >= source.min_score)
            .map(|(group, _)| group)
            .collect();
        top_docs.retain(|top_doc| top_doc.score >= source.min_score);
        result.max_score = top_docs
            .iter()
            .filter_map(|top_doc| top_doc.score)
            .reduce(f32::max);
        result.top_docs = top_docs;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{SortSpec, SortValue};
    use serde_json::json;

    fn top_doc(score: f32, seq_no: i64, sort: Vec<SortValue>) -> TopDoc {
        TopDoc {
            shard_position: 0,
            segment: 0,
            doc: 0,
            score: Some(score),
            sort: sort.into(),
            seq_no,
        }
    }

    fn result(total: u64, top_docs: Vec<TopDoc>) -> QueryResult {
        let max_score = top_docs
            .iter()
            .filter_map(|top_doc| top_doc.score)
            .reduce(f32::max);
        QueryResult {
            total: Some(total),
            max_score,
            top_docs,
            ..QueryResult::nothing()
        }
    }

    #[test]
    fn hits_are_merged_by_score_with_ties_in_shard_order() {
        let source = SearchSource::parse(&json!({"from": 1, "size": 3})).unwrap();
        let first = result(2, vec![top_doc(3.0, 7, vec![]), top_doc(1.0, 9, vec![])]);
        let second = result(
            3,
            vec![
                top_doc(5.0, 1, vec![]),
                top_doc(3.0, 2, vec![]),
                top_doc(1.0, 3, vec![]),
            ],
        );
        let reduced = reduce(vec![first, second], &source);
        let order: Vec<(u32, i64)> = reduced
            .top_docs
            .iter()
            .map(|top_doc| (top_doc.shard_position, top_doc.seq_no))
            .collect();
        assert_eq!(order, [(0, 7), (1, 2), (0, 9)]);
        assert_eq!(
            (reduced.total, reduced.relation, reduced.max_score),
            (Some(5), TotalRelation::Equal, Some(5.0))
        );
    }

    #[test]
    fn reciprocal_ranks_are_taken_across_shards() {
        let fusion = crate::Fusion::parse(&json!([{"score-ranker-processor": {}}])).unwrap();
        let source = SearchSource {
            size: Some(12),
            fusion: Some(fusion),
            ..SearchSource::default()
        };
        let shards =
            [vec![5, 7], vec![2, 3, 4, 10, 12], vec![1, 6, 8, 9, 11]].map(|ranks: Vec<i64>| {
                let scored = |best: f32| {
                    ranks
                        .iter()
                        .map(|rank| top_doc(best / *rank as f32, *rank, vec![]))
                        .collect::<Vec<_>>()
                };
                QueryResult {
                    subqueries: vec![scored(1.0), scored(30.0)],
                    ..QueryResult::nothing()
                }
            });
        let found: Vec<_> = reduce(shards.into(), &source)
            .top_docs
            .iter()
            .map(|top_doc| (top_doc.seq_no, top_doc.score))
            .collect();
        let expected: Vec<_> = (1..=12_i64)
            .map(|rank| (rank, Some((2.0 / (60.0 + rank as f64)) as f32)))
            .collect();
        assert_eq!(found, expected);
    }

    #[test]
    fn totals_stop_at_the_limit() {
        for (track, total, relation) in [
            (json!(4), Some(4), TotalRelation::AtLeast),
            (json!(5), Some(5), TotalRelation::Equal),
            (json!(true), Some(5), TotalRelation::Equal),
            (json!(false), None, TotalRelation::AtLeast),
        ] {
            let source = SearchSource::parse(&json!({"track_total_hits": track})).unwrap();
            let reduced = reduce(vec![result(2, vec![]), result(3, vec![])], &source);
            assert_eq!(
                (reduced.total, reduced.relation),
                (total, relation),
                "{track}"
            );
        }
        let mut more = result(10, vec![]);
        more.relation = TotalRelation::AtLeast;
        let source = SearchSource::parse(&json!({"track_total_hits": 10})).unwrap();
        assert_eq!(reduce(vec![more], &source).relation, TotalRelation::AtLeast);
    }

    #[test]
    fn sorted_hits_are_merged_by_sort_value() {
        let source = SearchSource::parse(&json!({"sort": [{"n": "desc"}]})).unwrap();
        assert_eq!(
            source.sort,
            [SortSpec {
                order: crate::SortOrder::Desc,
                ..SortSpec::by("n")
            }]
        );
        let first = result(1, vec![top_doc(0.0, 1, vec![SortValue::Long(3)])]);
        let second = result(1, vec![top_doc(0.0, 1, vec![SortValue::Long(30)])]);
        let reduced = reduce(vec![first, second], &source);
        assert_eq!(
            reduced
                .top_docs
                .iter()
                .map(|top_doc| top_doc.shard_position)
                .collect::<Vec<_>>(),
            [1, 0]
        );
    }
}
