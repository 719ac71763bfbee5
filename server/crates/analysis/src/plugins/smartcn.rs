//! `smartcn`: Chinese words by Lucene's dictionary, or by jieba's under the original rule. All
//! other characters are treated as Lucene's tokenizer treats them.

use super::dictionaries::{JIEBA, Loaded, SMARTCN};
use super::smartcn_model::{CORPUS_WORDS, Term, WordModel};
use super::{Stretches, buffered, slice};
use crate::analyzer::Analyzer;
use crate::chain::{Cut, Queue, Tokenizer};
use crate::section::Section;
use crate::token::Word;
use crate::{filters, languages};
use jieba_rs::Jieba;
use std::sync::Arc;
use tandem_common::outside::bounded_fs;
use tandem_common::settings::token_rule::TokenRule;
use tandem_common::{Result, budget};

/// The most characters that are segmented at once, as in Lucene.
const RUN_LENGTH_MAX: usize = 1_024;

/// What stands in Lucene's dictionary for the start and the end of a text, for a number, and for a
/// word in another script.
const START: &str = "始##始";
const END: &str = "末##末";
const NUMBER: &str = "未##数";
const FOREIGN: &str = "未##串";

static JIEBA_WORDS: Loaded<Jieba> = Loaded::new();
static MODEL: Loaded<WordModel> = Loaded::new();

/// The tokenizer.
#[derive(Clone, Copy)]
pub(super) enum Chinese {
    Jieba(&'static Jieba),
    Lucene(&'static WordModel),
}

impl std::fmt::Debug for Chinese {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Chinese")
    }
}

impl Chinese {
    pub(super) fn new(section: &Section<'_>) -> Result<Self> {
        if !rule(section.limits.token_rule).is_original() {
            return MODEL.get(&SMARTCN, WordModel::load).map(Chinese::Lucene);
        }
        let dictionary = JIEBA_WORDS.get(&JIEBA, |folder| {
            let words = bounded_fs::read(&folder.join("dict.txt"))?;
            Jieba::with_dict(&mut words.as_slice()).map_err(|error| error.to_string().into())
        })?;
        Ok(Chinese::Jieba(dictionary))
    }
}

/// Returns the rule of the index. Outside an index, that is the revised one unless this node has
/// only jieba's dictionary.
pub(super) fn rule(of_index: Option<TokenRule>) -> TokenRule {
    of_index.unwrap_or_else(|| {
        if !SMARTCN.is_installed() && JIEBA.is_installed() {
            TokenRule::Original
        } else {
            TokenRule::Revised
        }
    })
}

pub(super) fn analyzer(section: &Section<'_>) -> Result<Analyzer> {
    let stop = filters::analyzer_stop(
        section,
        languages::stop_words("smartcn")
            .map(str::to_owned)
            .collect(),
    );
    let filters = languages::filter("porter_stem", section)?
        .into_iter()
        .chain([stop])
        .collect();
    Ok(Analyzer::new(Arc::new(Chinese::new(section)?), filters))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Class {
    Han,
    Letter,
    Digit,
    Space,
    Punctuation,
    Other,
}

fn class_of(letter: char) -> Class {
    match letter {
        '\u{4E00}'..='\u{9FA5}' => Class::Han,
        'a'..='z' | 'A'..='Z' | 'ａ'..='ｚ' | 'Ａ'..='Ｚ' => Class::Letter,
        '0'..='9' | '０'..='９' => Class::Digit,
        ' ' | '\t' | '\r' | '\n' | '\u{3000}' => Class::Space,
        '!'..='\u{BB}'
        | '\u{2010}'..='\u{2642}'
        | '\u{3001}'..='\u{301E}'
        | '\u{FE30}'..='\u{FF63}' => Class::Punctuation,
        _ => Class::Other,
    }
}

impl Tokenizer for Chinese {
    fn start(&self) -> Box<dyn Cut + '_> {
        buffered(Runs {
            dictionary: *self,
            at: 0,
            last: None,
        })
    }
}

struct Runs {
    dictionary: Chinese,
    at: usize,
    /// The last character before `at` that is not white space.
    last: Option<char>,
}

/// Returns the term for the token with this character, which stands beside a run of Chinese ones.
/// `edge` is the term if there is none.
fn neighbor(model: &WordModel, letter: Option<char>, edge: &str) -> Term {
    let Some(letter) = letter else {
        return model.term(edge);
    };
    match class_of(letter) {
        Class::Han | Class::Space => model.term(edge),
        Class::Digit => model.term(NUMBER),
        Class::Punctuation => (letter.to_string(), CORPUS_WORDS),
        Class::Other if letter.len_utf16() > 1 => (letter.to_string(), 0),
        Class::Letter | Class::Other => model.term(FOREIGN),
    }
}

impl Stretches for Runs {
    fn fill(&mut self, text: &str, out: &mut Queue) -> bool {
        let start = self.at;
        let rest = text.get(self.at..).unwrap_or_default();
        let Some(class) = rest.chars().next().map(class_of) else {
            return false;
        };
        let length_max = if matches!(class, Class::Punctuation | Class::Other) {
            1
        } else {
            RUN_LENGTH_MAX
        };
        let spans_spaces = class == Class::Han && matches!(self.dictionary, Chinese::Lucene(_));
        let belongs = |letter: &char| {
            class_of(*letter) == class || (spans_spaces && class_of(*letter) == Class::Space)
        };
        let bytes: usize = rest
            .chars()
            .take(length_max)
            .take_while(belongs)
            .map(char::len_utf8)
            .sum();
        let run = rest.get(..bytes).unwrap_or_default();
        self.at += bytes;
        budget::spend(bytes);
        let whole = |text: String| Word {
            text,
            start,
            end: start + bytes,
            ..Word::default()
        };
        match class {
            // Lucene guesses no unknown words either.
            Class::Han => {
                match self.dictionary {
                    Chinese::Jieba(jieba) => {
                        out.extend(jieba.cut(run, false).iter().map(|word| {
                            slice(text, start + word.byte_start, start + word.byte_end)
                        }));
                    }
                    Chinese::Lucene(model) => {
                        let next = rest.get(bytes..).unwrap_or_default().chars().next();
                        for (text, within) in model.cut(
                            neighbor(model, self.last, START),
                            run,
                            &neighbor(model, next, END),
                        ) {
                            out.push_back(Word {
                                text,
                                start: start + within.start,
                                end: start + within.end,
                                ..Word::default()
                            });
                        }
                    }
                }
            }
            Class::Letter | Class::Digit => {
                let narrow = |letter: char| {
                    u32::from(letter)
                        .checked_sub(0xFEE0)
                        .and_then(char::from_u32)
                        .unwrap_or(letter)
                };
                out.push_back(whole(
                    run.chars()
                        .map(|letter| narrow(letter).to_ascii_lowercase())
                        .collect(),
                ));
            }
            Class::Punctuation => out.push_back(whole(",".to_owned())),
            Class::Other => out.push_back(whole(run.to_owned())),
            Class::Space => return true,
        }
        self.last = run.chars().next_back();
        true
    }
}
