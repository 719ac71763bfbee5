//! Fast path for a plain `terms` aggregation on a keyword field, ordered by count. Only candidate
//! terms are read from the dictionary.
//!
//! Each segment counts by its own term ordinals, and the counts are added up by global ordinal.
//! Without global ordinals, or if all counts are cached, each segment lists its top terms instead.
//! A term that could be in the shard's top is looked up in the segments that did not list it. If an
//! unlisted term could still reach the top, as among terms of about equal frequency, the
//! dictionaries are merged in order.

use crate::aggregations::collector::{Batch, Collector, CollectorContext, Plan, each_list};
use crate::aggregations::format::Format;
use crate::aggregations::memory::Memory;
use crate::aggregations::order::by_key;
use crate::aggregations::partial::{ALLOCATION_BYTES, Bucket, Buckets, Key, Partial};
use crate::aggregations::reading::Read;
use crate::aggregations::values::{ValuesField, ValuesKind};
use crate::dictionary::each_term;
use crate::filter::SegmentContext;
use crate::global_ordinals::GlobalOrdinals;
use crate::merged_terms::{TermList, TermSource, merge_terms};
use foldhash::fast::RandomState;
use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::columns::NumberColumn;
use tandem_index::columns::TextColumn;
use tandem_index::searcher::ShardSearcher;
use tantivy::DocId;

/// Estimated memory per term while the lists are merged.
const TEXT_BYTES: usize = 160;
/// Looking up one term takes as long as merging this many.
const TERMS_PER_LOOKUP: usize = 50;

/// The cache key of a segment's doc counts for the terms of a column.
#[derive(PartialEq, Eq, Hash)]
struct CountsByTerm(String);

/// The cache key of a segment's most frequent terms.
#[derive(PartialEq, Eq, Hash)]
struct FullestTerms {
    column: String,
    wanted: usize,
}

/// Whether the field supports this fast path.
pub(super) fn fits(field: &ValuesField) -> bool {
    field.kind == ValuesKind::Text
        && field.column.is_some()
        && field.flat_path.is_none()
        && field.missing.is_none()
}

/// Creates a collector that returns the top `keep` terms. It supports only one owning bucket.
pub(super) fn collector<'s>(
    field: ValuesField,
    keep: usize,
    building: &CollectorContext<'s>,
) -> Box<dyn Collector + 's> {
    let memory = Arc::clone(&building.memory);
    Box::new(TopKeywords {
        shard: building.query.shard,
        field,
        keep,
        segments: Vec::new(),
        is_counted: false,
        read: Read::default(),
        memory,
        plan: Rc::clone(&building.plan),
    })
}

/// A segment's doc counts by term ordinal.
struct Counted {
    column: TextColumn,
    ords: Arc<NumberColumn>,
    /// The segment's ordinal.
    ord: usize,
    counts: Arc<Vec<u32>>,
    /// Whether all documents of the segment are counted.
    is_whole: bool,
}

/// A segment's top terms by doc count.
struct Fullest {
    /// Terms with their doc counts, sorted by term.
    texts: Vec<(Box<str>, u32)>,
    /// The highest doc count of an unlisted term; 0 if there is none.
    next: u32,
    /// The sum of the doc counts of all terms, listed or not.
    all: u64,
}

impl Fullest {
    fn bytes(&self) -> usize {
        self.texts
            .iter()
            .map(|(text, _)| text.len() + size_of::<(Box<str>, u32)>())
            .sum()
    }

    /// Returns a term's doc count, or `None` if the term is unlisted and the list is incomplete.
    fn count(&self, text: &str) -> Option<u32> {
        let found = self
            .texts
            .binary_search_by(|(known, _)| (**known).cmp(text));
        found
            .ok()
            .and_then(|at| self.texts.get(at))
            .map(|(_, count)| *count)
            .or((self.next == 0).then_some(0))
    }
}

struct TopKeywords<'s> {
    shard: &'s ShardSearcher,
    field: ValuesField,
    keep: usize,
    segments: Vec<Counted>,
    /// Whether the current segment has the field. If so, it is the last entry of `segments`.
    is_counted: bool,
    read: Read<u64>,
    memory: Arc<Memory>,
    plan: Rc<Plan>,
}

/// Counts documents by term ordinal.
fn count_all(ords: &NumberColumn, docs: &[DocId], read: &mut Read<u64>, counts: &mut [u32]) {
    change_counts(ords, docs, read, counts, |count| count + 1);
}

