//! Finds the terms of a segment that match a prefix, a wildcard pattern or a regular expression.

use super::list::TermList;
use super::{SegmentTerms, TermVisitor};
use crate::query::automaton::TermAutomaton;
use std::io;
use tandem_common::budget;

/// Fewer terms than this are tested faster than the search for an infix is compiled.
const INFIX_TERMS_MIN: usize = 1_000;

impl SegmentTerms<'_> {
    /// Visits the matching terms in order.
    pub(crate) fn matching(
        &self,
        automaton: &TermAutomaton,
        visit: &mut TermVisitor<'_>,
    ) -> io::Result<()> {
        match self.list()? {
            Some(list) => scan(&list, automaton, visit),
            None => self.walk(automaton, visit),
        }
    }
}

pub(super) fn scan(
    list: &TermList,
    automaton: &TermAutomaton,
    visit: &mut TermVisitor<'_>,
) -> io::Result<()> {
    let (prefix, is_selective) = automaton.common_prefix();
    let mut remaining = list.with_prefix(&prefix);
    let infix = if is_selective || remaining.len() < INFIX_TERMS_MIN {
        None
    } else {
        automaton.required_infix()
    };
    while !remaining.is_empty() {
        let Some(ordinal) = infix.map_or(Some(remaining.start), |infix| {
            list.find(infix, remaining.clone())
        }) else {
            break;
        };
        let term = list.term(ordinal).as_bytes();
        budget::spend(1 + term.len() / 16);
        remaining.start = ordinal + 1;
        let is_match = automaton.run(term).unwrap_or_else(|length| {
            remaining.start = list.skip_prefix(ordinal + 1, &term[..length]);
            false
        });
        if is_match && visit(term, &list.info(ordinal))?.is_break() {
            break;
        }
    }
    Ok(())
}
