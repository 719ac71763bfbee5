//! Parses `more_like_this`.

use super::MoreLikeThis;
use crate::Lookup;
use crate::query::minimum_should_match::MinimumShouldMatch;
use crate::query::{Common, Query, flag, number, parsing_at, text, texts, unsupported, whole};
use crate::resolved::LookupPurpose;
use crate::term_vectors::TermFilter;
use serde_json::Value;
use std::collections::HashSet;
use tandem_common::json::Node;
use tandem_common::{Error, Result};

/// The query's name in errors.
const NAME: &str = "mlt";

/// The value of `like` or `unlike`.
#[derive(Debug, Default)]
pub(super) struct Examples {
    pub(super) texts: Vec<String>,
    pub(super) items: Vec<Item>,
}

/// A document, either stored or artificial.
#[derive(Debug, Default)]
pub(super) struct Item {
    pub(super) lookup: Option<Lookup>,
    pub(super) artificial: Option<Value>,
    pub(super) fields: Option<Vec<String>>,
    pub(super) per_field_analyzer: Value,
}

pub(in crate::query) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let mut query = MoreLikeThis {
        fields: None,
        like: Examples::default(),
        unlike: Examples::default(),
        filter: TermFilter {
            term_freq: (2, usize::MAX),
            doc_freq: (5, usize::MAX),
            ..TermFilter::default()
        },
        stop_words: HashSet::new(),
        analyzer: None,
        minimum_should_match: MinimumShouldMatch("30%".to_owned()),
        boost_terms: 0.0,
        include: false,
        fail_on_unsupported_field: true,
    };
    for entry in body.fields() {
        let (key, value) = entry?;
        let count = || whole(value).map(|count| usize::try_from(count).unwrap_or(0));
        match key {
            "like" => query.like = Examples::read(value)?,
            "unlike" => query.unlike = Examples::read(value)?,
            "fields" if value.is_array() => query.fields = Some(texts(NAME, key, value)?),
            "stop_words" if value.is_array() => query.stop_words.extend(texts(NAME, key, value)?),
            _ if value.is_array() || value.is_object() => {
                return Err(unsupported(NAME, key, value));
            }
            // OpenSearch skips a null, and CirrusSearch sends one for what it leaves at its
            // default.
            _ if matches!(value.value, tandem_common::json::NodeValue::Null) => {}
            "max_query_terms" => query.filter.terms_max = count()?,
            "min_term_freq" => query.filter.term_freq.0 = count()?,
            "min_doc_freq" => query.filter.doc_freq.0 = count()?,
            "max_doc_freq" => query.filter.doc_freq.1 = count()?,
            "min_word_length" => query.filter.word_length.0 = count()?,
            "max_word_length" => query.filter.word_length.1 = count()?,
            "analyzer" => query.analyzer = Some(text(value)?),
            "minimum_should_match" => {
                query.minimum_should_match = MinimumShouldMatch::read(NAME, value)?
            }
            "boost_terms" => query.boost_terms = number(value)? as f32,
            "include" => query.include = flag(value)?,
            "fail_on_unsupported_field" => query.fail_on_unsupported_field = flag(value)?,
            _ if common.take(key, value)? => {}
            _ => return Err(unsupported(NAME, key, value)),
        }
    }
    validate(&query, body)?;
    common.query("more_like_this", query)
}

fn validate(query: &MoreLikeThis, body: &Node<'_>) -> Result<()> {
    if query.like.texts.is_empty() && query.like.items.is_empty() {
        Err(parsing_at(
            body.close,
            "more_like_this requires 'like' to be specified",
        ))
    } else if query.fields.as_ref().is_some_and(Vec::is_empty) {
        Err(parsing_at(
            body.close,
            "more_like_this requires 'fields' to be non-empty",
        ))
    } else if query.filter.terms_max == 0 {
        Err(Error::illegal_argument(
            "requires 'maxQueryTerms' to be greater than 0",
        ))
    } else if !(0.0..f32::INFINITY).contains(&query.boost_terms) {
        Err(Error::illegal_argument(format!(
            "boost must be a positive float, got {:?}",
            query.boost_terms
        )))
    } else {
        Ok(())
    }
}

impl Examples {
    fn read(value: &Node<'_>) -> Result<Self> {
        let mut examples = Examples::default();
        for example in if value.is_array() {
            value.items().collect::<Result<Vec<_>>>()?
        } else {
            vec![value]
        } {
            if example.is_object() {
                examples.items.push(Item::read(example)?);
            } else if example.is_array() || example.is_null() {
                return Err(Error::illegal_argument(
                    "Content of 'like' parameter should either be a string or an object",
                ));
            } else {
                examples.texts.push(text(example)?);
            }
        }
        Ok(examples)
    }
}

impl Item {
    fn read(object: &Node<'_>) -> Result<Self> {
        let refuse = |what: &str| {
            Err(Error::parse(format!(
                "failed to parse More Like This item. {what}"
            )))
        };
        let mut item = Item::default();
        let mut index = None;
        let mut id = None;
        let mut routing = None;
        let mut version = None;
        for entry in object.fields() {
            let (key, value) = entry?;
            match key {
                "_index" => index = Some(text(value)?),
                "_id" => id = Some(text(value)?),
                "version" => version = Some(whole(value)?),
                "routing" => routing = Some(text(value)?),
                // All version types behave the same for reads.
                "version_type" => {}
                "doc" => item.artificial = Some(value.to_value()?),
                "fields" if value.is_array() => item.fields = Some(texts(NAME, key, value)?),
                "fields" => return refuse("field [fields] must be an array"),
                "per_field_analyzer" => item.per_field_analyzer = value.to_value()?,
                _ => return refuse(&format!("unknown field [{key}]")),
            }
        }
        match (&id, &item.artificial) {
            (Some(_), Some(_)) => refuse("either [id] or [doc] can be specified, but not both!"),
            (None, None) => refuse("neither [id] nor [doc] is specified!"),
            _ => Ok(Item {
                lookup: id.map(|id| Lookup {
                    index,
                    id,
                    routing,
                    version,
                    search: None,
                    purpose: LookupPurpose::MoreLikeThis,
                }),
                ..item
            }),
        }
    }
}
