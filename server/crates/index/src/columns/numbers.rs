//! Reads a column of any type as numbers that preserve the order of its values.
//!
//! Numbers, dates and booleans are read as the `u64` that tantivy stores for them
//! ([`tantivy::i64_to_u64`] and the like). Strings are read as their ordinals in the segment, and
//! IP addresses as their compact codes.

use super::addresses::{self, Addresses};
use super::cached::ColumnEntry;
use super::layout;
use super::packed::{BLOCK, Packed, Steps};
use crate::verified::LazyBytes;
use std::io;
use std::ops::Range;
use std::sync::{Arc, OnceLock};
use tantivy::DocId;
use tantivy::columnar::column_index::{MultiValueIndex, Set as _};
use tantivy::columnar::column_values::load_u64_based_column_values;
use tantivy::columnar::{Cardinality, ColumnIndex, ColumnType, ColumnValues, DynamicColumnHandle};

/// About what tantivy keeps in the index of a column for each block of documents, if some have no
/// value, and if some have several.
const OPTIONAL_INDEX_BYTES: usize = 1;
const MULTIVALUED_INDEX_BYTES: usize = 48;

/// A bit for each document of a block.
pub type BlockBits = [u64; BLOCK / 64];

/// Returns the number of blocks in a group, the upper level of the skip index of a segment with
/// this many documents.
#[inline]
pub fn group_blocks(documents: DocId) -> usize {
    const USUAL: usize = 32;
    // A single group would rule out nothing.
    if documents as usize > USUAL * BLOCK {
        USUAL
    } else {
        2
    }
}

/// A column of one segment. It has one row per value, in document order. If each document has
/// exactly one value, row numbers equal doc ids.
pub struct NumberColumn {
    bytes: LazyBytes,
    index: ColumnIndex,
    values: Values,
    documents: u32,
    /// A bit for each document that has a value. Used only if some documents have none.
    present: OnceLock<Box<[u64]>>,
    /// The mapping between codes and addresses, in an IP column.
    addresses: Option<Addresses>,
    /// The bounds of each group of blocks.
    groups: OnceLock<Box<[GroupBounds]>>,
    entry: Option<ColumnEntry>,
}

/// The value bounds of the documents in a block or in a group of blocks.
#[derive(Clone, Copy)]
struct DocumentBounds {
    ends: Option<(u64, u64)>,
    all_present: bool,
}

/// The bounds of a group of blocks, and those of each of its blocks.
struct Bounds {
    of_group: DocumentBounds,
    of_blocks: Box<[DocumentBounds]>,
}

/// The bounds that the file has can be twice as wide as the values, or those of the whole column.
/// Exact ones need the values themselves. So they are computed once searches have read those
/// anyway, and no search reads a part of a column only to learn that it can skip it.
#[derive(Default)]
struct GroupBounds {
    exact: OnceLock<Bounds>,
    loose: OnceLock<Bounds>,
}

fn widen(all: (u64, u64), one: (u64, u64)) -> (u64, u64) {
    (all.0.min(one.0), all.1.max(one.1))
}

enum Values {
    Packed(Packed),
    /// A column format that only tantivy can decode.
    Library(Arc<dyn ColumnValues<u64>>),
}

impl NumberColumn {
    /// Opens a column of a segment with the given document count.
    pub(super) fn open(handle: &DynamicColumnHandle, documents: u32) -> io::Result<NumberColumn> {
        let mut column = LazyBytes::open(handle.file_slice())?;
        if matches!(handle.column_type(), ColumnType::Str | ColumnType::Bytes) {
            // A dictionary comes first.
            (_, column) = layout::split(&column)?;
        }
        let (index, numbers) = layout::split(&column)?;
        let index = layout::open_index(&index)?;

        let (values, addresses) = if handle.column_type() == ColumnType::IpAddr {
            let (codes, addresses) = addresses::open(&numbers)?;
            (Values::Packed(codes), Some(addresses))
        } else if let Some(packed) = Packed::open(&numbers)? {
            (Values::Packed(packed), None)
        } else {
            (
                Values::Library(load_u64_based_column_values(numbers.read_all()?)?),
                None,
            )
        };
        Ok(NumberColumn {
            index,
            values,
            documents,
            present: OnceLock::new(),
            addresses,
            groups: OnceLock::new(),
            bytes: column,
            entry: None,
        })
    }

