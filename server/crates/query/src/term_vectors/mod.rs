//! Term vectors: the terms of one document, with their positions, offsets and statistics.
//!
//! - *What it is*: the index keeps no term vectors, so the source is analyzed again. The mapping's
//!   `term_vector` only decides what is shown.
//! - *Types to know*: [`TermVectorOptions`], [`DocumentTerms`].
//! - **Invariants**: offsets count UTF-16 code units. Statistics are those of one shard, deleted
//!   documents included.
//! - *How it fails*: an artificial document does not fit the mapping, or the index cannot be read.
//! - *How it is tested*: `scenarios/search/term_vectors.yaml`.

mod statistics;
mod terms;

pub(crate) use statistics::{sum_doc_freq, tf_idf};
pub(crate) use terms::{DocumentTerms, has_terms};

use crate::term_lookups::TermLookups;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use statistics::FieldStatistics;
use std::collections::BTreeMap;
use tandem_common::{Result, SeqNo, budget, pattern};
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::ParseMode;
use terms::{Occurrence, Terms};

/// The options of a term vectors request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TermVectorOptions {
    /// Field names and patterns. If empty, selects the fields with `term_vector`, or all fields of
    /// an artificial document.
    pub fields: Vec<String>,
    /// Whether tokens have positions.
    pub positions: bool,
    /// Whether tokens have offsets.
    pub offsets: bool,
    /// Whether terms have `doc_freq` and `ttf`.
    pub term_statistics: bool,
    /// Whether fields have `field_statistics`.
    pub field_statistics: bool,
    /// Analyzers to use instead of the mapping's, by field.
    pub per_field_analyzer: BTreeMap<String, String>,
    /// Selects and scores the most characteristic terms.
    pub filter: Option<TermFilter>,
}

/// Limits on the terms that characterize a text. All are inclusive.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TermFilter {
    /// How many of the best terms are kept per field.
    pub terms_max: usize,
    /// The minimum and maximum term frequency in the text.
    pub term_freq: (usize, usize),
    /// The minimum and maximum document frequency.
    pub doc_freq: (usize, usize),
    /// The minimum and maximum length, in UTF-16 code units. A maximum of 0 means no limit.
    pub word_length: (usize, usize),
}

impl Default for TermFilter {
    fn default() -> Self {
        TermFilter {
            terms_max: 25,
            term_freq: (0, usize::MAX),
            doc_freq: (0, usize::MAX),
            word_length: (0, 0),
        }
    }
}

impl TermFilter {
    pub(crate) fn accepts_term(&self, term: &str, frequency: usize) -> bool {
        let length = term.encode_utf16().count();
        let (shortest, longest) = self.word_length;
        (self.term_freq.0..=self.term_freq.1).contains(&frequency)
            && length >= shortest
            && (longest == 0 || length <= longest)
    }

    pub(crate) fn accepts_doc_freq(&self, documents: u64) -> bool {
        (self.doc_freq.0.max(1)..=self.doc_freq.1).contains(&(documents as usize))
    }

    /// Keeps the best terms, in descending order of score. Earlier terms win ties.
    pub(crate) fn keep_best<T>(&self, scored: &mut Vec<(T, f32)>) {
        scored.sort_by(|(_, one), (_, other)| other.total_cmp(one));
        scored.truncate(self.terms_max);
    }
}

/// Returns the `term_vectors` of a response. `seq_no` is `None` for an artificial document.
///
/// # Errors
/// An artificial document does not fit the mapping, or the index cannot be read.
pub fn term_vectors(
    shard: &ShardSearcher,
    source: &[u8],
    seq_no: Option<SeqNo>,
    options: &TermVectorOptions,
) -> Result<Map<String, Value>> {
    let _lookups = TermLookups::begin(shard);
    budget::Step::new("computing the term vectors of a document")
        .run(|| of_fields(shard, source, seq_no, options))
}

