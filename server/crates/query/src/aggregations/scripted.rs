//! Values that a script computes, from a document or from each `_value` of a field.

use super::collector::{Batch, CollectorContext};
use super::format::Format;
use super::keys::Keys;
use super::memory::Memory;
use super::partial::Key;
use super::reading::Read;
use super::values::{ValuesField, ValuesKind};
use crate::filter::SegmentContext;
use crate::scripts::{Derived, SegmentScript, ShardScript};
use std::sync::Arc;
use tandem_common::{Error, Result, float};
use tandem_mapping::FieldValue;
use tandem_mapping::field_types::print_ip;
use tandem_script::{Script, Value, contexts};

/// The memory of one value in a batch.
const VALUE_BYTES: usize = 32;

/// The script of an aggregation on one shard.
#[derive(Debug)]
pub(super) struct ValuesScript {
    script: ShardScript,
    /// The field of a value script.
    input: Option<ValuesField>,
    /// Set if the script is that of a derived field.
    derived: Option<Arc<Derived>>,
    memory: Arc<Memory>,
}

impl ValuesScript {
    /// Compiles a script that yields values like those of `shape`.
    pub(super) fn alone(
        script: &Script,
        shape: ValuesField,
        building: &CollectorContext<'_>,
    ) -> Result<ValuesField> {
        Self::compile(script, None, shape, building)
    }

    /// Compiles a script that transforms each value of `field`. Numbers become doubles, unless they
    /// are aggregated as strings.
    pub(super) fn on_values(
        script: &Script,
        field: ValuesField,
        building: &CollectorContext<'_>,
    ) -> Result<ValuesField> {
        let (kind, format) = match (field.kind, field.format.clone()) {
            _ if field.as_text => (ValuesKind::Text, Format::Text),
            (ValuesKind::Text | ValuesKind::Ip, _) => (ValuesKind::Text, Format::Text),
            (ValuesKind::Nanos, format) => (ValuesKind::Date, format),
            (kind @ (ValuesKind::Date | ValuesKind::Boolean | ValuesKind::Point), format) => {
                (kind, format)
            }
            (_, Format::Decimal { pattern, .. }) => (
                ValuesKind::Double,
                Format::Decimal {
                    pattern,
                    is_whole: false,
                },
            ),
            _ => (ValuesKind::Double, Format::Double),
        };
        let shape = ValuesField {
            missing: field.missing.clone(),
            date_format: field.date_format.clone(),
            ..ValuesField::of(kind, format)
        };
        Self::compile(
            script,
            Some(ValuesField {
                missing: None,
                ..field
            }),
            shape,
            building,
        )
    }

    /// Makes the script of a derived field the source of the values that `field` describes.
    pub(super) fn of_derived(
        derived: Derived,
        field: ValuesField,
        building: &CollectorContext<'_>,
    ) -> Result<ValuesField> {
        let (kind, format) = match field.kind {
            ValuesKind::Point => {
                return Err(failed(format!(
                    "the derived field [{}] cannot be aggregated",
                    derived.name
                )));
            }
            ValuesKind::Ip => (ValuesKind::Text, Format::Text),
            kind => (kind, field.format.clone()),
        };
        let memory = Arc::clone(&building.memory);
        let script = ValuesScript {
            script: derived.script().clone(),
            input: None,
            derived: Some(Arc::new(derived)),
            memory,
        };
        Ok(ValuesField {
            column: None,
            kind,
            format,
            script: Some(Arc::new(script)),
            ..field
        })
    }

    fn compile(
        script: &Script,
        input: Option<ValuesField>,
        shape: ValuesField,
        building: &CollectorContext<'_>,
    ) -> Result<ValuesField> {
        if shape.kind == ValuesKind::Point {
            return Err(failed(
                "value source of type [geopoint] is not supported by scripts".to_owned(),
            ));
        }
        let script = ValuesScript {
            script: building.compile(script, &contexts::AGGS)?,
            input,
            derived: None,
            memory: Arc::clone(&building.memory),
        };
        Ok(ValuesField {
            script: Some(Arc::new(script)),
            ..shape
        })
    }
}

/// Runs the script of an aggregation on the documents of one segment.
pub(super) struct Scripted {
    script: SegmentScript,
    input: Option<Keys>,
    derived: Option<Arc<Derived>>,
    memory: Arc<Memory>,
    /// The number of values per batch that memory has been reserved for.
    reserved: usize,
}

impl Scripted {
    /// Returns `None` for a field without a script.
    pub(super) fn open(
        field: &ValuesField,
        leaf: SegmentContext<'_>,
    ) -> Result<Option<Box<Scripted>>> {
        let Some(ValuesScript {
            script,
            input,
            derived,
            memory,
        }) = field.script.as_deref()
        else {
            return Ok(None);
        };
        // The current time is needed only to parse `missing`, which the input field does not have.
        let mut input = input
            .clone()
            .map(|field| Keys::without_global_ordinals(field, 0, memory))
            .transpose()?;
        input.as_mut().map(|keys| keys.open(leaf)).transpose()?;
        Ok(Some(Box::new(Scripted {
            script: script.open(leaf.segment),
            input,
            derived: derived.clone(),
            memory: Arc::clone(memory),
            reserved: 0,
        })))
    }

