//! Runs a text through an analyzer's tokenizer and token filters. Tokens stream one at a time, so
//! the tokens of a long text are never all in memory.

use super::analyzer::Analyzer;
use super::buffers;
use super::char_filters::Corrections;
use super::initials::Initials;
use super::passes::{self, Passes};
use super::token::Word;
use std::borrow::Cow;
use std::collections::VecDeque;
use tandem_common::budget;

/// A longer token, which no index takes as it is, is weighed before a filter sees it.
const LONG_TOKEN_BYTES: usize = 32 << 10;
/// What a filter may allocate for each byte of a token: its characters and their offsets, or a
/// token for each character.
const FILTER_BYTES_PER_BYTE: usize = 16;
const EXPANDER_BYTES_PER_BYTE: usize = 128;

/// The state of a tokenizer within one text.
pub(crate) trait Cut: Send {
    /// Fills `word` with the next token, with byte offsets into `text`. Returns false at the end.
    fn next(&mut self, text: &str, word: &mut Word) -> bool;
}

/// Splits texts into tokens. One instance serves all texts.
pub(crate) trait Tokenizer: Send + Sync + std::fmt::Debug {
    /// Starts tokenizing a text.
    fn start(&self) -> Box<dyn Cut + '_>;

    /// As [`Self::start`], but may leave a position gap in place of each token that `initials` does
    /// not admit.
    fn start_sparse<'t>(&'t self, _initials: &'t Initials) -> Box<dyn Cut + 't> {
        self.start()
    }

    /// An upper bound on the memory of the tokens of a text of this many bytes, as a multiple of
    /// that of one token per byte.
    fn growth(&self, _bytes: f64) -> f64 {
        1.0
    }
}

/// Whether a filter keeps a token.
pub(crate) enum FilterOutcome {
    Kept,
    /// The token is removed and leaves a position gap.
    Dropped,
}

/// Whether the results of a filter go into the term cache. Those for tokens with a morpheme never
/// do.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Caching {
    /// The filter reads or changes more of a token than its text and its keyword mark.
    Never,
    /// The filter is cheap, and is cached only with a costly one next to it.
    Allowed,
    /// The filter costs more than a lookup.
    Wanted,
}

/// A stateless token filter.
pub(crate) trait WordFilter: Send + Sync + std::fmt::Debug {
    /// Changes the token in place, and returns whether it is kept.
    fn apply(&self, word: &mut Word) -> FilterOutcome;

    /// An upper bound on the factor by which a token grows.
    fn growth(&self) -> f64 {
        1.0
    }

    /// Whether the filter also applies to partial terms, such as a prefix in a query string.
    fn normalizes(&self) -> bool {
        false
    }

    /// A filter that uses the type, position, offsets or frequency of a token must override this.
    fn caching(&self) -> Caching {
        Caching::Allowed
    }

    /// Whether a token that starts with an ASCII letter or digit still starts with it afterwards,
    /// in either case.
    fn keeps_initial(&self) -> bool {
        false
    }
}

/// The tokens that an expander has emitted and the next stage has not read yet.
pub(crate) type Queue = VecDeque<Word>;

/// The state, for one text, of a token filter that buffers, adds or reorders tokens.
pub(crate) trait Expander: Send {
    /// Consumes a token, and appends any finished tokens to `out`.
    fn push(&mut self, word: Word, out: &mut Queue);
    /// Puts the remaining tokens into `out`.
    fn finish(&mut self, _out: &mut Queue, _end: &mut End) {}
    /// Whether it needs no more tokens.
    fn is_done(&self) -> bool {
        false
    }
}

/// The state at the end of a token stream.
pub(crate) struct End {
    /// The position gap after the last token.
    pub(crate) trailing: usize,
    /// The final offset, in UTF-16 units of the original text.
    pub(crate) offset: usize,
}

/// Starts expanders, one per text.
pub(crate) trait ExpanderFactory: Send + Sync + std::fmt::Debug {
    /// Creates the expander for one text.
    fn start(&self) -> Box<dyn Expander + '_>;

    /// An upper bound on the factor by which the memory of the tokens of a text of this many bytes
    /// grows.
    fn growth(&self, _bytes: f64) -> f64 {
        4.0
    }
}

/// One filter of an analyzer.
#[derive(Clone, Debug)]
pub(crate) enum Filter {
    Word(std::sync::Arc<dyn WordFilter>),
    Expand(std::sync::Arc<dyn ExpanderFactory>),
    /// A sequence of filters under one name.
    Both(Vec<Filter>),
}

impl Filter {
    pub(crate) fn word(filter: impl WordFilter + 'static) -> Filter {
        Filter::Word(std::sync::Arc::new(filter))
    }

    pub(crate) fn expand(filter: impl ExpanderFactory + 'static) -> Filter {
        Filter::Expand(std::sync::Arc::new(filter))
    }
}

/// A filter with its state for one text.
pub(crate) enum Stage<'t> {
    /// `skipped` is the position gap of the tokens that were dropped since the last one was kept.
    Word {
        filter: &'t dyn WordFilter,
        skipped: usize,
    },
    Expand {
        expander: Box<dyn Expander + 't>,
        queue: Queue,
        finished: bool,
    },
}

