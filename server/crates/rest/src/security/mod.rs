//! OpenSearch's security API, and signing in at the REST port.
//!
//! The guard skips every action that starts with `security:`, because this API has its own error
//! format. The handler of a route with an action `security:api/…` must therefore begin with
//! [`enter`] or [`refuse_unless_admin`].

mod api;
mod info;
mod sign_in;

pub(crate) use sign_in::{Connection, Door, requested_tenant, sign_in};

use super::{App, Call};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::StatusCode;
use serde_json::{Value, json};
use tandem_action::security::caller::{Caller, audit_refusal};
use tandem_action::security::{Refusal, Reply};
use tandem_common::Result;

/// The prefix of the actions whose routes exist only on a node with security.
pub(crate) const ACTIONS: &str = "security:";

/// Returns a path under both the current and the legacy prefix.
macro_rules! both {
    ($($part:literal),+) => {
        [concat!("/_plugins/_security/", $($part),+), concat!("/_opendistro/_security/", $($part),+)]
    };
}
use both;

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    [api::routes(), info::routes()].concat()
}

/// Returns a 403 response unless the caller may use this method of this endpoint and has the admin
/// level for `permission`.
///
/// # Errors
/// The request is not authenticated.
pub(crate) fn refuse_unless_admin(
    app: &App,
    call: &Call,
    endpoint: &str,
    method: &str,
    permission: &str,
) -> Result<Option<Response>> {
    if let Some(refusal) = enter(app, call, endpoint, method)? {
        return Ok(Some(refusal));
    }
    let is_admin = Caller::of(&app.services, &call.context)?.is_admin(
        &app.services,
        &call.context,
        permission,
    );
    if is_admin {
        Ok(None)
    } else {
        render(app, call, Err(Refusal::denied())).map(Some)
    }
}

/// Returns a 403 response unless the caller may use this method of this endpoint.
fn enter(app: &App, call: &Call, endpoint: &str, method: &str) -> Result<Option<Response>> {
    let refusal = Caller::of(&app.services, &call.context)?.refusal(
        &app.services,
        &call.context,
        endpoint,
        method,
    );
    refusal.map(|text| message(403, &text)).transpose()
}

/// Renders the outcome of a request, and audits a 403.
fn render(app: &App, call: &Call, outcome: Result<Response, Refusal>) -> Result<Response> {
    match outcome {
        Ok(response) => Ok(response),
        Err(Refusal::Status(status, text)) => {
            if status == 403 {
                audit_refusal(&app.services.cluster, &call.context);
            }
            message(status, &text)
        }
        Err(Refusal::Body(reason, details)) => {
            let mut body = json!({"status": "error", "reason": reason});
            details
                .into_iter()
                .for_each(|(key, value)| body[key] = value);
            Response::json(400, &body)
        }
        Err(Refusal::Failed(error)) => Err(*error),
    }
}

fn replied(reply: Reply) -> Result<Response, Refusal> {
    Ok(message(reply.status, &reply.message)?)
}

fn message(status: u16, text: &str) -> Result<Response> {
    let name = StatusCode::from_u16(status)
        .ok()
        .and_then(|status| status.canonical_reason())
        .unwrap_or_default();
    Response::json(
        status,
        &json!({"status": name.to_ascii_uppercase().replace(' ', "_"), "message": text}),
    )
}

/// The parser's message is left out, because it quotes the body, which may hold a password.
fn body(call: &Call) -> Result<Value, Refusal> {
    let body = call
        .json()
        .map_err(|_| Refusal::body("Could not parse content of request."))?;
    body.ok_or_else(|| Refusal::body("Request body required for this action."))
}
