//! The options of a mapping that only Elasticsearch has, and that change no search.

use super::fields::each_definition;
use super::{Note, ServerVersion, Translated, Verdict};

/// Options of the whole mapping, each with the reason why it is dropped.
const OF_ROOT: [(&str, &str); 2] = [
    ("_all", "there is no [_all] field"),
    ("_size", "the size of a source is not indexed"),
];
/// Parameters of fields.
const OF_FIELDS: [&str; 3] = [
    "time_series_dimension",
    "time_series_metric",
    "synthetic_source_keep",
];

pub(super) fn translate(_: ServerVersion, index: &mut Translated) {
    for (option, reason) in OF_ROOT {
        if index
            .mappings
            .as_object_mut()
            .and_then(|root| root.shift_remove(option))
            .is_some()
        {
            index.note(
                Verdict::WithoutEffect,
                format!("mapping option [{option}]"),
                reason,
            );
        }
    }
    each_definition(&mut index.mappings, |subject, definition| {
        for parameter in OF_FIELDS {
            if definition.shift_remove(parameter).is_some() {
                index.notes.push(Note::new(
                    Verdict::WithoutEffect,
                    &subject,
                    format!("there is no parameter [{parameter}]"),
                ));
            }
        }
    });
}
