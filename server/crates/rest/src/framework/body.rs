//! The body of a request: its type, its size limit, its compression.

use super::format::Format;
use super::pace::Pace;
use super::params::Params;
use super::respond::Response;
use bytes::Bytes;
use flate2::read::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};
use http::header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, HeaderMap};
use http_body::{Body, Frame, SizeHint};
use http_body_util::BodyExt as _;
use parking_lot::Mutex;
use std::io::Read as _;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tandem_action::memory::Permit;
use tandem_common::env::clock;
use tandem_common::{Action, Error, Result, blocking, json};

/// The most bytes of a rejected body that are read and discarded. Most clients read the response
/// only after sending the whole body. A longer body causes the connection to be closed.
const DRAIN_BYTES_MAX: usize = 16 << 20;
/// The timeout for draining a rejected body.
const DRAIN_WAIT_MAX: Duration = Duration::from_secs(2);
/// The memory reserved per step of decompression.
const UNPACKED_STEP_BYTES: usize = 256 << 10;
/// Bodies of at least this size are decompressed and converted to JSON on the blocking pool.
const ON_POOL_FROM_BYTES: usize = 64 << 10;

/// The body, or the response that rejects it.
pub(crate) enum Read {
    /// The decompressed bytes; empty when there is no body.
    Body(Bytes),
    /// The error response.
    Refused(Response),
}

/// A body shared by the handler, which reads it, and the dispatcher, which drains the rest.
pub(crate) struct Shared<B>(Arc<Mutex<B>>);

impl<B> Clone for Shared<B> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<B> Shared<B> {
    /// Wraps `body` for sharing.
    pub(crate) fn new(body: B) -> Self {
        Self(Arc::new(Mutex::new(body)))
    }
}

impl<B: Body + Unpin> Body for Shared<B> {
    type Data = B::Data;
    type Error = B::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<B::Data>, B::Error>>> {
        Pin::new(&mut *self.0.lock()).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.0.lock().is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.0.lock().size_hint()
    }
}

/// Decompresses a received body, to at most `bytes_max` bytes, and converts it to JSON. The memory
/// is charged to `permit`.
///
/// # Errors
/// [`Error::ContentTooLong`], an unknown `Content-Encoding`, or the in-flight memory limit.
pub(crate) async fn read(
    headers: &HeaderMap,
    raw: Bytes,
    params: &Params,
    bytes_max: usize,
    permit: &mut Permit,
) -> Result<Read> {
    if raw.is_empty() {
        return from_parameter(params, permit);
    }
    let kind = headers
        .get(CONTENT_TYPE)
        .map_or("", |kind| kind.to_str().unwrap_or_default());
    let Some(format) = Format::of_type(kind) else {
        return Ok(Read::Refused(Response::refusal(
            406,
            format!("Content-Type header [{kind}] is not supported"),
            true,
        )));
    };
    let plain = match headers
        .get(CONTENT_ENCODING)
        .map(|coding| coding.to_str().unwrap_or_default())
    {
        None | Some("identity" | "") => raw,
        Some("gzip" | "x-gzip") => {
            unpacked(raw, permit, move |raw, permit| {
                unpack(MultiGzDecoder::new(&*raw), "gzip", bytes_max, permit)
            })
            .await?
        }
        Some("deflate" | "x-deflate") => {
            let inflate = move |raw: Bytes, permit: &mut Permit| match has_zlib_header(&raw) {
                true => unpack(ZlibDecoder::new(&*raw), "deflate", bytes_max, permit),
                false => unpack(DeflateDecoder::new(&*raw), "deflate", bytes_max, permit),
            };
            unpacked(raw, permit, inflate).await?
        }
        Some(other) => {
            return Err(Error::illegal_argument(format!(
                "Content-Encoding header [{other}] is not supported"
            )));
        }
    };
    let json = if format == Format::Json {
        plain
    } else {
        transform(plain, permit, move |plain, permit| {
            format.to_json(plain, permit)
        })
        .await?
    };
    Ok(Read::Body(json))
}

/// Strips the comments from a JSON body. Bodies that carry documents are left unchanged, so a
/// comment in them is rejected later: `_source` is returned to clients byte for byte and must be
/// valid JSON.
///
/// # Errors
/// A comment that is not closed.
pub(crate) fn uncommented(body: Bytes, action: Action) -> Result<Bytes> {
    match action.0 {
        "indices:data/write/index" | "indices:data/write/update" | "indices:data/write/bulk" => {
            Ok(body)
        }
        _ => json::without_comments(body),
    }
}

