//! Takes a query apart into what its scores depend on.

use super::clause::Clause;
use super::term::Bm25;
use crate::filter::{Filter, Phrase};
use crate::index_error;
use crate::query::combined_fields::CombinedTerm;
use crate::query::positional::PositionalQuery;
use crate::query::scoring::{FeatureQuery, FormulaQuery, has_formula};
use crate::query::{Boosted, DisMax, FieldScored, Rescored, TermScoring};
use crate::term_queries::{PhraseQuery, TermQuery};
use crate::top_docs::constant::same_score;
use std::rc::Rc;
use tandem_analysis::Model;
use tandem_common::{Result, budget};
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::FieldType;
use tantivy::fieldnorm::FieldNormReader;
use tantivy::query::{
    AllQuery, BooleanQuery, EmptyQuery, EnableScoring, Occur, Query as IndexQuery, Weight,
};
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, Score, SegmentReader, Term};

/// The similarity of tantivy's own term and phrase queries.
const LIBRARY_MODEL: Model = Model::legacy_bm25(1.2, 0.75);

/// How a node computes its score from those of its children.
pub(super) enum Operator<'q> {
    /// An index into [`ScorePlan::clauses`].
    Clause(usize),
    /// Matches every document.
    Same(Score),
    /// Matches if this many children do.
    Sum {
        minimum: usize,
    },
    Max {
        tie_breaker: Score,
    },
    /// Applies a formula to its only child, and multiplies the result by `factor`.
    Formula {
        query: &'q FormulaQuery,
        filters: Vec<Box<dyn Weight>>,
        factor: Score,
    },
}

pub(super) struct PlanNode<'q> {
    pub(super) operator: Operator<'q>,
    pub(super) children: Vec<usize>,
    pub(super) parent: Option<usize>,
}

/// Which matches of the whole query get a score from a part of it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Presence {
    /// All of them match the part, so its filters need not be checked.
    Required,
    /// Those that match the part.
    Optional,
}

/// What a query inherits from the queries around it.
#[derive(Clone, Copy)]
struct Scope<'q> {
    boost: Score,
    field: Option<&'q FieldScored>,
    presence: Presence,
}

/// How the matches of a query are scored on a shard.
pub(crate) struct ScorePlan<'q> {
    shard: &'q ShardSearcher,
    /// Children come before their parent, so the root is the last.
    pub(super) nodes: Vec<PlanNode<'q>>,
    /// Each clause with its node.
    pub(super) clauses: Vec<(Clause<'q>, usize)>,
    /// Whether a clause has a formula in it, and so may be run only on matches.
    pub(super) hides_formula: bool,
    /// By `k1`, `b` and the average field length.
    dampings: Vec<([Score; 3], Rc<[Score; 256]>)>,
}

impl<'q> ScorePlan<'q> {
    /// Whether a plan is faster than one pass of tantivy's scorer, which both counts and scores.
    pub(crate) fn pays_off(query: &dyn IndexQuery) -> bool {
        has_bounded_part(query)
    }

    /// # Errors
    /// A query that does not fit the index.
    pub(crate) fn new(shard: &'q ShardSearcher, query: &'q dyn IndexQuery) -> Result<Self> {
        let mut plan = ScorePlan {
            shard,
            nodes: Vec::new(),
            clauses: Vec::new(),
            hides_formula: false,
            dampings: Vec::new(),
        };
        plan.add(
            query,
            Scope {
                boost: 1.0,
                field: None,
                presence: Presence::Required,
            },
        )?;
        Ok(plan)
    }

    /// Whether the bounds come from doc values, which have them for each block, and not from
    /// postings.
    pub(super) fn is_bounded_by_block(&self) -> bool {
        self.clauses
            .iter()
            .all(|(clause, _)| matches!(clause, Clause::Feature { .. } | Clause::Constant(..)))
    }

