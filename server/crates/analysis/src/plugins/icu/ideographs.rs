//! Splits Chinese and Japanese into the most likely words of ICU's dictionary. ICU4X has the
//! dictionary, but takes the longest words.

use super::normalizer::joins_previous;
use super::script_of;
use icu_collections::char16trie::Char16Trie;
use icu_normalizer::ComposingNormalizerBorrowed;
use icu_properties::props::Script;
use icu_provider::prelude::{
    DataIdentifierBorrowed, DataMarkerAttributes, DataProvider, DataRequest, DataResponse,
};
use icu_segmenter::provider::{Baked, DictionaryBreakData, SegmenterDictionaryAutoV2};
use std::sync::LazyLock;
use tandem_common::budget;

const WORD_LENGTH_MAX: usize = 20;
/// The cost of a character that is no word.
const UNKNOWN_COST: i32 = 255;
/// The cost of a whole run of katakana by its length. Most are loan words that the dictionary
/// lacks.
const KATAKANA_COSTS: [i32; 9] = [8_192, 984, 408, 240, 204, 252, 300, 372, 480];

/// The words with their costs.
static WORDS: LazyLock<&Char16Trie<'static>> = LazyLock::new(|| {
    let id = DataIdentifierBorrowed::for_marker_attributes(
        DataMarkerAttributes::from_str_or_panic("cjdict"),
    );
    let loaded: DataResponse<SegmenterDictionaryAutoV2> = Baked
        .load(DataRequest {
            id,
            ..DataRequest::default()
        })
        .expect("it is compiled in");
    match loaded.payload.get_static() {
        Some(DictionaryBreakData::Char16Trie(trie)) => trie,
        _ => unreachable!("the version of ICU4X is pinned"),
    }
});

/// Whether the dictionary decides about the breaks around a character.
pub(super) fn is_segmented(letter: char) -> bool {
    matches!(
        script_of(letter),
        Some(Script::Han | Script::Hiragana | Script::Katakana)
    ) || matches!(letter, 'ー' | 'ｰ' | 'ﾞ' | 'ﾟ')
}

fn is_katakana(letter: char) -> bool {
    matches!(letter, '\u{30A1}'..='\u{30FE}') && letter != '・'
}

/// Returns the byte offsets at which the words of a text end.
pub(super) fn word_ends(text: &str) -> Vec<usize> {
    // The dictionary is in NFKC. Each normalized character knows where its source begins.
    let mut letters = Vec::new();
    let mut starts = Vec::new();
    let mut start = 0;
    for end in text
        .char_indices()
        .skip(1)
        .filter(|(_, letter)| !joins_previous(*letter))
        .map(|(at, _)| at)
        .chain([text.len()])
    {
        letters.extend(
            ComposingNormalizerBorrowed::new_nfkc()
                .normalize(&text[start..end])
                .chars(),
        );
        starts.resize(letters.len(), start);
        start = end;
    }
    starts.push(text.len());
    // For each place, the cost of the best words before it, and where the last of them begins.
    let mut best = vec![(i32::MAX, 0); letters.len() + 1];
    best[0].0 = 0;
    for at in 0..letters.len() {
        budget::spend(4);
        let so_far = best[at].0;
        let mut offer = |length: usize, cost: i32| {
            if so_far + cost < best[at + length].0 {
                best[at + length] = (so_far + cost, at);
            }
        };
        let mut cursor = WORDS.cursor();
        for (letter, length) in letters[at..].iter().zip(1..=WORD_LENGTH_MAX) {
            cursor.step(*letter);
            if let Some(cost) = cursor.value().or((length == 1).then_some(UNKNOWN_COST)) {
                offer(length, cost);
            }
            if cursor.is_empty() {
                break;
            }
        }
        if !letters[..at]
            .last()
            .is_some_and(|before| is_katakana(*before))
        {
            let length = letters[at..]
                .iter()
                .take(WORD_LENGTH_MAX)
                .take_while(|letter| is_katakana(**letter))
                .count();
            if (1..WORD_LENGTH_MAX).contains(&length) {
                offer(
                    length,
                    *KATAKANA_COSTS.get(length).unwrap_or(&KATAKANA_COSTS[0]),
                );
            }
        }
    }
    let positions = std::iter::successors(Some(letters.len()), |position| {
        (*position > 0).then(|| best[*position].1)
    });
    let mut ends: Vec<usize> = positions
        .map(|position| starts[position])
        .filter(|end| *end > 0)
        .collect();
    ends.dedup();
    ends.reverse();
    ends
}
