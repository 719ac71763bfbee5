//! The statistics of terms and fields.
//!
//! As in Lucene, deleted documents count until they are merged away. A searcher that hides
//! documents counts only the visible ones, by reading postings: otherwise scores, explanations and
//! suggestions would leak the contents of the hidden documents.

use super::{ShardSearcher, failed};
use crate::columns::SegmentView;
use crate::inverted::InvertedIndex;
use std::io;
use std::sync::Arc;
use tandem_common::Result;
use tandem_common::cache::{Cache, CacheGroup};
use tantivy::postings::TermInfo;
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, Searcher, SegmentReader, Term};

/// How many document frequencies a restricted searcher caches. Then it begins anew.
const TERMS_MAX: usize = 1_024;
/// A longer term is not cached.
const TERM_BYTES_MAX: usize = 256;

/// The occurrences of a term are cached with a segment in which at least this many documents have
/// it.
const CACHED_DOC_FREQ_MIN: u32 = 512;

/// The cache key of the occurrences of a term in a segment, deleted documents included.
#[derive(PartialEq, Eq, Hash)]
struct Occurrences(Term);

/// The cache keys of counts over the visible documents.
#[derive(PartialEq, Eq, Hash)]
enum Count {
    Postings(Field),
    Tokens(Field),
    Column(String),
}

/// The counts of a searcher that hides documents.
pub struct VisibleCounts {
    searcher: Searcher,
    views: Arc<[Arc<SegmentView>]>,
    /// By term.
    frequencies: Arc<Cache>,
    sums: Arc<Cache>,
}

impl VisibleCounts {
    pub(super) fn new(
        searcher: Searcher,
        views: Arc<[Arc<SegmentView>]>,
        group: &CacheGroup,
    ) -> Self {
        VisibleCounts {
            searcher,
            views,
            frequencies: group.cache(),
            sums: group.cache(),
        }
    }

    /// Returns the number of visible documents with a term.
    pub fn doc_freq(&self, term: &Term) -> tantivy::Result<u64> {
        if let Some(known) = self.frequencies.find::<Term, u64>(term) {
            return Ok(*known);
        }
        let mut sum = 0;
        for (segment, view) in self.searcher.segment_readers().iter().zip(&*self.views) {
            let index = view.inverted_index(segment, term.field())?;
            if let Some(info) = index.get_term_info(term)? {
                sum += read_postings(&index, &info, IndexRecordOption::Basic, &|doc| {
                    !segment.is_deleted(doc)
                })?
                .documents;
            }
        }
        if term.serialized_value_bytes().len() <= TERM_BYTES_MAX {
            if self.frequencies.entries() >= TERMS_MAX {
                self.frequencies.clear();
            }
            self.frequencies
                .keep(term.clone(), &Arc::new(sum), size_of::<u64>());
        }
        Ok(sum)
    }
}

/// The sums over the postings of one term, or of all terms of a field.
#[derive(Clone, Copy, Debug, Default)]
pub struct PostingSums {
    /// The number of distinct terms.
    pub terms: u64,
    /// The sum of document frequencies.
    pub documents: u64,
    /// The sum of term frequencies.
    pub occurrences: u64,
}

impl std::ops::AddAssign for PostingSums {
    fn add_assign(&mut self, other: Self) {
        self.terms += other.terms;
        self.documents += other.documents;
        self.occurrences += other.occurrences;
    }
}

fn read_postings(
    index: &InvertedIndex,
    info: &TermInfo,
    option: IndexRecordOption,
    counts: &dyn Fn(DocId) -> bool,
) -> io::Result<PostingSums> {
    let mut blocks = index.read_block_postings_from_terminfo(info, option)?;
    let mut sums = PostingSums::default();
    while !blocks.docs().is_empty() {
        for (at, _) in blocks
            .docs()
            .iter()
            .enumerate()
            .filter(|(_, doc)| counts(**doc))
        {
            sums.documents += 1;
            sums.occurrences += blocks
                .freqs()
                .get(at)
                .map_or(1, |frequency| u64::from(*frequency));
        }
        blocks.advance();
    }
    Ok(PostingSums {
        terms: sums.documents.min(1),
        ..sums
    })
}

impl ShardSearcher {
    /// Returns the counts of the visible documents, or `None` if this searcher hides none.
    pub fn visible_counts(&self) -> Option<&Arc<VisibleCounts>> {
        self.restricted.as_ref()?.counts.as_ref()
    }

    /// Whether a user's roles can hide documents of this searcher.
    pub fn hides_documents(&self) -> bool {
        self.visible_counts().is_some()
    }

    /// Returns the number of documents that statistics count, nested ones included.
    pub fn counted_documents(&self) -> u64 {
        if self.hides_documents() {
            self.searcher.num_docs()
        } else {
            self.documents()
        }
    }

    /// Returns the number of documents with a term.
    pub fn doc_freq(&self, term: &Term) -> tantivy::Result<u64> {
        if let Some(counts) = self.visible_counts() {
            return counts.doc_freq(term);
        }
        let mut sum = 0;
        for (segment, view) in self.searcher.segment_readers().iter().zip(self.views()) {
            sum += view
                .inverted_index(segment, term.field())?
                .get_term_info(term)?
                .map_or(0, |info| u64::from(info.doc_freq));
        }
        Ok(sum)
    }

