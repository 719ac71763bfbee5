//! `combined_fields`: scores several text fields as if they were one (BM25F).

use super::field::not_searchable;
use super::match_::MatchOptions;
use super::multi_match::{expanded, field_and_boost};
use super::similarity::{TermScoring, norms};
use super::text::{field_counts, term_counts, words};
use super::{
    Built, Common, Query, QueryBuilder, QueryContext, SynonymQuery, nothing, text, texts,
    unknown_field,
};
use crate::explain::Explain;
use crate::statistics::Counts;
use crate::term_lookups::read_postings;
use tandem_analysis::{Model, Similarity, WordStatistics};
use tandem_common::json::Node;
use tandem_common::{Error, Result};
use tandem_index::norms::Norms;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{FieldType, LeafField};
use tantivy::fieldnorm::FieldNormReader;
use tantivy::postings::{Postings, SegmentPostings};
use tantivy::query::{EnableScoring, Explanation, Query as IndexQuery, Scorer, Weight};
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, DocSet, Score, SegmentReader, TERMINATED, TantivyError, Term};

const NAME: &str = "combined_fields";

#[derive(Debug)]
struct CombinedFieldsQuery {
    text: String,
    fields: Vec<(String, f32)>,
    options: MatchOptions,
}

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let mut found = None;
    let mut fields = Vec::new();
    let mut options = MatchOptions::default();
    for field in body.fields() {
        let (key, value) = field?;
        match key {
            "query" => found = Some(text(value)?),
            "fields" => {
                fields = texts(NAME, key, value)?
                    .iter()
                    .map(|field| field_and_boost(field))
                    .collect::<Result<_>>()?
            }
            "operator" | "minimum_should_match" | "zero_terms_query" => {
                options.take(key, value)?;
            }
            _ if common.take_strictly(NAME, key, value)? => {}
            _ => {
                return Err(unknown_field(
                    NAME,
                    key,
                    value,
                    &["query", "fields", "operator", "minimum_should_match"],
                ));
            }
        }
    }
    common.query(
        NAME,
        CombinedFieldsQuery {
            text: found.ok_or_else(|| Error::illegal_argument("Required [query]"))?,
            fields,
            options,
        },
    )
}

impl CombinedFieldsQuery {
    /// Returns the mapped fields with their weights.
    fn resolve<'c>(&self, context: &QueryContext<'c>) -> Result<Vec<(&'c LeafField, Field, f32)>> {
        let schema = &context.shard.schema;
        let mut fields: Vec<(&LeafField, Field, f32)> = Vec::new();
        for (name, weight) in if self.fields.is_empty() {
            Vec::new()
        } else {
            expanded(context, &self.fields)?.0
        } {
            let Some((number, leaf)) = schema.mapping().field(&name) else {
                continue;
            };
            if leaf.field_type != FieldType::Text {
                let type_name = leaf.field_type.name();
                return Err(Error::illegal_argument(format!(
                    "Field [{name}] of type [{type_name}] does not support [{NAME}] queries"
                )));
            }
            let analysis = &context.shard.analysis;
            if fields.first().is_some_and(|(first, ..)| {
                analysis.search_analyzer(first) != analysis.search_analyzer(leaf)
            }) {
                return Err(Error::illegal_argument(format!(
                    "All fields in [{NAME}] query must have the same search analyzer"
                )));
            }
            if !(1.0..=f32::MAX).contains(&weight) {
                return Err(Error::illegal_argument(
                    "weight must be greater or equal to 1",
                ));
            }
            let field = schema
                .leaf_field(number)
                .ok_or_else(|| not_searchable(leaf))?;
            match fields.iter_mut().find(|(_, known, _)| *known == field) {
                Some((.., known)) => *known *= weight,
                None => fields.push((leaf, field, weight)),
            }
        }
        Ok(fields)
    }
}

