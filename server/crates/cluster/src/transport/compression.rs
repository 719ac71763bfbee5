//! Compresses and expands the messages in the body of a gRPC call, with Zstandard, in gRPC's own
//! framing.
//!
//! tonic can do this too, but on the threads that serve the network, for messages of any size, and
//! unknown to any budget. Here a large message goes to the blocking pool, and one that is small or
//! does not shrink is sent as it is. Each message is one frame that states its size, so the limits
//! are checked before memory is allocated. It has a checksum, because one flipped bit would change
//! many documents.

use super::{MESSAGE_BYTES_MAX, status};
use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use http::{HeaderMap, HeaderValue};
use http_body::{Body as _, Frame};
use http_body_util::{BodyExt as _, StreamBody};
use std::sync::{Arc, LazyLock};
use std::time::Duration;
use tandem_common::budget::{self, Breaker, Budget, Reservation};
use tandem_common::{Error, Result, blocking, wait_until};
use tonic::Status;
use tonic::body::Body;

/// The header that names the compression of a body.
const ENCODING: &str = "grpc-encoding";
/// The header that lists the compressions that a caller reads.
pub(super) const ACCEPTED: &str = "grpc-accept-encoding";
/// The name of Zstandard in both.
const ZSTD: &str = "zstd";

/// Before each message: a flag, and its length in four bytes.
const PREFIX_BYTES: usize = 5;
const PLAIN: u8 = 0;
const COMPRESSED: u8 = 1;

/// The fastest level of Zstandard that still codes entropy. Higher ones gain little on documents.
const LEVEL: i32 = 1;
/// A smaller message, such as a heartbeat or a vote, has too little to gain.
const COMPRESSED_BYTES_MIN: usize = 256;
/// Work on a message of this size takes about as long as a hand-off to another thread.
const INLINE_BYTES_MAX: usize = 32 << 10;

/// While a node is expanding more than this, further large messages wait. Their budgets cannot see
/// memory that is not allocated yet.
const EXPANDING_BYTES_MAX: u64 = 64 << 20;
/// How often a message that waits looks for room, and for how long.
const ROOM_INTERVAL: Duration = Duration::from_millis(5);
const ROOM_LIMIT: Duration = Duration::from_secs(60);

/// The large messages that are being expanded. A semaphore would hand its permits to a stream that
/// nobody reads, and so stall the others.
static EXPANDING: LazyLock<Arc<Breaker>> = LazyLock::new(Arc::default);

/// Whether the caller of a request reads Zstandard. If so, its list of compressions is removed, so
/// that tonic applies none of its own.
pub fn take_acceptance(headers: &mut HeaderMap) -> bool {
    let listed = headers
        .get(ACCEPTED)
        .and_then(|value| value.to_str().ok())
        .unwrap_or_default();
    listed.split(',').any(|name| name.trim() == ZSTD) && headers.remove(ACCEPTED).is_some()
}

/// Compresses the messages of `body`, and says so in its `headers`.
pub fn compressed(headers: &mut HeaderMap, body: Body) -> Body {
    // A refusal has its status in the headers, which must end the stream.
    if body.is_end_stream() {
        return body;
    }
    headers.insert(ENCODING, HeaderValue::from_static(ZSTD));
    converted(body, Conversion::Compress)
}

/// Expands the messages of `body` if its `headers` name Zstandard. A message that does not fit the
/// budget fails the call. A read that polls the body is also stopped by its own budget, as at any
/// large allocation.
pub fn expanded(headers: &mut HeaderMap, body: Body, budget: impl FnOnce() -> Budget) -> Body {
    if headers.get(ENCODING).is_none_or(|name| name != ZSTD) {
        return body;
    }
    headers.remove(ENCODING);
    converted(body, Conversion::Expand(budget()))
}

enum Conversion {
    Compress,
    Expand(Budget),
}

