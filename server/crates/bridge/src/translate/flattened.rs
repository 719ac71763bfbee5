//! Elasticsearch's `flattened`, which is `flat_object`.

use super::fields::{each_definition, is_of_type};
use super::{Note, ServerVersion, Translated, Verdict};

pub(super) fn translate(_: ServerVersion, index: &mut Translated) {
    each_definition(&mut index.mappings, |subject, definition| {
        if !is_of_type(definition, "flattened") {
            return;
        }
        let parameters = std::mem::take(definition);
        definition.insert("type".into(), "flat_object".into());
        index.notes.push(Note::new(
            Verdict::Translated,
            &subject,
            "[flattened] becomes [flat_object]",
        ));
        for name in parameters.keys().filter(|name| *name != "type") {
            index.notes.push(Note::new(
                Verdict::WithoutEffect,
                &subject,
                format!("[flat_object] has no parameter [{name}]"),
            ));
        }
    });
}
