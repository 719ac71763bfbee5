//! The token graph of a query text, in which some tokens are alternatives to others, as with
//! synonyms.
//!
//! Each token is an edge from one state to a later one, so "ny" runs parallel to "new" and "york".
//! The graph is split at its articulation points (the states that every path passes through), and
//! each part becomes one clause. Removed stop words stay in the graph as edges without a word, or a
//! path that begins or ends with one would be cut off.

use super::match_::MatchOptions;
use super::text::Word;
use super::{Built, QueryContext};
use std::collections::HashSet;
use tandem_analysis::TokenKind;
use tandem_common::{Error, Result, budget};
use tantivy::query::BooleanQuery;

pub(super) struct TokenGraph {
    words: Vec<Word>,
    /// The positions and lengths of the tokens that were removed from a branched graph.
    removed: Vec<(usize, usize)>,
    /// Whether any token spans several positions. Otherwise, alternatives are only stacked at the
    /// same position.
    pub(super) is_branched: bool,
}

/// Words that follow each other, with their offsets.
pub(super) type Path<'g> = Vec<(usize, &'g str)>;

/// The subgraph between two articulation points.
pub(super) enum Part<'g> {
    /// One word, or several alternatives at the same position.
    Stacked(Vec<&'g str>),
    /// Paths of which at least one is longer than a word.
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

#[derive(Clone, Copy)]
struct Edge<'g> {
    from: usize,
    to: usize,
    /// The positions before it at which nothing begins.
    gap: usize,
    /// `None` for a removed token.
    text: Option<&'g str>,
}

impl TokenGraph {
    /// Builds the graph of `words`, the tokens that `analyzer` produced for `text`. Returns `None`
    /// if they form a plain sequence.
    pub(super) fn of(
        context: &QueryContext<'_>,
        analyzer: &str,
        text: &str,
        words: &[Word],
    ) -> Option<Self> {
        let is_branched = words.len() > 1
            && words.iter().any(|word| word.length > 1)
            && has_paths(context, analyzer, text);
        let is_stacked = words
            .windows(2)
            .any(|pair| pair[0].position == pair[1].position);
        let removed = is_branched
            .then(|| context.shard.analysis.analyzer(analyzer))
            .flatten()
            .map(|found| found.removed_tokens(text));
        (is_branched || is_stacked).then(|| TokenGraph {
            words: words.to_vec(),
            removed: removed.unwrap_or_default(),
            is_branched,
        })
    }

    /// Groups the words by position, ignoring their position lengths.
    pub(super) fn stacks(&self) -> Vec<Vec<&str>> {
        let stacks = self
            .words
            .chunk_by(|one, next| one.position == next.position);
        stacks
            .map(|stacked| stacked.iter().map(|word| word.text.as_str()).collect())
            .collect()
    }