/// Changes the count of each term once for each of the documents that have it.
fn change_counts(
    ords: &NumberColumn,
    docs: &[DocId],
    read: &mut Read<u64>,
    counts: &mut [u32],
    change: impl Fn(u32) -> u32,
) {
    read.read(Some(ords), docs);
    read.dedup_each();
    for ord in &read.values {
        if let Some(count) = counts.get_mut(*ord as usize) {
            *count = change(*count);
        }
    }
}

/// Returns how many documents of a segment have each term of a column, deleted ones included. The
/// result is cached.
pub(super) fn documents_by_term(leaf: SegmentContext<'_>, name: &str) -> Result<Arc<Vec<u32>>> {
    let bytes = |counts: &Vec<u32>| size_of_val(counts.as_slice());
    leaf.view
        .derived
        .get(CountsByTerm(name.to_owned()), bytes, || {
            let opened = leaf
                .view
                .texts(leaf.segment, name)?
                .zip(leaf.view.numbers(leaf.segment, name)?);
            let Some((column, ords)) = opened else {
                return Ok(Vec::new());
            };
            let mut counts = vec![0; column.num_terms()];
            let mut read = Read::default();
            each_list(0..leaf.segment.max_doc(), &mut |docs| {
                count_all(&ords, docs, &mut read, &mut counts);
                Ok(())
            })?;
            Ok(counts)
        })
}

impl Counted {
    /// Makes room for the counts, unless there are some.
    fn allocate(&mut self, memory: &Memory) -> Result<()> {
        if self.counts.is_empty() {
            memory.take(self.column.num_terms() * size_of::<u32>())?;
            self.counts = Arc::new(vec![0; self.column.num_terms()]);
        }
        Ok(())
    }

    fn count(&self, ord: u64) -> u32 {
        self.counts.get(ord as usize).copied().unwrap_or(0)
    }

    /// Returns the `wanted` terms with the highest doc counts.
    fn top_terms(&self, wanted: usize) -> Result<Fullest> {
        let mut ords: Vec<u32> = (0..self.counts.len() as u32)
            .filter(|ord| self.count(u64::from(*ord)) > 0)
            .collect();
        let mut next = 0;
        if ords.len() > wanted {
            let rank = |ord: &u32| (Reverse(self.count(u64::from(*ord))), *ord);
            let (_, first_left, _) = ords.select_nth_unstable_by_key(wanted, rank);
            next = self.count(u64::from(*first_left));
            ords.truncate(wanted);
        }
        // Ordinal order is term order.
        ords.sort_unstable();
        let mut texts = Vec::with_capacity(ords.len());
        let mut keep =
            |ord, term: &[u8]| texts.push((String::from_utf8_lossy(term).into(), self.count(ord)));
        each_term(&self.column, ords.into_iter().map(u64::from), &mut keep)?;
        Ok(Fullest {
            texts,
            next,
            all: self.counts.iter().map(|count| u64::from(*count)).sum(),
        })
    }
}

/// Bounds on a term's doc count. `count` is the lower bound; each list that lacks the term can add
/// up to its `next`.
#[derive(Default)]
struct Known {
    count: u64,
    /// The sum of [`Fullest::next`] over the lists that contain the term.
    settled: u64,
}

/// The shard's top buckets.
struct First {
    /// Doc counts and terms, by descending count.
    buckets: Vec<(u64, String)>,
    /// Whether there are more terms. `others` is their total doc count.
    has_more: bool,
    others: u64,
}

