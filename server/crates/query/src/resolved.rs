//! What the coordinating node looks up once for all shards of a search.

use super::statistics::Statistics;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use tandem_common::script::StoredScripts;
use tandem_common::{Error, Result};
use tandem_mapping::LeafField;

/// A document that a query refers to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lookup {
    /// Its index; `None` for the index that is searched.
    pub index: Option<String>,
    /// Its id.
    pub id: String,
    /// Its routing value.
    pub routing: Option<String>,
    /// The version that it must have.
    pub version: Option<i64>,
    /// The body of a search that takes the place of the id. The "document" is then the array of the
    /// sources of all its hits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub search: Option<Box<Value>>,
    pub(crate) purpose: LookupPurpose,
}

/// The purpose of a lookup, which determines how a missing document is handled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum LookupPurpose {
    #[default]
    Terms,
    MoreLikeThis,
    Shape,
    Percolate,
}

impl Lookup {
    /// Checks the outcome of the get, and decides whether the search can continue.
    ///
    /// # Errors
    /// The get failed or found nothing, and the query requires the document.
    pub fn accept<T>(&self, outcome: Result<Option<T>>) -> Result<Option<T>> {
        match (self.purpose, outcome) {
            (
                LookupPurpose::MoreLikeThis,
                Err(Error::IndexNotFoundForWrite { .. } | Error::VersionConflict { .. }),
            ) => Ok(None),
            (LookupPurpose::Shape | LookupPurpose::Percolate, Ok(None)) => Err(self.not_found()),
            (_, outcome) => outcome,
        }
    }

    pub(crate) fn not_found(&self) -> Error {
        let index = self.index.as_deref().unwrap_or_default();
        let id = &self.id;
        match self.purpose {
            LookupPurpose::Shape => {
                Error::illegal_argument(format!("Shape with ID [{id}] not found"))
            }
            _ => Error::ResourceNotFound {
                reason: format!("indexed document [{index}/{id}] couldn't be found"),
            },
        }
    }
}

/// The inputs of a search that are neither in the request nor on the shard.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Resolved {
    /// The source of each document that a query refers to; `None` if it does not exist.
    pub documents: Vec<(Lookup, Option<Value>)>,
    /// The stored scripts that the request names.
    pub scripts: StoredScripts,
    /// The statistics of all searched shards, for `dfs_query_then_fetch`.
    pub statistics: Option<Statistics>,
    /// Whether `search.allow_expensive_queries` is false.
    pub refuses_expensive: bool,
    /// Whether `search.derived_field.enabled` is false.
    pub refuses_derived: bool,
    /// The fields that an aggregation has a `missing` value for and that only some of the indices
    /// map, as one of those maps them.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub partly_mapped: BTreeMap<String, LeafField>,
    /// The number of searches that wait for this one as their lookup.
    #[serde(skip)]
    pub lookup_depth: usize,
}

impl Resolved {
    /// Returns the source of a document, or `None` if it does not exist.
    ///
    /// # Errors
    /// The query runs in a request that does not look documents up.
    pub(crate) fn document(&self, lookup: &Lookup) -> Result<Option<&Value>> {
        let found = self
            .documents
            .iter()
            .find(|(known, _)| known == lookup)
            .map(|(_, source)| source.as_ref());
        found.ok_or_else(|| match lookup.search {
            Some(_) => Error::illegal_argument("a query cannot look up terms here"),
            None => Error::illegal_argument(format!(
                "a query cannot refer to the document [{}] here",
                lookup.id
            )),
        })
    }
}
