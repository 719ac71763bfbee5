//! The `unified` highlighter: cuts passages at sentence boundaries and ranks them with BM25, as if
//! each were a document.

use super::boundaries::{Boundaries, Unit};
use super::field::FieldHighlighter;
use super::matcher::{Matcher, Token};
use super::request::{BoundaryScanner, Options};
use super::text::{Mark, Text};
use crate::query::SoughtKind;
use smallvec::SmallVec;
use std::ops::Range;
use tandem_common::budget;

const K1: f32 = 1.2;
const B: f32 = 0.75;

/// The average length of a sentence, which takes the place of the average document length.
const SENTENCE_LENGTH: f32 = 87.0;

/// What counts as one term in scores.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Scored<'t> {
    Term(&'t str),
    /// All terms of the multi-term leaf with this number.
    Expansion(usize),
}

struct Match<'t> {
    token: &'t Token,
    term: Scored<'t>,
    /// How often the term matches in the field.
    frequency: usize,
}

struct Passage<'t> {
    text: &'t Text<'t>,
    range: Range<usize>,
    /// The start within all values.
    offset: usize,
    matches: &'t [Match<'t>],
    score: f32,
}

/// Returns the length of the values when joined by a one-character separator.
pub(super) fn joined_length(values: &[Text<'_>]) -> usize {
    values
        .iter()
        .map(|text| text.len() + 1)
        .sum::<usize>()
        .saturating_sub(1)
}

pub(super) fn highlight(field: &FieldHighlighter<'_>, values: &[Text<'_>]) -> Vec<String> {
    let options = &*field.options;
    let matchers = field.matchers.iter().filter(|matcher| matcher.can_match());
    let tokens: Vec<_> = matchers
        .map(|matcher| (matcher, analyze(matcher, values, field.analyzed_length)))
        .collect();
    let mut matches: Vec<Match<'_>> = tokens
        .iter()
        .flat_map(|(matcher, tokens)| find_matches(matcher, tokens))
        .collect();
    if matches.is_empty() {
        return summary(values, options).into_iter().collect();
    }
    matches.sort_by_key(|found| {
        (
            found.token.value,
            found.token.range.start,
            found.token.range.end,
        )
    });
    let mut passages = passages(field, values, &matches);
    passages.sort_by(|a, b| b.score.total_cmp(&a.score).then(b.offset.cmp(&a.offset)));
    passages.truncate(options.fragments_max());
    passages.sort_by_key(|passage| passage.offset);
    if options.orders_by_score {
        passages.sort_by(|a, b| b.score.total_cmp(&a.score));
    }
    let rendered = passages.into_iter().filter_map(|passage| {
        let marks: Vec<Mark> = passage
            .matches
            .iter()
            .map(|found| Mark {
                range: found.token.range.clone(),
                tag: 0,
            })
            .collect();
        trimmed(&passage.text.render(passage.range, &marks, options))
    });
    rendered.collect()
}

/// Returns the tokens that start at `limit` or before.
fn analyze(matcher: &Matcher, values: &[Text<'_>], limit: Option<usize>) -> Vec<Token> {
    /// Room for the token that crosses the limit.
    const MARGIN: usize = 1_024;
    let Some(limit) = limit else {
        return matcher.tokens(values);
    };
    let heads: Vec<Text<'_>> = values
        .iter()
        .map(|text| Text::new(text.slice(0..limit + MARGIN).into()))
        .collect();
    matcher
        .tokens(&heads)
        .into_iter()
        .filter(|token| token.range.start <= limit)
        .collect()
}

fn find_matches<'t>(matcher: &'t Matcher, tokens: &'t [Token]) -> Vec<Match<'t>> {
    let mut found: Vec<(Scored<'t>, &Token)> = Vec::new();
    for occurrences in matcher.occurrences(tokens) {
        let matching = matcher
            .spans(&occurrences, tokens)
            .map_or_else(|| occurrences.slots.concat(), |spans| spans.tokens);
        found.extend(
            matching
                .into_iter()
                .map(|token| match occurrences.leaf.kind {
                    SoughtKind::Pattern(_) | SoughtKind::Expansion(_) => {
                        (Scored::Expansion(occurrences.number), token)
                    }
                    _ => (Scored::Term(&token.term), token),
                }),
        );
    }
    found.sort_by_key(|(term, token)| (*term, token.position, token.range.start, token.range.end));
    found.dedup_by(|a, b| a.0 == b.0 && std::ptr::eq(a.1, b.1));
    let by_term = found.chunk_by(|a, b| a.0 == b.0);
    by_term
        .flat_map(|same| {
            same.iter().map(|&(term, token)| Match {
                token,
                term,
                frequency: same.len(),
            })
        })
        .collect()
}

fn passages<'t>(
    field: &FieldHighlighter<'_>,
    values: &'t [Text<'t>],
    mut rest: &'t [Match<'t>],
) -> Vec<Passage<'t>> {
    let options = &*field.options;
    let field_length = joined_length(values);
    let mut passages = Vec::new();
    let mut value_offset = 0;
    for (value, text) in values.iter().enumerate() {
        let mut cutter = Cutter::new(text);
        while let Some(start) = rest
            .first()
            .filter(|first| first.token.value == value)
            .map(|first| first.token.range.start)
        {
            budget::spend(16);
            let range = match options.boundary_scanner {
                _ if options.number_of_fragments == 0 || !field.leaf.field_type.is_text() => {
                    0..text.len()
                }
                Some(BoundaryScanner::Word) => {
                    cutter.words.before(start + 1)..cutter.words.after(start)
                }
                _ if options.fragment_size == 0 => {
                    cutter.sentences.before(start + 1)..cutter.sentences.after(start)
                }
                _ => cutter.around(start, options.fragment_size),
            };
            let count = rest.partition_point(|found| {
                found.token.value == value && found.token.range.start < range.end
            });
            let (matches, later) = rest.split_at(count.max(1));
            let offset = value_offset + range.start;
            passages.push(Passage {
                text,
                score: score(matches, offset, range.len(), field_length),
                range,
                offset,
                matches,
            });
            rest = later;
        }
        value_offset += text.len() + 1;
    }
    passages
}

