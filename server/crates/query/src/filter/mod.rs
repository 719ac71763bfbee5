//! Finds a query's matches directly from doc values, term dictionaries and postings, without a
//! scorer where possible.
//!
//! A [`Filter`] is a non-scoring query for one shard. [`Filter::open`] returns its [`Matches`] in
//! one segment, which give random access to blocks of 512 documents. Unsupported queries fall back
//! to a tantivy scorer, which finds documents one by one.

mod addresses;
mod at_least;
mod column;
mod key;
mod matcher;
mod matches;
mod narrow_range;
mod phrase;
mod points;
mod postings;
mod probed;
mod scorer;

pub(crate) use column::keep_between;
pub(crate) use key::FilterKey;
pub(crate) use matcher::{NO_BLOCK, blocks_in};
pub(crate) use matches::{Matches, Segment, are_rare, count_matches};
pub(crate) use phrase::Phrase;
pub(crate) use scorer::ColumnRange;

use super::query::{Between, ColumnPredicate, ColumnRanges, DisMax, Fitting, Glob, matching};
use crate::query::automaton::AutomatonQuery;
use crate::query::combined_fields::CombinedTerm;
use crate::query::scoring::FormulaQuery;
use crate::sort::keys::index_error;
use crate::term_lookups::term_info;
use crate::term_queries::{TermQuery, TermSetQuery};
use at_least::AtLeast;
use column::{AmongTexts, InColumn};
use matcher::{Any, Every, Found, Matcher, Not, Same, scan};
use narrow_range::TermRange;
use phrase::VerifiedPhrase;
use postings::Postings;
use probed::Probed;
use std::net::Ipv6Addr;
use std::ops::Bound;
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::{BLOCK, CacheLookup, CachedMatches, NumberColumn, SegmentView};
use tandem_index::inverted::InvertedIndex;
use tandem_index::searcher::ShardSearcher;
use tantivy::columnar::Cardinality;
use tantivy::query::{
    AllQuery, BooleanQuery, EmptyQuery, EnableScoring, Occur, Query as IndexQuery, Weight,
};
use tantivy::schema::{Field, Type};
use tantivy::{SegmentReader, Term};

/// The minimum segment size for the filter cache. Smaller segments are too fast to search for
/// caching to pay off.
const LARGE: u32 = 10_000;

/// In a conjunction, a term more than this many times as frequent as the rarest clause is checked
/// against doc values.
const FREQUENT: u32 = 4;

/// A range of keywords goes through its postings only if they are this rare. They are all read at
/// once, whereas a rare clause beside the range would let a scan skip most of the column.
const DOCUMENTS_PER_KEYWORD_POSTING: usize = BLOCK;

/// A non-scoring query.
pub(crate) enum Filter {
    /// Matches all documents (`true`) or none (`false`).
    Same(bool),
    Term(Term),
    /// An inclusive numeric range over doc values.
    Numbers(String, (u64, u64)),
    /// A conjunction of such ranges, with the equivalent tantivy query for multi-valued columns.
    Ranges(ColumnRanges),
    /// A function of doc values.
    Predicate(ColumnPredicate),
    /// Any of many terms.
    Terms(Vec<Term>),
    /// A term range over doc values.
    Texts(String, Between),
    /// An inclusive IP range of a field with doc values.
    Addresses(String, (Ipv6Addr, Ipv6Addr)),
    /// A wildcard pattern over doc values, with the equivalent tantivy query as a fallback.
    Fitting(String, Glob, Arc<dyn IndexQuery>),
    /// A pattern over the term dictionary.
    Pattern(AutomatonQuery),
    /// A cacheable filter with its cache key.
    Recurring(Box<Filter>, Arc<FilterKey>),
    Every(Vec<Filter>),
    Any(Vec<Filter>),
    Not(Box<Filter>),
    /// At least this many of the parts: more than one, and not all.
    AtLeast(Vec<Filter>, usize),
    /// A phrase, with the filter for the documents that have all its words.
    Phrase(Arc<Phrase>, Box<Filter>),
    Library(Arc<dyn Weight>),
}

/// The order in which a segment's blocks will be accessed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Order {
    /// Sequential access.
    Ascending,
    /// Sequential access by one of several readers in a search. It does not count as a use of the
    /// filter for the cache.
    Sliced,
    /// Sequential access that skips most documents.
    Probing,
    /// Random access.
    Any,
}

