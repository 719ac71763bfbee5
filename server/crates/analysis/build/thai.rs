//! The dictionary of the `thai` tokenizer. ICU bundles it with those of Khmer, Lao and Burmese,
//! which are eight times as large together.

use icu_provider::prelude::{
    DataIdentifierBorrowed, DataMarkerAttributes, DataProvider, DataRequest, DataResponse,
};
use icu_segmenter::provider::{Baked, DictionaryBreakData, SegmenterDictionaryExtendedV2};

/// Returns the words, separated by zero bytes. Each letter is one byte, its offset from U+0E00.
pub(crate) fn extract() -> Vec<u8> {
    let id = DataIdentifierBorrowed::for_marker_attributes(
        DataMarkerAttributes::from_str_or_panic("thaidict"),
    );
    let loaded: DataResponse<SegmenterDictionaryExtendedV2> = Baked
        .load(DataRequest {
            id,
            ..DataRequest::default()
        })
        .expect("ICU has a Thai dictionary");
    let DictionaryBreakData::ZeroTrie { alphabet, trie } = loaded.payload.get() else {
        panic!("ICU's Thai dictionary has a new format")
    };
    let offset = |letter: char| {
        u8::try_from(u32::from(letter).wrapping_sub(0xE00)).expect("the letters are Thai")
    };
    let letters: Vec<u8> = alphabet.iter_chars().map(offset).collect();
    let words: Vec<Vec<u8>> = trie
        .iter()
        .map(|(key, _)| {
            key.bytes()
                .map(|letter| letters[usize::from(letter)])
                .collect()
        })
        .collect();
    words.join(&0)
}
