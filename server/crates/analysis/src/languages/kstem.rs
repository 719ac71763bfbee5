//! The `kstem` filter of indices with the original rule for tokens. Its stems must not change; new
//! indices have [`super::krovetz`].
//!
//! A headword of the dictionary is left unchanged. From any other word, suffixes are removed in a
//! fixed order, inflections first, until the result is a headword: "tokenizers" becomes
//! "tokenizer", "tokenize" and then "token". So the stems are real words, unlike those of the
//! Porter family.
//!
//! OpenSearch uses a different dictionary, so the stems of some words differ. The suffixes, their
//! order and the treatment of words that are in neither dictionary are the same.

use std::collections::HashSet;
use std::sync::LazyLock;

/// The lengths of the words that are stemmed. Other words are names or codes, and stay unchanged.
const STEMMED_LENGTHS: std::ops::RangeInclusive<usize> = 3..=49;

/// The dictionary of words that are not stemmed. The build script generates it, one word per line.
static HEADWORDS: LazyLock<HashSet<&'static str>> = LazyLock::new(|| {
    include_str!(concat!(env!("OUT_DIR"), "/headwords.txt"))
        .lines()
        .chain(FUNCTION_WORDS.iter().copied())
        .collect()
});

/// Function words, which a thesaurus does not list, that look as if they had a suffix.
const FUNCTION_WORDS: &[&str] = &[
    "according",
    "anything",
    "backwards",
    "concerning",
    "during",
    "excluding",
    "hers",
    "including",
    "ours",
    "ourselves",
    "regarding",
    "sometimes",
    "theirs",
    "this",
    "towards",
    "yours",
];

/// Irregular forms, and nationalities, which are stemmed to their countries.
const IRREGULAR: &[(&str, &str)] = &[
    ("does", "do"),
    ("goes", "go"),
    ("dying", "die"),
    ("lying", "lie"),
    ("tying", "tie"),
    ("american", "america"),
    ("australian", "australia"),
    ("british", "britain"),
    ("canadian", "canada"),
    ("chinese", "china"),
    ("danish", "denmark"),
    ("european", "europe"),
    ("finnish", "finland"),
    ("french", "france"),
    ("german", "germany"),
    ("greek", "greece"),
    ("hungarian", "hungary"),
    ("irish", "ireland"),
    ("italian", "italy"),
    ("japanese", "japan"),
    ("korean", "korea"),
    ("mexican", "mexico"),
    ("norwegian", "norway"),
    ("portuguese", "portugal"),
    ("russian", "russia"),
    ("spanish", "spain"),
    ("swedish", "sweden"),
    ("swiss", "switzerland"),
    ("thai", "thailand"),
    ("turkish", "turkey"),
];

/// Verbs that end in "e" although the form without it is a headword too: "pasted" comes from
/// "paste", not "past".
const VERBS_IN_E: &[&str] = &["breath", "cloth", "past", "rout"];

/// A suffix and its possible replacements.
struct Ending {
    ending: &'static str,
    /// The first replacement that yields a headword is used.
    replacements: &'static [&'static str],
    /// The fallback if no replacement yields a headword. With `None`, the word stays unchanged.
    otherwise: Option<&'static str>,
}

