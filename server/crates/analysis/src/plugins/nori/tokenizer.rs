//! `nori_tokenizer`: the morphemes on the cheapest path through a Korean text.

use super::tags::is_suffix;
use crate::chain::{Cut, Queue, Tokenizer};
use crate::plugins::mecab::{
    self, Class, Dictionary, Entry, Lattice, Node, Origin, UNKNOWN_LENGTH_MAX, USER_COST,
    UserWords, category,
};
use crate::plugins::morpheme::{Morpheme, first_korean_tag};
use crate::plugins::{Stretches, buffered, slice};
use crate::section::Section;
use crate::token::Word;
use icu_properties::CodePointMapData;
use icu_properties::props::{GeneralCategory, Script};
use std::sync::Arc;
use tandem_common::{Error, Result, budget};

/// What a suffix costs more after a space.
const SPACE_PENALTY: i32 = 3_000;
/// The context ids of a noun: on the left, and on the right by whether it ends in hangul, and with
/// a consonant.
const NOUN_LEFT: u16 = 1_781;
const NOUN_RIGHT: u16 = 3_533;
const NOUN_RIGHT_AFTER_VOWEL: u16 = 3_534;
const NOUN_RIGHT_AFTER_CONSONANT: u16 = 3_535;

/// What becomes of a word that has parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Decompound {
    /// It stays whole.
    None,
    /// Its parts replace it.
    Discard,
    /// Its parts follow it.
    Mixed,
}

/// The settings of the tokenizer.
#[derive(Debug)]
pub(in crate::plugins) struct Korean {
    pub(super) dictionary: &'static Dictionary,
    pub(super) user: UserWords<Arc<Morpheme>>,
    pub(super) decompound: Decompound,
    pub(super) discards_punctuation: bool,
}

/// Parses lines of a noun and, for a compound, its parts.
pub(super) fn user_dictionary(section: &Section<'_>) -> Result<UserWords<Arc<Morpheme>>> {
    mecab::parse_user_rules(section, parse_nouns)
}

fn parse_nouns(lines: &[String]) -> Result<UserWords<Arc<Morpheme>>> {
    let mut words = Vec::new();
    for line in lines {
        budget::spend(16);
        let mut columns = line
            .split('#')
            .next()
            .unwrap_or_default()
            .split_ascii_whitespace();
        let Some(noun) = columns.next() else { continue };
        // Only the lengths of the parts count, so they need no escapes among the features.
        let lengths: Vec<usize> = columns.map(|part| part.chars().count()).collect();
        if lengths.iter().sum::<usize>() > noun.chars().count() {
            return Err(Error::illegal_argument(format!(
                "Illegal user dictionary entry {line} - the segmentation is bigger than the surface form ({noun})"
            )));
        }
        let mut letters = noun
            .chars()
            .map(|letter| if ",+/*".contains(letter) { '_' } else { letter });
        let parts: Vec<String> = lengths
            .iter()
            .map(|length| {
                letters
                    .by_ref()
                    .take(*length)
                    .chain("/NNG".chars())
                    .collect()
            })
            .collect();
        let features = if parts.is_empty() {
            "NNG".to_owned()
        } else {
            format!("NNG,*,*,*,Compound,*,*,{}", parts.join("+"))
        };
        words.push((noun.to_owned(), Morpheme::korean(noun, features)));
    }
    Ok(UserWords::new(words))
}

fn is_punctuation(letter: char) -> bool {
    // The letter araea is used as a middle dot.
    letter == '\u{318D}' || mecab::is_punctuation(letter)
}

/// The script of a character; `None` if it fits any.
fn script_of(letter: char) -> Option<Script> {
    let script = if letter > '\u{FFFF}' {
        Script::Unknown
    } else {
        CodePointMapData::<Script>::new().get(letter)
    };
    (script != Script::Common && script != Script::Inherited).then_some(script)
}

fn user_entry(word: &str, id: usize) -> Entry {
    let right = match word.chars().next_back() {
        Some(last @ '가'..='힣') if (u32::from(last) - u32::from('가')).is_multiple_of(28) => {
            NOUN_RIGHT_AFTER_VOWEL
        }
        Some('가'..='힣') => NOUN_RIGHT_AFTER_CONSONANT,
        _ => NOUN_RIGHT,
    };
    Entry {
        left: NOUN_LEFT,
        right,
        cost: USER_COST,
        origin: Origin::User,
        id,
    }
}

impl Tokenizer for Korean {
    fn start(&self) -> Box<dyn Cut + '_> {
        buffered(Reading {
            settings: self,
            lattice: Lattice::new(self.dictionary),
        })
    }

    fn growth(&self, _bytes: f64) -> f64 {
        2.0
    }
}

struct Reading<'t> {
    settings: &'t Korean,
    lattice: Lattice,
}

impl Stretches for Reading<'_> {
    fn fill(&mut self, text: &str, out: &mut Queue) -> bool {
        let Reading { settings, lattice } = self;
        let mut user_until = 0;
        let Some(stretch) = lattice.advance(text, |lattice, at| {
            settings.extend(lattice, text, at, &mut user_until)
        }) else {
            return false;
        };
        let backwards: Vec<Node> =
            std::iter::successors(Some(stretch.last), |node| lattice.before(node)).collect();
        backwards
            .iter()
            .rev()
            .for_each(|node| settings.push_tokens(text, node, out));
        true
    }
}

