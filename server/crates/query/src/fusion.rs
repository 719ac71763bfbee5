//! Normalizes and combines the scores that the subqueries of a `hybrid` query gave on all shards.

use super::TopDoc;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use tandem_common::{Error, Result};

/// Replaces a normalized score of 0, which would mean "no match".
const SCORE_MIN: f64 = 0.001;
const RANK_CONSTANT_DEFAULT: u32 = 60;

/// The phase results processor of a search pipeline.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Fusion {
    normalization: Normalization,
    combination: Combination,
    /// Empty for equal weights.
    weights: Vec<f64>,
    rank_constant: u32,
    #[serde(default)]
    bounds: Bounds,
}

/// The parameters of `min_max`: for each subquery, the scores that are normalized to 0 and to 1.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Bounds {
    lower_bounds: Vec<Bound>,
    upper_bounds: Vec<Bound>,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Bound {
    mode: BoundMode,
    min_score: Option<f64>,
    max_score: Option<f64>,
}

/// What happens to a score beyond a bound.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum BoundMode {
    /// It is normalized as without the bound.
    #[default]
    Apply,
    Clip,
    /// There is no bound.
    Ignore,
}

impl Bounds {
    fn all(&self) -> impl Iterator<Item = &Bound> {
        self.lower_bounds.iter().chain(&self.upper_bounds)
    }

