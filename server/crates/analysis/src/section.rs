//! The settings of one analysis component, such as `index.analysis.filter.my_stop.*`, parsed with
//! OpenSearch's error messages.

use super::word_files::parse_lines;
use tandem_common::settings::catalogue::{MAX_NGRAM_DIFF, MAX_SHINGLE_DIFF};
use tandem_common::settings::parse_bool;
use tandem_common::settings::token_rule::TokenRule;
use tandem_common::{Error, Result, Settings};

/// What an index prescribes for all its analysis components.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Limits {
    /// `index.max_ngram_diff`.
    pub(crate) ngram_diff_max: usize,
    /// `index.max_shingle_diff`.
    pub(crate) shingle_diff_max: usize,
    /// The rule for tokens; `None` outside an index, where the revised one applies as far as its
    /// dictionary is installed.
    pub(crate) token_rule: Option<TokenRule>,
}

impl Limits {
    pub(crate) fn of(settings: &Settings) -> Limits {
        Limits {
            ngram_diff_max: MAX_NGRAM_DIFF.get(settings),
            shingle_diff_max: MAX_SHINGLE_DIFF.get(settings),
            token_rule: TokenRule::of(settings),
        }
    }
}

/// The settings of one analysis component.
pub(crate) struct Section<'s> {
    settings: &'s Settings,
    prefix: String,
    name: String,
    pub(crate) limits: Limits,
}

impl<'s> Section<'s> {
    /// Creates a view of the settings under `prefix` for the component `name`.
    pub(crate) fn new(
        settings: &'s Settings,
        prefix: String,
        name: &str,
        limits: Limits,
    ) -> Section<'s> {
        Section {
            settings,
            prefix,
            name: name.to_owned(),
            limits,
        }
    }

    /// Returns the component's name.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    fn key(&self, key: &str) -> String {
        format!("{}{key}", self.prefix)
    }

    pub(crate) fn text(&self, key: &str) -> Option<&'s str> {
        self.settings.text(&self.key(key))
    }

    pub(crate) fn list(&self, key: &str) -> Option<Vec<String>> {
        self.settings.list(&self.key(key))
    }

    pub(crate) fn has(&self, key: &str) -> bool {
        self.settings.get(&self.key(key)).is_some()
    }

    /// Parses a 32-bit integer setting.
    pub(crate) fn integer(&self, key: &str, default: i32) -> Result<i32> {
        match self.text(key) {
            None => Ok(default),
            Some(text) => text.parse().map_err(|_| Error::Settings {
                reason: format!("Failed to parse int setting [{key}] with value [{text}]"),
            }),
        }
    }

    /// Parses a count. Negative values become 0.
    pub(crate) fn count(&self, key: &str, default: usize) -> Result<usize> {
        let default = i32::try_from(default).unwrap_or(i32::MAX);
        Ok(usize::try_from(self.integer(key, default)?).unwrap_or(0))
    }

    /// Parses a setting of one character.
    pub(crate) fn letter(&self, key: &str, default: char) -> Result<char> {
        let Some(text) = self.text(key) else {
            return Ok(default);
        };
        text.parse().map_err(|_| {
            Error::illegal_argument(format!(
                "Setting [{key}] must be a single, non-null character. [{text}] was provided."
            ))
        })
    }

    pub(crate) fn flag(&self, key: &str, default: bool) -> Result<bool> {
        self.text(key).map_or(Ok(default), parse_bool)
    }

    /// Parses the lines of the file under `<key>_path` of which `is_entry` holds, or else the list
    /// under `key`. No error quotes a file.
    pub(crate) fn parse_lines<T>(
        &self,
        key: &str,
        is_entry: fn(&str) -> bool,
        parse: impl Fn(&[String]) -> Result<T>,
    ) -> Result<Option<T>> {
        let path_key = format!("{key}_path");
        match self.text(&path_key) {
            Some(path) => parse_lines(&path_key, path, is_entry, parse).map(Some),
            None if self.has(&path_key) => Err(Error::illegal_argument(format!(
                "[{path_key}] must be one path, not a list"
            ))),
            None => self.list(key).map(|entries| parse(&entries)).transpose(),
        }
    }

    /// Like [`Section::parse_lines`], and skips the `#` comment lines of a file.
    pub(crate) fn parse_words<T>(
        &self,
        key: &str,
        parse: impl Fn(&[String]) -> Result<T>,
    ) -> Result<Option<T>> {
        self.parse_lines(key, |line| !line.starts_with('#'), parse)
    }

    /// Returns the entries as [`Section::parse_words`] finds them. The caller must not quote one in
    /// an error.
    pub(crate) fn words(&self, key: &str) -> Result<Option<Vec<String>>> {
        self.parse_words(key, |words| Ok(words.to_vec()))
    }
}
