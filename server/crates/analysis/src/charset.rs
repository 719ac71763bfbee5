//! Bit sets of characters with a Unicode property.

use regex_syntax::hir::{Class, HirKind};
use std::sync::LazyLock;

/// A set of characters.
pub(crate) struct CharSet {
    bits: Vec<u64>,
}

impl CharSet {
    /// The characters of a class, written as in a regular expression.
    ///
    /// # Panics
    /// The class does not exist, which is a bug in this file.
    fn of(class: &str) -> CharSet {
        let hir = regex_syntax::parse(class)
            .expect("the classes are written below and known to the library");
        let mut bits = vec![0_u64; 0x11_0000 / 64];
        if let HirKind::Class(Class::Unicode(ranges)) = hir.kind() {
            for code in ranges
                .iter()
                .flat_map(|range| range.start() as u32..=range.end() as u32)
            {
                if let Some(word) = bits.get_mut(code as usize / 64) {
                    *word |= 1 << (code % 64);
                }
            }
        }
        CharSet { bits }
    }

    /// Whether the set contains the character.
    pub(crate) fn contains(&self, letter: char) -> bool {
        let code = letter as usize;
        self.bits
            .get(code / 64)
            .is_some_and(|word| word >> (code % 64) & 1 == 1)
    }
}

static LETTERS: LazyLock<CharSet> = LazyLock::new(|| CharSet::of(r"\p{L}"));
static DIGITS: LazyLock<CharSet> = LazyLock::new(|| CharSet::of(r"\p{Nd}"));
static PUNCTUATION: LazyLock<CharSet> = LazyLock::new(|| CharSet::of(r"\p{P}"));
static SYMBOLS: LazyLock<CharSet> = LazyLock::new(|| CharSet::of(r"\p{S}"));

/// Java's `Character.isLetter`.
pub(crate) fn is_letter(letter: char) -> bool {
    if letter.is_ascii() {
        letter.is_ascii_alphabetic()
    } else {
        LETTERS.contains(letter)
    }
}

/// Java's `Character.isDigit`.
pub(crate) fn is_digit(letter: char) -> bool {
    if letter.is_ascii() {
        letter.is_ascii_digit()
    } else {
        DIGITS.contains(letter)
    }
}

/// Punctuation of every kind.
pub(crate) fn is_punctuation(letter: char) -> bool {
    PUNCTUATION.contains(letter)
}

/// Symbols of every kind.
pub(crate) fn is_symbol(letter: char) -> bool {
    SYMBOLS.contains(letter)
}

/// Java's `Character.isWhitespace`, which excludes non-breaking spaces.
pub(crate) fn is_blank(letter: char) -> bool {
    letter.is_whitespace() && !matches!(letter, '\u{A0}' | '\u{2007}' | '\u{202F}' | '\u{85}')
        || matches!(letter, '\u{1C}'..='\u{1F}')
}

/// Lowercases one character as Java does, always to one character.
pub(crate) fn lowercase(letter: char) -> char {
    // The dotted capital I is the only letter whose lower case has two characters.
    letter.to_lowercase().next().unwrap_or(letter)
}

/// Uppercases one character as Java does. A character whose upper case has several characters is
/// unchanged.
pub(crate) fn uppercase(letter: char) -> char {
    let mut upper = letter.to_uppercase();
    match (upper.next(), upper.next()) {
        (Some(single), None) => single,
        // Greek letters with an iota subscript also have a single-character upper case.
        _ => match letter {
            'ᾀ'..='ᾇ' | 'ᾐ'..='ᾗ' | 'ᾠ'..='ᾧ' => {
                char::from_u32(u32::from(letter) + 8).unwrap_or(letter)
            }
            'ᾳ' | 'ῃ' | 'ῳ' => char::from_u32(u32::from(letter) + 9).unwrap_or(letter),
            other => other,
        },
    }
}

/// Lowercases a word in place, letter by letter.
pub(crate) fn lowercase_word(word: &mut String) {
    // Small letters and digits have the bit 0x20, which capitals lack.
    let is_small = |bytes: u64| bytes & (EACH_BYTE * 0xA0) == EACH_BYTE * 0x20;
    if covering_words(word.as_bytes()).is_some_and(|words| words.into_iter().all(is_small)) {
        return;
    }
    if word.is_ascii() {
        word.make_ascii_lowercase();
    } else if word.chars().any(|letter| lowercase(letter) != letter) {
        crate::buffers::rewrite(word, |text, out| out.extend(text.chars().map(lowercase)));
    }
}

/// Multiplied by a byte, repeats it eight times.
pub(crate) const EACH_BYTE: u64 = u64::MAX / 0xFF;
pub(crate) const COVERED_BYTES_MAX: usize = 24;

/// Loads a short text without a loop. The words overlap: they hold each byte at least once, and
/// nothing else. With the length, they identify the text. Returns `None` if it is empty or too
/// long.
#[inline]
pub(crate) fn covering_words(bytes: &[u8]) -> Option<[u64; 3]> {
    match bytes.len() {
        length @ 1..4 => {
            let half = u64::from(u32::from_le_bytes([
                bytes[0],
                bytes[0],
                bytes[length / 2],
                bytes[length - 1],
            ]));
            Some([half | (half << 32); 3])
        }
        4..8 => {
            let first = u64::from(u32::from_le_bytes(*bytes.first_chunk()?));
            let last = u64::from(u32::from_le_bytes(*bytes.last_chunk()?));
            Some([first | (last << 32); 3])
        }
        length @ 8..=COVERED_BYTES_MAX => {
            let word_at = |start: usize| {
                bytes[start..]
                    .first_chunk::<8>()
                    .copied()
                    .map(u64::from_le_bytes)
            };
            Some([
                word_at(0)?,
                word_at((length - 8) / 2)?,
                word_at(length - 8)?,
            ])
        }
        _ => None,
    }
}

static MARKS: LazyLock<CharSet> = LazyLock::new(|| CharSet::of(r"\p{M}"));

/// Whether a character is a combining mark.
pub(crate) fn is_mark(letter: char) -> bool {
    MARKS.contains(letter)
}
