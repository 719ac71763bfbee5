//! The `standard` tokenizer: the longest matches under the word boundary rules of Unicode (UAX
//! #29).
//!
//! Every character has a class. ASCII, the common case, uses a table of 128 bytes, and other
//! characters use a table built from Unicode's properties. A token longer than the limit is split.

use super::unicode_classes::{Class, class_of, joins_nothing};
use crate::chain::{Cut, Tokenizer};
use crate::charset::EACH_BYTE;
use crate::initials::Initials;
use crate::token::{TokenKind, Word};
use tandem_common::budget;

/// The longest token of the tokenizers that have a limit, in UTF-16 units.
pub(crate) const TOKEN_LENGTH_MAX: usize = 255;

/// Tokenizes by UAX #29.
#[derive(Clone, Debug)]
pub(crate) struct Standard {
    /// Tokens of more UTF-16 units than this are split.
    pub(crate) token_length_max: usize,
}

impl Tokenizer for Standard {
    fn start(&self) -> Box<dyn Cut + '_> {
        Box::new(StandardCut {
            length_max: self.token_length_max,
            at: 0,
        })
    }

    fn start_sparse<'t>(&'t self, initials: &'t Initials) -> Box<dyn Cut + 't> {
        Box::new(SparseCut {
            length_max: self.token_length_max,
            at: 0,
            initials,
        })
    }
}

/// Only counts the tokens that `initials` does not admit.
struct SparseCut<'t> {
    length_max: usize,
    at: usize,
    initials: &'t Initials,
}

impl Cut for SparseCut<'_> {
    fn next(&mut self, text: &str, word: &mut Word) -> bool {
        let mut increment = 1;
        while let Some((start, end, kind)) = next_word(text, self.at, self.length_max) {
            self.at = end;
            if self.initials.admits(text.as_bytes()[start]) {
                word.set(text.get(start..end).unwrap_or_default(), start, end, kind);
                word.increment = increment;
                return true;
            }
            budget::tick();
            increment += 1;
        }
        false
    }
}

struct StandardCut {
    length_max: usize,
    /// Where the next scan starts.
    at: usize,
}

impl Cut for StandardCut {
    fn next(&mut self, text: &str, word: &mut Word) -> bool {
        let Some((start, end, kind)) = next_word(text, self.at, self.length_max) else {
            return false;
        };
        self.at = end;
        word.set(text.get(start..end).unwrap_or_default(), start, end, kind);
        true
    }
}

/// Returns the byte offset after `units_max` UTF-16 units, or one unit earlier to keep a surrogate
/// pair whole; `None` if the text is shorter.
pub(super) fn unit_boundary(text: &str, units_max: usize) -> Option<usize> {
    let mut units = 0;
    for (byte, letter) in text.char_indices() {
        units += letter.len_utf16();
        if units > units_max {
            // A limit of one unit must still advance over a surrogate pair.
            return Some(if byte == 0 { letter.len_utf8() } else { byte })
                .filter(|end| *end < text.len());
        }
    }
    None
}

/// Returns the start, end and type of the next token from byte `at` on. Only `length_max` UTF-16
/// units are scanned, so the rest of a longer token is scanned as if it started there.
#[inline(always)]
pub(crate) fn next_word(
    text: &str,
    mut at: usize,
    length_max: usize,
) -> Option<(usize, usize, TokenKind)> {
    let bytes = text.as_bytes();
    while joins_nothing(*bytes.get(at)?) {
        at += 1;
    }
    // Most tokens are a few ASCII letters before a space, or before punctuation and a space.
    if let Some(near) = bytes[at..].first_chunk::<18>() {
        let halves = near.as_chunks::<8>().0;
        let length = (u128::from(non_letters(halves[0]))
            | (u128::from(non_letters(halves[1])) << 64))
            .trailing_zeros() as usize
            / 8;
        let next = ASCII[usize::from(near[length])];
        if (1..=length_max).contains(&length)
            && (next == 0 || next == JOINER && ASCII[usize::from(near[length + 1])] == 0)
        {
            return Some((at, at + length, TokenKind::ALPHANUM));
        }
    }
    next_word_by_rules(text, at, length_max)
}

