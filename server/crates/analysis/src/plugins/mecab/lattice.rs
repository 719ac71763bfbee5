//! The Viterbi search. A text is read in stretches that end where all paths meet, so memory does
//! not grow with it. Places are byte offsets.

use super::{Dictionary, Entry};
use tandem_common::budget;

/// After this many characters without a place where all paths meet, the cheapest so far is taken,
/// as in Lucene.
const STRETCH_LENGTH_MAX: usize = 1_024;

/// A word in the text, with the cheapest path to it.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::plugins) struct Node {
    pub(in crate::plugins) entry: Entry,
    /// Where the word before it ends. A space may lie between that and `start`.
    pub(in crate::plugins) from: usize,
    pub(in crate::plugins) start: usize,
    pub(in crate::plugins) end: usize,
    /// Which of the nodes that end at `from` comes before it.
    pub(in crate::plugins) previous: usize,
    /// The cost of the path, with this word.
    pub(in crate::plugins) cost: i32,
}

/// A part of the text whose cheapest path is known.
#[derive(Clone, Copy, Debug)]
pub(in crate::plugins) struct Stretch {
    pub(in crate::plugins) start: usize,
    /// The last word of that path.
    pub(in crate::plugins) last: Node,
}

/// The words of the current stretch.
pub(in crate::plugins) struct Lattice {
    dictionary: &'static Dictionary,
    start: usize,
    /// The nodes by their end, counted from `start`.
    ends: Vec<Vec<Node>>,
    farthest: usize,
    last: Node,
}

impl Lattice {
    pub(in crate::plugins) fn new(dictionary: &'static Dictionary) -> Self {
        Lattice {
            dictionary,
            start: 0,
            ends: Vec::new(),
            farthest: 0,
            last: Node::default(),
        }
    }

    /// Reads the next stretch. `extend` adds the words that follow a place, and returns the next
    /// place to look at.
    pub(in crate::plugins) fn advance(
        &mut self,
        text: &str,
        mut extend: impl FnMut(&mut Self, usize) -> usize,
    ) -> Option<Stretch> {
        let start = self.last.end;
        if start >= text.len() {
            return None;
        }
        self.ends
            .iter_mut()
            .take(self.farthest - self.start + 1)
            .for_each(Vec::clear);
        (self.start, self.farthest) = (start, start);
        self.push(Node {
            cost: 0,
            ..self.last
        });
        let mut at = start;
        let mut length = 0;
        self.last = loop {
            let Some(letter) = text.get(at..).and_then(|rest| rest.chars().next()) else {
                break self.cheapest(text.len(), Some(0))?.1;
            };
            at = match self.ending_at(at) {
                [] => at + letter.len_utf8(),
                [only] if at > start && at == self.farthest => break *only,
                _ if length >= STRETCH_LENGTH_MAX => {
                    break *(at..=self.farthest)
                        .flat_map(|end| self.ending_at(end))
                        .min_by_key(|node| node.cost)?;
                }
                _ => extend(self, at),
            };
            length += 1;
        };
        Some(Stretch {
            start,
            last: self.last,
        })
    }

    pub(in crate::plugins) fn ending_at(&self, end: usize) -> &[Node] {
        end.checked_sub(self.start)
            .and_then(|position| self.ends.get(position))
            .map_or(&[], Vec::as_slice)
    }

    /// Removes and returns the nodes that end at a place.
    pub(in crate::plugins) fn take(&mut self, end: usize) -> Vec<Node> {
        self.ends
            .get_mut(end - self.start)
            .map(std::mem::take)
            .unwrap_or_default()
    }

    /// The word before a node; `None` at the start of the stretch.
    pub(in crate::plugins) fn before(&self, node: &Node) -> Option<Node> {
        if node.from <= self.start {
            return None;
        }
        self.ending_at(node.from).get(node.previous).copied()
    }

    /// The cost of the path to a node, and on to a word with the context `left`.
    pub(in crate::plugins) fn cost_on(&self, node: &Node, left: Option<u16>) -> i32 {
        node.cost.saturating_add(
            left.map_or(0, |left| self.dictionary.connection(node.entry.right, left)),
        )
    }

    /// Of the nodes that end at a place, the best to go on from, with its number.
    pub(in crate::plugins) fn cheapest(
        &self,
        end: usize,
        left: Option<u16>,
    ) -> Option<(usize, Node)> {
        let nodes = self.ending_at(end);
        budget::spend(1 + nodes.len() / 8);
        nodes
            .iter()
            .enumerate()
            .min_by_key(|(_, node)| self.cost_on(node, left))
            .map(|(number, node)| (number, *node))
    }

    /// Adds a word after the best of the nodes that end at `from`.
    pub(in crate::plugins) fn add(
        &mut self,
        from: usize,
        (start, end): (usize, usize),
        entry: Entry,
        penalty: i32,
    ) {
        if let Some((previous, before)) = self.cheapest(from, Some(entry.left)) {
            let cost = self
                .cost_on(&before, Some(entry.left))
                .saturating_add(entry.cost + penalty);
            self.push(Node {
                entry,
                from,
                start,
                end,
                previous,
                cost,
            });
        }
    }

    pub(in crate::plugins) fn push(&mut self, node: Node) {
        let position = node.end - self.start;
        if self.ends.len() <= position {
            self.ends.resize_with(position + 1, Vec::new);
        }
        self.ends[position].push(node);
        self.farthest = self.farthest.max(node.end);
    }
}
