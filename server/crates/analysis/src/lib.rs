//! Text analysis: analyzers, tokenizers, filters and `_analyze`.
//!
//! - *What it is*: the analyzers of one index. Text streams through char filters, a tokenizer and
//!   token filters.
//! - *Types to know*: [`AnalyzerRegistry`], [`Analyzer`], [`Token`], [`AnalyzeRequest`].
//! - **Invariants**: analyzers depend only on settings, the files that these name and dictionaries,
//!   and give the same tokens at index and search time. A removed token leaves a position gap. No
//!   text makes an analyzer fail, and time is linear in the text and its tokens. Only the budget of
//!   a request stops one: see `cost` and `passes`.
//! - *How it fails*: an unknown or invalid analyzer is an error when the settings are read.
//! - *How it is tested*: tables of what OpenSearch's `_analyze` returns, and a seeded comparison of
//!   the fast paths with the general one.
#![warn(missing_docs)]

mod analyze;
mod analyzer;
mod buffers;
mod chain;
mod char_filters;
mod charset;
mod components;
mod cost;
mod factory;
mod filters;
mod frequencies;
mod initials;
mod languages;
mod passes;
mod plugins;
mod private_files;
mod registry;
mod scoring;
mod search_analyzers;
mod section;
mod similarity;
mod term_cache;
mod token;
mod tokenizers;
mod updateable;
mod version_key;
mod word_files;

pub use analyze::{
    AnalyzeDetail, AnalyzeOutcome, AnalyzeRequest, ComponentRef, FieldAnalysis, StageTokens,
};
pub use analyzer::Analyzer;
pub use char_filters::strip_html;
pub use initials::Initials;
pub use plugins::{Morpheme, is_plugin_usable, rule_for_new_index};
pub use private_files::PrivateFiles;
pub use registry::AnalyzerRegistry;
pub use scoring::{Model, WordStatistics};
pub use search_analyzers::DEFAULT_SEARCH;
pub use similarity::{Similarities, Similarity, SimilarityScripts};
pub use token::{Token, TokenKind};
pub use version_key::VERSION_KEY_TOKENIZER;
pub use word_files::{
    FileCopy, config_file, has_word_file, read_copies, read_word_file, set_config_folder,
    set_file_copies, set_private_files, word_file_checksum,
};

#[cfg(test)]
mod fast_path_tests;
#[cfg(test)]
mod recorded_tests;
