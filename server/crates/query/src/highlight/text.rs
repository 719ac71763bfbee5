//! One value of a field, addressed by UTF-16 offsets as in OpenSearch.

use super::request::Options;
use std::borrow::Cow;
use std::ops::Range;
use tandem_common::budget;

const BLOCK_BYTES: usize = 32;

pub(super) struct Text<'t> {
    text: Cow<'t, str>,
    /// The offset at each multiple of [`BLOCK_BYTES`]. Empty for ASCII, where offsets count bytes.
    block_offsets: Vec<usize>,
    length: usize,
    has_surrogates: bool,
}

/// A range to put tags around.
#[derive(Clone)]
pub(super) struct Mark {
    pub(super) range: Range<usize>,
    /// Selects one of several pairs of tags.
    pub(super) tag: usize,
}

impl<'t> Text<'t> {
    pub(super) fn new(text: Cow<'t, str>) -> Self {
        if text.is_ascii() {
            return Text {
                length: text.len(),
                text,
                block_offsets: Vec::new(),
                has_surrogates: false,
            };
        }
        budget::spend(text.len() / BLOCK_BYTES);
        let (blocks, rest) = text.as_bytes().as_chunks::<BLOCK_BYTES>();
        let mut block_offsets = Vec::with_capacity(blocks.len() + 1);
        let mut length = 0;
        for block in blocks {
            block_offsets.push(length);
            length += units_in(block);
        }
        block_offsets.push(length);
        length += units_in(rest);
        Text {
            has_surrogates: text.chars().count() != length,
            text,
            block_offsets,
            length,
        }
    }

    pub(super) fn as_str(&self) -> &str {
        &self.text
    }

    pub(super) fn len(&self) -> usize {
        self.length
    }

    /// Converts a byte offset.
    pub(super) fn offset_of(&self, byte: usize) -> usize {
        if self.block_offsets.is_empty() {
            return byte;
        }
        let byte = byte.min(self.text.len());
        let block = byte / BLOCK_BYTES;
        self.block_offsets[block] + units_in(&self.text.as_bytes()[block * BLOCK_BYTES..byte])
    }

    /// Returns where the character at `offset` starts, or the end of the text.
    pub(super) fn byte_of(&self, offset: usize) -> usize {
        if self.block_offsets.is_empty() {
            return offset.min(self.text.len());
        }
        let block = self.block_offsets.partition_point(|start| *start <= offset) - 1;
        let mut end = self.block_offsets[block];
        for (byte, value) in self
            .text
            .as_bytes()
            .iter()
            .enumerate()
            .skip(block * BLOCK_BYTES)
        {
            end += units_in(&[*value]);
            if end > offset {
                return byte;
            }
        }
        self.text.len()
    }

    /// Moves an offset into the text, and behind a surrogate pair that it splits.
    pub(super) fn aligned(&self, offset: usize) -> usize {
        let offset = offset.min(self.length);
        offset + usize::from(self.has_surrogates && self.offset_of(self.byte_of(offset)) < offset)
    }

    /// Returns the part of `range` that lies within the text.
    pub(super) fn slice(&self, range: Range<usize>) -> &str {
        self.text
            .get(self.byte_of(range.start)..self.byte_of(range.end))
            .unwrap_or_default()
    }

    /// Renders `range` with tags around `marks`, which are ordered by their start. Overlapping
    /// marks share their tags.
    pub(super) fn render(&self, range: Range<usize>, marks: &[Mark], options: &Options) -> String {
        let mut fragment =
            String::with_capacity(self.slice(range.clone()).len() + 16 * marks.len());
        let append = |fragment: &mut String, range| match options.encodes_html {
            true => encode_html(self.slice(range), fragment),
            false => fragment.push_str(self.slice(range)),
        };
        let mut done = range.start;
        let mut marks = marks.iter().peekable();
        while let Some(mark) = marks.next() {
            budget::tick();
            let start = mark.range.start.max(done);
            let mut end = mark.range.end;
            while let Some(overlapping) = marks.next_if(|next| next.range.start < end) {
                end = end.max(overlapping.range.end);
            }
            append(&mut fragment, done..start);
            done = end.min(range.end);
            fragment.push_str(nth_tag(&options.pre_tags, mark.tag));
            append(&mut fragment, start..done);
            fragment.push_str(nth_tag(&options.post_tags, mark.tag));
        }
        append(&mut fragment, done..range.end);
        fragment
    }
}

/// Counts the code units of the characters that start in at most one block of bytes.
#[inline]
fn units_in(bytes: &[u8]) -> usize {
    usize::from(bytes.iter().fold(0_u8, |units, byte| {
        units.wrapping_add(u8::from(*byte & 0xC0 != 0x80) + u8::from(*byte >= 0xF0))
    }))
}

fn nth_tag(tags: &[String], number: usize) -> &str {
    tags.get(number % tags.len().max(1))
        .map_or("", String::as_str)
}

fn encode_html(text: &str, into: &mut String) {
    for letter in text.chars() {
        match letter {
            '"' => into.push_str("&quot;"),
            '&' => into.push_str("&amp;"),
            '<' => into.push_str("&lt;"),
            '>' => into.push_str("&gt;"),
            '\'' => into.push_str("&#x27;"),
            '/' => into.push_str("&#x2F;"),
            _ => into.push(letter),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn offsets_are_those_of_a_table_of_all_code_units(whole in "[aé日😀]{0,50}") {
            let text = Text::new(whole.as_str().into());
            let units = whole.char_indices().flat_map(|(byte, letter)| std::iter::repeat_n(byte, letter.len_utf16()));
            let bytes: Vec<usize> = units.chain([whole.len()]).collect();
            assert_eq!(text.len() + 1, bytes.len());
            for (offset, byte) in bytes.iter().enumerate() {
                let first = bytes.partition_point(|start| start < byte);
                assert_eq!((text.byte_of(offset), text.offset_of(*byte)), (*byte, first));
                assert_eq!(text.aligned(offset), if first == offset { offset } else { offset + 1 });
            }
        }
    }
}
