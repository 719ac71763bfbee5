//! Writes the inverted index of a segment. Postings and positions are encoded by tantivy.

use super::term_dictionary::TermDictionary;
use std::io::{self, Write};
use tantivy::directory::CompositeWrite;
use tantivy::fieldnorm::{FieldNormReader, FieldNormReaders};
use tantivy::index::SegmentComponent;
use tantivy::positions::PositionSerializer;
use tantivy::postings::TermInfo;
use tantivy::postings::serializer::PostingsSerializer;
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, Segment};

/// The number of documents in a block of postings.
pub(crate) const BLOCK_DOCS: usize = 128;
/// Postings are handed to their file in pieces of this size.
const PIECE_BYTES: usize = 64 << 10;
/// Positions go to their serializer in batches, because most documents have a term only once.
const POSITIONS_PER_BATCH: usize = 1_024;

/// One occurrence of a term.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Occurrence {
    pub(super) doc: DocId,
    /// In a field with frequencies but no positions, how many occurrences it counts as.
    pub(super) position: u32,
}

/// The files of terms, postings and positions.
pub(crate) struct InvertedFiles {
    terms: CompositeWrite,
    postings: CompositeWrite,
    positions: CompositeWrite,
    norms: FieldNormReaders,
}

impl InvertedFiles {
    /// The norms of the segment must have been written.
    pub(crate) fn create(segment: &Segment) -> tantivy::Result<Self> {
        let create = |component| segment.open_write(component).map(CompositeWrite::wrap);
        Ok(InvertedFiles {
            norms: FieldNormReaders::open(segment.open_read(SegmentComponent::FieldNorms)?)?,
            terms: create(SegmentComponent::Terms)?,
            postings: create(SegmentComponent::Postings)?,
            positions: create(SegmentComponent::Positions)?,
        })
    }

    /// Begins a field whose terms occur `tokens` times in all.
    pub(crate) fn field(
        &mut self,
        field: Field,
        record: IndexRecordOption,
        tokens: u64,
    ) -> tantivy::Result<InvertedField<'_>> {
        let norms = self.norms.get_field(field)?;
        let postings_file: &mut dyn Write = self.postings.for_field(field);
        let positions_file: &mut dyn Write = self.positions.for_field(field);
        postings_file.write_all(&tokens.to_le_bytes())?;
        Ok(InvertedField {
            record,
            average_length: norms
                .as_ref()
                .map_or(0.0, |norms| tokens as f32 / norms.num_docs() as f32),
            norms,
            dictionary: TermDictionary::new(self.terms.for_field(field)),
            postings: Vec::new(),
            postings_written: 0,
            postings_file,
            for_rare_terms: PostingsSerializer::new(0.0, record, None),
            for_frequent_term: None,
            documents: 0,
            positions: record
                .has_positions()
                .then(|| PositionSerializer::new(positions_file)),
            deltas: Vec::new(),
        })
    }

    pub(crate) fn close(self) -> io::Result<()> {
        self.terms.close()?;
        self.postings.close()?;
        self.positions.close()
    }
}

/// The field that is being written.
pub(crate) struct InvertedField<'a> {
    record: IndexRecordOption,
    average_length: f32,
    norms: Option<FieldNormReader>,
    dictionary: TermDictionary<'a>,
    /// The postings that follow the `postings_written` bytes in their file.
    postings: Vec<u8>,
    postings_written: usize,
    postings_file: &'a mut dyn Write,
    /// Serves the terms that fill no block. It has no norms, from which it would compute a table of
    /// scores for each term. A serializer that has written a block cannot be used again.
    for_rare_terms: PostingsSerializer,
    for_frequent_term: Option<PostingsSerializer>,
    /// How many documents the current term has so far.
    documents: u32,
    positions: Option<PositionSerializer<&'a mut dyn Write>>,
    deltas: Vec<u32>,
}

