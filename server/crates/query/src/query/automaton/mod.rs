//! Automata that select terms by a prefix, a wildcard pattern or a regular expression.
//!
//! - *What it is*: a parser for Lucene's regular expressions, and a determinizer. The `regex`
//!   crates lack complement and intersection.
//! - *Types to know*: [`TermAutomaton`], [`AutomatonQuery`].
//! - **Invariants**: a pattern matches whole terms. Building an automaton takes bounded time,
//!   memory and stack.
//! - *How it fails*: `illegal_argument_exception` for a syntax error,
//!   `too_complex_to_determinize_exception` beyond the bounds.
//! - *How it is tested*: by a table here, and by `scripts/compare/compare_features/patterns.py`.

mod bitset;
mod determinize;
mod expression;
mod infix;
mod query;
mod syntax;

pub(super) use expression::Expression;
pub(super) use query::column_query;
pub(crate) use query::{Automata, AutomatonQuery};
pub(crate) use syntax::RegexpFlags;

use determinize::{DEAD, Dfa, determinize};
use regex::bytes::Regex;
use std::fmt;
use std::hash::BuildHasher;
use std::sync::OnceLock;
use tandem_common::{Error, Result, budget};

/// Bounds the memory for parsing a pattern.
const PATTERN_BYTES_MAX: usize = 1 << 17;

/// If fewer ASCII characters than this can follow its prefix, a pattern is selective.
const BRANCHES_MIN: usize = 16;

/// The options of a regular expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RegexpOptions {
    pub(crate) flags: RegexpFlags,
    pub(crate) case_insensitive: bool,
    /// `max_determinized_states`
    pub(crate) states_max: usize,
}

impl Default for RegexpOptions {
    fn default() -> Self {
        RegexpOptions {
            flags: RegexpFlags::ALL,
            case_insensitive: false,
            states_max: 10_000,
        }
    }
}

/// A deterministic automaton for whole terms. It is displayed as its pattern.
pub(crate) struct TermAutomaton {
    dfa: Dfa,
    ascii_symbols: [u8; 128],
    pattern: String,
    /// Identifies the expression in the keys of the filter cache. Different kinds of pattern can be
    /// displayed alike.
    fingerprint: u64,
    /// A regular expression for a piece of every matching term. It is compiled when it is first
    /// used.
    infix_syntax: Option<String>,
    infix: OnceLock<Option<Regex>>,
}

/// A state of the automaton, which may be inside a character.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ByteState {
    state: u32,
    /// The bits of the character that have been read.
    bits: u16,
    missing_bytes: u16,
}

impl TermAutomaton {
    /// Compiles a regular expression in Lucene's syntax.
    ///
    /// # Errors
    /// An invalid or too complex expression.
    pub(crate) fn regexp(pattern: &str, options: RegexpOptions) -> Result<Self> {
        check_length(pattern.len())?;
        Self::new(
            &Expression::regexp(pattern, options)?,
            format!("/{pattern}/"),
            options,
        )
    }

    pub(super) fn new(
        expression: &Expression,
        pattern: String,
        options: RegexpOptions,
    ) -> Result<Self> {
        let dfa = determinize(expression, options.states_max)?;
        let ascii_symbols = std::array::from_fn(|letter| dfa.symbol(letter as u32) as u8);
        let fingerprint = foldhash::quality::FixedState::default().hash_one(expression);
        Ok(TermAutomaton {
            dfa,
            ascii_symbols,
            pattern,
            fingerprint,
            infix_syntax: infix::required_infix(expression),
            infix: OnceLock::new(),
        })
    }

    pub(crate) fn matches(&self, term: &[u8]) -> bool {
        self.run(term).unwrap_or(false)
    }

    /// Returns whether a term matches, or as the error the length of a prefix of it that no
    /// matching term has.
    #[inline]
    pub(crate) fn run(&self, term: &[u8]) -> Result<bool, usize> {
        use tantivy_fst::Automaton as _;
        let mut state = self.start();
        for (at, byte) in term.iter().enumerate() {
            state = self.accept(&state, *byte);
            if !self.can_match(&state) {
                return Err(at + 1);
            }
        }
        Ok(self.is_match(&state))
    }

    /// Returns a search for a piece that every matching term contains. The piece is never empty.
    pub(crate) fn required_infix(&self) -> Option<&Regex> {
        self.infix
            .get_or_init(|| Regex::new(self.infix_syntax.as_ref()?).ok())
            .as_ref()
    }

