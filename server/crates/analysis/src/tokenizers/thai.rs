//! The `thai` tokenizer. It segments Thai with a dictionary, and other scripts as Java's
//! `BreakIterator` does.
//!
//! A run of Thai letters is split into dictionary words by longest match, with backtracking. If no
//! segmentation covers the run, the one that reaches farthest wins, and letters outside any word
//! join the next word. The dictionary is ICU's; `thai_words.txt` lists frequent words that Java has
//! in addition (`+`) or splits into several (`-`).

use super::standard::unit_boundary;
use crate::chain::{Cut, Tokenizer};
use crate::charset::{is_digit, is_letter};
use crate::token::{TokenKind, Word};
use regex::Regex;
use std::collections::{BTreeSet, HashMap, VecDeque};
use std::ops::Range;
use std::sync::LazyLock;

/// The buffer size in UTF-16 units, as in Lucene. A longer text is split there, or at the last line
/// break before.
const PART_UNITS: usize = 1_024;

/// Matches candidate tokens. Thai matches as a whole run. Numbers with a symbol before them match
/// too, and are dropped later.
static PIECES: LazyLock<Regex> = LazyLock::new(|| {
    let thai = r"\x{E01}-\x{E3A}\x{E40}-\x{E4E}";
    let letter =
        format!(r"[[\p{{L}}\p{{Nl}}\p{{No}}]--[{thai}ー々\p{{Han}}\p{{Hiragana}}\p{{Katakana}}]]");
    let letters =
        format!(r#"{letter}\p{{M}}*(?:[\p{{Cf}}\p{{M}}]*[\p{{Pd}}.'"‧]?{letter}\p{{M}}*)*"#);
    let digits = r"\p{Nd}+(?:[.,'٫]\p{Nd}+)*";
    let pattern = format!(
        r"[{thai}]+|[\p{{Han}}々]+|\p{{Hiragana}}+|\p{{Katakana}}+|ー|(?:{letters}|[\p{{Sc}}#.]?{digits}%?)(?:{digits}%?|{letters})*"
    );
    Regex::new(&pattern).expect("the pattern is written above")
});

/// The sorted dictionary.
static WORDS: LazyLock<Vec<Box<str>>> = LazyLock::new(|| {
    // The build script extracts this file: zero bytes separate words, and other bytes are offsets
    // from U+0E00.
    let extracted =
        include_bytes!(concat!(env!("OUT_DIR"), "/thai_dictionary.bin")).split(|byte| *byte == 0);
    let word = |offsets: &[u8]| {
        offsets
            .iter()
            .filter_map(|offset| char::from_u32(0xE00 + u32::from(*offset)))
            .collect::<String>()
    };
    let mut words: BTreeSet<String> = extracted.map(word).collect();
    for line in include_str!("thai_words.txt").lines() {
        let (sign, listed) = line.split_at(1);
        for word in listed.split_whitespace() {
            if sign == "+" {
                words.insert(word.to_owned());
            } else {
                words.remove(word);
            }
        }
    }
    words.into_iter().map(String::into_boxed_str).collect()
});

/// Returns the ends of the dictionary words that `text` starts with, and the length of the longest
/// prefix that it shares with any word.
fn dictionary_matches(text: &str) -> (Vec<usize>, usize) {
    let mut words = WORDS.as_slice();
    let mut ends = Vec::new();
    let mut reached = 0;
    for (at, letter) in text.char_indices() {
        let letter_of = |word: &str| word.get(at..).and_then(|rest| rest.chars().next());
        let from = words.partition_point(|word| letter_of(word) < Some(letter));
        let to = words.partition_point(|word| letter_of(word) <= Some(letter));
        words = words.get(from..to).unwrap_or_default();
        let Some(first) = words.first() else { break };
        reached = at + letter.len_utf8();
        if first.len() == reached {
            ends.push(reached);
        }
    }
    (ends, reached)
}

/// How the segmentation reached an offset in a run.
#[derive(Clone, Copy)]
struct Step {
    from: usize,
    /// Whether a word ends here. It is false if an unknown letter was skipped.
    is_end: bool,
}

/// The ends of the words in a run of Thai letters.
fn ends_of_words(run: &str) -> Vec<usize> {
    let mut ways: HashMap<usize, Step> = HashMap::new();
    let mut open = vec![(
        0,
        Step {
            from: 0,
            is_end: false,
        },
    )];
    let mut farthest = 0;
    let mut best = 0;
    let mut last = loop {
        let Some((at, way)) = open.pop() else {
            // No segmentation continues, so the next letter is skipped.
            let letter = run.get(farthest..).and_then(|rest| rest.chars().next());
            let next = farthest + letter.map_or(0, char::len_utf8);
            if next >= run.len() {
                // Trailing unknown letters join the last word.
                while let Some(way) = ways.get(&best).filter(|way| !way.is_end && best > 0) {
                    best = way.from;
                }
                break ways.get(&best).map_or(0, |way| way.from);
            }
            open.push((
                next,
                Step {
                    from: best,
                    is_end: false,
                },
            ));
            continue;
        };
        if ways.contains_key(&at) {
            continue;
        }
        ways.insert(at, way);
        let (ends, reached) = dictionary_matches(run.get(at..).unwrap_or_default());
        if ends.last().is_some_and(|end| at + end == run.len()) {
            break at;
        }
        if at + reached > farthest {
            (farthest, best) = (at + reached, at);
        }
        open.extend(ends.into_iter().map(|end| {
            (
                at + end,
                Step {
                    from: at,
                    is_end: true,
                },
            )
        }));
    };
    let mut ends = vec![run.len()];
    while last > 0
        && let Some(way) = ways.get(&last)
    {
        if way.is_end {
            ends.push(last);
        }
        last = way.from;
    }
    ends.reverse();
    ends
}

/// The `thai` tokenizer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Thai;

#[derive(Default)]
struct ThaiCut {
    /// The end of the part that has been scanned.
    at: usize,
    words: VecDeque<Range<usize>>,
}

impl Tokenizer for Thai {
    fn start(&self) -> Box<dyn Cut + '_> {
        Box::new(ThaiCut::default())
    }
}