/// Decompresses a body and releases the memory reserved for the compressed bytes.
async fn unpacked(
    raw: Bytes,
    permit: &mut Permit,
    unpack: impl FnOnce(Bytes, &mut Permit) -> Result<Bytes> + Send + 'static,
) -> Result<Bytes> {
    let packed = raw.len() as u64;
    let plain = transform(raw, permit, unpack).await?;
    permit.shrink(packed);
    Ok(plain)
}

/// HTTP's `deflate` requires a zlib header, but some clients send raw deflate data.
fn has_zlib_header(raw: &[u8]) -> bool {
    matches!(raw, [method, flags, ..] if method & 0x0f == 8 && u16::from_be_bytes([*method, *flags]).is_multiple_of(31))
}

/// Runs `work` on a body: inline if the body is small, otherwise on the blocking pool.
async fn transform(
    body: Bytes,
    permit: &mut Permit,
    work: impl FnOnce(Bytes, &mut Permit) -> Result<Bytes> + Send + 'static,
) -> Result<Bytes> {
    if body.len() < ON_POOL_FROM_BYTES {
        return work(body, permit);
    }
    let mut outer = permit.split();
    let (turned, inner) = blocking::run(move || {
        let turned = work(body, &mut outer)?;
        Ok((turned, outer))
    })
    .await?;
    permit.join(inner);
    Ok(turned)
}

/// Receives a whole body of at most `bytes_max` bytes. Reserves its memory on `permit` as it
/// arrives, so that a client cannot hold memory by declaring a length. A body that would not fit
/// now is not read.
///
/// # Errors
/// [`Error::ContentTooLong`], the in-flight memory limit, or a truncated or stalled body.
pub(crate) async fn receive<B>(
    headers: &HeaderMap,
    mut body: B,
    bytes_max: usize,
    permit: &mut Permit,
) -> Result<Bytes>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: std::fmt::Display,
{
    let declared = headers
        .get(CONTENT_LENGTH)
        .and_then(|length| length.to_str().ok()?.parse::<u64>().ok());
    if declared.is_some_and(|length| length > bytes_max as u64) {
        return Err(too_long(bytes_max));
    }
    declared
        .filter(|length| *length > 0)
        .map_or(Ok(()), |length| permit.check(length))?;
    let expected = declared
        .and_then(|length| usize::try_from(length).ok())
        .unwrap_or(bytes_max);
    let mut pace = Pace::new(clock::now());
    let mut first: Option<Bytes> = None;
    let mut gathered: Vec<u8> = Vec::new();
    loop {
        let Some(frame) = clock::timeout(pace.remaining(clock::now()), body.frame()).await else {
            return Err(Error::illegal_argument(
                "the request body did not arrive in time",
            ));
        };
        let Some(frame) = frame else { break };
        let frame = frame.map_err(|error| {
            Error::illegal_argument(format!("the request body cannot be read: {error}"))
        })?;
        let Ok(data) = frame.into_data() else {
            continue;
        };
        let length = first.as_ref().map_or(gathered.len(), Bytes::len) + data.len();
        if length > bytes_max {
            return Err(too_long(bytes_max));
        }
        permit.grow((length as u64).saturating_sub(permit.bytes()))?;
        pace.reached(length, clock::now());
        // A body of one frame, the usual case, is not copied.
        if first.is_none() && gathered.is_empty() {
            first = Some(data);
            continue;
        }
        if gathered.capacity() < length {
            gathered
                .reserve_exact(length.saturating_mul(2).min(expected).max(length) - gathered.len());
        }
        gathered.extend_from_slice(&first.take().unwrap_or_default());
        gathered.extend_from_slice(&data);
    }
    Ok(first.unwrap_or_else(|| gathered.into()))
}

/// Reads and discards the rest of a body. Returns whether the end was reached.
pub(crate) async fn drain<B>(body: &mut B) -> bool
where
    B: Body<Data = Bytes> + Unpin,
{
    // The declared length already exceeds the limit.
    if body.size_hint().lower() > DRAIN_BYTES_MAX as u64 {
        return false;
    }
    clock::timeout(DRAIN_WAIT_MAX, read_to_end(body))
        .await
        .unwrap_or(false)
}

async fn read_to_end<B>(body: &mut B) -> bool
where
    B: Body<Data = Bytes> + Unpin,
{
    let mut left = DRAIN_BYTES_MAX;
    while !body.is_end_stream() {
        match body.frame().await {
            None => return true,
            Some(Ok(frame)) => match left.checked_sub(frame.data_ref().map_or(0, Bytes::len)) {
                Some(rest) => left = rest,
                None => return false,
            },
            Some(Err(_)) => return false,
        }
    }
    true
}

