//! The token graph of a query text, in which some tokens are alternatives to others, as with synonyms.
//!
//! Each token is an edge from one state to a later one, so "ny" runs parallel to "new" and "york". The graph is split at its articulation
//! points (the states that every path passes through), and each part becomes one clause.

use super::match_::MatchOptions;
use super::text::Word;
use super::{Built, QueryContext};
use std::collections::HashSet;
use tandem_analysis::TokenKind;
use tandem_common::{Error, Result};
use tantivy::query::BooleanQuery;

pub(super) struct TokenGraph {
    words: Vec<Word>,
    /// Whether any token spans several positions. Otherwise, alternatives are only stacked at the same position.
    pub(super) is_branched: bool,
}

/// Words that follow each other, with their offsets.
pub(super) type Path<'g> = Vec<(usize, &'g str)>;

/// The subgraph between two articulation points.
pub(super) enum Part<'g> {
    /// One word, or several alternatives at the same position.
    Stacked(Vec<&'g str>),
    /// Two or more paths.
    Paths(Vec<Path<'g>>),
}

/// Builds the queries that a part consists of.
pub(super) trait Clauses {
    /// Matches any of the words, as one clause.
    fn word(&self, stacked: &[&str]) -> Result<Built>;

    /// Whether the words of a path must be next to each other.
    fn wants_phrases(&self) -> bool;

    fn phrase(&self, path: &[(usize, &str)]) -> Result<Built>;
}

struct Edge<'g> {
    from: usize,
    to: usize,
    /// The positions of removed stop words before it.
    gap: usize,
    text: &'g str,
}

impl TokenGraph {
    /// Builds the graph of `words`, the tokens that `analyzer` produced for `text`. Returns `None` if they form a plain sequence.
    pub(super) fn of(context: &QueryContext<'_>, analyzer: &str, text: &str, words: &[Word]) -> Option<Self> {
        let is_branched = words.len() > 1 && words.iter().any(|word| word.length > 1) && has_paths(context, analyzer, text);
        let is_stacked = words.windows(2).any(|pair| pair[0].position == pair[1].position);
        (is_branched || is_stacked).then(|| TokenGraph { words: words.to_vec(), is_branched })
    }

    /// Groups the words by position, ignoring their position lengths.
    pub(super) fn stacks(&self) -> Vec<Vec<&str>> {
        let stacks = self.words.chunk_by(|one, next| one.position == next.position);
        stacks.map(|stacked| stacked.iter().map(|word| word.text.as_str()).collect()).collect()
    }

    /// Returns all paths from the start to the end, and fails if there are more than `limit`.
    pub(super) fn paths(&self, limit: usize) -> Result<Vec<Path<'_>>> {
        paths_of(&self.edges(), limit)
    }

    /// Returns the parts in order, and fails if one has more than `limit` paths.
    pub(super) fn parts(&self, limit: usize) -> Result<Vec<Part<'_>>> {
        let edges = self.edges();
        let (mut rest, mut parts) = (edges.as_slice(), Vec::new());
        while let Some(first) = rest.first() {
            let (mut count, mut end) = (1_usize, first.to);
            while let Some(edge) = rest.get(count).filter(|edge| edge.from < end) {
                (count, end) = (count + 1, end.max(edge.to));
            }
            let (part, later) = rest.split_at(count);
            parts.push(if part.iter().all(|edge| edge.from == first.from) {
                Part::Stacked(part.iter().map(|edge| edge.text).collect())
            } else {
                Part::Paths(paths_of(part, limit)?)
            });
            rest = later;
        }
        Ok(parts)
    }

    /// Builds one clause for each part, and joins them.
    pub(super) fn build(&self, context: &QueryContext<'_>, clauses: &dyn Clauses, options: &MatchOptions) -> Result<Built> {
        let built = self.parts(context.clauses_max)?.iter().map(|part| part.build(clauses)).collect::<Result<Vec<_>>>()?;
        self.join(built, options)
    }

    /// Joins the clauses of the parts. As in Lucene, `minimum_should_match` applies even to a single clause, unless the text is one word.
    pub(super) fn join(&self, mut clauses: Vec<Built>, options: &MatchOptions) -> Result<Built> {
        let is_one_word = !self.is_branched && self.words.iter().all(|word| word.position == 0);
        if is_one_word && clauses.len() == 1 { Ok(clauses.remove(0)) } else { options.join(clauses) }
    }

    /// Returns the edges that are on a path from the start to the end, ordered by `from`. A removed stop word can disconnect other edges.
    fn edges(&self) -> Vec<Edge<'_>> {
        let mut edges: Vec<Edge<'_>> = Vec::with_capacity(self.words.len());
        let mut from = 0;
        for stacked in self.words.chunk_by(|one, next| one.position == next.position) {
            for word in stacked {
                let to = word.position + if self.is_branched { word.length.max(1) } else { 1 };
                edges.push(Edge { from, to, gap: word.position.saturating_sub(from), text: &word.text });
            }
            from = stacked[0].position + 1;
        }
        let end = edges.iter().map(|edge| edge.to).max().unwrap_or(0);
        retain_connected(&mut edges, 0, |edge| (edge.from, edge.to));
        edges.reverse();
        retain_connected(&mut edges, end, |edge| (edge.to, edge.from));
        edges.reverse();
        edges
    }
}