    /// Returns all paths from the start to the end, and fails if there are more than `limit`.
    pub(super) fn paths(&self, limit: usize) -> Result<Vec<Path<'_>>> {
        let edges = self.edges();
        let mut whole: Vec<Vec<Edge<'_>>> = vec![Vec::new()];
        for section in sections(&edges) {
            let routes = routes_of(section, limit)?;
            if whole.len() * routes.len() > limit {
                return Err(Error::TooManyClauses { limit });
            }
            budget::tick();
            if let [only] = routes.as_slice() {
                whole
                    .iter_mut()
                    .for_each(|start| start.extend_from_slice(only));
                continue;
            }
            whole = whole
                .iter()
                .flat_map(|start| {
                    routes
                        .iter()
                        .map(move |route| [start.as_slice(), route.as_slice()].concat())
                })
                .collect();
        }
        Ok(whole
            .iter()
            .map(|route| path_of(route))
            .filter(|path| !path.is_empty())
            .collect())
    }

    /// Returns the parts in order, and fails if one has more than `limit` paths.
    pub(super) fn parts(&self, limit: usize) -> Result<Vec<Part<'_>>> {
        let edges = self.edges();
        let mut parts = Vec::new();
        for section in sections(&edges)
            .into_iter()
            .filter(|section| has_words(section))
        {
            parts.push(if section.iter().all(|edge| edge.from == section[0].from) {
                Part::Stacked(section.iter().filter_map(|edge| edge.text).collect())
            } else {
                Part::Paths(
                    routes_of(section, limit)?
                        .iter()
                        .map(|route| path_of(route))
                        .collect(),
                )
            });
        }
        Ok(parts)
    }

    /// Whether a token was removed from the first part, the last one, or any place between them.
    pub(super) fn has_gaps(&self) -> bool {
        let edges = self.edges();
        let all = sections(&edges);
        let (Some(first), Some(last)) = (
            all.iter().position(|one| has_words(one)),
            all.iter().rposition(|one| has_words(one)),
        ) else {
            return false;
        };
        let start = all[first][0].from;
        all[first..=last]
            .iter()
            .copied()
            .flatten()
            .any(|edge| edge.text.is_none() || (edge.gap > 0 && edge.from > start))
    }

    /// Builds one clause for each part, and joins them.
    pub(super) fn build(
        &self,
        context: &QueryContext<'_>,
        clauses: &dyn Clauses,
        options: &MatchOptions,
    ) -> Result<Built> {
        let built = self
            .parts(context.clauses_max)?
            .iter()
            .map(|part| part.build(clauses))
            .collect::<Result<Vec<_>>>()?;
        self.join(built, options)
    }

    /// Joins the clauses of the parts. As in Lucene, `minimum_should_match` applies even to a
    /// single clause, unless the text is one word.
    pub(super) fn join(&self, mut clauses: Vec<Built>, options: &MatchOptions) -> Result<Built> {
        let is_one_word = !self.is_branched && self.words.iter().all(|word| word.position == 0);
        if is_one_word && clauses.len() == 1 {
            Ok(clauses.remove(0))
        } else {
            options.join(clauses)
        }
    }

    /// Returns the edges that are on a path from the start to the end, ordered by `from`. An
    /// unknown removal can disconnect other edges.
    fn edges(&self) -> Vec<Edge<'_>> {
        let kept = self
            .words
            .iter()
            .map(|word| (word.position, word.length, Some(word.text.as_str())));
        let mut tokens: Vec<_> = kept
            .chain(
                self.removed
                    .iter()
                    .map(|&(position, length)| (position, length, None)),
            )
            .collect();
        tokens.sort_by_key(|(position, ..)| *position);
        let mut edges: Vec<Edge<'_>> = Vec::with_capacity(tokens.len());
        let mut from = 0;
        for stacked in tokens.chunk_by(|one, next| one.0 == next.0) {
            for &(position, length, text) in stacked {
                let to = position + if self.is_branched { length.max(1) } else { 1 };
                edges.push(Edge {
                    from,
                    to,
                    gap: position.saturating_sub(from),
                    text,
                });
            }
            from = stacked[0].0 + 1;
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
            let mut words = path
                .iter()
                .map(|(_, word)| clauses.word(&[*word]))
                .collect::<Result<Vec<Built>>>()?;
            choices.push(if words.len() == 1 {
                words.remove(0)
            } else {
                Box::new(BooleanQuery::intersection(words))
            });
        }
        Ok(Box::new(BooleanQuery::union(choices)))
    }
}

/// Shingles and CJK bigrams overlap throughout a text, so they would have too many paths.
/// OpenSearch treats them as stacked tokens.
fn has_paths(context: &QueryContext<'_>, analyzer: &str, text: &str) -> bool {
    let Some(analyzer) = context.shard.analysis.analyzer(analyzer) else {
        return false;
    };
    analyzer
        .tokens(text)
        .iter()
        .all(|token| ![TokenKind::SHINGLE, TokenKind::DOUBLE].contains(&token.kind))
}

/// Keeps the edges that are reachable from `start`. `ends` returns the source and target states of
/// an edge.
fn retain_connected(
    edges: &mut Vec<Edge<'_>>,
    start: usize,
    ends: fn(&Edge<'_>) -> (usize, usize),
) {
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

/// Splits the edges at the articulation points.
fn sections<'e, 'g>(mut rest: &'e [Edge<'g>]) -> Vec<&'e [Edge<'g>]> {
    let mut sections = Vec::new();
    while let Some(first) = rest.first() {
        let mut count = 1_usize;
        let mut end = first.to;
        while let Some(edge) = rest.get(count).filter(|edge| edge.from < end) {
            (count, end) = (count + 1, end.max(edge.to));
        }
        let (section, later) = rest.split_at(count);
        sections.push(section);
        rest = later;
    }
    sections
}

