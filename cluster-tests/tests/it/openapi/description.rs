//! `/_openapi.json` describes what the node serves.

use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::process::TestNode;

fn keys(object: &Value) -> impl Iterator<Item = &String> {
    object.as_object().unwrap().keys()
}

#[test]
fn every_route_is_described_with_its_parameters_and_the_bodies_name_only_what_the_server_knows() {
    let node = TestNode::start(NODE, "openapi");
    let document = node.must(200, "GET", "/_openapi.json", None);
    let resolved = |value: &Value| {
        value["$ref"]
            .as_str()
            .map_or(value, |target| document.pointer(&target[1..]).unwrap())
            .clone()
    };
    for route in tandem_rest::families()
        .into_iter()
        .flat_map(|(_, routes)| routes)
    {
        for method in route.methods {
            let operation =
                &document["paths"][route.path.replace("{*", "{")][method.as_str().to_lowercase()];
            if route.action.0.starts_with("security:") {
                assert!(
                    operation.is_null(),
                    "{method} {} is not served without security",
                    route.path
                );
                continue;
            }
            assert_eq!(
                operation["x-action"], route.action.0,
                "{method} {}",
                route.path
            );
            let names: Vec<Value> = operation["parameters"]
                .as_array()
                .unwrap()
                .iter()
                .map(|one| resolved(one)["name"].clone())
                .collect();
            assert!(
                route
                    .params
                    .concat()
                    .iter()
                    .all(|name| names.contains(&json!(name))),
                "{method} {}: {names:?}",
                route.path
            );
        }
    }

    node.must(200, "PUT", "/books", None);
    let answer = |target: &str, body: Value| {
        node.client()
            .json("POST", target, Some(&body))
            .unwrap()
            .1
            .to_string()
    };
    let check = |schema: &str, refusal: &str, ask: &dyn Fn(&str) -> String| {
        assert!(ask("nonsense").contains(refusal), "{}", ask("nonsense"));
        for name in keys(&document["components"]["schemas"][schema]["properties"])
            .filter(|name| *name != "aggs")
        {
            assert!(
                !ask(name).contains(refusal),
                "{schema} offers {name}: {}",
                ask(name)
            );
        }
    };
    check("Query", "unknown query", &|name| {
        answer("/books/_search", json!({"query": {name: {}}}))
    });
    check("Aggregation", "Unknown aggregation type", &|name| {
        answer("/books/_search", json!({"aggs": {"a": {name: {}}}}))
    });
    check("Processor", "No processor type exists", &|name| {
        answer(
            "/_ingest/pipeline/_simulate",
            json!({"pipeline": {"processors": [{name: {}}]}, "docs": [{"_source": {}}]}),
        )
    });
}
