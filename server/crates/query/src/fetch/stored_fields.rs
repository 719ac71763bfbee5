//! `stored_fields`: values of fields with `store`, without the source around them.
//!
//! Stored fields are not written separately. The whole source is always kept, even if the mapping
//! hides it, and the values are parsed from it again.

use crate::query::normalized_by;
use crate::source::{at, text_of};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::sync::Arc;
use tandem_analysis::AnalyzerRegistry;
use tandem_common::json::{Node, NodeValue};
use tandem_common::pattern::matches;
use tandem_common::{Error, Result, budget};
use tandem_index::schema::count_words;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::field_types::print_ip;
use tandem_mapping::{FieldType, FieldValue, LeafField, Mapping, ParseMode, Resolved};
use tantivy::tokenizer::TokenizerManager;

/// The `stored_fields` option of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StoredFields {
    /// `_none_`: hits have neither id nor source.
    None,
    /// Field names and patterns, which may include `_source`.
    Named(Vec<String>),
}

impl StoredFields {
    pub(crate) fn read(node: &Node<'_>) -> Result<Self> {
        let names = match &node.value {
            NodeValue::Text(text) => vec![text.to_string()],
            NodeValue::Array(_) => {
                let text = |item: &Node<'_>| item.to_value().map(|value| text_of(&value));
                node.items()
                    .map(|item| text(item?))
                    .collect::<Result<Vec<_>>>()?
            }
            _ => {
                let kind = node.kind_name();
                return Err(at(
                    node,
                    format!(
                        "Expected [VALUE_STRING] or [START_ARRAY] in [stored_fields] but found [{kind}]"
                    ),
                ));
            }
        };
        match names.iter().any(|name| name == "_none_") {
            true if names.len() > 1 => Err(Error::illegal_argument(
                "cannot combine _none_ with other fields",
            )),
            true => Ok(StoredFields::None),
            false => Ok(StoredFields::Named(names)),
        }
    }

    /// Whether `_source` is among the requested fields.
    pub(crate) fn has_source(&self) -> bool {
        matches!(self, StoredFields::Named(names) if names.iter().any(|name| name == "_source"))
    }

    pub(crate) fn to_json(&self) -> Value {
        match self {
            StoredFields::None => json!("_none_"),
            StoredFields::Named(names) => json!(names),
        }
    }
}

/// The stored fields to return for each document.
pub struct StoredValues<'m> {
    mapping: &'m Mapping,
    /// The leaf number of each field, and the name that it is returned under.
    fields: Vec<(u32, String)>,
    tokenizers: TokenizerManager,
}

impl<'m> StoredValues<'m> {
    /// Resolves the stored fields of a search.
    ///
    /// # Errors
    /// `field [o] isn't a leaf field`
    pub(crate) fn of_search(
        shard: &'m ShardSearcher,
        asked: Option<&StoredFields>,
    ) -> Result<Self> {
        let mapping = &**shard.schema.mapping();
        let mut fields = Vec::new();
        if let Some(StoredFields::Named(names)) = asked {
            for name in names {
                budget::tick();
                if name.contains('*') {
                    let fitting = mapping
                        .leaves()
                        .iter()
                        .map(|leaf| &*leaf.path)
                        .filter(|path| matches(name, path));
                    fields.extend(
                        fitting.filter_map(|path| Some((stored(mapping, path)?, path.to_owned()))),
                    );
                } else if let Some(number) = leaf_named(mapping, name)? {
                    fields.push((number, name.clone()));
                }
            }
            fields.sort();
            fields.dedup();
        }
        Ok(StoredValues {
            mapping,
            fields,
            tokenizers: shard.searcher.index().tokenizers().clone(),
        })
    }

    /// Resolves the stored fields of a get, which supports neither patterns nor aliases.
    ///
    /// # Errors
    /// `field [o] isn't a leaf field`
    pub fn of_get(
        mapping: &'m Mapping,
        analysis: impl FnOnce() -> Result<Arc<AnalyzerRegistry>>,
        names: &[String],
    ) -> Result<Self> {
        let mut fields = Vec::new();
        for name in names {
            let number = leaf_named(mapping, name)?;
            let is_own_name = |number: &u32| {
                mapping
                    .leaf(*number)
                    .is_some_and(|leaf| *leaf.path == **name)
            };
            fields.extend(
                number
                    .filter(is_own_name)
                    .map(|number| (number, name.clone())),
            );
        }
        let tokenizers = TokenizerManager::default();
        // Analyzers may have to be built, and few stored fields need one.
        let mut leaves = fields
            .iter()
            .filter_map(|(number, _)| mapping.leaf(*number));
        if leaves.any(|leaf| {
            leaf.field_type == FieldType::TokenCount || leaf.options().normalizer.is_some()
        }) {
            let analysis = analysis()?;
            analysis.register(&tokenizers);
            analysis.register_for_mapping(mapping, &tokenizers)?;
        }
        Ok(StoredValues {
            mapping,
            fields,
            tokenizers,
        })
    }

