//! The map from token sequences to their synonyms.

use crate::cost::growth_by;
use foldhash::HashMap;
use indexmap::IndexSet;
use tandem_common::budget;

/// The synonyms of one token sequence.
#[derive(Clone, Debug, Default)]
pub(super) struct Synonyms {
    /// Each synonym is a token sequence itself. They are in the order of the rules.
    pub(super) outputs: IndexSet<Vec<String>>,
    /// Whether the original tokens are kept.
    pub(super) keeps_original: bool,
    /// Their memory, as a multiple of that of one token.
    growth: f64,
}

/// A trie of token sequences.
#[derive(Clone, Debug)]
pub(super) struct SynonymMap {
    nodes: Vec<Node>,
    /// The length of the longest input, in tokens.
    pub(super) longest: usize,
    /// The memory of the synonyms of the input that has most, as a multiple of that of one token.
    pub(super) growth: f64,
}

#[derive(Clone, Debug, Default)]
struct Node {
    next: HashMap<String, usize>,
    synonyms: Option<Synonyms>,
}

impl SynonymMap {
    pub(super) fn new() -> SynonymMap {
        SynonymMap {
            nodes: vec![Node::default()],
            longest: 0,
            growth: 0.0,
        }
    }

    /// Adds a rule; the same rule twice counts once.
    pub(super) fn add(&mut self, input: &[String], output: &[String], keeps_original: bool) {
        budget::spend(64);
        let mut at = 0;
        for word in input {
            let fresh = self.nodes.len();
            let Some(node) = self.nodes.get_mut(at) else {
                return;
            };
            at = *node.next.entry(word.clone()).or_insert(fresh);
            if at == fresh {
                self.nodes.push(Node::default());
            }
        }
        self.longest = self.longest.max(input.len());
        if let Some(node) = self.nodes.get_mut(at) {
            let synonyms = node.synonyms.get_or_insert_default();
            synonyms.keeps_original |= keeps_original;
            if synonyms.outputs.insert(output.to_vec()) {
                synonyms.growth += output
                    .iter()
                    .map(|word| growth_by(1.0, word.len() as f64))
                    .sum::<f64>();
                self.growth = self.growth.max(synonyms.growth);
            }
        }
    }

    /// Finds the longest input that these tokens start with. Returns its length in tokens, and its
    /// synonyms.
    pub(super) fn longest_match<'w>(
        &self,
        words: impl Iterator<Item = &'w str>,
    ) -> Option<(usize, &Synonyms)> {
        let mut node = self.nodes.first()?;
        let mut best = None;
        for (number, word) in words.enumerate() {
            let Some(next) = node.next.get(word).and_then(|next| self.nodes.get(*next)) else {
                break;
            };
            node = next;
            if let Some(synonyms) = &node.synonyms {
                best = Some((number + 1, synonyms));
            }
        }
        best
    }
}
