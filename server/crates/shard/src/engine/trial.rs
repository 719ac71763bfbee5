//! Finds the records that cannot be indexed, by writing them into segments in memory.
//!
//! A trial does no I/O and starts from an empty segment, so only the content of its records can
//! make it fail.

use super::apply::Record;
use super::open_segment::OpenSegment;
use super::{Engine, failed};
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use tandem_common::{Error, Result, blocking, log};
use tandem_index::index_document::IndexDocument;
use tandem_index::vectors::{VectorsPlugin, VectorsWriter};
use tantivy::store::Compressor;
use tantivy::{Index, IndexSettings};

impl Engine {
    /// Tries records before they are applied, and notes those that must then be set aside.
    pub(crate) fn screen(&mut self, records: &[Record<'_>]) {
        let found: Vec<_> = self.find_unindexable(records).collect();
        if let Some((first, error)) = found.first() {
            let count = found.len();
            let seq_no = first.meta.seq_no;
            log::error!(shard = %self.shard, count, %seq_no, %error, "setting aside documents that cannot be indexed");
        }
        self.unindexable = found.iter().map(|(record, _)| record.meta.seq_no).collect();
    }

    /// Whether one of the records cannot be indexed.
    pub(crate) fn has_unindexable(&self, records: &[Record<'_>]) -> bool {
        self.find_unindexable(records).next().is_some()
    }

    /// Bisects for the records that fail alone, and pass without their fields.
    fn find_unindexable<'r, 'a>(
        &self,
        records: &'r [Record<'a>],
    ) -> impl Iterator<Item = (&'r Record<'a>, Error)> {
        let mut pending = vec![records];
        std::iter::from_fn(move || {
            while let Some(part) = pending.pop() {
                let Err(error) =
                    self.try_segment(part, &|record| self.indexer().with_fields(record, None))
                else {
                    continue;
                };
                match part {
                    [record]
                        if self
                            .try_segment(part, &|record| self.indexer().without_fields(record))
                            .is_ok() =>
                    {
                        return Some((record, error));
                    }
                    [] | [_] => {}
                    _ => pending.extend([&part[part.len() / 2..], &part[..part.len() / 2]]),
                }
            }
            None
        })
    }

    fn try_segment(
        &self,
        records: &[Record<'_>],
        documents: &dyn Fn(&Record<'_>) -> Vec<IndexDocument>,
    ) -> Result<()> {
        let write = || -> tantivy::Result<()> {
            let settings = IndexSettings {
                docstore_compression: Compressor::None,
                docstore_compress_dedicated_thread: false,
                ..IndexSettings::default()
            };
            let tokenizers = self.index.tokenizers();
            let builder = Index::builder()
                .schema(self.schema.tantivy().clone())
                .settings(settings);
            let index = builder
                .tokenizers(tokenizers.clone())
                .fast_field_tokenizers(tokenizers.clone())
                .create_in_ram()?;
            let without_graphs =
                VectorsPlugin::new(|| true, &Arc::new(AtomicUsize::new(usize::MAX)));
            let mut open = OpenSegment::begin(index.new_segment())?
                .with_vectors(VectorsWriter::new(&self.schema, without_graphs));
            records
                .iter()
                .try_for_each(|record| open.add(record.meta.id, documents(record)))?;
            open.write()?;
            Ok(())
        };
        if records.is_empty() {
            Ok(())
        } else {
            blocking::here(|| write().map_err(failed))
        }
    }
}
