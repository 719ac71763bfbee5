//! A time limit for backtracking regular expressions.
//!
//! A limit on steps is not enough, because one step, such as a lookahead, may scan the whole text.
//! The library cannot be interrupted, but it accesses the text at each step. So a wrapper around
//! the text checks the clock, and unwinds out of the search on timeout.

use fancy_regex::{Input, Regex};
use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::time::Duration;
use tandem_common::budget;
use tandem_common::env::clock::{self, Instant};

/// The time limit for a search in one text, as in OpenSearch's grok.
pub const SEARCH_TIME_MAX: Duration = Duration::from_secs(1);
/// The work between two clock checks. A step counts as one unit, plus one for each KiB of the text.
const WORK_PER_CHECK: usize = 4_096;

/// Where the groups of a match lie, in bytes.
pub type Spans = Vec<Option<(usize, usize)>>;

/// A search has exceeded its time or its steps.
#[derive(Clone, Copy, Debug)]
pub struct Interrupted;

/// Finds the first match at or after a byte.
///
/// # Errors
/// The search takes too long.
pub fn watched_search(regex: &Regex, text: &str, at: usize) -> Result<Option<Spans>, Interrupted> {
    let watched = Watched {
        text,
        work: Cell::new(0),
        deadline: Cell::new(None),
    };
    match catch_unwind(AssertUnwindSafe(|| {
        regex
            .captures_from_pos(&watched, at)
            .map_err(|_| Interrupted)
    })) {
        Ok(found) => {
            Ok(found?.map(|groups| (0..groups.len()).map(|group| groups.get(group)).collect()))
        }
        Err(payload) if payload.is::<Interrupted>() => Err(Interrupted),
        Err(payload) => resume_unwind(payload),
    }
}

struct Watched<'a> {
    text: &'a str,
    work: Cell<usize>,
    /// Set at the first check, so that an ordinary search never reads the clock and cannot fail on
    /// a stalled machine.
    deadline: Cell<Option<Instant>>,
}

impl Watched<'_> {
    #[cold]
    fn check(&self) {
        budget::checkpoint();
        self.work.set(0);
        match self.deadline.get() {
            None => self.deadline.set(Some(clock::now() + SEARCH_TIME_MAX)),
            // Unlike a panic, this calls no hook and logs nothing.
            Some(deadline) if clock::now() > deadline => resume_unwind(Box::new(Interrupted)),
            Some(_) => {}
        }
    }
}

impl Input for Watched<'_> {
    type Match<'t>
        = (usize, usize)
    where
        Self: 't;

    fn len(&self) -> usize {
        self.text.len()
    }

    #[inline]
    fn as_bytes(&self) -> &[u8] {
        self.work.set(self.work.get() + 1 + (self.text.len() >> 10));
        if self.work.get() >= WORK_PER_CHECK {
            self.check();
        }
        self.text.as_bytes()
    }

    fn is_char_boundary(&self, at: usize) -> bool {
        self.text.is_char_boundary(at)
    }

    fn is_ascii(&self) -> bool {
        self.text.is_ascii()
    }

    fn prev_codepoint_ix(&self, at: usize) -> usize {
        <str as Input>::prev_codepoint_ix(self.text, at)
    }

    #[allow(clippy::needless_lifetimes, reason = "the trait declares it")]
    fn make_match<'t>(&'t self, start: usize, end: usize) -> Self::Match<'t> {
        (start, end)
    }

    fn advance_position(&self, at: usize) -> usize {
        <str as Input>::advance_position(self.text, at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quadratic_search_is_interrupted_and_leaves_the_expression_usable() {
        let regex = Regex::new(r"(?=.*z)(\w)").unwrap();
        assert!(watched_search(&regex, &"a".repeat(900_000), 0).is_err());
        assert_eq!(
            watched_search(&regex, "-az", 0).unwrap(),
            Some(vec![Some((1, 2)), Some((1, 2))])
        );
    }
}
