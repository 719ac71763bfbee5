//! Maps strings to codes. These are global ordinals where that pays, and otherwise numbers for the
//! terms that the search meets.

use super::collector::{Batch, Plan};
use super::memory::Memory;
use super::names::Names;
use super::reading::Read;
use super::scripted::Scripted;
use super::values::ValuesField;
use super::words::Words;
use crate::dictionary::Dictionary;
use crate::filter::SegmentContext;
use crate::global_ordinals::GlobalOrdinals;
use crate::sort::columns::Entries;
use std::cmp::Ordering;
use std::rc::Rc;
use std::sync::Arc;
use tandem_common::{Error, Result};
use tandem_index::columns::NumberColumn;
use tandem_mapping::field_types::split_flat_entry;
use tantivy::DocId;

/// Reads strings as codes.
pub(super) struct Texts {
    pub(super) field: ValuesField,
    missing: Option<String>,
    has_column: bool,
    dictionary: Dictionary,
    ords: Option<Arc<NumberColumn>>,
    /// Fielddata, for a field without doc values.
    words: Option<Words>,
    entries: Option<Entries>,
    scripted: Option<Box<Scripted>>,
    /// Maps the current segment's term ordinals to code plus one. 0 means not yet looked up.
    known: Vec<u32>,
    names: Names<String>,
    memory: Arc<Memory>,
    /// Set until the first segment is opened, if global ordinals may be used.
    plan: Option<Rc<Plan>>,
    global: Option<Global>,
}

/// Global ordinals as codes.
struct Global {
    ordinals: Arc<GlobalOrdinals>,
    of_segment: Arc<[u32]>,
    /// The code of `missing`. It follows the last ordinal if no document has that term.
    missing: Option<u64>,
}

/// Marks a term to skip: a flat object entry under another path.
const LEFT_OUT: u32 = u32::MAX;

impl Texts {
    pub(super) fn new(field: ValuesField, memory: &Arc<Memory>, plan: Option<Rc<Plan>>) -> Self {
        let missing = field.missing.as_ref().map(crate::sort::keys::text_of);
        let is_column = field.constant.is_none()
            && field.flat_path.is_none()
            && field.words.is_none()
            && field.script.is_none();
        Texts {
            field,
            missing,
            has_column: false,
            dictionary: Dictionary::of_column(None),
            ords: None,
            words: None,
            entries: None,
            scripted: None,
            known: Vec::new(),
            names: Names::new(memory),
            memory: Arc::clone(memory),
            plan: if is_column { plan } else { None },
            global: None,
        }
    }