/// A segment of a searcher, with its cached readers.
#[derive(Clone, Copy)]
pub(crate) struct SegmentContext<'s> {
    pub(crate) shard: &'s ShardSearcher,
    pub(crate) segment: &'s SegmentReader,
    pub(crate) view: &'s SegmentView,
    /// The segment's ordinal in the searcher.
    pub(crate) ord: u32,
}

impl<'s> SegmentContext<'s> {
    /// Returns all segments of the searcher.
    pub(crate) fn all(shard: &'s ShardSearcher) -> impl Iterator<Item = SegmentContext<'s>> {
        let segments = shard.searcher.segment_readers().iter().zip(shard.views());
        (0..)
            .zip(segments)
            .map(|(ord, (segment, view))| SegmentContext {
                shard,
                segment,
                view,
                ord,
            })
    }

    /// Returns the segment with this ordinal.
    pub(crate) fn at(shard: &'s ShardSearcher, ord: u32) -> Self {
        SegmentContext {
            shard,
            segment: shard.searcher.segment_reader(ord),
            view: &shard.views()[ord as usize],
            ord,
        }
    }

    /// Returns the terms and postings of a field.
    pub(crate) fn inverted_index(&self, field: Field) -> Result<Arc<InvertedIndex>> {
        self.view
            .inverted_index(self.segment, field)
            .map_err(index_error)
    }

    fn column_of(&self, term: &Term) -> Result<Option<Arc<NumberColumn>>> {
        let entry = self.shard.schema.tantivy().get_field_entry(term.field());
        if entry.is_fast() {
            self.view.numbers(self.segment, entry.name())
        } else {
            Ok(None)
        }
    }
}

/// Returns the raw doc value of a numeric term.
fn number_of(term: &Term) -> Option<u64> {
    let value = term.value();
    let whole = value
        .as_u64()
        .or_else(|| value.as_i64().map(tantivy::i64_to_u64));
    whole.or_else(|| value.as_f64().map(tantivy::f64_to_u64))
}

/// Converts bounds to an inclusive `(low, high)`. An empty range has `low > high`.
fn number_bounds(lower: Bound<u64>, upper: Bound<u64>) -> (u64, u64) {
    let none = (1, 0);
    let low = match lower {
        Bound::Included(low) => low,
        Bound::Excluded(u64::MAX) => return none,
        Bound::Excluded(low) => low + 1,
        Bound::Unbounded => 0,
    };
    let high = match upper {
        Bound::Included(high) => high,
        Bound::Excluded(0) => return none,
        Bound::Excluded(high) => high - 1,
        Bound::Unbounded => u64::MAX,
    };
    (low, high)
}

impl Filter {
    /// Converts `query` to a filter for a shard.
    ///
    /// # Errors
    /// A query that does not fit the index.
    pub(crate) fn of(shard: &ShardSearcher, query: &dyn IndexQuery) -> Result<Filter> {
        let query = matching(query);
        if query.is::<AllQuery>() {
            return Ok(Filter::Same(true));
        }
        if query.is::<EmptyQuery>() {
            return Ok(Filter::Same(false));
        }
        if let Some(term) = query.downcast_ref::<TermQuery>()
            && shard
                .schema
                .tantivy()
                .get_field_entry(term.term().field())
                .is_indexed()
        {
            return Ok(Filter::Term(term.term().clone()));
        }
        if let Some(between) = query.downcast_ref::<Between>()
            && let Some(filter) = Self::between(shard, between)
        {
            return Ok(filter);
        }
        if let Some(ranges) = query.downcast_ref::<ColumnRanges>() {
            return Ok(match ranges.ranges.as_slice() {
                [(path, bounds)] => Filter::Numbers(path.clone(), *bounds),
                _ => Filter::Ranges(ranges.clone()),
            });
        }
        if let Some(predicate) = query.downcast_ref::<ColumnPredicate>() {
            return Ok(Filter::Predicate(predicate.clone()).cacheable());
        }
        if query.is::<TermSetQuery>() {
            let mut terms = Vec::new();
            query.query_terms(&mut |term, _| terms.push(term.clone()));
            if terms.iter().all(|term| {
                shard
                    .schema
                    .tantivy()
                    .get_field_entry(term.field())
                    .is_indexed()
            }) {
                return Ok(Filter::Terms(terms));
            }
        }
        if let Some(pattern) = query.downcast_ref::<AutomatonQuery>() {
            return Ok(Filter::Pattern(pattern.clone()).cacheable());
        }
        if let Some(fitting) = query.downcast_ref::<Fitting>() {
            let entry = shard.schema.tantivy().get_field_entry(fitting.field);
            if entry.is_fast() {
                return Ok(Filter::Fitting(
                    entry.name().to_owned(),
                    fitting.glob.clone(),
                    Arc::clone(&fitting.inner),
                )
                .cacheable());
            }
            return Self::of(shard, &*fitting.inner);
        }
        if let Some(best) = query.downcast_ref::<DisMax>() {
            return Ok(Self::union(
                best.clauses
                    .iter()
                    .map(|clause| Self::of(shard, &**clause))
                    .collect::<Result<_>>()?,
            ));
        }
        if let Some(boolean) = query.downcast_ref::<BooleanQuery>() {
            return Self::boolean(shard, boolean);
        }
        if let Some(word) = CombinedTerm::within(query) {
            return Ok(Self::union(
                word.terms().cloned().map(Filter::Term).collect(),
            ));
        }
        if let Some((phrase, words)) = Phrase::with_words(query) {
            return Ok(Filter::Phrase(Arc::new(phrase), Box::new(words)));
        }
        if let Some(inner) = query
            .downcast_ref::<FormulaQuery>()
            .and_then(FormulaQuery::plain_matches)
        {
            return Self::of(shard, inner);
        }
        let scoring = EnableScoring::disabled_from_searcher(&shard.searcher);
        Ok(Filter::Library(
            query.weight(scoring).map_err(index_error)?.into(),
        ))
    }

