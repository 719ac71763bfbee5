//! The roots of a Hunspell dictionary, from its `.dic` files.

use super::affixes::{Affixes, Flag, alias};
use encoding_rs::{Encoding, WINDOWS_1252};
use smallvec::SmallVec;
use std::collections::HashMap;

/// One entry. A word that has several meanings has several.
#[derive(Clone)]
pub(super) struct Root {
    flags: Box<[Flag]>,
    /// The field `st:`, which gives the stem of an irregular form.
    pub(super) stem: Option<Box<str>>,
}

impl Root {
    pub(super) fn has(&self, flag: Option<Flag>) -> bool {
        flag.is_some_and(|flag| self.flags.contains(&flag))
    }
}

/// The roots with the rules that inflect them.
pub(super) struct Dictionary {
    pub(super) affixes: Affixes,
    pub(super) roots: HashMap<Box<str>, SmallVec<[Root; 1]>>,
}

impl std::fmt::Debug for Dictionary {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "Dictionary({} roots)", self.roots.len())
    }
}

/// How a word is capitalized.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Case {
    Lower,
    Title,
    Upper,
    Mixed,
}

impl Case {
    pub(super) fn of(word: &str) -> Case {
        // `ß` has no capital of one letter, so it is at home in uppercase words.
        let has_lower = word
            .chars()
            .any(|letter| letter.is_lowercase() && letter != 'ß');
        match (
            word.starts_with(char::is_uppercase),
            word.chars().skip(1).any(char::is_uppercase),
            has_lower,
        ) {
            (false, false, _) => Case::Lower,
            (_, _, false) => Case::Upper,
            (true, false, true) => Case::Title,
            (_, true, true) => Case::Mixed,
        }
    }
}

impl Dictionary {
    pub(super) fn parse(
        affix_file: &[u8],
        word_files: &[Vec<u8>],
        ignore_case: bool,
    ) -> Result<Dictionary, String> {
        let encoding = encoding_of(affix_file)?;
        let affixes = Affixes::parse(&encoding.decode(affix_file).0, ignore_case)?;
        let mut roots: HashMap<Box<str>, SmallVec<[Root; 1]>> = HashMap::new();
        let mut titled: HashMap<Box<str>, SmallVec<[Root; 1]>> = HashMap::new();
        for file in word_files {
            let text = encoding.decode(file).0;
            // The first line is the number of entries.
            for line in text
                .lines()
                .skip(1)
                .filter(|line| !line.is_empty() && !line.starts_with(['#', '/', '\t']))
            {
                let (word, root) = entry(&affixes, line);
                // `IPHONES` is looked up as `Iphones`, and must find `iPhone`.
                let case = Case::of(&word);
                if (case == Case::Mixed || (case == Case::Upper && !root.flags.is_empty()))
                    && !root.has(affixes.forbidden)
                {
                    let mut title = affixes.titled(&word);
                    let first = title.remove(0);
                    title.insert(0, crate::charset::uppercase(first));
                    titled.entry(title.into()).or_default().push(root.clone());
                }
                roots.entry(word.into()).or_default().push(root);
            }
        }
        for (word, entries) in titled {
            roots.entry(word).or_insert(entries);
        }
        Ok(Dictionary { affixes, roots })
    }
}

/// Reads `SET`, which holds for all files of the dictionary.
fn encoding_of(affix_file: &[u8]) -> Result<&'static Encoding, String> {
    let text = String::from_utf8_lossy(affix_file);
    let mut lines = text
        .trim_start_matches('\u{feff}')
        .lines()
        .map(str::split_ascii_whitespace);
    let Some(name) = lines.find_map(|mut line| {
        if line.next()? == "SET" {
            line.next()
        } else {
            None
        }
    }) else {
        return Ok(WINDOWS_1252);
    };
    let label = name
        .trim_start_matches("microsoft-")
        .replace("TIS620-2533", "tis-620");
    Encoding::for_label(label.as_bytes()).ok_or_else(|| format!("unknown encoding [{name}]"))
}

/// Reads a line such as `feet/AB st:foot`.
fn entry(affixes: &Affixes, line: &str) -> (String, Root) {
    // A word may contain spaces, so only a tab or a field such as ` st:` ends it.
    let is_end = |at: &usize| {
        matches!(
            line.as_bytes()[*at..],
            [b'\t', ..] | [b' ', b'a'..=b'z', b'a'..=b'z', b':', ..]
        )
    };
    let (spelled, morphology) = line.split_at((0..line.len()).find(is_end).unwrap_or(line.len()));
    let slash = spelled
        .match_indices('/')
        .map(|(at, _)| at)
        .find(|at| !spelled[..*at].ends_with('\\'));
    let (word, flags) = slash.map_or((spelled, ""), |at| (&spelled[..at], &spelled[at + 1..]));
    let morphology =
        alias(&affixes.morphology_aliases, morphology.trim()).map_or(morphology, String::as_str);
    let stem = morphology
        .split_ascii_whitespace()
        .find_map(|field| field.strip_prefix("st:"))
        .filter(|stem| !stem.is_empty());
    let flags = affixes.flags(flags.split(' ').next().unwrap_or_default());
    (
        affixes.cleaned(&word.replace("\\/", "/")),
        Root {
            flags,
            stem: stem.map(Box::from),
        },
    )
}
