//! Compares merged segments with those of tantivy's merger.

use super::*;
use crate::index_document::IndexValue;
use crate::segment_writer::SegmentWriter;
use crate::segment_writer::tests::{
    Document, columns, document, read, schema, seeded_documents, terms,
};
use tandem_common::hash::murmur3_128;
use tantivy::directory::{OwnedBytes, RamDirectory};
use tantivy::fastfield::{AliveBitSet, write_alive_bitset};
use tantivy::postings::Postings as _;
use tantivy::schema::{IndexRecordOption, Schema, TextFieldIndexing, TextOptions};
use tantivy::store::{Compressor, ZstdCompressor};
use tantivy::{BitSet, DocSet as _, Index, IndexSettings, TERMINATED};

/// The documents of a source, and which of them are live.
type Source<'s> = (&'s [Document], &'s dyn Fn(DocId) -> bool);

fn settings(docstore_compression: Compressor) -> IndexSettings {
    IndexSettings {
        docstore_compression,
        docstore_blocksize: 200,
        docstore_compress_dedicated_thread: false,
        ..IndexSettings::default()
    }
}

fn alive(documents: usize, is_live: &dyn Fn(DocId) -> bool) -> Option<AliveBitSet> {
    let mut set = BitSet::with_max_value_and_full(documents as DocId);
    (0..documents as DocId)
        .filter(|doc| !is_live(*doc))
        .for_each(|doc| set.remove(doc));
    let mut bytes = Vec::new();
    write_alive_bitset(&set, &mut bytes).unwrap();
    (set.len() < documents).then(|| AliveBitSet::open(OwnedBytes::new(bytes)))
}

/// Returns all that tantivy reads from a segment, except its norms and columns.
fn content(segment: &Segment) -> impl PartialEq + use<> {
    let reader = SegmentReader::open(segment).unwrap();
    let mut postings = Vec::new();
    let mut tokens = Vec::new();
    for (field, term, info) in terms(segment) {
        let index = reader.inverted_index(field).unwrap();
        tokens.push(index.total_num_tokens());
        let mut cursor = index
            .read_postings_from_terminfo(&info, IndexRecordOption::WithFreqsAndPositions)
            .unwrap();
        while cursor.doc() != TERMINATED {
            let mut positions = Vec::new();
            cursor.positions(&mut positions);
            postings.push((
                field,
                term.clone(),
                info.clone(),
                cursor.doc(),
                cursor.term_freq(),
                positions,
            ));
            cursor.advance();
        }
    }
    let store = reader.get_store_reader(1).unwrap();
    let stored: Vec<Vec<u8>> = (0..reader.max_doc())
        .map(|doc| store.get_document_bytes(doc).unwrap().to_vec())
        .collect();
    assert_eq!(
        store.iter::<tantivy::TantivyDocument>(None).count(),
        stored.len()
    );
    (postings, tokens, stored)
}

/// Returns the postings of each field that has some. They include the best score of each block.
fn postings_bytes(segment: &Segment) -> Vec<Vec<u8>> {
    let file = tantivy::directory::CompositeFile::open(
        &segment.open_read(SegmentComponent::Postings).unwrap(),
    )
    .unwrap();
    let bytes: Vec<_> = segment
        .schema()
        .fields()
        .filter_map(|(field, _)| file.open_read(field))
        .collect();
    bytes
        .iter()
        .map(|bytes| bytes.read_bytes().unwrap().to_vec())
        .filter(|bytes| bytes.len() > 8)
        .collect()
}

