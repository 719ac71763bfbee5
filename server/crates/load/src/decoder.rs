//! Decodes the chunks of a file.

use encoding_rs::{DecoderResult, Encoding, UTF_8, UTF_16LE};
use serde::{Deserialize, Serialize};
use tandem_common::{Error, Result, charset};

/// Stands for bytes that are not valid in the encoding. Unicode keeps this code point for such uses, so no text has it.
pub(crate) const MALFORMED: char = '\u{ffff}';
/// The first bytes of files that people mistake for text, and what to say about them.
const NOT_TEXT: [(&[u8], &str); 7] = [
    (b"PK\x03\x04", "a workbook or a ZIP archive; save it as CSV, or unpack it"),
    (b"\xd0\xcf\x11\xe0", "an Excel workbook; save it as CSV"),
    (b"PAR1", "a Parquet file; export it as CSV or JSON lines"),
    (b"\x28\xb5\x2f\xfd", "compressed with zstd; only gzip is unpacked"),
    (b"BZh9", "compressed with bzip2; only gzip is unpacked"),
    (b"\xfd7zXZ", "compressed with xz; only gzip is unpacked"),
    (b"\xff\xfe\0\0", "in UTF-32; save it as UTF-8"),
];

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Decoder {
    /// Unknown for as long as the file is ASCII.
    encoding: Option<String>,
    has_begun: bool,
    /// The end of the last chunk, which may be a part of a character.
    rest: Vec<u8>,
}

impl Decoder {
    pub(crate) fn encoding(&self) -> &str {
        self.encoding.as_deref().unwrap_or("UTF-8")
    }

    pub(crate) fn waiting_bytes(&self) -> usize {
        self.rest.len()
    }

    /// Appends the text of a chunk. The first chunk must be long enough to show the encoding.
    pub(crate) fn decode(&mut self, chunk: &[u8], is_last: bool, named: Option<&str>, text: &mut String) -> Result<()> {
        let mut bytes = std::mem::take(&mut self.rest);
        bytes.extend_from_slice(chunk);
        if !std::mem::replace(&mut self.has_begun, true) {
            self.begin(&mut bytes, named)?;
        }
        let known = self.encoding.as_deref().map(by_label).transpose()?.or_else(|| charset::guess(&bytes));
        self.encoding = known.map(|encoding| encoding.name().to_owned());
        let encoding = known.unwrap_or(UTF_8);
        if !is_last {
            self.rest = bytes.split_off(whole_characters(&bytes, encoding));
        }
        let (mut decoder, mut unread) = (encoding.new_decoder_without_bom_handling(), bytes.as_slice());
        loop {
            text.reserve(unread.len().min(1 << 20) + 16);
            let (result, read) = decoder.decode_to_string_without_replacement(unread, text, true);
            unread = &unread[read..];
            tandem_common::budget::tick();
            match result {
                DecoderResult::InputEmpty => return Ok(()),
                DecoderResult::OutputFull => {}
                DecoderResult::Malformed(..) => text.push(MALFORMED),
            }
        }
    }

    fn begin(&mut self, bytes: &mut Vec<u8>, named: Option<&str>) -> Result<()> {
        if let Some((_, what)) = NOT_TEXT.iter().find(|(magic, _)| bytes.starts_with(magic)) {
            return Err(Error::illegal_argument(format!("the file is {what}")));
        }
        let encoding = named.map(by_label).transpose()?.or_else(|| charset::of_head(bytes));
        if encoding.is_none() && charset::is_binary(bytes) {
            return Err(Error::illegal_argument("the file is not text"));
        }
        let marked = Encoding::for_bom(bytes);
        bytes.drain(..marked.map_or(0, |(_, length)| length));
        self.encoding = marked.map(|(encoding, _)| encoding).or(encoding).map(|encoding| encoding.name().to_owned());
        Ok(())
    }
}

fn by_label(label: &str) -> Result<&'static Encoding> {
    let usable = Encoding::for_label_no_replacement(label.as_bytes()).filter(|encoding| *encoding != encoding_rs::ISO_2022_JP);
    usable.ok_or_else(|| Error::illegal_argument(format!("the encoding {} is not supported", super::shown(label))))
}

/// Returns a length at which `bytes` can be cut between two characters.
fn whole_characters(bytes: &[u8], encoding: &'static Encoding) -> usize {
    if encoding.is_ascii_compatible() {
        // No such encoding has a byte below the digits within a character.
        return bytes.iter().rposition(|byte| *byte < b'0').map_or(0, |at| at + 1);
    }
    let even = bytes.len() & !1;
    let high_byte = even.checked_sub(if encoding == UTF_16LE { 1 } else { 2 }).map(|at| bytes[at]);
    if matches!(high_byte, Some(0xd8..=0xdb)) { even - 2 } else { even }
}
