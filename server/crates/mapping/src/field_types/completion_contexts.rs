//! The `contexts` of a completion field: their mapping, their values in a document, and their form
//! in the index.

use super::{FieldType, GeoPoint, geohash};
use crate::definition::java_value;
use crate::{FieldValue, LeafField, Mapping};
use serde_json::{Value, json};
use tandem_common::error::{Error, Result};
use tandem_common::json::Node;

/// The geohash length of a geo context that has no `precision`.
const PRECISION_DEFAULT: usize = 6;

/// The terminator of the name and of the value of a context in a term.
const END: char = '\u{1d}';

/// One context of a completion field.
#[derive(Clone, Debug)]
pub struct CompletionContext {
    name: String,
    /// The geohash length of a geo context; `None` for a category.
    pub precision: Option<usize>,
    /// The field whose values are added to those given with an input.
    pub(crate) path: Option<String>,
}

impl CompletionContext {
    /// Parses the mapping parameter.
    pub(crate) fn read_all(value: &Value) -> Result<Vec<Self>> {
        value
            .as_array()
            .map_or(std::slice::from_ref(value), Vec::as_slice)
            .iter()
            .map(Self::read)
            .collect()
    }

    fn read(value: &Value) -> Result<Self> {
        let mut fields = value
            .as_object()
            .cloned()
            .ok_or_else(|| Error::parse("expected a list or an entry of context mapping"))?;
        let mut take = |key: &str| {
            fields
                .remove(key)
                .map(|it| java_value(&it))
                .ok_or_else(|| Error::parse(format!("missing [{key}] in context mapping")))
        };
        let name = take("name")?;
        let kind = take("type")?;
        let path = take("path").ok();
        let precision = match kind.to_lowercase().as_str() {
            "category" => None,
            "geo" => Some(
                fields
                    .remove("precision")
                    .as_ref()
                    .map_or(Ok(PRECISION_DEFAULT), read_mapped_precision)?,
            ),
            _ => {
                return Err(Error::illegal_argument(format!(
                    "No context type for [{kind}]"
                )));
            }
        };
        if let Some((key, value)) = fields.iter().next() {
            let value = java_value(value);
            return Err(Error::mapper_parsing(format!(
                "Mapping definition for [{name}] has unsupported parameters:  [{key} : {value}]"
            )));
        }
        Ok(CompletionContext {
            name,
            precision,
            path,
        })
    }

    /// Renders the context as it appears in a mapping.
    pub(crate) fn to_json(&self) -> Value {
        let kind = if self.precision.is_some() {
            "GEO"
        } else {
            "CATEGORY"
        };
        let fields = [
            ("name", json!(self.name)),
            ("type", json!(kind)),
            ("precision", json!(self.precision)),
            ("path", json!(self.path)),
        ];
        fields
            .into_iter()
            .filter(|(_, value)| !value.is_null())
            .collect()
    }

    /// Checks that the `path` of a geo context leads to a `geo_point` field.
    pub(crate) fn check_path(&self, mapping: &Mapping) -> Result<()> {
        let (Some(path), Some(_)) = (&self.path, self.precision) else {
            return Ok(());
        };
        let problem = match mapping.field(path).map(|(_, leaf)| leaf.field_type) {
            Some(FieldType::GeoPoint) => return Ok(()),
            Some(other) => format!("must be mapped to geo_point, found [{}]", other.name()),
            None => "is not defined in the mapping".to_owned(),
        };
        Err(Error::parse(format!(
            "field [{path}] referenced in context [{}] {problem}",
            self.name
        )))
    }