impl<'t> Stage<'t> {
    /// Starts the filters for one text.
    pub(crate) fn start(filters: &'t [Filter]) -> Vec<Stage<'t>> {
        budget::spend(filters.len());
        let mut stages = Vec::with_capacity(filters.len());
        for filter in filters {
            match filter {
                Filter::Word(filter) => stages.push(Stage::Word {
                    filter: &**filter,
                    skipped: 0,
                }),
                Filter::Expand(factory) => {
                    stages.push(Stage::Expand {
                        expander: factory.start(),
                        queue: Queue::new(),
                        finished: false,
                    });
                }
                Filter::Both(inner) => stages.extend(Stage::start(inner)),
            }
        }
        stages
    }
}

/// The token stream of one text.
pub(crate) struct Chain<'t> {
    source: Source<'t>,
    stages: Vec<Stage<'t>>,
    trailing: usize,
    pub(crate) passes: Passes,
}

struct Source<'t> {
    text: Cow<'t, str>,
    cut: Box<dyn Cut + 't>,
    /// `None` if byte offsets equal UTF-16 offsets and no char filter changed the text.
    offsets: Option<Offsets>,
}

/// Converts byte offsets in the tokenized text to UTF-16 offsets in the original text.
struct Offsets {
    corrections: Vec<Corrections>,
    /// The last converted byte offset and its UTF-16 offset. Tokens come nearly in order, so
    /// counting resumes from here.
    byte: usize,
    unit: usize,
}

impl Offsets {
    fn unit_of(&mut self, text: &str, byte: usize) -> usize {
        if byte < self.byte {
            self.unit = self
                .unit
                .saturating_sub(utf16_length(text.get(byte..self.byte).unwrap_or_default()));
        } else {
            self.unit += utf16_length(text.get(self.byte..byte).unwrap_or_default());
        }
        self.byte = byte;
        budget::spend(self.corrections.len());
        self.corrections
            .iter()
            .rev()
            .fold(self.unit, |unit, corrections| corrections.original(unit))
    }
}

/// The length of a text in UTF-16 units.
pub(crate) fn utf16_length(text: &str) -> usize {
    if text.is_ascii() {
        text.len()
    } else {
        text.chars().count() + text.bytes().filter(|byte| *byte >= 0xF0).count()
    }
}

impl<'t> Chain<'t> {
    /// Starts analyzing a text. Without `with_offsets`, offsets may stay in bytes if no filter
    /// reads them.
    pub(crate) fn new(analyzer: &'t Analyzer, text: &'t str, with_offsets: bool) -> Chain<'t> {
        let passes = Passes::for_bytes(text.len()).and_one_token(analyzer.filters.len());
        let original = text.len();
        let mut text = Cow::Borrowed(text);
        let mut corrections = Vec::new();
        for filter in &analyzer.char_filters {
            budget::spend(1 + text.len() / 16);
            let filtered = filter.apply(&text);
            passes::check_growth(original, &filtered.text);
            text = Cow::Owned(filtered.text);
            corrections.push(filtered.corrections);
        }
        let stages = Stage::start(&analyzer.cached_filters);
        let wanted = with_offsets
            || stages
                .iter()
                .any(|stage| matches!(stage, Stage::Expand { .. }));
        let counted = wanted && !(corrections.is_empty() && text.is_ascii());
        let offsets = counted.then_some(Offsets {
            corrections,
            byte: 0,
            unit: 0,
        });
        Chain {
            source: Source {
                text,
                cut: analyzer.tokenizer.start(),
                offsets,
            },
            stages,
            trailing: 0,
            passes,
        }
    }

    /// As [`Self::new`] with offsets, but may skip the tokens that `initials` does not admit.
    pub(crate) fn sparse(
        analyzer: &'t Analyzer,
        text: &'t str,
        initials: &'t Initials,
    ) -> Chain<'t> {
        let mut chain = Chain::new(analyzer, text, true);
        if analyzer
            .filters
            .iter()
            .all(|filter| matches!(filter, Filter::Word(filter) if filter.keeps_initial()))
        {
            chain.source.cut = analyzer.tokenizer.start_sparse(initials);
        }
        chain
    }

    /// Reads the next token. Returns false at the end.
    #[inline]
    pub(crate) fn next(&mut self, word: &mut Word) -> bool {
        self.passes.count(|| match self.stages.as_mut_slice() {
            [Stage::Word { filter, .. }] => {
                pull_through(&mut self.source, *filter, word, &mut self.trailing)
            }
            stages => pull(&mut self.source, stages, word, &mut self.trailing),
        })
    }

    /// Returns the trailing position gap and the final offset in UTF-16 units. Call it after the
    /// last token.
    pub(crate) fn end(&mut self) -> (usize, usize) {
        (self.trailing, self.source.end())
    }
}

/// A source of tokens.
trait Feed {
    /// Reads the next token. Returns false at the end.
    fn next(&mut self, word: &mut Word) -> bool;
    /// The final offset, in UTF-16 units of the original text.
    fn end(&mut self) -> usize;
}

