//! Where the rule for tokens of an index matters, and keeps the index from clusters that know only the original rule.

use crate::IndexMetadata;
use std::collections::BTreeSet;
use tandem_common::settings::token_rule::revised_components;

impl IndexMetadata {
    /// Returns the analysis components of the index whose tokens depend on its rule.
    pub fn revised_components(&self) -> BTreeSet<&'static str> {
        let names = self.mapping.leaves().iter().flat_map(|leaf| {
            let options = leaf.options();
            [&options.analyzer, &options.search_analyzer].into_iter().chain(&options.search_quote_analyzer)
        });
        revised_components(&self.settings, names.map(String::as_str))
    }

    /// Names a component for which a cluster of this feature level would make other tokens than the index has.
    pub(crate) fn tokens_unknown_at(&self, level: u32) -> Option<String> {
        let rule = self.mapping.token_rule();
        if rule.at_level(level) == rule {
            return None;
        }
        self.revised_components().first().map(|component| format!("the new form of [{component}]"))
    }
}
