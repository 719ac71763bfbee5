//! The named components of an analyzer, which `_analyze` shows with `explain`.

use super::chain::{Filter, Tokenizer};
use super::char_filters::CharFilter;
use std::sync::Arc;

/// The components of an analyzer, in processing order.
#[derive(Clone, Debug)]
pub(super) struct AnalyzerComponents {
    pub(super) char_filters: Vec<(String, Arc<dyn CharFilter>)>,
    pub(super) tokenizer: (String, Arc<dyn Tokenizer>, Option<Filter>),
    pub(super) filters: Vec<NamedFilter>,
}

/// A filter with its name.
#[derive(Clone, Debug)]
pub(super) struct NamedFilter {
    pub(super) name: String,
    pub(super) type_name: String,
    pub(super) filter: Filter,
}
