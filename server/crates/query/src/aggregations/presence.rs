//! Counts each document's values without decoding them.

use super::collector::Batch;
use super::memory::Memory;
use super::reading::Read;
use super::scripted::Scripted;
use super::values::{ValuesField, ValuesKind};
use super::words::Words;
use crate::filter::SegmentContext;
use crate::sort::columns::Entries;
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::NumberColumn;
use tantivy::columnar::Cardinality;

/// Counts the values of a field by document.
pub(super) struct Presence {
    field: ValuesField,
    column: Values,
    ords: Read<u64>,
    memory: Arc<Memory>,
}

enum Values {
    None,
    /// Every document has exactly one value.
    Constant,
    Column(Arc<NumberColumn>),
    /// Keywords and IP addresses. Duplicates within a document count once.
    Distinct(Arc<NumberColumn>, Option<Entries>),
    Words(Words),
    Scripted(Box<Scripted>),
}

impl Presence {
    pub(super) fn new(field: ValuesField, memory: &Arc<Memory>) -> Self {
        Presence {
            field,
            memory: Arc::clone(memory),
            column: Values::None,
            ords: Read::default(),
        }
    }

    pub(super) fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.column = Scripted::open(&self.field, leaf)?.map_or(Values::None, Values::Scripted);
        if self.field.constant.is_some() {
            self.column = Values::Constant;
            return Ok(());
        }
        if let Some(field) = self.field.words {
            self.column = Values::Words(Words::read(leaf.segment, field, &self.memory)?);
            return Ok(());
        }
        let Some(name) = &self.field.column else {
            return Ok(());
        };
        let Some(column) = leaf.view.numbers(leaf.segment, name)? else {
            return Ok(());
        };
        self.column = match self.field.kind {
            ValuesKind::Text => {
                let texts = leaf.view.texts(leaf.segment, name)?;
                let entries = self
                    .field
                    .flat_path
                    .as_ref()
                    .map(|path| Entries::find(texts.as_ref(), path))
                    .transpose()?;
                Values::Distinct(column, entries)
            }
            ValuesKind::Ip => Values::Distinct(column, None),
            _ => Values::Column(column),
        };
        Ok(())
    }

    /// Whether every document in the current segment has exactly one value.
    pub(super) fn is_full(&self) -> bool {
        match &self.column {
            Values::Constant => true,
            Values::Column(column) | Values::Distinct(column, None) => {
                column.cardinality() == Cardinality::Full
            }
            Values::None | Values::Distinct(..) | Values::Words(_) | Values::Scripted(_) => false,
        }
    }

    /// Calls `take` with each document's index in `batch` and its value count.
    pub(super) fn each(
        &mut self,
        batch: &Batch<'_>,
        take: &mut dyn FnMut(usize, u64),
    ) -> Result<()> {
        let docs = batch.docs;
        let stands_for_missing = u64::from(self.field.missing.is_some());
        match &self.column {
            Values::None => (0..docs.len()).for_each(|at| take(at, stands_for_missing)),
            Values::Constant => (0..docs.len()).for_each(|at| take(at, 1)),
            Values::Column(column) if column.cardinality() == Cardinality::Full => {
                (0..docs.len()).for_each(|at| take(at, 1))
            }
            Values::Column(column) => {
                for (at, doc) in docs.iter().enumerate() {
                    take(at, u64::from(column.count(*doc)).max(stands_for_missing));
                }
            }
            Values::Distinct(..) | Values::Words(_) | Values::Scripted(_) => {
                match &mut self.column {
                    Values::Scripted(scripted) => scripted.presence(batch, &mut self.ords)?,
                    Values::Words(words) => words.of(docs, &mut self.ords),
                    Values::Distinct(column, entries) => {
                        self.ords.read(Some(&**column), docs);
                        self.ords.dedup_each();
                        if let Some(entries) = entries {
                            self.ords.retain(|ord| entries.has(ord));
                        }
                    }
                    Values::None | Values::Constant | Values::Column(_) => {}
                }
                let mut next = 0;
                for at in 0..docs.len() {
                    let from = next;
                    while self
                        .ords
                        .at
                        .get(next)
                        .is_some_and(|found| *found as usize == at)
                    {
                        next += 1;
                    }
                    take(at, ((next - from) as u64).max(stands_for_missing));
                }
            }
        }
        Ok(())
    }
}
