//! The mappings of Elasticsearch 6, which lie below the name of a type.

use super::{ServerVersion, Translated, Verdict};
use serde_json::{Map, Value};

/// The type whose mapping every new type began with. The one real type has taken it over.
const DEFAULT_TYPE: &str = "_default_";

pub(super) fn translate(version: ServerVersion, index: &mut Translated) {
    let Value::Object(types) = &mut index.mappings else {
        return;
    };
    // Later releases still show `_doc` in some places.
    let is_typed = if version.has_types() {
        !types.contains_key("properties")
    } else {
        types.len() == 1 && types.contains_key("_doc")
    };
    if !is_typed || types.is_empty() {
        return;
    }
    let default = types.shift_remove(DEFAULT_TYPE);
    let names: Vec<String> = types.keys().cloned().collect();
    let mapping = types
        .values()
        .next()
        .cloned()
        .or(default)
        .filter(Value::is_object);
    index.mappings = mapping.unwrap_or_else(|| Value::Object(Map::new()));
    let subject = format!("mapping type [{}]", names.join(", "));
    match names.len() {
        2.. => index.note(
            Verdict::Refused,
            subject,
            "an index has one type; reindex each into an index of its own",
        ),
        1 if version.has_types() => index.note(
            Verdict::Translated,
            subject,
            "mappings and the paths of documents have no type",
        ),
        _ => {}
    }
}