    /// Returns the first document of a block that probably has high scores, if a feature decides
    /// them.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(crate) fn best_block(&self, segment: &SegmentReader) -> Result<Option<DocId>> {
        match self.clauses.as_slice() {
            [(Clause::Feature { query, .. }, _)] => query.best_block(segment),
            _ => Ok(None),
        }
    }

    fn push(&mut self, operator: Operator<'q>, children: Vec<usize>) -> usize {
        let node = self.nodes.len();
        for child in &children {
            self.nodes[*child].parent = Some(node);
        }
        self.nodes.push(PlanNode {
            operator,
            children,
            parent: None,
        });
        node
    }

    fn push_clause(&mut self, clause: Clause<'q>) -> usize {
        let node = self.push(Operator::Clause(self.clauses.len()), Vec::new());
        self.clauses.push((clause, node));
        node
    }

    fn push_sum(&mut self, children: Vec<usize>, minimum: usize) -> usize {
        if children.len() == 1 && minimum == 1 {
            children[0]
        } else {
            self.push(Operator::Sum { minimum }, children)
        }
    }

    /// Adds the nodes of a query, and returns the last of them.
    fn add(&mut self, query: &'q dyn IndexQuery, scope: Scope<'q>) -> Result<usize> {
        budget::tick();
        if let Some(field) = query.downcast_ref::<FieldScored>() {
            return self.add(
                &*field.inner,
                Scope {
                    field: Some(field),
                    ..scope
                },
            );
        }
        if let Some(boosted) = query.downcast_ref::<Boosted>()
            && (0.0..Score::MAX).contains(&(scope.boost * boosted.boost))
        {
            return self.add(
                &*boosted.inner,
                Scope {
                    boost: scope.boost * boosted.boost,
                    ..scope
                },
            );
        }
        if let Some(clause) = self.bm25_clause(query, scope)? {
            return Ok(self.push_clause(clause));
        }
        if query.is::<EmptyQuery>() {
            return Ok(self.push_sum(Vec::new(), 1));
        }
        if let Some(score) = same_score(query) {
            if scope.presence == Presence::Required {
                return Ok(self.push(Operator::Same(scope.boost * score), Vec::new()));
            }
            self.hides_formula |= has_formula(query);
            let filter = Filter::of(self.shard, query)?.cacheable_if_costly();
            return Ok(self.push_clause(Clause::Constant(Box::new(filter), scope.boost * score)));
        }
        if let Some(boolean) = query
            .downcast_ref::<BooleanQuery>()
            .filter(|boolean| can_split(boolean, scope.presence))
        {
            return self.add_boolean(boolean, scope);
        }
        if let Some(best) = query
            .downcast_ref::<DisMax>()
            .filter(|best| (0.0..=1.0).contains(&best.tie_breaker))
        {
            let scope = Scope {
                presence: Presence::Optional,
                ..scope
            };
            let children = best
                .clauses
                .iter()
                .map(|clause| self.add(&**clause, scope))
                .collect::<Result<_>>()?;
            return Ok(self.push(
                Operator::Max {
                    tie_breaker: best.tie_breaker,
                },
                children,
            ));
        }
        if let Some(formula) = query
            .downcast_ref::<FormulaQuery>()
            .filter(|formula| formula.plain_matches().is_some())
        {
            return self.add_formula(formula, scope);
        }
        let clause = self.other_clause(query, scope)?;
        Ok(self.push_clause(clause))
    }

    /// As in tantivy, the required clauses and the optional clauses are summed separately.
    fn add_boolean(&mut self, boolean: &'q BooleanQuery, scope: Scope<'q>) -> Result<usize> {
        let with_occur = |wanted: Occur| {
            boolean
                .clauses()
                .iter()
                .filter(move |(occur, _)| *occur == wanted)
                .map(|(_, clause)| &**clause)
        };
        let has_must = with_occur(Occur::Must).next().is_some();
        let minimum = boolean
            .get_minimum_number_should_match()
            .max(usize::from(!has_must));
        let mut required = Vec::new();
        for clause in with_occur(Occur::Must) {
            if scope.presence == Presence::Optional || same_score(clause) != Some(0.0) {
                required.push(self.add(clause, scope)?);
            }
        }
        if scope.presence == Presence::Optional {
            for clause in with_occur(Occur::MustNot) {
                let filter = Filter::Not(Box::new(Filter::of(self.shard, clause)?));
                required.push(self.push_clause(Clause::Constant(Box::new(filter), 0.0)));
            }
        }
        let presence = if minimum == with_occur(Occur::Should).count() {
            scope.presence
        } else {
            Presence::Optional
        };
        let optional = with_occur(Occur::Should)
            .map(|clause| self.add(clause, Scope { presence, ..scope }))
            .collect::<Result<Vec<_>>>()?;
        if minimum > 0 || !optional.is_empty() {
            required.push(self.push_sum(optional, minimum));
        }
        let all = required.len();
        Ok(self.push_sum(required, all))
    }

    /// The guards of the formula are left out: the matches of the whole query pass them.
    fn add_formula(&mut self, query: &'q FormulaQuery, scope: Scope<'q>) -> Result<usize> {
        let (boost, factor) = query.split_boost(scope.boost);
        let inner = if query.needs_score() {
            self.add(
                &*query.inner,
                Scope {
                    boost,
                    field: None,
                    ..scope
                },
            )?
        } else if scope.presence == Presence::Required {
            self.push(Operator::Same(0.0), Vec::new())
        } else {
            let filter = Filter::of(self.shard, &*query.inner)?;
            self.push_clause(Clause::Constant(Box::new(filter), 0.0))
        };
        let filters = query.filter_weights().map_err(index_error)?;
        Ok(self.push(
            Operator::Formula {
                query,
                filters,
                factor,
            },
            vec![inner],
        ))
    }

    /// Returns `None` unless `query` is a term or an exact phrase that is scored with BM25.
    fn bm25_clause(
        &mut self,
        query: &'q dyn IndexQuery,
        scope: Scope<'q>,
    ) -> Result<Option<Clause<'q>>> {
        let (query, model) = match query.downcast_ref::<Rescored>() {
            Some(Rescored {
                inner,
                model: TermScoring::Model(model),
                ..
            }) => (&**inner, *model),
            _ => (query, LIBRARY_MODEL),
        };
        if let Some(term) = query.downcast_ref::<TermQuery>().map(|query| query.term()) {
            return Ok(self
                .bm25(std::slice::from_ref(term), model, scope)?
                .map(|bm25| Clause::Term(term, bm25)));
        }
        let Some(terms) = query
            .downcast_ref::<PhraseQuery>()
            .map(|query| query.phrase_terms())
        else {
            return Ok(None);
        };
        Ok(self
            .bm25(&terms, model, scope)?
            .map(|bm25| Clause::ExactPhrase(terms, bm25)))
    }

    fn bm25(&mut self, terms: &[Term], model: Model, scope: Scope<'q>) -> Result<Option<Bm25>> {
        let (Some(field), Model::Bm25 { k1, b, factor }) = (scope.field, model) else {
            return Ok(None);
        };
        if field.field != terms[0].field() || !self.scores_indexed_frequencies(field.field) {
            return Ok(None);
        }
        let idf = terms
            .iter()
            .map(|term| field.idf(self.shard, term))
            .sum::<Result<Score>>()?;
        let average = field.average_length();
        let damping = match self
            .dampings
            .iter()
            .find(|(key, _)| *key == [k1, b, average])
        {
            Some((_, known)) => Rc::clone(known),
            None => {
                let length = |norm: usize| FieldNormReader::id_to_fieldnorm(norm as u8) as Score;
                let damping = Rc::new(std::array::from_fn(|norm| {
                    k1 * (1.0 - b + b * length(norm) / average)
                }));
                self.dampings.push(([k1, b, average], Rc::clone(&damping)));
                damping
            }
        };
        Ok(Some(Bm25 {
            weight: idf * factor * scope.boost,
            damping,
        }))
    }

    /// Whether every term query on a field uses the frequencies that the index has, if any.
    fn scores_indexed_frequencies(&self, field: Field) -> bool {
        let schema = &self.shard.schema;
        let is_text =
            |field_type: FieldType| field_type.is_text() && field_type != FieldType::MatchOnlyText;
        match schema
            .tantivy()
            .get_field_entry(field)
            .field_type()
            .get_index_record_option()
        {
            None => false,
            Some(IndexRecordOption::Basic) => true,
            Some(_) => schema
                .mapping()
                .field(schema.path(field))
                .is_some_and(|(_, leaf)| is_text(leaf.field_type)),
        }
    }

    fn other_clause(
        &mut self,
        query: &'q dyn IndexQuery,
        Scope { boost, field, .. }: Scope<'q>,
    ) -> Result<Clause<'q>> {
        if let Some(query) = query.downcast_ref::<FeatureQuery>() {
            return Ok(Clause::Feature { query, boost });
        }
        let positional = query.downcast_ref::<PositionalQuery>();
        if let Some(query) = positional
            && let Some((_, words)) = Phrase::with_words(query)
        {
            return Ok(Clause::Phrase {
                query,
                words: Box::new(words),
                boost,
            });
        }
        self.hides_formula |= has_formula(query);
        let searcher = &self.shard.searcher;
        let weight = match field {
            Some(field) => query.weight(EnableScoring::enabled_from_statistics_provider(
                &field.statistics(searcher),
                searcher,
            )),
            None => query.weight(EnableScoring::enabled_from_searcher(searcher)),
        };
        let max_score = positional
            .map(|query| query.max_score(boost))
            .or_else(|| Some(CombinedTerm::within(query)?.max_score(boost)));
        Ok(Clause::Library {
            weight: weight.map_err(index_error)?,
            boost,
            max_score: max_score.unwrap_or(Score::INFINITY),
        })
    }
}

