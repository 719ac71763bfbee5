//! One table-driven step of a stemmer. It removes the longest matching suffix, if enough letters
//! remain and the word is not an exception.

use std::collections::HashMap;

/// The rule for one suffix.
struct Rule {
    /// The minimum length of the stem.
    left_min: usize,
    /// The replacement.
    instead: Vec<char>,
    /// Words that are exceptions.
    kept: Vec<Vec<char>>,
    /// Longer suffixes that are exceptions.
    kept_endings: Vec<Vec<char>>,
}

/// The rules of one step, by suffix.
pub(super) struct Step {
    rules: HashMap<Vec<char>, Rule>,
    longest: usize,
}

impl Step {
    /// `rules` groups suffixes by minimum stem length, and `a>b` replaces `a` with `b`. `kept` has
    /// the exceptions to a suffix: words, and longer suffixes, which start with a hyphen.
    pub(super) fn new(rules: &[(usize, &str)], kept: &[(&str, &str)]) -> Step {
        let letters = |text: &str| text.chars().collect::<Vec<char>>();
        let mut step = Step {
            rules: HashMap::new(),
            longest: 0,
        };
        for (left_min, endings) in rules {
            for entry in endings.split_whitespace() {
                let (ending, instead) = entry.split_once('>').unwrap_or((entry, ""));
                let exceptions = || {
                    kept.iter()
                        .filter(|(of, _)| *of == ending)
                        .flat_map(|(_, words)| words.split_whitespace())
                };
                let rule = Rule {
                    left_min: *left_min,
                    instead: letters(instead),
                    kept: exceptions()
                        .filter(|word| !word.starts_with('-'))
                        .map(letters)
                        .collect(),
                    kept_endings: exceptions()
                        .filter_map(|word| word.strip_prefix('-'))
                        .map(letters)
                        .collect(),
                };
                let ending = letters(ending);
                step.longest = step.longest.max(ending.len());
                step.rules.insert(ending, rule);
            }
        }
        step
    }

    /// Removes a suffix. Returns whether there was one.
    pub(super) fn apply(&self, word: &mut Vec<char>) -> bool {
        for length in (1..=self.longest.min(word.len())).rev() {
            let left = word.len() - length;
            let Some(rule) = word.get(left..).and_then(|ending| self.rules.get(ending)) else {
                continue;
            };
            if left >= rule.left_min
                && !rule.kept.contains(word)
                && !rule
                    .kept_endings
                    .iter()
                    .any(|ending| word.ends_with(ending))
            {
                word.truncate(left);
                word.extend(&rule.instead);
                return true;
            }
        }
        false
    }
}

/// Checks a stemmer against a comma-separated table of words, each followed by its stem.
#[cfg(test)]
pub(super) fn assert_stems(stem: fn(&mut Vec<char>), table: &str) {
    for (word, expected) in table
        .split(", ")
        .filter_map(|pair| pair.trim().split_once(' '))
    {
        let mut letters = word.chars().collect();
        stem(&mut letters);
        assert_eq!(letters.iter().collect::<String>(), expected, "{word}");
    }
}
