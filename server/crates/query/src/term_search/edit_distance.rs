//! The edit distance from a fuzzy term: by an automaton that can walk an FST, or by bit vectors,
//! which take no time to set up.

use super::FuzzyTerm;
use levenshtein_automata::{DFA, Distance, LevenshteinAutomatonBuilder, SINK_STATE};
use std::sync::OnceLock;
use tandem_common::budget;

/// The most characters of a word that [`BitParallelDistance`] takes.
pub(super) const BIT_PARALLEL_LENGTH_MAX: usize = 64;

/// Myers's algorithm with Hyyrö's extension for transpositions. A bit vector holds the differences
/// within a column of the distance matrix.
pub(super) struct BitParallelDistance {
    letters: Vec<char>,
    /// The positions of each ASCII character in `letters`.
    ascii_positions: [u64; 128],
    transpositions: bool,
}

impl BitParallelDistance {
    /// Returns `None` if the word is too long.
    pub(super) fn new(fuzzy: &FuzzyTerm) -> Option<Self> {
        let letters: Vec<char> = fuzzy
            .word
            .chars()
            .take(BIT_PARALLEL_LENGTH_MAX + 1)
            .collect();
        if letters.len() > BIT_PARALLEL_LENGTH_MAX {
            return None;
        }
        let mut ascii_positions = [0; 128];
        for (position, letter) in letters
            .iter()
            .enumerate()
            .filter(|(_, letter)| letter.is_ascii())
        {
            ascii_positions[*letter as usize] |= 1_u64 << position;
        }
        Some(BitParallelDistance {
            letters,
            ascii_positions,
            transpositions: fuzzy.transpositions,
        })
    }

    fn positions(&self, letter: char) -> u64 {
        match self.ascii_positions.get(letter as usize) {
            Some(positions) => *positions,
            None => self.letters.iter().rev().fold(0, |positions, own| {
                (positions << 1) | u64::from(*own == letter)
            }),
        }
    }

    /// Returns the distance between the whole word and `term`.
    pub(super) fn distance(&self, term: &str) -> u32 {
        let mut vertical_plus = u64::MAX;
        let mut vertical_minus = 0_u64;
        let mut diagonal_zero = 0_u64;
        let mut previous = 0_u64;
        let mut columns = 0_u32;
        for letter in term.chars() {
            let equal = self.positions(letter);
            let transposed = ((!diagonal_zero & equal) << 1) & previous;
            diagonal_zero = ((equal & vertical_plus).wrapping_add(vertical_plus) ^ vertical_plus)
                | equal
                | vertical_minus
                | transposed;
            let horizontal_plus = ((vertical_minus | !(diagonal_zero | vertical_plus)) << 1) | 1;
            let horizontal_minus = (diagonal_zero & vertical_plus) << 1;
            vertical_plus = horizontal_minus | !(diagonal_zero | horizontal_plus);
            vertical_minus = horizontal_plus & diagonal_zero;
            previous = if self.transpositions { equal } else { 0 };
            columns += 1;
        }
        // The last column begins with the length of the term, and ends with the distance.
        let rows = !u64::MAX.unbounded_shl(self.letters.len() as u32);
        columns + (vertical_plus & rows).count_ones() - (vertical_minus & rows).count_ones()
    }
}

/// Accepts the terms that start with an exact prefix and continue within an edit distance.
pub(crate) struct Levenshtein {
    prefix: Vec<u8>,
    rest: DFA,
}

impl Levenshtein {
    pub(crate) fn new(fuzzy: &FuzzyTerm) -> Self {
        static BUILDERS: [OnceLock<LevenshteinAutomatonBuilder>; 6] =
            [const { OnceLock::new() }; 6];
        let (prefix, rest) = fuzzy.split();
        let builder = &BUILDERS[usize::from(fuzzy.edits) * 2 + usize::from(fuzzy.transpositions)];
        let rest = builder
            .get_or_init(|| LevenshteinAutomatonBuilder::new(fuzzy.edits, fuzzy.transpositions))
            .build_dfa(rest);
        Levenshtein {
            prefix: prefix.into(),
            rest,
        }
    }

    /// Returns the edit distance of a term that it accepts.
    pub(crate) fn distance(&self, term: &[u8]) -> Option<u8> {
        match self.rest.eval(term.strip_prefix(self.prefix.as_slice())?) {
            Distance::Exact(edits) => Some(edits),
            Distance::AtLeast(_) => None,
        }
    }
}

impl tantivy_fst::Automaton for Levenshtein {
    /// How much of the prefix has been read, and the state of the rest.
    type State = (usize, u32);

    fn start(&self) -> Self::State {
        (0, self.rest.initial_state())
    }

    fn is_match(&self, (read, state): &Self::State) -> bool {
        budget::tick();
        *read == self.prefix.len() && matches!(self.rest.distance(*state), Distance::Exact(_))
    }

    fn can_match(&self, (_, state): &Self::State) -> bool {
        *state != SINK_STATE
    }

    fn accept(&self, &(read, state): &Self::State, byte: u8) -> Self::State {
        match self.prefix.get(read) {
            Some(expected) => (read + 1, if *expected == byte { state } else { SINK_STATE }),
            None => (read, self.rest.transition(state, byte)),
        }
    }
}
