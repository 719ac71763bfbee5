//! Checks dynamic pruning against an exhaustive search, where the average field length of a segment is not that of the shard.

use super::fast_paths::{Random, search, with};
use super::searches::{index_document, open};
use serde_json::{Value, json};
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{Mapping, MappingRules};

const WORDS: [&str; 5] = ["fox", "dog", "bear", "owl", "elk"];

/// Three segments: one in which few documents have a text, one of short texts and one of long texts.
fn shard(random: &mut Random) -> ShardSearcher {
    let mapping = json!({"properties": {"t": {"type": "text"}, "u": {"type": "text"}, "plain": {"type": "text", "norms": false}}});
    open(Mapping::parse(&mapping, &MappingRules::default()).unwrap(), |schema, writer| {
        let mut number = 0;
        for (count, one_in, length_max) in [(5_000, 10, 30), (700, 1, 6), (700, 1, 90)] {
            for _ in 0..count {
                let has_text = random.below(one_in) == 0;
                let mut text =
                    || (0..=random.below(length_max)).map(|_| WORDS[random.below(25).isqrt() as usize]).collect::<Vec<_>>().join(" ");
                let document = if has_text { json!({"t": text(), "u": text(), "plain": text()}) } else { json!({}) };
                index_document(schema, writer, number, &document);
                number += 1;
            }
            writer.commit().unwrap();
        }
    })
}

fn query(random: &mut Random) -> Value {
    let (field, one, two) = (*random.of(&["t", "t", "plain"]), *random.of(&WORDS), *random.of(&WORDS));
    let both = format!("{one} {two}");
    match random.below(6) {
        0 => json!({"match": {field: one}}),
        1 => json!({"match": {field: both}}),
        2 => json!({"match": {field: {"query": both, "operator": "and"}}}),
        3 => {
            json!({"multi_match": {"query": both, "fields": [field, "u^2"], "type": random.of(&["best_fields", "most_fields", "cross_fields"])}})
        }
        4 => json!({"bool": {"must": [{"term": {field: one}}, {"term": {"u": two}}]}}),
        _ => json!({"bool": {"must": {"term": {field: one}}, "must_not": {"term": {"u": "fox"}}}}),
    }
}

#[test]
fn pruning_finds_the_top_docs_of_an_exhaustive_search() {
    for seed in 0..2 {
        let random = &mut Random(seed);
        let shard = shard(random);
        for _ in 0..80 {
            let body = json!({"query": query(random), "size": random.of(&[1, 10]), "track_total_hits": false});
            let scores = |body: &Value| search(&shard, body).top_docs.iter().map(|top| top.score.unwrap()).collect::<Vec<_>>();
            let (found, scanned) = (scores(&body), scores(&with(&body, json!({"terminate_after": 1_000_000}))));
            let are_close = found.len() == scanned.len() && found.iter().zip(&scanned).all(|(a, b)| (a - b).abs() <= b * 1e-5);
            assert!(are_close, "seed {seed}: {body}: {found:?}, not {scanned:?}");
        }
    }
}
