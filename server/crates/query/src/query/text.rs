//! Scoring and query analysis for text fields.

use super::similarity::{TermScoring, is_constant};
use super::{Built, EXPANSIONS_MAX, QueryContext};
use crate::statistics::Counts;
use crate::term_lookups::{doc_freq, unrestricted_doc_freq};
use crate::{Resolved, index_error};
use std::sync::Arc;
use tandem_analysis::AnalyzerRegistry;
use tandem_common::Result;
use tandem_index::searcher::{ShardSearcher, VisibleCounts};
use tandem_mapping::field_types::split_typed_analyzer;
use tandem_mapping::{FieldType, LeafField, Mapping};
use tantivy::query::{
    Bm25StatisticsProvider, BooleanQuery, EnableScoring, Occur, Query as IndexQuery, Weight,
};
use tantivy::schema::Field;
use tantivy::{Score, Searcher, Term};

/// A query on one field, scored with BM25 statistics of only the documents that have the field.
#[derive(Clone)]
pub(crate) struct FieldScored {
    pub(crate) inner: Arc<dyn IndexQuery>,
    pub(crate) field: Field,
    documents: u64,
    tokens: u64,
    /// Overrides the document frequency of every term.
    pub(crate) frequency: Option<u64>,
    /// Supplies the document frequencies across all shards, after a dfs phase.
    resolved: Arc<Resolved>,
    /// Supplies the document frequencies when document-level security hides documents.
    visible: Option<Arc<VisibleCounts>>,
}

impl std::fmt::Debug for FieldScored {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "FieldScored({:?})", self.inner)
    }
}

impl FieldScored {
    fn of(
        context: &QueryContext<'_>,
        (field, local): (Field, Counts),
        frequency: Option<u64>,
        inner: Built,
    ) -> Built {
        let counts = context.shared_field_counts(field, local);
        let documents = counts.documents.max(1);
        let tokens = counts.occurrences.max(1);
        let resolved = Arc::clone(&context.resolved);
        let visible = context.shard.visible_counts().cloned();
        Box::new(FieldScored {
            inner: Arc::from(inner),
            field,
            documents,
            tokens,
            frequency,
            resolved,
            visible,
        })
    }

    /// The average field length that the query is scored with.
    pub(crate) fn average_length(&self) -> Score {
        self.tokens as Score / self.documents as Score
    }

    /// Returns the document frequency that a term is scored with. `local` reads that of the shard.
    fn doc_freq(
        &self,
        searcher: &Searcher,
        term: &Term,
        local: impl FnOnce() -> tantivy::Result<u64>,
    ) -> tantivy::Result<u64> {
        let shared = self
            .resolved
            .statistics
            .as_ref()
            .and_then(|sums| sums.term(searcher.schema(), term));
        let frequency = shared
            .map(|counts| counts.documents)
            .or(self.frequency)
            .map_or_else(local, Ok)?;
        // IDF is undefined if a document frequency exceeds the document count.
        Ok(frequency.min(self.documents))
    }

    /// Returns the inverse document frequency of a term, as tantivy computes it.
    pub(crate) fn idf(&self, shard: &ShardSearcher, term: &Term) -> Result<Score> {
        let frequency = self
            .doc_freq(&shard.searcher, term, || doc_freq(shard, term))
            .map_err(index_error)?;
        Ok((1.0 + ((self.documents - frequency) as Score + 0.5) / (frequency as Score + 0.5)).ln())
    }

    /// Returns the BM25 statistics that the query is scored with.
    pub(crate) fn statistics<'s>(
        &'s self,
        searcher: &'s Searcher,
    ) -> impl Bm25StatisticsProvider + 's {
        FieldStatistics {
            searcher,
            query: self,
        }
    }
}

/// Returns the clauses of a user-level boolean query. The expansion of a fuzzy term or a pattern
/// does not count as one.
pub(super) fn boolean_clauses(query: &dyn IndexQuery) -> Option<Vec<(Occur, Built)>> {
    let Some(scored) = query
        .downcast_ref::<FieldScored>()
        .filter(|scored| scored.frequency.is_none())
    else {
        return Some(
            query
                .downcast_ref::<BooleanQuery>()?
                .clauses()
                .iter()
                .map(|(occur, clause)| (*occur, clause.box_clone()))
                .collect(),
        );
    };
    let rescored = |(occur, clause)| {
        (
            occur,
            Box::new(FieldScored {
                inner: Arc::from(clause),
                ..scored.clone()
            }) as Built,
        )
    };
    Some(
        boolean_clauses(&*scored.inner)?
            .into_iter()
            .map(rescored)
            .collect(),
    )
}

