//! Where the rule for tokens of an index matters.

use crate::IndexMetadata;
use std::collections::BTreeSet;
use tandem_common::Settings;
use tandem_common::settings::token_rule::revised_components;

impl IndexMetadata {
    /// Returns the analysis components of the index whose tokens depend on its rule.
    pub fn revised_components(&self) -> BTreeSet<&'static str> {
        let names = self.mapping.leaves().iter().flat_map(|leaf| {
            let options = leaf.options();
            [&options.analyzer, &options.search_analyzer].into_iter().chain(&options.search_quote_analyzer)
        });
        let mut found = revised_components(&self.settings, names.map(String::as_str));
        if has_synonyms_after_stacking(&self.settings) {
            found.insert("synonym");
        }
        found
    }
}

/// Whether an analyzer has a synonym filter after a filter that stacks tokens, which the revised rule does not apply to the synonym rules.
fn has_synonyms_after_stacking(settings: &Settings) -> bool {
    const ANALYZERS: &str = "index.analysis.analyzer.";
    let key = |name: &str, option: &str| format!("index.analysis.filter.{name}.{option}");
    let is_one_of = |name: &str, types: &[&str]| types.contains(&settings.text(&key(name, "type")).unwrap_or(name));
    let is_synonym = |name: &str| is_one_of(name, &["synonym", "synonym_graph"]);
    let stacks = |name: &str| {
        is_synonym(name)
            || is_one_of(name, &["dictionary_decompounder", "hyphenation_decompounder"])
            || (is_one_of(name, &["asciifolding"]) && settings.text(&key(name, "preserve_original")) == Some("true"))
    };
    settings.keys_under(ANALYZERS).filter(|rest| rest.rsplit('.').next() == Some("filter")).any(|rest| {
        let mut chain = Vec::new();
        for name in settings.list(&format!("{ANALYZERS}{rest}")).unwrap_or_default() {
            // These are the filters within a `condition`.
            chain.extend(settings.list(&key(&name, "filter")).unwrap_or_default());
            chain.push(name);
        }
        chain.iter().map(String::as_str).skip_while(|name| !stacks(name)).skip(1).any(is_synonym)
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
            let settings = Settings::from_json(&json!({"index.analysis": {"filter": filters, "analyzer.a.filter": chain}})).unwrap();
            assert_eq!(has_synonyms_after_stacking(&settings), expected, "{chain:?}");
        }
    }
}
