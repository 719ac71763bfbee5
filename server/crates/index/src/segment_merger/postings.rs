//! Merges the terms, postings and positions of each field.

use super::heads::Heads;
use crate::inverted::cursor::TermCursor;
use crate::inverted::dictionary::LazyDictionary;
use crate::segment_writer::postings::{BLOCK_DOCS, InvertedField, InvertedFiles};
use crate::verified::LazyBytes;
use crate::vint::take_number;
use std::io;
use tantivy::directory::CompositeFile;
use tantivy::fieldnorm::FieldNormReader;
use tantivy::index::SegmentComponent;
use tantivy::positions::PositionReader;
use tantivy::postings::TermInfo;
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, Segment, SegmentReader};

/// The new doc id of a deleted document.
const DELETED: DocId = DocId::MAX;

/// The postings of a field begin with the number of its tokens.
const TOKENS_BYTES: usize = size_of::<u64>();

pub(super) fn merge(readers: &[SegmentReader], target: &Segment) -> tantivy::Result<()> {
    let mut sources = Vec::new();
    let mut first_doc = 0;
    for reader in readers {
        sources.push(Source::open(reader, first_doc)?);
        first_doc += reader.num_docs();
    }

    let mut files = InvertedFiles::create(target)?;
    for (field, entry) in target.schema().fields() {
        let Some(record) = entry.field_type().get_index_record_option() else {
            continue;
        };
        let opened = sources
            .iter()
            .filter_map(|source| source.field(field, record).transpose());
        let of_field = opened.collect::<tantivy::Result<Vec<_>>>()?;
        if !of_field.is_empty() {
            let tokens = of_field
                .iter()
                .map(SourceField::live_tokens)
                .sum::<tantivy::Result<u64>>()?;
            let mut to = files.field(field, record, tokens)?;
            merge_field(&of_field, &mut to)?;
            to.close()?;
        }
    }
    Ok(files.close()?)
}

fn merge_field(sources: &[SourceField<'_>], to: &mut InvertedField<'_>) -> tantivy::Result<()> {
    let mut cursors = sources
        .iter()
        .map(|source| TermCursor::new(&source.dictionary))
        .collect::<io::Result<Vec<_>>>()?;
    let mut heads = Heads::default();
    let mut equal: Vec<usize> = (0..sources.len()).collect();
    let mut entries: Vec<TermInfo> = Vec::new();
    let mut deltas = Vec::new();
    loop {
        for source in equal.drain(..) {
            if cursors[source].advance() {
                heads.insert(source, |source| cursors[source].term());
            }
        }
        let Some(term) = heads.take_least(&mut equal, |source| cursors[source].term()) else {
            return Ok(());
        };

        entries.clear();
        for source in &equal {
            entries.push(cursors[*source].info()?);
        }
        to.begin_term(entries.iter().map(|info| info.doc_freq as usize).sum());
        for (source, info) in equal.iter().zip(&entries) {
            sources[*source].copy_term(info, &mut deltas, to)?;
        }
        to.end_term(term)?;
    }
}

/// The inverted index of a segment that is merged.
struct Source<'r> {
    reader: &'r SegmentReader,
    terms: CompositeFile,
    postings: CompositeFile,
    positions: CompositeFile,
    /// The new doc id of its first live document.
    first_doc: DocId,
    /// The new id of each document, if some are deleted.
    new_docs: Option<Vec<DocId>>,
}

impl<'r> Source<'r> {
    fn open(reader: &'r SegmentReader, first_doc: DocId) -> tantivy::Result<Self> {
        let open = |component| {
            Ok::<_, tantivy::TantivyError>(CompositeFile::open(&reader.open_read(component)?)?)
        };
        let new_docs = reader.has_deletes().then(|| {
            let mut new_docs = vec![DELETED; reader.max_doc() as usize];
            reader
                .doc_ids_alive()
                .zip(first_doc..)
                .for_each(|(old, new)| new_docs[old as usize] = new);
            new_docs
        });
        Ok(Self {
            reader,
            terms: open(SegmentComponent::Terms)?,
            postings: open(SegmentComponent::Postings)?,
            positions: open(SegmentComponent::Positions)?,
            first_doc,
            new_docs,
        })
    }

    /// Returns `None` if no document of the segment has the field.
    fn field(
        &self,
        field: Field,
        record: IndexRecordOption,
    ) -> tantivy::Result<Option<SourceField<'_>>> {
        let Some(postings) = self.postings.open_read(field) else {
            return Ok(None);
        };
        let postings = LazyBytes::open(&postings)?;
        let tokens = postings
            .read(0..TOKENS_BYTES)?
            .try_into()
            .map(u64::from_le_bytes)
            .map_err(|_| malformed())?;
        if postings.len() == TOKENS_BYTES {
            return Ok(None);
        }
        let terms = self
            .terms
            .open_read(field)
            .ok_or_else(malformed)?
            .read_bytes()?;
        let open_positions =
            || LazyBytes::open(&self.positions.open_read(field).ok_or_else(malformed)?);
        Ok(Some(SourceField {
            source: self,
            field,
            record,
            tokens,
            dictionary: LazyDictionary::open(terms.into())?,
            postings: postings.slice(TOKENS_BYTES..postings.len()),
            positions: record.has_positions().then(open_positions).transpose()?,
        }))
    }
}

