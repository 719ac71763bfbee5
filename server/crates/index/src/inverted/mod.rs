//! The terms and postings of a field in a segment.
//!
//! tantivy opens a term dictionary by reading all of it, so the first lookup in a large one would
//! verify megabytes. For such a dictionary, [`InvertedIndex`] finds terms itself and verifies only
//! the blocks on their path. It reads the postings through a second reader of the segment, the
//! *trusting* one, whose dictionaries are not verified. That reader never leaves this module
//! without the terms that it will be asked for having been looked up first.
//!
//! `SegmentReader::inverted_index` stays safe, and suits code that reads every term anyway.

pub(crate) mod cursor;
pub(crate) mod dictionary;
#[cfg(test)]
mod tests;

use crate::columns::SegmentFiles;
use crate::overlay::Overlay;
use crate::verified::{BLOCK_BYTES, LazyBytes};
use dictionary::LazyDictionary;
use parking_lot::{Mutex, RwLock};
use std::io;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;
use tantivy::directory::{CompositeFile, Directory as _, FileSlice, RamDirectory};
use tantivy::postings::{BlockSegmentPostings, SegmentPostings, TermInfo};
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::termdict::TermDictionary;
use tantivy::{HasLen as _, Index, IndexSettings, InvertedIndexReader, SegmentReader, Term};
use tantivy_fst::Automaton;
use tantivy_fst::automaton::AlwaysMatch;

/// A lookup touches most of a dictionary of up to this size, so tantivy's reader is used.
const SMALL_DICTIONARY_BYTES: usize = 2 * BLOCK_BYTES;

/// A segment with less than this of terms is soon merged, and opening it twice would slow refreshes
/// down.
const LARGE_TERMS_BYTES: usize = 512 << 10;

/// Receives a term and the location of its postings.
pub type TermVisitor<'v> = dyn FnMut(&[u8], &TermInfo) -> io::Result<ControlFlow<()>> + 'v;

/// The terms and postings of one field in one segment. Its methods block if their pages are not in
/// memory.
pub struct InvertedIndex {
    reader: Arc<InvertedIndexReader>,
    /// Set if `reader` is that of the trusting segment reader.
    lazy: Option<(LazyDictionary, SegmentReader)>,
}

/// The inverted indices of one segment that have been opened.
#[derive(Default)]
pub(crate) struct InvertedIndices {
    open: RwLock<foldhash::HashMap<Field, Arc<InvertedIndex>>>,
    trusting: Mutex<Option<SegmentReader>>,
}

impl InvertedIndices {
    /// Opens the trusting reader of a large segment at once. It reads the ends of the same files as
    /// `segment` just has, which a standby would otherwise have to read from the disk again at its
    /// first lookup.
    pub(crate) fn new(segment: &SegmentReader, files: &SegmentFiles) -> Self {
        let is_large = files.is_complete()
            && files
                .open("term")
                .is_ok_and(|terms| terms.len() > LARGE_TERMS_BYTES);
        // After a failure, the first lookup tries again and reports it.
        let trusting = is_large
            .then(|| open_trusting_reader(segment, files).ok())
            .flatten();
        Self {
            open: RwLock::default(),
            trusting: Mutex::new(trusting),
        }
    }

    /// Returns the inverted index of a field of `segment`, which has these `files`.
    pub(crate) fn get(
        &self,
        segment: &SegmentReader,
        files: &SegmentFiles,
        field: Field,
    ) -> tantivy::Result<Arc<InvertedIndex>> {
        // Field-level security hides a field by a schema in which it is not indexed.
        if !segment.schema().get_field_entry(field).is_indexed() {
            return InvertedIndex::verified_whole(segment, field);
        }
        if let Some(open) = self.open.read().get(&field) {
            return Ok(Arc::clone(open));
        }
        let opened = match open_large_dictionary(files, field)? {
            Some(dictionary) => {
                let trusting = self.trusting_reader(segment, files, field)?;
                Arc::new(InvertedIndex {
                    reader: trusting.inverted_index(field)?,
                    lazy: Some((dictionary, trusting)),
                })
            }
            None => InvertedIndex::verified_whole(segment, field)?,
        };
        Ok(Arc::clone(self.open.write().entry(field).or_insert(opened)))
    }

    fn trusting_reader(
        &self,
        segment: &SegmentReader,
        files: &SegmentFiles,
        field: Field,
    ) -> tantivy::Result<SegmentReader> {
        let mut trusting = self.trusting.lock();
        // The first searcher of a segment may have an older schema than the segment.
        let knows_field = |reader: &&SegmentReader| {
            let schema = reader.schema();
            (field.field_id() as usize) < schema.num_fields()
                && schema.get_field_entry(field).is_indexed()
        };
        if let Some(reader) = trusting.as_ref().filter(knows_field) {
            return Ok(reader.clone());
        }

        Ok(trusting
            .insert(open_trusting_reader(segment, files)?)
            .clone())
    }
}

fn open_trusting_reader(
    segment: &SegmentReader,
    files: &SegmentFiles,
) -> tantivy::Result<SegmentReader> {
    let terms = FileSlice::new(Arc::new(
        LazyBytes::open(&files.open("term")?)?.unverified().clone(),
    ));
    let body = |extension: &str, file: &FileSlice| {
        if extension == "term" {
            terms.clone()
        } else {
            file.clone()
        }
    };
    let bodies = files
        .iter()
        .map(|(extension, file)| (segment.segment_id(), extension, body(extension, file)));
    let memory = RamDirectory::create();
    let index = Index::create(
        Overlay::new(memory.clone(), bodies)?,
        segment.schema().clone(),
        IndexSettings::default(),
    )?;
    // It has the whole schema as text, and nothing reads it.
    drop(memory.delete(Path::new("meta.json")));

    SegmentReader::open(
        &index.segment(index.new_segment_meta(segment.segment_id(), segment.max_doc())),
    )
}

