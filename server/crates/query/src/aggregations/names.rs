//! Dense numbers for values that have none, in the order in which a search meets them.

use super::memory::Memory;
use super::partial::ALLOCATION_BYTES;
use foldhash::fast::RandomState;
use std::collections::HashMap;
use std::sync::Arc;
use tandem_common::{Error, Result};

/// Interned values, numbered in order of first appearance.
pub(super) struct Names<T> {
    numbers: HashMap<T, u32, RandomState>,
    values: Vec<T>,
    memory: Arc<Memory>,
}

impl<T: Clone + Eq + std::hash::Hash> Names<T> {
    pub(super) fn new(memory: &Arc<Memory>) -> Self {
        Names {
            numbers: HashMap::default(),
            values: Vec::new(),
            memory: Arc::clone(memory),
        }
    }

    pub(super) fn number(&mut self, value: T, bytes: usize) -> Result<u32> {
        if let Some(known) = self.numbers.get(&value) {
            return Ok(*known);
        }
        // Account for two copies of the value, and for hash table growth.
        self.memory
            .take(3 * size_of::<T>() + 2 * (bytes + ALLOCATION_BYTES) + 16)?;
        let number = u32::try_from(self.values.len())
            .map_err(|_| Error::internal("too many different values"))?;
        self.values.push(value.clone());
        self.numbers.insert(value, number);
        Ok(number)
    }

    pub(super) fn of(&self, code: u64) -> Option<&T> {
        self.values.get(usize::try_from(code).ok()?)
    }
}

impl Names<String> {
    /// Like [`Names::number`], but copies only a new string.
    pub(super) fn number_of(&mut self, text: &str) -> Result<u32> {
        self.numbers
            .get(text)
            .copied()
            .map_or_else(|| self.number(text.to_owned(), text.len()), Ok)
    }
}
