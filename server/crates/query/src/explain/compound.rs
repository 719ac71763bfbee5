//! Queries that contain other queries.

use super::leaves::term_set;
use super::{Explain, Explainer, Explanation, describe, java_float};
use crate::query::{
    Boosted, Constant, DisMax, Excluded, FieldScored, Rescored, TermScoring, WITHOUT_K1_PLUS_1,
    matching,
};
use crate::term_queries::{PhraseQuery, TermQuery};
use tandem_analysis::Model;
use tandem_common::Result;
use tandem_index::searcher::ShardSearcher;
use tantivy::query::{BooleanQuery, EmptyQuery, ExistsQuery, Occur, Query as IndexQuery};
use tantivy::schema::Type;

/// How a clause of a boolean query occurs, in the order in which OpenSearch lists them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    Must,
    MustNot,
    Should,
    Filter,
}

fn clauses(query: &BooleanQuery) -> Vec<(Role, &dyn IndexQuery)> {
    let with_roles = query.clauses().iter().map(|(occur, clause)| {
        match (occur, clause.downcast_ref::<Constant>()) {
            (Occur::Must, Some(constant)) if constant.score == 0.0 => {
                (Role::Filter, &*constant.inner)
            }
            (Occur::Must, _) => (Role::Must, &**clause),
            (Occur::Should, _) => (Role::Should, &**clause),
            (Occur::MustNot, _) => (Role::MustNot, &**clause),
        }
    });
    let mut clauses: Vec<_> = with_roles.collect();
    clauses.sort_by_key(|(role, _)| *role);
    clauses
}

/// Returns the boolean query, after removing the wrappers that have no Lucene equivalent.
fn as_boolean(query: &dyn IndexQuery) -> Option<&BooleanQuery> {
    match (
        query.downcast_ref::<FieldScored>(),
        query.downcast_ref::<Excluded>(),
    ) {
        (Some(FieldScored { inner, .. }), _) | (_, Some(Excluded(inner))) => as_boolean(&**inner),
        _ => query.downcast_ref(),
    }
}

fn is_disjunction(query: &BooleanQuery) -> bool {
    query.get_minimum_number_should_match() <= 1
        && query
            .clauses()
            .iter()
            .all(|(occur, _)| *occur == Occur::Should)
}

fn describe_clause(shard: &ShardSearcher, query: &dyn IndexQuery) -> String {
    if as_boolean(query).is_some() {
        format!("({})", describe(shard, query))
    } else {
        describe(shard, query)
    }
}

/// Describes a query whose scores are not used.
fn describe_filter(shard: &ShardSearcher, query: &dyn IndexQuery) -> String {
    describe(shard, matching(query))
}

impl Explain for BooleanQuery {
    fn describe(&self, shard: &ShardSearcher) -> String {
        if let Some(set) = term_set(shard, self) {
            return set;
        }
        let clauses = clauses(self);
        let sign = |role: Role| ["+", "-", "", "#"][role as usize];
        let parts: Vec<_> = clauses
            .iter()
            .map(|(role, clause)| format!("{}{}", sign(*role), describe_clause(shard, *clause)))
            .collect();
        let implied = usize::from(
            !clauses
                .iter()
                .any(|(role, _)| matches!(role, Role::Must | Role::Filter)),
        );
        match self.get_minimum_number_should_match() {
            minimum if minimum > implied => format!("({})~{minimum}", parts.join(" ")),
            _ => parts.join(" "),
        }
    }

    fn explain(&self, at: Explainer<'_>) -> Result<Explanation> {
        let minimum = self.get_minimum_number_should_match();
        let mut clauses = clauses(self);
        clauses.retain(|(role, clause)| {
            matches!(role, Role::Must | Role::Filter) || !matching(*clause).is::<EmptyQuery>()
        });
        match (clauses.as_slice(), minimum) {
            ([(Role::Must, only)], 0) | ([(Role::Should, only)], 0 | 1) => {
                return at.explain(*only);
            }
            ([(Role::Filter, only)], 0) => {
                return Explainer { boost: 0.0, ..at }.constant(
                    *only,
                    &format!("ConstantScore({})", describe_filter(at.shard, *only)),
                );
            }
            _ => {}
        }
        let mut details = Vec::new();
        for (role, clause) in clauses {
            let Some(detail) = explain_clause(at, role, clause)? else {
                continue;
            };
            // Lucene merges a disjunction into the enclosing query.
            if role == Role::Should
                && minimum <= 1
                && detail.description == SUM
                && as_boolean(clause).is_some_and(is_disjunction)
            {
                details.extend(detail.details);
            } else {
                details.push(detail);
            }
        }
        let summary = match at.score(self)? {
            Some(score) => Explanation::new(score, SUM),
            None if details.is_empty() => Explanation::miss("No matching clauses"),
            None if details.iter().all(|detail| detail.matched) => Explanation::miss(format!(
                "Failure to match minimum number of optional clauses: {minimum}"
            )),
            None => {
                Explanation::miss("Failure to meet condition(s) of required/prohibited clause(s)")
            }
        };
        Ok(summary.with(details))
    }
}

const SUM: &str = "sum of:";

