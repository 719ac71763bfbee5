//! Similarities: the scoring models configured by `index.similarity.*`.

use super::scoring::{
    AfterEffect, BasicModel, Distribution, Independence, Lambda, Model, Normalization,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::json::java_double;
use tandem_common::settings::catalogue::INDEX_SIMILARITY;
use tandem_common::settings::parse_bool;
use tandem_common::{Error, Result, Settings};
use tandem_script::{Compiled, Script, ScriptContext, contexts};

/// How matching terms are scored.
#[derive(Clone, Debug, PartialEq)]
pub enum Similarity {
    /// A scoring model such as BM25.
    Model(Model),
    /// Every matching term scores the same.
    Boolean,
    /// Scripts compute the score.
    Scripted(Arc<SimilarityScripts>),
}

/// The scripts of a `scripted` similarity, as given and compiled.
#[derive(Debug)]
pub struct SimilarityScripts {
    /// The script that scores a document.
    pub script: (Script, Compiled),
    /// Computes `weight`, the part of the score that does not depend on the document.
    pub weight_script: Option<(Script, Compiled)>,
}

impl SimilarityScripts {
    fn given(&self) -> impl Iterator<Item = &Script> {
        std::iter::once(&self.script)
            .chain(&self.weight_script)
            .map(|(script, _)| script)
    }

    /// Whether the source of one contains `text`.
    pub fn mention(&self, text: &str) -> bool {
        self.given().any(|script| {
            script
                .source
                .as_ref()
                .is_some_and(|source| source.contains(text))
        })
    }
}

impl PartialEq for SimilarityScripts {
    fn eq(&self, other: &Self) -> bool {
        self.given().eq(other.given())
    }
}

impl Default for Similarity {
    fn default() -> Self {
        Similarity::Model(Model::DEFAULT)
    }
}

/// The similarities defined in the index settings, by name.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Similarities {
    by_name: BTreeMap<String, Similarity>,
    /// The names of those with `discount_overlaps: false`.
    counting_overlaps: BTreeSet<String>,
}

impl Similarities {
    /// Reads `index.similarity.*`.
    ///
    /// # Errors
    /// An unknown similarity type, an invalid setting, or a redefinition of a built-in similarity.
    pub fn new(settings: &Settings) -> Result<Self> {
        let names: BTreeSet<&str> = settings
            .iter()
            .filter_map(|(key, _)| {
                key.strip_prefix(INDEX_SIMILARITY.prefix())?
                    .split('.')
                    .next()
            })
            .collect();
        let mut found = Similarities::default();
        for name in names {
            let prefix = format!("index.similarity.{name}.");
            let section = Section {
                name,
                settings,
                prefix: &prefix,
            };
            found.by_name.insert(name.to_owned(), section.similarity()?);
            if !section
                .text("discount_overlaps")
                .map_or(Ok(true), parse_bool)?
            {
                found.counting_overlaps.insert(name.to_owned());
            }
        }
        Ok(found)
    }

    /// Whether the named similarity, or the index's default for `None`, counts each of the tokens
    /// at one position in a field's length.
    pub fn counts_overlaps(&self, name: Option<&str>) -> bool {
        self.counting_overlaps.contains(name.unwrap_or("default"))
    }

    /// Returns the named similarity, or the index's default for `None`.
    pub fn of(&self, name: Option<&str>) -> Similarity {
        match name {
            Some("boolean") => Similarity::Boolean,
            Some("BM25") => Similarity::default(),
            name => self
                .by_name
                .get(name.unwrap_or("default"))
                .cloned()
                .unwrap_or_default(),
        }
    }
}

/// The settings of one similarity.
struct Section<'s> {
    name: &'s str,
    settings: &'s Settings,
    prefix: &'s str,
}

fn refused<T>(reason: String) -> Result<T> {
    Err(Error::illegal_argument(reason))
}

