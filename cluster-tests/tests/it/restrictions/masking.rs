//! Masked fields.

use super::{PASSWORD, must, put_user};
use serde_json::{Value, json};
use tandem_cluster_tests::cluster::TestCluster;

pub(super) fn masked_fields_show_only_their_masks(cluster: &TestCluster) {
    let masks = ["tag", "note", "title::SHA-256", "contact.phone::/[a-z]{5}$/::*****", "day", "n"];
    let kept = ["tag", "note", "title", "contact", "day", "n", "everything"];
    put_user(cluster.any(), "max", &json!({"index_patterns": ["whole"], "masked_fields": masks, "fls": kept}));
    for node in &cluster.nodes {
        let max = node.client_as("max", PASSWORD);
        let search = |body: Value| {
            let answer = must(&max, 200, "POST /whole/_search", &body);
            assert!(["zqhidden", "quick", "2020-", "1990-"].iter().all(|plain| !answer.to_string().contains(plain)), "{body}: {answer}");
            answer
        };
        let source = must(&max, 200, "GET /whole/_source/0?routing=0", &Value::Null);
        let tag = source["tag"].as_str().unwrap();
        assert_eq!((tag.len(), &source["contact"]["phone"], &source["n"]), (64, &json!("zqh*****"), &json!(9_000)));

        let hit = search(json!({
            "query": {"ids": {"values": ["0"]}}, "sort": ["tag"], "fields": ["*"], "docvalue_fields": ["tag", "title.raw"],
            "stored_fields": ["_source"], "script_fields": {"s": {"script": "doc['tag'].value + params._source.tag"}},
            "highlight": {"no_match_size": 100, "fields": {"*": {}}},
        }));
        let hit = &hit["hits"]["hits"][0];
        assert_eq!((&hit["_source"], &hit["sort"][0], &hit["fields"]["s"][0]), (&source, &json!(tag), &json!(tag.repeat(2))));
        assert_eq!((&hit["fields"]["tag"][0], &hit["fields"]["title.raw"][0]), (&json!(tag), &source["title"]));

        let counted = search(json!({"size": 0, "aggs": {
            "tags": {"terms": {"field": "tag"}}, "distinct": {"cardinality": {"field": "tag"}}, "words": {"terms": {"field": "title"}},
            "included": {"terms": {"field": "tag", "include": "zq.*"}}, "days": {"max": {"field": "day"}},
            "pages": {"composite": {"sources": [{"note": {"terms": {"field": "note.raw"}}}]}},
        }}));
        let counted = &counted["aggregations"];
        assert!(counted["tags"]["buckets"].as_array().unwrap().contains(&json!({"key": tag, "doc_count": 6})), "{counted}");
        assert_eq!((&counted["distinct"]["value"], &counted["included"]["buckets"]), (&json!(4), &json!([])));
        assert_eq!(counted["pages"]["buckets"], json!([{"key": {"note": source["note"]}, "doc_count": 36}]));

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
        assert_eq!(search(json!({"query": {"bool": {"should": probes}}}))["hits"]["hits"], json!([]));
        search(json!({"suggest": {"s": {"text": "quack zqhiddem", "term": {"field": "title"}}}}));
        let vectors = must(&max, 200, "GET /whole/_termvectors/1?routing=0&fields=*", &Value::Null);
        assert!(!vectors.to_string().contains("quick"), "{vectors}");
        let capabilities = must(&max, 200, "GET /whole/_field_caps?fields=tag", &Value::Null);
        assert_eq!(capabilities["fields"]["tag"]["keyword"]["searchable"], false);
    }
}
