//! The dictionary of the `kstem` filter: the headwords of the Moby thesaurus, without its eleven
//! megabytes of synonyms.

use std::collections::HashMap;

/// A participle with fewer synonyms than this is a form of its verb rather than a headword.
const SYNONYMS_OF_A_PARTICIPLE: usize = 100;

/// A word without synonyms of its own is a headword if it is a synonym of this many others.
const MENTIONS_OF_A_HEADWORD: usize = 12;

/// Returns one headword per line, sorted.
pub(crate) fn extract() -> String {
    let thesaurus = thesaurus_moby::uncompress();
    let mut synonyms: HashMap<&str, usize> = HashMap::new();
    let mut mentions: HashMap<&str, usize> = HashMap::new();
    for line in thesaurus.lines() {
        let mut words = line.split('|');
        let entry = words.next().unwrap_or_default();
        for word in words.clone().filter(|word| is_plain(word)) {
            *mentions.entry(word).or_default() += 1;
        }
        if is_plain(entry) {
            synonyms.insert(entry, words.count());
        }
    }
    let entries = synonyms.iter().filter(|&(word, &count)| {
        count >= SYNONYMS_OF_A_PARTICIPLE || !is_participle(word, &synonyms)
    });
    let others = mentions.iter().filter(|&(word, &count)| {
        count >= MENTIONS_OF_A_HEADWORD
            && !synonyms.contains_key(word)
            && !["s", "ed", "ing", "ly"]
                .iter()
                .any(|ending| word.ends_with(ending))
    });
    let mut headwords: Vec<&str> = entries.chain(others).map(|(&word, _)| word).collect();
    headwords.sort_unstable();
    headwords.join("\n")
}

/// Whether this is one word, and not a name or a phrase.
fn is_plain(word: &str) -> bool {
    word.len() > 1 && word.bytes().all(|byte| byte.is_ascii_lowercase())
}

fn is_participle(word: &str, words: &HashMap<&str, usize>) -> bool {
    ["ed", "ing"]
        .iter()
        .filter_map(|ending| word.strip_suffix(ending))
        .filter(|stem| stem.len() > 1)
        .any(|stem| {
            let (shorter, last) = stem.split_at(stem.len() - 1);
            // "walked" comes from "walk", "hoped" from "hope", "stopped" from "stop", and "carried"
            // from "carry".
            words.contains_key(stem)
                || words.contains_key(format!("{stem}e").as_str())
                || (shorter.ends_with(last) && words.contains_key(shorter))
                || (last == "i" && words.contains_key(format!("{shorter}y").as_str()))
        })
}
