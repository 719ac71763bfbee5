//! `_script_context` and `_script_language`: where scripts run, and in which languages.

use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tandem_action::admin::scripts::TEMPLATE_CONTEXT;
use tandem_common::{Action, Result};
use tandem_script::{EXPRESSION_CONTEXTS, contexts, mustache};

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::new(
            &[Method::GET],
            "/_script_context",
            Action("cluster:admin/script_context/get"),
            &[],
            list_contexts,
        ),
        Route::new(
            &[Method::GET],
            "/_script_language",
            Action("cluster:admin/script_language/get"),
            &[],
            list_languages,
        ),
    ]
}

async fn list_contexts(_app: App, _call: Call) -> Result<Response> {
    let mut all = BTreeMap::from([(
        TEMPLATE_CONTEXT,
        methods("java.lang.String", &[("params", "java.util.Map")]),
    )]);
    all.extend(contexts::ALL.iter().map(|context| {
        (
            context.name,
            methods(&context.return_type(), &context.variable_types()),
        )
    }));
    let all: Value = all
        .into_iter()
        .map(|(name, methods)| json!({"name": name, "methods": methods}))
        .collect();
    Response::ok(&json!({"contexts": all}))
}

/// Describes a context as a Java interface: `execute`, and a getter for each variable.
fn methods(returns: &str, variables: &[(&str, &str)]) -> Value {
    let getter = |name: &str| format!("get{}{}", name[..1].to_uppercase(), &name[1..]);
    let mut methods = BTreeMap::from([("execute".to_owned(), returns)]);
    methods.extend(
        variables
            .iter()
            .map(|(name, returns)| (getter(name), *returns)),
    );
    methods
        .into_iter()
        .map(|(name, returns)| json!({"name": name, "return_type": returns, "params": []}))
        .collect()
}

async fn list_languages(_app: App, _call: Call) -> Result<Response> {
    let painless: Vec<&str> = contexts::ALL.iter().map(|context| context.name).collect();
    Response::ok(&json!({
        "types_allowed": ["inline", "stored"],
        "language_contexts": [
            {"language": "expression", "contexts": EXPRESSION_CONTEXTS},
            {"language": mustache::LANG, "contexts": [TEMPLATE_CONTEXT]},
            {"language": "painless", "contexts": painless},
        ],
    }))
}
