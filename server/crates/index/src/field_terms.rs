//! The in-memory terms and postings of one field in the open segment.
//!
//! Most terms of ids, paths and numbers occur once. Such a term takes only one list entry and its bytes in a shared buffer, with no
//! postings list. Further occurrences are appended to one list for the whole field, and are grouped by term once, when the segment is
//! written. Terms are sorted by their leading bytes, with a full comparison only on ties.
//!
//! Nearly every term lookup is a CPU cache miss. So terms are buffered and looked up in batches, which lets the CPU overlap the misses.

use std::hash::{BuildHasher as _, Hasher as _};
use tantivy::DocId;
use tantivy::postings::FieldSerializer;
use tantivy::schema::IndexRecordOption;

/// The number of terms in a lookup batch.
const TOGETHER: usize = 64;

/// The maximum chunk length for further occurrences. Chunks avoid the repeated copying of a growing vector.
const PIECE_MAX: usize = 16 << 10;

/// One occurrence of a term.
#[derive(Clone, Copy, Debug, Default)]
struct Occurrence {
    doc: DocId,
    /// In a field with frequencies but no positions, how many occurrences it counts as.
    position: u32,
}

#[derive(Debug)]
struct Term {
    /// The offset and length of the term in `texts`. tantivy limits term lengths to `u16`, and a segment is finished long before the offset
    /// could overflow.
    start: u32,
    length: u16,
    first: Occurrence,
    last_doc: DocId,
    /// The number of occurrences after the first.
    further: u32,
}

/// A buffered term that has not been looked up yet. Its bytes follow those of the previous one in `waiting_texts`.
#[derive(Clone, Copy, Debug)]
struct Waiting {
    hash: u32,
    length: u16,
    occurrence: Occurrence,
}

/// A slot of the term hash table, which uses linear probing.
#[derive(Clone, Copy, Debug)]
struct Slot {
    hash: u32,
    number: u32,
}

/// An empty slot. No term has this number.
const FREE: Slot = Slot { hash: 0, number: u32::MAX };

/// The terms of one field.
#[derive(Debug)]
pub(crate) struct FieldTerms {
    record: IndexRecordOption,
    /// The hash table from term bytes to term numbers. Its size is a power of two, and it is at most half full.
    slots: Vec<Slot>,
    terms: Vec<Term>,
    texts: Vec<u8>,
    /// The occurrences after each term's first, with their term numbers.
    further: Vec<Vec<(u32, Occurrence)>>,
    waiting: Vec<Waiting>,
    waiting_texts: Vec<u8>,
    occurrences: u64,
    hasher: foldhash::fast::RandomState,
}

impl FieldTerms {
    pub(crate) fn new(record: IndexRecordOption) -> Self {
        FieldTerms {
            record,
            slots: Vec::new(),
            terms: Vec::new(),
            texts: Vec::new(),
            further: Vec::new(),
            waiting: Vec::new(),
            waiting_texts: Vec::new(),
            occurrences: 0,
            hasher: foldhash::fast::RandomState::default(),
        }
    }

    /// Records an occurrence of a term, which must be within tantivy's length limit. Doc ids must not decrease.
    pub(crate) fn add(&mut self, text: &[u8], doc: DocId, position: u32) {
        self.occurrences += 1;
        let mut hasher = self.hasher.build_hasher();
        hasher.write(text);
        let hash = (hasher.finish() >> 32) as u32;
        self.waiting.push(Waiting { hash, length: text.len() as u16, occurrence: Occurrence { doc, position } });
        self.waiting_texts.extend_from_slice(text);
        if self.waiting.len() == TOGETHER {
            self.settle();
        }
    }

    /// Whether terms are added with [`Self::add_times`].
    pub(crate) fn has_own_frequencies(&self) -> bool {
        self.record == IndexRecordOption::WithFreqs
    }

    /// Records at least one occurrence of a term, without positions.
    pub(crate) fn add_times(&mut self, text: &[u8], doc: DocId, frequency: u32) {
        self.occurrences += u64::from(frequency.saturating_sub(1));
        self.add(text, doc, frequency);
    }

