//! The `fvh` highlighter: centers fragments on the matches, marks a phrase as a whole, and gives
//! each query leaf its own tags.

use super::boundaries::{Boundaries, Unit};
use super::field::FieldHighlighter;
use super::matcher::{Matcher, Occurrences, Token};
use super::request::{BoundaryScanner, Options};
use super::text::{Mark, Text};
use crate::query::SoughtKind;
use std::cmp::Reverse;
use std::ops::Range;
use tandem_common::budget;
use tandem_mapping::LeafField;

/// An occurrence of a term or phrase. Offsets refer to all values joined by a one-character
/// separator.
struct Match {
    range: Range<usize>,
    /// Its runs of adjacent tokens.
    marks: Vec<Mark>,
    boost: f32,
}

/// A fragment before its ends are moved to boundaries.
struct Fragment {
    value: usize,
    range: Range<usize>,
    marks: Vec<Mark>,
    score: f32,
}

/// Whether the mapping has the term vectors that OpenSearch requires.
pub(super) fn can_highlight(leaf: &LeafField) -> bool {
    leaf.text("term_vector")
        .is_some_and(|stored| stored.starts_with("with_positions_offsets"))
}

pub(super) fn highlight(field: &FieldHighlighter<'_>, values: &[Text<'_>]) -> Vec<String> {
    let options = &*field.options;
    let starts: Vec<usize> = values
        .iter()
        .scan(0, |next, text| {
            Some(std::mem::replace(next, *next + text.len() + 1))
        })
        .collect();
    let mut matches: Vec<Match> = field
        .matchers
        .iter()
        .flat_map(|matcher| find_matches(matcher, values, &starts, options))
        .collect();
    matches.sort_by_key(|found| (found.range.start, found.range.end));
    // Text that matches in several of the `matched_fields` scores once for each.
    matches.dedup_by(|next, kept| {
        let overlaps = kept.absorb(next);
        kept.boost += if overlaps { next.boost } else { 0.0 };
        overlaps
    });
    let windows = if options.number_of_fragments == 0 {
        vec![(0..usize::MAX, matches)]
    } else {
        windows(matches, options)
    };
    let mut fragments: Vec<Fragment> = windows
        .iter()
        .flat_map(|(range, matches)| split_by_value(range, matches, &starts))
        .collect();
    if options.orders_by_score && options.number_of_fragments > 0 {
        fragments.sort_by(|a, b| b.score.total_cmp(&a.score));
    }
    fragments.truncate(options.fragments_max());
    // OpenSearch returns no fragment for `no_match_size` if it would extend into the second value.
    if fragments.is_empty()
        && (1..=starts.get(1).copied().unwrap_or(usize::MAX)).contains(&options.no_match_size)
    {
        fragments.push(Fragment {
            value: 0,
            range: 0..options.no_match_size,
            marks: Vec::new(),
            score: 0.0,
        });
    }
    render(fragments, values, &starts, options)
}

impl Match {
    fn of(tokens: &[&Token], found: &Occurrences<'_>, starts: &[usize]) -> Option<Match> {
        let range_of = |run: &[&Token]| {
            let first = run.first()?;
            let last = run.last()?;
            Some(
                starts.get(first.value)? + first.range.start
                    ..starts.get(last.value)? + last.range.end,
            )
        };
        let runs = tokens.chunk_by(|a, b| b.position == a.position + 1 && a.value == b.value);
        let marks = runs
            .filter_map(range_of)
            .map(|range| Mark {
                range,
                tag: found.number,
            })
            .collect();
        Some(Match {
            range: range_of(tokens)?,
            marks,
            boost: found.leaf.boost_of(&tokens.first()?.term),
        })
    }

    /// Takes over the marks of a later match if the two overlap.
    fn absorb(&mut self, next: &mut Match) -> bool {
        let overlaps = next.range.start < self.range.end;
        if overlaps {
            self.range.end = self.range.end.max(next.range.end);
            self.marks.append(&mut next.marks);
        }
        overlaps
    }
}

/// Returns the matches in one field. Of several matches with the same start, the longest wins.
fn find_matches(
    matcher: &Matcher,
    values: &[Text<'_>],
    starts: &[usize],
    options: &Options,
) -> Vec<Match> {
    let tokens = matcher.tokens(values);
    let mut occurrences: Vec<Occurrences<'_>> = matcher.occurrences(&tokens).collect();
    occurrences.retain(|found| {
        !matches!(
            found.leaf.kind,
            SoughtKind::Spans(_) | SoughtKind::Intervals
        )
    });
    let mut positions: Vec<usize> = occurrences
        .iter()
        .flat_map(|found| found.slots.iter().flatten())
        .map(|token| token.position)
        .collect();
    positions.sort_unstable();
    let mut matches = Vec::new();
    for found in &occurrences {
        let phrases = found
            .slots
            .first()
            .into_iter()
            .flatten()
            .filter_map(|first| phrase_at(first, found, &positions));
        let mut own: Vec<Match> = phrases
            .filter_map(|phrase| Match::of(&phrase, found, starts))
            .collect();
        // A phrase may overlap another one, but not itself.
        own.dedup_by(|next, kept| found.slots.len() > 1 && next.range.start < kept.range.end);
        matches.append(&mut own);
    }
    matches.sort_by_key(|found| (found.range.start, Reverse(found.range.end)));
    matches.dedup_by(|next, kept| next.range.end <= kept.range.end || kept.absorb(next));
    matches.truncate(options.phrase_limit);
    matches
}

/// Follows a phrase from its first token. Its terms must be in order, with no other query term
/// (`positions`) between them.
fn phrase_at<'t>(
    first: &'t Token,
    found: &Occurrences<'t>,
    positions: &[usize],
) -> Option<Vec<&'t Token>> {
    let slop = if let SoughtKind::Phrase { slop, .. } = found.leaf.kind {
        slop
    } else {
        0
    };
    let mut phrase = vec![first];
    for slot in found.slots.iter().skip(1) {
        budget::tick();
        let last = phrase.last()?.position;
        let next = positions
            .get(positions.partition_point(|position| *position <= last))
            .filter(|next| **next <= last + 1 + slop)?;
        phrase.push(
            *slot.get(
                slot.binary_search_by_key(next, |token| token.position)
                    .ok()?,
            )?,
        );
    }
    Some(phrase)
}

