//! Fuzzy matching: expands a term to the indexed terms within the edit distance of `fuzziness`.

use super::field::text_term;
use super::rewrite::Rewrite;
use super::similarity::by_bm25;
use super::{Built, EXPANSIONS_MAX, QueryContext, text as shown, whole};
use std::collections::BTreeMap;
use tandem_common::json::Node;
use tandem_common::mapping::{FieldType, LeafField};
use tandem_common::{Error, Result};
use tantivy::Term;
use tantivy::query::FuzzyTermQuery;

/// The default of `max_expansions`.
const EXPANSIONS_DEFAULT: usize = 50;

/// The maximum edit distance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fuzziness {
    /// One edit for terms of at least `low` characters, two for at least `high`.
    Auto { low: usize, high: usize },
    /// A fixed number of edits.
    Edits(u8),
}

/// `fuzziness` and its related options.
#[derive(Clone, Copy, Debug)]
pub(super) struct FuzzyOptions {
    pub(super) fuzziness: Option<Fuzziness>,
    pub(super) prefix_length: usize,
    pub(super) expansions_max: usize,
    pub(super) transpositions: bool,
    pub(super) rewrite: Option<Rewrite>,
}

impl Default for FuzzyOptions {
    fn default() -> Self {
        FuzzyOptions { fuzziness: None, prefix_length: 0, expansions_max: EXPANSIONS_DEFAULT, transpositions: true, rewrite: None }
    }
}

impl Fuzziness {
    /// `AUTO`
    pub(super) const AUTO: Fuzziness = Fuzziness::Auto { low: 3, high: 6 };

    fn parse(value: &Node<'_>) -> Result<Fuzziness> {
        let shown = shown(value)?;
        let text = shown.to_uppercase();
        let refused = || Error::illegal_argument(format!("Invalid fuzziness value: {shown}"));
        if text == "AUTO" {
            return Ok(Self::AUTO);
        }
        if let Some(ends) = text.strip_prefix("AUTO:") {
            let (low, high) = ends.split_once(',').ok_or_else(refused)?;
            let read = |text: &str| text.trim().parse::<usize>().map_err(|_| refused());
            return Ok(Fuzziness::Auto { low: read(low)?, high: read(high)? });
        }
        match text.parse::<f64>() {
            // The edit distance is capped at 2.
            Ok(edits) if edits >= 0.0 => Ok(Fuzziness::Edits((edits as u8).min(2))),
            _ => Err(refused()),
        }
    }

    pub(super) fn shown(self) -> String {
        match self {
            Self::AUTO => "AUTO".to_owned(),
            Fuzziness::Auto { low, high } => format!("AUTO:{low},{high}"),
            Fuzziness::Edits(edits) => edits.to_string(),
        }
    }

    fn edits(self, word: &str) -> u8 {
        match self {
            Fuzziness::Edits(edits) => edits,
            Fuzziness::Auto { low, high } => match word.chars().count() {
                length if length < low => 0,
                length if length < high => 1,
                _ => 2,
            },
        }
    }
}

impl FuzzyOptions {
    /// Parses a fuzzy option. Returns false if `key` is not one.
    pub(super) fn take(&mut self, key: &str, value: &Node<'_>) -> Result<bool> {
        let size = |value: &Node<'_>| whole(value).map(|number| usize::try_from(number).unwrap_or(0));
        match key {
            "fuzziness" => self.fuzziness = Some(Fuzziness::parse(value)?),
            "prefix_length" => self.prefix_length = size(value)?,
            "max_expansions" => self.expansions_max = size(value)?.min(EXPANSIONS_MAX),
            "fuzzy_transpositions" => self.transpositions = super::flag(value)?,
            "fuzzy_rewrite" => self.rewrite = Rewrite::read(value)?,
            _ => return Ok(false),
        }
        Ok(true)
    }
}

/// Builds a query for the indexed terms within the edit distance of `word`. Closer terms score higher. Returns `None` if the caller should
/// use a plain term query.
///
/// # Errors
/// An index that cannot be read.
pub(super) fn fuzzy_query(
    context: &QueryContext<'_>,
    leaf: &LeafField,
    term: &Term,
    word: &str,
    options: &FuzzyOptions,
) -> Result<Option<Built>> {
    let edits = options.fuzziness.map_or(0, |fuzziness| fuzziness.edits(word));
    if edits == 0 && (options.fuzziness.is_none() || options.rewrite.is_none()) {
        return Ok((leaf.field_type == FieldType::Keyword && options.fuzziness.is_some()).then(|| by_bm25(text_term(term))));
    }
    let near = near_words(context, term, word, edits, options)?;
    let length = word.chars().count();
    let closeness = |found: &str, edits: u8| {
        let shorter = found.chars().count().min(length).max(1);
        1.0 - f32::from(edits) / shorter as f32
    };
    let mut words: Vec<(f32, String)> = near.into_iter().map(|(found, edits)| (closeness(&found, edits), found)).collect();
    words.sort_by(|a, b| b.0.total_cmp(&a.0).then_with(|| a.1.cmp(&b.1)));
    let terms = words.iter().map(|(closeness, found)| (closeness.max(0.0), Term::from_field_text(term.field(), found))).collect();
    let rewrite = options.rewrite.unwrap_or(Rewrite::TopTermsBlended(options.expansions_max));
    rewrite.build(context, leaf, term.field(), terms).map(Some)
}

/// Returns the indexed terms within `edits` edits, each with its edit distance.
fn near_words(context: &QueryContext<'_>, term: &Term, word: &str, edits: u8, options: &FuzzyOptions) -> Result<BTreeMap<String, u8>> {
    let prefix: String = word.chars().take(options.prefix_length).collect();
    let mut near = BTreeMap::new();
    for distance in 0..=edits {
        let automaton =
            FuzzyTermQuery::new(term.clone(), distance, options.transpositions).automaton().map_err(crate::search::index_error)?;
        for segment in context.shard.searcher.segment_readers() {
            let index = segment.inverted_index(term.field()).map_err(crate::search::index_error)?;
            let mut stream = index.terms().search(&automaton).into_stream()?;
            while stream.advance() {
                if let Ok(found) = std::str::from_utf8(stream.key())
                    && found.starts_with(&prefix)
                {
                    near.entry(found.to_owned()).or_insert(distance);
                }
            }
        }
    }
    Ok(near)
}