/// Returns a word with the high bit of each byte that is no ASCII letter.
#[inline]
fn non_letters(bytes: [u8; 8]) -> u64 {
    let word = u64::from_le_bytes(bytes);
    let small = (word | (EACH_BYTE * 0x20)) & (EACH_BYTE * 0x7F);
    let from_a = small.wrapping_add(EACH_BYTE * u64::from(0x80 - b'a'));
    let after_z = small.wrapping_add(EACH_BYTE * u64::from(0x7F - b'z'));
    (!from_a | after_z | word) & (EACH_BYTE * 0x80)
}

fn next_word_by_rules(
    text: &str,
    mut at: usize,
    length_max: usize,
) -> Option<(usize, usize, TokenKind)> {
    let bytes = text.as_bytes();
    loop {
        // ASCII that cannot start a token is skipped byte by byte.
        while bytes.get(at).is_some_and(|byte| joins_nothing(*byte)) {
            at += 1;
        }
        // Two bytes after a token decide whether it ends. Scanning further would read a long word
        // once for each of its pieces.
        let near = &bytes[..bytes
            .len()
            .min(at.saturating_add(length_max).saturating_add(2))];
        let found = ascii_word(near, at).and_then(|(end, kind)| {
            if end - at <= length_max {
                Some((end, kind))
            } else {
                ascii_word(&near[..at + length_max], at)
            }
        });
        if let Some((end, kind)) = found {
            return Some((at, end, kind));
        }
        let (class, after) = class_at(text, at)?;
        budget::spend(4);
        let seen = window(text, at, length_max);
        let mut found = word_at(seen, at, class, after);
        // A UTF-16 unit takes at least one byte, so the byte length shows that most tokens are
        // short enough.
        if let Some((end, _)) = found
            && end - at > length_max
            && let Some(length) = unit_boundary(text.get(at..end).unwrap_or_default(), length_max)
        {
            found = word_at(
                text.get(..at + length).unwrap_or_default(),
                at,
                class,
                after,
            );
        }
        match found {
            Some((end, kind)) => return Some((at, end, kind)),
            // Underscores begin a token only with a letter or digit within its length. Trying each
            // of them would take as many scans.
            None if bytes[at] == b'_' => {
                let underscores = seen.as_bytes()[at..]
                    .iter()
                    .take_while(|byte| **byte == b'_')
                    .count();
                let is_alone = bytes
                    .get(at + underscores)
                    .is_none_or(|next| matches!(ASCII[usize::from(*next)], 0 | JOINER));
                at += if is_alone {
                    underscores
                } else {
                    underscores.saturating_sub(length_max).max(1)
                };
            }
            None => at = after,
        }
    }
}

/// The roles of an ASCII byte in a token: letter, digit, underscore, or a character that may join
/// or extend a token.
const LETTER: u8 = 1;
const DIGIT: u8 = 2;
const UNDERSCORE: u8 = 4;
const JOINER: u8 = 8;
const NOT_ASCII: u8 = 16;

static ASCII: [u8; 256] = {
    let mut table = [0; 256];
    let mut byte = 0;
    while byte < 256 {
        #[expect(clippy::cast_possible_truncation, reason = "the loop ends at 256")]
        let letter = byte as u8;
        table[byte] = match letter {
            b'a'..=b'z' | b'A'..=b'Z' => LETTER,
            b'0'..=b'9' => DIGIT,
            b'_' => UNDERSCORE,
            b'.' | b'\'' | b':' | b',' | b';' => JOINER,
            128.. => NOT_ASCII,
            _ => 0,
        };
        byte += 1;
    }
    table
};