impl IndexQuery for FieldScored {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        match scoring {
            EnableScoring::Enabled { searcher, .. } => {
                let statistics = FieldStatistics {
                    searcher,
                    query: self,
                };
                self.inner
                    .weight(EnableScoring::enabled_from_statistics_provider(
                        &statistics,
                        searcher,
                    ))
            }
            disabled @ EnableScoring::Disabled { .. } => self.inner.weight(disabled),
        }
    }

    fn query_terms<'a>(&'a self, visitor: &mut dyn FnMut(&'a Term, bool)) {
        self.inner.query_terms(visitor);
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
        let local = || {
            self.query.visible.as_ref().map_or_else(
                || unrestricted_doc_freq(self.searcher, term),
                |visible| visible.doc_freq(term),
            )
        };
        self.query.doc_freq(self.searcher, term, local)
    }
}

/// Returns the number of documents that have at least one term in the field.
pub(super) fn field_documents(context: &QueryContext<'_>, leaf: &LeafField) -> u64 {
    if context.shard.schema.is_counted(&leaf.path) {
        return context
            .shard
            .column_counts(&leaf.path)
            .map_or(0, |(documents, _)| documents);
    }
    let frequency = |term: &Term| doc_freq(context.shard, term).unwrap_or(0);
    let (present, wordless) = context.shard.schema.field_name_terms(&leaf.path);
    frequency(&present).saturating_sub(frequency(&wordless))
}

/// Wraps `inner` so that its terms and phrases are scored with the statistics of `leaf`. `terms`
/// are the terms of `inner`.
pub(super) fn scored(
    context: &QueryContext<'_>,
    leaf: &LeafField,
    terms: &[Term],
    inner: Built,
) -> Built {
    let Some(field) = terms.first().map(Term::field) else {
        return inner;
    };
    if is_constant(context, leaf) {
        return inner;
    }
    let mut counts = field_counts(context, leaf, field);
    for term in terms {
        let documents = doc_freq(context.shard, term).unwrap_or(0);
        context.shared_term_counts(
            term,
            Counts {
                documents,
                occurrences: 0,
            },
        );
        counts.documents = counts.documents.max(documents);
    }
    FieldScored::of(context, (field, counts), None, inner)
}

/// Wraps `inner` to score it with the given field counts, and with `frequency` as the document
/// frequency of each of its `terms`.
pub(super) fn with_frequency<'t>(
    context: &QueryContext<'_>,
    (field, counts): (Field, Counts),
    terms: impl IntoIterator<Item = &'t Term>,
    frequency: u64,
    inner: Built,
) -> Built {
    for term in terms {
        context.shared_term_counts(
            term,
            Counts {
                documents: frequency,
                occurrences: 0,
            },
        );
    }
    FieldScored::of(
        context,
        (
            field,
            Counts {
                documents: counts.documents.max(frequency),
                ..counts
            },
        ),
        Some(frequency),
        inner,
    )
}

/// Returns the counts that `model` scores a term with.
pub(super) fn term_counts(
    context: &QueryContext<'_>,
    term: &Term,
    model: &TermScoring,
) -> Result<Counts> {
    let shard = context.shard;
    let occurrences = if model.needs_occurrences() {
        shard.occurrences(term).map_err(index_error)?
    } else {
        0
    };
    Ok(context.shared_term_counts(
        term,
        Counts {
            documents: doc_freq(shard, term).map_err(index_error)?,
            occurrences,
        },
    ))
}

