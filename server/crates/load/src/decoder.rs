//! Decodes the chunks of a file.

use super::encoding::{self, FileEncoding};
use super::{Question, shown};
use encoding_rs::Encoding;
use serde::{Deserialize, Serialize};
use tandem_common::{Error, Result, charset};

/// Stands for bytes that are not valid in the encoding. Unicode keeps this code point for such
/// uses, so no text has it.
pub(crate) const MALFORMED: char = '\u{ffff}';
/// The first bytes of files that people mistake for text, and what to say about them.
const NOT_TEXT: [(&[u8], &str); 6] = [
    (b"%PDF-", "a PDF document"),
    (b"PAR1", "a Parquet file; export it as CSV or JSON lines"),
    (
        b"\x28\xb5\x2f\xfd",
        "compressed with zstd; only gzip is unpacked",
    ),
    (b"BZh9", "compressed with bzip2; only gzip is unpacked"),
    (b"\xfd7zXZ", "compressed with xz; only gzip is unpacked"),
    (b"\xff\xfe\0\0", "in UTF-32; save it as UTF-8"),
];
/// How many words show what a guessed encoding gives.
const WORDS_MAX: usize = 5;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Decoder {
    /// Unknown for as long as the file is ASCII.
    encoding: Option<String>,
    has_begun: bool,
    /// Whether the encoding is a guess other than UTF-8.
    is_guessed: bool,
    /// The end of the last chunk, which may be a part of a character.
    rest: Vec<u8>,
    /// The first words in a guessed encoding, each with a character that those before it lack.
    words: Vec<String>,
    /// Set if the guess is not certain.
    pub(crate) question: Option<Question>,
}

impl Decoder {
    pub(crate) fn encoding(&self) -> &str {
        self.encoding.as_deref().unwrap_or("UTF-8")
    }

    pub(crate) fn waiting_bytes(&self) -> usize {
        self.rest.len()
    }

    /// Appends the text of a chunk. The first chunk must be long enough to show the encoding.
    pub(crate) fn decode(
        &mut self,
        chunk: &[u8],
        is_last: bool,
        named: Option<&str>,
        text: &mut String,
    ) -> Result<()> {
        let mut bytes = std::mem::take(&mut self.rest);
        bytes.extend_from_slice(chunk);
        if !std::mem::replace(&mut self.has_begun, true) {
            self.begin(&mut bytes, named)?;
        }
        if !is_last {
            let length = FileEncoding::by_label(self.encoding())?.whole_characters(&bytes);
            self.rest = bytes.split_off(length);
        }

        if self.encoding.is_none()
            && let Some((guessed, question)) = encoding::guess(&bytes)
        {
            self.encoding = Some(guessed.name().to_owned());
            self.is_guessed = guessed != encoding_rs::UTF_8;
            self.question = question;
        }

        let start = text.len();
        FileEncoding::by_label(self.encoding())?.decode(&bytes, text);
        if self.is_guessed {
            self.add_words(&text[start..]);
        }
        Ok(())
    }

    fn add_words(&mut self, text: &str) {
        for word in text
            .split(|letter: char| letter.is_ascii() && !letter.is_ascii_alphanumeric())
            .filter(|word| !word.is_ascii())
        {
            if self.words.len() >= WORDS_MAX {
                return;
            }
            tandem_common::budget::tick();
            let word: String = word.chars().take(30).collect();
            if word.chars().any(|letter| {
                !letter.is_ascii() && !self.words.iter().any(|seen| seen.contains(letter))
            }) {
                self.words.push(word);
            }
        }
    }

    /// Says what a guessed encoding gives, unless a question does.
    pub(crate) fn describe_guess(&self) -> Option<String> {
        let words: Vec<String> = self.words.iter().map(|word| shown(word)).collect();
        (!words.is_empty() && self.question.is_none()).then(|| {
            format!(
                "the encoding is guessed: {} gives {}; --encoding names another",
                self.encoding(),
                words.join(", ")
            )
        })
    }

    fn begin(&mut self, bytes: &mut Vec<u8>, named: Option<&str>) -> Result<()> {
        if let Some((_, what)) = NOT_TEXT.iter().find(|(magic, _)| bytes.starts_with(magic)) {
            return Err(Error::illegal_argument(format!("the file is {what}")));
        }
        // Its header may have too few zeros to look binary.
        if matches!(bytes.get(257..265), Some(b"ustar\x0000" | b"ustar  \0")) {
            return Err(Error::illegal_argument(
                "the file is a tar archive; unpack it",
            ));
        }

        let named = named.map(FileEncoding::by_label).transpose()?;
        if let Some((marked, mark_length)) = Encoding::for_bom(bytes) {
            bytes.drain(..mark_length);
            self.encoding = Some(marked.name().to_owned());
        } else if let Some(named) = named {
            self.encoding = Some(named.name());
        } else if charset::is_binary(bytes) {
            return Err(Error::illegal_argument(
                "the file is not text; for UTF-16 without a byte order mark, pass --encoding utf-16le or utf-16be",
            ));
        }
        Ok(())
    }
}
