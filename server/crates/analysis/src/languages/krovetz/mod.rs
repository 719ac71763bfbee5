//! The `kstem` filter: Robert Krovetz's stemmer with its own dictionary, which gives the stems of
//! OpenSearch.
//!
//! Suffixes are removed in a fixed order, inflections first, until the word is in the dictionary.
//! Each line of `words.txt` is a word, followed by its root if that is another word, or by `!` if
//! no participle comes from it: "planed" is a form of "plan", not of "plane".

use std::collections::HashMap;
use std::sync::LazyLock;

/// The lengths of the words that are stemmed. Other words are names or codes, and stay unchanged.
const STEMMED_LENGTHS: std::ops::RangeInclusive<usize> = 3..=49;

struct Entry {
    root: &'static str,
    has_participles: bool,
}

static DICTIONARY: LazyLock<HashMap<&'static str, Entry>> = LazyLock::new(|| {
    let entries = include_str!("words.txt")
        .lines()
        .map(|line| match line.split_once(' ') {
            None => (
                line,
                Entry {
                    root: line,
                    has_participles: true,
                },
            ),
            Some((word, "!")) => (
                word,
                Entry {
                    root: word,
                    has_participles: false,
                },
            ),
            Some((word, root)) => (
                word,
                Entry {
                    root,
                    has_participles: true,
                },
            ),
        });
    entries.collect()
});

/// What a step makes of a word.
enum Outcome {
    /// A root from the dictionary, which ends the stemming.
    Root(&'static str),
    /// The word for the next step.
    Guess(String),
}

use Outcome::{Guess, Root};

/// Returns `None` if it leaves the word as it is.
type Step = fn(&str) -> Option<Outcome>;

const STEPS: [Step; 17] = [
    plural,
    |word| participle(word, "ed"),
    |word| participle(word, "ing"),
    ity,
    ness,
    ion,
    agent,
    ly,
    al,
    ive,
    |word| {
        before(word, "ize")
            .and_then(|stem| bare_or(stem, &["e"]))
            .map(Root)
    },
    |word| before(word, "ment").and_then(root).map(Root),
    |word| {
        word.strip_suffix("able")
            .or_else(|| word.strip_suffix("ible"))
            .and_then(|stem| bare_or(stem, &["e", "ate"]))
            .map(Root)
    },
    |word| before(word, "ism").map(|stem| root_or_guess(stem, "")),
    |word| {
        before(word, "ic")
            .and_then(|stem| first_root(stem, &["ical", "y", "e", ""]))
            .map(Root)
    },
    ncy,
    |word| {
        word.strip_suffix("ance")
            .or_else(|| word.strip_suffix("ence"))
            .and_then(|stem| first_root(stem, &["e", ""]))
            .map(Root)
    },
];

/// Stems a lowercase word in place.
pub(super) fn stem(word: &mut String) {
    if !STEMMED_LENGTHS.contains(&word.len()) || !word.bytes().all(|byte| byte.is_ascii_lowercase())
    {
        return;
    }
    if let Some(found) = root(word) {
        return found.clone_into(word);
    }
    for step in STEPS {
        match step(word) {
            Some(Root(found)) => return found.clone_into(word),
            Some(Guess(shorter)) => *word = shorter,
            None => {}
        }
    }
}

fn plural(word: &str) -> Option<Outcome> {
    if let Some(stem) = before(word, "ies") {
        return Some(first_root(stem, &["ie"]).map_or_else(|| root_or_guess(stem, "y"), Root));
    }
    if let Some(stem) = before(word, "es") {
        // "passes" is the plural of "pass", not of "passe".
        let endings: &[&str] = if stem.len() > 1 && !stem.ends_with("ss") {
            &["e", ""]
        } else {
            &[""]
        };
        return Some(first_root(stem, endings).map_or_else(|| root_or_guess(stem, "e"), Root));
    }
    let stem = before(word, "s")
        .filter(|stem| stem.len() > 2 && !stem.ends_with('s') && !stem.ends_with("ou"))?;
    Some(root_or_guess(stem, ""))
}

fn participle(word: &str, ending: &str) -> Option<Outcome> {
    let stem = before(word, ending).filter(|stem| stem.len() > 2)?;
    let is_past = ending == "ed";
    if is_past && let Some(stem) = before(stem, "i") {
        return Some(first_root(stem, &["ie"]).map_or_else(|| root_or_guess(stem, "y"), Root));
    }
    if (0..stem.len()).all(|at| is_consonant(stem, at)) {
        return None;
    }
    let with_e = format!("{stem}e");
    if let Some(found) = regular_root(&with_e).or_else(|| bare_or(stem, &[])) {
        return Some(Root(found));
    }
    if undoubled(stem).is_some()
        || (!is_past && (stem.len() - 2..stem.len()).all(|at| is_consonant(stem, at)))
    {
        return Some(Guess(stem.to_owned()));
    }
    // A word like "unloved" is an adjective.
    if is_past && stem.starts_with("un") {
        None
    } else {
        Some(Guess(with_e))
    }
}

fn ity(word: &str) -> Option<Outcome> {
    let stem = before(word, "ity")?;
    Some(if let Some(found) = first_root(stem, &["", "e"]) {
        Root(found)
    } else if let Some(shorter) = stem.strip_suffix("il") {
        root_or_guess(shorter, "le")
    } else if stem.ends_with("iv") {
        Guess(format!("{stem}e"))
    } else {
        let known = if stem.ends_with("al") {
            None
        } else {
            root(word)
        };
        known.map_or_else(|| Guess(stem.to_owned()), Root)
    })
}

fn ness(word: &str) -> Option<Outcome> {
    let stem = before(word, "ness")?;
    Some(stem.strip_suffix('i').map_or_else(
        || root_or_guess(stem, ""),
        |shorter| root_or_guess(shorter, "y"),
    ))
}

fn ion(word: &str) -> Option<Outcome> {
    const REPLACEMENTS: [(&str, &[&str]); 4] = [
        ("ition", &["e"]),
        ("ation", &["ate", "e", ""]),
        ("ication", &["y"]),
        ("ion", &["e", ""]),
    ];
    if let Some(stem) = before(word, "ization") {
        return Some(root_or_guess(stem, "ize"));
    }
    REPLACEMENTS
        .iter()
        .find_map(|(suffix, endings)| first_root(before(word, suffix)?, endings))
        .map(Root)
}

/// The suffixes "er" and "or".
fn agent(word: &str) -> Option<Outcome> {
    if let Some(stem) = before(word, "izer") {
        return Some(root_or_guess(stem, "ize"));
    }
    let stem = before(word, "er").or_else(|| before(word, "or"))?;
    let found = match stem.strip_suffix('i') {
        Some(shorter) => first_root(shorter, &["y", "ie"]),
        None => stem
            .strip_suffix('e')
            .or_else(|| undoubled(stem))
            .and_then(root)
            .or_else(|| root(before(word, "r")?)),
    };
    found.or_else(|| first_root(stem, &["", "e"])).map(Root)
}

fn ly(word: &str) -> Option<Outcome> {
    let stem = before(word, "ly")?;
    let found =
        first_root(stem, &["le", ""]).or_else(|| first_root(stem.strip_suffix('i')?, &["y"]));
    Some(found.map_or_else(
        || {
            Guess(if stem.ends_with("ab") {
                format!("{stem}le")
            } else {
                stem.to_owned()
            })
        },
        Root,
    ))
}

fn al(word: &str) -> Option<Outcome> {
    let stem = before(word, "al").filter(|stem| stem.len() > 1)?;
    if let Some(found) = bare_or(stem, &["e", "um"]) {
        return Some(Root(found));
    }
    match stem.strip_suffix("ic") {
        Some(shorter) => {
            Some(first_root(shorter, &["", "y"]).map_or_else(|| Guess(stem.to_owned()), Root))
        }
        None => first_root(stem.strip_suffix('i')?, &["", "ial"]).map(Root),
    }
}

fn ive(word: &str) -> Option<Outcome> {
    // This is the one place where the guess of an earlier step is looked up.
    let Some(stem) = before(word, "ive") else {
        return regular_root(word).map(Root);
    };
    let found =
        first_root(stem, &["", "e"]).or_else(|| first_root(stem.strip_suffix("at")?, &["e", ""]));
    found.or_else(|| first_root(stem, &["ion"])).map(Root)
}

fn ncy(word: &str) -> Option<Outcome> {
    let stem = before(word, "ncy").filter(|stem| stem.ends_with(['a', 'e']))?;
    Some(first_root(stem, &["nt"]).map_or_else(|| root_or_guess(stem, "nce"), Root))
}

/// Returns what stands before a suffix, unless that is nothing.
fn before<'w>(word: &'w str, suffix: &str) -> Option<&'w str> {
    word.strip_suffix(suffix).filter(|stem| !stem.is_empty())
}

