//! The definitions of derived fields, whose values a script computes at search time.

use super::definition::{java_value, plain_bool};
use super::field_types::{DATE_FORMAT_DEFAULT, DateFormat};
use super::{Mapping, MappingRules};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use tandem_common::error::{Error, Result};

const TYPES: [&str; 10] = [
    "boolean",
    "date",
    "double",
    "float",
    "geo_point",
    "ip",
    "keyword",
    "long",
    "object",
    "text",
];

/// The `derived` section of a mapping or of a search.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DerivedFields(BTreeMap<String, DerivedField>);

/// The definition of one derived field. It is serialized as OpenSearch prints it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DerivedField {
    /// The type of its values.
    #[serde(rename = "type")]
    pub type_name: String,
    /// The script that emits them.
    pub script: Value,
    /// The types of the subfields of an `object`, by path.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub properties: BTreeMap<String, String>,
    /// Kept for `_mapping`. It has no effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    prefilter_field: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    format: Option<String>,
    /// Whether a value that does not fit the type is skipped instead of failing the search.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ignore_malformed: bool,
}

fn type_of(value: &Value, name: &str) -> Result<String> {
    let type_name = java_value(value.get("type").unwrap_or(value));
    if TYPES.contains(&type_name.as_str()) {
        return Ok(type_name);
    }
    Err(Error::illegal_argument(format!(
        "Type [{type_name}] isn't supported in Derived field context, as the type of [{name}]."
    )))
}

fn object<'v>(value: &'v Value, name: &str) -> Result<&'v Map<String, Value>> {
    value.as_object().ok_or_else(|| {
        Error::mapper_parsing(format!(
            "Expected map for property [{name}] but got [{}]",
            java_value(value)
        ))
    })
}

impl DerivedField {
    fn parse(name: &str, definition: &Value) -> Result<Self> {
        let mut field = DerivedField {
            type_name: "keyword".to_owned(),
            script: Value::Null,
            properties: BTreeMap::new(),
            prefilter_field: None,
            format: None,
            ignore_malformed: false,
        };
        for (key, value) in object(definition, name)? {
            match key.as_str() {
                "type" => field.type_name = type_of(value, name)?,
                "script" => {
                    field.script = if value.is_string() {
                        json!({"source": value})
                    } else {
                        value.clone()
                    }
                }
                "properties" => {
                    let typed = object(value, key)?
                        .iter()
                        .map(|(path, value)| Ok((path.clone(), type_of(value, path)?)));
                    field.properties = typed.collect::<Result<_>>()?;
                }
                "prefilter_field" => field.prefilter_field = Some(java_value(value)),
                "format" => {
                    field.format =
                        Some(DateFormat::new(&java_value(value)).map(|_| java_value(value))?)
                }
                "ignore_malformed" => field.ignore_malformed = plain_bool(value)?,
                _ => {
                    return Err(Error::mapper_parsing(format!(
                        "unknown parameter [{key}] on mapper [{name}] of type [derived]"
                    )));
                }
            }
        }
        let Some(script) = field.script.as_object_mut() else {
            return Err(Error::mapper_parsing(format!(
                "the derived field [{name}] requires a [script]"
            )));
        };
        if script.contains_key("source") {
            script.entry("lang").or_insert_with(|| "painless".into());
        }
        Ok(field)
    }

    /// Returns a mapping in which `name` is an ordinary field of this type. A date also takes ISO
    /// text and epoch milliseconds.
    ///
    /// # Errors
    /// The name is not valid for a field.
    pub fn as_mapping(&self, name: &str, type_name: &str) -> Result<Mapping> {
        let field = match (type_name, &self.format) {
            ("object", _) => json!({"type": "keyword"}),
            ("date", Some(format)) => {
                json!({"type": "date", "format": format!("{format}||{DATE_FORMAT_DEFAULT}")})
            }
            _ => json!({"type": type_name}),
        };
        Mapping::parse(
            &json!({"dynamic": false, "properties": {name: field}}),
            &MappingRules::unlimited(),
        )
    }
}

impl DerivedFields {
    /// # Errors
    /// A definition is malformed.
    pub fn parse(section: &Value) -> Result<Self> {
        let fields = object(section, "derived")?
            .iter()
            .map(|(name, definition)| Ok((name.clone(), DerivedField::parse(name, definition)?)));
        fields.collect::<Result<_>>().map(DerivedFields)
    }

    /// Whether it defines no field.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The names of the fields, and of their declared subfields.
    pub fn names(&self) -> impl Iterator<Item = String> {
        self.0.iter().flat_map(|(name, field)| {
            field
                .properties
                .keys()
                .map(move |path| format!("{name}.{path}"))
                .chain([name.clone()])
        })
    }

    /// Returns the field called `name`, or the `object` that `name` is a subfield of, with the path
    /// in it.
    pub fn find<'n>(&self, name: &'n str) -> Option<(&DerivedField, Option<&'n str>)> {
        let subfield = |(dot, _): (usize, &str)| {
            let field = self
                .0
                .get(name.get(..dot)?)
                .filter(|field| field.type_name == "object")?;
            Some((field, name.get(dot + 1..)))
        };
        self.0
            .get(name)
            .map(|field| (field, None))
            .or_else(|| name.match_indices('.').find_map(subfield))
    }

    /// Adds the fields of `new`. They replace those of the same name.
    pub(crate) fn merge(&mut self, new: &DerivedFields) {
        self.0.extend(new.0.clone());
    }
}

impl Mapping {
    /// Its derived fields.
    pub fn derived(&self) -> &DerivedFields {
        &self.options.derived
    }

    /// Refuses a name that is both derived and mapped.
    pub(crate) fn check_derived(&self) -> Result<()> {
        let Some(name) = self
            .derived()
            .names()
            .find(|name| self.resolve(name).is_some())
        else {
            return Ok(());
        };
        let type_name = self
            .field(&name)
            .map_or("object", |(_, leaf)| leaf.field_type.name());
        Err(Error::illegal_argument(format!(
            "mapper [{name}] cannot be changed from type [{type_name}] to [derived]"
        )))
    }
}