enum Step {
    Plural,
    /// The ending of a past tense or of a present participle.
    Participle(&'static str),
    /// Replaces the first of these suffixes that matches and has an applicable replacement.
    Derived(&'static [Ending]),
}

const STEPS: &[Step] = &[
    Step::Plural,
    Step::Participle("ed"),
    Step::Participle("ing"),
    Step::Derived(&[
        always("bility", &["ble"]),
        always("ivity", &["ive"]),
        always("ity", &["e", ""]),
    ]),
    Step::Derived(&[always("iness", &["y"]), always("ness", &[""])]),
    Step::Derived(&[
        always("ization", &["ize"]),
        known("ication", &["icate", "y"]),
        known("ation", &["ate", "e", ""]),
        known("ition", &["ite", "e", "it"]),
        known("ion", &["e", ""]),
    ]),
    Step::Derived(&[
        always("izer", &["ize"]),
        known("ier", &["y"]),
        known("er", &["e", ""]),
        known("or", &["e", ""]),
    ]),
    Step::Derived(&[
        always("ably", &["able"]),
        known("ily", &["y"]),
        always("ly", &["le", ""]),
    ]),
    Step::Derived(&[always("ical", &["y", "ic"]), known("al", &["", "e", "um"])]),
    Step::Derived(&[
        known("ative", &["ate", "e", ""]),
        known("ive", &["e", "", "ion"]),
    ]),
    Step::Derived(&[known("ize", &["", "e"])]),
    Step::Derived(&[known("ment", &[""])]),
    Step::Derived(&[known("able", &["", "e", "ate"]), known("ible", &["", "e"])]),
    Step::Derived(&[always("ism", &[""])]),
    Step::Derived(&[known("ic", &["ical", "y", "", "e", "a"])]),
    Step::Derived(&[
        always("ancy", &["ant", "ance"]),
        always("ency", &["ent", "ence"]),
    ]),
    Step::Derived(&[known("ance", &["", "e"]), known("ence", &["", "e"])]),
];

/// A suffix that is removed only if that leaves a headword.
const fn known(ending: &'static str, replacements: &'static [&'static str]) -> Ending {
    Ending {
        ending,
        replacements,
        otherwise: None,
    }
}

/// A suffix that is always removed. The last replacement also applies to unknown words.
const fn always(ending: &'static str, replacements: &'static [&'static str]) -> Ending {
    Ending {
        ending,
        replacements,
        otherwise: replacements.last().copied(),
    }
}

/// Stems a lowercase word in place.
pub(super) fn stem(word: &mut String) {
    if !STEMMED_LENGTHS.contains(&word.len()) || !word.bytes().all(|byte| byte.is_ascii_lowercase())
    {
        return;
    }
    if let Some((_, base)) = IRREGULAR.iter().find(|(form, _)| form == word) {
        (*base).clone_into(word);
        return;
    }
    for step in STEPS {
        if HEADWORDS.contains(word.as_str()) {
            return;
        }
        if let Some(shorter) = step.apply(word) {
            *word = shorter;
        }
    }
}

impl Step {
    /// Applies the step to a word. Returns `None` if the step does not apply.
    fn apply(&self, word: &str) -> Option<String> {
        match self {
            Self::Plural => singular(word),
            Self::Participle(ending) => infinitive(word, ending),
            Self::Derived(endings) => endings.iter().find_map(|ending| ending.replace(word)),
        }
    }
}

impl Ending {
    fn replace(&self, word: &str) -> Option<String> {
        let stem = word
            .strip_suffix(self.ending)
            .filter(|stem| stem.len() > 1)?;
        headword(stem, self.replacements).or_else(|| Some(format!("{stem}{}", self.otherwise?)))
    }
}

fn singular(word: &str) -> Option<String> {
    if let Some(stem) = word.strip_suffix("ies").filter(|stem| !stem.is_empty()) {
        return Some(headword(stem, &["ie", "y"]).unwrap_or_else(|| format!("{stem}y")));
    }
    if let Some(stem) = word.strip_suffix("es") {
        // "passes" is the plural of "pass", not of "passe".
        let replacements = if stem.ends_with("ss") {
            ["", "e"]
        } else {
            ["e", ""]
        };
        return Some(headword(stem, &replacements).unwrap_or_else(|| format!("{stem}e")));
    }
    let stem = word.strip_suffix('s')?;
    (stem.len() > 2 && !stem.ends_with('s') && !stem.ends_with("ou")).then(|| stem.to_owned())
}

fn infinitive(word: &str, ending: &str) -> Option<String> {
    let stem = word.strip_suffix(ending)?;
    if ending == "ed"
        && let Some(stem) = stem.strip_suffix('i')
    {
        return headword(stem, &["ie", "y"])
            .or_else(|| (stem.len() > 1).then(|| format!("{stem}y")));
    }
    let letters = stem.as_bytes();
    let vowels: Vec<bool> = (0..letters.len()).map(|at| is_vowel(letters, at)).collect();
    if letters.len() < 2 || !vowels.contains(&true) {
        return None;
    }
    // "hoping" comes from "hope", since "hop" would have doubled its last letter.
    let e_first = VERBS_IN_E.contains(&stem)
        || matches!(vowels[..], [true, false] | [.., false, true, false]);
    let known = headword(stem, if e_first { &["e", ""] } else { &["", "e"] });
    let doubled = letters.ends_with(&[letters[letters.len() - 2]]);
    let two_consonants = vowels.ends_with(&[false, false]);
    // An unknown verb gets an "e" unless it ends in two consonants that are doubled or come before
    // "ing".
    let bare = two_consonants && (doubled || ending == "ing");
    Some(known.unwrap_or_else(|| {
        if bare {
            stem.to_owned()
        } else {
            format!("{stem}e")
        }
    }))
}

/// Appends each of `endings` to the stem, and returns the first result that is a headword. For the
/// empty ending, it also tries the stem with a doubled last letter reduced to one.
fn headword(stem: &str, endings: &[&str]) -> Option<String> {
    let single = stem
        .char_indices()
        .next_back()
        .map(|(at, last)| (&stem[..at], last));
    let single = single
        .filter(|(single, last)| single.ends_with(*last))
        .map(|(single, _)| single);
    endings.iter().find_map(|ending| {
        let word = format!("{stem}{ending}");
        if HEADWORDS.contains(word.as_str()) {
            return Some(word);
        }
        single
            .filter(|single| ending.is_empty() && HEADWORDS.contains(single))
            .map(str::to_owned)
    })
}

/// Whether the letter at an index is a vowel. A "y" counts as a vowel after a consonant.
fn is_vowel(letters: &[u8], at: usize) -> bool {
    match letters[at] {
        b'a' | b'e' | b'i' | b'o' | b'u' => true,
        b'y' => at > 0 && !is_vowel(letters, at - 1),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stemmed(word: &str) -> String {
        let mut word = word.to_owned();
        stem(&mut word);
        word
    }

    /// Each line has words and then the stem that OpenSearch gives to all of them.
    fn assert_stems(table: &[(&str, &str)]) {
        for (words, expected) in table {
            for word in words.split(' ') {
                assert_eq!(stemmed(word), *expected, "{word}");
            }
        }
    }

    #[test]
    fn inflected_forms_stem_to_the_headword() {
        assert_stems(&[
            ("studies study", "study"),
            ("passes pass", "pass"),
            ("potatoes", "potato"),
            ("hoped hoping hopes", "hope"),
            ("hopped hopping hops", "hop"),
            ("carried carries", "carry"),
            ("died dies dying", "die"),
            ("agreed agrees", "agree"),
            ("pasted", "paste"),
            ("used using uses", "use"),
        ]);
    }

    #[test]
    fn derived_words_lose_their_endings_until_a_headword_is_left() {
        assert_stems(&[
            ("tokenizers tokenization tokenize", "token"),
            ("readability", "readable"),
            ("scalability scalable", "scale"),
            ("robustness", "robust"),
            ("stickiness", "sticky"),
            ("optimization", "optimize"),
            ("debugger", "debug"),
            ("easier", "easy"),
            ("allocator", "allocate"),
            ("dynamically", "dynamic"),
            ("subtly", "subtle"),
            ("hierarchical hierarchically", "hierarchy"),
            ("computational", "computation"),
            ("innovative", "innovate"),
            ("rearrangement", "rearrange"),
            ("pluggable", "plug"),
            ("reproducible", "reproduce"),
            ("polymorphism", "polymorph"),
            ("cryptographic cryptographically", "cryptography"),
            ("concurrency", "concurrent"),
        ]);
    }

    #[test]
    fn headwords_are_never_stemmed() {
        for word in [
            "news",
            "this",
            "during",
            "running",
            "building",
            "easily",
            "university",
            "happiness",
            "government",
            "electric",
        ] {
            assert_eq!(stemmed(word), word);
        }
    }

    #[test]
    fn unknown_words_lose_only_unambiguous_suffixes() {
        assert_stems(&[
            ("blorfs blorfing blorfness blorfism blorfly", "blorf"),
            ("blorfies", "blorfy"),
            ("blorfed", "blorfe"),
            ("blorred blorring", "blorr"),
            ("blored bloring", "blore"),
            ("blorizer blorization", "blorize"),
            ("blorbility", "blorble"),
            ("blorfivity", "blorfive"),
            ("blorably", "blorable"),
            ("blorically", "bloric"),
            ("blorency", "blorence"),
            ("blorfer", "blorfer"),
            ("blorment", "blorment"),
            ("blorous", "blorous"),
        ]);
    }

    #[test]
    fn nationalities_stem_to_their_countries() {
        assert_stems(&[
            ("german", "germany"),
            ("french", "france"),
            ("chinese", "china"),
        ]);
    }

    #[test]
    fn only_lowercase_words_of_a_usual_length_are_stemmed() {
        let long = format!("{}s", "a".repeat(49));
        for word in [
            "",
            "s",
            "is",
            "Cats",
            "caf\u{e9}s",
            "x86s",
            "cat-dogs",
            &long,
        ] {
            assert_eq!(stemmed(word), word);
        }
    }
}
