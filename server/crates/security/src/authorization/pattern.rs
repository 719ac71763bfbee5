//! The patterns of roles, role mappings and sign-in domains: exact, `*`, `?`, `/regex/` and
//! `<date math>`.

use regex::{Regex, RegexBuilder};
use tandem_common::env::clock;
use tandem_common::pattern::matches_glob;
use tandem_common::{Error, Result};
use tandem_mapping::field_types::date_math_names;
use tandem_state::drills::is_under;

/// The largest compiled regular expression.
const REGEX_BYTES_MAX: usize = 1 << 20;

/// One pattern. It is case-sensitive, and must match the whole text.
#[derive(Clone, Debug)]
pub(crate) enum Pattern {
    Exact(String),
    /// A text followed by one `*`.
    Prefix(String),
    Glob(String),
    Regex(Regex),
    /// Date math, which is resolved at each match.
    Dated(String),
}

/// Returns the expression between the slashes, if `text` is a regular expression.
pub(crate) fn regex_of(text: &str) -> Option<&str> {
    text.strip_prefix('/')?.strip_suffix('/')
}

/// Whether `text` is a name with date math.
pub(super) fn is_dated(text: &str) -> bool {
    text.starts_with('<') && text.ends_with('>')
}

impl Pattern {
    /// Parses a pattern of names, actions or addresses.
    pub(crate) fn parse(text: &str) -> Result<Self> {
        if let Some(expression) = regex_of(text) {
            let build = |text: &str| RegexBuilder::new(text).size_limit(REGEX_BYTES_MAX).build();
            // It must be valid by itself, or a stray parenthesis would undo the anchors.
            let built = build(expression).and_then(|_| build(&format!("^(?:{expression})$")));
            return built.map(Pattern::Regex).map_err(|error| {
                Error::illegal_argument(format!("invalid pattern [{text}]: {error}"))
            });
        }
        let is_literal = |text: &str| !text.contains(['*', '?']);
        Ok(match text.strip_suffix('*') {
            Some(prefix) if is_literal(prefix) => Pattern::Prefix(prefix.to_owned()),
            _ if is_literal(text) => Pattern::Exact(text.to_owned()),
            _ => Pattern::Glob(text.to_owned()),
        })
    }

    /// Parses an index pattern, which may also be date math.
    pub(super) fn parse_index(text: &str) -> Result<Self> {
        if !is_dated(text) {
            return Self::parse(text);
        }
        date_math_names(text.to_owned(), || 0).map(|_| Pattern::Dated(text.to_owned()))
    }

    fn matches(&self, text: &str) -> bool {
        match self {
            Pattern::Exact(exact) => exact == text,
            Pattern::Prefix(prefix) => text.starts_with(prefix.as_str()),
            Pattern::Glob(glob) => matches_glob(glob, text),
            Pattern::Regex(regex) => regex.is_match(text),
            Pattern::Dated(dated) => date_math_names(dated.clone(), clock::wall_millis)
                .is_ok_and(|glob| matches_glob(&glob, text)),
        }
    }

    /// Whether it spells out the prefix of a drill.
    fn is_under(&self, prefix: &str) -> bool {
        let text = match self {
            Pattern::Exact(text) | Pattern::Prefix(text) | Pattern::Glob(text) => text.as_str(),
            Pattern::Dated(text) => text.trim_start_matches('<'),
            Pattern::Regex(regex) => regex.as_str().trim_start_matches("^(?:"),
        };
        is_under(prefix, text)
    }

    /// Whether it matches every name that a request's wildcard can match. False negatives are
    /// possible.
    fn covers(&self, wildcard: &str) -> bool {
        let is_unsure = match self {
            Pattern::Exact(_) | Pattern::Prefix(_) => false,
            Pattern::Glob(text) | Pattern::Dated(text) => text.contains('?'),
            Pattern::Regex(_) => true,
        };
        !(is_unsure && wildcard.contains('*')) && self.matches(wildcard)
    }

