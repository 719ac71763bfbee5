//! One value of a field, addressed by UTF-16 offsets as in OpenSearch.

use super::request::Options;
use std::borrow::Cow;
use std::ops::Range;
use tandem_common::budget;

pub(super) struct Text<'t> {
    text: Cow<'t, str>,
    /// The byte offset of the character of each code unit. Empty for ASCII, where both offsets are the same.
    bytes: Vec<usize>,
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
        let units = text.char_indices().flat_map(|(byte, letter)| std::iter::repeat_n(byte, letter.len_utf16()));
        let bytes = if text.is_ascii() { Vec::new() } else { units.inspect(|_| budget::tick()).collect() };
        Text { text, bytes }
    }

    pub(super) fn as_str(&self) -> &str {
        &self.text
    }

    pub(super) fn len(&self) -> usize {
        self.offset_of(self.text.len())
    }

    /// Converts a byte offset.
    pub(super) fn offset_of(&self, byte: usize) -> usize {
        if self.bytes.is_empty() { byte } else { self.bytes.partition_point(|start| *start < byte) }
    }

    pub(super) fn byte_of(&self, offset: usize) -> usize {
        if self.bytes.is_empty() { offset.min(self.text.len()) } else { self.bytes.get(offset).copied().unwrap_or(self.text.len()) }
    }

    /// Returns the part of `range` that lies within the text.
    pub(super) fn slice(&self, range: Range<usize>) -> &str {
        self.text.get(self.byte_of(range.start)..self.byte_of(range.end)).unwrap_or_default()
    }

    /// Renders `range` with tags around `marks`, which are ordered by their start. Overlapping marks share their tags.
    pub(super) fn render(&self, range: Range<usize>, marks: &[Mark], options: &Options) -> String {
        let mut fragment = String::with_capacity(self.slice(range.clone()).len() + 16 * marks.len());
        let append = |fragment: &mut String, range| match options.encodes_html {
            true => encode_html(self.slice(range), fragment),
            false => fragment.push_str(self.slice(range)),
        };
        let mut done = range.start;
        let mut marks = marks.iter().peekable();
        while let Some(mark) = marks.next() {
            budget::tick();
            let (start, mut end) = (mark.range.start.max(done), mark.range.end);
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

fn nth_tag(tags: &[String], number: usize) -> &str {
    tags.get(number % tags.len().max(1)).map_or("", String::as_str)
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
