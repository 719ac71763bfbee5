//! `matched_queries`: the named queries that match each hit, and their scores.

use super::query::{Query, QueryContext};
use super::query_phase::TopDoc;
use super::sort_keys::index_error;
use std::collections::HashMap;
use tandem_common::Result;
use tantivy::query::EnableScoring;
use tantivy::{DocId, DocSet};

/// Returns the names of the matching named queries for each top doc, in response order. Scores are 0 unless `with_scores` is set. If
/// several queries share a name, the last one wins.
///
/// # Errors
/// A named query that does not fit the mapping.
pub(super) fn matched(
    context: &QueryContext<'_>,
    query: Option<&Query>,
    top_docs: &[TopDoc],
    with_scores: bool,
) -> Result<Vec<Vec<(String, f32)>>> {
    let mut matched = vec![Vec::new(); top_docs.len()];
    let mut named: Vec<(&str, &Query)> = Vec::new();
    query.into_iter().for_each(|query| query.collect_named(&mut named));
    for (position, (name, query)) in named.iter().enumerate() {
        let is_last = named.iter().skip(position + 1).all(|(later, _)| later != name);
        if is_last {
            mark(context, query, top_docs, with_scores, |top_doc, score| {
                if let Some(names) = matched.get_mut(top_doc) {
                    names.push(((*name).to_owned(), score));
                }
            })?;
        }
    }
    matched.iter_mut().for_each(|names| order(names));
    Ok(matched)
}

/// Calls `found` with the index and score of each top doc that the query matches.
fn mark(
    context: &QueryContext<'_>,
    query: &Query,
    top_docs: &[TopDoc],
    with_scores: bool,
    mut found: impl FnMut(usize, f32),
) -> Result<()> {
    let searcher = &context.shard.searcher;
    let scoring =
        if with_scores { EnableScoring::enabled_from_searcher(searcher) } else { EnableScoring::disabled_from_searcher(searcher) };
    let weight = query.build(context)?.weight(scoring).map_err(index_error)?;
    // A scorer only advances, so visit each segment's documents in doc id order.
    let mut segments: HashMap<u32, Vec<(DocId, usize)>> = HashMap::new();
    for (place, top_doc) in top_docs.iter().enumerate() {
        segments.entry(top_doc.segment).or_default().push((top_doc.doc, place));
    }
    for (segment, mut docs) in segments {
        let ord = usize::try_from(segment).unwrap_or(usize::MAX);
        let Some(reader) = searcher.segment_readers().get(ord) else { continue };
        docs.sort_unstable();
        let mut scorer = weight.scorer(reader, 1.0).map_err(index_error)?;
        for (doc, place) in docs {
            let at = if scorer.doc() < doc { scorer.seek(doc) } else { scorer.doc() };
            if at == doc {
                found(place, if with_scores { scorer.score() } else { 0.0 });
            }
        }
    }
    Ok(())
}

/// Sorts the names into the iteration order of a Java `HashMap`, as OpenSearch returns them.
fn order(names: &mut [(String, f32)]) {
    let mut buckets = 16_u32;
    while names.len() as f64 > f64::from(buckets) * 0.75 {
        buckets *= 2;
    }
    names.sort_by_key(|(name, _)| {
        let hash = name.encode_utf16().fold(0_u32, |hash, unit| hash.wrapping_mul(31).wrapping_add(u32::from(unit)));
        (hash ^ (hash >> 16)) & (buckets - 1)
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_come_in_the_order_of_a_hash_table() {
        for (names, expected) in [
            (vec!["first", "second", "third", "fourth"], vec!["third", "fourth", "first", "second"]),
            (vec!["foxes", "as", "zz", "b", "alpha", "whole"], vec!["zz", "as", "b", "alpha", "whole", "foxes"]),
        ] {
            let mut names: Vec<(String, f32)> = names.into_iter().map(|name| (name.to_owned(), 0.0)).collect();
            order(&mut names);
            assert_eq!(names.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>(), expected);
        }
    }
}