fn converted(body: Body, conversion: Conversion) -> Body {
    let messages = Messages {
        body,
        conversion,
        unread: Bytes::new(),
        partial: BytesMut::new(),
    };
    Body::new(StreamBody::new(futures::stream::try_unfold(
        messages,
        Messages::next,
    )))
}

/// A body that is read message by message. A message includes its prefix.
struct Messages {
    body: Body,
    conversion: Conversion,
    /// What is left of the last frame of the body.
    unread: Bytes,
    /// The start of a message that spans frames.
    partial: BytesMut,
}

impl Messages {
    /// Returns the next message, converted, or the trailers.
    async fn next(mut self) -> std::result::Result<Option<(Frame<Bytes>, Self)>, Status> {
        let failed = |error: Error| status::from_error(&error);
        loop {
            if let Some(message) = self.take_whole().map_err(failed)? {
                let message = match &self.conversion {
                    Conversion::Compress => compress(message).await,
                    Conversion::Expand(budget) => expand(message, budget.clone()).await,
                };
                return Ok(Some((Frame::data(message.map_err(failed)?), self)));
            }
            let frame = self.body.frame().await.transpose()?;
            match frame.map(Frame::into_data) {
                Some(Ok(data)) => self.unread = data,
                Some(Err(trailers)) => return Ok(Some((trailers, self))),
                None if self.partial.is_empty() => return Ok(None),
                None => return Err(failed(unreadable("it is cut off"))),
            }
        }
    }

    /// Returns the next message if all of it has arrived. One that lies within a frame is not
    /// copied.
    fn take_whole(&mut self) -> Result<Option<Bytes>> {
        if self.partial.is_empty()
            && let Some(length) = length_of(&self.unread)?
            && length <= self.unread.len()
        {
            return Ok(Some(self.unread.split_to(length)));
        }
        loop {
            let missing = length_of(&self.partial)?.unwrap_or(PREFIX_BYTES) - self.partial.len();
            if missing == 0 {
                return Ok(Some(std::mem::take(&mut self.partial).freeze()));
            }
            if self.unread.is_empty() {
                return Ok(None);
            }
            let piece = self.unread.split_to(missing.min(self.unread.len()));
            self.partial.reserve(missing);
            self.partial.extend_from_slice(&piece);
        }
    }
}

/// Returns the length of the message that `bytes` begin with, once they hold its prefix.
fn length_of(bytes: &[u8]) -> Result<Option<usize>> {
    let Some([_flag, length @ ..]) = bytes.first_chunk::<PREFIX_BYTES>() else {
        return Ok(None);
    };
    Ok(Some(
        PREFIX_BYTES + within_limit(u32::from_be_bytes(*length).into())?,
    ))
}

fn within_limit(bytes: u64) -> Result<usize> {
    let allowed = usize::try_from(bytes)
        .ok()
        .filter(|bytes| *bytes <= MESSAGE_BYTES_MAX);
    allowed.ok_or_else(|| {
        unreadable(format!(
            "it has {bytes} bytes, and the limit is {MESSAGE_BYTES_MAX}"
        ))
    })
}

fn unreadable(why: impl std::fmt::Display) -> Error {
    Error::unreachable(format!("a message cannot be read: {why}"))
}

/// Returns a buffer that holds a prefix, and has room for the `length` bytes that it announces.
fn prefixed(flag: u8, length: usize) -> Vec<u8> {
    let mut message = Vec::with_capacity(PREFIX_BYTES + length);
    message.put_u8(flag);
    message.put_u32(length as u32);
    message
}

async fn compress(message: Bytes) -> Result<Bytes> {
    let length = message.len() - PREFIX_BYTES;
    if length < COMPRESSED_BYTES_MIN {
        return Ok(message);
    }
    let work = move || {
        let frame = checked_frame(&message[PREFIX_BYTES..])
            .map_err(|error| Error::internal(format!("cannot compress: {error}")))?;
        if frame.len() >= length {
            return Ok(message);
        }
        let mut smaller = prefixed(COMPRESSED, frame.len());
        smaller.extend_from_slice(&frame);
        Ok(Bytes::from(smaller))
    };
    run(length, work).await
}

