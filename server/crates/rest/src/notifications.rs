//! `_plugins/_notifications`: channels, and their test messages.

use super::{App, Call};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
use serde_json::{Map, Value, json};
use std::sync::Arc;
use tandem_action::notifications::channels;
use tandem_common::{Action, Error, Result, pattern};
use tandem_state::notifications::Channel;

const IDS: &[&str] = &["config_id", "config_id_list"];
const PAGE: &[&str] = &["from_index", "max_items", "sort_field", "sort_order"];
/// The parameters that select channels. Each is the path of a value in `config`, or else means all
/// its texts.
const FILTERS: [&str; 18] = [
    "config_type",
    "is_enabled",
    "created_time_ms",
    "last_updated_time_ms",
    "query",
    "text_query",
    "name",
    "name.keyword",
    "description",
    "description.keyword",
    "slack.url",
    "slack.url.keyword",
    "chime.url",
    "chime.url.keyword",
    "webhook.url",
    "webhook.url.keyword",
    "microsoft_teams.url",
    "microsoft_teams.url.keyword",
];
const MAX_ITEMS_DEFAULT: i32 = 1_000;

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    macro_rules! action {
        ($verb:literal) => {
            Action(concat!("cluster:admin/opensearch/notifications/", $verb))
        };
    }
    let all = "/_plugins/_notifications/configs";
    let one = "/_plugins/_notifications/configs/{config_id}";
    vec![
        Route::new(&[Method::POST], all, action!("configs/create"), &[], create),
        Route::new(&[Method::PUT], one, action!("configs/update"), &[], update),
        Route::new(
            &[Method::GET],
            all,
            action!("configs/get"),
            &[IDS, PAGE, &FILTERS],
            list,
        ),
        Route::new(
            &[Method::GET],
            one,
            action!("configs/get"),
            &[IDS, PAGE, &FILTERS],
            list,
        ),
        Route::new(
            &[Method::DELETE],
            all,
            action!("configs/delete"),
            &[IDS],
            delete,
        ),
        Route::new(
            &[Method::DELETE],
            one,
            action!("configs/delete"),
            &[IDS],
            delete,
        ),
        Route::new(
            &[Method::GET],
            "/_plugins/_notifications/channels",
            action!("channels/get"),
            &[],
            list_channels,
        ),
        Route::new(
            &[Method::GET],
            "/_plugins/_notifications/features",
            action!("features"),
            &[],
            features,
        ),
        Route::new(
            &[Method::GET, Method::POST],
            "/_plugins/_notifications/feature/test/{config_id}",
            action!("test_notification"),
            &[],
            test,
        ),
    ]
}

async fn create(app: App, call: Call) -> Result<Response> {
    Response::ok(
        &json!({"config_id": channels::create(&app.services, &call.context, &call.required_json()?).await?}),
    )
}

async fn update(app: App, call: Call) -> Result<Response> {
    channels::update(
        &app.services,
        &call.context,
        call.value("config_id"),
        &call.required_json()?,
    )
    .await?;
    Response::ok(&json!({"config_id": call.value("config_id")}))
}

async fn delete(app: App, call: Call) -> Result<Response> {
    let ids = ids_of(&call);
    if ids.is_empty() {
        return Err(Error::illegal_argument(
            "either config_id or config_id_list is required",
        ));
    }
    let deleted: Map<String, Value> = ids.iter().map(|id| (id.clone(), json!("OK"))).collect();
    channels::delete(&app.services, &call.context, ids).await?;
    Response::ok(&json!({"delete_response_list": deleted}))
}

fn ids_of(call: &Call) -> Vec<String> {
    let mut ids = call.params.list("config_id_list");
    ids.extend(
        call.values
            .get("config_id")
            .cloned()
            .or_else(|| call.params.owned("config_id")),
    );
    ids.sort_unstable();
    ids.dedup();
    ids
}

