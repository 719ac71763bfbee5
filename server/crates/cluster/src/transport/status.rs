//! Errors on the wire. The error enum is serialized into the gRPC status, so that the caller gets
//! the original variant.
//!
//! A status is sent in HTTP/2 headers, which peers limit to 16 KB. They close the connection if the
//! headers are much larger. So an error that quotes much of a request is abridged. It keeps its
//! type and its status.

use serde_json::Value;
use tandem_common::Error;
use tandem_state::nesting;
use tonic::{Code, Status, TimeoutExpired};

/// In base64 and with the other headers this stays below 16 KB.
const DETAILS_BYTES_MAX: usize = 11 << 10;
/// Strings are never abridged below this length.
const LENGTH_MIN: usize = 100;

/// The status that carries `error`.
pub fn from_error(error: &Error) -> Status {
    let code = match error.status() {
        400 => Code::InvalidArgument,
        403 => Code::PermissionDenied,
        404 => Code::NotFound,
        409 => Code::Aborted,
        429 => Code::ResourceExhausted,
        503 => Code::Unavailable,
        504 => Code::DeadlineExceeded,
        _ => Code::Internal,
    };
    // The details hold everything; the message is for people who read a packet trace.
    Status::with_details(code, error.type_name(), details(error).into())
}

/// Serializes the error as JSON of at most [`DETAILS_BYTES_MAX`], abridging it as little as
/// possible.
fn details(error: &Error) -> Vec<u8> {
    let mut value = serde_json::to_value(error).unwrap_or_default();
    let mut length_max = DETAILS_BYTES_MAX;
    while length_max >= LENGTH_MIN {
        let details = value.to_string();
        if details.len() <= DETAILS_BYTES_MAX && nesting::depth(&details) <= nesting::DEPTH_MAX {
            return details.into_bytes();
        }
        length_max = length_max * 3 / 4;
        abridge(&mut value, length_max);
    }
    // For a long chain of causes, only the outermost reason is sent.
    let mut reason = error.to_string();
    abridge_text(&mut reason, DETAILS_BYTES_MAX / 8);
    let plain = if error.status() == 400 {
        Error::illegal_argument(reason)
    } else {
        Error::internal(reason)
    };
    serde_json::to_vec(&plain).unwrap_or_default()
}

/// Shortens every string to about `length_max` bytes, and every list in proportion.
fn abridge(value: &mut Value, length_max: usize) {
    match value {
        Value::String(text) => abridge_text(text, length_max),
        Value::Array(items) => {
            items.truncate(length_max / 16);
            items.iter_mut().for_each(|item| abridge(item, length_max));
        }
        Value::Object(fields) => fields
            .values_mut()
            .for_each(|field| abridge(field, length_max)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// Removes the middle of a string, because a reason usually begins with what failed and ends with
/// the cause.
fn abridge_text(text: &mut String, length_max: usize) {
    if text.len() > length_max {
        text.replace_range(
            text.floor_char_boundary(length_max / 2)
                ..text.ceil_char_boundary(text.len() - length_max / 2),
            "...",
        );
    }
}

/// Returns the error that `status` carries. A status from another source becomes a transport error
/// about `address`.
pub fn to_error(status: &Status, address: &str) -> Error {
    match serde_json::from_slice(status.details()) {
        Ok(error) => error,
        Err(_) if is_timeout(status) => Error::Timeout {
            reason: format!("[{address}] did not answer in time"),
        },
        Err(_) => Error::unreachable(format!("[{address}] {}", status.message())),
    }
}

/// Whether a call timed out. tonic uses the same status code for a broken connection, so only its
/// text tells. [`to_error`] turns that into a type, and nothing else reads it.
fn is_timeout(status: &Status) -> bool {
    match status.code() {
        Code::DeadlineExceeded => true,
        Code::Cancelled => status.message() == TimeoutExpired(()).to_string(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_real_error_crosses_the_wire() {
        let error = Error::RetentionLeaseNotFound {
            id: "a".into(),
            ended: None,
        };
        assert_eq!(to_error(&from_error(&error), "h:1"), error);
        let foreign = Status::new(Code::Unavailable, "connection refused");
        assert!(matches!(
            to_error(&foreign, "h:1"),
            Error::ConnectTransport { .. }
        ));
        assert!(matches!(
            to_error(&Status::cancelled("operation was canceled"), "h:1"),
            Error::ConnectTransport { .. }
        ));
        assert!(matches!(
            to_error(&Status::from_error(TimeoutExpired(()).into()), "h:1"),
            Error::Timeout { .. }
        ));
    }

    #[test]
    fn a_large_error_fits_the_headers_and_keeps_its_type() {
        let caused = |cause| Error::IllegalArgument {
            reason: format!("failed{}", "\u{1}".repeat(99)),
            cause: Some(Box::new(cause)),
        };
        for error in [
            Error::Parsing {
                reason: format!("failed [{}] here", "é\u{1}".repeat(50_000)),
                position: Some((1, 2)),
                cause: None,
            },
            Error::Validation {
                reasons: vec!["failed".into(); 50_000],
            },
            (0..25).fold(Error::illegal_argument("at last"), |cause, _| caused(cause)),
        ] {
            let status = from_error(&error);
            assert!(status.details().len() <= DETAILS_BYTES_MAX);
            let arrived = to_error(&status, "h:1");
            assert_eq!(
                (arrived.type_name(), arrived.status()),
                (error.type_name(), 400)
            );
            assert!(arrived.to_string().contains("failed"), "{arrived}");
        }
    }
}