fn root(word: &str) -> Option<&'static str> {
    DICTIONARY.get(word).map(|entry| entry.root)
}

fn regular_root(word: &str) -> Option<&'static str> {
    DICTIONARY
        .get(word)
        .filter(|entry| entry.has_participles)
        .map(|entry| entry.root)
}

/// Appends each ending to the stem, until the dictionary has the result.
fn first_root(stem: &str, endings: &[&str]) -> Option<&'static str> {
    endings
        .iter()
        .find_map(|ending| root(&format!("{stem}{ending}")))
}

/// As [`first_root`], after trying the stem as it is and with a doubled consonant made single.
fn bare_or(stem: &str, endings: &[&str]) -> Option<&'static str> {
    root(stem)
        .or_else(|| root(undoubled(stem)?))
        .or_else(|| first_root(stem, endings))
}

fn root_or_guess(stem: &str, ending: &str) -> Outcome {
    let word = format!("{stem}{ending}");
    root(&word).map_or(Guess(word), Root)
}

/// Returns a stem without its last letter, if that is a doubled consonant.
fn undoubled(stem: &str) -> Option<&str> {
    let (shorter, last) = stem.split_at(stem.len().checked_sub(1)?);
    (shorter.ends_with(last) && is_consonant(stem, shorter.len())).then_some(shorter)
}

/// A "y" is a vowel after a consonant.
fn is_consonant(word: &str, at: usize) -> bool {
    let letters = word.as_bytes()[..=at].iter();
    letters.fold(false, |follows_consonant, letter| {
        if *letter == b'y' {
            !follows_consonant
        } else {
            !b"aeiou".contains(letter)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_have_the_stems_that_lucene_gives_them() {
        for pair in include_str!("stems.txt").split_whitespace() {
            let (word, expected) = pair.split_once(':').unwrap();
            let mut stemmed = word.to_owned();
            stem(&mut stemmed);
            assert_eq!(stemmed, expected, "{word}");
        }
    }
}