    /// Finds a context by its name.
    ///
    /// # Errors
    /// No context has that name.
    pub fn named<'c>(contexts: &'c [Self], name: &str) -> Result<&'c Self> {
        contexts
            .iter()
            .find(|context| context.name == name)
            .ok_or_else(|| {
                let mut names: Vec<&str> = contexts
                    .iter()
                    .map(|context| context.name.as_str())
                    .collect();
                names.sort_unstable();
                Error::illegal_argument(format!(
                    "Unknown context name [{name}], must be one of [{}]",
                    names.join(", ")
                ))
            })
    }

    /// Returns the prefix of each entry that has this value.
    pub fn encode(&self, value: &str) -> String {
        format!("{}{END}", self.start_of(value))
    }

    /// Returns the common prefix of the entries whose value starts with `prefix`.
    pub fn start_of(&self, prefix: &str) -> String {
        format!(
            "{}{END}{}",
            self.name.replace([END, '\0'], " "),
            prefix.replace([END, '\0'], " ")
        )
    }

    /// Encodes a value of the field at `path`.
    pub(crate) fn encode_field(&self, value: &FieldValue) -> Option<String> {
        match (value, self.precision) {
            (FieldValue::Text(text), None) => Some(self.encode(text)),
            (FieldValue::Bool(flag), None) => Some(self.encode(if *flag { "T" } else { "F" })),
            (FieldValue::Long(number), None) => Some(self.encode(&number.to_string())),
            (FieldValue::Unsigned(bits), Some(length)) => {
                Some(self.encode(&geohash::encode(GeoPoint::decode(*bits), length)))
            }
            _ => None,
        }
    }

    /// Encodes the values that are given with an input.
    fn encode_given(&self, node: &Node<'_>) -> Result<Vec<String>> {
        let is_point = self.precision.is_some()
            && node
                .items()
                .flatten()
                .any(|item| item.kind_name() == "VALUE_NUMBER");
        let items = if node.is_array() && !is_point {
            node.items().collect::<Result<_>>()?
        } else {
            vec![node]
        };
        let value = |item: &Node<'_>| match (self.precision, item.to_value()?) {
            (Some(length), point) => Ok(geohash::encode(GeoPoint::read(&point, true)?, length)),
            (None, Value::Null | Value::Array(_) | Value::Object(_)) => {
                let expected = match node.is_array() {
                    true => "context array must have string, number or boolean values",
                    false => {
                        "contexts must be a string, number or boolean or a list of string, number or boolean"
                    }
                };
                Err(Error::parse(format!(
                    "{expected}, but was [{}]",
                    item.kind_name()
                )))
            }
            (None, scalar) => Ok(java_value(&scalar)),
        };
        items
            .into_iter()
            .map(|item| Ok(self.encode(&value(item)?)))
            .collect()
    }
}

/// In a mapping, unlike in a request, a distance selects the smallest cells that exceed it.
fn read_mapped_precision(value: &Value) -> Result<usize> {
    let is_distance = java_value(value).parse::<u8>().is_err();
    Ok((geohash::read_precision(value)? - usize::from(is_distance)).max(1))
}

/// Returns the context at the start of an entry: its encoded form, its name and its value.
pub fn split_completion_context(entry: &str) -> Option<(&str, &str, &str)> {
    let (name, rest) = entry.split_once(END)?;
    let (value, rest) = rest.split_once(END)?;
    Some((entry.strip_suffix(rest)?, name, value))
}

/// Reads the `contexts` that are given with an input, and encodes them.
pub(crate) fn read_contexts(node: &Node<'_>, leaf: &LeafField) -> Result<Vec<String>> {
    let contexts = &leaf.options().contexts;
    if contexts.is_empty() {
        return Err(Error::illegal_argument(format!(
            "contexts field is not supported for field: [{}]",
            leaf.path
        )));
    }
    if !node.is_object() {
        return Err(Error::illegal_argument(format!(
            "contexts must be an object or an array , but was [{}]",
            node.kind_name()
        )));
    }
    let mut encoded = Vec::new();
    for field in node.fields() {
        let (name, values) = field?;
        encoded.extend(CompletionContext::named(contexts, name)?.encode_given(values)?);
    }
    Ok(encoded)
}