impl Part<'_> {
    pub(super) fn build(&self, clauses: &dyn Clauses) -> Result<Built> {
        let paths = match self {
            Part::Stacked(words) => return clauses.word(words),
            Part::Paths(paths) => paths,
        };
        let mut choices: Vec<Built> = Vec::with_capacity(paths.len());
        for path in paths {
            if path.len() > 1 && clauses.wants_phrases() {
                choices.push(clauses.phrase(path)?);
                continue;
            }
            let mut words = path.iter().map(|(_, word)| clauses.word(&[*word])).collect::<Result<Vec<Built>>>()?;
            choices.push(if words.len() == 1 { words.remove(0) } else { Box::new(BooleanQuery::intersection(words)) });
        }
        Ok(Box::new(BooleanQuery::union(choices)))
    }
}

/// Shingles and CJK bigrams overlap throughout a text, so they would have too many paths. OpenSearch treats them as stacked tokens.
fn has_paths(context: &QueryContext<'_>, analyzer: &str, text: &str) -> bool {
    let Some(analyzer) = context.shard.analysis.analyzer(analyzer) else { return false };
    analyzer.tokens(text).iter().all(|token| ![TokenKind::SHINGLE, TokenKind::DOUBLE].contains(&token.kind))
}

/// Keeps the edges that are reachable from `start`. `ends` returns the source and target states of an edge.
fn retain_connected(edges: &mut Vec<Edge<'_>>, start: usize, ends: fn(&Edge<'_>) -> (usize, usize)) {
    let mut reached = HashSet::from([start]);
    edges.retain(|edge| {
        let (entry, exit) = ends(edge);
        let is_reached = reached.contains(&entry);
        if is_reached {
            reached.insert(exit);
        }
        is_reached
    });
}

fn paths_of<'g>(edges: &[Edge<'g>], limit: usize) -> Result<Vec<Path<'g>>> {
    let leaves = |number: usize, state: usize| edges.get(number).is_some_and(|edge| edge.from == state);
    let first_from = |state: usize| Some(edges.partition_point(|edge| edge.from < state)).filter(|number| leaves(*number, state));
    let mut paths: Vec<Path<'g>> = Vec::new();
    let mut taken: Vec<usize> = Vec::new();
    let mut untried: Option<usize> = if edges.is_empty() { None } else { Some(0) };
    while untried.is_some() {
        if paths.len() >= limit {
            return Err(Error::TooManyClauses { limit });
        }
        taken.extend(std::iter::successors(untried, |number: &usize| first_from(edges[*number].to)));
        let (mut path, mut offset) = (Vec::with_capacity(taken.len()), 0);
        for edge in taken.iter().map(|number| &edges[*number]) {
            path.push((offset + edge.gap, edge.text));
            offset += edge.gap + 1;
        }
        paths.push(path);
        // Backtrack to the last state that has an untried edge.
        untried = std::iter::from_fn(|| taken.pop()).find(|number| leaves(*number + 1, edges[*number].from)).map(|number| number + 1);
    }
    Ok(paths)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn graph(tokens: &[(&str, usize, usize)]) -> TokenGraph {
        let words = tokens.iter().map(|&(text, position, length)| Word { text: text.to_owned(), position, length });
        TokenGraph { words: words.collect(), is_branched: true }
    }

    fn described(graph: &TokenGraph) -> String {
        let mut parts = Vec::new();
        for part in graph.parts(10).unwrap() {
            parts.push(match part {
                Part::Stacked(words) => words.join("/"),
                Part::Paths(paths) => format!("{paths:?}").replace('"', ""),
            });
        }
        parts.join(" + ")
    }

    #[test]
    fn a_graph_is_cut_where_all_paths_meet() {
        let tokens = [("television", 0, 1), ("tv", 0, 1), ("new", 1, 1), ("ny", 1, 2), ("york", 2, 1), ("times", 3, 1)];
        assert_eq!(described(&graph(&tokens)), "television/tv + [[(0, new), (1, york)], [(0, ny)]] + times");
    }

    #[test]
    fn a_stop_word_leaves_a_gap_in_its_path() {
        let tokens = [("united", 0, 1), ("usa", 0, 4), ("states", 1, 1), ("america", 3, 1)];
        assert_eq!(described(&graph(&tokens)), "[[(0, united), (1, states), (3, america)], [(0, usa)]]");
    }

    #[test]
    fn a_path_that_lost_its_first_word_is_left_out() {
        assert_eq!(described(&graph(&[("tw", 0, 2), ("who", 1, 1), ("live", 2, 1)])), "tw + live");
    }

    #[test]
    fn the_number_of_paths_is_bounded() {
        let twice = graph(&[("new", 0, 1), ("ny", 0, 2), ("york", 1, 1), ("new", 2, 1), ("ny", 2, 2), ("york", 3, 1)]);
        assert_eq!(twice.paths(4).unwrap().len(), 4);
        assert!(matches!(twice.paths(3), Err(Error::TooManyClauses { limit: 3 })));
    }
}
