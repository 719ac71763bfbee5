//! What the Japanese and the Korean tokenizer share: MeCab's dictionaries, and the search for the
//! cheapest path through their words.

mod dictionary;
mod lattice;
mod user_words;

pub(super) use dictionary::{Class, Dictionary, Entry, Origin};
pub(super) use lattice::{Lattice, Node, Stretch};
pub(super) use user_words::{USER_COST, UserWords, parse_user_rules};

use icu_properties::CodePointMapData;
use icu_properties::props::{GeneralCategory, GeneralCategoryGroup};

/// The longest word that is not in a dictionary, in characters.
pub(super) const UNKNOWN_LENGTH_MAX: usize = 1_024;

/// The category of a character for Lucene, which sees two surrogates in one above U+FFFF.
pub(super) fn category(letter: char) -> GeneralCategory {
    if letter > '\u{FFFF}' {
        GeneralCategory::Surrogate
    } else {
        CodePointMapData::<GeneralCategory>::new().get(letter)
    }
}

/// Whether `discard_punctuation` drops the tokens that begin with this character.
pub(super) fn is_punctuation(letter: char) -> bool {
    let category = category(letter);
    let groups = [
        GeneralCategoryGroup::Separator,
        GeneralCategoryGroup::Punctuation,
        GeneralCategoryGroup::Symbol,
    ];
    matches!(category, GeneralCategory::Control | GeneralCategory::Format)
        || groups.iter().any(|group| group.contains(category))
}
