//! The suggesters: `term` and `phrase` correct spelling, `completion` finds inputs by their prefix.
//!
//! - *What it is*: [`suggest`] runs the suggesters on one shard, [`reduce_suggestions`] merges the
//!   results of several.
//! - *Types to know*: [`SuggestRequest`], [`Suggested`], [`Suggestion`], [`CorrectionEntry`].
//! - **Invariants**: a shard returns one [`Suggested`] per request, in the order of the requests.
//!   Frequencies are those of one shard and include deleted documents; completions never do.
//! - *How it fails*: an invalid option fails the request; a field, analyzer or context that the
//!   index lacks fails the shard.
//! - *How it is tested*: `scenarios/search/suggest*.yaml` and
//!   `scripts/compare/compare_features/suggest.py`, both against OpenSearch.

mod collate;
mod completion;
mod contexts;
mod distance;
mod fuzzy_automaton;
mod generator;
mod language_model;
mod phrase;
mod phrase_options;
mod prefix;
mod request;
mod results;
mod spelling;
mod term;
mod weights;
mod wire;

pub use request::SuggestRequest;
pub use results::{Correction, CorrectionEntry, Suggested, Suggestion, reduce_suggestions};

use super::SearchSource;
use super::query::QueryContext;
use crate::term_lookups::TermLookups;
use request::Suggester;
use std::sync::Arc;
use tandem_analysis::{Analyzer, Token, TokenKind};
use tandem_common::budget::{self, Per, Step};
use tandem_common::{Error, Result, Settings};
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{FieldType, LeafField};

/// Runs the suggesters of `source` on one shard.
///
/// # Errors
/// A request that does not fit the mapping, or an index that cannot be read.
pub fn suggest(
    shard: &ShardSearcher,
    source: &SearchSource,
    now_millis: i64,
    settings: &Settings,
) -> Result<Vec<Suggested>> {
    let _lookups = TermLookups::begin(shard);
    let run = |request: &SuggestRequest| {
        budget::spend(64);
        let input = Input::new(shard, request)?;
        match &request.suggester {
            Suggester::Term(options) => term::suggest(&input, options),
            Suggester::Phrase(options) => phrase::suggest(
                &input,
                options,
                &QueryContext::of(shard, settings, now_millis, source),
            ),
            Suggester::Completion(options) => completion::suggest(&input, options),
        }
    };
    if source.suggest.is_empty() {
        return Ok(Vec::new());
    }
    Step::new("suggesting on a shard").run(|| {
        budget::grant(shard.searcher.num_docs() as usize, Per::Document);
        source.suggest.iter().map(run).collect()
    })
}

/// A request, resolved against the mapping of one shard.
struct Input<'i> {
    shard: &'i ShardSearcher,
    request: &'i SuggestRequest,
    text: &'i str,
    leaf_number: u32,
    leaf: &'i LeafField,
    /// `None` if a text is one token.
    analyzer: Option<Arc<Analyzer>>,
}

impl<'i> Input<'i> {
    fn new(shard: &'i ShardSearcher, request: &'i SuggestRequest) -> Result<Self> {
        let text = request
            .text
            .as_deref()
            .ok_or_else(|| Error::illegal_argument("The required text option is missing"))?;
        let Some((leaf_number, leaf)) = shard.schema.mapping().field(&request.common.field) else {
            return Err(Error::illegal_argument(format!(
                "no mapping found for field [{}]",
                request.common.field
            )));
        };
        let is_analyzed = leaf.field_type.is_text() || leaf.field_type == FieldType::Completion;
        let name = request
            .common
            .analyzer
            .as_deref()
            .or(is_analyzed.then(|| shard.analysis.search_analyzer(leaf)));
        let analyzer = name.map(|name| analyzer(shard, name)).transpose()?;
        Ok(Input {
            shard,
            request,
            text,
            leaf_number,
            leaf,
            analyzer,
        })
    }

    fn analyze(&self, text: &str) -> Vec<Token> {
        if let Some(analyzer) = &self.analyzer {
            return analyzer.tokens(text);
        }
        let end_offset = text.len();
        let normalizer = self.leaf.options().normalizer.as_ref();
        let text = normalizer.map_or_else(
            || text.to_owned(),
            |name| self.shard.analysis.normalize(name, text),
        );
        vec![Token {
            text,
            position: 0,
            position_length: 1,
            start_offset: 0,
            end_offset,
            kind: TokenKind::WORD,
            keyword: false,
            frequency: 1,
            morpheme: None,
        }]
    }
}

fn analyzer(shard: &ShardSearcher, name: &str) -> Result<Arc<Analyzer>> {
    let found = shard
        .analysis
        .analyzer(name)
        .or_else(|| shard.analysis.typed(name).map(Arc::new));
    found.ok_or_else(|| Error::illegal_argument(format!("analyzer [{name}] doesn't exists")))
}
