//! `numeric_type`: sorts a field as another numeric type, so that indices which map it differently
//! can be merged.

use super::key_reader::{key_of_double, key_of_long};
use crate::query::QueryContext;
use crate::query::scoring::Numeric;
use serde::{Deserialize, Serialize};
use tandem_common::{Error, Result};
use tandem_mapping::{FieldType, LeafField};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum NumericType {
    Long,
    Double,
    Date,
    DateNanos,
}

impl NumericType {
    pub(crate) fn parse(name: &str) -> Result<Self> {
        let name = name.to_lowercase();
        serde_json::from_value(name.as_str().into()).map_err(|_| {
            Error::illegal_argument(format!("invalid value for [numeric_type], must be [long, double, date, date_nanos], got {name}"))
        })
    }

    pub(crate) fn field_type(self) -> FieldType {
        match self {
            NumericType::Long => FieldType::Long,
            NumericType::Double => FieldType::Double,
            NumericType::Date => FieldType::Date,
            NumericType::DateNanos => FieldType::DateNanos,
        }
    }
}

/// Converts doc values to those of another type, and keeps their order.
#[derive(Clone, Copy)]
pub(crate) struct Cast {
    from: Numeric,
    pub(crate) to: NumericType,
}

impl Cast {
    pub(crate) fn new(
        context: &QueryContext<'_>,
        leaf: &LeafField,
        to: NumericType,
    ) -> Result<Self> {
        let from = Numeric::of(leaf).map_err(|_| {
            context.query_shard(
                format!(
                    "[numeric_type] option cannot be set on a non-numeric field, got {}",
                    leaf.field_type.name()
                ),
                None,
            )
        })?;
        if to == NumericType::DateNanos && !leaf.field_type.is_date() {
            return Err(Error::illegal_argument(
                "trying to convert a known date time formatter to a nanosecond one, wrong field used?",
            ));
        }
        Ok(Cast { from, to })
    }

    pub(crate) fn apply(self, code: u64) -> u64 {
        match (self.from, self.to) {
            (from, NumericType::Double) => key_of_double(from.decode(code)),
            (Numeric::Nanos, NumericType::Long | NumericType::DateNanos) => code,
            (_, NumericType::DateNanos) => {
                key_of_long(tantivy::u64_to_i64(code).saturating_mul(1_000_000))
            }
            (Numeric::Scaled(1.0), _) => code,
            (Numeric::Unsigned, _) => key_of_long(code.try_into().unwrap_or(i64::MAX)),
            (from, _) => key_of_long(from.decode(code) as i64),
        }
    }
}
