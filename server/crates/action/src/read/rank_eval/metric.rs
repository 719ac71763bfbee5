//! The metrics of ranking quality, as pure functions of ratings.

use serde_json::{Value, json};

/// A metric with its options. A document is relevant if its rating reaches `threshold`; `unknown`
/// is the rating of unrated hits.
#[derive(Clone, Copy, Debug)]
pub(super) enum Metric {
    Precision {
        threshold: i32,
        ignore_unlabeled: bool,
    },
    Recall {
        threshold: i32,
    },
    MeanReciprocalRank {
        threshold: i32,
    },
    DiscountedCumulativeGain {
        normalize: bool,
        unknown: Option<i32>,
    },
    ExpectedReciprocalRank {
        maximum: i32,
        unknown: Option<i32>,
    },
}

/// The quality of one list of hits.
#[derive(Clone, Debug)]
pub struct Evaluation {
    /// The value of the metric.
    pub score: f64,
    /// The details of the score, under the metric's name.
    pub details: Value,
}

impl Metric {
    /// Evaluates the ratings of the hits, in rank order. `all` has the ratings of all rated
    /// documents.
    pub(super) fn evaluate(self, ranked: &[Option<i32>], mut all: Vec<i32>) -> Evaluation {
        let relevant = |threshold| {
            ranked
                .iter()
                .filter(|rating| **rating >= Some(threshold))
                .count()
        };
        let unrated = ranked.iter().filter(|rating| rating.is_none()).count();
        let filled = |unknown: Option<i32>| {
            ranked
                .iter()
                .map(|rating| rating.or(unknown).unwrap_or(0))
                .collect::<Vec<_>>()
        };
        let (score, details) = match self {
            Metric::Precision {
                threshold,
                ignore_unlabeled,
            } => {
                let found = relevant(threshold);
                let retrieved = ranked.len() - if ignore_unlabeled { unrated } else { 0 };
                (
                    ratio(found, retrieved),
                    json!({"precision": {"relevant_docs_retrieved": found, "docs_retrieved": retrieved}}),
                )
            }
            Metric::Recall { threshold } => {
                let found = relevant(threshold);
                let existing = all.iter().filter(|rating| **rating >= threshold).count();
                (
                    ratio(found, existing),
                    json!({"recall": {"relevant_docs_retrieved": found, "relevant_docs": existing}}),
                )
            }
            Metric::MeanReciprocalRank { threshold } => {
                let rank = ranked
                    .iter()
                    .position(|rating| *rating >= Some(threshold))
                    .map(|position| position + 1);
                (
                    ratio(1, rank.unwrap_or(0)),
                    json!({"mean_reciprocal_rank": {"first_relevant": rank.map_or(json!(-1), Value::from)}}),
                )
            }
            Metric::DiscountedCumulativeGain { normalize, unknown } => {
                all.sort_unstable_by(|a, b| b.cmp(a));
                all.truncate(ranked.len());
                let gain = discounted_gain(&filled(unknown));
                let ideal = discounted_gain(&all);
                if normalize && ideal != 0.0 {
                    (
                        gain / ideal,
                        json!({"dcg": {"dcg": gain, "ideal_dcg": ideal, "normalized_dcg": gain / ideal, "unrated_docs": unrated}}),
                    )
                } else {
                    (
                        if normalize { 0.0 } else { gain },
                        json!({"dcg": {"dcg": gain, "unrated_docs": unrated}}),
                    )
                }
            }
            Metric::ExpectedReciprocalRank { maximum, unknown } => (
                expected_reciprocal_rank(&filled(unknown), maximum),
                json!({"expected_reciprocal_rank": {"unrated_docs": unrated}}),
            ),
        };
        Evaluation { score, details }
    }
}

fn ratio(part: usize, whole: usize) -> f64 {
    if whole == 0 {
        0.0
    } else {
        part as f64 / whole as f64
    }
}

fn gain(rating: i32) -> f64 {
    f64::from(rating).exp2() - 1.0
}

fn discounted_gain(ratings: &[i32]) -> f64 {
    ratings
        .iter()
        .zip(1_u32..)
        .fold(0.0, |sum, (rating, rank)| {
            sum + gain(*rating) / f64::from(rank + 1).log2()
        })
}

/// Models a user who reads down the list and stops at each hit with a probability that grows with
/// its rating.
fn expected_reciprocal_rank(ratings: &[i32], maximum: i32) -> f64 {
    let mut expected = 0.0;
    let mut still_reading = 1.0;
    for (rating, rank) in ratings.iter().zip(1_u32..) {
        let stops = gain(*rating) / f64::from(maximum).exp2();
        expected += still_reading * stops / f64::from(rank);
        still_reading *= 1.0 - stops;
    }
    expected
}
