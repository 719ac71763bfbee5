//! Which indices a read may access, including those named in its body.

use super::{PASSWORD, ask, must};
use serde_json::{Value, json};
use tandem_cluster_tests::cluster::TestCluster;

pub(super) fn forbidden_indices_look_like_missing_ones(cluster: &TestCluster) {
    let alias = json!({"actions": [{"add": {"indices": ["whole", "shown"], "alias": "both"}}, {"add": {"index": "whole", "alias": "own"}}]});
    cluster.any().must(200, "POST", "/_aliases", Some(&alias));
    let ann = cluster.any().client_as("ann", PASSWORD);
    for target in ["", "/_all", "/*", "/wh*,sh*", "/b*", "/own", "/whole,shown"] {
        let line = format!(
            "GET {target}/_count{}",
            if target.contains("shown") {
                "?ignore_unavailable=true"
            } else {
                ""
            }
        );
        assert_eq!(must(&ann, 200, &line, &Value::Null)["count"], 24, "{line}");
    }
    assert_eq!(must(&ann, 200, "GET /sh*/_count", &Value::Null)["count"], 0);
    assert_eq!(
        must(&ann, 200, "GET /_field_caps?fields=n", &Value::Null)["indices"],
        json!(["whole"])
    );
    assert_eq!(
        must(&ann, 200, "GET /_search_shards", &Value::Null)["indices"]
            .as_object()
            .unwrap()
            .len(),
        1
    );
    assert_eq!(
        must(&ann, 200, "GET /_validate/query?explain", &Value::Null)["explanations"]
            .as_array()
            .unwrap()
            .len(),
        1
    );
    must(&ann, 403, "GET /both/_count", &Value::Null);

    let requests = |index: &str| {
        let document = json!({"index": index, "id": "1", "routing": "0", "path": "tag"});
        let search = |query: Value| {
            (
                "POST /whole/_search".to_owned(),
                403,
                json!({"query": query}),
            )
        };
        let script = json!({"script": {"source": "true"}, "context": "filter", "context_setup": {"index": index, "document": {}}});
        [
            (format!("GET /whole,{index}/_search"), 403, Value::Null),
            (format!("GET /{index}/_doc/1"), 403, Value::Null),
            (
                format!("POST /{index}/_search/point_in_time?keep_alive=1m"),
                403,
                Value::Null,
            ),
            (
                "POST /whole/_search".to_owned(),
                403,
                json!({"indices_boost": [{index: 2}]}),
            ),
            (
                "POST /whole/_search".to_owned(),
                403,
                json!({"aggs": {"a": {"filter": {"terms": {"tag": document}}}}}),
            ),
            (
                "POST /whole/_validate/query".to_owned(),
                403,
                json!({"query": {"terms": {"tag": document}}}),
            ),
            search(json!({"terms": {"tag": document}})),
            search(json!({"more_like_this": {"like": [{"_index": index, "_id": "1"}]}})),
            search(json!({"percolate": {"field": "rule", "index": index, "id": "1"}})),
            search(json!({"geo_shape": {"place": {"indexed_shape": document}}})),
            ("POST /_scripts/painless/_execute".to_owned(), 403, script),
            (
                "POST /_mget".to_owned(),
                200,
                json!({"docs": [{"_index": index, "_id": "1"}]}),
            ),
            (
                "POST /_mtermvectors".to_owned(),
                200,
                json!({"docs": [{"_index": index, "_id": "1"}]}),
            ),
            (
                "POST /_msearch".to_owned(),
                200,
                json!([{"index": index}, {}]),
            ),
        ]
    };
    for ((line, status, body), (missing_line, _, missing_body)) in
        requests("shown").into_iter().zip(requests("absent"))
    {
        let mut existing = must(&ann, status, &line, &body);
        let mut missing = ask(&ann, &missing_line, &missing_body).1;
        (existing["took"], missing["took"]) = (Value::Null, Value::Null);
        assert!(
            existing.to_string().contains("security_exception"),
            "{line} {body}: {existing}"
        );
        assert_eq!(
            existing.to_string().replace("shown", "absent"),
            missing.to_string(),
            "{line} {body}"
        );
    }
    let items = must(
        &ann,
        200,
        "POST /_msearch",
        &json!([{"index": "shown"}, {}, {"index": "whole"}, {}]),
    );
    assert_eq!(
        (
            &items["responses"][0]["status"],
            &items["responses"][1]["hits"]["total"]["value"]
        ),
        (&json!(403), &json!(24))
    );
}
