//! `tandem export`.

use super::at;
use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::process::TestNode;
use tandem_common::env::fs;

/// The id, the routing and the source of each document.
fn documents(node: &TestNode, index: &str) -> Vec<[Value; 3]> {
    let found = node.must(
        200,
        "GET",
        &format!("/{index}/_search?sort=n&size=100"),
        None,
    );
    found["hits"]["hits"]
        .as_array()
        .unwrap()
        .iter()
        .map(|hit| ["_id", "_routing", "_source"].map(|part| hit[part].clone()))
        .collect()
}

#[test]
fn an_export_loads_to_the_same_documents_ids_routing_and_mapping() {
    let node = TestNode::start(NODE, "export");
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("a.ndjson.gz").display().to_string();
    let settings = json!({"number_of_shards": 3, "analysis": {"analyzer": {"own": {"tokenizer": "whitespace"}}}});
    let properties = json!({"day": {"type": "keyword"}, "text": {"type": "text", "analyzer": "own"}, "place": {"type": "geo_point"}});
    node.must(
        200,
        "PUT",
        "/old",
        Some(&json!({"settings": settings, "mappings": {"properties": properties}})),
    );
    for n in 0..7 {
        let source = json!({"n": n, "day": "01/02/2024", "text": "a\n\u{ffff}é", "place": [13.4, 52.5], "_type": "t"});
        node.must(
            201,
            "PUT",
            &format!(
                "/old/_doc/{n}{}",
                if n % 2 == 0 { "?routing=r" } else { "" }
            ),
            Some(&source),
        );
    }
    at(&node, &format!("export old {file} --page-size 2"))
        .ends_with(0)
        .says(&["7 documents of old exported"]);
    at(&node, &format!("export old {file}"))
        .ends_with(1)
        .says(&["--overwrite"]);
    at(&node, &format!("export none {file} --overwrite")).ends_with(1);
    assert_eq!(fs::list(folder.path()).unwrap().len(), 1);

    at(&node, &format!("load new {file}"))
        .ends_with(0)
        .says(&["an export of Tandem", "7 rows loaded"]);
    assert_eq!(documents(&node, "new"), documents(&node, "old"));
    let indices = node.must(200, "GET", "/old,new", None);
    assert_eq!(indices["new"]["mappings"], indices["old"]["mappings"]);
    assert_eq!(indices["new"]["settings"]["index"]["number_of_shards"], "3");
    at(&node, "export old --query n:4").ends_with(0).says(&[
        r#"{"_index":"old","_id":"4","_routing":"r","_source":{"n":4,"#,
        "1 document of",
    ]);
}

#[test]
fn an_export_loses_no_field_and_no_type_unasked() {
    let node = TestNode::start(NODE, "export-losses");
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("a.ndjson").display().to_string();

    node.must(
        200,
        "PUT",
        "/filtered",
        Some(&json!({"mappings": {"_source": {"excludes": ["secret"]}}})),
    );
    at(&node, &format!("export filtered {file}"))
        .ends_with(1)
        .says(&["--accept-filtered-source"]);
    at(&node, "export filtered --accept-filtered-source").ends_with(0);

    node.must(201, "PUT", "/logs-1/_doc/1", Some(&json!({"price": 0.5})));
    node.must(201, "PUT", "/logs-2/_doc/2", Some(&json!({"price": 7})));
    at(&node, &format!("export logs-* {file}")).ends_with(0);
    at(&node, &format!("load all {file}"))
        .ends_with(1)
        .says(&["[price] has the types long and float", "--type price=float"]);
    at(&node, &format!("load all {file} --type price=float")).ends_with(0);
    assert_eq!(
        node.must(200, "GET", "/all/_count?q=price:0.5", None)["count"],
        1
    );
}
