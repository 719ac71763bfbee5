//! Tests single terms against a `prefix` or `wildcard` pattern.

use super::automaton::TermAutomaton;
use std::sync::Arc;
use tandem_common::pattern::matches_parts;

/// A pattern for whole terms.
#[derive(Clone, Debug)]
pub(crate) struct Glob {
    /// The literal parts between the `*` wildcards. Every matching term starts with the first.
    parts: Vec<String>,
    /// The automaton, for patterns with other wildcards than `*`.
    automaton: Option<Arc<TermAutomaton>>,
}

impl Glob {
    /// Parses a `wildcard` pattern that has only `*` and escapes.
    pub(super) fn wildcard(pattern: &str) -> Glob {
        let mut parts = Vec::new();
        let mut part = String::new();
        let mut letters = pattern.chars();
        while let Some(letter) = letters.next() {
            match letter {
                '*' => parts.push(std::mem::take(&mut part)),
                '\\' => part.push(letters.next().unwrap_or('\\')),
                _ => part.push(letter),
            }
        }
        parts.push(part);
        Glob {
            parts,
            automaton: None,
        }
    }

    /// Wraps the automaton of any other pattern. Returns `None` if it is so selective that walking
    /// the term dictionary is faster.
    pub(super) fn of_automaton(automaton: &Arc<TermAutomaton>) -> Option<Glob> {
        let (prefix, is_selective) = automaton.common_prefix();
        (!is_selective).then(|| Glob {
            parts: vec![prefix],
            automaton: Some(Arc::clone(automaton)),
        })
    }

    /// Matches every term with this prefix.
    pub(super) fn prefix(text: &str) -> Glob {
        Glob {
            parts: vec![text.to_owned(), String::new()],
            automaton: None,
        }
    }

    /// The common prefix of all matching terms.
    pub(crate) fn literal_prefix(&self) -> &str {
        self.parts.first().map_or("", String::as_str)
    }

    /// Whether every term with that prefix matches.
    pub(crate) fn is_prefix(&self) -> bool {
        matches!(self.parts.as_slice(), [_, rest] if rest.is_empty())
    }

    /// Whether a term matches.
    pub(crate) fn fits(&self, term: &[u8]) -> bool {
        match &self.automaton {
            Some(automaton) => automaton.matches(term),
            None => matches_parts(self.parts.iter().map(String::as_str), term),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_star_matches_any_substring() {
        for (pattern, fitting, others) in [
            ("*-dev", vec!["-dev", "lib-dev"], vec!["lib-devel", "dev"]),
            ("a*b*c", vec!["abc", "a-b-b-c"], vec!["ab", "acb", "bc"]),
            ("ab*ba", vec!["abba", "ab.ba"], vec!["aba"]),
            ("*", vec!["", "x"], vec![]),
            ("whole", vec!["whole"], vec!["whol", "wholes"]),
            (r"a\*b", vec!["a*b"], vec!["ab", "axb"]),
        ] {
            let glob = Glob::wildcard(pattern);
            assert!(
                fitting.iter().all(|term| glob.fits(term.as_bytes())),
                "{pattern}"
            );
            assert!(
                others.iter().all(|term| !glob.fits(term.as_bytes())),
                "{pattern}"
            );
            assert!(
                fitting
                    .iter()
                    .all(|term| term.starts_with(glob.literal_prefix())),
                "{pattern}"
            );
        }
        assert!(
            Glob::prefix("li").is_prefix()
                && Glob::prefix("li").fits(b"lib")
                && !Glob::prefix("li").fits(b"l")
        );
    }
}
