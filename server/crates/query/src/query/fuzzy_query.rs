//! `fuzzy`: the terms within an edit distance of one value, which is not analyzed.

use super::automaton::column_query;
use super::field::{FieldTarget, normalized, not_searchable};
use super::fuzzy::{Fuzziness, FuzzyOptions, check_expensive, near_terms};
use super::pattern::read_value;
use super::{Built, Common, Query, QueryBuilder, QueryContext, nothing, single_field, whole};
use crate::term_search::Levenshtein;
use tandem_common::json::Node;
use tandem_common::{Error, Result};
use tandem_mapping::field_types::flat_entry;
use tandem_mapping::{FieldType, LeafField};
use tantivy::schema::Field;

#[derive(Debug)]
pub(super) struct FuzzyQuery {
    pub(super) field: String,
    pub(super) value: String,
    pub(super) options: FuzzyOptions,
    /// OpenSearch reports this only on the shard.
    has_negative_prefix: bool,
}

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let (field, body) = single_field("fuzzy", body, &mut common)?
        .ok_or_else(|| Error::illegal_argument("field name cannot be null or empty"))?;
    let mut options = FuzzyOptions {
        fuzziness: Some(Fuzziness::AUTO),
        ..FuzzyOptions::default()
    };
    let value = read_value(
        "fuzzy",
        body,
        &["value", "term"],
        &mut |key, value| match key {
            "fuzziness" | "prefix_length" | "max_expansions" => options.take(key, value),
            "transpositions" | "rewrite" => options.take(&format!("fuzzy_{key}"), value),
            _ => common.take(key, value),
        },
    )?;
    let value = value.ok_or_else(|| Error::illegal_argument("query value cannot be null"))?;
    let has_negative_prefix = body.get("prefix_length").map_or(Ok(0), whole)? < 0;
    common.query(
        "fuzzy",
        FuzzyQuery {
            has_negative_prefix,
            ..FuzzyQuery::new(field, value, options)
        },
    )
}

impl FuzzyQuery {
    pub(super) fn new(field: &str, value: String, options: FuzzyOptions) -> Self {
        FuzzyQuery {
            field: field.to_owned(),
            value,
            options,
            has_negative_prefix: false,
        }
    }

    /// Returns the field to search and the value as it would be indexed there, or `None` if the
    /// field is unmapped.
    pub(super) fn resolve<'q>(
        &'q self,
        context: &QueryContext<'q>,
    ) -> Result<Option<(&'q LeafField, Field, String)>> {
        let name = &self.field;
        let schema = &context.shard.schema;
        let wrong_type = |type_name: &str| {
            Error::illegal_argument(format!(
                "Can only use fuzzy queries on keyword and text fields - not on [{name}] which is of type [{type_name}]"
            ))
        };
        let resolved = match FieldTarget::find(context, name) {
            FieldTarget::Unmapped => return Ok(None),
            FieldTarget::Flat(flat) => schema
                .mapping()
                .flat_field(name)
                .map(|(_, leaf, _)| (leaf, flat.entries, flat_entry(flat.path, &self.value))),
            FieldTarget::Leaf(number, leaf)
                if leaf.field_type.is_text()
                    || matches!(
                        leaf.field_type,
                        FieldType::Keyword
                            | FieldType::FlatObject
                            | FieldType::Join
                            | FieldType::Version
                    ) =>
            {
                leaf.check_spelled("fuzzy")?;
                Some((
                    leaf,
                    schema
                        .leaf_field(number)
                        .ok_or_else(|| not_searchable(leaf))?,
                    normalized(context, leaf, &self.value),
                ))
            }
            FieldTarget::Leaf(_, leaf) => return Err(wrong_type(leaf.field_type.name())),
            _ => return Err(wrong_type(name)),
        };
        check_expensive(context)?;
        match self.options.expansions_max {
            _ if self.has_negative_prefix => {
                Err(Error::illegal_argument("prefixLength cannot be negative."))
            }
            0 => Err(Error::illegal_argument("maxExpansions must be positive.")),
            _ => Ok(resolved),
        }
    }
}

impl QueryBuilder for FuzzyQuery {
    fn field(&self) -> Option<&str> {
        Some(&self.field)
    }

    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let Some((leaf, field, word)) = self.resolve(context)? else {
            return Ok(nothing());
        };
        context.count_leaves(1)?;
        let mut options = self.options;
        if !context
            .shard
            .schema
            .tantivy()
            .get_field_entry(field)
            .is_indexed()
        {
            let automaton = Levenshtein::new(&options.fuzzy_term(&word)?);
            return Ok(column_query(&leaf.path, move |value| {
                automaton.distance(value).is_some()
            }));
        }
        if leaf.field_type == FieldType::FlatObject {
            // The path before the value must match exactly.
            options.prefix_length += word
                .chars()
                .count()
                .saturating_sub(self.value.chars().count());
            options.fuzziness = options
                .fuzziness
                .map(|fuzziness| Fuzziness::Edits(fuzziness.edits(&self.value)));
        }
        options.rewrite_method().build_expanded(
            context,
            leaf,
            field,
            &near_terms(context, field, &word, &options)?,
        )
    }
}