impl QueryBuilder for CombinedFieldsQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let fields = self.resolve(context)?;
        let Some((first, ..)) = fields.first() else {
            return Ok(nothing());
        };
        let model = if let Similarity::Model(model) = context.shard.similarities.of(None) {
            model
        } else {
            Model::DEFAULT
        };
        let model = TermScoring::Model(model);
        let all = combined(fields.iter().map(|(leaf, field, weight)| {
            Ok((
                context.shared_field_counts(*field, field_counts(context, leaf, *field)),
                *weight,
            ))
        }))?;
        let names = fields.iter().map(|(leaf, _, weight)| {
            if *weight == 1.0 {
                leaf.path.to_string()
            } else {
                format!("{}^{weight:?}", leaf.path)
            }
        });
        let names = names.collect::<Vec<_>>().join(" ");
        let mut clauses: Vec<Built> = Vec::new();
        for stacked in words(
            context,
            NAME,
            context.shard.analysis.search_analyzer(first),
            &self.text,
        )?
        .chunk_by(|one, next| one.position == next.position)
        {
            context.count_leaves(stacked.len() * fields.len())?;
            let terms: Vec<(Term, f32)> = fields
                .iter()
                .flat_map(|(_, field, weight)| {
                    stacked
                        .iter()
                        .map(move |word| (Term::from_field_text(*field, &word.text), *weight))
                })
                .collect();
            let own = combined(
                terms
                    .iter()
                    .map(|(term, weight)| Ok((term_counts(context, term, &model)?, *weight))),
            )?;
            clauses.push(Box::new(CombinedTerm {
                terms,
                model: model.clone(),
                statistics: WordStatistics::new(
                    all.documents,
                    own.documents,
                    own.occurrences,
                    all.occurrences,
                ),
                description: format!("CombinedFieldQuery(({names})({}))", stacked[0].text),
            }));
        }
        Ok(self
            .options
            .combine(clauses)?
            .unwrap_or_else(|| self.options.zero_terms_query()))
    }
}

/// Estimates counts in the combined field from the counts and weights of its parts.
fn combined(mut parts: impl Iterator<Item = Result<(Counts, f32)>>) -> Result<Counts> {
    parts.try_fold(Counts::default(), |sum, part| {
        let (counts, weight) = part?;
        let occurrences = sum
            .occurrences
            .saturating_add((counts.occurrences as f64 * f64::from(weight)) as u64);
        Ok(Counts {
            documents: sum.documents.max(counts.documents),
            occurrences,
        })
    })
}

/// One word in the combined field.
#[derive(Clone, Debug)]
pub(crate) struct CombinedTerm {
    /// The word and its synonyms, field by field, with the weight of the field.
    pub(super) terms: Vec<(Term, f32)>,
    pub(super) model: TermScoring,
    pub(super) statistics: WordStatistics,
    pub(super) description: String,
}

impl CombinedTerm {
    /// Returns `query` if it is such a word, or the word that its synonyms are scored as.
    pub(crate) fn within(query: &dyn IndexQuery) -> Option<&Self> {
        query
            .downcast_ref::<Self>()
            .or_else(|| Some(&query.downcast_ref::<SynonymQuery>()?.word))
    }

    /// A document matches if it has any of these.
    pub(crate) fn terms(&self) -> impl Iterator<Item = &Term> {
        self.terms.iter().map(|(term, _)| term)
    }

    /// Returns an upper bound on its scores, which may be infinite.
    pub(crate) fn max_score(&self, boost: Score) -> Score {
        self.model.max_score(&[self.statistics], boost)
    }

    /// Returns `None` if the document does not match.
    pub(super) fn frequency_and_score(
        &self,
        reader: &SegmentReader,
        boost: Score,
        doc: DocId,
    ) -> tantivy::Result<Option<(f32, Score)>> {
        let mut scorer = self.open(reader, boost)?;
        Ok((scorer.seek(doc) == doc).then(|| (scorer.frequency(), scorer.score())))
    }

    fn open(&self, reader: &SegmentReader, boost: Score) -> tantivy::Result<CombinedScorer> {
        let mut postings = Vec::new();
        let mut lengths = Vec::new();
        for terms in self
            .terms
            .chunk_by(|one, next| one.0.field() == next.0.field())
        {
            let field = terms[0].0.field();
            let weight = terms[0].1;
            lengths.push((norms(reader, field)?, weight));
            for (term, _) in terms {
                postings.extend(
                    read_postings(reader, term, IndexRecordOption::WithFreqs)?
                        .map(|found| (found, weight)),
                );
            }
        }
        let mut scorer = CombinedScorer {
            postings,
            lengths,
            model: self.model.clone(),
            statistics: self.statistics,
            boost,
            doc: 0,
        };
        scorer.seek(0);
        Ok(scorer)
    }
}

