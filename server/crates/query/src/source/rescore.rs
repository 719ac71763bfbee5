//! The `rescore` option of a search.

use super::parse::{at, float, integer, not_negative, read_object, string};
use crate::query::{Query, parsing_at};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tandem_common::json::Node;
use tandem_common::{Error, Result};

const WINDOW_SIZE_DEFAULT: usize = 10;

/// A second query that changes the scores of each shard's best hits.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Rescorer {
    pub(crate) window_size: usize,
    pub(crate) query: Query,
    pub(crate) query_weight: f32,
    pub(crate) rescore_query_weight: f32,
    score_mode: ScoreMode,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum ScoreMode {
    Total,
    Multiply,
    Avg,
    Max,
    Min,
}

impl Rescorer {
    pub(super) fn read(node: &Node<'_>) -> Result<Self> {
        let mut window_size = WINDOW_SIZE_DEFAULT;
        let mut rescorer = None;
        for field in node.fields() {
            match field? {
                ("query", value) if value.is_object() => rescorer = Some(Self::read_query(value)?),
                (key, value) if value.is_object() => {
                    let (line, column) = value.location;
                    return Err(Error::NamedObjectNotFound {
                        reason: format!("[{line}:{column}] unknown field [{key}]"),
                    });
                }
                (key @ "window_size", value) => window_size = not_negative(key, integer(value)?)?,
                (key, value) => return Err(at(value, format!("rescore doesn't support [{key}]"))),
            }
        }
        Ok(Rescorer {
            window_size,
            ..rescorer.ok_or_else(|| parsing_at(node.close, "missing rescore type"))?
        })
    }

    fn read_query(node: &Node<'_>) -> Result<Self> {
        let mut query = None;
        let mut query_weight = 1.0;
        let mut rescore_query_weight = 1.0;
        let mut score_mode = ScoreMode::Total;
        read_object(
            "query",
            node,
            &[
                "rescore_query",
                "query_weight",
                "rescore_query_weight",
                "score_mode",
            ],
            &mut |key, value| {
                match key {
                    "rescore_query" => query = Some(Query::read(value)?),
                    "query_weight" => query_weight = float(value)?,
                    "rescore_query_weight" => rescore_query_weight = float(value)?,
                    _ => {
                        let name = string(value)?;
                        let known = serde_json::from_value(name.to_lowercase().into());
                        score_mode = known.map_err(|_| {
                            Error::illegal_argument(format!("illegal score_mode [{name}]"))
                        })?;
                    }
                }
                Ok(())
            },
        )?;
        let query = query.ok_or_else(|| Error::illegal_argument("rescore_query cannot be null"))?;
        Ok(Rescorer {
            window_size: WINDOW_SIZE_DEFAULT,
            query,
            query_weight,
            rescore_query_weight,
            score_mode,
        })
    }

    /// Returns the new score of a hit. `second` is `None` if the hit is outside the window or does
    /// not match the second query.
    pub(crate) fn combine(&self, first: f32, second: Option<f32>) -> f32 {
        let first = first * self.query_weight;
        let Some(second) = second.map(|score| score * self.rescore_query_weight) else {
            return first;
        };
        match self.score_mode {
            ScoreMode::Total => first + second,
            ScoreMode::Multiply => first * second,
            ScoreMode::Avg => first.midpoint(second),
            ScoreMode::Max => first.max(second),
            ScoreMode::Min => first.min(second),
        }
    }

    /// Describes the score mode in an explanation.
    pub(crate) fn description(&self) -> &'static str {
        match self.score_mode {
            ScoreMode::Total => "sum of:",
            ScoreMode::Multiply => "product of:",
            ScoreMode::Avg => "avg of:",
            ScoreMode::Max => "max of:",
            ScoreMode::Min => "min of:",
        }
    }

    pub(super) fn to_json(&self) -> Value {
        let query = json!({
            "rescore_query": self.query.to_json(),
            "query_weight": self.query_weight,
            "rescore_query_weight": self.rescore_query_weight,
            "score_mode": self.score_mode,
        });
        json!({"window_size": self.window_size, "query": query})
    }
}
