//! Scoring every match of a query, on two threads where that takes long and a processor is idle.
//!
//! Words that stand next to each other in few documents may be frequent each. So the documents that have all words of a phrase are found
//! first, block by block, and only in those their positions are compared.

use super::collect::Best;
use super::filter::{Filter, NO_BLOCK, Order, SegmentContext};
use super::patience::Patience;
use super::query::matching;
use super::sort_keys::index_error;
use crate::shard::columns::{BLOCK, NumberColumn, places, seq_no_of};
use crate::shard::searcher::ShardSearcher;
use std::ops::Range;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use tandem_common::{Error, Result};
use tantivy::query::{BooleanQuery, EnableScoring, Occur, PhraseQuery, Query as IndexQuery, TermQuery, Weight};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, DocSet, Score, SeekDangerResult};

/// The stack of a thread that searches. tantivy takes some 25 KB for each level of boolean queries, and a query string within nested
/// queries may have 350 levels. Only what is used of it is memory.
pub const STACK_BYTES: usize = 16 << 20;

/// With fewer documents a second thread costs more than it saves. Tests have few, and two threads all the same.
const LARGE: u32 = if cfg!(test) { 50 } else { 200_000 };

/// How many threads of the process search.
static SEARCHING: AtomicUsize = AtomicUsize::new(0);

/// A thread that searches.
pub(super) struct Searching;

impl Searching {
    pub(super) fn begin() -> Self {
        SEARCHING.fetch_add(1, Ordering::Relaxed);
        Searching
    }

    /// One more, if there is an idle processor.
    fn join() -> Option<Self> {
        static PROCESSORS: OnceLock<usize> = OnceLock::new();
        let processors = *PROCESSORS.get_or_init(|| std::thread::available_parallelism().map_or(1, usize::from));
        let one_more = Searching::begin();
        (SEARCHING.load(Ordering::Relaxed) <= processors).then_some(one_more)
    }
}

impl Drop for Searching {
    fn drop(&mut self) {
        SEARCHING.fetch_sub(1, Ordering::Relaxed);
    }
}

/// A query of which only the index library knows what it matches.
struct Unknown {
    weight: Box<dyn Weight>,
    /// What every match has.
    words: Option<Filter>,
}

impl Unknown {
    fn of(shard: &ShardSearcher, query: &dyn IndexQuery) -> Result<Unknown> {
        let weight = query.weight(EnableScoring::enabled_from_searcher(&shard.searcher)).map_err(index_error)?;
        let phrase = matching(query).downcast_ref::<PhraseQuery>();
        let words = phrase.map(|phrase| {
            let word = |term| (Occur::Must, Box::new(TermQuery::new(term, IndexRecordOption::Basic)) as Box<dyn IndexQuery>);
            Filter::of(shard, &BooleanQuery::new(phrase.phrase_terms().into_iter().map(word).collect()))
        });
        Ok(Unknown { weight, words: words.transpose()? })
    }
}

/// What was found in some segments.
pub(super) struct Scored {
    pub(super) total: u64,
    pub(super) max_score: Option<Score>,
    pub(super) best: Best,
    pub(super) timed_out: bool,
}

impl Scored {
    fn add(&mut self, place: SegmentContext<'_>, seq_nos: Option<&NumberColumn>, doc: DocId, score: Score) {
        self.total += 1;
        self.max_score = Some(self.max_score.map_or(score, |max| max.max(score)));
        if score >= self.best.score_wanted(i64::MIN) {
            self.best.offer_scored(seq_no_of(seq_nos, doc), (place.ord, doc, score));
        }
    }
}