/// A source that replays a list of tokens.
struct Ready {
    words: std::vec::IntoIter<Word>,
    end: usize,
}

impl Feed for Ready {
    fn next(&mut self, word: &mut Word) -> bool {
        self.words.next().map(|next| *word = next).is_some()
    }

    fn end(&mut self) -> usize {
        self.end
    }
}

/// Runs tokens through filters. Returns the resulting tokens and the trailing position gap.
pub(crate) fn run(filters: &[Filter], words: Vec<Word>) -> (Vec<Word>, usize) {
    let mut ready = Ready {
        end: words.last().map_or(0, |word| word.end),
        words: words.into_iter(),
    };
    let mut stages = Stage::start(filters);
    let mut trailing = 0;
    let mut out = Vec::new();
    let mut word = Word::default();
    while pull(&mut ready, &mut stages, &mut word, &mut trailing) {
        passes::take(word.text.len());
        out.push(std::mem::take(&mut word));
    }
    (out, trailing)
}

impl Feed for Source<'_> {
    fn end(&mut self) -> usize {
        let Source { text, offsets, .. } = self;
        let end = text.len();
        offsets
            .as_mut()
            .map_or(end, |offsets| offsets.unit_of(text, end))
    }

    #[inline]
    fn next(&mut self, word: &mut Word) -> bool {
        let Source { text, cut, offsets } = self;
        if !cut.next(text, word) {
            return false;
        }
        if let Some(offsets) = offsets {
            word.start = offsets.unit_of(text, word.start);
            word.end = offsets.unit_of(text, word.end);
        }
        true
    }
}

/// As [`pull`], for the most common chain: one filter, or one cached run of them.
#[inline]
fn pull_through(
    source: &mut Source<'_>,
    filter: &dyn WordFilter,
    word: &mut Word,
    trailing: &mut usize,
) -> bool {
    let mut skipped = 0;
    while source.next(word) {
        reserve_for_filter(word);
        passes::take(word.text.len());
        if matches!(filter.apply(word), FilterOutcome::Kept) {
            word.increment += skipped;
            return true;
        }
        skipped += word.increment;
    }
    *trailing += skipped;
    false
}

fn pull<F: Feed>(
    source: &mut F,
    stages: &mut [Stage<'_>],
    word: &mut Word,
    trailing: &mut usize,
) -> bool {
    // A loop and not a recursion, because an analyzer may have any number of filters. `at` is the
    // stage that needs a token.
    let mut at = stages.len();
    loop {
        let is_found = supply(source, stages, &mut at, word);
        loop {
            if word.text.len() > LONG_TOKEN_BYTES && is_found {
                reserve_for(stages.get(at), word);
            }
            if is_found && at < stages.len() {
                passes::take(word.text.len());
            }
            match stages.get_mut(at) {
                None => return is_found,
                Some(Stage::Word { skipped, .. }) if !is_found => {
                    *trailing += std::mem::take(skipped)
                }
                Some(Stage::Word { filter, skipped }) => match filter.apply(word) {
                    FilterOutcome::Kept => word.increment += std::mem::take(skipped),
                    FilterOutcome::Dropped => {
                        *skipped += word.increment;
                        break;
                    }
                },
                Some(Stage::Expand {
                    expander,
                    queue,
                    finished,
                }) => {
                    if is_found {
                        expander.push(std::mem::replace(word, Word::spare()), queue);
                    } else {
                        *finished = true;
                        let mut end = End {
                            trailing: *trailing,
                            offset: source.end(),
                        };
                        expander.finish(queue, &mut end);
                        *trailing = end.trailing;
                    }
                    at += 1;
                    break;
                }
            }
            at += 1;
        }
    }
}

/// Weighs a long token before a stateless filter sees it.
#[inline]
pub(crate) fn reserve_for_filter(word: &Word) {
    if word.text.len() > LONG_TOKEN_BYTES {
        budget::reserve(word.text.len() * FILTER_BYTES_PER_BYTE);
    }
}

#[cold]
fn reserve_for(stage: Option<&Stage<'_>>, word: &Word) {
    match stage {
        Some(Stage::Word { .. }) => reserve_for_filter(word),
        Some(Stage::Expand { .. }) => budget::reserve(word.text.len() * EXPANDER_BYTES_PER_BYTE),
        None => {}
    }
}

/// Reads the nearest token that is ready before the stage `at`, and moves `at` back to the first
/// stage that has not seen it. Returns false if the input of that stage has ended.
#[inline]
fn supply<F: Feed>(
    source: &mut F,
    stages: &mut [Stage<'_>],
    at: &mut usize,
    word: &mut Word,
) -> bool {
    while let Some(before) = at.checked_sub(1) {
        if let Some(Stage::Expand {
            expander,
            queue,
            finished,
        }) = stages.get_mut(before)
        {
            budget::tick();
            if let Some(ready) = queue.pop_front() {
                buffers::recycle(std::mem::replace(word, ready).text);
                return true;
            }
            if *finished {
                return false;
            }
            if expander.is_done() {
                *at = before;
                return false;
            }
        }
        *at = before;
    }
    source.next(word)
}