impl TopKeywords<'_> {
    fn list_of(&self, segment: &Counted, wanted: usize) -> Result<Arc<Fullest>> {
        let leaf = SegmentContext::at(self.shard, segment.ord as u32);
        match (segment.is_whole, &self.field.column) {
            (true, Some(name)) => leaf.view.derived.get(
                FullestTerms {
                    column: name.to_owned(),
                    wanted,
                },
                Fullest::bytes,
                || segment.top_terms(wanted),
            ),
            _ => segment.top_terms(wanted).map(Arc::new),
        }
    }

    /// Returns the shard's top buckets from the lists of the segments, unless these leave it open
    /// or too many terms to look up.
    fn top_of_lists(&self) -> Result<Option<First>> {
        // Over-fetch, so that the lists are enough when the counts are skewed.
        let wanted = self.keep.saturating_add(1).saturating_mul(2);
        let texts: usize = self
            .segments
            .iter()
            .map(|segment| segment.column.num_terms().min(wanted))
            .sum();
        self.memory.take(texts * TEXT_BYTES)?;
        let lists = self
            .segments
            .iter()
            .map(|segment| self.list_of(segment, wanted))
            .collect::<Result<Vec<_>>>()?;
        let bound: u64 = lists.iter().map(|list| u64::from(list.next)).sum();
        let mut known = HashMap::<&str, Known, RandomState>::default();
        for list in &lists {
            for (text, count) in &list.texts {
                let known = known.entry(text).or_default();
                known.count += u64::from(*count);
                known.settled += u64::from(list.next);
            }
        }
        let has_more = known.len() > self.keep || bound > 0;
        let mut least: Vec<u64> = known.values().map(|known| known.count).collect();
        let last_kept = match self.keep.checked_sub(1).filter(|last| *last < least.len()) {
            Some(last) => {
                *least
                    .select_nth_unstable_by_key(last, |count| Reverse(*count))
                    .1
            }
            None => 0,
        };
        known.retain(|_, known| known.count + (bound - known.settled) >= last_kept);
        let lookups =
            known.values().filter(|known| known.settled < bound).count() * self.segments.len();
        if lookups * TERMS_PER_LOOKUP
            > self
                .segments
                .iter()
                .map(|segment| segment.counts.len())
                .sum()
        {
            return Ok(None);
        }
        let mut found = known
            .into_keys()
            .map(|text| Ok((self.count(text, &lists)?, text)))
            .collect::<Result<Vec<_>>>()?;
        found
            .sort_unstable_by(|(a, a_text), (b, b_text)| b.cmp(a).then_with(|| a_text.cmp(b_text)));
        // An unlisted term has at most `bound` documents, and could win a tie by term order. In one
        // segment the list has broken ties.
        let is_settled = bound == 0
            || lists.len() == 1
            || found
                .get(self.keep.saturating_sub(1))
                .is_some_and(|(worst, _)| *worst > bound);
        found.truncate(self.keep);
        let all: u64 = lists.iter().map(|list| list.all).sum();
        let shown: u64 = found.iter().map(|(count, _)| count).sum();
        let buckets = found
            .into_iter()
            .map(|(count, text)| (count, text.to_owned()))
            .collect();
        Ok(is_settled.then_some(First {
            buckets,
            has_more,
            others: all - shown,
        }))
    }

    /// Returns the shard's top buckets from all terms that have documents.
    fn top_of_merge(&self) -> Result<First> {
        let lists = self.segments.iter().map(|segment| -> TermList<'_> {
            (
                TermSource::Column(&segment.column),
                Box::new((0..segment.counts.len() as u64).filter(|ord| segment.count(*ord) > 0)),
            )
        });
        // The worst bucket is on top.
        let mut best = BinaryHeap::<(Reverse<u64>, String)>::new();
        let mut terms = 0;
        let mut all = 0;
        merge_terms(lists, &mut |term, holders| {
            let count: u64 = holders
                .iter()
                .map(|(list, ord)| u64::from(self.segments[*list].count(*ord)))
                .sum();
            (terms, all) = (terms + 1, all + count);
            if best.len() < self.keep
                || best
                    .peek()
                    .is_some_and(|(Reverse(worst), _)| count > *worst)
            {
                best.push((Reverse(count), String::from_utf8_lossy(term).into_owned()));
                if best.len() > self.keep {
                    best.pop();
                }
            }
        })?;
        let buckets: Vec<(u64, String)> = best
            .into_sorted_vec()
            .into_iter()
            .map(|(Reverse(count), text)| (count, text))
            .collect();
        Ok(First {
            has_more: terms > self.keep,
            others: all - buckets.iter().map(|(count, _)| count).sum::<u64>(),
            buckets,
        })
    }

    /// Returns the shard's top buckets by global ordinals, if the shard has them.
    fn top_of_ordinals(&self) -> Result<Option<First>> {
        let Some(name) = &self.field.column else {
            return Ok(None);
        };
        let Some(ordinals) =
            GlobalOrdinals::if_worthwhile(self.shard, name, self.plan.matches.get())?
        else {
            return Ok(None);
        };
        self.memory
            .take(ordinals.count as usize * size_of::<u32>())?;
        let mut sums = vec![0; ordinals.count as usize];
        for segment in &self.segments {
            budget::spend(segment.counts.len() / 64);
            ordinals.add_up(
                self.shard.searcher.segment_reader(segment.ord as u32),
                &segment.counts,
                &mut sums,
            );
        }
        // The worst bucket is on top.
        let mut best = BinaryHeap::new();
        let mut worst = 0;
        for (ordinal, count) in (0_u64..).zip(&sums) {
            if *count > worst {
                best.push((Reverse(*count), ordinal));
                if best.len() > self.keep {
                    worst = best.pop().map_or(0, |(Reverse(count), _)| count);
                }
            }
        }
        let term = |ordinal| {
            String::from_utf8_lossy(ordinals.term(ordinal).unwrap_or_default()).into_owned()
        };
        let buckets: Vec<(u64, String)> = best
            .into_sorted_vec()
            .into_iter()
            .map(|(Reverse(count), ordinal)| (count.into(), term(ordinal)))
            .collect();
        let others = sums.iter().map(|count| u64::from(*count)).sum::<u64>()
            - buckets.iter().map(|(count, _)| count).sum::<u64>();
        Ok(Some(First {
            buckets,
            has_more: others > 0,
            others,
        }))
    }

    fn top(&self) -> Result<First> {
        let ways = match self.segments.iter().all(|segment| segment.is_whole) {
            true => [Self::top_of_lists, Self::top_of_ordinals],
            false => [Self::top_of_ordinals, Self::top_of_lists],
        };
        ways.iter()
            .find_map(|way| way(self).transpose())
            .unwrap_or_else(|| self.top_of_merge())
    }

    /// Returns a term's doc count over all segments.
    fn count(&self, text: &str, lists: &[Arc<Fullest>]) -> Result<u64> {
        let mut count = 0;
        for (segment, list) in self.segments.iter().zip(lists) {
            count += u64::from(match list.count(text) {
                Some(known) => known,
                None => segment
                    .column
                    .dictionary()
                    .term_ord(text.as_bytes())?
                    .map_or(0, |ord| segment.count(ord)),
            });
        }
        Ok(count)
    }
}

