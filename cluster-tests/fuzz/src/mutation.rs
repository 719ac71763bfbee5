//! Mutations of whole tokens. libFuzzer's own change bytes, and seldom turn one keyword into
//! another or a number into a limit.

use crate::Target;
use crate::seeds::{repository, texts};
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::ops::Range;

const NUMBERS: &str = "0 -1 1 2 13 31 32 60 64 90 180 -180 255 360 366 9999 10000 65536 55296 1114112 999999999 -999999999 2147483647 \
    -2147483648 2147483648 4294967295 9223372036854775807 -9223372036854775808 9223372036854775807L -9223372036854775808L \
    999999999999999999 18446744073709551615 99999999999999999999999999999999999999999 0.5 -0.0 1e-320 1e18 1e38 1e308 1e999 1e2147483647 \
    1e-2147483648 NaN null";
const LETTERS: [&str; 12] = [
    "", "é", "ß", "İ", "€", "😀", "٣", "\u{a0}", "\u{2003}", "\0", "\\", "\\ud800",
];

/// The mutations for one target.
pub struct Mutator {
    /// In the order of the source, in which neighbours tend to fit the same place.
    words: Vec<String>,
    numbers: Vec<&'static str>,
}

impl Mutator {
    pub fn new(target: &Target) -> Mutator {
        let files = target
            .sources
            .iter()
            .flat_map(|path| texts(&repository().join("server").join(path), "rs"));
        let mut words = Vec::new();
        for file in files {
            let literals = file
                .lines()
                .flat_map(|line| line.split('"').skip(1).step_by(2));
            let found = literals.flat_map(|literal| {
                literal.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_')
            });
            words.extend(found.filter(|word| word.len() > 1).map(str::to_owned));
        }
        Mutator {
            words,
            numbers: NUMBERS.split_whitespace().collect(),
        }
    }

    /// Returns a changed input, or `None` to leave this turn to libFuzzer.
    pub fn mutate(&self, input: &[u8], seed: u32) -> Option<Vec<u8>> {
        let mut draws = 0_u32;
        let mut below = |bound: usize| {
            draws += 1;
            BuildHasherDefault::<DefaultHasher>::default().hash_one((seed, draws)) as usize
                % bound.max(1)
        };
        let at = below(input.len());
        let (range, text) = match below(10) {
            0..=2 => (
                token(input, at, u8::is_ascii_digit)?,
                self.numbers[below(self.numbers.len())].as_bytes().to_vec(),
            ),
            3 | 4 => {
                let range = token(input, at, |byte| {
                    byte.is_ascii_alphabetic() || *byte == b'_'
                })?;
                let known = self
                    .words
                    .iter()
                    .position(|word| word.as_bytes() == &input[range.clone()]);
                let chosen = known.map_or(below(self.words.len()), |known| {
                    (known + below(60)).saturating_sub(30)
                });
                (range, self.words.get(chosen)?.as_bytes().to_vec())
            }
            5 => (
                at..(at + below(3)).min(input.len()),
                LETTERS[below(LETTERS.len())].as_bytes().to_vec(),
            ),
            6 => (
                at..at,
                input[at..(at + 1 + below(8)).min(input.len())].repeat(1 << below(7)),
            ),
            _ => return None,
        };
        Some([&input[..range.start], text.as_slice(), &input[range.end..]].concat())
    }
}

/// The first run of fitting bytes that ends after `at`.
fn token(input: &[u8], at: usize, fits: fn(&u8) -> bool) -> Option<Range<usize>> {
    let inside = at + input[at..].iter().position(fits)?;
    let before = input[..inside]
        .iter()
        .rev()
        .take_while(|byte| fits(byte))
        .count();
    Some(inside - before..inside + input[inside..].iter().take_while(|byte| fits(byte)).count())
}
