//! The query phase: counts the matches on one shard and finds its top docs.

use super::aggregate::aggregate;
use super::aggregations::{Held, Limits, Partial};
use super::collect::{Best, Candidate};
use super::constant::same_score;
use super::fetch::docvalue_fields;
use super::filter::{Filter, Order, Segment, SegmentContext, count_matches};
use super::first::first_sequenced;
use super::index_sort::index_sort;
use super::key_reader::KeyReader;
use super::patience::{Patience, Wanted};
use super::query::{Query, QueryContext, without_nested};
use super::scored::{Scored, SplitQuery};
use super::search_after::keys_after;
use super::shard_order::best_value;
use super::sort::{SortSpec, SortValue};
use super::sort_keys::{SortKey, index_error};
use super::sorted::Sorting;
use super::source::{SearchSource, TrackTotalHits};
use super::stored_fields::StoredValues;
use super::threads::{Searching, score_all};
use crate::shard::columns::{BLOCK, seq_no_of};
use crate::shard::searcher::ShardSearcher;
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::MAX_RESULT_WINDOW;
use tandem_common::{Error, Result, Settings};
use tantivy::query::{EnableScoring, Query as IndexQuery, Weight};
use tantivy::{DocId, DocSet, Score, SegmentReader, TERMINATED};

/// Whether a total is exact.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TotalRelation {
    /// The total is exact.
    #[serde(rename = "eq")]
    Equal,
    /// The total is a lower bound.
    #[serde(rename = "gte")]
    AtLeast,
}

/// One of the top docs of a shard.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TopDoc {
    /// The position of its shard among the reduced results; 0 before the reduce.
    pub shard_position: u32,
    /// The segment ordinal in the searcher that found the document.
    pub segment: u32,
    /// The doc id within the segment.
    pub doc: u32,
    /// The score, if scores were requested.
    pub score: Option<f32>,
    /// The sort values; empty when sorting by score alone.
    pub sort: Vec<SortValue>,
    /// The sequence number of the last operation on the document.
    pub seq_no: i64,
}

/// The result of the query phase on one shard.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct QueryResult {
    /// The number of matches, capped by `track_total_hits`; `None` if they are not counted.
    pub total: Option<u64>,
    /// Whether `total` is exact.
    pub relation: TotalRelation,
    /// The highest score, if scores were requested and a document matched.
    pub max_score: Option<f32>,
    /// At most `from + size` top docs, best first.
    #[serde(rename = "winners")]
    pub top_docs: Vec<TopDoc>,
    /// Whether the search timed out.
    pub timed_out: bool,
    /// Whether `terminate_after` was reached.
    pub terminated_early: bool,
    /// The partial aggregation results, if any. Serialized separately, because JSON cannot represent all their numbers.
    #[serde(skip)]
    pub aggregations: Option<Vec<Partial>>,
    /// The memory held by `aggregations`.
    #[serde(skip)]
    pub held: Held,
    /// The shard's best value of the primary sort field, if shards are ordered by that field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub best_value: Option<SortValue>,
}

impl QueryResult {
    /// Returns the empty result of a skipped shard.
    pub fn nothing() -> Self {
        QueryResult {
            total: Some(0),
            relation: TotalRelation::Equal,
            max_score: None,
            top_docs: Vec::new(),
            timed_out: false,
            terminated_early: false,
            aggregations: None,
            held: Held::default(),
            best_value: None,
        }
    }
}

/// Finds the top docs of a shard.
///
/// `now_millis` is the value of `now` in date math. `settings` are the index settings.
///
/// # Errors
/// A window that is too large, and queries or sorts that do not fit the mapping.
pub fn query_phase(shard: &ShardSearcher, source: &SearchSource, now_millis: i64, settings: &Settings) -> Result<QueryResult> {
    query_phase_cancellable(shard, source, now_millis, settings, (&Limits::usual(), &Wanted::default()))
}

