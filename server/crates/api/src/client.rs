//! What every reader of responses needs, whether it calls a node over a socket or runs inside one.

use crate::untyped::{reason, text};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::de::DeserializeOwned;
use serde_json::Value;
use tandem_common::escape::escaped;
use tandem_common::{Error, ErrorKind, Result};

/// The characters that are escaped in a path segment. Commas and wildcards are not.
const SEGMENT: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'*')
    .remove(b',');

/// The REST API of a node.
#[tandem_common::boxed]
pub trait Client: Sync {
    /// Sends a request, and returns the body of the response. A status of 400 or above is an error,
    /// made by [`refusal`].
    async fn fetch(&self, method: &str, path: &str, body: Option<&Value>) -> Result<Vec<u8>>;
}

/// Sends a request, and reads the response as a `T`.
///
/// # Errors
/// The request fails, or as [`decode`].
pub async fn request<T: DeserializeOwned>(
    client: &dyn Client,
    method: &str,
    path: &str,
    body: Option<&Value>,
) -> Result<T> {
    decode(path, &client.fetch(method, path, body).await?)
}

/// `GET`.
///
/// # Errors
/// As [`request`].
pub async fn read<T: DeserializeOwned>(client: &dyn Client, path: &str) -> Result<T> {
    request(client, "GET", path, None).await
}

/// Reads the response to a request for `path`.
///
/// # Errors
/// A field is missing or has another type.
pub fn decode<T: DeserializeOwned>(path: &str, body: &[u8]) -> Result<T> {
    serde_json::from_slice(body)
        .map_err(|error| unreadable(&format!("the response to {path} cannot be read: {error}")))
}

/// Returns the error for a response that lacks something. Its status is 502, so that no caller
/// takes it for a refusal.
pub fn unreadable(reason: &str) -> Error {
    Error::named(
        "unreadable_response_exception",
        502,
        format!("{}; is the node of another release?", escaped(reason, &[])),
    )
}

/// Turns the refusal for a lacking permission into `None`.
///
/// # Errors
/// Any other error.
pub fn if_permitted<T>(response: Result<T>) -> Result<Option<T>> {
    match response {
        Err(error) if error.status() == 403 => Ok(None),
        other => other.map(Some),
    }
}

/// Escapes a name for use in a path or a query.
pub fn segment(name: &str) -> String {
    utf8_percent_encode(name, SEGMENT).to_string()
}

/// Turns a response of status 400 or above into an error that keeps the server's type and status.
pub fn refusal(status: u16, body: &[u8]) -> Error {
    /// The maximum length shown of an error response that is not from Tandem, such as a proxy's
    /// error page.
    const SHOWN_MAX: usize = 200;
    let response: Value = serde_json::from_slice(body).unwrap_or_default();
    let why = [
        reason(&response["error"]),
        text(&response["message"]).to_owned(),
    ]
    .into_iter()
    .find(|why| !why.is_empty())
    .unwrap_or_else(|| {
        format!(
            "status {status}: {}",
            String::from_utf8_lossy(body)
                .trim()
                .chars()
                .take(SHOWN_MAX)
                .collect::<String>()
        )
    });
    // OpenSearch has no type for an unknown route: its error is a string, where others are objects.
    if status == 400 && response["error"].is_string() {
        return ErrorKind::UnknownRoute.because(escaped(&why, &[]));
    }
    Error::named(
        response["error"]["type"].as_str().unwrap_or("exception"),
        status,
        escaped(&why, &[]),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_keeps_type_and_status() {
        let error = refusal(
            404,
            br#"{"error": {"type": "index_not_found_exception", "reason": "no\nindex"}}"#,
        );
        assert_eq!(
            (
                error.type_name(),
                error.status(),
                error.to_string().as_str()
            ),
            ("index_not_found_exception", 404, "no\\u000aindex")
        );
        assert_eq!(
            refusal(502, b"Bad Gateway\n").to_string(),
            "status 502: Bad Gateway"
        );
        assert!(
            refusal(
                400,
                br#"{"error": "no handler found for uri [/_x] and method [GET]"}"#
            )
            .is(ErrorKind::UnknownRoute)
        );
        assert!(!refusal(400, b"Bad Request").is(ErrorKind::UnknownRoute));
    }

    #[test]
    fn a_name_cannot_escape_its_path_segment() {
        assert_eq!(segment("a-*,b/../c?d#%"), "a-*,b%2F..%2Fc%3Fd%23%25");
    }
}
