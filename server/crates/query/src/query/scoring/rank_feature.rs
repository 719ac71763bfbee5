//! `rank_feature`: scores by a rising function of a `rank_feature` field, or of one feature of a
//! `rank_features` field.

use super::feature::{Curve, Feature, FeatureQuery};
use super::required;
use crate::explain::{Explanation, java_float};
use crate::query::{
    Built, Common, Query, QueryBuilder, QueryContext, failed_at, failed_field, nothing, number,
    unknown_field, wrong_kind,
};
use std::sync::Arc;
use tandem_common::json::Node;
use tandem_common::{Error, Result};
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::FieldType;
use tantivy::schema::Field;
use tantivy::{DocId, Score, TERMINATED, Term};

/// The name of the query in parse errors.
const PARSER: &str = "feature";
/// The low bits of an `f32` that the index does not keep.
const DROPPED_BITS: u32 = 15;

/// The cache key of the sum and the count of a feature's codes in a segment.
#[derive(PartialEq, Eq, Hash)]
struct TotalsOf(Feature);

#[derive(Debug)]
struct RankFeatureQuery {
    field: String,
    /// `None` for saturation with the default pivot.
    function: Option<Function>,
}

#[derive(Clone, Copy, Debug)]
enum Function {
    Saturation { pivot: f32 },
    Log { scaling_factor: f32 },
    Sigmoid { pivot: f32, exponent: f32 },
    Linear,
}

pub(in crate::query) fn parse(body: &Node<'_>, _depth: usize) -> Result<Query> {
    let mut common = Common::new();
    let mut name = None;
    let mut functions = Vec::new();
    for field in body.fields() {
        let (key, value) = field?;
        match key {
            "field" => {
                name = Some(
                    value
                        .as_str()
                        .ok_or_else(|| wrong_kind(PARSER, key, value))?,
                )
            }
            "saturation" | "log" | "sigmoid" | "linear" => {
                if !value.is_object() {
                    return Err(wrong_kind(PARSER, key, value));
                }
                functions.push(
                    Function::parse(key, value)
                        .map_err(|cause| failed_at(PARSER, key, value.close, cause))?,
                );
            }
            _ if common.take_strictly(PARSER, key, value)? => {}
            _ => {
                return Err(unknown_field(
                    PARSER,
                    key,
                    value,
                    &[
                        "field",
                        "saturation",
                        "log",
                        "sigmoid",
                        "linear",
                        "boost",
                        "_name",
                    ],
                ));
            }
        }
    }
    let field = name.ok_or_else(|| required(body, &["field"]))?.to_owned();
    if functions.len() > 1 {
        return Err(Error::XContentParse {
            reason: "Failed to build [feature] after last required field arrived".to_owned(),
            cause: Some(Box::new(Error::illegal_argument(
                "Can only specify one of [log], [saturation], [sigmoid] and [linear]",
            ))),
        });
    }
    common.query(
        "rank_feature",
        RankFeatureQuery {
            field,
            function: functions.pop().flatten(),
        },
    )
}

impl Function {
    fn parse(name: &str, body: &Node<'_>) -> Result<Option<Self>> {
        let keys: &[&str] = match name {
            "saturation" => &["pivot"],
            "log" => &["scaling_factor"],
            "sigmoid" => &["pivot", "exponent"],
            _ => &[],
        };
        let mut values = [None; 2];
        for field in body.fields() {
            let (key, value) = field?;
            let index = keys
                .iter()
                .position(|known| *known == key)
                .ok_or_else(|| unknown_field(name, key, value, keys))?;
            values[index] =
                Some(number(value).map_err(|cause| failed_field(name, key, value, cause))? as f32);
        }
        match (name, values) {
            ("saturation", [pivot, _]) => Ok(pivot.map(|pivot| Function::Saturation { pivot })),
            ("log", [Some(scaling_factor), _]) => Ok(Some(Function::Log { scaling_factor })),
            ("sigmoid", [Some(pivot), Some(exponent)]) => {
                Ok(Some(Function::Sigmoid { pivot, exponent }))
            }
            ("linear", _) => Ok(Some(Function::Linear)),
            _ => Err(required(body, keys)),
        }
    }

    fn check(self) -> Result<()> {
        let (rule, value) = match self {
            Function::Saturation { pivot } | Function::Sigmoid { pivot, .. }
                if pivot <= 0.0 || !pivot.is_finite() =>
            {
                ("pivot must be > 0", pivot)
            }
            Function::Sigmoid { exponent, .. } if exponent <= 0.0 || !exponent.is_finite() => {
                ("exp must be > 0", exponent)
            }
            Function::Log {
                scaling_factor: factor,
            } if factor < 1.0 || !factor.is_finite() => ("scalingFactor must be >= 1", factor),
            _ => return Ok(()),
        };
        Err(Error::illegal_argument(format!(
            "{rule}, got: {}",
            java_float(value)
        )))
    }

    fn describe(self) -> String {
        match self {
            Function::Saturation { pivot } => {
                format!("SaturationFunction(pivot={})", java_float(pivot))
            }
            Function::Log { scaling_factor } => {
                format!("LogFunction(scalingFactor={})", java_float(scaling_factor))
            }
            Function::Sigmoid { pivot, exponent } => format!(
                "SigmoidFunction(pivot={}, a={})",
                java_float(pivot),
                java_float(exponent)
            ),
            Function::Linear => "LinearFunction".to_owned(),
        }
    }
}