impl Collector for TopKeywords<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        let Some(name) = &self.field.column else {
            return Ok(());
        };
        let opened = leaf
            .view
            .texts(leaf.segment, name)?
            .zip(leaf.view.numbers(leaf.segment, name)?);
        self.is_counted = opened.is_some();
        if let Some((column, ords)) = opened {
            self.segments.push(Counted {
                counts: Arc::default(),
                column,
                ords,
                ord: leaf.ord as usize,
                is_whole: false,
            });
        }
        Ok(())
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        if !self.is_counted {
            return Ok(());
        }
        let Some(segment) = self.segments.last_mut() else {
            return Ok(());
        };
        segment.allocate(&self.memory)?;
        count_all(
            &segment.ords,
            batch.docs,
            &mut self.read,
            Arc::make_mut(&mut segment.counts).as_mut_slice(),
        );
        Ok(())
    }

    fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        if !self.is_counted {
            return Ok(());
        }
        let Some(segment) = self.segments.last_mut() else {
            return Ok(());
        };
        let Some(name) = &self.field.column else {
            return Ok(());
        };
        let leaf = SegmentContext::at(self.shard, segment.ord as u32);
        let documents = leaf.segment.max_doc();
        if docs == (0..documents) {
            segment.counts = documents_by_term(leaf, name)?;
            segment.is_whole = true;
            return Ok(());
        }

        // A time filter cuts the first and the last segment. If it leaves most of one, the rest is
        // subtracted from the cached counts.
        let outside = documents as usize - docs.len();
        if 2 * (outside + segment.column.num_terms()) > docs.len() {
            return self.collect_lists(docs, owning);
        }
        let whole = documents_by_term(leaf, name)?;
        segment.allocate(&self.memory)?;
        let counts = Arc::make_mut(&mut segment.counts);
        counts
            .iter_mut()
            .zip(whole.iter())
            .for_each(|(count, whole)| *count += whole);
        let read = &mut self.read;
        let mut subtract = |docs: &[DocId]| {
            change_counts(&segment.ords, docs, read, counts, |count| {
                count.saturating_sub(1)
            });
            Ok(())
        };
        each_list(0..docs.start, &mut subtract)?;
        each_list(docs.end..documents, &mut subtract)
    }

    fn take(&mut self, _owning: u32) -> Result<Partial> {
        let First {
            buckets,
            has_more,
            others,
        } = self.top()?;
        // A list of exactly `keep` buckets counts as truncated, because the list alone does not
        // show whether it is complete.
        let is_whole = !has_more && buckets.len() < self.keep;
        let error = if is_whole {
            0
        } else {
            buckets.last().map_or(0, |(count, _)| *count)
        };
        self.memory.take(
            buckets
                .iter()
                .map(|(_, text)| size_of::<Bucket>() + text.len() + ALLOCATION_BYTES)
                .sum(),
        )?;
        let bucket = |(doc_count, text)| Bucket {
            key: Key::Text(text),
            doc_count,
            known_error: error,
            subs: Vec::new(),
        };
        let mut list: Vec<Bucket> = buckets.into_iter().map(bucket).collect();
        by_key(&mut list);
        Ok(Partial::Buckets(Buckets {
            list,
            format: Format::Text,
            others,
            error: Some(error),
            ..Buckets::default()
        }))
    }
}
