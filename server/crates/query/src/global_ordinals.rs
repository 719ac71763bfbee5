//! Global ordinals: numbers for the terms of a keyword column that are the same in all segments of
//! a searcher, and have the terms' order.
//!
//! They are cached with the shard. After a refresh only the dictionaries of the new segments are
//! read.

use crate::filter::SegmentContext;
use crate::merged_terms::{TermList, TermSource, Terms, merge_terms};
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tandem_common::env::memory;
use tandem_common::{Error, Result, budget};
use tandem_index::columns::NumberColumn;
use tandem_index::columns::TextColumn;
use tandem_index::searcher::ShardSearcher;
use tantivy::index::SegmentId;
use tantivy::{DocId, SegmentReader};

/// The terms of a column stay in memory if they take at most `1 / MEMORY_PART` of it.
const MEMORY_PART: u64 = 40;
/// The memory that is expected for a term before it has been read.
const TERM_BYTES: u64 = 48;
/// Resolving the term of one document without global ordinals takes about as long as merging this
/// many terms.
const TERMS_PER_DOCUMENT: u64 = 16;

/// Finding a term among the cached ones takes about as long as merging this many terms.
const TERMS_PER_LOOKUP: u64 = 4;

/// The cache key of the global ordinals of a column.
#[derive(PartialEq, Eq, Hash)]
struct OrdinalsOf(String);

/// The cache key of the number of documents that were read without them.
#[derive(PartialEq, Eq, Hash)]
struct ReadWithout(String);

pub(crate) struct GlobalOrdinals {
    column: String,
    /// The number of distinct terms.
    pub(crate) count: u32,
    /// The global ordinal of each segment ordinal.
    segments: HashMap<SegmentId, Arc<[u32]>>,
    /// `None` if they are too large.
    terms: Option<Arc<Terms>>,
    /// Whether a later segment is known to have a term that these lack.
    lacks_term: AtomicBool,
}

/// Reads the global ordinals of one segment.
pub(crate) struct SegmentOrdinals {
    column: Arc<NumberColumn>,
    global: Arc<[u32]>,
}

impl SegmentOrdinals {
    pub(crate) fn of(&self, doc: DocId) -> Option<usize> {
        self.global
            .get(self.column.first(doc)? as usize)
            .map(|ordinal| *ordinal as usize)
    }
}

/// The dictionaries of a column in a searcher, and the global ordinals that were last made for it.
struct Dictionaries<'s> {
    shard: &'s ShardSearcher,
    column: &'s str,
    segments: Vec<(SegmentId, TextColumn)>,
    cached: Option<Arc<GlobalOrdinals>>,
}

impl GlobalOrdinals {
    /// Returns the global ordinals of a column.
    pub(crate) fn of(shard: &ShardSearcher, column: &str) -> Result<Arc<Self>> {
        let dictionaries = Dictionaries::open(shard, column)?;
        if let Some(current) = dictionaries.current() {
            return Ok(current);
        }
        dictionaries
            .extend(u64::MAX)?
            .map_or_else(|| dictionaries.merge(), Ok)
    }

    /// Returns global ordinals that know their terms, for a search that reads this many documents.
    /// They are made only once the searches that went without them have cost as much.
    pub(crate) fn if_worthwhile(
        shard: &ShardSearcher,
        column: &str,
        documents: u64,
    ) -> Result<Option<Arc<Self>>> {
        let dictionaries = Dictionaries::open(shard, column)?;
        if let Some(current) = dictionaries.current() {
            return Ok(current.terms.is_some().then_some(current));
        }
        let terms = dictionaries.terms_to_merge();
        let was_too_large = dictionaries
            .cached
            .as_ref()
            .is_some_and(|cached| cached.terms.is_none());
        let largest = dictionaries
            .segments
            .iter()
            .map(|(_, texts)| texts.num_terms() as u64)
            .max()
            .unwrap_or(0);
        if was_too_large || largest.max(terms / 4) * TERM_BYTES > memory::total() / MEMORY_PART {
            return Ok(None);
        }
        let without =
            shard
                .across_segments
                .get(ReadWithout(column.to_owned()), size_of_val, || {
                    Ok::<_, Error>(AtomicU64::new(0))
                })?;
        let paid =
            (without.fetch_add(documents, Ordering::Relaxed) + documents) * TERMS_PER_DOCUMENT;
        if let Some(extended) = dictionaries.extend(paid)? {
            without.store(0, Ordering::Relaxed);
            return Ok(Some(extended));
        }
        if paid < terms {
            return Ok(None);
        }
        without.store(0, Ordering::Relaxed);
        Ok(Some(dictionaries.merge()?).filter(|merged| merged.terms.is_some()))
    }

