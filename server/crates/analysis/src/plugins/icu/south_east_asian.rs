//! Splits Thai, Lao, Khmer and Burmese as ICU does: it takes the word of the dictionary that two
//! more words follow.

use super::is_mark;
use icu_provider::prelude::{
    DataIdentifierBorrowed, DataMarkerAttributes, DataProvider, DataRequest, DataResponse,
};
use icu_segmenter::provider::{Baked, DictionaryBreakData, SegmenterDictionaryExtendedV2};
use tandem_common::budget;

/// A word shorter than this takes unknown letters after it to itself, unless as many of them begin
/// some word.
const SHORT: usize = 3;
/// The Thai marks of abbreviation and of repetition, which belong to the word before them.
const THAI_SUFFIXES: [char; 2] = ['\u{E2F}', '\u{E46}'];

struct Language {
    dictionary: &'static str,
    /// A shorter text is one word.
    length_min: usize,
    may_begin: fn(char) -> bool,
    may_end: fn(char) -> bool,
}

fn language_of(letter: char) -> Option<Language> {
    Some(match letter {
        '\u{E00}'..='\u{E7F}' => Language {
            dictionary: "thaidict",
            length_min: 4,
            may_begin: |letter| matches!(letter, '\u{E01}'..='\u{E2E}' | '\u{E40}'..='\u{E44}'),
            may_end: |letter| !matches!(letter, '\u{E31}' | '\u{E40}'..='\u{E44}'),
        },
        '\u{E80}'..='\u{EFF}' => Language {
            dictionary: "laodict",
            length_min: 2,
            may_begin: |letter| matches!(letter, '\u{E81}'..='\u{EAE}' | '\u{EC0}'..='\u{EC4}' | '\u{EDC}' | '\u{EDD}'),
            may_end: |letter| !matches!(letter, '\u{EC0}'..='\u{EC4}'),
        },
        '\u{1000}'..='\u{109F}' => Language {
            dictionary: "burmesedict",
            length_min: 2,
            may_begin: |letter| matches!(letter, '\u{1000}'..='\u{102A}'),
            may_end: |_| true,
        },
        '\u{1780}'..='\u{17FF}' => Language {
            dictionary: "khmerdict",
            length_min: 4,
            may_begin: |letter| matches!(letter, '\u{1780}'..='\u{17B3}'),
            may_end: |letter| letter != '\u{17D2}',
        },
        _ => return None,
    })
}

struct Splitter<'t> {
    language: Language,
    words: &'static DictionaryBreakData<'static>,
    letters: &'t [char],
}

/// Returns the byte offsets of the breaks inside a run of letters.
pub(super) fn breaks(text: &str) -> Vec<usize> {
    let (offsets, letters): (Vec<usize>, Vec<char>) = text.char_indices().unzip();
    let Some(language) = letters
        .first()
        .and_then(|first| language_of(*first))
        .filter(|found| letters.len() >= found.length_min)
    else {
        return Vec::new();
    };
    let id = DataIdentifierBorrowed::for_marker_attributes(
        DataMarkerAttributes::from_str_or_panic(language.dictionary),
    );
    let loaded: Option<DataResponse<SegmenterDictionaryExtendedV2>> = Baked
        .load(DataRequest {
            id,
            ..DataRequest::default()
        })
        .ok();
    let words = loaded
        .and_then(|loaded| loaded.payload.get_static())
        .expect("the dictionaries are compiled in");
    let splitter = Splitter {
        language,
        words,
        letters: &letters,
    };
    let ends = std::iter::successors(Some(0), |start| {
        (*start < letters.len()).then(|| splitter.word_end(*start))
    });
    ends.skip(1)
        .filter_map(|end| offsets.get(end).copied())
        .collect()
}

impl Splitter<'_> {
    /// Returns the ends of the words that begin at a place, the longest first, and how many letters
    /// were read to find them.
    fn candidates(&self, start: usize) -> (Vec<usize>, usize) {
        let DictionaryBreakData::ZeroTrie { alphabet, trie } = self.words else {
            unreachable!("the version of ICU4X is pinned")
        };
        let mut cursor = trie.cursor();
        let mut ends = Vec::new();
        let mut read = 0;
        for letter in &self.letters[start..] {
            read += 1;
            let Some(byte) = alphabet
                .position(*letter)
                .and_then(|position| u8::try_from(position).ok())
            else {
                break;
            };
            cursor.step(byte);
            ends.extend(cursor.take_value().map(|_| start + read));
            if cursor.is_empty() {
                break;
            }
        }
        budget::spend(read);
        ends.reverse();
        (ends, read)
    }

    fn has_word_at(&self, start: usize) -> bool {
        !self.candidates(start).0.is_empty()
    }

    /// Returns the end of the best word of the dictionary, or `start` if there is none.
    fn known_end(&self, start: usize) -> usize {
        let (firsts, _) = self.candidates(start);
        let mut best = firsts.first().copied().unwrap_or(start);
        if firsts.len() > 1 && best < self.letters.len() {
            for first in firsts {
                let (seconds, _) = self.candidates(first);
                if !seconds.is_empty() {
                    best = first;
                }
                if seconds
                    .iter()
                    .any(|second| *second == self.letters.len() || self.has_word_at(*second))
                {
                    break;
                }
            }
        }
        best
    }

    fn word_end(&self, start: usize) -> usize {
        let letters = self.letters;
        let mut end = self.known_end(start);
        if end < letters.len() && end - start < SHORT {
            let (following, read) = self.candidates(end);
            if following.is_empty() && (end == start || read < SHORT) {
                let Language {
                    may_begin, may_end, ..
                } = self.language;
                let resumes = |at: &usize| {
                    may_end(letters[at - 1]) && may_begin(letters[*at]) && self.has_word_at(*at)
                };
                end = (end + 1..letters.len())
                    .find(resumes)
                    .unwrap_or(letters.len());
            }
        }
        end += letters[end..]
            .iter()
            .take_while(|letter| is_mark(**letter))
            .count();
        if letters
            .get(end)
            .is_some_and(|next| THAI_SUFFIXES.contains(next))
            && !self.has_word_at(end)
        {
            let [abbreviation, repetition] = THAI_SUFFIXES;
            end += usize::from(
                letters[end] == abbreviation && !THAI_SUFFIXES.contains(&letters[end - 1]),
            );
            end += usize::from(
                letters.get(end) == Some(&repetition) && letters[end - 1] != repetition,
            );
        }
        end
    }
}
