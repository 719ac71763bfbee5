//! Tokens, as they pass through the filters and as an analyzer returns them.

use super::buffers;
use super::plugins::Morpheme;
use std::sync::Arc;
use tandem_common::budget;

/// The type of a token, as `_analyze` shows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TokenKind(&'static str);

impl TokenKind {
    /// Letters, or letters and digits.
    pub const ALPHANUM: TokenKind = TokenKind("<ALPHANUM>");
    /// Digits.
    pub const NUM: TokenKind = TokenKind("<NUM>");
    /// One Chinese character.
    pub const IDEOGRAPHIC: TokenKind = TokenKind("<IDEOGRAPHIC>");
    /// One hiragana character.
    pub const HIRAGANA: TokenKind = TokenKind("<HIRAGANA>");
    /// A run of katakana.
    pub const KATAKANA: TokenKind = TokenKind("<KATAKANA>");
    /// A run of hangul.
    pub const HANGUL: TokenKind = TokenKind("<HANGUL>");
    /// A run of a script that has no spaces between words.
    pub const SOUTH_EAST_ASIAN: TokenKind = TokenKind("<SOUTHEAST_ASIAN>");
    /// An emoji.
    pub const EMOJI: TokenKind = TokenKind("<EMOJI>");
    /// The type from tokenizers that do not distinguish types.
    pub const WORD: TokenKind = TokenKind("word");
    /// A URL.
    pub const URL: TokenKind = TokenKind("<URL>");
    /// An email address.
    pub const EMAIL: TokenKind = TokenKind("<EMAIL>");
    /// A word with an apostrophe, of the classic tokenizer.
    pub const APOSTROPHE: TokenKind = TokenKind("<APOSTROPHE>");
    /// Letters with dots, of the classic tokenizer.
    pub const ACRONYM: TokenKind = TokenKind("<ACRONYM>");
    /// A name with `&` or `@`, of the classic tokenizer.
    pub const COMPANY: TokenKind = TokenKind("<COMPANY>");
    /// A host, of the classic tokenizer.
    pub const HOST: TokenKind = TokenKind("<HOST>");
    /// A Chinese or Japanese character, of the classic tokenizer.
    pub const CJ: TokenKind = TokenKind("<CJ>");
    /// Two characters that `cjk_bigram` has joined.
    pub const DOUBLE: TokenKind = TokenKind("<DOUBLE>");
    /// A single character that `cjk_bigram` has not joined.
    pub const SINGLE: TokenKind = TokenKind("<SINGLE>");
    /// A token that a synonym filter added.
    pub const SYNONYM: TokenKind = TokenKind("SYNONYM");
    /// Several tokens that `shingle` has joined.
    pub const SHINGLE: TokenKind = TokenKind("shingle");
    /// A bigram from `common_grams`.
    pub const GRAM: TokenKind = TokenKind("gram");
    /// A whole text in one token.
    pub const FINGERPRINT: TokenKind = TokenKind("fingerprint");
    /// A hash from `min_hash`.
    pub const MIN_HASH: TokenKind = TokenKind("MIN_HASH");

    /// The name in responses.
    pub fn name(self) -> &'static str {
        self.0
    }
}

/// One token, as `_analyze` shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Token {
    /// The term.
    pub text: String,
    /// The position, from 0. Removed tokens leave gaps.
    pub position: usize,
    /// How many positions it spans, from 1.
    pub position_length: usize,
    /// The start offset: in bytes from [`super::AnalyzerRegistry::analyze`], in UTF-16 units in the
    /// response of `_analyze`.
    pub start_offset: usize,
    /// The end offset, in the same unit.
    pub end_offset: usize,
    /// The token type.
    pub kind: TokenKind,
    /// Whether stemmers must leave it alone.
    pub keyword: bool,
    /// How many occurrences it counts as. Only `delimited_term_freq` sets another than 1, which may
    /// be invalid.
    pub frequency: i32,
    /// The dictionary entry of a Japanese or Korean token.
    pub morpheme: Option<Arc<Morpheme>>,
}

/// A token as it passes through the filters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Word {
    pub(crate) text: String,
    /// The position increment; 0 for a token at the same position as the previous one.
    pub(crate) increment: usize,
    /// The position length.
    pub(crate) length: usize,
    /// The start offset. Tokenizers set it in bytes of their input, and filters see it in UTF-16
    /// units of the original text.
    pub(crate) start: usize,
    pub(crate) end: usize,
    pub(crate) kind: TokenKind,
    /// Stemmers leave it alone.
    pub(crate) keyword: bool,
    /// As in [`Token`].
    pub(crate) frequency: i32,
    pub(crate) morpheme: Option<Arc<Morpheme>>,
}

impl Default for Word {
    fn default() -> Self {
        Word {
            text: String::new(),
            increment: 1,
            length: 1,
            start: 0,
            end: 0,
            kind: TokenKind::WORD,
            keyword: false,
            frequency: 1,
            morpheme: None,
        }
    }
}

impl Word {
    /// Sets the token to a slice of a text.
    pub(crate) fn set(&mut self, piece: &str, start: usize, end: usize, kind: TokenKind) {
        self.text.clear();
        self.text.push_str(piece);
        (self.start, self.end, self.kind) = (start, end, kind);
        (self.increment, self.length, self.keyword, self.frequency) = (1, 1, false, 1);
    }

    /// The same token with another text.
    pub(crate) fn with_text(&self, text: impl Into<String>) -> Word {
        budget::tick();
        Word {
            text: text.into(),
            ..self.clone_without_text()
        }
    }

    /// The same token with a copy of another text, in a spare buffer.
    #[inline]
    pub(crate) fn with_copy(&self, text: &str) -> Word {
        self.with_text(buffers::copy(text))
    }

    /// An empty token with a spare buffer.
    #[inline]
    pub(crate) fn spare() -> Word {
        Word {
            text: buffers::take(),
            ..Word::default()
        }
    }

    fn clone_without_text(&self) -> Word {
        Word {
            text: String::new(),
            increment: self.increment,
            length: self.length,
            start: self.start,
            end: self.end,
            kind: self.kind,
            keyword: self.keyword,
            frequency: self.frequency,
            morpheme: self.morpheme.clone(),
        }
    }
}
