//! The format of a source whose vectors are cut out.
//!
//! After [`MAGIC`] come pieces, each behind its length: text, then a reference and a layout for
//! each vector, each pair followed by text. The *reference* tells the reader where the floats are.
//! The *layout* tells how to print them: the CRC-32 of the text, the style, the separator, and the
//! index and text of each element that these do not reproduce.

use super::arrays::VectorArray;
use super::notation::Style;
use crate::vint::{put_number, take_number};
use tandem_common::{Error, Result, budget};

/// No JSON begins like this.
const MAGIC: &[u8] = b"\0vec";
/// Enough for a comma, a line break and indentation. It bounds how far a source expands.
const SEPARATOR_BYTES_MAX: usize = 64;
/// A vector stays text if more than `1 / EXCEPTIONS_SHARE` of its elements cannot be reproduced.
const EXCEPTIONS_SHARE: usize = 4;
/// About the longest text of an element of an embedding, as a float and as a double.
const NARROW_BYTES: usize = 13;
const WIDE_BYTES: usize = 22;

/// Whether the vectors of a source are cut out.
pub fn is_packed(source: &[u8]) -> bool {
    source.starts_with(MAGIC)
}

pub(super) fn damaged() -> Error {
    Error::Corrupt {
        reason: "a vector of a source cannot be restored".to_owned(),
    }
}

fn put_piece(bytes: &mut Vec<u8>, piece: &[u8]) {
    put_number(bytes, piece.len() as u64);
    bytes.extend_from_slice(piece);
}

fn take_piece<'b>(bytes: &mut &'b [u8]) -> Option<&'b [u8]> {
    let length = usize::try_from(take_number(bytes)?).ok()?;
    bytes.split_off(..length)
}

/// Cuts vectors out of a source, from its start to its end.
pub(super) struct Packer<'s> {
    source: &'s [u8],
    /// How much of the source is in `packed`.
    done: usize,
    packed: Vec<u8>,
}

impl<'s> Packer<'s> {
    pub(super) fn new(source: &'s [u8]) -> Self {
        Packer {
            source,
            done: 0,
            packed: MAGIC.to_vec(),
        }
    }

    /// Cuts an array out if that saves space, and if the reader's code restores its exact text from
    /// `floats`.
    pub(super) fn cut(&mut self, array: &VectorArray<'_>, floats: &[f32], reference: &[u8]) {
        let Some(before) = self.source.get(self.done..array.range.start) else {
            return;
        };
        let Some(layout) = describe(self.source, array, floats) else {
            return;
        };
        let mut restored = Vec::new();
        if MAGIC.len() + reference.len() + layout.len() < array.range.len()
            && print(&layout, floats, &mut restored).is_some()
            && self.source.get(array.range.clone()) == Some(restored.as_slice())
        {
            for piece in [before, reference, layout.as_slice()] {
                put_piece(&mut self.packed, piece);
            }
            self.done = array.range.end;
        }
    }

    /// Returns `None` if the source stays as it is. One that only looks packed is wrapped, so that
    /// it too is restored as it was.
    pub(super) fn finish(mut self) -> Option<Vec<u8>> {
        if self.done == 0 && !is_packed(self.source) {
            return None;
        }
        put_piece(&mut self.packed, &self.source[self.done..]);
        Some(self.packed)
    }
}

/// Returns the layout of an array. The text of an element includes the separator before it.
fn describe(source: &[u8], array: &VectorArray<'_>, floats: &[f32]) -> Option<Vec<u8>> {
    let style = Style::guess(floats, &array.numbers);
    let separator = source
        .get(*array.ends.first()?..*array.ends.get(1)?)?
        .strip_suffix(array.numbers.get(1)?.as_bytes())?;
    let mut layout = crc32fast::hash(source.get(array.range.clone())?)
        .to_le_bytes()
        .to_vec();
    layout.push(style.code());
    put_piece(&mut layout, separator);
    let mut exceptions_left = floats.len() / EXCEPTIONS_SHARE;
    let mut start = array.range.start;
    let mut printed = Vec::new();
    for (index, (float, end)) in (0..).zip(floats.iter().zip(&array.ends)) {
        let sent = source.get(start..*end)?;
        style.print(*float, &mut printed);
        if printed != sent {
            exceptions_left = exceptions_left.checked_sub(1)?;
            put_number(&mut layout, index);
            put_piece(&mut layout, sent);
        }
        printed.clear();
        printed.extend_from_slice(separator);
        start = *end;
    }
    Some(layout)
}

/// Appends the text of a vector. Returns `None` unless it has the checksum of the text that was cut
/// out.
pub(super) fn print(layout: &[u8], floats: &[f32], text: &mut Vec<u8>) -> Option<()> {
    let ([checksum @ .., code], mut rest) = layout.split_first_chunk::<5>()?;
    let style = Style::from_code(*code)?;
    let separator =
        take_piece(&mut rest).filter(|separator| separator.len() <= SEPARATOR_BYTES_MAX)?;
    let start = text.len();
    text.reserve(
        floats.len()
            * (separator.len()
                + if style.is_widened {
                    WIDE_BYTES
                } else {
                    NARROW_BYTES
                }),
    );
    let mut exception = take_number(&mut rest);
    for (index, float) in (0..).zip(floats) {
        if exception == Some(index) {
            text.extend_from_slice(take_piece(&mut rest)?);
            exception = take_number(&mut rest);
            continue;
        }
        if index > 0 {
            text.extend_from_slice(separator);
        }
        style.print(*float, text);
    }
    if crc32fast::hash(&text[start..]) != u32::from_le_bytes(*checksum) {
        return None;
    }
    Some(())
}

/// Appends the text of the vector with this reference and this layout.
type PrintVector<'p> = &'p dyn Fn(&[u8], &[u8], &mut Vec<u8>) -> Result<()>;

/// Restores a packed source.
pub(super) fn unpack(packed: &[u8], print_vector: PrintVector<'_>) -> Result<Vec<u8>> {
    let mut rest = packed.strip_prefix(MAGIC).ok_or_else(damaged)?;
    let mut source = Vec::with_capacity(rest.len());
    loop {
        budget::tick();
        source.extend_from_slice(take_piece(&mut rest).ok_or_else(damaged)?);
        if rest.is_empty() {
            return Ok(source);
        }
        let reference = take_piece(&mut rest).ok_or_else(damaged)?;
        let layout = take_piece(&mut rest).ok_or_else(damaged)?;
        print_vector(reference, layout, &mut source)?;
    }
}