fn of_fields(
    shard: &ShardSearcher,
    source: &[u8],
    seq_no: Option<SeqNo>,
    options: &TermVectorOptions,
) -> Result<Map<String, Value>> {
    budget::grant(source.len(), budget::Per::Byte);
    budget::grant(shard.searcher.num_docs() as usize, budget::Per::Document);
    if seq_no.is_none() {
        shard
            .schema
            .mapping()
            .parse_document("_id_for_tv_api", source, ParseMode::Strict)?;
    }
    let document = DocumentTerms::new(shard, source);
    let mut vectors = Map::new();
    for (number, leaf) in document.fields() {
        budget::spend(1 + options.fields.len());
        let analyzer = options
            .per_field_analyzer
            .get(&*leaf.path)
            .map(String::as_str);
        let kept = if seq_no.is_some() && analyzer.is_none() {
            leaf.text("term_vector")
        } else {
            None
        };
        let is_wanted = match options.fields.as_slice() {
            [] => seq_no.is_none() || kept.is_some() || analyzer.is_some(),
            patterns => patterns
                .iter()
                .any(|wanted| pattern::matches(wanted, &leaf.path)),
        };
        if !is_wanted {
            continue;
        }
        let Some(field) = shard.schema.leaf_field(number) else {
            continue;
        };
        let terms = document.terms(number, leaf, analyzer);
        if terms.is_empty() {
            continue;
        }
        let unrefreshed = seq_no
            .is_some_and(|seq_no| seq_no > shard.checkpoint)
            .then(|| document.terms(number, leaf, None));
        let statistics = FieldStatistics {
            shard,
            leaf,
            field,
            unrefreshed: unrefreshed.unwrap_or_default(),
        };
        let keeps = |what: &str| kept.is_none_or(|kept| kept.contains(what));
        let options = TermVectorOptions {
            positions: options.positions && keeps("positions"),
            offsets: options.offsets && keeps("offsets"),
            ..options.clone()
        };
        vectors.insert(
            leaf.path.to_string(),
            render_field(&terms, &statistics, &options)?,
        );
    }
    Ok(vectors)
}

fn render_field(
    terms: &Terms,
    statistics: &FieldStatistics<'_>,
    options: &TermVectorOptions,
) -> Result<Value> {
    let mut field = json!({});
    if options.field_statistics {
        field["field_statistics"] = statistics.to_json()?;
    }
    let scores = options
        .filter
        .as_ref()
        .map(|filter| best_terms(terms, statistics, filter))
        .transpose()?;
    let mut rendered = Map::new();
    for (term, occurrences) in terms.iter().filter(|(term, _)| {
        scores
            .as_ref()
            .is_none_or(|scores| scores.contains_key(term))
    }) {
        budget::spend(16);
        let mut entry = match if options.term_statistics {
            statistics.doc_freq(term)?
        } else {
            0
        } {
            0 => json!({}),
            doc_freq => json!({"doc_freq": doc_freq, "ttf": statistics.total_term_freq(term)?}),
        };
        entry["term_freq"] = occurrences.len().into();
        if options.positions || options.offsets {
            entry["tokens"] = occurrences
                .iter()
                .map(|occurrence| render_token(occurrence, options))
                .collect();
        }
        if let Some(scores) = &scores {
            // Convert through a string, so that the `f32` is not printed with the extra digits of
            // an `f64`.
            entry["score"] = scores[term].to_string().parse::<f64>().ok().into();
        }
        rendered.insert(term.clone(), entry);
    }
    field["terms"] = rendered.into();
    Ok(field)
}

fn render_token(occurrence: &Occurrence, options: &TermVectorOptions) -> Value {
    budget::tick();
    let mut token = if options.positions {
        json!({"position": occurrence.position})
    } else {
        json!({})
    };
    if options.offsets {
        token["start_offset"] = occurrence.start.into();
        token["end_offset"] = occurrence.end.into();
    }
    token
}

fn best_terms<'t>(
    terms: &'t Terms,
    statistics: &FieldStatistics<'_>,
    filter: &TermFilter,
) -> Result<BTreeMap<&'t String, f32>> {
    let documents = statistics.doc_count()?;
    let mut scored = Vec::new();
    for (term, occurrences) in terms
        .iter()
        .filter(|(term, occurrences)| filter.accepts_term(term, occurrences.len()))
    {
        budget::spend(16);
        let doc_freq = statistics.doc_freq(term)?;
        if filter.accepts_doc_freq(doc_freq) {
            scored.push((term, tf_idf(occurrences.len(), doc_freq, documents)));
        }
    }
    filter.keep_best(&mut scored);
    Ok(scored.into_iter().collect())
}