/// The fast path for a token of only ASCII letters and digits. Returns `None` if the full rules are
/// needed.
fn ascii_word(bytes: &[u8], at: usize) -> Option<(usize, TokenKind)> {
    let sort = |at: usize| {
        bytes
            .get(at)
            .and_then(|byte| ASCII.get(usize::from(*byte)))
            .copied()
            .unwrap_or(0)
    };
    let mut seen = 0;
    let mut end = at;
    loop {
        let next = sort(end);
        if next & (LETTER | DIGIT | UNDERSCORE) == 0 {
            // A joining character joins only if a letter or digit follows. A colon never joins a
            // digit, as in a time of day.
            let is_colon_after_digit = || end > at && bytes[end] == b':' && sort(end - 1) == DIGIT;
            let is_last = || sort(end + 1) & (LETTER | DIGIT | UNDERSCORE | NOT_ASCII) == 0;
            let ends_here = next == 0 || next == JOINER && (is_last() || is_colon_after_digit());
            if !ends_here {
                return None;
            }
            break;
        }
        seen |= next;
        end += 1;
    }
    if seen & LETTER != 0 {
        Some((end, TokenKind::ALPHANUM))
    } else if seen & DIGIT != 0 {
        Some((end, TokenKind::NUM))
    } else {
        None
    }
}

/// Returns the text up to the latest possible end of a token that starts at `at`. A UTF-16 unit
/// takes at most three bytes.
fn window(text: &str, at: usize, length_max: usize) -> &str {
    let mut end = at
        .saturating_add(length_max.saturating_mul(3))
        .saturating_add(4);
    if end >= text.len() {
        return text;
    }
    while !text.is_char_boundary(end) {
        end += 1;
    }
    text.get(..end).unwrap_or(text)
}

/// The class of the character at a byte, and the byte after it; `None` at the end.
fn class_at(text: &str, at: usize) -> Option<(Class, usize)> {
    match text.as_bytes().get(at)? {
        byte if byte.is_ascii() => Some((Class::of_ascii(*byte), at + 1)),
        _ => {
            let letter = text.get(at..)?.chars().next()?;
            Some((class_of(letter), at + letter.len_utf8()))
        }
    }
}

/// As [`class_at`], but also skips the combining marks of the character.
fn class_with_marks_at(text: &str, at: usize) -> Option<(Class, usize)> {
    let (class, mut after) = class_at(text, at)?;
    loop {
        // No mark is ASCII.
        if text.as_bytes().get(after).is_none_or(u8::is_ascii) {
            return Some((class, after));
        }
        match class_at(text, after) {
            Some((next, end)) if next.is_mark() => after = end,
            _ => return Some((class, after)),
        }
    }
}

/// Returns the end and the type of the longest token that starts here.
fn word_at(text: &str, at: usize, class: Class, after: usize) -> Option<(usize, TokenKind)> {
    match class {
        Class::ALetter
        | Class::Hebrew
        | Class::Numeric
        | Class::Katakana
        | Class::Hangul
        | Class::ExtendNumLet => {
            let word = run(text, at);
            if class == Class::Numeric {
                // A digit followed by a keycap is an emoji.
                return longer(keycap(text, at, after), word);
            }
            word
        }
        Class::PictureLetter => longer(match_emoji(text, at), run(text, at)),
        Class::Han => class_with_marks_at(text, at).map(|(_, end)| (end, TokenKind::IDEOGRAPHIC)),
        Class::Hiragana => class_with_marks_at(text, at).map(|(_, end)| (end, TokenKind::HIRAGANA)),
        Class::Complex | Class::ComplexMark => {
            let mut end = at;
            while let Some((Class::Complex | Class::ComplexMark, next)) =
                class_with_marks_at(text, end)
            {
                end = next;
            }
            Some((end, TokenKind::SOUTH_EAST_ASIAN))
        }
        Class::Regional => {
            let (_, first) = class_with_marks_at(text, at)?;
            match class_with_marks_at(text, first) {
                Some((Class::Regional, end)) => Some((end, TokenKind::EMOJI)),
                _ => None,
            }
        }
        Class::Pictographic | Class::SkinTone => match_emoji(text, at),
        Class::KeycapBase => keycap(text, at, after),
        Class::Other
        | Class::MidLetter
        | Class::MidNum
        | Class::MidNumLet
        | Class::SingleQuote
        | Class::DoubleQuote
        | Class::Mark
        | Class::Joiner
        | Class::Presentation
        | Class::Keycap
        | Class::Tag => None,
    }
}

