//! Finds the documents that are [set aside](crate::schema::ShardSchema::set_aside).

use super::{ShardSearcher, failed};
use crate::schema::{SET_ASIDE, set_aside_by};
use tandem_common::Result;
use tantivy::schema::IndexRecordOption;
use tantivy::{DocAddress, DocSet as _, TERMINATED, Term};

impl ShardSearcher {
    /// Returns the live documents that are set aside, in order. Blocks if the pages are not in
    /// memory.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn set_aside(&self) -> Result<Vec<DocAddress>> {
        self.live_with(&Term::from_field_text(self.schema.ignored(), SET_ASIDE))
    }

    /// As [`Self::set_aside`], without those that `release` has tried.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn set_aside_by_other_than(&self, release: &str) -> Result<Vec<DocAddress>> {
        let mut found = self.set_aside()?;
        if !found.is_empty() {
            let tried = self.live_with(&Term::from_field_text(
                self.schema.field_names(),
                &set_aside_by(release),
            ))?;
            found.retain(|address| tried.binary_search(address).is_err());
        }
        Ok(found)
    }

    fn live_with(&self, term: &Term) -> Result<Vec<DocAddress>> {
        let mut found = Vec::new();
        for (ordinal, segment) in (0..).zip(self.searcher.segment_readers()) {
            let index = segment.inverted_index(term.field()).map_err(failed)?;
            let Some(mut postings) = index.read_postings(term, IndexRecordOption::Basic)? else {
                continue;
            };
            while postings.doc() != TERMINATED {
                if !segment.is_deleted(postings.doc()) {
                    found.push(DocAddress::new(ordinal, postings.doc()));
                }
                postings.advance();
            }
        }
        Ok(found)
    }
}
