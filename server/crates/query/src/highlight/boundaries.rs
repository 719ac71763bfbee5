//! Word and sentence boundaries as in Java's `BreakIterator`, whose rules differ from Unicode's.

use super::text::Text;
use regex::Regex;
use std::sync::LazyLock;
use tandem_common::budget;

/// Characters that belong to the one before them.
const ATTACHED: &str = r"[\p{Mn}\p{Me}\p{Cf}]*";

/// One segment at the start of a text: words and numbers with inner punctuation, a run of one
/// Japanese script, blanks, or one character.
static WORD: LazyLock<Regex> = LazyLock::new(|| {
    let han = r"\u3005\u4e00-\u9fa5\uf900-\ufa2d";
    let katakana = r"\u30a1-\u30fa\u30fd\u30fe";
    let hiragana = r"\u3041-\u3094\u309d\u309e";
    let voicing = r"\u3099-\u309c\u30fb\u30fc";
    let letters =
        format!(r"(?:[\p{{L}}\p{{Mc}}--[{han}{katakana}{hiragana}{voicing}]]{ATTACHED})+");
    let word = format!(r#"(?:{letters}(?:[\p{{Pd}}\p{{Pc}}\u2027"'.]{letters})*[।॥]?)"#);
    let number = r#"(?:\p{N}+(?:["',.\u066b]\p{N}+)*)"#;
    let mixed =
        format!(r"(?:{word}|[\p{{Sc}}#.--¢])?(?:{number}{word})*(?:{number}[%&¢\u066a‰‱]?)?");
    let blanks = r"[\p{Zs}\t]+\r?[\n\f\u2028\u2029]?|\r[\n\f\u2028\u2029]";
    compile(&format!(
        "^(?:{blanks}|[{han}]+|[{katakana}{voicing}]+|[{hiragana}{voicing}]+|{mixed})"
    ))
});

/// Punctuation that may end a sentence, with the closing brackets and spaces after it.
static TERMINATOR: LazyLock<Regex> = LazyLock::new(|| {
    let closing = r#".．\p{Pe}\p{Pf}"'"#;
    let blank = r"[\t\r\f\n\u2028\p{Zs}]";
    compile(&format!(
        r"[!?。！？][!?。！？{closing}]*{blank}*\u2029?|[.．][{closing}]*{blank}*|[।॥]{blank}*|\u2029"
    ))
});

/// Opening punctuation or symbols before a letter.
static OPENING: LazyLock<Regex> =
    LazyLock::new(|| compile(r"^[^\p{L}\p{N}\s\p{Pe}\p{Pf}!?。！？.．,\p{Mn}\p{Me}\p{Cf}]+\p{L}"));

fn compile(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is a constant")
}

#[derive(Clone, Copy)]
pub(super) enum Unit {
    Word,
    Sentence,
}

impl Unit {
    /// Returns the length in bytes of the word or sentence that `text` starts with.
    pub(super) fn first_length(self, text: &str) -> usize {
        match self {
            Unit::Word => ascii_word_length(text.as_bytes()).unwrap_or_else(|| word_length(text)),
            Unit::Sentence => sentence_length(text),
        }
    }
}

fn word_length(text: &str) -> usize {
    WORD.find(text)
        .map_or(0, |word| word.end())
        .max(text.chars().next().map_or(0, char::len_utf8))
}

/// The fast path for plain words, spaces and punctuation. Returns `None` if [`WORD`] has to decide.
fn ascii_word_length(bytes: &[u8]) -> Option<usize> {
    let stands_alone =
        |byte: &u8| matches!(byte, b',' | b';' | b':' | b'!' | b'?' | b'(' | b')' | b'\n');
    if *bytes.first()? == b' ' {
        let spaces = bytes.iter().position(|byte| *byte != b' ')?;
        return bytes[spaces].is_ascii_graphic().then_some(spaces);
    }
    let letters = bytes.iter().position(|byte| !byte.is_ascii_alphabetic())?;
    (bytes[letters] == b' ' || stands_alone(&bytes[letters])).then_some(letters.max(1))
}

fn sentence_length(text: &str) -> usize {
    let bytes = text.as_bytes();
    let mut from = 0;
    while let Some(start) = next_candidate(bytes, from) {
        budget::tick();
        let ascii = ascii_terminator_length(&bytes[start..]).map(|length| start..start + length);
        let Some(terminator) =
            ascii.or_else(|| TERMINATOR.find_at(text, start).map(|found| found.range()))
        else {
            break;
        };
        from = terminator.end;
        if ends_sentence(&text[terminator], &text[from..]) {
            return from;
        }
    }
    text.len()
}

/// Finds the next byte with which a [`TERMINATOR`] may start. The test of a block has no branch, so
/// that it is vectorized.
fn next_candidate(bytes: &[u8], from: usize) -> Option<usize> {
    let is_candidate =
        |byte: &u8| (*byte == b'.') | (*byte == b'!') | (*byte == b'?') | (*byte >= 0xE0);
    let blocks = bytes[from..].as_chunks::<16>().0.iter();
    let clear = blocks
        .take_while(|block| {
            block
                .iter()
                .fold(0_u8, |found, byte| found | u8::from(is_candidate(byte)))
                == 0
        })
        .count();
    let start = from + 16 * clear;
    bytes[start..]
        .iter()
        .position(is_candidate)
        .map(|within| start + within)
}

/// The fast path for the terminator at a candidate. Returns `None` if [`TERMINATOR`] has to decide.
fn ascii_terminator_length(bytes: &[u8]) -> Option<usize> {
    let is_period = bytes.first() == Some(&b'.');
    let closes = |byte: &u8| {
        matches!(byte, b'.' | b')' | b']' | b'}' | b'"' | b'\'')
            || (!is_period && matches!(byte, b'!' | b'?'))
    };
    let marks = bytes.iter().take_while(|byte| closes(byte)).count();
    let length = marks
        + bytes[marks..]
            .iter()
            .take_while(|byte| byte.is_ascii_whitespace())
            .count();
    bytes.get(length).is_none_or(u8::is_ascii).then_some(length)
}

/// A period may belong to an abbreviation or a number, so this checks the text after it.
fn ends_sentence(terminator: &str, rest: &str) -> bool {
    let blanks = terminator
        .chars()
        .rev()
        .take_while(|letter| letter.is_whitespace())
        .count();
    let starts_anew =
        |next: char| next.is_alphabetic() && blanks > usize::from(next.is_lowercase());
    !terminator.starts_with(['.', '．'])
        || rest.starts_with(starts_anew)
        || (!rest.starts_with(|next: char| next.is_ascii_alphanumeric()) && OPENING.is_match(rest))
}

/// The boundaries of one text, computed lazily.
pub(super) struct Boundaries<'b> {
    text: &'b Text<'b>,
    unit: Unit,
    /// The boundary at which the scan started.
    start: usize,
    /// The ends of the segments from there on.
    ends: Vec<usize>,
    rest: &'b str,
}