/// As `query_phase`, with aggregation limits and cancellation through `wanted`. The result of a cancelled search must not be used.
///
/// # Errors
/// As [`query_phase`].
pub fn query_phase_cancellable(
    shard: &ShardSearcher,
    source: &SearchSource,
    now_millis: i64,
    settings: &Settings,
    (limits, wanted): (&Limits, &Wanted),
) -> Result<QueryResult> {
    let _searching = Searching::begin();
    source.check()?;
    StoredValues::of_search(shard, source.stored_fields.as_ref())?;
    check_window(source, settings)?;
    let context = QueryContext::of(shard, settings, now_millis, source);
    docvalue_fields(&context, source)?;
    let all = Query::match_all();
    let matching = without_nested(&context, source.query.as_ref().unwrap_or(&all).build_on_shard(&context)?);
    let (aggregations, held) = aggregate(&context, &*matching, source, &limits.of_index(settings), wanted)?;
    let query = match &source.post_filter {
        Some(filter) => without_nested(&context, Query::filtered(source.query.as_ref(), filter)?.build_on_shard(&context)?),
        None => matching,
    };
    let by_score = source.is_by_score();
    let best_score = SortSpec::by("_score");
    let specs: &[SortSpec] = if by_score { std::slice::from_ref(&best_score) } else { &source.sort };
    let index_sort = index_sort(&context);
    let mut keys = specs.iter().map(|spec| SortKey::resolve(&context, spec)).collect::<Result<Vec<_>>>()?;
    if let Some(after) = &source.search_after {
        check_search_after(after, source, keys.len())?;
    }
    let limit = source.from() + source.size();
    let shows_scores = (by_score && source.size() > 0) || source.track_scores || keys.iter().any(SortKey::needs_score);
    let needs_scores = (limit > 0 && shows_scores) || source.min_score.is_some();
    let same_score = if needs_scores { same_score(&*query) } else { Some(0.0) };
    // Ties follow the index sort, except where that would prevent dynamic pruning by score.
    let is_sorted = !index_sort.is_empty() && (!by_score || (same_score.is_some() && source.search_after.is_none()));
    if is_sorted {
        if by_score {
            keys.clear();
        }
        // As a secondary key `_doc` only breaks ties. It then remains the sequence number, which is the same on every copy.
        keys.iter_mut().take(1).for_each(|first| first.follow(&index_sort));
        for spec in index_sort.iter().filter(|spec| specs.iter().all(|asked| asked.field != spec.field)) {
            keys.push(SortKey::resolve(&context, spec)?);
        }
    }
    let filter = Filter::of(shard, &*query)?;
    let best_value = if source.size() > 0 { best_value(&context, &source.sort)? } else { None };
    let mut search = Search {
        context,
        source,
        keys,
        by_score: by_score && !is_sorted,
        limit,
        needs_scores,
        count_limit: match source.track_total_hits() {
            TrackTotalHits::Exact => u64::MAX,
            TrackTotalHits::Off => 0,
            TrackTotalHits::UpTo(limit) => limit,
        },
        total: 0,
        max_score: None,
        ended: None,
        patience: Patience::new(wanted, source.timeout.map(|timeout| clock::now() + timeout)),
    };
    let mut top_docs = match same_score {
        Some(score) if search.is_plain() && search.knows_keys() => search.unscored(&filter, score)?,
        None if search.is_plain() && by_score && source.search_after.is_none() && filter.is_known() => search.scored(&filter, &*query)?,
        _ => search.scan(&*query)?,
    };
    sort_top_docs(search.keys.iter().map(SortKey::spec), &mut top_docs);
    top_docs.truncate(limit);
    top_docs.iter_mut().for_each(|top_doc| top_doc.sort.truncate(if by_score { 0 } else { specs.len() }));
    if !shows_scores {
        top_docs.iter_mut().for_each(|top_doc| top_doc.score = None);
    }
    let shows_max = limit > 0 && source.size() > 0 && (by_score || source.track_scores);
    let (total, relation) = counted(source.track_total_hits(), search.total);
    Ok(QueryResult {
        total,
        relation,
        max_score: search.max_score.filter(|_| shows_max),
        top_docs,
        timed_out: search.ended == Some(Ended::TimedOut),
        terminated_early: search.ended == Some(Ended::Enough),
        aggregations,
        held,
        best_value,
    })
}