/// Merges with both mergers, and checks that the results are equal. Returns ours.
fn merge_with_both(
    schema: Schema,
    sources: &[Source<'_>],
    from: Compressor,
    to: Compressor,
) -> Segment {
    let mut index = Index::create(RamDirectory::create(), schema, settings(from)).unwrap();
    let write = |(documents, _): &Source<'_>| {
        let mut writer = SegmentWriter::begin(index.new_segment()).unwrap();
        documents
            .iter()
            .for_each(|values| writer.add(&document(values)).unwrap());
        writer
            .finish()
            .unwrap()
            .with_max_doc(documents.len() as DocId)
    };
    let segments: Vec<Segment> = sources.iter().map(write).collect();
    let alive: Vec<_> = sources
        .iter()
        .map(|(documents, is_live)| alive(documents.len(), is_live))
        .collect();

    let open = |(segment, alive): (&Segment, &Option<AliveBitSet>)| {
        SegmentReader::open_with_custom_alive_set(segment, alive.clone()).unwrap()
    };
    let readers: Vec<SegmentReader> = segments.iter().zip(&alive).map(open).collect();
    *index.settings_mut() = settings(to);
    let ours = index.new_segment();
    let max_doc = merge(&readers, &ours, None).unwrap();
    let ours = ours.with_max_doc(max_doc);

    let theirs = tantivy::indexer::merge_filtered_segments(
        &segments,
        settings(to),
        alive,
        RamDirectory::create(),
    )
    .unwrap();
    let theirs = theirs.searchable_segments().unwrap().remove(0);
    assert_eq!(max_doc, theirs.meta().max_doc());
    assert!(
        read(&ours, "fieldnorm") == read(&theirs, "fieldnorm"),
        "norms"
    );
    assert!(columns(&ours) == columns(&theirs), "columns");
    assert!(postings_bytes(&ours) == postings_bytes(&theirs), "postings");
    assert!(content(&ours) == content(&theirs), "content");
    ours
}

#[test]
fn full_sparse_and_multi_valued_fields_are_merged_as_tantivy_merges_them() {
    let full = seeded_documents(300, &[1]);
    let sparse = seeded_documents(200, &[0, 0, 0, 1]);
    let several = seeded_documents(260, &[0, 1, 3]);
    let empty = seeded_documents(3, &[0]);
    let all = |_| true;
    let cases: [&[Source<'_>]; 5] = [
        &[(&full, &all), (&full[..127], &all), (&full[..1], &all)],
        &[(&empty, &all), (&sparse, &all), (&several, &all)],
        &[
            (&several, &|doc| doc % 3 > 0),
            (&full, &all),
            (&sparse, &|doc| doc != 7),
            (&full, &|doc| doc > 290),
        ],
        &[(&full, &|doc| doc < 128)],
        // Every term is deleted.
        &[
            (&[&full[..5], &empty[..]].concat(), &|doc| doc >= 5),
            (&empty, &all),
        ],
    ];
    for sources in cases {
        merge_with_both(schema(), sources, Compressor::Lz4, Compressor::Lz4);
    }
}

#[test]
fn stored_fields_are_merged_between_all_compressions() {
    let documents: Vec<Document> = (0..700)
        .map(|number| {
            vec![(
                0,
                IndexValue::Text(format!("{number} ").repeat(number % 40)),
            )]
        })
        .collect();
    let zstd = Compressor::Zstd(ZstdCompressor::default());
    for (from, to) in [
        (Compressor::Lz4, zstd),
        (zstd, Compressor::Lz4),
        (zstd, zstd),
        (Compressor::Lz4, Compressor::None),
    ] {
        merge_with_both(
            schema(),
            &[
                (&documents, &|doc| doc % 50 > 0),
                (&documents[..9], &|_| true),
                (&documents, &|_| true),
            ],
            from,
            to,
        );
    }
}

#[test]
fn a_dictionary_of_many_random_ids_is_merged_in_pieces() {
    let id = |number: u32| {
        let (high, low) = murmur3_128(&number.to_le_bytes());
        vec![(11, IndexValue::Text(format!("{high:016x}é{low:016x}")))]
    };
    let documents: Vec<Document> = (0..6_000).map(id).collect();
    let sources: [Source<'_>; 2] = [
        (&documents[..4_000], &|_| true),
        (&documents[3_500..], &|doc| doc % 10 > 0),
    ];
    let merged = merge_with_both(schema(), &sources, Compressor::Lz4, Compressor::Lz4);
    assert!(read(&merged, "term").len() > 128 << 10);
}

#[test]
fn frequencies_without_positions_are_kept() {
    let mut builder = Schema::builder();
    let indexing = TextFieldIndexing::default()
        .set_tokenizer("default")
        .set_index_option(IndexRecordOption::WithFreqs);
    builder.add_text_field(
        "counted",
        TextOptions::default().set_indexing_options(indexing),
    );
    let documents: Vec<Document> = (0..300)
        .map(|number| {
            vec![(
                0,
                IndexValue::Text(format!("common w{} ", number % 9).repeat(1 + number % 4)),
            )]
        })
        .collect();
    merge_with_both(
        builder.build(),
        &[(&documents, &|doc| doc % 7 > 0), (&documents, &|_| true)],
        Compressor::Lz4,
        Compressor::Lz4,
    );
}