impl<'b> Boundaries<'b> {
    pub(super) fn new(text: &'b Text<'b>, unit: Unit) -> Self {
        Boundaries {
            text,
            unit,
            start: 0,
            ends: Vec::new(),
            rest: text.as_str(),
        }
    }

    /// Returns the last boundary before `offset`, or 0.
    pub(super) fn before(&mut self, offset: usize) -> usize {
        self.scan_past(offset.saturating_sub(1));
        self.ends
            .split_at(self.ends.partition_point(|end| *end < offset))
            .0
            .last()
            .copied()
            .unwrap_or(self.start)
    }

    /// Returns the first boundary after `offset`, or the end of the text.
    pub(super) fn after(&mut self, offset: usize) -> usize {
        self.scan_past(offset);
        self.ends
            .get(self.ends.partition_point(|end| *end <= offset))
            .copied()
            .unwrap_or_else(|| self.text.len())
    }

    /// Moves the scan to the last word after a space or newline that starts at `offset` or before.
    /// No segment reaches across that point.
    fn skip_words(&mut self, offset: usize) {
        let text = self.text.as_str();
        let scanned = if offset < self.start {
            0
        } else {
            text.len() - self.rest.len()
        };
        let starts_word = |byte: &usize| {
            budget::tick();
            matches!(text.as_bytes()[*byte - 1], b' ' | b'\n')
                && text[*byte..].starts_with(|letter: char| !letter.is_whitespace())
        };
        let found = (scanned + 1..=self.text.byte_of(offset))
            .rev()
            .find(starts_word);
        if found.is_some() || offset < self.start {
            let byte = found.unwrap_or(0);
            self.start = self.text.offset_of(byte);
            self.ends.clear();
            self.rest = &text[byte..];
        }
    }

