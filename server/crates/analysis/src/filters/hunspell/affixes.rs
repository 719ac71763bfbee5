//! The `.aff` file of a Hunspell dictionary. Directives that only matter for compounds and
//! suggestions are skipped.

use crate::charset::lowercase;
use std::collections::{HashMap, HashSet};

/// Names a group of affix rules, or a property of a root.
pub(super) type Flag = u32;

/// How flags are written (`FLAG`).
#[derive(Clone, Copy, Default)]
enum Notation {
    #[default]
    Letter,
    TwoLetters,
    Number,
}

/// One letter of a condition: a class such as `[^aeiou]`, of which `.` and a plain letter are
/// special cases.
struct Class {
    letters: Box<str>,
    is_negated: bool,
}

/// One prefix or suffix rule.
pub(super) struct Affix {
    pub(super) flag: Flag,
    /// Whether it combines with other affixes.
    pub(super) cross_product: bool,
    /// What it replaces in the root.
    pub(super) strip: Box<str>,
    /// The flags of the word that it makes.
    pub(super) continuation: Box<[Flag]>,
    /// What the root must have at the affix's end, from the outside in.
    condition: Box<[Class]>,
}

impl Affix {
    /// Whether the letters of a root, from the outside in, meet the condition.
    pub(super) fn fits(&self, mut letters: impl Iterator<Item = char>) -> bool {
        self.condition.iter().all(|class| {
            letters
                .next()
                .is_some_and(|letter| class.letters.contains(letter) != class.is_negated)
        })
    }

    pub(super) fn continues_with(&self, flag: Option<Flag>) -> bool {
        flag.is_some_and(|flag| self.continuation.contains(&flag))
    }
}

/// All prefixes, or all suffixes.
#[derive(Default)]
pub(super) struct Side {
    /// By the text that they add.
    pub(super) rules: HashMap<Box<str>, Vec<Affix>>,
    /// The flags that can follow another affix of this side.
    pub(super) second_stage: HashSet<Flag>,
    /// The length of the longest text, in bytes.
    pub(super) longest: usize,
}

/// Replacements, of which the longest that matches applies (`ICONV`, `OCONV`).
#[derive(Default)]
pub(super) struct Conversions(Vec<(String, String)>);

impl Conversions {
    pub(super) fn apply(&self, mut text: &str) -> String {
        let mut out = String::with_capacity(text.len());
        while let Some(first) = text.chars().next() {
            let found = self
                .0
                .iter()
                .filter(|(from, _)| text.starts_with(from.as_str()))
                .max_by_key(|(from, _)| from.len());
            let (length, to) = found.map_or(
                (first.len_utf8(), &text[..first.len_utf8()]),
                |(from, to)| (from.len(), to.as_str()),
            );
            out.push_str(to);
            text = &text[length..];
        }
        out
    }
}

/// The contents of the file.
#[derive(Default)]
pub(super) struct Affixes {
    pub(super) prefixes: Side,
    pub(super) suffixes: Side,
    pub(super) circumfix: Option<Flag>,
    pub(super) need_affix: Option<Flag>,
    pub(super) only_in_compound: Option<Flag>,
    pub(super) forbidden: Option<Flag>,
    /// Whether a word takes two prefixes and one suffix, instead of one prefix and two suffixes.
    pub(super) complex_prefixes: bool,
    /// Whether an affix may replace a whole root.
    pub(super) full_strip: bool,
    /// Whether `SS` may be the capital of `ß`.
    pub(super) sharp_s: bool,
    /// Whether `I` is the capital of the dotless `ı`.
    pub(super) is_turkic: bool,
    pub(super) ignore_case: bool,
    pub(super) output: Conversions,
    /// `AM`: morphological fields that roots refer to by number.
    pub(super) morphology_aliases: Vec<String>,
    /// `AF`: sets of flags that are referred to by number.
    flag_aliases: Vec<Box<[Flag]>>,
    input: Conversions,
    ignored: String,
    notation: Notation,
}

impl Affixes {
    pub(super) fn parse(text: &str, ignore_case: bool) -> Result<Affixes, String> {
        let lines = text
            .lines()
            .map(|line| line.split_ascii_whitespace().collect::<Vec<_>>());
        let lines: Vec<Vec<&str>> = lines
            .filter(|line| line.first().is_some_and(|first| !first.starts_with('#')))
            .collect();
        // The notation also holds for the lines above it.
        let notation = match lines
            .iter()
            .find(|line| line[0] == "FLAG")
            .and_then(|line| line.get(1).copied())
        {
            None | Some("UTF-8") => Notation::Letter,
            Some("long") => Notation::TwoLetters,
            Some("num") => Notation::Number,
            Some(other) => return Err(format!("unknown flag type [{other}]")),
        };
        let mut affixes = Affixes {
            ignore_case,
            notation,
            ..Affixes::default()
        };
        let mut rest = lines.as_slice();
        while let Some((line, below)) = rest.split_first() {
            let count = match line[..] {
                ["PFX" | "SFX", _, _, count, ..] | ["AF" | "AM" | "ICONV" | "OCONV", count, ..] => {
                    count.parse().ok()
                }
                _ => Some(0),
            };
            let malformed = || format!("the table [{}] is malformed", line.join(" "));
            let (table, after) = count
                .and_then(|count| below.split_at_checked(count))
                .ok_or_else(malformed)?;
            affixes.directive(line);
            table
                .iter()
                .try_for_each(|row| affixes.row(line, row))
                .ok_or_else(malformed)?;
            rest = after;
        }
        Ok(affixes)
    }

