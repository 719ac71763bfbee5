//! Significance heuristics: how much more frequent a term is in a subset of the documents than in
//! the background.

use tandem_common::json::{Node, Params};
use tandem_common::script::StoredScripts;
use tandem_common::{Error, Result};
use tandem_script::{NoDocument, Runner, Script, contexts};

/// A heuristic with its parameters.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Heuristic {
    /// The product of the absolute and the relative change in probability.
    Jlh,
    /// The share of the term's documents that are in the subset.
    Percentage,
    /// Mutual information.
    Mutual(Comparison),
    ChiSquare(Comparison),
    /// Google normalized distance.
    Distance(Comparison),
    Script(Box<Script>),
}

/// How the subset relates to the background.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Comparison {
    /// Whether to include terms that are less frequent in the subset than outside it.
    include_negatives: bool,
    /// Whether the background contains the subset.
    is_superset: bool,
}

/// The document frequencies of a term, and the sizes of the document sets.
#[derive(Clone, Copy, Debug)]
pub(super) struct Frequencies {
    pub(super) subset_frequency: u64,
    pub(super) subset_size: u64,
    pub(super) superset_frequency: u64,
    pub(super) superset_size: u64,
}

/// The contingency table: documents with and without the term, inside the subset and outside.
struct Table {
    with_outside: f64,
    with_inside: f64,
    without_outside: f64,
    without_inside: f64,
}

impl Heuristic {
    /// Reads the heuristic with this name. Returns `None` if the name is unknown.
    ///
    /// # Errors
    /// The heuristic does not support one of the parameters.
    pub(super) fn read(name: &str, node: &Node<'_>) -> Result<Option<Self>> {
        let params = Params::new(name, name, node);
        let comparison = |has_negatives: bool| -> Result<Comparison> {
            let include_negatives = if has_negatives {
                params.flag("include_negatives")?.unwrap_or(false)
            } else {
                true
            };
            Ok(Comparison {
                include_negatives,
                is_superset: params.flag("background_is_superset")?.unwrap_or(true),
            })
        };
        let heuristic = match name {
            "jlh" => Heuristic::Jlh,
            "percentage" => Heuristic::Percentage,
            "mutual_information" => Heuristic::Mutual(comparison(true)?),
            "chi_square" => Heuristic::ChiSquare(comparison(true)?),
            "script_heuristic" => Heuristic::Script(
                params
                    .parsed("script", Script::parse)?
                    .ok_or_else(|| params.required(&["script"]))?
                    .into(),
            ),
            "gnd" => Heuristic::Distance(comparison(false)?),
            _ => return Ok(None),
        };
        params.finish()?;
        Ok(Some(heuristic))
    }

    pub(super) fn scorer<'h>(&'h self, stored: &'h StoredScripts) -> Scorer<'h> {
        Scorer {
            heuristic: self,
            stored,
            runner: None,
        }
    }
}

/// Scores terms by a heuristic.
pub(super) struct Scorer<'h> {
    heuristic: &'h Heuristic,
    stored: &'h StoredScripts,
    runner: Option<Runner>,
}

impl Scorer<'_> {
    fn run(&mut self, script: &Script, found: Frequencies) -> Result<f64> {
        let runner = match &mut self.runner {
            Some(runner) => runner,
            unset => unset.insert(
                script
                    .compile(&contexts::SCRIPT_HEURISTIC, self.stored)?
                    .runner(),
            ),
        };
        runner.set_param("_subset_freq", (found.subset_frequency as i64).into());
        runner.set_param("_subset_size", (found.subset_size as i64).into());
        runner.set_param("_superset_freq", (found.superset_frequency as i64).into());
        runner.set_param("_superset_size", (found.superset_size as i64).into());
        runner.run_number(&mut NoDocument)
    }

    /// Returns the score of a term. Only terms with a positive score are significant.
    ///
    /// # Errors
    /// The background lacks documents of the subset.
    pub(super) fn score(&mut self, found: Frequencies) -> Result<f64> {
        let subset_frequency = found.subset_frequency as f64;
        let subset_size = found.subset_size as f64;
        let superset_frequency = found.superset_frequency as f64;
        let superset_size = found.superset_size as f64;
        Ok(match self.heuristic {
            Heuristic::Script(script) => self.run(script, found)?,
            Heuristic::Jlh if found.subset_size == 0 || found.superset_size == 0 => 0.0,
            Heuristic::Jlh => {
                let share = subset_frequency / subset_size;
                // A term that the background lacks counts as if one document had it.
                let usual = superset_frequency.max(1.0) / superset_size;
                if share > usual {
                    (share - usual) * (share / usual)
                } else {
                    0.0
                }
            }
            Heuristic::Percentage if found.superset_frequency == 0 => 0.0,
            Heuristic::Percentage => subset_frequency / superset_frequency,
            Heuristic::Mutual(comparison) => {
                let table = comparison.table(found)?;
                if comparison.refuses(&table) {
                    f64::NEG_INFINITY
                } else {
                    table.mutual_information()
                }
            }
            Heuristic::ChiSquare(comparison) => {
                let table = comparison.table(found)?;
                if comparison.refuses(&table) {
                    f64::NEG_INFINITY
                } else {
                    table.chi_square()
                }
            }
            Heuristic::Distance(comparison) => comparison.table(found)?.closeness(),
        })
    }
}

