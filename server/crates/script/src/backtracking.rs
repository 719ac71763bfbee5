//! Bounds what compiling a backtracking regular expression allocates.
//!
//! The library compiles each stretch between two look-arounds by itself, limits only the size of
//! each, and cannot be interrupted.

use fancy_regex::internal::{FLAG_ONIGURUMA_MODE, FLAG_UNICODE};
use fancy_regex::{Expr, RegexBuilder};
use tandem_common::pattern::check_regex_size;
use tandem_common::{Result, budget};

/// The largest automaton for one stretch.
pub(crate) const AUTOMATON_BYTES_MAX: usize = 32 << 20;
/// The instructions of an expression that calls its groups. The library copies a group for each
/// call.
const CALLING_INSTRUCTIONS_MAX: usize = 2_000;
/// About the size of the automata for a letter, and for a class of Unicode.
const LETTER_BYTES: u64 = 100;
const CLASS_BYTES: u64 = 30_000;

/// Returns a builder for an expression, if the current request has room for the result.
///
/// # Errors
/// The expression is too large.
pub fn builder(expression: &str) -> Result<RegexBuilder> {
    check_regex_size(expression)?;
    let mut builder = RegexBuilder::new(expression);
    builder.delegate_size_limit(AUTOMATON_BYTES_MAX);
    // The dialects differ in little. An expression that is valid in neither is refused when it is
    // built.
    let trees = [FLAG_UNICODE, FLAG_UNICODE | FLAG_ONIGURUMA_MODE]
        .map(|flags| Expr::parse_tree_with_flags(expression, flags));
    for tree in trees.iter().flatten() {
        let mut bytes = estimated_bytes(&tree.expr);
        if tree.contains_subroutines {
            builder.max_prog_size(CALLING_INSTRUCTIONS_MAX);
            bytes = bytes.saturating_mul(CALLING_INSTRUCTIONS_MAX as u64);
        }
        // An ordinary expression compiles even on a busy node, since a pipeline keeps the result.
        if bytes > AUTOMATON_BYTES_MAX as u64 {
            budget::require(bytes)?;
        }
    }
    Ok(builder)
}

/// The parser bounds the depth.
fn estimated_bytes(expression: &Expr) -> u64 {
    match expression {
        // The library refuses a larger automaton, or counts the repetitions without one.
        Expr::Repeat { child, lo, hi, .. } => {
            let once = estimated_bytes(child);
            let times = if *hi == usize::MAX { *lo } else { *hi };
            once.saturating_mul(times as u64)
                .min(AUTOMATON_BYTES_MAX as u64)
                .max(once)
        }
        Expr::Delegate { inner, .. }
            if [r"\p", r"\P", r"\w", r"\W"]
                .iter()
                .any(|class| inner.contains(class)) =>
        {
            CLASS_BYTES
        }
        _ => expression
            .children_iter()
            .map(estimated_bytes)
            .fold(LETTER_BYTES, u64::saturating_add),
    }
}