impl<'s> Section<'s> {
    fn similarity(&self) -> Result<Similarity> {
        let name = self.name;
        if name == "BM25" || name == "boolean" {
            return refused(format!(
                "illegal value for [index.similarity.{name}] cannot redefine built-in similarity"
            ));
        }
        let Some(kind) = self.text("type") else {
            return refused(format!("Similarity [{name}] must have an associated type"));
        };
        let normalized = [
            "normalization",
            "normalization.h1.c",
            "normalization.h2.c",
            "normalization.h3.c",
            "normalization.z.z",
        ];
        let known: &[&str] = match kind {
            "BM25" | "LegacyBM25" => &["k1", "b", "discount_overlaps"],
            "boolean" => &[],
            "DFR" => &["basic_model", "after_effect"],
            "IB" => &["distribution", "lambda"],
            "DFI" => &["independence_measure"],
            "LMDirichlet" => &["mu"],
            "LMJelinekMercer" => &["lambda"],
            "scripted" => return self.scripted(),
            "classic" => {
                return refused(
                    "The [classic] similarity may not be used anymore. Please use the [BM25] similarity or build a custom [scripted] similarity instead."
                        .to_owned(),
                );
            }
            other => return refused(format!("Unknown Similarity type [{other}] for [{name}]")),
        };
        let is_known = |key: &str| {
            key == "type"
                || known.contains(&key)
                || matches!(kind, "DFR" | "IB") && normalized.contains(&key)
        };
        let unknown: Vec<&str> = self.keys().filter(|key| !is_known(key)).collect();
        if !unknown.is_empty() {
            return refused(format!(
                "Unknown settings for similarity of type [{kind}]: [{}]",
                unknown.join(", ")
            ));
        }
        Ok(Similarity::Model(match kind {
            "boolean" => return Ok(Similarity::Boolean),
            "DFR" => Model::Dfr {
                basic: self.basic_model()?,
                after: self.after_effect()?,
                normalization: self.normalization()?,
            },
            "IB" => Model::Ib {
                distribution: self.distribution()?,
                lambda: self.lambda()?,
                normalization: self.normalization()?,
            },
            "DFI" => Model::Dfi(self.independence()?),
            "LMDirichlet" => Model::LmDirichlet {
                mu: self.size("mu", "mu", 2_000.0)?,
            },
            "LMJelinekMercer" => match self.number("lambda", 0.1)? {
                lambda if lambda > 0.0 && lambda <= 1.0 => Model::LmJelinekMercer { lambda },
                _ => return refused("lambda must be in the range (0 .. 1]".to_owned()),
            },
            _ => self.bm25(if kind == "BM25" {
                Model::bm25
            } else {
                Model::legacy_bm25
            })?,
        }))
    }

    fn scripted(&self) -> Result<Similarity> {
        let script = self.script("script", &contexts::SIMILARITY)?;
        let has_weight = self.keys().any(|key| key.starts_with("weight_script."));
        let weight_script = has_weight
            .then(|| self.script("weight_script", &contexts::SIMILARITY_WEIGHT))
            .transpose()?;
        Ok(Similarity::Scripted(Arc::new(SimilarityScripts {
            script,
            weight_script,
        })))
    }

    fn script(&self, key: &str, context: &'static ScriptContext) -> Result<(Script, Compiled)> {
        if self.text(&format!("{key}.id")).is_some() {
            return refused(format!(
                "Similarity [{}] needs an inline script: a shard opens without the stored scripts",
                self.name
            ));
        }
        let Some(source) = self.text(&format!("{key}.source")) else {
            return refused(
                "must specify either [source] for an inline script or [id] for a stored script"
                    .to_owned(),
            );
        };
        let prefix = format!("{key}.params.");
        let params = self
            .keys()
            .filter_map(|key| {
                Some((
                    key.strip_prefix(&prefix)?.to_owned(),
                    self.text(key)?.into(),
                ))
            })
            .collect();
        let script = Script {
            lang: self.text(&format!("{key}.lang")).map(str::to_owned),
            params,
            ..Script::inline(source)
        };
        let compiled = script.compile(context, &Default::default())?;
        Ok((script, compiled))
    }

