//! Queries on the positions of terms: spans, intervals, and phrases with slop or alternatives.
//!
//! - *What it is*: each of them becomes a tree of operators over terms. Postings give candidate
//!   documents, and in each candidate every operator computes its list of spans from the lists of
//!   its inputs.
//! - *Types to know*: [`PositionalQuery`], `Source`, `Span`.
//! - **Invariants**: patterns are expanded when the query is built. Lists are ordered by start, and
//!   reused from document to document.
//! - *How it fails*: like other queries; a tree that grows too large is refused.
//! - *How it is tested*: by scenarios, and by `scripts/compare/compare_features/positions.py`.

mod exact_phrase;
mod graph_phrase;
mod interval_rules;
mod interval_sources;
mod intervals;
mod matcher;
mod operators;
mod phrase;
mod postings;
mod query;
mod relation;
mod source;
mod span_multi;
mod span_parser;
mod spans;
mod weights;

pub(crate) use exact_phrase::ExactPhrase;
pub(super) use graph_phrase::graph_phrase;
pub(super) use interval_rules::parse as parse_intervals;
pub(crate) use query::{PositionalQuery, Verifier};
pub(super) use span_multi::{all_prefix_terms, indexed_prefix_phrase};
pub(super) use span_parser::parse as parse_span;
pub(super) use spans::{SpanQuery, has_positions};