/// Counts the matching documents, using default index settings.
///
/// # Errors
/// A query that does not fit the mapping.
pub fn count(shard: &ShardSearcher, query: Option<&Query>, now_millis: i64) -> Result<u64> {
    let settings = Settings::new();
    let context = QueryContext::new(shard, &settings, now_millis);
    let all = Query::match_all();
    let built = without_nested(&context, query.unwrap_or(&all).build_on_shard(&context)?);
    let filter = Filter::of(shard, &*built)?;
    let mut segments = segments(shard, &filter, Order::Ascending);
    count_matches(&mut segments, u64::MAX, &Patience::new(&Wanted::default(), None))
}

fn segments<'s>(shard: &'s ShardSearcher, filter: &'s Filter, order: Order) -> Vec<Segment<'s>> {
    SegmentContext::all(shard).map(|place| Segment::new(place, filter, order)).collect()
}

pub(super) fn counted(track: TrackTotalHits, total: u64) -> (Option<u64>, TotalRelation) {
    match track {
        TrackTotalHits::Off => (None, TotalRelation::AtLeast),
        TrackTotalHits::Exact => (Some(total), TotalRelation::Equal),
        TrackTotalHits::UpTo(limit) if total > limit => (Some(limit), TotalRelation::AtLeast),
        TrackTotalHits::UpTo(_) => (Some(total), TotalRelation::Equal),
    }
}

/// Sorts the top docs of one shard.
pub(super) fn sort_top_docs<'s>(specs: impl IntoIterator<Item = &'s SortSpec> + Clone, top_docs: &mut [TopDoc]) {
    top_docs.sort_by(|a, b| {
        compare_top_docs(specs.clone(), a, b).then_with(|| (a.seq_no, a.segment, a.doc).cmp(&(b.seq_no, b.segment, b.doc)))
    });
}

/// Compares by sort values alone.
pub(super) fn compare_top_docs<'s>(specs: impl IntoIterator<Item = &'s SortSpec>, a: &TopDoc, b: &TopDoc) -> Ordering {
    let mut by_values = specs.into_iter().zip(a.sort.iter().zip(&b.sort)).map(|(spec, (a, b))| spec.compare(a, b));
    by_values.find(|ordering| ordering.is_ne()).unwrap_or(Ordering::Equal)
}

fn check_window(source: &SearchSource, settings: &Settings) -> Result<()> {
    let window = MAX_RESULT_WINDOW.get(settings);
    let asked = source.from().saturating_add(source.size());
    if asked <= window {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "Result window is too large, from + size must be less than or equal to: [{window}] but was [{asked}]. See the scroll api for a more \
         efficient way to request large data sets. This limit can be set by changing the [index.max_result_window] index level setting."
    )))
}

fn check_search_after(after: &[serde_json::Value], source: &SearchSource, keys: usize) -> Result<()> {
    if source.sort.is_empty() {
        return Err(Error::illegal_argument("Sort must contain at least one field."));
    }
    if after.len() != keys {
        return Err(Error::illegal_argument(format!("search_after has {} value(s) but sort has {keys}.", after.len())));
    }
    Ok(())
}

/// Why collecting ended before the last document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ended {
    TimedOut,
    Enough,
}

/// A search on one shard.
struct Search<'c> {
    context: QueryContext<'c>,
    source: &'c SearchSource,
    keys: Vec<SortKey<'c>>,
    by_score: bool,
    limit: usize,
    needs_scores: bool,
    /// Beyond this the total need not be exact.
    count_limit: u64,
    total: u64,
    max_score: Option<Score>,
    ended: Option<Ended>,
    patience: Patience<'c>,
}

