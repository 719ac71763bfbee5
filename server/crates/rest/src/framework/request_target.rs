//! Repairs HTTP/1 request targets that OpenSearch accepts but hyper rejects: those without a
//! leading slash, or with unescaped `"`, `<`, `>`.
//!
//! hyper responds to these with an empty 400 before any service sees them, so they are repaired in
//! the byte stream. That requires tracking the message framing, because a body must never change.
//! After anything unusual (HTTP/2, a malformed head, two lengths, trailers), the rest of the
//! connection is passed to hyper unchanged.

use bytes::{Buf as _, BytesMut};
use http::Uri;
use httparse::{EMPTY_HEADER, Header, Status};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use std::io;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncReadExt as _, ReadBuf};

const ESCAPED: &AsciiSet = &CONTROLS.add(b'"').add(b'<').add(b'>').add(b'`');
/// hyper's limit.
const HEADERS_MAX: usize = 100;
/// How much is read at once while a head is incomplete.
const READ_BYTES: usize = 8 << 10;
/// An incomplete head is held back up to this size.
const HELD_BYTES_MAX: usize = 64 << 10;
/// The value of `passing` that means the rest of the connection.
const ALL: u64 = u64::MAX;

/// The framing state of a connection.
#[derive(Default)]
pub(crate) struct TargetRepair {
    /// Read from the client, and not yet passed on.
    held: BytesMut,
    /// This many bytes pass unchanged before the next head or chunk begins.
    passing: u64,
    in_chunks: bool,
}

impl TargetRepair {
    /// Reads from `stream`, with the targets repaired.
    pub(crate) fn poll_read(
        &mut self,
        stream: &mut (impl AsyncRead + Unpin),
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        while self.passing == 0 {
            self.passing = match self.next_part() {
                Some(bytes) => bytes,
                None if self.held.len() > HELD_BYTES_MAX => ALL,
                None => {
                    self.held.reserve(READ_BYTES);
                    if ready!(pin!(stream.read_buf(&mut self.held)).poll(context))? == 0 {
                        ALL
                    } else {
                        0
                    }
                }
            };
        }
        let before = buffer.filled().len();
        if self.held.is_empty() {
            ready!(Pin::new(&mut stream.take(self.passing)).poll_read(context, buffer))?;
        } else {
            let count = self
                .held
                .len()
                .min(buffer.remaining())
                .min(usize::try_from(self.passing).unwrap_or(usize::MAX));
            buffer.put_slice(&self.held[..count]);
            self.held.advance(count);
        }
        self.passing -= (buffer.filled().len() - before) as u64;
        Poll::Ready(Ok(()))
    }

    /// The length of the request or chunk that `held` begins with; `None` until that is known.
    fn next_part(&mut self) -> Option<u64> {
        self.held.first()?;
        if self.in_chunks {
            self.next_chunk()
        } else {
            self.next_request()
        }
    }

    fn next_request(&mut self) -> Option<u64> {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let mut request = httparse::Request::new(&mut headers);
        let mut head_bytes = match request.parse(&self.held) {
            Ok(Status::Complete(bytes)) => bytes,
            Ok(Status::Partial) => return None,
            Err(_) => return Some(ALL),
        };
        let body = Body::announced_by(request.headers);
        let target = request.path.unwrap_or("/");
        if let Some(better) = repaired(target) {
            let start = memchr::memchr(b' ', &self.held)? + 1;
            head_bytes = head_bytes - target.len() + better.len();
            self.held = [
                &self.held[..start],
                better.as_bytes(),
                &self.held[start + target.len()..],
            ]
            .concat()
            .as_slice()
            .into();
        }
        self.in_chunks = matches!(body, Some(Body::Chunked));
        Some(match body {
            Some(Body::Sized(bytes)) => bytes.saturating_add(head_bytes as u64),
            Some(Body::Chunked) => head_bytes as u64,
            None => ALL,
        })
    }

    fn next_chunk(&mut self) -> Option<u64> {
        let (line_bytes, size) = match httparse::parse_chunk_size(&self.held) {
            Ok(Status::Complete(found)) => found,
            Ok(Status::Partial) => return None,
            Err(_) => return Some(ALL),
        };
        if size == 0 && self.held.get(line_bytes..line_bytes + 2)? != b"\r\n" {
            return Some(ALL);
        }
        self.in_chunks = size > 0;
        Some(size.saturating_add(line_bytes as u64 + 2))
    }
}