    /// Looks up the buffered terms, inserts the new ones, and records the occurrences.
    fn settle(&mut self) {
        while (self.terms.len() + self.waiting.len()) * 2 > self.slots.len() {
            self.grow();
        }
        let mut numbers = [FREE.number; TOGETHER];
        for (number, waiting) in numbers.iter_mut().zip(&self.waiting) {
            *number = self.slots[self.slot_of(waiting.hash)].number;
        }
        self.fetch(numbers);
        let (mut waiting, mut texts) = (std::mem::take(&mut self.waiting), std::mem::take(&mut self.waiting_texts));
        let mut rest = texts.as_slice();
        for Waiting { hash, length, occurrence } in waiting.drain(..) {
            let (text, behind) = rest.split_at(usize::from(length));
            rest = behind;
            self.put(hash, text, occurrence);
        }
        texts.clear();
        (self.waiting, self.waiting_texts) = (waiting, texts);
    }

    /// Prefetches terms and their bytes into the CPU cache. The loads within each loop are independent, so their misses overlap.
    fn fetch(&self, numbers: [u32; TOGETHER]) {
        let mut starts = [0; TOGETHER];
        for (start, number) in starts.iter_mut().zip(numbers) {
            *start = self.terms.get(number as usize).map_or(0, |term| term.start);
        }
        let seen = starts.iter().filter_map(|start| self.texts.get(*start as usize)).fold(0, |seen, byte| seen ^ byte);
        // Keep the compiler from removing the loads.
        std::hint::black_box(seen);
    }

    /// Returns the first slot to probe for a hash.
    fn slot_of(&self, hash: u32) -> usize {
        hash as usize & (self.slots.len() - 1)
    }

    fn put(&mut self, hash: u32, text: &[u8], occurrence: Occurrence) {
        let mut at = self.slot_of(hash);
        loop {
            let slot = self.slots[at];
            if slot.number == FREE.number {
                break;
            }
            if slot.hash == hash
                && let term = &mut self.terms[slot.number as usize]
                && text_of(&self.texts, term) == text
            {
                let counts = term.last_doc != occurrence.doc || self.record.has_freq();
                term.last_doc = occurrence.doc;
                term.further += u32::from(counts);
                if counts {
                    self.put_further(slot.number, occurrence);
                }
                return;
            }
            at = (at + 1) & (self.slots.len() - 1);
        }
        self.slots[at] = Slot { hash, number: self.terms.len() as u32 };
        let (start, length) = (self.texts.len() as u32, text.len() as u16);
        self.terms.push(Term { start, length, first: occurrence, last_doc: occurrence.doc, further: 0 });
        self.texts.extend_from_slice(text);
    }

    fn put_further(&mut self, number: u32, occurrence: Occurrence) {
        let capacity = match self.further.last_mut() {
            Some(piece) if piece.len() < piece.capacity() => return piece.push((number, occurrence)),
            Some(piece) => (piece.capacity() * 2).min(PIECE_MAX),
            None => 4,
        };
        let mut piece = Vec::with_capacity(capacity);
        piece.push((number, occurrence));
        self.further.push(piece);
    }

    /// Makes the table twice as large.
    fn grow(&mut self) {
        let slots = vec![FREE; (self.slots.len() * 2).max(16)];
        for slot in std::mem::replace(&mut self.slots, slots) {
            if slot.number == FREE.number {
                continue;
            }
            let mut at = self.slot_of(slot.hash);
            while self.slots[at].number != FREE.number {
                at = (at + 1) & (self.slots.len() - 1);
            }
            self.slots[at] = slot;
        }
    }

    /// Returns the total number of tokens added.
    pub(crate) fn occurrences(&self) -> u64 {
        self.occurrences
    }