/// Groups the matches into windows of `fragment_size` that do not overlap.
fn windows(matches: Vec<Match>, options: &Options) -> Vec<(Range<usize>, Vec<Match>)> {
    let size = options.fragment_size;
    let mut windows: Vec<(Range<usize>, Vec<Match>)> = Vec::new();
    let mut matches = matches
        .into_iter()
        .filter(|found| found.marks.len() == 1 || found.range.len() <= size)
        .peekable();
    while let Some(first) = matches.next() {
        let start = first.range.start;
        let free = windows.last().map_or(0, |(range, _)| range.end);
        if start < free {
            continue;
        }
        let reach = start.saturating_sub(options.fragment_offset).max(free) + size;
        let mut inside = vec![first];
        inside.extend(std::iter::from_fn(|| {
            matches.next_if(|next| next.range.end <= reach)
        }));
        let length = inside
            .last()
            .map_or(0, |last| last.range.end.saturating_sub(start));
        let centered = start
            .saturating_sub(size.saturating_sub(length) / 2)
            .max(free);
        windows.push((centered..centered + size.max(length), inside));
    }
    windows
}

fn split_by_value(window: &Range<usize>, matches: &[Match], starts: &[usize]) -> Vec<Fragment> {
    let mut fragments: Vec<Fragment> = Vec::new();
    for found in matches {
        for (number, mark) in found.marks.iter().cloned().enumerate() {
            let value = starts
                .partition_point(|start| *start <= mark.range.start)
                .saturating_sub(1);
            let base = starts.get(value).copied().unwrap_or(0);
            match fragments.last_mut().filter(|last| last.value == value) {
                Some(last) => {
                    last.marks.push(mark);
                    last.score += if number == 0 { found.boost } else { 0.0 };
                }
                None => fragments.push(Fragment {
                    value,
                    range: window.start.max(base)..window.end,
                    marks: vec![mark],
                    score: found.boost,
                }),
            }
        }
    }
    fragments
}

/// Moves the ends of the fragments to boundaries. Boundaries are searched in the joined values,
/// each followed by a space.
fn render(
    fragments: Vec<Fragment>,
    values: &[Text<'_>],
    starts: &[usize],
    options: &Options,
) -> Vec<String> {
    let text = Text::new(
        values
            .iter()
            .flat_map(|value| [value.as_str(), " "])
            .collect(),
    );
    let unit = if options.boundary_scanner == Some(BoundaryScanner::Word) {
        Unit::Word
    } else {
        Unit::Sentence
    };
    let mut boundaries = Boundaries::new(&text, unit);
    // OpenSearch loads the values as fragments need them, and a fragment may end in any value that
    // is loaded by then.
    let mut loaded_end = 0;
    let rendered = fragments.into_iter().filter_map(
        |Fragment {
             value,
             range,
             mut marks,
             ..
         }| {
            let value_end = starts.get(value)? + values.get(value)?.len();
            loaded_end = value_end.max(loaded_end);
            let range = range.start..range.end.min(value_end + 1);
            let Range { start, end } = match options.boundary_scanner {
                None | Some(BoundaryScanner::Chars) => {
                    widen_to_chars(&text, range.clone(), loaded_end, options)
                }
                Some(_) => {
                    let end = text.byte_of(range.end)
                        + unit.first_length(text.slice(range.end..loaded_end + 1));
                    boundaries.before(range.start)..text.offset_of(end)
                }
            };
            marks.sort_by_key(|mark| mark.range.start);
            Some(text.render(
                start..if range.end > loaded_end {
                    loaded_end
                } else {
                    end
                },
                &marks,
                options,
            ))
        },
    );
    rendered.collect()
}

/// Moves each end of `range` outwards to one of `boundary_chars`, if there is one within
/// `boundary_max_scan`.
fn widen_to_chars(
    text: &Text<'_>,
    range: Range<usize>,
    loaded_end: usize,
    options: &Options,
) -> Range<usize> {
    budget::spend(options.boundary_max_scan.min(text.len()));
    let is_boundary = |offset: &usize| {
        text.slice(*offset..offset + 2)
            .starts_with(|letter| options.boundary_chars.contains(letter))
    };
    let scan = options.boundary_max_scan;
    let start = (0..range.start)
        .rev()
        .take(scan)
        .find(is_boundary)
        .map(|boundary| boundary + 1);
    let end = (range.end..=loaded_end).take(scan).find(is_boundary);
    start.unwrap_or(if range.start <= scan { 0 } else { range.start })..end.unwrap_or(range.end)
}