    /// Whether there are no fields to return.
    pub fn is_empty(&self) -> bool {
        self.fields.is_empty()
    }

    /// Returns the values in a source by field name. Fields without a value are omitted.
    pub fn of_source(&self, source: &[u8]) -> Map<String, Value> {
        self.in_scope(source, None)
    }

    /// As [`Self::of_source`], for the first nested object at `scope` if there is one.
    pub(crate) fn in_scope(&self, source: &[u8], scope: Option<&str>) -> Map<String, Value> {
        let mut shown = Map::new();
        if self.is_empty() {
            return shown;
        }
        // A source that was indexed once parses without errors.
        let parsed = self
            .mapping
            .parse_document("", source, ParseMode::Stored)
            .unwrap_or_default();
        let own = parsed
            .nested
            .iter()
            .find(|nested| Some(&*nested.path) == scope)
            .map_or(&parsed.values, |nested| &nested.values);
        for (number, name) in &self.fields {
            let Some(leaf) = self.mapping.leaf(*number) else {
                continue;
            };
            let values = own.iter().filter(|(of, _)| of == number);
            let values: Vec<Value> = values
                .filter_map(|(_, value)| self.shown(leaf, value))
                .collect();
            if !values.is_empty() {
                shown.insert(name.clone(), values.into());
            }
        }
        shown
    }

    fn shown(&self, leaf: &LeafField, value: &FieldValue) -> Option<Value> {
        let options = leaf.options();
        let date = |millis| {
            options
                .print_format
                .as_ref()
                .unwrap_or(&options.date_format)
                .print(millis)
                .into()
        };
        Some(match (value, leaf.field_type) {
            (FieldValue::Text(text), FieldType::TokenCount) => {
                count_words(&self.tokenizers, options, text).into()
            }
            (FieldValue::Text(text), FieldType::Keyword) => {
                normalized_by(&self.tokenizers, leaf, text).into()
            }
            // Binary values are kept as Base64 without padding.
            (FieldValue::Text(text), FieldType::Binary) => {
                (text.clone() + &"=".repeat(text.len().next_multiple_of(4) - text.len())).into()
            }
            (FieldValue::Text(text), _) => text.as_str().into(),
            (FieldValue::Long(millis), FieldType::Date) => date(*millis),
            (FieldValue::Long(nanos), FieldType::DateNanos) => date(nanos.div_euclid(1_000_000)),
            (FieldValue::Long(steps), FieldType::ScaledFloat) => {
                (*steps as f64 / options.scaling_factor).into()
            }
            (FieldValue::Long(value), _) => (*value).into(),
            // Use the shortest decimal form that parses to the same float.
            (FieldValue::Double(value), FieldType::Float | FieldType::HalfFloat) => {
                (*value as f32).to_string().parse::<f64>().ok()?.into()
            }
            (FieldValue::Double(value), _) => (*value).into(),
            (FieldValue::Unsigned(value), _) => (*value).into(),
            (FieldValue::Bool(value), _) => (*value).into(),
            (FieldValue::Ip(address), _) => print_ip(*address).into(),
            (
                FieldValue::Words(_)
                | FieldValue::PositionGap(_)
                | FieldValue::Flat(_)
                | FieldValue::Suggestion(_)
                | FieldValue::Range(_)
                | FieldValue::Packed(_),
                _,
            ) => {
                return None;
            }
        })
    }
}

/// Resolves a name to its leaf, if that is a stored field.
fn stored(mapping: &Mapping, name: &str) -> Option<u32> {
    mapping
        .field(name)
        .filter(|(_, leaf)| leaf.options().store)
        .map(|(number, _)| number)
}

/// As [`stored`], for a name that the request gives explicitly.
fn leaf_named(mapping: &Mapping, name: &str) -> Result<Option<u32>> {
    match mapping.resolve(name) {
        Some(Resolved::Object) => Err(Error::illegal_argument(format!(
            "field [{name}] isn't a leaf field"
        ))),
        _ => Ok(stored(mapping, name)),
    }
}
