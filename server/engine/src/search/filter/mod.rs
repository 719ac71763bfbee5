//! What a query matches, found without running it wherever columns, dictionaries and postings know.
//!
//! A [`Filter`] is a query without its scores, for one shard; [`Filter::open`] makes [`Matches`] of it for one segment, which tell
//! the matching documents of any block of 512. Whatever is not known here is asked of the index library, which finds documents one
//! by one.

mod column;
mod matcher;
mod postings;

pub(super) use matcher::NO_BLOCK;

use super::patience::Patience;
use super::query::{Between, Fitting, Glob, matching};
use super::sort_columns::{Spot, spot_of_address};
use super::sort_keys::index_error;
use crate::shard::columns::{Asked, BLOCK, BlockBits, KeptMatches, NumberColumn, SegmentView, first_bits, places};
use crate::shard::searcher::ShardSearcher;
use column::{AmongTexts, InColumn};
use matcher::{Any, Every, Found, Kept, Matcher, Not, Same, count, is_empty, scan};
use postings::Postings;
use std::net::Ipv6Addr;
use std::ops::Bound;
use std::sync::Arc;
use tandem_common::Result;
use tantivy::columnar::Cardinality;
use tantivy::fastfield::AliveBitSet;
use tantivy::query::{AllQuery, BooleanQuery, EmptyQuery, EnableScoring, Occur, Query as IndexQuery, TermQuery, Weight};
use tantivy::schema::Type;
use tantivy::{SegmentReader, Term};

/// In smaller segments matches are found too fast to be worth keeping.
const LARGE: u32 = 10_000;

/// A term that is so many times as frequent as another part of a filter is looked up in the column.
const FREQUENT: u32 = 4;

/// A query without its scores.
pub(super) enum Filter {
    /// All documents, or none.
    Same(bool),
    Term(Term),
    /// Numbers of a column from the first to the second.
    Numbers(String, (u64, u64), Between),
    /// Texts of a column.
    Texts(String, Between),
    /// Addresses of a column, the ends included.
    Addresses(String, (Ipv6Addr, Ipv6Addr), Between),
    /// Texts of a column that fit a pattern, and the same as a query of the library.
    Fitting(String, Glob, Arc<dyn IndexQuery>),
    /// A part that may come again in other searches, under its key.
    Recurring(Box<Filter>, Box<str>),
    Every(Vec<Filter>),
    Any(Vec<Filter>),
    Not(Box<Filter>),
    Library(Box<dyn Weight>),
}

/// How the blocks of a segment will be asked for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Order {
    /// From the first to the last.
    Ascending,
    /// Here and there.
    Any,
}

/// A segment of a searcher with what is kept open of it.
#[derive(Clone, Copy)]
pub(super) struct SegmentContext<'s> {
    pub(super) shard: &'s ShardSearcher,
    pub(super) segment: &'s SegmentReader,
    pub(super) view: &'s SegmentView,
    /// Its number in the searcher.
    pub(super) ord: u32,
}

impl<'s> SegmentContext<'s> {
    /// All segments.
    pub(super) fn all(shard: &'s ShardSearcher) -> impl Iterator<Item = SegmentContext<'s>> {
        let segments = shard.searcher.segment_readers().iter().zip(shard.views());
        (0..).zip(segments).map(|(ord, (segment, view))| SegmentContext { shard, segment, view, ord })
    }

    fn column_of(&self, term: &Term) -> Result<Option<Arc<NumberColumn>>> {
        self.view.numbers(self.segment, self.shard.schema.tantivy().get_field_name(term.field()))
    }
}

/// The number that a column has for a value of a numeric field.
fn number_of(term: &Term) -> Option<u64> {
    let value = term.value();
    let whole = value.as_u64().or_else(|| value.as_i64().map(tantivy::i64_to_u64));
    whole.or_else(|| value.as_f64().map(tantivy::f64_to_u64))
}

/// The first and the last number between bounds; the first is the higher one where there are none.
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
    /// What `query` matches in a shard.
    ///
    /// # Errors
    /// A query that does not fit the index.
    pub(super) fn of(shard: &ShardSearcher, query: &dyn IndexQuery) -> Result<Filter> {
        let query = matching(query);
        if query.is::<AllQuery>() {
            return Ok(Filter::Same(true));
        }
        if query.is::<EmptyQuery>() {
            return Ok(Filter::Same(false));
        }
        if let Some(term) = query.downcast_ref::<TermQuery>()
            && shard.schema.tantivy().get_field_entry(term.term().field()).is_indexed()
        {
            return Ok(Filter::Term(term.term().clone()));
        }
        if let Some(between) = query.downcast_ref::<Between>()
            && let Some(filter) = Self::between(shard, between)
        {
            return Ok(filter);
        }
        if let Some(fitting) = query.downcast_ref::<Fitting>() {
            let entry = shard.schema.tantivy().get_field_entry(fitting.field);
            if entry.is_fast() {
                return Ok(Filter::Fitting(entry.name().to_owned(), fitting.glob.clone(), Arc::clone(&fitting.inner)).recurring());
            }
        }
        if let Some(boolean) = query.downcast_ref::<BooleanQuery>()
            && let Some(filter) = Self::boolean(shard, boolean)?
        {
            return Ok(filter);
        }
        let scoring = EnableScoring::disabled_from_searcher(&shard.searcher);
        Ok(Filter::Library(query.weight(scoring).map_err(index_error)?))
    }

