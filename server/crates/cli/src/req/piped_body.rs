//! Decides whether standard input is the body of a request that names none.
//!
//! A silent pipe may be a slow producer, or merely inherited, as under `ssh`, cron or a test
//! harness. Sending a request without its body can widen it to everything, and waiting for an
//! inherited pipe hangs a script. So the decision goes by who holds the pipe, and by what the
//! request would do without a body.

use super::{ANSWER_WAIT_MAX, Arguments};
use crate::complain;
use crate::stdin::{self, Origin};
use std::pin::pin;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result, blocking};

/// How long a change waits for data on a pipe that may be inherited.
const PIPE_WAIT_WRITE: Duration = Duration::from_secs(5);
/// The same wait for other requests.
const PIPE_WAIT_READ: Duration = Duration::from_secs(1);
const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// The segments of paths where a `GET` or a `DELETE` reads a body.
const READING_A_BODY: [&str; 18] = [
    "_analyze",
    "_autofollow",
    "_count",
    "_execute",
    "_explain",
    "_field_caps",
    "_mget",
    "_msearch",
    "_mtermvectors",
    "_rank_eval",
    "_render",
    "_search",
    "_search_shards",
    "_simulate",
    "_termvectors",
    "_validate",
    "allocation",
    "explain",
];
/// The segments of paths where a `PUT` or a `POST` reads no body.
const READING_NO_BODY: [&str; 14] = [
    "_block",
    "_cache",
    "_cancel",
    "_cleanup",
    "_close",
    "_data_stream",
    "_expire",
    "_flush",
    "_forcemerge",
    "_open",
    "_refresh",
    "_rethrottle",
    "_verify",
    "voting_config_exclusions",
];
/// The segments of paths where a request without a body overwrites or gives up everything that it
/// can reach.
const WIDE_WITHOUT_BODY: [&str; 7] = [
    "_alter",
    "_discard",
    "_promote",
    "_replay",
    "_restore",
    "_restore_documents",
    "_update_by_query",
];

/// What a body is to a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BodyUse {
    /// The request takes none.
    None,
    /// It takes none, and the server refuses one, since the user cannot have meant this request.
    Refused,
    /// It may take one.
    Optional,
    /// Without one, it changes data far beyond what a body would have named.
    Limiting,
}

fn body_use(method: &str, path: &str) -> BodyUse {
    let path = path.split('?').next().unwrap_or_default();
    let has_one_of = |names: &[&str]| path.split('/').any(|segment| names.contains(&segment));
    match method {
        "GET" | "DELETE" if has_one_of(&READING_A_BODY) => BodyUse::Optional,
        "DELETE" => BodyUse::Refused,
        "GET" | "HEAD" => BodyUse::None,
        _ if has_one_of(&READING_NO_BODY) => BodyUse::None,
        _ if has_one_of(&WIDE_WITHOUT_BODY) => BodyUse::Limiting,
        _ => BodyUse::Optional,
    }
}

/// Returns whether the body is piped to standard input without an explicit argument.
///
/// # Errors
/// The pipe stays silent, and the request must not go without what may still come.
pub(super) async fn is_piped(arguments: &Arguments) -> Result<bool> {
    let method = arguments.method.to_ascii_uppercase();
    let body_use = body_use(&method, &arguments.path);
    let origin = blocking::run(|| Ok(stdin::origin())).await?;
    let is_in_pipeline = origin == Origin::Producer;
    let is_expected = arguments.takes_lines()
        || (is_in_pipeline && matches!(body_use, BodyUse::Optional | BodyUse::Limiting));
    let wait = match body_use {
        _ if is_expected => ANSWER_WAIT_MAX,
        BodyUse::Refused if is_in_pipeline => PIPE_WAIT_WRITE,
        BodyUse::Optional | BodyUse::Limiting if method != "GET" => PIPE_WAIT_WRITE,
        _ => PIPE_WAIT_READ,
    };

    let mut peeked = pin!(blocking::run(|| Ok(stdin::peek()?)));
    let mut first = clock::timeout(wait.min(PIPE_WAIT_WRITE), &mut peeked).await;
    if first.is_none() && is_expected {
        complain("waiting for the body on standard input; `</dev/null` sends none");
        first = clock::timeout(wait.saturating_sub(PIPE_WAIT_WRITE), &mut peeked).await;
    }
    if let Some(first) = first.transpose()? {
        let is_body = begins_as_json(&first, &method)
            || (arguments.content_type.is_some() && !first.is_empty());
        // A producer that has failed leaves an empty pipe, or a message.
        if !is_body
            && body_use == BodyUse::Limiting
            && matches!(origin, Origin::Producer | Origin::EndedProducer)
        {
            return Err(Error::illegal_argument(
                "the pipe on standard input has no JSON, and a body would change what the request does, so it is not sent; \
                 `</dev/null` sends it without one",
            ));
        }
        return Ok(is_body);
    }

    let silence = format!("standard input was silent for {wait:?}");
    let advice = "`-` waits for one, `</dev/null` for none";
    if is_expected || body_use == BodyUse::Limiting {
        return Err(Error::illegal_argument(format!(
            "{silence}, and a body would change what the request does, so it is not sent; {advice}"
        )));
    }
    if body_use == BodyUse::Optional {
        complain(&format!("{silence}, so no body is sent; {advice}"));
    }
    Ok(false)
}

/// Other input is left for a loop such as `while read name`.
fn begins_as_json(first: &[u8], method: &str) -> bool {
    let text = first
        .strip_prefix(BYTE_ORDER_MARK)
        .unwrap_or(first)
        .trim_ascii_start();
    let is_commented = text.starts_with(b"//") || text.starts_with(b"/*");
    text.starts_with(b"{") || is_commented || (method == "PATCH" && text.starts_with(b"["))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_judged_by_what_it_does_without_a_body() {
        let table = [
            ("GET", "/_cat/indices?v", BodyUse::None),
            ("GET", "/_cluster/health", BodyUse::None),
            ("GET", "/orders/_count", BodyUse::Optional),
            ("POST", "/orders/_refresh", BodyUse::None),
            ("PUT", "/orders", BodyUse::Optional),
            ("DELETE", "/orders", BodyUse::Refused),
            ("DELETE", "/_search/scroll", BodyUse::Optional),
            (
                "POST",
                "/orders/_update_by_query?refresh",
                BodyUse::Limiting,
            ),
            (
                "POST",
                "/_snapshot/backups/monday/_restore",
                BodyUse::Limiting,
            ),
            ("POST", "/orders/_alter/_cancel", BodyUse::None),
        ];
        for (method, path, expected) in table {
            assert_eq!(body_use(method, path), expected, "{method} {path}");
        }
    }
}
