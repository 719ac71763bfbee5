//! Resolves the field names of queries, and builds term queries.

use super::flat_object::FlatPath;
use super::range::RangeQuery as BetweenQuery;
use super::similarity::{by_similarity, is_constant};
use super::text::scored;
use super::transparent::Between;
use super::{
    Built, QueryBuilder, QueryContext, boosted, constant, everything, flag_of, nothing, text_of,
};
use crate::term_queries::TermQuery;
use serde_json::Value;
use std::ops::Bound;
use tandem_common::{Error, Result, budget, pattern};
use tandem_mapping::field_types::{
    Moment, Rounding, number_of_query, parse_cidr, parse_date_math, parse_ip, query_number,
    query_unsigned, scaled,
};
use tandem_mapping::{FieldType, FieldValue, LeafField};
use tantivy::Term;
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::tokenizer::TokenizerManager;

/// What a field name resolves to.
#[derive(Clone, Copy)]
pub(super) enum FieldTarget<'m> {
    /// A mapped field.
    Leaf(u32, &'m LeafField),
    /// A path below a flat object.
    Flat(FlatPath<'m>),
    /// A metadata field whose terms are not analyzed.
    Raw(Field),
    /// A metadata field that is a column of numbers.
    Column(Field),
    /// `_index`
    IndexName,
    /// The name is not that of a field with values.
    Unmapped,
}

impl<'m> FieldTarget<'m> {
    pub(super) fn find(context: &QueryContext<'m>, name: &'m str) -> FieldTarget<'m> {
        let schema = &context.shard.schema;
        match name {
            "_id" => FieldTarget::Raw(id_field(context)),
            "_routing" => FieldTarget::Raw(schema.routing()),
            // The terms of these two would reveal the names of fields that are hidden from the
            // user.
            "_ignored" | "_field_names" if context.shard.has_field_rules() => FieldTarget::Unmapped,
            "_ignored" => FieldTarget::Raw(schema.ignored()),
            "_field_names" => FieldTarget::Raw(schema.field_names()),
            "_seq_no" => FieldTarget::Column(schema.seq_no()),
            "_version" => FieldTarget::Column(schema.version()),
            "_index" => FieldTarget::IndexName,
            _ => match schema.mapping().field(name) {
                Some((_, leaf)) if context.shard.masks(leaf) => FieldTarget::Unmapped,
                Some((number, leaf)) => FieldTarget::Leaf(number, leaf),
                None => FlatPath::find(context, name)
                    .map_or_else(|| unmapped(context, name), FieldTarget::Flat),
            },
        }
    }
}

/// A query that is being stored must name only mapped fields.
pub(super) fn unmapped<'m>(context: &QueryContext<'_>, name: &str) -> FieldTarget<'m> {
    if context.derived_field(name).is_some() {
        context.failure.record(context.query_shard(
            format!("Field [{name}] of type [derived] does not support this query"),
            None,
        ));
    } else if context.refuses_unmapped {
        context.failure.record(context.query_shard(
            format!("No field mapping can be found for the field with name [{name}]"),
            None,
        ));
    }
    FieldTarget::Unmapped
}

/// The field that holds ids. A nested document has the id of its root document.
pub(super) fn id_field(context: &QueryContext<'_>) -> Field {
    let schema = &context.shard.schema;
    match schema.nested() {
        Some(nested) if context.scope.is_some() => nested.root,
        _ => schema.id(),
    }
}

/// The term of a metadata field that is not analyzed.
pub(super) fn raw_text_term(field: Field, value: &Value) -> Term {
    Term::from_field_text(field, &text_of(value))
}

/// Applies the normalizer of a keyword field to a value.
pub(super) fn normalized(context: &QueryContext<'_>, leaf: &LeafField, text: &str) -> String {
    normalized_by(context.shard.searcher.index().tokenizers(), leaf, text)
}

/// As [`normalized`], using the tokenizers of an index.
pub(crate) fn normalized_by(tokenizers: &TokenizerManager, leaf: &LeafField, text: &str) -> String {
    let Some(normalizer) = &leaf.options().normalizer else {
        return text.to_owned();
    };
    let name = tandem_analysis::AnalyzerRegistry::normalizer_tokenizer_name(normalizer);
    let Some(mut tokenizer) = tokenizers.get(&name) else {
        return text.to_owned();
    };
    let mut stream = tokenizer.token_stream(text);
    if stream.advance() {
        stream.token().text.clone()
    } else {
        text.to_owned()
    }
}

/// `Can't parse boolean value [x], expected [true] or [false]`
pub(super) fn bool_of(value: &Value) -> Result<bool> {
    if value.as_str() == Some("") {
        return Ok(false);
    }
    flag_of(value).map_err(|_| {
        Error::illegal_argument(format!(
            "Can't parse boolean value [{}], expected [true] or [false]",
            text_of(value)
        ))
    })
}

