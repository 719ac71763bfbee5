//! The endpoints that keep reader contexts between requests: `_search/scroll` and
//! `_search/point_in_time`.

use super::GET_OR_POST;
use super::response::{Rendered, ResponseFormat, millis, shards_json};
use crate::framework::call::INDICES;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use tandem_action::read::point_in_time::{self, CreatePitRequest};
use tandem_action::read::scroll;
use tandem_common::json::token_name;
use tandem_common::settings::split_list;
use tandem_common::{Action, Error, Result, budget, units};
use tandem_state::resolve::IndicesOptions;

/// The most scrolls or points in time that a request names. Each costs a round of messages, and a
/// node keeps only hundreds open.
const IDS_MAX: usize = 100_000;

const SCROLL: &[&[&str]] = &[&["scroll", "scroll_id", "rest_total_hits_as_int"]];
const CREATE_PIT: &[&[&str]] = &[
    INDICES,
    &[
        "keep_alive",
        "routing",
        "preference",
        "allow_partial_pit_creation",
    ],
];

pub(super) fn routes() -> Vec<Route> {
    let next = Action("indices:data/read/scroll");
    let clear = Action("indices:data/read/scroll/clear");
    let create = Action("indices:data/read/point_in_time/create");
    let delete = Action("indices:data/read/point_in_time/delete");
    vec![
        Route::new(GET_OR_POST, "/_search/scroll", next, SCROLL, next_page),
        Route::new(
            GET_OR_POST,
            "/_search/scroll/{scroll_id}",
            next,
            SCROLL,
            next_page,
        ),
        Route::new(
            &[Method::DELETE],
            "/_search/scroll",
            clear,
            &[&["scroll_id"]],
            clear_scrolls,
        ),
        Route::new(
            &[Method::DELETE],
            "/_search/scroll/{scroll_id}",
            clear,
            &[&["scroll_id"]],
            clear_scrolls,
        ),
        Route::new(
            &[Method::POST],
            "/{index}/_search/point_in_time",
            create,
            CREATE_PIT,
            create_pit,
        ),
        Route::new(
            &[Method::DELETE],
            "/_search/point_in_time",
            delete,
            &[],
            |app, call| delete_pits(app, call, None),
        ),
        Route::new(
            &[Method::DELETE],
            "/_search/point_in_time/_all",
            delete,
            &[],
            |app, call| delete_pits(app, call, Some("_all")),
        ),
        Route::new(
            &[Method::GET],
            "/_search/point_in_time/_all",
            Action("indices:data/read/point_in_time/readall"),
            &[],
            list_pits,
        ),
    ]
}

async fn next_page(app: App, call: Call) -> Result<Response> {
    let mut id = scroll_id_in_url(&call).map(str::to_owned);
    let mut keep_alive = call.params.time("scroll")?;
    for (key, value) in body_fields(&call)? {
        match (key.as_str(), value) {
            ("scroll_id", Value::String(text)) => id = Some(text),
            ("scroll", Value::String(text)) => keep_alive = units::parse_time(&text, "scroll")?,
            (_, value) => return Err(unknown_parameter(&key, &value)),
        }
    }
    let id = id.ok_or_else(|| Error::invalid_request("scrollId is missing"))?;
    let format = ResponseFormat {
        phase_took: false,
        ..ResponseFormat::of(&app, &call.params)?
    };
    let page = async {
        Response::ok(&Rendered::of(
            &scroll::execute(&app.services, &call.context, id.clone(), keep_alive).await?,
            format,
        ))
    };
    let response = budget::guard(Box::pin(page)).await;
    if response.as_ref().is_err_and(|error| error.status() == 429) {
        // The shards may have moved past the lost page, and a client that tries again would not
        // notice.
        scroll::clear(&app.services, &call.context, vec![id])
            .await
            .ok();
    }
    response
}

async fn clear_scrolls(app: App, call: Call) -> Result<Response> {
    let ids = cleared_scroll_ids(&call)?;
    let is_all = ids == ["_all"];
    let cleared = scroll::clear(&app.services, &call.context, ids).await?;
    Response::json(
        if cleared.freed > 0 || is_all {
            200
        } else {
            404
        },
        &json!({"succeeded": cleared.succeeded, "num_freed": cleared.freed}),
    )
}

