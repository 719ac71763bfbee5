//! Converts a handler's result into an HTTP response.

use super::filter_path::FilterPath;
use super::format::Format;
use super::params::Params;
use super::typed::AcknowledgedJson;
use super::{errors, render, unsent};
use crate::documents::document::CopiesJson;
use axum::Extension;
use axum::response::IntoResponse;
use bytes::Bytes;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use http::header::{
    ACCEPT, ACCEPT_ENCODING, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, ETAG, IF_NONE_MATCH,
};
use http::header::{HeaderMap, HeaderName, HeaderValue, LOCATION, WARNING};
use http::{Method, StatusCode};
use http_body_util::Full;
use serde::Serialize;
use serde_json::json;
use std::io::{Read as _, Write as _};
use tandem_action::ShardsHeader;
use tandem_common::{Error, Result, blocking, budget, log};
use tandem_failover::forwarding;

const TEXT_TYPE: &str = "text/plain; charset=UTF-8";

/// Smaller bodies only grow by compression.
const GZIP_FROM_BYTES: usize = 256;

/// The response to a request that went to all copies of some shards.
#[derive(Serialize)]
struct BroadcastJson {
    #[serde(rename = "_shards")]
    shards: CopiesJson,
}

/// Bodies of at least this size are compressed on the blocking pool, so that they do not stall the
/// network threads.
const GZIP_ON_POOL_FROM_BYTES: usize = 64 << 10;

/// The response that a handler returns, before formatting and compression.
#[derive(Clone, Debug)]
pub(crate) struct Response {
    status: u16,
    content: Content,
    headers: Vec<(HeaderName, HeaderValue)>,
    pretty_by_default: bool,
    /// Whether the client can ask for it again, so that it may be refused for its size.
    is_repeatable: bool,
}

#[derive(Clone, Debug)]
enum Content {
    /// Serialized compact JSON.
    Json(Vec<u8>),
    /// Plain text.
    Text(String),
    /// Text of the given media type.
    Typed(String, &'static str),
    /// An embedded, gzipped file of the given media type.
    Gzipped(&'static [u8], &'static str),
}

impl Response {
    /// Sets `acknowledged` to `false`, if the body has it.
    pub(super) fn unacknowledged(mut self) -> Self {
        if let Content::Json(bytes) = &mut self.content
            && let Ok(mut body) = serde_json::from_slice::<serde_json::Value>(bytes)
            && let Some(acknowledged) = body.get_mut("acknowledged")
        {
            *acknowledged = false.into();
            *bytes = body.to_string().into_bytes();
        }
        self
    }

    fn new(status: u16, content: Content) -> Self {
        Self {
            status,
            content,
            headers: Vec::new(),
            pretty_by_default: false,
            is_repeatable: false,
        }
    }

    /// JSON with a status.
    pub(crate) fn json(status: u16, body: &impl Serialize) -> Result<Self> {
        let bytes = render::json(body).map_err(|error| {
            Error::internal(format!("an answer cannot be written as JSON: {error}"))
        })?;
        Ok(Self::new(status, Content::Json(bytes)))
    }

    /// JSON with status 200.
    pub(crate) fn ok(body: &impl Serialize) -> Result<Self> {
        Self::json(200, body)
    }

    /// Text with status 200.
    pub(crate) fn text(text: impl Into<String>) -> Self {
        Self::new(200, Content::Text(text.into()))
    }

    /// Text of another media type than `text/plain`, with status 200.
    pub(crate) fn typed(text: impl Into<String>, content_type: &'static str) -> Self {
        Self::new(200, Content::Typed(text.into(), content_type))
    }

    /// A gzipped file with status 200. It is decompressed for a client that does not accept gzip.
    pub(crate) fn gzipped(bytes: &'static [u8], content_type: &'static str) -> Self {
        Self::new(200, Content::Gzipped(bytes, content_type))
    }

    /// Text with any status.
    pub(crate) fn plain(status: u16, text: impl Into<String>) -> Self {
        Self {
            status,
            ..Self::text(text)
        }
    }

