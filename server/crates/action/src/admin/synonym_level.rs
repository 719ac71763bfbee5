//! Keeps synonym filters that the releases before 0.11 cannot build out of a cluster that may still have such nodes.
//!
//! Their copies would fail to open. Commands cannot check this when they are applied, because the rules may be in files.

use tandem_analysis::AnalyzerRegistry;
use tandem_common::{Result, Settings, feature_level};
use tandem_state::ClusterState;

/// Checks the complete settings of an index or a template. Below the feature level it builds their analyzers, which may read files.
///
/// # Errors
/// The synonyms need a higher feature level than the cluster has.
pub fn check(state: &ClusterState, settings: &Settings) -> Result<()> {
    if state.feature_level >= feature_level::TOKEN_RULE || !AnalyzerRegistry::has_revised_synonyms(settings) {
        return Ok(());
    }
    state.require_feature_level(feature_level::TOKEN_RULE, "a synonym filter after a filter that stacks tokens")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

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
        }
    }
}
