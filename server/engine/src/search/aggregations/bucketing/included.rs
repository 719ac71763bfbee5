//! `include` and `exclude` by the codes of values.

use super::include::Include;
use crate::search::aggregations::collector::CollectorContext;
use crate::search::aggregations::keys::Keys;
use crate::search::aggregations::values::ValuesField;
use tandem_common::{Error, Result};

/// Caches the decision for keywords and IP addresses, whose codes are small.
pub(super) struct Included {
    include: Option<Include>,
    /// By code: whether it is included, and nothing where that was not looked at.
    known: Vec<Option<bool>>,
}

impl Included {
    /// # Errors
    /// A pattern for anything but texts, values that are none of the field's.
    pub(super) fn new(include: &Include, field: &ValuesField, building: &CollectorContext<'_>) -> Result<Self> {
        let include = include.resolve(field, building).map_err(|cause| match cause {
            Error::AggregationExecution { reason, .. } => Error::illegal_argument(reason),
            cause => cause,
        })?;
        Ok(Included { include, known: Vec::new() })
    }

    pub(super) fn has(&mut self, keys: &Keys, code: u64) -> bool {
        let Some(include) = &self.include else { return true };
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
