//! A decoded term dictionary: all terms in one string, in order.

use super::signatures::Signatures;
use regex::bytes::Regex;
use std::io;
use std::ops::Range;
use tandem_common::budget;
use tantivy::postings::TermInfo;
use tantivy::termdict::TermDictionary;

/// A larger dictionary is not decoded. This is room for about three million words.
const BYTES_MAX: usize = 96 << 20;
/// The memory of a term besides its text: its offset, the location of its postings, and its
/// signature with its ordinal.
const TERM_BYTES: usize = 24;
/// The request that builds a list must have this many times its size left, so that the list never
/// makes the request fail.
const HEADROOM: u64 = 4;

/// The [`TermInfo`] of a term, without positions.
struct PostingsLocation {
    doc_freq: u32,
    bytes: Range<u32>,
}

pub(super) struct TermList {
    /// The terms, without separators.
    text: String,
    /// The start of each term in `text`, and the end of the last.
    offsets: Vec<u32>,
    postings: Vec<PostingsLocation>,
    pub(super) signatures: Signatures,
}

impl TermList {
    /// Returns `None` if the dictionary is too large, or has a term that is not UTF-8.
    pub(super) fn decode(dictionary: &TermDictionary) -> io::Result<Option<Self>> {
        let count = dictionary.num_terms();
        let has_room = |text_bytes: usize| {
            let bytes = count * TERM_BYTES + text_bytes;
            bytes <= BYTES_MAX && budget::require(bytes as u64 * HEADROOM).is_ok()
        };
        if !has_room(0) {
            return Ok(None);
        }
        let mut text = String::new();
        let mut offsets = Vec::with_capacity(count + 1);
        let mut postings = Vec::with_capacity(count);
        let mut signatures = Signatures::default();
        let mut stream = dictionary.stream()?;
        offsets.push(0);
        while stream.advance() {
            let info = stream.value();
            let Ok(term) = str::from_utf8(stream.key()) else {
                return Ok(None);
            };
            let Ok(postings_end) = u32::try_from(info.postings_range.end) else {
                return Ok(None);
            };
            budget::spend(1 + term.len() / 4);
            let end = text.len() + term.len();
            if end > text.capacity() && !has_room(2 * end) {
                return Ok(None);
            }
            signatures.add(postings.len() as u32, term);
            text.push_str(term);
            offsets.push(end as u32);
            postings.push(PostingsLocation {
                doc_freq: info.doc_freq,
                bytes: info.postings_range.start as u32..postings_end,
            });
        }
        text.shrink_to_fit();
        signatures.shrink_to_fit();
        Ok(Some(TermList {
            text,
            offsets,
            postings,
            signatures,
        }))
    }

    pub(super) fn bytes(&self) -> usize {
        self.text.len() + self.postings.len() * TERM_BYTES
    }

    pub(super) fn term(&self, ordinal: usize) -> &str {
        &self.text[self.offsets[ordinal] as usize..self.offsets[ordinal + 1] as usize]
    }

    pub(super) fn info(&self, ordinal: usize) -> TermInfo {
        let PostingsLocation { doc_freq, bytes } = &self.postings[ordinal];
        TermInfo {
            doc_freq: *doc_freq,
            postings_range: bytes.start as usize..bytes.end as usize,
            positions_range: 0..0,
        }
    }

    /// Returns the ordinals of the terms with a prefix.
    pub(super) fn with_prefix(&self, prefix: &str) -> Range<usize> {
        if prefix.is_empty() {
            return 0..self.postings.len();
        }
        let first = gallop(0..self.postings.len(), |ordinal| {
            self.term(ordinal) < prefix
        });
        first..self.skip_prefix(first, prefix.as_bytes())
    }

    /// Returns the first ordinal from `first` on whose term lacks a prefix.
    pub(super) fn skip_prefix(&self, first: usize, prefix: &[u8]) -> usize {
        gallop(first..self.postings.len(), |ordinal| {
            self.term(ordinal).as_bytes().starts_with(prefix)
        })
    }

    /// Returns the first of `ordinals` in whose term a match of `infix` begins. The match may
    /// extend into the next term.
    pub(super) fn find(&self, infix: &Regex, ordinals: Range<usize>) -> Option<usize> {
        let start = self.offsets[ordinals.start] as usize;
        let text = &self.text.as_bytes()[start..self.offsets[ordinals.end] as usize];
        let skipped = infix.find(text).map(|found| found.start());
        budget::spend(skipped.unwrap_or(text.len()) / 256);
        let offset = start + skipped?;
        Some(gallop(ordinals, |ordinal| {
            self.offsets[ordinal + 1] as usize <= offset
        }))
    }
}

/// Returns the partition point of a range, in time that is logarithmic in its distance from the
/// start.
fn gallop(mut range: Range<usize>, is_before: impl Fn(usize) -> bool) -> usize {
    let mut stride = 0;
    while !range.is_empty() {
        let probe = range.start + (range.len() / 2).min(stride);
        if is_before(probe) {
            range.start = probe + 1;
            stride = 2 * stride + 1;
        } else {
            range.end = probe;
        }
    }
    range.start
}
