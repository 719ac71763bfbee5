//! `smartcn`: Chinese words by jieba's dictionary. All other characters are treated as Lucene's tokenizer treats them.

use super::dictionaries::{JIEBA, Loaded};
use super::{Stretches, buffered, slice};
use crate::analyzer::Analyzer;
use crate::chain::{Cut, Queue, Tokenizer};
use crate::section::Section;
use crate::token::Word;
use crate::{filters, languages};
use jieba_rs::Jieba;
use std::sync::Arc;
use tandem_common::outside::bounded_fs;
use tandem_common::{Result, budget};

/// The most characters that are segmented at once, as in Lucene.
const RUN_LENGTH_MAX: usize = 1_024;

static DICTIONARY: Loaded<Jieba> = Loaded::new();

/// The tokenizer.
pub(super) struct Chinese(&'static Jieba);

impl std::fmt::Debug for Chinese {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Chinese")
    }
}

impl Chinese {
    pub(super) fn new() -> Result<Self> {
        let dictionary = DICTIONARY.get(&JIEBA, |folder| {
            let words = bounded_fs::read(&folder.join("dict.txt"))?;
            Jieba::with_dict(&mut words.as_slice()).map_err(|error| error.to_string().into())
        })?;
        Ok(Chinese(dictionary))
    }
}

pub(super) fn analyzer(section: &Section<'_>) -> Result<Analyzer> {
    let stop = filters::analyzer_stop(section, languages::stop_words("smartcn").map(str::to_owned).collect());
    let filters = languages::filter("porter_stem", section)?.into_iter().chain([stop]).collect();
    Ok(Analyzer::new(Arc::new(Chinese::new()?), filters))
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
        '!'..='\u{BB}' | '\u{2010}'..='\u{2642}' | '\u{3001}'..='\u{301E}' | '\u{FE30}'..='\u{FF63}' => Class::Punctuation,
        _ => Class::Other,
    }
}

impl Tokenizer for Chinese {
    fn start(&self) -> Box<dyn Cut + '_> {
        buffered(Runs { dictionary: self.0, at: 0 })
    }
}

struct Runs {
    dictionary: &'static Jieba,
    at: usize,
}

impl Stretches for Runs {
    fn fill(&mut self, text: &str, out: &mut Queue) -> bool {
        let (start, rest) = (self.at, text.get(self.at..).unwrap_or_default());
        let Some(class) = rest.chars().next().map(class_of) else { return false };
        let length_max = if matches!(class, Class::Punctuation | Class::Other) { 1 } else { RUN_LENGTH_MAX };
        let bytes: usize = rest.chars().take(length_max).take_while(|letter| class_of(*letter) == class).map(char::len_utf8).sum();
        let run = rest.get(..bytes).unwrap_or_default();
        self.at += bytes;
        budget::spend(bytes);
        let whole = |text: String| Word { text, start, end: start + bytes, ..Word::default() };
        match class {
            // Lucene guesses no unknown words either.
            Class::Han => {
                out.extend(self.dictionary.cut(run, false).iter().map(|word| slice(text, start + word.byte_start, start + word.byte_end)));
            }
            Class::Letter | Class::Digit => {
                let narrow = |letter: char| u32::from(letter).checked_sub(0xFEE0).and_then(char::from_u32).unwrap_or(letter);
                out.push_back(whole(run.chars().map(|letter| narrow(letter).to_ascii_lowercase()).collect()));
            }
            Class::Punctuation => out.push_back(whole(",".to_owned())),
            Class::Other => out.push_back(whole(run.to_owned())),
            Class::Space => {}
        }
        true
    }
}
