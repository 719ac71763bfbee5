//! Checks the search fast paths against a plain scan, and paged results against a single page.
//!
//! `terminate_after` forces a scan of every match. With a limit that is never reached, the result
//! must equal that of the same search without it.

use super::searches::{index_document, open};
use crate::*;
use serde_json::{Map, Value, json};
use tandem_common::Settings;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{Mapping, MappingRules};

const NOW: i64 = 1_795_500_000_000;

/// A small random generator, so that a seed reproduces a failure.
pub(crate) struct Random(pub(crate) u64);

impl Random {
    pub(crate) fn below(&mut self, end: u64) -> u64 {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % end
    }

    pub(crate) fn of<'a, T>(&mut self, choices: &'a [T]) -> &'a T {
        &choices[self.below(choices.len() as u64) as usize]
    }
}

const WORDS: [&str; 6] = ["fox", "dog", "bear", "owl", "elk", "ant"];

fn document(random: &mut Random, number: usize) -> Value {
    let mut document = Map::new();
    document.insert("id".to_owned(), number.into());
    document.insert(
        "time".to_owned(),
        (1_700_000_000_000_u64 + number as u64 * 1_000 + random.below(3_000)).into(),
    );
    document.insert(
        "status".to_owned(),
        (*random.of(&[200, 200, 200, 200, 304, 404])).into(),
    );
    if random.below(3) > 0 {
        document.insert("size".to_owned(), (random.below(500) as i64 - 100).into());
    }
    if random.below(2) > 0 {
        document.insert(
            "many".to_owned(),
            (0..random.below(3)).map(|_| random.below(40)).collect(),
        );
    }
    if random.below(4) > 0 {
        document.insert("tag".to_owned(), (*random.of(&WORDS)).into());
    }
    if random.below(4) > 0 {
        document.insert(
            "ratio".to_owned(),
            (random.below(1_000) as f64 / 8.0 - 20.0).into(),
        );
    }
    if random.below(3) > 0 {
        document.insert(
            "ip".to_owned(),
            format!("10.0.{}.{}", random.below(3), random.below(200)).into(),
        );
    }
    if random.below(3) > 0 {
        document.insert("big".to_owned(), (u64::MAX - random.below(60)).into());
        document.insert("price".to_owned(), (random.below(90) as f64 / 10.0).into());
        document.insert("float".to_owned(), (random.below(30) as f64 / 10.0).into());
        document.insert("flag".to_owned(), (random.below(2) == 0).into());
        document.insert(
            "more".to_owned(),
            json!({"a": random.of(&WORDS), "b": random.of(&WORDS)}),
        );
        document.insert(
            "words".to_owned(),
            format!("{} {}", random.of(&WORDS), random.of(&WORDS)).into(),
        );
    }
    let place = |random: &mut Random| {
        json!([
            random.below(360) as i64 - 180,
            random.below(180) as i64 - 90
        ])
    };
    document.insert(
        "places".to_owned(),
        (0..random.below(3)).map(|_| place(random)).collect(),
    );
    let words: Vec<&str> = (0..=random.below(5)).map(|_| *random.of(&WORDS)).collect();
    document.insert("text".to_owned(), words.join(" ").into());
    document.into()
}

pub(crate) fn shard(random: &mut Random, count: usize) -> ShardSearcher {
    let mapping = json!({"properties": {
        "id": {"type": "long"}, "time": {"type": "date"}, "status": {"type": "integer"}, "size": {"type": "integer"},
        "many": {"type": "long"}, "tag": {"type": "keyword"}, "ratio": {"type": "double"}, "ip": {"type": "ip"}, "text": {"type": "text"},
        "big": {"type": "unsigned_long"}, "price": {"type": "scaled_float", "scaling_factor": 10}, "float": {"type": "float"},
        "places": {"type": "geo_point"}, "flag": {"type": "boolean"}, "more": {"type": "flat_object"}, "words": {"type": "text", "fielddata": true}}});
    let mapping = Mapping::parse(&mapping, &MappingRules::default()).unwrap();
    open(mapping, |schema, writer| {
        for number in 0..count {
            index_document(schema, writer, number, &document(random, number));
            if random.below(count as u64 / 3 + 1) == 0 {
                writer.commit().unwrap();
            }
        }
        writer.commit().unwrap();
        for _ in 0..random.below(3) * count as u64 / 10 {
            let id = (random.below(count as u64) + 1).to_string();
            writer.delete_term(tantivy::Term::from_field_text(schema.id(), &id));
        }
    })
}

