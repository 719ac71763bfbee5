//! Word and sentence boundaries as in Java's `BreakIterator`, whose rules differ from Unicode's.

use super::text::Text;
use regex::Regex;
use std::sync::LazyLock;

/// Characters that belong to the one before them.
const ATTACHED: &str = r"[\p{Mn}\p{Me}\p{Cf}]*";

/// One segment at the start of a text: words and numbers with inner punctuation, a run of one Japanese script, blanks, or one character.
static WORD: LazyLock<Regex> = LazyLock::new(|| {
    let (han, katakana, hiragana, voicing) =
        (r"\u3005\u4e00-\u9fa5\uf900-\ufa2d", r"\u30a1-\u30fa\u30fd\u30fe", r"\u3041-\u3094\u309d\u309e", r"\u3099-\u309c\u30fb\u30fc");
    let letters = format!(r"(?:[\p{{L}}\p{{Mc}}--[{han}{katakana}{hiragana}{voicing}]]{ATTACHED})+");
    let word = format!(r#"(?:{letters}(?:[\p{{Pd}}\p{{Pc}}\u2027"'.]{letters})*[।॥]?)"#);
    let number = r#"(?:\p{N}+(?:["',.\u066b]\p{N}+)*)"#;
    let mixed = format!(r"(?:{word}|[\p{{Sc}}#.--¢])?(?:{number}{word})*(?:{number}[%&¢\u066a‰‱]?)?");
    let blanks = r"[\p{Zs}\t]+\r?[\n\f\u2028\u2029]?|\r[\n\f\u2028\u2029]";
    compile(&format!("^(?:{blanks}|[{han}]+|[{katakana}{voicing}]+|[{hiragana}{voicing}]+|{mixed})"))
});

/// Punctuation that may end a sentence, with the closing brackets and spaces after it.
static TERMINATOR: LazyLock<Regex> = LazyLock::new(|| {
    let (closing, blank) = (r#".．\p{Pe}\p{Pf}"'"#, r"[\t\r\f\n\u2028\p{Zs}]");
    compile(&format!(r"[!?。！？][!?。！？{closing}]*{blank}*\u2029?|[.．][{closing}]*{blank}*|[।॥]{blank}*|\u2029"))
});

/// Opening punctuation or symbols before a letter.
static OPENING: LazyLock<Regex> = LazyLock::new(|| compile(r"^[^\p{L}\p{N}\s\p{Pe}\p{Pf}!?。！？.．,\p{Mn}\p{Me}\p{Cf}]+\p{L}"));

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
            Unit::Word => WORD.find(text).map_or(0, |word| word.end()).max(text.chars().next().map_or(0, char::len_utf8)),
            Unit::Sentence => {
                let mut ends = TERMINATOR.find_iter(text);
                ends.find(|end| ends_sentence(end.as_str(), text.split_at(end.end()).1)).map_or(text.len(), |end| end.end())
            }
        }
    }
}

/// A period may belong to an abbreviation or a number, so this checks the text after it.
fn ends_sentence(terminator: &str, rest: &str) -> bool {
    let blanks = terminator.chars().rev().take_while(|letter| letter.is_whitespace()).count();
    let starts_anew = |next: char| next.is_alphabetic() && blanks > usize::from(next.is_lowercase());
    !terminator.starts_with(['.', '．']) || rest.starts_with(starts_anew) || OPENING.is_match(rest)
}

/// The boundaries of one text, computed lazily.
pub(super) struct Boundaries<'b> {
    text: &'b Text<'b>,
    unit: Unit,
    /// The ends of the segments so far.
    ends: Vec<usize>,
    rest: &'b str,
}

impl<'b> Boundaries<'b> {
    pub(super) fn new(text: &'b Text<'b>, unit: Unit) -> Self {
        Boundaries { text, unit, ends: Vec::new(), rest: text.as_str() }
    }

    /// Returns the last boundary before `offset`, or 0.
    pub(super) fn before(&mut self, offset: usize) -> usize {
        self.scan_past(offset);
        self.ends.split_at(self.ends.partition_point(|end| *end < offset)).0.last().copied().unwrap_or(0)
    }

    /// Returns the first boundary after `offset`, or the end of the text.
    pub(super) fn after(&mut self, offset: usize) -> usize {
        self.scan_past(offset);
        self.ends.get(self.ends.partition_point(|end| *end <= offset)).copied().unwrap_or_else(|| self.text.len())
    }

    fn scan_past(&mut self, offset: usize) {
        while !self.rest.is_empty() && self.ends.last().is_none_or(|end| *end <= offset) {
            self.rest = self.rest.split_at(self.unit.first_length(self.rest)).1;
            self.ends.push(self.text.offset_of(self.text.as_str().len() - self.rest.len()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_cut_where_java_cuts_them() {
        for (unit, cut) in [
            (Unit::Word, "It's|  |a-b|,| |$3.50| |x2y| |10%|(|日本|)"),
            (Unit::Sentence, "See e.g. this.Or 3. 4 more. |Why? |so.\" |(Yes)"),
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
