//! The words of a user dictionary.

use crate::section::Section;
use crate::word_files::parse_lines;
use tandem_common::{Error, Result, budget};

/// The cost of a user's word, so low that it always wins.
pub(in crate::plugins) const USER_COST: i32 = -100_000;
/// The longest word, which bounds the work at each place of a text.
const WORD_BYTES_MAX: usize = 4_096;

/// Parses the lines of `user_dictionary` or `user_dictionary_rules`.
pub(in crate::plugins) fn parse_user_rules<T>(
    section: &Section<'_>,
    parse: fn(&[String]) -> Result<T>,
) -> Result<T> {
    let parse_short = |lines: &[String]| {
        if lines.iter().any(|line| line.len() > WORD_BYTES_MAX) {
            return Err(Error::illegal_argument(format!(
                "an entry of a user dictionary may have at most [{WORD_BYTES_MAX}] bytes"
            )));
        }
        parse(lines)
    };
    match (
        section.text("user_dictionary"),
        section.list("user_dictionary_rules"),
    ) {
        (Some(_), Some(_)) => Err(Error::illegal_argument(
            "It is not allowed to use [user_dictionary] in conjunction with [user_dictionary_rules]",
        )),
        (Some(path), None) => parse_lines("user_dictionary", path, |_| true, parse_short),
        (None, rules) => parse_short(&rules.unwrap_or_default()),
    }
}

/// Words with a value each, sorted.
#[derive(Debug)]
pub(in crate::plugins) struct UserWords<T>(Vec<(String, T)>);

impl<T> UserWords<T> {
    /// Of equal words, the first is kept.
    pub(in crate::plugins) fn new(mut words: Vec<(String, T)>) -> Self {
        words.retain(|(word, _)| !word.is_empty());
        words.sort_by(|a, b| a.0.cmp(&b.0));
        words.dedup_by(|later, earlier| later.0 == earlier.0);
        UserWords(words)
    }

    pub(in crate::plugins) fn get(&self, number: usize) -> Option<&T> {
        self.0.get(number).map(|(_, value)| value)
    }

    /// Returns the lengths and numbers of the words that `text` begins with, the shortest first.
    pub(in crate::plugins) fn prefixes(&self, text: &str) -> Vec<(usize, usize)> {
        let mut found = Vec::new();
        let mut first = 0;
        let mut alike = self.0.as_slice();
        for (at, byte) in text.bytes().enumerate() {
            budget::tick();
            let lower = alike.partition_point(|(word, _)| word.as_bytes().get(at) < Some(&byte));
            alike = &alike
                [lower..alike.partition_point(|(word, _)| word.as_bytes().get(at) <= Some(&byte))];
            first += lower;
            let Some((shortest, _)) = alike.first() else {
                break;
            };
            if shortest.len() == at + 1 {
                found.push((at + 1, first));
            }
        }
        found
    }
}
