//! Merges doc values. Each column is read twice instead of being held: once to choose its encoding,
//! and once to write it.

use super::dictionaries;
use crate::segment_writer::addresses;
use crate::segment_writer::column_file::{CODECS, ColumnFile, type_of};
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io::{self, Write};
use std::net::Ipv6Addr;
use std::num::NonZeroU64;
use tantivy::columnar::column_index::{merge_column_index, serialize_column_index};
use tantivy::columnar::column_values::ColumnStats;
use tantivy::columnar::{
    BytesColumn, Column, ColumnIndex, ColumnType, ColumnarReader, DynamicColumn,
    DynamicColumnHandle,
};
use tantivy::columnar::{
    MergeRowOrder, RowAddr, ShuffleMergeOrder, StackMergeOrder, merge_columnar,
};
use tantivy::directory::TerminatingWrite as _;
use tantivy::index::SegmentComponent;
use tantivy::{DocId, Segment, SegmentReader};

/// Values are decoded for this many documents, or rows, at once.
const BATCH: u32 = 1_024;

/// A column as each source has it.
type Handles = Vec<Option<DynamicColumnHandle>>;

pub(super) fn merge(sources: &[SegmentReader], target: &Segment) -> tantivy::Result<()> {
    let open = |source: &SegmentReader| {
        Ok(ColumnarReader::open(
            source.open_read(SegmentComponent::FastFields)?,
        )?)
    };
    let files = sources
        .iter()
        .map(open)
        .collect::<tantivy::Result<Vec<_>>>()?;

    // The merged segment has a column for each field with doc values, also if no source has.
    let required: Vec<(String, ColumnType)> = target
        .schema()
        .fields()
        .filter_map(|(_, entry)| Some((entry.name().to_owned(), type_of(entry)?)))
        .collect();
    let absent = || vec![None; sources.len()];
    let mut columns: BTreeMap<(String, ColumnType), Handles> =
        required.iter().map(|key| (key.clone(), absent())).collect();
    for (source, file) in files.iter().enumerate() {
        for (name, handle) in file.iter_columns()? {
            let handles = columns
                .entry((name, handle.column_type()))
                .or_insert_with(absent);
            handles[source] = Some(handle);
        }
    }

    let order = row_order(sources, &files);
    let mut to = target.open_write(SegmentComponent::FastFields)?;
    if columns
        .keys()
        .zip(columns.keys().skip(1))
        .any(|((name, _), (next, _))| name == next)
    {
        // After a rejoin under an earlier release, a column can have another type than its field.
        // tantivy converts its values, or fails.
        merge_columnar(&files.iter().collect::<Vec<_>>(), &required, order, &mut to)?;
        return Ok(to.terminate()?);
    }

    let merger = ColumnMerger { sources, order };
    let mut file = ColumnFile::new(&mut to);
    for ((name, column_type), handles) in columns {
        match column_type {
            ColumnType::Str | ColumnType::Bytes => merger.merge_terms(&handles, &mut file)?,
            ColumnType::IpAddr => merger.merge_addresses(&handles, &mut file)?,
            _ => merger.merge_numbers(&handles, &mut file)?,
        }
        file.end_column(&name, column_type);
    }
    file.finish(merger.order.num_rows())?;
    Ok(to.terminate()?)
}

fn row_order(sources: &[SegmentReader], files: &[ColumnarReader]) -> MergeRowOrder {
    if !sources.iter().any(SegmentReader::has_deletes) {
        return MergeRowOrder::Stack(StackMergeOrder::stack(&files.iter().collect::<Vec<_>>()));
    }
    let live = |(segment_ord, source)| {
        SegmentReader::doc_ids_alive(source).map(move |row_id| RowAddr {
            segment_ord,
            row_id,
        })
    };
    MergeRowOrder::Shuffled(ShuffleMergeOrder {
        new_row_id_to_old_row_id: (0..).zip(sources).flat_map(live).collect(),
        alive_bitsets: sources
            .iter()
            .map(|source| source.alive_bitset().map(|alive| alive.bitset().clone()))
            .collect(),
    })
}

fn open_each<T>(
    handles: &Handles,
    open: impl Fn(&DynamicColumnHandle) -> io::Result<Option<T>>,
) -> io::Result<Vec<Option<T>>> {
    handles
        .iter()
        .map(|handle| handle.as_ref().map_or(Ok(None), &open))
        .collect()
}

struct ColumnMerger<'s> {
    sources: &'s [SegmentReader],
    order: MergeRowOrder,
}

