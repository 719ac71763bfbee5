//! The terms of one text or keyword field in the open segment, and their occurrences.
//!
//! A term has a number, and no postings list. Occurrences are appended to one list for the whole
//! field. In that order they are the field's column. For the postings they are grouped by term
//! once, when the segment is written. So one dictionary serves both.
//!
//! Nearly every term lookup is a CPU cache miss. So terms are buffered and looked up in batches,
//! which lets the CPU overlap the misses.

use super::columns::Columns;
use super::postings::{Groups, InvertedFiles, Occurrence};
use std::hash::{BuildHasher as _, Hasher as _};
use tantivy::DocId;
use tantivy::schema::{Field, FieldEntry, IndexRecordOption};
use tantivy::tokenizer::MAX_TOKEN_LEN;

/// The number of terms in a lookup batch.
const TOGETHER: usize = 64;

/// The maximum chunk length for occurrences. Chunks avoid the repeated copying of a growing vector.
const PIECE_MAX: usize = 16 << 10;

/// Terms are sorted by this many bytes at a time.
const KEY_BYTES: usize = 7;

/// The offset and length of a term in `texts`. tantivy limits term lengths to `u16`, and a segment
/// is finished long before the offset could overflow.
#[derive(Clone, Copy, Debug)]
struct Term {
    start: u32,
    length: u16,
}

/// A buffered term that has not been looked up yet. Its bytes follow those of the previous one in
/// `waiting_texts`.
#[derive(Clone, Copy, Debug)]
struct Waiting {
    hash: u32,
    length: u16,
    /// It is the same term as the previous one, and has no bytes of its own.
    is_repeat: bool,
    occurrence: Occurrence,
}

/// A slot of the term hash table, which uses linear probing.
#[derive(Clone, Copy, Debug)]
struct Slot {
    hash: u32,
    number: u32,
}

/// An empty slot. No term has this number.
const FREE: Slot = Slot {
    hash: 0,
    number: u32::MAX,
};

/// What is written from the terms of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    Postings(IndexRecordOption),
    Column,
    /// The column, and postings without frequencies.
    Both,
}

impl Purpose {
    fn postings(self) -> Option<IndexRecordOption> {
        match self {
            Purpose::Postings(record) => Some(record),
            Purpose::Column => None,
            Purpose::Both => Some(IndexRecordOption::Basic),
        }
    }

    fn has_column(self) -> bool {
        !matches!(self, Purpose::Postings(_))
    }
}

/// The terms of one field.
#[derive(Debug)]
pub(super) struct FieldTerms {
    purpose: Purpose,
    /// The hash table from term bytes to term numbers. Its size is a power of two, and it is at
    /// most half full.
    slots: Vec<Slot>,
    terms: Vec<Term>,
    texts: Vec<u8>,
    /// The occurrences in order, with their term numbers.
    occurrences: Vec<Vec<(u32, Occurrence)>>,
    waiting: Vec<Waiting>,
    waiting_texts: Vec<u8>,
    /// The number of tokens in the postings.
    tokens: u64,
    hasher: foldhash::fast::RandomState,
}

impl FieldTerms {
    pub(super) fn new(purpose: Purpose) -> Self {
        FieldTerms {
            purpose,
            slots: Vec::new(),
            terms: Vec::new(),
            texts: Vec::new(),
            occurrences: Vec::new(),
            waiting: Vec::new(),
            waiting_texts: Vec::new(),
            tokens: 0,
            hasher: foldhash::fast::RandomState::default(),
        }
    }

    /// Records an occurrence of a term, which must be within tantivy's length limit. Doc ids must
    /// not decrease.
    pub(super) fn add(&mut self, text: &[u8], doc: DocId, position: u32) {
        self.tokens += 1;
        self.buffer(text, Occurrence { doc, position });
    }

    /// As [`Self::add`], for a whole value. Those often equal the one before, and are then not
    /// hashed, copied or looked up.
    pub(super) fn add_whole(&mut self, text: &[u8], doc: DocId, position: u32) {
        match self.waiting.last().copied() {
            Some(last)
                if usize::from(last.length) == text.len() && self.waiting_texts.ends_with(text) =>
            {
                self.tokens += 1;
                self.enqueue(Waiting {
                    is_repeat: true,
                    occurrence: Occurrence { doc, position },
                    ..last
                });
            }
            _ => self.add(text, doc, position),
        }
    }