    /// Whether the filter has no `Library` clause, which always needs a tantivy scorer.
    pub(crate) fn is_known(&self) -> bool {
        match self {
            Filter::Same(_)
            | Filter::Term(_)
            | Filter::Numbers(..)
            | Filter::Texts(..)
            | Filter::Addresses(..)
            | Filter::Fitting(..)
            | Filter::Pattern(_)
            | Filter::Ranges(_)
            | Filter::Predicate(_)
            | Filter::Phrase(..)
            | Filter::Terms(_) => true,
            Filter::Every(parts) | Filter::Any(parts) | Filter::AtLeast(parts, _) => {
                parts.iter().all(Filter::is_known)
            }
            Filter::Not(inner) | Filter::Recurring(inner, _) => inner.is_known(),
            Filter::Library(_) => false,
        }
    }

    /// Wraps a cacheable filter so that its matches are cached once it has been used often.
    pub(crate) fn cacheable(self) -> Filter {
        if matches!(self, Filter::Recurring(..)) {
            return self;
        }
        match FilterKey::of(&self) {
            Some(key) => Filter::Recurring(Box::new(self), key),
            None => self,
        }
    }

    /// Like [`Filter::cacheable`], unless the filter is as fast without the cache or already caches
    /// its parts.
    pub(crate) fn cacheable_if_costly(self) -> Filter {
        if matches!(
            self,
            Filter::Numbers(..) | Filter::Ranges(_) | Filter::Any(_)
        ) {
            self.cacheable()
        } else {
            self
        }
    }

    /// Returns the filter's cached matches in a segment, computing them first if it has now been
    /// used often enough.
    fn kept(
        &self,
        key: &Arc<FilterKey>,
        leaf: SegmentContext<'_>,
        order: Order,
    ) -> Result<Option<Arc<CachedMatches>>> {
        if leaf.segment.max_doc() < LARGE {
            return Ok(None);
        }
        if order == Order::Sliced {
            return Ok(leaf.view.filters.peek(key));
        }
        match leaf.view.filters.ask(key) {
            CacheLookup::Seldom => Ok(None),
            CacheLookup::Cached(matches) => Ok(Some(matches)),
            CacheLookup::Often => {
                let mut matches = self.open(leaf, Order::Ascending)?.with_deleted();
                let blocks = (0..matches.blocks())
                    .map(|block| matches.block(block))
                    .collect::<Result<_>>()?;
                Ok(Some(leaf.view.filters.keep(Arc::clone(key), blocks)))
            }
        }
    }

