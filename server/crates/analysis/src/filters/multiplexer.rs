//! `multiplexer`: runs each token through several filter chains, and emits all results at the same position.

use crate::chain::{Expander, ExpanderFactory, Filter, Queue, run};
use crate::cost::growth_of;
use crate::token::Word;

/// The filter chains. An empty chain emits the token unchanged.
#[derive(Clone, Debug)]
pub(crate) struct Multiplexer {
    pub(crate) chains: Vec<Vec<Filter>>,
}

struct MultiplexerExpander<'a>(&'a Multiplexer);

impl ExpanderFactory for Multiplexer {
    fn growth(&self, bytes: f64) -> f64 {
        self.chains.iter().map(|chain| growth_of(chain, bytes)).sum()
    }

    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(MultiplexerExpander(self))
    }
}

impl Expander for MultiplexerExpander<'_> {
    fn push(&mut self, word: Word, out: &mut Queue) {
        let mut given: Vec<String> = Vec::new();
        for chain in &self.0.chains {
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
