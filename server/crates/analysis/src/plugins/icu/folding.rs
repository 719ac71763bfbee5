//! The character foldings of Unicode's draft report 30, as far as Lucene applies them beyond
//! `NFKC_Casefold`.

use super::category;
use icu_properties::CodePointSetData;
use icu_properties::props::{Diacritic, GeneralCategory};
use std::collections::HashMap;
use std::sync::LazyLock;
use tandem_common::budget;

/// Letters with strokes and hooks, dashes, quotes, dingbats and Han radicals. Each entry is a
/// character, then what it becomes.
static REPLACED: LazyLock<HashMap<char, &str>> = LazyLock::new(|| {
    let entries = include_str!("folding.txt")
        .split_ascii_whitespace()
        .filter_map(|entry| {
            let mut letters = entry.chars();
            Some((letters.next()?, letters.as_str()))
        });
    budget::unstoppable(|| entries.chain([('\u{1680}', " ")]).collect())
});

/// The marks that are removed although they lack the property `Diacritic`.
const REMOVED: [(u32, u32); 27] = [
    (0x358, 0x35C),
    (0x5A2, 0x5A2),
    (0x5C5, 0x5C5),
    (0x5C7, 0x5C7),
    (0x610, 0x61A),
    (0x640, 0x640),
    (0x653, 0x656),
    (0x659, 0x65F),
    (0x670, 0x670),
    (0x6D6, 0x6DE),
    (0x6E1, 0x6E4),
    (0x6E7, 0x6E9),
    (0x6ED, 0x6ED),
    (0x711, 0x711),
    (0x7FA, 0x7FA),
    (0x816, 0x817),
    (0x81B, 0x823),
    (0x825, 0x827),
    (0x829, 0x82D),
    (0x1DC0, 0x1DE6),
    (0x2038, 0x2038),
    (0x20D0, 0x20F0),
    (0x2DE0, 0x2DFF),
    (0xA670, 0xA672),
    (0xA802, 0xA802),
    (0x1D165, 0x1D166),
    (0x1D242, 0x1D244),
];

/// Folds a text that is case-folded and decomposed.
pub(super) fn folded(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for letter in text.chars() {
        let code = u32::from(letter);
        if letter.is_ascii_alphanumeric() {
            out.push(letter);
        } else if let Some(replacement) = REPLACED.get(&letter) {
            out.push_str(replacement);
        } else if category(letter) == GeneralCategory::DecimalNumber {
            // Digits come in rows of ten, from zero on.
            let before = ('\0'..letter)
                .rev()
                .take_while(|before| category(*before) == GeneralCategory::DecimalNumber);
            out.extend(('0'..='9').nth(before.count() % 10));
        } else if !CodePointSetData::new::<Diacritic>().contains(letter)
            && !REMOVED
                .iter()
                .any(|(low, high)| (*low..=*high).contains(&code))
        {
            out.push(letter);
        }
    }
    out
}
