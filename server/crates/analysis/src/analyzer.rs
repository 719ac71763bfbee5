//! One analyzer: char filters, a tokenizer and the filters after it.

use super::chain::{Chain, Filter, Tokenizer};
use super::char_filters::CharFilter;
use super::initials::Initials;
use super::token::{Token, Word};
use super::{buffers, term_cache};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::budget;
use tantivy::tokenizer::{Token as IndexToken, TokenStream, Tokenizer as IndexTokenizerTrait};

/// Char filters, a tokenizer and token filters.
#[derive(Clone, Debug)]
pub struct Analyzer {
    pub(crate) char_filters: Vec<Arc<dyn CharFilter>>,
    pub(crate) tokenizer: Arc<dyn Tokenizer>,
    pub(crate) filters: Vec<Filter>,
    /// The same filters as they are run, with the term cache around the costly ones.
    pub(crate) cached_filters: Vec<Filter>,
    /// The position gap between the values of a multi-valued field.
    pub(crate) position_increment_gap: usize,
    /// The offset gap between those values, in UTF-16 code units.
    pub(crate) offset_gap: usize,
    /// The named components of a custom analyzer or a normalizer.
    pub(crate) parts: Option<Arc<super::components::AnalyzerComponents>>,
}

impl Analyzer {
    pub(crate) fn new(tokenizer: Arc<dyn Tokenizer>, filters: Vec<Filter>) -> Self {
        let cached_filters = term_cache::with_caches(&filters);
        Analyzer {
            char_filters: Vec::new(),
            tokenizer,
            filters,
            cached_filters,
            position_increment_gap: 0,
            offset_gap: 1,
            parts: None,
        }
    }

    /// Returns the tokens of `text`, with byte offsets.
    pub fn tokens(&self, text: &str) -> Vec<Token> {
        let mut chain = Chain::new(self, text, true);
        let mut bytes = ByteOffsets {
            text,
            byte: 0,
            unit: 0,
            is_plain: text.is_ascii(),
        };
        let mut word = Word::spare();
        let mut tokens = Vec::new();
        let mut next_position = 0;
        while chain.next(&mut word) {
            budget::spend(1 + word.text.len() / 64);
            next_position += word.increment;
            tokens.push(Token {
                text: word.text.clone(),
                position: next_position.saturating_sub(1),
                position_length: word.length,
                start_offset: bytes.byte_of(word.start),
                end_offset: bytes.byte_of(word.end),
                kind: word.kind,
                keyword: word.keyword,
                frequency: word.frequency,
                morpheme: word.morpheme.take(),
            });
        }
        buffers::recycle(word.text);
        tokens
    }

    /// Calls `visit` with the term, the position and the UTF-16 offsets of each token, without
    /// copying it. With `initials`, tokens that cannot have one of their terms may be left out.
    pub fn visit_tokens(
        &self,
        text: &str,
        initials: Option<&Initials>,
        visit: &mut dyn FnMut(&str, usize, Range<usize>),
    ) {
        let mut chain = match initials {
            Some(initials) => Chain::sparse(self, text, initials),
            None => Chain::new(self, text, true),
        };
        let mut word = Word::spare();
        let mut next_position = 0_usize;
        while chain.next(&mut word) {
            budget::spend(1 + word.text.len() / 64);
            next_position += word.increment;
            visit(
                &word.text,
                next_position.saturating_sub(1),
                word.start..word.end,
            );
        }
        buffers::recycle(word.text);
    }

    /// Returns the positions and position lengths of the tokens that filters such as `stop` have
    /// removed from the graph of `text`.
    pub fn removed_tokens(&self, text: &str) -> Vec<(usize, usize)> {
        let edges_after = |count: usize| -> BTreeSet<(usize, usize)> {
            let filters = self.filters[..count].to_vec();
            let analyzer = Analyzer {
                cached_filters: filters.clone(),
                filters,
                ..self.clone()
            };
            analyzer
                .tokens(text)
                .iter()
                .map(|token| (token.position, token.position_length))
                .collect()
        };
        let kept = edges_after(self.filters.len());
        // The whole graph is the first that has all remaining edges. A filter of single tokens
        // makes none.
        let counts = (0..self.filters.len())
            .filter(|&count| !matches!(self.filters[..count].last(), Some(Filter::Word(_))));
        let whole = counts
            .map(edges_after)
            .find(|edges| kept.is_subset(edges))
            .unwrap_or_default();
        whole.difference(&kept).copied().collect()
    }

