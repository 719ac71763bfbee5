//! `_scripts/{id}`: stores, returns and deletes scripts.

use crate::framework::call::CLUSTER_MANAGER;
use crate::framework::fields::{self, Field};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::json;
use std::collections::BTreeMap;
use tandem_action::admin::scripts::{self, PutScriptRequest};
use tandem_common::json::token_name;
use tandem_common::script::StoredScript;
use tandem_common::{Action, Error, Result};
use tandem_script::mustache::CONTENT_TYPE_OPTION;

const PUT: &[&[&str]] = &[CLUSTER_MANAGER, &["context"]];
const PARSER: &str = "stored script source";

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    let store = |path| {
        Route::new(
            &[Method::PUT, Method::POST],
            path,
            Action("cluster:admin/script/put"),
            PUT,
            put,
        )
    };
    vec![
        store("/_scripts/{id}"),
        store("/_scripts/{id}/{context}"),
        Route::new(
            &[Method::GET],
            "/_scripts/{id}",
            Action("cluster:admin/script/get"),
            &[CLUSTER_MANAGER],
            get,
        ),
        Route::new(
            &[Method::DELETE],
            "/_scripts/{id}",
            Action("cluster:admin/script/delete"),
            &[CLUSTER_MANAGER],
            delete,
        ),
    ]
}

async fn put(app: App, call: Call) -> Result<Response> {
    let request = PutScriptRequest {
        id: call.value("id").to_owned(),
        script: parse(&call.required_body()?)?,
        context: call
            .values
            .get("context")
            .cloned()
            .or_else(|| call.params.owned("context")),
    };
    Response::acknowledged(
        scripts::put(&app.services, &call.context, request)
            .await?
            .acknowledged,
    )
}

async fn get(app: App, call: Call) -> Result<Response> {
    let id = call.value("id");
    match app.services.cluster.state().scripts.get(id) {
        Some(script) => Response::ok(&json!({"_id": id, "found": true, "script": script})),
        None => Response::json(404, &json!({"_id": id, "found": false})),
    }
}

async fn delete(app: App, call: Call) -> Result<Response> {
    Response::acknowledged(
        scripts::delete(&app.services, &call.context, call.value("id").to_owned())
            .await?
            .acknowledged,
    )
}

fn parse(body: &[u8]) -> Result<StoredScript> {
    let unexpected = |reason, location| {
        Err(Error::Parsing {
            reason,
            position: Some(location),
            cause: None,
        })
    };
    match fields::of_object(body, PARSER)?.into_iter().next() {
        None => Err(Error::illegal_argument(
            "must specify [script] for stored script",
        )),
        Some(field) if field.name != "script" => unexpected(
            format!("unexpected field [{}], expected [script]", field.name),
            field.node.key_location,
        ),
        Some(field) if field.value.is_object() => script(field.inside(PARSER)?),
        Some(field) => unexpected(
            format!(
                "unexpected token [{}], expected [{{, <source>]",
                token_name(&field.value)
            ),
            field.node.location,
        ),
    }
}

fn script(fields: Vec<Field<'_>>) -> Result<StoredScript> {
    let mut lang = None;
    let mut source = None;
    let mut options = BTreeMap::new();
    for field in fields {
        match field.name.as_str() {
            "lang" => lang = Some(field.text()?),
            "source" | "code" if field.value.is_object() => {
                source = Some(field.value.to_string());
                options.insert(
                    CONTENT_TYPE_OPTION.to_owned(),
                    "application/json; charset=UTF-8".to_owned(),
                );
            }
            "source" | "code" => source = Some(field.text()?),
            "options" => options.append(
                &mut serde_json::from_value(field.value.clone()).map_err(|_| field.wrong_kind())?,
            ),
            // OpenSearch skips other fields, and clients send `params` here.
            _ => {}
        }
    }
    if let Some((key, value)) = options.iter().find(|(key, _)| *key != CONTENT_TYPE_OPTION) {
        return Err(Error::illegal_argument(format!(
            "illegal compiler options [{{{key}={value}}}] specified"
        )));
    }
    Ok(StoredScript {
        lang: required("lang", lang)?,
        source: required("source", source)?,
        options,
    })
}

fn required(name: &str, text: Option<String>) -> Result<String> {
    match text {
        None => Err(Error::illegal_argument(format!(
            "must specify {name} for stored script"
        ))),
        Some(text) if text.is_empty() => {
            Err(Error::illegal_argument(format!("{name} cannot be empty")))
        }
        Some(text) => Ok(text),
    }
}
