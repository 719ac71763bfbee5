//! The field types of Elasticsearch whose counterpart takes the same values.

use super::fields::{each_definition, is_of_type};
use super::{Note, Product, ServerVersion, Translated, Verdict};

/// Each type with its counterpart, and what is different then.
const RENAMED: [(&str, &str, &str); 5] = [
    ("point", "xy_point", "it is searched with [xy_shape]"),
    ("shape", "xy_shape", "it is searched with [xy_shape]"),
    (
        "sparse_vector",
        "rank_features",
        "it is searched with [rank_feature]",
    ),
    ("version", "keyword", "it sorts as text"),
    (
        "constant_keyword",
        "keyword",
        "it has no value yet, and will take any",
    ),
];

pub(super) fn translate(version: ServerVersion, index: &mut Translated) {
    if version.product != Product::Elasticsearch {
        return;
    }
    each_definition(&mut index.mappings, |subject, definition| {
        // A `constant_keyword` with a value stays one.
        let found = RENAMED
            .iter()
            .find(|(old, ..)| is_of_type(definition, old) && !definition.contains_key("value"));
        if let Some((old, new, difference)) = found {
            definition.insert("type".into(), (*new).into());
            index.notes.push(Note::new(
                Verdict::Translated,
                subject,
                format!("[{old}] becomes [{new}]: {difference}"),
            ));
        }
    });
}
