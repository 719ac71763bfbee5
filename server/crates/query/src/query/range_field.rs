//! Queries on range fields: documents with a range that intersects, contains or lies within that of
//! the query.

use super::{Built, ColumnRanges};
use std::net::Ipv6Addr;
use std::sync::Arc;
use tandem_index::schema::{name_in, upper_name};
use tandem_mapping::{LeafField, RangeBounds};
use tantivy::columnar::Column;
use tantivy::{SegmentReader, i64_to_u64};

use tantivy::query::doc_predicate_query::{DocPredicateQuery, FunctionPredicate};

/// The required `relation` between a document's range and the query's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Relation {
    /// The ranges overlap.
    Intersects,
    /// The document's range contains the query's.
    Contains,
    /// The query's range contains the document's.
    Within,
}

impl Relation {
    pub(super) fn from_name(name: &str) -> Option<Relation> {
        match name.to_lowercase().as_str() {
            "intersects" => Some(Relation::Intersects),
            "contains" => Some(Relation::Contains),
            "within" => Some(Relation::Within),
            _ => None,
        }
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Relation::Intersects => "INTERSECTS",
            Relation::Contains => "CONTAINS",
            Relation::Within => "WITHIN",
        }
    }

    /// Returns the inclusive bounds on the lower and on the upper end of a range that has this
    /// relation to `low..=high`.
    fn ends(self, low: u64, high: u64) -> ((u64, u64), (u64, u64)) {
        match self {
            Relation::Intersects => ((0, high), (low, u64::MAX)),
            Relation::Contains => ((0, low), (high, u64::MAX)),
            Relation::Within => ((low, u64::MAX), (0, high)),
        }
    }

    fn holds<T: Ord>(self, (low, high): (T, T), (asked_low, asked_high): (T, T)) -> bool {
        match self {
            Relation::Intersects => low <= asked_high && high >= asked_low,
            Relation::Contains => low <= asked_low && high >= asked_high,
            Relation::Within => low >= asked_low && high <= asked_high,
        }
    }
}

/// Matches documents with at least one range in this relation to the query's.
pub(super) fn range_field_query(leaf: &LeafField, asked: RangeBounds, relation: Relation) -> Built {
    let lower = leaf.path.to_string();
    let upper = upper_name(&leaf.path);
    match asked {
        RangeBounds::Number(low, high) => {
            let (of_lower, of_upper) = relation.ends(i64_to_u64(low), i64_to_u64(high));
            let ranges = vec![(lower.clone(), of_lower), (upper.clone(), of_upper)];
            let predicate = move |segment: &SegmentReader| {
                let column = |name: &str| {
                    segment
                        .fast_fields()
                        .column_opt(&name_in(segment.schema(), name))
                };
                let columns: Option<(Column<i64>, Column<i64>)> =
                    column(&lower)?.zip(column(&upper)?);
                Ok(move |doc: u32| {
                    // Both columns have the ranges of a document in the same order.
                    columns.as_ref().is_some_and(|(lower, upper)| {
                        lower
                            .values_for_doc(doc)
                            .zip(upper.values_for_doc(doc))
                            .any(|range| relation.holds(range, (low, high)))
                    })
                })
            };
            Box::new(ColumnRanges {
                ranges,
                inner: Arc::new(DocPredicateQuery::from(FunctionPredicate::from(predicate))),
            })
        }
        RangeBounds::Ip(low, high) => {
            let predicate = move |segment: &SegmentReader| {
                let column = |name: &str| {
                    segment
                        .fast_fields()
                        .column_opt(&name_in(segment.schema(), name))
                };
                let columns: Option<(Column<Ipv6Addr>, Column<Ipv6Addr>)> =
                    column(&lower)?.zip(column(&upper)?);
                Ok(move |doc: u32| {
                    columns.as_ref().is_some_and(|(lower, upper)| {
                        lower
                            .values_for_doc(doc)
                            .zip(upper.values_for_doc(doc))
                            .any(|range| relation.holds(range, (low, high)))
                    })
                })
            };
            Box::new(DocPredicateQuery::from(FunctionPredicate::from(predicate)))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relations_are_decided_by_the_bounds() {
        let cases = [
            ((10, 20), (true, true, false)),
            ((12, 15), (true, true, false)),
            ((5, 30), (true, false, true)),
            ((15, 30), (true, false, false)),
            ((20, 30), (true, false, false)),
            ((21, 30), (false, false, false)),
        ];
        for (asked, (intersects, contains, within)) in cases {
            assert_eq!(
                Relation::Intersects.holds((10, 20), asked),
                intersects,
                "{asked:?}"
            );
            assert_eq!(
                Relation::Contains.holds((10, 20), asked),
                contains,
                "{asked:?}"
            );
            assert_eq!(
                Relation::Within.holds((10, 20), asked),
                within || asked == (10, 20),
                "{asked:?}"
            );
            for relation in [Relation::Intersects, Relation::Contains, Relation::Within] {
                let (lower, upper) = relation.ends(asked.0, asked.1);
                assert_eq!(
                    (lower.0..=lower.1).contains(&10) && (upper.0..=upper.1).contains(&20),
                    relation.holds((10, 20), asked)
                );
            }
        }
        assert_eq!(Relation::from_name("CONTAINS"), Some(Relation::Contains));
        assert_eq!(Relation::from_name("disjoint"), None);
    }
}
