//! Fuzzy matching: expands a term to the indexed terms within the edit distance of `fuzziness`.

use super::rewrite::{ExpandedTerm, Rewrite};
use super::similarity::is_constant;
use super::{Built, EXPANSIONS_MAX, QueryContext, text as shown, whole};
use crate::expansions::{ExpansionKey, term_bytes};
use crate::term_search::FuzzyTerm;
use std::sync::Arc;
use tandem_common::json::Node;
use tandem_common::{Error, Result};
use tandem_mapping::LeafField;
use tantivy::Term;
use tantivy::schema::Field;

/// The default of `max_expansions`.
const EXPANSIONS_DEFAULT: usize = 50;

/// The automaton takes about 50 kilobytes for each character of the term.
const WORD_LENGTH_MAX: usize = 1_024;

/// The maximum edit distance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fuzziness {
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
        FuzzyOptions {
            fuzziness: None,
            prefix_length: 0,
            expansions_max: EXPANSIONS_DEFAULT,
            transpositions: true,
            rewrite: None,
        }
    }
}

impl Fuzziness {
    /// `AUTO`
    pub(crate) const AUTO: Fuzziness = Fuzziness::Auto { low: 3, high: 6 };

    pub(crate) fn parse(value: &Node<'_>) -> Result<Fuzziness> {
        let shown = shown(value)?;
        let text = shown.to_uppercase();
        let refused = || Error::illegal_argument(format!("Invalid fuzziness value: {shown}"));
        if text == "AUTO" {
            return Ok(Self::AUTO);
        }
        if let Some(ends) = text.strip_prefix("AUTO:") {
            let (low, high) = ends.split_once(',').ok_or_else(refused)?;
            let read = |text: &str| text.trim().parse::<usize>().map_err(|_| refused());
            let low = read(low)?;
            let high = read(high)?;
            if low > high {
                return Err(Error::illegal_argument(
                    "fuzziness wrongly configured, must be: lowDistance > 0, highDistance > 0 and lowDistance <= highDistance ",
                ));
            }
            return Ok(Fuzziness::Auto { low, high });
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

    pub(crate) fn edits(self, word: &str) -> u8 {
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
    pub(super) fn rewrite_method(&self) -> Rewrite {
        self.rewrite
            .unwrap_or(Rewrite::TopTermsBlended(self.expansions_max))
    }

    /// Applies the options to a word, unless it is too long.
    pub(super) fn fuzzy_term(&self, word: &str) -> Result<FuzzyTerm> {
        if word.chars().count().saturating_sub(self.prefix_length) > WORD_LENGTH_MAX {
            return Err(Error::illegal_argument(format!(
                "a fuzzy term cannot be longer than [{WORD_LENGTH_MAX}] characters"
            )));
        }
        let edits = self
            .fuzziness
            .map_or(0, |fuzziness| fuzziness.edits(word))
            .min(2);
        Ok(FuzzyTerm {
            word: word.to_owned(),
            edits,
            prefix_length: self.prefix_length,
            transpositions: self.transpositions,
        })
    }

    /// Parses a fuzzy option. Returns false if `key` is not one.
    pub(super) fn take(&mut self, key: &str, value: &Node<'_>) -> Result<bool> {
        let size =
            |value: &Node<'_>| whole(value).map(|number| usize::try_from(number).unwrap_or(0));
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

/// Builds a query for the indexed terms within the edit distance of `word`. Closer terms score
/// higher. Returns `None` if the caller should use a plain term query.
///
/// # Errors
/// The index cannot be read.
pub(super) fn fuzzy_query(
    context: &QueryContext<'_>,
    leaf: &LeafField,
    term: &Term,
    word: &str,
    options: &FuzzyOptions,
) -> Result<Option<Built>> {
    let Some(fuzziness) = options.fuzziness else {
        return Ok(None);
    };
    check_expensive(context)?;
    if fuzziness.edits(word) == 0 && options.rewrite.is_none() && !is_constant(context, leaf) {
        return Ok(None);
    }
    options
        .rewrite_method()
        .build_expanded(
            context,
            leaf,
            term.field(),
            &near_terms(context, term.field(), word, options)?,
        )
        .map(Some)
}

pub(super) fn check_expensive(context: &QueryContext<'_>) -> Result<()> {
    context.check_expensive(
        "[fuzzy] queries cannot be executed when 'search.allow_expensive_queries' is set to false.",
    )
}

/// Returns the indexed terms within the edit distance of `word`, the most similar first. The boost
/// is the similarity, from 0 to 1.
pub(super) fn near_terms(
    context: &QueryContext<'_>,
    field: Field,
    word: &str,
    options: &FuzzyOptions,
) -> Result<Arc<Vec<ExpandedTerm>>> {
    let fuzzy = options.fuzzy_term(word)?;
    let length = word.chars().count();
    let expand = || -> Result<Vec<ExpandedTerm>> {
        let mut terms = Vec::new();
        for (text, found) in fuzzy.search(context.shard, field)? {
            let shorter = text.chars().count().min(length).max(1);
            let boost = 1.0 - f32::from(found.edits) / shorter as f32;
            terms.push(ExpandedTerm {
                term: Term::from_field_text(field, &text),
                boost,
                doc_freq: Some(found.doc_freq),
            });
        }
        terms.sort_by(|a, b| b.boost.total_cmp(&a.boost));
        terms
            .iter_mut()
            .for_each(|expanded| expanded.boost = expanded.boost.max(0.0));
        Ok(terms)
    };
    let key = ExpansionKey::Fuzzy(field, fuzzy.clone());
    context.expansions.get::<Vec<ExpandedTerm>, Error>(
        context.shard,
        key,
        |terms| terms.iter().map(|it| term_bytes(&it.term)).sum(),
        expand,
    )
}
