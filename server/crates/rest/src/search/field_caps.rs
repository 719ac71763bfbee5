//! `_field_caps`: the types and capabilities of fields across indices.

use crate::framework::call::INDICES;
use crate::framework::fields;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use tandem_action::read::field_caps::{self, FieldCapsRequest, MergedCapability};
use tandem_common::{Action, Result};
use tandem_state::resolve::IndicesOptions;

const PARAMS: &[&[&str]] = &[INDICES, &["fields", "include_unmapped"]];
const PARSER: &str = "field_caps_request";

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let route = |path| {
        Route::new(
            &[Method::GET, Method::POST],
            path,
            Action("indices:data/read/field_caps"),
            PARAMS,
            describe,
        )
    };
    vec![route("/_field_caps"), route("/{index}/_field_caps")]
}

async fn describe(app: App, call: Call) -> Result<Response> {
    let request = FieldCapsRequest {
        indices: call.indices(IndicesOptions::default())?,
        fields: call.params.list("fields"),
        include_unmapped: call.params.bool("include_unmapped", false)?,
        index_filter: index_filter(&call.body)?,
    };
    let response = field_caps::execute(&app.services, &call.context, request).await?;
    let fields: Map<String, Value> = response
        .fields
        .into_iter()
        .map(|(name, types)| (name, field_json(&types)))
        .collect();
    Response::ok(&json!({"indices": response.indices, "fields": fields}))
}

fn index_filter(body: &[u8]) -> Result<Option<Value>> {
    let mut fields = if body.is_empty() {
        Vec::new()
    } else {
        fields::of_object(body, PARSER)?
    };
    match fields.iter().find(|field| field.name != "index_filter") {
        Some(other) => Err(other.unknown()),
        None => Ok(fields.pop().map(|field| field.value)),
    }
}

/// Renders the types of one field. Indices are named only where they disagree.
fn field_json(types: &BTreeMap<String, MergedCapability>) -> Value {
    let mut field = Map::new();
    for (
        name,
        MergedCapability {
            indices,
            non_searchable,
            non_aggregatable,
            meta,
        },
    ) in types
    {
        let mut shown = json!({"type": name, "searchable": non_searchable.is_empty(), "aggregatable": non_aggregatable.is_empty()});
        if types.len() > 1 {
            shown["indices"] = json!(indices);
        }
        for (key, lacking) in [
            ("non_searchable_indices", non_searchable),
            ("non_aggregatable_indices", non_aggregatable),
        ] {
            if (1..indices.len()).contains(&lacking.len()) {
                shown[key] = json!(lacking);
            }
        }
        if !meta.is_empty() {
            shown["meta"] = json!(meta);
        }
        field.insert(name.clone(), shown);
    }
    field.into()
}