fn leaf(random: &mut Random) -> Value {
    let low = random.below(400) as i64 - 100;
    let time = 1_700_000_000_000_u64 + random.below(1_500_000);
    match random.below(13) {
        0 => json!({"match_all": {}}),
        1 => json!({"term": {"status": random.of(&[200, 304, 404, 500])}}),
        2 => json!({"range": {"size": {"gte": low, "lt": low + random.below(200) as i64}}}),
        3 => json!({"range": {"time": {"gt": time, "lte": time + random.below(500_000)}}}),
        4 => json!({"term": {"tag": random.of(&WORDS)}}),
        5 => json!({"range": {"tag": {"gte": random.of(&WORDS)}}}),
        6 => json!({"range": {"many": {"lte": random.below(40)}}}),
        7 => json!({"match": {"text": format!("{} {}", random.of(&WORDS), random.of(&WORDS))}}),
        8 => {
            json!({"term": {"ip": random.of(&["10.0.1.0/25", "10.0.1.8/29", "10.0.0.0/30", "10.0.2.192/27", "10.0.9.0/24"])}})
        }
        9 => {
            let words = (0..2 + random.below(2))
                .map(|_| *random.of(&WORDS))
                .collect::<Vec<_>>();
            json!({"match_phrase": {"text": {"query": words.join(" "), "slop": random.below(3) / 2}}})
        }
        10 => {
            json!({"distance_feature": {"field": "time", "origin": time, "pivot": "1m", "boost": random.of(&[1, 3])}})
        }
        11 => {
            json!({"geo_distance": {"places": [low / 2, low / 4], "distance": 1 + random.below(9_000_000)}})
        }
        _ => json!({"range": {"ratio": {"gte": low as f64 / 8.0}}}),
    }
}

fn query(random: &mut Random) -> Value {
    if random.below(2) == 0 {
        return leaf(random);
    }
    let mut clauses = Map::new();
    for occur in ["must", "filter", "should", "must_not"] {
        let count = if occur == "must_not" {
            random.below(2)
        } else {
            random.below(3)
        };
        clauses.insert(occur.to_owned(), (0..count).map(|_| leaf(random)).collect());
    }
    json!({"bool": clauses})
}

const SORTS: [&str; 16] = [
    "time", "status", "size", "many", "tag", "ratio", "ip", "_index", "_score", "_id", "big",
    "price", "float", "flag", "more.a", "words",
];

fn sort(random: &mut Random) -> Value {
    let mut keys: Vec<Value> = Vec::new();
    for _ in 0..random.below(3) {
        let field = *random.of(&SORTS);
        let mut options = json!({"order": random.of(&["asc", "desc"])});
        if random.below(3) == 0 && !field.starts_with('_') {
            options["missing"] = match field {
                "tag" | "more.a" | "words" => {
                    (*random.of(&["_first", "cat", "dog", "zebra"])).into()
                }
                "size" | "many" | "ratio" | "price" | "float" if random.below(2) == 0 => {
                    random.below(20).into()
                }
                _ => "_first".into(),
            };
        }
        if field == "many" {
            options["mode"] = (*random.of(&["min", "max", "sum", "avg", "median"])).into();
        }
        keys.push(json!({field: options}));
    }
    // A unique tiebreaker, so that page boundaries are well defined.
    keys.push(json!({"id": random.of(&["asc", "desc"])}));
    keys.into()
}

pub(crate) fn search(shard: &ShardSearcher, body: &Value) -> Reduced {
    let source = SearchSource::parse(body).unwrap();
    reduce(
        vec![query_phase(shard, &source, NOW, &Settings::new()).unwrap()],
        &source,
    )
}

pub(crate) fn with(body: &Value, more: Value) -> Value {
    let mut body = body.as_object().unwrap().clone();
    body.extend(more.as_object().unwrap().clone());
    body.into()
}