    /// Tells the column its entry in the cache.
    pub(super) fn cached_as(self, entry: ColumnEntry) -> Self {
        NumberColumn {
            entry: Some(entry),
            ..self
        }
    }

    /// Returns the memory that it takes besides its file. Once any bounds were asked for, it counts
    /// all that may follow.
    pub(super) fn memory_bytes(&self) -> usize {
        let blocks = (self.documents as usize).div_ceil(BLOCK);
        let index = match &self.index {
            ColumnIndex::Empty { .. } | ColumnIndex::Full => 0,
            ColumnIndex::Optional(_) => blocks * OPTIONAL_INDEX_BYTES,
            ColumnIndex::Multivalued(_) => blocks * MULTIVALUED_INDEX_BYTES,
        };
        let heads = match &self.values {
            Values::Packed(packed) => packed.heads_bytes(),
            Values::Library(_) => 0,
        };
        let addresses = self.addresses.as_ref().map_or(0, Addresses::bytes);
        let present = self.present.get().map_or(0, |words| size_of_val(&**words));
        // A block may get both loose and exact bounds.
        let bounds = self.groups.get().map_or(0, |groups| {
            size_of_val(&**groups) + 2 * blocks * size_of::<DocumentBounds>()
        });
        size_of::<Self>() + index + heads + addresses + present + bounds
    }

