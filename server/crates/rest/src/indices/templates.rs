//! Templates: `_index_template`, `_component_template` and the legacy `_template`.

use super::settings::shown;
use crate::framework::call::CLUSTER_MANAGER;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use tandem_action::admin::template_body;
use tandem_action::admin::template_json::{self, aliases_json};
pub(crate) use tandem_action::admin::template_json::{component_json, composable_json};
use tandem_action::admin::templates::{self, Simulated, named};
use tandem_common::settings::split_list;
use tandem_common::{Action, Error, Result};
use tandem_state::LegacyTemplate;
use tandem_state::command::TemplateKind;

const PUT: &[&[&str]] = &[CLUSTER_MANAGER, &["create", "cause"]];
const PUT_LEGACY: &[&[&str]] = &[CLUSTER_MANAGER, &["create", "cause", "order"]];
const GET: &[&[&str]] = &[CLUSTER_MANAGER, &["flat_settings", "local"]];
const PUT_OR_POST: &[Method] = &[Method::PUT, Method::POST];

/// Returns the routes of this module. All accept `flat_settings`, but as in OpenSearch only legacy
/// templates use it.
pub(crate) fn routes() -> Vec<Route> {
    let [get, put, delete] = [
        "indices:admin/index_template/get",
        "indices:admin/index_template/put",
        "indices:admin/index_template/delete",
    ]
    .map(Action);
    let simulate_action = Action("indices:admin/index_template/simulate");
    let simulate_index_action = Action("indices:admin/index_template/simulate_index");
    let one = "/_index_template/{name}";
    let mut routes = vec![
        Route::new(PUT_OR_POST, one, put, PUT, put_composable),
        Route::new(&[Method::GET], "/_index_template", get, GET, get_composable),
        Route::new(&[Method::GET], one, get, GET, get_composable),
        Route::new(&[Method::HEAD], one, get, GET, get_composable),
        Route::new(
            &[Method::DELETE],
            one,
            delete,
            &[CLUSTER_MANAGER],
            delete_composable,
        ),
        Route::new(
            &[Method::POST],
            "/_index_template/_simulate",
            simulate_action,
            PUT,
            simulate,
        ),
        Route::new(
            &[Method::POST],
            "/_index_template/_simulate/{name}",
            simulate_action,
            PUT,
            simulate,
        ),
        Route::new(
            &[Method::POST],
            "/_index_template/_simulate_index/{name}",
            simulate_index_action,
            PUT,
            simulate_index,
        ),
    ];
    let [get, put, delete] = [
        "cluster:admin/component_template/get",
        "cluster:admin/component_template/put",
        "cluster:admin/component_template/delete",
    ]
    .map(Action);
    let one = "/_component_template/{name}";
    routes.extend([
        Route::new(PUT_OR_POST, one, put, PUT, put_component),
        Route::new(
            &[Method::GET],
            "/_component_template",
            get,
            GET,
            get_component,
        ),
        Route::new(&[Method::GET], one, get, GET, get_component),
        Route::new(&[Method::HEAD], one, get, GET, get_component),
        Route::new(
            &[Method::DELETE],
            one,
            delete,
            &[CLUSTER_MANAGER],
            delete_component,
        ),
    ]);
    let [get, put, delete] = [
        "indices:admin/template/get",
        "indices:admin/template/put",
        "indices:admin/template/delete",
    ]
    .map(Action);
    let one = "/_template/{name}";
    routes.extend([
        Route::new(PUT_OR_POST, one, put, PUT_LEGACY, put_legacy),
        Route::new(&[Method::GET], "/_template", get, GET, get_legacy),
        Route::new(&[Method::GET], one, get, GET, get_legacy),
        Route::new(&[Method::HEAD], one, get, GET, get_legacy),
        Route::new(
            &[Method::DELETE],
            one,
            delete,
            &[CLUSTER_MANAGER],
            delete_legacy,
        ),
    ]);
    routes
}

async fn put_composable(app: App, call: Call) -> Result<Response> {
    let body = call.required_body()?;
    let create = call.params.bool("create", false)?;
    let put = templates::put_composable(
        &app.services,
        &call.context,
        call.value("name"),
        &body,
        create,
    )
    .await?;
    Response::acknowledged(put.acknowledged)
}

async fn put_component(app: App, call: Call) -> Result<Response> {
    let body = call.required_body()?;
    let create = call.params.bool("create", false)?;
    let put = templates::put_component(
        &app.services,
        &call.context,
        call.value("name"),
        &body,
        create,
    )
    .await?;
    Response::acknowledged(put.acknowledged)
}

async fn put_legacy(app: App, call: Call) -> Result<Response> {
    let create = call.params.bool("create", false)?;
    let order = call.params.int("order")?.unwrap_or(0);
    let body = call
        .json_map()?
        .ok_or_else(|| Error::parse("request body is required"))?;
    let template = template_body::legacy(&body, order)?;
    let put = templates::put_legacy(
        &app.services,
        &call.context,
        call.value("name"),
        template,
        create,
    )
    .await?;
    Response::acknowledged(put.acknowledged)
}

