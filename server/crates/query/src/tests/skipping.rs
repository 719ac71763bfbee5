//! Checks searches that skip the blocks outside a range against a plain scan, on a segment that is
//! large enough for the filter cache.

use super::fast_paths::{Random, search, with};
use super::searches::{index_document, open};
use crate::filter::{Filter, Order, SegmentContext};
use crate::{SearchSource, query_phase, reduce};
use serde_json::{Value, json};
use tandem_common::Settings;
use tandem_index::columns::BLOCK;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{Mapping, MappingRules};
use tantivy::i64_to_u64;

const DOCUMENTS: u64 = 24 * BLOCK as u64;

/// One segment in which `time` roughly rises, and each value of `rare` is in about twelve
/// documents.
fn shard(random: &mut Random) -> ShardSearcher {
    let mapping = json!({"properties": {"time": {"type": "long"}, "rare": {"type": "keyword"}, "tags": {"type": "keyword"}}});
    open(
        Mapping::parse(&mapping, &MappingRules::default()).unwrap(),
        |schema, writer| {
            for number in 0..DOCUMENTS {
                let tags: Vec<&str> = ["a", "b", "c"]
                    .into_iter()
                    .filter(|_| random.below(3) == 0)
                    .collect();
                let document = json!({"time": number + random.below(100), "rare": random.below(1_000).to_string(), "tags": tags});
                index_document(schema, writer, number as usize, &document);
            }
            writer.commit().unwrap();
        },
    )
}

#[test]
fn a_range_rules_out_the_blocks_outside_it() {
    let shard = shard(&mut Random(0));
    let at = |block: usize| i64_to_u64((block * BLOCK + 200) as i64);
    let range = |first, last| Filter::Numbers("time".to_owned(), (at(first), at(last)));
    let possible = |filter: Filter| {
        let matches = filter
            .open(SegmentContext::at(&shard, 0), Order::Any)
            .unwrap();
        let blocks: Vec<usize> = (0..24)
            .filter(|block| !matches.rules_out(*block..block + 1))
            .collect();
        assert!(matches.rules_out(0..blocks[0]) && !matches.rules_out(0..100));
        blocks
    };
    assert_eq!(possible(range(3, 5)), [3, 4, 5]);
    assert_eq!(possible(Filter::Every(vec![range(3, 5), range(5, 9)])), [5]);
    assert_eq!(
        possible(Filter::Any(vec![range(3, 4), range(9, 9)])),
        [3, 4, 9]
    );
}

#[test]
fn searches_under_a_range_find_what_a_plain_scan_finds() {
    let random = &mut Random(1);
    let shard = shard(random);
    let tags = ["a", "b", "c"].map(|tag| json!({"term": {"tags": tag}}));
    for _ in 0..12 {
        let from = random.below(DOCUMENTS);
        let range =
            json!({"range": {"time": {"gte": from, "lte": from + random.below(DOCUMENTS / 2)}}});
        let rare = json!({"term": {"rare": random.below(1_000).to_string()}});
        // The range recurs, so the later searches find it in the cache.
        for query in [
            json!({"match_all": {}}),
            rare,
            json!({"bool": {"should": tags}}),
        ] {
            for sort in [
                json!(["_score"]),
                json!([{"time": "asc"}]),
                json!([{"time": "desc"}]),
            ] {
                let body =
                    json!({"query": {"bool": {"must": query, "filter": range}}, "sort": sort});
                let outcome = |body: &Value| {
                    let found = search(&shard, body);
                    (
                        found.total,
                        found
                            .top_docs
                            .iter()
                            .map(|top| top.seq_no)
                            .collect::<Vec<_>>(),
                    )
                };
                assert_eq!(
                    outcome(&body),
                    outcome(&with(&body, json!({"terminate_after": 1_000_000}))),
                    "{body}"
                );
            }
        }
    }
}