    /// Returns a part that is computed at its first use, and then counts in the cache.
    #[inline]
    fn computed<'p, T>(&self, part: &'p OnceLock<T>, compute: impl FnOnce() -> T) -> &'p T {
        part.get().unwrap_or_else(|| {
            let computed = part.get_or_init(compute);
            self.entry.iter().for_each(ColumnEntry::update_size);
            computed
        })
    }

    /// Fails if a read may have given a neutral value in place of a damaged one. The result of a
    /// search is voided anyway.
    ///
    /// # Errors
    /// The store has met damage.
    pub fn check_store(&self) -> io::Result<()> {
        self.bytes.check_store()
    }

    /// Whether each document has one value, at most one, or any number.
    pub fn cardinality(&self) -> Cardinality {
        self.index.get_cardinality()
    }

    /// How many values there are.
    pub fn rows(&self) -> u32 {
        match &self.values {
            Values::Packed(packed) => packed.rows(),
            Values::Library(values) => values.num_vals(),
        }
    }

    /// How many documents have a value.
    pub fn documents(&self) -> u32 {
        match &self.index {
            ColumnIndex::Empty { .. } => 0,
            ColumnIndex::Full => self.documents,
            ColumnIndex::Optional(index) => index.num_non_nulls(),
            ColumnIndex::Multivalued(MultiValueIndex::MultiValueIndexV2(index)) => {
                index.optional_index.num_non_nulls()
            }
            ColumnIndex::Multivalued(_) => self
                .computed(&self.present, || self.present_words())
                .iter()
                .map(|word| word.count_ones())
                .sum(),
        }
    }

    /// Returns a lower bound on the values.
    pub fn least(&self) -> u64 {
        match &self.values {
            Values::Packed(packed) => packed.least(),
            Values::Library(values) => values.min_value(),
        }
    }

    /// Returns an upper bound on the values.
    pub fn most(&self) -> u64 {
        match &self.values {
            Values::Packed(packed) => packed.most(),
            Values::Library(values) => values.max_value(),
        }
    }

    /// Returns the first value of a block if its values are consecutive integers.
    pub(crate) fn counted_from(&self, block: usize) -> Option<u64> {
        match &self.values {
            Values::Packed(packed) => packed.counted_from(block),
            Values::Library(_) => None,
        }
    }

    /// Returns the document after the one that has the last of the first `rows` rows. The column
    /// must not be multi-valued.
    pub(super) fn after_rows(&self, rows: u32) -> DocId {
        match &self.index {
            ColumnIndex::Optional(index) if rows > 0 => index.select(rows - 1) + 1,
            _ => rows,
        }
    }

    /// Returns the value of a row.
    pub fn get(&self, row: u32) -> u64 {
        match &self.values {
            Values::Packed(packed) => packed.get(row),
            Values::Library(values) => values.get_val(row),
        }
    }

    /// Reads the values of the rows starting at `first_row`. The rows must exist.
    pub fn read(&self, first_row: u32, into: &mut [u64]) {
        match &self.values {
            Values::Packed(packed) => packed.read(first_row, into),
            Values::Library(values) => values.get_range(u64::from(first_row), into),
        }
    }

    /// Begins to load the values of scattered documents, so that the waits for memory overlap. Does
    /// nothing unless rows equal doc ids.
    pub fn prefetch(&self, docs: impl Iterator<Item = DocId>) {
        if let (Values::Packed(packed), ColumnIndex::Full) = (&self.values, &self.index) {
            docs.for_each(|doc| packed.prefetch(doc));
        }
    }

    /// Appends the values of rows of any blocks, in one loop whose reads overlap. The rows must
    /// exist.
    pub fn gather_scattered(&self, rows: &[u32], into: &mut Vec<u64>) {
        match &self.values {
            Values::Packed(packed) => {
                rows.iter().for_each(|row| packed.prefetch(*row));
                into.extend(rows.iter().map(|row| packed.get(*row)));
            }
            Values::Library(values) => into.extend(rows.iter().map(|row| values.get_val(*row))),
        }
    }

    /// Appends the values of some rows of one block. The rows must exist.
    pub fn gather(&self, block: usize, rows: &[u32], into: &mut Vec<u64>) {
        match &self.values {
            Values::Packed(packed) => packed.gather(block, rows, into),
            Values::Library(values) => {
                let before = into.len();
                into.resize(before + rows.len(), 0);
                values.get_vals(rows, &mut into[before..]);
            }
        }
    }

    /// Returns a reader of the values as steps above the minimum, if the steps fit in 32 bits.
    /// Steps take half the work to compare and sum.
    pub fn steps(&self) -> Option<StepReader<'_>> {
        match &self.values {
            Values::Packed(packed) if packed.has_steps() => Some(StepReader(packed)),
            _ => None,
        }
    }

    /// The mapping from its codes to IP addresses, if it is an IP column.
    pub fn addresses(&self) -> Option<&Addresses> {
        self.addresses.as_ref()
    }

    #[inline]
    fn rows_of(&self, doc: DocId) -> Range<u32> {
        match &self.index {
            _ if doc >= self.documents => 0..0,
            ColumnIndex::Full => doc..doc + 1,
            index => self.unless_damaged(index.value_row_ids(doc)),
        }
    }

    /// A damaged offset reads as 0, so the rows that begin there would be all those before, and
    /// their values would fill the memory.
    #[inline]
    fn unless_damaged(&self, rows: Range<u32>) -> Range<u32> {
        if rows.len() > 16 * BLOCK && self.check_store().is_err() {
            0..0
        } else {
            rows
        }
    }

    /// The first value of a document.
    #[inline]
    pub fn first(&self, doc: DocId) -> Option<u64> {
        self.values(doc).next()
    }

    /// How many values a document has.
    #[inline]
    pub fn count(&self, doc: DocId) -> u32 {
        self.rows_of(doc).len() as u32
    }

    /// The values of a document, in no order.
    #[inline]
    pub fn values(&self, doc: DocId) -> impl Iterator<Item = u64> + '_ {
        self.rows_of(doc).map(|row| self.get(row))
    }

    /// Returns inclusive bounds on the values of a block's documents (`None` if there are no
    /// values), and whether every document has a value. A later call may give narrower ones.
    #[inline]
    pub fn document_bounds(&self, block: usize) -> (Option<(u64, u64)>, bool) {
        let length = self.group_blocks();
        // The length is a power of two, which the compiler does not see.
        let group = self.bounds(block >> length.trailing_zeros());
        group
            .and_then(|group| group.of_blocks.get(block & (length - 1)))
            .map_or((None, false), |bounds| (bounds.ends, bounds.all_present))
    }

    /// Returns [`group_blocks`] of its segment.
    #[inline]
    pub fn group_blocks(&self) -> usize {
        group_blocks(self.documents)
    }

    /// [`Self::document_bounds`] of a group of blocks.
    pub fn group_bounds(&self, group: usize) -> (Option<(u64, u64)>, bool) {
        self.bounds(group).map_or((None, false), |bounds| {
            (bounds.of_group.ends, bounds.of_group.all_present)
        })
    }

    #[inline]
    fn bounds(&self, group: usize) -> Option<&Bounds> {
        let groups = self.computed(&self.groups, || {
            let count = (self.documents as usize).div_ceil(BLOCK * self.group_blocks());
            std::iter::repeat_with(GroupBounds::default)
                .take(count)
                .collect()
        });
        let known = groups.get(group)?;
        Some(
            known
                .exact
                .get()
                .unwrap_or_else(|| self.find_bounds(group, known)),
        )
    }

    #[cold]
    fn find_bounds<'g>(&self, group: usize, known: &'g GroupBounds) -> &'g Bounds {
        let length = self.group_blocks();
        let blocks =
            group * length..((group + 1) * length).min((self.documents as usize).div_ceil(BLOCK));
        let is_read = match (&self.values, &self.index) {
            (Values::Packed(packed), ColumnIndex::Full | ColumnIndex::Optional(_)) => {
                packed.is_verified(&self.rows_of_blocks(&blocks))
            }
            _ => self.bytes.is_verified(),
        };
        let collect = |ends: &mut dyn FnMut(usize) -> Option<(u64, u64)>| {
            let of_block = |block: usize| {
                let present: usize = self
                    .present(block)
                    .iter()
                    .map(|word| word.count_ones() as usize)
                    .sum();
                let all_present = present == BLOCK.min(self.documents as usize - block * BLOCK);
                DocumentBounds {
                    ends: if present == 0 { None } else { ends(block) },
                    all_present,
                }
            };
            let of_blocks: Box<[DocumentBounds]> = blocks.clone().map(of_block).collect();
            let ends = of_blocks
                .iter()
                .filter_map(|bounds| bounds.ends)
                .reduce(widen);
            Bounds {
                of_group: DocumentBounds {
                    ends,
                    all_present: of_blocks.iter().all(|bounds| bounds.all_present),
                },
                of_blocks,
            }
        };
        if is_read {
            let mut numbers = Vec::new();
            known
                .exact
                .get_or_init(|| collect(&mut |block| self.exact_ends(block, &mut numbers)))
        } else {
            known
                .loose
                .get_or_init(|| collect(&mut |block| self.loose_ends(block)))
        }
    }

    /// Returns the rows of the documents in a range of blocks.
    fn rows_of_blocks(&self, blocks: &Range<usize>) -> Range<u32> {
        let first_document = |block: usize| {
            u32::try_from(block * BLOCK)
                .unwrap_or(u32::MAX)
                .min(self.documents)
        };
        self.unless_damaged(
            self.index
                .docid_range_to_rowids(first_document(blocks.start)..first_document(blocks.end)),
        )
    }

    fn exact_ends(&self, block: usize, numbers: &mut Vec<u64>) -> Option<(u64, u64)> {
        if let (ColumnIndex::Full, Values::Packed(packed)) = (&self.index, &self.values)
            && packed.is_line(block)
        {
            return Some(packed.bounds(block));
        }
        let rows = self.rows_of_blocks(&(block..block + 1));
        numbers.resize(rows.len(), 0);
        self.read(rows.start, numbers);
        numbers
            .iter()
            .map(|number| (*number, *number))
            .reduce(widen)
    }

    /// Returns bounds on a block that has values, without reading them.
    fn loose_ends(&self, block: usize) -> Option<(u64, u64)> {
        let (Values::Packed(packed), ColumnIndex::Full | ColumnIndex::Optional(_)) =
            (&self.values, &self.index)
        else {
            return Some((self.least(), self.most()));
        };
        let rows = self.rows_of_blocks(&(block..block + 1));
        (rows.start as usize / BLOCK..(rows.end as usize).div_ceil(BLOCK))
            .map(|packed_block| packed.bounds(packed_block))
            .reduce(widen)
    }

    /// Which documents of a block have a value.
    pub fn present(&self, block: usize) -> BlockBits {
        let first = block * BLOCK;
        let count = (self.documents as usize).saturating_sub(first).min(BLOCK);
        if matches!(self.index, ColumnIndex::Full) {
            return first_bits(count);
        }
        let words = self.computed(&self.present, || self.present_words());
        let mut found = [0; BLOCK / 64];
        found
            .iter_mut()
            .zip(words.get(first / 64..).unwrap_or_default())
            .for_each(|(to, from)| *to = *from);
        found
    }

    fn present_words(&self) -> Box<[u64]> {
        let mut words = vec![0; (self.documents as usize).div_ceil(64)];
        let mut set = |doc: DocId| {
            if let Some(word) = words.get_mut(doc as usize / 64) {
                *word |= 1 << (doc % 64);
            }
        };
        match &self.index {
            ColumnIndex::Empty { .. } => {}
            ColumnIndex::Optional(index) => index.iter_non_null_docs().for_each(&mut set),
            ColumnIndex::Multivalued(MultiValueIndex::MultiValueIndexV2(index)) => {
                index.optional_index.iter_non_null_docs().for_each(&mut set);
            }
            ColumnIndex::Full | ColumnIndex::Multivalued(_) => {
                (0..self.documents)
                    .filter(|doc| self.index.has_value(*doc))
                    .for_each(&mut set);
            }
        }
        words.into()
    }

    /// Reads the first value of each document of a block, and returns which documents have one. The
    /// other entries of `into` are unspecified.
    pub fn read_documents(&self, block: usize, into: &mut [u64; BLOCK]) -> BlockBits {
        let present = self.present(block);
        let first = u32::try_from(block * BLOCK)
            .unwrap_or(u32::MAX)
            .min(self.documents);
        let end = first.saturating_add(BLOCK as u32).min(self.documents);
        match &self.index {
            ColumnIndex::Empty { .. } => {}
            ColumnIndex::Full => self.read(
                first,
                into.get_mut(..(end - first) as usize).unwrap_or_default(),
            ),
            ColumnIndex::Optional(_) => {
                let rows = self.index.docid_range_to_rowids(first..end);
                let mut values = [0; BLOCK];
                self.read(rows.start, values.get_mut(..rows.len()).unwrap_or_default());
                let mut values = values.iter();
                set_bits(&present)
                    .for_each(|at| into[at % BLOCK] = values.next().copied().unwrap_or_default());
            }
            ColumnIndex::Multivalued(_) => {
                for (doc, into) in (first..end).zip(into) {
                    *into = self.first(doc).unwrap_or(*into);
                }
            }
        }
        present
    }

    /// Reads all values of a block's documents.
    pub fn read_block(&self, block: usize, into: &mut BlockValues) {
        let first = u32::try_from(block * BLOCK)
            .unwrap_or(u32::MAX)
            .min(self.documents);
        let rows = self.rows_of_blocks(&(block..block + 1));
        let present = self.present(block);
        into.values.resize(rows.len(), 0);
        self.read(rows.start, &mut into.values);
        // The row after the last value of each document that has one.
        let mut ends = [0; BLOCK];
        let ends = &mut ends[..present.iter().map(|word| word.count_ones() as usize).sum()];
        match &self.index {
            ColumnIndex::Multivalued(MultiValueIndex::MultiValueIndexV2(index))
                if !ends.is_empty() =>
            {
                index
                    .start_index_column
                    .get_range(u64::from(index.optional_index.rank(first)) + 1, ends);
            }
            ColumnIndex::Multivalued(_) => {
                ends.iter_mut()
                    .zip(set_bits(&present))
                    .for_each(|(end, at)| *end = self.index.value_row_ids(first + at as u32).end);
            }
            _ => ends
                .iter_mut()
                .zip(rows.clone())
                .for_each(|(end, row)| *end = row + 1),
        }
        let mut passed = 0_usize;
        into.starts.clear();
        into.starts.push(0);
        into.starts.extend((0..BLOCK).map(|at| {
            passed += (present[at / 64] >> (at % 64) & 1) as usize;
            ends.get(passed.wrapping_sub(1))
                .map_or(0, |end| end.wrapping_sub(rows.start))
        }));
    }
}