/// The best `limit` documents by score, and how many match.
///
/// # Errors
/// A query that does not fit the index, and one that cannot be read.
pub(super) fn score_all(shard: &ShardSearcher, query: &dyn IndexQuery, limit: usize, patience: &Patience<'_>) -> Result<Scored> {
    let query = &Unknown::of(shard, query)?;
    let documents: u32 = SegmentContext::all(shard).map(|place| place.segment.max_doc()).sum();
    let helper = if documents < LARGE { None } else { Searching::join() };
    let (mut mine, mut theirs, mut before) = (Vec::new(), Vec::new(), 0);
    // The first half of the documents goes to this thread, wherever in a segment it ends.
    let half = if helper.is_some() { documents / 2 } else { documents };
    for place in SegmentContext::all(shard) {
        let end = place.segment.max_doc();
        let middle = half.saturating_sub(before).min(end);
        mine.push((place, 0..middle));
        theirs.push((place, middle..end));
        before += end;
    }
    let Some(helper) = helper else { return score_some(&mine, query, limit, patience) };
    let their_patience = patience.share();
    let (first, second) = std::thread::scope(|scope| {
        let other = std::thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, move || {
            let _helper = helper;
            score_some(&theirs, query, limit, &their_patience.patience())
        });
        other.map(|other| (score_some(&mine, query, limit, patience), other.join()))
    })?;
    let (mut first, second) = (first?, second.map_err(|_| Error::internal("a search ended in the middle"))??);
    first.total += second.total;
    first.max_score = first.max_score.into_iter().chain(second.max_score).reduce(Score::max);
    first.timed_out |= second.timed_out;
    second.best.into_candidates().into_iter().for_each(|candidate| first.best.offer(candidate));
    Ok(first)
}

fn score_some(parts: &[(SegmentContext<'_>, Range<DocId>)], query: &Unknown, limit: usize, patience: &Patience<'_>) -> Result<Scored> {
    let mut found = Scored { total: 0, max_score: None, best: Best::new(limit), timed_out: false };
    for (place, docs) in parts.iter().filter(|(_, docs)| !docs.is_empty()) {
        match &query.words {
            Some(words) => score_among(&mut found, (*place, docs), &*query.weight, words, patience)?,
            None => score_each(&mut found, (*place, docs), &*query.weight, patience)?,
        }
        if found.timed_out {
            break;
        }
    }
    Ok(found)
}

/// Scores what the library finds.
fn score_each(
    found: &mut Scored,
    (place, docs): (SegmentContext<'_>, &Range<DocId>),
    weight: &dyn Weight,
    patience: &Patience<'_>,
) -> Result<()> {
    let seq_nos = place.view.numbers(place.segment, "_seq_no")?;
    let alive = place.segment.alive_bitset();
    let mut scorer = weight.scorer(place.segment, 1.0).map_err(index_error)?;
    let mut doc = if scorer.doc() < docs.start { scorer.seek(docs.start) } else { scorer.doc() };
    while doc < docs.end {
        if alive.is_none_or(|alive| alive.is_alive(doc)) {
            found.add(place, seq_nos.as_deref(), doc, scorer.score());
        }
        if found.total.is_multiple_of(BLOCK as u64) && patience.ends() {
            found.timed_out = true;
            return Ok(());
        }
        doc = scorer.advance();
    }
    Ok(())
}

/// Scores those that have what every match has, if they do match.
fn score_among(
    found: &mut Scored,
    (place, docs): (SegmentContext<'_>, &Range<DocId>),
    weight: &dyn Weight,
    words: &Filter,
    patience: &Patience<'_>,
) -> Result<()> {
    let seq_nos = place.view.numbers(place.segment, "_seq_no")?;
    let mut matches = words.open(place, Order::Ascending)?;
    let mut scorer = None;
    let mut block = matches.next(docs.start as usize / BLOCK);
    while block != NO_BLOCK && block * BLOCK < docs.end as usize {
        if patience.ends() {
            found.timed_out = true;
            return Ok(());
        }
        let first = u32::try_from(block * BLOCK).unwrap_or(u32::MAX);
        for doc in places(&matches.block(block)?).map(|at| first + at as u32).filter(|doc| docs.contains(doc)) {
            // Without looking for the next match where this is none.
            let (reached, scorer) = match &mut scorer {
                Some(scorer) => (DocSet::seek_danger(scorer, doc), scorer),
                none => {
                    let (reached, opened) = weight.scorer_danger(place.segment, doc, 1.0).map_err(index_error)?;
                    (reached, none.insert(opened))
                }
            };
            if reached == SeekDangerResult::Found {
                found.add(place, seq_nos.as_deref(), doc, scorer.score());
            }
        }
        block = matches.next(block + 1);
    }
    Ok(())
}
