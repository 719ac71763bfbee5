//! Graph searches and quantized searches against exact ones.

use super::base::Base;
use super::builder::{build, build_in_parts};
use super::file::{Encoding, FieldInfo};
use super::quantizer::Quantizer;
use super::{SegmentVectors, Wanted, distance};
use crate::verified::LazyBytes;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::time::Duration;
use tandem_common::budget;
use tandem_mapping::field_types::Quantization::{Bits1, Bits8, Bits16};
use tandem_mapping::field_types::SpaceType::{self, Cosine, Hamming, InnerProduct, L1, L2, Linf};
use tantivy::directory::OwnedBytes;

const WIDTH: usize = 4;
const QUERIES: usize = 20;

/// Returns vectors of integers in the range of a byte.
fn random(seed: u8, count: usize, width: usize) -> Vec<Vec<f32>> {
    let element = |vector: usize, at: usize| {
        f32::from(BuildHasherDefault::<DefaultHasher>::default().hash_one((seed, vector, at)) as i8)
    };
    (0..count)
        .map(|vector| (0..width).map(|at| element(vector, at)).collect())
        .collect()
}

fn top_ten() -> Wanted<'static> {
    Wanted {
        count: 10,
        is_competitive: &|_| true,
        rescored_max: 120,
    }
}

/// The sections of a segment with one field.
struct Stored {
    info: FieldInfo,
    sections: Vec<(FieldInfo, LazyBytes)>,
}

impl Stored {
    fn new(space: SpaceType, encoding: Encoding, vectors: &[Vec<f32>]) -> Self {
        let info = FieldInfo {
            field: 0,
            width: vectors[0].len(),
            space,
            m: 8,
            ef_construction: 40,
            encoding,
        };
        let mut rows: Vec<u8> = vectors
            .iter()
            .flat_map(|vector| info.to_row(vector).into_owned())
            .collect();
        rows.extend((0..vectors.len() as u32).flat_map(u32::to_le_bytes));
        let mut sections = vec![(info, OwnedBytes::new(rows).into())];
        if let Some(quantization) = info.quantization() {
            let sample: Vec<&[f32]> = vectors.iter().map(Vec::as_slice).collect();
            let quantizer = Quantizer::from_sample(space, quantization, &sample);
            let mut codes = info.to_row(quantizer.centroid()).into_owned();
            codes.extend(
                vectors
                    .iter()
                    .map_while(|vector| quantizer.encode(vector))
                    .flatten(),
            );
            sections.push((info, OwnedBytes::new(codes).into()));
        }
        Self { info, sections }
    }

    fn without_graph(&self) -> SegmentVectors {
        SegmentVectors::from_sections(&self.sections, &[])
            .unwrap()
            .remove(0)
    }

    fn with_graph(&self, base: Option<&Base<'_>>) -> SegmentVectors {
        let words = build_in_parts(self.without_graph().points(), base, 200, &|| true).unwrap();
        let graph: Vec<u8> = words.into_iter().flat_map(u32::to_le_bytes).collect();
        SegmentVectors::from_sections(
            &self.sections,
            &[(self.info, OwnedBytes::new(graph).into())],
        )
        .unwrap()
        .remove(0)
    }
}

fn exact_distances(
    vectors: &SegmentVectors,
    query: &[f32],
    accepts: &dyn Fn(u32) -> bool,
) -> Vec<f32> {
    let accepted = vectors.docs().iter().filter(|doc| accepts(**doc));
    let mut distances: Vec<f32> = accepted
        .map(|doc| distance(vectors.info.space, query, &vectors.of_ordinal(*doc)))
        .collect();
    distances.sort_by(f32::total_cmp);
    distances
}

fn recall(vectors: &SegmentVectors, accepts: &dyn Fn(u32) -> bool) -> f64 {
    let mut right = 0;
    for query in random(1, QUERIES, vectors.info.width) {
        let tenth = exact_distances(vectors, &query, accepts)[9];
        for found in &vectors
            .search(&query, 30, accepts, usize::MAX, &top_ten())
            .unwrap()[..10]
        {
            assert_eq!(
                found.distance,
                distance(
                    vectors.info.space,
                    &query,
                    &vectors.of_ordinal(found.ordinal)
                )
            );
            right += usize::from(accepts(found.ordinal) && found.distance <= tenth);
        }
    }
    right as f64 / (10 * QUERIES) as f64
}