/// Whether the clauses of a boolean query can be scored separately.
fn can_split(boolean: &BooleanQuery, presence: Presence) -> bool {
    // tantivy leaves a bare match-all clause out of the score. A formula must not run where the
    // clauses beside it do not match.
    !boolean
        .clauses()
        .iter()
        .any(|(_, clause)| clause.is::<AllQuery>())
        && (presence == Presence::Required || !has_formula(boolean))
}

/// Whether a scoring part of `query` has an upper bound.
fn has_bounded_part(query: &dyn IndexQuery) -> bool {
    if let Some(boosted) = query.downcast_ref::<Boosted>() {
        has_bounded_part(&*boosted.inner)
    } else if let Some(boolean) = query.downcast_ref::<BooleanQuery>() {
        boolean.clauses().iter().any(|(occur, clause)| match occur {
            Occur::Must => has_bounded_part(&**clause),
            Occur::Should => has_bounded_part(&**clause) || same_score(&**clause).is_some(),
            Occur::MustNot => false,
        })
    } else if let Some(best) = query.downcast_ref::<DisMax>() {
        best.clauses
            .iter()
            .any(|clause| has_bounded_part(&**clause) || same_score(&**clause).is_some())
    } else if let Some(formula) = query.downcast_ref::<FormulaQuery>() {
        let is_bounded = formula.has_bounds() && same_score(&*formula.inner).is_some();
        formula.plain_matches().is_some() && (is_bounded || has_bounded_part(&*formula.inner))
    } else {
        query.is::<FieldScored>()
            || query.is::<FeatureQuery>()
            || CombinedTerm::within(query).is_some()
    }
}
