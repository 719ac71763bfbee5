//! Matches the leaves of a query against the tokens of one field.

use super::text::Text;
use crate::query::{HighlightLeaf, QueryContext, SoughtKind};
use foldhash::HashMap;
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;
use tandem_analysis::{Analyzer, Initials};
use tandem_common::budget;
use tandem_mapping::{FieldType, LeafField};
use tantivy::Term;

pub(super) struct Token {
    pub(super) term: String,
    /// The position within all values of the field.
    pub(super) position: usize,
    /// Which value it is part of.
    pub(super) value: usize,
    /// The offsets within that value.
    pub(super) range: Range<usize>,
}

/// The tokens that have a term of one query leaf.
pub(super) struct Occurrences<'o> {
    /// The number of the leaf among those of the field.
    pub(super) number: usize,
    pub(super) leaf: &'o HighlightLeaf,
    /// For each slot of the leaf, the tokens by ascending position.
    pub(super) slots: Vec<Vec<&'o Token>>,
}

/// The analyzer of a field, with the query leaves that apply to it.
pub(super) struct Matcher {
    /// `None` if each value is one token.
    analyzer: Option<Arc<Analyzer>>,
    position_gap: usize,
    has_positions: bool,
    leaves: Vec<Rc<HighlightLeaf>>,
    /// The leaves and slots that each term occurs in.
    by_term: HashMap<String, Vec<(usize, usize)>>,
    /// The first letters of those terms; `None` if a leaf needs other terms too.
    initials: Option<Box<Initials>>,
}

/// Any token of a value, without its term.
pub(super) struct TokenPlace {
    pub(super) position: usize,
    pub(super) range: Range<usize>,
    /// Its index among the tokens that the query may match.
    pub(super) sought: Option<usize>,
}

impl Matcher {
    pub(super) fn new(
        context: &QueryContext<'_>,
        field: &LeafField,
        leaves: Vec<Rc<HighlightLeaf>>,
    ) -> Self {
        let analysis = &context.shard.analysis;
        let options = field.options();
        let analyzer = analysis
            .analyzer(&options.analyzer)
            .or_else(|| analysis.typed(&options.analyzer).map(Arc::new));
        let mut by_term: HashMap<String, Vec<(usize, usize)>> = HashMap::default();
        for (number, leaf) in leaves.iter().enumerate() {
            budget::spend(1 + leaf.slots.iter().flatten().count());
            for (slot, terms) in leaf.slots.iter().enumerate() {
                terms.iter().for_each(|term| {
                    by_term
                        .entry(term.clone())
                        .or_default()
                        .push((number, slot))
                });
            }
        }
        by_term.values_mut().for_each(Vec::dedup);
        let knows_terms = !leaves
            .iter()
            .any(|leaf| matches!(leaf.kind, SoughtKind::Pattern(_) | SoughtKind::Spans(_)));
        Matcher {
            initials: knows_terms
                .then(|| Box::new(Initials::new(by_term.keys().map(String::as_str)))),
            analyzer: if field.field_type.is_text() {
                analyzer
            } else {
                None
            },
            position_gap: options
                .position_increment_gap
                .unwrap_or_else(|| analysis.position_increment_gap(&options.analyzer)),
            has_positions: field.field_type != FieldType::MatchOnlyText,
            leaves,
            by_term,
        }
    }

    pub(super) fn can_match(&self) -> bool {
        !self.leaves.is_empty()
    }

