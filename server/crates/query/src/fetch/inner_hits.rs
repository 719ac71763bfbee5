//! `inner_hits` of `nested`, `has_child` and `has_parent`.
//!
//! The documents related to many hits are listed first, so that the inner query runs once per
//! segment instead of once per hit.

use super::doc_values::texts;
use super::{DocScorer, Fetcher, Hit, InnerHits, Selector, segment_of};
use crate::filter::SegmentContext;
use crate::query::QueryContext;
use crate::query::join::{InnerHitsQuery, Join, Relation, is_below, level};
use crate::query_phase::Ranking;
use crate::sort::key_reader::KeyReader;
use crate::top_docs::collect::{Best, Candidate};
use crate::{SortValue, TopDoc, TotalRelation};
use std::collections::hash_map::{Entry, HashMap};
use tandem_common::{Error, Result, budget};
use tandem_index::columns::seq_no_of;
use tantivy::{DocAddress, Score};

/// The inner query runs once this many related documents are listed.
const BATCH_DOCS: usize = 1 << 16;

/// The limits of one fetch. Each level of inner hits multiplies their number.
const INNER_HITS_MAX: usize = 250_000;
const RELATED_DOCS_MAX: usize = 200_000_000;

/// Counts the work on all levels of inner hits.
#[derive(Default)]
pub(super) struct InnerHitsBudget {
    hits: usize,
    related_docs: usize,
}

impl InnerHitsBudget {
    fn spend(&mut self, hits: usize, related_docs: usize) -> Result<()> {
        self.hits += hits;
        self.related_docs += related_docs;
        if self.hits <= INNER_HITS_MAX && self.related_docs <= RELATED_DOCS_MAX {
            return Ok(());
        }
        Err(Error::illegal_argument(format!(
            "Too many inner hits, a shard returns at most [{INNER_HITS_MAX}] out of at most [{RELATED_DOCS_MAX}] documents."
        )))
    }
}

/// How to get from a hit to the documents that may be its inner hits.
enum Link<'s> {
    Nested {
        outer: Option<&'s str>,
        path: &'s str,
    },
    Join(Join),
}

/// The inner hits of one hit, before they are loaded.
#[derive(Default)]
struct Found {
    total: u64,
    max_score: Option<Score>,
    top_docs: Vec<TopDoc>,
}

pub(super) struct InnerHitsFetcher<'s> {
    name: &'s str,
    link: Link<'s>,
    scorer: DocScorer<'s>,
    ranking: Ranking<'s>,
    /// By segment ordinal.
    readers: HashMap<u32, Vec<KeyReader>>,
    fetcher: Fetcher<'s>,
}

impl<'s> InnerHitsFetcher<'s> {
    /// Returns `None` if the index lacks the relation, which the query has then ignored.
    pub(super) fn new(outer: &QueryContext<'s>, join: InnerHitsQuery<'s>) -> Result<Option<Self>> {
        let shard = outer.shard;
        let (link, scope) = match join.relation {
            Relation::Nested(path) => (
                shard
                    .schema
                    .mapping()
                    .is_nested(path)
                    .then_some(Link::Nested {
                        outer: outer.scope,
                        path,
                    }),
                Some(path),
            ),
            Relation::Child(name) => (Join::to_children(shard, name).map(Link::Join), None),
            Relation::Parent(name) => (Join::to_parent(shard, name).map(Link::Join), None),
        };
        let Some(link) = link else { return Ok(None) };
        let context = outer.separate(scope);
        let source = &join.request.source;
        Ok(Some(InnerHitsFetcher {
            name: join.name(),
            link,
            scorer: DocScorer::scoring(shard, &*join.query.build_on_shard(&context)?)?,
            ranking: Ranking::new(&context, source)?,
            readers: HashMap::new(),
            fetcher: Fetcher::new(
                context,
                source,
                Selector {
                    query: Some(join.query),
                    ..Selector::default()
                },
            )?,
        }))
    }

    /// Adds the inner hits of each top doc to its hit.
    pub(super) fn add_to(
        &mut self,
        top_docs: &[TopDoc],
        hits: &mut [Hit],
        budget: &mut InnerHitsBudget,
    ) -> Result<()> {
        let found = self.find(top_docs, budget)?;
        let all: Vec<TopDoc> = found
            .iter()
            .flat_map(|found| &found.top_docs)
            .cloned()
            .collect();
        let mut loaded = self.fetcher.fetch_within(&all, budget)?.into_iter();
        for (
            outer,
            Found {
                total,
                max_score,
                top_docs,
            },
        ) in hits.iter_mut().zip(found)
        {
            budget::tick();
            let identified = |hit: Hit| {
                if hit.nested.is_some() {
                    Hit {
                        id: outer.id.clone(),
                        ..hit
                    }
                } else {
                    hit
                }
            };
            let hits = loaded
                .by_ref()
                .take(top_docs.len())
                .map(|hit| (String::new(), identified(hit)))
                .collect();
            outer.inner_hits.push(InnerHits {
                name: self.name.to_owned(),
                total: Some(total),
                relation: TotalRelation::Equal,
                max_score,
                hits,
            });
        }
        Ok(())
    }

