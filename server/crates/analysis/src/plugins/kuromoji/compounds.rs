//! The search mode: a long word is split if its parts are the cheaper path once long words pay a
//! penalty.

use super::tokenizer::Japanese;
use crate::chain::utf16_length;
use crate::plugins::mecab::{Lattice, Node, Origin};
use tandem_common::budget;

/// The length from which each further character is penalized, and by how much: in words of kanji,
/// and in others.
const KANJI_PENALTY: (usize, i32) = (2, 3_000);
const OTHER_PENALTY: (usize, i32) = (7, 1_700);

impl Japanese {
    fn penalty(&self, text: &str, node: &Node) -> i32 {
        let word = text.get(node.start..node.end).unwrap_or_default();
        budget::spend(word.len() / 16);
        let (free, each) = if word.chars().all(|letter| self.dictionary.is_kanji(letter)) {
            KANJI_PENALTY
        } else {
            OTHER_PENALTY
        };
        i32::try_from(utf16_length(word).saturating_sub(free))
            .unwrap_or(0)
            .saturating_mul(each)
    }

    /// Returns the last part of a word that should be split. The lattice then leads from there
    /// through the other parts.
    pub(super) fn split(
        &self,
        lattice: &mut Lattice,
        text: &str,
        whole: &Node,
        left_after: Option<u16>,
    ) -> Option<Node> {
        let penalty = self.penalty(text, whole);
        if penalty == 0 || whole.entry.origin == Origin::User {
            return None;
        }
        let before = *lattice.ending_at(whole.start).get(whole.previous)?;
        let mut within: Vec<Node> = (whole.start + 1..=whole.end)
            .rev()
            .flat_map(|end| lattice.take(end))
            .collect();
        within.retain(|node| node.start >= whole.start);
        within.sort_by_key(|node| node.start);
        for node in within {
            if node.start == whole.start {
                // The parts must follow the same word as the whole does.
                let cost = lattice
                    .cost_on(&before, Some(node.entry.left))
                    .saturating_add(node.entry.cost + self.penalty(text, &node));
                lattice.push(Node {
                    previous: whole.previous,
                    cost,
                    ..node
                });
            } else {
                let penalty = if node.entry.origin == Origin::User {
                    0
                } else {
                    self.penalty(text, &node)
                };
                lattice.add(node.start, (node.start, node.end), node.entry, penalty);
            }
        }
        let (_, best) = lattice.cheapest(whole.end, left_after)?;
        let is_cheaper = lattice.cost_on(&best, left_after)
            <= lattice.cost_on(whole, left_after).saturating_add(penalty);
        (is_cheaper && best.start != whole.start).then_some(best)
    }
}