    /// Records a text beyond that limit. As in tantivy, it has no postings, and a column has its
    /// beginning.
    pub(super) fn add_immense(&mut self, text: &[u8], doc: DocId) {
        if self.purpose.has_column() {
            self.buffer(
                &text[..text.len().min(u16::MAX.into())],
                Occurrence { doc, position: 0 },
            );
        }
    }

    fn buffer(&mut self, text: &[u8], occurrence: Occurrence) {
        let mut hasher = self.hasher.build_hasher();
        hasher.write(text);
        let hash = (hasher.finish() >> 32) as u32;
        self.waiting_texts.extend_from_slice(text);
        self.enqueue(Waiting {
            hash,
            length: text.len() as u16,
            is_repeat: false,
            occurrence,
        });
    }

    fn enqueue(&mut self, waiting: Waiting) {
        self.waiting.push(waiting);
        if self.waiting.len() == TOGETHER {
            self.settle();
        }
    }

    /// Whether terms are added with [`Self::add_times`].
    pub(super) fn has_own_frequencies(&self) -> bool {
        self.purpose == Purpose::Postings(IndexRecordOption::WithFreqs)
    }

    /// Records at least one occurrence of a term, without positions.
    pub(super) fn add_times(&mut self, text: &[u8], doc: DocId, frequency: u32) {
        self.tokens += u64::from(frequency.saturating_sub(1));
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
        let mut waiting = std::mem::take(&mut self.waiting);
        let mut texts = std::mem::take(&mut self.waiting_texts);
        let mut rest = texts.as_slice();
        let mut number = FREE.number;
        for Waiting {
            hash,
            length,
            is_repeat,
            occurrence,
        } in waiting.drain(..)
        {
            if !is_repeat {
                let (text, behind) = rest.split_at(usize::from(length));
                rest = behind;
                number = self.number_of(hash, text);
            }
            self.append(number, occurrence);
        }
        texts.clear();
        (self.waiting, self.waiting_texts) = (waiting, texts);
    }

    /// Prefetches terms and their bytes into the CPU cache. The loads within each loop are
    /// independent, so their misses overlap.
    fn fetch(&self, numbers: [u32; TOGETHER]) {
        let mut starts = [0; TOGETHER];
        for (start, number) in starts.iter_mut().zip(numbers) {
            *start = self.terms.get(number as usize).map_or(0, |term| term.start);
        }
        let seen = starts
            .iter()
            .filter_map(|start| self.texts.get(*start as usize))
            .fold(0, |seen, byte| seen ^ byte);
        // Keep the compiler from removing the loads.
        std::hint::black_box(seen);
    }

    /// Returns the first slot to probe for a hash.
    fn slot_of(&self, hash: u32) -> usize {
        hash as usize & (self.slots.len() - 1)
    }

    /// Returns the number of a term, and inserts it if it is new.
    fn number_of(&mut self, hash: u32, text: &[u8]) -> u32 {
        let mut at = self.slot_of(hash);
        loop {
            let slot = self.slots[at];
            if slot.number == FREE.number {
                break;
            }
            if slot.hash == hash && self.text(slot.number) == text {
                return slot.number;
            }
            at = (at + 1) & (self.slots.len() - 1);
        }
        let number = self.terms.len() as u32;
        self.slots[at] = Slot { hash, number };
        self.terms.push(Term {
            start: self.texts.len() as u32,
            length: text.len() as u16,
        });
        self.texts.extend_from_slice(text);
        number
    }

    fn text(&self, number: u32) -> &[u8] {
        let Term { start, length } = self.terms[number as usize];
        &self.texts[start as usize..][..usize::from(length)]
    }

