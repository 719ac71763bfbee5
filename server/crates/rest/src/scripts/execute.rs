//! `_scripts/painless/_execute`: runs a script to test it.

use crate::framework::fields::{self, Field};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::json;
use tandem_action::read::execute_script::{self, ContextSetup, ExecuteContext};
use tandem_common::{Action, Error, Result};
use tandem_query::SearchSource;
use tandem_script::Script;

const PARSER: &str = "painless_execute_request";
const SETUP_PARSER: &str = "execute_script_context";

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    let action = Action("cluster:admin/scripts/painless/execute");
    vec![Route::new(
        &[Method::GET, Method::POST],
        "/_scripts/painless/_execute",
        action,
        &[],
        execute,
    )]
}

async fn execute(app: App, call: Call) -> Result<Response> {
    let (script, script_context) = parse(&call.required_body()?)?;
    let result =
        execute_script::execute(&app.services, &call.context, script, script_context).await?;
    Response::ok(&json!({"result": result}))
}

fn parse(body: &[u8]) -> Result<(Script, ExecuteContext)> {
    let mut script = None;
    let mut name = None;
    let mut setup = Vec::new();
    for field in fields::of_object(body, PARSER)? {
        match field.name.as_str() {
            "script" => {
                script = Some(
                    Script::from_json(&field.value)
                        .map_err(|cause| field.failed(field.node.location, cause))?,
                )
            }
            "context" => name = Some(field.text()?),
            "context_setup" if field.value.is_object() => setup = field.inside(SETUP_PARSER)?,
            "context_setup" => return Err(field.wrong_kind()),
            _ => return Err(field.unknown()),
        }
    }
    let script = script.ok_or_else(|| Error::illegal_argument("Required [script]"))?;
    match name.as_deref() {
        None | Some("painless_test") => Ok((script, ExecuteContext::Test)),
        Some("filter") => Ok((script, ExecuteContext::Filter(context_setup(setup)?))),
        Some("score") => Ok((script, ExecuteContext::Score(context_setup(setup)?))),
        Some(other) => Err(Error::XContentParse {
            reason: format!("Failed to build [{PARSER}] after last required field arrived"),
            cause: Some(Box::new(Error::UnsupportedOperation {
                reason: format!("unsupported script context name [{other}]"),
            })),
        }),
    }
}

fn context_setup(fields: Vec<Field<'_>>) -> Result<ContextSetup> {
    let mut index = None;
    let mut document = None;
    let mut search = SearchSource::default();
    for field in fields {
        match field.name.as_str() {
            "index" => index = Some(field.text()?),
            "document" => document = Some(field.value.to_string()),
            "query" => search = SearchSource::parse(&json!({"query": field.value}))?,
            _ => return Err(field.unknown()),
        }
    }
    let missing = [
        index.is_none().then_some("index"),
        document.is_none().then_some("document"),
    ]
    .into_iter()
    .flatten();
    let reasons = missing
        .map(|name| format!("{name} is a required parameter for current context"))
        .collect();
    let (index, document) = index
        .zip(document)
        .ok_or(Error::ActionRequestValidation { reasons })?;
    Ok(ContextSetup {
        index,
        document,
        search,
    })
}