    /// Returns a prefix of all matching terms, and whether so few characters can follow it that
    /// most terms can be skipped.
    pub(crate) fn common_prefix(&self) -> (String, bool) {
        let mut prefix = String::new();
        let mut state = self.dfa.start;
        while let Some(letter) = self.dfa.only_letter(state) {
            prefix.push(letter);
            state = self.dfa.next(state, self.dfa.symbol(letter.into()));
        }
        (
            prefix,
            self.ascii_symbols
                .iter()
                .filter(|symbol| self.dfa.next(state, usize::from(**symbol)) != DEAD)
                .count()
                < BRANCHES_MIN,
        )
    }
}

pub(super) fn check_length(bytes: usize) -> Result<()> {
    if bytes > PATTERN_BYTES_MAX {
        return Err(Error::illegal_argument(format!(
            "a pattern cannot be longer than [{PATTERN_BYTES_MAX}] bytes"
        )));
    }
    Ok(())
}

impl tantivy_fst::Automaton for TermAutomaton {
    type State = ByteState;

    fn start(&self) -> ByteState {
        ByteState {
            state: self.dfa.start,
            bits: 0,
            missing_bytes: 0,
        }
    }

    fn is_match(&self, at: &ByteState) -> bool {
        budget::tick();
        at.missing_bytes == 0 && self.dfa.accepts(at.state)
    }

    fn can_match(&self, at: &ByteState) -> bool {
        at.state != DEAD
    }

    #[inline]
    fn accept(&self, at: &ByteState, byte: u8) -> ByteState {
        let symbol = match (self.ascii_symbols.get(usize::from(byte)), at.missing_bytes) {
            (Some(symbol), _) => usize::from(*symbol),
            (None, 1) => self
                .dfa
                .symbol(u32::from(at.bits) << 6 | u32::from(byte & 0x3F)),
            (None, 0) => {
                let length = byte.leading_ones() as u16;
                return ByteState {
                    bits: u16::from(byte) & (0x7F >> length),
                    missing_bytes: length - 1,
                    ..*at
                };
            }
            (None, missing) => {
                return ByteState {
                    bits: at.bits << 6 | u16::from(byte & 0x3F),
                    missing_bytes: missing - 1,
                    ..*at
                };
            }
        };
        ByteState {
            state: self.dfa.next(at.state, symbol),
            bits: 0,
            missing_bytes: 0,
        }
    }
}

impl fmt::Display for TermAutomaton {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.pattern)
    }
}

impl fmt::Debug for TermAutomaton {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} {}", self.pattern, self.fingerprint)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn compile(pattern: &str) -> Result<TermAutomaton> {
        TermAutomaton::regexp(
            pattern,
            RegexpOptions {
                flags: RegexpFlags::parse("ALL|COMPLEMENT")?,
                ..RegexpOptions::default()
            },
        )
    }

    #[test]
    fn expressions_match_whole_terms() {
        for (pattern, prefix, matching, others) in [
            ("a~bc", "a", "ac adc abbc", "abc a"),
            ("@&~(ab.+)", "", "ab b", "abc"),
            (
                "\u{e4}.[^\u{20ac}]",
                "\u{e4}",
                "\u{e4}\u{1f600}\u{20ad}",
                "\u{e4}a\u{20ac} \u{e4}\u{e4}",
            ),
            ("x<8-203>", "x", "x8 x008 x99 x199 x203", "x7 x204 x x1000"),
            ("<08-12>", "", "08 12", "8 008 13"),
            ("(ab){2,3}|#", "abab", "abab ababab", "ab abababab"),
            ("\"a.b\"$\\d", "a.b$", "a.b$1", "acb$1 a.b$d"),
        ] {
            let automaton = compile(pattern).unwrap();
            assert_eq!(automaton.common_prefix().0, prefix);
            assert!(
                matching
                    .split(' ')
                    .all(|term| automaton.matches(term.as_bytes())),
                "{pattern}"
            );
            assert!(
                !others
                    .split(' ')
                    .any(|term| automaton.matches(term.as_bytes())),
                "{pattern}"
            );
        }
    }

    #[test]
    fn deep_and_large_expressions_are_refused() {
        for pattern in [
            "(".repeat(9_999),
            "~".repeat(9_999),
            "+".repeat(9_999),
            "(){2000000000}".into(),
            "a{9999}{9999}".into(),
        ] {
            assert!(compile(&pattern).is_err());
        }
    }
}