    fn bm25(&self, model: fn(f32, f32) -> Model) -> Result<Model> {
        let k1 = self.number("k1", 1.2)?;
        let b = self.number("b", 0.75)?;
        check_size("k1", k1)?;
        if !(0.0..=1.0).contains(&b) {
            return refused(format!(
                "illegal b value: {}, must be between 0 and 1",
                shown(b)
            ));
        }
        Ok(model(k1, b))
    }

    fn basic_model(&self) -> Result<BasicModel> {
        Ok(match self.text("basic_model") {
            Some("g") => BasicModel::G,
            Some("if") => BasicModel::If,
            Some("in") => BasicModel::In,
            Some("ine") => BasicModel::Ine,
            Some(old @ ("be" | "d" | "p")) => {
                return refused(format!(
                    "Basic model [{old}] isn't supported anymore, please use another model."
                ));
            }
            other => {
                return refused(format!(
                    "Unsupported BasicModel [{}], expected one of [g, if, in, ine]",
                    or_null(other)
                ));
            }
        })
    }

    fn after_effect(&self) -> Result<AfterEffect> {
        Ok(match self.text("after_effect") {
            Some("b") => AfterEffect::B,
            Some("l") => AfterEffect::L,
            Some("no") => {
                return refused(
                    "After effect [no] isn't supported anymore, please use another effect."
                        .to_owned(),
                );
            }
            other => {
                return refused(format!(
                    "Unsupported AfterEffect [{}], expected one of [b, l]",
                    or_null(other)
                ));
            }
        })
    }

    fn normalization(&self) -> Result<Normalization> {
        Ok(match self.text("normalization") {
            Some("no") => Normalization::No,
            Some("h1") => Normalization::H1 {
                c: self.size("normalization.h1.c", "c", 1.0)?,
            },
            Some("h2") => Normalization::H2 {
                c: self.size("normalization.h2.c", "c", 1.0)?,
            },
            Some("h3") => Normalization::H3 {
                mu: self.size("normalization.h3.c", "mu", 800.0)?,
            },
            Some("z") => match self.number("normalization.z.z", 0.3)? {
                z if z > 0.0 && z < 0.5 => Normalization::Z { z },
                z => {
                    return refused(format!(
                        "illegal z value: {}, must be in the range (0 .. 0.5)",
                        shown(z)
                    ));
                }
            },
            other => return refused(format!("Unsupported Normalization [{}]", or_null(other))),
        })
    }

    fn distribution(&self) -> Result<Distribution> {
        Ok(match self.text("distribution") {
            Some("ll") => Distribution::LogLogistic,
            Some("spl") => Distribution::SmoothedPowerLaw,
            other => return refused(format!("Unsupported Distribution [{}]", or_null(other))),
        })
    }

    fn lambda(&self) -> Result<Lambda> {
        Ok(match self.text("lambda") {
            Some("df") => Lambda::Documents,
            Some("ttf") => Lambda::Occurrences,
            other => return refused(format!("Unsupported Lambda [{}]", or_null(other))),
        })
    }

    fn independence(&self) -> Result<Independence> {
        Ok(match self.text("independence_measure") {
            Some("standardized") => Independence::Standardized,
            Some("saturated") => Independence::Saturated,
            Some("chisquared") => Independence::ChiSquared,
            other => {
                let reason = "expected one of [chisquared, saturated, standardized]";
                return refused(format!(
                    "Unsupported IndependenceMeasure [{}], {reason}",
                    or_null(other)
                ));
            }
        })
    }

    fn keys(&self) -> impl Iterator<Item = &'s str> {
        self.settings.keys_under(self.prefix)
    }

    fn text(&self, key: &str) -> Option<&'s str> {
        self.settings.text(&format!("{}{key}", self.prefix))
    }

    fn number(&self, key: &str, default: f32) -> Result<f32> {
        let Some(text) = self.text(key) else {
            return Ok(default);
        };
        text.parse().map_err(|_| Error::Settings {
            reason: format!("Failed to parse float setting [{key}] with value [{text}]"),
        })
    }

    /// Parses a finite, non-negative number. `name` is used in the error message.
    fn size(&self, key: &str, name: &str, default: f32) -> Result<f32> {
        let number = self.number(key, default)?;
        check_size(name, number)?;
        Ok(number)
    }
}

