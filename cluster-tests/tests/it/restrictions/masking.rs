//! Masked fields.

use super::{PASSWORD, must, put_user};
use serde_json::{Value, json};
use tandem_cluster_tests::cluster::TestCluster;

pub(super) fn masked_fields_show_only_their_masks(cluster: &TestCluster) {
    let masks = [
        "tag",
        "note",
        "title::SHA-256",
        "contact.phone::/[a-z]{5}$/::*****",
        "day",
        "n",
    ];
    let kept = ["tag", "note", "title", "contact", "day", "n", "everything"];
    put_user(
        cluster.any(),
        "max",
        &json!({"index_patterns": ["whole"], "masked_fields": masks, "fls": kept}),
    );
    for node in &cluster.nodes {
        let max = node.client_as("max", PASSWORD);
        let search = |body: Value| {
            let answer = must(&max, 200, "POST /whole/_search", &body);
            assert!(
                ["zqhidden", "quick", "2020-", "1990-"]
                    .iter()
                    .all(|plain| !answer.to_string().contains(plain)),
                "{body}: {answer}"
            );
            answer
        };
        let source = must(&max, 200, "GET /whole/_source/0?routing=0", &Value::Null);
        let tag = source["tag"].as_str().unwrap();
        assert_eq!(
            (tag.len(), &source["contact"]["phone"], &source["n"]),
            (64, &json!("zqh*****"), &Value::Null)
        );

        let hit = search(json!({
            "query": {"ids": {"values": ["0"]}}, "sort": ["tag"], "fields": ["*"], "docvalue_fields": ["tag", "title.raw"],
            "stored_fields": ["_source"], "script_fields": {"s": {"script": "doc['tag'].value + params._source.tag"}},
            "highlight": {"no_match_size": 100, "fields": {"*": {}}},
        }));
        let hit = &hit["hits"]["hits"][0];
        assert_eq!(
            (&hit["_source"], &hit["sort"][0], &hit["fields"]["s"][0]),
            (&source, &json!(tag), &json!(tag.repeat(2)))
        );
        assert_eq!(
            (&hit["fields"]["tag"][0], &hit["fields"]["title.raw"][0]),
            (&json!(tag), &source["title"])
        );

        let counted = search(json!({"size": 0, "aggs": {
            "tags": {"terms": {"field": "tag"}}, "distinct": {"cardinality": {"field": "tag"}}, "words": {"terms": {"field": "title"}},
            "included": {"terms": {"field": "tag", "include": "zq.*"}}, "days": {"max": {"field": "day"}},
            "pages": {"composite": {"sources": [{"note": {"terms": {"field": "note.raw"}}}]}},
        }}));
        let counted = &counted["aggregations"];
        assert!(
            counted["tags"]["buckets"]
                .as_array()
                .unwrap()
                .contains(&json!({"key": tag, "doc_count": 6})),
            "{counted}"
        );
        assert_eq!(
            (
                &counted["distinct"]["value"],
                &counted["included"]["buckets"]
            ),
            (&json!(4), &json!([]))
        );
        assert_eq!(
            counted["pages"]["buckets"],
            json!([{"key": {"note": source["note"]}, "doc_count": 36}])
        );

        let probes = [
            json!({"terms": {"tag": ["a", tag]}}),
            json!({"range": {"tag": {"gte": "a"}}}),
            json!({"wildcard": {"title.raw": "*"}}),
            json!({"exists": {"field": "t*"}}),
            json!({"regexp": {"tag": ".*"}}),
            json!({"fuzzy": {"title": "quack"}}),
            json!({"match_phrase": {"title": "quick fox"}}),
            json!({"match_phrase_prefix": {"title": "qu"}}),
            json!({"match_bool_prefix": {"title": "qu"}}),
            json!({"span_term": {"title": "fox"}}),
            json!({"intervals": {"title": {"prefix": {"prefix": "fo"}}}}),
            json!({"combined_fields": {"query": "fox", "fields": ["title", "note"]}}),
            json!({"more_like_this": {"fields": ["title"], "like": "fox", "min_term_freq": 1, "min_doc_freq": 1}}),
            json!({"terms_set": {"tag": {"terms": ["a"], "minimum_should_match_script": {"source": "1"}}}}),
            json!({"query_string": {"query": "fox OR a"}}),
            json!({"match": {"everything": "fox"}}),
            json!({"range": {"day": {"gte": "2000-01-01"}}}),
        ];
        assert_eq!(
            search(json!({"query": {"bool": {"should": probes}}}))["hits"]["hits"],
            json!([])
        );
        search(json!({"suggest": {"s": {"text": "quack zqhiddem", "term": {"field": "title"}}}}));
        let vectors = must(
            &max,
            200,
            "GET /whole/_termvectors/1?routing=0&fields=*",
            &Value::Null,
        );
        assert!(!vectors.to_string().contains("quick"), "{vectors}");
        let capabilities = must(&max, 200, "GET /whole/_field_caps?fields=tag", &Value::Null);
        assert_eq!(
            capabilities["fields"]["tag"]["keyword"]["searchable"],
            false
        );
    }
}

