//! E-mail and mailboxes in the `mbox` format: subject, addresses, body and attached files.
//!
//! The library parses headers and decodes bodies. Its own walk through the parts is not used: it
//! has no bound on their nesting.

use super::extracted::{Extracted, encrypted, unreadable};
use super::{html, read_file};
use encoding_rs::{Encoding, UTF_8};
use mail_parser::decoders::base64::base64_decode;
use mail_parser::decoders::quoted_printable::quoted_printable_decode;
use mail_parser::{Addr, Message, MessageParser, MimeHeaders as _};
use std::borrow::Cow;
use tandem_common::charset::guess;
use tandem_common::{Result, budget};

/// The size of the headers of one part, which the library parses in one step.
const HEAD_BYTES_MAX: usize = 1 << 20;
/// Headers that only messages have. The usual ones also begin memos and YAML, so they tell only
/// with an address or with parts.
const TELLING_HEADERS: [&str; 4] = ["received", "message-id", "mime-version", "return-path"];
const USUAL_HEADERS: [&str; 5] = ["from", "to", "subject", "date", "content-type"];
/// The line that begins a message in a mailbox.
const MAILBOX_START: &[u8] = b"From ";

fn lines(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes
        .split_inclusive(|byte| *byte == b'\n')
        .inspect(|line| budget::spend(1 + line.len() / 256))
}

fn is_empty_line(line: &[u8]) -> bool {
    matches!(line, b"\n" | b"\r\n")
}

/// Removes a byte order mark, and the line that begins a message in a mailbox.
fn message_of(bytes: &[u8]) -> &[u8] {
    let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
    if bytes.starts_with(MAILBOX_START) {
        &bytes[lines(bytes).next().map_or(0, <[u8]>::len)..]
    } else {
        bytes
    }
}

/// Whether a file begins with nothing but headers, and with those of a message.
pub(super) fn is_mail(bytes: &[u8]) -> bool {
    let mut is_told = false;
    let mut known = 0;
    let head = message_of(&bytes[..bytes.len().min(HEAD_BYTES_MAX)]);
    for line in lines(head)
        .take_while(|line| !is_empty_line(line))
        .filter(|line| !matches!(line, [b' ' | b'\t', ..]))
    {
        let name = line
            .iter()
            .position(|byte| *byte == b':')
            .map(|colon| &line[..colon]);
        let Some(name) =
            name.filter(|name| name.iter().all(u8::is_ascii_graphic) && !name.starts_with(b"<"))
        else {
            return false;
        };
        let is = |header: &str| header.as_bytes().eq_ignore_ascii_case(name);
        if is("content-type")
            && line[name.len() + 1..]
                .trim_ascii_start()
                .starts_with(b"multipart/")
        {
            return true;
        }
        is_told |= TELLING_HEADERS.into_iter().any(is) || (is("from") && line.contains(&b'@'));
        known += usize::from(TELLING_HEADERS.into_iter().chain(USUAL_HEADERS).any(is));
    }
    is_told && known > 1
}

pub(super) fn read(bytes: &[u8], out: &mut Extracted) -> Result<()> {
    if !bytes.starts_with(MAILBOX_START) {
        "message/rfc822".clone_into(&mut out.content_type);
        return message(message_of(bytes), out);
    }
    let mut starts = Vec::new();
    let mut at = 0;
    for line in lines(bytes) {
        // A body may have such a line too, but no headers after it.
        if line.starts_with(MAILBOX_START) && is_mail(&bytes[at..]) {
            starts.push(at);
        }
        at += line.len();
    }
    (if starts.len() > 1 {
        "application/mbox"
    } else {
        "message/rfc822"
    })
    .clone_into(&mut out.content_type);
    for (start, end) in starts.iter().zip(starts.iter().skip(1).chain([&at])) {
        let one = message_of(&bytes[*start..*end]);
        match *start {
            _ if out.is_full() => break,
            0 => message(one, out)?,
            _ => out.embed("", |inner| message(one, inner))?,
        }
    }
    Ok(())
}

fn message(bytes: &[u8], out: &mut Extracted) -> Result<()> {
    let part = Part::of(bytes)?;
    if let Some(headers) = &part.headers {
        headers
            .subject()
            .unwrap_or_default()
            .clone_into(&mut out.title);
        out.author = headers
            .from()
            .and_then(|from| from.first())
            .map(address)
            .unwrap_or_default();
        out.keywords = headers
            .keywords()
            .as_text_list()
            .unwrap_or_default()
            .join(", ");
        let date = headers
            .date()
            .filter(|date| date.is_valid())
            .and_then(|date| jiff::Timestamp::from_second(date.to_timestamp()).ok());
        out.date = date.map(|date| date.to_string()).unwrap_or_default();
        out.push_line(headers.subject().unwrap_or_default());
        for list in [headers.from(), headers.to(), headers.cc()]
            .into_iter()
            .flatten()
        {
            out.push_line(&list.iter().map(address).collect::<Vec<_>>().join(", "));
        }
    }
    part.embed_in(out)
}

fn address(address: &Addr<'_>) -> String {
    name_and_address(
        address.name().unwrap_or_default(),
        address.address().unwrap_or_default(),
    )
}

/// Returns `name <address>`, or the one that is not empty.
pub(super) fn name_and_address(name: &str, address: &str) -> String {
    match (name, address) {
        ("", only) | (only, "") => only.to_owned(),
        _ => format!("{name} <{address}>"),
    }
}

/// A message or one of its parts.
struct Part<'a> {
    headers: Option<Message<'a>>,
    /// As it is transferred.
    body: &'a [u8],
}

