//! The tree of operators that produces the spans of a positional query.

use super::relation::Relation;
use std::sync::Arc;
use tandem_script::{Compiled, Script};
use tantivy::Term;

/// The positions from `start` (inclusive) to `end` (exclusive).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Span {
    pub(super) start: i64,
    pub(super) end: i64,
    /// How loose the match is: the gaps of an interval, the width of a span, the edit distance of a
    /// phrase.
    pub(super) slack: i64,
}

impl Span {
    pub(super) fn at(position: u32) -> Span {
        Span {
            start: position.into(),
            end: i64::from(position) + 1,
            slack: 0,
        }
    }

    pub(super) fn length(&self) -> i64 {
        self.end - self.start
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Source {
    pub(super) operator: Operator,
    pub(super) inputs: Vec<Source>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Operator {
    /// The occurrences of any of these terms of one field.
    Terms(Arc<[Term]>),
    /// A phrase: its inputs are terms, at ascending offsets.
    Phrase {
        offsets: Vec<usize>,
        slop: u32,
    },
    /// The spans of the first input that have a relation to those of the second.
    Related(Relation),
    SpanOr,
    /// `gaps` has the positions to skip before each input, and after the last.
    SpanOrdered {
        gaps: Vec<i64>,
        slop: i64,
    },
    SpanUnordered {
        slop: i64,
    },
    SpanFirst {
        end: i64,
    },
    /// This operator and those below it produce minimal intervals: no interval contains another.
    AnyOf,
    Ordered,
    Unordered,
    /// The terms that this pattern expands to. Different patterns do not count as a repetition,
    /// even if they expand to the same terms.
    Expanded(String),
    /// In order and without gaps.
    Block,
    /// The given number of successive intervals of its input.
    Repeated(usize),
    /// Its input, extended to the left by the given number of positions.
    Extended(i64),
    MaxGaps(i64),
    Scripted(Arc<FilterScript>),
}

#[derive(Debug)]
pub(super) struct FilterScript {
    pub(super) script: Script,
    pub(super) compiled: Compiled,
}

impl PartialEq for FilterScript {
    fn eq(&self, other: &Self) -> bool {
        self.script == other.script
    }
}

impl Operator {
    pub(super) fn of(self, inputs: impl Into<Vec<Source>>) -> Source {
        Source {
            operator: self,
            inputs: inputs.into(),
        }
    }

    pub(super) fn is_disjunction(&self) -> bool {
        matches!(self, Operator::SpanOr | Operator::AnyOf)
    }
}

impl Source {
    pub(super) fn terms(terms: impl Into<Arc<[Term]>>) -> Source {
        Operator::Terms(terms.into()).of([])
    }

    /// Returns the terms of a leaf.
    pub(super) fn own_terms(&self) -> &[Term] {
        if let Operator::Terms(terms) = &self.operator {
            terms
        } else {
            &[]
        }
    }

    /// Returns the inputs, except the excluded input of a negative relation.
    pub(super) fn positive_inputs(&self) -> &[Source] {
        match self.operator {
            Operator::Related(relation) if relation.is_negative() => &self.inputs[..1],
            _ => &self.inputs,
        }
    }

    /// Visits the terms that can take part in a match.
    pub(super) fn visit_terms<'s>(&'s self, visitor: &mut dyn FnMut(&'s Term)) {
        self.own_terms().iter().for_each(&mut *visitor);
        self.positive_inputs()
            .iter()
            .for_each(|input| input.visit_terms(visitor));
    }

    /// Returns the number of operators in the tree.
    pub(super) fn size(&self) -> usize {
        1 + self.inputs.iter().map(Source::size).sum::<usize>()
    }

    /// Returns the length of an interval that counts as a perfect match. As in Lucene, repetitions
    /// count once.
    pub(super) fn least_length(&self) -> i64 {
        let mut lengths = self.inputs.iter().map(Source::least_length);
        match self.operator {
            Operator::Terms(_) => 1,
            Operator::AnyOf => lengths.min().unwrap_or(0),
            Operator::Related(_) => lengths.next().unwrap_or(0),
            Operator::Extended(before) => before + lengths.sum::<i64>(),
            _ => lengths.sum(),
        }
    }

    /// Formats intervals and phrases in Lucene's notation, without the field.
    pub(super) fn describe(&self) -> String {
        let words = |source: &Source| {
            source
                .own_terms()
                .iter()
                .map(text_of_term)
                .collect::<Vec<_>>()
        };
        let inputs = self
            .inputs
            .iter()
            .map(Source::describe)
            .collect::<Vec<_>>()
            .join(",");
        match &self.operator {
            Operator::Terms(terms) if terms.len() == 1 => words(self).concat(),
            Operator::Terms(_) => format!("or({})", words(self).join(",")),
            Operator::Phrase { offsets, slop } => {
                let mut slots = vec!["?".to_owned(); offsets.last().map_or(0, |last| last + 1)];
                for (offset, words) in offsets.iter().zip(self.inputs.iter().map(words)) {
                    slots[*offset] = if words.len() == 1 {
                        words.concat()
                    } else {
                        format!("({})", words.join(" "))
                    };
                }
                format!(
                    "\"{}\"{}",
                    slots.join(" "),
                    if *slop > 0 {
                        format!("~{slop}")
                    } else {
                        String::new()
                    }
                )
            }
            Operator::Related(relation) => format!("{}({inputs})", relation.name().to_uppercase()),
            Operator::AnyOf => format!("or({inputs})"),
            Operator::Expanded(pattern) => format!("MultiTerm({pattern})"),
            Operator::Repeated(times) => vec![inputs; *times].join(","),
            Operator::Extended(before) => format!("EXTEND({inputs},{before},0)"),
            Operator::MaxGaps(gaps) => format!("MAXGAPS/{gaps}({inputs})"),
            Operator::Scripted(filter) => format!(
                "FILTER({})({inputs})",
                filter.script.source.as_deref().unwrap_or_default()
            ),
            other => format!("{}({inputs})", format!("{other:?}").to_uppercase()),
        }
    }
}

pub(super) fn text_of_term(term: &Term) -> String {
    String::from_utf8_lossy(term.serialized_value_bytes()).into_owned()
}