#[test]
fn the_list_of_points_finds_what_a_plain_scan_finds() {
    let random = &mut Random(2);
    let mut point = || {
        [
            random.below(361) as f64 - 180.0,
            random.below(181) as f64 - 90.0,
        ]
    };
    let mapping = json!({"properties": {"place": {"type": "geo_point"}}});
    let shard = open(
        Mapping::parse(&mapping, &MappingRules::default()).unwrap(),
        |schema, writer| {
            for number in 0..2_000_usize {
                let places: Vec<[f64; 2]> = (0..number % 3).map(|_| point()).collect();
                index_document(
                    schema,
                    writer,
                    number,
                    &if places.is_empty() {
                        json!({})
                    } else {
                        json!({"place": places})
                    },
                );
            }
            writer.commit().unwrap();
        },
    );
    let outcome = |body: &Value| {
        let found = search(&shard, body);
        (
            found.total,
            found
                .top_docs
                .iter()
                .map(|top| top.seq_no)
                .collect::<Vec<_>>(),
        )
    };
    for _ in 0..40 {
        let center = point();
        let sides = json!({"top": 45, "bottom": 0, "left": center[0], "right": (center[0] + 240.0) % 360.0 - 180.0});
        for query in [
            json!({"geo_distance": {"distance": "2000km", "place": center}}),
            json!({"geo_bounding_box": {"place": sides}}),
        ] {
            let body = json!({"query": query, "sort": [{"_geo_distance": {"place": center}}]});
            assert_eq!(
                outcome(&body),
                outcome(&with(&body, json!({"terminate_after": 1_000_000}))),
                "{body}"
            );
        }
    }
    assert!(
        shard.views()[0].derived.bytes() > 30_000,
        "the list is cached"
    );
}

#[test]
fn the_nearest_of_all_documents_are_those_of_a_plain_scan() {
    let random = &mut Random(3);
    let mut point = || {
        [
            random.below(361) as f64 - 180.0,
            random.below(181) as f64 - 90.0,
        ]
    };
    let mapping =
        json!({"properties": {"always": {"type": "geo_point"}, "mostly": {"type": "geo_point"}}});
    let shard = open(
        Mapping::parse(&mapping, &MappingRules::default()).unwrap(),
        |schema, writer| {
            for number in 0..3_000_usize {
                index_document(
                    schema,
                    writer,
                    number,
                    &json!({"always": point(), "mostly": (number % 4 > 0).then(&mut point)}),
                );
            }
            writer.commit().unwrap();
        },
    );
    let hits = |body: &Value| {
        search(&shard, body)
            .top_docs
            .iter()
            .map(|top| top.seq_no)
            .collect::<Vec<_>>()
    };
    for round in 0..48 {
        let center = [[0.0, 90.0], [180.0, -90.0]]
            .get(round / 4)
            .copied()
            .unwrap_or_else(&mut point);
        let field = ["always", "mostly"][round % 2];
        let unit = ["m", "km", "mm"][round % 3];
        let kind = ["arc", "plane"][round / 2 % 2];
        let body = json!({"size": 1 + round, "sort": [{"_geo_distance": {field: center, "unit": unit, "distance_type": kind}}]});
        assert_eq!(
            hits(&body),
            hits(&with(&body, json!({"terminate_after": 1_000_000}))),
            "{body}"
        );
    }
}

#[test]
fn a_script_gives_the_same_scores_and_errors_in_batches_as_for_single_documents() {
    let shard = shard(&mut Random(4));
    let outcome = |body: &Value| {
        let source = SearchSource::parse(body).unwrap();
        let found = reduce(
            vec![
                query_phase(&shard, &source, 0, &Settings::new())
                    .map_err(|error| error.to_string())?,
            ],
            &source,
        );
        Ok::<_, String>((
            found.total,
            found
                .top_docs
                .iter()
                .map(|top| (top.seq_no, top.score))
                .collect::<Vec<_>>(),
        ))
    };
    let scripts = [
        ("_score * Math.log(2 + doc['time'].value % 977)", true),
        (
            "Math.pow(doc['time'].value % 50, params.power) + (double) (doc['time'].value / 7)",
            true,
        ),
        (
            "(doc['tags'].size() > 1 ? 3 : 0.5) * saturation(doc['time'].value, 40) + params.power",
            true,
        ),
        (
            "double half = doc['time'].value / 2; return half % 31",
            true,
        ),
        ("doc['rare'].value.length() * _score", true),
        ("100000 / (doc['time'].value % 700)", false),
        ("9000 - doc['time'].value", false),
        ("doc['absent'].value + 1", false),
    ];
    for (source, succeeds) in scripts {
        for (query, min_score) in [
            (json!({"range": {"time": {"gte": 300}}}), 2),
            (json!({"term": {"tags": "a"}}), 0),
        ] {
            let script = json!({"source": source, "params": {"power": 1.5}});
            let body = json!({"query": {"script_score": {"query": query, "script": script, "min_score": min_score, "boost": 3}}});
            let body = with(&body, json!({"size": 300, "track_total_hits": true}));
            assert_eq!(outcome(&body).is_ok(), succeeds, "{body}");
            assert_eq!(
                outcome(&body),
                outcome(&with(&body, json!({"terminate_after": 1_000_000}))),
                "{body}"
            );
        }
    }
}