pub(super) fn what_cannot_be_masked_is_hidden(cluster: &TestCluster) {
    let node = cluster.any();
    let typed = |kind: &str| json!({"type": kind, "store": true});
    let properties = json!({
        "card": typed("keyword"), "note": typed("text"), "salary": typed("long"), "rate": typed("double"), "ill": typed("boolean"),
        "born": typed("date"), "home": {"type": "geo_point"}, "band": {"type": "long_range"}, "labels": {"type": "flat_object"},
        "weights": {"type": "rank_features"}, "children": {"type": "nested", "properties": {"pin": {"type": "long"}}},
        "pay": {"type": "alias", "path": "salary"}, "raw": {"type": "object", "enabled": false},
        "face": {"type": "knn_vector", "dimension": 2}, "code": {"type": "long", "fields": {"text": {"type": "keyword"}}},
    });
    node.must(
        200,
        "PUT",
        "/numbers",
        Some(&json!({"mappings": {"properties": properties}})),
    );
    let document = json!({
        "card": [4_711_001, "4711002", 47_110.5], "note": 4_711_003, "salary": 4_711_004, "rate": "47110.25", "ill": true,
        "born": 4_711_005, "home": [47.110, 47.110], "band": {"gte": 4_711_006}, "labels": {"a": 4_711_007}, "weights": {"a": 47_110},
        "children": [{"pin": 4_711_008}], "raw": {"a": [[4_711_009], {"b": true}]}, "face": [47_110, 1], "code": 4_711_010,
    });
    node.must(201, "PUT", "/numbers/_doc/1?refresh", Some(&document));
    let masked: Vec<&String> = document.as_object().unwrap().keys().collect();
    // A replacement keeps the marker out of the hashes, where it could occur by chance.
    let masks: Vec<String> = masked
        .iter()
        .map(|field| format!("{field}::/.+/::hidden"))
        .collect();
    put_user(
        node,
        "nora",
        &json!({"index_patterns": ["numbers"], "masked_fields": masks}),
    );
    let nora = node.client_as("nora", PASSWORD);

    let assert_hidden = |shown: &Value| {
        let shown = shown.to_string().replace(r#""found":true"#, "");
        assert!(
            !["4711", "47.1", "true"]
                .iter()
                .any(|plain| shown.contains(plain)),
            "{shown}"
        );
    };
    for request in [
        "_doc/1",
        "_doc/1?realtime=false",
        "_source/1",
        "_doc/1?stored_fields=card,note,salary,ill,born",
    ] {
        assert_hidden(&must(
            &nora,
            200,
            &format!("GET /numbers/{request}"),
            &Value::Null,
        ));
    }
    assert_hidden(
        &must(
            &nora,
            200,
            "GET /numbers/_termvectors/1?fields=*",
            &Value::Null,
        )["term_vectors"],
    );
    let everything = json!({
        "_source": true, "fields": ["*"], "stored_fields": ["*"],
        "docvalue_fields": ["card", "salary", "rate", "ill", "pay", "code*"], "sort": [{"salary": {"unmapped_type": "long"}}, "card"],
        "script_fields": {"s": {"script": "params._source.toString() + doc.containsKey('salary')"}},
        "highlight": {"no_match_size": 100, "fields": {"*": {}}},
        "aggs": {"a": {"max": {"field": "salary"}}, "b": {"terms": {"field": "card"}}, "c": {"terms": {"field": "ill"}},
            "d": {"sum": {"field": "pay"}}, "e": {"terms": {"field": "code.text"}}, "f": {"top_hits": {}},
            "g": {"nested": {"path": "children"}, "aggs": {"h": {"max": {"field": "children.pin"}}}}},
    });
    let found = must(&nora, 200, "POST /numbers/_search", &everything);
    assert_hidden(&found["hits"]);
    assert_hidden(&found["aggregations"]);
    assert_eq!(
        found["hits"]["hits"][0]["_source"]["card"],
        json!(["hidden"])
    );

    let probes = json!([
        {"range": {"salary": {"gte": 1}}}, {"range": {"pay": {"gte": 1}}}, {"term": {"ill": true}}, {"exists": {"field": "rate"}},
        {"term": {"card": 4_711_001}}, {"term": {"code.text": "4711010"}}, {"query_string": {"query": "4711004"}},
        {"nested": {"path": "children", "query": {"range": {"children.pin": {"gte": 1}}}}},
    ]);
    assert_eq!(
        must(
            &nora,
            200,
            "POST /numbers/_count",
            &json!({"query": {"bool": {"should": probes}}})
        )["count"],
        0
    );
}