impl Search<'_> {
    /// Whether neither `min_score` nor `terminate_after` is set.
    fn is_plain(&self) -> bool {
        self.source.min_score.is_none() && self.source.terminate_after == 0
    }

    /// Whether constant-score matches can be ordered without scoring each one.
    fn knows_keys(&self) -> bool {
        (self.by_score && self.source.search_after.is_none()) || !self.keys.iter().any(SortKey::needs_score)
    }

    fn top_doc(&self, readers: &[KeyReader], candidate: &Candidate) -> TopDoc {
        TopDoc {
            shard_position: 0,
            segment: candidate.segment,
            doc: candidate.doc,
            score: self.needs_scores.then_some(candidate.score),
            sort: readers.iter().map(|reader| reader.value(candidate.doc, candidate.score)).collect(),
            seq_no: candidate.seq_no,
        }
    }

    fn readers(&self, segment: &SegmentReader) -> Result<Vec<KeyReader>> {
        self.keys.iter().map(|key| key.reader(&self.context, segment)).collect()
    }

    /// Finds the top docs when all matches have the same score, so that most can be skipped.
    fn unscored(&mut self, filter: &Filter, score: Score) -> Result<Vec<TopDoc>> {
        let is_first = self.by_score && self.source.search_after.is_none();
        let mut segments = segments(self.context.shard, filter, if is_first { Order::Ascending } else { Order::Any });
        // `max_score` is reported even past the last page, which requires knowing whether anything matches.
        if self.count_limit > 0 || (self.needs_scores && self.source.search_after.is_some()) {
            self.total = count_matches(&mut segments, self.count_limit, &self.patience)?;
        }
        let candidates = if self.limit == 0 {
            Vec::new()
        } else if is_first {
            first_sequenced(&mut segments, self.limit, &self.patience)?
        } else {
            let after = self.source.search_after.as_deref();
            Sorting { keys: &self.keys, after, limit: self.limit }.find(&self.context, &mut segments, &self.patience)?
        };
        self.max_score = (self.total > 0 || !candidates.is_empty()).then_some(score);
        if self.patience.was_over() {
            self.ended = Some(Ended::TimedOut);
        }
        let mut top_docs = Vec::with_capacity(candidates.len());
        for segment in &segments {
            let mut readers = None;
            for candidate in candidates.iter().filter(|candidate| candidate.segment == segment.place.ord) {
                let readers = match &mut readers {
                    Some(readers) => readers,
                    none => none.insert(self.readers(segment.place.segment)?),
                };
                top_docs.push(self.top_doc(readers, &Candidate { score, ..candidate.clone() }));
            }
        }
        Ok(top_docs)
    }

    /// Finds the top docs by visiting every match.
    fn scan(&mut self, query: &dyn IndexQuery) -> Result<Vec<TopDoc>> {
        if self.source.terminate_after < 0 {
            self.ended = Some(Ended::Enough);
            return Ok(Vec::new());
        }
        if self.is_plain() && self.by_score && self.needs_scores && self.source.search_after.is_none() {
            let found = score_all(self.context.shard, query, self.limit, &self.patience)?;
            (self.total, self.max_score) = (found.total, found.max_score);
            self.ended = found.timed_out.then_some(Ended::TimedOut);
            let candidates = found.best.into_candidates();
            return Ok(candidates.iter().map(|candidate| self.top_doc(&[KeyReader::Score], candidate)).collect());
        }
        let searcher = &self.context.shard.searcher;
        let scoring = match self.needs_scores {
            true => EnableScoring::enabled_from_searcher(searcher),
            false => EnableScoring::disabled_from_searcher(searcher),
        };
        let weight = query.weight(scoring).map_err(index_error)?;
        let mut top_docs = Vec::new();
        for place in SegmentContext::all(self.context.shard) {
            let readers = self.readers(place.segment)?;
            let best = self.every(&*weight, place, &readers)?;
            top_docs.extend(best.into_candidates().iter().map(|candidate| self.top_doc(&readers, candidate)));
            if self.ended.is_some() {
                break;
            }
        }
        Ok(top_docs)
    }

    /// Finds the top docs by score when `filter` can determine the matches without running the query.
    fn scored(&mut self, filter: &Filter, query: &dyn IndexQuery) -> Result<Vec<TopDoc>> {
        let shard = self.context.shard;
        let mut segments = segments(shard, filter, Order::Ascending);
        self.total = count_matches(&mut segments, self.count_limit, &self.patience)?;
        let split = SplitQuery::of(shard, query)?;
        let mut scored = Scored::new(shard, &split, self.limit, &self.patience)?;
        let are_filtered = split.are_filtered(&mut segments, (self.total <= self.count_limit).then_some(self.total))?;
        for segment in &mut segments {
            if are_filtered { scored.among(segment)? } else { scored.leading(segment.place)? }
        }
        let candidates = scored.best.into_candidates();
        if self.patience.was_over() {
            self.ended = Some(Ended::TimedOut);
        }
        self.max_score = candidates.iter().map(|candidate| candidate.score).reduce(Score::max);
        Ok(candidates.iter().map(|candidate| self.top_doc(&[KeyReader::Score], candidate)).collect())
    }

    fn every(&mut self, weight: &dyn Weight, place: SegmentContext<'_>, readers: &[KeyReader]) -> Result<Best> {
        let mut best = Best::new(self.limit);
        let after = keys_after(&self.keys, readers, self.source.search_after.as_deref())?;
        let seq_nos = place.view.numbers(place.segment, "_seq_no")?;
        let alive = place.segment.alive_bitset();
        let mut scorer = weight.scorer(place.segment, 1.0).map_err(index_error)?;
        let mut doc = scorer.doc();
        while doc != TERMINATED {
            if alive.is_none_or(|alive| alive.is_alive(doc)) {
                let score = if self.needs_scores { scorer.score() } else { 0.0 };
                if self.source.min_score.is_none_or(|min| score >= min) {
                    // Report early termination only if there is another match.
                    if self.is_enough() {
                        self.ended = Some(Ended::Enough);
                        break;
                    }
                    self.total += 1;
                    self.max_score = Some(self.max_score.map_or(score, |max| max.max(score)));
                    self.offer(&mut best, readers, after.as_deref(), (place.ord, doc, score), || seq_no_of(seq_nos.as_deref(), doc));
                }
            }
            if self.total.is_multiple_of(BLOCK as u64) && self.patience.ends() {
                self.ended = Some(Ended::TimedOut);
                break;
            }
            doc = scorer.advance();
        }
        Ok(best)
    }

    fn offer(
        &self,
        best: &mut Best,
        readers: &[KeyReader],
        after: Option<&[u64]>,
        (segment, doc, score): (u32, DocId, Score),
        seq_no: impl FnOnce() -> i64,
    ) {
        let mut pairs = self.keys.iter().zip(readers);
        let Some((key, reader)) = pairs.next() else { return };
        let first_key = key.key(reader, doc, score);
        if best.refuses(first_key) {
            return;
        }
        let mut keys = smallvec::SmallVec::<[u64; 2]>::new();
        keys.push(first_key);
        keys.extend(pairs.map(|(key, reader)| key.key(reader, doc, score)));
        // Hits up to and including the `search_after` values belong to earlier pages.
        if after.is_some_and(|after| keys.as_slice() <= after) {
            return;
        }
        best.offer(Candidate { keys, seq_no: seq_no(), segment, doc, score });
    }

    /// Whether `terminate_after` documents have been collected.
    fn is_enough(&self) -> bool {
        let wanted = self.source.terminate_after;
        wanted != 0 && u64::try_from(wanted).is_ok_and(|wanted| self.total >= wanted)
    }
}
