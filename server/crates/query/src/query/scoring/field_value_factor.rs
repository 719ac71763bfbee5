//! `field_value_factor`: a function of the lowest value of a numeric field.

use super::function::{Function, FunctionBuilder, MaxValues, value_range};
use super::{Numeric, constant_of};
use crate::explain::{Explainer, Explanation, java_float};
use crate::query::{QueryContext, number, parsing_at, text};
use crate::scripts::Evaluate;
use tandem_common::json::{Node, java_double};
use tandem_common::{Error, Result};
use tandem_index::columns::FirstValues;
use tandem_index::searcher::ShardSearcher;
use tantivy::columnar::Cardinality;
use tantivy::{Score, SegmentReader};

type Modifier = (&'static str, fn(f64) -> f64);

const MODIFIERS: [Modifier; 10] = [
    ("none", |value| value),
    ("log", f64::log10),
    ("log1p", |value| (value + 1.0).log10()),
    ("log2p", |value| (value + 2.0).log10()),
    ("ln", f64::ln),
    ("ln1p", f64::ln_1p),
    ("ln2p", |value| (value + 2.0).ln()),
    ("square", |value| value * value),
    ("sqrt", f64::sqrt),
    ("reciprocal", f64::recip),
];

#[derive(Clone, Debug)]
struct FieldValueFactor {
    field: String,
    factor: f32,
    modifier: Modifier,
    missing: Option<f64>,
}

pub(super) fn parse(body: &Node<'_>) -> Result<Box<dyn FunctionBuilder>> {
    let mut name = None;
    let mut factor = 1.0;
    let mut modifier = MODIFIERS[0];
    let mut missing = None;
    for field in body.fields() {
        let (key, value) = field?;
        match key {
            _ if value.is_null() => {}
            _ if value.is_object() || value.is_array() => {
                return Err(parsing_at(
                    value.location,
                    format!("[field_value_factor] field '{key}' does not support lists or objects"),
                ));
            }
            "field" => name = Some(text(value)?),
            "factor" => factor = number(value)? as f32,
            "modifier" => {
                modifier = constant_of(value, "FieldValueFactorFunction.Modifier", &MODIFIERS)?
            }
            "missing" => missing = Some(number(value)?),
            _ => {
                return Err(parsing_at(
                    value.location,
                    format!("field_value_factor query does not support [{key}]"),
                ));
            }
        }
    }
    let field = name.ok_or_else(|| {
        parsing_at(
            body.close,
            "[field_value_factor] required field 'field' missing",
        )
    })?;
    Ok(Box::new(FieldValueFactor {
        field,
        factor,
        modifier,
        missing,
    }))
}

impl FieldValueFactor {
    /// Returns the name and the encoding of the field's column.
    fn column<'s>(&'s self, shard: &'s ShardSearcher) -> Result<(&'s str, Numeric)> {
        let field = self.field.as_str();
        match shard.schema.mapping().field(field) {
            Some((_, leaf)) => Ok((&leaf.path, Numeric::of(leaf)?)),
            None if matches!(
                field,
                "_id" | "_index" | "_routing" | "_ignored" | "_source" | "_field_names"
            ) =>
            {
                Err(Error::illegal_argument(format!(
                    "Fielddata is not supported on field [{field}] of type [{field}]"
                )))
            }
            None if self.missing.is_some() || field == "_seq_no" => {
                Ok((field, Numeric::Scaled(1.0)))
            }
            None => Err(Error::named(
                "exception",
                500,
                format!(
                    "Unable to find a field mapper for field [{field}]. No 'missing' value defined."
                ),
            )),
        }
    }

    fn apply(&self, value: Option<f64>) -> Result<f64> {
        let value = value.or(self.missing).ok_or_else(|| {
            Error::named(
                "exception",
                500,
                format!("Missing value for field [{}]", self.field),
            )
        })?;
        let result = self.modifier.1(value * f64::from(self.factor));
        if result < 0.0 {
            Err(self.negative(result, value))
        } else {
            Ok(result)
        }
    }

    fn negative(&self, result: f64, value: f64) -> Error {
        let result = java_double(result);
        let value = java_double(value);
        let advice = match self.modifier.0 {
            name @ ("ln" | "log") => format!(
                "; consider using {name}1p or {name}2p instead of {name} to avoid negative scores"
            ),
            _ => String::new(),
        };
        Error::illegal_argument(format!(
            "field value function must not produce negative scores, but got: [{result}] for field value: [{value}]{advice}"
        ))
    }
}

impl FunctionBuilder for FieldValueFactor {
    fn build(&self, context: &QueryContext<'_>) -> Result<Box<dyn Function>> {
        self.column(context.shard)?;
        Ok(Box::new(self.clone()))
    }
}

impl Function for FieldValueFactor {
    fn open(&self, shard: &ShardSearcher, segment: &SegmentReader) -> Result<Evaluate> {
        let (path, numeric) = self.column(shard)?;
        let column = shard.view(segment).numbers(segment, path)?;
        let function = self.clone();
        let mut values = column.map(FirstValues::new);
        Ok(Box::new(move |doc, _| {
            let least = values
                .as_mut()
                .and_then(|values| match values.column().cardinality() {
                    Cardinality::Multivalued => values.column().values(doc).min(),
                    _ => values.get(doc),
                });
            function.apply(least.map(|code| numeric.decode(code)))
        }))
    }

    fn max_values(
        &self,
        shard: &ShardSearcher,
        segment: &SegmentReader,
    ) -> Result<Option<MaxValues>> {
        let (path, numeric) = self.column(shard)?;
        let column = shard.view(segment).numbers(segment, path)?;
        let FieldValueFactor {
            factor,
            modifier,
            missing,
            ..
        } = *self;
        Ok(Some(Box::new(move |blocks| {
            let (ends, all_present) = value_range(column.as_deref(), blocks);
            let missing = if all_present { None } else { Some(missing?) };
            let ends = ends
                .into_iter()
                .flat_map(|(low, high)| [numeric.decode(low), numeric.decode(high)]);
            // A modifier that is valid at both ends of a range is valid within it, and has its
            // maximum at one of them.
            let mut results = ends
                .chain(missing)
                .map(|value| modifier.1(value * f64::from(factor)));
            results.try_fold(0.0, |max: f64, result| {
                (0.0..f64::MAX).contains(&result).then_some(max.max(result))
            })
        })))
    }

    fn describe(&self) -> String {
        let missing = self
            .missing
            .map(|missing| format!("?:{}", java_double(missing)))
            .unwrap_or_default();
        format!(
            "{}(doc['{}'].value{missing} * factor={})",
            self.modifier.0,
            self.field,
            java_float(self.factor)
        )
    }

    fn explain(
        &self,
        _: Explainer<'_>,
        value: Score,
        label: &str,
        _: &Explanation,
    ) -> Result<Explanation> {
        Ok(Explanation::new(
            value,
            format!("field value function{label}: {}", self.describe()),
        ))
    }
}
