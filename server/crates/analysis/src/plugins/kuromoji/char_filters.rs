//! The char filters of Japanese.

use crate::chain::WordFilter;
use crate::char_filters::{CharFilter, Corrections, Filtered, Rewritten};
use crate::filters::letters::CjkWidth;
use crate::section::Section;
use crate::token::Word;
use tandem_common::Result;

/// The kana that have a voiced form, which is the next code point.
const UNVOICED: &str =
    "かきくけこさしすせそたちつてとはひふへほカキクケコサシスセソタチツテトハヒフヘホ";

/// Makes wide ASCII narrow and narrow katakana wide, before the dictionary is asked.
#[derive(Debug)]
pub(super) struct Width;

impl CharFilter for Width {
    fn apply(&self, text: &str) -> Filtered {
        let mut out = Rewritten::default();
        let mut rest = text;
        let mut word = Word::default();
        while let Some((at, letter)) = rest
            .char_indices()
            .find(|(_, letter)| matches!(letter, '\u{FF01}'..='\u{FF9F}'))
        {
            out.keep(&rest[..at]);
            let after = at + letter.len_utf8();
            let has_voicing_mark =
                letter >= '\u{FF65}' && rest[after..].starts_with(['\u{FF9E}', '\u{FF9F}']);
            let end = after
                + if has_voicing_mark {
                    '\u{FF9E}'.len_utf8()
                } else {
                    0
                };
            rest[at..end].clone_into(&mut word.text);
            CjkWidth.apply(&mut word);
            out.replace(&rest[at..end], &word.text);
            rest = &rest[end..];
        }
        out.keep(rest);
        out.finish()
    }
}

/// `kuromoji_iteration_mark`: writes out what marks such as 々 repeat.
#[derive(Debug)]
pub(in crate::plugins) struct IterationMarks {
    kanji: bool,
    kana: bool,
}

impl IterationMarks {
    pub(in crate::plugins) fn read(section: &Section<'_>) -> Result<Self> {
        Ok(IterationMarks {
            kanji: section.flag("normalize_kanji", true)?,
            kana: section.flag("normalize_kana", true)?,
        })
    }

    fn is_mark(&self, letter: char) -> bool {
        (self.kanji && letter == '々') || (self.kana && matches!(letter, 'ゝ' | 'ゞ' | 'ヽ' | 'ヾ'))
    }
}

fn repeated(letter: char, mark: char) -> char {
    let moved = |by: i32| {
        u32::from(letter)
            .checked_add_signed(by)
            .and_then(char::from_u32)
            .unwrap_or(letter)
    };
    match mark {
        'ゞ' | 'ヾ' if UNVOICED.contains(letter) => moved(1),
        'ゝ' | 'ヽ' if UNVOICED.contains(moved(-1)) => moved(-1),
        _ => letter,
    }
}

impl CharFilter for IterationMarks {
    fn apply(&self, text: &str) -> Filtered {
        let mut letters: Vec<char> = text.chars().collect();
        // A row of marks repeats as many characters, but none from before `limit`: an earlier row,
        // or the end of a sentence.
        let mut at = 0;
        let mut limit = 0;
        while let Some(&letter) = letters.get(at) {
            let count = letters[at..]
                .iter()
                .take(at - limit)
                .take_while(|letter| self.is_mark(**letter))
                .count();
            for position in at..at + count {
                letters[position] = repeated(letters[position - count], letters[position]);
            }
            at += count.max(1);
            if self.is_mark(letter) || letter == '。' || letter.len_utf16() > 1 {
                limit = at;
            }
        }
        Filtered {
            text: letters.into_iter().collect(),
            corrections: Corrections::default(),
        }
    }
}
