//! Caches what a run of filters makes of a term. Most words of a text are frequent ones, so a
//! stemmer sees few of them.
//!
//! The process has one table of 2 MiB, in which a term has one possible slot and replaces what is
//! there. A lookup must cost less than stemming, which rules out `common::cache` and any lock. So
//! each slot is a sequence lock, and whoever meets a writer has a miss.

use crate::chain::{Caching, Filter, FilterOutcome, WordFilter, reserve_for_filter};
use crate::charset::{COVERED_BYTES_MAX, covering_words};
use crate::passes;
use crate::token::Word;
use std::hash::BuildHasher as _;
use std::sync::Arc;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicU64, fence};

const SLOTS: usize = 1 << 15;
/// A longer sequence of filters is split into several runs.
const RUN_FILTERS_MAX: usize = 16;

static TABLE: [Slot; SLOTS] = [const { Slot::empty() }; SLOTS];
/// No run has the id 0, so no key is that of an empty slot.
static NEXT_RUN_ID: AtomicU64 = AtomicU64::new(1);

/// Returns filters that give the same tokens as `filters`, with a cache around each run that is
/// worth one.
pub(crate) fn with_caches(filters: &[Filter]) -> Vec<Filter> {
    let mut result = Vec::with_capacity(filters.len());
    let runs = filters.chunk_by(|one, next| cacheable(one).is_some() && cacheable(next).is_some());
    for run in runs.flat_map(|run| run.chunks(RUN_FILTERS_MAX)) {
        let members = run.iter().filter_map(cacheable);
        if members
            .clone()
            .any(|filter| filter.caching() == Caching::Wanted)
        {
            result.push(Filter::word(CachedRun {
                id: NEXT_RUN_ID.fetch_add(1, Relaxed),
                filters: members.cloned().collect(),
            }));
        } else {
            result.extend_from_slice(run);
        }
    }
    result
}

fn cacheable(filter: &Filter) -> Option<&Arc<dyn WordFilter>> {
    match filter {
        Filter::Word(filter) if filter.caching() != Caching::Never => Some(filter),
        _ => None,
    }
}

#[derive(Debug)]
struct CachedRun {
    id: u64,
    filters: Vec<Arc<dyn WordFilter>>,
}

impl WordFilter for CachedRun {
    fn apply(&self, word: &mut Word) -> FilterOutcome {
        let (Some([first, middle, last]), None) =
            (covering_words(word.text.as_bytes()), &word.morpheme)
        else {
            return self.run(word).0;
        };
        let key = [
            (self.id << 8) | (u64::from(word.keyword) << 7) | word.text.len() as u64,
            first,
            middle,
            last,
        ];
        let slot = &TABLE[foldhash::quality::FixedState::default()
            .hash_one((key[0], first, middle, last)) as usize
            % SLOTS];
        match slot.read(&key) {
            Some(entry) => entry.apply(word),
            None => self.run_and_store(word, slot, &key),
        }
    }
}

impl CachedRun {
    /// Also returns how many filters after the first have seen the token. The chain accounts for
    /// the first.
    fn run(&self, word: &mut Word) -> (FilterOutcome, usize) {
        for (number, filter) in self.filters.iter().enumerate() {
            if number > 0 {
                reserve_for_filter(word);
                passes::take(word.text.len());
            }
            if matches!(filter.apply(word), FilterOutcome::Dropped) {
                return (FilterOutcome::Dropped, number);
            }
        }
        (FilterOutcome::Kept, self.filters.len() - 1)
    }

    #[inline(never)]
    fn run_and_store(&self, word: &mut Word, slot: &Slot, key: &Key) -> FilterOutcome {
        let original_length = word.text.len();
        let mut text = [0; COVERED_BYTES_MAX];
        text[..original_length].copy_from_slice(word.text.as_bytes());
        let (outcome, passes) = self.run(word);
        let result = word.text.as_bytes();
        if result.len() <= COVERED_BYTES_MAX {
            let flags = (u8::from(matches!(outcome, FilterOutcome::Dropped)) * IS_DROPPED)
                | (u8::from(word.keyword) * IS_KEYWORD)
                | (u8::from(text[..original_length].starts_with(result)) * IS_PREFIX);
            text[..result.len()].copy_from_slice(result);
            slot.write(
                key,
                &Entry {
                    flags,
                    length: result.len() as u8,
                    passes: passes as u8,
                    text,
                },
            );
        }
        outcome
    }
}

