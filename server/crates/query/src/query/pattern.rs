//! Terms that fit a pattern: `prefix`, `wildcard`, `regexp`, and `term` with `case_insensitive`.

use super::automaton::{
    AutomatonQuery, Expression, RegexpOptions, TermAutomaton, check_length, column_query,
};
use super::exists::scored_by_field_names;
use super::field::{FieldTarget, normalized, not_searchable};
use super::flat_object::takes_patterns;
use super::glob::Glob;
use super::match_::leaf_of;
use super::match_bool_prefix::typed_prefix;
use super::rewrite::Rewrite;
use super::to_json::{object, of_field};
use super::transparent::{Between, Fitting};
use super::{
    Built, Common, Query, QueryBuilder, QueryContext, constant, everything, flag, nothing,
    single_field, text, unsupported,
};
use crate::expansions::ExpansionKey;
use crate::filter::SegmentContext;
use crate::index_error;
use serde_json::Value;
use std::collections::BTreeSet;
use std::ops::{Bound, ControlFlow, RangeBounds};
use std::sync::Arc;
use tandem_common::json::Node;
use tandem_common::{Error, Result, budget};
use tandem_mapping::field_types::flat_entry;
use tandem_mapping::{FieldType, LeafField};
use tantivy::Term;
use tantivy::schema::Field;
use tantivy_fst::automaton::AlwaysMatch;

#[derive(Clone, Debug)]
pub(super) struct PatternQuery {
    pub(super) field: String,
    pub(super) value: String,
    pub(super) kind: PatternKind,
    pub(super) case_insensitive: bool,
    pub(super) rewrite: Option<Rewrite>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PatternKind {
    Exact,
    Prefix,
    Wildcard,
    Regexp(RegexpOptions),
}

impl PatternKind {
    fn name(self) -> &'static str {
        match self {
            PatternKind::Exact => "term",
            PatternKind::Prefix => "prefix",
            PatternKind::Wildcard => "wildcard",
            PatternKind::Regexp(_) => "regexp",
        }
    }

    /// Normalizes a pattern of this kind. The wildcards and the escaped characters of a wildcard
    /// pattern are left out, because a normalizer that strips punctuation would remove them.
    pub(super) fn normalize(self, pattern: &str, normalize: impl Fn(&str) -> String) -> String {
        if self != PatternKind::Wildcard {
            return normalize(pattern);
        }

        let mut normalized = String::with_capacity(pattern.len());
        let mut rest = pattern;
        while !rest.is_empty() {
            budget::tick();
            let length = match rest.find(['*', '?', '\\']).unwrap_or(rest.len()) {
                0 => {
                    let letters = if rest.starts_with('\\') { 2 } else { 1 };
                    let length = rest.chars().take(letters).map(char::len_utf8).sum();
                    normalized.push_str(&rest[..length]);
                    length
                }
                length => {
                    normalized.push_str(&normalize(&rest[..length]));
                    length
                }
            };
            rest = &rest[length..];
        }
        normalized
    }
}

pub(super) fn parse(name: &'static str, body: &Node<'_>) -> Result<Query> {
    let kind = if name == "prefix" {
        PatternKind::Prefix
    } else {
        PatternKind::Wildcard
    };
    let mut common = Common::new();
    let (field, body) = single_field(name, body, &mut common)?
        .ok_or_else(|| Error::illegal_argument("field name is null or empty"))?;
    let mut case_insensitive = false;
    let mut rewrite = None;
    let value = read_value(name, body, &["value", name], &mut |key, value| {
        match key {
            "case_insensitive" => case_insensitive = flag(value)?,
            "rewrite" => rewrite = Rewrite::read(value)?,
            _ => return common.take(key, value),
        }
        Ok(true)
    })?;
    let value = value.ok_or_else(|| Error::illegal_argument("value cannot be null"))?;
    common.query(
        name,
        PatternQuery {
            field: field.to_owned(),
            value,
            kind,
            case_insensitive,
            rewrite,
        },
    )
}

