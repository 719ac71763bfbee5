//! The analyzer names and index limits that a mapping is validated against.

use super::ValueDefaults;
use std::collections::BTreeSet;
use tandem_common::settings::Settings;
use tandem_common::settings::analysis::PLUGIN_ANALYZERS;
use tandem_common::settings::catalogue::{
    FIELD_NAME_LENGTH_LIMIT, INDEX_ANALYSIS, INDEX_KNN, INDEX_SIMILARITY, MAPPING_COERCE,
    MAPPING_DEPTH_LIMIT, MAPPING_IGNORE_MALFORMED, NESTED_FIELDS_LIMIT, TOTAL_FIELDS_LIMIT,
};

/// The built-in language analyzers.
pub const ANALYSIS_LANGUAGES: [&str; 35] = [
    "arabic",
    "armenian",
    "basque",
    "bengali",
    "brazilian",
    "bulgarian",
    "catalan",
    "cjk",
    "czech",
    "danish",
    "dutch",
    "english",
    "estonian",
    "finnish",
    "french",
    "galician",
    "german",
    "greek",
    "hindi",
    "hungarian",
    "indonesian",
    "irish",
    "italian",
    "latvian",
    "lithuanian",
    "norwegian",
    "persian",
    "portuguese",
    "romanian",
    "russian",
    "sorani",
    "spanish",
    "swedish",
    "thai",
    "turkish",
];

/// The other analyzers that every release has built in.
pub const ANALYZERS_BUILT_IN: [&str; 7] = [
    "fingerprint",
    "keyword",
    "pattern",
    "simple",
    "standard",
    "stop",
    "whitespace",
];

/// Built-in analyzers that earlier releases lack.
pub const ANALYZERS_ADDED: [&str; 3] = ["chinese", "classic", "snowball"];

/// The constraints that an index puts on its mapping.
#[derive(Clone, Debug)]
pub struct MappingRules {
    pub(crate) analyzers: BTreeSet<String>,
    pub(crate) normalizers: BTreeSet<String>,
    pub(crate) similarities: BTreeSet<String>,
    /// Whether any analyzer, normalizer or similarity name is accepted.
    pub(crate) trusts_names: bool,
    /// See [`MappingRules::of_command`].
    pub(crate) is_for_command: bool,
    /// `index.mapping.total_fields.limit`.
    pub total_fields_max: usize,
    /// `index.mapping.depth.limit`.
    pub depth_max: usize,
    /// `index.mapping.field_name_length.limit`, in characters.
    pub field_name_length_max: usize,
    /// `index.mapping.nested_fields.limit`.
    pub nested_fields_max: usize,
    /// `index.mapping.coerce` and `index.mapping.ignore_malformed`.
    pub value_defaults: ValueDefaults,
}

impl Default for MappingRules {
    fn default() -> Self {
        Self::from_settings(&Settings::new())
    }
}

impl MappingRules {
    /// Reads the rules from index settings.
    pub fn from_settings(settings: &Settings) -> Self {
        let names_below = |prefix: &str| -> BTreeSet<String> {
            let below = settings.iter().filter_map(|(key, _)| {
                key.strip_prefix(prefix)?
                    .split('.')
                    .next()
                    .map(str::to_owned)
            });
            below.collect()
        };
        MappingRules {
            analyzers: names_below(&INDEX_ANALYSIS.key_for("analyzer.")),
            normalizers: names_below(&INDEX_ANALYSIS.key_for("normalizer.")),
            similarities: names_below(INDEX_SIMILARITY.prefix()),
            trusts_names: false,
            is_for_command: false,
            total_fields_max: TOTAL_FIELDS_LIMIT.get(settings),
            depth_max: MAPPING_DEPTH_LIMIT.get(settings),
            field_name_length_max: FIELD_NAME_LENGTH_LIMIT.get(settings),
            nested_fields_max: NESTED_FIELDS_LIMIT.get(settings),
            value_defaults: ValueDefaults {
                ignore_malformed: MAPPING_IGNORE_MALFORMED.get(settings),
                coerce: MAPPING_COERCE.get(settings),
                knn: INDEX_KNN.get(settings),
            },
        }
    }

    /// Returns the rules for a merge inside a Raft command. The merge must give the same result on
    /// every release, and earlier releases reject whitespace-only field names, trailing dots,
    /// [`ANALYZERS_ADDED`], [`PLUGIN_ANALYZERS`], `icu_collation_keyword`, what
    /// [`is_loosely_written`](crate::is_loosely_written), and each
    /// [`level_12_feature`](crate::level_12_feature).
    pub fn of_command(settings: &Settings) -> Self {
        MappingRules {
            is_for_command: true,
            ..Self::from_settings(settings)
        }
    }

    /// Rules without limits, for mappings that are checked elsewhere.
    pub fn unlimited() -> Self {
        MappingRules {
            total_fields_max: usize::MAX,
            depth_max: usize::MAX,
            field_name_length_max: usize::MAX,
            nested_fields_max: usize::MAX,
            trusts_names: true,
            ..MappingRules::default()
        }
    }

    pub(crate) fn knows_analyzer(&self, name: &str) -> bool {
        let is_added = ANALYZERS_ADDED.contains(&name) || PLUGIN_ANALYZERS.contains(&name);
        let is_built_in = ANALYZERS_BUILT_IN.contains(&name) || (!self.is_for_command && is_added);
        let is_default = name == "default" || name == "default_search";
        self.trusts_names
            || is_built_in
            || is_default
            || ANALYSIS_LANGUAGES.contains(&name)
            || self.analyzers.contains(name)
    }

    pub(crate) fn knows_similarity(&self, name: &str) -> bool {
        self.trusts_names || name == "BM25" || name == "boolean" || self.similarities.contains(name)
    }

    pub(crate) fn knows_normalizer(&self, name: &str) -> bool {
        self.trusts_names
            || name == "lowercase"
            || name == "default"
            || self.normalizers.contains(name)
    }
}