    fn between(shard: &ShardSearcher, between: &Between) -> Option<Filter> {
        let term = match (&between.lower, &between.upper) {
            (Bound::Included(term) | Bound::Excluded(term), _)
            | (_, Bound::Included(term) | Bound::Excluded(term)) => term,
            _ => return None,
        };
        let entry = shard.schema.tantivy().get_field_entry(term.field());
        if !entry.is_fast() {
            return None;
        }
        let path = entry.name().to_owned();
        if term.typ() == Type::Str {
            return Some(Filter::Texts(path, between.clone()));
        }
        if term.typ() == Type::IpAddr {
            let address = |bound: &Bound<Term>| match bound {
                Bound::Included(term) => term.value().as_ip_addr(),
                Bound::Excluded(_) | Bound::Unbounded => None,
            };
            let bounds = (address(&between.lower)?, address(&between.upper)?);
            return Some(Filter::Addresses(path, bounds).cacheable());
        }
        let number = |bound: &Bound<Term>| match bound {
            Bound::Included(term) => number_of(term).map(Bound::Included),
            Bound::Excluded(term) => number_of(term).map(Bound::Excluded),
            Bound::Unbounded => Some(Bound::Unbounded),
        };
        let bounds = number_bounds(number(&between.lower)?, number(&between.upper)?);
        Some(Filter::Numbers(path, bounds))
    }

    /// Returns the disjunction of `parts`, with the parts of nested disjunctions as its own.
    fn union(parts: Vec<Filter>) -> Filter {
        let mut flat = Vec::with_capacity(parts.len());
        for part in parts {
            match part {
                Filter::Any(nested) => flat.extend(nested),
                part => flat.push(part),
            }
        }
        if flat.len() == 1 {
            flat.remove(0)
        } else {
            Filter::Any(flat)
        }
    }

    fn boolean(shard: &ShardSearcher, query: &BooleanQuery) -> Result<Filter> {
        let count = |wanted: Occur| {
            query
                .clauses()
                .iter()
                .filter(|(occur, _)| *occur == wanted)
                .count()
        };
        // A boolean query without a positive clause matches nothing.
        let minimum = query
            .get_minimum_number_should_match()
            .max(usize::from(count(Occur::Must) == 0));
        if minimum > count(Occur::Should) {
            return Ok(Filter::Same(false));
        }
        let mut every = Vec::new();
        let mut optional = Vec::new();
        for (occur, clause) in query.clauses() {
            match occur {
                Occur::Must => every.push(Self::of(shard, &**clause)?),
                Occur::Should if minimum == 0 => {}
                Occur::Should => optional.push(Self::of(shard, &**clause)?),
                Occur::MustNot => every.push(Filter::Not(Box::new(Self::of(shard, &**clause)?))),
            }
        }
        match minimum {
            _ if minimum == optional.len() => every.extend(optional),
            1 => every.push(Self::union(optional)),
            _ => every.push(Filter::AtLeast(optional, minimum)),
        }
        if every.len() == 1 {
            return Ok(every.remove(0));
        }
        Ok(Filter::Every(
            every.into_iter().map(Filter::cacheable).collect(),
        ))
    }

    /// Returns the matches in one segment, excluding deleted documents.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(crate) fn open<'s>(&self, leaf: SegmentContext<'s>, order: Order) -> Result<Matches<'s>> {
        Ok(Matches::new(self.matcher(leaf, order)?, leaf))
    }