/// Returns the length of the first buffer-sized part of `text`.
fn part_length(text: &str) -> usize {
    let Some(length) = unit_boundary(text, PART_UNITS) else {
        return text.len();
    };
    let line_end = ['\r', '\n', '\u{85}', '\u{2028}', '\u{2029}'];
    text.get(..length)
        .and_then(|part| {
            part.rfind(line_end)
                .and_then(|at| Some(at + part.get(at..)?.chars().next()?.len_utf8()))
        })
        .unwrap_or(length)
}

impl Cut for ThaiCut {
    fn next(&mut self, text: &str, word: &mut Word) -> bool {
        while self.words.is_empty() {
            let rest = text.get(self.at..).unwrap_or_default();
            if rest.is_empty() {
                return false;
            }
            let part = rest.get(..part_length(rest)).unwrap_or(rest);
            for piece in PIECES.find_iter(part) {
                let mut start = self.at + piece.start();
                let is_thai = piece
                    .as_str()
                    .starts_with(|letter| matches!(letter, '\u{E01}'..='\u{E4E}'));
                let ends = if is_thai {
                    ends_of_words(piece.as_str())
                } else {
                    vec![piece.len()]
                };
                for end in ends.into_iter().map(|end| self.at + piece.start() + end) {
                    if text.get(start..).is_some_and(|rest| {
                        rest.starts_with(|letter| is_letter(letter) || is_digit(letter))
                    }) {
                        self.words.push_back(start..end);
                    }
                    start = end;
                }
            }
            self.at += part.len();
        }
        let Some(Range { start, end }) = self.words.pop_front() else {
            return false;
        };
        word.set(
            text.get(start..end).unwrap_or_default(),
            start,
            end,
            TokenKind::WORD,
        );
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::{any, proptest};

    fn words(text: &str) -> Vec<String> {
        let mut cut = Thai.start();
        let mut word = Word::default();
        let mut found = Vec::new();
        while cut.next(text, &mut word) {
            assert_eq!(text.get(word.start..word.end), Some(word.text.as_str()));
            found.push(word.text.clone());
        }
        found
    }

    #[test]
    fn thai_is_cut_into_words() {
        for expected in [
            "การ|ที่|ได้|ต้อง|แสดง|ว่า|งาน|ดี",
            "ไม่|มี|คำสั่ง|ให้|ทำ|งาน",
            // Unknown letters join the next word, or the last word at the end of the text.
            "เมา|นท์แฟ้ม|นี้|ได้",
            "กฃก",
            "ยืนยัน|ตัว|บุคคล|สำหรับเมล",
        ] {
            assert_eq!(words(&expected.replace('|', "")).join("|"), expected);
        }
    }

    #[test]
    fn other_scripts_are_cut_as_java_does() {
        for (text, expected) in [
            ("ไทยabc กa1 100ก ก'ก", "ไทย|abc|ก|a1|100|ก|ก|ก"),
            (
                "world-wide a.b a..b a'b a:b a_b a--b",
                "world-wide|a.b|a|b|a'b|a|b|a|b|a|b",
            ),
            (
                "3,14 3-14 $3.50 5% a3.4 3.4a 3.a x.5 ๑,๒๓",
                "3,14|3|14|5%|a3.4|3.4a|3|a|x|๑,๒๓",
            ),
            (
                "漢字かなカタカナ 한국어 हिन्दी 😀a ½ a½",
                "漢字|かな|カタカナ|한국어|हिन्दी|a|a½",
            ),
        ] {
            assert_eq!(words(text).join("|"), expected);
        }
    }

    #[test]
    fn a_long_line_is_split_at_lucenes_buffer_size() {
        let lengths = |text: String| words(&text).iter().map(String::len).collect::<Vec<_>>();
        assert_eq!(lengths("a".repeat(1_500)), [1_024, 476]);
        assert_eq!(
            lengths(format!("ab\n{}", "a".repeat(1_500))),
            [2, 1_024, 476]
        );
    }

    proptest! {
        #[test]
        fn every_token_is_a_substring_of_the_text(text in any::<String>(), thai in "[\u{E01}-\u{E5B} ]{0,60}") {
            words(&text);
            let found: String = words(&thai).concat();
            assert!(found.len() <= thai.len());
        }
    }
}