/// Reads a scalar, or an object that has it under one of `keys`. `option` parses the other entries,
/// and returns false for unknown ones.
pub(super) fn read_value(
    query: &str,
    body: &Node<'_>,
    keys: &[&str],
    option: &mut dyn FnMut(&str, &Node<'_>) -> Result<bool>,
) -> Result<Option<String>> {
    let mut found = body;
    for field in body.fields() {
        let (key, value) = field?;
        if keys.contains(&key) {
            found = value;
        } else if !option(key, value)? {
            return Err(unsupported(query, key, value));
        }
    }
    if found.is_null() || found.is_object() || found.is_array() {
        Ok(None)
    } else {
        text(found).map(Some)
    }
}

impl PatternQuery {
    /// Creates a case-sensitive pattern query that scores 1.
    pub(super) fn new(field: &str, value: String, kind: PatternKind) -> Self {
        PatternQuery {
            field: field.to_owned(),
            value,
            kind,
            case_insensitive: false,
            rewrite: None,
        }
    }

    fn build_on_leaf(
        &self,
        context: &QueryContext<'_>,
        leaf: &LeafField,
        field: Field,
    ) -> Result<Built> {
        if self.kind != PatternKind::Exact {
            leaf.check_spelled(self.kind.name())?;
        }
        let is_prefix = self.kind == PatternKind::Prefix;
        if is_prefix
            && !self.case_insensitive
            && let Some(typed) = typed_prefix(context, leaf, &self.value)
        {
            return Ok(typed);
        }
        let pattern = self
            .kind
            .normalize(&self.value, |text| normalized(context, leaf, text));
        if leaf.field_type == FieldType::Wildcard {
            let matches_all = match self.kind {
                PatternKind::Exact => false,
                PatternKind::Prefix => pattern.is_empty(),
                PatternKind::Wildcard => {
                    !pattern.is_empty() && pattern.bytes().all(|byte| byte == b'*')
                }
                PatternKind::Regexp(_) => pattern == ".*",
            };
            if matches_all && !leaf.options().doc_values {
                return scored_by_field_names(context, leaf);
            }
        } else if !(is_prefix && is_cheap_prefix(leaf, &pattern)) {
            self.check_expensive(context)?;
        }
        let automaton = self.automaton(context, "", &pattern)?;
        if !context
            .shard
            .schema
            .tantivy()
            .get_field_entry(field)
            .is_indexed()
        {
            return Ok(column_query(&leaf.path, move |value| {
                automaton.matches(value)
            }));
        }
        let query = AutomatonQuery::new(context, field, automaton);
        let is_keyword = leaf.field_type == FieldType::Keyword;
        if let Some(rewrite) = self.rewrite.filter(|rewrite| {
            *rewrite != Rewrite::ConstantScore && (is_keyword || leaf.field_type.is_text())
        }) {
            let terms = query.terms(context.clauses_max + 1).map_err(index_error)?;
            return rewrite.build(
                context,
                leaf,
                field,
                terms.into_iter().map(|term| (1.0, term)).collect(),
            );
        }
        let glob = match self.kind {
            _ if !is_keyword => None,
            PatternKind::Prefix if !self.case_insensitive => Some(Glob::prefix(&pattern)),
            PatternKind::Wildcard if !self.case_insensitive && !pattern.contains('?') => {
                Some(Glob::wildcard(&pattern))
            }
            _ => Glob::of_automaton(&query.automaton),
        };
        Ok(constant(match glob {
            Some(glob) => Box::new(Fitting {
                field,
                glob,
                inner: Arc::new(query),
            }),
            None => Box::new(query),
        }))
    }

    /// Returns the first `limit` matching terms.
    pub(super) fn terms(
        &self,
        context: &QueryContext<'_>,
        field: Field,
        limit: usize,
    ) -> Result<Vec<Term>> {
        AutomatonQuery::new(context, field, self.automaton(context, "", &self.value)?)
            .terms(limit)
            .map_err(index_error)
    }

    /// Returns the automaton for the literal `start` followed by `pattern`.
    pub(super) fn automaton(
        &self,
        context: &QueryContext<'_>,
        start: &str,
        pattern: &str,
    ) -> Result<Arc<TermAutomaton>> {
        let PatternQuery {
            kind,
            case_insensitive,
            ..
        } = *self;
        check_length(start.len() + pattern.len())?;
        let ignores_unicode_case = case_insensitive
            && leaf_of(context, &self.field)
                .is_some_and(|leaf| leaf.field_type == FieldType::Wildcard);
        context.automata.borrow_mut().get(
            format!("{kind:?} {case_insensitive} {ignores_unicode_case} {start:?} {pattern}"),
            || {
                let literal = || Expression::literal(pattern, case_insensitive);
                let usual = RegexpOptions {
                    case_insensitive,
                    ..RegexpOptions::default()
                };
                let (mut expression, shown, options) = match kind {
                    PatternKind::Exact => (literal(), pattern.to_owned(), usual),
                    PatternKind::Prefix => (
                        Expression::Sequence(vec![literal(), Expression::any_text()]),
                        format!("{pattern}*"),
                        usual,
                    ),
                    PatternKind::Wildcard => (
                        Expression::wildcard(pattern, case_insensitive),
                        pattern.to_owned(),
                        usual,
                    ),
                    PatternKind::Regexp(options) => (
                        Expression::regexp(pattern, options)?,
                        format!("/{pattern}/"),
                        options,
                    ),
                };
                if ignores_unicode_case {
                    expression.ignore_unicode_case();
                }
                TermAutomaton::new(
                    &Expression::Sequence(vec![Expression::literal(start, false), expression]),
                    shown,
                    options,
                )
            },
        )
    }

    fn check_expensive(&self, context: &QueryContext<'_>) -> Result<()> {
        let hint = match self.kind {
            PatternKind::Exact => return Ok(()),
            PatternKind::Prefix => {
                " For optimised prefix queries on text fields please enable [index_prefixes]."
            }
            PatternKind::Wildcard | PatternKind::Regexp(_) => "",
        };
        let name = self.kind.name();
        context
            .check_expensive(&format!("[{name}] queries cannot be executed when 'search.allow_expensive_queries' is set to false.{hint}"))
    }

    fn wrong_type(&self, context: &QueryContext<'_>, type_name: &str) -> Error {
        let kind = self.kind.name();
        let field = &self.field;
        let reason = format!(
            "Can only use {kind} queries on keyword and text fields - not on [{field}] which is of type [{type_name}]"
        );
        context.query_shard(reason, None)
    }
}

impl QueryBuilder for PatternQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let of_constant = |value: &str| -> Result<Built> {
            Ok(
                if self
                    .automaton(context, "", &self.value)?
                    .matches(value.as_bytes())
                {
                    everything()
                } else {
                    nothing()
                },
            )
        };
        let of_terms = |field, start: &str| -> Result<Built> {
            self.check_expensive(context)?;
            Ok(constant(Box::new(AutomatonQuery::new(
                context,
                field,
                self.automaton(context, start, &self.value)?,
            ))))
        };
        match FieldTarget::find(context, &self.field) {
            FieldTarget::Unmapped => Ok(nothing()),
            _ if matches!(
                (self.kind, self.field.as_str()),
                (PatternKind::Regexp(_), "_id" | "_index")
            ) =>
            {
                Err(self.wrong_type(context, &self.field))
            }
            FieldTarget::IndexName => {
                let automaton = self.automaton(context, "", &self.value)?;
                Ok(
                    if context
                        .shard
                        .index_names()
                        .any(|name| automaton.matches(name.as_bytes()))
                    {
                        everything()
                    } else {
                        nothing()
                    },
                )
            }
            FieldTarget::Raw(field) => of_terms(field, ""),
            FieldTarget::Flat(flat) => of_terms(flat.entries, &flat_entry(flat.path, "")),
            FieldTarget::Leaf(_, leaf) if leaf.field_type == FieldType::ConstantKeyword => {
                of_constant(leaf.options().constant.as_deref().unwrap_or_default())
            }
            target @ FieldTarget::Leaf(number, leaf) if takes_patterns(&target) => self
                .build_on_leaf(
                    context,
                    leaf,
                    context
                        .shard
                        .schema
                        .leaf_field(number)
                        .ok_or_else(|| not_searchable(leaf))?,
                ),
            FieldTarget::Leaf(_, leaf) => Err(self.wrong_type(context, leaf.field_type.name())),
            FieldTarget::Column(_) => Err(self.wrong_type(context, &self.field)),
        }
    }

    fn field(&self) -> Option<&str> {
        Some(&self.field)
    }

    fn leaves(&self, context: &QueryContext<'_>) -> usize {
        context.leaves_of(&self.field)
    }

    fn to_json(&self, boost: f32) -> Value {
        let key = if matches!(self.kind, PatternKind::Exact | PatternKind::Prefix) {
            "value"
        } else {
            "wildcard"
        };
        of_field(
            &self.field,
            object([(key, Some(self.value.clone().into()))], boost),
        )
    }
}