    /// Applies only the filters that map characters, for text that must not be tokenized or
    /// stemmed.
    pub fn normalize(&self, text: &str) -> String {
        let text = self
            .char_filters
            .iter()
            .fold(text.to_owned(), |before, filter| {
                budget::spend(1 + before.len() / 16);
                let after = filter.apply(&before).text;
                super::passes::check_growth(text.len(), &after);
                after
            });
        let mut word = Word {
            text,
            ..Word::default()
        };
        for stage in super::chain::Stage::start(&self.filters) {
            if let super::chain::Stage::Word { filter, .. } = stage
                && filter.normalizes()
            {
                budget::spend(1 + word.text.len() / 64);
                filter.apply(&mut word);
            }
        }
        word.text
    }

    fn stream<'a>(&'a self, text: &'a str) -> Stream<'a> {
        let token = IndexToken {
            text: buffers::take(),
            offset_from: 0,
            offset_to: 0,
            position: 0,
            position_length: 1,
        };
        Stream {
            chain: Chain::new(self, text, false),
            word: Word::default(),
            token,
            next_position: 0,
        }
    }
}

/// Converts UTF-16 offsets to byte offsets. Efficient when the offsets are mostly ascending.
struct ByteOffsets<'t> {
    text: &'t str,
    byte: usize,
    unit: usize,
    is_plain: bool,
}

impl ByteOffsets<'_> {
    fn byte_of(&mut self, unit: usize) -> usize {
        if self.is_plain {
            return unit.min(self.text.len());
        }
        for letter in self.text.get(..self.byte).unwrap_or_default().chars().rev() {
            if self.unit <= unit {
                break;
            }
            self.unit = self.unit.saturating_sub(letter.len_utf16());
            self.byte = self.byte.saturating_sub(letter.len_utf8());
        }
        for letter in self.text.get(self.byte..).unwrap_or_default().chars() {
            if self.unit >= unit {
                break;
            }
            self.unit += letter.len_utf16();
            self.byte += letter.len_utf8();
        }
        self.byte
    }
}

/// Adapts an analyzer to tantivy's tokenizer trait.
#[derive(Clone)]
pub(crate) struct IndexTokenizer {
    pub(crate) analyzer: Arc<Analyzer>,
    /// Returns the present form of an analyzer that may be replaced.
    pub(crate) latest: Option<Arc<dyn Fn() -> Arc<Analyzer> + Send + Sync>>,
}

impl IndexTokenizerTrait for IndexTokenizer {
    type TokenStream<'a> = Stream<'a>;

    fn token_stream<'a>(&'a mut self, text: &'a str) -> Stream<'a> {
        if let Some(latest) = &self.latest {
            self.analyzer = latest();
        }
        self.analyzer.stream(text)
    }
}

pub(crate) struct Stream<'a> {
    chain: Chain<'a>,
    word: Word,
    token: IndexToken,
    /// The previous token's position plus one.
    next_position: usize,
}

impl TokenStream for Stream<'_> {
    fn advance(&mut self) -> bool {
        // Swap the string buffers to avoid an allocation per token.
        std::mem::swap(&mut self.word.text, &mut self.token.text);
        if !self.chain.next(&mut self.word) {
            buffers::recycle(std::mem::take(&mut self.word.text));
            return false;
        }
        std::mem::swap(&mut self.word.text, &mut self.token.text);
        self.next_position += self.word.increment;
        self.token.position = self.next_position.saturating_sub(1);
        self.token.position_length = self.word.length;
        (self.token.offset_from, self.token.offset_to) = (self.word.start, self.word.end);
        true
    }

    fn token(&self) -> &IndexToken {
        &self.token
    }

    fn token_mut(&mut self) -> &mut IndexToken {
        &mut self.token
    }
}