impl<'a> Part<'a> {
    fn of(bytes: &'a [u8]) -> Result<Self> {
        let head: usize = lines(bytes)
            .take_while(|line| !is_empty_line(line))
            .map(<[u8]>::len)
            .sum();
        if head > HEAD_BYTES_MAX {
            return Err(unreadable(format!(
                "the headers of a message have more than [{HEAD_BYTES_MAX}] bytes"
            )));
        }
        let (head, body) =
            bytes.split_at(head + lines(&bytes[head..]).next().map_or(0, <[u8]>::len));
        budget::spend(64 + head.len());
        Ok(Part {
            headers: MessageParser::new().parse_headers(head),
            body,
        })
    }

    fn content_type(&self) -> Option<(&str, &str)> {
        self.headers
            .as_ref()?
            .content_type()
            .map(|found| (found.ctype(), found.subtype().unwrap_or_default()))
    }

    fn parameter(&self, name: &str) -> Option<&str> {
        self.headers.as_ref()?.content_type()?.attribute(name)
    }

    fn embed_in(&self, out: &mut Extracted) -> Result<()> {
        let name = self
            .headers
            .as_ref()
            .and_then(|headers| headers.attachment_name())
            .unwrap_or_default();
        out.embed(name, |inner| self.read(inner))
    }

    fn read(&self, out: &mut Extracted) -> Result<()> {
        let body = self.decoded(out);
        match self.content_type().unwrap_or(("text", "plain")) {
            ("multipart", "encrypted") | ("application", "pkcs7-mime" | "x-pkcs7-mime") => {
                Err(encrypted())
            }
            ("application", "pkcs7-signature" | "x-pkcs7-signature" | "pgp-signature") => Ok(()),
            ("multipart", kind) => self.multipart(&body, kind, out),
            ("message", "rfc822" | "global") => message(message_of(&body), out),
            ("text", kind @ ("plain" | "html")) => {
                let text = self.encoding(&body).decode(&body).0;
                match kind {
                    "html" => html::read(&text, out),
                    _ => out.push(&text),
                }
                Ok(())
            }
            _ => read_file(&body, out),
        }
    }

    /// Programs call text ASCII that is not.
    fn encoding(&self, body: &[u8]) -> &'static Encoding {
        let label = self
            .parameter("charset")
            .filter(|label| !label.eq_ignore_ascii_case("us-ascii"));
        label
            .and_then(|label| Encoding::for_label_no_replacement(label.as_bytes()))
            .or_else(|| guess(body))
            .unwrap_or(UTF_8)
    }

    fn decoded(&self, out: &mut Extracted) -> Cow<'a, [u8]> {
        let encoding = self
            .headers
            .as_ref()
            .and_then(|headers| headers.content_transfer_encoding())
            .unwrap_or_default();
        match encoding.trim().to_ascii_lowercase().as_str() {
            "base64" => Cow::Owned(base64_decode(self.body).unwrap_or_else(|| {
                out.note_damage("the base64 of a part is damaged");
                Vec::new()
            })),
            "quoted-printable" => Cow::Owned(unquoted(self.body)),
            _ => Cow::Borrowed(self.body),
        }
    }

    fn multipart(&self, body: &[u8], kind: &str, out: &mut Extracted) -> Result<()> {
        let parts = split(body, self.parameter("boundary").unwrap_or_default());
        if parts.is_empty() {
            return Err(unreadable("a message lacks the boundary between its parts"));
        }
        // Of alternatives the last is the richest, and the first may only say so.
        let order = (0..parts.len()).map(|number| {
            if kind == "alternative" {
                parts.len() - 1 - number
            } else {
                number
            }
        });
        for bytes in order.map(|number| parts[number]) {
            if out.is_full() || (kind == "alternative" && out.chars() > 0) {
                break;
            }
            match Part::of(bytes)? {
                // An invitation has its text before its calendar.
                part if kind == "alternative"
                    && parts.len() > 1
                    && part.content_type() == Some(("text", "calendar")) => {}
                part if kind == "digest" && part.content_type().is_none() => {
                    out.embed("", |inner| message(part.body, inner))?
                }
                part => part.embed_in(out)?,
            }
        }
        Ok(())
    }
}

/// Decodes line by line, so that a stray `=` leaves only its own line as it is.
fn unquoted(body: &[u8]) -> Vec<u8> {
    lines(body)
        .flat_map(|line| quoted_printable_decode(line).unwrap_or_else(|| line.to_vec()))
        .collect()
}

/// Returns the parts between the lines of a boundary. The last line may be missing.
fn split<'b>(body: &'b [u8], boundary: &str) -> Vec<&'b [u8]> {
    let mut parts = Vec::new();
    let mut start = None;
    let mut at = 0;
    for line in lines(body) {
        let rest = line
            .strip_prefix(b"--")
            .and_then(|rest| rest.strip_prefix(boundary.as_bytes()))
            .map(<[u8]>::trim_ascii);
        if let Some(rest @ (b"" | b"--")) = rest {
            // The line break before a boundary belongs to it.
            let part = start.map(|start: usize| &body[start..at]);
            parts.extend(part.map(|part| {
                part.strip_suffix(b"\r\n")
                    .or(part.strip_suffix(b"\n"))
                    .unwrap_or(part)
            }));
            if !rest.is_empty() {
                return parts;
            }
            start = Some(at + line.len());
        }
        at += line.len();
    }
    parts.extend(start.map(|start| &body[start..]));
    parts
}