    fn scan_past(&mut self, offset: usize) {
        if matches!(self.unit, Unit::Word) {
            self.skip_words(offset);
        }
        while !self.rest.is_empty() && self.ends.last().is_none_or(|end| *end <= offset) {
            self.rest = self.rest.split_at(self.unit.first_length(self.rest)).1;
            self.ends.push(
                self.text
                    .offset_of(self.text.as_str().len() - self.rest.len()),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::strategy::{Strategy, ValueTree};
    use proptest::test_runner::TestRunner;

    /// Cuts a text from its start, with the regular expressions alone.
    fn all_ends(unit: Unit, mut rest: &str) -> Vec<usize> {
        let mut ends = vec![0];
        while !rest.is_empty() {
            let length = match unit {
                Unit::Word => word_length(rest),
                Unit::Sentence => {
                    let end = TERMINATOR
                        .find_iter(rest)
                        .find(|end| ends_sentence(end.as_str(), &rest[end.end()..]));
                    end.map_or(rest.len(), |end| end.end())
                }
            };
            ends.push(ends[ends.len() - 1] + rest[..length].encode_utf16().count());
            rest = &rest[length..];
        }
        ends
    }

    #[test]
    fn the_fast_paths_find_the_boundaries_of_a_full_scan() {
        let pattern = "([a-bA1]{1,9}|[ -~]|[.!?)\"]|\\. | |[\n\r\t\u{B}\u{C}\u{A0}\u{2029}]|[é\u{301}日。．”।😀]){0,60}";
        let cases = (
            proptest::string::string_regex(pattern).unwrap(),
            proptest::collection::vec(0..120_usize, 30),
        );
        let mut runner = TestRunner::deterministic();
        for _ in 0..200 {
            let (whole, offsets) = cases.new_tree(&mut runner).unwrap().current();
            let text = Text::new(whole.as_str().into());
            for unit in [Unit::Word, Unit::Sentence] {
                let ends = all_ends(unit, &whole);
                let mut boundaries = Boundaries::new(&text, unit);
                for &offset in &offsets {
                    let before = ends.iter().copied().rfind(|end| *end < offset).unwrap_or(0);
                    let after = ends
                        .iter()
                        .copied()
                        .find(|end| *end > offset)
                        .unwrap_or(text.len());
                    assert_eq!(
                        (boundaries.before(offset), boundaries.after(offset)),
                        (before, after),
                        "at {offset} of {whole:?}"
                    );
                }
            }
        }
    }

    #[test]
    fn texts_are_cut_where_java_cuts_them() {
        for (unit, cut) in [
            (Unit::Word, "It's|  |a-b|,| |$3.50| |x2y| |10%|(|日本|)"),
            (
                Unit::Sentence,
                "See e.g. this.Or 3. 4 more. |Why? |so.\" |(Yes)",
            ),
        ] {
            let whole = cut.replace('|', "");
            let mut rest = whole.as_str();
            for expected in cut.split('|') {
                let (first, after) = rest.split_at(unit.first_length(rest));
                assert_eq!(first, expected);
                rest = after;
            }
        }
    }
}