#[test]
fn ci_every_fast_path_gives_the_same_result_as_a_plain_scan() {
    for seed in 0..12 {
        let random = &mut Random(seed);
        let count = *random.of(&[40, 700, 1_500]);
        let shard = shard(random, count);
        for _ in 0..60 {
            let mut body = json!({"query": query(random), "size": random.of(&[0, 1, 10, 300]), "track_total_hits": random.of(&[json!(true), json!(20), json!(10_000)])});
            if random.below(3) > 0 {
                body["sort"] = sort(random);
            }
            let found = search(&shard, &body);
            let scanned = search(&shard, &with(&body, json!({"terminate_after": 1_000_000})));
            assert_eq!(
                found.top_docs.len(),
                scanned.top_docs.len(),
                "seed {seed}: {body}"
            );
            for (found, scanned) in found.top_docs.iter().zip(&scanned.top_docs) {
                let is_close = |a: Option<f32>, b: Option<f32>| {
                    a.zip(b).is_none_or(|(a, b)| (a - b).abs() < 1e-5)
                };
                assert_eq!(
                    (found.seq_no, found.doc, found.segment),
                    (scanned.seq_no, scanned.doc, scanned.segment),
                    "seed {seed}: {body}"
                );
                assert!(
                    is_close(found.score, scanned.score)
                        && found.score.is_some() == scanned.score.is_some(),
                    "seed {seed}: {body}"
                );
            }
            assert_eq!(
                (found.total, found.relation),
                (scanned.total, scanned.relation),
                "seed {seed}: {body}"
            );
        }
    }
}

#[test]
fn pages_show_each_document_once() {
    for seed in 0..12 {
        let random = &mut Random(seed + 100);
        let count = *random.of(&[30, 600]);
        let shard = shard(random, count);
        for _ in 0..12 {
            let body =
                json!({"query": query(random), "sort": sort(random), "track_total_hits": true});
            let whole: Vec<i64> = search(&shard, &with(&body, json!({"size": 1_000})))
                .top_docs
                .iter()
                .map(|top_doc| top_doc.seq_no)
                .collect();
            let mut paged = Vec::new();
            let mut after = None;
            loop {
                let page = match &after {
                    None => json!({"size": whole.len() / 4 + 1}),
                    Some(after) => json!({"size": whole.len() / 4 + 1, "search_after": after}),
                };
                let found = search(&shard, &with(&body, page)).top_docs;
                let Some(last) = found.last() else { break };
                after = Some(last.sort.iter().map(SortValue::to_json).collect::<Value>());
                paged.extend(found.iter().map(|top_doc| top_doc.seq_no));
                assert!(paged.len() <= whole.len(), "seed {seed}: {body}");
            }
            assert_eq!(paged, whole, "seed {seed}: {body}");
        }
    }
}

#[test]
fn a_sort_finds_its_page_in_any_group_of_blocks() {
    const COUNT: usize = 3_500;
    let mapping = Mapping::parse(
        &json!({"properties": {"n": {"type": "long"}}}),
        &MappingRules::default(),
    )
    .unwrap();
    // Ascending values, with one missing in the second block of a group.
    let has_value = |number: &usize| *number != 1_800;
    let shard = open(mapping, |schema, writer| {
        (0..COUNT).for_each(|number| {
            index_document(
                schema,
                writer,
                number,
                &json!({"n": Some(number).filter(has_value)}),
            )
        });
    });
    let first = |body: Value| search(&shard, &with(&body, json!({"size": 1}))).top_docs[0].seq_no;
    for after in (50..COUNT as i64).step_by(100) {
        assert_eq!(
            first(json!({"sort": {"n": "asc"}, "search_after": [after]})),
            after + 1
        );
        assert_eq!(
            first(json!({"sort": {"n": "desc"}, "search_after": [after]})),
            after - 1
        );
    }
    assert_eq!(first(json!({"sort": {"n": {"missing": "_first"}}})), 1_800);
}

#[test]
fn a_range_finds_its_matches_at_the_borders_of_groups_of_blocks() {
    let mapping = Mapping::parse(
        &json!({"properties": {"n": {"type": "long"}}}),
        &MappingRules::default(),
    )
    .unwrap();
    let shard = open(mapping, |schema, writer| {
        (0..3_500).for_each(|number| index_document(schema, writer, number, &json!({"n": number})))
    });
    for (low, high) in [
        (0, 0),
        (1_023, 1_024),
        (1_024, 2_047),
        (1_600, 3_072),
        (3_499, 3_499),
    ] {
        let found = search(
            &shard,
            &json!({"query": {"range": {"n": {"gte": low, "lte": high}}}, "size": 2_000}),
        );
        assert!(
            found.top_docs.iter().map(|top| top.seq_no).eq(low..=high),
            "{low} to {high}"
        );
    }
}