    pub(super) fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        let name = self.field.column.as_deref();
        self.ords = name
            .map(|name| leaf.view.numbers(leaf.segment, name))
            .transpose()?
            .flatten();
        if let Some((plan, name)) = self.plan.take().zip(name) {
            self.global = GlobalOrdinals::if_worthwhile(leaf.shard, name, plan.matches.get())?.map(
                |ordinals| {
                    let missing = self.missing.as_ref().map(|text| {
                        ordinals
                            .find(text.as_bytes())
                            .unwrap_or(ordinals.count.into())
                    });
                    Global {
                        ordinals,
                        of_segment: Arc::default(),
                        missing,
                    }
                },
            );
        }
        if let Some(global) = &mut self.global {
            global.of_segment = global.ordinals.of_segment(leaf.segment);
            return Ok(());
        }
        let column = name
            .map(|name| leaf.view.texts(leaf.segment, name))
            .transpose()?
            .flatten();
        self.has_column = column.is_some();
        self.dictionary = Dictionary::of_column(column.clone());
        self.entries = self
            .field
            .flat_path
            .as_ref()
            .map(|path| Entries::find(column.as_ref(), path))
            .transpose()?;
        self.scripted = Scripted::open(&self.field, leaf)?;
        self.words = self
            .field
            .words
            .map(|field| Words::read(leaf.segment, field, &self.memory))
            .transpose()?;
        let terms = self
            .words
            .as_ref()
            .map(Words::count)
            .or_else(|| column.as_ref().map(|column| column.num_terms()))
            .unwrap_or(0);
        self.known.clear();
        self.memory
            .take(terms.saturating_sub(self.known.capacity()) * size_of::<u32>())?;
        self.known.resize(terms, 0);
        Ok(())
    }

    /// Returns the global ordinals, if the codes are such.
    pub(super) fn global_ordinals(&self) -> Option<&GlobalOrdinals> {
        self.global.as_ref().map(|global| &*global.ordinals)
    }

    /// Returns the term of a code.
    pub(super) fn term(&self, code: u64) -> Option<&[u8]> {
        match &self.global {
            Some(global) => global
                .ordinals
                .term(code)
                .or(self.missing.as_deref().map(str::as_bytes)),
            None => self.names.of(code).map(String::as_bytes),
        }
    }

    pub(super) fn compare(&self, a: u64, b: u64) -> Ordering {
        match &self.global {
            Some(global) if a.max(b) < global.ordinals.count.into() => a.cmp(&b),
            _ => self.term(a).cmp(&self.term(b)),
        }
    }

    fn number(&mut self, ord: u64) -> Result<u32> {
        if let Some(words) = &self.words {
            let text = words.text(ord)?;
            let bytes = text.len();
            return self.names.number(text, bytes);
        }
        if !self.has_column
            || self
                .entries
                .as_ref()
                .is_some_and(|entries| !entries.has(ord))
        {
            return Ok(LEFT_OUT);
        }
        let text = self
            .dictionary
            .term(ord)
            .ok_or_else(|| Error::internal("cannot read the index: a term is missing"))?;
        self.names.number_of(if self.entries.is_some() {
            split_flat_entry(&text).1
        } else {
            &text
        })
    }

    pub(super) fn read(&mut self, batch: &Batch<'_>, read: &mut Read<u64>) -> Result<()> {
        if let Some(global) = &self.global {
            read.read(self.ords.as_deref(), batch.docs);
            read.values.iter_mut().for_each(|ord| {
                *ord = global
                    .of_segment
                    .get(*ord as usize)
                    .copied()
                    .unwrap_or_default()
                    .into()
            });
            global
                .missing
                .into_iter()
                .for_each(|missing| read.fill(batch.docs.len(), missing));
            return Ok(());
        }
        match &mut self.scripted {
            Some(scripted) => {
                scripted.texts(batch, read, &mut |text| self.names.number_of(text))?
            }
            None => self.read_field(batch.docs, read)?,
        }
        if let Some(missing) = &self.missing {
            read.fill(batch.docs.len(), self.names.number_of(missing)?.into());
        }
        Ok(())
    }

    fn read_field(&mut self, docs: &[DocId], read: &mut Read<u64>) -> Result<()> {
        if let Some(constant) = &self.field.constant {
            let number = self.names.number(constant.clone(), constant.len())?;
            read.all(docs.len(), u64::from(number));
            return Ok(());
        }
        match &self.words {
            Some(words) => words.of(docs, read),
            None => read.read(self.ords.as_deref(), docs),
        }
        for at in 0..read.values.len() {
            let Some(ord) = read.values.get(at).copied() else {
                break;
            };
            let known = self.known.get(ord as usize).copied().unwrap_or(0);
            let number = match known {
                0 => {
                    let number = self.number(ord)?;
                    if let Some(slot) = self.known.get_mut(ord as usize) {
                        *slot = if number == LEFT_OUT {
                            LEFT_OUT
                        } else {
                            number + 1
                        };
                    }
                    number
                }
                LEFT_OUT => LEFT_OUT,
                known => known - 1,
            };
            if let Some(value) = read.values.get_mut(at) {
                *value = u64::from(number);
            }
        }
        if self.entries.is_some() {
            read.retain(|number| number != u64::from(LEFT_OUT));
        }
        Ok(())
    }
}
