//! `percolate`: the stored queries that match given documents.
//!
//! - *What it is*: the documents are indexed in memory. Their terms select candidate queries, which
//!   are then run against that index.
//! - *Types to know*: [`Percolate`], [`MemoryIndex`], [`stored::StoredQueries`],
//!   [`condition::Condition`].
//! - **Invariants**: selection never drops a query that matches. A stored query scores as its best
//!   document does.
//! - *How it fails*: an invalid query is rejected when it is indexed. A document that does not fit
//!   the mapping fails the shard.
//! - *How it is tested*: `scenarios/search/percolate.yaml` and
//!   `scripts/compare/compare_features/percolate.py`.

mod condition;
mod documents;
mod fetch;
mod matching;
mod stored;
mod validate;

pub(crate) use fetch::Percolations;
pub use validate::StoredQueryCheck;

use super::{
    Built, Common, MemoryIndex, Query, QueryBuilder, QueryContext, text, unknown_field, whole,
    wrong_kind,
};
use crate::Lookup;
use crate::resolved::LookupPurpose;
use bytes::Bytes;
use matching::MatchingQueries;
use std::sync::Arc;
use tandem_common::json::{Node, to_bytes};
use tandem_common::{Error, Result};
use tandem_mapping::FieldType;

const NAME: &str = "percolate";
const FIELDS: [&str; 9] = [
    "field",
    "name",
    "document",
    "documents",
    "index",
    "id",
    "routing",
    "preference",
    "version",
];

#[derive(Debug, Default)]
struct Percolate {
    field: String,
    /// Distinguishes its slots and highlights from those of other `percolate` queries.
    name: Option<String>,
    sources: Vec<Bytes>,
    lookup: Option<Lookup>,
}

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let mut query = Percolate::default();
    let mut index = None;
    let mut id = None;
    let mut routing = None;
    let mut version = None;
    for entry in body.fields() {
        let (key, value) = entry?;
        let source = |node: &Node<'_>| {
            if node.is_object() {
                to_bytes(&node.to_value()?)
            } else {
                Err(wrong_kind(NAME, key, node))
            }
        };
        match key {
            "documents" if value.is_array() => {
                query.sources = value
                    .items()
                    .map(|item| source(item?))
                    .collect::<Result<_>>()?
            }
            "document" | "documents" => query.sources = vec![source(value)?],
            "field" => query.field = text(value)?,
            "name" => query.name = Some(text(value)?),
            "index" => index = Some(text(value)?),
            "id" => id = Some(text(value)?),
            "version" => version = Some(whole(value)?),
            "routing" => routing = Some(text(value)?),
            // Ignored, because a realtime get reads the primary.
            "preference" => {}
            _ if common.take_strictly(NAME, key, value)? => {}
            _ => return Err(unknown_field(NAME, key, value, &FIELDS)),
        }
    }
    check_required(body)?;
    query.lookup = id.map(|id| Lookup {
        index,
        id,
        routing,
        version,
        search: None,
        purpose: LookupPurpose::Percolate,
    });
    if query.sources.is_empty() && query.lookup.is_none() {
        return Err(Error::ActionRequestValidation {
            reasons: vec!["index is missing".to_owned(), "id is missing".to_owned()],
        });
    }
    // OpenSearch does not apply the boost of this query.
    Ok(Query {
        boost: 1.0,
        ..common.query(NAME, query)?
    })
}

fn check_required(body: &Node<'_>) -> Result<()> {
    let given: Vec<&str> = ["document", "documents", "id"]
        .into_iter()
        .filter(|key| body.get(key).is_some())
        .collect();
    match given[..] {
        [] => Err(Error::illegal_argument(
            "Required one of fields [document, documents, id], but none were specified. ",
        )),
        [_, _, ..] => Err(Error::illegal_argument(format!(
            "The following fields are not allowed together: [{}] ",
            given.join(", ")
        ))),
        _ if body.get("field").is_none() => Err(Error::illegal_argument("Required [field]")),
        ["id"] if body.get("index").is_none() => Err(Error::XContentParse {
            reason: "Failed to build [percolate] after last required field arrived".to_owned(),
            cause: Some(Box::new(Error::illegal_argument(
                "[index] is a required argument",
            ))),
        }),
        _ => Ok(()),
    }
}

impl QueryBuilder for Percolate {
    fn lookups(&self) -> Vec<Lookup> {
        self.lookup.iter().cloned().collect()
    }

    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        context.check_expensive("[percolate] queries cannot be executed when 'search.allow_expensive_queries' is set to false.")?;
        MatchingQueries::of(context, self.path(context)?, self.documents(context)?)
    }
}

impl Percolate {
    /// The path of the field that holds the queries.
    fn path(&self, context: &QueryContext<'_>) -> Result<Arc<str>> {
        let field = &self.field;
        let reason = match context.shard.schema.mapping().field(field) {
            Some((_, leaf)) if leaf.field_type == FieldType::Percolator => {
                return Ok(Arc::clone(&leaf.path));
            }
            Some((_, leaf)) => format!(
                "expected field [{field}] to be of type [percolator], but is of type [{}]",
                leaf.field_type.name()
            ),
            None => format!("field [{field}] does not exist"),
        };
        Err(context.query_shard(reason, None))
    }

    fn documents(&self, context: &QueryContext<'_>) -> Result<MemoryIndex> {
        let Some(lookup) = &self.lookup else {
            return documents::index(context, self.sources.clone());
        };
        let source = context
            .resolved
            .document(lookup)?
            .ok_or_else(|| lookup.not_found())?;
        documents::index(context, vec![to_bytes(source)?])
    }
}