    /// Whether nothing of it has to be run.
    pub(super) fn is_known(&self) -> bool {
        match self {
            Filter::Same(_) | Filter::Term(_) | Filter::Numbers(..) | Filter::Texts(..) | Filter::Addresses(..) | Filter::Fitting(..) => {
                true
            }
            Filter::Every(parts) | Filter::Any(parts) => parts.iter().all(Filter::is_known),
            Filter::Not(inner) | Filter::Recurring(inner, _) => inner.is_known(),
            Filter::Library(_) => false,
        }
    }

    /// What tells this filter from others, where what it matches in a segment never changes.
    fn key(&self) -> Option<String> {
        let all = |parts: &[Filter]| parts.iter().map(Filter::key).collect::<Option<Vec<_>>>().map(|keys| keys.join(","));
        match self {
            Filter::Same(_) | Filter::Library(_) => None,
            Filter::Term(term) => Some(format!("{term:?}")),
            Filter::Numbers(path, bounds, _) => Some(format!("{path:?}{bounds:?}")),
            Filter::Texts(path, between) => Some(format!("{path:?}{between:?}")),
            Filter::Addresses(path, bounds, _) => Some(format!("{path:?}{bounds:?}")),
            Filter::Fitting(path, glob, _) => Some(format!("{path:?}{glob:?}")),
            Filter::Recurring(_, key) => Some(key.to_string()),
            Filter::Every(parts) => all(parts).map(|keys| format!("every({keys})")),
            Filter::Any(parts) => all(parts).map(|keys| format!("any({keys})")),
            Filter::Not(inner) => inner.key().map(|key| format!("not({key})")),
        }
    }

    /// The same, whose matches are kept once it has come often.
    pub(super) fn recurring(self) -> Filter {
        match self.key() {
            Some(key) => Filter::Recurring(Box::new(self), key.into()),
            None => self,
        }
    }

    /// What is known of a filter that comes again.
    fn kept(&self, key: &str, place: SegmentContext<'_>) -> Result<Option<Arc<KeptMatches>>> {
        if place.segment.max_doc() < LARGE {
            return Ok(None);
        }
        match place.view.filters.ask(key) {
            Asked::Seldom => Ok(None),
            Asked::Kept(matches) => Ok(Some(matches)),
            Asked::Often => {
                let documents = place.segment.max_doc();
                let mut matches = Matches { matcher: self.matcher(place, Order::Ascending)?, alive: None, documents, counted: Vec::new() };
                let blocks = (0..matches.blocks()).map(|block| matches.block(block)).collect::<Result<_>>()?;
                let matches = KeptMatches::new(blocks);
                matches.iter().for_each(|matches| place.view.filters.keep(key, matches));
                Ok(matches)
            }
        }
    }

    fn between(shard: &ShardSearcher, between: &Between) -> Option<Filter> {
        let term = match (&between.lower, &between.upper) {
            (Bound::Included(term) | Bound::Excluded(term), _) | (_, Bound::Included(term) | Bound::Excluded(term)) => term,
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
            return Some(Filter::Addresses(path, bounds, between.clone()).recurring());
        }
        let number = |bound: &Bound<Term>| match bound {
            Bound::Included(term) => number_of(term).map(Bound::Included),
            Bound::Excluded(term) => number_of(term).map(Bound::Excluded),
            Bound::Unbounded => Some(Bound::Unbounded),
        };
        let bounds = number_bounds(number(&between.lower)?, number(&between.upper)?);
        Some(Filter::Numbers(path, bounds, between.clone()))
    }