    /// Whether it matches some name that a request's wildcard can match. False positives are
    /// possible.
    fn overlaps(&self, wildcard: &str) -> bool {
        let Some((theirs, _)) = wildcard.split_once('*') else {
            return self.matches(wildcard);
        };
        match self {
            Pattern::Exact(exact) => matches_glob(wildcard, exact),
            Pattern::Prefix(text) | Pattern::Glob(text) => {
                let ours = text.split(['*', '?']).next().unwrap_or_default();
                ours.starts_with(theirs) || theirs.starts_with(ours)
            }
            Pattern::Regex(_) | Pattern::Dated(_) => true,
        }
    }
}

/// A set of patterns that matches if any of them does.
#[derive(Clone, Debug, Default)]
pub(crate) struct Patterns(pub(crate) Vec<Pattern>);

impl Patterns {
    /// Parses the patterns. An invalid pattern matches nothing.
    pub(super) fn of<'a>(texts: impl IntoIterator<Item = &'a String>) -> Self {
        Self(
            texts
                .into_iter()
                .filter_map(|text| Pattern::parse(text).ok())
                .collect(),
        )
    }

    pub(crate) fn matches(&self, text: &str) -> bool {
        self.0.iter().any(|pattern| pattern.matches(text))
    }

    /// Whether a pattern that spells out the prefix of a drill matches.
    pub(super) fn matches_under(&self, prefix: &str, text: &str) -> bool {
        self.0
            .iter()
            .any(|pattern| pattern.is_under(prefix) && pattern.matches(text))
    }

    /// Whether a pattern that spells out the prefix of a drill matches every name that a wildcard
    /// can match.
    pub(super) fn covers_under(&self, prefix: &str, wildcard: &str) -> bool {
        self.0
            .iter()
            .any(|pattern| pattern.is_under(prefix) && pattern.covers(wildcard))
    }

    /// Whether `text` is literally among the patterns. Used for permissions that `*` does not
    /// grant.
    pub(super) fn spells(&self, text: &str) -> bool {
        self.0
            .iter()
            .any(|pattern| matches!(pattern, Pattern::Exact(exact) if exact == text))
    }

    pub(super) fn covers(&self, wildcard: &str) -> bool {
        self.0.iter().any(|pattern| pattern.covers(wildcard))
    }

    pub(super) fn overlaps(&self, wildcard: &str) -> bool {
        self.0.iter().any(|pattern| pattern.overlaps(wildcard))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_matches_the_whole_name() {
        for (pattern, name, expected) in [
            ("logs", "logs", true),
            ("logs", "logs-1", false),
            ("logs", "Logs", false),
            ("logs-*", "logs-", true),
            ("*beat*", "filebeat-7", true),
            ("*a*b", "xaxbxb", true),
            ("*a*b", "xaxbx", false),
            ("a?c", "aéc", true),
            ("a?c", "ac", false),
            ("a*a", "a", false),
            ("/logs-[0-9]+/", "logs-12", true),
            ("/logs-[0-9]+/", "logs-12x", false),
            ("/a|b/", "ab", false),
            ("<logs-{now/d{'x'}}-*>", "logs-x-1", true),
            ("<logs-{now/d}>", "logs-1970.01.01", false),
        ] {
            assert_eq!(
                Pattern::parse_index(pattern).unwrap().matches(name),
                expected,
                "{pattern} {name}"
            );
        }
        for invalid in ["/(/", "/a)|(b/", "<a{now>"] {
            assert!(Pattern::parse_index(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn a_wildcard_is_covered_only_if_all_its_matches_are() {
        for (pattern, wildcard, covers, overlaps) in [
            ("*", "*", true, true),
            ("a*", "ab*", true, true),
            ("ab*", "a*", false, true),
            ("a*", "b*", false, false),
            ("a?", "a*", false, true),
            ("/a./", "a*", false, true),
            ("*-x", "a*-x", true, true),
            ("ab", "a*", false, true),
        ] {
            let parsed = Pattern::parse(pattern).unwrap();
            assert_eq!(
                (parsed.covers(wildcard), parsed.overlaps(wildcard)),
                (covers, overlaps),
                "{pattern} {wildcard}"
            );
        }
    }
}