    pub(super) fn doubles(&mut self, batch: &Batch<'_>, read: &mut Read<f64>) -> Result<()> {
        let given = |key: Key| key.number().into();
        self.read(batch, read, given, &mut |value| {
            value
                .as_f64()
                .map(float::canonical)
                .map_or_else(|| long(value).map(|number| number as f64), Ok)
        })
    }

    pub(super) fn longs(&mut self, batch: &Batch<'_>, read: &mut Read<i64>) -> Result<()> {
        self.read(batch, read, value_of, &mut long)
    }

    /// Reads the values as strings, which `code` turns into numbers.
    pub(super) fn texts(
        &mut self,
        batch: &Batch<'_>,
        read: &mut Read<u64>,
        code: &mut dyn FnMut(&str) -> Result<u32>,
    ) -> Result<()> {
        self.read(batch, read, value_of, &mut |value| match value {
            Value::Null => code("").map(u64::from),
            Value::Text(text) => code(text).map(u64::from),
            other => code(&other.to_text()?).map(u64::from),
        })
    }

    /// Reads only which documents have values, and how many.
    pub(super) fn presence(&mut self, batch: &Batch<'_>, read: &mut Read<u64>) -> Result<()> {
        self.read(batch, read, value_of, &mut |_| Ok(0))
    }

    /// `given` produces `_value`, and `convert` converts each result of the script.
    fn read<T: Copy + PartialOrd>(
        &mut self,
        batch: &Batch<'_>,
        read: &mut Read<T>,
        given: fn(Key) -> Value,
        convert: &mut dyn FnMut(&Value) -> Result<T>,
    ) -> Result<()> {
        read.at.clear();
        read.values.clear();
        if let Some(keys) = &mut self.input {
            // Doc values keep duplicate numbers, but not duplicate strings.
            if keys.has_small_codes() {
                keys.read(batch)
            } else {
                keys.read_all(batch)
            }?;
        }
        for run in 0..self
            .input
            .as_ref()
            .map_or(batch.docs.len(), |keys| keys.read.at.len())
        {
            let at = self
                .input
                .as_ref()
                .map_or(run, |keys| keys.read.at[run] as usize);
            if let Some(keys) = &self.input {
                self.script
                    .runner
                    .set(0, given(keys.key(keys.read.values[run])));
            }
            let value = match &self.derived {
                Some(derived) => Value::list(
                    derived
                        .read(&mut self.script, batch.docs[at])?
                        .1
                        .into_iter()
                        .filter_map(emitted)
                        .collect(),
                )?,
                None => self.script.run(batch.docs[at], batch.score(at))?,
            };
            match &value {
                Value::Null => {}
                several @ (Value::List(_) | Value::Set(_)) => {
                    for item in several.items().ok_or_else(|| unsupported(several))? {
                        read.values.push(convert(&item)?);
                    }
                    self.memory
                        .take(read.values.len().saturating_sub(self.reserved) * VALUE_BYTES)?;
                    self.reserved = self.reserved.max(read.values.len());
                }
                one => read.values.push(convert(one)?),
            }
            read.at.resize(read.values.len(), at as u32);
        }
        read.sort_each();
        Ok(())
    }
}

fn value_of(key: Key) -> Value {
    match key {
        Key::Long(number) => number.into(),
        Key::Unsigned(number) => Value::unsigned(number),
        Key::Double(number) => number.into(),
        Key::Text(text) => text.into(),
        Key::Ip(address) => print_ip(address).into(),
        Key::Null | Key::Several(_) => Value::Null,
    }
}

fn emitted(value: FieldValue) -> Option<Value> {
    Some(match value {
        FieldValue::Text(text) => text.into(),
        FieldValue::Long(number) => number.into(),
        FieldValue::Double(number) => number.into(),
        FieldValue::Bool(flag) => Value::Bool(flag),
        FieldValue::Ip(address) => print_ip(address).into(),
        _ => return None,
    })
}

fn long(value: &Value) -> Result<i64> {
    value
        .as_i64()
        .or_else(|| value.as_date_millis())
        .or_else(|| value.as_bool().map(i64::from))
        .ok_or_else(|| unsupported(value))
}

fn unsupported(value: &Value) -> Error {
    failed(format!(
        "Unsupported script value [{}], expected a number, date, or boolean",
        value.to_text().unwrap_or_default()
    ))
}

fn failed(reason: String) -> Error {
    Error::AggregationExecution {
        reason,
        cause: None,
    }
}