/// All values of the documents of a block.
#[derive(Default)]
pub struct BlockValues {
    /// Where the values of each document start, followed by the end of the last.
    starts: Vec<u32>,
    values: Vec<u64>,
}

impl BlockValues {
    /// Returns the values of the document at index `at` of the block, in no order.
    #[inline]
    pub fn of(&self, at: usize) -> &[u64] {
        match self.starts.get(at..) {
            Some([start, end, ..]) => self
                .values
                .get(*start as usize..*end as usize)
                .unwrap_or_default(),
            _ => &[],
        }
    }
}

/// Returns a bit set with the lowest `count` bits set.
pub fn first_bits(count: usize) -> BlockBits {
    let mut bits = [0; BLOCK / 64];
    for (at, word) in bits.iter_mut().enumerate() {
        *word = match count.saturating_sub(at * 64) {
            0 => 0,
            part @ 1..64 => (1 << part) - 1,
            _ => u64::MAX,
        };
    }
    bits
}

/// Returns the positions of the set bits, in ascending order.
#[inline]
pub fn set_bits(bits: &[u64]) -> impl Iterator<Item = usize> + '_ {
    bits.iter().enumerate().flat_map(|(at, word)| {
        let mut word = *word;
        std::iter::from_fn(move || {
            let bit = word.trailing_zeros() as usize;
            word &= word.wrapping_sub(1);
            (bit < 64).then_some(at * 64 + bit)
        })
    })
}

/// Reads values as steps above the column's minimum.
#[derive(Clone, Copy)]
pub struct StepReader<'c>(&'c Packed);

impl StepReader<'_> {
    /// Reads the steps of a block, and returns its number of rows.
    pub fn read(self, block: usize, steps: &mut Steps) -> usize {
        self.0.read_steps(block, steps)
    }

    /// Converts the value range `low..=high` to steps. Returns `None` if no value can be in the
    /// range.
    pub fn between(self, low: u64, high: u64) -> Option<(u32, u32)> {
        let least = self.0.least();
        let most = self.0.most();
        if low > high || high < least || low > most {
            return None;
        }
        let first = low
            .max(least)
            .wrapping_sub(least)
            .div_ceil(self.0.divisor());
        let last = (high.min(most) - least) / self.0.divisor();
        Some((u32::try_from(first).ok()?, u32::try_from(last).ok()?))
            .filter(|(first, last)| first <= last)
    }
}
