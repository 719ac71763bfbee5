//! Where the rule for tokens of an index matters.

use crate::command::CreateIndex;
use crate::{ClusterState, IndexMetadata};
use std::collections::BTreeSet;
use tandem_common::Settings;
use tandem_common::settings::analysis::plugin_components;
use tandem_common::settings::token_rule::{TokenRule, revised_components};

const ANALYZERS: &str = "index.analysis.analyzer.";

impl ClusterState {
    /// Lets the char filters of a new, empty index apply to its synonym rules, if it has both and
    /// all nodes know that rule.
    pub fn filter_synonyms_of(&self, index: &mut CreateIndex) {
        if index.mapping.token_rule() == TokenRule::Revised
            && has_unfiltered_synonyms(&index.settings)
        {
            let rule = TokenRule::FilteredSynonyms.at_level(self.feature_level);
            index.mapping = std::mem::take(&mut index.mapping).with_token_rule(rule);
        }
    }
}

impl IndexMetadata {
    /// Returns the analysis components that would give other tokens in a new index.
    pub fn outdated_components(&self) -> BTreeSet<&'static str> {
        let rule = self.mapping.token_rule();
        let mut found = if rule.is_original() {
            self.revised_components()
        } else {
            BTreeSet::new()
        };
        if rule < TokenRule::FilteredSynonyms && has_unfiltered_synonyms(&self.settings) {
            found.insert("synonym");
        }
        found
    }

    /// Returns the analysis components of the index whose tokens depend on its rule.
    pub fn revised_components(&self) -> BTreeSet<&'static str> {
        let names = self.mapping.leaves().iter().flat_map(|leaf| {
            let options = leaf.options();
            [&options.analyzer, &options.search_analyzer]
                .into_iter()
                .chain(&options.search_quote_analyzer)
        });
        let mut found = revised_components(&self.settings, names.map(String::as_str));
        if has_synonyms_after_stacking(&self.settings) {
            found.insert("synonym");
        }
        found
    }
}

/// Whether an analyzer has char filters and a synonym filter. In an index with a component of a
/// plugin, every rule applies them.
fn has_unfiltered_synonyms(settings: &Settings) -> bool {
    let list = |key: String| settings.list(&key).unwrap_or_default();
    let is_synonym = |name: &str| {
        let type_name = settings.text(&format!("index.analysis.filter.{}.type", name.trim()));
        matches!(type_name, Some("synonym" | "synonym_graph"))
    };
    // A `condition` and a `multiplexer` have filters within them.
    let has_synonyms = |name: &String| {
        let inner = ["filter", "filters"]
            .map(|option| list(format!("index.analysis.filter.{name}.{option}")))
            .concat();
        is_synonym(name)
            || inner
                .iter()
                .flat_map(|names| names.split(','))
                .any(is_synonym)
    };

    let mut analyzers = settings
        .keys_under(ANALYZERS)
        .filter_map(|rest| rest.strip_suffix(".char_filter"));
    let has_both = analyzers.any(|analyzer| {
        !list(format!("{ANALYZERS}{analyzer}.char_filter")).is_empty()
            && list(format!("{ANALYZERS}{analyzer}.filter"))
                .iter()
                .any(has_synonyms)
    });
    has_both && plugin_components(settings).is_empty()
}

/// Whether an analyzer has a synonym filter after a filter that stacks tokens, which the revised
/// rule does not apply to the synonym rules.
fn has_synonyms_after_stacking(settings: &Settings) -> bool {
    let key = |name: &str, option: &str| format!("index.analysis.filter.{name}.{option}");
    let is_one_of = |name: &str, types: &[&str]| {
        types.contains(&settings.text(&key(name, "type")).unwrap_or(name))
    };
    let is_synonym = |name: &str| is_one_of(name, &["synonym", "synonym_graph"]);
    let stacks = |name: &str| {
        is_synonym(name)
            || is_one_of(
                name,
                &["dictionary_decompounder", "hyphenation_decompounder"],
            )
            || (is_one_of(name, &["asciifolding"])
                && settings.text(&key(name, "preserve_original")) == Some("true"))
    };
    settings
        .keys_under(ANALYZERS)
        .filter(|rest| rest.rsplit('.').next() == Some("filter"))
        .any(|rest| {
            let mut chain = Vec::new();
            for name in settings
                .list(&format!("{ANALYZERS}{rest}"))
                .unwrap_or_default()
            {
                // These are the filters within a `condition`.
                chain.extend(settings.list(&key(&name, "filter")).unwrap_or_default());
                chain.push(name);
            }
            chain
                .iter()
                .map(String::as_str)
                .skip_while(|name| !stacks(name))
                .skip(1)
                .any(is_synonym)
        })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn synonyms_depend_on_the_rule_only_after_a_filter_that_stacks_tokens() {
        let filters = json!({
            "same": {"type": "synonym_graph"},
            "parts": {"type": "dictionary_decompounder"},
            "folded": {"type": "asciifolding", "preserve_original": true},
            "maybe": {"type": "condition", "filter": ["same"]},
        });
        let table = [
            (["parts", "same"], true),
            (["same", "same"], true),
            (["folded", "same"], true),
            (["parts", "maybe"], true),
            (["same", "parts"], false),
            (["asciifolding", "same"], false),
        ];
        for (chain, expected) in table {
            let settings = Settings::from_json(
                &json!({"index.analysis": {"filter": filters, "analyzer.a.filter": chain}}),
            )
            .unwrap();
            assert_eq!(
                has_synonyms_after_stacking(&settings),
                expected,
                "{chain:?}"
            );
        }
    }
}
