//! `_update`: partial document updates.

use super::document;
use crate::framework::call::SOURCE;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use bytes::Bytes;
use http::Method;
use tandem_action::write::versioning::INTERNAL_VERSIONING;
use tandem_action::write::{DocumentAction, UpdateBody};
use tandem_common::json::{self, Node, NodeValue};
use tandem_common::{Action, Error, Result};

const UPDATE: &[&[&str]] = &[
    SOURCE,
    document::DOCUMENT,
    &["retry_on_conflict", "doc_as_upsert", "require_alias"],
];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![Route::new(
        &[Method::POST],
        "/{index}/_update/{id}",
        Action("indices:data/write/update"),
        UPDATE,
        update,
    )]
}

/// Adds `doc_as_upsert: true` to a body that does not set it. A body that is not an object is left
/// unchanged, to be rejected later.
fn as_upsert(body: &Bytes) -> Result<Bytes> {
    match json::parse_tree(body).map(|root| root.value) {
        Ok(NodeValue::Object(mut fields))
            if fields.iter().all(|(key, _)| key != "doc_as_upsert") =>
        {
            fields.push(("doc_as_upsert".into(), NodeValue::Bool(true).into()));
            json::to_bytes(&Node::from(NodeValue::Object(fields)))
        }
        _ => Ok(body.clone()),
    }
}

async fn update(app: App, call: Call) -> Result<Response> {
    if call
        .params
        .get("version")
        .or(call.params.get("version_type"))
        .is_some()
    {
        return Err(Error::invalid_request(INTERNAL_VERSIONING));
    }
    let retry_on_conflict =
        u32::try_from(call.params.int("retry_on_conflict")?.unwrap_or(0)).unwrap_or(0);
    let body = if call.params.bool("doc_as_upsert", false)? {
        as_upsert(&call.body)?
    } else {
        call.body.clone()
    };
    let body = UpdateBody {
        body,
        retry_on_conflict,
        source_filter: call.source_filter()?,
    };
    document::send(app, call, DocumentAction::Update(body)).await
}