/// Whether OpenSearch answers a prefix from `index_prefixes`. It may be one character shorter than
/// `min_chars`.
pub(super) fn is_cheap_prefix(leaf: &LeafField, prefix: &str) -> bool {
    leaf.options().index_prefixes.is_some_and(|(least, most)| {
        (least.saturating_sub(1)..=most).contains(&prefix.encode_utf16().count())
    })
}

/// Returns the first `limit` terms with a prefix.
pub(super) fn terms_with_prefix(
    context: &QueryContext<'_>,
    field: Field,
    prefix: &str,
    limit: usize,
) -> Result<Vec<Term>> {
    let [first, last] = [prefix.to_owned(), format!("{prefix}{}", char::MAX)]
        .map(|text| Bound::Included(Term::from_field_text(field, &text)));
    terms_between(context, field, &Between::new(first, last), limit)
}

/// Returns the first `limit` terms in a range of texts.
pub(super) fn terms_between(
    context: &QueryContext<'_>,
    field: Field,
    range: &Between,
    limit: usize,
) -> Result<Vec<Term>> {
    let key = ExpansionKey::TermRange {
        field,
        lower: range.lower.clone(),
        upper: range.upper.clone(),
        limit,
    };
    context.expansions.terms(context.shard, key, || {
        read_terms_between(context, field, range, limit)
    })
}

