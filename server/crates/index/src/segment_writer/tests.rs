//! Compares the files of the segment writer with those of tantivy's.

use super::*;
use proptest::prelude::*;
use std::net::Ipv6Addr;
use tandem_common::hash::murmur3_128;
use tantivy::columnar::{ColumnType, ColumnarReader, DynamicColumn, DynamicColumnHandle};
use tantivy::directory::CompositeFile;
use tantivy::indexer::AddOperation;
use tantivy::postings::TermInfo;
use tantivy::schema::{
    FAST, INDEXED, IndexRecordOption, IpAddrOptions, STORED, STRING, TextFieldIndexing, TextOptions,
};
use tantivy::termdict::TermDictionary;
use tantivy::tokenizer::{MAX_TOKEN_LEN, PreTokenizedString, Token};

/// A keyword field, a text field with norms, one without, a field of each numeric type, and other
/// kinds of columns.
pub(crate) fn schema() -> Schema {
    let mut builder = Schema::builder();
    builder.add_text_field("word", STRING | FAST | STORED);
    let text = |norms: bool| {
        let indexing = TextFieldIndexing::default()
            .set_tokenizer("default")
            .set_fieldnorms(norms);
        TextOptions::default().set_indexing_options(
            indexing.set_index_option(IndexRecordOption::WithFreqsAndPositions),
        )
    };
    builder.add_text_field("text", text(true));
    builder.add_text_field("short", text(false));
    builder.add_i64_field("long", INDEXED | FAST);
    builder.add_u64_field("unsigned", INDEXED);
    builder.add_f64_field("double", INDEXED | FAST);
    builder.add_bool_field("bool", INDEXED | FAST);
    builder.add_ip_addr_field("ip", IpAddrOptions::default().set_indexed().set_fast());
    builder.add_i64_field("column", FAST);
    builder.add_text_field("unsearched", FAST);
    let analyzed = TextFieldIndexing::default()
        .set_tokenizer("default")
        .set_index_option(IndexRecordOption::Basic);
    builder.add_text_field(
        "normalized",
        TextOptions::default()
            .set_indexing_options(analyzed)
            .set_fast("default"),
    );
    builder.add_text_field("id", STRING);
    builder.build()
}

fn value() -> impl Strategy<Value = (u32, IndexValue)> {
    let text = || {
        prop_oneof![
            "[ab ]{0,12}",
            "(the same beginning ){1,2}[a-c]{0,3}",
            Just("x".repeat(MAX_TOKEN_LEN + 1))
        ]
    };
    let words =
        prop::collection::vec(("[ab]{1,2}", 0..5_usize, 1..3_usize), 0..4).prop_map(|mut words| {
            words.sort_by_key(|(_, position, _)| *position);
            let token = |(text, position, position_length)| Token {
                text,
                position,
                position_length,
                ..Token::default()
            };
            IndexValue::Words(Box::new(PreTokenizedString {
                text: String::new(),
                tokens: words.into_iter().map(token).collect(),
            }))
        });
    prop_oneof![
        4 => (0..3_u32, text()).prop_map(|(field, text)| (field, IndexValue::Text(text))),
        1 => (0..3_u32, text()).prop_map(|(field, text)| (field, IndexValue::Shared(text.into()))),
        1 => (1..3_u32, words),
        1 => (-3..3_i64).prop_map(|value| (3, IndexValue::Long(value))),
        1 => any::<u64>().prop_map(|value| (4, IndexValue::Unsigned(value))),
        1 => (-1.0..1.0).prop_map(|value| (5, IndexValue::Double(value))),
        1 => any::<bool>().prop_map(|value| (6, IndexValue::Bool(value))),
        1 => any::<u32>().prop_map(|value| (7, IndexValue::Ip(std::net::Ipv4Addr::from(value).to_ipv6_mapped()))),
        1 => any::<i64>().prop_map(|value| (8, IndexValue::Long(value))),
    ]
}

/// The values of a document, each with the number of its field.
pub(crate) type Document = Vec<(u32, IndexValue)>;

pub(crate) fn document(values: &[(u32, IndexValue)]) -> IndexDocument {
    IndexDocument::new(
        values
            .iter()
            .map(|(field, value)| (Field::from_field_id(*field), value.clone()))
            .collect(),
        None,
    )
}

pub(crate) fn read(segment: &Segment, extension: &str) -> Vec<u8> {
    segment
        .open_read(SegmentComponent::Custom(extension.to_owned()))
        .unwrap()
        .read_bytes()
        .unwrap()
        .to_vec()
}

