//! Refuses a body where a route would ignore it and destroy more than the body asks for, as
//! `DELETE /orders` with a query would.

use http::Method;
use serde_json::Value;
use tandem_common::{Error, Result};

/// The ends of the patterns of the `DELETE` routes that read a body.
const DELETIONS_WITH_BODY: [&str; 7] = [
    "/scroll",
    "/{scroll_id}",
    "/point_in_time",
    "/_autofollow",
    "/weights",
    "/internalusers/{name}",
    "/api/user/{name}",
];

/// The ends of the patterns of the other routes that drop, stop or block something, and read no
/// body.
const DESTRUCTIVE_WITHOUT_BODY: [&str; 14] = [
    "/_close",
    "/_forcemerge",
    "/_block/{block}",
    "/_cancel",
    "/_task_cancel/{task_id}",
    "/_cleanup",
    "/_expire",
    "/_separate",
    "/_push/_pause",
    "/_sm/policies/{name}/_stop",
    "/_ism/remove",
    "/_ism/remove/{index}",
    "/voting_config_exclusions",
    "/_dangling/{index_uuid}",
];

/// Longer bodies are not parsed to see whether they are empty.
const EMPTY_BYTES_MAX: usize = 64;

/// Checks the body of a request for `path`, whose route has `pattern`.
pub(super) fn check(method: &Method, pattern: &str, path: &str, body: &[u8]) -> Result<()> {
    if body.is_empty() || !is_destructive_without_body(method, pattern) || says_nothing(body) {
        return Ok(());
    }

    let mut reason = format!("request [{method} {path}] does not support having a body");
    if method == Method::DELETE && pattern == "/{index}" {
        reason.push_str(
            "; to delete the documents that match a query, use [POST /{index}/_delete_by_query]",
        );
    }
    Err(Error::illegal_argument(reason))
}

fn is_destructive_without_body(method: &Method, pattern: &str) -> bool {
    if method == Method::DELETE {
        return !DELETIONS_WITH_BODY.iter().any(|end| pattern.ends_with(end));
    }
    method != Method::GET
        && DESTRUCTIVE_WITHOUT_BODY
            .iter()
            .any(|end| pattern.ends_with(end))
}

/// Some clients send `{}` or `null` with every request.
fn says_nothing(body: &[u8]) -> bool {
    let body = body.trim_ascii();
    if body.len() > EMPTY_BYTES_MAX {
        return false;
    }
    match serde_json::from_slice(body) {
        Ok(Value::Null) => true,
        Ok(Value::Object(members)) => members.is_empty(),
        _ => body.is_empty(),
    }
}
