//! What the analysis settings of an index need beyond themselves: files and dictionaries.

use super::Settings;
use super::catalogue::INDEX_ANALYSIS;

/// The settings of analysis components that name a file, and whether a standby gets a copy of it.
const FILE_SETTINGS: [(&str, bool); 15] = [
    ("articles_path", true),
    ("common_words_path", true),
    ("hyphenation_patterns_path", false),
    ("keep_words_path", true),
    ("keywords_path", true),
    ("mappings_path", true),
    ("protected_words_path", true),
    ("rules_path", true),
    ("stem_exclusion_path", true),
    ("stoptags_path", true),
    ("stopwords_path", true),
    ("synonyms_path", true),
    ("type_table_path", true),
    ("user_dictionary", true),
    ("word_list_path", false),
];

/// The analyzers of OpenSearch's plugins. A mapping may name them without defining them.
pub const PLUGIN_ANALYZERS: [&str; 5] = [
    "icu_analyzer",
    "kuromoji",
    "kuromoji_completion",
    "nori",
    "smartcn",
];
const PLUGIN_TOKENIZERS: [&str; 5] = [
    "icu_tokenizer",
    "kuromoji_tokenizer",
    "nori_tokenizer",
    "smartcn_sentence",
    "smartcn_tokenizer",
];
/// The types that OpenSearch 3 lacks, and that are taken for the sake of applications.
const FOREIGN_TYPES: [&str; 4] = [
    "add_regex_start_end_anchors",
    "edgeNGram",
    "nGram",
    "truncate_norm",
];
const PLUGIN_CHAR_FILTERS: [&str; 2] = ["icu_normalizer", "kuromoji_iteration_mark"];
const PLUGIN_FILTERS: [&str; 17] = [
    "icu_collation",
    "icu_folding",
    "icu_normalizer",
    "icu_transform",
    "ja_stop",
    "kuromoji_baseform",
    "kuromoji_completion",
    "kuromoji_number",
    "kuromoji_part_of_speech",
    "kuromoji_readingform",
    "kuromoji_stemmer",
    "nori_number",
    "nori_part_of_speech",
    "nori_readingform",
    "phonetic",
    "smartcn_stop",
    "smartcn_word",
];

/// A file that a setting names.
#[derive(Clone, Copy, Debug)]
pub struct AnalysisFile<'s> {
    /// The key of the setting.
    pub key: &'s str,
    /// Its value.
    pub path: &'s str,
    /// Whether a standby gets a copy.
    pub is_carried: bool,
}

pub(super) fn keys(settings: &Settings) -> impl Iterator<Item = &str> {
    settings
        .iter()
        .map(|(key, _)| key)
        .filter(|key| key.starts_with(INDEX_ANALYSIS.prefix()))
}

/// Iterates over the files that index settings name.
pub fn files(settings: &Settings) -> impl Iterator<Item = AnalysisFile<'_>> {
    keys(settings).filter_map(|key| {
        let (_, last) = key.rsplit_once('.')?;
        let (_, is_carried) = FILE_SETTINGS.iter().find(|(name, _)| *name == last)?;
        Some(AnalysisFile {
            key,
            path: settings.text(key)?,
            is_carried: *is_carried,
        })
    })
}

/// Returns the paths of all that index settings need from the configuration folder. That of a
/// Hunspell dictionary ends with a slash.
pub fn required_paths(settings: &Settings) -> Vec<String> {
    let mut paths: Vec<String> = files(settings).map(|file| file.path.to_owned()).collect();
    let filters = INDEX_ANALYSIS.key_for("filter.");
    for key in keys(settings) {
        let Some((name, _)) = key
            .strip_prefix(filters.as_str())
            .and_then(|rest| rest.split_once('.'))
        else {
            continue;
        };
        let text = |setting: &str| settings.text(&format!("{filters}{name}.{setting}"));
        // Without a type, the name of a component is its type.
        if text("type").unwrap_or(name) == "hunspell" {
            paths.extend(
                ["locale", "language", "lang"]
                    .into_iter()
                    .find_map(text)
                    .map(|locale| format!("hunspell/{locale}/")),
            );
        }
    }
    paths.sort();
    paths.dedup();
    paths
}

