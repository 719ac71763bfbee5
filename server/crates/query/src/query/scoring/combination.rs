//! How `function_score` combines the values of its functions with the score of its query.

use super::function::{Function, MaxValues};
use super::{Formula, FormulaBounds, FormulaQuery, LinearBound};
use crate::explain::{Explainer, Explanation, describe, java_float, reaches};
use crate::scripts::Evaluate;
use tandem_common::{Error, Result};
use tandem_index::searcher::ShardSearcher;
use tantivy::query::Scorer;
use tantivy::{Score, SegmentReader};

/// A way to reduce several numbers to one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    Multiply,
    Sum,
    Avg,
    Max,
    Min,
    First,
}

pub(super) const SCORE_MODES: [(&str, Mode); 6] = modes("first");
pub(super) const BOOST_MODES: [(&str, Mode); 6] = modes("replace");

const fn modes(first: &'static str) -> [(&'static str, Mode); 6] {
    [
        ("multiply", Mode::Multiply),
        ("sum", Mode::Sum),
        ("avg", Mode::Avg),
        ("max", Mode::Max),
        ("min", Mode::Min),
        (first, Mode::First),
    ]
}

impl Mode {
    /// The caller divides for an average.
    fn apply(self, first: f64, second: f64) -> f64 {
        match self {
            Mode::Multiply => first * second,
            Mode::Sum | Mode::Avg => first + second,
            Mode::Max if second > first || second.is_nan() => second,
            Mode::Min if second < first || second.is_nan() => second,
            Mode::Max | Mode::Min | Mode::First => first,
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Modes {
    /// `score_mode`: combines the functions to a factor.
    pub(super) score: Mode,
    /// `boost_mode`: combines the factor with the score of the query.
    pub(super) boost: Mode,
    pub(super) max_boost: f32,
}

impl Default for Modes {
    fn default() -> Self {
        Modes {
            score: Mode::Multiply,
            boost: Mode::Multiply,
            max_boost: f32::MAX,
        }
    }
}

impl Modes {
    /// Returns the bound of [`Modes::final_score`] for factors up to `factor`.
    fn bound(self, factor: f64) -> Option<LinearBound> {
        let factor = Mode::Min.apply(factor, self.max_boost.into());
        let (slope, offset) = match self.boost {
            Mode::Multiply => (factor, 0.0),
            Mode::Sum | Mode::Max => (1.0, factor),
            Mode::Avg => (0.5, factor / 2.0),
            Mode::Min => (1.0, 0.0),
            Mode::First => (0.0, factor),
        };
        (0.0..f64::MAX)
            .contains(&factor)
            .then_some(LinearBound { slope, offset })
    }

    fn final_score(self, factor: f64, query: Score) -> Score {
        let combined = self
            .boost
            .apply(Mode::Min.apply(factor, self.max_boost.into()), query.into());
        (if self.boost == Mode::Avg {
            combined / 2.0
        } else {
            combined
        }) as Score
    }
}

/// Accumulates the functions that apply to a document.
#[derive(Default)]
struct Factor {
    total: Option<f64>,
    weights: f64,
}

impl Factor {
    fn add(&mut self, mode: Mode, value: f64, weight: f64) {
        self.total = Some(
            self.total
                .map_or(value * weight, |total| mode.apply(total, value * weight)),
        );
        self.weights += weight;
    }

    fn value(&self, mode: Mode) -> f64 {
        match (mode, self.total) {
            (_, None) => 1.0,
            (Mode::Sum | Mode::Avg, _) if self.weights == 0.0 => 1.0,
            (Mode::Avg, Some(total)) => total / self.weights,
            (_, Some(total)) => total,
        }
    }
}

/// An item of `functions` for one shard.
#[derive(Debug)]
pub(super) struct Weighted {
    pub(super) function: Option<Box<dyn Function>>,
    pub(super) weight: Option<f32>,
    pub(super) label: String,
    /// An index into [`FormulaQuery::filters`].
    pub(super) filter: Option<usize>,
    pub(super) filter_label: String,
}

impl Weighted {
    fn weight(&self) -> f64 {
        self.weight.map_or(1.0, f64::from)
    }

    fn open(&self, shard: &ShardSearcher, segment: &SegmentReader) -> Result<Evaluate> {
        match &self.function {
            Some(function) => function.open(shard, segment),
            None => Ok(Box::new(|_, _| Ok(1.0))),
        }
    }

    fn explain(
        &self,
        query: &FormulaQuery,
        at: Explainer<'_>,
        value: Score,
        inner: &Explanation,
    ) -> Result<Explanation> {
        let mut own = match &self.function {
            Some(function) => function.explain(at, value, &self.label, inner)?,
            None => Explanation::new(
                1.0,
                format!("constant score 1.0{} - no function provided", self.label),
            ),
        };
        if let Some(weight) = self.weight {
            own = Explanation::new(value * weight, "product of:")
                .with([own, Explanation::new(weight, "weight")]);
        }
        if let Some(filter) = self.filter {
            let matched = Explanation::new(
                1.0,
                format!(
                    "match filter{}: {}",
                    self.filter_label,
                    describe(at.shard, &*query.filters[filter])
                ),
            );
            own = Explanation::new(own.value(), "function score, product of:").with([matched, own]);
        }
        Ok(own)
    }
}

#[derive(Debug)]
pub(super) struct Combination {
    shard: ShardSearcher,
    functions: Vec<Weighted>,
    modes: Modes,
    query_label: String,
}

impl Combination {
    pub(super) fn new(
        shard: &ShardSearcher,
        functions: Vec<Weighted>,
        modes: Modes,
        query_label: String,
    ) -> Self {
        let modes = match functions.as_slice() {
            [] => Modes::default(),
            [Weighted { filter: None, .. }] => Modes {
                score: Mode::First,
                ..modes
            },
            _ => modes,
        };
        Combination {
            shard: shard.clone(),
            functions,
            modes,
            query_label,
        }
    }

    fn explain_factor(
        &self,
        query: &FormulaQuery,
        at: Explainer<'_>,
        inner: &Explanation,
    ) -> Result<(f64, Explanation)> {
        let mode = self.modes.score;
        let mut factor = Factor::default();
        let mut details = Vec::new();
        for function in &self.functions {
            if function
                .filter
                .map_or(Ok(true), |filter| query.filter_matches(filter, at))?
            {
                let value = function.open(at.shard, at.segment)?(at.doc, inner.value())?;
                factor.add(mode, value, function.weight());
                details.push(function.explain(query, at, value as Score, inner)?);
            }
        }
        let factor = factor.value(mode);
        let explanation = match self.functions.as_slice() {
            _ if details.is_empty() => Explanation::new(1.0, "No function matched"),
            [Weighted { filter: None, .. }] => details.remove(0),
            _ => Explanation::new(
                factor as Score,
                format!(
                    "function score, score mode [{}]",
                    SCORE_MODES[mode as usize].0
                ),
            )
            .with(details),
        };
        Ok((factor, explanation))
    }
}

impl Formula for Combination {
    fn needs_score(&self) -> bool {
        self.modes.boost != Mode::First
            || self
                .functions
                .iter()
                .flat_map(|item| &item.function)
                .any(|function| function.needs_score())
    }

    fn boosts_inner(&self) -> bool {
        true
    }

    fn open(&self, segment: &SegmentReader, mut filters: Vec<Box<dyn Scorer>>) -> Result<Evaluate> {
        let open =
            |item: &Weighted| Ok((item.filter, item.open(&self.shard, segment)?, item.weight()));
        let mut functions = self
            .functions
            .iter()
            .map(open)
            .collect::<Result<Vec<_>>>()?;
        let modes = self.modes;
        Ok(Box::new(move |doc, score| {
            let mut factor = Factor::default();
            for (filter, evaluate, weight) in &mut functions {
                if filter.is_none_or(|filter| reaches(&mut filters[filter], doc)) {
                    factor.add(modes.score, evaluate(doc, score)?, *weight);
                    if modes.score == Mode::First {
                        break;
                    }
                }
            }
            let score = modes.final_score(factor.value(modes.score), score);
            if score >= 0.0 {
                // An infinite score could not be sent as JSON.
                return Ok(score.min(Score::MAX).into());
            }
            Err(Error::named(
                "exception",
                500,
                format!(
                    "function score query returned an invalid score: {} for doc: {doc}",
                    java_float(score)
                ),
            ))
        }))
    }

    fn bounds(&self, segment: &SegmentReader) -> Result<Option<FormulaBounds>> {
        let mut functions = Vec::with_capacity(self.functions.len());
        for item in &self.functions {
            let max_values = match &item.function {
                Some(function) => function.max_values(&self.shard, segment)?,
                None => Some(Box::new(|_| Some(1.0)) as MaxValues),
            };
            let Some(max_values) = max_values else {
                return Ok(None);
            };
            functions.push((max_values, item.weight(), item.filter.is_some()));
        }
        let modes = self.modes;
        // The factor is 1 for a document to which no function with a weight applies.
        let may_be_neutral = self
            .functions
            .iter()
            .all(|item| item.filter.is_some() || item.weight() == 0.0);
        Ok(Some(Box::new(move |blocks| {
            let mut factor: f64 = if modes.score == Mode::Multiply {
                1.0
            } else {
                0.0
            };
            for (max_values, weight, has_filter) in &functions {
                let value = max_values(blocks.clone())?;
                factor = match modes.score {
                    Mode::Multiply if *has_filter => factor * (value * weight).max(1.0),
                    Mode::Multiply | Mode::Sum => modes.score.apply(factor, value * weight),
                    Mode::Avg => factor.max(value),
                    Mode::Max | Mode::Min | Mode::First => factor.max(value * weight),
                };
            }
            modes.bound(if may_be_neutral {
                factor.max(1.0)
            } else {
                factor
            })
        })))
    }

    fn describe(&self, query: &FormulaQuery, shard: &ShardSearcher) -> String {
        let item = |item: &Weighted| {
            let filter = item
                .filter
                .map(|filter| format!("filter({})", describe(shard, &*query.filters[filter])));
            let function = item.function.as_ref().map(|function| function.describe());
            let weight = item
                .weight
                .map(|weight| format!("weight({})", java_float(weight)));
            format!(
                "{{{}}}",
                [filter, function, weight]
                    .into_iter()
                    .flatten()
                    .collect::<Vec<_>>()
                    .join(", ")
            )
        };
        format!(
            "function score ({}, functions: [{}])",
            describe(shard, &*query.inner),
            self.functions.iter().map(item).collect::<String>()
        )
    }

    fn explain(
        &self,
        query: &FormulaQuery,
        at: Explainer<'_>,
        mut inner: Explanation,
    ) -> Result<Explanation> {
        if !self.query_label.is_empty() {
            inner.description = format!("{} {}", inner.description, self.query_label);
        }
        if self.functions.is_empty() {
            return Ok(inner);
        }
        let (factor, functions) = self.explain_factor(query, at, &inner)?;
        let max_boost = self.modes.max_boost;
        let capped = Explanation::new(max_boost.min(factor as Score), "min of:")
            .with([functions, Explanation::new(max_boost, "maxBoost")]);
        let description = match self.modes.boost {
            Mode::First => return Ok(capped),
            Mode::Multiply => "function score, product of:",
            Mode::Sum => "sum of",
            Mode::Avg => "avg of",
            Mode::Max => "max of:",
            Mode::Min => "min of",
        };
        Ok(
            Explanation::new(self.modes.final_score(factor, inner.value()), description)
                .with([inner, capped]),
        )
    }
}