    fn matcher<'s>(&self, leaf: SegmentContext<'s>, order: Order) -> Result<Box<dyn Matcher + 's>> {
        let documents = leaf.segment.max_doc();
        let same = |matches: bool| Ok(Box::new(Same { matches, documents }) as Box<dyn Matcher>);
        let all = |parts: &[Filter]| {
            parts
                .iter()
                .map(|part| part.matcher(leaf, order))
                .collect::<Result<Vec<_>>>()
        };
        match self {
            Filter::Same(matches) => same(*matches),
            Filter::Term(term) => {
                if order == Order::Any
                    && let Some(number) = number_of(term)
                    && let Some(column) = leaf
                        .column_of(term)?
                        .filter(|column| column.cardinality() == Cardinality::Full)
                {
                    return Ok(Box::new(InColumn::new(column, (number, number), documents)));
                }
                match term_info(leaf, term)? {
                    Some(info) if info.doc_freq == documents => same(true),
                    Some(info) => Ok(Box::new(Postings::open(leaf, term.field(), info)?)),
                    None => same(false),
                }
            }
            Filter::Terms(terms) => Ok(Box::new(postings::of_any(terms, leaf)?)),
            Filter::Numbers(path, bounds) => Ok(column::between(
                leaf.view.numbers(leaf.segment, path)?,
                *bounds,
                documents,
            )),
            Filter::Ranges(ColumnRanges { ranges, inner }) => {
                let columns = ranges
                    .iter()
                    .map(|(path, _)| leaf.view.numbers(leaf.segment, path))
                    .collect::<Result<Vec<_>>>()?;
                if columns
                    .iter()
                    .flatten()
                    .any(|column| column.cardinality() == Cardinality::Multivalued)
                {
                    return scan_query(&**inner, leaf);
                }
                let parts = columns
                    .into_iter()
                    .zip(ranges)
                    .map(|(column, (_, bounds))| column::between(column, *bounds, documents));
                Ok(Box::new(Every::new(parts.collect())))
            }
            Filter::Predicate(predicate) => {
                match leaf.view.numbers(leaf.segment, &predicate.path)? {
                    Some(column) => Ok(points::predicate_matcher(predicate, &column, leaf)),
                    None => same(false),
                }
            }
            Filter::Texts(path, between) => texts_between(path, between, leaf),
            Filter::Addresses(path, bounds) => addresses::matcher(path, *bounds, leaf),
            Filter::Pattern(pattern) => pattern_matcher(pattern, leaf),
            Filter::Fitting(path, glob, query) => self.fitting((path, glob, query), leaf),
            Filter::Recurring(inner, _) if inner.is_rare_term(leaf)? => inner.matcher(leaf, order),
            Filter::Recurring(inner, key) => match inner.kept(key, leaf, order)? {
                Some(matches) => Ok(Box::new(Found::cached(matches))),
                None => inner.matcher(leaf, order),
            },
            Filter::Every(parts) => Ok(Box::new(Every::new(Self::cheapest(
                parts,
                all(parts)?,
                leaf,
            )?))),
            Filter::Any(parts) => {
                let (rare, others) = postings::merge_rare_terms(parts, leaf)?;
                let mut opened = others
                    .into_iter()
                    .map(|part| part.matcher(leaf, order))
                    .collect::<Result<Vec<_>>>()?;
                if let Some(rare) = rare {
                    opened.push(Box::new(rare));
                }
                if opened.len() == 1 {
                    return Ok(opened.remove(0));
                }
                Ok(Box::new(Any::new(opened)))
            }
            Filter::AtLeast(parts, minimum) => Ok(Box::new(AtLeast::new(all(parts)?, *minimum))),
            Filter::Phrase(phrase, words) => Ok(Box::new(VerifiedPhrase::new(
                phrase,
                words.matcher(leaf, order)?,
                leaf,
            ))),
            Filter::Not(inner) => Ok(Box::new(Not {
                inner: inner.matcher(leaf, order)?,
                documents,
            })),
            Filter::Library(weight) if order == Order::Probing => {
                Ok(Box::new(Probed::open(weight, leaf.segment)?))
            }
            Filter::Library(weight) => scan(&**weight, leaf.segment),
        }
    }

    /// Whether this is a term that is in fewer documents than the segment has blocks. Its postings
    /// are read faster than a cached bitset.
    fn is_rare_term(&self, leaf: SegmentContext<'_>) -> Result<bool> {
        let Filter::Term(term) = self else {
            return Ok(false);
        };
        let documents = leaf.segment.max_doc();
        Ok(documents >= LARGE
            && term_info(leaf, term)?.is_none_or(|info| info.doc_freq < documents / BLOCK as u32))
    }

    /// Switches a conjunction's frequent terms from postings to doc values, which are faster when a
    /// rare clause leaves few candidates.
    fn cheapest<'s>(
        parts: &[Filter],
        mut opened: Vec<Box<dyn Matcher + 's>>,
        leaf: SegmentContext<'s>,
    ) -> Result<Vec<Box<dyn Matcher + 's>>> {
        let rarest = opened.iter().map(|part| part.most()).min().unwrap_or(0);
        for (part, opened) in parts.iter().zip(&mut opened) {
            let part = if let Filter::Recurring(inner, _) = part {
                inner
            } else {
                part
            };
            if matches!(part, Filter::Term(term) if number_of(term).is_some())
                && !opened.is_kept()
                && opened.most() / FREQUENT > rarest
            {
                *opened = part.matcher(leaf, Order::Any)?;
            }
        }
        Ok(opened)
    }

    /// Builds a wildcard matcher. For a single-valued column it scans only the dictionary terms
    /// with the pattern's literal prefix.
    fn fitting<'s>(
        &self,
        (path, glob, query): (&str, &Glob, &Arc<dyn IndexQuery>),
        leaf: SegmentContext<'s>,
    ) -> Result<Box<dyn Matcher + 's>> {
        let documents = leaf.segment.max_doc();
        let first = glob.literal_prefix().as_bytes();
        // 0xFF never occurs in UTF-8, so `end` sorts after every term with the prefix.
        let end = [first, &[u8::MAX]].concat();
        let bounds = (Bound::Included(first), Bound::Excluded(end.as_slice()));
        let range = TermRange {
            path,
            bounds,
            fits: &|term| glob.fits(term),
            documents_per_posting: DOCUMENTS_PER_KEYWORD_POSTING,
        };
        if !first.is_empty()
            && let Some(matcher) = range.matcher(leaf)?
        {
            return Ok(matcher);
        }

        let opened = leaf
            .view
            .numbers(leaf.segment, path)?
            .zip(leaf.view.texts(leaf.segment, path)?);
        let Some((column, texts)) = opened else {
            return Ok(Box::new(Same {
                matches: false,
                documents,
            }));
        };
        let is_multivalued = column.cardinality() == Cardinality::Multivalued;
        if let Some(pattern) = query.downcast_ref::<AutomatonQuery>()
            && (is_multivalued
                || (glob.literal_prefix().is_empty()
                    && pattern
                        .has_fast_infix_search(leaf.segment)
                        .map_err(index_error)?))
        {
            return pattern_matcher(pattern, leaf);
        }
        if is_multivalued {
            return scan_query(&**query, leaf);
        }

        let dictionary = texts.dictionary();
        if glob.is_prefix() {
            let (lower, upper) = dictionary.term_bounds_to_ord(bounds.0, bounds.1)?;
            return Ok(Box::new(InColumn::new(
                column,
                number_bounds(lower, upper),
                documents,
            )));
        }
        let mut chosen = vec![0_u64; dictionary.num_terms().div_ceil(64)];
        let mut terms = dictionary.range().ge(first).lt(&end).into_stream()?;
        while terms.advance() {
            let ord = terms.term_ord() as usize;
            if let Some(word) = chosen.get_mut(ord / 64)
                && glob.fits(terms.key())
            {
                *word |= 1 << (ord % 64);
            }
        }
        Ok(Box::new(AmongTexts::new(column, chosen, documents)))
    }
}

