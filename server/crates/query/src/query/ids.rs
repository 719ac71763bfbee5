//! `ids`: documents by their ids.

use super::to_json::object;
use super::{
    Built, Common, Query, QueryBuilder, QueryContext, any_of, constant, nothing, parsing_of, text,
    unknown_field, wrong_kind,
};
use serde_json::Value;
use tandem_common::Result;
use tandem_common::json::{Node, NodeValue};
use tantivy::Term;

#[derive(Clone, Debug)]
pub(super) struct IdsQuery {
    pub(super) values: Vec<String>,
}

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let mut values = Vec::new();
    for field in body.fields() {
        let (key, value) = field?;
        match (key, &value.value) {
            ("values", NodeValue::Array(_)) => {
                for item in value.items() {
                    values.push(text(item?)?);
                }
            }
            ("values", NodeValue::Text(id)) => values.push(id.to_string()),
            ("values", _) => return Err(parsing_of(value, wrong_kind("ids", key, value))),
            _ if common
                .take_strictly("ids", key, value)
                .map_err(|cause| parsing_of(value, cause))? => {}
            _ => {
                return Err(parsing_of(
                    value,
                    unknown_field("ids", key, value, &["values", "boost", "_name"]),
                ));
            }
        }
    }
    common.query("ids", IdsQuery { values })
}

impl QueryBuilder for IdsQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        if self.values.is_empty() {
            return Ok(nothing());
        }
        let field = super::field::id_field(context);
        Ok(constant(any_of(
            self.values
                .iter()
                .map(|id| Term::from_field_text(field, id)),
        )))
    }

    fn leaves(&self, _: &QueryContext<'_>) -> usize {
        1
    }

    fn to_json(&self, boost: f32) -> Value {
        object([("values", Some(self.values.clone().into()))], boost)
    }
}