/// Merges the `live` vectors of `old` between two lists of new ones.
fn merge(
    old: &SegmentVectors,
    live: Vec<u32>,
    before: &[Vec<f32>],
    after: &[Vec<f32>],
) -> SegmentVectors {
    let kept: Vec<Vec<f32>> = live
        .iter()
        .map(|ordinal| old.of_ordinal(*ordinal).into_owned())
        .collect();
    let (graph, entry) = old.graph().unwrap();
    let base = Base::new(graph, entry, before.len() as u32, live).unwrap();
    Stored::new(
        L2,
        Encoding::Floats,
        &[before, kept.as_slice(), after].concat(),
    )
    .with_graph(Some(&base))
}

#[test]
fn a_graph_finds_the_nearest_accepted_vectors() {
    for (space, encoding) in [(L2, Encoding::Bytes), (Cosine, Encoding::Floats)] {
        let vectors = Stored::new(space, encoding, &random(0, 600, WIDTH)).with_graph(None);
        assert!(recall(&vectors, &|_| true) > 0.95, "{space:?}");
        assert!(recall(&vectors, &|node| node % 5 == 0) > 0.95, "{space:?}");
    }
}

#[test]
fn a_graph_with_codes_finds_the_nearest_vectors_with_their_exact_distances() {
    for (space, encoding) in [
        (Cosine, Encoding::Screened),
        (L2, Encoding::Quantized(Bits1)),
        (InnerProduct, Encoding::Quantized(Bits8)),
    ] {
        let vectors = Stored::new(space, encoding, &random(0, 200, 20)).with_graph(None);
        assert!(vectors.points().codes.is_some());
        assert!(
            recall(&vectors, &|node| node % 5 > 0) > 0.95,
            "{encoding:?}"
        );
    }
}

#[test]
fn a_merge_after_one_delete_keeps_nearly_all_links() {
    let old = Stored::new(L2, Encoding::Floats, &random(0, 500, WIDTH)).with_graph(None);
    let merged = merge(&old, (1..500).collect(), &[], &[]);
    let (before, _) = old.graph().unwrap();
    let (after, _) = merged.graph().unwrap();
    let is_unchanged = |node: &u32| {
        after
            .linked(*node, 0)
            .map(|target| target + 1)
            .eq(before.linked(node + 1, 0))
    };
    assert!((0..499).filter(is_unchanged).count() > 450);
}

#[test]
fn recall_survives_merges_that_delete_the_entry_point_and_whole_regions() {
    let mut vectors = Stored::new(L2, Encoding::Floats, &random(0, 600, WIDTH)).with_graph(None);
    for round in 0..4_u8 {
        let (_, entry) = vectors.graph().unwrap();
        let is_live = |node: &u32| {
            *node != entry
                && !node.is_multiple_of(10)
                && vectors.of_ordinal(*node)[usize::from(round)].abs() > 35.0
        };
        let live = vectors.docs().iter().copied().filter(is_live).collect();
        vectors = merge(
            &vectors,
            live,
            &random(10 + round, 40, WIDTH),
            &random(20 + round, 40, WIDTH),
        );
        assert!(recall(&vectors, &|_| true) > 0.95, "{round}");
        let (graph, entry) = vectors.graph().unwrap();
        assert!(!graph.reachable(entry).contains(&false), "{round}");
    }
}

#[test]
fn duplicates_do_not_trap_a_search() {
    let vectors = [vec![vec![0.0; WIDTH]; 300], random(0, 500, WIDTH)].concat();
    assert!(
        recall(
            &Stored::new(L2, Encoding::Floats, &vectors).with_graph(None),
            &|_| true
        ) > 0.9
    );
}

#[test]
fn an_abandoned_build_returns_no_graph() {
    let vectors = Stored::new(L2, Encoding::Floats, &random(0, 10, WIDTH)).without_graph();
    assert!(build(vectors.points(), None, &|| false).is_none());
}

