//! Two indices: `whole` with everything, and `shown` with only what the user `ann` may see of it.
//!
//! Hidden documents and fields contain [`MARKER`], extreme numbers, and words that are close to
//! visible ones.

use super::must;
use serde_json::{Value, json};
use tandem_cluster_tests::process::TestNode;

pub(super) const MARKER: &str = "zqhidden";

/// The number of documents. Every third is hidden, the first among them.
pub(super) const DOCUMENTS: u64 = 36;

/// The index permission that restricts an index like `whole` to the contents of `shown`.
pub(super) fn permission(index: &str) -> Value {
    json!({
        "index_patterns": [index],
        "dls": json!({"term": {"team": "${attr.internal.team}"}}).to_string(),
        "fls": ["~team", "~salary", "~note", "~contact.phone", "~remarks.author", "~audits", "~labels.owner", "~home", "~hint", "~face"],
    })
}

fn properties(is_whole: bool) -> Value {
    let keyword = json!({"type": "keyword"});
    let mut all = json!({
        "title": {"type": "text", "fielddata": true, "term_vector": "with_positions_offsets", "fields": {"raw": keyword}},
        "tag": {"type": "keyword", "store": true},
        "n": {"type": "long"},
        "day": {"type": "date"},
        "flag": {"type": "boolean"},
        "place": {"type": "geo_point"},
        "rank": {"type": "rank_feature"},
        "offer": {"type": "completion"},
        "vector": {"type": "knn_vector", "dimension": 2},
        "rule": {"type": "percolator"},
        "family": {"type": "join", "relations": {"parent": "child"}},
        "contact": {"properties": {"city": keyword}},
        "remarks": {"type": "nested", "properties": {"text": {"type": "text"}, "stars": {"type": "long"}}},
    });
    if is_whole {
        let hidden = json!({
            "team": keyword,
            "salary": {"type": "long", "store": true, "ignore_malformed": true},
            "pay": {"type": "alias", "path": "salary"},
            "note": {"type": "text", "fielddata": true, "copy_to": "everything", "fields": {"raw": keyword}},
            "everything": {"type": "text"},
            "audits": {"type": "nested", "properties": {"by": keyword}},
            "labels": {"type": "flat_object"},
            "home": {"type": "geo_point"},
            "hint": {"type": "completion"},
            "face": {"type": "knn_vector", "dimension": 2},
        });
        all.as_object_mut()
            .unwrap()
            .extend(hidden.as_object().unwrap().clone());
        all["contact"]["properties"]["phone"] = keyword.clone();
        all["remarks"]["properties"]["author"] = keyword;
    }
    all
}

fn document(number: u64, is_whole: bool) -> Value {
    let is_hidden = number.is_multiple_of(3);
    let pick = |words: &[&str]| words[(number / 3) as usize % words.len()].to_owned();
    let word = if is_hidden {
        format!("{MARKER} quack quack")
    } else {
        pick(&["fox", "dog", "hen house", "fox cub"])
    };
    let n = if is_hidden { 9_000 + number } else { number };
    let mut source = json!({
        "title": format!("quick {word}"),
        "tag": if is_hidden { pick(&[MARKER, "a"]) } else { pick(&["a", "b", "c"]) },
        "n": n,
        "day": format!("{}-01-{:02}", if is_hidden { 1990 } else { 2020 }, 1 + number % 28),
        "flag": number.is_multiple_of(2),
        "place": [if is_hidden { 170 } else { number }, 10],
        "rank": n + 1,
        "offer": {"input": format!("q{word}"), "weight": n},
        "vector": [if is_hidden { 0 } else { number }, 1],
        "rule": {"match": {"title": word}},
        // Families of six, so that visible parents have hidden children. The parent of the last
        // family is hidden.
        "family": match (number % 6, number / 6) {
            (0, 5) | (1, 0..5) => json!("parent"),
            (_, family) => json!({"name": "child", "parent": (family * 6 + u64::from(family < 5)).to_string()}),
        },
        "contact": {"city": pick(&["oslo", "rome"])},
        "remarks": [{"text": word, "stars": n}, {"text": "fine", "stars": 1}],
        "labels": {"kind": "plain"},
    });
    if is_whole {
        let hidden = json!({
            "team": if is_hidden { "blue" } else { "red" },
            "salary": if number == 2 { json!(MARKER) } else { json!(7_000 + number) },
            "note": format!("{MARKER} fox"),
            "audits": [{"by": MARKER}],
            "home": [1, 1],
            "hint": MARKER,
            "face": [1, 1],
        });
        source
            .as_object_mut()
            .unwrap()
            .extend(hidden.as_object().unwrap().clone());
        source["contact"]["phone"] = MARKER.into();
        source["remarks"][0]["author"] = MARKER.into();
        source["labels"]["owner"] = MARKER.into();
    }
    source
}

/// The routing of a document, which keeps a family together.
pub(super) fn routing(number: u64) -> u64 {
    number / 6
}

/// Creates and fills an index like `whole` or like `shown`.
pub(super) fn fill(node: &TestNode, index: &str, is_whole: bool) {
    let settings = json!({"number_of_shards": 2, "number_of_replicas": 0, "refresh_interval": -1, "knn": true});
    let body = json!({"settings": settings, "mappings": {"dynamic": false, "properties": properties(is_whole)}});
    node.must(200, "PUT", &format!("/{index}"), Some(&body));
    let numbers = (0..DOCUMENTS).filter(|number| is_whole || !number.is_multiple_of(3));
    let lines = numbers.flat_map(|number| {
        [
            json!({"index": {"_id": number.to_string(), "routing": routing(number).to_string()}}),
            document(number, is_whole),
        ]
    });
    let written = must(
        &node.client(),
        200,
        &format!("POST /{index}/_bulk?refresh"),
        &Value::from_iter(lines),
    );
    assert_eq!(written["errors"], false, "{written}");
}

pub(super) fn create(node: &TestNode) {
    fill(node, "whole", true);
    fill(node, "shown", false);
}