    /// `{"error": text}`, optionally with the status in the body. Used for requests that are
    /// rejected before a handler runs.
    pub(crate) fn refusal(status: u16, text: String, with_status: bool) -> Self {
        let body = if with_status {
            json!({"error": text, "status": status})
        } else {
            json!({"error": text})
        };
        Self::new(status, Content::Json(render::compact(&body)))
    }

    /// An error response for a protocol-level failure that has no `Error` variant.
    pub(crate) fn failure(status: u16, kind: &str, reason: &str) -> Self {
        let one = json!({"type": kind, "reason": reason});
        let body = json!({"error": {"root_cause": [one], "type": kind, "reason": reason}, "status": status});
        Self::new(status, Content::Json(render::compact(&body)))
    }

    /// `{"acknowledged": …}`.
    pub(crate) fn acknowledged(acknowledged: bool) -> Result<Self> {
        Self::ok(&AcknowledgedJson { acknowledged })
    }

    /// `{"_shards": …}`.
    pub(crate) fn broadcast(shards: &ShardsHeader) -> Result<Self> {
        Self::ok(&BroadcastJson {
            shards: CopiesJson::of(shards),
        })
    }

    /// Returns the HTTP status.
    pub(crate) fn status(&self) -> u16 {
        self.status
    }

    /// Returns the body, if it is JSON.
    pub(crate) fn json_bytes(&self) -> Option<&[u8]> {
        if let Content::Json(bytes) = &self.content {
            Some(bytes.as_slice())
        } else {
            None
        }
    }

    /// The response of another cluster to a forwarded request. Of its headers, only those that a
    /// handler sets are taken.
    pub(crate) fn of_relayed(relayed: forwarding::Response) -> Self {
        let mut response = Self::new(relayed.status, Content::Json(relayed.body.into()));
        for (name, value) in relayed.headers {
            if let Some(name) = [WARNING, LOCATION]
                .into_iter()
                .find(|known| known.as_str() == name)
            {
                response = response.with_header(name, &value);
            }
        }
        response
    }

    /// Returns the response for the cluster that has forwarded the request.
    pub(crate) fn into_relayed(self) -> Result<forwarding::Response> {
        let Content::Json(body) = self.content else {
            return Err(Error::internal(
                "the response to a forwarded request is not JSON",
            ));
        };
        let headers = self.headers.iter().map(|(name, value)| {
            (
                name.to_string(),
                String::from_utf8_lossy(value.as_bytes()).into_owned(),
            )
        });
        Ok(forwarding::Response {
            status: self.status,
            headers: headers.collect(),
            body: body.into(),
        })
    }

    /// Adds a header, unless `value` is not a valid header value.
    #[must_use]
    pub(crate) fn with_header(mut self, name: HeaderName, value: &str) -> Self {
        self.headers
            .extend(HeaderValue::from_str(value).ok().map(|value| (name, value)));
        self
    }

    /// Adds a `Warning` header for each warning, in the form that OpenSearch's clients parse.
    #[must_use]
    pub(crate) fn with_warnings(self, warnings: &[String]) -> Self {
        let header = |text| format!("299 OpenSearch-{}-unknown {text:?}", crate::VERSION);
        warnings.iter().fold(self, |response, text| {
            response.with_header(WARNING, &header(text))
        })
    }

    /// Marks the response of a request that has changed nothing.
    #[must_use]
    pub(crate) fn repeatable(self) -> Self {
        Self {
            is_repeatable: true,
            ..self
        }
    }

