//! The Greek stemmer: the Snowball algorithm, restricted to remove no more than OpenSearch does.

use super::endings::{begins, cut, ends};

/// The shortest word that is stemmed in Greek.
const GREEK_LENGTH_MIN: usize = 4;

/// Derivational suffixes. They are kept, unlike in the standard algorithm.
const GREEK_DERIVATIONS: &[&str] = &["ιζ", "ισ", "ωθ", "αρακ", "ακ", "ιδ", "ιτσ"];

/// Greek.
pub(super) fn greek(word: &mut Vec<char>) {
    if word.len() < GREEK_LENGTH_MIN {
        return;
    }
    for ending in ["ματα", "ματων", "ματοσ"] {
        let length = ending.chars().count();
        if word.len() > length && ends(word, ending) {
            return cut(word, length - 2);
        }
    }
    // Mask accented letters, capitals and the final sigma, so that they match no suffix.
    let mut shown: Vec<char> = word
        .iter()
        .map(|letter| {
            if matches!(letter, 'α'..='ρ' | 'σ'..='ω') {
                *letter
            } else {
                masked(*letter)
            }
        })
        .collect();
    let mut left = stem_length(&shown);
    // Finds the last letter of a derivational suffix, whose first letter may have stayed in the
    // stem.
    let derived = [left, left.saturating_sub(1)].into_iter().find_map(|from| {
        let gone = word.get(from..)?;
        let ending = GREEK_DERIVATIONS
            .iter()
            .find(|ending| begins(gone, ending) && gone.len() > ending.chars().count())?;
        Some(from + ending.chars().count() - 1)
    });
    // Some words consist only of suffixes.
    if let Some(letter) = derived
        .or((left == 0).then_some(1))
        .and_then(|at| shown.get_mut(at))
    {
        *letter = masked(*letter);
        left = stem_length(&shown);
    }
    if left > 0 {
        word.truncate(left);
    }
}

/// Returns the length of the word's Snowball stem, in characters.
fn stem_length(word: &[char]) -> usize {
    let text: String = word.iter().collect();
    waken_snowball::stem(waken_snowball::Algorithm::Greek, &text)
        .chars()
        .count()
}

/// Replaces a Greek letter with a character that occurs in no suffix.
fn masked(letter: char) -> char {
    if matches!(letter, '\u{370}'..='\u{3FF}') {
        '\u{E000}'
    } else {
        letter
    }
}

#[cfg(test)]
mod tests {
    use super::super::steps::assert_stems;
    use super::*;

    #[test]
    fn greek_words_lose_one_ending() {
        assert_stems(
            greek,
            "παιδια παιδ, παιδιων παιδ, πισω πισ, νομιζω νομιζ, γνωριζουμε γνωριζ, αρχισε αρχισ, οργανισμου οργανισμ, \
             υπολογιστησ υπολογιστ, συστηματα συστημα, σωματοσ σωμα, κοριτσακι κοριτσακ, ανθρωπουσ ανθρωπ, σκυλοσ σκυλ, \
             οταν οτ, τησ τησ",
        );
    }

    #[test]
    fn suffixes_with_accents_capitals_or_a_final_sigma_are_kept() {
        assert_stems(
            greek,
            "παιδιά παιδιά, πίσω πίσ, σκυλος σκυλος, ΠΑΙΔΙΑ ΠΑΙΔΙΑ",
        );
    }
}
