use super::*;
use serde_json::json;

fn elasticsearch(major: u32, minor: u32) -> ServerVersion {
    ServerVersion {
        product: Product::Elasticsearch,
        major,
        minor,
    }
}

fn subjects(index: &Translated, verdict: Verdict) -> Vec<&str> {
    index
        .notes
        .iter()
        .filter(|note| note.verdict == verdict)
        .map(|note| note.subject.as_str())
        .collect()
}

#[test]
fn a_server_is_told_by_its_root() {
    let read = |version: Value| {
        ServerVersion::from_root(&json!({"version": version})).map(|version| version.to_string())
    };
    assert_eq!(
        read(json!({"number": "6.8.23"})).as_deref(),
        Some("Elasticsearch 6.8")
    );
    assert_eq!(
        read(json!({"number": "3.1.0", "distribution": "opensearch"})).as_deref(),
        Some("OpenSearch 3.1")
    );
    assert_eq!(read(json!({"number": "x"})), None);
}

#[test]
fn an_ordinary_index_stays_the_same_without_its_bookkeeping() {
    let settings = json!({"index": {"uuid": "u", "number_of_shards": "2", "version": {"created": "7170099"}, "blocks": {"write": "true"}}});
    let mappings = json!({"properties": {"flattened": {"type": "keyword"}, "type": {"properties": {"type": {"type": "long"}}}}});
    let translated = index(elasticsearch(7, 17), &settings, &mappings, false);
    assert_eq!(
        (verdict_of(&translated.notes), &translated.mappings),
        (Verdict::Same, &mappings)
    );
    assert_eq!(
        Value::Object(translated.settings),
        json!({"index.number_of_shards": "2"})
    );
}

#[test]
fn types_with_a_counterpart_are_translated_wherever_they_are() {
    let mappings = json!({
        "dynamic_templates": [{"maps": {"match": "*_map", "mapping": {"type": "flattened"}}}],
        "properties": {"a": {"properties": {"labels": {"type": "flattened", "depth_limit": 3}}},
                       "v": {"type": "dense_vector", "dims": 3, "similarity": "l2_norm"}},
    });
    let translated = index(
        elasticsearch(8, 15),
        &json!({"index.lifecycle.name": "p"}),
        &mappings,
        false,
    )
    .accepted()
    .unwrap();
    assert_eq!(
        translated.mappings["properties"]["a"]["properties"]["labels"],
        json!({"type": "flat_object"})
    );
    assert_eq!(
        translated.mappings["dynamic_templates"][0]["maps"]["mapping"]["type"],
        "flat_object"
    );
    assert_eq!(
        translated.mappings["properties"]["v"],
        json!({"type": "knn_vector", "dimension": 3, "space_type": "l2"})
    );
    assert_eq!(
        subjects(&translated, Verdict::WithoutEffect),
        ["field [a.labels]", "setting [index.lifecycle.name]"]
    );
    assert_eq!(
        Value::Object(translated.settings),
        json!({"index.knn": "true"})
    );
}

#[test]
fn a_mapping_of_elasticsearch_6_loses_its_type_and_its_old_names() {
    let analysis = json!({"filter": {"f": {"type": "edgeNGram"}}, "analyzer": {"a": {"tokenizer": "standard", "filter": ["standard", "f"]}}});
    let mappings = json!({"order": {"_all": {"enabled": false}, "properties": {"t": {"type": "text", "analyzer": "a"}}}});
    let mut translated = index(
        elasticsearch(6, 8),
        &json!({"analysis": analysis}),
        &mappings,
        false,
    );
    check_analysis(&mut translated);
    assert_eq!(
        verdict_of(&translated.notes),
        Verdict::Translated,
        "{:?}",
        translated.notes
    );
    assert_eq!(
        translated.mappings,
        json!({"properties": {"t": {"type": "text", "analyzer": "a"}}})
    );
    assert_eq!(
        translated.settings["index.analysis.analyzer.a.filter"],
        json!(["f"])
    );
}

#[test]
fn a_template_may_use_the_analyzer_of_its_component() {
    let mappings =
        json!({"properties": {"t": {"type": "text", "analyzer": "a"}, "v": {"type": "version"}}});
    let component =
        Settings::from_json(&json!({"index.analysis.analyzer.a.tokenizer": "standard"})).unwrap();
    assert_eq!(
        verdict_of(&template(elasticsearch(7, 17), &Value::Null, &mappings, component).notes),
        Verdict::Translated
    );
    assert_eq!(
        subjects(
            &template(
                elasticsearch(7, 17),
                &Value::Null,
                &mappings,
                Settings::new()
            ),
            Verdict::Refused
        ),
        ["field [t]"]
    );
}

#[test]
fn every_reason_for_a_refusal_is_named() {
    let settings = json!({"routing_partition_size": "2", "analysis": {"filter": {"f": {"type": "unheard_of"}, "g": {"type": "lowercase"}}}});
    let mappings = json!({"_source": {"excludes": ["x"]}, "runtime": {}, "properties": {
        "a": {"type": "histogram"}, "b": {"properties": {"c": {"type": "unheard_of"}}}, "d": {"type": "text", "analyzer": "absent"},
    }});
    let mut translated = index(elasticsearch(7, 17), &settings, &mappings, false);
    check_analysis(&mut translated);
    let expected = [
        "setting [index.routing_partition_size]",
        "mapping option [_source]",
        "mapping option [runtime]",
        "field [a]",
        "field [b.c]",
        "field [d]",
        "filter [f]",
    ];
    assert_eq!(subjects(&translated, Verdict::Refused), expected);
    assert!(translated.accepted().is_err());
}
