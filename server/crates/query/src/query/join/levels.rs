//! The levels of a segment: its root documents, and the nested documents of each path.

use crate::sort::keys::index_error;
use crate::term_lookups;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::searcher::ShardSearcher;
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, DocSet, SegmentReader, TERMINATED, Term};

/// The cache key of the documents at a nested path, or of the root documents.
#[derive(PartialEq, Eq, Hash)]
struct LevelAt(Option<String>);

/// Whether the objects at `path` are inside those of `scope`.
pub(crate) fn is_below(path: &str, scope: Option<&str>) -> bool {
    scope.is_none_or(|scope| {
        path.strip_prefix(scope)
            .is_some_and(|rest| rest.starts_with('.'))
    })
}

/// Returns the nested documents at `path`, or the root documents. They are cached with the segment.
pub(crate) fn level(
    shard: &ShardSearcher,
    segment: &SegmentReader,
    path: Option<&str>,
) -> Result<Arc<Bits>> {
    shard.view(segment).derived.get(
        LevelAt(path.map(str::to_owned)),
        Bits::bytes,
        || match shard.schema.nested() {
            Some(fields) => around(
                segment,
                fields.path,
                path.map(|path| Term::from_field_text(fields.path, path))
                    .as_ref(),
            )
            .map_err(index_error),
            None => Ok(Bits::new(segment.max_doc(), path.is_none())),
        },
    )
}

/// Returns the documents of a level: those whose `_nested_path` is `scope`, or the root documents,
/// which have no `_nested_path`.
pub(crate) fn around(
    reader: &SegmentReader,
    nested_path: Field,
    scope: Option<&Term>,
) -> tantivy::Result<Bits> {
    if let Some(scope) = scope {
        return bits_of(reader, scope);
    }
    let mut bits = Bits::new(reader.max_doc(), true);
    let index = reader.inverted_index(nested_path)?;
    let mut stream = index.terms().stream()?;
    while stream.advance() {
        let mut postings =
            index.read_postings_from_terminfo(stream.value(), IndexRecordOption::Basic)?;
        while postings.doc() != TERMINATED {
            bits.set(postings.doc(), false);
            postings.advance();
        }
    }
    Ok(bits)
}

/// The documents that have a term.
pub(crate) fn bits_of(reader: &SegmentReader, term: &Term) -> tantivy::Result<Bits> {
    let mut bits = Bits::new(reader.max_doc(), false);
    if let Some(mut postings) = term_lookups::inverted_index(reader, term.field())?
        .read_postings(term, IndexRecordOption::Basic)?
    {
        while postings.doc() != TERMINATED {
            bits.set(postings.doc(), true);
            postings.advance();
        }
    }
    Ok(bits)
}

/// One bit per document.
#[derive(Clone, Debug)]
pub(crate) struct Bits {
    words: Vec<u64>,
    count: DocId,
}

impl Bits {
    pub(crate) fn new(count: DocId, value: bool) -> Self {
        Bits {
            words: vec![if value { u64::MAX } else { 0 }; (count as usize).div_ceil(64)],
            count,
        }
    }

    pub(crate) fn set(&mut self, doc: DocId, value: bool) {
        if let Some(word) = self.words.get_mut(doc as usize / 64) {
            let bit = 1 << (doc % 64);
            *word = if value { *word | bit } else { *word & !bit };
        }
    }

    pub(crate) fn has(&self, doc: DocId) -> bool {
        self.words
            .get(doc as usize / 64)
            .is_some_and(|word| word >> (doc % 64) & 1 == 1)
    }

    /// Returns the intersection of two bitsets.
    pub(crate) fn and(mut self, other: &Bits) -> Bits {
        for (word, other) in self
            .words
            .iter_mut()
            .zip(other.words.iter().chain(std::iter::repeat(&0)))
        {
            *word &= other;
        }
        self
    }

    /// Unsets the bits of documents that do not pass.
    pub(crate) fn keep(&mut self, passes: impl Fn(DocId) -> bool) {
        let mut doc = self.next(0);
        while doc != TERMINATED {
            if !passes(doc) {
                self.set(doc, false);
            }
            doc = self.next(doc + 1);
        }
    }

    /// The first set bit at or after `doc`.
    pub(crate) fn next(&self, doc: DocId) -> DocId {
        let mut at = doc as usize / 64;
        let mut word = self
            .words
            .get(at)
            .map_or(0, |word| word & (u64::MAX << (doc % 64)));
        while word == 0 {
            at += 1;
            match self.words.get(at) {
                Some(next) => word = *next,
                None => return TERMINATED,
            }
        }
        let found = DocId::try_from(at * 64)
            .unwrap_or(TERMINATED)
            .saturating_add(word.trailing_zeros());
        if found < self.count {
            found
        } else {
            TERMINATED
        }
    }

    /// Returns the document after the last set bit before `doc`. In a level, that is the first one
    /// nested in the same object as `doc`.
    pub(crate) fn block_start(&self, doc: DocId) -> DocId {
        let doc = doc.min(self.count);
        let last = doc as usize / 64;
        let before = |at: usize| {
            self.words.get(at).map_or(0, |word| {
                if at == last {
                    word & ((1 << (doc % 64)) - 1)
                } else {
                    *word
                }
            })
        };
        (0..=last)
            .rev()
            .find(|at| before(*at) != 0)
            .map_or(0, |at| (at as DocId + 1) * 64 - before(at).leading_zeros())
    }

    /// Returns the set bits in a range.
    pub(crate) fn within(&self, docs: Range<DocId>) -> impl Iterator<Item = DocId> {
        docs.filter(|doc| self.has(*doc))
    }

    pub(crate) fn bytes(&self) -> usize {
        size_of_val(self.words.as_slice())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_bit_is_found_across_words() {
        let mut bits = Bits::new(130, false);
        for doc in [3, 64, 129] {
            bits.set(doc, true);
        }
        for (from, found) in [
            (0, 3),
            (3, 3),
            (4, 64),
            (65, 129),
            (129, 129),
            (130, TERMINATED),
            (500, TERMINATED),
        ] {
            assert_eq!(bits.next(from), found, "{from}");
        }
        assert_eq!(
            [0, 3, 4, 64, 65, 128, 500].map(|doc| bits.block_start(doc)),
            [0, 0, 4, 4, 65, 65, 130]
        );
        let mut rest = Bits::new(70, true);
        rest.set(5, false);
        let mut other = Bits::new(130, true);
        other.keep(|doc| doc > 3);
        let both = bits.clone().and(&other);
        assert_eq!((both.next(0), both.next(65)), (64, 129));
        assert!(bits.has(64) && !bits.has(65) && !bits.has(500));
        assert_eq!(
            (rest.next(5), rest.next(69), rest.next(70)),
            (6, 69, TERMINATED)
        );
    }
}
