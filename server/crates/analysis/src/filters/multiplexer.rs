//! `multiplexer`: runs each token through several filter chains, one after the other.
//!
//! The first token of each chain is stacked on the last token of the chain before. Under the
//! original rule all are at one position.

use super::repeats::Unique;
use crate::chain::{End, Expander, ExpanderFactory, Filter, Queue, run};
use crate::cost::growth_of;
use crate::token::Word;
use std::collections::HashSet;
use tandem_common::settings::token_rule::TokenRule;

/// Builds the filter from its chains. An empty chain emits the token unchanged.
pub(crate) fn multiplexer(chains: Vec<Vec<Filter>>, rule: Option<TokenRule>) -> Filter {
    let is_original = rule == Some(TokenRule::Original);
    if chains.len() < 2 && !is_original {
        // Nothing interrupts a single chain, so it sees the whole text.
        let unique = Filter::expand(Unique {
            only_on_same_position: true,
        });
        return Filter::Both(chains.into_iter().flatten().chain([unique]).collect());
    }
    Filter::expand(Multiplexer {
        chains,
        is_original,
    })
}

#[derive(Debug)]
struct Multiplexer {
    chains: Vec<Vec<Filter>>,
    is_original: bool,
}

impl ExpanderFactory for Multiplexer {
    fn growth(&self, bytes: f64) -> f64 {
        self.chains
            .iter()
            .map(|chain| growth_of(chain, bytes))
            .sum()
    }

    fn start(&self) -> Box<dyn Expander + '_> {
        if self.is_original {
            return Box::new(OnePosition(&self.chains));
        }
        Box::new(InSequence {
            chains: &self.chains,
            gap: 0,
            at_position: HashSet::new(),
        })
    }
}

struct InSequence<'a> {
    chains: &'a [Vec<Filter>],
    /// What the last chain adds to the increment of the next token.
    gap: isize,
    /// The terms at the current position. Each is emitted once.
    at_position: HashSet<String>,
}

impl Expander for InSequence<'_> {
    fn push(&mut self, word: Word, out: &mut Queue) {
        let mut has_words = false;
        for (number, chain) in self.chains.iter().enumerate() {
            let increment =
                (if number == 0 { word.increment } else { 0 }).saturating_add_signed(self.gap);
            // A token stream cannot begin with a stacked token, so the chain borrows a position. If
            // it then emits nothing and leaves no gap, the next token is stacked on what earlier
            // chains have emitted, as in Lucene.
            let mut borrowed = usize::from(increment == 0);
            let (words, trailing) = run(
                chain,
                vec![Word {
                    increment: increment + borrowed,
                    ..word.clone()
                }],
            );
            has_words |= !words.is_empty();
            for mut made in words {
                made.increment = made.increment.saturating_sub(std::mem::take(&mut borrowed));
                if made.increment > 0 {
                    self.at_position.clear();
                }
                if self.at_position.insert(made.text.clone()) {
                    out.push_back(made);
                }
            }
            let gap = trailing.cast_signed() - borrowed.cast_signed();
            self.gap = match (has_words, number) {
                (true, _) => gap,
                // A token that the first chain removes gets a position of its own, even if the
                // token before asked for it to be stacked.
                (false, 0) if self.gap < 0 => trailing.cast_signed(),
                (false, _) => gap.max(0),
            };
        }
    }

    fn finish(&mut self, _: &mut Queue, end: &mut End) {
        end.trailing = end.trailing.saturating_add_signed(self.gap);
    }
}

/// The original rule.
struct OnePosition<'a>(&'a [Vec<Filter>]);

impl Expander for OnePosition<'_> {
    fn push(&mut self, word: Word, out: &mut Queue) {
        let mut given: Vec<String> = Vec::new();
        for chain in self.0 {
            for mut made in run(chain, vec![word.clone()]).0 {
                // Duplicates are emitted once.
                if given.contains(&made.text) {
                    continue;
                }
                made.increment = if given.is_empty() { word.increment } else { 0 };
                given.push(made.text.clone());
                out.push_back(made);
            }
        }
    }
}
