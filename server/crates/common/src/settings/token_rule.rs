//! The rule by which an index makes tokens. It never changes, or searches would miss the documents
//! that were indexed before.

use super::Settings;
use super::analysis::{defines, keys, plugin_components};
use super::catalogue::INDEX_ANALYSIS;
use crate::feature_level;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Carries the rule to where analyzers are built from settings alone, also on other nodes. No index
/// stores it.
const KEY: &str = "index.token_rule";

/// Which form of `kstem`, `multiplexer` and `smartcn` an index has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum TokenRule {
    /// That of the releases before 0.11.
    #[default]
    Original,
    /// They give the tokens of OpenSearch.
    Revised,
    /// Besides, char filters apply to synonym rules. Only an index in which that matters gets it,
    /// since earlier releases cannot follow it.
    FilteredSynonyms,
}

impl TokenRule {
    /// Whether it is the rule of the releases before 0.11.
    pub fn is_original(&self) -> bool {
        *self == TokenRule::Original
    }

    /// Returns this rule if a cluster of this feature level knows it, and otherwise the latest one
    /// that it knows.
    pub fn at_level(self, level: u32) -> TokenRule {
        if level >= feature_level::FILTERED_SYNONYMS {
            self
        } else if level >= feature_level::TOKEN_RULE {
            self.min(TokenRule::Revised)
        } else {
            TokenRule::Original
        }
    }

    /// Notes the rule in settings that serve to build analyzers.
    pub fn mark(self, settings: &mut Settings) {
        let name = match self {
            TokenRule::Original => "original",
            TokenRule::Revised => "revised",
            TokenRule::FilteredSynonyms => "filtered_synonyms",
        };
        settings.set(KEY, name);
    }

    /// Returns the rule that [`Self::mark`] has noted. Settings without one are only validated, or
    /// belong to no index.
    pub fn of(settings: &Settings) -> Option<TokenRule> {
        settings.text(KEY).map(|name| match name {
            "original" => TokenRule::Original,
            "filtered_synonyms" => TokenRule::FilteredSynonyms,
            _ => TokenRule::Revised,
        })
    }
}

/// Returns the components whose tokens depend on the rule, of an index with these settings whose
/// mapping names these analyzers.
pub fn revised_components<'m>(
    settings: &Settings,
    mut of_mapping: impl Iterator<Item = &'m str>,
) -> BTreeSet<&'static str> {
    let is_plugin_used = plugin_components(settings)
        .iter()
        .any(|(kind, name)| *kind != "filter" && name.starts_with("smartcn"));
    let is_chinese = is_plugin_used
        || (of_mapping.any(|name| name == "smartcn") && !defines(settings, "analyzer", "smartcn"));
    let mut found: BTreeSet<&'static str> = is_chinese.then_some("smartcn").into_iter().collect();
    for key in keys(settings) {
        let parts: Vec<&str> = key
            .strip_prefix(INDEX_ANALYSIS.prefix())
            .unwrap_or_default()
            .split('.')
            .collect();
        let [kind, name, setting] = parts[..] else {
            continue;
        };
        if kind == "filter" {
            found.extend(revised_filter(settings, name));
        }
        if matches!(setting, "filter" | "filters") {
            for names in settings.list(key).unwrap_or_default() {
                found.extend(
                    names
                        .split(',')
                        .filter_map(|name| revised_filter(settings, name.trim())),
                );
            }
        }
    }
    found
}

/// Returns the revised component that the filter of this name is, whether the settings define it or
/// not.
fn revised_filter(settings: &Settings, name: &str) -> Option<&'static str> {
    let option =
        |option: &str| settings.text(&INDEX_ANALYSIS.key_for(&format!("filter.{name}.{option}")));
    match option("type").unwrap_or(name) {
        "multiplexer" => Some("multiplexer"),
        "kstem" => Some("kstem"),
        "stemmer" => {
            let language = option("language")
                .or_else(|| option("name"))?
                .to_lowercase();
            matches!(
                language.as_str(),
                "kstem" | "light_english" | "lightenglish"
            )
            .then_some("kstem")
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_rule_matters_wherever_a_revised_component_is_named() {
        let table = [
            (
                json!({"analyzer.a": {"tokenizer": "standard", "filter": ["porter_stem", "smartcn_stop"]}}),
                "standard",
                "",
            ),
            (
                json!({"analyzer.a": {"tokenizer": "standard", "filter": ["lowercase", "kstem"]}}),
                "a",
                "kstem",
            ),
            (
                json!({"filter.f": {"type": "stemmer", "name": "lightEnglish"}}),
                "standard",
                "kstem",
            ),
            (
                json!({"filter.kstem": {"type": "stemmer", "language": "english"}}),
                "standard",
                "",
            ),
            (
                json!({"filter.f": {"type": "multiplexer", "filters": ["lowercase, kstem"]}}),
                "standard",
                "kstem multiplexer",
            ),
            (
                json!({"analyzer.a.tokenizer": "smartcn_tokenizer"}),
                "a",
                "smartcn",
            ),
            (json!({"analyzer.a.type": "simple"}), "smartcn", "smartcn"),
            (json!({"analyzer.smartcn.type": "simple"}), "smartcn", ""),
        ];
        for (analysis, of_mapping, expected) in table {
            let settings = Settings::from_json(&json!({"index.analysis": analysis})).unwrap();
            let found: Vec<&str> = revised_components(&settings, std::iter::once(of_mapping))
                .into_iter()
                .collect();
            assert_eq!(found.join(" "), expected, "{analysis}");
        }
    }
}
