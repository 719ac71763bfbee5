//! Keeps synonym filters that the releases before 0.11 cannot build out of a cluster that may still have such nodes.
//!
//! Their copies would fail to open. Commands cannot check this when they are applied, because the rules may be in files.

use tandem_analysis::AnalyzerRegistry;
use tandem_common::{Error, Result, Settings, feature_level};
use tandem_state::{ClusterState, Templates};

const FEATURE: &str = "a synonym filter after a filter that stacks tokens";

/// Checks the complete settings of an index or a template. Below the feature level it builds their analyzers, which may read files.
///
/// # Errors
/// The synonyms need a higher feature level than the cluster has.
pub fn check(state: &ClusterState, settings: &Settings) -> Result<()> {
    if state.feature_level >= feature_level::TOKEN_RULE || !AnalyzerRegistry::has_revised_synonyms(settings) {
        return Ok(());
    }
    state.require_feature_level(feature_level::TOKEN_RULE, FEATURE)
}

/// Checks the composable templates that a standby of feature level `level` is to get. Below the feature level it may read files.
///
/// # Errors
/// The standby could make no index from one. It cannot be left out: the standby would take it for deleted.
pub fn check_for_standby(templates: &Templates, level: u32) -> Result<()> {
    let needed = feature_level::TOKEN_RULE;
    for (name, template) in &templates.composable {
        if level < needed && AnalyzerRegistry::has_revised_synonyms(&templates.layers_of(template).settings) {
            return Err(Error::illegal_argument(format!(
                "template [{name}] cannot be replicated until the standby is upgraded: {FEATURE} requires feature level [{needed}]"
            )));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use std::sync::Arc;
    use tandem_state::{ComponentTemplate, IndexTemplate, TemplateParts};

    #[test]
    fn only_synonyms_that_earlier_releases_refuse_wait_for_the_upgrade() {
        let mut state = ClusterState::default();
        for (level, rule, is_refused) in [
            (feature_level::TOKEN_RULE - 1, "follower, standby", true),
            (feature_level::TOKEN_RULE - 1, "follower, replica", false),
            // No release reads this rule, and the caller reports that.
            (feature_level::TOKEN_RULE - 1, "a => b => c", false),
            (feature_level::TOKEN_RULE, "follower, standby", false),
        ] {
            let analysis = json!({
                "filter.parts": {"type": "dictionary_decompounder", "word_list": ["stand"]},
                "filter.same": {"type": "synonym", "synonyms": [rule]},
                "analyzer.a": {"tokenizer": "whitespace", "filter": ["parts", "same"]},
                "analyzer.b": {"tokenizer": "whitespace"},
            });
            state.feature_level = level;
            let settings = Settings::from_json(&json!({"index.analysis": analysis})).unwrap();
            assert_eq!(check(&state, &settings).is_err(), is_refused, "{rule} at level {level}");
            let parts = TemplateParts { settings: Some(settings), ..TemplateParts::default() };
            let component = ComponentTemplate { template: parts, version: None, meta: None };
            let composed = IndexTemplate { composed_of: Some(vec!["c".to_owned()]), ..IndexTemplate::default() };
            let templates = Templates {
                components: [("c".to_owned(), Arc::new(component))].into(),
                composable: [("t".to_owned(), Arc::new(composed))].into(),
                ..Templates::default()
            };
            assert_eq!(check_for_standby(&templates, level).is_err(), is_refused, "{rule} for a standby at level {level}");
        }
    }
}
