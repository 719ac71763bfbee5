//! Scores every match of a query, on two threads if the shard is large and a CPU is idle.
//!
//! A rare phrase may consist of frequent terms. So the documents that contain all its terms are
//! found first, block by block, and positions are compared only in those.

use super::collect::Best;
use crate::deadline::Deadline;
use crate::filter::{Filter, NO_BLOCK, Order, SegmentContext};
use crate::query::matching;
use crate::query::scoring::{BatchScoring, FormulaQuery};
use crate::sort::keys::index_error;
use crate::term_queries::{PhraseQuery, TermQuery};
use crate::threads::Searching;
use std::ops::Range;
use tandem_common::{Result, budget};
use tandem_index::columns::{BLOCK, NumberColumn, seq_no_of, set_bits};
use tandem_index::searcher::ShardSearcher;
use tantivy::query::{BooleanQuery, EnableScoring, Occur, Query as IndexQuery, Weight};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, DocSet, Score, SeekDangerResult, u64_to_i64};

/// A query whose matches only tantivy can determine.
enum Unknown {
    Any(Box<dyn Weight>),
    /// With the conjunction of its terms: a superset of the matches.
    Phrase(Box<dyn Weight>, Filter),
    Formula(BatchScoring),
}

impl Unknown {
    fn of(shard: &ShardSearcher, query: &dyn IndexQuery) -> Result<Unknown> {
        if let Some(formula) = query.downcast_ref::<FormulaQuery>() {
            return BatchScoring::new(formula).map(Unknown::Formula);
        }
        let weight = query
            .weight(EnableScoring::enabled_from_searcher(&shard.searcher))
            .map_err(index_error)?;
        let Some(phrase) = matching(query).downcast_ref::<PhraseQuery>() else {
            return Ok(Unknown::Any(weight));
        };
        let word = |term| {
            (
                Occur::Must,
                Box::new(TermQuery::new(term, IndexRecordOption::Basic)) as Box<dyn IndexQuery>,
            )
        };
        Ok(Unknown::Phrase(
            weight,
            Filter::of(
                shard,
                &BooleanQuery::new(phrase.phrase_terms().into_iter().map(word).collect()),
            )?,
        ))
    }
}

/// The match count and top docs of part or all of a shard.
pub(crate) struct Scored {
    pub(crate) total: u64,
    pub(crate) max_score: Option<Score>,
    pub(crate) best: Best,
}

impl Scored {
    #[inline]
    fn add(
        &mut self,
        leaf: SegmentContext<'_>,
        seq_nos: Option<&NumberColumn>,
        doc: DocId,
        score: Score,
    ) {
        self.total += 1;
        self.max_score = Some(self.max_score.map_or(score, |max| max.max(score)));
        // The lowest sequence number of the block rejects most ties, without reading the document's
        // own sequence number.
        let lowest = || {
            seq_nos
                .and_then(|column| column.document_bounds(doc as usize / BLOCK).0)
                .map_or(i64::MIN, |(low, _)| u64_to_i64(low))
        };
        if score >= self.best.score_wanted(i64::MIN) && score > self.best.score_wanted(lowest()) {
            self.best
                .offer_scored(seq_no_of(seq_nos, doc), (leaf.ord, doc, score));
        }
    }
}

/// Returns the top `limit` documents by score, and the match count.
///
/// # Errors
/// A query that does not fit the index, or an index that cannot be read.
pub(crate) fn score_all(
    shard: &ShardSearcher,
    query: &dyn IndexQuery,
    limit: usize,
    deadline: &Deadline,
) -> Result<Scored> {
    let query = &Unknown::of(shard, query)?;
    let documents: u32 = SegmentContext::all(shard)
        .map(|leaf| leaf.segment.max_doc())
        .sum();
    let helper = if documents < shard.thresholds.parallel_documents_min {
        None
    } else {
        Searching::join()
    };
    let mut mine = Vec::new();
    let mut theirs = Vec::new();
    let mut before = 0;
    // This thread takes the first half of the documents. The split may fall inside a segment.
    let half = if helper.is_some() {
        documents / 2
    } else {
        documents
    };
    for leaf in SegmentContext::all(shard) {
        let end = leaf.segment.max_doc();
        let middle = half.saturating_sub(before).min(end);
        mine.push((leaf, 0..middle));
        theirs.push((leaf, middle..end));
        before += end;
    }
    let Some(helper) = helper else {
        return score_some(&mine, query, limit, deadline);
    };
    let (mut first, second) = helper.beside(
        || score_some(&mine, query, limit, deadline),
        move || score_some(&theirs, query, limit, deadline),
    )?;
    first.total += second.total;
    first.max_score = first
        .max_score
        .into_iter()
        .chain(second.max_score)
        .reduce(Score::max);
    second
        .best
        .into_candidates()
        .into_iter()
        .for_each(|candidate| first.best.offer(candidate));
    Ok(first)
}

