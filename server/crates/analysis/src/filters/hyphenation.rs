//! Liang's hyphenation, with patterns in the XML format of Apache FOP.

use encoding_rs::{Encoding, UTF_8};
use quick_xml::Reader;
use quick_xml::events::Event;
use std::collections::HashMap;

/// The patterns of one language.
#[derive(Debug, Default)]
pub(super) struct Hyphenator {
    /// The letters of the language, each with the form that patterns use.
    classes: HashMap<char, char>,
    /// The weight before each letter of a pattern and after its last. The highest weight counts,
    /// and an odd one is a hyphen.
    patterns: HashMap<Vec<char>, Vec<u8>>,
    longest: usize,
    /// Words with their hyphens.
    exceptions: HashMap<Vec<char>, Vec<usize>>,
}

impl Hyphenator {
    pub(super) fn parse(file: &[u8]) -> Result<Hyphenator, String> {
        let text = declared_encoding(file).unwrap_or(UTF_8).decode(file).0;
        // The parser's message quotes the file, which the caller may not be allowed to read.
        let (sections, hyphen) =
            sections(&text).map_err(|_| "it is not well-formed XML".to_owned())?;
        let entries = |name: &str| {
            sections
                .get(name)
                .into_iter()
                .flat_map(|text| text.split_whitespace())
        };
        let mut hyphenator = Hyphenator::default();
        for class in entries("classes") {
            hyphenator
                .classes
                .extend(class.chars().zip(class.chars().take(1).cycle()));
        }
        for pattern in entries("patterns") {
            let mut letters = Vec::new();
            let mut weights = vec![0];
            for letter in pattern.chars() {
                if letter.is_ascii_digit() {
                    weights[letters.len()] = letter as u8 - b'0';
                } else {
                    letters.push(letter);
                    weights.push(0);
                }
            }
            hyphenator.longest = hyphenator.longest.max(letters.len());
            hyphenator.patterns.insert(letters, weights);
        }
        for exception in entries("exceptions") {
            let mut letters = Vec::new();
            let mut hyphens = Vec::new();
            for syllable in exception.split(hyphen) {
                letters.extend(syllable.chars());
                hyphens.push(letters.len());
            }
            hyphens.retain(|at| *at > 0 && at + 1 < letters.len());
            hyphenator.exceptions.insert(letters, hyphens);
        }
        if hyphenator.patterns.is_empty() {
            Err("there are no patterns".to_owned())
        } else {
            Ok(hyphenator)
        }
    }

    /// Returns the bounds of the syllables of a word, in characters; none unless it has several.
    /// Other characters than letters may only stand at its ends.
    pub(super) fn syllables(&self, word: &str) -> Vec<usize> {
        let is_other = |letter: char| !self.classes.contains_key(&letter);
        let skipped = word.chars().take_while(|letter| is_other(*letter)).count();
        let letters: Option<Vec<char>> = word
            .trim_matches(is_other)
            .chars()
            .map(|letter| self.classes.get(&letter).copied())
            .collect();
        let letters = letters.unwrap_or_default();
        let hyphens = self
            .exceptions
            .get(&letters)
            .cloned()
            .unwrap_or_else(|| self.hyphens(&letters));
        if hyphens.is_empty() {
            return hyphens;
        }
        // As in Lucene, the outer bounds are not moved past the skipped characters.
        [0].into_iter()
            .chain(hyphens.into_iter().map(|at| at + skipped))
            .chain([letters.len()])
            .collect()
    }

    fn hyphens(&self, letters: &[char]) -> Vec<usize> {
        let marked = [&['.'][..], letters, &['.'][..]].concat();
        let mut highest = vec![0_u8; marked.len() + 1];
        for start in 0..marked.len() {
            let pieces = (1..=self.longest).map_while(|length| marked.get(start..start + length));
            for weights in pieces.filter_map(|piece| self.patterns.get(piece)) {
                highest[start..]
                    .iter_mut()
                    .zip(weights)
                    .for_each(|(known, weight)| *known = (*known).max(*weight));
            }
        }
        (1..letters.len())
            .filter(|at| highest[at + 1] % 2 == 1)
            .collect()
    }
}

fn declared_encoding(file: &[u8]) -> Option<&'static Encoding> {
    let Ok(Event::Decl(declaration)) = Reader::from_reader(file).read_event() else {
        return None;
    };
    Encoding::for_label(&declaration.encoding()?.ok()?)
}

/// Returns the text within each element, and the character that marks hyphens in exceptions.
fn sections(xml: &str) -> quick_xml::Result<(HashMap<String, String>, char)> {
    let mut reader = Reader::from_str(xml);
    let mut sections = HashMap::<String, String>::new();
    let mut hyphen = '-';
    let mut open = String::new();
    loop {
        let text = match reader.read_event()? {
            Event::Eof => return Ok((sections, hyphen)),
            Event::Start(element) | Event::Empty(element) => {
                match element.name().as_ref() {
                    b"hyphen-char" => {
                        let value = element.try_get_attribute("value")?;
                        hyphen = value
                            .and_then(|value| String::from_utf8_lossy(&value.value).chars().next())
                            .unwrap_or(hyphen);
                    }
                    b"hyphen" => sections.entry(open.clone()).or_default().push(hyphen),
                    name => open = String::from_utf8_lossy(name).into_owned(),
                }
                continue;
            }
            Event::Text(text) => text.decode()?.into_owned(),
            Event::CData(text) => text.decode()?.into_owned(),
            Event::GeneralRef(name) => {
                quick_xml::escape::unescape(&format!("&{};", name.decode()?))?.into_owned()
            }
            _ => continue,
        };
        sections.entry(open.clone()).or_default().push_str(&text);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_highest_weight_between_two_letters_decides() {
        let file = b"<?xml version='1.0' encoding='iso-8859-1'?><hyphenation-info><hyphen-char value='='/>\
            <classes>aA bB \xe4\xc4</classes><exceptions>bab=ab</exceptions><patterns>1b <!-- a1 --> &#228;2b 2b.</patterns></hyphenation-info>";
        let hyphenator = Hyphenator::parse(file).unwrap();
        for (word, expected) in [
            ("ABABA", &[0, 1, 3, 5][..]),
            ("\u{c4}baba", &[0, 3, 5]),
            ("abab", &[0, 1, 4]),
            ("babab", &[0, 3, 5]),
            ("ab-aba", &[]),
            ("", &[]),
        ] {
            assert_eq!(hyphenator.syllables(word), expected, "{word}");
        }
        assert!(Hyphenator::parse(b"a1b").is_err());
    }
}