/// Writes a segment with both writers, and returns the files that differ.
fn differences(documents: &[Document]) -> Vec<&'static str> {
    let index = Index::create_in_ram(schema());
    let theirs = index.new_segment();
    let mut writer = SegmentWriter::begin(index.new_segment()).unwrap();
    let mut library =
        tantivy::indexer::SegmentWriter::for_segment(1_000_000, theirs.clone()).unwrap();
    for values in documents {
        writer.add(&document(values)).unwrap();
        library
            .add_document(AddOperation {
                opstamp: 0,
                document: document(values),
            })
            .unwrap();
    }
    library.finalize().unwrap();
    let ours = writer.finish().unwrap();
    let extensions = ["fieldnorm", "idx", "pos", "store"].into_iter();
    let differing =
        extensions.filter(|extension| read(&ours, extension) != read(&theirs, extension));
    let differing = differing.chain((columns(&ours) != columns(&theirs)).then_some("fast"));
    differing
        .chain((terms(&ours) != terms(&theirs)).then_some("term"))
        .collect()
}

/// Returns the name and the bytes of each column. For addresses, whose codes are a writer's choice,
/// it gives their documents and values.
pub(crate) fn columns(segment: &Segment) -> Vec<(String, ColumnType, Vec<u8>)> {
    let file = ColumnarReader::open(read(segment, "fast")).unwrap();
    let content = |handle: &DynamicColumnHandle| match handle.open().unwrap() {
        DynamicColumn::IpAddr(column) => {
            let values: Vec<Vec<Ipv6Addr>> = (0..file.num_docs())
                .map(|doc| column.values_for_doc(doc).collect())
                .collect();
            format!("{} {values:?}", column.get_cardinality()).into_bytes()
        }
        _ => handle.file_slice().read_bytes().unwrap().to_vec(),
    };
    file.iter_columns()
        .unwrap()
        .map(|(name, handle)| (name, handle.column_type(), content(&handle)))
        .collect()
}

/// Returns the terms of all fields with their entries, as tantivy streams them. Each must also be
/// found by a lookup.
pub(crate) fn terms(segment: &Segment) -> Vec<(Field, Vec<u8>, TermInfo)> {
    let file = CompositeFile::open(&segment.open_read(SegmentComponent::Terms).unwrap()).unwrap();
    let mut terms = Vec::new();
    for (field, _) in segment.schema().fields() {
        let Some(bytes) = file.open_read(field) else {
            continue;
        };
        let dictionary = TermDictionary::open(bytes).unwrap();
        let mut stream = dictionary.stream().unwrap();
        while let Some((term, info)) = stream.next() {
            assert_eq!(dictionary.get(term).unwrap().as_ref(), Some(info));
            terms.push((field, term.to_vec(), info.clone()));
        }
    }
    terms
}

#[test]
fn a_long_ending_that_recurs_is_shared() {
    let mut writer = SegmentWriter::begin(Index::create_in_ram(schema()).new_segment()).unwrap();
    for number in 0..1_000_u32 {
        let text = format!(
            "{:x}{}",
            murmur3_128(&number.to_le_bytes()).0 >> 40,
            "/the/same/long/ending".repeat(5)
        );
        writer
            .add(&document(&[(11, IndexValue::Text(text))]))
            .unwrap();
    }
    let bytes = read(&writer.finish().unwrap(), "term").len();
    assert!(bytes < 20 * 1_000, "{bytes}");
}

#[test]
fn texts_with_a_position_gap_are_written_like_their_joined_tokens() {
    let written = |values: &[(u32, IndexValue)]| {
        let mut writer =
            SegmentWriter::begin(Index::create_in_ram(schema()).new_segment()).unwrap();
        writer.add(&document(values)).unwrap();
        let segment = writer.finish().unwrap();
        ["fieldnorm", "term", "idx", "pos"].map(|extension| read(&segment, extension))
    };
    for (gap, last) in [(0, 2), (100, 202), (POSITION_MAX, POSITION_MAX)] {
        let mut texts = ["a b", "", "a"]
            .map(|text| (1, IndexValue::Text(text.to_owned())))
            .to_vec();
        texts.push((1, IndexValue::PositionGap(gap)));
        let tokens = [("a", 0), ("b", 1), ("a", last)].map(|(text, position)| Token {
            text: text.to_owned(),
            position,
            ..Token::default()
        });
        let joined = IndexValue::Words(Box::new(PreTokenizedString {
            text: String::new(),
            tokens: tokens.to_vec(),
        }));
        assert_eq!(written(&texts), written(&[(1, joined)]), "{gap}");
    }
}

/// A value for a field of [`schema`], drawn from `chance`. The fields differ in how often their
/// values repeat.
fn seeded_value(field: u32, chance: u64) -> IndexValue {
    let text = IndexValue::Text;
    match field {
        // Terms that begin others, end in zero bytes, and differ before, at and after the end of a
        // sort key.
        0 | 9 => text(
            (0..chance % 18)
                .map(|at| {
                    if (chance >> (8 + at * 3)) & 7 == 0 {
                        '\0'
                    } else {
                        'a'
                    }
                })
                .collect(),
        ),
        1 | 2 | 10 => text(format!(
            "the {} of {} the {:x}",
            chance % 3,
            chance % 20,
            chance % 5_000
        )),
        3 => IndexValue::Long((chance % 700) as i64 - 400),
        4 => IndexValue::Unsigned(if chance.is_multiple_of(9) {
            u64::MAX
        } else {
            chance >> (chance % 64)
        }),
        5 => IndexValue::Double((chance % 10_000) as f64 / 8.0 - 100.0),
        6 => IndexValue::Bool(chance.is_multiple_of(5)),
        7 => IndexValue::Ip(Ipv6Addr::from_bits(
            u128::from(chance % 300) << (chance % 7 * 16),
        )),
        8 => IndexValue::Long((chance % 1_000) as i64 * 1_000),
        _ => text(format!("shared/beginning/{chance:x}.log")),
    }
}

