//! Names the templates that would give the next index what an alter takes away from the present
//! ones. Pure.

use crate::plan::is_system;
use crate::shape;
use serde_json::Value;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_api::alter::AlterRequest;
use tandem_common::Result;
use tandem_state::{ClusterState, IndexMetadata, TemplateSource};

/// Returns a sentence for each field and setting of the request that a new index with a name like
/// those of `indices` would not get.
pub(super) fn warnings(
    state: &ClusterState,
    indices: &[Arc<IndexMetadata>],
    request: &AlterRequest,
) -> Result<BTreeSet<String>> {
    let fields = shape::parts(Value::Object(request.mappings.clone().unwrap_or_default()));
    let settings = shape::asked_settings(request)?;

    let mut warnings = BTreeSet::new();
    let mut seen = BTreeSet::new();
    for index in indices.iter().filter(|index| !is_system(index)) {
        // The backing indices of a data stream are hidden, but get the template of the stream.
        let sources = match index.backed_stream() {
            Some(stream) => state.templates.sources(stream, false),
            None => state.templates.sources(&index.name, index.is_hidden()),
        };
        if !seen.insert(
            sources
                .iter()
                .map(|source| (source.kind, source.name))
                .collect::<Vec<_>>(),
        ) {
            continue;
        }

        let mapped: Vec<_> = sources
            .iter()
            .map(|source| shape::parts(source.mappings.cloned().unwrap_or_default()))
            .collect();
        // An object that only leads to a changed field has no definition of its own.
        for (label, wanted) in fields
            .iter()
            .filter(|(_, wanted)| wanted.as_object().is_none_or(|wanted| !wanted.is_empty()))
        {
            let given = sources
                .iter()
                .zip(&mapped)
                .find_map(|(source, parts)| Some((source, parts.get(label)?)));
            warnings.extend(match given {
                Some((source, given)) => {
                    (given != wanted).then(|| brings_back(source, label, given))
                }
                None => wanted
                    .get("type")
                    .map(|_| leaves_open(sources.first(), label)),
            });
        }
        for (key, wanted) in settings.iter() {
            let given = sources
                .iter()
                .find_map(|source| Some((source, source.settings?.get(key)?)));
            if let Some((source, given)) = given.filter(|(_, given)| *given != wanted) {
                warnings.insert(brings_back(
                    source,
                    &format!("setting [{key}]"),
                    &given.to_json(),
                ));
            }
        }
    }
    Ok(warnings)
}

fn brings_back(source: &TemplateSource<'_>, label: &str, given: &Value) -> String {
    format!(
        "{} [{}] gives new indices {label} as {given}; change it first, or the next index brings that back",
        source.kind, source.name
    )
}

fn leaves_open(source: Option<&TemplateSource<'_>>, label: &str) -> String {
    match source {
        Some(source) => format!(
            "{} [{}] does not map {label}, so the next index may give it another type again",
            source.kind, source.name
        ),
        None => {
            format!("no template maps {label}, so the next index may give it another type again")
        }
    }
}
