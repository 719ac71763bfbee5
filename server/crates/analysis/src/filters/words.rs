//! Token filters that use a list of words or token types: `stop`, `keep`, `keep_types`,
//! `keyword_marker`, `stemmer_override`.

use crate::chain::{Caching, End, Expander, ExpanderFactory, FilterOutcome, Queue, WordFilter};
use crate::charset::lowercase;
use crate::token::Word;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use tandem_common::{Error, Result};
use tandem_script::java_regex::JavaRegex;

/// A set of words, optionally case-insensitive.
#[derive(Clone, Debug)]
pub(crate) struct WordSet {
    words: Arc<foldhash::HashSet<String>>,
    ignore_case: bool,
    longest: usize,
}

impl WordSet {
    pub(crate) fn new(
        words: impl IntoIterator<Item = impl Into<String>>,
        ignore_case: bool,
    ) -> WordSet {
        let small = |word: String| {
            if ignore_case {
                word.chars().map(lowercase).collect()
            } else {
                word
            }
        };
        let words: foldhash::HashSet<String> =
            words.into_iter().map(|word| small(word.into())).collect();
        let longest = words.iter().map(String::len).max().unwrap_or(0);
        WordSet {
            words: Arc::new(words),
            ignore_case,
            longest,
        }
    }

    pub(crate) fn contains(&self, word: &str) -> bool {
        if self.ignore_case {
            return self
                .words
                .contains(&word.chars().map(lowercase).collect::<String>());
        }
        // Most tokens are longer than any stop word, so they need not be hashed.
        word.len() <= self.longest && self.words.contains(word)
    }
}

/// Removes stop words.
#[derive(Clone, Debug)]
pub(crate) struct Stop(pub(crate) WordSet);

impl WordFilter for Stop {
    fn caching(&self) -> Caching {
        if self.0.ignore_case {
            Caching::Wanted
        } else {
            Caching::Allowed
        }
    }

    fn keeps_initial(&self) -> bool {
        true
    }

    fn apply(&self, word: &mut Word) -> FilterOutcome {
        if self.0.contains(&word.text) {
            FilterOutcome::Dropped
        } else {
            FilterOutcome::Kept
        }
    }
}

/// Removes stop words, except one at the very end of the text: a user who is still typing may mean
/// a longer word.
#[derive(Clone, Debug)]
pub(crate) struct StopBefore(pub(crate) WordSet);

struct StopBeforeExpander<'a> {
    words: &'a WordSet,
    last: Option<Word>,
}

impl ExpanderFactory for StopBefore {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(StopBeforeExpander {
            words: &self.0,
            last: None,
        })
    }
}

impl Expander for StopBeforeExpander<'_> {
    fn push(&mut self, mut word: Word, out: &mut Queue) {
        word.increment += self.last.take().map_or(0, |last| last.increment);
        if self.words.contains(&word.text) {
            self.last = Some(word);
        } else {
            out.push_back(word);
        }
    }

    fn finish(&mut self, out: &mut Queue, end: &mut End) {
        match self.last.take() {
            Some(last) if last.end == end.offset => out.push_back(Word {
                keyword: true,
                ..last
            }),
            Some(last) => end.trailing += last.increment,
            None => {}
        }
    }
}

/// Removes the tokens that are not in the set.
#[derive(Clone, Debug)]
pub(crate) struct Keep(pub(crate) WordSet);

impl WordFilter for Keep {
    fn apply(&self, word: &mut Word) -> FilterOutcome {
        if self.0.contains(&word.text) {
            FilterOutcome::Kept
        } else {
            FilterOutcome::Dropped
        }
    }
}

/// Keeps or removes tokens by their type.
#[derive(Clone, Debug)]
pub(crate) struct KeepTypes {
    pub(crate) types: HashSet<String>,
    pub(crate) include: bool,
}

impl WordFilter for KeepTypes {
    fn caching(&self) -> Caching {
        Caching::Never
    }

    fn apply(&self, word: &mut Word) -> FilterOutcome {
        if self.types.contains(word.kind.name()) == self.include {
            FilterOutcome::Kept
        } else {
            FilterOutcome::Dropped
        }
    }
}

/// Marks tokens as keywords, which stemmers leave alone.
#[derive(Clone, Debug)]
pub(crate) enum KeywordMarker {
    Words(WordSet),
    /// A pattern that must match the whole token.
    Pattern(JavaRegex),
}

impl WordFilter for KeywordMarker {
    fn keeps_initial(&self) -> bool {
        true
    }

    fn apply(&self, word: &mut Word) -> FilterOutcome {
        word.keyword |= match self {
            KeywordMarker::Words(words) => words.contains(&word.text),
            KeywordMarker::Pattern(pattern) => pattern.is_in(&word.text),
        };
        FilterOutcome::Kept
    }
}

/// Replaces listed tokens with the stems that the settings give.
#[derive(Clone, Debug)]
pub(crate) struct StemmerOverride {
    rules: HashMap<String, String>,
}

impl StemmerOverride {
    /// Parses rules like `a, b => c`.
    ///
    /// # Errors
    /// A rule has no arrow, no stem or more than one stem.
    pub(crate) fn new(lines: &[String]) -> Result<StemmerOverride> {
        let mut rules = HashMap::new();
        for line in lines {
            let bad = || Error::illegal_argument(format!("Invalid Keyword override Rule:{line}"));
            let (left, right) = line.split_once("=>").ok_or_else(bad)?;
            let stem = right.trim();
            if stem.is_empty()
                || left.trim().is_empty()
                || right.contains("=>")
                || stem.contains(',')
            {
                return Err(bad());
            }
            for word in left.split(',').map(str::trim) {
                if word.is_empty() {
                    return Err(bad());
                }
                rules
                    .entry(word.to_owned())
                    .or_insert_with(|| stem.to_owned());
            }
        }
        Ok(StemmerOverride { rules })
    }
}

impl WordFilter for StemmerOverride {
    fn apply(&self, word: &mut Word) -> FilterOutcome {
        if !word.keyword
            && let Some(stem) = self.rules.get(&word.text)
        {
            word.text.clone_from(stem);
            word.keyword = true;
        }
        FilterOutcome::Kept
    }
}