    /// Returns `None` if no document of the segment has a value.
    pub(crate) fn open(
        &self,
        shard: &ShardSearcher,
        segment: &SegmentReader,
    ) -> Result<Option<SegmentOrdinals>> {
        let Some(global) = self.segments.get(&segment.segment_id()).cloned() else {
            return Ok(None);
        };
        Ok(shard
            .view(segment)
            .numbers(segment, &self.column)?
            .map(|column| SegmentOrdinals { column, global }))
    }

    /// Returns the global ordinal of each of a segment's ordinals.
    pub(crate) fn of_segment(&self, segment: &SegmentReader) -> Arc<[u32]> {
        self.segments
            .get(&segment.segment_id())
            .cloned()
            .unwrap_or_default()
    }

    /// Adds a segment's numbers for its terms to the sums by global ordinal.
    pub(crate) fn add_up(&self, segment: &SegmentReader, numbers: &[u32], sums: &mut [u32]) {
        self.of_segment(segment)
            .iter()
            .zip(numbers)
            .for_each(|(ordinal, number)| sums[*ordinal as usize] += number);
    }

    pub(crate) fn term(&self, ordinal: u64) -> Option<&[u8]> {
        self.terms.as_ref()?.get(usize::try_from(ordinal).ok()?)
    }

    /// Returns the ordinal of a term.
    pub(crate) fn find(&self, term: &[u8]) -> Option<u64> {
        let mut low = 0;
        let mut high = u64::from(self.count);
        while low < high {
            let middle = low.midpoint(high);
            if self.term(middle)? < term {
                low = middle + 1
            } else {
                high = middle
            }
        }
        (self.term(low)? == term).then_some(low)
    }

    fn bytes(&self) -> usize {
        self.segments
            .values()
            .map(|global| size_of_val(&**global))
            .sum::<usize>()
            + self.terms.as_deref().map_or(0, Terms::size)
    }
}

impl<'s> Dictionaries<'s> {
    fn open(shard: &'s ShardSearcher, column: &'s str) -> Result<Self> {
        let mut segments = Vec::new();
        for leaf in SegmentContext::all(shard) {
            segments.extend(
                leaf.view
                    .texts(leaf.segment, column)?
                    .map(|texts| (leaf.segment.segment_id(), texts)),
            );
        }
        Ok(Dictionaries {
            shard,
            column,
            segments,
            cached: shard.across_segments.find(&OrdinalsOf(column.to_owned())),
        })
    }

