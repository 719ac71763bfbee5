//! `term`: one exact value of one field.

use super::field::{FieldTarget, term_query};
use super::flat_object::takes_patterns;
use super::pattern::{PatternKind, PatternQuery};
use super::to_json::{object, of_field};
use super::{
    Built, Common, Query, QueryBuilder, QueryContext, constant, flag, parsing_at, single_field,
    text_of, unsupported,
};
use serde_json::Value;
use tandem_common::json::{Node, NodeValue};
use tandem_common::{Error, Result};
use tandem_mapping::FieldType;

#[derive(Clone, Debug)]
pub(super) struct TermQuery {
    pub(super) field: String,
    pub(super) value: Value,
    pub(super) case_insensitive: bool,
}

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let Some((field, value)) = single_field("term", body, &mut common)? else {
        return Err(Error::illegal_argument("field name is null or empty"));
    };
    let mut case_insensitive = false;
    let value = match &value.value {
        NodeValue::Object(_) => {
            let options = value;
            let mut found = Value::Null;
            for field in options.fields() {
                let (key, value) = field?;
                match key {
                    "value" | "term" if value.is_object() || value.is_array() => {
                        return Err(parsing_at(
                            value.location,
                            "[term] query does not support array of values",
                        ));
                    }
                    "value" | "term" => found = value.to_value()?,
                    "case_insensitive" => case_insensitive = flag(value)?,
                    _ if common.take(key, value)? => {}
                    _ => return Err(unsupported("term", key, value)),
                }
            }
            found
        }
        NodeValue::Array(_) => {
            return Err(parsing_at(
                value.location,
                "[term] query does not support array of values",
            ));
        }
        NodeValue::Null => return Err(Error::illegal_argument("field name is null or empty")),
        _ => value.to_value()?,
    };
    match value {
        Value::Null => Err(Error::illegal_argument("value cannot be null")),
        value => common.query(
            "term",
            TermQuery {
                field: field.to_owned(),
                value,
                case_insensitive,
            },
        ),
    }
}

impl QueryBuilder for TermQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        if !self.case_insensitive {
            return term_query(context, &self.field, &self.value);
        }
        let refuse = |name: &str, type_name: &str| -> Result<Built> {
            let reason = format!(
                "[{name}] field which is of type [{type_name}], does not support case insensitive term queries"
            );
            Err(context.query_shard(reason, None))
        };
        let target = FieldTarget::find(context, &self.field);
        match target {
            FieldTarget::Leaf(_, leaf)
                if matches!(leaf.field_type, FieldType::Boolean | FieldType::Completion) =>
            {
                term_query(context, &self.field, &self.value).map(constant)
            }
            FieldTarget::Leaf(_, leaf) if !takes_patterns(&target) => {
                refuse(&leaf.path, leaf.field_type.name())
            }
            FieldTarget::Column(_) => refuse(&self.field, &self.field),
            _ => PatternQuery {
                case_insensitive: true,
                ..PatternQuery::new(&self.field, text_of(&self.value), PatternKind::Exact)
            }
            .build(context),
        }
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
        of_field(
            &self.field,
            object([("value", Some(self.value.clone()))], boost),
        )
    }
}
