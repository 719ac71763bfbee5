//! Compares the term cache, the loop for one filter and the skipping of tokens with the general
//! chain, on seeded texts.

use crate::chain::Filter;
use crate::charset::{COVERED_BYTES_MAX, covering_words, lowercase, lowercase_word};
use crate::filters::letters::Length;
use crate::{Analyzer, AnalyzerRegistry, Initials};
use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::TestRunner;
use serde_json::json;
use std::ops::Range;
use tandem_common::Settings;

const TEXT: &str = "((the|The|of|und|l'|run|Run|tv|new york|Häus|книг|ΟΔΌ|İ|É|\u{212A}|U\\.S\\.|😀|7|[a-zA-Z]{1,3}|internationalisation){1,2}\
                    (s|ies|ing|ed|'s|er|ability|ами|\\|3)?( | |, |\\. |-|_)){10,30}";

fn texts() -> Vec<String> {
    let strategy = proptest::collection::vec(proptest::string::string_regex(TEXT).unwrap(), 12);
    strategy
        .new_tree(&mut TestRunner::deterministic())
        .unwrap()
        .current()
}

fn registry() -> AnalyzerRegistry {
    let analysis = json!({
        "filter": {
            "graph": {"type": "synonym_graph", "synonyms": ["tv, television set", "new york, ny"]},
            "prefixes": {"type": "edge_ngram", "min_gram": 2, "max_gram": 6},
            "marker": {"type": "keyword_marker", "keywords": ["runs"]},
            "grams": {"type": "keep_types", "types": ["SYNONYM"], "mode": "exclude"}
        },
        "analyzer": {
            "folded": {"tokenizer": "standard", "filter": ["asciifolding", "lowercase", "stop", "marker", "porter_stem"]},
            "synonyms": {"tokenizer": "standard", "filter": ["lowercase", "graph", "flatten_graph", "grams", "kstem"]},
            "repeated": {"tokenizer": "standard", "filter": ["keyword_repeat", "lowercase", "snowball", "remove_duplicates"]},
            "shingles": {"tokenizer": "classic", "filter": ["classic", "stop", "porter_stem", "shingle", "prefixes"]},
            "counted": {"tokenizer": "whitespace", "filter": ["delimited_term_freq", "porter_stem", "reverse"]}
        }
    });
    AnalyzerRegistry::new(&Settings::from_json(&json!({"index": {"analysis": analysis}})).unwrap())
        .unwrap()
}

#[test]
fn cached_filters_give_the_tokens_of_the_general_chain() {
    let registry = registry();
    let texts = texts();
    assert_eq!(registry.analyzers["english"].cached_filters.len(), 1);
    for (name, analyzer) in &registry.analyzers {
        let mut general = Analyzer::clone(analyzer);
        general.cached_filters.clone_from(&analyzer.filters);
        // A second stage rules out the loop for one filter.
        general.cached_filters.push(Filter::word(Length {
            min: 0,
            max: usize::MAX,
        }));
        for text in &texts {
            let expected = general.tokens(text);
            assert_eq!(analyzer.tokens(text), expected, "{name}: {text}");
            assert_eq!(
                analyzer.tokens(text),
                expected,
                "{name}, from the cache: {text}"
            );
        }
    }
}

fn visited(
    analyzer: &Analyzer,
    text: &str,
    initials: Option<&Initials>,
) -> Vec<(String, usize, Range<usize>)> {
    let mut tokens = Vec::new();
    analyzer.visit_tokens(text, initials, &mut |term, position, range| {
        tokens.push((term.to_owned(), position, range))
    });
    tokens
}

#[test]
fn skipping_by_initials_keeps_every_occurrence_of_a_term() {
    let registry = registry();
    let mut skipped = 0;
    for text in texts() {
        for name in [
            "standard", "english", "snowball", "folded", "french", "synonyms",
        ] {
            let all = visited(&registry.analyzers[name], &text, None);
            for (term, ..) in &all {
                let some = visited(
                    &registry.analyzers[name],
                    &text,
                    Some(&Initials::new(std::iter::once(term.as_str()))),
                );
                skipped += all.len() - some.len();
                let expected = all.iter().filter(|token| token.0 == *term);
                assert!(
                    some.iter().filter(|token| token.0 == *term).eq(expected),
                    "{name}: {term} in {text}"
                );
            }
        }
    }
    assert!(skipped > 0);
}

#[test]
fn no_byte_of_a_short_term_is_overlooked() {
    for length in 1..=COVERED_BYTES_MAX {
        let plain = "a".repeat(length);
        for at in 0..length {
            for other in ["B", "Æ"] {
                let mut word = plain.clone();
                word.replace_range(at..=at, other);
                assert_ne!(
                    covering_words(word.as_bytes()),
                    covering_words(plain.as_bytes())
                );
                let expected: String = word.chars().map(lowercase).collect();
                lowercase_word(&mut word);
                assert_eq!(word, expected);
            }
        }
    }
}
