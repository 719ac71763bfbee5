//! Compares our column reader with tantivy's on the same files.

use super::numbers::NumberColumn;
use super::packed::{BLOCK, Packed};
use super::runs::{Run, find};
use proptest::prelude::*;
use tantivy::columnar::column_values::{
    CodecType, load_u64_based_column_values, serialize_u64_based_column_values,
};
use tantivy::columnar::{ColumnarReader, ColumnarWriter};
use tantivy::directory::OwnedBytes;

/// Generates columns of every shape: random values of all bit widths, rising or falling values with
/// or without jumps, and multiples of a common divisor.
fn numbers() -> impl Strategy<Value = Vec<u64>> {
    let widths = prop_oneof![0..=56_u32, Just(64)];
    let length = prop_oneof![1..40_usize, 500..1_700_usize];
    (
        widths,
        length,
        -3..=3_i64,
        1..1_000_u64,
        any::<u64>(),
        0..3_u8,
    )
        .prop_map(|(bits, length, slope, factor, seed, kind)| {
            let mut state = seed | 1;
            let mut random = || {
                state = state
                    .wrapping_mul(6_364_136_223_846_793_005)
                    .wrapping_add(1_442_695_040_888_963_407);
                (state >> 7) ^ (state << 50)
            };
            let mask = if bits == 0 {
                0
            } else {
                u64::MAX >> (64 - bits)
            };
            let least = if kind == 2 { random() >> 2 } else { 1 << 40 };
            let number = |at: usize| match kind {
                0 => random() & mask,
                1 => least + factor * (random() & mask & 0xffff),
                _ => {
                    (least.wrapping_add_signed(slope * at as i64 * factor as i64))
                        .wrapping_add(random() & mask & 0xff)
                        + (at as u64 / 700 * (least >> 9))
                }
            };
            (0..length).map(number).collect()
        })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, ..ProptestConfig::default() })]

    #[test]
    fn values_and_bounds_match_tantivy(numbers in numbers(), lines in any::<bool>()) {
        let kind = if lines { CodecType::BlockwiseLinear } else { CodecType::Bitpacked };
        let mut file = Vec::new();
        serialize_u64_based_column_values(&numbers.as_slice(), &[kind], &mut file).unwrap();
        let bytes = OwnedBytes::new(file);
        let packed = Packed::open(&bytes.clone().into()).unwrap().unwrap();
        let library = load_u64_based_column_values::<u64>(bytes).unwrap();
        prop_assert_eq!((packed.rows(), packed.least(), packed.most()), (library.num_vals(), library.min_value(), library.max_value()));
        let mut read = vec![0; numbers.len()];
        packed.read(0, &mut read);
        prop_assert_eq!(&read, &numbers);
        let part = numbers.len() / 3..numbers.len() / 3 * 2;
        let mut read = vec![0; part.len()];
        packed.read(part.start as u32, &mut read);
        prop_assert_eq!(&read, &numbers[part]);
        for (block, part) in numbers.chunks(BLOCK).enumerate() {
            let (low, high) = packed.bounds(block);
            prop_assert!(part.iter().all(|number| (low..=high).contains(number)), "{}..={}", low, high);
            for step in [2, 50] {
                let (rows, mut gathered) = (((block * BLOCK) as u32..).take(part.len()).step_by(step).collect::<Vec<_>>(), Vec::new());
                packed.gather(block, &rows, &mut gathered);
                prop_assert!(gathered.iter().eq(part.iter().step_by(step)));
            }
            if let Some(first) = packed.counted_from(block) {
                prop_assert!(part.iter().zip(first..).all(|(number, counted)| *number == counted));
            }
            if packed.has_steps() {
                let mut steps = [0; BLOCK];
                prop_assert_eq!(packed.read_steps(block, &mut steps), part.len());
                prop_assert!(part.iter().zip(steps).all(|(number, step)| packed.number(u64::from(step)) == *number));
            }
        }
        for row in [0, numbers.len() / 2, numbers.len() - 1] {
            prop_assert_eq!(packed.get(row as u32), numbers[row]);
        }
    }

    #[test]
    fn the_reader_never_panics_on_malformed_input(bytes in proptest::collection::vec(any::<u8>(), 0..80), lines in any::<bool>()) {
        let bytes = [vec![if lines { 2 } else { 0 }], bytes].concat();
        if let Some(packed) = Packed::open(&OwnedBytes::new(bytes).into()).ok().flatten().filter(|packed| packed.rows() < 10_000) {
            packed.read(0, &mut vec![0; packed.rows() as usize]);
            packed.bounds(0);
        }
    }

    #[test]
    fn document_values_match_tantivy(documents in proptest::collection::vec(0..=2_usize, 1..1_300), most in 1..=2_usize) {
        let mut writer = ColumnarWriter::default();
        for (doc, count) in documents.iter().enumerate() {
            for value in 0..(*count).min(most) {
                writer.record_numerical(doc as u32, "n", (doc * 7 % 50 + value) as i64 - 20);
                writer.record_str(doc as u32, "s", &format!("{}", doc * 7 % 50 + value));
            }
        }
        let mut file = Vec::new();
        writer.serialize(documents.len() as u32, None, &mut file).unwrap();
        let columns = ColumnarReader::open(file).unwrap();
        for name in ["n", "s"] {
            let Some(handle) = columns.read_columns(name).unwrap().pop() else { continue };
            let column = NumberColumn::open(&handle, documents.len() as u32).unwrap();
            let library = handle.open_u64_lenient().unwrap().unwrap();
            prop_assert_eq!(column.cardinality(), library.get_cardinality());
            for block in 0..documents.len().div_ceil(BLOCK) {
                let mut read = [0; BLOCK];
                let present = column.read_documents(block, &mut read);
                let mut all = super::BlockValues::default();
                column.read_block(block, &mut all);
                for (at, read) in read.iter().enumerate() {
                    let doc = (block * BLOCK + at) as u32;
                    let expected = if (doc as usize) < documents.len() { library.first(doc) } else { None };
                    prop_assert_eq!((present[at / 64] >> (at % 64) & 1 == 1).then_some(*read), expected);
                    prop_assert_eq!(column.first(doc), expected);
                    prop_assert_eq!(all.of(at), column.values(doc).collect::<Vec<_>>());
                }
            }
            let (mut values, docs) = (super::FirstValues::new(column.into()), 0..documents.len() as u32);
            for doc in docs.clone().chain(docs.clone().step_by(50)).chain(docs.rev()) {
                prop_assert_eq!(values.get(doc), library.first(doc));
            }
        }
    }
}