/// The run, the keyword mark and the length of a term in one word, and then its bytes.
type Key = [u64; 4];

const IS_DROPPED: u8 = 1;
const IS_KEYWORD: u8 = 2;
/// The result is the start of the term, so nothing needs to be copied.
const IS_PREFIX: u8 = 4;

/// What a run has made of a term.
struct Entry {
    flags: u8,
    length: u8,
    passes: u8,
    text: [u8; COVERED_BYTES_MAX],
}

impl Entry {
    #[inline]
    fn apply(&self, word: &mut Word) -> FilterOutcome {
        passes::take_many(usize::from(self.passes));
        if self.flags & IS_DROPPED != 0 {
            return FilterOutcome::Dropped;
        }
        word.keyword = self.flags & IS_KEYWORD != 0;
        let length = usize::from(self.length);
        if self.flags & IS_PREFIX == 0 {
            word.text.clear();
            word.text.push_str(
                std::str::from_utf8(&self.text[..length])
                    .expect("an entry is the copy of a string"),
            );
        } else {
            word.text.truncate(length);
        }
        FilterOutcome::Kept
    }
}

/// The lowest bit of a slot's sequence number, which is odd during a write.
const WRITING: u64 = 1 << 24;

/// One line of the CPU cache.
#[repr(align(64))]
struct Slot {
    /// The sequence number, above the three small fields of the entry.
    header: AtomicU64,
    key: [AtomicU64; 4],
    text: [AtomicU64; 3],
}

impl Slot {
    const fn empty() -> Self {
        Slot {
            header: AtomicU64::new(0),
            key: [const { AtomicU64::new(0) }; 4],
            text: [const { AtomicU64::new(0) }; 3],
        }
    }

    #[inline]
    fn read(&self, key: &Key) -> Option<Entry> {
        let header = self.header.load(Acquire);
        let difference = self
            .key
            .iter()
            .zip(key)
            .fold(0, |difference, (stored, sought)| {
                difference | (stored.load(Relaxed) ^ sought)
            });
        let mut text = [0; COVERED_BYTES_MAX];
        for (bytes, stored) in text.as_chunks_mut::<8>().0.iter_mut().zip(&self.text) {
            *bytes = stored.load(Relaxed).to_le_bytes();
        }
        fence(Acquire);
        let is_valid =
            difference == 0 && header & WRITING == 0 && self.header.load(Relaxed) == header;
        let [flags, length, passes, ..] = header.to_le_bytes();
        is_valid.then_some(Entry {
            flags,
            length,
            passes,
            text,
        })
    }

    fn write(&self, key: &Key, entry: &Entry) {
        let header = self.header.fetch_or(WRITING, Acquire);
        if header & WRITING != 0 {
            return;
        }
        fence(Release);
        for (stored, word) in self.key.iter().zip(key) {
            stored.store(*word, Relaxed);
        }
        for (stored, bytes) in self.text.iter().zip(entry.text.as_chunks::<8>().0) {
            stored.store(u64::from_le_bytes(*bytes), Relaxed);
        }
        let sequence = (header & !(WRITING - 1)).wrapping_add(2 * WRITING);
        self.header.store(
            sequence | u64::from_le_bytes([entry.flags, entry.length, entry.passes, 0, 0, 0, 0, 0]),
            Release,
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn threads_that_share_a_slot_never_read_a_mix_of_entries() {
        let slot = &Slot::empty();
        let hits = &AtomicU64::new(0);
        std::thread::scope(|scope| {
            for own in 1..=3_u8 {
                scope.spawn(move || {
                    let key = [u64::from(own); 4];
                    let text = [own; COVERED_BYTES_MAX];
                    for _ in 0..20_000 {
                        slot.write(
                            &key,
                            &Entry {
                                flags: own,
                                length: own,
                                passes: own,
                                text,
                            },
                        );
                        if let Some(entry) = slot.read(&key) {
                            assert_eq!(
                                (entry.flags, entry.length, entry.passes, entry.text),
                                (own, own, own, text)
                            );
                            hits.fetch_add(1, Relaxed);
                        }
                    }
                });
            }
        });
        assert!(hits.load(Relaxed) > 0);
    }
}
