//! Fuzzy matching: expands a term to the indexed terms within the edit distance of `fuzziness`.

use super::rewrite::Rewrite;
use super::similarity::is_constant;
use super::{Built, EXPANSIONS_MAX, QueryContext, text as shown, whole};
use levenshtein_automata::{DFA, Distance, LevenshteinAutomatonBuilder, SINK_STATE};
use std::collections::BTreeSet;
use std::sync::OnceLock;
use tandem_common::json::Node;
use tandem_common::{Error, Result, budget};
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
        FuzzyOptions { fuzziness: None, prefix_length: 0, expansions_max: EXPANSIONS_DEFAULT, transpositions: true, rewrite: None }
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
            let (low, high) = (read(low)?, read(high)?);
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
        self.rewrite.unwrap_or(Rewrite::TopTermsBlended(self.expansions_max))
    }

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
/// The index cannot be read.
pub(super) fn fuzzy_query(
    context: &QueryContext<'_>,
    leaf: &LeafField,
    term: &Term,
    word: &str,
    options: &FuzzyOptions,
) -> Result<Option<Built>> {
    let Some(fuzziness) = options.fuzziness else { return Ok(None) };
    check_expensive(context)?;
    if fuzziness.edits(word) == 0 && options.rewrite.is_none() && !is_constant(context, leaf) {
        return Ok(None);
    }
    options.rewrite_method().build(context, leaf, term.field(), near_terms(context, term.field(), word, options)?).map(Some)
}

pub(super) fn check_expensive(context: &QueryContext<'_>) -> Result<()> {
    context.check_expensive("[fuzzy] queries cannot be executed when 'search.allow_expensive_queries' is set to false.")
}

/// Returns the indexed terms within the edit distance of `word`, each with its similarity from 0 to 1, the most similar first.
pub(super) fn near_terms(context: &QueryContext<'_>, field: Field, word: &str, options: &FuzzyOptions) -> Result<Vec<(f32, Term)>> {
    budget::checkpoint();
    let automaton = Levenshtein::new(word, options)?;
    let mut near = BTreeSet::new();
    for segment in context.shard.searcher.segment_readers() {
        let index = segment.inverted_index(field).map_err(crate::index_error)?;
        let mut stream = index.terms().search(&automaton).into_stream()?;
        while stream.advance() {
            if context.shard.shows_term(segment, &index, stream.value()) {
                near.insert(String::from_utf8_lossy(stream.key()).into_owned());
            }
        }
    }
    let length = word.chars().count();
    let similarity = |found: &str| {
        let shorter = found.chars().count().min(length).max(1);
        1.0 - f32::from(automaton.distance(found.as_bytes()).unwrap_or(0)) / shorter as f32
    };
    let mut ranked: Vec<(f32, &String)> = near.iter().map(|found| (similarity(found), found)).collect();
    ranked.sort_by(|a, b| b.0.total_cmp(&a.0));
    Ok(ranked.into_iter().map(|(similarity, found)| (similarity.max(0.0), Term::from_field_text(field, found))).collect())
}

/// Accepts the terms that start with an exact prefix and continue within an edit distance.
pub(super) struct Levenshtein {
    prefix: Vec<u8>,
    rest: DFA,
}

impl Levenshtein {
    pub(super) fn new(word: &str, options: &FuzzyOptions) -> Result<Self> {
        static BUILDERS: [OnceLock<LevenshteinAutomatonBuilder>; 6] = [const { OnceLock::new() }; 6];
        let (prefix, rest) = word.split_at(word.char_indices().nth(options.prefix_length).map_or(word.len(), |(at, _)| at));
        if rest.chars().count() > WORD_LENGTH_MAX {
            return Err(Error::illegal_argument(format!("a fuzzy term cannot be longer than [{WORD_LENGTH_MAX}] characters")));
        }
        let edits = options.fuzziness.map_or(0, |fuzziness| fuzziness.edits(word)).min(2);
        let builder = &BUILDERS[usize::from(edits) * 2 + usize::from(options.transpositions)];
        let rest = builder.get_or_init(|| LevenshteinAutomatonBuilder::new(edits, options.transpositions)).build_dfa(rest);
        Ok(Levenshtein { prefix: prefix.into(), rest })
    }

    /// Returns the edit distance of a term that it accepts.
    pub(super) fn distance(&self, term: &[u8]) -> Option<u8> {
        match self.rest.eval(term.strip_prefix(self.prefix.as_slice())?) {
            Distance::Exact(edits) => Some(edits),
            Distance::AtLeast(_) => None,
        }
    }
}

impl tantivy_fst::Automaton for Levenshtein {
    /// How much of the prefix has been read, and the state of the rest.
    type State = (usize, u32);

    fn start(&self) -> Self::State {
        (0, self.rest.initial_state())
    }

    fn is_match(&self, (read, state): &Self::State) -> bool {
        budget::tick();
        *read == self.prefix.len() && matches!(self.rest.distance(*state), Distance::Exact(_))
    }

    fn can_match(&self, (_, state): &Self::State) -> bool {
        *state != SINK_STATE
    }

    fn accept(&self, &(read, state): &Self::State, byte: u8) -> Self::State {
        match self.prefix.get(read) {
            Some(expected) => (read + 1, if *expected == byte { state } else { SINK_STATE }),
            None => (read, self.rest.transition(state, byte)),
        }
    }
}
