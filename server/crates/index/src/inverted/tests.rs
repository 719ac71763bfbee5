//! Compares our dictionary reader with tantivy's on the same bytes.

use super::dictionary::LazyDictionary;
use crate::verified::LazyBytes;
use proptest::prelude::*;
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use tantivy::directory::{FileSlice, OwnedBytes};
use tantivy::postings::TermInfo;
use tantivy::termdict::{TermDictionary, TermDictionaryBuilder};
use tantivy_fst::Automaton;

/// Accepts the terms without a byte.
struct Without(u8);

impl Automaton for Without {
    type State = bool;

    fn start(&self) -> bool {
        true
    }

    fn is_match(&self, state: &bool) -> bool {
        *state
    }

    fn can_match(&self, state: &bool) -> bool {
        *state
    }

    fn accept(&self, state: &bool, byte: u8) -> bool {
        *state && byte != self.0
    }
}

fn term() -> impl Strategy<Value = Vec<u8>> {
    prop_oneof![
        proptest::collection::vec(0..4_u8, 0..7),
        proptest::collection::vec(any::<u8>(), 0..4)
    ]
}

fn build(terms: &BTreeSet<Vec<u8>>) -> Vec<u8> {
    let mut builder = TermDictionaryBuilder::create(Vec::new()).unwrap();
    let mut info = TermInfo::default();
    for (number, term) in terms.iter().enumerate() {
        let postings_range =
            info.postings_range.end..info.postings_range.end + 1 + number * number % 5_003;
        let positions_range =
            info.positions_range.end..info.positions_range.end + number % 3 * term.len();
        info = TermInfo {
            doc_freq: 1 + (number * 7_919 % 70_001) as u32,
            postings_range,
            positions_range,
        };
        builder.insert(term, &info).unwrap();
    }
    builder.finish().unwrap()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 40, ..ProptestConfig::default() })]

    #[test]
    fn lookups_and_searches_match_tantivy(
        terms in proptest::collection::btree_set(term(), 0..900),
        probes in proptest::collection::vec(term(), 10),
        excluded in 0..5_u8,
    ) {
        let bytes = build(&terms);
        let theirs = TermDictionary::open(FileSlice::from(bytes.clone())).unwrap();
        let ours = LazyDictionary::open(LazyBytes::from(OwnedBytes::new(bytes))).unwrap();
        for key in terms.iter().chain(&probes) {
            prop_assert_eq!(ours.get(key).unwrap(), theirs.get(key).unwrap());
        }
        for from in &probes {
            let mut found = Vec::new();
            let mut visit = |term: &[u8], info: &TermInfo| {
                found.push((term.to_vec(), info.clone()));
                Ok(ControlFlow::Continue(()))
            };
            ours.search(&Without(excluded), from, &mut visit).unwrap();
            let wanted = terms.iter().filter(|term| *term >= from && !term.contains(&excluded));
            prop_assert_eq!(found, wanted.map(|term| (term.clone(), theirs.get(term).unwrap().unwrap())).collect::<Vec<_>>());
        }
    }
}
