//! `more_like_this`: documents that share the most characteristic terms of given texts and
//! documents.
//!
//! - *What it is*: selects terms by tf-idf on each shard, and searches for them with a boolean
//!   query.
//! - *Types to know*: [`MoreLikeThis`].
//! - **Invariants**: documents contribute their best terms per field. A term of a text goes to the
//!   field in which it is most frequent.
//! - *How it fails*: a field that is neither text nor keyword, or a text without a field.
//! - *How it is tested*: `scenarios/search/term_vectors.yaml` and
//!   `scripts/compare/compare_features/more_like_this.py`.

mod request;

pub(super) use request::parse;

use super::field::{id_field, text_term, word_query};
use super::minimum_should_match::MinimumShouldMatch;
use super::similarity::by_bm25;
use super::text::{field_counts, scored, with_frequency};
use super::{Built, QueryBuilder, QueryContext, any_of, boosted, nothing};
use crate::term_vectors::{DocumentTerms, TermFilter, has_terms, tf_idf};
use crate::{Lookup, index_error, term_lookups};
use request::{Examples, Item};
use serde_json::Value;
use std::collections::{BTreeMap, HashSet};
use tandem_common::settings::catalogue::QUERY_DEFAULT_FIELD;
use tandem_common::{Error, Result, budget, pattern};
use tandem_mapping::{FieldType, LeafField};
use tantivy::Term;
use tantivy::query::{BooleanQuery, Occur};

/// How often each term occurs, by leaf number.
type Frequencies = BTreeMap<u32, BTreeMap<String, usize>>;

#[derive(Debug)]
struct MoreLikeThis {
    fields: Option<Vec<String>>,
    like: Examples,
    unlike: Examples,
    filter: TermFilter,
    stop_words: HashSet<String>,
    analyzer: Option<String>,
    minimum_should_match: MinimumShouldMatch,
    /// The boost of the weakest term; the others get more in proportion to their tf-idf. 0 turns it
    /// off.
    boost_terms: f32,
    include: bool,
    fail_on_unsupported_field: bool,
}

impl QueryBuilder for MoreLikeThis {
    fn lookups(&self) -> Vec<Lookup> {
        self.like
            .items
            .iter()
            .chain(&self.unlike.items)
            .filter_map(|item| item.lookup.clone())
            .collect()
    }

    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let names = self.field_names(context)?;
        let Some(first) = names.first() else {
            return Ok(nothing());
        };
        let unlike = [
            self.of_items(context, &self.unlike.items, &names)?,
            self.of_texts(context, &self.unlike.texts, first, &names),
        ];
        let numbers: Vec<u32> = names
            .iter()
            .filter_map(|name| Some(context.shard.schema.mapping().field(name)?.0))
            .collect();
        let of_items = (self.of_items(context, &self.like.items, &names)?, None);
        let of_texts = (
            self.of_texts(context, &self.like.texts, first, &names),
            Some(numbers.as_slice()),
        );
        let mut groups = Vec::new();
        for (frequencies, candidates) in [of_items, of_texts] {
            let mut clauses = Vec::new();
            for (number, mut terms) in frequencies {
                terms.retain(|term, _| {
                    !unlike
                        .iter()
                        .filter_map(|unlike| unlike.get(&number))
                        .any(|unlike| unlike.contains_key(term))
                });
                clauses.extend(self.best_terms(
                    context,
                    &terms,
                    candidates.unwrap_or(&[number]),
                )?);
            }
            clauses.truncate(context.clauses_max);
            context.count_leaves(clauses.len())?;
            if !clauses.is_empty() {
                groups.push(
                    self.minimum_should_match
                        .apply(Box::new(BooleanQuery::union(clauses)))?,
                );
            }
        }
        let similar = groups
            .into_iter()
            .reduce(|one, other| Box::new(BooleanQuery::union(vec![one, other])))
            .unwrap_or_else(nothing);
        let ids: Vec<Term> = self
            .like
            .items
            .iter()
            .filter_map(|item| {
                Some(Term::from_field_text(
                    id_field(context),
                    &item.lookup.as_ref()?.id,
                ))
            })
            .collect();
        if self.include || ids.is_empty() {
            return Ok(similar);
        }
        Ok(Box::new(BooleanQuery::new(vec![
            (Occur::Must, similar),
            (Occur::MustNot, any_of(ids)),
        ])))
    }
}

impl MoreLikeThis {
    /// The fields to compare, with aliases resolved.
    fn field_names(&self, context: &QueryContext<'_>) -> Result<Vec<String>> {
        let Some(fields) = &self.fields else {
            let defaults = QUERY_DEFAULT_FIELD.get(context.settings);
            if defaults == ["*"] && !(self.like.texts.is_empty() && self.unlike.texts.is_empty()) {
                return Err(Error::illegal_argument(
                    "[more_like_this] query cannot infer the field to analyze the free text, you should update the \
                     [index.query.default_field] index setting to a field that exists in the mapping or set the [fields] option in the query.",
                ));
            }
            return Ok(defaults);
        };
        let mut names = Vec::new();
        for name in fields {
            match context.shard.schema.mapping().field(name) {
                None => names.push(name.clone()),
                Some((_, leaf))
                    if matches!(leaf.field_type, FieldType::Text | FieldType::Keyword) =>
                {
                    names.push(leaf.path.to_string())
                }
                Some(_) if self.fail_on_unsupported_field => {
                    return Err(Error::illegal_argument(format!(
                        "more_like_this only supports text/keyword fields: [{name}]"
                    )));
                }
                Some(_) => {}
            }
        }
        Ok(names)
    }