async fn get_composable(app: App, call: Call) -> Result<Response> {
    let known = templates::get(&app.services.cluster);
    let found = named(&known.composable, call.value("name"));
    let shown = found
        .iter()
        .map(|(name, template)| json!({"name": name, "index_template": composable_json(template)}));
    list("index_templates", "index template", &call, shown.collect())
}

async fn get_component(app: App, call: Call) -> Result<Response> {
    let known = templates::get(&app.services.cluster);
    let found = named(&known.components, call.value("name"));
    let shown = found.iter().map(
        |(name, template)| json!({"name": name, "component_template": component_json(template)}),
    );
    list(
        "component_templates",
        "component template",
        &call,
        shown.collect(),
    )
}

/// Renders a list of templates. An unknown name is an error, and a pattern without matches gives
/// not found.
fn list(key: &str, kind: &str, call: &Call, found: Vec<Value>) -> Result<Response> {
    let name = call.value("name");
    if found.is_empty() && !name.is_empty() && !name.contains('*') {
        return Err(Error::ResourceNotFound {
            reason: format!("{kind} matching [{name}] not found"),
        });
    }
    let status = if found.is_empty() && !name.is_empty() {
        404
    } else {
        200
    };
    Response::json(
        status,
        &Map::from_iter([(key.to_owned(), Value::Array(found))]),
    )
}

async fn get_legacy(app: App, call: Call) -> Result<Response> {
    let known = templates::get(&app.services.cluster);
    let flat = call.params.bool("flat_settings", false)?;
    let names = split_list(call.value("name"));
    let mut found = Map::new();
    for wanted in if names.is_empty() {
        vec![String::new()]
    } else {
        names.clone()
    } {
        found.extend(
            named(&known.legacy, &wanted)
                .into_iter()
                .map(|(name, template)| (name.clone(), legacy_json(template, flat))),
        );
    }
    Response::json(
        if found.is_empty() && !names.is_empty() {
            404
        } else {
            200
        },
        &found,
    )
}

async fn delete_composable(app: App, call: Call) -> Result<Response> {
    delete(app, call, TemplateKind::Composable).await
}

async fn delete_component(app: App, call: Call) -> Result<Response> {
    delete(app, call, TemplateKind::Component).await
}

async fn delete_legacy(app: App, call: Call) -> Result<Response> {
    delete(app, call, TemplateKind::Legacy).await
}

async fn delete(app: App, call: Call, kind: TemplateKind) -> Result<Response> {
    Response::acknowledged(
        templates::delete(&app.services, &call.context, kind, call.value("name"))
            .await?
            .acknowledged,
    )
}

async fn simulate(app: App, call: Call) -> Result<Response> {
    let body = Some(&call.body[..]).filter(|body| !body.is_empty());
    let found = templates::simulate(
        &app.services,
        call.value("name"),
        body,
        call.params.bool("create", false)?,
    )?;
    Response::ok(&simulated_json(&found))
}

async fn simulate_index(app: App, call: Call) -> Result<Response> {
    let body = Some(&call.body[..]).filter(|body| !body.is_empty());
    let found = templates::simulate_index(
        &app.services,
        call.value("name"),
        body,
        call.params.bool("create", false)?,
    )?;
    Response::ok(&found.map_or_else(|| json!({}), |found| simulated_json(&found)))
}

fn simulated_json(found: &Simulated) -> Value {
    let mut template = Map::new();
    template.insert("settings".into(), found.settings.to_nested_json());
    template.extend(
        found
            .mappings
            .clone()
            .map(|mappings| ("mappings".to_owned(), mappings)),
    );
    template.insert("aliases".into(), aliases_json(&found.aliases));
    let overlapping: Vec<Value> = found
        .overlapping
        .iter()
        .map(|(name, patterns)| json!({"name": name, "index_patterns": patterns}))
        .collect();
    json!({"template": template, "overlapping": overlapping})
}

/// Renders a legacy template.
pub(crate) fn legacy_json(template: &LegacyTemplate, flat: bool) -> Value {
    template_json::legacy_json(template, shown(&template.settings, flat))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;
    use tandem_state::{IndexTemplate, TemplateParts};

    #[test]
    fn unset_fields_of_a_template_are_omitted() {
        let template = IndexTemplate {
            index_patterns: vec!["a*".into()],
            ..IndexTemplate::default()
        };
        assert_eq!(
            composable_json(&template),
            json!({"index_patterns": ["a*"]})
        );
        let parts = TemplateParts {
            aliases: Some(BTreeMap::new()),
            ..TemplateParts::default()
        };
        let template = IndexTemplate {
            template: Some(parts),
            priority: Some(0),
            ..template
        };
        assert_eq!(
            composable_json(&template),
            json!({"index_patterns": ["a*"], "template": {"aliases": {}}, "priority": 0})
        );
        let legacy = LegacyTemplate {
            mappings: json!({}),
            ..LegacyTemplate::default()
        };
        assert_eq!(
            legacy_json(&legacy, false),
            json!({"order": 0, "index_patterns": [], "settings": {}, "mappings": {}, "aliases": {}})
        );
    }
}
