//! The doc values of a numeric field as doubles.

use crate::query::{ColumnType, column_type};
use crate::sort::keys::no_columns;
use tandem_common::{Error, Result};
use tandem_mapping::{FieldType, LeafField};
use tantivy::{u64_to_f64, u64_to_i64};

/// How a column encodes its numbers. The encodings preserve order.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Numeric {
    /// Integers that are multiplied by this.
    Scaled(f64),
    Unsigned,
    Double,
    /// Nanoseconds that are read as milliseconds.
    Nanos,
}

impl Numeric {
    /// # Errors
    /// The field has no doc values, or is not a number, date or boolean.
    pub(crate) fn of(leaf: &LeafField) -> Result<Self> {
        no_columns(&leaf.path, leaf).map_or(Ok(()), Err)?;
        match column_type(leaf) {
            ColumnType::Long if leaf.field_type == FieldType::DateNanos => Ok(Numeric::Nanos),
            ColumnType::Long => Ok(Numeric::Scaled(1.0)),
            ColumnType::Scaled => Ok(Numeric::Scaled(1.0 / leaf.options().scaling_factor)),
            ColumnType::Unsigned | ColumnType::Bool => Ok(Numeric::Unsigned),
            ColumnType::Double => Ok(Numeric::Double),
            ColumnType::Text | ColumnType::Ip => Err(Error::illegal_argument(not_numeric(leaf))),
        }
    }

    pub(crate) fn decode(self, code: u64) -> f64 {
        match self {
            Numeric::Scaled(factor) => u64_to_i64(code) as f64 * factor,
            Numeric::Unsigned => code as f64,
            Numeric::Double => u64_to_f64(code),
            Numeric::Nanos => (u64_to_i64(code) / 1_000_000) as f64,
        }
    }
}

pub(super) fn not_numeric(leaf: &LeafField) -> String {
    format!(
        "field [{}] is of type [{}], but only numeric types are supported.",
        leaf.path,
        leaf.field_type.name()
    )
}
