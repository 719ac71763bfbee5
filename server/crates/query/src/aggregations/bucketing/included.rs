//! Applies `include` and `exclude` to the `u64` codes of bucket keys.

use super::include::Include;
use crate::aggregations::collector::{Batch, CollectorContext};
use crate::aggregations::keys::Keys;
use crate::aggregations::values::ValuesField;
use tandem_common::{Error, Result};

/// Caches the decision for keywords and IP addresses, whose codes are dense and can index an array.
pub(super) struct Included {
    include: Option<Include>,
    /// Whether each code is included, or `None` if it has not been evaluated yet.
    known: Vec<Option<bool>>,
}

impl Included {
    /// # Errors
    /// A regex that is too long or is used on a non-string field, or a value that is invalid for
    /// the field's type.
    pub(super) fn new(
        include: &Include,
        field: &ValuesField,
        building: &CollectorContext<'_>,
    ) -> Result<Self> {
        let include = include
            .resolve(field, building)
            .map_err(|cause| match cause {
                Error::AggregationExecution { reason, .. } => Error::illegal_argument(reason),
                cause => cause,
            })?;
        Ok(Self::of(include))
    }

    pub(super) fn of(include: Option<Include>) -> Self {
        Included {
            include,
            known: Vec::new(),
        }
    }

    /// Reads the included values of a batch into `keys`.
    ///
    /// # Errors
    /// As [`Keys::read`].
    pub(super) fn read(&mut self, keys: &mut Keys, batch: &Batch<'_>) -> Result<()> {
        keys.read(batch)?;
        if self.include.is_some() {
            let mut read = std::mem::take(&mut keys.read);
            read.retain(|code| self.has(keys, code));
            keys.read = read;
        }
        Ok(())
    }

    pub(super) fn has(&mut self, keys: &Keys, code: u64) -> bool {
        let Some(include) = &self.include else {
            return true;
        };
        if !keys.has_small_codes() {
            return include.has(&keys.key(code));
        }
        let at = code as usize;
        if self.known.len() <= at {
            self.known.resize((at + 1).next_power_of_two(), None);
        }
        match self.known.get_mut(at) {
            Some(known) => *known.get_or_insert_with(|| include.has(&keys.key(code))),
            None => false,
        }
    }
}