impl QueryBuilder for RankFeatureQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let schema = &context.shard.schema;
        let (leaf, feature, field, name) = match (
            schema.mapping().field(&self.field),
            schema.mapping().feature_field(&self.field),
        ) {
            (Some((number, leaf)), _) if leaf.field_type == FieldType::RankFeature => (
                leaf,
                schema.leaf_field(number).map(Feature::Column),
                "_feature",
                &*leaf.path,
            ),
            (Some((_, leaf)), _) => {
                return Err(Error::illegal_argument(format!(
                    "[rank_feature] query only works on [rank_feature] fields and features of [rank_features] fields, not [{}]",
                    leaf.field_type.name()
                )));
            }
            (None, Some((number, leaf, name))) => (
                leaf,
                schema
                    .leaf_field(number)
                    .map(|field| Feature::Positions(Term::from_field_text(field, name))),
                &*leaf.path,
                name,
            ),
            (None, None) => return Ok(nothing()),
        };
        let Some(feature) = feature else {
            return Ok(nothing());
        };
        let function = match self.function {
            Some(Function::Log { .. })
                if leaf.field_type == FieldType::RankFeature
                    && !leaf.options().positive_score_impact =>
            {
                let reason = "Cannot use the [log] function with a field that has a negative score impact as it would trigger negative scores";
                return Err(Error::illegal_argument(reason));
            }
            Some(function) => function,
            None => Function::Saturation {
                pivot: default_pivot(context.shard, &feature)?,
            },
        };
        function.check()?;
        context.count_leaves(1)?;
        Ok(FeatureQuery::of(
            context.shard,
            feature,
            Arc::new(Rank {
                function,
                field: field.to_owned(),
                feature: name.to_owned(),
            }),
        ))
    }
}

/// Builds the query that scores by the value of one feature of the `rank_features` field at `path`.
pub(super) fn linear_feature(shard: &ShardSearcher, field: Field, path: &str, name: &str) -> Built {
    let rank = Rank {
        function: Function::Linear,
        field: path.to_owned(),
        feature: name.to_owned(),
    };
    FeatureQuery::of(
        shard,
        Feature::Positions(Term::from_field_text(field, name)),
        Arc::new(rank),
    )
}

fn decode(code: u64) -> f32 {
    f32::from_bits(
        code.min(u64::from(f32::MAX.to_bits() >> DROPPED_BITS)) as u32 * (1 << DROPPED_BITS),
    )
}

/// Approximates the geometric mean of a shard's values by the mean of their codes.
fn default_pivot(shard: &ShardSearcher, feature: &Feature) -> Result<f32> {
    let mut sum = 0;
    let mut count = 0;
    for (segment, view) in shard.searcher.segment_readers().iter().zip(shard.views()) {
        let add_up = || -> Result<(u64, u64)> {
            let mut cursor = feature.open(shard, segment)?;
            let mut totals = (0_u64, 0_u64);
            while cursor.doc != TERMINATED {
                if !shard.hides(segment, cursor.doc) {
                    totals = (totals.0 + cursor.best(|code| code as f64), totals.1 + 1);
                }
                cursor.seek(cursor.doc + 1);
            }
            Ok(totals)
        };
        let totals = match shard.hides_documents() {
            true => add_up()?,
            false => *view
                .derived
                .get(TotalsOf(feature.clone()), size_of_val, add_up)?,
        };
        (sum, count) = (sum + totals.0, count + totals.1);
    }
    Ok(sum.checked_div(count).map_or(1.0, decode))
}

#[derive(Debug)]
struct Rank {
    function: Function,
    field: String,
    feature: String,
}

impl Curve for Rank {
    fn score(&self, code: u64) -> f64 {
        let value = decode(code);
        // The fractions are written so that rounding cannot make them fall as the value rises.
        match self.function {
            Function::Saturation { pivot } => f64::from(1.0 - pivot / (value + pivot)),
            Function::Log { scaling_factor } => f64::from(scaling_factor + value).ln(),
            Function::Sigmoid { pivot, exponent } => {
                1.0 / (1.0 + (f64::from(pivot) / f64::from(value)).powf(exponent.into()))
            }
            Function::Linear => value.into(),
        }
    }

    fn bound(&self, _low: u64, high: u64) -> f64 {
        self.score(high)
    }

    fn describe(&self) -> String {
        format!(
            "FeatureQuery(field={}, feature={}, function={})",
            self.field,
            self.feature,
            self.function.describe()
        )
    }

    fn explain(&self, code: u64, boost: Score, score: Score) -> Explanation {
        let k = "k, pivot feature value that would give a score contribution equal to w/2";
        let a =
            "a, exponent, higher values make the function grow slower before k and faster after k";
        let (name, formula, parameters) = match self.function {
            Function::Saturation { pivot } => ("Saturation", "S / (S + k)", vec![(pivot, k)]),
            Function::Log { scaling_factor } => (
                "Log",
                "log(a + S)",
                vec![(scaling_factor, "a, scaling factor")],
            ),
            Function::Sigmoid { pivot, exponent } => (
                "Sigmoid",
                "S^a / (S^a + k^a)",
                vec![(pivot, k), (exponent, a)],
            ),
            Function::Linear => ("Linear", "S", Vec::new()),
        };
        let Rank { field, feature, .. } = self;
        let details = [(boost, "w, weight of this function")]
            .into_iter()
            .chain(parameters)
            .chain([(decode(code), "S, feature value")]);
        Explanation::new(score, format!("{name} function on the {field} field for the {feature} feature, computed as w * {formula} from:"))
            .with(details.map(|(value, description)| Explanation::new(value, description)))
    }

    fn describe_missing(&self, doc: DocId) -> String {
        format!(
            "weight({} in {doc}) [{}]. Feature {} isn't set.",
            self.describe(),
            self.function.describe(),
            self.feature
        )
    }
}
