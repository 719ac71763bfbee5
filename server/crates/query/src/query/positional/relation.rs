//! Filters spans by where they lie relative to other spans.

use super::source::Span;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Relation {
    Containing,
    ContainedBy,
    NotContaining,
    NotContainedBy,
    Overlapping,
    /// No overlap, even with a margin before and after the span.
    Apart {
        pre: i64,
        post: i64,
    },
    Before,
    After,
}

impl Relation {
    /// Returns the filter of an `intervals` query with this name.
    pub(super) fn named(name: &str) -> Option<Relation> {
        use Relation::*;
        let all = [
            Containing,
            ContainedBy,
            NotContaining,
            NotContainedBy,
            Overlapping,
            Apart { pre: 0, post: 0 },
            Before,
            After,
        ];
        all.into_iter()
            .find(|relation| relation.name().eq_ignore_ascii_case(name))
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Relation::Containing => "containing",
            Relation::ContainedBy => "contained_by",
            Relation::NotContaining => "not_containing",
            Relation::NotContainedBy => "not_contained_by",
            Relation::Overlapping => "overlapping",
            Relation::Apart { .. } => "not_overlapping",
            Relation::Before => "before",
            Relation::After => "after",
        }
    }

    /// Whether the relation holds when there are no other spans.
    pub(super) fn is_negative(self) -> bool {
        matches!(
            self,
            Relation::NotContaining | Relation::NotContainedBy | Relation::Apart { .. }
        )
    }

    /// Returns whether the relation holds for `span`, or `None` if `other` is too far left to
    /// affect this span or any later one.
    fn decide(self, span: &Span, other: &Span) -> Option<bool> {
        match self {
            Relation::Containing => (other.start >= span.start).then_some(other.end <= span.end),
            Relation::ContainedBy => (other.end >= span.end).then_some(other.start <= span.start),
            // Lucene also drops a span whose end merely overlaps the other.
            Relation::NotContaining => (other.start >= span.start || other.end >= span.end)
                .then_some(other.start >= span.end),
            Relation::NotContainedBy => (other.end >= span.end).then_some(other.start > span.start),
            Relation::Overlapping => (other.end > span.start).then_some(other.start < span.end),
            Relation::Apart { pre, post } => {
                (other.end > span.start - pre).then_some(other.start >= span.end + post)
            }
            // Lucene treats position 0 as being before itself.
            Relation::Before => (other.start.max(1) >= span.end).then_some(true),
            Relation::After => Some(other.end <= span.start),
        }
    }

    pub(super) fn filter(self, spans: &[Span], mut others: &[Span], out: &mut Vec<Span>) {
        out.extend(spans.iter().filter(|span| {
            while let Some((other, later)) = others.split_first() {
                match self.decide(span, other) {
                    Some(holds) => return holds,
                    None => others = later,
                }
            }
            self.is_negative()
        }));
    }
}
