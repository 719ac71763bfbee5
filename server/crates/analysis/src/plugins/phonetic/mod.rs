//! The `phonetic` filter: replaces a token with codes for how it sounds.

mod beider_morse;
mod beider_morse_rules;
mod koelner;

use super::unless_it_panics;
use crate::chain::{Expander, ExpanderFactory, Queue};
use crate::section::Section;
use crate::token::Word;
use beider_morse::BeiderMorse;
use rphonetic::{
    Caverphone1, Caverphone2, Cologne, DaitchMokotoffSoundex, DoubleMetaphone, Encoder, Metaphone,
    Nysiis, RefinedSoundex, Soundex,
};
use std::sync::LazyLock;
use tandem_common::{Error, Result, budget};

/// A longer token is no name, and is left as it is. Some encoders branch at every letter.
const ENCODED_BYTES_MAX: usize = 255;

static DAITCH_MOKOTOFF: LazyLock<DaitchMokotoffSoundex> =
    LazyLock::new(|| budget::unstoppable(DaitchMokotoffSoundex::default));

#[derive(Debug)]
enum Codes {
    One(fn(&str) -> String),
    DoubleMetaphone(DoubleMetaphone),
    DaitchMokotoff,
    BeiderMorse(BeiderMorse),
}

/// The settings of the filter.
#[derive(Debug)]
pub(super) struct Phonetic {
    codes: Codes,
    keeps_original: bool,
}

impl Phonetic {
    pub(super) fn read(section: &Section<'_>) -> Result<Self> {
        let name = section.text("encoder").unwrap_or("metaphone");
        let mut keeps_original = !section.flag("replace", true)?;
        let codes = match name.to_lowercase().as_str() {
            "metaphone" => Codes::One(metaphone),
            "soundex" => Codes::One(soundex),
            "refined_soundex" | "refinedsoundex" => Codes::One(refined_soundex),
            "caverphone1" => Codes::One(|text| Caverphone1.encode(&ascii_letters(text))),
            "caverphone" | "caverphone2" => {
                Codes::One(|text| Caverphone2.encode(&ascii_letters(text)))
            }
            "cologne" => Codes::One(|text| Cologne.encode(text)),
            "nysiis" => Codes::One(nysiis),
            "koelnerphonetik" => Codes::One(|text| koelner::POSTEL.encode(text)),
            "haasephonetik" => Codes::One(|text| koelner::HAASE.encode(text)),
            "daitch_mokotoff" => Codes::DaitchMokotoff,
            "double_metaphone" | "doublemetaphone" => match section.count("max_code_len", 4)? {
                0 => {
                    return Err(Error::illegal_argument(
                        "[max_code_len] must be greater than zero",
                    ));
                }
                length => Codes::DoubleMetaphone(DoubleMetaphone::new(Some(
                    length.min(2 * ENCODED_BYTES_MAX),
                ))),
            },
            "bm" | "beider_morse" | "beidermorse" => {
                keeps_original = false;
                Codes::BeiderMorse(BeiderMorse::read(section)?)
            }
            _ => {
                return Err(Error::illegal_argument(format!(
                    "unknown encoder [{name}] for phonetic token filter"
                )));
            }
        };
        Ok(Phonetic {
            codes,
            keeps_original,
        })
    }

    fn encode(&self, text: &str) -> Vec<String> {
        let mut codes = match &self.codes {
            Codes::One(encode) => Some(encode(text))
                .filter(|code| code != text)
                .into_iter()
                .collect(),
            Codes::DoubleMetaphone(encoder) => {
                let both = encoder.double_metaphone(&upper_ascii(
                    &text.to_uppercase().replace('Ç', "S").replace('Ñ', "N"),
                ));
                let mut codes = if both.primary() == text {
                    Vec::new()
                } else {
                    vec![both.primary(), both.alternate()]
                };
                codes.dedup();
                codes
            }
            Codes::DaitchMokotoff => DAITCH_MOKOTOFF.inner_soundex(text, true),
            Codes::BeiderMorse(encoder) => encoder.encode(text),
        };
        codes.retain(|code| !code.is_empty());
        codes
    }
}

/// The encoders for English index bytes, so every other character becomes one that no rule names.
fn upper_ascii(text: &str) -> String {
    text.to_uppercase()
        .chars()
        .map(|letter| if letter.is_ascii() { letter } else { '#' })
        .collect()
}

fn ascii_letters(text: &str) -> String {
    text.to_lowercase()
        .chars()
        .filter(char::is_ascii_lowercase)
        .collect()
}

fn upper_letters(text: &str) -> String {
    text.chars()
        .filter(|letter| crate::charset::is_letter(*letter))
        .flat_map(char::to_uppercase)
        .collect()
}

fn metaphone(text: &str) -> String {
    if text.chars().count() == 1 {
        text.to_uppercase()
    } else {
        Metaphone::default().encode(&upper_ascii(text))
    }
}

/// There is no code if a letter beyond ASCII comes before the code is full.
fn soundex(text: &str) -> String {
    let letters = upper_letters(text);
    let ascii = letters
        .split(|letter: char| !letter.is_ascii())
        .next()
        .unwrap_or_default();
    Some(Soundex::default().encode(ascii))
        .filter(|code| ascii.len() == letters.len() || !code.ends_with('0'))
        .unwrap_or_default()
}

/// The first letter is kept, whichever it is. Others beyond ASCII have no code, but part equal
/// ones.
fn refined_soundex(text: &str) -> String {
    let letters = upper_letters(text);
    let codes = letters
        .split(|letter: char| !letter.is_ascii())
        .map(|ascii| {
            RefinedSoundex::default()
                .encode(ascii)
                .chars()
                .skip(1)
                .collect::<String>()
        });
    letters
        .chars()
        .take(1)
        .map(String::from)
        .chain(codes)
        .collect()
}

/// The encoder's own limit of six counts bytes.
fn nysiis(text: &str) -> String {
    Nysiis::new(false)
        .encode(&upper_letters(text))
        .chars()
        .take(6)
        .collect()
}

impl ExpanderFactory for Phonetic {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(self)
    }

    fn growth(&self, _bytes: f64) -> f64 {
        if matches!(self.codes, Codes::DoubleMetaphone(_)) {
            4.0
        } else {
            64.0
        }
    }
}

impl Expander for &Phonetic {
    fn push(&mut self, word: Word, out: &mut Queue) {
        if word.text.is_empty() || word.text.len() > ENCODED_BYTES_MAX {
            return out.push_back(word);
        }
        budget::spend(4 * word.text.len());
        let mut texts = unless_it_panics(|| self.encode(&word.text)).unwrap_or_default();
        if self.keeps_original || texts.is_empty() {
            // Lucene's filter for single codes puts the code first, and its others the original.
            texts.insert(
                if matches!(self.codes, Codes::One(_)) {
                    texts.len()
                } else {
                    0
                },
                word.text.clone(),
            );
        }
        for (number, text) in texts.into_iter().enumerate() {
            out.push_back(Word {
                increment: if number == 0 { word.increment } else { 0 },
                ..word.with_text(text)
            });
        }
    }
}