fn checked_frame(content: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut compressor = zstd::bulk::Compressor::new(LEVEL)?;
    compressor.include_checksum(true)?;
    compressor.compress(content)
}

async fn expand(message: Bytes, budget: Budget) -> Result<Bytes> {
    if message[0] != COMPRESSED {
        return Ok(message);
    }
    let mut frame = message;
    frame.advance(PREFIX_BYTES);
    let stated = zstd::zstd_safe::get_frame_content_size(&frame)
        .ok()
        .flatten();
    let length = within_limit(stated.ok_or_else(|| unreadable("it does not state its size"))?)?;
    let bytes = length.max(frame.len());
    let room = if bytes > INLINE_BYTES_MAX {
        Some(room_for(length as u64).await?)
    } else {
        None
    };
    budget.enter(|| budget::require(length as u64))?;
    budget::reserve(length);
    let work = move || {
        let _room = room;
        let mut plain = prefixed(PLAIN, length);
        plain.resize(PREFIX_BYTES + length, 0);
        // Zstandard refuses content of another size than the stated one.
        zstd::bulk::decompress_to_buffer(&frame, &mut plain[PREFIX_BYTES..]).map_err(unreadable)?;
        Ok(Bytes::from(plain))
    };
    // A plain message is allocated by the task of its connection, and its reader adopts it. This
    // one would otherwise be charged twice.
    run(bytes, move || budget::unstoppable(work)).await
}

/// Waits for room to expand `bytes`. Room is held only by work that runs, and a large message gets
/// it as soon as a small one would.
async fn room_for(bytes: u64) -> Result<Reservation> {
    let room = Reservation::new(&EXPANDING);
    let has_room = wait_until(ROOM_INTERVAL, ROOM_LIMIT, || {
        room.grow(bytes, EXPANDING_BYTES_MAX + bytes).is_ok()
    })
    .await;
    has_room.then_some(room).ok_or_else(|| Error::Timeout {
        reason: "a message has waited too long to be expanded".into(),
    })
}

