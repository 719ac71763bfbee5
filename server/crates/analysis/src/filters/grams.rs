//! Token filters that split tokens into n-grams: `ngram`, `edge_ngram`.

use crate::buffers;
use crate::chain::{End, Expander, ExpanderFactory, Queue};
use crate::cost::growth_by;
use crate::token::Word;
use smallvec::SmallVec;

/// Emits n-grams of `min` to `max` characters.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Grams {
    pub(crate) min: usize,
    pub(crate) max: usize,
    /// Whether only prefixes are emitted.
    pub(crate) only_edges: bool,
    /// Whether the original token is also emitted if it is shorter than `min` or longer than `max`.
    pub(crate) preserve_original: bool,
}

struct GramsExpander {
    grams: Grams,
    /// The position increment since the last n-gram.
    increment: usize,
}

impl ExpanderFactory for Grams {
    fn growth(&self, bytes: f64) -> f64 {
        let longest = bytes.min(self.max as f64);
        1.0 + growth_by(longest + 1.0 - self.min as f64, longest)
    }

    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(GramsExpander {
            grams: *self,
            increment: 0,
        })
    }
}

impl Expander for GramsExpander {
    fn push(&mut self, word: Word, out: &mut Queue) {
        let Grams {
            min,
            max,
            only_edges,
            preserve_original,
        } = self.grams;
        self.increment += word.increment;
        let mut bounds: SmallVec<[usize; 32]> =
            word.text.char_indices().map(|(byte, _)| byte).collect();
        bounds.push(word.text.len());
        let length = bounds.len() - 1;
        if length < min {
            if preserve_original {
                out.push_back(Word {
                    increment: std::mem::take(&mut self.increment),
                    ..word
                });
            } else {
                buffers::recycle(word.text);
            }
            return;
        }
        let starts = if only_edges { 1 } else { length + 1 - min };
        for (number, start) in bounds.iter().take(starts).enumerate() {
            for end in bounds.iter().skip(number + min).take(max + 1 - min) {
                let piece = word.text.get(*start..*end).unwrap_or_default();
                out.push_back(Word {
                    increment: std::mem::take(&mut self.increment),
                    ..word.with_copy(piece)
                });
            }
        }
        if preserve_original && length > max {
            out.push_back(Word {
                increment: std::mem::take(&mut self.increment),
                ..word
            });
        } else {
            buffers::recycle(word.text);
        }
    }

    fn finish(&mut self, _out: &mut Queue, end: &mut End) {
        end.trailing += self.increment;
    }
}