enum Body {
    Sized(u64),
    Chunked,
}

impl Body {
    /// Returns the body framing that the headers declare; `None` if it is ambiguous.
    fn announced_by(headers: &[Header<'_>]) -> Option<Self> {
        let is_length = |header: &Header<'_>| header.name.eq_ignore_ascii_case("content-length");
        let mut framing = headers.iter().filter(|header| {
            is_length(header) || header.name.eq_ignore_ascii_case("transfer-encoding")
        });
        match (framing.next(), framing.next()) {
            (None, _) => Some(Body::Sized(0)),
            (Some(header), None) if is_length(header) => str::from_utf8(header.value)
                .ok()?
                .parse()
                .ok()
                .map(Body::Sized),
            (Some(header), None) => header
                .value
                .eq_ignore_ascii_case(b"chunked")
                .then_some(Body::Chunked),
            (Some(_), Some(_)) => None,
        }
    }
}

/// Returns the repaired target, or `None` if it needs no repair.
fn repaired(target: &str) -> Option<String> {
    if target.starts_with('/') {
        return target
            .contains(['"', '<', '>', '`'])
            .then(|| utf8_percent_encode(target, ESCAPED).to_string());
    }
    let is_absolute = target
        .parse::<Uri>()
        .is_ok_and(|uri| uri.scheme().is_some());
    (!is_absolute).then(|| format!("/{}", utf8_percent_encode(target, ESCAPED)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::AsyncWriteExt as _;

    /// Asserts that `sent` is repaired to `expected`, however it is split into reads.
    async fn assert_arrives(sent: &str, expected: &str) {
        for piece in 1..=sent.len() {
            let (mut client, mut server) = tokio::io::duplex(piece);
            let mut repair = TargetRepair::default();
            let mut room = [0; 1024];
            let mut buffer = ReadBuf::new(&mut room);
            let read = async {
                let mut before = usize::MAX;
                while std::mem::replace(&mut before, buffer.filled().len()) != buffer.filled().len()
                {
                    std::future::poll_fn(|context| {
                        repair.poll_read(&mut server, context, &mut buffer)
                    })
                    .await
                    .unwrap();
                }
            };
            tokio::join!(
                async move { client.write_all(sent.as_bytes()).await.unwrap() },
                read
            );
            assert_eq!(
                String::from_utf8_lossy(buffer.filled()),
                expected,
                "in pieces of {piece}"
            );
        }
    }

    const BARE: &str = "GET a HTTP/1.1\r\n\r\n";

    #[tokio::test]
    async fn every_target_of_a_connection_is_repaired_and_no_body() {
        let requests = |slash: &str| {
            let size = BARE.len();
            format!(
                "PUT {slash}a HTTP/1.1\r\nContent-Length: {size}\r\n\r\n{BARE}\r\n\
                 PUT {slash}b HTTP/1.1\r\nTransfer-Encoding: Chunked\r\n\r\n{size:x};x=y\r\n{BARE}\r\n0\r\n\r\n\
                 GET http://host/c HTTP/1.1\r\n\r\nGET {slash}?q=http://d HTTP/1.1\r\n\r\n"
            )
        };
        assert_arrives(&requests(""), &requests("/")).await;
    }

    #[tokio::test]
    async fn nothing_changes_once_the_framing_is_in_doubt() {
        for doubtful in [
            "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
            "PUT / HTTP/1.1\r\ncontent-length: 0\r\ntransfer-encoding: chunked\r\n\r\n",
            "PUT / HTTP/1.1\r\ncontent-length: 18446744073709551615\r\n\r\n",
            "PUT / HTTP/1.1\r\ntransfer-encoding: chunked\r\n\r\n0\r\ntrailer: x\r\n\r\n",
        ] {
            let sent = format!("{doubtful}{BARE}");
            assert_arrives(&sent, &sent).await;
        }
        assert_arrives("GET a HT", "GET a HT").await;
    }
}
