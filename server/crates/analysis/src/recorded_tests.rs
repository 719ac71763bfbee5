//! Compares with recorded responses of OpenSearch's `_analyze`: `learnt.jsonl` has one line for
//! each analyzer and text.

use super::{AnalyzeOutcome, AnalyzeRequest, AnalyzerRegistry, ComponentRef};
use serde_json::{Value, json};
use std::time::Duration;
use tandem_common::Settings;
use tandem_common::env::clock::thread_cpu_time;

fn component(value: &Value) -> ComponentRef {
    match value {
        Value::String(name) => ComponentRef::Name(name.clone()),
        other => ComponentRef::Definition(other.as_object().unwrap().clone()),
    }
}

fn components(case: &Value, key: &str) -> Vec<ComponentRef> {
    case.get(key)
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
        .map(component)
        .collect()
}

/// Returns the tokens of a text: term, offsets, position, position length unless it is 1, and type.
fn answer(registry: &AnalyzerRegistry, case: &Value, text: &str) -> String {
    let request = AnalyzeRequest {
        texts: vec![text.to_owned()],
        analyzer: case
            .get("analyzer")
            .and_then(Value::as_str)
            .map(str::to_owned),
        tokenizer: case.get("tokenizer").map(component),
        filters: components(case, "filter"),
        char_filters: components(case, "char_filter"),
        of_index: true,
        token_count_max: usize::MAX,
        ..AnalyzeRequest::default()
    };
    let Ok(AnalyzeOutcome::Tokens(tokens)) = registry.answer(&request) else {
        panic!("{case}")
    };
    let base = tokens.first().map_or(0, |token| token.position);
    let shown = tokens.iter().map(|token| {
        let length = if token.position_length > 1 {
            format!("x{}", token.position_length)
        } else {
            String::new()
        };
        format!(
            "{}/{}-{}/{}{length}/{}",
            token.text,
            token.start_offset,
            token.end_offset,
            token.position - base,
            token.kind.name()
        )
    });
    shown.collect::<Vec<_>>().join(" ")
}

fn registry() -> AnalyzerRegistry {
    AnalyzerRegistry::new(
        &Settings::from_json(&json!({"index": {"max_ngram_diff": 50, "max_shingle_diff": 50}}))
            .unwrap(),
    )
    .unwrap()
}

#[test]
fn every_component_gives_the_same_tokens_as_opensearch() {
    let registry = registry();
    let mut count = 0;
    for line in include_str!("learnt.jsonl").lines() {
        let case: Value = serde_json::from_str(line).unwrap();
        let found = answer(&registry, &case, case["text"].as_str().unwrap());
        assert_eq!(found, case["tokens"].as_str().unwrap(), "{line}");
        count += 1;
    }
    assert!(count > 300, "only {count} cases");
}

/// The CPU time of this thread for a text, which other processes hardly change. The lesser of two
/// runs leaves out what is done only once.
fn cost(registry: &AnalyzerRegistry, case: &Value, text: &str) -> Duration {
    let run = || {
        let began = thread_cpu_time();
        answer(registry, case, text);
        thread_cpu_time() - began
    };
    let first = run();
    first.min(run())
}

#[test]
fn long_and_unusual_texts_take_linear_time() {
    // A text of 16 times the length costs 16 times as much in linear time, and 256 times as much in
    // quadratic time.
    const LONGER: usize = 16;
    const COSTLIER_MAX: u32 = 64;
    const NOISE: Duration = Duration::from_millis(10);
    let registry = registry();
    let texts = [
        ("a", 3_750),
        ("aA1-", 500),
        ("é\u{301}", 500),
        ("the ", 500),
        ("\u{FFFF}😀", 500),
    ];
    let cases = [
        json!({"tokenizer": "standard", "filter": ["lowercase", "asciifolding", "porter_stem", "shingle"]}),
        json!({"tokenizer": "keyword", "filter": [{"type": "word_delimiter_graph", "catenate_all": true}, "flatten_graph"]}),
        json!({"tokenizer": "whitespace", "filter": [
            {"type": "synonym_graph", "synonyms": ["the the the, a", "a => the"]}, "word_delimiter", "flatten_graph"
        ]}),
        json!({"tokenizer": "uax_url_email", "filter": ["cjk_bigram", "unique"]}),
        json!({"tokenizer": "classic", "filter": ["bengali_normalization", "hindi_normalization", "german_normalization", "edge_ngram"]}),
        json!({"tokenizer": {"type": "edge_ngram", "min_gram": 1, "max_gram": 2, "token_chars": ["letter"]}, "char_filter": ["html_strip"]}),
    ];
    for case in &cases {
        for (piece, count) in texts {
            let [short, long] =
                [count, count * LONGER].map(|count| cost(&registry, case, &piece.repeat(count)));
            assert!(
                long <= short * COSTLIER_MAX + NOISE,
                "{case} on {piece:?}: {short:?}, but {long:?} for {LONGER} times the length"
            );
        }
    }
}
