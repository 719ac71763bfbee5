//! Chooses the analyzer for the text of a query: the field's own for searches, else the index's,
//! else the one that the field is indexed with.

use super::registry::AnalyzerRegistry;
use std::sync::LazyLock;
use tandem_mapping::LeafField;
use tandem_mapping::field_types::{shingle_analyzer, split_typed_analyzer};

/// The analyzer that an index may define for the searches of all its text fields.
pub const DEFAULT_SEARCH: &str = "default_search";
/// The same for phrases.
const DEFAULT_SEARCH_QUOTED: &str = "default_search_quoted";

/// What [`DEFAULT_SEARCH`] is called in the sub-fields of `search_as_you_type`, by shingle size.
static WITH_SHINGLES: LazyLock<[String; 5]> =
    LazyLock::new(|| std::array::from_fn(|size| shingle_analyzer(DEFAULT_SEARCH, size)));

impl AnalyzerRegistry {
    /// Returns the name of the search analyzer of a text or completion field.
    pub fn search_analyzer<'l>(&self, leaf: &'l LeafField) -> &'l str {
        let own = leaf.options().search_analyzer.as_str();
        if self.analyzer(DEFAULT_SEARCH).is_none()
            || !leaf.field_type.is_text()
            || leaf.text("search_analyzer").is_some()
        {
            return own;
        }
        split_typed_analyzer(own).map_or(DEFAULT_SEARCH, |(_, size, _)| {
            WITH_SHINGLES.get(size).map_or(own, String::as_str)
        })
    }

    /// As [`Self::search_analyzer`], for a phrase.
    pub fn search_quote_analyzer<'l>(&self, leaf: &'l LeafField) -> &'l str {
        let has_default =
            self.analyzer(DEFAULT_SEARCH_QUOTED).is_some() && !leaf.field_type.is_implied();
        let of_index = has_default.then_some(DEFAULT_SEARCH_QUOTED);
        leaf.options()
            .search_quote_analyzer
            .as_deref()
            .or(of_index)
            .unwrap_or_else(|| self.search_analyzer(leaf))
    }
}