/// Returns `None` for a clause that has no effect on the document.
fn explain_clause(
    at: Explainer<'_>,
    role: Role,
    clause: &dyn IndexQuery,
) -> Result<Option<Explanation>> {
    let is_scored = matches!(role, Role::Must | Role::Should);
    let text = || {
        if is_scored {
            describe(at.shard, clause)
        } else {
            describe_filter(at.shard, clause)
        }
    };
    let own = if is_scored {
        at.explain(clause)?
    } else {
        Explainer { boost: 1.0, ..at }.constant(clause, &text())?
    };
    Ok(match (role, own.matched) {
        (Role::Must | Role::Should, true) => Some(own),
        (Role::Filter, true) => Some(
            Explanation::new(0.0, "match on required clause, product of:")
                .with([Explanation::new(0.0, "# clause"), own]),
        ),
        (Role::MustNot, true) => {
            Some(Explanation::miss(format!("match on prohibited clause ({})", text())).with([own]))
        }
        (Role::Must | Role::Filter, false) => {
            Some(Explanation::miss(format!("no match on required clause ({})", text())).with([own]))
        }
        (Role::Should | Role::MustNot, false) => None,
    })
}

impl Explain for DisMax {
    fn describe(&self, shard: &ShardSearcher) -> String {
        let parts: Vec<String> = self
            .clauses
            .iter()
            .map(|clause| describe_clause(shard, &**clause))
            .collect();
        if self.is_blended {
            return format!("blended(terms:[{}])", parts.join(", "));
        }
        let tie_breaker = if self.tie_breaker == 0.0 {
            String::new()
        } else {
            format!("~{}", java_float(self.tie_breaker))
        };
        format!("({}){tie_breaker}", parts.join(" | "))
    }

    fn explain(&self, at: Explainer<'_>) -> Result<Explanation> {
        if let [only] = self.clauses.as_slice() {
            return at.explain(&**only);
        }
        let details = self
            .clauses
            .iter()
            .map(|clause| at.explain(&**clause))
            .collect::<Result<Vec<_>>>()?;
        let Some(score) = at.score(self)? else {
            return Ok(Explanation::miss("No matching clause").with(details));
        };
        let description = match self.tie_breaker {
            0.0 => "max of:".to_owned(),
            1.0 => SUM.to_owned(),
            tie_breaker => format!("max plus {} times others of:", java_float(tie_breaker)),
        };
        Ok(Explanation::new(score, description)
            .with(details.into_iter().filter(|detail| detail.matched)))
    }
}

impl Constant {
    /// Lucene prints no wrapper around ranges, patterns and sets of terms, which have a constant
    /// score of their own.
    fn describe_unboosted(&self, shard: &ShardSearcher) -> String {
        let inner = self
            .inner
            .downcast_ref::<crate::query::ColumnRanges>()
            .map_or(&*self.inner, |ranges| &*ranges.inner);
        let is_wrapped = match (
            inner.downcast_ref::<TermQuery>(),
            inner.downcast_ref::<BooleanQuery>(),
        ) {
            (Some(term), _) => term.term().typ() == Type::Str,
            (_, Some(boolean)) => term_set(shard, boolean).is_none(),
            _ => {
                inner.is::<ExistsQuery>()
                    || inner.is::<DisMax>()
                    || !std::ptr::addr_eq(matching(inner), inner)
            }
        };
        if is_wrapped {
            format!("ConstantScore({})", describe_filter(shard, inner))
        } else {
            describe(shard, inner)
        }
    }
}

impl Explain for Constant {
    fn describe(&self, shard: &ShardSearcher) -> String {
        let text = self.describe_unboosted(shard);
        if self.score == 1.0 {
            text
        } else {
            format!("({text})^{}", java_float(self.score))
        }
    }

    fn explain(&self, at: Explainer<'_>) -> Result<Explanation> {
        Explainer {
            boost: at.boost * self.score,
            ..at
        }
        .constant(&*self.inner, &self.describe_unboosted(at.shard))
    }
}

impl Boosted {
    /// Whether the boost only converts tantivy's BM25 to OpenSearch's.
    fn is_bm25(&self) -> bool {
        self.boost == WITHOUT_K1_PLUS_1
            && (self.inner.is::<TermQuery>() || self.inner.is::<PhraseQuery>())
    }
}

impl Explain for Boosted {
    fn describe(&self, shard: &ShardSearcher) -> String {
        let text = describe(shard, &*self.inner);
        if self.is_bm25() {
            text
        } else {
            format!("({text})^{}", java_float(self.boost))
        }
    }

    fn explain(&self, at: Explainer<'_>) -> Result<Explanation> {
        if self.is_bm25() {
            return at.term_or_phrase(self, &TermScoring::Model(Model::DEFAULT));
        }
        Explainer {
            boost: at.boost * self.boost,
            ..at
        }
        .explain(&*self.inner)
    }
}

impl Explain for Rescored {
    fn describe(&self, shard: &ShardSearcher) -> String {
        describe(shard, &*self.inner)
    }

    fn explain(&self, at: Explainer<'_>) -> Result<Explanation> {
        at.term_or_phrase(self, &self.model)
    }
}

impl Explain for FieldScored {
    fn describe(&self, shard: &ShardSearcher) -> String {
        describe(shard, &*self.inner)
    }

    fn explain(&self, at: Explainer<'_>) -> Result<Explanation> {
        let statistics = self.statistics(&at.shard.searcher);
        Explainer {
            statistics: &statistics,
            ..at
        }
        .explain(&*self.inner)
    }
}

impl Explain for Excluded {
    fn describe(&self, shard: &ShardSearcher) -> String {
        describe(shard, &*self.0)
    }
}
