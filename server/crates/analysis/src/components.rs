//! The named components of an analyzer, which `_analyze` shows with `explain`.

use super::chain::{Filter, Tokenizer};
use super::char_filters::CharFilter;
use std::sync::Arc;

/// The components of an analyzer, in processing order.
#[derive(Clone, Debug)]
pub(crate) struct AnalyzerComponents {
    pub(crate) char_filters: Vec<(String, Arc<dyn CharFilter>)>,
    pub(crate) tokenizer: (String, Arc<dyn Tokenizer>, Option<Filter>),
    pub(crate) filters: Vec<NamedFilter>,
}

/// A filter with its name.
#[derive(Clone, Debug)]
pub(crate) struct NamedFilter {
    pub(crate) name: String,
    pub(crate) type_name: String,
    pub(crate) filter: Filter,
}
