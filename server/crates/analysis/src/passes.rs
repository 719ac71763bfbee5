//! Refuses a text whose characters or tokens multiply in the filters, also if a later filter drops
//! them again.
//!
//! A *pass* is one token in one filter. Only the request of a client is refused: a copy indexes
//! whatever its primary has accepted. The count is the thread's, because filters such as
//! `multiplexer` run filters of their own.

use std::cell::Cell;
use tandem_common::{Error, budget};

const PASSES_PER_TEXT: usize = 100_000;
pub(crate) const PASSES_PER_BYTE: usize = 1_000;
/// A token counts once more for each so many bytes.
const BYTES_PER_PASS: usize = 256;

thread_local! {
    static LEFT: Cell<usize> = const { Cell::new(usize::MAX) };
}

/// The passes that a text has left.
#[derive(Clone, Copy)]
pub(crate) struct Passes(usize);

impl Passes {
    pub(crate) fn for_bytes(bytes: usize) -> Self {
        Passes(
            bytes
                .saturating_mul(PASSES_PER_BYTE)
                .saturating_add(PASSES_PER_TEXT),
        )
    }

    /// Adds the passes of one token through a chain, which multiplies nothing however long it is.
    pub(crate) fn and_one_token(self, filters: usize) -> Self {
        Passes(self.0.saturating_add(filters))
    }

    /// Runs `work`, and takes its passes from these.
    #[inline]
    pub(crate) fn count<T>(&mut self, work: impl FnOnce() -> T) -> T {
        LEFT.set(self.0);
        let done = work();
        self.0 = LEFT.replace(usize::MAX);
        done
    }
}

/// Counts the pass of a token of `bytes`.
#[inline]
pub(crate) fn take(bytes: usize) {
    take_many(1 + bytes / BYTES_PER_PASS);
}

/// Counts this many passes.
#[inline]
pub(crate) fn take_many(passes: usize) {
    budget::spend(passes);
    LEFT.set(LEFT.get().checked_sub(passes).unwrap_or_else(exceeded));
}

/// Refuses a text of `original` bytes of which char filters have made more bytes than it has
/// passes.
pub(crate) fn check_growth(original: usize, filtered: &str) {
    if filtered.len() > Passes::for_bytes(original).0 {
        budget::refuse(Error::illegal_argument(format!(
            "the char filters multiply the text too much: they may make at most [{PASSES_PER_TEXT}] bytes of it, and [{PASSES_PER_BYTE}] \
             more for each byte"
        )));
    }
}

/// Returns what is left for work that cannot be refused.
#[cold]
fn exceeded() -> usize {
    budget::refuse(Error::illegal_argument(format!(
        "the token filters multiply the text too much: at most [{PASSES_PER_TEXT}] tokens, and [{PASSES_PER_BYTE}] more for each byte, \
         may pass through them"
    )));
    usize::MAX
}

#[cfg(test)]
mod tests {
    use crate::analyzer::Analyzer;
    use crate::chain::Filter;
    use crate::char_filters::{CharFilter, Filtered, Rewritten};
    use crate::filters::repeats::{KeywordRepeat, Unique};
    use crate::tokenizers::runs::Keyword;
    use std::sync::Arc;
    use tandem_common::budget::{self, Budget, Limits};

    #[test]
    fn tokens_that_multiply_are_refused_only_in_a_request() {
        let mut filters = vec![Filter::expand(KeywordRepeat); 17];
        filters.push(Filter::expand(Unique {
            only_on_same_position: false,
        }));
        let analyzer = Analyzer::new(Arc::new(Keyword), filters);
        let tokens = || budget::guarded(|| Ok(analyzer.tokens("a").len()));
        let request = Budget::new(Limits {
            request: u64::MAX,
            total: u64::MAX,
            resident: u64::MAX,
            step: None,
        });
        assert_eq!(request.clone().enter(tokens).unwrap_err().status(), 400);
        assert_eq!(request.enter(|| analyzer.tokens("a").len()), 1);
        assert_eq!(tokens(), Ok(1));
    }

    #[derive(Debug)]
    struct Twice;

    impl CharFilter for Twice {
        fn apply(&self, text: &str) -> Filtered {
            let mut rewritten = Rewritten::default();
            rewritten.keep(&text.repeat(2));
            rewritten.finish()
        }
    }

    #[test]
    fn characters_that_multiply_are_refused_only_in_a_request() {
        let mut analyzer = Analyzer::new(Arc::new(Keyword), Vec::new());
        analyzer.char_filters = (0..17)
            .map(|_| Arc::new(Twice) as Arc<dyn CharFilter>)
            .collect();
        let request = Budget::new(Limits {
            request: u64::MAX,
            total: u64::MAX,
            resident: u64::MAX,
            step: None,
        });
        let error = request
            .clone()
            .enter(|| budget::guarded(|| Ok(analyzer.tokens("a").len())))
            .unwrap_err();
        assert_eq!(error.status(), 400);
        assert!(
            request
                .enter(|| budget::guarded(|| Ok(analyzer.normalize("a").len())))
                .is_err()
        );
        assert_eq!(analyzer.normalize("a").len(), 1 << 17);
    }
}