fn score_some(
    parts: &[(SegmentContext<'_>, Range<DocId>)],
    query: &Unknown,
    limit: usize,
    deadline: &Deadline,
) -> Result<Scored> {
    let mut found = Scored {
        total: 0,
        max_score: None,
        best: Best::new(limit),
    };
    for (leaf, docs) in parts.iter().filter(|(_, docs)| !docs.is_empty()) {
        deadline.attempt(|| match query {
            Unknown::Any(weight) => score_each(&mut found, (*leaf, docs), &**weight, deadline),
            Unknown::Phrase(weight, words) => {
                score_among(&mut found, (*leaf, docs), &**weight, words, deadline)
            }
            Unknown::Formula(scoring) => {
                let seq_nos = leaf.view.numbers(leaf.segment, "_seq_no")?;
                scoring.score_each(*leaf, docs, deadline, |doc, score| {
                    found.add(*leaf, seq_nos.as_deref(), doc, score)
                })
            }
        })?;
        if deadline.was_over() {
            break;
        }
    }
    Ok(found)
}

/// Scores every live document that tantivy's scorer matches.
fn score_each(
    found: &mut Scored,
    (leaf, docs): (SegmentContext<'_>, &Range<DocId>),
    weight: &dyn Weight,
    deadline: &Deadline,
) -> Result<()> {
    let seq_nos = leaf.view.numbers(leaf.segment, "_seq_no")?;
    let alive = leaf.segment.alive_bitset();
    let mut scorer = weight.scorer(leaf.segment, 1.0).map_err(index_error)?;
    let mut doc = if scorer.doc() < docs.start {
        scorer.seek(docs.start)
    } else {
        scorer.doc()
    };
    while doc < docs.end {
        if alive.is_none_or(|alive| alive.is_alive(doc)) {
            found.add(leaf, seq_nos.as_deref(), doc, scorer.score());
        }
        if deadline.ends_at_document() {
            return Ok(());
        }
        doc = scorer.advance();
    }
    Ok(())
}

/// Checks each candidate from `words` against the query, and scores the matches.
fn score_among(
    found: &mut Scored,
    (leaf, docs): (SegmentContext<'_>, &Range<DocId>),
    weight: &dyn Weight,
    words: &Filter,
    deadline: &Deadline,
) -> Result<()> {
    let seq_nos = leaf.view.numbers(leaf.segment, "_seq_no")?;
    let mut matches = words.open(leaf, Order::Ascending)?;
    let mut scorer = None;
    let mut block = matches.next(docs.start as usize / BLOCK);
    while block != NO_BLOCK && block * BLOCK < docs.end as usize {
        if deadline.ends() {
            return Ok(());
        }
        let first = u32::try_from(block * BLOCK).unwrap_or(u32::MAX);
        for doc in set_bits(&matches.block(block)?)
            .map(|at| first + at as u32)
            .filter(|doc| docs.contains(doc))
        {
            budget::tick();
            // The `danger` variants do not advance to the next match if `doc` does not match.
            let (reached, scorer) = match &mut scorer {
                Some(scorer) => (DocSet::seek_danger(scorer, doc), scorer),
                none => {
                    let (reached, opened) = weight
                        .scorer_danger(leaf.segment, doc, 1.0)
                        .map_err(index_error)?;
                    (reached, none.insert(opened))
                }
            };
            if reached == SeekDangerResult::Found {
                found.add(leaf, seq_nos.as_deref(), doc, scorer.score());
            }
        }
        block = matches.next(block + 1);
    }
    Ok(())
}