fn read_terms_between(
    context: &QueryContext<'_>,
    field: Field,
    range: &Between,
    limit: usize,
) -> Result<Vec<Term>> {
    let mut texts = BTreeSet::new();
    let bounds = (
        range.lower.as_ref().map(Term::serialized_value_bytes),
        range.upper.as_ref().map(Term::serialized_value_bytes),
    );
    let from = match bounds.0 {
        Bound::Included(first) | Bound::Excluded(first) => first,
        Bound::Unbounded => &[],
    };
    let is_within = |bounds: (Bound<&[u8]>, Bound<&[u8]>), term: &[u8]| {
        RangeBounds::<[u8]>::contains(&bounds, term)
    };
    for leaf in SegmentContext::all(context.shard) {
        let index = leaf.inverted_index(field)?;
        let mut found = 0;
        index.search(&AlwaysMatch, from, &mut |term, info| {
            if found == limit || !is_within((Bound::Unbounded, bounds.1), term) {
                return Ok(ControlFlow::Break(()));
            }
            if is_within(bounds, term) && context.shard.shows_term(leaf.segment, &index, info) {
                texts.insert(String::from_utf8_lossy(term).into_owned());
                found += 1;
            }
            Ok(ControlFlow::Continue(()))
        })?;
    }
    Ok(texts
        .iter()
        .take(limit)
        .map(|text| Term::from_field_text(field, text))
        .collect())
}
