//! Random trees of aggregations give what a plain model computes from the documents, whichever way
//! they are collected.

use super::{Limits, Rendered};
use crate::tests::fast_paths::Random;
use crate::tests::searches::{index_document, open};
use crate::{SearchSource, query_phase_limited};
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::Settings;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{Mapping, MappingRules};

const KEYWORDS: [&str; 4] = ["few", "many", "tags", "sparse"];
const NUMBERS: [&str; 5] = ["status", "size", "sizes", "rare", "rising"];

/// A keyword is its number with leading zeros, so that the model needs only numbers.
fn keyword(number: i64) -> String {
    format!("{number:05}")
}

type Document = BTreeMap<&'static str, Vec<i64>>;

fn document(random: &mut Random, number: usize) -> Document {
    let mut values = |count: std::ops::Range<u64>, end: u64| -> Vec<i64> {
        let count = count.start + random.below(count.end - count.start);
        (0..count)
            .map(|_| random.below(end).min(random.below(end)) as i64)
            .collect()
    };
    let rising = vec![number as i64 + values(1..2, 30)[0]];
    Document::from([
        ("few", values(1..2, 4)),
        ("many", values(1..2, 900)),
        ("tags", values(0..4, 70)),
        ("sparse", values(0..2, 8)),
        (
            "status",
            values(1..2, 3)
                .iter()
                .map(|status| 200 + status * 100)
                .collect(),
        ),
        (
            "size",
            values(1..2, 3_000).iter().map(|size| size - 500).collect(),
        ),
        ("sizes", values(0..4, 300)),
        ("rare", values(0..2, 2_000)),
        ("rising", rising),
    ])
}

/// Returns a shard of a few segments, and its live documents.
fn shard(random: &mut Random, count: usize) -> (ShardSearcher, Vec<Document>) {
    let types = KEYWORDS
        .iter()
        .map(|name| (name, "keyword"))
        .chain(NUMBERS.iter().map(|name| (name, "long")));
    let properties: Map<String, Value> = types
        .map(|(name, kind)| (name.to_string(), json!({"type": kind})))
        .collect();
    let mut documents: Vec<Document> = (0..count).map(|number| document(random, number)).collect();
    let deleted: BTreeSet<usize> = (0..random.below(2) * 200)
        .map(|_| random.below(count as u64) as usize)
        .collect();
    let shard = open(
        Mapping::parse(&json!({"properties": properties}), &MappingRules::default()).unwrap(),
        |schema, writer| {
            for (number, document) in documents.iter().enumerate() {
                let shown = |name: &str, value: &i64| {
                    if KEYWORDS.contains(&name) {
                        json!(keyword(*value))
                    } else {
                        json!(value)
                    }
                };
                let source = document.iter().map(|(name, values)| {
                    (
                        *name,
                        values
                            .iter()
                            .map(|value| shown(name, value))
                            .collect::<Value>(),
                    )
                });
                index_document(schema, writer, number, &source.collect());
                if [30, count * 2 / 3].contains(&number) {
                    writer.commit().unwrap();
                }
            }
            writer.commit().unwrap();
            for number in &deleted {
                writer.delete_term(tantivy::Term::from_field_text(
                    schema.id(),
                    &(number + 1).to_string(),
                ));
            }
        },
    );
    deleted
        .iter()
        .rev()
        .for_each(|number| drop(documents.remove(*number)));
    (shard, documents)
}

