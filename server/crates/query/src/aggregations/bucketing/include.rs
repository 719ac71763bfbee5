//! `include` and `exclude` of the `terms` aggregation: a regex, a list of values, or a hash
//! partition.

use crate::aggregations::collector::CollectorContext;
use crate::aggregations::partial::Key;
use crate::aggregations::values::{ValuesField, ValuesKind, ip_of};
use crate::query::automaton::{RegexpOptions, TermAutomaton};
use crate::query::wrong_kind;
use serde_json::Value;
use std::collections::HashSet;
use std::sync::Arc;
use tandem_common::hash::{mix64, murmur3_32};
use tandem_common::json::{Node, NodeValue, Params, long_of, text_of};
use tandem_common::{Error, Result};

/// The seed of the hash that assigns strings and IP addresses to partitions.
const PARTITION_SEED: u32 = 31;

/// The filter that decides which values get a bucket.
#[derive(Clone, Debug, Default)]
pub(super) struct Include {
    /// The name of the aggregation.
    name: String,
    include: Option<Choice>,
    exclude: Option<Choice>,
}

#[derive(Clone, Debug)]
enum Choice {
    /// A regex and the length of its pattern in UTF-16 code units.
    Pattern(Arc<TermAutomaton>, usize),
    /// The values from the request, not yet converted to the field's type.
    Values(Vec<Value>),
    /// Numbers converted to the field's type, as `f64` bits.
    Numbers(HashSet<u64>),
    /// Exact integers, which may exceed the precision of a double.
    Integers(HashSet<i128>),
    Texts(HashSet<String>),
    /// `partition` and `num_partitions`.
    Partition(i64, i64),
}

impl Include {
    /// Parses `include` and `exclude`.
    ///
    /// # Errors
    /// An invalid regex or partition, a list item that is an object, array or null, or an
    /// unsupported combination of the two clauses.
    pub(super) fn read(params: &Params<'_>) -> Result<Self> {
        let include = params
            .get("include")?
            .map(|node| read(params, "include", node))
            .transpose()?;
        let exclude = params
            .get("exclude")?
            .map(|node| read(params, "exclude", node))
            .transpose()?;
        match (&include, &exclude) {
            (Some(Choice::Partition(..)), Some(_)) => Err(params.refused(
                "exclude",
                Error::illegal_argument(
                    "Cannot specify any excludes when using a partition-based include",
                ),
            )),
            (Some(Choice::Pattern(..)), Some(Choice::Values(_))) => Err(params.refused(
                "exclude",
                Error::illegal_argument("Cannot mix a regex-based include with a set-based method"),
            )),
            (Some(Choice::Values(_)), Some(Choice::Pattern(..))) => Err(params.refused(
                "exclude",
                Error::illegal_argument("Cannot mix a set-based include with a regex-based method"),
            )),
            _ => Ok(Include {
                name: params.name.to_owned(),
                include,
                exclude,
            }),
        }
    }

    /// Converts the listed values to the field's type. Returns `None` if neither `include` nor
    /// `exclude` is set.
    ///
    /// # Errors
    /// A regex that is too long or is used on a non-string field, or a value that is invalid for
    /// the field's type.
    pub(super) fn resolve(
        &self,
        field: &ValuesField,
        building: &CollectorContext<'_>,
    ) -> Result<Option<Include>> {
        if self.include.is_none() && self.exclude.is_none() {
            return Ok(None);
        }
        // An empty list matches no term on a string field, and is ignored on other fields.
        let says_something = |choice: &&Choice| {
            field.kind == ValuesKind::Text
                || !matches!(choice, Choice::Values(values) if values.is_empty())
        };
        let resolve = |choice: &Option<Choice>| {
            choice
                .as_ref()
                .filter(says_something)
                .map(|choice| {
                    choice.resolve(
                        &self.name,
                        field,
                        (
                            building.query.now_millis,
                            building.memory.limits().regex_length_max,
                        ),
                    )
                })
                .transpose()
        };
        Ok(Some(Include {
            name: self.name.clone(),
            include: resolve(&self.include)?,
            exclude: resolve(&self.exclude)?,
        }))
    }

    /// Returns whether the value gets a bucket.
    pub(super) fn has(&self, key: &Key) -> bool {
        self.include.as_ref().is_none_or(|include| include.has(key))
            && !self
                .exclude
                .as_ref()
                .is_some_and(|exclude| exclude.has(key))
    }
}

