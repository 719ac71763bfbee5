//! `/_saved_objects`: the requests and searches that a user of the console has saved.

use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::json;
use tandem_action::saved_objects::{self, IfExists, OBJECT_BYTES_MAX};
use tandem_common::{Action, Error, Result};

const ONE: &str = "/_saved_objects/{kind}/{name}";
const TIMEOUT: &[&str] = &["timeout"];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let read = Action("console:saved_objects/get");
    vec![
        Route::new(
            &[Method::GET],
            "/_saved_objects/{kind}",
            read,
            &[TIMEOUT],
            list,
        ),
        Route::new(&[Method::GET], ONE, read, &[TIMEOUT], get),
        Route::new(
            &[Method::PUT],
            ONE,
            Action("console:saved_objects/put"),
            &[TIMEOUT, &["create"]],
            put,
        ),
        Route::new(
            &[Method::DELETE],
            ONE,
            Action("console:saved_objects/delete"),
            &[TIMEOUT],
            delete,
        ),
    ]
}

async fn list(app: App, call: Call) -> Result<Response> {
    let objects = saved_objects::list(&app.services, &call.context, call.value("kind")).await?;
    Response::ok(&json!({"objects": objects}))
}

async fn get(app: App, call: Call) -> Result<Response> {
    Response::ok(
        &saved_objects::get(
            &app.services,
            &call.context,
            call.value("kind"),
            call.value("name"),
        )
        .await?,
    )
}

async fn put(app: App, call: Call) -> Result<Response> {
    if call.body.len() > OBJECT_BYTES_MAX {
        return Err(Error::illegal_argument(format!(
            "a saved object may have at most {OBJECT_BYTES_MAX} bytes"
        )));
    }
    let if_exists = if call.params.bool("create", false)? {
        IfExists::Refuse
    } else {
        IfExists::Replace
    };
    let name = call.value("name");
    let content = call.required_json()?;
    let is_new = saved_objects::put(
        &app.services,
        &call.context,
        call.value("kind"),
        name,
        content,
        if_exists,
    )
    .await?;
    let (status, result) = if is_new {
        (201, "created")
    } else {
        (200, "updated")
    };
    Response::json(status, &json!({"name": name, "result": result}))
}

async fn delete(app: App, call: Call) -> Result<Response> {
    saved_objects::delete(
        &app.services,
        &call.context,
        call.value("kind"),
        call.value("name"),
    )
    .await?;
    Response::acknowledged(true)
}
