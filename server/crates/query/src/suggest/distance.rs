//! `string_distance`: how similar two terms are, up to 1 for equal ones.

use tandem_common::{Error, Result};

#[derive(Clone, Copy, Debug)]
pub(super) enum StringDistance {
    DamerauLevenshtein,
    Levenshtein,
    JaroWinkler,
    Ngram,
}

impl StringDistance {
    pub(super) fn parse(name: &str) -> Result<Self> {
        match name.to_lowercase().as_str() {
            "internal" | "damerau_levenshtein" => Ok(Self::DamerauLevenshtein),
            "levenshtein" => Ok(Self::Levenshtein),
            "jaro_winkler" => Ok(Self::JaroWinkler),
            "ngram" => Ok(Self::Ngram),
            _ => Err(Error::illegal_argument(format!(
                "Illegal distance option {name}"
            ))),
        }
    }

    pub(super) fn similarity(self, a: &str, b: &str) -> f32 {
        let lengths = (
            a.chars().count().max(1) as f32,
            b.chars().count().max(1) as f32,
        );
        let shorter = lengths.0.min(lengths.1);
        let longer = lengths.0.max(lengths.1);
        match self {
            Self::DamerauLevenshtein => 1.0 - strsim::osa_distance(a, b) as f32 / shorter,
            Self::Levenshtein => 1.0 - strsim::levenshtein(a, b) as f32 / longer,
            Self::JaroWinkler => {
                // Unlike Winkler, Lucene rewards a common prefix of any length.
                let prefix = a.chars().zip(b.chars()).take_while(|(a, b)| a == b).count() as f32;
                let jaro = strsim::jaro(a, b) as f32;
                if jaro < 0.7 {
                    jaro
                } else {
                    jaro + longer.recip().min(0.1) * prefix * (1.0 - jaro)
                }
            }
            Self::Ngram => 1.0 - bigram_distance(a, b) / longer,
        }
    }
}

/// The edit distance over bigrams. Substituting a bigram costs the fraction of its characters that
/// differ.
fn bigram_distance(a: &str, b: &str) -> f32 {
    let bigrams = |text: &str| -> Vec<_> {
        std::iter::once(None)
            .chain(text.chars().map(Some))
            .zip(text.chars())
            .collect()
    };
    let columns = bigrams(b);
    let mut row: Vec<f32> = (1..=columns.len()).map(|length| length as f32).collect();
    for (done, from) in bigrams(a).into_iter().enumerate() {
        let mut diagonal = done as f32;
        let mut left = done as f32 + 1.0;
        for (cell, to) in row.iter_mut().zip(&columns) {
            let compared = if from.0.is_none() && to.0.is_none() {
                1.0
            } else {
                2.0
            };
            let cost = (f32::from(from.0 != to.0) + f32::from(from.1 != to.1)) / compared;
            left = (diagonal + cost).min(left.min(*cell) + 1.0);
            diagonal = std::mem::replace(cell, left);
        }
    }
    row.last().copied().unwrap_or_default()
}