fn has_words(edges: &[Edge<'_>]) -> bool {
    edges.iter().any(|edge| edge.text.is_some())
}

/// Returns the ways through a section. One without words would match anything, so it counts only if
/// there is no other.
fn routes_of<'g>(edges: &[Edge<'g>], limit: usize) -> Result<Vec<Vec<Edge<'g>>>> {
    let leaves =
        |number: usize, state: usize| edges.get(number).is_some_and(|edge| edge.from == state);
    let first_from = |state: usize| {
        Some(edges.partition_point(|edge| edge.from < state))
            .filter(|number| leaves(*number, state))
    };
    let mut routes: Vec<Vec<Edge<'g>>> = Vec::new();
    let mut taken: Vec<usize> = Vec::new();
    let mut untried: Option<usize> = if edges.is_empty() { None } else { Some(0) };
    while untried.is_some() {
        if routes.len() >= limit {
            return Err(Error::TooManyClauses { limit });
        }
        taken.extend(std::iter::successors(untried, |number: &usize| {
            first_from(edges[*number].to)
        }));
        routes.push(taken.iter().map(|number| edges[*number]).collect());
        // Backtrack to the last state that has an untried edge.
        untried = std::iter::from_fn(|| taken.pop())
            .find(|number| leaves(*number + 1, edges[*number].from))
            .map(|number| number + 1);
    }
    if has_words(edges) {
        routes.retain(|route| has_words(route));
    } else {
        routes.truncate(1);
    }
    Ok(routes)
}

/// Returns the words of a route, with their offsets from the first.
fn path_of<'g>(route: &[Edge<'g>]) -> Path<'g> {
    let mut path: Path<'g> = Vec::with_capacity(route.len());
    let mut offset = 0;
    for edge in route {
        offset = if path.is_empty() {
            0
        } else {
            offset + edge.gap + 1
        };
        path.extend(edge.text.map(|text| (offset, text)));
    }
    path
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A token `_` is one that was removed.
    fn graph(tokens: &[(&str, usize, usize)]) -> TokenGraph {
        let words = tokens.iter().map(|&(text, position, length)| Word {
            text: text.to_owned(),
            position,
            length,
        });
        let (removed, words): (Vec<Word>, Vec<Word>) = words.partition(|word| word.text == "_");
        TokenGraph {
            words,
            removed: removed
                .iter()
                .map(|word| (word.position, word.length))
                .collect(),
            is_branched: true,
        }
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
        let tokens = [
            ("television", 0, 1),
            ("tv", 0, 1),
            ("new", 1, 1),
            ("ny", 1, 2),
            ("york", 2, 1),
            ("times", 3, 1),
        ];
        assert_eq!(
            described(&graph(&tokens)),
            "television/tv + [[(0, new), (1, york)], [(0, ny)]] + times"
        );
    }

    #[test]
    fn a_stop_word_leaves_a_gap_in_its_path() {
        let tokens = [
            ("united", 0, 1),
            ("usa", 0, 4),
            ("states", 1, 1),
            ("america", 3, 1),
        ];
        assert_eq!(
            described(&graph(&tokens)),
            "[[(0, united), (1, states), (3, america)], [(0, usa)]]"
        );
    }

    #[test]
    fn a_path_that_lost_its_first_word_stays_and_keeps_its_distance() {
        let band = graph(&[
            ("see", 0, 1),
            ("_", 1, 1),
            ("tw", 1, 2),
            ("who", 2, 1),
            ("live", 3, 1),
        ]);
        assert_eq!(described(&band), "see + [[(0, tw)], [(0, who)]] + live");
        assert_eq!(
            band.paths(2).unwrap(),
            [
                [(0, "see"), (1, "tw"), (2, "live")],
                [(0, "see"), (2, "who"), (3, "live")]
            ]
        );
        assert!(band.has_gaps());
    }

    #[test]
    fn a_path_that_lost_all_its_words_is_left_out() {
        let tokens = [
            ("_", 0, 3),
            ("info", 0, 1),
            ("computer", 0, 2),
            ("tech", 1, 2),
            ("science", 2, 1),
        ];
        assert_eq!(
            graph(&tokens).paths(3).unwrap(),
            [
                [(0, "info"), (1, "tech")],
                [(0, "computer"), (1, "science")]
            ]
        );
    }

    #[test]
    fn stop_words_around_a_graph_are_no_gaps() {
        assert!(
            !graph(&[
                ("_", 0, 1),
                ("new", 1, 1),
                ("ny", 1, 2),
                ("york", 2, 1),
                ("_", 3, 1)
            ])
            .has_gaps()
        );
    }

    #[test]
    fn the_number_of_paths_is_bounded() {
        let twice = graph(&[
            ("new", 0, 1),
            ("ny", 0, 2),
            ("york", 1, 1),
            ("new", 2, 1),
            ("ny", 2, 2),
            ("york", 3, 1),
        ]);
        assert_eq!(twice.paths(4).unwrap().len(), 4);
        assert!(matches!(
            twice.paths(3),
            Err(Error::TooManyClauses { limit: 3 })
        ));
    }
}