    /// Pretty-prints the response unless the request has `pretty=false`.
    #[must_use]
    pub(crate) fn pretty_by_default(mut self) -> Self {
        self.pretty_by_default = true;
        self
    }
}

/// A handler's result, passed back through the router unrendered. The dispatcher renders it,
/// because only the dispatcher has the client's response options.
#[derive(Clone, Debug)]
pub(crate) struct Outcome(pub(crate) Result<Response>);

impl IntoResponse for Outcome {
    fn into_response(self) -> axum::response::Response {
        (Extension(self), StatusCode::OK).into_response()
    }
}

/// The response options that the client requested.
#[derive(Debug, Default)]
pub(crate) struct View {
    pretty: Option<bool>,
    human: bool,
    error_trace: bool,
    filter_path: Option<FilterPath>,
    format: Format,
    gzip: bool,
    head_only: bool,
    opaque_id: Option<HeaderValue>,
    if_none_match: Option<HeaderValue>,
}

impl View {
    /// Reads the options from the headers. They suffice to respond to a request whose parameters
    /// cannot be parsed.
    pub(crate) fn of_headers(method: &Method, headers: &HeaderMap) -> Self {
        let text = |name: HeaderName| {
            headers
                .get(name)
                .and_then(|value| value.to_str().ok())
                .unwrap_or_default()
        };
        Self {
            head_only: *method == Method::HEAD,
            gzip: text(ACCEPT_ENCODING).split(',').any(|coding| {
                matches!(coding.split(';').next().map(str::trim), Some("gzip" | "*"))
            }),
            format: Format::of_type(text(ACCEPT))
                .or_else(|| Format::of_type(text(CONTENT_TYPE)))
                .unwrap_or_default(),
            opaque_id: headers.get("x-opaque-id").cloned(),
            if_none_match: headers.get(IF_NONE_MATCH).cloned(),
            ..Self::default()
        }
    }

    /// Adds the options from the query parameters.
    ///
    /// # Errors
    /// `pretty`, `human` or `error_trace` is not a boolean.
    pub(crate) fn read(&mut self, params: &Params) -> Result<()> {
        let error_trace = params.bool("error_trace", false)?;
        let human = params.bool("human", false)?;
        self.pretty = params
            .get("pretty")
            .map(|_| params.bool("pretty", false))
            .transpose()?;
        (self.error_trace, self.human) = (error_trace, human);
        self.filter_path = params.text("filter_path").and_then(FilterPath::parse);
        self.format = params
            .text("format")
            .and_then(Format::of_name)
            .unwrap_or(self.format);
        Ok(())
    }