impl Comparison {
    fn table(self, found: Frequencies) -> Result<Table> {
        let Frequencies {
            subset_frequency,
            subset_size,
            superset_frequency,
            superset_size,
        } = found;
        let mut with_outside = superset_frequency;
        let mut all_outside = superset_size;
        if self.is_superset {
            let refused = |reason: &str| {
                let hint = "does your background filter not include all documents in the bucket? If so and it is intentional, set \
                            \"background_is_superset\": false";
                Error::illegal_argument(format!("{reason}, {hint}"))
            };
            with_outside = superset_frequency
                .checked_sub(subset_frequency)
                .ok_or_else(|| refused("subsetFreq > supersetFreq"))?;
            all_outside = superset_size
                .checked_sub(subset_size)
                .ok_or_else(|| refused("subsetSize > supersetSize"))?;
            if with_outside > all_outside {
                return Err(refused(
                    "supersetFreq - subsetFreq > supersetSize - subsetSize",
                ));
            }
        }
        Ok(Table {
            with_outside: with_outside as f64,
            with_inside: subset_frequency as f64,
            without_outside: all_outside.saturating_sub(with_outside) as f64,
            without_inside: subset_size.saturating_sub(subset_frequency) as f64,
        })
    }

    /// Whether a term is excluded because it is less frequent in the subset than outside it.
    fn refuses(self, table: &Table) -> bool {
        !self.include_negatives
            && table.with_inside / table.inside() < table.with_outside / table.outside()
    }
}

impl Table {
    fn inside(&self) -> f64 {
        self.with_inside + self.without_inside
    }

    fn outside(&self) -> f64 {
        self.with_outside + self.without_outside
    }

    fn with(&self) -> f64 {
        self.with_inside + self.with_outside
    }

    fn without(&self) -> f64 {
        self.without_inside + self.without_outside
    }

    fn all(&self) -> f64 {
        self.inside() + self.outside()
    }

    /// Manning and others, Information Retrieval, equation 13.17.
    fn mutual_information(&self) -> f64 {
        let all = self.all();
        let part = |count: f64, of_term: f64, of_part: f64| {
            // 0 · log 0 is 0.
            if count == 0.0 {
                0.0
            } else {
                count / all * (all * count / (of_term * of_part)).ln()
            }
        };
        let sum = part(self.without_outside, self.without(), self.outside())
            + part(self.without_inside, self.without(), self.inside())
            + part(self.with_outside, self.with(), self.outside())
            + part(self.with_inside, self.with(), self.inside());
        if sum.is_nan() {
            f64::NEG_INFINITY
        } else {
            sum / std::f64::consts::LN_2
        }
    }

    /// Manning and others, Information Retrieval, equation 13.19.
    fn chi_square(&self) -> f64 {
        let difference =
            self.with_inside * self.without_outside - self.without_inside * self.with_outside;
        self.all() * difference.powi(2)
            / (self.inside() * self.with() * self.without() * self.outside())
    }

    /// Cilibrasi and Vitanyi, The Google Similarity Distance; inverted, so that related terms score
    /// high.
    fn closeness(&self) -> f64 {
        let with = self.with();
        let inside = self.inside();
        let both = self.with_inside;
        if both == 0.0 {
            return 0.0;
        }
        if with == inside && with == both {
            return 1.0;
        }
        let distance = (with.ln().max(inside.ln()) - both.ln())
            / (self.all().ln() - with.ln().min(inside.ln()));
        (-distance).exp()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::json::parse_tree;
    use tandem_common::script::StoredScripts;

    fn score(name: &str, json: &str, counts: [u64; 4]) -> Result<f64> {
        let [
            subset_frequency,
            subset_size,
            superset_frequency,
            superset_size,
        ] = counts;
        let heuristic = Heuristic::read(name, &parse_tree(json.as_bytes()).unwrap())
            .unwrap()
            .unwrap();
        heuristic.scorer(&StoredScripts::new()).score(Frequencies {
            subset_frequency,
            subset_size,
            superset_frequency,
            superset_size,
        })
    }

    #[test]
    fn scores_are_those_of_opensearch() {
        let negatives = r#"{"include_negatives":true}"#;
        for (name, json, counts, expected) in [
            ("jlh", "{}", [3, 7, 4, 12], 0.122_448_979_591_836_73),
            ("jlh", "{}", [5, 6, 6, 20], 1.481_481_481_481_481_8),
            ("jlh", "{}", [1, 7, 2, 12], 0.0),
            ("percentage", "{}", [3, 7, 4, 12], 0.75),
            (
                "mutual_information",
                "{}",
                [3, 7, 4, 12],
                0.042_776_048_498_108_5,
            ),
            (
                "mutual_information",
                negatives,
                [5, 6, 6, 20],
                0.426_421_544_087_573_27,
            ),
            ("chi_square", "{}", [3, 7, 4, 12], 0.685_714_285_714_285_7),
            (
                "chi_square",
                negatives,
                [1, 7, 2, 12],
                0.068_571_428_571_428_57,
            ),
            ("chi_square", "{}", [1, 7, 2, 12], f64::NEG_INFINITY),
            (
                "chi_square",
                r#"{"background_is_superset":false}"#,
                [5, 6, 1, 14],
                11.609_977_324_263_038,
            ),
            ("gnd", "{}", [3, 7, 4, 12], 0.462_437_554_167_594_47),
            ("gnd", "{}", [6, 6, 20, 20], 0.367_879_441_171_442_33),
            (
                "gnd",
                r#"{"background_is_superset":false}"#,
                [3, 7, 4, 12],
                0.428_036_752_812_612_3,
            ),
        ] {
            let found = score(name, json, counts).unwrap();
            assert!(
                found == expected || (found - expected).abs() < 1e-12,
                "{name} {json} {counts:?}: {found}"
            );
        }
    }

    #[test]
    fn a_background_must_contain_the_subset_by_default() {
        let refused = score("chi_square", "{}", [3, 7, 1, 3])
            .unwrap_err()
            .to_string();
        assert!(
            refused
                .starts_with("subsetFreq > supersetFreq, does your background filter not include"),
            "{refused}"
        );
    }
}
