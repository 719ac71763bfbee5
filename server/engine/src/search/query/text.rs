//! Scoring and query analysis for text fields.

use super::similarity::is_constant;
use super::{Built, EXPANSIONS_MAX, QueryContext};
use crate::analysis::AnalyzerRegistry;
use std::sync::Arc;
use tandem_common::Result;
use tandem_common::mapping::{FieldType, LeafField, Mapping};
use tantivy::query::{Bm25StatisticsProvider, BooleanQuery, EnableScoring, Occur, Query as IndexQuery, Weight};
use tantivy::schema::Field;
use tantivy::{Searcher, Term};

/// A query on one field, scored with BM25 statistics of only the documents that have the field.
#[derive(Clone)]
pub(in crate::search) struct FieldScored {
    pub(in crate::search) inner: Arc<dyn IndexQuery>,
    documents: u64,
    tokens: u64,
    /// Overrides the document frequency of every term.
    frequency: Option<u64>,
}

impl std::fmt::Debug for FieldScored {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "FieldScored({:?})", self.inner)
    }
}

impl FieldScored {
    /// Returns the BM25 statistics that the query is scored with.
    pub(in crate::search) fn statistics<'s>(&'s self, searcher: &'s Searcher) -> impl Bm25StatisticsProvider + 's {
        FieldStatistics { searcher, query: self }
    }
}

/// Returns the clauses of a user-level boolean query. The expansion of a fuzzy term or a pattern does not count as one.
pub(super) fn boolean_clauses(query: &dyn IndexQuery) -> Option<Vec<(Occur, Built)>> {
    let Some(scored) = query.downcast_ref::<FieldScored>().filter(|scored| scored.frequency.is_none()) else {
        return Some(query.downcast_ref::<BooleanQuery>()?.clauses().iter().map(|(occur, clause)| (*occur, clause.box_clone())).collect());
    };
    let rescored = |(occur, clause)| (occur, Box::new(FieldScored { inner: Arc::from(clause), ..*scored }) as Built);
    Some(boolean_clauses(&*scored.inner)?.into_iter().map(rescored).collect())
}

impl IndexQuery for FieldScored {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        match scoring {
            EnableScoring::Enabled { searcher, .. } => {
                let statistics = FieldStatistics { searcher, query: self };
                self.inner.weight(EnableScoring::enabled_from_statistics_provider(&statistics, searcher))
            }
            disabled @ EnableScoring::Disabled { .. } => self.inner.weight(disabled),
        }
    }
}

struct FieldStatistics<'s> {
    searcher: &'s Searcher,
    query: &'s FieldScored,
}

impl Bm25StatisticsProvider for FieldStatistics<'_> {
    fn total_num_tokens(&self, _field: Field) -> tantivy::Result<u64> {
        Ok(self.query.tokens)
    }

    fn total_num_docs(&self) -> tantivy::Result<u64> {
        Ok(self.query.documents)
    }

    fn doc_freq(&self, term: &Term) -> tantivy::Result<u64> {
        match self.query.frequency {
            Some(frequency) => Ok(frequency),
            None => self.searcher.doc_freq(term),
        }
    }
}

/// Returns the number of documents that have at least one term in the field.
pub(super) fn field_documents(context: &QueryContext<'_>, leaf: &LeafField) -> u64 {
    if context.shard.schema.is_counted(&leaf.path) {
        let segments = context.shard.searcher.segment_readers().iter().zip(context.shard.views());
        // Deleted documents count too, as they do in document frequencies.
        let columns = segments.filter_map(|(segment, view)| view.numbers(segment, &leaf.path).ok().flatten());
        return columns.map(|column| u64::from(column.documents())).sum();
    }
    let frequency = |term: &Term| context.shard.searcher.doc_freq(term).unwrap_or(0);
    let (present, wordless) = context.shard.schema.field_name_terms(&leaf.path);
    frequency(&present).saturating_sub(frequency(&wordless))
}

/// Wraps `inner` so that its terms and phrases are scored with the statistics of `leaf`. `terms` are the terms of `inner`.
pub(super) fn scored(context: &QueryContext<'_>, leaf: &LeafField, terms: &[Term], inner: Built) -> Built {
    let Some(field) = terms.first().map(Term::field).filter(|_| !is_constant(context, leaf)) else { return inner };
    let frequency = |term: &Term| context.shard.searcher.doc_freq(term).unwrap_or(0);
    // IDF is undefined if a document frequency exceeds the document count.
    let documents = terms.iter().map(frequency).fold(field_documents(context, leaf), u64::max);
    with_statistics(context, leaf, inner, (documents, field, None))
}

/// Wraps `inner` to score it with the given document count, field and optional document frequency override.
pub(super) fn with_statistics(
    context: &QueryContext<'_>,
    leaf: &LeafField,
    inner: Built,
    (documents, field, frequency): (u64, Field, Option<u64>),
) -> Built {
    let searcher = &context.shard.searcher;
    let tokens: u64 = if leaf.field_type == FieldType::Boolean {
        // Boolean fields have no norms, so each value counts as one token.
        [true, false].map(|value| searcher.doc_freq(&Term::from_field_bool(field, value)).unwrap_or(0)).iter().sum()
    } else {
        let indexes = searcher.segment_readers().iter().filter_map(|reader| reader.inverted_index(field).ok());
        indexes.map(|index| index.total_num_tokens()).sum()
    };
    Box::new(FieldScored { inner: Arc::from(inner), documents: documents.max(1), tokens: tokens.max(1), frequency })
}

/// One token of an analyzed query text.
pub(super) struct Word {
    pub(super) text: String,
    pub(super) position: usize,
}

/// Analyzes `text` with the named analyzer.
///
/// # Errors
/// `[match] analyzer [x] not found`
pub(super) fn words(context: &QueryContext<'_>, query: &str, analyzer: &str, text: &str) -> Result<Vec<Word>> {
    let name = AnalyzerRegistry::tokenizer_name(analyzer);
    let Some(mut tokenizer) = context.shard.searcher.index().tokenizers().get(&name) else {
        return Err(context.query_shard(format!("[{query}] analyzer [{analyzer}] not found"), None));
    };
    let mut stream = tokenizer.token_stream(text);
    let mut words = Vec::new();
    while stream.advance() {
        let token = stream.token();
        words.push(Word { text: token.text.clone(), position: token.position });
        // A phrase is one clause, so the clause limit applies only to very long phrases, to bound their size.
        if query != "match_phrase" || words.len() > EXPANSIONS_MAX {
            context.check_clauses(words.len())?;
        }
    }
    Ok(words)
}

/// Returns the fields whose path matches a `*` pattern.
pub(super) fn fields_matching<'m>(mapping: &'m Mapping, pattern: &str) -> impl Iterator<Item = &'m LeafField> {
    let regex = regex::Regex::new(&format!("^{}$", regex::escape(pattern).replace("\\*", ".*"))).ok();
    let matching = mapping.leaves().iter().filter(move |leaf| regex.as_ref().is_some_and(|regex| regex.is_match(&leaf.path)));
    matching.filter_map(|leaf| mapping.resolve_alias(leaf))
}
