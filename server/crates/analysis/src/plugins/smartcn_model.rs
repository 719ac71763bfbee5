//! Splits Chinese text into the most likely sequence of words, by the frequencies of words and of
//! pairs in Lucene's dictionary.

use crate::word_files::Unusable;
use std::collections::HashMap;
use std::ops::Range;
use std::path::Path;
use tandem_common::budget;
use tandem_common::outside::bounded_fs;

/// The number of words in the text that the dictionary was counted from.
pub(super) const CORPUS_WORDS: u32 = 2_159_997;
/// How much the frequency of a word counts beside that of a pair.
const SMOOTHING: f64 = 0.1;

/// The files that `scripts/release/smartcn-dictionary.py` writes.
pub(super) struct WordModel {
    /// The frequency of each word, and `None` for what is only the beginning of one.
    words: HashMap<Box<str>, Option<u32>>,
    /// The frequencies of pairs of words, by [`pair_hash`].
    pairs: HashMap<u64, u32>,
}

/// A word as the dictionary spells it, with its frequency.
pub(super) type Term = (String, u32);

/// A word of the text, as the end of the cheapest sequence that leads to it.
struct Candidate {
    term: Term,
    bytes: Range<usize>,
    cost: f64,
    previous: usize,
}

impl WordModel {
    pub(super) fn load(folder: &Path) -> Result<WordModel, Unusable> {
        let text = String::from_utf8(bounded_fs::read(&folder.join("words.txt"))?)
            .map_err(|error| error.to_string())?;
        let pairs = bounded_fs::read(&folder.join("pairs.bin"))?;
        WordModel::parse(&text, &pairs).ok_or_else(|| "its files are damaged".to_owned().into())
    }

    fn parse(text: &str, pairs: &[u8]) -> Option<WordModel> {
        let mut words: HashMap<Box<str>, Option<u32>> = HashMap::new();
        for line in text.lines() {
            let (word, frequency) = line.rsplit_once(' ')?;
            for (end, _) in word.char_indices().skip(1) {
                words.entry(word[..end].into()).or_insert(None);
            }
            words.insert(word.into(), Some(frequency.parse().ok()?));
        }
        let (records, rest) = pairs.as_chunks::<12>();
        let pairs = records.iter().map(|record| {
            Some((
                u64::from_be_bytes(*record.first_chunk()?),
                u32::from_be_bytes(*record.last_chunk()?),
            ))
        });
        let model = WordModel {
            words,
            pairs: pairs.collect::<Option<_>>()?,
        };
        (rest.is_empty() && !model.words.is_empty() && !model.pairs.is_empty()).then_some(model)
    }

    pub(super) fn term(&self, word: &str) -> Term {
        (
            word.to_owned(),
            self.words.get(word).copied().flatten().unwrap_or(0),
        )
    }

    /// Returns the words of a run of Chinese characters that stands between two terms. As in
    /// Lucene, white space does not end a word.
    pub(super) fn cut(&self, before: Term, run: &str, after: &Term) -> Vec<(String, Range<usize>)> {
        let letters: Vec<(usize, char)> = run
            .char_indices()
            .filter(|(_, letter)| !letter.is_whitespace())
            .collect();
        let mut candidates = vec![Candidate {
            term: before,
            bytes: 0..0,
            cost: 0.0,
            previous: 0,
        }];
        // The candidates that end before each letter, and after the last.
        let mut ending: Vec<Vec<usize>> = vec![Vec::new(); letters.len() + 1];
        ending[0].push(0);
        for (first, &(start, _)) in letters.iter().enumerate() {
            budget::tick();
            let mut word = String::new();
            for (last, &(at, letter)) in letters.iter().enumerate().skip(first) {
                word.push(letter);
                let entry = self.words.get(word.as_str());
                let frequency = entry.copied().flatten();
                if frequency.is_some() || last == first {
                    let (cost, previous) = self.cheapest(&candidates, &ending[first], &word);
                    ending[last + 1].push(candidates.len());
                    let term = (word.clone(), frequency.unwrap_or(0));
                    candidates.push(Candidate {
                        term,
                        bytes: start..at + letter.len_utf8(),
                        cost,
                        previous,
                    });
                }
                if entry.is_none() {
                    break;
                }
            }
        }
        let (_, mut at) = self.cheapest(&candidates, &ending[letters.len()], &after.0);
        let mut words = Vec::new();
        while at > 0 {
            let candidate = &mut candidates[at];
            words.push((
                std::mem::take(&mut candidate.term.0),
                candidate.bytes.clone(),
            ));
            at = candidate.previous;
        }
        words.reverse();
        words
    }

    /// Returns the cost of reaching a word, and the best of the candidates `among` to come from.
    /// The first wins a tie.
    fn cheapest(&self, candidates: &[Candidate], among: &[usize], word: &str) -> (f64, usize) {
        let costs = among.iter().map(|&at| {
            (
                candidates[at].cost + self.cost(&candidates[at].term, word),
                at,
            )
        });
        costs
            .min_by(|one, other| one.0.total_cmp(&other.0))
            .unwrap_or_default()
    }

    /// The negative logarithm of the probability that a word follows a term.
    fn cost(&self, (first, frequency): &Term, second: &str) -> f64 {
        let corpus = f64::from(CORPUS_WORDS);
        let alone = 1.0 + f64::from(*frequency);
        let together = f64::from(
            self.pairs
                .get(&pair_hash(first, second))
                .copied()
                .unwrap_or(0),
        );
        let least = 1.0 / corpus;
        -(SMOOTHING * alone / corpus
            + (1.0 - SMOOTHING) * ((1.0 - least) * together / alone + least))
            .ln()
    }
}

/// FNV-1a of `first@second` in UTF-16, low bytes first.
fn pair_hash(first: &str, second: &str) -> u64 {
    let bytes = [first, "@", second]
        .into_iter()
        .flat_map(str::encode_utf16)
        .flat_map(u16::to_le_bytes);
    bytes.fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pairs_decide_between_words_that_overlap() {
        let cut = |first: &str, second: &str| {
            let pair = [
                pair_hash(first, second).to_be_bytes().as_slice(),
                50_u32.to_be_bytes().as_slice(),
            ]
            .concat();
            let model =
                WordModel::parse("研究 100\n研究生 100\n生命 100\n命 100\n", &pair).unwrap();
            model.cut(model.term("始##始"), "研究生 命", &model.term("末##末"))
        };
        assert_eq!(
            cut("研究", "生命"),
            [("研究".to_owned(), 0..6), ("生命".to_owned(), 6..13)]
        );
        assert_eq!(
            cut("研究生", "命"),
            [("研究生".to_owned(), 0..9), ("命".to_owned(), 10..13)]
        );
    }

    #[test]
    fn files_that_are_cut_short_are_refused() {
        for (words, pairs) in [("命 1\n生", 12), ("命 1\n", 13), ("", 12), ("命 1\n", 0)] {
            assert!(
                WordModel::parse(words, &vec![1; pairs]).is_none(),
                "{words} {pairs}"
            );
        }
    }
}