fn longer(
    first: Option<(usize, TokenKind)>,
    second: Option<(usize, TokenKind)>,
) -> Option<(usize, TokenKind)> {
    match (first, second) {
        (Some(first), Some(second)) if second.0 > first.0 => Some(second),
        (None, second) => second,
        (first, _) => first,
    }
}

/// `1️⃣`: a digit or symbol, an optional emoji presentation selector, and a keycap.
fn keycap(text: &str, _at: usize, after: usize) -> Option<(usize, TokenKind)> {
    match class_at(text, after)? {
        (Class::Keycap, end) => Some((end, TokenKind::EMOJI)),
        (Class::Presentation, end) => match class_at(text, end)? {
            (Class::Keycap, end) => Some((end, TokenKind::EMOJI)),
            _ => None,
        },
        _ => None,
    }
}

/// Matches an emoji with its skin tone, presentation selector and tags, and the emoji joined to it.
fn match_emoji(text: &str, at: usize) -> Option<(usize, TokenKind)> {
    let mut end = at;
    loop {
        let (class, after) = class_at(text, end)?;
        if !matches!(
            class,
            Class::Pictographic | Class::SkinTone | Class::PictureLetter
        ) {
            return (end > at).then_some((end, TokenKind::EMOJI));
        }
        end = after;
        if let Some((Class::SkinTone, after)) = class_at(text, end) {
            end = after;
        }
        let mut joined = None;
        while let Some((class, after)) = class_at(text, end) {
            if !class.is_mark() {
                break;
            }
            joined = (class == Class::Joiner).then_some(after);
            end = after;
        }
        // Only a trailing zero-width joiner joins the next emoji.
        let Some(next) = joined else {
            return Some((end, TokenKind::EMOJI));
        };
        match class_at(text, next) {
            Some((Class::Pictographic | Class::SkinTone | Class::PictureLetter, _)) => end = next,
            _ => return Some((end, TokenKind::EMOJI)),
        }
    }
}

