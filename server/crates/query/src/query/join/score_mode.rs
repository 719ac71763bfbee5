//! Combines the scores of several nested or child documents.

use tandem_common::{Error, Result};
use tantivy::Score;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ScoreMode {
    Avg,
    Sum,
    Min,
    Max,
    None,
}

impl ScoreMode {
    const ALL: [(&'static str, ScoreMode); 5] = [
        ("avg", ScoreMode::Avg),
        ("sum", ScoreMode::Sum),
        ("min", ScoreMode::Min),
        ("max", ScoreMode::Max),
        ("none", ScoreMode::None),
    ];

    pub(crate) fn parse(name: &str) -> Result<Self> {
        let found = Self::ALL
            .iter()
            .find(|(known, _)| *known == name)
            .map(|(_, mode)| *mode);
        found.ok_or_else(|| {
            Error::illegal_argument(format!("No score mode for child query [{name}] found"))
        })
    }

    pub(crate) fn name(self) -> &'static str {
        Self::ALL
            .iter()
            .find(|(_, known)| *known == self)
            .map_or("", |(name, _)| name)
    }
}

/// The matches that belong to one document.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Scores {
    pub(super) count: u32,
    value: f64,
}

impl Scores {
    pub(crate) fn add(&mut self, mode: ScoreMode, score: impl FnOnce() -> Score) {
        self.value = match mode {
            ScoreMode::None => 0.0,
            ScoreMode::Min if self.count > 0 => self.value.min(score().into()),
            ScoreMode::Max if self.count > 0 => self.value.max(score().into()),
            _ => self.value + f64::from(score()),
        };
        self.count += 1;
    }

    pub(crate) fn combined(self, mode: ScoreMode) -> Score {
        (if mode == ScoreMode::Avg {
            self.value / f64::from(self.count)
        } else {
            self.value
        }) as Score
    }
}
