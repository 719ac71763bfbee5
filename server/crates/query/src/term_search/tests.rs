//! Compares the term list and the FST with a check of every term.

use super::edit_distance::BitParallelDistance;
use super::{Demand, FuzzyTerm, SegmentTerms, TermList, TermVisitor, pattern};
use crate::query::automaton::{RegexpOptions, TermAutomaton};
use crate::tests::searches::{index_document, open};
use serde_json::json;
use std::collections::BTreeSet;
use std::io;
use std::ops::ControlFlow;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{Mapping, MappingRules};

/// `a`, `A` and `á` share a bit of the signature.
const LETTERS: [char; 9] = ['a', 'b', 'c', 'd', 'e', 'A', '1', '\u{e1}', '\u{1f600}'];

fn random_words(seed: u64, count: usize) -> BTreeSet<String> {
    let mut state = seed;
    let mut below = |limit: usize| {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (state >> 33) as usize % limit
    };
    let random = (0..count).map(|_| {
        (0..below(8))
            .map(|_| LETTERS[below(LETTERS.len())])
            .collect::<String>()
    });
    random
        .chain((63..68).map(|length| "a".repeat(length)))
        .collect()
}

fn shard_with(words: &BTreeSet<String>) -> ShardSearcher {
    let mapping = Mapping::parse(
        &json!({"properties": {"word": {"type": "keyword"}}}),
        &MappingRules::default(),
    )
    .unwrap();
    open(mapping, |schema, writer| {
        index_document(schema, writer, 0, &json!({"word": words}))
    })
}

fn segment_terms(shard: &ShardSearcher) -> SegmentTerms<'_> {
    let field = shard
        .schema
        .leaf_field(shard.schema.mapping().field("word").unwrap().0)
        .unwrap();
    SegmentTerms::open(shard.searcher.segment_reader(0), &shard.views()[0], field).unwrap()
}

fn visited(search: impl FnOnce(&mut TermVisitor<'_>) -> io::Result<()>) -> Vec<String> {
    let mut found = Vec::new();
    search(&mut |term, _| {
        found.push(String::from_utf8_lossy(term).into_owned());
        Ok(ControlFlow::Continue(()))
    })
    .unwrap();
    found
}

#[test]
fn the_list_and_the_fst_find_all_terms_of_a_pattern() {
    let words = random_words(1, 2_500);
    let shard = shard_with(&words);
    let terms = segment_terms(&shard);
    let list = TermList::decode(terms.index.all_terms().unwrap())
        .unwrap()
        .unwrap();
    let patterns = ".* .*ab.* .*aa .*\u{e1}.*\u{1f600} ab.* a.c.* [bd].*e ... .bc .*(ab|cde).* .*a(b|())c.* .*ab?c .*[0-9]a.* .*ab.*&.*c";
    for (syntax, case_insensitive) in patterns
        .split(' ')
        .flat_map(|syntax| [(syntax, false), (syntax, true)])
    {
        let automaton = TermAutomaton::regexp(
            syntax,
            RegexpOptions {
                case_insensitive,
                ..RegexpOptions::default()
            },
        )
        .unwrap();
        let expected: Vec<String> = words
            .iter()
            .filter(|word| automaton.matches(word.as_bytes()))
            .cloned()
            .collect();
        assert!(!expected.is_empty(), "{syntax}");
        assert_eq!(
            visited(|visit| pattern::scan(&list, &automaton, visit)),
            expected,
            "{syntax}"
        );
        assert_eq!(
            visited(|visit| terms.walk(&automaton, visit)),
            expected,
            "{syntax}"
        );
    }
    let automaton =
        TermAutomaton::regexp("long.*a.(b|\u{e1})c.*", RegexpOptions::default()).unwrap();
    assert_eq!(
        automaton
            .required_infix()
            .unwrap()
            .find(b"long abc")
            .unwrap()
            .start(),
        6
    );
}

#[test]
fn the_list_and_the_fst_find_all_terms_within_an_edit_distance() {
    let words = random_words(2, 1_200);
    let shard = shard_with(&words);
    let terms = segment_terms(&shard);
    let list = TermList::decode(terms.index.all_terms().unwrap())
        .unwrap()
        .unwrap();
    for (number, word) in random_words(3, 50).into_iter().enumerate() {
        let edits = [2, 1, 2, 0, 2][number % 5];
        let fuzzy = FuzzyTerm {
            word,
            edits,
            prefix_length: [0, 0, 1, 2][number % 4],
            transpositions: !number.is_multiple_of(3),
        };
        let distance = if fuzzy.transpositions {
            strsim::osa_distance
        } else {
            strsim::levenshtein
        };
        let with_prefix = words
            .iter()
            .filter(|word| word.starts_with(fuzzy.split().0));
        let mut expected: Vec<(&str, u8)> = with_prefix
            .map(|word| (word.as_str(), distance(&fuzzy.word, word) as u8))
            .collect();
        expected.retain(|(_, distance)| *distance <= edits);
        let walked = visited(|visit| terms.walk(&super::Levenshtein::new(&fuzzy), visit));
        assert_eq!(
            walked,
            expected.iter().map(|(word, _)| *word).collect::<Vec<_>>(),
            "{fuzzy:?}"
        );
        let Some(bit_parallel) = BitParallelDistance::new(&fuzzy) else {
            continue;
        };
        let matches = fuzzy.scan(&list, &bit_parallel).unwrap();
        let mut scanned: Vec<_> = matches
            .into_iter()
            .map(|(ordinal, edits)| (list.term(ordinal), edits))
            .collect();
        scanned.sort_unstable();
        assert_eq!(scanned, expected, "{fuzzy:?}");
    }
}

#[test]
fn a_list_is_built_after_costly_walks_only() {
    let shard = shard_with(&random_words(4, 2_500));
    let terms = segment_terms(&shard);
    for (syntax, has_list) in [("abc.*", false), (".*abc.*", true)] {
        let automaton = TermAutomaton::regexp(syntax, RegexpOptions::default()).unwrap();
        visited(|visit| terms.matching(&automaton, visit));
        assert_eq!(terms.list().unwrap().is_some(), has_list, "{syntax}");
    }
}

#[test]
fn builds_that_do_not_finish_back_off() {
    let mut demand = Demand {
        steps: 6_000,
        attempts: 0,
    };
    assert_eq!(
        [5_000; 3].map(|terms| demand.begin_attempt(terms)),
        [true, true, false]
    );
    demand.steps = 41_000;
    assert!(demand.begin_attempt(5_000));
}