    fn append(&mut self, number: u32, occurrence: Occurrence) {
        let capacity = match self.occurrences.last_mut() {
            Some(piece) if piece.len() < piece.capacity() => {
                return piece.push((number, occurrence));
            }
            Some(piece) => (piece.capacity() * 2).min(PIECE_MAX),
            None => 4,
        };
        let mut piece = Vec::with_capacity(capacity);
        piece.push((number, occurrence));
        self.occurrences.push(piece);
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

    /// Returns the memory usage in bytes.
    pub(super) fn bytes(&self) -> usize {
        let occurrences: usize = self.occurrences.iter().map(Vec::capacity).sum();
        self.slots.capacity() * size_of::<Slot>()
            + self.terms.capacity() * size_of::<Term>()
            + self.texts.capacity()
            + occurrences * size_of::<(u32, Occurrence)>()
    }

    /// Writes the postings, the column, or both.
    pub(super) fn write<'s>(
        mut self,
        (field, entry): (Field, &'s FieldEntry),
        files: &mut InvertedFiles,
        columns: &mut Columns<'s>,
    ) -> tantivy::Result<()> {
        self.settle();
        self.slots = Vec::new();
        self.renumber();
        let pieces = std::mem::take(&mut self.occurrences);
        let texts = || (0..self.terms.len() as u32).map(|ordinal| self.text(ordinal));
        if self.purpose.has_column() {
            let values = pieces
                .iter()
                .flatten()
                .map(|(ordinal, occurrence)| (occurrence.doc, u64::from(*ordinal)));
            let (docs, ordinals): (Vec<DocId>, Vec<u64>) = values.unzip();
            columns.add_terms(entry, &docs, &ordinals, texts())?;
        }
        if self.tokens == 0 {
            return Ok(());
        }
        let Some(record) = self.purpose.postings() else {
            return Ok(());
        };
        let groups = Groups::of(pieces.iter().flatten().copied(), self.terms.len());
        drop(pieces);
        let mut to = files.field(field, record, self.tokens)?;
        for (text, occurrences) in texts()
            .zip(groups.iter())
            .filter(|(text, _)| text.len() <= MAX_TOKEN_LEN)
        {
            to.add(text, occurrences)?;
        }
        Ok(to.close()?)
    }

    /// Sorts the terms, so that the number of each is its ordinal. The hash table is useless
    /// afterwards.
    fn renumber(&mut self) {
        let order = self.in_order();
        let mut ordinals = vec![0_u32; order.len()];
        order
            .iter()
            .zip(0..)
            .for_each(|((_, number), ordinal)| ordinals[*number as usize] = ordinal);
        self.occurrences
            .iter_mut()
            .flatten()
            .for_each(|(number, _)| *number = ordinals[*number as usize]);
        self.terms = order
            .iter()
            .map(|(_, number)| self.terms[*number as usize])
            .collect();
    }

    /// Returns the term numbers in term order, each after a sort key. Terms with equal keys are
    /// sorted again by their next bytes, so that only integers are compared.
    fn in_order(&self) -> Vec<(u64, u32)> {
        let mut order: Vec<(u64, u32)> = (0..self.terms.len() as u32)
            .map(|number| (0, number))
            .collect();
        let mut ties = vec![(0..order.len(), 0_usize)];
        while let Some((range, shared)) = ties.pop() {
            let mut start = range.start;
            let tied = &mut order[range];
            tied.iter_mut()
                .for_each(|(key, number)| *key = sort_key(&self.text(*number)[shared..]));
            tied.sort_unstable_by_key(|(key, _)| *key);
            for equal in tied.chunk_by(|(one, _), (next, _)| one == next) {
                if equal.len() > 1 {
                    ties.push((start..start + equal.len(), shared + KEY_BYTES));
                }
                start += equal.len();
            }
        }
        order
    }
}

/// The first bytes of a text, padded with zeros, and then its length. Different texts have equal
/// keys only if both go on after those bytes.
fn sort_key(text: &[u8]) -> u64 {
    let mut key = [0; KEY_BYTES + 1];
    match text.first_chunk() {
        Some(first) => key = *first,
        None => key[..text.len()].copy_from_slice(text),
    }
    key[KEY_BYTES] = text.len().min(KEY_BYTES + 1) as u8;
    u64::from_be_bytes(key)
}
