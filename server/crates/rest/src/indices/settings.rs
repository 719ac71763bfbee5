//! Settings of indices: `_settings`.

use crate::framework::call::{CLUSTER_MANAGER, INDICES, OPEN_AND_CLOSED_TO_CHANGE};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value};
use tandem_action::admin::{get_index, put_settings};
use tandem_common::pattern::matches;
use tandem_common::settings::split_list;
use tandem_common::{Action, Result, Settings};
use tandem_failover::group::synchronous;
use tandem_state::resolve::IndicesOptions;

const READ: &[&[&str]] = &[
    CLUSTER_MANAGER,
    INDICES,
    &["flat_settings", "include_defaults", "local"],
];
const CHANGE: &[&[&str]] = &[
    CLUSTER_MANAGER,
    INDICES,
    &["flat_settings", "preserve_existing", "accept_data_loss"],
];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let read = Action("indices:monitor/settings/get");
    let change = Action("indices:admin/settings/update");
    let mut routes = Vec::new();
    for path in ["/_settings", "/{index}/_settings"] {
        routes.push(Route::new(&[Method::PUT], path, change, CHANGE, update));
        routes.push(Route::new(&[Method::GET], path, read, READ, get));
    }
    for path in ["/_settings/{name}", "/{index}/_settings/{name}"] {
        routes.push(Route::new(&[Method::GET], path, read, READ, get));
    }
    routes
}

/// `settings` and, where asked for, `defaults` of one index.
pub(crate) fn parts(
    settings: &Settings,
    defaults: Option<Settings>,
    flat: bool,
) -> Map<String, Value> {
    let mut parts = Map::new();
    parts.insert("settings".into(), shown(settings, flat));
    if let Some(defaults) = defaults {
        parts.insert("defaults".into(), shown(&defaults, flat));
    }
    parts
}

/// Settings as JSON, nested or flat.
pub(crate) fn shown(settings: &Settings, flat: bool) -> Value {
    if flat {
        settings.to_flat_json()
    } else {
        settings.to_nested_json()
    }
}

async fn get(app: App, call: Call) -> Result<Response> {
    let found = get_index::execute(
        &app.services,
        &call.context,
        call.indices(IndicesOptions::default())?,
        call.view()?,
    )
    .await?;
    let names = split_list(call.value("name"));
    let flat = call.params.bool("flat_settings", false)?;
    let with_defaults = call.params.bool("include_defaults", false)?;
    let kept = found.iter().filter_map(|index| {
        let settings = named(&index.settings, &names);
        let defaults = with_defaults.then(|| named(&index.defaults(), &names));
        // An index that has none of the named settings is left out, as OpenSearch does.
        let is_kept = names.is_empty()
            || !settings.is_empty()
            || defaults
                .as_ref()
                .is_some_and(|defaults| !defaults.is_empty());
        is_kept.then(|| {
            (
                index.index.clone(),
                Value::Object(parts(&settings, defaults, flat)),
            )
        })
    });
    Response::ok(&kept.collect::<Map<_, _>>())
}

fn named(settings: &Settings, names: &[String]) -> Settings {
    let wanted = |key: &str| {
        names.is_empty()
            || names
                .iter()
                .any(|name| name == "_all" || matches(name, key))
    };
    settings
        .iter()
        .filter(|(key, _)| wanted(key))
        .map(|(key, value)| (key.to_owned(), value.clone()))
        .collect()
}

async fn update(app: App, call: Call) -> Result<Response> {
    let body = call.required_json()?;
    let indices = call.indices(OPEN_AND_CLOSED_TO_CHANGE)?;
    let preserve = call.params.bool("preserve_existing", false)?;
    let accept_data_loss = call.params.bool("accept_data_loss", false)?;
    let update = put_settings::check(&app.services, &call.context, &indices, &body, preserve)?;
    Response::acknowledged(
        synchronous::settings::update(&app.services, &call.context, update, accept_data_loss)
            .await?
            .acknowledged,
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn settings_are_picked_by_name_and_pattern() {
        let settings = Settings::from_json(
            &json!({"index.number_of_shards": 1, "index.refresh_interval": "1s"}),
        )
        .unwrap();
        for (name, count) in [
            ("index.number_of_shards", 1),
            ("index.*", 2),
            ("*interval", 1),
            ("nosuch", 0),
            ("_all", 2),
        ] {
            assert_eq!(named(&settings, &[name.to_owned()]).len(), count, "{name}");
        }
        assert_eq!(named(&settings, &[]).len(), 2);
    }
}
