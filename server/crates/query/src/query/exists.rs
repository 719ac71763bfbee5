//! `exists`: documents with any value in a field, or in any field of an object.

use super::field::unmapped;
use super::flat_object::FlatPath;
use super::text::{field_documents, fields_matching};
use super::to_json::object;
use super::transparent::{ColumnRanges, Constant};
use super::{
    Built, Common, Query, QueryBuilder, QueryContext, any_of, constant, everything, nothing,
    parsing_at, text, unsupported,
};
use serde_json::Value;
use std::ops::Bound;
use std::sync::Arc;
use tandem_analysis::{Model, WordStatistics};
use tandem_common::json::Node;
use tandem_common::{Error, Result};
use tandem_index::schema::{ShardSchema, name_in};
use tandem_mapping::{FieldType, LeafField, Resolved};
use tantivy::query::{BooleanQuery, ExistsQuery as ColumnExists};

#[derive(Clone, Debug)]
pub(super) struct ExistsQuery {
    pub(super) field: String,
}

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let mut field = None;
    for entry in body.fields() {
        let (key, value) = entry?;
        match key {
            "field" if value.is_object() || value.is_array() => {
                let reason = format!(
                    "[exists] unknown token [{}] after [field]",
                    value.kind_name()
                );
                return Err(parsing_at(value.location, reason));
            }
            "field" => field = Some(text(value)?),
            _ if common.take(key, value)? => {}
            _ => return Err(unsupported("exists", key, value)),
        }
    }
    match field {
        Some(field) if !field.is_empty() => common.query("exists", ExistsQuery { field }),
        Some(_) => Err(Error::illegal_argument("field name is null or empty")),
        None => Err(parsing_at(
            body.close,
            "[exists] must be provided with a [field]",
        )),
    }
}

impl ExistsQuery {
    pub(super) fn of(field: &str) -> Self {
        ExistsQuery {
            field: field.to_owned(),
        }
    }
}

impl QueryBuilder for ExistsQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let schema = &context.shard.schema;
        match self.field.as_str() {
            "_id" | "_index" | "_source" | "_seq_no" | "_version" | "_field_names" => {
                return Ok(everything());
            }
            // These fields have no doc values, so a document has a value if it has any term.
            "_routing" | "_ignored" => {
                let field = if self.field == "_routing" {
                    schema.routing()
                } else {
                    schema.ignored()
                };
                return Ok(
                    match tantivy::query::RegexQuery::from_pattern("(.|\n)*", field) {
                        Ok(query) => constant(Box::new(query)),
                        Err(_) => constant(Box::new(ColumnExists::new(self.field.clone(), false))),
                    },
                );
            }
            _ => {}
        }
        let mapping = schema.mapping();
        let mut paths: Vec<&str> = Vec::new();
        if let Some((_, leaf)) = mapping.field(&self.field)
            && leaf.field_type == FieldType::ConstantKeyword
        {
            return Ok(everything());
        }
        if mapping.resolve(&self.field).is_none()
            && let Some(flat) = FlatPath::find(context, &self.field)
        {
            return Ok(flat.between(Bound::Unbounded, Bound::Unbounded));
        }
        if self.field.contains('*') {
            paths.extend(fields_matching(mapping, &self.field).map(|leaf| &*leaf.path));
        } else {
            match mapping.resolve(&self.field) {
                Some(Resolved::Leaf(_, leaf)) => paths.push(&leaf.path),
                Some(Resolved::Object) => {
                    paths.extend(mapping.fields_under(&self.field).map(|leaf| &*leaf.path))
                }
                None => {
                    unmapped(context, &self.field);
                }
            }
        }
        if context.shard.has_field_rules() {
            paths.retain(|path| {
                !mapping
                    .field(path)
                    .is_some_and(|(_, leaf)| context.shard.masks(leaf))
            });
        }
        if paths.is_empty() {
            return Ok(nothing());
        }
        Ok(constant(any_value(schema, paths)))
    }

    fn field(&self) -> Option<&str> {
        Some(&self.field)
    }

    fn leaves(&self, _: &QueryContext<'_>) -> usize {
        1
    }

    fn to_json(&self, boost: f32) -> Value {
        object([("field", Some(self.field.clone().into()))], boost)
    }
}

/// Matches documents with a value in `leaf`, scored like a term query on OpenSearch's
/// `_field_names`. That field lists the fields that have neither doc values nor norms. The pattern
/// `*` on a `wildcard` field is rewritten to this query.
///
/// # Errors
/// The index cannot be read.
pub(super) fn scored_by_field_names(context: &QueryContext<'_>, leaf: &LeafField) -> Result<Built> {
    let schema = &context.shard.schema;
    let is_named = |leaf: &&LeafField| {
        leaf.options().index && !leaf.options().doc_values && !leaf.options().norms
    };
    let named = || schema.mapping().leaves().iter().filter(is_named);
    let documents = any_value(schema, named().map(|leaf| &*leaf.path))
        .count(&context.shard.searcher)
        .map_err(crate::index_error)?;
    let frequency = field_documents(context, leaf).max(1);
    let tokens: u64 = named().map(|leaf| field_documents(context, leaf)).sum();
    let term = WordStatistics::new(
        frequency.max(documents as u64),
        frequency,
        frequency,
        tokens.max(frequency),
    );
    Ok(Constant::of(
        any_value(schema, [&*leaf.path]),
        Model::DEFAULT.score(&term, 1.0, 1.0) as f32,
    ))
}

/// Matches documents with a value in any of these fields. Uses doc values, or `_field_names` for
/// fields without them.
pub(super) fn any_value<'p>(
    schema: &ShardSchema,
    paths: impl IntoIterator<Item = &'p str>,
) -> Built {
    let (counted, named): (Vec<_>, Vec<_>) =
        paths.into_iter().partition(|path| schema.is_counted(path));
    let has_value = |path: &str| {
        let inner = Arc::new(ColumnExists::new(
            name_in(schema.tantivy(), path).into_owned(),
            false,
        ));
        Box::new(ColumnRanges {
            ranges: vec![(path.to_owned(), (0, u64::MAX))],
            inner,
        }) as Built
    };
    let mut queries: Vec<Built> = counted.into_iter().map(has_value).collect();
    if !named.is_empty() {
        queries.push(any_of(
            named
                .into_iter()
                .map(|path| schema.field_name_terms(path).0),
        ));
    }
    match queries.pop() {
        Some(only) if queries.is_empty() => only,
        Some(last) => {
            queries.push(last);
            Box::new(BooleanQuery::union(queries))
        }
        None => nothing(),
    }
}