/// Matches a run of letters, digits and the characters that join them.
fn run(text: &str, at: usize) -> Option<(usize, TokenKind)> {
    let mut letters = false;
    let mut digits = false;
    let mut katakana = false;
    let mut hangul = false;
    let mut joiners = false;
    let mut previous = Class::Other;
    let mut position = at;
    let mut end = None;
    while let Some((class, after)) = class_with_marks_at(text, position) {
        let goes_on = match class {
            Class::ALetter | Class::PictureLetter | Class::Hebrew | Class::Hangul => {
                if previous == Class::Katakana {
                    false
                } else {
                    letters = true;
                    hangul |= class == Class::Hangul;
                    joiners |= class != Class::Hangul;
                    true
                }
            }
            Class::Numeric => {
                if previous == Class::Katakana {
                    false
                } else {
                    digits = true;
                    true
                }
            }
            Class::Katakana => {
                if matches!(
                    previous,
                    Class::Katakana | Class::ExtendNumLet | Class::Other
                ) {
                    katakana = true;
                    true
                } else {
                    false
                }
            }
            Class::ExtendNumLet => {
                joiners = true;
                true
            }
            Class::MidLetter
            | Class::MidNumLet
            | Class::SingleQuote
            | Class::MidNum
            | Class::DoubleQuote => {
                let next = class_with_marks_at(text, after);
                let (next_class, next_end) = next.unwrap_or((Class::Other, after));
                let is_letter = |class| {
                    matches!(
                        class,
                        Class::ALetter | Class::PictureLetter | Class::Hebrew | Class::Hangul
                    )
                };
                let joins_letters = class != Class::MidNum
                    && class != Class::DoubleQuote
                    && is_letter(previous)
                    && is_letter(next_class);
                let joins_digits =
                    matches!(class, Class::MidNum | Class::MidNumLet | Class::SingleQuote)
                        && previous == Class::Numeric
                        && next_class == Class::Numeric;
                let joins_hebrew = class == Class::DoubleQuote
                    && previous == Class::Hebrew
                    && next_class == Class::Hebrew;
                if joins_letters || joins_digits || joins_hebrew {
                    joiners |= !joins_digits;
                    hangul |= next_class == Class::Hangul;
                    previous = next_class;
                    position = next_end;
                    end = Some(position);
                    continue;
                }
                if class == Class::SingleQuote && previous == Class::Hebrew {
                    // The geresh belongs to the letter before it, whatever follows.
                    joiners = true;
                    true
                } else {
                    false
                }
            }
            _ => false,
        };
        if !goes_on {
            break;
        }
        previous = class;
        position = after;
        if letters || digits || katakana {
            end = Some(position);
        }
    }
    let kind = if letters {
        if hangul && !joiners && !digits {
            TokenKind::HANGUL
        } else {
            TokenKind::ALPHANUM
        }
    } else if katakana {
        if joiners || digits {
            TokenKind::ALPHANUM
        } else {
            TokenKind::KATAKANA
        }
    } else {
        TokenKind::NUM
    };
    end.map(|end| (end, kind))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<(&str, &'static str)> {
        let mut at = 0;
        let mut found = Vec::new();
        while let Some((start, end, kind)) = next_word(text, at, TOKEN_LENGTH_MAX) {
            found.push((&text[start..end], kind.name()));
            at = end;
        }
        found
    }

    #[test]
    fn a_dot_between_katakana_is_not_a_token() {
        assert_eq!(
            words("アス・サムー"),
            [("アス", "<KATAKANA>"), ("サムー", "<KATAKANA>")]
        );
    }

    proptest::proptest! {
        #[test]
        fn the_fast_path_for_letters_agrees_with_the_rules(text in "([azAZ]{0,18}[ -~é\u{301}][ .,']?){0,6}", length_max in 1..30_usize) {
            for (start, _) in text.char_indices() {
                proptest::prop_assert_eq!(next_word(&text, start, length_max), next_word_by_rules(&text, start, length_max));
            }
        }

        #[test]
        fn the_ascii_fast_path_agrees_with_the_full_rules(text in "[a-cA-C0-2_.,:;' \"\\-\r\n@é\u{301}]{0,40}") {
            for (start, _) in text.char_indices() {
                let (class, after) = class_at(&text, start).unwrap();
                if let Some(short) = ascii_word(text.as_bytes(), start) {
                    proptest::prop_assert_eq!(Some(short), word_at(&text, start, class, after));
                }
            }
        }
    }

    #[test]
    fn a_long_run_is_cut_into_tokens_of_the_greatest_length() {
        let letters = "a".repeat(TOKEN_LENGTH_MAX);
        let underscores = "_".repeat(TOKEN_LENGTH_MAX - 1);
        let digits = "1".repeat(TOKEN_LENGTH_MAX);
        assert_eq!(
            words(&format!("{letters}{digits}a")),
            [
                (&*letters, "<ALPHANUM>"),
                (&*digits, "<NUM>"),
                ("a", "<ALPHANUM>")
            ]
        );
        for more in [0, 1, 2, 300, 515, 5_000] {
            let text = format!("{}{underscores}ab", "_".repeat(more));
            assert_eq!(
                words(&text.replace("ab", ".b")),
                [("b", "<ALPHANUM>")],
                "{more}"
            );
            assert_eq!(
                words(&text),
                [
                    (&*format!("{underscores}a"), "<ALPHANUM>"),
                    ("b", "<ALPHANUM>")
                ],
                "{more}"
            );
        }
    }

    #[test]
    fn long_words_are_cut_between_characters() {
        assert_eq!(unit_boundary("aa😀", 3), Some(2));
        assert_eq!(unit_boundary("😀a", 1), Some(4));
        assert_eq!(unit_boundary("aa", 2), None);
    }
}
