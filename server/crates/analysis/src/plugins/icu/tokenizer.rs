//! `icu_tokenizer`: the word boundaries of Unicode within each run of one script, and dictionaries
//! for the scripts that have no spaces.

use super::{category, ideographs, is_mark, script_of, south_east_asian};
use crate::chain::{Cut, Queue, Tokenizer};
use crate::plugins::{Stretches, buffered, slice};
use crate::section::Section;
use crate::token::{TokenKind, Word};
use crate::tokenizers::standard::next_word;
use icu_properties::props::{GeneralCategory, Script};
use icu_properties::script::ScriptWithExtensions;
use tandem_common::{Error, Result, budget};

/// The longest token, and the most characters that a dictionary segments at once. It is the size of
/// Lucene's buffer.
const LENGTH_MAX: usize = 4_096;

#[derive(Debug)]
pub(in crate::plugins) struct IcuTokenizer;

impl IcuTokenizer {
    pub(in crate::plugins) fn read(section: &Section<'_>) -> Result<Self> {
        if section
            .list("rule_files")
            .is_some_and(|files| !files.is_empty())
        {
            return Err(Error::illegal_argument(format!(
                "[rule_files] of the tokenizer [{}] is not supported: ICU4X cannot compile break rules",
                section.name()
            )));
        }
        Ok(IcuTokenizer)
    }
}

impl Tokenizer for IcuTokenizer {
    fn start(&self) -> Box<dyn Cut + '_> {
        buffered(Runs {
            at: 0,
            end: 0,
            script: None,
        })
    }
}

/// The place in a run of one script.
struct Runs {
    at: usize,
    end: usize,
    script: Option<Script>,
}

/// Kana count as Han, because one dictionary has the words of both. Wide digits count as Latin,
/// which keeps them away from it.
fn run_script(letter: char) -> Option<Script> {
    match script_of(letter) {
        Some(Script::Hiragana | Script::Katakana) => Some(Script::Han),
        None if matches!(letter, '０'..='９') => Some(Script::Latin),
        other => other,
    }
}

/// Returns the length and the script of the first run of a text.
fn first_run(text: &str) -> (usize, Option<Script>) {
    let mut script = None;
    for (at, letter) in text.char_indices() {
        let is_shared_with = |script: Script| {
            script != Script::Han && ScriptWithExtensions::new().has_script(letter, script)
        };
        match (script, run_script(letter)) {
            (None, its_own) => script = its_own,
            (Some(script), Some(other))
                if other != script && !is_mark(letter) && !is_shared_with(script) =>
            {
                return (at, Some(script));
            }
            _ => {}
        }
    }
    (text.len(), script)
}

impl Stretches for Runs {
    fn fill(&mut self, text: &str, out: &mut Queue) -> bool {
        if self.at >= self.end {
            let (length, script) = first_run(text.get(self.at..).unwrap_or_default());
            budget::spend(1 + length / 16);
            (self.end, self.script) = (self.at + length, script);
        }
        let run = text.get(..self.end).unwrap_or_default();
        let Some((start, end, kind)) = next_word(run, self.at, LENGTH_MAX) else {
            self.at = self.end;
            return self.end < text.len();
        };
        // Syllables of hangul join nothing else.
        let (end, kind) = match run[start..end].find(is_hangul) {
            Some(0) => (
                run[start..end]
                    .find(|letter| !is_hangul(letter) && !is_mark(letter))
                    .map_or(end, |length| start + length),
                TokenKind::HANGUL,
            ),
            Some(length) => match next_word(&run[..start + length], start, LENGTH_MAX)
                .filter(|(next, ..)| *next == start)
            {
                Some((_, end, kind)) => (end, kind),
                None => {
                    self.at = start + length;
                    return true;
                }
            },
            None => (end, kind),
        };
        let is_kana_or_han = [
            TokenKind::IDEOGRAPHIC,
            TokenKind::HIRAGANA,
            TokenKind::KATAKANA,
        ]
        .contains(&kind);
        let rest = &run[start..];
        let (ends, kind) = match self.script {
            Some(Script::Han) if is_kana_or_han || rest.starts_with(ideographs::is_segmented) => {
                let letters = rest
                    .chars()
                    .take(LENGTH_MAX)
                    .take_while(|letter| ideographs::is_segmented(*letter) || is_mark(*letter));
                let length = letters.map(char::len_utf8).sum::<usize>();
                (
                    ideographs::word_ends(&rest[..if length == 0 { end - start } else { length }]),
                    TokenKind::IDEOGRAPHIC,
                )
            }
            _ if kind == TokenKind::SOUTH_EAST_ASIAN
                || (kind != TokenKind::EMOJI && touches_complex(run, end)) =>
            {
                (glued_word_ends(run, start), TokenKind::ALPHANUM)
            }
            _ => (vec![end - start], kind),
        };
        self.at = start;
        for end in ends {
            let word = slice(text, self.at, start + end);
            // The type is that of the last rule that matched.
            let is_number = kind == TokenKind::ALPHANUM
                && word
                    .text
                    .ends_with(|last| category(last) == GeneralCategory::DecimalNumber);
            out.push_back(Word {
                kind: if is_number { TokenKind::NUM } else { kind },
                ..word
            });
            self.at = start + end;
        }
        self.at = self
            .at
            .max(start + rest.chars().next().map_or(1, char::len_utf8));
        true
    }
}

fn is_hangul(letter: char) -> bool {
    matches!(letter, '가'..='힣')
}

/// Whether letters of Thai or its neighbours begin at a place.
fn touches_complex(run: &str, at: usize) -> bool {
    let may = run[at..].starts_with(|letter: char| letter >= '\u{E00}' && letter.is_alphabetic());
    may && next_word(&run[..run.ceil_char_boundary(at + 1)], at, 2)
        .is_some_and(|(_, _, kind)| kind == TokenKind::SOUTH_EAST_ASIAN)
}

/// Returns the ends of words, counted from `start`. Digits stay with the words that they touch, so
/// only the dictionary makes breaks.
fn glued_word_ends(run: &str, start: usize) -> Vec<usize> {
    let run = &run[..run.ceil_char_boundary(start + 3 * LENGTH_MAX)];
    let mut ends = Vec::new();
    let mut at = start;
    while let Some((_, end, kind)) = next_word(run, at, LENGTH_MAX)
        .filter(|(next, _, kind)| *next == at && *kind != TokenKind::EMOJI)
    {
        if kind == TokenKind::SOUTH_EAST_ASIAN {
            ends.extend(
                south_east_asian::breaks(&run[at..end])
                    .into_iter()
                    .map(|inner| at - start + inner),
            );
        }
        at = end;
    }
    if at > start {
        ends.push(at - start);
    }
    ends
}