/// One field of a source.
struct SourceField<'s> {
    source: &'s Source<'s>,
    field: Field,
    record: IndexRecordOption,
    /// The tokens in all documents, including deleted ones.
    tokens: u64,
    dictionary: LazyDictionary,
    postings: LazyBytes,
    positions: Option<LazyBytes>,
}

/// The positions of one term that are not copied yet.
struct Positions<'d> {
    reader: PositionReader,
    offset: u64,
    deltas: &'d mut Vec<u32>,
}

impl SourceField<'_> {
    /// Returns the tokens in the live documents. With deletes that is an estimate, the same as
    /// tantivy's.
    fn live_tokens(&self) -> tantivy::Result<u64> {
        let reader = self.source.reader;
        if !reader.has_deletes() {
            return Ok(self.tokens);
        }
        Ok(match reader.fieldnorms_readers().get_field(self.field)? {
            Some(norms) => reader
                .doc_ids_alive()
                .map(|doc| u64::from(FieldNormReader::id_to_fieldnorm(norms.fieldnorm_id(doc))))
                .sum(),
            None => {
                (self.tokens as f64 * (f64::from(reader.num_docs()) / f64::from(reader.max_doc())))
                    as u64
            }
        })
    }

    /// Adds the live documents of a term to the current term of `to`. `deltas` is a buffer.
    fn copy_term(
        &self,
        info: &TermInfo,
        deltas: &mut Vec<u32>,
        to: &mut InvertedField<'_>,
    ) -> tantivy::Result<()> {
        if info.doc_freq == 1 && !self.record.has_freq() {
            let doc = take_small(&mut self.postings.read(info.postings_range.clone())?)?;
            self.copy_block(&[doc], &[0], None, to);
            return Ok(());
        }

        let open = |positions: &LazyBytes| {
            PositionReader::open(positions.slice(info.positions_range.clone()).read_all()?)
        };
        let mut positions = self
            .positions
            .as_ref()
            .map(open)
            .transpose()?
            .map(|reader| Positions {
                reader,
                offset: 0,
                deltas,
            });
        if (info.doc_freq as usize) < BLOCK_DOCS {
            return Ok(self.copy_rare_term(info, positions.as_mut(), to)?);
        }

        let mut blocks = self
            .source
            .reader
            .inverted_index(self.field)?
            .read_block_postings_from_terminfo(info, self.record)?;
        while !blocks.docs().is_empty() {
            let frequencies = if self.record.has_freq() {
                blocks.freqs()
            } else {
                &[0; BLOCK_DOCS]
            };
            self.copy_block(blocks.docs(), frequencies, positions.as_mut(), to);
            blocks.advance();
        }
        Ok(())
    }

    /// Postings that fill no block are numbers of variable length: the distances between the
    /// documents, and then their frequencies.
    fn copy_rare_term(
        &self,
        info: &TermInfo,
        positions: Option<&mut Positions<'_>>,
        to: &mut InvertedField<'_>,
    ) -> io::Result<()> {
        let count = info.doc_freq as usize;
        let mut bytes = self.postings.read(info.postings_range.clone())?;
        let mut docs = [0; BLOCK_DOCS];
        let mut last: DocId = 0;
        for doc in &mut docs[..count] {
            last = last
                .checked_add(take_small(&mut bytes)?)
                .ok_or_else(malformed)?;
            *doc = last;
        }
        let mut frequencies = [0; BLOCK_DOCS];
        if self.record.has_freq() {
            for frequency in &mut frequencies[..count] {
                *frequency = take_small(&mut bytes)?;
            }
        }
        self.copy_block(&docs[..count], &frequencies[..count], positions, to);
        Ok(())
    }

    #[inline]
    fn copy_block(
        &self,
        docs: &[DocId],
        frequencies: &[u32],
        positions: Option<&mut Positions<'_>>,
        to: &mut InvertedField<'_>,
    ) {
        let postings = docs.iter().copied().zip(frequencies.iter().copied());
        match &self.source.new_docs {
            None => to.add_documents(
                postings
                    .clone()
                    .map(|(doc, frequency)| (self.source.first_doc + doc, frequency)),
            ),
            Some(new_docs) => to.add_documents(
                postings
                    .clone()
                    .map(|(doc, frequency)| (new_docs[doc as usize], frequency))
                    .filter(|(doc, _)| *doc != DELETED),
            ),
        }

        let Some(Positions {
            reader,
            offset,
            deltas,
        }) = positions
        else {
            return;
        };
        deltas.resize(
            frequencies
                .iter()
                .map(|frequency| *frequency as usize)
                .sum(),
            0,
        );
        reader.read(*offset, deltas);
        *offset += deltas.len() as u64;
        let Some(new_docs) = &self.source.new_docs else {
            return to.add_position_deltas(deltas);
        };
        let mut rest = deltas.as_slice();
        for (doc, frequency) in postings {
            let (of_doc, behind) = rest.split_at(frequency as usize);
            rest = behind;
            if new_docs[doc as usize] != DELETED {
                to.add_position_deltas(of_doc);
            }
        }
    }
}

fn malformed() -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        "the postings of a field are malformed",
    )
}

#[inline]
fn take_small(bytes: &mut &[u8]) -> io::Result<u32> {
    take_number(bytes)
        .and_then(|number| number.try_into().ok())
        .ok_or_else(malformed)
}