/// Cuts passages of about a given size from one value, front to back.
struct Cutter<'t> {
    words: Boundaries<'t>,
    sentences: Boundaries<'t>,
    /// The rest of the sentence after the last passage.
    remainder: Range<usize>,
}

impl<'t> Cutter<'t> {
    fn new(text: &'t Text<'t>) -> Self {
        Cutter {
            words: Boundaries::new(text, Unit::Word),
            sentences: Boundaries::new(text, Unit::Sentence),
            remainder: 0..0,
        }
    }

    /// Returns the passage for a match that starts at `start`. A sentence that is too long is cut
    /// between words.
    fn around(&mut self, start: usize, size: usize) -> Range<usize> {
        let inside = start + 1;
        let available = if inside < self.remainder.end {
            self.remainder.clone()
        } else {
            self.whole_sentences(start, size)
        };
        let mut passage = available.clone();
        if available.len() > size {
            passage.start = available
                .start
                .max(self.words.before(inside.saturating_sub(size)));
            passage.end = available
                .end
                .min(self.words.after(inside.max(passage.start + size)));
        }
        self.remainder = passage.end..available.end;
        passage
    }

    /// Returns the sentence at `offset` with as many of the following ones as fit into `size`.
    fn whole_sentences(&mut self, offset: usize, size: usize) -> Range<usize> {
        let start = self.sentences.before(offset + 1);
        start
            ..self
                .sentences
                .after(offset)
                .max(self.sentences.before(start + size + 1))
    }
}

/// BM25, with a bonus for passages near the start of the field.
fn score(matches: &[Match<'_>], offset: usize, length: usize, field_length: usize) -> f32 {
    let mut terms: SmallVec<[&Match<'_>; 16]> = matches.iter().collect();
    terms.sort_by_key(|found| found.term);
    let sentences = f64::from(1.0 + field_length as f32 / SENTENCE_LENGTH);
    let saturation = K1 * (1.0 - B + B * (length as f32 / SENTENCE_LENGTH));
    let of_terms = terms.chunk_by(|a, b| a.term == b.term).map(|same| {
        let in_passage = same.len() as f32;
        let in_field = same[0].frequency;
        let rarity = (K1 + 1.0) * ((sentences + 0.5) / (in_field as f64 + 0.5)).ln_1p() as f32;
        in_passage / (in_passage + saturation) * rarity
    });
    of_terms.sum::<f32>() * (1.0 + 1.0 / (SENTENCE_LENGTH + offset as f32).ln())
}

/// Returns the start of the field for `no_match_size`.
fn summary(values: &[Text<'_>], options: &Options) -> Option<String> {
    if options.no_match_size == 0 {
        return None;
    }
    let text = values.iter().find(|text| text.len() > 0)?;
    trimmed(&text.render(
        0..Boundaries::new(text, Unit::Word).after(options.no_match_size),
        &[],
        options,
    ))
}

fn trimmed(fragment: &str) -> Option<String> {
    Some(fragment.trim_matches(|letter| letter <= ' '))
        .filter(|rest| !rest.is_empty())
        .map(str::to_owned)
}