#[test]
fn nested_documents_belong_to_the_run_of_their_root() {
    let mut writer = ColumnarWriter::default();
    [(2, 7_i64), (3, 8), (6, 1), (8, 2)]
        .into_iter()
        .for_each(|(doc, number)| writer.record_numerical(doc, "_seq_no", number));
    let mut file = Vec::new();
    writer.serialize(9, None, &mut file).unwrap();
    let handle = ColumnarReader::open(file)
        .unwrap()
        .read_columns("_seq_no")
        .unwrap()
        .pop()
        .unwrap();
    let runs = find(&NumberColumn::open(&handle, 9).unwrap()).unwrap();
    assert_eq!(
        *runs,
        [
            Run {
                start: 0,
                end: 4,
                seq_no: 7
            },
            Run {
                start: 4,
                end: 9,
                seq_no: 1
            }
        ]
    );
}

#[test]
fn runs_begin_where_sequence_numbers_decrease() {
    let runs: [(std::ops::Range<i64>, usize); 4] =
        [(5_000..6_500, 1), (0..700, 1), (100..400, 3), (90..91, 1)];
    let mut writer = ColumnarWriter::default();
    let mut doc = 0;
    let mut expected = Vec::new();
    for (numbers, step) in runs {
        let start = doc;
        for number in numbers.clone().step_by(step) {
            writer.record_numerical(doc, "_seq_no", number);
            doc += 1;
        }
        expected.push(Run {
            start,
            end: doc,
            seq_no: numbers.start,
        });
    }
    let mut file = Vec::new();
    writer.serialize(doc, None, &mut file).unwrap();
    let handle = ColumnarReader::open(file)
        .unwrap()
        .read_columns("_seq_no")
        .unwrap()
        .pop()
        .unwrap();
    let column = NumberColumn::open(&handle, doc).unwrap();
    assert_eq!(find(&column).as_deref(), Some(expected.as_slice()));
}
