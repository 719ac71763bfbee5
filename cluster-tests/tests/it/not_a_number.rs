//! Arithmetic gives NaN a sign on x86 and none on ARM. No answer may depend on that.

use crate::portable_program;
use serde_json::{Value, json};
use tandem_cluster_tests::process::TestNode;

#[test]
fn the_sign_of_nan_changes_no_answer() {
    let node = TestNode::start(portable_program(), "not-a-number");
    let vector = json!({"type": "knn_vector", "dimension": 2, "space_type": "innerproduct"});
    node.must(
        200,
        "PUT",
        "/odd",
        Some(&json!({"settings": {"index.knn": true}, "mappings": {"properties": {"v": vector}}})),
    );
    // With the query, the products of this vector overflow with both signs.
    node.must(
        201,
        "PUT",
        "/odd/_doc/overflows",
        Some(&json!({"n": 0, "v": [3e30, -3e30]})),
    );
    node.must(
        201,
        "PUT",
        "/odd/_doc/plain?refresh=true",
        Some(&json!({"n": 1, "v": [0, 1]})),
    );
    let search = |body: Value| node.must(200, "POST", "/odd/_search", Some(&body));

    let found = search(json!({"query": {"knn": {"v": {"vector": [3e30, 3e30], "k": 1}}}}));
    assert_eq!(found["hits"]["hits"][0]["_id"], "plain", "{found}");

    // The two documents get NaNs of opposite signs.
    let nan = "double nan = 0.0 / (doc['n'].value * 0); nan = doc['n'].value == 0 ? nan : -nan;";
    let terms = json!({"script": format!("{nan} return nan"), "value_type": "double"});
    let found = search(json!({"size": 0, "aggs": {"a": {"terms": terms}}}));
    assert_eq!(
        found["aggregations"]["a"]["buckets"][0]["doc_count"], 2,
        "{found}"
    );

    let sorted = "List numbers = [nan, 1.0]; numbers.sort(Comparator.comparingDouble(x -> x));";
    let script = format!("{nan} {sorted} return [Double.hashCode(nan), numbers[0]]");
    let found = search(json!({"script_fields": {"x": {"script": script}}}));
    for position in 0..2 {
        assert_eq!(
            found["hits"]["hits"][position]["fields"]["x"],
            json!([0x7ff8_0000, 1.0]),
            "{found}"
        );
    }
}