/// Returns the indexed term for a value, or `None` if the field is not indexed or the value is not
/// a single term.
pub(super) fn exact_term(
    context: &QueryContext<'_>,
    number: u32,
    leaf: &LeafField,
    value: &Value,
) -> Result<Option<Term>> {
    budget::tick();
    let Some(field) = context.shard.schema.leaf_field(number) else {
        return Ok(None);
    };
    if !context
        .shard
        .schema
        .tantivy()
        .get_field_entry(field)
        .is_indexed()
    {
        return Ok(None);
    }
    Ok(match leaf.field_type {
        FieldType::Keyword | FieldType::Wildcard | FieldType::Join | FieldType::Version => Some(
            Term::from_field_text(field, &normalized(context, leaf, &text_of(value))),
        ),
        FieldType::Long
        | FieldType::Integer
        | FieldType::Short
        | FieldType::Byte
        | FieldType::TokenCount => match query_number(&text_of(value), leaf.field_type)? {
            Some(FieldValue::Long(value)) => Some(Term::from_field_i64(field, value)),
            _ => None,
        },
        FieldType::UnsignedLong => match query_unsigned(&text_of(value))? {
            Some(FieldValue::Unsigned(value)) => Some(Term::from_field_u64(field, value)),
            _ => None,
        },
        FieldType::Boolean => Some(Term::from_field_bool(field, bool_of(value)?)),
        FieldType::Ip => match text_of(value) {
            // A CIDR block is a range, not a term.
            block if block.contains('/') => None,
            address => Some(Term::from_field_ip_addr(field, parse_ip(&address)?)),
        },
        FieldType::Text
        | FieldType::MatchOnlyText
        | FieldType::SearchAsYouType
        | FieldType::Shingle
        | FieldType::Prefix
        | FieldType::FlatObject
        | FieldType::Completion => Some(Term::from_field_text(field, &text_of(value))),
        _ => None,
    })
}

/// Builds the query for one exact value of a field.
pub(super) fn term_query(context: &QueryContext<'_>, name: &str, value: &Value) -> Result<Built> {
    Ok(match FieldTarget::find(context, name) {
        FieldTarget::Flat(flat) => flat.value(&text_of(value)),
        FieldTarget::Unmapped => nothing(),
        FieldTarget::IndexName => {
            let wanted = text_of(value);
            if wanted == "_all"
                || context
                    .shard
                    .index_names()
                    .any(|name| pattern::matches(&wanted, &name))
            {
                everything()
            } else {
                nothing()
            }
        }
        FieldTarget::Raw(field) => constant(Box::new(TermQuery::new(
            raw_text_term(field, value),
            IndexRecordOption::Basic,
        ))),
        FieldTarget::Column(field) => match query_number(&text_of(value), FieldType::Long)? {
            Some(FieldValue::Long(value)) => one_of_column(Term::from_field_i64(field, value)),
            _ => nothing(),
        },
        FieldTarget::Leaf(number, leaf) => {
            boosted(leaf_query(context, number, leaf, value)?, leaf.term_boost())
        }
    })
}

fn one_of_column(term: Term) -> Built {
    constant(Box::new(Between::new(
        Bound::Included(term.clone()),
        Bound::Included(term),
    )))
}

