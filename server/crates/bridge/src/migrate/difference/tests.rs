use super::*;
use serde_json::json;

fn found(search: &Value, old: &Value, new: &Value) -> Option<String> {
    first_difference(search, &BTreeSet::from(["follower".to_owned()]), old, new)
}

/// Puts a value into objects, by a path such as `a/b`.
fn under(path: &str, value: Value) -> Value {
    path.rsplit('/')
        .fold(value, |inner, key| json!({key: inner}))
}

fn page(total: usize, hits: &[Value]) -> Value {
    json!({"hits": {"total": {"value": total, "relation": "eq"}, "hits": hits}})
}

/// The search and the response for each place in which a request for hits gets a page.
fn places(request: &Value, answer: &Value) -> [(Value, Value); 5] {
    let inside = |name: &str, answer: &Value| {
        page(1, &[json!({"_id": "outer", "inner_hits": {name: answer}})])
    };
    let nested = json!({"nested": {"path": "c", "inner_hits": request}});
    let mut named = request.clone();
    named["name"] = json!("i");
    [
        (request.clone(), answer.clone()),
        (json!({"query": nested}), inside("c", answer)),
        (
            json!({"query": {"has_child": {"type": "t", "inner_hits": {}, "query": nested}}}),
            inside("t", &inside("c", answer)),
        ),
        (
            json!({"collapse": {"field": "g", "inner_hits": [named]}}),
            inside("i", answer),
        ),
        (
            json!({"aggs": {"t": {"terms": {}, "aggs": {"h": {"top_hits": request}}}}}),
            json!({"aggregations": {"t": {"buckets": [{"key": "a", "h": answer}]}}}),
        ),
    ]
}

fn assert_everywhere(request: &Value, old: &Value, new: &Value, is_same: bool) {
    for ((search, old), (_, new)) in places(request, old).into_iter().zip(places(request, new)) {
        let difference = found(&search, &old, &new);
        assert_eq!(
            difference.is_none(),
            is_same,
            "{search}\n{old}\n{new}\n{difference:?}"
        );
    }
}

#[test]
fn every_part_of_a_hit_is_compared_wherever_the_hit_stands() {
    let request = json!({"sort": ["p", "_doc", {"_script": {}}], "script_fields": {"s": {}}});
    for (index, path, old, new, is_same) in [
        ("a", "_source/v", json!(2), json!(1), false),
        ("a", "_source/_seq_no", json!(2), json!(1), false),
        ("a", "_source", json!({"v": null}), json!({}), false),
        (
            "a",
            "fields/p",
            json!([0.300_000_000_01]),
            json!([0.3]),
            false,
        ),
        (
            "a",
            "fields/s",
            json!([0.300_000_000_01]),
            json!([0.3]),
            true,
        ),
        (
            "a",
            "fields/s",
            json!([1_000_000.75]),
            json!([1_000_000.25]),
            false,
        ),
        ("a", "sort", json!([0.300_000_000_01]), json!([0.3]), false),
        (
            "a",
            "sort",
            json!([1, 7, 0.300_000_000_01]),
            json!([1, 8, 0.3]),
            true,
        ),
        ("a", "sort", json!([1, 7, 0.4]), json!([1, 7, 0.3]), false),
        (
            "a",
            "highlight/t",
            json!(["<em>a</em>"]),
            json!(["a"]),
            false,
        ),
        (
            "a",
            "matched_queries",
            json!(["x", "y"]),
            json!(["y", "x"]),
            true,
        ),
        (
            "a",
            "matched_queries",
            json!(["x", "y"]),
            json!(["x"]),
            false,
        ),
        ("a", "matched_queries/x", json!(1.5), json!(2.5), true),
        ("a", "_nested/offset", json!(0), json!(1), false),
        ("a", "_routing", json!("x"), json!("y"), false),
        ("a", "unheard_of", json!(1), json!(2), false),
        ("a", "_seq_no", json!(1), json!(2), true),
        ("a", "_primary_term", json!(1), json!(2), true),
        ("a", "_explanation/value", json!(1), json!(2), true),
        ("a", "_version", json!(1), json!(2), true),
        ("follower", "_version", json!(1), json!(2), false),
    ] {
        let [old, new] = [old, new].map(|value| {
            let mut hit = under(path, value);
            (hit["_index"], hit["_id"]) = (json!(index), json!("1"));
            page(1, &[hit])
        });
        assert_everywhere(&request, &old, &new, is_same);
    }
}