    /// Returns whether the client's `If-None-Match` matches the `ETag` of `response`.
    fn has_cached(&self, response: &Response) -> bool {
        let Some(Ok(cached)) = self.if_none_match.as_ref().map(HeaderValue::to_str) else {
            return false;
        };
        let Some((_, tag)) = response.headers.iter().find(|(name, _)| *name == ETAG) else {
            return false;
        };
        let tag = tag.to_str().unwrap_or_default().trim_start_matches("W/");
        cached
            .split(',')
            .map(|one| one.trim().trim_start_matches("W/"))
            .any(|one| one == tag || one == "*")
    }
}

/// Writes the response.
pub(crate) async fn response(
    outcome: Result<Response>,
    view: &View,
) -> http::Response<Full<Bytes>> {
    match written(outcome, view).await {
        Ok(response) => response,
        Err(error) => written(Err(error), view).await.unwrap_or_default(),
    }
}

/// Fails only if the node has no memory for a repeatable response.
async fn written(outcome: Result<Response>, view: &View) -> Result<http::Response<Full<Bytes>>> {
    let failed = outcome.is_err();
    let answer = outcome.unwrap_or_else(|error| {
        if error.status() >= 500 {
            log::warn!(error_type = error.type_name(), %error, "request failed");
        }
        let body = render::compact(&errors::body(&error, view.error_trace));
        let answer = Response::new(error.status(), Content::Json(body));
        // `Retry-After` makes bulk clients back off.
        if matches!(error.status(), 429 | 503) {
            answer.with_header(http::header::RETRY_AFTER, "1")
        } else {
            answer
        }
    });
    if view.has_cached(&answer) {
        let mut response = http::Response::new(Full::default());
        *response.status_mut() = StatusCode::NOT_MODIFIED;
        response.headers_mut().extend(answer.headers);
        return Ok(response);
    }
    let is_gzipped = matches!(answer.content, Content::Gzipped(..));
    let (mut bytes, content_type) = match answer.content {
        Content::Typed(text, content_type) => (text.into_bytes(), content_type),
        Content::Gzipped(bytes, content_type) => (bytes.to_vec(), content_type),
        Content::Text(text) => (text.into_bytes(), TEXT_TYPE),
        Content::Json(bytes) => match reshaped(
            &bytes,
            view,
            failed,
            view.pretty.unwrap_or(answer.pretty_by_default),
        ) {
            Ok(Some(reshaped)) => (reshaped, view.format.content_type()),
            Err(error @ Error::CircuitBreaking { .. }) if answer.is_repeatable => {
                return Err(error);
            }
            // A document may exceed the parser's nesting limit, and the outcome of a write must not
            // be lost for lack of memory.
            Ok(None) | Err(_) => (bytes, Format::Json.content_type()),
        },
    };
    let mut response = http::Response::new(Full::default());
    *response.status_mut() =
        StatusCode::from_u16(answer.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let headers = response.headers_mut();
    headers.insert(
        "x-opensearch-version",
        HeaderValue::from_static(crate::root::VERSION_HEADER),
    );
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    headers.extend(answer.headers);
    if let Some(id) = &view.opaque_id {
        headers.insert("x-opaque-id", id.clone());
    }
    let sends_gzip = view.gzip && (is_gzipped || bytes.len() > GZIP_FROM_BYTES);
    if sends_gzip != is_gzipped {
        let recoded = if sends_gzip {
            gzip(bytes).await
        } else {
            blocking::run(move || decompress(&bytes)).await
        };
        match recoded {
            Ok(recoded) => bytes = recoded,
            Err(error) => {
                log::error!(%error, "a response could not be encoded");
                *response.status_mut() = StatusCode::INTERNAL_SERVER_ERROR;
                return Ok(response);
            }
        }
    }
    if sends_gzip {
        headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    }
    headers.insert(CONTENT_LENGTH, HeaderValue::from(bytes.len()));
    if !view.head_only {
        let limit = if answer.is_repeatable {
            unsent::limit()
        } else {
            u64::MAX
        };
        *response.body_mut() = Full::new(unsent::counted(bytes, limit)?);
    }
    Ok(response)
}

/// Applies `human`, `filter_path`, `pretty` and `format` to a JSON body; `None` if none applies. As
/// in OpenSearch, errors are not filtered.
fn reshaped(bytes: &[u8], view: &View, failed: bool, pretty: bool) -> Result<Option<Vec<u8>>> {
    let filter = if failed {
        None
    } else {
        view.filter_path.as_ref()
    };
    if filter.is_none() && !pretty && view.format == Format::Json && !view.human {
        return Ok(None);
    }
    budget::guarded(|| {
        let mut root = tandem_common::json::parse_tree(bytes)?;
        if view.human {
            render::add_human_twins(&mut root);
        }
        if let Some(filter) = filter {
            filter.apply(&mut root);
        }
        let written = if pretty && view.format == Format::Json {
            render::pretty(&root)
        } else {
            view.format.write(&root)
        };
        written.map(Some)
    })
}

async fn gzip(bytes: Vec<u8>) -> Result<Vec<u8>> {
    if bytes.len() < GZIP_ON_POOL_FROM_BYTES {
        compress(&bytes)
    } else {
        blocking::run(move || compress(&bytes)).await
    }
}

fn compress(bytes: &[u8]) -> Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::with_capacity(bytes.len() / 4), Compression::fast());
    encoder.write_all(bytes)?;
    Ok(encoder.finish()?)
}

fn decompress(bytes: &[u8]) -> Result<Vec<u8>> {
    let mut plain = Vec::new();
    GzDecoder::new(bytes).read_to_end(&mut plain)?;
    Ok(plain)
}