    /// Returns the number of documents in a segment that contain an entry of its term dictionary.
    pub fn doc_freq_in(
        &self,
        segment: &SegmentReader,
        index: &InvertedIndex,
        info: &TermInfo,
    ) -> io::Result<u64> {
        if !self.hides_documents() || !segment.has_deletes() {
            return Ok(info.doc_freq.into());
        }
        Ok(
            read_postings(index, info, IndexRecordOption::Basic, &|doc| {
                !segment.is_deleted(doc)
            })?
            .documents,
        )
    }

    /// Whether an entry of a segment's term dictionary may be shown.
    pub fn shows_term(
        &self,
        segment: &SegmentReader,
        index: &InvertedIndex,
        info: &TermInfo,
    ) -> bool {
        self.doc_freq_in(segment, index, info)
            .is_ok_and(|documents| documents > 0)
    }

    /// Returns how often a term occurs in all documents, which takes a pass over its postings.
    pub fn occurrences(&self, term: &Term) -> tantivy::Result<u64> {
        let mut sum = 0;
        for (segment, view) in self.searcher.segment_readers().iter().zip(self.views()) {
            let index = view.inverted_index(segment, term.field())?;
            let Some(info) = index.get_term_info(term)? else {
                continue;
            };
            let read = || {
                read_postings(&index, &info, IndexRecordOption::WithFreqs, &|doc| {
                    !self.hides(segment, doc)
                })
            };
            sum += if self.hides_documents() || info.doc_freq < CACHED_DOC_FREQ_MIN {
                read()?.occurrences
            } else {
                view.derived
                    .get(Occurrences(term.clone()), size_of_val, read)?
                    .occurrences
            };
        }
        Ok(sum)
    }

    /// Returns the sums over all postings of a field; `None` unless documents are hidden. Reads
    /// them all the first time.
    pub fn visible_postings(&self, field: Field) -> Result<Option<PostingSums>> {
        let Some(counts) = self.visible_counts() else {
            return Ok(None);
        };
        let add_up = || -> Result<PostingSums> {
            let mut sums = PostingSums::default();
            for (segment, view) in self.searcher.segment_readers().iter().zip(self.views()) {
                let index = view.inverted_index(segment, field).map_err(failed)?;
                let mut terms = index.all_terms()?.stream()?;
                while terms.advance() {
                    sums += read_postings(
                        &index,
                        terms.value(),
                        IndexRecordOption::WithFreqs,
                        &|doc| !segment.is_deleted(doc),
                    )?;
                }
            }
            Ok(sums)
        };
        Ok(Some(*counts.sums.get(
            Count::Postings(field),
            size_of_val,
            add_up,
        )?))
    }

    /// Returns the number of tokens of a field in all documents. If documents are hidden, this is
    /// the sum of the field lengths of the visible ones. The index rounds lengths above 40 down by
    /// at most a ninth.
    pub fn tokens(&self, field: Field) -> Result<u64> {
        let segments = self.searcher.segment_readers();
        let Some(counts) = self.visible_counts() else {
            let indices = segments
                .iter()
                .zip(self.views())
                .map(|(segment, view)| view.inverted_index(segment, field).map_err(failed));
            return indices.map(|index| Ok(index?.total_num_tokens())).sum();
        };
        let entry = self.searcher.schema().get_field_entry(field);
        if entry.is_fast() {
            return Ok(self.column_counts(entry.name())?.1);
        }
        if !entry.has_fieldnorms() {
            return Ok(self
                .visible_postings(field)?
                .unwrap_or_default()
                .occurrences);
        }
        let add_up = || -> Result<u64> {
            let mut sum = 0;
            for segment in segments {
                let Some(lengths) = segment
                    .fieldnorms_readers()
                    .get_field(field)
                    .map_err(failed)?
                else {
                    continue;
                };
                sum += segment
                    .doc_ids_alive()
                    .map(|doc| u64::from(lengths.fieldnorm(doc)))
                    .sum::<u64>();
            }
            Ok(sum)
        };
        Ok(*counts.sums.get(Count::Tokens(field), size_of_val, add_up)?)
    }

    /// Returns the number of documents with a value in a column, and the number of values.
    pub fn column_counts(&self, path: &str) -> Result<(u64, u64)> {
        let of_segment = |segment: &SegmentReader, view: &SegmentView| -> Result<(u64, u64)> {
            let Some(column) = view.numbers(segment, path)? else {
                return Ok((0, 0));
            };
            if !self.hides_documents() || !segment.has_deletes() {
                return Ok((column.documents().into(), column.rows().into()));
            }
            let counts = segment
                .doc_ids_alive()
                .map(|doc| u64::from(column.count(doc)));
            Ok(counts.fold((0, 0), |(documents, values), count| {
                (documents + count.min(1), values + count)
            }))
        };
        let add_up = || {
            self.searcher
                .segment_readers()
                .iter()
                .zip(self.views())
                .try_fold((0, 0), |sums, (segment, view)| -> Result<(u64, u64)> {
                    let (documents, values) = of_segment(segment, view)?;
                    Ok((sums.0 + documents, sums.1 + values))
                })
        };
        match self.visible_counts() {
            Some(counts) => {
                Ok(*counts
                    .sums
                    .get(Count::Column(path.to_owned()), size_of_val, add_up)?)
            }
            None => add_up(),
        }
    }
}
