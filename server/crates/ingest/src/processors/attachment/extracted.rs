//! What is taken from a file, and the limits on taking it.

use encoding_rs::{
    BIG5, EUC_JP, EUC_KR, Encoding, GBK, ISO_2022_JP, KOI8_R, MACINTOSH, SHIFT_JIS, UTF_8,
    UTF_16LE, WINDOWS_1252,
};
use std::cell::Cell;
use std::fmt::Display;
use std::io::{self, Read, Seek, SeekFrom};
use std::rc::Rc;
use tandem_common::{Error, Result, budget};

/// The total size of the parts of one file that are unpacked and read.
const UNPACKED_BYTES_MAX: usize = 128 << 20;

/// The depth of files within files, and of the parts of a message.
const NESTING_MAX: usize = 32;
/// What each part or file within a file counts as unpacked, so that their number has a bound.
const PART_BYTES: usize = 4 << 10;
const NOTES_MAX: usize = 10;
const NOTE_CHARS_MAX: usize = 300;

/// The text and the properties of a file. A property that the file lacks is empty.
#[derive(Default)]
pub(super) struct Extracted {
    content: String,
    /// In UTF-16 code units, as OpenSearch counts them.
    chars: usize,
    chars_max: usize,
    pub(super) content_type: String,
    pub(super) title: String,
    pub(super) author: String,
    pub(super) keywords: String,
    pub(super) date: String,
    /// What could not be read, and why.
    pub(super) unread: Vec<String>,
    /// The first damage that a reader has gone past. It fails the file when the reader is done.
    pub(super) damage: Option<String>,
    /// The first sign of damage that viewers tolerate. It fails the file if no text is found.
    pub(super) flaw: Option<String>,
    /// Whether a page of a PDF is neither blank nor a picture, so that a lack of text is
    /// unexplained.
    pub(super) has_obscure_pages: bool,
    /// The first reason to think that the bytes hold text which was not read, although the file
    /// does not fail.
    pub(super) loss: Option<String>,
    /// It is shared with the files within this one.
    pub(super) unpacked: Unpacked,
    depth: usize,
}

impl Extracted {
    pub(super) fn new(chars_max: usize) -> Self {
        Self {
            chars_max,
            ..Self::default()
        }
    }

    pub(super) fn content(&self) -> &str {
        &self.content
    }

    pub(super) fn chars(&self) -> usize {
        self.chars
    }

    /// Whether more text would be dropped.
    pub(super) fn is_full(&self) -> bool {
        self.chars >= self.chars_max
    }

    pub(super) fn push(&mut self, text: &str) {
        text.chars()
            .take(self.chars_max.saturating_sub(self.chars))
            .for_each(|letter| self.push_char(letter));
    }

    pub(super) fn push_char(&mut self, letter: char) {
        budget::tick();
        if !self.is_full() {
            self.chars += letter.len_utf16();
            self.content.push(
                if letter.is_ascii_control() && !letter.is_ascii_whitespace() {
                    ' '
                } else {
                    letter
                },
            );
        }
    }

    /// Adds a line, unless `text` is blank.
    pub(super) fn push_line(&mut self, text: &str) {
        self.push(text.trim_matches(|letter: char| letter.is_whitespace() || letter == '\0'));
        self.separate('\n');
    }

    /// Says that something could not be read.
    pub(super) fn note(&mut self, reason: &str) {
        let reason: String = reason.chars().take(NOTE_CHARS_MAX).collect();
        if self.unread.len() < NOTES_MAX && !self.unread.contains(&reason) {
            self.unread.push(reason);
        }
    }

    /// Says that the file is damaged.
    pub(super) fn note_damage(&mut self, reason: &str) {
        self.damage.get_or_insert_with(|| reason.to_owned());
    }

    /// Says that a part of the text may be missing, in a file that is still of use.
    pub(super) fn note_flaw(&mut self, reason: &str) {
        self.note(reason);
        self.flaw.get_or_insert_with(|| reason.to_owned());
        self.loss.get_or_insert_with(|| reason.to_owned());
    }