    fn boolean(shard: &ShardSearcher, query: &BooleanQuery) -> Result<Option<Filter>> {
        let (mut every, mut any, mut has_must) = (Vec::new(), Vec::new(), false);
        let wanted = query.get_minimum_number_should_match();
        let optional = query.clauses().iter().filter(|(occur, _)| *occur == Occur::Should).count();
        if wanted > 1 && wanted < optional {
            return Ok(None);
        }
        if wanted > optional {
            return Ok(Some(Filter::Same(false)));
        }
        for (occur, clause) in query.clauses() {
            let filter = Self::of(shard, &**clause)?;
            match occur {
                Occur::Must => {
                    has_must = true;
                    every.push(filter);
                }
                Occur::Should if wanted > 1 => {
                    has_must = true;
                    every.push(filter);
                }
                Occur::Should => any.push(filter),
                Occur::MustNot => every.push(Filter::Not(Box::new(filter))),
            }
        }
        if !any.is_empty() && (wanted == 1 || !has_must) {
            every.push(if any.len() == 1 { any.remove(0) } else { Filter::Any(any) });
        } else if !has_must {
            // Without anything that is asked for nothing matches.
            return Ok(Some(Filter::Same(false)));
        }
        if every.len() == 1 {
            return Ok(Some(every.remove(0)));
        }
        Ok(Some(Filter::Every(every.into_iter().map(Filter::recurring).collect())))
    }

