//! `terms`: any of several exact values of one field.

use super::field::{FieldTarget, exact_term, raw_text_term, term_query};
use super::terms_bitmap::BitmapQuery;
use super::terms_lookup::TermsLookupQuery;
use super::to_json::object;
use super::{
    Built, Common, Query, QueryBuilder, QueryContext, any_of, constant, nothing, parsing_at, text,
    text_of, unsupported,
};
use serde_json::Value;
use tandem_common::json::Node;
use tandem_common::settings::catalogue::MAX_TERMS_COUNT;
use tandem_common::{Error, Result};
use tantivy::query::BooleanQuery;

#[derive(Clone, Debug)]
pub(super) struct TermsQuery {
    pub(super) field: String,
    pub(super) values: Vec<Value>,
}

/// `value_type`
#[derive(Clone, Copy, Debug)]
pub(super) enum ValueType {
    Default,
    Bitmap,
}

pub(super) fn parse(body: &Node<'_>, depth: usize) -> Result<Query> {
    let mut common = Common::new();
    let mut found = None;
    let mut value_type = ValueType::Default;
    for field in body.fields() {
        let (key, value) = field?;
        match key {
            _ if value.is_array() || value.is_object() => {
                if found.replace((key, value)).is_some() {
                    return Err(parsing_at(
                        value.location,
                        "[terms] query does not support multiple fields",
                    ));
                }
            }
            "value_type" => {
                value_type = match text(value)?.to_lowercase().as_str() {
                    "default" => ValueType::Default,
                    "bitmap" => ValueType::Bitmap,
                    other => {
                        return Err(Error::illegal_argument(format!(
                            "{other} is not valid value_type"
                        )));
                    }
                }
            }
            _ if common.take(key, value)? => {}
            _ => return Err(unsupported("terms", key, value)),
        }
    }
    let missing = "[terms] query requires a field name, followed by array of terms or a document lookup specification";
    let (field, list) = found.ok_or_else(|| parsing_at(body.close, missing))?;
    if list.is_object() {
        return common.query(
            "terms",
            TermsLookupQuery::parse(field, list, value_type, depth)?,
        );
    }
    let read = |item: &Node<'_>| {
        if item.is_null() {
            Err(parsing_at(
                item.location,
                "No value specified for terms query",
            ))
        } else {
            item.to_value()
        }
    };
    let values = list
        .items()
        .map(|item| read(item?))
        .collect::<Result<Vec<_>>>()?;
    match value_type {
        ValueType::Default => common.query(
            "terms",
            TermsQuery {
                field: field.to_owned(),
                values,
            },
        ),
        ValueType::Bitmap => common.query("terms", BitmapQuery::new(field, &values)?),
    }
}

impl QueryBuilder for TermsQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let target = FieldTarget::find(context, &self.field);
        let limit = MAX_TERMS_COUNT.get(context.settings);
        if self.values.len() > limit && !matches!(target, FieldTarget::Unmapped) {
            let count = self.values.len();
            let reason = format!(
                "The number of terms [{count}] used in the Terms Query request has exceeded the allowed maximum of [{limit}]. \
                 This maximum can be set by changing the [index.max_terms_count] index level setting."
            );
            return Err(Error::illegal_argument(reason));
        }
        // A single boolean value is run and scored as a `term` query.
        if let ([value], FieldTarget::Leaf(_, leaf)) = (self.values.as_slice(), target)
            && leaf.field_type == tandem_mapping::FieldType::Boolean
        {
            return term_query(context, &self.field, value);
        }
        let mut terms = Vec::with_capacity(self.values.len());
        let mut others: Vec<Built> = Vec::new();
        for value in &self.values {
            match target {
                FieldTarget::Leaf(number, leaf) => {
                    match exact_term(context, number, leaf, value)? {
                        Some(term) => terms.push(term),
                        None => others.push(term_query(context, &self.field, value)?),
                    }
                }
                FieldTarget::Flat(flat) => terms.push(flat.term(&text_of(value))),
                FieldTarget::Raw(field) => terms.push(raw_text_term(field, value)),
                _ => others.push(term_query(context, &self.field, value)?),
            }
        }
        if others.is_empty() {
            return Ok(if terms.is_empty() {
                nothing()
            } else {
                constant(any_of(terms))
            });
        }
        if !terms.is_empty() {
            others.push(any_of(terms));
        }
        Ok(constant(Box::new(BooleanQuery::union(others))))
    }

    fn field(&self) -> Option<&str> {
        Some(&self.field)
    }

    fn leaves(&self, context: &QueryContext<'_>) -> usize {
        context.leaves_of(&self.field)
    }

    fn has_fixed_terms(&self) -> bool {
        true
    }

    fn to_json(&self, boost: f32) -> Value {
        object([(&self.field, Some(self.values.clone().into()))], boost)
    }
}
