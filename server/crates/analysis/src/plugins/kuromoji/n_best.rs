//! `nbest_cost` and `nbest_examples`: tokens from the paths that cost little more than the
//! cheapest.

use super::tokenizer::Japanese;
use crate::plugins::mecab::{Lattice, Node, Origin, Stretch};
use crate::token::Word;
use std::cmp::Reverse;
use tandem_common::{Error, Result, budget};

impl Japanese {
    /// Returns the nodes of a stretch, each with how much more than the cheapest path the cheapest
    /// through it costs.
    fn detours(&self, lattice: &Lattice, text: &str, stretch: Stretch) -> Vec<(i32, Node)> {
        let start = stretch.start;
        let end = stretch.last.end;
        let closing = (end == text.len()).then_some(0);
        let best = lattice.cost_on(&stretch.last, closing);
        // For each place, the words that begin there: their left context, and the cost from there
        // to the end.
        let mut onwards: Vec<Vec<(u16, i32)>> = vec![Vec::new(); end - start + 1];
        let mut found = Vec::new();
        for node in (start + 1..=end)
            .rev()
            .flat_map(|position| lattice.ending_at(position))
        {
            let followers = &onwards[node.end - start];
            budget::spend(1 + followers.len() / 8);
            let through = if node.end == end {
                Some(lattice.cost_on(node, closing))
            } else {
                followers
                    .iter()
                    .map(|(left, rest)| lattice.cost_on(node, Some(*left)).saturating_add(*rest))
                    .min()
            };
            if let Some(through) = through {
                onwards[node.start - start].push((
                    node.entry.left,
                    through
                        .saturating_sub(node.cost)
                        .saturating_add(node.entry.cost),
                ));
                found.push((through.saturating_sub(best), *node));
            }
        }
        found
    }

    /// Returns the tokens of all paths within `n_best_cost`, the preferred of equal ones first.
    pub(super) fn alternatives(
        &self,
        lattice: &Lattice,
        text: &str,
        stretch: Stretch,
    ) -> Vec<Word> {
        let mut nodes = self.detours(lattice, text, stretch);
        nodes.retain(|(more, node)| *more <= self.n_best_cost && self.keeps(text, node.start));
        nodes.sort_by_key(|(more, node)| (Reverse(node.entry.origin), *more));
        let mut words = Vec::new();
        for (_, node) in &nodes {
            budget::spend(1 + (node.end - node.start) / 16);
            words.push(self.word(text, node));
            if node.entry.origin == Origin::User {
                words.extend(self.user_tokens(text, node));
            }
        }
        words
    }

    /// Returns the least `nbest_cost` with which each text of `/text-token/text-token/` gives its
    /// token.
    pub(super) fn cost_of_examples(&self, examples: &str) -> Result<i32> {
        let mut cost = 0;
        for example in examples.split('/').filter(|example| !example.is_empty()) {
            let Some((text, token)) = example
                .split_once('-')
                .filter(|(_, token)| !token.contains('-'))
            else {
                return Err(Error::illegal_argument(format!(
                    "Unexpected example form: {example} (expected two '-')"
                )));
            };
            let Some(start) = text.find(token) else {
                continue;
            };
            let mut lattice = Lattice::new(self.dictionary);
            while let Some(stretch) = self.advance(&mut lattice, text) {
                let nodes = self.detours(&lattice, text, stretch).into_iter();
                let wanted = nodes
                    .filter(|(_, node)| (node.start, node.end) == (start, start + token.len()));
                cost = cost.max(wanted.map(|(more, _)| more).min().unwrap_or(0));
            }
        }
        Ok(cost)
    }
}

/// Sorts the tokens of several paths into one graph, which has a position wherever one of them
/// begins or ends.
pub(super) fn merged(mut words: Vec<Word>, cheapest: Vec<Word>) -> Vec<Word> {
    words.extend(cheapest);
    words.sort_by_key(|word| (word.start, word.end));
    words.dedup_by_key(|word| (word.start, word.end));
    let mut edges: Vec<usize> = words
        .iter()
        .flat_map(|word| [word.start, word.end])
        .collect();
    edges.sort_unstable();
    edges.dedup();
    let position = |offset: usize| edges.partition_point(|edge| *edge < offset);
    words
        .iter_mut()
        .for_each(|word| word.length = position(word.end) - position(word.start));
    words
}