impl ColumnMerger<'_> {
    fn merge_numbers(&self, handles: &Handles, to: &mut impl Write) -> io::Result<()> {
        let columns = open_each(handles, DynamicColumnHandle::open_u64_lenient)?;
        let index_bytes = self.write_index(&columns, to)?;
        write_numbers(|| self.batches(&columns).map(|(_, batch)| batch), to)?;
        to.write_all(&index_bytes.to_le_bytes())
    }

    fn merge_addresses(&self, handles: &Handles, to: &mut impl Write) -> io::Result<()> {
        let columns = open_each(handles, |handle| {
            Ok(Option::<Column<Ipv6Addr>>::from(handle.open()?))
        })?;
        let index_bytes = self.write_index(&columns, to)?;
        addresses::write(
            || {
                self.batches(&columns)
                    .flat_map(|(_, batch)| batch)
                    .map(Ipv6Addr::to_bits)
            },
            to,
        )?;
        to.write_all(&index_bytes.to_le_bytes())
    }

    fn merge_terms<W: Write>(&self, handles: &Handles, to: &mut ColumnFile<W>) -> io::Result<()> {
        let terms: Vec<Option<BytesColumn>> =
            open_each(handles, |handle| match handle.open()? {
                DynamicColumn::Str(column) => Ok(Some(column.into())),
                other => Ok(other.into()),
            })?;
        let start = to.written();
        let new_ordinals = dictionaries::merge(self.sources, &terms, to)?;
        let dictionary_bytes = u32::try_from(to.written() - start).map_err(|_| {
            io::Error::new(
                io::ErrorKind::InvalidInput,
                "the terms of a column take more than 4 GB",
            )
        })?;

        let columns: Vec<Option<Column<u64>>> = terms
            .into_iter()
            .map(|terms| Some(terms?.ords().clone()))
            .collect();
        let renumber = |(source, mut batch): (usize, Vec<u64>)| {
            for ordinal in &mut batch {
                *ordinal = new_ordinals[source][*ordinal as usize].into();
            }
            batch
        };
        let index_bytes = self.write_index(&columns, to)?;
        write_numbers(|| self.batches(&columns).map(renumber), to)?;
        to.write_all(&index_bytes.to_le_bytes())?;
        to.write_all(&dictionary_bytes.to_le_bytes())
    }

    /// Writes which documents have which rows, and returns the length of that.
    fn write_index<T>(
        &self,
        columns: &[Option<Column<T>>],
        to: &mut impl Write,
    ) -> io::Result<u32> {
        let index_of = |(column, source): (&Option<Column<T>>, &SegmentReader)| match column {
            Some(column) => column.index.clone(),
            None => ColumnIndex::Empty {
                num_docs: source.max_doc(),
            },
        };
        let indices: Vec<ColumnIndex> = columns.iter().zip(self.sources).map(index_of).collect();
        serialize_column_index(merge_column_index(&indices, &self.order), to)
    }

    /// Yields the values of the live documents in their new order, with the number of their source.
    fn batches<T: Value>(
        &self,
        columns: &[Option<Column<T>>],
    ) -> impl Iterator<Item = (usize, Vec<T>)> {
        let present = columns
            .iter()
            .enumerate()
            .filter_map(|(source, column)| Some((source, column.as_ref()?)));
        present.flat_map(|(source, column)| {
            live_values(column, &self.sources[source]).map(move |batch| (source, batch))
        })
    }
}

/// What tantivy asks of the values of a column.
pub(super) trait Value: PartialOrd + Copy + Debug + Send + Sync + 'static {}

impl Value for u64 {}
impl Value for Ipv6Addr {}

/// Yields the values of the live documents of a source, in batches.
pub(super) fn live_values<T: Value>(
    column: &Column<T>,
    source: &SegmentReader,
) -> impl Iterator<Item = Vec<T>> {
    let end = if source.has_deletes() {
        source.max_doc()
    } else {
        column.values.num_vals()
    };
    (0..end).step_by(BATCH as usize).map(move |start| {
        let length = BATCH.min(end - start);
        if source.has_deletes() {
            let live = (start..start + length).filter(|doc: &DocId| !source.is_deleted(*doc));
            return live.flat_map(|doc| column.values_for_doc(doc)).collect();
        }
        let mut batch = vec![column.values.min_value(); length as usize];
        column.values.get_range(start.into(), &mut batch);
        batch
    })
}

/// Writes the numbers that each call of `batches` yields, with the codec that takes the least room.
/// tantivy has the same function only for numbers that are all in memory.
fn write_numbers<I: Iterator<Item = Vec<u64>>>(
    batches: impl Fn() -> I,
    to: &mut impl Write,
) -> io::Result<()> {
    let mut statistics = Statistics::default();
    let mut encoders = CODECS.map(|codec| (codec, codec.estimator()));
    for batch in batches() {
        batch.iter().for_each(|number| statistics.add(*number));
        for (_, encoder) in &mut encoders {
            batch.iter().for_each(|number| encoder.collect(*number));
        }
    }
    encoders
        .iter_mut()
        .for_each(|(_, encoder)| encoder.finalize());

    let statistics = statistics.finish();
    let sizes = encoders
        .iter()
        .filter_map(|(codec, encoder)| Some((encoder.estimate(&statistics)?, codec, encoder)));
    let (_, codec, encoder) = sizes
        .min_by_key(|(bytes, ..)| *bytes)
        .ok_or_else(|| io::Error::other("no codec fits a column"))?;
    to.write_all(&[*codec as u8])?;
    encoder.serialize(&statistics, &mut batches().flatten(), to)
}

/// What the codecs need to know of all numbers.
#[derive(Default)]
struct Statistics {
    rows: u32,
    first: u64,
    least: u64,
    most: u64,
    /// The greatest common divisor of the distances from the first number, or 0 while all are
    /// equal.
    divisor: u64,
}

impl Statistics {
    #[inline]
    fn add(&mut self, number: u64) {
        if self.rows == 0 {
            *self = Statistics {
                rows: 0,
                first: number,
                least: number,
                most: number,
                divisor: 0,
            };
        }
        self.rows += 1;
        self.least = self.least.min(number);
        self.most = self.most.max(number);

        let mut rest = number.abs_diff(self.first);
        while self.divisor != 1 && rest != 0 {
            (self.divisor, rest) = (rest, self.divisor % rest);
        }
    }

    fn finish(self) -> ColumnStats {
        let gcd = NonZeroU64::new(self.divisor).unwrap_or(NonZeroU64::MIN);
        ColumnStats {
            gcd,
            min_value: self.least,
            max_value: self.most,
            num_rows: self.rows,
        }
    }
}