    /// Normalizes a score of a subquery whose scores range from `min` to `max`.
    fn min_max(&self, subquery: usize, score: f64, (mut min, mut max): (f64, f64)) -> f64 {
        let of = |bounds: &[Bound]| {
            bounds
                .get(subquery)
                .copied()
                .filter(|bound| bound.mode != BoundMode::Ignore)
        };
        if let Some(Bound {
            mode, min_score, ..
        }) = of(&self.lower_bounds)
        {
            match min_score.unwrap_or(0.0) {
                bound if score >= bound => min = bound,
                _ if mode == BoundMode::Clip => return 0.0,
                _ => {}
            }
        }
        if let Some(Bound {
            mode, max_score, ..
        }) = of(&self.upper_bounds)
        {
            match max_score.unwrap_or(1.0) {
                bound if score <= bound => max = bound,
                _ if mode == BoundMode::Clip => return 1.0,
                _ => {}
            }
        }
        if min == max {
            1.0
        } else {
            (score - min) / (max - min)
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Normalization {
    #[default]
    MinMax,
    L2,
    ZScore,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Combination {
    #[default]
    ArithmeticMean,
    GeometricMean,
    HarmonicMean,
    Rrf,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct NormalizationBody {
    technique: Normalization,
    parameters: Bounds,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct CombinationBody {
    technique: Option<Combination>,
    rank_constant: Option<u32>,
    parameters: Parameters,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Parameters {
    weights: Vec<f64>,
    rank_constant: Option<u32>,
}

impl Fusion {
    /// Parses `phase_results_processors`. As in OpenSearch, only the first processor has an effect.
    ///
    /// # Errors
    /// An unknown or malformed processor.
    pub fn parse(processors: &Value) -> Result<Fusion> {
        let processors = Vec::<BTreeMap<String, BTreeMap<String, Value>>>::deserialize(processors)
            .map_err(|error| Error::parse(format!("[phase_results_processors] {error}")))?;
        let all = processors
            .iter()
            .flatten()
            .map(|(name, body)| Self::parse_processor(name, body))
            .collect::<Result<Vec<_>>>()?;
        Ok(all.into_iter().next().unwrap_or_default())
    }

    fn parse_processor(name: &str, body: &BTreeMap<String, Value>) -> Result<Fusion> {
        let refused =
            |reason: &dyn std::fmt::Display| Error::illegal_argument(format!("[{name}] {reason}"));
        let by_rank = name == "score-ranker-processor";
        if !by_rank && name != "normalization-processor" {
            return Err(Error::illegal_argument(format!(
                "Invalid processor type {name}"
            )));
        }
        let mut normalization = NormalizationBody::default();
        let mut combination = CombinationBody::default();
        for (key, value) in body {
            match key.as_str() {
                "normalization" if !by_rank => {
                    normalization =
                        Deserialize::deserialize(value).map_err(|error| refused(&error))?
                }
                "combination" => {
                    combination =
                        Deserialize::deserialize(value).map_err(|error| refused(&error))?
                }
                "tag" | "description" | "ignore_failure" => {}
                _ => return Err(refused(&format!("does not support [{key}]"))),
            }
        }
        let fusion = Fusion {
            normalization: normalization.technique,
            combination: combination.technique.unwrap_or(if by_rank {
                Combination::Rrf
            } else {
                Combination::ArithmeticMean
            }),
            weights: combination.parameters.weights,
            bounds: normalization.parameters,
            rank_constant: combination
                .rank_constant
                .or(combination.parameters.rank_constant)
                .unwrap_or(RANK_CONSTANT_DEFAULT),
        };
        if by_rank != (fusion.combination == Combination::Rrf) {
            return Err(refused(&"provided combination technique is not supported"));
        }
        fusion
            .validation_error()
            .map_or(Ok(fusion), |reason| Err(refused(&reason)))
    }

    fn validation_error(&self) -> Option<&'static str> {
        if self.normalization == Normalization::ZScore
            && self.combination != Combination::ArithmeticMean
        {
            Some("z_score supports only the combination technique arithmetic_mean")
        } else if self.normalization != Normalization::MinMax && self.bounds.all().next().is_some()
        {
            Some("only min_max supports lower_bounds and upper_bounds")
        } else if self
            .bounds
            .all()
            .flat_map(|bound| [bound.min_score, bound.max_score])
            .flatten()
            .any(|score| score.abs() > 10_000.0)
        {
            Some("min_score and max_score must be in range [-10000.0 ... 10000.0]")
        } else if self
            .weights
            .iter()
            .any(|weight| !(0.0..=1.0).contains(weight))
        {
            Some("all weights must be in range [0.0 ... 1.0]")
        } else if !self.weights.is_empty() && (self.weights.iter().sum::<f64>() - 1.0).abs() > 0.01
        {
            Some("sum of weights for combination must be equal to 1.0")
        } else {
            (!(1..=10_000).contains(&self.rank_constant))
                .then_some("rank constant must be in the interval between 1 and 10000")
        }
    }

    pub(crate) fn check_subqueries(&self, count: usize) -> Result<()> {
        let Bounds {
            lower_bounds,
            upper_bounds,
        } = &self.bounds;
        let lists = [
            ("weights", self.weights.len()),
            ("lower_bounds", lower_bounds.len()),
            ("upper_bounds", upper_bounds.len()),
        ];
        let Some((name, given)) = lists
            .into_iter()
            .find(|(_, given)| ![0, count].contains(given))
        else {
            return Ok(());
        };
        Err(Error::illegal_argument(format!(
            "number of {name} [{given}] must match number of sub-queries [{count}] in hybrid query"
        )))
    }

    /// Takes the top docs by shard and subquery, and returns each shard's documents with their
    /// combined scores, oldest first.
    pub(crate) fn fuse(&self, shards: &[Vec<Vec<TopDoc>>]) -> Vec<Vec<TopDoc>> {
        let count = shards.iter().map(Vec::len).max().unwrap_or(0);
        let score_of = |top_doc: &TopDoc| f64::from(top_doc.score.unwrap_or(0.0));
        let scores = |subquery| {
            shards
                .iter()
                .filter_map(|shard| shard.get(subquery))
                .flatten()
                .map(score_of)
                .collect::<Vec<_>>()
        };
        let summaries: Vec<Summary> = (0..count)
            .map(|subquery: usize| Summary::of(&scores(subquery)))
            .collect();
        let mut ranks: Vec<_> = (0..count)
            .map(|subquery: usize| global_ranks(&scores(subquery)).into_iter())
            .collect();
        let fuse_shard = |subqueries: &Vec<Vec<TopDoc>>| {
            let mut documents = BTreeMap::new();
            for (subquery, top_docs) in subqueries.iter().enumerate() {
                for (top_doc, rank) in top_docs.iter().zip(&mut ranks[subquery]) {
                    documents
                        .entry(top_doc.seq_no)
                        .or_insert_with(|| (top_doc, vec![0.0; count]))
                        .1[subquery] = match self.combination {
                        Combination::Rrf => 1.0 / f64::from(self.rank_constant + rank),
                        _ => summaries[subquery].normalize(self, subquery, score_of(top_doc)),
                    };
                }
            }
            documents
                .into_values()
                .map(|(top_doc, scores)| TopDoc {
                    score: Some(self.combine(&scores) as f32),
                    ..top_doc.clone()
                })
                .collect()
        };
        shards.iter().map(fuse_shard).collect()
    }

    fn combine(&self, scores: &[f64]) -> f64 {
        let weighted = || {
            scores
                .iter()
                .copied()
                .zip(self.weights.iter().copied().chain(std::iter::repeat(1.0)))
        };
        let sum = |of: fn(f64) -> f64| {
            weighted()
                .filter(|(score, _)| *score > 0.0)
                .map(|(score, weight)| weight * of(score))
                .sum::<f64>()
        };
        let matched = sum(|_| 1.0);
        match self.combination {
            _ if matched == 0.0 => 0.0,
            Combination::ArithmeticMean => {
                sum(|score| score) / weighted().map(|(_, weight)| weight).sum::<f64>()
            }
            Combination::GeometricMean => (sum(f64::ln) / matched).exp(),
            Combination::HarmonicMean => matched / sum(f64::recip),
            Combination::Rrf => sum(|score| score),
        }
    }
}

/// Returns the rank, from 1, of each score that a subquery gave on any shard. Ties stay in shard
/// order, as hits do.
fn global_ranks(scores: &[f64]) -> Vec<u32> {
    let mut best_first: Vec<usize> = (0..scores.len()).collect();
    best_first.sort_by(|a, b| scores[*b].total_cmp(&scores[*a]));
    let mut ranks = vec![0; scores.len()];
    for (rank, position) in (1..).zip(best_first) {
        ranks[position] = rank;
    }
    ranks
}

/// The scores of one subquery.
struct Summary {
    min: f64,
    max: f64,
    norm: f64,
    mean: f64,
    deviation: f64,
}

impl Summary {
    fn of(scores: &[f64]) -> Self {
        let count = scores.len() as f64;
        let mean = scores.iter().sum::<f64>() / count;
        let squares = |around: f64| {
            scores
                .iter()
                .map(|score| (score - around).powi(2))
                .sum::<f64>()
        };
        let (min, max) = scores
            .iter()
            .fold((f64::MAX, f64::MIN), |(min, max), score| {
                (score.min(min), score.max(max))
            });
        Self {
            min,
            max,
            norm: squares(0.0).sqrt(),
            mean,
            deviation: (squares(mean) / (count - 1.0)).sqrt(),
        }
    }

    fn normalize(&self, fusion: &Fusion, subquery: usize, score: f64) -> f64 {
        let positive = |score: f64| if score > 0.0 { score } else { SCORE_MIN };
        match fusion.normalization {
            Normalization::MinMax => {
                positive(fusion.bounds.min_max(subquery, score, (self.min, self.max)))
            }
            Normalization::L2 if self.norm == 0.0 => 0.0,
            Normalization::L2 => score / self.norm,
            // A quirk of OpenSearch.
            Normalization::ZScore if score as f32 == self.mean as f32 => self.max,
            Normalization::ZScore => positive((score - self.mean) / self.deviation),
        }
    }
}