#[test]
fn ties_are_sets_and_may_be_cut_only_where_the_page_has_a_neighbour() {
    let theirs = [("a", 1), ("b", 1), ("c", 2)];
    for (request, total, ours, is_same) in [
        (
            json!({"sort": "n", "size": 3}),
            9,
            [("b", 1), ("a", 1), ("x", 2)],
            true,
        ),
        (
            json!({"sort": "n", "size": 3}),
            3,
            [("b", 1), ("a", 1), ("x", 2)],
            false,
        ),
        (
            json!({"sort": "n", "size": 4}),
            9,
            [("b", 1), ("a", 1), ("x", 2)],
            false,
        ),
        (
            json!({"sort": "n", "size": 3}),
            9,
            [("b", 1), ("x", 1), ("c", 2)],
            false,
        ),
        (
            json!({"sort": "n", "size": 3, "from": 1}),
            9,
            [("b", 1), ("x", 1), ("c", 2)],
            true,
        ),
        (
            json!({"sort": "n", "size": 3}),
            9,
            [("a", 1), ("b", 1), ("x", 3)],
            false,
        ),
        (
            json!({"sort": "_doc", "size": 3}),
            3,
            [("c", 4), ("b", 5), ("a", 6)],
            true,
        ),
        (
            json!({"sort": "_doc", "size": 3}),
            3,
            [("x", 4), ("b", 5), ("a", 6)],
            false,
        ),
    ] {
        let [old, new] = [theirs, ours].map(|hits| {
            page(
                total,
                &hits.map(|(id, key)| json!({"_id": id, "sort": [key]})),
            )
        });
        assert_everywhere(&request, &old, &new, is_same);
    }
    assert_everywhere(&json!({}), &page(1, &[]), &page(2, &[]), false);
    assert_everywhere(
        &json!({}),
        &under("hits", json!({"total": 1, "hits": []})),
        &page(1, &[]),
        true,
    );
}

#[test]
fn any_document_of_a_tie_may_stand_for_a_collapsed_group() {
    let group = |id: &str, name: &str, members: usize| {
        page(
            5,
            &[
                json!({"_id": id, "_source": {"id": id}, "fields": {"g": [name]}, "inner_hits": {"i": page(members, &[])}}),
            ],
        )
    };
    let search = json!({"collapse": {"field": "g", "inner_hits": {"name": "i", "size": 0}}});
    for (new, is_same) in [
        (group("2", "x", 5), true),
        (group("2", "x", 4), false),
        (group("1", "y", 5), false),
    ] {
        assert_eq!(
            found(&search, &group("1", "x", 5), &new).is_none(),
            is_same,
            "{new}"
        );
    }
}

#[test]
fn scores_are_compared_unless_they_depend_on_term_statistics() {
    let scored = |score: f64| page(1, &[json!({"_id": "1", "_score": score})]);
    for (query, score, is_same) in [
        (json!({"match": {"t": "x"}}), 2.2, true),
        (
            json!({"bool": {"should": [{"range": {}}, {"term": {}}]}}),
            2.2,
            true,
        ),
        (json!({"function_score": {"random_score": {}}}), 2.2, true),
        (
            json!({"bool": {"must": {"range": {}}, "filter": {"term": {}}}}),
            2.2,
            false,
        ),
        (
            json!({"function_score": {"field_value_factor": {}}}),
            2.2,
            false,
        ),
        (
            json!({"function_score": {"field_value_factor": {}}}),
            1.000_001,
            true,
        ),
    ] {
        assert_eq!(
            found(&json!({"query": query}), &scored(1.0), &scored(score)).is_none(),
            is_same,
            "{query}, {score}"
        );
    }
}