async fn create_pit(app: App, call: Call) -> Result<Response> {
    let request = CreatePitRequest {
        indices: call.indices(IndicesOptions::default())?,
        keep_alive: call
            .params
            .time("keep_alive")?
            .ok_or_else(|| Error::invalid_request("keep alive not specified"))?,
        routing: call.params.owned("routing"),
        preference: call.params.owned("preference"),
        allow_partial: call.params.bool("allow_partial_pit_creation", true)?,
    };
    let (pit, shards) = point_in_time::create(&app.services, &call.context, request).await?;
    Response::ok(
        &json!({"pit_id": pit.id, "_shards": shards_json(&shards), "creation_time": pit.creation_millis}),
    )
}

async fn delete_pits(app: App, call: Call, in_path: Option<&str>) -> Result<Response> {
    let deleted =
        point_in_time::delete(&app.services, &call.context, pit_ids(&call, in_path)?).await?;
    let pits: Value = deleted
        .iter()
        .map(|(id, successful)| json!({"successful": successful, "pit_id": id}))
        .collect();
    Response::ok(&json!({"pits": pits}))
}

async fn list_pits(app: App, call: Call) -> Result<Response> {
    let pits = point_in_time::list(&app.services, &call.context).await;
    let each = pits.iter().map(|pit| json!({"pit_id": pit.id, "creation_time": pit.creation_millis, "keep_alive": millis(pit.keep_alive)}));
    Response::ok(&json!({"pits": each.collect::<Value>()}))
}

/// Returns the id in the path, or else those in the body.
pub(crate) fn pit_ids(call: &Call, in_path: Option<&str>) -> Result<Vec<String>> {
    in_path.map_or_else(|| ids_in_body(call, "pit_id"), |id| Ok(vec![id.to_owned()]))
}

/// Returns the ids in the body of a request that clears scrolls, or else those in its URL.
pub(crate) fn cleared_scroll_ids(call: &Call) -> Result<Vec<String>> {
    if call.body.is_empty() {
        Ok(split_list(scroll_id_in_url(call).unwrap_or_default()))
    } else {
        ids_in_body(call, "scroll_id")
    }
}

/// Returns the scroll id in the path or among the parameters.
pub(crate) fn scroll_id_in_url(call: &Call) -> Option<&str> {
    call.values
        .get("scroll_id")
        .map(String::as_str)
        .or(call.params.get("scroll_id"))
}

/// Parses a body whose only key, `name`, holds one id or a list.
fn ids_in_body(call: &Call, name: &str) -> Result<Vec<String>> {
    let id = |value: Value, what: &str| match value {
        Value::String(id) => Ok(id),
        Value::Number(_) | Value::Bool(_) => Ok(value.to_string()),
        _ => Err(Error::illegal_argument(format!(
            "{name} {what} should only contain {name}"
        ))),
    };
    let mut ids = Vec::new();
    for (key, value) in body_fields(call)? {
        ids = match value {
            _ if key != name => return Err(unknown_parameter(&key, &value)),
            Value::Array(items) if items.len() > IDS_MAX => {
                return Err(Error::illegal_argument(format!(
                    "a request may have at most [{IDS_MAX}] values of [{name}]"
                )));
            }
            Value::Array(items) => items
                .into_iter()
                .map(|item| id(item, "array element"))
                .collect::<Result<_>>()?,
            one => vec![id(one, "element")?],
        };
    }
    Ok(ids)
}

fn body_fields(call: &Call) -> Result<Map<String, Value>> {
    match call.json() {
        Ok(None) => Ok(Map::new()),
        Ok(Some(Value::Object(fields))) => Ok(fields),
        Ok(Some(_)) => Err(Error::illegal_argument(
            "Malformed content, must start with an object",
        )),
        Err(cause) => Err(Error::IllegalArgument {
            reason: "Failed to parse request body".into(),
            cause: Some(Box::new(cause)),
        }),
    }
}

fn unknown_parameter(key: &str, value: &Value) -> Error {
    Error::illegal_argument(format!(
        "Unknown parameter [{key}] in request body or parameter is of the wrong type[{}] ",
        token_name(value)
    ))
}