/// Opens the dictionary of a field if it is large and not verified yet.
fn open_large_dictionary(files: &SegmentFiles, field: Field) -> io::Result<Option<LazyDictionary>> {
    let Some(file) = files
        .open("term")
        .ok()
        .filter(|file| files.is_complete() && file.len() > SMALL_DICTIONARY_BYTES)
    else {
        return Ok(None);
    };
    let Some(dictionary) = CompositeFile::open(&file)?.open_read(field) else {
        return Ok(None);
    };
    let bytes = LazyBytes::open(&dictionary)?;
    if bytes.len() <= SMALL_DICTIONARY_BYTES || bytes.is_verified() {
        Ok(None)
    } else {
        LazyDictionary::open(bytes).map(Some)
    }
}

impl InvertedIndex {
    /// Opens a field through tantivy, which verifies its whole dictionary. For a caller that does
    /// not have the view of the segment.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn verified_whole(segment: &SegmentReader, field: Field) -> tantivy::Result<Arc<Self>> {
        Ok(Arc::new(InvertedIndex {
            reader: segment.inverted_index(field)?,
            lazy: None,
        }))
    }

    /// Returns the number of distinct terms.
    pub fn num_terms(&self) -> usize {
        self.reader.terms().num_terms()
    }

    /// Returns the number of tokens in all documents, including deleted ones.
    pub fn total_num_tokens(&self) -> u64 {
        self.reader.total_num_tokens()
    }

    /// Returns the entry of a term, given by its bytes.
    #[inline]
    pub fn get(&self, key: &[u8]) -> io::Result<Option<TermInfo>> {
        match &self.lazy {
            Some((dictionary, _)) => dictionary.get(key),
            None => self.reader.terms().get(key),
        }
    }

    /// Returns the entry of a term.
    #[inline]
    pub fn get_term_info(&self, term: &Term) -> io::Result<Option<TermInfo>> {
        self.get(term.serialized_value_bytes())
    }

    /// Visits in order the terms from `from` on that `automaton` accepts.
    pub fn search<A: Automaton<State: Clone>>(
        &self,
        automaton: &A,
        from: &[u8],
        visit: &mut TermVisitor<'_>,
    ) -> io::Result<()> {
        if let Some((dictionary, _)) = &self.lazy {
            return dictionary.search(automaton, from, visit);
        }
        let mut stream = self
            .reader
            .terms()
            .search(automaton)
            .ge(from)
            .into_stream()?;
        while stream.advance() && visit(stream.key(), stream.value())?.is_continue() {}
        Ok(())
    }

    /// Visits in order all terms from `from` on. In a large dictionary it does not read their
    /// entries.
    pub(crate) fn visit_terms(
        &self,
        from: &[u8],
        mut visit: impl FnMut(&[u8]) -> ControlFlow<()>,
    ) -> io::Result<()> {
        match &self.lazy {
            Some((dictionary, _)) => dictionary.walk(&AlwaysMatch, from, |term, _| Ok(visit(term))),
            None => self.search(&AlwaysMatch, from, &mut |term, _| Ok(visit(term))),
        }
    }

    /// Verifies the whole dictionary, and returns it.
    pub fn all_terms(&self) -> io::Result<&TermDictionary> {
        if let Some((dictionary, _)) = &self.lazy {
            dictionary.verify_whole()?;
        }
        Ok(self.reader.terms())
    }

    /// Returns a reader of `segment` for a scorer of tantivy that looks up `terms` of this field
    /// and no others. Its deletions are not those of `segment`.
    pub fn reader_for<'r>(
        &'r self,
        segment: &'r SegmentReader,
        terms: &[Term],
    ) -> io::Result<&'r SegmentReader> {
        let Some((dictionary, trusting)) = &self.lazy else {
            return Ok(segment);
        };
        for term in terms {
            dictionary.get(term.serialized_value_bytes())?;
        }
        Ok(trusting)
    }

    /// Returns the postings of a term, if the segment has it.
    pub fn read_postings(
        &self,
        term: &Term,
        option: IndexRecordOption,
    ) -> io::Result<Option<SegmentPostings>> {
        self.get_term_info(term)?
            .map(|info| self.read_postings_from_terminfo(&info, option))
            .transpose()
    }

    /// As [`Self::read_postings`], by blocks.
    pub fn read_block_postings(
        &self,
        term: &Term,
        option: IndexRecordOption,
    ) -> io::Result<Option<BlockSegmentPostings>> {
        self.get_term_info(term)?
            .map(|info| self.read_block_postings_from_terminfo(&info, option))
            .transpose()
    }

    /// Returns the postings of an entry.
    pub fn read_postings_from_terminfo(
        &self,
        info: &TermInfo,
        option: IndexRecordOption,
    ) -> io::Result<SegmentPostings> {
        self.reader.read_postings_from_terminfo(info, option)
    }

    /// As [`Self::read_postings_from_terminfo`], by blocks.
    pub fn read_block_postings_from_terminfo(
        &self,
        info: &TermInfo,
        option: IndexRecordOption,
    ) -> io::Result<BlockSegmentPostings> {
        self.reader.read_block_postings_from_terminfo(info, option)
    }

    /// Points an open cursor at the postings of an entry.
    pub fn reset_block_postings_from_terminfo(
        &self,
        info: &TermInfo,
        postings: &mut BlockSegmentPostings,
    ) -> io::Result<()> {
        self.reader
            .reset_block_postings_from_terminfo(info, postings)
    }
}