    fn find(&mut self, top_docs: &[TopDoc], budget: &mut InnerHitsBudget) -> Result<Vec<Found>> {
        let mut found = Vec::new();
        let mut batch = Vec::new();
        let mut counts = Vec::new();
        for top_doc in top_docs {
            let related = self.related(top_doc)?;
            budget::spend(16 + related.len());
            counts.push(related.len());
            batch.extend(related);
            if batch.len() < BATCH_DOCS && found.len() + counts.len() < top_docs.len() {
                continue;
            }
            let scores = self.scorer.scores(&batch)?;
            let mut scored = batch.drain(..).zip(scores);
            for count in counts.drain(..) {
                let matches: Vec<_> = scored
                    .by_ref()
                    .take(count)
                    .filter_map(|(address, score)| Some((address, score?)))
                    .collect();
                let best = self.rank(&matches)?;
                budget.spend(best.top_docs.len().max(1), count)?;
                found.push(best);
            }
        }
        Ok(found)
    }

    /// Returns the nested objects, the children or the parent of a hit, in index order.
    fn related(&self, top_doc: &TopDoc) -> Result<Vec<DocAddress>> {
        let leaf = segment_of(self.fetcher.context.shard, top_doc.address())?;
        let SegmentContext {
            shard,
            segment,
            ord,
            ..
        } = leaf;
        Ok(match &self.link {
            Link::Nested { outer, path } if is_below(path, *outer) => {
                let block = level(shard, segment, *outer)?.block_start(top_doc.doc)..top_doc.doc;
                level(shard, segment, Some(path))?
                    .within(block)
                    .map(|doc| DocAddress::new(ord, doc))
                    .collect()
            }
            Link::Join(join)
                if texts(leaf, &join.name_column, top_doc.doc)?
                    .iter()
                    .any(|name| join.from.contains(name)) =>
            {
                texts(leaf, &join.id_column, top_doc.doc)?
                    .first()
                    .map(|id| join.targets_of(shard, id))
                    .transpose()?
                    .unwrap_or_default()
            }
            _ => Vec::new(),
        })
    }

    fn rank(&mut self, matches: &[(DocAddress, Score)]) -> Result<Found> {
        let Fetcher {
            context, source, ..
        } = &self.fetcher;
        // Nested documents lack the sequence number that `_doc` sorts by, so they are all kept and
        // sorted by doc id afterwards.
        let by_doc_id = if context.scope.is_some() {
            source.sort.iter().position(|spec| spec.field == "_doc")
        } else {
            None
        };
        let limit = if by_doc_id.is_some() {
            matches.len()
        } else {
            source.from() + source.size()
        };
        let mut top_docs = Vec::new();
        for in_segment in matches.chunk_by(|(a, _), (b, _)| a.segment_ord == b.segment_ord) {
            let Some((first, _)) = in_segment.first() else {
                continue;
            };
            let leaf = segment_of(context.shard, *first)?;
            let readers = match self.readers.entry(leaf.ord) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(entry) => entry.insert(self.ranking.readers(context, leaf.segment)?),
            };
            let mut best = Best::new(limit);
            let seq_nos = leaf.view.numbers(leaf.segment, "_seq_no")?;
            for &(DocAddress { doc_id: doc, .. }, score) in in_segment {
                budget::tick();
                if let Some(keys) = self.ranking.keys_of(readers, doc, score, best.worst_key()) {
                    best.offer(Candidate {
                        keys,
                        seq_no: seq_no_of(seq_nos.as_deref(), doc),
                        segment: leaf.ord,
                        doc,
                        score,
                    });
                }
            }
            top_docs.extend(
                best.into_candidates()
                    .iter()
                    .map(|candidate| TopDoc::of(candidate, readers)),
            );
        }
        if let Some(position) = by_doc_id {
            top_docs
                .iter_mut()
                .for_each(|top_doc| top_doc.sort[position] = SortValue::Long(top_doc.doc.into()));
        }
        self.ranking.sort(&mut top_docs);
        let page = top_docs.into_iter().skip(source.from()).take(source.size());
        Ok(Found {
            total: matches.len() as u64,
            max_score: if source.shows_max_score() {
                matches.iter().map(|(_, score)| *score).reduce(Score::max)
            } else {
                None
            },
            // As in OpenSearch, sorted inner hits have no scores, and `track_scores` gives only the
            // highest.
            top_docs: page
                .map(|mut top_doc| {
                    if !source.is_by_score() {
                        top_doc.score = None;
                    }
                    top_doc.trimmed_for(source)
                })
                .collect(),
        })
    }
}