async fn run(bytes: usize, work: impl FnOnce() -> Result<Bytes> + Send + 'static) -> Result<Bytes> {
    if bytes <= INLINE_BYTES_MAX {
        blocking::here(work)
    } else {
        blocking::run(work).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt as _;
    use tandem_common::budget::Limits;

    fn message(flag: u8, content: &[u8]) -> Vec<u8> {
        [prefixed(flag, content.len()).as_slice(), content].concat()
    }

    fn frame_of(content: &[u8]) -> Vec<u8> {
        checked_frame(content).unwrap()
    }

    fn body_of(bytes: &[u8], frame_bytes: usize) -> Body {
        let frames: Vec<_> = bytes
            .chunks(frame_bytes)
            .map(|piece| Ok::<_, Status>(Frame::data(Bytes::copy_from_slice(piece))))
            .collect();
        Body::new(StreamBody::new(futures::stream::iter(frames)))
    }

    async fn bytes_of(body: Body) -> Result<Bytes> {
        body.collect()
            .await
            .map(|all| all.to_bytes())
            .map_err(|status| status::to_error(&status, "h:1"))
    }

    #[tokio::test]
    async fn messages_arrive_as_they_were_sent_however_the_stream_is_cut() {
        let no_repeats: Vec<u8> = (0..=u8::MAX).collect();
        let contents = [
            Vec::new(),
            b"small".to_vec(),
            b"inline ".repeat(100),
            no_repeats,
            b"on the pool ".repeat(10_000),
        ];
        let sent: Vec<u8> = contents
            .iter()
            .flat_map(|content| message(PLAIN, content))
            .collect();
        for frame_bytes in [1, 7, 16 << 10, sent.len()] {
            let mut headers = HeaderMap::new();
            let wire = bytes_of(compressed(&mut headers, body_of(&sent, frame_bytes)))
                .await
                .unwrap();
            assert!(wire.len() < sent.len() / 100, "{}", wire.len());
            let arrived = bytes_of(expanded(
                &mut headers,
                body_of(&wire, frame_bytes),
                Budget::default,
            ))
            .await
            .unwrap();
            assert!(
                arrived == sent && headers.is_empty(),
                "frames of {frame_bytes}"
            );
        }
    }

    #[tokio::test]
    async fn a_message_that_is_damaged_or_too_large_fails_its_call() {
        let small = frame_of(&[7; 1_000]);
        // The magic number, and a header whose only field is the size in eight bytes.
        let boasting = [
            b"\x28\xb5\x2f\xfd\xe0".as_slice(),
            &(MESSAGE_BYTES_MAX as u64 + 1).to_le_bytes(),
        ]
        .concat();
        let limits = Limits {
            request: 1 << 20,
            total: u64::MAX,
            resident: u64::MAX,
            step: None,
        };
        for (wire, expected) in [
            (message(COMPRESSED, b"no frame"), "does not state its size"),
            (message(COMPRESSED, &boasting), "the limit is"),
            (vec![PLAIN, 0xff, 0xff, 0xff, 0xff], "the limit is"),
            (
                message(COMPRESSED, &small[..small.len() - 1]),
                "cannot be read",
            ),
            (message(COMPRESSED, &small.repeat(2)), "cannot be read"),
            (prefixed(COMPRESSED, 10), "cut off"),
            (
                message(COMPRESSED, &frame_of(&vec![7; 2 << 20])),
                "too large",
            ),
        ] {
            let error = bytes_of(converted(
                body_of(&wire, 100),
                Conversion::Expand(Budget::new(limits)),
            ))
            .await
            .unwrap_err();
            assert!(error.to_string().contains(expected), "{expected}: {error}");
        }
    }

    #[tokio::test]
    async fn a_flipped_bit_never_changes_what_arrives() {
        let text: String = (0..100)
            .map(|number| format!(r#"{{"order":{number}}}"#))
            .collect();
        let sent = message(PLAIN, text.as_bytes());
        let wire = compress(sent.clone().into()).await.unwrap();
        assert_eq!(wire[0], COMPRESSED);
        for bit in PREFIX_BYTES * 8..wire.len() * 8 {
            let mut damaged = wire.to_vec();
            damaged[bit / 8] ^= 1 << (bit % 8);
            let arrived = expand(damaged.into(), Budget::default()).await;
            assert!(
                arrived.ok().is_none_or(|arrived| arrived == sent),
                "bit {bit}"
            );
        }
    }

    #[tokio::test]
    async fn only_a_large_message_waits_while_much_is_being_expanded() {
        let small = vec![7; 1_000];
        let large = vec![7; 1 << 20];
        let expanding = |content: &[u8]| {
            Box::pin(expand(
                message(COMPRESSED, &frame_of(content)).into(),
                Budget::default(),
            ))
        };
        let others = Reservation::new(&EXPANDING);
        others.grow(EXPANDING_BYTES_MAX + 1, u64::MAX).unwrap();
        let mut waiting = expanding(&large);
        assert!(waiting.as_mut().now_or_never().is_none() && EXPANDING.stats(0).refused > 0);
        assert_eq!(expanding(&small).await.unwrap(), message(PLAIN, &small));
        drop(others);
        assert_eq!(waiting.await.unwrap(), message(PLAIN, &large));
    }

    #[test]
    fn a_caller_that_reads_only_gzip_is_left_to_tonic() {
        for (listed, is_accepted) in [
            ("zstd", true),
            ("gzip, zstd", true),
            ("gzip,identity", false),
            ("zstd2", false),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert(ACCEPTED, HeaderValue::from_static(listed));
            assert_eq!(
                (take_acceptance(&mut headers), headers.is_empty()),
                (is_accepted, is_accepted),
                "{listed}"
            );
        }
    }
}
