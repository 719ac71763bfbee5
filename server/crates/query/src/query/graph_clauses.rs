//! The full-text queries on one field, for a text that analyzes to a [`TokenGraph`].

use super::field::word_query;
use super::fuzzy::fuzzy_query;
use super::match_::MatchOptions;
use super::match_bool_prefix::typed_prefix;
use super::match_phrase::phrase_of_terms;
use super::match_phrase_prefix::phrase_prefix_of_terms;
use super::pattern::{PatternKind, PatternQuery};
use super::positional::{graph_phrase, has_positions};
use super::synonym::synonym_query;
use super::text::scored;
use super::token_graph::{Clauses, Part, TokenGraph};
use super::{Built, QueryBuilder, QueryContext};
use tandem_common::Result;
use tandem_mapping::{FieldType, LeafField};
use tantivy::Term;
use tantivy::query::BooleanQuery;
use tantivy::schema::Field;

pub(super) struct FieldClauses<'f> {
    pub(super) context: &'f QueryContext<'f>,
    pub(super) leaf: &'f LeafField,
    pub(super) field: Field,
    pub(super) options: &'f MatchOptions,
}

/// Whether the last word of a phrase is complete or a prefix.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Word,
    Prefix,
}

impl Clauses for FieldClauses<'_> {
    /// As in Lucene, stacked words (several at one position) are not fuzzy.
    fn word(&self, stacked: &[&str]) -> Result<Built> {
        let FieldClauses {
            context,
            leaf,
            field,
            options,
        } = *self;
        let [word] = stacked else {
            context.count_leaves(1)?;
            return synonym_query(
                context,
                leaf,
                field,
                stacked
                    .iter()
                    .map(|word| Term::from_field_text(field, word))
                    .collect(),
            );
        };
        let term = Term::from_field_text(field, word);
        context.count_words(std::iter::once(&term))?;
        let found = fuzzy_query(context, leaf, &term, word, &options.fuzzy)?
            .unwrap_or_else(|| word_query(context, leaf, &term));
        Ok(scored(context, leaf, &[term], found))
    }

    fn wants_phrases(&self) -> bool {
        !self.options.splits_synonym_phrases && has_positions(self.leaf)
    }

    fn phrase(&self, path: &[(usize, &str)]) -> Result<Built> {
        self.path_phrase(path, Ending::Word, 0)
    }
}

impl FieldClauses<'_> {
    /// Builds `match_bool_prefix`. The last word is not treated as a prefix if it is stacked, or if
    /// it ends a path that is not a phrase. As in OpenSearch, a branched graph ends with a prefix
    /// whatever `ending` says.
    pub(super) fn bool_prefix(&self, graph: &TokenGraph, ending: Ending) -> Result<Built> {
        let parts = graph.parts(self.context.clauses_max)?;
        let mut clauses: Vec<Built> = Vec::with_capacity(parts.len());
        for (number, part) in parts.iter().enumerate() {
            let is_last =
                number + 1 == parts.len() && (graph.is_branched || ending == Ending::Prefix);
            clauses.push(match part {
                Part::Stacked(words) if is_last && words.len() == 1 => self.prefix(words[0])?,
                Part::Paths(paths) if is_last && self.wants_phrases() => any_of(
                    paths
                        .iter()
                        .map(|path| self.path_phrase(path, Ending::Prefix, 0)),
                )?,
                _ => part.build(self)?,
            });
        }
        graph.join(clauses, self.options)
    }

    /// Builds a prefix query for `analyze_wildcard`, which considers only token positions. All
    /// words at the last position are prefixes.
    pub(super) fn analyzed_prefix(&self, graph: &TokenGraph) -> Result<Built> {
        let mut stacks = graph.stacks();
        let last = stacks.pop().unwrap_or_default();
        let mut clauses = stacks
            .iter()
            .map(|stacked| self.word(stacked))
            .collect::<Result<Vec<Built>>>()?;
        clauses.push(if let [only] = last.as_slice() {
            self.prefix(only)?
        } else {
            any_of(last.iter().map(|word| self.prefix(word)))?
        });
        self.options.join(clauses)
    }

    /// Builds a phrase over a branched graph: one span query if it is exact and without gaps, and
    /// otherwise a phrase for each path.
    pub(super) fn whole_phrase(&self, graph: &TokenGraph, ending: Ending) -> Result<Built> {
        let FieldClauses {
            context,
            leaf,
            field,
            options,
        } = *self;
        // Span queries refuse a `match_only_text` field, and phrases do not.
        if options.slop == 0 && leaf.field_type != FieldType::MatchOnlyText && !graph.has_gaps() {
            let expansions_max = (ending == Ending::Prefix).then_some(options.fuzzy.expansions_max);
            return graph_phrase(
                context,
                (leaf, field),
                &graph.parts(context.clauses_max)?,
                expansions_max,
            );
        }
        let paths = graph.paths(context.clauses_max)?;
        let phrases = paths
            .iter()
            .map(|path| self.path_phrase(path, ending, options.slop))
            .collect::<Result<Vec<Built>>>()?;
        MatchOptions {
            all_words: false,
            ..options.clone()
        }
        .join(phrases)
    }

    fn path_phrase(&self, path: &[(usize, &str)], ending: Ending, slop: u32) -> Result<Built> {
        let FieldClauses {
            context,
            leaf,
            field,
            options,
        } = *self;
        let mut terms = Vec::with_capacity(path.len());
        for (number, (offset, word)) in path.iter().enumerate() {
            terms.push((
                if options.ignores_position_increments {
                    number
                } else {
                    *offset
                },
                Term::from_field_text(field, word),
            ));
        }
        let options = MatchOptions {
            slop,
            ..options.clone()
        };
        match ending {
            Ending::Word => phrase_of_terms(context, &leaf.path, leaf, terms, &options),
            Ending::Prefix => {
                phrase_prefix_of_terms(context, &leaf.path, (leaf, field), terms, &options)
            }
        }
    }

    fn prefix(&self, word: &str) -> Result<Built> {
        self.context.count_leaves(1)?;
        match typed_prefix(self.context, self.leaf, word) {
            Some(found) => Ok(found),
            None => PatternQuery::new(&self.leaf.path, word.to_owned(), PatternKind::Prefix)
                .build(self.context),
        }
    }
}

fn any_of(choices: impl Iterator<Item = Result<Built>>) -> Result<Built> {
    Ok(Box::new(BooleanQuery::union(
        choices.collect::<Result<Vec<Built>>>()?,
    )))
}
