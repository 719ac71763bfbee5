//! Elasticsearch's `dense_vector`, which is `knn_vector`.

use super::fields::{each_definition, is_of_type};
use super::{Note, ServerVersion, Translated, Verdict};
use serde_json::Value;
use tandem_common::settings::catalogue::INDEX_KNN;

pub(super) fn translate(version: ServerVersion, index: &mut Translated) {
    each_definition(&mut index.mappings, |subject, definition| {
        if !is_of_type(definition, "dense_vector") {
            return;
        }
        let old = Value::Object(std::mem::take(definition));
        definition.insert("type".into(), "knn_vector".into());
        if let Some(dimension) = old.get("dims") {
            definition.insert("dimension".into(), dimension.clone());
        }
        let (data_type, space) = match (old["element_type"].as_str(), old["similarity"].as_str()) {
            (Some("bit"), _) => (Some("binary"), "hamming"),
            (element, Some("l2_norm")) => (element, "l2"),
            (element, Some("dot_product" | "max_inner_product")) => (element, "innerproduct"),
            (element, None | Some("cosine")) => (element, "cosinesimil"),
            // The validation refuses it by its name.
            (element, Some(unknown)) => (element, unknown),
        };
        if let Some(data_type) = data_type.filter(|name| *name != "float") {
            definition.insert("data_type".into(), data_type.into());
        }
        // A vector that is not indexed may be all zeros, which the cosine does not allow.
        if old["index"]
            .as_bool()
            .unwrap_or((version.major, version.minor) >= (8, 11))
        {
            definition.insert("space_type".into(), space.into());
            index.settings.insert(INDEX_KNN.key.into(), "true".into());
        } else if data_type == Some("binary") {
            definition.insert("space_type".into(), space.into());
        }
        let reason = "[dense_vector] becomes [knn_vector], which is searched with OpenSearch's [knn] query and scripts";
        index
            .notes
            .push(Note::new(Verdict::Translated, &subject, reason));
        if old.get("index_options").is_some() {
            index.notes.push(Note::new(
                Verdict::WithoutEffect,
                &subject,
                "[index_options]: the graph has its defaults, at full precision",
            ));
        }
    });
}