    /// The matches in one segment, without its deleted documents.
    ///
    /// # Errors
    /// An index that cannot be read.
    pub(super) fn open<'s>(&self, place: SegmentContext<'s>, order: Order) -> Result<Matches<'s>> {
        let matcher = self.matcher(place, order)?;
        Ok(Matches { matcher, alive: place.segment.alive_bitset(), documents: place.segment.max_doc(), counted: Vec::new() })
    }

    fn matcher<'s>(&self, place: SegmentContext<'s>, order: Order) -> Result<Box<dyn Matcher + 's>> {
        let documents = place.segment.max_doc();
        let same = |matches: bool| Ok(Box::new(Same { matches, documents }) as Box<dyn Matcher>);
        let all = |parts: &[Filter]| parts.iter().map(|part| part.matcher(place, order)).collect::<Result<Vec<_>>>();
        match self {
            Filter::Same(matches) => same(*matches),
            Filter::Term(term) => {
                if order == Order::Any
                    && let Some(number) = number_of(term)
                    && let Some(column) = place.column_of(term)?.filter(|column| column.cardinality() == Cardinality::Full)
                {
                    return Ok(Box::new(InColumn::new(column, (number, number), documents)));
                }
                let index = place.segment.inverted_index(term.field()).map_err(index_error)?;
                match index.get_term_info(term)? {
                    Some(info) if info.doc_freq == documents => same(true),
                    Some(info) => Ok(Box::new(Postings::open(index, info)?)),
                    None => same(false),
                }
            }
            Filter::Numbers(path, bounds, between) => match place.view.numbers(place.segment, path)? {
                Some(column) if column.cardinality() == Cardinality::Multivalued => Self::scan(place, between),
                Some(column) if column.most() < bounds.0 || column.least() > bounds.1 => same(false),
                Some(column) if column.cardinality() == Cardinality::Full && column.least() >= bounds.0 && column.most() <= bounds.1 => {
                    same(true)
                }
                Some(column) => Ok(Box::new(InColumn::new(column, *bounds, documents))),
                None => same(false),
            },
            Filter::Texts(path, between) => match place.view.numbers(place.segment, path)?.zip(place.view.texts(place.segment, path)?) {
                Some((column, _)) if column.cardinality() == Cardinality::Multivalued => Self::scan(place, between),
                Some((column, texts)) => {
                    let bytes =
                        |bound: &Bound<Term>| bound.as_ref().map(|term| term.value().as_str().unwrap_or_default().as_bytes().to_vec());
                    let (lower, upper) = texts.dictionary().term_bounds_to_ord(bytes(&between.lower), bytes(&between.upper))?;
                    Ok(Box::new(InColumn::new(column, number_bounds(lower, upper), documents)))
                }
                None => same(false),
            },
            Filter::Addresses(path, (low, high), between) => match place.view.numbers(place.segment, path)? {
                Some(column) if column.cardinality() == Cardinality::Multivalued => Self::scan(place, between),
                Some(column) => {
                    // The first address that is there from `low` on, and the last one up to `high`.
                    let (Spot::At(first) | Spot::Before(first)) = spot_of_address(Some(&column), *low);
                    let codes = match spot_of_address(Some(&column), *high) {
                        Spot::At(last) => Some((first, last)),
                        Spot::Before(behind) => behind.checked_sub(1).map(|last| (first, last)),
                    };
                    match codes.filter(|(first, last)| first <= last) {
                        Some((first, last)) => Ok(match column.find_between(first, last) {
                            Some(blocks) => Box::new(Found::new(blocks)),
                            None => Box::new(InColumn::new(column, (first, last), documents)),
                        }),
                        None => same(false),
                    }
                }
                None => same(false),
            },
            Filter::Fitting(path, glob, query) => self.fitting((path, glob, query), place),
            Filter::Recurring(inner, key) => match inner.kept(key, place)? {
                Some(matches) => Ok(Box::new(Kept(matches))),
                None => inner.matcher(place, order),
            },
            Filter::Every(parts) => Ok(Box::new(Every::new(Self::cheapest(parts, all(parts)?, place)?))),
            Filter::Any(parts) => Ok(Box::new(Any(all(parts)?))),
            Filter::Not(inner) => Ok(Box::new(Not { inner: inner.matcher(place, order)?, documents })),
            Filter::Library(weight) => scan(&**weight, place.segment),
        }
    }

    /// Where a rare part leaves few documents to the others, the column of a frequent term tells of each sooner than its postings do.
    fn cheapest<'s>(
        parts: &[Filter],
        mut opened: Vec<Box<dyn Matcher + 's>>,
        place: SegmentContext<'s>,
    ) -> Result<Vec<Box<dyn Matcher + 's>>> {
        let rarest = opened.iter().map(|part| part.most()).min().unwrap_or(0);
        for (part, opened) in parts.iter().zip(&mut opened) {
            let part = if let Filter::Recurring(inner, _) = part { inner } else { part };
            if matches!(part, Filter::Term(_)) && !opened.is_kept() && opened.most() / FREQUENT > rarest {
                *opened = part.matcher(place, Order::Any)?;
            }
        }
        Ok(opened)
    }

    /// Only the dictionary is gone through, from where fitting texts begin.
    fn fitting<'s>(
        &self,
        (path, glob, query): (&str, &Glob, &Arc<dyn IndexQuery>),
        place: SegmentContext<'s>,
    ) -> Result<Box<dyn Matcher + 's>> {
        let documents = place.segment.max_doc();
        let opened = place.view.numbers(place.segment, path)?.zip(place.view.texts(place.segment, path)?);
        let Some((column, texts)) = opened else { return Ok(Box::new(Same { matches: false, documents })) };
        if column.cardinality() == Cardinality::Multivalued {
            let scoring = EnableScoring::disabled_from_searcher(&place.shard.searcher);
            return scan(&*query.weight(scoring).map_err(index_error)?, place.segment);
        }
        let dictionary = texts.dictionary();
        let first = glob.beginning().as_bytes();
        // No text has such a byte.
        let end = [first, &[u8::MAX]].concat();
        if glob.is_prefix() {
            let (lower, upper) = dictionary.term_bounds_to_ord(Bound::Included(first), Bound::Excluded(end.as_slice()))?;
            return Ok(Box::new(InColumn::new(column, number_bounds(lower, upper), documents)));
        }
        let mut chosen = vec![0_u64; dictionary.num_terms().div_ceil(64)];
        let mut terms = dictionary.range().ge(first).lt(&end).into_stream()?;
        while terms.advance() {
            let ord = terms.term_ord() as usize;
            if let Some(word) = chosen.get_mut(ord / 64).filter(|_| glob.fits(terms.key())) {
                *word |= 1 << (ord % 64);
            }
        }
        Ok(Box::new(AmongTexts::new(column, chosen, documents)))
    }

    fn scan<'s>(place: SegmentContext<'s>, query: &Between) -> Result<Box<dyn Matcher + 's>> {
        let scoring = EnableScoring::disabled_from_searcher(&place.shard.searcher);
        scan(&*query.weight(scoring).map_err(index_error)?, place.segment)
    }
}

/// A segment whose matches are found once somebody asks for them.
pub(super) struct Segment<'s> {
    pub(super) place: SegmentContext<'s>,
    filter: &'s Filter,
    order: Order,
    matches: Option<Matches<'s>>,
}

