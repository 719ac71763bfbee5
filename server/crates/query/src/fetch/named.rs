//! `matched_queries`: the named queries that match each hit, and their scores.

use super::{DocScorer, Hit};
use crate::query::{Query, QueryContext};
use crate::query_phase::TopDoc;
use tandem_common::hash::java_hash;
use tandem_common::{Result, budget};

/// The named queries of a search. If several share a name, the last one wins.
pub(crate) struct NamedQueries<'s>(Vec<(&'s str, DocScorer<'s>)>);

impl<'s> NamedQueries<'s> {
    /// Scores are 0 unless the search asks for them.
    pub(crate) fn new(
        context: &QueryContext<'s>,
        queries: impl Iterator<Item = &'s Query>,
    ) -> Result<Self> {
        let mut named = NamedQueries(Vec::new());
        for query in queries {
            named.collect(context, query, context.scope)?;
        }
        Ok(named)
    }

    fn collect(
        &mut self,
        context: &QueryContext<'s>,
        query: &'s Query,
        scope: Option<&'s str>,
    ) -> Result<()> {
        for child in query.children() {
            self.collect(context, child, query.inner_scope(scope))?;
        }
        if let Some(name) = query.name() {
            let open = if context
                .search
                .is_some_and(|search| search.named_queries_score)
            {
                DocScorer::scoring
            } else {
                DocScorer::matching
            };
            budget::spend(1 + self.0.len() / 16);
            self.0.retain(|(earlier, _)| *earlier != name);
            self.0.push((
                name,
                open(context.shard, &*query.build(&context.separate(scope))?)?,
            ));
        }
        Ok(())
    }

    /// Adds the queries that match each top doc to its hit.
    pub(crate) fn add_to(&self, top_docs: &[TopDoc], hits: &mut [Hit]) -> Result<()> {
        let docs: Vec<_> = top_docs.iter().map(TopDoc::address).collect();
        for (name, scorer) in &self.0 {
            for (hit, score) in hits.iter_mut().zip(scorer.scores(&docs)?) {
                budget::tick();
                hit.matched_queries
                    .extend(score.map(|score| ((*name).to_owned(), score)));
            }
        }
        hits.iter_mut()
            .for_each(|hit| order(&mut hit.matched_queries));
        Ok(())
    }
}

/// Sorts the names into the iteration order of a Java `HashMap`, as OpenSearch returns them.
fn order(names: &mut [(String, f32)]) {
    let mut buckets = 16_u32;
    while names.len() as f64 > f64::from(buckets) * 0.75 {
        buckets *= 2;
    }
    names.sort_by_key(|(name, _)| {
        let hash = java_hash(name).cast_unsigned();
        (hash ^ (hash >> 16)) & (buckets - 1)
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_in_java_hash_map_order() {
        for (names, expected) in [
            (
                vec!["first", "second", "third", "fourth"],
                vec!["third", "fourth", "first", "second"],
            ),
            (
                vec!["foxes", "as", "zz", "b", "alpha", "whole"],
                vec!["zz", "as", "b", "alpha", "whole", "foxes"],
            ),
        ] {
            let mut names: Vec<(String, f32)> = names
                .into_iter()
                .map(|name| (name.to_owned(), 0.0))
                .collect();
            order(&mut names);
            assert_eq!(
                names
                    .iter()
                    .map(|(name, _)| name.as_str())
                    .collect::<Vec<_>>(),
                expected
            );
        }
    }
}
