//! The Beider-Morse encoder. rphonetic has one too, but where a name has too many pronunciations it
//! keeps others than Lucene does.

use super::beider_morse_rules::{ANY, Languages, NameRules, Phoneme, Rule};
use crate::plugins::dictionaries::{BEIDER_MORSE, Loaded};
use crate::section::Section;
use std::collections::BTreeMap;
use tandem_common::{Error, Result, budget};

/// The most pronunciations that one stage makes of one text.
const PHONEMES_MAX: usize = 20;
/// A generic name is read both without these words and joined with them. The other types drop
/// theirs.
const GENERIC_PREFIXES: &str = "da dal de del dela della des di do dos du van von";

/// The types of names, each with the start of its files and the words that it drops.
const NAME_TYPES: [(&str, &str, &str); 3] = [
    ("generic", "gen", ""),
    ("ashkenazi", "ash", "bar ben da de van von"),
    (
        "sephardic",
        "sep",
        "al el da dal de del dela della des di do dos du van von",
    ),
];
static RULES: [Loaded<NameRules>; 3] = [Loaded::new(), Loaded::new(), Loaded::new()];

/// The settings of the encoder.
pub(super) struct BeiderMorse {
    rules: &'static NameRules,
    name_type: (&'static str, &'static str, &'static str),
    /// `approx` or `exact`.
    rule_type: String,
    /// `None` to guess them.
    languages: Option<Languages>,
}

impl std::fmt::Debug for BeiderMorse {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("BeiderMorse")
    }
}

impl Rule {
    fn fits(&self, text: &str, at: usize) -> bool {
        text[at..].strip_prefix(&self.letters).is_some_and(|after| {
            self.right
                .as_ref()
                .is_none_or(|right| right.is_match(after))
                && self
                    .left
                    .as_ref()
                    .is_none_or(|left| left.is_match(&text[..at]))
        })
    }
}

impl BeiderMorse {
    pub(super) fn read(section: &Section<'_>) -> Result<Self> {
        let refused = |what: &str, value: &str| {
            Error::illegal_argument(format!(
                "No matching {what} [{value}] for beider morse encoder"
            ))
        };
        let rule_type = section.text("rule_type").unwrap_or("approx");
        let name_type = section.text("name_type").unwrap_or("generic");
        if !matches!(rule_type.to_lowercase().as_str(), "approx" | "exact") {
            return Err(refused("rule type", rule_type));
        }
        let found = NAME_TYPES
            .into_iter()
            .zip(&RULES)
            .find(|((name, ..), _)| name.eq_ignore_ascii_case(name_type));
        let (name_type, loaded) = found.ok_or_else(|| refused("name type", name_type))?;
        let rules = loaded.get(&BEIDER_MORSE, |folder| NameRules::load(folder, name_type.1))?;
        let named = section
            .list("languageset")
            .filter(|names| !names.is_empty());
        let languages = named
            .as_ref()
            .map(|names| rules.set(names.iter().map(String::as_str)) & rules.listed());
        if languages == Some(0) {
            return Err(refused("language", &named.unwrap_or_default().join(", ")));
        }
        Ok(BeiderMorse {
            rules,
            name_type,
            rule_type: rule_type.to_lowercase(),
            languages,
        })
    }

    pub(super) fn encode(&self, text: &str) -> Vec<String> {
        let mut pending = vec![(text.to_lowercase(), self.languages)];
        let mut codes = Vec::new();
        while let Some((text, languages)) = pending.pop() {
            budget::spend(text.len());
            let spaced = text.replace('-', " ");
            let name = spaced.trim();
            let after_word = name
                .split_once(' ')
                .filter(|(first, _)| GENERIC_PREFIXES.split(' ').any(|prefix| prefix == *first));
            let is_generic = self.name_type.0 == "generic";
            let prefixed = if is_generic {
                name.strip_prefix("d'")
                    .map(|rest| ("d", rest))
                    .or(after_word)
            } else {
                None
            };
            match prefixed {
                Some((prefix, rest)) => {
                    pending.extend([(format!("{prefix}{rest}"), None), (rest.to_owned(), None)])
                }
                None => {
                    codes.extend(self.codes(name, languages.unwrap_or_else(|| self.guess(&text))))
                }
            }
        }
        codes
    }

    fn guess(&self, text: &str) -> Languages {
        let hints = self
            .rules
            .hints
            .iter()
            .filter(|(pattern, _)| pattern.is_match(text));
        Some(hints.fold(self.rules.listed(), |languages, (_, possible)| {
            languages & possible
        }))
        .filter(|languages| *languages != 0)
        .unwrap_or(ANY)
    }

    fn codes(&self, name: &str, languages: Languages) -> Vec<String> {
        let (kind, _, dropped) = self.name_type;
        let words = name.split_ascii_whitespace().map(|word| {
            if kind == "sephardic" {
                word.rsplit('\'')
                    .find(|part| !part.is_empty())
                    .unwrap_or(word)
            } else {
                word
            }
        });
        let name = words
            .filter(|word| !dropped.split(' ').any(|prefix| prefix == *word))
            .collect::<Vec<_>>()
            .join(" ");
        let language = self.rules.name_of(languages);
        let mut phonemes = self.apply(&format!("rules_{language}"), &(name, languages), |_, _| {});
        for file in ["common", language].map(|stage| format!("{}_{stage}", self.rule_type)) {
            if self
                .rules
                .files
                .get(&file)
                .is_none_or(|rules| rules.is_empty())
            {
                continue;
            }
            let mut merged: BTreeMap<String, Languages> = BTreeMap::new();
            for (sound, languages) in phonemes
                .iter()
                .flat_map(|phoneme| self.apply(&file, phoneme, String::push))
            {
                merged
                    .entry(sound)
                    .and_modify(|known| {
                        *known = if *known == ANY {
                            languages
                        } else {
                            *known | languages
                        }
                    })
                    .or_insert(languages);
            }
            phonemes = merged.into_iter().collect();
        }
        phonemes.into_iter().map(|(sound, _)| sound).collect()
    }

    /// Reads a text from left to right with the rules of a file. `unmatched` treats a letter that
    /// no rule fits.
    fn apply(
        &self,
        file: &str,
        (text, languages): &Phoneme,
        unmatched: fn(&mut String, char),
    ) -> Vec<Phoneme> {
        let rules = self.rules.files.get(file);
        let mut phonemes = vec![(String::new(), *languages)];
        let mut at = 0;
        while let Some(letter) = text[at..].chars().next() {
            budget::spend(16);
            let Some(rule) =
                rules.and_then(|rules| rules.get(&letter)?.iter().find(|rule| rule.fits(text, at)))
            else {
                phonemes
                    .iter_mut()
                    .for_each(|(sound, _)| unmatched(sound, letter));
                at += letter.len_utf8();
                continue;
            };
            let pairs = phonemes
                .iter()
                .flat_map(|left| rule.phonemes.iter().map(move |right| (left, right)));
            let possible = pairs
                .filter(|(left, right)| left.1 & right.1 != 0)
                .take(PHONEMES_MAX);
            phonemes = possible
                .map(|(left, right)| (format!("{}{}", left.0, right.0), left.1 & right.1))
                .collect();
            at += rule.letters.len();
        }
        phonemes
    }
}