    fn directive(&mut self, line: &[&str]) {
        let argument = line.get(1).copied().unwrap_or_default();
        let flag = self.written_flags(argument).first().copied();
        match line[0] {
            "CIRCUMFIX" => self.circumfix = flag,
            "NEEDAFFIX" | "PSEUDOROOT" => self.need_affix = flag,
            "ONLYINCOMPOUND" => self.only_in_compound = flag,
            "FORBIDDENWORD" => self.forbidden = flag,
            "COMPLEXPREFIXES" => self.complex_prefixes = true,
            "FULLSTRIP" => self.full_strip = true,
            "CHECKSHARPS" => self.sharp_s = true,
            "LANG" => self.is_turkic = matches!(argument.split('_').next(), Some("tr" | "az")),
            "IGNORE" => argument.clone_into(&mut self.ignored),
            _ => {}
        }
    }

    /// Reads a row of the table that `header` begins.
    fn row(&mut self, header: &[&str], row: &[&str]) -> Option<()> {
        match *row {
            ["AF", flags, ..] => self.flag_aliases.push(self.written_flags(flags)),
            ["AF"] => self.flag_aliases.push(Box::default()),
            ["AM", ..] => self.morphology_aliases.push(row[1..].join(" ")),
            ["ICONV", from, to, ..] => self.input.0.push((from.to_owned(), to.to_owned())),
            ["OCONV", from, to, ..] => self.output.0.push((from.to_owned(), to.to_owned())),
            [kind @ ("PFX" | "SFX"), flag, strip, added, ..] => {
                let (added, continuation) = added.rsplit_once('/').unwrap_or((added, ""));
                let mut condition = classes(
                    row.get(4)
                        .copied()
                        .filter(|condition| *condition != ".")
                        .unwrap_or_default(),
                );
                if kind == "SFX" {
                    condition.reverse();
                }
                let affix = Affix {
                    flag: *self.written_flags(flag).first()?,
                    cross_product: header.get(2) == Some(&"Y"),
                    strip: if strip == "0" { "" } else { strip }.into(),
                    continuation: self.flags(continuation),
                    condition: condition.into(),
                };
                let added = self.cleaned(if added == "0" { "" } else { added });
                let side = if kind == "SFX" {
                    &mut self.suffixes
                } else {
                    &mut self.prefixes
                };
                side.second_stage.extend(affix.continuation.iter().copied());
                side.longest = side.longest.max(added.len());
                side.rules.entry(added.into()).or_default().push(affix);
            }
            _ => return None,
        }
        Some(())
    }

    /// Reads what follows the slash of a root or an affix.
    pub(super) fn flags(&self, text: &str) -> Box<[Flag]> {
        if self.flag_aliases.is_empty() {
            self.written_flags(text)
        } else {
            alias(&self.flag_aliases, text).cloned().unwrap_or_default()
        }
    }

    fn written_flags(&self, text: &str) -> Box<[Flag]> {
        let letters = text.chars().map(Flag::from);
        match self.notation {
            Notation::Letter => letters.collect(),
            Notation::TwoLetters => letters
                .clone()
                .zip(letters.skip(1))
                .step_by(2)
                .map(|(high, low)| (high << 16) | low)
                .collect(),
            Notation::Number => text
                .split(',')
                .filter_map(|number| number.parse().ok())
                .collect(),
        }
    }

    /// Returns a word as it is looked up.
    pub(super) fn cleaned(&self, word: &str) -> String {
        let mut word = word.to_owned();
        word.retain(|letter| !self.ignored.contains(letter));
        if !self.input.0.is_empty() {
            word = self.input.apply(&word);
        }
        if self.ignore_case {
            word.chars().map(|letter| self.folded(letter)).collect()
        } else {
            word
        }
    }

    pub(super) fn folded(&self, letter: char) -> char {
        if self.is_turkic && letter == 'I' {
            'ı'
        } else {
            lowercase(letter)
        }
    }

    /// Returns a word with all letters but the first in lowercase.
    pub(super) fn titled(&self, word: &str) -> String {
        word.chars()
            .take(1)
            .chain(word.chars().skip(1).map(|letter| self.folded(letter)))
            .collect()
    }
}

/// Looks up an alias by its number, which counts from 1.
pub(super) fn alias<'a, T>(aliases: &'a [T], number: &str) -> Option<&'a T> {
    aliases.get(number.parse::<usize>().ok()?.checked_sub(1)?)
}

fn classes(condition: &str) -> Vec<Class> {
    let mut letters = condition.chars();
    let mut classes = Vec::new();
    while let Some(letter) = letters.next() {
        classes.push(match letter {
            '.' => Class {
                letters: Box::default(),
                is_negated: true,
            },
            '[' => {
                let inner: String = letters
                    .by_ref()
                    .take_while(|letter| *letter != ']')
                    .collect();
                Class {
                    letters: inner.strip_prefix('^').unwrap_or(&inner).into(),
                    is_negated: inner.starts_with('^'),
                }
            }
            letter => Class {
                letters: letter.to_string().into(),
                is_negated: false,
            },
        });
    }
    classes
}
