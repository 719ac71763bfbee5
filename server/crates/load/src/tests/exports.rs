//! The files of `tandem export`.

use super::*;

/// Values that would be changed, or asked about, in any other file.
const SOURCE: &str =
    r#"{"day":"01/02/2024","_type":"t","n":12345678901234567890123,"o":{"a":1,"b":"5 Mar 2024"}}"#;

fn export(documents: u64) -> String {
    let object =
        json!({"type": "nested", "properties": {"a": {"type": "byte"}, "b": {"type": "keyword"}}});
    let mapping = json!({
        "_routing": {"required": true}, "_data_stream_timestamp": {"enabled": true}, "properties": {"day": {"type": "keyword"}, "o": object}
    });
    let mut header = ExportHeader {
        documents,
        ..ExportHeader::default()
    };
    header.add_index(
        &mapping,
        &json!({"index.number_of_shards": "3", "index.uuid": "u", "index.default_pipeline": "p"}),
    );
    format!(
        "{}{{\"_index\":\"old\",\"_id\":\"a\",\"_routing\":\"r\",\"_source\":{SOURCE}}}\n",
        header.line()
    )
}

fn plan_of(file: &str, words: &str, mapping: &Value) -> Plan {
    let mut survey = Survey::new("f".into(), mapping);
    let options = options(words);
    survey.read(file.as_bytes(), true, &options).unwrap();
    Plan::new(
        &[resumed(&survey)],
        &options,
        Destination {
            mapping,
            exists: !mapping.is_null(),
        },
    )
    .unwrap()
}

#[test]
fn an_export_is_stored_as_it_is_and_brings_its_mapping() {
    assert_eq!(
        load(export(1)).unwrap()["bulk"],
        format!("{{\"index\":{{\"_id\":\"a\",\"routing\":\"r\"}}}}\n{SOURCE}\n")
    );
    let plan = plan_of(&export(1), "--type o.a=long", &Value::Null);
    let object =
        json!({"type": "nested", "properties": {"a": {"type": "long"}, "b": {"type": "keyword"}}});
    assert_eq!(
        plan.mappings,
        json!({"_routing": {"required": true}, "properties": {"day": {"type": "keyword"}, "o": object}})
    );
    assert_eq!(
        (Value::from(plan.settings), plan.warnings.len()),
        (json!({"index.number_of_shards": "3"}), 0)
    );
}

#[test]
fn an_index_that_exists_gets_only_the_exported_fields_that_it_lacks() {
    let known = json!({"properties": {"day": {"type": "text"}, "o": {"properties": {"a": {"type": "long"}}}}});
    let plan = plan_of(&export(1), "", &known);
    assert_eq!(
        plan.mappings,
        json!({"properties": {"o": {"properties": {"b": {"type": "keyword"}}}}})
    );
    assert!(plan.settings.is_empty());
}

#[test]
fn an_export_that_lacks_documents_is_noticed() {
    assert!(
        plan_of(&export(2), "", &Value::Null).warnings[0]
            .text
            .contains("1 of the 2 documents")
    );
}