/// Whether `path` is one of the [`required_paths`] itself, or a file in that folder.
pub fn is_part_of(path: &str, required: &str) -> bool {
    path == required || (required.ends_with('/') && path.starts_with(required))
}

/// Whether index settings define a component of this kind and name, which then hides the built-in
/// one.
pub(super) fn defines(settings: &Settings, kind: &str, name: &str) -> bool {
    settings
        .keys_under(&INDEX_ANALYSIS.key_for(&format!("{kind}.{name}.")))
        .next()
        .is_some()
}

/// Returns the kinds and types of the components of plugins that index settings use.
pub fn plugin_components(settings: &Settings) -> Vec<(&'static str, &'static str)> {
    let kinds: [(&str, &[&str]); 4] = [
        ("analyzer", &PLUGIN_ANALYZERS),
        ("tokenizer", &PLUGIN_TOKENIZERS),
        ("char_filter", &PLUGIN_CHAR_FILTERS),
        ("filter", &PLUGIN_FILTERS),
    ];
    let find = |kind: &str, name: &str| {
        let (kind, names) = kinds.iter().find(|(known, _)| *known == kind)?;
        names
            .iter()
            .chain(&FOREIGN_TYPES)
            .find(|known| **known == name)
            .map(|name| (*kind, *name))
    };
    let mut found = Vec::new();
    for key in keys(settings) {
        let parts: Vec<&str> = key
            .strip_prefix(INDEX_ANALYSIS.prefix())
            .unwrap_or_default()
            .split('.')
            .collect();
        let [kind, name, setting] = parts[..] else {
            continue;
        };
        // Without a type, the name of a component is its type.
        let type_name = settings
            .text(&INDEX_ANALYSIS.key_for(&format!("{kind}.{name}.type")))
            .or((kind != "analyzer").then_some(name));
        found.extend(type_name.and_then(|type_name| find(kind, type_name)));
        let named_kind = match (kind, setting) {
            ("analyzer" | "normalizer", "tokenizer" | "char_filter" | "filter")
                if matches!(type_name, None | Some("custom")) || kind == "normalizer" =>
            {
                setting
            }
            ("filter", "filter" | "filters") => "filter",
            _ => continue,
        };
        for names in settings.list(key).unwrap_or_default() {
            let named = names
                .split(',')
                .filter_map(|name| find(named_kind, name.trim()));
            found.extend(named.filter(|(kind, name)| !defines(settings, kind, name)));
        }
    }
    found.sort_unstable();
    found.dedup();
    found
}

/// Returns small settings that need the same dictionaries as an index with these settings, whose
/// mapping names these analyzers.
pub fn dictionary_probes(settings: &Settings, of_mapping: &[&'static str]) -> Settings {
    let undefined = of_mapping
        .iter()
        .filter(|name| !defines(settings, "analyzer", name))
        .map(|name| ("analyzer", *name));
    let mut probes = Settings::new();
    for (kind, name) in plugin_components(settings).into_iter().chain(undefined) {
        if matches!(kind, "analyzer" | "tokenizer")
            && ["kuromoji", "nori", "smartcn"]
                .iter()
                .any(|plugin| name.starts_with(plugin))
        {
            probes.set(INDEX_ANALYSIS.key_for(&format!("{kind}.{name}.type")), name);
        }
    }
    let is_beider_morse = |encoder: &str| {
        ["bm", "beider_morse", "beidermorse"].contains(&encoder.to_lowercase().as_str())
    };
    if keys(settings)
        .any(|key| key.ends_with(".encoder") && settings.text(key).is_some_and(is_beider_morse))
    {
        probes.set(
            INDEX_ANALYSIS.key_for("filter.phonetic.encoder"),
            "beider_morse",
        );
    }
    probes
}