    /// Analyzes free texts with the analyzer of the `first` field, or with the default analyzer if
    /// that field is unmapped.
    fn of_texts(
        &self,
        context: &QueryContext<'_>,
        texts: &[String],
        first: &str,
        names: &[String],
    ) -> Frequencies {
        let Some((number, leaf)) = names
            .iter()
            .find_map(|name| context.shard.schema.mapping().field(name))
        else {
            return Frequencies::new();
        };
        let own = if *leaf.path == *first {
            leaf.field_type
                .is_text()
                .then(|| context.shard.analysis.search_analyzer(leaf))
        } else {
            Some("default")
        };
        let terms = DocumentTerms::of_texts(context.shard, number, texts.to_vec()).terms(
            number,
            leaf,
            self.analyzer.as_deref().or(own),
        );
        Frequencies::from([(
            number,
            terms
                .into_iter()
                .map(|(term, occurrences)| (term, occurrences.len()))
                .collect(),
        )])
    }

    fn of_items(
        &self,
        context: &QueryContext<'_>,
        items: &[Item],
        names: &[String],
    ) -> Result<Frequencies> {
        // A document that is named many times is parsed once, and each of its fields is analyzed
        // once with each analyzer.
        let mut documents: BTreeMap<*const Value, (&Value, Vec<&Item>)> = BTreeMap::new();
        for item in items {
            budget::spend(64);
            let looked_up = item
                .lookup
                .as_ref()
                .map(|lookup| context.resolved.document(lookup))
                .transpose()?
                .flatten();
            let Some(source) = item.artificial.as_ref().or(looked_up) else {
                continue;
            };
            documents
                .entry(source)
                .or_insert((source, Vec::new()))
                .1
                .push(item);
        }
        let mut frequencies = Frequencies::new();
        for (source, items) in documents.into_values() {
            let document = DocumentTerms::new(context.shard, source.to_string().as_bytes());
            for (number, leaf) in document.fields() {
                let mut analyzers: BTreeMap<Option<&str>, usize> = BTreeMap::new();
                for item in items
                    .iter()
                    .filter(|item| self.is_wanted(item, leaf, names))
                {
                    *analyzers
                        .entry(item.per_field_analyzer[&*leaf.path].as_str())
                        .or_default() += 1;
                }
                for (analyzer, times) in analyzers {
                    for (term, occurrences) in document.terms(number, leaf, analyzer) {
                        *frequencies
                            .entry(number)
                            .or_default()
                            .entry(term)
                            .or_default() += times * occurrences.len();
                    }
                }
            }
        }
        Ok(frequencies)
    }

    /// Whether the terms of `leaf` count for `item`. The query's `fields` do not limit an
    /// artificial document.
    fn is_wanted(&self, item: &Item, leaf: &LeafField, names: &[String]) -> bool {
        budget::tick();
        let wanted = item
            .fields
            .as_deref()
            .or((self.fields.is_some() && item.artificial.is_none()).then_some(names));
        wanted.is_none_or(|names| names.iter().any(|name| pattern::matches(name, &leaf.path)))
    }

    /// Builds the queries for the best terms. Each uses the leaf among `numbers` in which the term
    /// has the highest document frequency.
    fn best_terms(
        &self,
        context: &QueryContext<'_>,
        terms: &BTreeMap<String, usize>,
        numbers: &[u32],
    ) -> Result<Vec<Built>> {
        let schema = &context.shard.schema;
        let searcher = &context.shard.searcher;
        let searchable = |number: &u32| {
            schema
                .mapping()
                .leaf(*number)
                .filter(|leaf| has_terms(leaf))
                .zip(schema.leaf_field(*number))
        };
        let mut best = Vec::new();
        for (text, frequency) in terms {
            if !self.filter.accepts_term(text, *frequency) || self.stop_words.contains(text) {
                continue;
            }
            let mut most = 0;
            let mut found = None;
            for (leaf, field) in numbers.iter().filter_map(searchable) {
                let term = Term::from_field_text(field, text);
                let doc_freq = term_lookups::doc_freq(context.shard, &term).map_err(index_error)?;
                if doc_freq > most {
                    (most, found) = (doc_freq, Some((leaf, term)));
                }
            }
            if let Some(found) = found
                && self.filter.accepts_doc_freq(most)
            {
                best.push((found, tf_idf(*frequency, most, searcher.num_docs())));
            }
        }
        self.filter.keep_best(&mut best);
        let weakest = best.last().map_or(1.0, |(_, score)| *score);
        let boost = |score: f32| {
            if self.boost_terms == 0.0 {
                1.0
            } else {
                self.boost_terms * score / weakest
            }
        };
        Ok(best
            .iter()
            .rev()
            .map(|((leaf, term), score)| boosted(scored_term(context, leaf, term), boost(*score)))
            .collect())
    }
}

/// Unlike in a `term` query, keywords are scored with BM25 too.
fn scored_term(context: &QueryContext<'_>, leaf: &LeafField, term: &Term) -> Built {
    if leaf.field_type == FieldType::Keyword {
        let field = term.field();
        let frequency = term_lookups::doc_freq(context.shard, term).unwrap_or(0);
        return with_frequency(
            context,
            (field, field_counts(context, leaf, field)),
            [term],
            frequency,
            by_bm25(text_term(term)),
        );
    }
    scored(
        context,
        leaf,
        std::slice::from_ref(term),
        word_query(context, leaf, term),
    )
}
