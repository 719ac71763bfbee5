//! The `plain` highlighter: cuts each value into fragments of equal size and ranks them by their
//! distinct query terms.

use super::field::FieldHighlighter;
use super::matcher::{Matcher, Token};
use super::request::Options;
use super::text::{Mark, Text};
use foldhash::{HashMap, HashSet};
use std::ops::Range;
use tandem_common::budget;

/// How one term matches in a value.
#[derive(Default)]
struct TermMatches {
    boost: f32,
    positions: HashSet<usize>,
    /// Maps the start of each phrase or span that contains the term to its end.
    spans: HashMap<usize, usize>,
}

#[derive(Default)]
struct Fragment {
    range: Range<usize>,
    marks: Vec<Mark>,
    score: f32,
}

pub(super) fn highlight(field: &FieldHighlighter<'_>, values: &[Text<'_>]) -> Vec<String> {
    let (options, Some(matcher)) = (&*field.options, field.matchers.first()) else {
        return Vec::new();
    };
    let mut best: Vec<(&Text<'_>, Fragment)> = Vec::new();
    for text in values {
        let head = field
            .analyzed_length
            .map(|length| Text::new(text.slice(0..length).into()));
        let mut fragments = cut(matcher, head.as_ref().unwrap_or(text), options);
        fragments.sort_by(|a, b| b.score.total_cmp(&a.score));
        best.extend(
            fragments
                .into_iter()
                .filter(|fragment| fragment.score > 0.0)
                .map(|fragment| (text, fragment)),
        );
    }
    if best.is_empty() {
        return summary(matcher, values, options.no_match_size)
            .into_iter()
            .collect();
    }
    if options.orders_by_score {
        // OpenSearch compares the fragments of different values by rounded score.
        best.sort_by(|a, b| b.1.score.round().total_cmp(&a.1.score.round()));
    }
    best.truncate(options.fragments_max());
    best.into_iter()
        .map(|(text, fragment)| text.render(fragment.range, &fragment.marks, options))
        .collect()
}

fn find_matches<'t>(matcher: &'t Matcher, tokens: &'t [Token]) -> HashMap<&'t str, TermMatches> {
    let mut terms: HashMap<&str, TermMatches> = HashMap::default();
    for found in matcher.occurrences(tokens) {
        let ranges = matcher.spans(&found, tokens).map(|spans| spans.ranges);
        let mut seen = HashSet::default();
        for token in ranges
            .as_ref()
            .map_or_else(|| found.slots.concat(), |ranges| found.within(ranges))
        {
            budget::tick();
            let boost = found.leaf.boost_of(&token.term);
            let term = terms.entry(&token.term).or_insert_with(|| TermMatches {
                boost,
                ..TermMatches::default()
            });
            term.positions.insert(token.position);
            match &ranges {
                Some(ranges) if seen.insert(&token.term) => term
                    .spans
                    .extend(ranges.iter().rev().map(|range| (range.start, range.end))),
                Some(_) => {}
                None => (term.boost, term.spans) = (boost, HashMap::default()),
            }
        }
    }
    terms
}

fn cut(matcher: &Matcher, text: &Text<'_>, options: &Options) -> Vec<Fragment> {
    let (tokens, places) = matcher.tokens_and_places(text);
    let terms = find_matches(matcher, &tokens);
    let size = options.fragment_size;
    let keeps_spans = options.fragmenter == "span";
    let mut fragments = Vec::new();
    let mut current = Fragment::default();
    let mut counted = HashSet::default();
    let mut uncut_until = 0;
    // OpenSearch's span fragmenter misses the first token, so the positions that it sees lag
    // behind.
    let lag = places.first().map_or(0, |first| first.position + 1);
    for (number, token) in places.iter().enumerate() {
        let sought = token.sought.map(|index| tokens[index].term.as_str());
        let term = sought.and_then(|sought| terms.get(sought));
        let position = token.position.saturating_sub(lag);
        let end = current.range.end;
        if number > 0
            && token.range.start >= end
            && position >= uncut_until
            && options.number_of_fragments > 0
        {
            uncut_until = if keeps_spans {
                term.and_then(|term| term.spans.get(&position).copied())
                    .unwrap_or(0)
            } else {
                0
            };
            let leaves_enough = !keeps_spans || token.range.end + size / 2 <= text.len();
            if token.range.end >= size * (fragments.len() + 1) && leaves_enough {
                fragments.push(std::mem::replace(
                    &mut current,
                    Fragment {
                        range: end..end,
                        ..Fragment::default()
                    },
                ));
                counted.clear();
            }
        }
        current.range.end = end.max(token.range.end);
        if let Some(term) =
            term.filter(|term| term.boost > 0.0 && term.positions.contains(&token.position))
        {
            current.marks.push(Mark {
                range: token.range.clone(),
                tag: 0,
            });
            current.score += if counted.insert(sought) {
                term.boost
            } else {
                0.0
            };
        }
    }
    current.range.end = text.len();
    fragments.push(current);
    fragments
}

/// Returns the whole tokens within the first `size` characters, for `no_match_size`.
fn summary(matcher: &Matcher, values: &[Text<'_>], size: usize) -> Option<String> {
    if size == 0 {
        return None;
    }
    let text = values.first()?;
    let last = matcher
        .tokens_and_places(text)
        .1
        .into_iter()
        .take_while(|token| token.range.end <= size)
        .last()?;
    Some(text.slice(0..last.range.end).to_owned()).filter(|summary| !summary.is_empty())
}