    /// Adds the text of a part or of a file within this one, but not its properties. `name` may be
    /// empty.
    pub(super) fn embed(
        &mut self,
        name: &str,
        read: impl FnOnce(&mut Extracted) -> Result<()>,
    ) -> Result<()> {
        if self.depth == NESTING_MAX {
            return Err(unreadable(format!(
                "parts are nested more than [{NESTING_MAX}] levels deep"
            )));
        }
        self.unpacked.add(PART_BYTES)?;
        self.push_line(name);
        if self.is_full() {
            return Ok(());
        }
        let mut inner = Extracted {
            unpacked: self.unpacked.clone(),
            depth: self.depth + 1,
            ..Extracted::new(self.chars_max - self.chars)
        };
        let damage = match read(&mut inner) {
            Ok(()) => inner.damage.take(),
            // The limits are those of the outermost file, whose remaining text would be missing
            // too.
            Err(error) if error.status() == 429 || self.unpacked.left() == 0 => return Err(error),
            Err(error) => Some(error.to_string()),
        };
        if let Some(damage) = damage {
            inner.note(&damage);
            inner.loss = Some(damage);
        }

        self.push_line(&inner.content);
        let named = |reason: String| {
            if name.is_empty() {
                reason
            } else {
                format!("[{name}]: {reason}")
            }
        };
        for reason in inner.unread {
            self.note(&named(reason));
        }
        if self.loss.is_none() {
            self.loss = inner.loss.map(named);
        }
        Ok(())
    }

    /// Ends a word or a line, unless it has just ended.
    pub(super) fn separate(&mut self, separator: char) {
        let has_ended = |last: char| last == '\n' || (separator != '\n' && last.is_whitespace());
        if !self.content.chars().next_back().is_none_or(has_ended) {
            self.push_char(separator);
        }
    }
}

/// Counts the bytes that have been unpacked from a file.
#[derive(Clone, Default)]
pub(super) struct Unpacked(Rc<Cell<usize>>);

impl Unpacked {
    pub(super) fn left(&self) -> usize {
        UNPACKED_BYTES_MAX.saturating_sub(self.0.get())
    }

    pub(super) fn add(&self, bytes: usize) -> Result<()> {
        budget::spend(bytes / 16 + 1);
        self.0.set(self.0.get().saturating_add(bytes));
        if self.left() == 0 {
            Err(Self::exceeded())
        } else {
            Ok(())
        }
    }

    pub(super) fn exceeded() -> Error {
        Error::illegal_argument(format!(
            "the file unpacks to more than [{UNPACKED_BYTES_MAX}] bytes; a lower [indexed_chars] may help"
        ))
    }
}

/// A reader at which a library can be stopped, and whose bytes count as unpacked.
pub(super) struct Metered<'a, R>(pub(super) R, pub(super) &'a Unpacked);

impl<R: Read> Read for Metered<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(buffer)?;
        self.1
            .add(count)
            .map(|()| count)
            .map_err(|error| io::Error::other(error.to_string()))
    }
}

impl<R: Seek> Seek for Metered<'_, R> {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.0.seek(position)
    }
}

/// Returns the error for a file that cannot be read.
pub(super) fn unreadable(reason: impl Display) -> Error {
    Error::illegal_argument(reason.to_string())
}

/// Returns the error for a file that needs a password.
pub(super) fn encrypted() -> Error {
    Error::named(
        "encrypted_document_exception",
        400,
        "Unable to process: document is encrypted",
    )
}

/// Returns the encoding of a Windows code page.
pub(super) fn code_page(number: u32) -> &'static Encoding {
    match number {
        932 => SHIFT_JIS,
        936 => GBK,
        949 => EUC_KR,
        950 => BIG5,
        1200 => UTF_16LE,
        10_000 => MACINTOSH,
        20_866 => KOI8_R,
        28_592..=28_606 => Encoding::for_label(format!("iso-8859-{}", number - 28_590).as_bytes())
            .unwrap_or(WINDOWS_1252),
        50_220..=50_222 => ISO_2022_JP,
        51_932 => EUC_JP,
        65_001 => UTF_8,
        _ => Encoding::for_label(format!("windows-{number}").as_bytes()).unwrap_or(WINDOWS_1252),
    }
}