    /// Adds small new segments to the cached ordinals, unless they have a new term. Those that
    /// updates make seldom do. It may take as long as merging `terms_max` terms.
    fn extend(&self, terms_max: u64) -> Result<Option<Arc<GlobalOrdinals>>> {
        let Some(cached) = &self.cached else {
            return Ok(None);
        };
        let lookups: u64 = self
            .unknown()
            .map(|(_, texts)| texts.num_terms() as u64)
            .sum();
        let is_costly = lookups * TERMS_PER_LOOKUP > terms_max.min(u64::from(cached.count));
        if is_costly || cached.terms.is_none() || cached.lacks_term.load(Ordering::Relaxed) {
            return Ok(None);
        }
        let mut segments = HashMap::with_capacity(self.segments.len());
        for (id, texts) in &self.segments {
            if let Some(known) = self.known(id) {
                segments.insert(*id, Arc::clone(known));
                continue;
            }
            let mut global = Vec::new();
            let mut terms = texts.dictionary().stream()?;
            while terms.advance() {
                budget::tick();
                let Some(ordinal) = cached.find(terms.key()) else {
                    cached.lacks_term.store(true, Ordering::Relaxed);
                    return Ok(None);
                };
                global.push(ordinal as u32);
            }
            segments.insert(*id, Arc::<[u32]>::from(global));
        }
        let extended = Arc::new(GlobalOrdinals {
            column: self.column.to_owned(),
            count: cached.count,
            segments,
            terms: cached.terms.clone(),
            lacks_term: AtomicBool::new(false),
        });
        self.shard.across_segments.keep(
            OrdinalsOf(self.column.to_owned()),
            &extended,
            extended.bytes(),
        );
        Ok(Some(extended))
    }

    /// Returns the cached ordinals if they cover all segments.
    fn current(&self) -> Option<Arc<GlobalOrdinals>> {
        self.cached.clone().filter(|cached| {
            self.segments
                .iter()
                .all(|(id, _)| cached.segments.contains_key(id))
        })
    }

    /// Returns a segment's cached ordinals, if the cached terms can stand in for its dictionary.
    fn known(&self, id: &SegmentId) -> Option<&Arc<[u32]>> {
        self.cached
            .as_ref()
            .filter(|cached| cached.terms.is_some())?
            .segments
            .get(id)
    }

    fn unknown(&self) -> impl Iterator<Item = &(SegmentId, TextColumn)> {
        self.segments
            .iter()
            .filter(|(id, _)| self.known(id).is_none())
    }

    fn terms_to_merge(&self) -> u64 {
        let cached = self
            .cached
            .as_ref()
            .map_or(0, |cached| u64::from(cached.count));
        cached
            + self
                .unknown()
                .map(|(_, texts)| texts.num_terms() as u64)
                .sum::<u64>()
    }