fn check_size(name: &str, number: f32) -> Result<()> {
    if number.is_finite() && number >= 0.0 {
        return Ok(());
    }
    refused(format!(
        "illegal {name} value: {}, must be a non-negative finite value",
        shown(number)
    ))
}

/// Formats an `f32` as Java does, without the extra digits that widening to `f64` would add.
fn shown(number: f32) -> String {
    java_double(
        number
            .to_string()
            .parse()
            .unwrap_or_else(|_| f64::from(number)),
    )
}

fn or_null(text: Option<&str>) -> &str {
    text.unwrap_or("null")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn read(similarity: Value) -> Result<Similarities> {
        Similarities::new(
            &Settings::from_json(&json!({"index": {"similarity": similarity}})).unwrap(),
        )
    }

    #[test]
    fn similarities_are_looked_up_by_name() {
        let found =
            read(json!({"flat": {"type": "BM25", "b": "0"}, "default": {"type": "boolean"}}))
                .unwrap();
        assert_eq!(
            found.of(Some("flat")),
            Similarity::Model(Model::bm25(1.2, 0.0))
        );
        assert_eq!(found.of(Some("BM25")), Similarity::default());
        assert_eq!(found.of(None), Similarity::Boolean);
        assert_eq!(Similarities::default().of(None), Similarity::default());
    }

    #[test]
    fn invalid_similarities_are_rejected_with_opensearchs_messages() {
        for (body, expected) in [
            (
                json!({"x": {"b": 1}}),
                "Similarity [x] must have an associated type",
            ),
            (
                json!({"x": {"type": "nosuch"}}),
                "Unknown Similarity type [nosuch] for [x]",
            ),
            (
                json!({"x": {"type": "BM25", "b": 2}}),
                "illegal b value: 2.0, must be between 0 and 1",
            ),
            (
                json!({"x": {"type": "BM25", "k1": -1}}),
                "illegal k1 value: -1.0, must be a non-negative finite value",
            ),
            (
                json!({"x": {"type": "BM25", "k1": "z"}}),
                "Failed to parse float setting [k1] with value [z]",
            ),
            (
                json!({"x": {"type": "boolean", "b": 1}}),
                "Unknown settings for similarity of type [boolean]: [b]",
            ),
            (
                json!({"x": {"type": "BM25", "b": 1.1}}),
                "illegal b value: 1.1, must be between 0 and 1",
            ),
            (
                json!({"x": {"type": "DFR"}}),
                "Unsupported BasicModel [null], expected one of [g, if, in, ine]",
            ),
            (
                json!({"x": {"type": "DFR", "basic_model": "g", "after_effect": "no"}}),
                "After effect [no] isn't supported anymore, please use another effect.",
            ),
            (
                json!({"x": {"type": "DFR", "normalization.h3.mu": 1}}),
                "Unknown settings for similarity of type [DFR]: [normalization.h3.mu]",
            ),
            (
                json!({"x": {"type": "IB", "distribution": "ll", "lambda": "df", "normalization": "z", "normalization.z.z": 0.5}}),
                "illegal z value: 0.5, must be in the range (0 .. 0.5)",
            ),
            (
                json!({"x": {"type": "scripted", "script": {"id": "s"}}}),
                "Similarity [x] needs an inline script: a shard opens without the stored scripts",
            ),
            (
                json!({"boolean": {"type": "BM25"}}),
                "illegal value for [index.similarity.boolean] cannot redefine built-in similarity",
            ),
        ] {
            assert_eq!(
                read(body.clone()).unwrap_err().to_string(),
                expected,
                "{body}"
            );
        }
    }
}