/// Returns the counts of a field on this shard.
pub(super) fn field_counts(context: &QueryContext<'_>, leaf: &LeafField, field: Field) -> Counts {
    let shard = context.shard;
    let tokens: u64 = if leaf.field_type == FieldType::Boolean {
        // Boolean fields have no norms, so each value counts as one token.
        [true, false]
            .map(|value| doc_freq(shard, &Term::from_field_bool(field, value)).unwrap_or(0))
            .iter()
            .sum()
    } else {
        shard.tokens(field).unwrap_or(0)
    };
    Counts {
        documents: field_documents(context, leaf),
        occurrences: tokens,
    }
}

/// One token of an analyzed query text.
#[derive(Clone)]
pub(super) struct Word {
    pub(super) text: String,
    pub(super) position: usize,
    /// How many positions it spans.
    pub(super) length: usize,
}

/// Analyzes `text` with the named analyzer.
///
/// # Errors
/// `[match] analyzer [x] not found`
pub(super) fn words(
    context: &QueryContext<'_>,
    query: &str,
    analyzer: &str,
    text: &str,
) -> Result<Vec<Word>> {
    let name = AnalyzerRegistry::tokenizer_name(analyzer);
    let analysis = &context.shard.analysis;
    let Some(mut tokenizer) = context
        .shard
        .searcher
        .index()
        .tokenizers()
        .get(&name)
        .or_else(|| analysis.text_analyzer(analyzer))
    else {
        analysis.load_analyzer(analyzer)?;
        return Err(context.query_shard(format!("[{query}] analyzer [{analyzer}] not found"), None));
    };
    let mut stream = tokenizer.token_stream(text);
    let mut words = Vec::new();
    while stream.advance() {
        let token = stream.token();
        words.push(Word {
            text: token.text.clone(),
            position: token.position,
            length: token.position_length,
        });
        // A phrase is one clause, so the clause limit applies only to very long phrases, to bound
        // their size.
        if query != "match_phrase" || words.len() > EXPANSIONS_MAX {
            context.check_clauses(words.len())?;
        }
    }
    Ok(words)
}

/// Whether the last token of a query text reaches its end, so that the word may be unfinished.
pub(super) fn ends_with_token(
    context: &QueryContext<'_>,
    leaf: &LeafField,
    analyzer: Option<&str>,
    text: &str,
) -> bool {
    let analysis = &context.shard.analysis;
    let Some(name) = analyzer.or_else(|| {
        leaf.field_type
            .is_text()
            .then(|| analysis.search_analyzer(leaf))
    }) else {
        return !text.ends_with(char::is_whitespace);
    };
    let analyzer = analysis.analyzer(split_typed_analyzer(name).map_or(name, |(base, ..)| base));
    analyzer
        .and_then(|analyzer| analyzer.tokens(text).pop())
        .is_none_or(|last| last.end_offset >= text.len())
}

/// Applies the character-level filters of an analyzer to a pattern or a fuzzy word.
pub(super) fn normalized_pattern(context: &QueryContext<'_>, analyzer: &str, text: &str) -> String {
    let name = split_typed_analyzer(analyzer).map_or(analyzer, |(base, ..)| base);
    context
        .shard
        .analysis
        .analyzer(name)
        .map_or_else(|| text.to_owned(), |analyzer| analyzer.normalize(text))
}

/// As [`normalized_pattern`], using `analyzer` if given, or else the search analyzer of a text
/// field.
pub(super) fn normalized_for(
    context: &QueryContext<'_>,
    field: &str,
    analyzer: Option<&str>,
    text: &str,
) -> String {
    let leaf = context
        .shard
        .schema
        .mapping()
        .field(field)
        .filter(|(_, leaf)| leaf.field_type.is_text());
    let analyzer = analyzer.or(leaf.map(|(_, leaf)| context.shard.analysis.search_analyzer(leaf)));
    analyzer.map_or_else(
        || text.to_owned(),
        |analyzer| normalized_pattern(context, analyzer, text),
    )
}

/// Returns the fields whose path matches a `*` pattern.
pub(super) fn fields_matching<'m>(
    mapping: &'m Mapping,
    pattern: &str,
) -> impl Iterator<Item = &'m LeafField> {
    let pattern = pattern.to_owned();
    let matching = mapping
        .leaves()
        .iter()
        .filter(move |leaf| tandem_common::pattern::matches(&pattern, &leaf.path));
    matching.filter_map(|leaf| mapping.resolve_alias(leaf))
}
