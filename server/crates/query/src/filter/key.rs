//! What identifies a filter in the filter cache.

use super::Filter;
use crate::query::ColumnPredicate;
use crate::query_phase::SliceKey;
use std::net::Ipv6Addr;
use std::ops::Bound;
use std::sync::Arc;
use tantivy::Term;
use tantivy::schema::Field;

/// The key of the [`Filter`] of the same name. A shape and a pattern stand in their debug form,
/// since floats and automata have no hash.
#[derive(PartialEq, Eq, Hash)]
pub(crate) enum FilterKey {
    Term(Term),
    Numbers(String, (u64, u64)),
    Ranges(Vec<(String, (u64, u64))>),
    Predicate { path: String, shape: String },
    Texts(String, Bound<Term>, Bound<Term>),
    Addresses(String, (Ipv6Addr, Ipv6Addr)),
    Fitting { path: String, pattern: String },
    Pattern(Field, Arc<str>),
    Slice(SliceKey),
    Every(Vec<Arc<FilterKey>>),
    Any(Vec<Arc<FilterKey>>),
    AtLeast(Vec<Arc<FilterKey>>, usize),
    Not(Arc<FilterKey>),
}

impl FilterKey {
    /// Returns `None` if the filter is not cacheable. A cacheable filter's matches in a segment
    /// never change.
    pub(super) fn of(filter: &Filter) -> Option<Arc<Self>> {
        let all = |parts: &[Filter]| parts.iter().map(Self::of).collect::<Option<Vec<_>>>();
        Some(Arc::new(match filter {
            Filter::Same(_) | Filter::Library(_) | Filter::Phrase(..) | Filter::Terms(_) => {
                return None;
            }
            Filter::Recurring(_, key) => return Some(Arc::clone(key)),
            Filter::Term(term) => Self::Term(term.clone()),
            Filter::Numbers(path, bounds) => Self::Numbers(path.clone(), *bounds),
            Filter::Ranges(ranges) => Self::Ranges(ranges.ranges.clone()),
            Filter::Predicate(ColumnPredicate { path, key, .. }) => Self::Predicate {
                shape: key.clone()?,
                path: path.clone(),
            },
            Filter::Texts(path, between) => {
                Self::Texts(path.clone(), between.lower.clone(), between.upper.clone())
            }
            Filter::Addresses(path, bounds) => Self::Addresses(path.clone(), *bounds),
            Filter::Fitting(path, glob, _) => Self::Fitting {
                path: path.clone(),
                pattern: format!("{glob:?}"),
            },
            Filter::Pattern(pattern) => Self::Pattern(pattern.field, Arc::clone(&pattern.key)),
            Filter::Every(parts) => Self::Every(all(parts)?),
            Filter::Any(parts) => Self::Any(all(parts)?),
            Filter::AtLeast(parts, minimum) => Self::AtLeast(all(parts)?, *minimum),
            Filter::Not(inner) => Self::Not(Self::of(inner)?),
        }))
    }
}