/// Documents that have a number of values from `counts` in each field.
pub(crate) fn seeded_documents(documents: u32, counts: &[u32]) -> Vec<Document> {
    let chance = |seed: [u32; 3]| murmur3_128(seed.map(u32::to_le_bytes).as_flattened()).0;
    let values = |doc: u32, field: u32| {
        let count = counts[chance([doc, field, u32::MAX]) as usize % counts.len()];
        (0..count).map(move |at| (field, seeded_value(field, chance([doc, field, at]))))
    };
    let fields = schema().num_fields() as u32;
    (0..documents)
        .map(|doc| (0..fields).flat_map(|field| values(doc, field)).collect())
        .collect()
}

#[test]
fn full_sparse_and_multi_valued_fields_are_written_as_tantivy_writes_them() {
    let cases: [(u32, &[u32]); 8] = [
        (1, &[1]),
        (3, &[0]),
        (127, &[1]),
        (128, &[1]),
        (257, &[1]),
        (600, &[0, 0, 0, 1]),
        (700, &[0, 1, 3]),
        (2_500, &[1]),
    ];
    for (documents, counts) in cases {
        assert_eq!(
            differences(&seeded_documents(documents, counts)),
            [""; 0],
            "{documents} documents with {counts:?} values"
        );
    }
}

#[test]
fn a_field_that_is_full_until_the_last_documents_is_written_as_tantivy_writes_it() {
    for last in [&[0][..], &[2], &[0, 1]] {
        let documents = [seeded_documents(40, &[1]), seeded_documents(2, last)].concat();
        assert_eq!(differences(&documents), [""; 0], "{last:?}");
    }
}

#[test]
fn runs_of_equal_keywords_are_written_as_tantivy_writes_them() {
    let runs = [
        ("ab", 200),
        ("b", 3),
        ("", 2),
        ("ab", 1),
        ("cb", 64),
        ("", 70),
        ("b", 1),
    ];
    let keyword = |text: &str| {
        [0, 0, 9, 11]
            .map(|field| (field, IndexValue::Text(text.to_owned())))
            .to_vec()
    };
    let documents: Vec<Document> = runs
        .into_iter()
        .flat_map(|(text, count)| vec![keyword(text); count])
        .collect();
    assert_eq!(differences(&documents), [""; 0]);
}

#[test]
fn a_keyword_that_is_too_long_for_a_term_is_only_in_the_column() {
    let keyword = |length: usize| {
        [0, 9, 11]
            .map(|field| (field, IndexValue::Text("x".repeat(length))))
            .to_vec()
    };
    for lengths in [
        &[MAX_TOKEN_LEN + 1][..],
        &[3, MAX_TOKEN_LEN, MAX_TOKEN_LEN + 1, 70_000, 80_000],
    ] {
        assert_eq!(
            differences(&lengths.iter().copied().map(keyword).collect::<Vec<_>>()),
            [""; 0],
            "{lengths:?}"
        );
    }
}

#[test]
fn a_value_of_another_type_than_its_field_is_left_out_unless_both_are_numbers() {
    let index = Index::create_in_ram(schema());
    let files = |values: &[(u32, IndexValue)]| -> tantivy::Result<[Vec<u8>; 3]> {
        let mut writer = SegmentWriter::begin(index.new_segment())?;
        writer.add(&document(values))?;
        let segment = writer.finish()?;
        Ok(["term", "idx", "fast"].map(|extension| read(&segment, extension)))
    };
    let long = || IndexValue::Long(1);
    let text = || IndexValue::Text("a".into());
    let without = files(&[(11, text())]).unwrap();
    for (field, value) in [
        (0, long()),
        (1, long()),
        (3, text()),
        (3, IndexValue::Bool(true)),
        (6, long()),
        (7, text()),
    ] {
        assert_eq!(
            files(&[(field, value), (11, text())]).unwrap(),
            without,
            "{field}"
        );
    }
    assert!(matches!(
        files(&[(3, IndexValue::Double(1.0))]),
        Err(TantivyError::SchemaError(_))
    ));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    #[test]
    fn nightly_the_output_is_identical_to_that_of_tantivy(documents in prop::collection::vec(prop::collection::vec(value(), 0..8), 1..300)) {
        prop_assert_eq!(differences(&documents), [""; 0]);
    }
}
