//! `neural_sparse` with `query_tokens`: the dot product of the given weights and those of a
//! `rank_features` field.

use super::rank_feature::linear_feature;
use crate::explain::java_float;
use crate::query::{
    Built, Common, Query, QueryBuilder, QueryContext, boosted, nothing, number, parsing_at,
    single_field, text, unsupported,
};
use tandem_common::json::Node;
use tandem_common::{Error, Result, budget};
use tandem_mapping::FieldType;
use tantivy::query::BooleanQuery;

const NAME: &str = "neural_sparse";
/// Lucene's limit on the weight of a feature.
const WEIGHT_MAX: f32 = 64.0;

#[derive(Debug)]
struct NeuralSparseQuery {
    field: String,
    tokens: Vec<(String, f32)>,
}

pub(in crate::query) fn parse(body: &Node<'_>, _depth: usize) -> Result<Query> {
    let mut common = Common::new();
    let Some((field, options)) = single_field(NAME, body, &mut common)? else {
        return Err(Error::illegal_argument(
            "Field name must be provided for neural_sparse query",
        ));
    };
    if !options.is_object() {
        return Err(unsupported(NAME, field, options));
    }
    let mut tokens = None;
    for option in options.fields() {
        let (key, value) = option?;
        match key {
            "query_tokens" if value.is_object() => tokens = Some(read_tokens(value)?),
            // Given tokens take precedence over a text.
            "query_text" | "model_id" | "analyzer" | "max_token_score" => {
                text(value)?;
            }
            _ if common.take(key, value)? => {}
            _ => return Err(unsupported(NAME, key, value)),
        }
    }
    let tokens = tokens.ok_or_else(|| {
        parsing_at(
            options.close,
            "[neural_sparse] requires [query_tokens], because Tandem runs no models",
        )
    })?;
    common.query(
        NAME,
        NeuralSparseQuery {
            field: field.to_owned(),
            tokens,
        },
    )
}

fn read_tokens(weights: &Node<'_>) -> Result<Vec<(String, f32)>> {
    let mut tokens = Vec::new();
    for entry in weights.fields() {
        budget::tick();
        let (token, weight) = entry?;
        let weight = number(weight)? as f32;
        if weight.is_nan() || weight <= 0.0 || weight > WEIGHT_MAX {
            return Err(Error::illegal_argument(format!(
                "weight must be in (0, 64.0], got: {}",
                java_float(weight)
            )));
        }
        tokens.push((token.to_owned(), weight));
    }
    Ok(tokens)
}

impl QueryBuilder for NeuralSparseQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let schema = &context.shard.schema;
        let Some((number, leaf)) = schema
            .mapping()
            .field(&self.field)
            .filter(|(_, leaf)| leaf.field_type == FieldType::RankFeatures)
        else {
            return Err(Error::illegal_argument(
                "[neural_sparse] query only works on [rank_features] fields",
            ));
        };
        let Some(field) = schema.leaf_field(number) else {
            return Ok(nothing());
        };
        if self.tokens.is_empty() {
            return Ok(nothing());
        }
        context.check_clauses(self.tokens.len())?;
        context.count_leaves(self.tokens.len())?;
        let clauses = self.tokens.iter().map(|(token, weight)| {
            boosted(
                linear_feature(context.shard, field, &leaf.path, token),
                *weight,
            )
        });
        Ok(Box::new(BooleanQuery::union(clauses.collect())))
    }
}