fn leaf_query(
    context: &QueryContext<'_>,
    number: u32,
    leaf: &LeafField,
    value: &Value,
) -> Result<Built> {
    let refuse = |reason: String| Err(context.query_shard(reason, None));
    match leaf.field_type {
        FieldType::ConstantKeyword => {
            let fits = leaf
                .options()
                .constant
                .as_deref()
                .is_some_and(|own| pattern::matches(&text_of(value), own));
            return Ok(if fits { everything() } else { nothing() });
        }
        FieldType::Binary => return refuse("Binary fields do not support searching".to_owned()),
        FieldType::Percolator => {
            return refuse(
                "Percolator fields are not searchable directly, use a percolate query instead"
                    .to_owned(),
            );
        }
        FieldType::KnnVector => {
            return refuse(format!(
                "KNN vector do not support exact searching, use KNN queries instead: [{}]",
                leaf.path
            ));
        }
        FieldType::RankFeature | FieldType::RankFeatures => {
            return Err(Error::illegal_argument(format!(
                "Queries on [{}] fields are not supported",
                leaf.field_type.name()
            )));
        }
        field_type if field_type.is_spatial() => {
            let path = &leaf.path;
            return refuse(format!(
                "Geometry fields do not support exact searching, use dedicated geometry queries instead: [{path}]"
            ));
        }
        field_type if field_type.is_range() => {
            let both = (Some(value.clone()), true);
            return BetweenQuery::between(&leaf.path, both.clone(), both).build(context);
        }
        _ => {}
    }
    let Some(field) = context.shard.schema.leaf_field(number) else {
        return Err(not_searchable(leaf));
    };
    if let Some(term) = exact_term(context, number, leaf, value)? {
        return Ok(match leaf.field_type {
            FieldType::Join
            | FieldType::Version
            | FieldType::Keyword
            | FieldType::Text
            | FieldType::SearchAsYouType
            | FieldType::Shingle
            | FieldType::Prefix
            | FieldType::Boolean
                if leaf.options().index && !is_constant(context, leaf) =>
            {
                scored(
                    context,
                    leaf,
                    std::slice::from_ref(&term),
                    word_query(context, leaf, &term),
                )
            }
            _ => constant(Box::new(TermQuery::new(term, IndexRecordOption::Basic))),
        });
    }
    Ok(match leaf.field_type {
        FieldType::Date | FieldType::DateNanos => return date_query(context, field, leaf, value),
        FieldType::Keyword | FieldType::Wildcard => one_of_column(Term::from_field_text(
            field,
            &normalized(context, leaf, &text_of(value)),
        )),
        FieldType::Boolean => one_of_column(Term::from_field_bool(field, bool_of(value)?)),
        FieldType::ScaledFloat => one_of_column(Term::from_field_i64(
            field,
            scaled(
                number_of_query(&text_of(value))?,
                leaf.options().scaling_factor,
            ),
        )),
        FieldType::UnsignedLong => match query_unsigned(&text_of(value))? {
            Some(FieldValue::Unsigned(value)) => one_of_column(Term::from_field_u64(field, value)),
            _ => nothing(),
        },
        FieldType::Ip => {
            let text = text_of(value);
            let (low, high) = if text.contains('/') {
                parse_cidr(&text)?
            } else {
                parse_ip(&text).map(|address| (address, address))?
            };
            let bound = |address| Bound::Included(Term::from_field_ip_addr(field, address));
            constant(Box::new(Between::new(bound(low), bound(high))))
        }
        field_type if field_type.is_number() => match query_number(&text_of(value), field_type)? {
            Some(FieldValue::Long(value)) => one_of_column(Term::from_field_i64(field, value)),
            Some(FieldValue::Double(value)) => one_of_column(Term::from_field_f64(field, value)),
            _ => nothing(),
        },
        _ => return Err(not_searchable(leaf)),
    })
}

/// Builds a term query that scores with the field's similarity.
pub(super) fn word_query(context: &QueryContext<'_>, leaf: &LeafField, term: &Term) -> Built {
    by_similarity(context, leaf, std::slice::from_ref(term), text_term(term))
}

/// Builds a term query that reads frequencies, for scoring.
pub(super) fn text_term(term: &Term) -> Built {
    budget::tick();
    Box::new(TermQuery::new(term.clone(), IndexRecordOption::WithFreqs))
}

pub(super) fn not_searchable(leaf: &LeafField) -> Error {
    let path = &leaf.path;
    if leaf.field_type.is_text() || leaf.field_type.is_range() {
        return Error::illegal_argument(format!(
            "Cannot search on field [{path}] since it is not indexed."
        ));
    }
    Error::illegal_argument(format!(
        "Cannot search on field [{path}] since it is both not indexed, and does not have doc_values enabled."
    ))
}

/// A partial date matches the whole range of instants that it covers.
fn date_query(
    context: &QueryContext<'_>,
    field: Field,
    leaf: &LeafField,
    value: &Value,
) -> Result<Built> {
    let format = &leaf.options().date_format;
    let text = text_of(value);
    let read = |rounding| match leaf.field_type {
        FieldType::DateNanos => {
            Moment::parse_math(&text, format, context.now_millis, rounding, None)?.to_nanos()
        }
        _ => parse_date_math(&text, format, context.now_millis, rounding, None),
    };
    let bound = |rounding| -> Result<Bound<Term>> {
        // Unlike in a `range` query, an unparsable date is reported as a failure to create the
        // query.
        let moment = read(rounding).map_err(|cause| context.failed_to_create(cause))?;
        Ok(Bound::Included(Term::from_field_i64(field, moment)))
    };
    Ok(constant(Box::new(Between::new(
        bound(Rounding::Down)?,
        bound(Rounding::Up)?,
    ))))
}

/// How sorting reads a leaf's column.
pub(crate) fn column_type(leaf: &LeafField) -> ColumnType {
    match leaf.field_type {
        FieldType::Double | FieldType::Float | FieldType::HalfFloat => ColumnType::Double,
        FieldType::ScaledFloat => ColumnType::Scaled,
        FieldType::Boolean => ColumnType::Bool,
        FieldType::UnsignedLong => ColumnType::Unsigned,
        FieldType::Ip => ColumnType::Ip,
        FieldType::Long
        | FieldType::Integer
        | FieldType::Short
        | FieldType::Byte
        | FieldType::TokenCount
        | FieldType::Date
        | FieldType::DateNanos => ColumnType::Long,
        _ => ColumnType::Text,
    }
}

/// The kinds of column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ColumnType {
    Text,
    Long,
    Unsigned,
    Double,
    /// Integers that are divided by a scaling factor.
    Scaled,
    Bool,
    Ip,
}
