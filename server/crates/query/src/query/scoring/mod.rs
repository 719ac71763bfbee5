//! Queries that compute scores from field values and scripts.
//!
//! - *What it is*: `function_score`, `script_score`, `boosting` and `script` apply a formula to the
//!   matches of a query. `distance_feature` and `rank_feature` score the value of one field.
//! - *Types to know*: [`FormulaQuery`], [`FeatureQuery`].
//! - **Invariants**: a formula runs only on documents that the other required clauses of the
//!   enclosing queries match; see [`guard`].
//! - *How it fails*: a scorer records its error in [`super::QueryContext::failure`], and ends.
//! - *How it is tested*: the scenario `search/scoring.yaml`, and the generated comparison.

mod batches;
pub(super) mod boosting;
mod combination;
mod decay;
pub(super) mod distance_feature;
mod feature;
mod field_value_factor;
mod formula;
mod function;
pub(super) mod function_score;
mod guard;
pub(super) mod neural_sparse;
mod numeric;
mod random_score;
pub(super) mod rank_feature;
pub(super) mod script;
pub(super) mod script_score;

pub(crate) use batches::BatchScoring;
pub(crate) use feature::{FeatureQuery, MaxScores};
pub(super) use formula::Formula;
pub(crate) use formula::{FormulaBounds, FormulaQuery, LinearBound};
pub(super) use guard::guard_formulas;
pub(crate) use guard::has_formula;
pub(crate) use numeric::Numeric;

use tandem_common::json::Node;
use tandem_common::{Error, Result};

/// Parses the name of a constant of the Java enum `class`, in any case.
fn constant_of<T: Copy>(
    value: &Node<'_>,
    class: &str,
    constants: &[(&'static str, T)],
) -> Result<(&'static str, T)> {
    let name = super::text(value)?.to_uppercase();
    let found = constants
        .iter()
        .find(|(known, _)| known.eq_ignore_ascii_case(&name))
        .copied();
    found.ok_or_else(|| {
        Error::illegal_argument(format!(
            "No enum constant org.opensearch.common.lucene.search.function.{class}.{name}"
        ))
    })
}

/// Returns the error for an object that lacks some of the required `keys`.
pub(crate) fn required(object: &Node<'_>, keys: &[&str]) -> Error {
    let missing: Vec<&str> = keys
        .iter()
        .copied()
        .filter(|key| object.get(key).is_none())
        .collect();
    Error::illegal_argument(format!("Required [{}]", missing.join(", ")))
}

/// Returns how an explanation shows a `_name`.
fn label(name: Option<&str>) -> String {
    name.map(|name| format!("(_name: {name})"))
        .unwrap_or_default()
}