    /// Returns the memory usage in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let further: usize = self.further.iter().map(Vec::capacity).sum();
        self.slots.capacity() * size_of::<Slot>()
            + self.terms.capacity() * size_of::<Term>()
            + self.texts.capacity()
            + further * size_of::<(u32, Occurrence)>()
    }

    /// Serializes the terms in sorted order, each with its postings.
    pub(crate) fn write(mut self, to: &mut FieldSerializer<'_>) -> std::io::Result<()> {
        self.settle();
        let order = self.in_order();
        let (further, ends) = self.further_by_term();
        let mut deltas = Vec::new();
        for (at, (_, number)) in order.iter().enumerate() {
            if at % TOGETHER == 0 {
                let mut numbers = [FREE.number; TOGETHER];
                numbers.iter_mut().zip(&order[at..]).for_each(|(number, (_, next))| *number = *next);
                self.fetch(numbers);
            }
            let term = &self.terms[*number as usize];
            let end = ends.get(*number as usize).copied().unwrap_or(0) as usize;
            let occurrences = &further[end - term.further as usize..end];
            // The serializer needs the document frequency only for scoring.
            let documents = if self.record.has_freq() { documents_of(term.first, occurrences) } else { 0 };
            to.new_term(text_of(&self.texts, term), documents, self.record.has_freq())?;
            if self.record.has_positions() {
                write_occurrences(to, term.first, occurrences, &mut deltas);
            } else if self.record.has_freq() {
                write_frequencies(to, term.first, occurrences);
            } else {
                to.write_doc(term.first.doc, 0, &[]);
                occurrences.iter().for_each(|occurrence| to.write_doc(occurrence.doc, 0, &[]));
            }
            to.close_term()?;
        }
        Ok(())
    }

    /// Returns the term numbers in term order, each paired with its eight-byte sort prefix.
    fn in_order(&self) -> Vec<(u64, u32)> {
        let text = |number: u32| text_of(&self.texts, &self.terms[number as usize]);
        // Skip the prefix that all terms share.
        let common = self.terms.iter().skip(1).fold(self.terms.first().map_or(0, |term| usize::from(term.length)), |common, term| {
            text(0).iter().zip(text_of(&self.texts, term)).take(common).take_while(|(one, other)| one == other).count()
        });
        let leading = |term: &Term| {
            let rest = &text_of(&self.texts, term)[common..];
            let mut first = [0; size_of::<u64>()];
            let length = rest.len().min(first.len());
            first[..length].copy_from_slice(&rest[..length]);
            u64::from_be_bytes(first)
        };
        let mut order: Vec<(u64, u32)> = self.terms.iter().map(leading).zip(0..).collect();
        order.sort_unstable_by(|(leading, one), (other_leading, other)| {
            leading.cmp(other_leading).then_with(|| text(*one)[common..].cmp(&text(*other)[common..]))
        });
        order
    }

    /// Returns the further occurrences grouped by term, and the end offset of each term's group.
    fn further_by_term(&mut self) -> (Vec<Occurrence>, Vec<u32>) {
        let further = std::mem::take(&mut self.further);
        if further.is_empty() {
            return (Vec::new(), Vec::new());
        }
        let begins = self.terms.iter().scan(0, |next, term| {
            let begin = *next;
            *next += term.further;
            Some(begin)
        });
        let mut ends: Vec<u32> = begins.collect();
        let mut sorted = vec![Occurrence::default(); further.iter().map(Vec::len).sum()];
        for (number, occurrence) in further.into_iter().flatten() {
            let end = &mut ends[number as usize];
            sorted[*end as usize] = occurrence;
            *end += 1;
        }
        (sorted, ends)
    }
}

fn text_of<'a>(texts: &'a [u8], term: &Term) -> &'a [u8] {
    &texts[term.start as usize..][..usize::from(term.length)]
}

/// Returns the document frequency of a term.
fn documents_of(first: Occurrence, further: &[Occurrence]) -> u32 {
    let before = std::iter::once(&first).chain(further);
    1 + before.zip(further).map(|(before, occurrence)| u32::from(occurrence.doc != before.doc)).sum::<u32>()
}

/// Writes the postings of a term whose occurrences have frequencies.
fn write_frequencies(to: &mut FieldSerializer<'_>, first: Occurrence, further: &[Occurrence]) {
    let (mut doc, mut frequency) = (first.doc, first.position);
    for occurrence in further {
        if occurrence.doc != doc {
            to.write_doc(doc, frequency, &[]);
            (doc, frequency) = (occurrence.doc, 0);
        }
        frequency = frequency.saturating_add(occurrence.position);
    }
    to.write_doc(doc, frequency, &[]);
}

/// Writes the postings of a term, with positions.
fn write_occurrences(to: &mut FieldSerializer<'_>, first: Occurrence, further: &[Occurrence], deltas: &mut Vec<u32>) {
    deltas.clear();
    deltas.push(first.position);
    let mut last = first;
    for occurrence in further {
        if occurrence.doc != last.doc {
            to.write_doc(last.doc, deltas.len() as u32, deltas);
            deltas.clear();
            last.position = 0;
        }
        // Positions may decrease in a token graph.
        deltas.push(occurrence.position.wrapping_sub(last.position));
        last = *occurrence;
    }
    to.write_doc(last.doc, deltas.len() as u32, deltas);
}