fn unpack(
    mut decoder: impl std::io::Read,
    coding: &str,
    bytes_max: usize,
    permit: &mut Permit,
) -> Result<Bytes> {
    let mut plain = Vec::new();
    loop {
        permit.grow(UNPACKED_STEP_BYTES as u64)?;
        let read = decoder
            .by_ref()
            .take(UNPACKED_STEP_BYTES as u64)
            .read_to_end(&mut plain);
        let read = read.map_err(|error| {
            Error::illegal_argument(format!("the request body is not {coding}: {error}"))
        })?;
        if plain.len() > bytes_max {
            return Err(too_long(bytes_max));
        }
        if read < UNPACKED_STEP_BYTES {
            permit.shrink((UNPACKED_STEP_BYTES - read) as u64);
            return Ok(plain.into());
        }
    }
}

fn too_long(bytes_max: usize) -> Error {
    Error::ContentTooLong {
        reason: format!(
            "the request body is larger than http.max_content_length, {bytes_max} bytes"
        ),
    }
}

/// `source` with `source_content_type` carries a body for clients that cannot send one with GET.
fn from_parameter(params: &Params, permit: &mut Permit) -> Result<Read> {
    match (params.get("source"), params.get("source_content_type")) {
        (None, _) => Ok(Read::Body(Bytes::new())),
        // OpenSearch returns 500 here, but this is a client error.
        (Some(_), None) => Err(Error::illegal_argument(
            "source and source_content_type parameters are required",
        )),
        (Some(source), Some(kind)) => match Format::of_type(kind) {
            Some(format) => format
                .to_json(Bytes::from(source.to_owned()), permit)
                .map(Read::Body),
            None => Err(Error::illegal_argument(format!(
                "Unknown value for source_content_type [{kind}]"
            ))),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use flate2::Compression;
    use flate2::write::{DeflateEncoder, GzEncoder, ZlibEncoder};
    use http_body_util::Full;
    use std::convert::Infallible;
    use std::io::Write as _;
    use tandem_action::memory::RequestMemory;
    use tandem_common::Settings;
    use tandem_common::settings::catalogue::IN_FLIGHT_LIMIT;

    /// A body that must not be read.
    struct Untouched(SizeHint);

    impl Body for Untouched {
        type Data = Bytes;
        type Error = Infallible;

        fn poll_frame(
            self: Pin<&mut Self>,
            _: &mut Context<'_>,
        ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
            panic!("read although it was refused")
        }

        fn size_hint(&self) -> SizeHint {
            self.0
        }
    }

    fn headers(pairs: &[(&'static str, &'static str)]) -> HeaderMap {
        pairs
            .iter()
            .map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()))
            .collect()
    }

    async fn read_with(
        pairs: &[(&'static str, &'static str)],
        body: impl Into<Bytes>,
        query: &str,
    ) -> Result<Read> {
        let headers = headers(pairs);
        let mut permit = permit("1gb");
        let raw = receive(&headers, Full::new(body.into()), 1000, &mut permit).await?;
        read(
            &headers,
            raw,
            &Params::parse(query).unwrap(),
            1000,
            &mut permit,
        )
        .await
    }

    fn permit(limit: &str) -> Permit {
        let mut settings = Settings::new();
        settings.set(IN_FLIGHT_LIMIT.key, limit);
        RequestMemory::new(&settings)
            .unwrap()
            .enter(Action("test"), None)
    }

    fn gzipped(plain: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
        encoder.write_all(plain).unwrap();
        encoder.finish().unwrap()
    }

    #[tokio::test]
    async fn a_compressed_body_is_measured_after_decompression() {
        let json_gzip = [
            ("content-type", "application/json"),
            ("content-encoding", "gzip"),
        ];
        let Ok(Read::Body(plain)) = read_with(&json_gzip, gzipped(b"{\"a\":1}"), "").await else {
            panic!("not read")
        };
        assert_eq!(plain, "{\"a\":1}");
        let bomb = gzipped(&vec![b' '; 1_000_000]);
        assert!(bomb.len() < 2000);
        let unpack = async |bytes_max, limit| {
            let mut permit = permit(limit);
            permit.grow(bomb.len() as u64).unwrap();
            let outcome = read(
                &headers(&json_gzip),
                Bytes::from(bomb.clone()),
                &Params::default(),
                bytes_max,
                &mut permit,
            )
            .await;
            (outcome, permit.bytes())
        };
        assert!(matches!(
            unpack(2000, "1gb").await,
            (Err(Error::ContentTooLong { .. }), _)
        ));
        assert!(matches!(
            unpack(2_000_000, "1mb").await,
            (Err(Error::CircuitBreaking { .. }), _)
        ));
        assert!(
            matches!(unpack(2_000_000, "1gb").await, (Ok(Read::Body(plain)), 1_000_000) if plain.len() == 1_000_000)
        );
        assert!(read_with(&json_gzip, "not gzip", "").await.is_err());
    }

    #[tokio::test]
    async fn a_deflated_body_is_read_with_its_header_and_without() {
        let json_deflate = [
            ("content-type", "application/json"),
            ("content-encoding", "deflate"),
        ];
        let mut with_header = ZlibEncoder::new(Vec::new(), Compression::best());
        with_header.write_all(b"{\"a\":1}").unwrap();
        let mut without = DeflateEncoder::new(Vec::new(), Compression::best());
        without.write_all(b"{\"a\":1}").unwrap();
        for packed in [with_header.finish().unwrap(), without.finish().unwrap()] {
            let Ok(Read::Body(plain)) = read_with(&json_deflate, packed, "").await else {
                panic!("not read")
            };
            assert_eq!(plain, "{\"a\":1}");
        }
        assert!(read_with(&json_deflate, "{\"a\":1}", "").await.is_err());
    }

    #[tokio::test]
    async fn an_unread_body_is_drained_unless_it_is_long() {
        assert!(drain(&mut Full::new(Bytes::from_static(b"{}"))).await);
        assert!(drain(&mut Full::<Bytes>::default()).await);
        assert!(!drain(&mut Full::new(Bytes::from(vec![b' '; DRAIN_BYTES_MAX + 1]))).await);
    }

    #[tokio::test]
    async fn a_body_needs_a_supported_content_type() {
        for kind in [
            "application/json",
            "application/json; charset=utf-8",
            "application/x-ndjson",
        ] {
            assert!(
                matches!(
                    read_with(&[("content-type", kind)], "{}", "").await,
                    Ok(Read::Body(_))
                ),
                "{kind}"
            );
        }
        for kind in ["text/plain", "application/xml", ""] {
            assert!(
                matches!(
                    read_with(&[("content-type", kind)], "{}", "").await,
                    Ok(Read::Refused(_))
                ),
                "{kind}"
            );
        }
        assert!(matches!(
            read_with(&[("content-type", "text/plain")], "", "").await,
            Ok(Read::Body(_))
        ));
    }

    #[tokio::test]
    async fn a_parameter_may_carry_the_body() {
        let outcome = read_with(&[], "", "source={}&source_content_type=application/json").await;
        assert!(matches!(outcome, Ok(Read::Body(body)) if body == "{}"));
        assert!(matches!(
            read_with(&[], "", "source={}").await,
            Err(Error::IllegalArgument { .. })
        ));
    }

    #[tokio::test]
    async fn a_body_over_the_memory_limit_is_not_read() {
        let headers = headers(&[("content-length", "600")]);
        let outcome = receive(
            &headers,
            Untouched(SizeHint::with_exact(600)),
            1000,
            &mut permit("1kb"),
        )
        .await;
        assert!(matches!(
            outcome,
            Err(Error::CircuitBreaking {
                bytes_wanted: 1200,
                bytes_limit: 1024,
                ..
            })
        ));
        assert!(
            !drain(&mut Untouched(SizeHint::with_exact(
                DRAIN_BYTES_MAX as u64 + 1
            )))
            .await
        );
    }

    #[tokio::test]
    async fn a_body_of_unknown_length_is_counted_as_it_comes() {
        let mut permit = permit("1kb");
        let body = Full::new(Bytes::from(vec![b' '; 500]));
        assert_eq!(
            receive(&HeaderMap::new(), body, 1000, &mut permit)
                .await
                .unwrap()
                .len(),
            500
        );
        assert_eq!(permit.bytes(), 500);
        let more = Full::new(Bytes::from(vec![b' '; 600]));
        assert!(matches!(
            receive(&HeaderMap::new(), more, 1000, &mut permit).await,
            Err(Error::CircuitBreaking { .. })
        ));
    }

    #[tokio::test]
    async fn a_long_body_is_refused_by_its_header_alone() {
        let outcome = read_with(&[("content-length", "1001")], "", "").await;
        assert!(matches!(outcome, Err(Error::ContentTooLong { .. })));
    }
}
