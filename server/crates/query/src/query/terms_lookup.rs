//! `terms` with the values that a field has in another document, or in all documents that match a
//! query.

use super::terms::{TermsQuery, ValueType};
use super::terms_bitmap::BitmapQuery;
use super::{
    Built, Query, QueryBuilder, QueryContext, failed_clause, flag, nothing, unknown_field,
    wrong_kind,
};
use crate::Lookup;
use serde_json::Value;
use tandem_common::json::Node;
use tandem_common::{Error, Result};

const OPTIONS: [&str; 6] = ["index", "id", "path", "routing", "store", "query"];

#[derive(Debug)]
pub(super) struct TermsLookupQuery {
    field: String,
    document: Lookup,
    path: String,
    value_type: ValueType,
}

impl TermsLookupQuery {
    pub(super) fn parse(
        field: &str,
        body: &Node<'_>,
        value_type: ValueType,
        depth: usize,
    ) -> Result<Self> {
        let mut query = None;
        for option in body.fields() {
            match option? {
                // Stored fields are read from the source as well.
                ("store", value) => {
                    flag(value)?;
                }
                ("query", value) => {
                    Query::parse_at(value, depth + 1)
                        .map_err(|cause| failed_clause("terms_lookup", "query", value, cause))?;
                    query = Some(value.to_value()?);
                }
                (key, value) if !OPTIONS.contains(&key) => {
                    return Err(unknown_field("terms_lookup", key, value, &OPTIONS));
                }
                (key, value) if value.as_str().is_none() => {
                    return Err(wrong_kind("terms_lookup", key, value));
                }
                _ => {}
            }
        }
        let is_missing = |key: &&str| body.get(key).is_none() && (*key != "id" || query.is_none());
        let missing: Vec<&str> = OPTIONS.into_iter().take(3).filter(is_missing).collect();
        if !missing.is_empty() {
            return Err(Error::illegal_argument(format!(
                "Required [{}]",
                missing.join(", ")
            )));
        }
        let [index, id, path, routing, ..] =
            OPTIONS.map(|key| Some(body.get(key)?.as_str()?.to_owned()));
        if id.is_some() && query.is_some() {
            return Err(Error::illegal_argument(
                "[terms] query lookup element cannot specify both id and query.",
            ));
        }
        let path = path.unwrap_or_default();
        let search = query.map(|query| {
            Box::new(Value::from_iter([
                ("query", query),
                ("_source", Value::from(vec![path.as_str()])),
            ]))
        });
        let document = Lookup {
            index,
            id: id.unwrap_or_default(),
            routing,
            search,
            ..Lookup::default()
        };
        Ok(TermsLookupQuery {
            field: field.to_owned(),
            document,
            path,
            value_type,
        })
    }
}

impl QueryBuilder for TermsLookupQuery {
    fn lookups(&self) -> Vec<Lookup> {
        vec![self.document.clone()]
    }

    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let mut values = Vec::new();
        if let Some(source) = context.resolved.document(&self.document)? {
            collect(source, &self.path, &mut values);
        }
        context.count_leaves(1)?;
        match self.value_type {
            _ if values.is_empty() => Ok(nothing()),
            ValueType::Bitmap => BitmapQuery::new(&self.field, &values)?.build(context),
            ValueType::Default => TermsQuery {
                field: self.field.clone(),
                values,
            }
            .build(context),
        }
    }
}

/// Collects the scalars at a path. The path descends into arrays, and keys may contain dots.
fn collect(value: &Value, path: &str, into: &mut Vec<Value>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| collect(item, path, into)),
        Value::Object(fields) => {
            for (key, inner) in fields {
                let rest = if key == path {
                    Some("")
                } else {
                    path.strip_prefix(key.as_str())
                        .and_then(|rest| rest.strip_prefix('.'))
                };
                rest.into_iter().for_each(|rest| collect(inner, rest, into));
            }
        }
        scalar => {
            if path.is_empty() && !scalar.is_null() {
                into.push(scalar.clone());
            }
        }
    }
}