    /// Merges the cached terms that a segment still has with the dictionaries of the other
    /// segments, and caches the result.
    fn merge(&self) -> Result<Arc<GlobalOrdinals>> {
        let none = Terms::default();
        let (old_terms, old_count) = self
            .cached
            .as_ref()
            .and_then(|old| Some((old.terms.as_deref()?, old.count)))
            .unwrap_or((&none, 0));
        let known: Vec<(SegmentId, &Arc<[u32]>)> = self
            .segments
            .iter()
            .filter_map(|(id, _)| Some((*id, self.known(id)?)))
            .collect();
        let mut is_used = vec![false; old_count as usize];
        known
            .iter()
            .flat_map(|(_, old)| old.iter())
            .for_each(|ordinal| is_used[*ordinal as usize] = true);
        let used = (0..)
            .zip(&is_used)
            .filter_map(|(ordinal, is_used)| is_used.then_some(ordinal));
        let mut lists: Vec<TermList<'_>> = vec![(TermSource::Memory(old_terms), Box::new(used))];
        let mut maps = vec![vec![0; old_count as usize]];
        for (_, texts) in self.unknown() {
            lists.push((
                TermSource::Column(texts),
                Box::new(0..texts.num_terms() as u64),
            ));
            maps.push(vec![0; texts.num_terms()]);
        }
        let mut count = 0;
        let mut terms = Some(Terms::default());
        let bytes_max = memory::total() / MEMORY_PART;
        merge_terms(lists.into_iter(), &mut |term, holders| {
            holders
                .iter()
                .for_each(|(list, ordinal)| maps[*list][*ordinal as usize] = count);
            count += 1;
            terms.iter_mut().for_each(|terms| terms.push(term));
            terms.take_if(|terms| terms.size() as u64 > bytes_max);
        })?;
        terms.iter_mut().for_each(Terms::shrink_to_fit);
        let renumbered = maps.remove(0);
        let kept = known.iter().map(|(id, old)| {
            (
                *id,
                old.iter()
                    .map(|ordinal| renumbered[*ordinal as usize])
                    .collect(),
            )
        });
        let segments = kept
            .chain(
                self.unknown()
                    .zip(maps)
                    .map(|((id, _), global)| (*id, global.into())),
            )
            .collect();
        let merged = Arc::new(GlobalOrdinals {
            column: self.column.to_owned(),
            count,
            segments,
            terms: terms.map(Arc::new),
            lacks_term: AtomicBool::new(false),
        });
        self.shard.across_segments.keep(
            OrdinalsOf(self.column.to_owned()),
            &merged,
            merged.bytes(),
        );
        Ok(merged)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::searches::{index_document, open};
    use serde_json::json;
    use tandem_mapping::{Mapping, MappingRules};

    fn terms_of(ordinals: &GlobalOrdinals, of: impl Iterator<Item = u32>) -> String {
        of.map(|ordinal| String::from_utf8_lossy(ordinals.term(ordinal.into()).unwrap()))
            .collect()
    }

    #[test]
    fn a_small_segment_needs_a_merge_only_for_a_new_term() {
        for (term, expected) in [("c", Some("c")), ("cc", None)] {
            let mapping = Mapping::parse(
                &json!({"properties": {"k": {"type": "keyword"}}}),
                &MappingRules::default(),
            )
            .unwrap();
            let shard = open(mapping, |schema, writer| {
                for (number, terms) in [json!(["a", "b", "c", "d"]), json!(term)]
                    .iter()
                    .enumerate()
                {
                    index_document(schema, writer, number, &json!({"k": terms}));
                    writer.commit().unwrap();
                }
            });
            let mut before = Dictionaries::open(&shard, "k").unwrap();
            before.segments.sort_by_key(|(_, texts)| texts.num_terms());
            let (small, _) = before.segments.remove(0);
            before.merge().unwrap();
            let after = Dictionaries::open(&shard, "k")
                .unwrap()
                .extend(u64::MAX)
                .unwrap();
            assert_eq!(
                after
                    .map(|after| terms_of(&after, after.segments[&small].iter().copied()))
                    .as_deref(),
                expected
            );
        }
    }

    #[test]
    fn a_refresh_adds_the_terms_of_new_segments_and_drops_those_of_old_ones() {
        let mapping = Mapping::parse(
            &json!({"properties": {"k": {"type": "keyword"}}}),
            &MappingRules::default(),
        )
        .unwrap();
        let shard = open(mapping, |schema, writer| {
            for (number, terms) in [["b", "d", "x"], ["a", "d", "e"], ["c", "e", "f"]]
                .iter()
                .enumerate()
            {
                index_document(schema, writer, number, &json!({"k": terms}));
                writer.commit().unwrap();
            }
        });
        let without = |term: &str| {
            let mut dictionaries = Dictionaries::open(&shard, "k").unwrap();
            dictionaries
                .segments
                .retain(|(_, texts)| texts.dictionary().term_ord(term).unwrap().is_none());
            dictionaries
        };
        let before = without("f").merge().unwrap();
        assert_eq!(terms_of(&before, 0..before.count), "abdex");
        let refreshed = without("x");
        assert_eq!(
            (refreshed.current().is_some(), refreshed.unknown().count()),
            (false, 1)
        );
        let after = refreshed.merge().unwrap();
        assert_eq!(terms_of(&after, 0..after.count), "acdef");
        let mut segments: Vec<String> = after
            .segments
            .values()
            .map(|global| terms_of(&after, global.iter().copied()))
            .collect();
        segments.sort();
        assert_eq!(segments, ["ade", "cef"]);
        assert_eq!(
            [b"a", b"b", b"f", b"g"].map(|term| after.find(term)),
            [Some(0), None, Some(4), None]
        );
    }
}