fn read(params: &Params<'_>, key: &'static str, node: &Node<'_>) -> Result<Choice> {
    if !(matches!(node.value, NodeValue::Text(_) | NodeValue::Array(_))
        || node.is_object() && key == "include")
    {
        return Err(wrong_kind(params.kind, key, node));
    }
    if node.is_array() {
        let mut values = Vec::new();
        for item in node.items() {
            let item = item?;
            if item.is_object() || item.is_array() || item.is_null() {
                let reason = "Array elements in include/exclude clauses should be string values";
                return Err(params.failed(key, item, Error::parse(reason)));
            }
            values.push(item.to_value()?);
        }
        return Ok(Choice::Values(values));
    }
    if node.is_object() {
        let mut partition = None;
        let mut partitions = None;
        for field in node.fields() {
            let (name, value) = field?;
            match name {
                "partition" => partition = long_of(value).ok(),
                "num_partitions" => partitions = long_of(value).ok(),
                _ => {
                    let reason = format!("Unknown parameter in Include/Exclude clause: {name}");
                    return Err(params.failed(key, value, Error::parse(reason)));
                }
            }
        }
        let missing = |name: &str| {
            let reason = format!("Missing [{name}] parameter for partition-based include");
            params.failed(key, node, Error::illegal_argument(reason))
        };
        let partition = partition.ok_or_else(|| missing("partition"))?;
        let partitions = partitions.ok_or_else(|| missing("num_partitions"))?;
        if partition < 0 || partition >= partitions {
            let reason = "Partition must be >=0 and < numPartition which is ";
            return Err(params.failed(
                key,
                node,
                Error::illegal_argument(format!("{reason}{partitions}")),
            ));
        }
        return Ok(Choice::Partition(partition, partitions));
    }
    let text = text_of(node)?;
    Ok(Choice::Pattern(
        Arc::new(TermAutomaton::regexp(&text, RegexpOptions::default())?),
        text.encode_utf16().count(),
    ))
}

impl Choice {
    fn resolve(
        &self,
        name: &str,
        field: &ValuesField,
        (now_millis, length_max): (i64, usize),
    ) -> Result<Choice> {
        let is_text = field.kind == ValuesKind::Text;
        Ok(match self {
            Choice::Pattern(_, length) if *length > length_max => {
                return Err(Error::illegal_argument(format!(
                    "The length of regex [{length}] used in the request has exceeded the allowed maximum of [{length_max}]. This maximum can \
                     be set by changing the [index.max_regex_length] index level setting."
                )));
            }
            Choice::Pattern(..) if !is_text => {
                let instead = match field.kind {
                    ValuesKind::Ip => "Use an array of values for include/exclude clauses",
                    _ => {
                        "Use an array of numeric values for include/exclude clauses used to filter numeric fields"
                    }
                };
                let reason = format!(
                    "Aggregation [{name}] cannot support regular expression style include/exclude settings as they can only be applied to \
                     string fields. {instead}"
                );
                return Err(Error::AggregationExecution {
                    reason,
                    cause: None,
                });
            }
            Choice::Values(values) => match field.kind {
                _ if is_text || field.as_text => {
                    Choice::Texts(values.iter().map(crate::sort::keys::text_of).collect())
                }
                ValuesKind::Ip => Choice::Texts(
                    values
                        .iter()
                        .map(|value| Ok(ip_of(value)?.to_string()))
                        .collect::<Result<_>>()?,
                ),
                _ => {
                    let integer = |value: &Value| crate::sort::keys::text_of(value).parse().ok();
                    if matches!(field.kind, ValuesKind::Long | ValuesKind::Unsigned)
                        && let Some(integers) = values.iter().map(integer).collect()
                    {
                        return Ok(Choice::Integers(integers));
                    }
                    let is_whole =
                        !matches!(field.kind, ValuesKind::Double | ValuesKind::Scaled(_));
                    let mut numbers = HashSet::new();
                    for value in values {
                        let number = field.number_of(value, now_millis, field.format.zone())?;
                        let number = if is_whole { number.trunc() } else { number };
                        // The values of documents are rounded to the precision of the field, and
                        // `missing` is not.
                        numbers.extend([number, field.as_stored(number)].map(f64::to_bits));
                    }
                    Choice::Numbers(numbers)
                }
            },
            other => other.clone(),
        })
    }

    fn has(&self, key: &Key) -> bool {
        match (self, key) {
            (Choice::Pattern(pattern, _), Key::Text(text)) => pattern.matches(text.as_bytes()),
            (Choice::Texts(texts), Key::Text(text)) => texts.contains(text),
            (Choice::Texts(texts), Key::Ip(address)) => texts.contains(&address.to_string()),
            (Choice::Integers(integers), Key::Long(long)) => integers.contains(&i128::from(*long)),
            (Choice::Integers(integers), Key::Unsigned(long)) => {
                integers.contains(&i128::from(*long))
            }
            (Choice::Numbers(numbers), key) => key
                .number()
                .is_some_and(|number| numbers.contains(&number.to_bits())),
            (Choice::Partition(partition, partitions), key) => {
                let hash = match key {
                    Key::Text(text) => {
                        i64::from(murmur3_32(text.as_bytes(), PARTITION_SEED) as i32)
                    }
                    Key::Ip(address) => {
                        i64::from(murmur3_32(&address.octets(), PARTITION_SEED) as i32)
                    }
                    Key::Long(value) => mix64(*value as u64) as i64,
                    Key::Unsigned(value) => mix64(*value) as i64,
                    // Hash doubles in Lucene's sortable long encoding.
                    Key::Double(value) => {
                        let bits = value.to_bits() as i64;
                        mix64((bits ^ ((bits >> 63) & i64::MAX)) as u64) as i64
                    }
                    Key::Null | Key::Several(_) => 0,
                };
                hash.rem_euclid(*partitions) == *partition
            }
            _ => false,
        }
    }
}
