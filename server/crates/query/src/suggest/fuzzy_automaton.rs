//! Leads a walk of a completion dictionary to the keys that begin with something close to what was
//! typed.
//!
//! It simulates a Levenshtein automaton with one bit for each number of typed units that may have
//! been consumed. So nothing is built for a request, and a step takes a few instructions.

use tantivy_fst::Automaton;

/// Only this many typed units are compared. A key that is close to all of them is also close to
/// these.
const UNITS_MAX: usize = 60;

/// The highest fuzziness.
const EDITS_MAX: usize = 2;

/// Accepts at least the entries that begin with `exact`, and go on with at most `edits` edits of
/// the typed units. Swapping two neighbors counts as one edit.
pub(super) struct FuzzyAutomaton<'a> {
    exact: &'a [u8],
    /// The bytes of each unit, as a number.
    typed: Vec<u32>,
    edits: usize,
    /// Whether a unit is a character instead of a byte.
    has_wide_units: bool,
}

#[derive(Clone, Copy)]
pub(super) enum State {
    /// So many bytes of the exact part have been read.
    Exact(usize),
    Fuzzy(Progress),
    Matched,
    Failed,
}

#[derive(Clone, Copy)]
pub(super) struct Progress {
    /// Bit `n` at index `e` is set if the key so far is within `e` edits of the first `n` typed
    /// units.
    consumed: [u64; EDITS_MAX + 1],
    /// Likewise, if the last unit of the key was the typed one after `n`, so that unit `n` would
    /// complete a swap.
    swapping: [u64; EDITS_MAX + 1],
    /// The bytes so far of a character, and how many it lacks.
    unit: u32,
    missing_bytes: u32,
}

impl<'a> FuzzyAutomaton<'a> {
    pub(super) fn new(
        exact: &'a [u8],
        typed: &[&[u8]],
        edits: usize,
        has_wide_units: bool,
    ) -> Self {
        let number = |unit: &&[u8]| {
            unit.iter()
                .fold(0, |number, byte| number << 8 | u32::from(*byte))
        };
        FuzzyAutomaton {
            exact,
            typed: typed.iter().take(UNITS_MAX).map(number).collect(),
            edits: edits.min(EDITS_MAX),
            has_wide_units,
        }
    }

    fn after_exact(&self, bytes: usize) -> State {
        if bytes < self.exact.len() {
            State::Exact(bytes)
        } else {
            self.judge([0b1, 0b11, 0b111], [0; EDITS_MAX + 1])
        }
    }

    fn after_unit(&self, before: &Progress, unit: u32) -> State {
        let equal = self
            .typed
            .iter()
            .rev()
            .fold(0, |equal, typed| equal << 1 | u64::from(*typed == unit));
        let mut consumed = before.consumed.map(|consumed| (consumed & equal) << 1);
        let mut swapping = [0; EDITS_MAX + 1];
        for edits in 1..=self.edits {
            let inserted = before.consumed[edits - 1];
            let replaced = inserted << 1;
            let deleted = consumed[edits - 1] << 1;
            let swapped = (before.swapping[edits] & equal) << 2;
            consumed[edits] |= inserted | replaced | deleted | swapped;
            swapping[edits] = inserted & equal >> 1;
        }
        self.judge(consumed, swapping)
    }

    fn judge(&self, consumed: [u64; EDITS_MAX + 1], swapping: [u64; EDITS_MAX + 1]) -> State {
        match consumed[self.edits] {
            0 => State::Failed,
            bits if bits >> self.typed.len() != 0 => State::Matched,
            _ => State::Fuzzy(Progress {
                consumed,
                swapping,
                unit: 0,
                missing_bytes: 0,
            }),
        }
    }
}

impl Automaton for FuzzyAutomaton<'_> {
    type State = State;

    fn start(&self) -> State {
        self.after_exact(0)
    }

    fn is_match(&self, state: &State) -> bool {
        matches!(state, State::Matched)
    }

    fn can_match(&self, state: &State) -> bool {
        !matches!(state, State::Failed)
    }

    fn accept(&self, state: &State, byte: u8) -> State {
        match state {
            State::Exact(bytes) if self.exact[*bytes] == byte => self.after_exact(bytes + 1),
            // A zero ends the key of an entry.
            State::Fuzzy(progress) if byte != 0 => {
                let unit = progress.unit << 8 | u32::from(byte);
                let missing_bytes = match progress.missing_bytes {
                    0 if self.has_wide_units => byte.leading_ones().saturating_sub(1),
                    missing_bytes => missing_bytes.saturating_sub(1),
                };
                if missing_bytes > 0 {
                    State::Fuzzy(Progress {
                        unit,
                        missing_bytes,
                        ..*progress
                    })
                } else {
                    self.after_unit(progress, unit)
                }
            }
            State::Matched => State::Matched,
            _ => State::Failed,
        }
    }
}