impl<'s> Segment<'s> {
    pub(super) fn new(place: SegmentContext<'s>, filter: &'s Filter, order: Order) -> Self {
        Segment { place, filter, order, matches: None }
    }

    /// Its matches.
    ///
    /// # Errors
    /// An index that cannot be read.
    pub(super) fn matches(&mut self) -> Result<&mut Matches<'s>> {
        match &mut self.matches {
            Some(matches) => Ok(matches),
            none => Ok(none.insert(self.filter.open(self.place, self.order)?)),
        }
    }
}

/// How many documents of all segments match; what lies beyond `limit` need not be exact.
///
/// # Errors
/// An index that cannot be read.
pub(super) fn count_matches(segments: &mut [Segment<'_>], limit: u64, patience: &Patience<'_>) -> Result<u64> {
    let mut by_size: Vec<&mut Segment<'_>> = segments.iter_mut().collect();
    // The largest one mostly has more than have to be counted.
    by_size.sort_by_key(|segment| std::cmp::Reverse(segment.place.segment.max_doc()));
    let mut total = 0;
    for segment in by_size {
        if total > limit || patience.ends() {
            break;
        }
        total += segment.matches()?.count(limit - total, patience)?;
    }
    Ok(total)
}

/// The matching documents of one segment.
pub(super) struct Matches<'s> {
    matcher: Box<dyn Matcher + 's>,
    alive: Option<&'s AliveBitSet>,
    documents: u32,
    /// The matches of the first blocks, as far as they were counted.
    counted: Vec<BlockBits>,
}

impl Matches<'_> {
    /// How many blocks the segment has.
    fn blocks(&self) -> usize {
        (self.documents as usize).div_ceil(BLOCK)
    }

    /// The first block from `block` on that may have a match, or [`NO_BLOCK`].
    pub(super) fn next(&mut self, block: usize) -> usize {
        if let Some(found) = self.counted.iter().skip(block).position(|bits| !is_empty(bits)) {
            return block + found;
        }
        let next = self.matcher.next(block.max(self.counted.len()));
        if next < self.blocks() { next } else { NO_BLOCK }
    }

    /// The matches of a block.
    ///
    /// # Errors
    /// An index that cannot be read.
    pub(super) fn block(&mut self, block: usize) -> Result<BlockBits> {
        self.among(block, first_bits((self.documents as usize).saturating_sub(block * BLOCK).min(BLOCK)))
    }

    /// Those of the documents of a block that match.
    ///
    /// # Errors
    /// An index that cannot be read.
    pub(super) fn among(&mut self, block: usize, mut bits: BlockBits) -> Result<BlockBits> {
        if let Some(known) = self.counted.get(block) {
            bits.iter_mut().zip(known).for_each(|(bits, known)| *bits &= known);
            return Ok(bits);
        }
        self.matcher.keep(block, &mut bits)?;
        if let Some(alive) = self.alive {
            let found = bits;
            for place in places(&found) {
                if !alive.is_alive(u32::try_from(block * BLOCK + place).unwrap_or(u32::MAX))
                    && let Some(word) = bits.get_mut(place / 64)
                {
                    *word &= !(1 << (place % 64));
                }
            }
        }
        Ok(bits)
    }

    /// Not many more documents than this match.
    pub(super) fn most(&self) -> u32 {
        self.matcher.most()
    }

    /// No fewer documents than this match.
    pub(super) fn least(&self) -> u32 {
        let deleted = self.alive.map_or(0, |alive| self.documents.saturating_sub(u32::try_from(alive.num_alive_docs()).unwrap_or(0)));
        self.matcher.least().saturating_sub(deleted)
    }

    /// How many documents match; what lies beyond `limit` need not be exact.
    ///
    /// # Errors
    /// An index that cannot be read.
    fn count(&mut self, limit: u64, patience: &Patience<'_>) -> Result<u64> {
        let least = u64::from(self.least());
        if least > limit || (self.alive.is_none() && self.matcher.least() == self.matcher.most()) {
            return Ok(least);
        }
        let mut total = 0;
        let mut block = self.next(0);
        while block != NO_BLOCK && total <= limit && !patience.ends() {
            let found = self.block(block)?;
            total += u64::from(count(&found));
            if block >= self.counted.len() {
                self.counted.resize(block, [0; BLOCK / 64]);
                self.counted.push(found);
            }
            block = self.next(block + 1);
        }
        Ok(total)
    }
}