/// The documents with a value of the field in `low..high`.
#[derive(Clone, Copy, Debug)]
struct Between(&'static str, i64, i64);

impl Between {
    fn random(random: &mut Random) -> Self {
        let low = random.below(1_500) as i64 - 600;
        Between(
            random.of::<&str>(&NUMBERS),
            low,
            low + *random.of(&[3, 300, 1_000, 5_000]),
        )
    }

    fn has(self, document: &Document) -> bool {
        document[self.0]
            .iter()
            .any(|value| (self.1..self.2).contains(value))
    }

    fn to_json(self) -> Value {
        json!({"range": {self.0: {"gte": self.1, "lt": self.2}}})
    }
}

#[derive(Debug)]
enum Model {
    Metric(&'static str, &'static str),
    Terms {
        fields: Vec<&'static str>,
        size: usize,
        by_key: bool,
        missing: Option<i64>,
        sub: Box<Model>,
    },
    Histogram {
        kind: &'static str,
        field: &'static str,
        interval: i64,
        sub: Box<Model>,
    },
    Ranges {
        kind: &'static str,
        ranges: Vec<Between>,
        sub: Box<Model>,
    },
}

impl Model {
    fn random(random: &mut Random, depth: u64) -> Model {
        let any_field = |random: &mut Random| {
            *if random.below(2) == 0 {
                random.of(&KEYWORDS)
            } else {
                random.of(&NUMBERS)
            }
        };
        if depth == 0 {
            let kind = *random.of(&["min", "max", "sum", "stats", "value_count", "cardinality"]);
            return Model::Metric(
                kind,
                if kind == "cardinality" {
                    any_field(random)
                } else {
                    random.of::<&str>(&NUMBERS)
                },
            );
        }
        let sub = Box::new(Model::random(random, depth - 1));
        let field = *random.of(&NUMBERS);
        match random.below(7) {
            0..4 => {
                let fields: Vec<_> = (0..1 + random.below(4) / 3)
                    .map(|_| any_field(random))
                    .collect();
                let missing =
                    (fields.len() == 1 && random.below(4) == 0).then(|| *random.of(&[2, 7_777]));
                Model::Terms {
                    fields,
                    size: *random.of(&[1, 3, 12]),
                    by_key: random.below(4) == 0,
                    missing,
                    sub,
                }
            }
            4 => Model::Histogram {
                kind: random.of::<&str>(&["histogram", "date_histogram"]),
                field,
                interval: *random.of(&[100, 1_300]),
                sub,
            },
            5 => Model::Ranges {
                kind: "filters",
                ranges: (0..2).map(|_| Between::random(random)).collect(),
                sub,
            },
            _ => {
                let count = *random.of(&[3, 14]);
                let step = *random.of(&[90, 1_100]);
                let overlap = *random.of(&[-20, 0, 0, 700]);
                Model::Ranges {
                    kind: "range",
                    ranges: (0..count)
                        .map(|at| Between(field, at * step, (at + 1) * step + overlap))
                        .collect(),
                    sub,
                }
            }
        }
    }

    fn to_json(&self) -> Value {
        let (kind, body, sub) = match self {
            Model::Metric(kind, field) => return json!({"a": {*kind: {"field": field}}}),
            Model::Terms {
                fields,
                size,
                by_key,
                missing,
                sub,
            } => {
                let mut body = json!({"size": size, "shard_size": size, "order": if *by_key { json!({"_key": "desc"}) } else { json!({"_count": "desc"}) }});
                if let [field] = fields[..] {
                    body["field"] = field.into();
                } else {
                    body["terms"] = fields.iter().map(|field| json!({"field": field})).collect();
                }
                if let Some(missing) = missing {
                    body["missing"] = if KEYWORDS.contains(&fields[0]) {
                        keyword(*missing).into()
                    } else {
                        (*missing).into()
                    };
                }
                (
                    if fields.len() == 1 {
                        "terms"
                    } else {
                        "multi_terms"
                    },
                    body,
                    sub,
                )
            }
            Model::Histogram {
                kind: "histogram",
                field,
                interval,
                sub,
            } => (
                "histogram",
                json!({"field": field, "interval": interval, "min_doc_count": 1}),
                sub,
            ),
            Model::Histogram {
                kind,
                field,
                interval,
                sub,
            } => (
                *kind,
                json!({"field": field, "fixed_interval": format!("{interval}ms"), "min_doc_count": 1}),
                sub,
            ),
            Model::Ranges {
                kind: "filters",
                ranges,
                sub,
            } => (
                "filters",
                json!({"filters": ranges.iter().map(|range| range.to_json()).collect::<Value>()}),
                sub,
            ),
            Model::Ranges { kind, ranges, sub } => {
                let list: Value = ranges
                    .iter()
                    .map(|range| json!({"from": range.1, "to": range.2}))
                    .collect();
                (*kind, json!({"field": ranges[0].0, "ranges": list}), sub)
            }
        };
        // `value_count` stands for no sub-aggregation, which has fast paths of its own.
        if matches!(**sub, Model::Metric("value_count", _)) {
            json!({"a": {kind: body}})
        } else {
            json!({"a": {kind: body, "aggs": sub.to_json()}})
        }
    }

    /// Compares a response with what the documents give.
    fn check(&self, found: &Value, documents: &[&Document]) -> Result<(), String> {
        let equal = |what: &str, found: &Value, expected: Option<i64>| match found.as_f64()
            == expected.map(|number| number as f64)
        {
            true => Ok(()),
            false => Err(format!("{what} is {found} instead of {expected:?}")),
        };
        let group = |keys_of: &dyn Fn(&Document) -> BTreeSet<Vec<i64>>| {
            let mut groups = BTreeMap::<Vec<i64>, Vec<&Document>>::new();
            documents.iter().for_each(|document| {
                keys_of(document)
                    .into_iter()
                    .for_each(|key| groups.entry(key).or_default().push(document))
            });
            groups.into_iter().collect::<Vec<_>>()
        };
        let (buckets, sub) = match self {
            Model::Metric(kind, field) => {
                let values = || {
                    documents
                        .iter()
                        .flat_map(|document| document[field].iter().copied())
                };
                let expected = |kind: &str| match kind {
                    "min" => values().min(),
                    "max" => values().max(),
                    "sum" => Some(values().sum()),
                    "cardinality" => Some(values().collect::<BTreeSet<_>>().len() as i64),
                    _ => Some(values().count() as i64),
                };
                return match *kind {
                    "stats" => ["min", "max", "sum", "count"]
                        .into_iter()
                        .try_for_each(|name| equal(name, &found[name], expected(name))),
                    _ => equal(kind, &found["value"], expected(kind)),
                };
            }
            Model::Terms {
                fields,
                size,
                by_key,
                missing,
                sub,
            } => {
                let mut buckets = group(&|document| {
                    fields
                        .iter()
                        .fold(BTreeSet::from([Vec::new()]), |keys, field| {
                            let values = if document[field].is_empty() {
                                missing.as_slice()
                            } else {
                                &document[field]
                            };
                            keys.iter()
                                .flat_map(|key| {
                                    values.iter().map(|value| [&key[..], &[*value]].concat())
                                })
                                .collect()
                        })
                });
                if *by_key {
                    buckets.reverse()
                } else {
                    buckets.sort_by_key(|(_, documents)| std::cmp::Reverse(documents.len()))
                }
                let others = buckets
                    .split_off(buckets.len().min(*size))
                    .iter()
                    .map(|(_, documents)| documents.len() as i64)
                    .sum();
                equal(
                    "sum_other_doc_count",
                    &found["sum_other_doc_count"],
                    Some(others),
                )?;
                (buckets, sub)
            }
            Model::Histogram {
                field,
                interval,
                sub,
                ..
            } => (
                group(&|document| {
                    document[field]
                        .iter()
                        .map(|value| vec![value - value.rem_euclid(*interval)])
                        .collect()
                }),
                sub,
            ),
            Model::Ranges { ranges, sub, .. } => (
                ranges
                    .iter()
                    .map(|range| {
                        (
                            Vec::new(),
                            documents
                                .iter()
                                .copied()
                                .filter(|one| range.has(one))
                                .collect(),
                        )
                    })
                    .collect(),
                sub,
            ),
        };
        let shown = found["buckets"].as_array().unwrap();
        equal(
            "the number of buckets",
            &shown.len().into(),
            Some(buckets.len() as i64),
        )?;
        for (shown, (key, documents)) in shown.iter().zip(buckets) {
            let parts = shown["key"]
                .as_array()
                .map_or(std::slice::from_ref(&shown["key"]), Vec::as_slice);
            for (part, expected) in parts.iter().zip(&key) {
                equal(
                    "a key",
                    &part
                        .as_str()
                        .map_or_else(|| part.clone(), |text| text.parse::<i64>().unwrap().into()),
                    Some(*expected),
                )?;
            }
            equal(
                "doc_count",
                &shown["doc_count"],
                Some(documents.len() as i64),
            )?;
            if !matches!(**sub, Model::Metric("value_count", _)) {
                sub.check(&shown["a"], &documents)
                    .map_err(|reason| format!("{key:?} > {reason}"))?;
            }
        }
        Ok(())
    }
}

fn aggregate(shard: &ShardSearcher, body: &Value, bytes_max: u64) -> tandem_common::Result<Value> {
    let source = SearchSource::parse(body).unwrap();
    let limits = Limits::new(65_535, Default::default(), bytes_max);
    let partials = query_phase_limited(shard, &source, 0, &Settings::new(), &limits)?
        .aggregations
        .unwrap();
    let answers = source
        .aggregations
        .as_ref()
        .unwrap()
        .reduce(
            partials,
            Limits::without_memory_limit(),
            &source.resolved.scripts,
        )?
        .0;
    Ok(json!(Rendered {
        part: answers.as_slice(),
        typed_keys: false
    })["a"]
        .take())
}

#[test]
fn ci_random_aggregations_give_what_the_model_does() {
    for seed in 0..4 {
        let random = &mut Random(seed);
        let (shard, documents) = shard(random, 3_000);
        for round in 0..90 {
            let depth = random.below(3);
            let model = Model::random(random, depth);
            // The first searches match so little that they go without global ordinals.
            let filter = if round < 8 {
                Some(Between("rising", 0, 3))
            } else {
                (random.below(3) > 0).then(|| Between::random(random))
            };
            let body = json!({"size": 0, "query": filter.map_or(json!({"match_all": {}}), Between::to_json), "aggs": model.to_json()});
            let matches: Vec<&Document> = documents
                .iter()
                .filter(|document| filter.is_none_or(|filter| filter.has(document)))
                .collect();
            let checked = model.check(&aggregate(&shard, &body, u64::MAX).unwrap(), &matches);
            assert_eq!(checked, Ok(()), "seed {seed}: {body}");
        }
    }
}

#[test]
fn a_collection_that_is_too_long_to_defer_goes_on_depth_first() {
    let (shard, documents) = shard(&mut Random(9), 3_000);
    let model = Model::Terms {
        fields: vec!["tags"],
        size: 2,
        by_key: false,
        missing: None,
        sub: Box::new(Model::Metric("sum", "size")),
    };
    let found = aggregate(
        &shard,
        &json!({"size": 0, "aggs": model.to_json()}),
        1 << 18,
    )
    .unwrap();
    assert_eq!(
        model.check(&found, &documents.iter().collect::<Vec<_>>()),
        Ok(())
    );
}

#[test]
fn terms_that_are_ordered_by_a_metric_are_the_best_of_all() {
    let (shard, documents) = shard(&mut Random(5), 1_000);
    let terms = json!({"terms": {"field": "many", "size": 7, "order": {"sum": "desc"}}, "aggs": {"sum": {"sum": {"field": "size"}}}});
    let found = aggregate(&shard, &json!({"size": 0, "aggs": {"a": terms}}), u64::MAX).unwrap();
    let mut sums = BTreeMap::<i64, (i64, usize)>::new();
    for document in &documents {
        let (sum, count) = sums.entry(document["many"][0]).or_default();
        (*sum, *count) = (*sum + document["size"][0], *count + 1);
    }
    let mut sums: Vec<_> = sums.into_iter().collect();
    sums.sort_by_key(|(_, (sum, _))| -sum);
    assert_eq!(
        found["sum_other_doc_count"],
        sums.split_off(7)
            .iter()
            .map(|(_, (_, count))| count)
            .sum::<usize>()
    );
    assert!(
        found["buckets"]
            .as_array()
            .unwrap()
            .iter()
            .map(|bucket| bucket["key"].clone())
            .eq(sums.iter().map(|(key, _)| json!(keyword(*key))))
    );
}

#[test]
fn a_composite_page_of_multi_valued_fields_is_the_beginning_of_all_keys() {
    let (shard, _) = shard(&mut Random(6), 2_000);
    for (first, second) in [("tags", "few"), ("few", "sizes")] {
        let keys = |size: usize| {
            let sources = json!([{"a": {"terms": {"field": first, "order": "desc"}}}, {"b": {"terms": {"field": second}}}]);
            let body = json!({"size": 0, "aggs": {"a": {"composite": {"size": size, "sources": sources}}}});
            aggregate(&shard, &body, u64::MAX).unwrap()["buckets"]
                .as_array()
                .unwrap()[..9]
                .to_vec()
        };
        assert_eq!(keys(9), keys(10_000));
    }
}

#[test]
fn the_pages_of_a_composite_of_dates_count_every_document() {
    let sources = [
        ("rising", 200, "asc"),
        ("rising", 90, "desc"),
        ("rising", 9, "asc"),
        ("size", 700, "desc"),
    ];
    let shards = [0, 1, 2, 3].map(|seed| shard(&mut Random(seed), 3_000));
    assert!(
        shards.iter().any(|(_, documents)| documents.len() == 3_000),
        "only a segment without deletes is cached"
    );
    for case in 0..32 {
        let (shard, documents) = &shards[case % 4];
        let (field, interval, order) = sources[case / 4 % 4];
        let filter = Between("size", if case < 16 { -400 } else { -500 }, 5_000);
        let mut expected = BTreeMap::<i64, u64>::new();
        for document in documents.iter().filter(|document| filter.has(document)) {
            *expected
                .entry(document[field][0].div_euclid(interval) * interval)
                .or_default() += 1;
        }
        let source = json!({"a": {"date_histogram": {"field": field, "fixed_interval": format!("{interval}ms"), "order": order}}});
        let mut composite = json!({"size": 600 / interval + 1, "sources": [source]});
        let mut found = BTreeMap::new();
        loop {
            let body = json!({"size": 0, "query": filter.to_json(), "aggs": {"a": {"composite": composite}}});
            let page = aggregate(shard, &body, u64::MAX).unwrap();
            for bucket in page["buckets"].as_array().unwrap() {
                assert_eq!(
                    found.insert(
                        bucket["key"]["a"].as_i64().unwrap(),
                        bucket["doc_count"].as_u64().unwrap()
                    ),
                    None
                );
            }
            let Some(after) = page.get("after_key") else {
                break;
            };
            composite["after"] = after.clone();
        }
        assert_eq!(found, expected, "{field} by {interval}");
    }
}

#[test]
fn a_few_fractions_in_a_bucket_are_summed_with_compensation() {
    let mapping = Mapping::parse(
        &json!({"properties": {"n": {"type": "double"}}}),
        &MappingRules::default(),
    )
    .unwrap();
    let shard = open(mapping, |schema, writer| {
        (0..100).for_each(|number| index_document(schema, writer, number, &json!({"n": 0.1})))
    });
    let aggs =
        json!({"a": {"filter": {"match_all": {}}, "aggs": {"sum": {"sum": {"field": "n"}}}}});
    assert_eq!(
        aggregate(&shard, &json!({"size": 0, "aggs": aggs}), u64::MAX).unwrap()["sum"]["value"],
        10.0
    );
}

#[test]
fn pruned_buckets_take_no_memory_below_them() {
    let (shard, _) = shard(&mut Random(9), 3_000);
    let body = |size: usize, order: Value| {
        let below = json!({"a": {"terms": {"field": "size"}}, "b": {"terms": {"field": "sizes"}}, "c": {"terms": {"field": "tags"}}, "most": {"max": {"field": "size"}}});
        json!({"size": 0, "aggs": {"a": {"terms": {"field": "many", "size": size, "order": order}, "aggs": below}}})
    };
    assert!(aggregate(&shard, &body(1, json!({"_count": "desc"})), 1 << 20).is_ok());
    assert!(aggregate(&shard, &body(1, json!({"most": "desc"})), 1 << 20).is_ok());
    assert!(aggregate(&shard, &body(1_000, json!({"most": "desc"})), 1 << 20).is_err());
}

#[test]
fn slices_choose_the_date_interval_that_one_collector_does() {
    let (shard, _) = shard(&mut Random(3), 3_000);
    for field in NUMBERS {
        for buckets in [1, 2, 10] {
            let histogram = json!({"auto_date_histogram": {"field": field, "buckets": buckets}, "aggs": {"sum": {"sum": {"field": "size"}}}});
            let aggs = json!({"a": {"terms": {"field": "few"}, "aggs": {"a": histogram}}});
            // A minimum score has each match scored, on one thread.
            let sliced = json!({"size": 0, "aggs": aggs});
            let scored = json!({"size": 0, "aggs": aggs, "min_score": 0});
            assert_eq!(
                aggregate(&shard, &sliced, u64::MAX).unwrap(),
                aggregate(&shard, &scored, u64::MAX).unwrap(),
                "{aggs}"
            );
        }
    }
}

#[test]
fn background_frequencies_count_all_documents() {
    let (shard, documents) = (0..)
        .map(|seed| shard(&mut Random(seed), 900))
        .find(|(_, documents)| documents.len() == 900)
        .unwrap();
    for field in ["few", "tags"] {
        let significant =
            json!({"significant_terms": {"field": field, "percentage": {}, "min_doc_count": 1}});
        let body = json!({"size": 0, "query": Between("rising", 100, 300).to_json(), "aggs": {"a": significant}});
        let found = aggregate(&shard, &body, u64::MAX).unwrap();
        assert!(found["buckets"].as_array().unwrap().len() > 3);
        for bucket in found["buckets"].as_array().unwrap() {
            let key = bucket["key"].as_str().unwrap().parse().unwrap();
            assert_eq!(
                bucket["bg_count"],
                documents
                    .iter()
                    .filter(|document| document[field].contains(&key))
                    .count()
            );
        }
    }
}
