//! The names of tokenizers and token filters that later releases have replaced.

use super::{Note, ServerVersion, Translated, Verdict};
use serde_json::Value;
use tandem_common::settings::catalogue::INDEX_ANALYSIS;

const RENAMED: [(&str, &str); 4] = [
    ("nGram", "ngram"),
    ("edgeNGram", "edge_ngram"),
    ("PathHierarchy", "path_hierarchy"),
    ("delimited_payload_filter", "delimited_payload"),
];
/// A token filter of Elasticsearch 6 that did nothing.
const STANDARD_FILTER: &str = "standard";

pub(super) fn translate(_: ServerVersion, index: &mut Translated) {
    let given = index.flat_settings();
    let is_own = |kind: &str, name: &str| {
        given.has_below(&INDEX_ANALYSIS.key_for(&format!("{kind}.{name}")))
    };
    for (key, value) in &mut index.settings {
        let parts: Vec<&str> = key
            .strip_prefix(INDEX_ANALYSIS.prefix())
            .unwrap_or_default()
            .split('.')
            .collect();
        // The kind of component that the value refers to, which the index may define under an old
        // name.
        let kind = match parts[..] {
            ["tokenizer" | "filter", _, "type"] => None,
            ["analyzer", _, kind @ ("tokenizer" | "filter")] => Some(kind),
            _ => continue,
        };
        let before = value.clone();
        let names = match value {
            Value::Array(names) => {
                names.retain(|name| name != STANDARD_FILTER || is_own("filter", STANDARD_FILTER));
                names.as_mut_slice()
            }
            _ => std::slice::from_mut(&mut *value),
        };
        for name in names {
            if let Some((_, new)) = RENAMED
                .iter()
                .find(|(old, _)| *name == *old && kind.is_none_or(|kind| !is_own(kind, old)))
            {
                *name = (*new).into();
            }
        }
        if *value != before {
            index.notes.push(Note::new(
                Verdict::Translated,
                format!("setting [{key}]"),
                format!("{before} becomes {value}"),
            ));
        }
    }
}
