//! `kuromoji_tokenizer`: the words on the cheapest path through a Japanese text.

use super::user_dictionary::Parts;
use crate::chain::{Cut, Queue, Tokenizer};
use crate::plugins::mecab::{
    Dictionary, Entry, Lattice, Node, Origin, Stretch, UNKNOWN_LENGTH_MAX, USER_COST, UserWords,
    is_punctuation,
};
use crate::plugins::morpheme::Morpheme;
use crate::plugins::{Stretches, buffered, slice};
use crate::token::Word;
use std::sync::Arc;
use tandem_common::budget;

/// The context id that Lucene gives a user's word.
const USER_CONTEXT: u16 = 5;
/// The features of the single characters of [`Mode::Extended`].
const UNIGRAM: &str = "記号,一般";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    Normal,
    /// Long compounds are split.
    Search,
    /// Unknown words are also split into characters.
    Extended,
}

/// The settings of the tokenizer.
#[derive(Debug)]
pub(in crate::plugins) struct Japanese {
    pub(super) dictionary: &'static Dictionary,
    pub(super) user: UserWords<Parts>,
    pub(super) mode: Mode,
    pub(super) discards_punctuation: bool,
    pub(super) discards_compounds: bool,
    /// If positive, the words of paths that cost at most this much more are tokens too.
    pub(super) n_best_cost: i32,
}

impl Tokenizer for Japanese {
    fn start(&self) -> Box<dyn Cut + '_> {
        buffered(Reading {
            settings: self,
            lattice: Lattice::new(self.dictionary),
        })
    }

    fn growth(&self, _bytes: f64) -> f64 {
        if self.n_best_cost > 0 { 64.0 } else { 2.0 }
    }
}

struct Reading<'t> {
    settings: &'t Japanese,
    lattice: Lattice,
}

impl Stretches for Reading<'_> {
    fn fill(&mut self, text: &str, out: &mut Queue) -> bool {
        let Reading { settings, lattice } = self;
        let Some(stretch) = settings.advance(lattice, text) else {
            return false;
        };
        // The alternatives come first, because splitting compounds changes the lattice.
        let alternatives =
            (settings.n_best_cost > 0).then(|| settings.alternatives(lattice, text, stretch));
        let mut words = settings.cheapest_path(lattice, text, stretch);
        if let Some(alternatives) = alternatives {
            words = super::n_best::merged(alternatives, words);
        }
        let mut start_before = None;
        for word in words {
            let increment = usize::from(start_before.replace(word.start) != Some(word.start));
            out.push_back(Word { increment, ..word });
        }
        true
    }
}

impl Japanese {
    pub(super) fn advance(&self, lattice: &mut Lattice, text: &str) -> Option<Stretch> {
        let mut unknown_until = 0;
        lattice.advance(text, |lattice, at| {
            let rest = text.get(at..).unwrap_or_default();
            let Some(first) = rest.chars().next() else {
                return text.len();
            };
            let mut is_known = false;
            for (length, id) in self.user.prefixes(rest) {
                is_known = true;
                let entry = Entry {
                    left: USER_CONTEXT,
                    right: USER_CONTEXT,
                    cost: USER_COST,
                    origin: Origin::User,
                    id,
                };
                lattice.add(at, (at, at + length), entry, 0);
            }
            if !is_known {
                self.dictionary.prefixes(rest, |length, entry| {
                    is_known = true;
                    lattice.add(at, (at, at + length), entry, 0);
                });
            }
            let class = self.dictionary.class(first);
            if (self.mode != Mode::Normal || unknown_until <= at) && (!is_known || class.invokes) {
                let punctuates = is_punctuation(first);
                let is_alike = |letter: &char| {
                    self.dictionary.class(*letter).number == class.number
                        && is_punctuation(*letter) == punctuates
                };
                let letters = rest
                    .chars()
                    .take(if class.groups { UNKNOWN_LENGTH_MAX } else { 1 })
                    .take_while(is_alike);
                unknown_until = at + letters.map(char::len_utf8).sum::<usize>();
                budget::spend((unknown_until - at) / 8);
                self.dictionary
                    .unknown_entries(class)
                    .iter()
                    .for_each(|entry| lattice.add(at, (at, unknown_until), *entry, 0));
            }
            at + first.len_utf8()
        })
    }

    /// Returns the tokens of a stretch. A compound follows the first of its parts.
    fn cheapest_path(&self, lattice: &mut Lattice, text: &str, stretch: Stretch) -> Vec<Word> {
        let mut backwards = Vec::new();
        let mut next = Some(stretch.last);
        let mut left_after = None;
        // The compound whose parts are being read, and the number of tokens after it.
        let mut compound: Option<(Node, usize)> = None;
        while let Some(mut node) = next {
            if self.mode != Mode::Normal
                && compound.is_none()
                && let Some(last_part) = self.split(lattice, text, &node, left_after)
            {
                compound = Some((std::mem::replace(&mut node, last_part), backwards.len()));
            }
            if let Some((whole, after)) = compound.take_if(|(whole, _)| whole.start >= node.start)
                && !self.discards_compounds
                && backwards.len() > after
            {
                backwards.push(Word {
                    length: backwards.len() - after + 1,
                    ..self.word(text, &whole)
                });
            }
            let first = backwards.len();
            self.push_tokens(text, &node, &mut backwards);
            backwards[first..].reverse();
            (left_after, next) = (Some(node.entry.left), lattice.before(&node));
        }
        backwards.reverse();
        backwards
    }

    fn push_tokens(&self, text: &str, node: &Node, out: &mut Vec<Word>) {
        match node.entry.origin {
            Origin::User => out.extend(self.user_tokens(text, node)),
            Origin::Unknown if self.mode == Mode::Extended => {
                let letters = text
                    .get(node.start..node.end)
                    .unwrap_or_default()
                    .char_indices();
                let words = letters.map(|(at, letter)| {
                    slice(text, node.start + at, node.start + at + letter.len_utf8())
                });
                let kept = words.filter(|word| self.keeps(text, word.start));
                out.extend(kept.map(|word| Word {
                    morpheme: Some(Morpheme::japanese(&word.text, UNIGRAM)),
                    ..word
                }));
            }
            Origin::Known | Origin::Unknown => {
                if self.keeps(text, node.start) {
                    out.push(self.word(text, node));
                }
            }
        }
    }

    /// Whether a token that begins here is kept.
    pub(super) fn keeps(&self, text: &str, start: usize) -> bool {
        !self.discards_punctuation
            || !text
                .get(start..)
                .unwrap_or_default()
                .starts_with(is_punctuation)
    }

    pub(super) fn user_tokens(&self, text: &str, node: &Node) -> Vec<Word> {
        let mut end = node.start;
        let token = |(length, morpheme): &(usize, Arc<Morpheme>)| {
            end += length;
            Word {
                morpheme: Some(Arc::clone(morpheme)),
                ..slice(text, end - length, end)
            }
        };
        self.user
            .get(node.entry.id)
            .into_iter()
            .flatten()
            .map(token)
            .collect()
    }

    /// The token of a whole node.
    pub(super) fn word(&self, text: &str, node: &Node) -> Word {
        let word = slice(text, node.start, node.end);
        let morpheme = match node.entry.origin {
            Origin::User => self
                .user
                .get(node.entry.id)
                .and_then(|parts| parts.first())
                .map(|(_, morpheme)| Arc::clone(morpheme)),
            Origin::Known | Origin::Unknown => Some(Morpheme::japanese(
                &word.text,
                self.dictionary.features(node.entry),
            )),
        };
        Word { morpheme, ..word }
    }
}