fn texts_between(
    path: &str,
    between: &Between,
    leaf: SegmentContext<'_>,
) -> Result<Box<dyn Matcher>> {
    let documents = leaf.segment.max_doc();
    let bounds = (
        between.lower.as_ref().map(Term::serialized_value_bytes),
        between.upper.as_ref().map(Term::serialized_value_bytes),
    );
    let range = TermRange {
        path,
        bounds,
        fits: &|_| true,
        documents_per_posting: DOCUMENTS_PER_KEYWORD_POSTING,
    };
    if let Some(matcher) = range.matcher(leaf)? {
        return Ok(matcher);
    }

    let opened = leaf
        .view
        .numbers(leaf.segment, path)?
        .zip(leaf.view.texts(leaf.segment, path)?);
    let Some((column, texts)) = opened else {
        return Ok(Box::new(Same {
            matches: false,
            documents,
        }));
    };
    let (lower, upper) = texts.dictionary().term_bounds_to_ord(bounds.0, bounds.1)?;
    Ok(Box::new(InColumn::new(
        column,
        number_bounds(lower, upper),
        documents,
    )))
}

fn pattern_matcher(pattern: &AutomatonQuery, leaf: SegmentContext<'_>) -> Result<Box<dyn Matcher>> {
    Ok(Box::new(Found::cached(
        pattern.matches(leaf.segment).map_err(index_error)?,
    )))
}

fn scan_query(query: &dyn IndexQuery, leaf: SegmentContext<'_>) -> Result<Box<dyn Matcher>> {
    scan(
        &*query
            .weight(EnableScoring::disabled_from_searcher(&leaf.shard.searcher))
            .map_err(index_error)?,
        leaf.segment,
    )
}
