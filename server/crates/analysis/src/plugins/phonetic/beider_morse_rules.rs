//! Reads the rule files of Beider-Morse, in the format of Apache Commons Codec.

use crate::word_files::Unusable;
use regex::Regex;
use std::collections::HashMap;
use std::path::Path;
use tandem_common::outside::bounded_fs;

/// A set of languages, one bit each.
pub(super) type Languages = u64;
pub(super) const ANY: Languages = Languages::MAX;

/// A pronunciation, and the languages that have it.
pub(super) type Phoneme = (String, Languages);

/// Letters, and what they may sound like between a context on the left and one on the right.
#[derive(Clone)]
pub(super) struct Rule {
    pub(super) letters: String,
    pub(super) left: Option<Regex>,
    pub(super) right: Option<Regex>,
    pub(super) phonemes: Vec<Phoneme>,
}

/// Rules by their first letter, in the order in which they are tried.
pub(super) type Rules = HashMap<char, Vec<Rule>>;

/// All rules for one type of names.
#[derive(Default)]
pub(super) struct NameRules {
    /// The languages by bit. Rules may name more than the first `listed`.
    names: Vec<String>,
    listed: usize,
    /// Patterns, each with the languages that a name can be in if it has the pattern.
    pub(super) hints: Vec<(Regex, Languages)>,
    /// By the rest of the file's name, such as `approx_german`.
    pub(super) files: HashMap<String, Rules>,
}

/// Returns the words of each line, without comments and quotes.
fn rows(folder: &Path, name: &str) -> Result<Vec<Vec<String>>, Unusable> {
    let bytes = bounded_fs::read(&folder.join(format!("{name}.txt")))?;
    let mut rows = Vec::new();
    let mut is_comment = false;
    for line in String::from_utf8_lossy(&bytes).lines().map(str::trim) {
        if is_comment || line.starts_with("/*") {
            is_comment = !line.ends_with("*/");
            continue;
        }
        let unquoted = |word: &str| {
            word.strip_prefix('"')
                .and_then(|rest| rest.strip_suffix('"'))
                .unwrap_or(word)
                .to_owned()
        };
        let words: Vec<String> = line
            .split("//")
            .next()
            .unwrap_or_default()
            .split_ascii_whitespace()
            .map(unquoted)
            .collect();
        if !words.is_empty() {
            rows.push(words);
        }
    }
    Ok(rows)
}

struct Reader<'p> {
    folder: &'p Path,
    rules: NameRules,
    /// Thousands of rules share a few hundred contexts.
    compiled: HashMap<String, Regex>,
}

impl Reader<'_> {
    fn regex(&mut self, pattern: String) -> Result<Regex, String> {
        if let Some(known) = self.compiled.get(&pattern) {
            return Ok(known.clone());
        }
        let regex = Regex::new(&pattern).map_err(|error| error.to_string())?;
        Ok(self.compiled.entry(pattern).or_insert(regex).clone())
    }

    fn languages(&mut self, list: &str) -> Languages {
        for name in list.split('+') {
            if !self.rules.names.iter().any(|known| known == name) {
                self.rules.names.push(name.to_owned());
            }
        }
        self.rules.set(list.split('+'))
    }

    fn phonemes(&mut self, text: &str) -> Vec<Phoneme> {
        let mut all: Vec<&str> = text
            .strip_prefix('(')
            .and_then(|rest| rest.strip_suffix(')'))
            .unwrap_or(text)
            .split('|')
            .collect();
        if all.len() > 1 && all[0].is_empty() {
            all.push("");
        }
        let phoneme = |one: &str| match one.strip_suffix(']').and_then(|rest| rest.split_once('['))
        {
            Some((sound, languages)) => (sound.to_owned(), self.languages(languages)),
            None => (one.to_owned(), ANY),
        };
        all.into_iter().map(phoneme).collect()
    }

    /// The rules of an included file replace those before it that have the same first letter.
    fn file(&mut self, name: &str, includes_left: usize) -> Result<Rules, Unusable> {
        let mut rules = Rules::new();
        for row in rows(self.folder, name)? {
            match row.as_slice() {
                [include, other] if include == "#include" && includes_left > 0 => {
                    rules.extend(self.file(other, includes_left - 1)?)
                }
                [letters, left, right, phonemes] if !letters.is_empty() => {
                    let left = (!left.is_empty())
                        .then(|| self.regex(format!("{left}$")))
                        .transpose()?;
                    let right = (!right.is_empty())
                        .then(|| self.regex(format!("^{right}")))
                        .transpose()?;
                    let rule = Rule {
                        letters: letters.clone(),
                        left,
                        right,
                        phonemes: self.phonemes(phonemes),
                    };
                    rules
                        .entry(letters.chars().next().unwrap_or_default())
                        .or_default()
                        .push(rule);
                }
                _ => return Err(format!("[{name}.txt] has the line [{}]", row.join(" ")).into()),
            }
        }
        Ok(rules)
    }
}

impl NameRules {
    /// Reads the files whose names begin with `kind`: `gen`, `ash` or `sep`.
    pub(super) fn load(folder: &Path, kind: &str) -> Result<Self, Unusable> {
        let names: Vec<String> = rows(folder, &format!("{kind}_languages"))?.concat();
        let rules = NameRules {
            names: names.clone(),
            listed: names.len(),
            ..NameRules::default()
        };
        let mut reader = Reader {
            folder,
            rules,
            compiled: HashMap::new(),
        };
        for row in rows(folder, &format!("{kind}_lang"))? {
            let [pattern, languages, accepts] = row.as_slice() else {
                return Err(format!("[{kind}_lang.txt] is malformed").into());
            };
            let pattern = reader.regex(pattern.clone())?;
            let languages = reader.languages(languages);
            reader.rules.hints.push((
                pattern,
                if accepts == "true" {
                    languages
                } else {
                    !languages
                },
            ));
        }
        let of_languages = names
            .iter()
            .flat_map(|name| ["rules", "approx", "exact"].map(|stage| format!("{stage}_{name}")));
        for file in of_languages.chain(["approx_common", "exact_common"].map(str::to_owned)) {
            let rules = reader.file(&format!("{kind}_{file}"), 4)?;
            reader.rules.files.insert(file, rules);
        }
        Ok(reader.rules)
    }

    pub(super) fn set<'n>(&self, names: impl Iterator<Item = &'n str>) -> Languages {
        let bits = names.filter_map(|name| {
            self.names
                .iter()
                .zip(0..Languages::BITS)
                .find(|(known, _)| *known == name)
        });
        bits.fold(0, |set, (_, bit)| set | (1 << bit))
    }

    /// The languages that have rules.
    pub(super) fn listed(&self) -> Languages {
        self.set(self.names.iter().take(self.listed).map(String::as_str))
    }

    /// The language whose rules a name in one of these languages is read with.
    pub(super) fn name_of(&self, languages: Languages) -> &str {
        if !languages.is_power_of_two() {
            return "any";
        }
        self.names
            .get(languages.trailing_zeros() as usize)
            .map_or("any", String::as_str)
    }
}