    /// Returns the tokens that the query may match.
    pub(super) fn tokens(&self, values: &[Text<'_>]) -> Vec<Token> {
        let mut tokens = Vec::new();
        let mut next = 0;
        let has_phrase = self
            .leaves
            .iter()
            .any(|leaf| matches!(leaf.kind, SoughtKind::Phrase { .. }));
        for (value, text) in values.iter().enumerate() {
            let first = next;
            // A phrase needs the true start of the next value, and so the last token of this one.
            let initials = if !has_phrase || value + 1 == values.len() {
                self.initials.as_deref()
            } else {
                None
            };
            self.visit(text, initials, &mut |term, position, range| {
                let position = first + position;
                next = position + 1 + self.position_gap;
                if self.seeks(term) {
                    tokens.push(Token {
                        term: term.to_owned(),
                        position,
                        value,
                        range: text.aligned(range.start)..text.aligned(range.end),
                    });
                }
            });
        }
        tokens
    }

    /// As [`Self::tokens`] for one value, with the places of all its tokens.
    pub(super) fn tokens_and_places(&self, text: &Text<'_>) -> (Vec<Token>, Vec<TokenPlace>) {
        let mut tokens = Vec::new();
        let mut places = Vec::new();
        self.visit(text, None, &mut |term, position, range| {
            let range = text.aligned(range.start)..text.aligned(range.end);
            let sought = self.seeks(term).then_some(tokens.len());
            if sought.is_some() {
                tokens.push(Token {
                    term: term.to_owned(),
                    position,
                    value: 0,
                    range: range.clone(),
                });
            }
            places.push(TokenPlace {
                position,
                range,
                sought,
            });
        });
        (tokens, places)
    }

    fn visit(
        &self,
        text: &Text<'_>,
        initials: Option<&Initials>,
        visit: &mut dyn FnMut(&str, usize, Range<usize>),
    ) {
        budget::tick();
        match &self.analyzer {
            Some(analyzer) => analyzer.visit_tokens(text.as_str(), initials, visit),
            None => visit(text.as_str(), 0, 0..text.len()),
        }
    }

    fn seeks(&self, term: &str) -> bool {
        let is_named = self.by_term.contains_key(term);
        if is_named || self.initials.is_some() {
            return is_named;
        }
        budget::spend(self.leaves.len());
        self.leaves.iter().any(|leaf| match &leaf.kind {
            SoughtKind::Pattern(matches) => matches(term),
            // A span query may also read terms that it does not mark.
            SoughtKind::Spans(_) => true,
            _ => false,
        })
    }

    /// Returns the leaves that have a term among `tokens`, in the order of the query.
    pub(super) fn occurrences<'o>(
        &'o self,
        tokens: &'o [Token],
    ) -> impl Iterator<Item = Occurrences<'o>> {
        let mut by_slot: BTreeMap<(usize, usize), Vec<&Token>> = BTreeMap::new();
        for token in tokens {
            for slot in self.by_term.get(&token.term).into_iter().flatten() {
                budget::tick();
                by_slot.entry(*slot).or_default().push(token);
            }
        }
        self.leaves
            .iter()
            .enumerate()
            .filter_map(move |(number, leaf)| {
                budget::spend(1 + tokens.len());
                let slots: Vec<Vec<&Token>> = match &leaf.kind {
                    SoughtKind::Pattern(matches) => {
                        vec![tokens.iter().filter(|token| matches(&token.term)).collect()]
                    }
                    _ => (0..leaf.slots.len())
                        .map(|slot| by_slot.remove(&(number, slot)).unwrap_or_default())
                        .collect(),
                };
                slots
                    .iter()
                    .any(|slot| !slot.is_empty())
                    .then_some(Occurrences {
                        number,
                        leaf,
                        slots,
                    })
            })
    }

    /// Returns the matches of a phrase or span query, or `None` for a leaf that matches its terms
    /// anywhere.
    pub(super) fn spans<'o>(&self, found: &Occurrences<'o>, tokens: &[Token]) -> Option<Spans<'o>> {
        match &found.leaf.kind {
            SoughtKind::Phrase { .. } if !self.has_positions => None,
            SoughtKind::Phrase { slop: 0, gaps } => Some(ordered_spans(&found.slots, *gaps)),
            SoughtKind::Phrase { slop, gaps } => Some(unordered_spans(&found.slots, slop + gaps)),
            SoughtKind::Spans(query) => {
                let mut positions: HashMap<&str, Vec<u32>> = HashMap::default();
                for token in tokens {
                    positions
                        .entry(&token.term)
                        .or_default()
                        .extend(u32::try_from(token.position));
                }
                let of_term = |term: &Term| {
                    term.value()
                        .as_str()
                        .and_then(|text| positions.get(text).cloned())
                        .unwrap_or_default()
                };
                let ranges: Vec<_> = query
                    .spans(&of_term)
                    .iter()
                    .map(|span| span.start as usize..span.end as usize)
                    .collect();
                Some(Spans {
                    tokens: found.within(&ranges),
                    ranges,
                })
            }
            _ => None,
        }
    }
}

impl<'o> Occurrences<'o> {
    /// Returns the tokens whose position is in one of `ranges`, which are ordered by their start.
    pub(super) fn within(&self, ranges: &[Range<usize>]) -> Vec<&'o Token> {
        let mut within = Vec::new();
        for slot in &self.slots {
            budget::spend(slot.len() + ranges.len());
            let mut ranges = ranges.iter().peekable();
            for token in slot {
                while ranges
                    .next_if(|range| range.end <= token.position)
                    .is_some()
                {}
                within.extend(
                    ranges
                        .peek()
                        .filter(|range| range.start <= token.position)
                        .map(|_| *token),
                );
            }
        }
        within
    }
}

/// The matches of a phrase or span query.
#[derive(Default)]
pub(super) struct Spans<'o> {
    /// The positions of each match.
    pub(super) ranges: Vec<Range<usize>>,
    /// The tokens that the matches consist of.
    pub(super) tokens: Vec<&'o Token>,
}

/// Finds the runs of one token per slot, in the order of the slots, with at most `slop` other
/// positions between them.
fn ordered_spans<'o>(slots: &[Vec<&'o Token>], slop: usize) -> Spans<'o> {
    let mut spans = Spans::default();
    for first in slots.first().into_iter().flatten() {
        budget::spend(slots.len());
        let known = spans.tokens.len();
        let mut end = first.position + 1;
        spans.tokens.push(*first);
        spans.tokens.extend(slots.iter().skip(1).map_while(|slot| {
            let next = *slot.get(slot.partition_point(|token| token.position < end))?;
            end = next.position + 1;
            (end - first.position <= slots.len() + slop).then_some(next)
        }));
        if spans.tokens.len() - known == slots.len() {
            spans.ranges.push(first.position..end);
        } else {
            spans.tokens.truncate(known);
        }
    }
    spans
}

/// As [`ordered_spans`], in any order: slides a window that has one token of each slot.
fn unordered_spans<'o>(slots: &[Vec<&'o Token>], slop: usize) -> Spans<'o> {
    let mut spans = Spans::default();
    // For each slot its remaining tokens, and whether the first of them is in `spans`.
    let mut cursors: Vec<(&[&Token], bool)> =
        slots.iter().map(|slot| (slot.as_slice(), false)).collect();
    let position = |cursor: &(&[&Token], bool)| cursor.0.first().map(|token| token.position);
    while let Some(start) = cursors.iter().map(position).min().flatten() {
        budget::spend(cursors.len());
        let end = cursors.iter().filter_map(position).max().unwrap_or(start) + 1;
        if end - start <= slots.len() + slop {
            spans.ranges.push(start..end);
            for (rest, is_taken) in cursors.iter_mut().filter(|(_, is_taken)| !is_taken) {
                spans.tokens.extend(rest.first().copied());
                *is_taken = true;
            }
        }
        if let Some(cursor) = cursors
            .iter_mut()
            .find(|cursor| position(cursor) == Some(start))
        {
            *cursor = (cursor.0.split_at(1).1, false);
        }
    }
    spans
}