#[test]
fn the_oldest_ties_win_in_a_segment_that_is_not_in_sequence_order() {
    for seed in 0..6 {
        let random = &mut Random(seed);
        let mapping = json!({"properties": {"text": {"type": "text"}, "n": {"type": "long"}}});
        let shard = open(
            Mapping::parse(&mapping, &MappingRules::default()).unwrap(),
            |schema, writer| {
                for number in [1, 5, 4, 0, 3, 2]
                    .into_iter()
                    .flat_map(|run| run * 200..(run + 1) * 200)
                {
                    let text = if random.below(200) == 0 {
                        "fox fox fox"
                    } else {
                        random.of(&["fox fox", "fox owl", "owl"])
                    };
                    index_document(
                        schema,
                        writer,
                        number,
                        &json!({"text": text, "n": random.below(4)}),
                    );
                }
            },
        );
        let word = json!({"match": {"text": "fox"}});
        for query in [
            json!({"bool": {"must": word, "filter": {"range": {"n": {"gt": 0}}}}}),
            word,
        ] {
            for size in [1, 4, 10, 100, 250, 500] {
                let body = json!({"query": query, "size": size});
                let seq_nos = |body: &Value| {
                    search(&shard, body)
                        .top_docs
                        .iter()
                        .map(|top| top.seq_no)
                        .collect::<Vec<_>>()
                };
                assert_eq!(
                    seq_nos(&body),
                    seq_nos(&with(&body, json!({"terminate_after": 1_000_000}))),
                    "seed {seed}: {body}"
                );
            }
        }
    }
}

#[test]
fn sums_of_constant_scores_rank_as_in_a_plain_scan() {
    for seed in 0..6 {
        let random = &mut Random(seed);
        let mapping = json!({"properties": {"tag": {"type": "keyword"}, "n": {"type": "long"}}});
        let shard = open(
            Mapping::parse(&mapping, &MappingRules::default()).unwrap(),
            |schema, writer| {
                for number in [1, 5, 4, 0, 3, 2]
                    .into_iter()
                    .flat_map(|run| run * 400..(run + 1) * 400)
                {
                    index_document(
                        schema,
                        writer,
                        number,
                        &json!({"tag": [random.below(9), random.below(300)], "n": random.below(100)}),
                    );
                    if number == 1_700 {
                        writer.commit().unwrap();
                    }
                }
                writer.delete_term(tantivy::Term::from_field_text(schema.id(), "2"));
            },
        );
        let clause = |random: &mut Random| {
            let end = *random.of(&[9, 300]);
            let boost = *random.of(&[1.0, 1.0, 2.0, 0.5]);
            match random.below(5) {
                0 => json!({"range": {"n": {"lt": random.below(100), "boost": boost}}}),
                1 => {
                    json!({"bool": {"should": [{"term": {"tag": random.below(end)}}, {"term": {"tag": "3"}}], "boost": boost}})
                }
                _ => json!({"term": {"tag": {"value": random.below(end), "boost": boost}}}),
            }
        };
        for _ in 0..40 {
            let mut clauses = json!({"should": (0..2 + random.below(3)).map(|_| clause(random)).collect::<Value>()});
            if let Some(occur) =
                random.of(&[None, None, Some("must"), Some("filter"), Some("must_not")])
            {
                clauses[occur] = clause(random);
            }
            clauses["minimum_should_match"] = random.below(3).into();
            let body = json!({"query": {"bool": clauses}, "size": random.of(&[1, 10, 200])});
            let hits = |body: &Value| {
                search(&shard, body)
                    .top_docs
                    .iter()
                    .map(|top| (top.seq_no, top.score))
                    .collect::<Vec<_>>()
            };
            assert_eq!(
                hits(&body),
                hits(&with(&body, json!({"terminate_after": 1_000_000}))),
                "seed {seed}: {body}"
            );
        }
    }
}