impl InvertedField<'_> {
    /// Adds the next term in order, with its occurrences in the order of their documents.
    pub(super) fn add(&mut self, term: &[u8], occurrences: &[Occurrence]) -> io::Result<()> {
        self.begin_term(occurrences.len());
        let by_doc = occurrences.chunk_by(|one, next| one.doc == next.doc);
        if let Some(positions) = &mut self.positions {
            let mut last = Occurrence::default();
            for batch in occurrences.chunks(POSITIONS_PER_BATCH) {
                self.deltas.clear();
                self.deltas.extend(batch.iter().map(|next| {
                    let before = std::mem::replace(&mut last, *next);
                    // Positions may decrease in a token graph.
                    next.position.wrapping_sub(if before.doc == next.doc {
                        before.position
                    } else {
                        0
                    })
                }));
                positions.write_positions_delta(&self.deltas);
            }
            self.add_documents(by_doc.map(|in_doc| (in_doc[0].doc, in_doc.len() as u32)));
        } else {
            let frequency = |in_doc: &[Occurrence]| {
                in_doc
                    .iter()
                    .fold(0_u32, |sum, next| sum.saturating_add(next.position))
            };
            self.add_documents(by_doc.map(|in_doc| (in_doc[0].doc, frequency(in_doc))));
        }
        self.end_term(term)
    }

    /// Begins the next term in order, which has at most `documents_max` documents.
    #[inline]
    pub(crate) fn begin_term(&mut self, documents_max: usize) {
        let serializer = if documents_max < BLOCK_DOCS {
            &mut self.for_rare_terms
        } else {
            self.for_frequent_term.insert(PostingsSerializer::new(
                self.average_length,
                self.record,
                self.norms.clone(),
            ))
        };
        // The count only scales the scores among which the serializer finds the best of each block.
        // It must not exceed the segment's.
        serializer.new_term(1, self.record.has_freq());
    }

    /// Adds ascending documents to the current term, each with its frequency. That is ignored in a
    /// field without frequencies.
    #[inline]
    pub(crate) fn add_documents(&mut self, documents: impl Iterator<Item = (DocId, u32)>) {
        let serializer = self
            .for_frequent_term
            .as_mut()
            .unwrap_or(&mut self.for_rare_terms);
        for (doc, frequency) in documents {
            serializer.write_doc(doc, frequency);
            self.documents += 1;
        }
    }

    /// Adds positions to the current term, each as the distance from the one before it in its
    /// document.
    pub(crate) fn add_position_deltas(&mut self, deltas: &[u32]) {
        if let Some(positions) = &mut self.positions {
            positions.write_positions_delta(deltas);
        }
    }

    /// Ends the current term. One without documents is left out.
    pub(crate) fn end_term(&mut self, term: &[u8]) -> io::Result<()> {
        let doc_freq = std::mem::take(&mut self.documents);
        if doc_freq > 0 {
            let postings_start = self.postings_end();
            let positions_start = self.positions_end();
            self.for_frequent_term
                .as_mut()
                .unwrap_or(&mut self.for_rare_terms)
                .close_term(doc_freq, &mut self.postings)?;
            self.positions
                .as_mut()
                .map_or(Ok(()), PositionSerializer::close_term)?;
            let postings_range = postings_start..self.postings_end();
            let positions_range = positions_start..self.positions_end();
            self.dictionary.add(
                term,
                TermInfo {
                    doc_freq,
                    postings_range,
                    positions_range,
                },
            )?;
        }
        self.for_frequent_term = None;

        if self.postings.len() >= PIECE_BYTES {
            self.postings_file.write_all(&self.postings)?;
            self.postings_written = self.postings_end();
            self.postings.clear();
        }
        Ok(())
    }

    fn postings_end(&self) -> usize {
        self.postings_written + self.postings.len()
    }

    fn positions_end(&self) -> usize {
        self.positions
            .as_ref()
            .map_or(0, |positions| positions.written_bytes() as usize)
    }

    pub(crate) fn close(self) -> io::Result<()> {
        self.postings_file.write_all(&self.postings)?;
        self.dictionary.close()
    }
}

/// Occurrences, grouped by a counting sort. Each group keeps the order in which they came.
pub(super) struct Groups {
    occurrences: Vec<Occurrence>,
    ends: Vec<u32>,
}

impl Groups {
    /// Groups occurrences by their keys, which are less than `keys`.
    pub(super) fn of(keyed: impl Iterator<Item = (u32, Occurrence)> + Clone, keys: usize) -> Self {
        let mut ends = vec![0_u32; keys];
        let mut total = 0;
        keyed.clone().for_each(|(key, _)| ends[key as usize] += 1);
        // Each group is empty at first, and ends where it begins.
        for end in &mut ends {
            total += std::mem::replace(end, total);
        }
        let mut occurrences = vec![Occurrence::default(); total as usize];
        keyed.for_each(|(key, occurrence)| {
            let end = &mut ends[key as usize];
            occurrences[*end as usize] = occurrence;
            *end += 1;
        });
        Groups { occurrences, ends }
    }

    /// Returns the group of each key in turn, also the empty ones.
    pub(super) fn iter(&self) -> impl Iterator<Item = &[Occurrence]> {
        let mut begin = 0;
        self.ends.iter().map(move |end| {
            &self.occurrences[std::mem::replace(&mut begin, *end) as usize..*end as usize]
        })
    }
}
