//! Evaluates a [`Source`], one document at a time.

use super::operators::{self, List};
use super::phrase::PhraseMatcher;
use super::postings::UnionPostings;
use super::source::{Operator, Source, Span};
use crate::failure::Failure;
use tandem_common::{Result, budget};
use tandem_script::{NoDocument, Runner, Value};
use tantivy::{DocId, TERMINATED, Term};

pub(super) struct Matcher {
    step: Step,
    inputs: Vec<Matcher>,
    /// The spans of each input in the current document.
    lists: Vec<List>,
    /// The inputs that must match, rarest first. Empty for a disjunction.
    required: Vec<usize>,
}

/// An operator with the state that it needs.
enum Step {
    /// The index of a term set. Equal sets share their postings.
    Leaf(usize),
    Phrase(PhraseMatcher),
    /// The runner is dropped after its first error.
    Script(Option<Box<Runner>>, Failure),
    Plain(Operator),
}

impl Matcher {
    /// Creates a matcher, and adds the term sets that it reads to `leaves`.
    pub(super) fn new<'s>(
        source: &'s Source,
        leaves: &mut Vec<&'s [Term]>,
        failure: &Failure,
    ) -> Matcher {
        let step = match &source.operator {
            Operator::Terms(terms) => Step::Leaf(
                leaves
                    .iter()
                    .position(|known| **known == **terms)
                    .unwrap_or_else(|| {
                        leaves.push(terms);
                        leaves.len() - 1
                    }),
            ),
            Operator::Phrase { offsets, slop } => {
                Step::Phrase(PhraseMatcher::new(&source.inputs, offsets, *slop))
            }
            Operator::Scripted(filter) => {
                Step::Script(Some(Box::new(filter.compiled.runner())), failure.clone())
            }
            operator => Step::Plain(operator.clone()),
        };
        let shows_gaps = |input: &Source| {
            matches!(input.operator, Operator::Repeated(_)) && source.operator != Operator::Block
        };
        Matcher {
            step,
            inputs: source
                .inputs
                .iter()
                .map(|input| Matcher::new(input, leaves, failure))
                .collect(),
            lists: source
                .inputs
                .iter()
                .map(|input| List {
                    shows_gaps: shows_gaps(input),
                    ..List::default()
                })
                .collect(),
            required: if source.operator.is_disjunction() {
                Vec::new()
            } else {
                (0..source.positive_inputs().len()).collect()
            },
        }
    }

    /// Orders the required inputs rarest first. Returns an upper bound on the number of matching
    /// documents.
    pub(super) fn plan(&mut self, postings: &[UnionPostings]) -> u32 {
        if let Step::Leaf(leaf) = self.step {
            return postings[leaf].cost();
        }
        let costs: Vec<u32> = self
            .inputs
            .iter_mut()
            .map(|input| input.plan(postings))
            .collect();
        self.required.sort_by_key(|input| costs[*input]);
        self.required.first().map_or_else(
            || costs.iter().copied().fold(0, u32::saturating_add),
            |rarest| costs[*rarest],
        )
    }

    /// Returns `target` if that document has the required terms, or else a lower bound on the next
    /// such document. Postings are shared, so none is asked to skip beyond `target`.
    #[inline]
    pub(super) fn candidate(&self, postings: &mut [UnionPostings], target: DocId) -> DocId {
        match self.step {
            Step::Leaf(leaf) => postings[leaf].seek(target),
            _ if self.required.is_empty() => self
                .inputs
                .iter()
                .map(|input| input.candidate(postings, target))
                .min()
                .unwrap_or(TERMINATED),
            _ => self
                .required
                .iter()
                .map(|input| self.inputs[*input].candidate(postings, target))
                .find(|doc| *doc > target)
                .unwrap_or(target),
        }
    }

    /// Replaces `out` by the spans in one document. `read` adds the spans of a leaf.
    pub(super) fn find(
        &mut self,
        read: &mut impl FnMut(usize, &mut Vec<Span>),
        out: &mut Vec<Span>,
    ) {
        out.clear();
        for (number, (input, list)) in self.inputs.iter_mut().zip(&mut self.lists).enumerate() {
            budget::spend(1 + list.spans.len());
            input.find(read, &mut list.spans);
            list.at = 0;
            if list.spans.is_empty() && number < self.required.len() {
                return;
            }
        }
        match &mut self.step {
            Step::Leaf(leaf) => read(*leaf, out),
            Step::Phrase(phrase) => phrase.find(&mut self.lists, out),
            Step::Plain(operator) => apply(operator, &mut self.lists, out),
            Step::Script(runner, failure) => {
                if let Some(Err(error)) = runner
                    .as_mut()
                    .map(|runner| filter_by_script(runner, &self.lists[0].spans, out))
                {
                    failure.record(error);
                    *runner = None;
                }
            }
        }
    }
}

fn apply(operator: &Operator, lists: &mut [List], out: &mut Vec<Span>) {
    match operator {
        Operator::Related(relation) => relation.filter(&lists[0].spans, &lists[1].spans, out),
        Operator::SpanOr => operators::merge(lists, out),
        Operator::SpanOrdered { gaps, slop } => operators::span_ordered(lists, gaps, *slop, out),
        Operator::SpanUnordered { slop } => operators::span_unordered(lists, *slop, out),
        Operator::SpanFirst { end } => {
            out.extend(lists[0].spans.iter().filter(|span| span.end <= *end))
        }
        Operator::AnyOf => operators::any_of(lists, out),
        Operator::Ordered => operators::ordered(lists, out),
        Operator::Unordered => operators::unordered(lists, out),
        Operator::Expanded(_) => std::mem::swap(out, &mut lists[0].spans),
        Operator::Block => operators::block(lists, out),
        Operator::Repeated(times) => operators::repeated(&lists[0].spans, *times, out),
        Operator::Extended(before) => out.extend(lists[0].spans.iter().map(|span| Span {
            start: (span.start - before).max(0),
            ..*span
        })),
        Operator::MaxGaps(gaps) => {
            out.extend(lists[0].spans.iter().filter(|span| span.slack <= *gaps))
        }
        // These have steps of their own.
        Operator::Terms(_) | Operator::Phrase { .. } | Operator::Scripted(_) => {}
    }
}

fn filter_by_script(runner: &mut Runner, spans: &[Span], out: &mut Vec<Span>) -> Result<()> {
    for span in spans {
        let entries = [
            ("start", span.start),
            ("end", span.end - 1),
            ("gaps", span.slack),
        ];
        runner.set(
            0,
            Value::object(entries.map(|(name, value)| (name, Value::from(value as i32))))?,
        );
        if runner.run_bool(&mut NoDocument)? {
            out.push(*span);
        }
    }
    Ok(())
}
