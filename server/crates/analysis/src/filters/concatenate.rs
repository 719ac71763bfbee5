//! `concatenate_graph`: one token for each path through the token graph.

use crate::chain::{End, Expander, ExpanderFactory, Queue};
use crate::section::Section;
use crate::token::Word;
use tandem_common::{Error, Result, budget};

/// The highest `max_graph_expansions`.
const EXPANSIONS_MAX: usize = 10_000;

/// The settings of the filter.
#[derive(Debug)]
pub(super) struct ConcatenateGraph {
    separator: String,
    expansions_max: usize,
    /// Whether a removed token leaves a separator.
    preserve_position_increments: bool,
}

struct Paths<'a> {
    settings: &'a ConcatenateGraph,
    /// The tokens so far, each with its position, counted from 1.
    words: Vec<(usize, Word)>,
}

impl ConcatenateGraph {
    pub(super) fn read(section: &Section<'_>) -> Result<Self> {
        let separator = section.text("token_separator").unwrap_or(" ");
        if separator.chars().count() > 1 {
            return Err(Error::illegal_argument(
                "token_separator must be either empty or a single character",
            ));
        }
        let expansions_max = section.count("max_graph_expansions", 100)?;
        if expansions_max > EXPANSIONS_MAX {
            return Err(Error::illegal_argument(format!(
                "max_graph_expansions must be at most [{EXPANSIONS_MAX}]"
            )));
        }
        let preserve_position_increments = section.flag("preserve_position_increments", false)?;
        Ok(ConcatenateGraph {
            separator: separator.to_owned(),
            expansions_max,
            preserve_position_increments,
        })
    }
}

impl ExpanderFactory for ConcatenateGraph {
    fn growth(&self, _bytes: f64) -> f64 {
        self.expansions_max.max(1) as f64
    }

    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(Paths {
            settings: self,
            words: Vec::new(),
        })
    }
}

impl Expander for Paths<'_> {
    fn push(&mut self, word: Word, _out: &mut Queue) {
        let position = self.words.last().map_or(0, |(position, _)| *position) + word.increment;
        self.words.push((position.max(1), word));
    }

    fn finish(&mut self, out: &mut Queue, end: &mut End) {
        let ConcatenateGraph {
            separator,
            expansions_max,
            preserve_position_increments,
        } = self.settings;
        // Each path has its text so far, and the position at which it continues.
        let mut paths = vec![(String::new(), 1)];
        for stacked in self.words.chunk_by(|a, b| a.0 == b.0) {
            let position = stacked[0].0;
            for (text, next) in paths
                .extract_if(.., |(_, next)| *next <= position)
                .collect::<Vec<_>>()
            {
                budget::tick();
                let gap = separator.repeat(
                    usize::from(next > 1)
                        + if *preserve_position_increments {
                            position - next
                        } else {
                            0
                        },
                );
                let taken = stacked
                    .len()
                    .min(expansions_max.saturating_sub(paths.len()));
                // The last token takes the text itself, so that a stream without alternatives costs
                // linear time.
                for ((_, word), text) in stacked.iter().zip(std::iter::repeat_n(text, taken)) {
                    budget::tick();
                    paths.push((text + &gap + &word.text, position + word.length));
                }
            }
        }
        paths.sort();
        paths.dedup_by(|a, b| a.0 == b.0);
        if self.words.is_empty() {
            paths.clear();
        }
        for (number, (text, _)) in paths.into_iter().enumerate() {
            out.push_back(Word {
                text,
                increment: usize::from(number == 0),
                end: end.offset,
                ..Word::default()
            });
        }
    }
}