#[test]
fn only_the_computed_fractions_of_an_aggregation_are_rounded() {
    for (name, kind, path, old, new, is_same) in [
        ("a", "sum", "value", 0.300_000_000_01, 0.3, true),
        ("a", "sum", "value", 1_000_000.75, 1_000_000.25, false),
        (
            "a",
            "sum",
            "value",
            100_000_000_001.0,
            100_000_000_000.0,
            false,
        ),
        (
            "a",
            "extended_stats",
            "std_deviation_bounds/upper",
            0.300_000_01,
            0.3,
            true,
        ),
        ("a", "max", "value", 0.300_000_000_01, 0.3, false),
        ("a", "stats", "min", 0.300_000_000_01, 0.3, false),
        ("a", "unheard_of", "value", 0.300_000_000_01, 0.3, false),
        ("max", "avg", "value", 0.300_000_000_01, 0.3, true),
        ("max_score", "avg", "value", 99.0, 2.0, false),
        ("a", "top_hits", "hits/max_score", 99.0, 2.0, true),
        ("a", "terms", "doc_count_error_upper_bound", 99.0, 2.0, true),
        ("a", "composite", "after_key/_type", 99.0, 2.0, false),
    ] {
        let [old, new] =
            [old, new].map(|number| under(&format!("aggregations/{name}/{path}"), json!(number)));
        assert_eq!(
            found(&json!({"aggs": {name: {kind: {}}}}), &old, &new).is_none(),
            is_same,
            "{name}, {kind}, {path}"
        );
    }
}

#[test]
fn an_estimate_that_is_close_is_neither_a_difference_nor_the_same() {
    let search = json!({"aggs": {"a": {"percentiles": {}}}});
    for (old, new, expected) in [
        (1.14, 1.14, (false, false)),
        (1.138_89, 1.14, (false, true)),
        (100.0, 101.0, (false, true)),
        (1.1, 1.14, (true, true)),
    ] {
        let [old, new] = [old, new].map(|number| under("aggregations/a/values/1.0", json!(number)));
        let estimate = first_unequal_estimate(&search, &BTreeSet::new(), &old, &new);
        assert_eq!(
            (found(&search, &old, &new).is_some(), estimate.is_some()),
            expected,
            "{old}, {new}"
        );
    }
}

#[test]
fn the_rest_of_a_response_is_compared_but_for_how_it_was_run() {
    let suggesters = json!({"t": {"term": {}}, "c": {"completion": {}}});
    let search = json!({"suggest": suggesters, "aggs": {"a": {"sum": {}}}});
    let options = |options: Value| json!([{"options": options}]);
    let word = |text: &str, freq: u64| options(json!([{"text": text, "freq": freq}]));
    let completions = |ids: [&str; 2]| {
        options(
            ids.iter()
                .map(|id| json!({"_id": id, "_score": 1.0}))
                .collect(),
        )
    };
    let sum = |value: f64, text: &str| json!({"value": value, "value_as_string": text});
    for (path, old, new, is_same) in [
        ("took", json!(1), json!(2), true),
        ("_shards/skipped", json!(1), json!(2), true),
        ("profile/shards", json!([1]), json!([]), true),
        ("_clusters/skipped", json!(1), json!(0), false),
        ("ext/unheard_of", json!(1), json!(2), false),
        (
            "aggregations/a",
            sum(0.300_000_000_01, "0.30000000001"),
            sum(0.3, "0.3"),
            true,
        ),
        ("aggregations/a", sum(0.3, "0.30"), sum(0.3, "0.3"), false),
        ("suggest/t", word("a", 1), word("a", 2), true),
        ("suggest/t", word("a", 1), word("b", 1), false),
        (
            "suggest/c",
            completions(["1", "2"]),
            completions(["2", "1"]),
            true,
        ),
        (
            "suggest/c",
            completions(["1", "2"]),
            completions(["1", "3"]),
            false,
        ),
    ] {
        let old = under(path, old);
        let new = under(path, new);
        assert_eq!(
            found(&search, &old, &new).is_none(),
            is_same,
            "{old}, {new}"
        );
    }
    assert_eq!(
        found(&search, &json!({}), &json!({"ext": 1})).as_deref(),
        Some("ext: nothing there, [1] here")
    );
}
