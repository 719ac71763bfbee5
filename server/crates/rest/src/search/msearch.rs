//! `_msearch`: pairs of a header line and a body line. Each pair is parsed as the equivalent
//! `_search` call.

use super::request;
use super::response::{Rendered, ResponseFormat, millis};
use crate::framework::call::INDICES;
use crate::framework::respond::Response;
use crate::framework::{errors, render};
use crate::{App, Call};
use bytes::Bytes;
use futures::StreamExt as _;
use serde::Serialize;
use serde_json::Value;
use serde_json::value::RawValue;
use tandem_action::read::msearch;
use tandem_action::read::search::SearchRequest;
use tandem_action::tenants;
use tandem_common::env::clock;
use tandem_common::{Error, Result, budget, json};
use tandem_mapping::field_types::date_math_names;

pub(crate) const MSEARCH: &[&[&str]] = &[
    INDICES,
    &[
        "max_concurrent_searches",
        "max_concurrent_shard_requests",
        "pre_filter_shard_size",
        "search_type",
        "routing",
        "typed_keys",
    ],
    &[
        "rest_total_hits_as_int",
        "ccs_minimize_roundtrips",
        "cancel_after_time_interval",
        "consistency",
    ],
];

/// The keys of a header that are URL parameters of `_search`, each with its other spelling.
const HEADER: &[(&str, &str)] = &[
    ("search_type", "searchType"),
    ("ccs_minimize_roundtrips", "ccsMinimizeRoundtrips"),
    ("request_cache", "requestCache"),
    ("preference", "preference"),
    ("routing", "routing"),
    (
        "allow_partial_search_results",
        "allow_partial_search_results",
    ),
    ("expand_wildcards", "expandWildcards"),
    ("ignore_unavailable", "ignoreUnavailable"),
    ("allow_no_indices", "allowNoIndices"),
    ("ignore_throttled", "ignoreThrottled"),
    ("cancel_after_time_interval", "cancelAfterTimeInterval"),
    ("phase_took", "phase_took"),
];

/// Turns a body line into the body of a search.
type Prepare<'a> = &'a (dyn Fn(Value) -> Result<Value> + Sync);

#[derive(Serialize)]
struct Responses {
    took: u64,
    responses: Vec<Box<RawValue>>,
}

/// Handles `_msearch`. A malformed search fails the whole request, unless `prepare` has produced
/// it.
pub(crate) async fn msearch_with(
    app: App,
    call: Call,
    prepare: Option<Prepare<'_>>,
) -> Result<Response> {
    let began = clock::now();
    let max_concurrent = request::at_least(
        &call.params,
        "max_concurrent_searches",
        1,
        "maxConcurrentSearchRequests must be positive",
    )?;
    let (mut requests, formats) = parse(&app, &call, prepare)?;
    tenants::redirect(
        &app.services,
        &call.context,
        requests
            .iter_mut()
            .flatten()
            .flat_map(|request| &mut request.indices.names),
    )?;
    let mut outcomes = msearch::stream(&app.services, &call.context, requests, max_concurrent)
        .zip(futures::stream::iter(formats));
    let mut responses = Vec::new();
    let mut bytes = 0;
    while let Some((outcome, format)) = outcomes.next().await {
        let rendered = match outcome {
            Ok(found) => render::json(&Rendered::of(&found, format).with_status()),
            Err(error) => render::json(&errors::body(
                &error,
                call.params.bool("error_trace", false)?,
            )),
        };
        let rendered = rendered.map_err(|error| Error::internal(error.to_string()))?;
        // The body of the response will be a copy of them all.
        bytes += rendered.len() as u64;
        budget::require(bytes)?;
        responses.push(
            serde_json::from_slice(&rendered)
                .map_err(|error| Error::internal(error.to_string()))?,
        );
    }
    Response::ok(&Responses {
        took: millis(clock::now().saturating_duration_since(began)),
        responses,
    })
}

fn parse(
    app: &App,
    call: &Call,
    prepare: Option<Prepare<'_>>,
) -> Result<(Vec<Result<SearchRequest>>, Vec<ResponseFormat>)> {
    let whole = &call.body;
    if whole.is_empty() {
        return Err(Error::parse("request body or source parameter is required"));
    }
    let text = whole.strip_suffix(b"\n").ok_or_else(|| {
        Error::illegal_argument("The msearch request must be terminated by a newline [\n]")
    })?;
    let mut lines = text
        .strip_prefix(b"\n")
        .unwrap_or(text)
        .split(|byte| *byte == b'\n');
    let mut requests = Vec::new();
    let mut formats = Vec::new();
    while let (Some(header), Some(body)) = (lines.next(), lines.next()) {
        budget::spend(64);
        let mut item = with_header(call, header)?;
        if body.trim_ascii().is_empty() {
            return Err(Error::Parsing {
                reason: "Expected [START_OBJECT] but found [null]".into(),
                position: Some((1, 0)),
                cause: None,
            });
        }
        let request = match prepare {
            None => {
                item.body = whole.slice_ref(body);
                let request = request::parse(&item)?;
                request.validate()?;
                Ok(request)
            }
            Some(prepare) => prepare(json::parse(body)?).and_then(|prepared| {
                item.body = json::to_bytes(&prepared)?;
                request::parse(&item)
            }),
        };
        requests.push(request);
        formats.push(ResponseFormat::of(app, &item.params)?);
    }
    if requests.is_empty() {
        Err(Error::invalid_request("no requests added"))
    } else {
        Ok((requests, formats))
    }
}

/// Returns the call without its body, with the indices and parameters that a header line overrides.
fn with_header(call: &Call, line: &[u8]) -> Result<Call> {
    let values = call.values.clone();
    let params = call.params.clone();
    let context = call.context.clone();
    let mut item = Call {
        values,
        params,
        context,
        body: Bytes::new(),
        accept: None,
        scope: None,
        permit: call.permit.split(),
    };
    if matches!(line.trim_ascii(), b"" | b"null") {
        return Ok(item);
    }
    let Value::Object(header) = json::parse(line)? else {
        return Err(Error::illegal_argument(
            "the metadata section must be an object",
        ));
    };
    for (key, value) in header.iter().filter(|(_, value)| !value.is_null()) {
        if key == "index" || key == "indices" {
            item.values.insert(
                "index",
                date_math_names(parameter(value), clock::wall_millis)?,
            );
            continue;
        }
        let known = HEADER
            .iter()
            .find(|(name, other)| name == key || other == key);
        let (name, _) = known.ok_or_else(|| {
            Error::illegal_argument(format!(
                "key [{key}] is not supported in the metadata section"
            ))
        })?;
        item.params.set(name, parameter(value));
    }
    Ok(item)
}

/// Writes a value of a header as it would appear in a URL.
fn parameter(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(parameter).collect::<Vec<_>>().join(","),
        other => other.to_string(),
    }
}