async fn list(app: App, call: Call) -> Result<Response> {
    let mut found: Vec<(String, Arc<Channel>)> = match ids_of(&call) {
        ids if ids.is_empty() => app
            .services
            .cluster
            .state()
            .notification_channels
            .clone()
            .into_iter()
            .collect(),
        ids => ids
            .into_iter()
            .map(|id| channels::get(&app.services.cluster, &id).map(|channel| (id, channel)))
            .collect::<Result<_>>()?,
    };
    for (name, wanted) in FILTERS
        .iter()
        .filter_map(|name| Some((*name, call.params.text(name)?)))
    {
        found.retain(|(_, channel)| passes(channel, name, wanted));
    }
    let sort_field = call
        .params
        .text("sort_field")
        .unwrap_or("last_updated_time_ms");
    if !FILTERS.contains(&sort_field) {
        return Err(Error::named(
            "status_exception",
            406,
            format!("Sort on {sort_field} not acceptable"),
        ));
    }
    found.sort_by_cached_key(|(_, channel)| {
        let value = field(channel, sort_field);
        (value.parse::<i64>().ok(), value)
    });
    match call
        .params
        .text("sort_order")
        .map(str::to_lowercase)
        .as_deref()
    {
        None | Some("asc") => {}
        Some("desc") => found.reverse(),
        Some(other) => {
            return Err(Error::illegal_argument(format!(
                "Unknown SortOrder [{other}]"
            )));
        }
    }
    let count = |name, default| {
        usize::try_from(call.params.int(name)?.unwrap_or(default))
            .map_err(|_| Error::illegal_argument(format!("[{name}] cannot be negative")))
    };
    let from = count("from_index", 0)?;
    let size = count("max_items", MAX_ITEMS_DEFAULT)?;
    let shown = found.iter().skip(from).take(size).map(|(id, channel)| {
        let Channel { config, created_millis, updated_millis } = &**channel;
        json!({"config_id": id, "last_updated_time_ms": updated_millis, "created_time_ms": created_millis, "config": config})
    });
    Response::ok(
        &json!({"start_index": from, "total_hits": found.len(), "total_hit_relation": "eq", "config_list": shown.collect::<Vec<_>>()}),
    )
}

/// Returns the value that a filter or a sort names, as text.
fn field(channel: &Channel, name: &str) -> String {
    match name.trim_end_matches(".keyword") {
        "created_time_ms" => channel.created_millis.to_string(),
        "last_updated_time_ms" => channel.updated_millis.to_string(),
        "query" | "text_query" => {
            let config = &channel.config;
            let url = &config[config["config_type"].as_str().unwrap_or_default()]["url"];
            [
                &config["name"],
                &config["description"],
                &config["config_type"],
                url,
            ]
            .map(|text| text.as_str().unwrap_or_default())
            .join(" ")
        }
        path => match path
            .split('.')
            .fold(&channel.config, |value, key| &value[key])
        {
            Value::Null => String::new(),
            Value::String(text) => text.clone(),
            other => other.to_string(),
        },
    }
}

/// Times take `from..to`, types a list, keywords their whole value, and texts words of which one
/// must occur.
fn passes(channel: &Channel, filter: &str, wanted: &str) -> bool {
    let value = field(channel, filter);
    if filter.ends_with("_time_ms") {
        let (from, to) = wanted.split_once("..").unwrap_or((wanted, wanted));
        return value.parse().is_ok_and(|millis: i64| {
            (from.parse().unwrap_or(i64::MIN)..=to.parse().unwrap_or(i64::MAX)).contains(&millis)
        });
    }
    if filter.ends_with(".keyword") || ["config_type", "is_enabled"].contains(&filter) {
        return wanted == value || wanted.split(',').any(|wanted| wanted == value);
    }
    let words = |text: &str| -> Vec<String> {
        text.split(|letter: char| !letter.is_alphanumeric() && letter != '*')
            .filter(|word| !word.is_empty())
            .map(str::to_lowercase)
            .collect()
    };
    let present = words(&value);
    words(wanted)
        .iter()
        .any(|wanted| present.iter().any(|word| pattern::matches(wanted, word)))
}

/// Shows no URL, so it is for users who may only choose a channel.
async fn list_channels(app: App, _call: Call) -> Result<Response> {
    let state = app.services.cluster.state();
    let shown = state.notification_channels.iter().map(|(id, channel)| {
        let mut shown = json!({"config_id": id});
        ["name", "description", "config_type", "is_enabled"]
            .into_iter()
            .for_each(|key| shown[key] = channel.config[key].clone());
        shown
    });
    let shown: Vec<Value> = shown.collect();
    Response::ok(
        &json!({"start_index": 0, "total_hits": shown.len(), "total_hit_relation": "eq", "channel_list": shown}),
    )
}

async fn features(_app: App, _call: Call) -> Result<Response> {
    Response::ok(
        &json!({"allowed_config_type_list": channels::types(), "plugin_features": {"tooltip_support": "false"}}),
    )
}

async fn test(app: App, call: Call) -> Result<Response> {
    let id = call.value("config_id");
    let channel = channels::get(&app.services.cluster, id)?;
    let (status, text) = channels::test(&app.services, id).await?;
    Response::ok(&json!({
        "event_source": {"title": channels::test_title(id), "reference_id": id, "severity": "info", "tags": []},
        "status_list": [{
            "config_id": id,
            "config_type": channel.config["config_type"],
            "config_name": channel.config["name"],
            "email_recipient_status": [],
            "delivery_status": {"status_code": status.to_string(), "status_text": if text.is_empty() { "{}" } else { text.as_str() }},
        }],
    }))
}