impl Korean {
    /// Adds the words that follow `from`, after one space at most. `user_until` is the farthest end
    /// of a user's word.
    fn extend(
        &self,
        lattice: &mut Lattice,
        text: &str,
        from: usize,
        user_until: &mut usize,
    ) -> usize {
        let rest = text.get(from..).unwrap_or_default();
        let after_space =
            rest.strip_prefix(|letter| category(letter) == GeneralCategory::SpaceSeparator);
        let rest = after_space.filter(|rest| !rest.is_empty()).unwrap_or(rest);
        let start = text.len() - rest.len();
        let Some(first) = rest.chars().next() else {
            return text.len();
        };
        let mut add = |length: usize, entry: Entry| {
            let is_torn_off = start > from
                && entry.origin == Origin::Known
                && is_suffix(first_korean_tag(self.dictionary.features(entry)));
            lattice.add(
                from,
                (start, start + length),
                entry,
                if is_torn_off { SPACE_PENALTY } else { 0 },
            );
        };
        let longest = self.user.prefixes(rest).pop();
        let mut is_known = longest.is_some();
        match longest {
            Some((length, id)) if start + length > *user_until => {
                *user_until = start + length;
                add(length, user_entry(&rest[..length], id));
            }
            Some(_) => {}
            None => self.dictionary.prefixes(rest, |length, entry| {
                is_known = true;
                add(length, entry);
            }),
        }
        if !is_known || self.dictionary.class(first).invokes {
            let (length, class) = self.unknown_word(rest, first);
            self.dictionary
                .unknown_entries(class)
                .iter()
                .for_each(|entry| add(length, *entry));
        }
        start + first.len_utf8()
    }

    /// Returns the length and class of the unknown word that `text` begins with: letters of one
    /// script, digits, or punctuation.
    fn unknown_word(&self, text: &str, first: char) -> (usize, Class) {
        let sort = |letter: char| {
            (
                is_punctuation(letter),
                category(letter) == GeneralCategory::DecimalNumber,
            )
        };
        let mut length = first.len_utf8();
        let mut class = self.dictionary.class(first);
        let mut script = script_of(first);
        let first_sort = sort(first);
        for letter in text
            .chars()
            .take(if class.groups { UNKNOWN_LENGTH_MAX } else { 1 })
            .skip(1)
        {
            let its_script = script_of(letter);
            let its_class = self.dictionary.class(letter);
            let fits = script.is_none()
                || its_script.is_none()
                || script == its_script
                || category(letter) == GeneralCategory::NonspacingMark;
            if !fits || sort(letter) != first_sort || !its_class.groups {
                break;
            }
            length += letter.len_utf8();
            if script.is_none() && its_script.is_some() {
                (script, class) = (its_script, its_class);
            }
        }
        budget::spend(length / 4);
        (length, class)
    }

    fn push_tokens(&self, text: &str, node: &Node, out: &mut Queue) {
        if !self.discards_punctuation && node.from < node.start {
            out.push_back(Word {
                morpheme: Some(Morpheme::korean(" ", "SP")),
                ..slice(text, node.from, node.start)
            });
        }
        let whole = slice(text, node.start, node.end);
        let of_user = if node.entry.origin == Origin::User {
            self.user.get(node.entry.id).cloned()
        } else {
            None
        };
        let morpheme = of_user
            .unwrap_or_else(|| Morpheme::korean(&whole.text, self.dictionary.features(node.entry)));
        let mut parts = if self.decompound == Decompound::None {
            Vec::new()
        } else {
            parts_of(text, &whole, &morpheme)
        };
        let whole = Word {
            morpheme: Some(morpheme),
            length: parts.len().max(1),
            ..whole
        };
        match parts.first_mut() {
            None if self.discards_punctuation && whole.text.starts_with(is_punctuation) => {}
            None => out.push_back(whole),
            Some(first) if self.decompound == Decompound::Mixed => {
                first.increment = 0;
                out.push_back(whole);
            }
            Some(_) => {}
        }
        out.extend(parts);
    }
}

/// Returns the parts of a word. Only those of a compound have offsets of their own, which Lucene
/// counts from its end.
fn parts_of(text: &str, whole: &Word, morpheme: &Morpheme) -> Vec<Word> {
    let mut letters = whole.text.chars();
    let part = |(listed, tag): (&str, &str)| {
        let is_inflected = morpheme.korean_type() == Some("Inflect");
        let text: String = if is_inflected {
            listed.to_owned()
        } else {
            letters.by_ref().take(listed.chars().count()).collect()
        };
        Word {
            morpheme: Some(Morpheme::korean(&text, tag.to_owned())),
            ..whole.with_text(text)
        }
    };
    let mut parts: Vec<Word> = morpheme
        .parts()
        .map(part)
        .filter(|part| !part.text.is_empty())
        .collect();
    if morpheme.korean_type() == Some("Compound") {
        let mut end = whole.end;
        for part in parts.iter_mut().rev() {
            let before = text.get(whole.start..end).unwrap_or_default().chars().rev();
            let start = end
                - before
                    .take(part.text.chars().count())
                    .map(char::len_utf8)
                    .sum::<usize>();
            (part.start, part.end, end) = (start, end, start);
        }
    }
    parts
}