impl IndexQuery for CombinedTerm {
    fn weight(&self, _scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        Ok(Box::new(self.clone()))
    }

    fn query_terms<'a>(&'a self, visitor: &mut dyn FnMut(&'a Term, bool)) {
        self.terms.iter().for_each(|(term, _)| visitor(term, false));
    }
}

impl Explain for CombinedTerm {
    fn describe(&self, _shard: &ShardSearcher) -> String {
        self.description.clone()
    }
}

impl Weight for CombinedTerm {
    fn scorer(&self, reader: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        Ok(Box::new(self.open(reader, boost)?))
    }

    fn explain(&self, reader: &SegmentReader, doc: DocId) -> tantivy::Result<Explanation> {
        let mut scorer = self.open(reader, 1.0)?;
        if scorer.seek(doc) != doc {
            return Err(TantivyError::InvalidArgument(format!(
                "document [{doc}] does not match"
            )));
        }
        let score = scorer.score();
        let frequency = scorer.frequency();
        let idf = self.statistics.idf() as Score;
        let mut tf = Explanation::new(
            "tf, computed as freq / (freq + k1 * (1 - b + b * dl / avgdl)) from:",
            score / idf,
        );
        tf.add_detail(Explanation::new_with_string(
            format!("termFreq={frequency:?}"),
            frequency,
        ));
        tf.add_const("dl, length of field", scorer.length() as Score);
        let mut product = Explanation::new_with_string(
            format!("score(freq={frequency:?}), computed as boost * idf * tf from:"),
            score,
        );
        product.add_const("idf, computed as log(1 + (N - n + 0.5) / (n + 0.5))", idf);
        product.add_detail(tf);
        let mut weight = Explanation::new_with_string(
            format!("weight({} in {doc}), result of:", self.description),
            score,
        );
        weight.add_detail(product);
        Ok(weight)
    }
}

struct CombinedScorer {
    postings: Vec<(SegmentPostings, f32)>,
    lengths: Vec<(Norms, f32)>,
    model: TermScoring,
    statistics: WordStatistics,
    boost: Score,
    doc: DocId,
}

impl CombinedScorer {
    fn frequency(&self) -> f32 {
        self.postings
            .iter()
            .filter(|(postings, _)| postings.doc() == self.doc)
            .map(|(postings, weight)| postings.term_freq() as f32 * weight)
            .sum()
    }

    /// Returns the weighted sum of the lengths, with the precision of a norm.
    fn length(&self) -> u32 {
        let sum: f32 = self
            .lengths
            .iter()
            .map(|(lengths, weight)| lengths.fieldnorm(self.doc) as f32 * weight)
            .sum();
        FieldNormReader::id_to_fieldnorm(FieldNormReader::fieldnorm_to_id((sum + 0.5) as u32))
    }
}

impl DocSet for CombinedScorer {
    fn advance(&mut self) -> DocId {
        let doc = self.doc;
        let next = self.postings.iter_mut().map(|(postings, _)| {
            if postings.doc() == doc {
                postings.advance()
            } else {
                postings.doc()
            }
        });
        self.doc = next.min().unwrap_or(TERMINATED);
        self.doc
    }

    fn seek(&mut self, target: DocId) -> DocId {
        let next = self.postings.iter_mut().map(|(postings, _)| {
            if postings.doc() < target {
                postings.seek(target)
            } else {
                postings.doc()
            }
        });
        self.doc = next.min().unwrap_or(TERMINATED);
        self.doc
    }

    fn doc(&self) -> DocId {
        self.doc
    }

    fn size_hint(&self) -> u32 {
        self.postings
            .iter()
            .map(|(postings, _)| postings.doc_freq())
            .max()
            .unwrap_or(0)
    }
}

impl Scorer for CombinedScorer {
    fn score(&mut self) -> Score {
        self.model.score(
            &[self.statistics],
            self.frequency().into(),
            self.length().into(),
            self.boost,
        )
    }
}