#[test]
fn a_scan_of_any_encoding_has_the_bits_of_single_distances() {
    let integers = random(0, 51, 37);
    let fractions: Vec<Vec<f32>> = integers
        .iter()
        .map(|vector| vector.iter().map(|element| element / 7.0 + 9.0).collect())
        .collect();
    let mut cases: Vec<_> = [L2, Cosine, InnerProduct, L1, Linf, Hamming]
        .map(|space| (space, Encoding::Bytes, &integers))
        .into();
    for encoding in [Bits1, Bits8, Bits16]
        .map(Encoding::Quantized)
        .into_iter()
        .chain([Encoding::Floats])
    {
        cases.extend([L2, Cosine, InnerProduct].map(|space| (space, encoding, &fractions)));
    }
    for (space, encoding, stored) in cases {
        let vectors = Stored::new(space, encoding, stored).without_graph();
        assert_eq!(vectors.of_doc(50).unwrap(), stored[50]);
        let mut found = vectors.scan(
            &stored[3],
            &mut (0..vectors.docs().len() as u32),
            &top_ten(),
        );
        found.sort();
        let found: Vec<f32> = found.iter().map(|found| found.distance).collect();
        assert_eq!(
            found[..10],
            exact_distances(&vectors, &stored[3], &|_| true)[..10],
            "{space:?}, {encoding:?}"
        );
    }
}

#[test]
fn estimates_stay_within_their_errors_although_one_dimension_dominates() {
    let mut vectors = random(0, 30, 150);
    vectors
        .iter_mut()
        .for_each(|vector| vector[7] = 10.0 * vector[7] + 500.0);
    let sample: Vec<&[f32]> = vectors.iter().map(Vec::as_slice).collect();
    for (quantization, bytes, relative_error) in
        [(Bits1, 40, 0.2), (Bits8, 168, 0.01), (Bits16, 320, 0.000_2)]
    {
        for space in [L2, Cosine, InnerProduct] {
            let quantizer = Quantizer::from_sample(space, quantization, &sample);
            let query = quantizer.encode_query(sample[0]).unwrap();
            for vector in &sample[1..] {
                let code = quantizer.encode(vector).unwrap();
                assert_eq!(code.len(), bytes);
                let estimate = quantizer.estimate(&query, &code);
                let exact = distance(space, sample[0], vector);
                assert!(
                    (estimate.distance - exact).abs() < 3.5 * estimate.error,
                    "{quantization:?}, {space:?}"
                );
                assert!(
                    space != L2 || estimate.error < 2.0 * relative_error * exact,
                    "{quantization:?}"
                );
            }
        }
    }
}

#[test]
fn vectors_and_queries_that_are_too_large_for_a_code_are_compared_exactly() {
    let mut stored = random(0, 20, WIDTH);
    let huge = vec![1e18; WIDTH];
    let vectors = Stored::new(L2, Encoding::Quantized(Bits8), &stored).without_graph();
    assert!(vectors.is_quantized());
    assert_eq!(
        vectors
            .scan(&huge, &mut (0..vectors.docs().len() as u32), &top_ten())
            .len(),
        20
    );
    stored.push(huge);
    let vectors = Stored::new(L2, Encoding::Quantized(Bits8), &stored).without_graph();
    assert!(!vectors.is_quantized());
    assert_eq!(
        vectors
            .scan(
                &stored[20],
                &mut (0..vectors.docs().len() as u32),
                &top_ten()
            )
            .into_iter()
            .min()
            .unwrap()
            .ordinal,
        20
    );
}

/// If this fails, the codes in existing segments no longer fit the queries.
#[test]
fn the_rotation_never_changes() {
    let vector: Vec<f32> = (1..=37_u8).map(f32::from).collect();
    let code = Quantizer::new(L2, Bits1, vec![0.0; 37])
        .encode(&vector)
        .unwrap();
    assert_eq!(code[16..], [97, 248, 109, 152, 191, 249, 97, 121]);
}

#[test]
fn every_dimension_counts_once() {
    let vector: Vec<f32> = (1..=37_u8).map(f32::from).collect();
    assert_eq!(distance(L1, &vector, &[0.0; 37]), 703.0);
}

#[test]
fn a_vector_search_stops_at_the_end_of_its_slice() {
    let vectors = Stored::new(L2, Encoding::Floats, &random(0, 100, WIDTH)).with_graph(None);
    let query = [0.0; WIDTH];
    assert!(
        budget::within(Duration::ZERO, || vectors.search(
            &query,
            30,
            &|_| true,
            usize::MAX,
            &top_ten()
        ))
        .is_none()
    );
    budget::checkpoint();
    assert!(
        budget::within(Duration::ZERO, || vectors.scan(
            &query,
            &mut (0..vectors.docs().len() as u32),
            &top_ten()
        ))
        .is_none()
    );
}
