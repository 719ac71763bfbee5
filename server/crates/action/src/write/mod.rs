//! Writing documents: one path for bulk, single documents and updates.

pub mod bulk;
mod chains;
pub(crate) mod failures;
pub(crate) mod followers;
pub mod forward;
mod parsing;
mod partial_document;
mod permissions;
mod pipelines;
pub mod refresh;
pub mod replay;
mod retries;
pub mod route;
mod runs;
mod shard_bulk;
pub mod single;
pub mod staged;
mod update;
mod update_body;
mod update_script;
mod validation;
pub mod versioning;
mod wire;

pub use refresh::on_follower as refresh_follower;

use bytes::Bytes;
use tandem_common::{HistoryId, PrimaryTerm, SeqNo};
use versioning::Versioning;

/// What to do with one document.
#[derive(Clone, Debug, PartialEq)]
pub enum DocumentAction {
    /// Index or replace.
    Index {
        /// The document.
        source: Bytes,
    },
    /// Index; a document with this id is a conflict.
    Create {
        /// The document.
        source: Bytes,
    },
    /// Partial or scripted update.
    Update(UpdateBody),
    /// Delete.
    Delete,
}

impl DocumentAction {
    /// Returns the key of the item in a bulk response.
    pub fn name(&self) -> &'static str {
        match self {
            DocumentAction::Index { .. } => "index",
            DocumentAction::Create { .. } => "create",
            DocumentAction::Update(_) => "update",
            DocumentAction::Delete => "delete",
        }
    }
}

/// The raw body of an update. The action parses and validates it.
#[derive(Clone, Debug, PartialEq)]
pub struct UpdateBody {
    /// `{"doc": …, "script": …, "upsert": …, "doc_as_upsert": …, "detect_noop": …, "_source": …}`.
    pub body: Bytes,
    /// The maximum number of retries after a version conflict.
    pub retry_on_conflict: u32,
    /// `_source` parameters of the request; they win over the body's.
    pub source_filter: Option<tandem_query::SourceFilter>,
}

/// One document to write.
#[derive(Clone, Debug, PartialEq)]
pub struct DocumentWrite {
    /// Index, alias or (for auto-creation) a name that does not exist yet.
    pub index: String,
    /// The id; `None` for a generated one (index and create only).
    pub id: Option<String>,
    /// The operation to perform.
    pub action: DocumentAction,
    /// The routing value.
    pub routing: Option<String>,
    /// The concurrency control parameters, not yet validated.
    pub versioning: Versioning,
    /// The name must be an alias.
    pub require_alias: bool,
    /// The ingest pipeline to run instead of the default of the index; `_none` for none.
    pub pipeline: Option<String>,
}

impl DocumentWrite {
    /// Returns the length of its index, id, routing and pipeline.
    pub(crate) fn metadata_bytes(&self) -> usize {
        self.index.len()
            + [&self.id, &self.routing, &self.pipeline]
                .into_iter()
                .flatten()
                .map(String::len)
                .sum::<usize>()
    }
}

/// The response to a document write.
#[derive(Clone, Debug, PartialEq)]
pub struct WriteResponse {
    /// The concrete index.
    pub index: String,
    /// The document id.
    pub id: String,
    /// The document version after the write.
    pub version: i64,
    /// `created`, `updated`, `deleted`, `noop`, `not_found`.
    pub result: WriteResult,
    /// Whether this request forced a refresh.
    pub forced_refresh: bool,
    /// The `_shards` section, which counts shard copies. The total is 0 for a noop outside a bulk
    /// request.
    pub shards: super::ShardsHeader,
    /// The sequence number of the operation.
    pub seq_no: SeqNo,
    /// The op term of the operation.
    pub primary_term: PrimaryTerm,
    /// The document after an update, when `_source` was asked for.
    pub get: Option<Box<super::read::get::GetResponse>>,
    /// The history that contains the operation. Set only on a request's last operation per shard,
    /// whose checkpoint covers the earlier ones.
    pub history: Option<HistoryId>,
}

/// OpenSearch's sentinel versions for a write without one: "match any", and "match deleted" for a
/// `create`.
const ANY_VERSION: i64 = -3;
const CREATE_VERSION: i64 = -4;

impl WriteResponse {
    /// The response for a document that a pipeline has dropped.
    fn dropped(index: &str, id: Option<&str>, version: i64) -> Self {
        Self {
            index: index.to_owned(),
            id: id.unwrap_or("auto-generated").to_owned(),
            version,
            result: WriteResult::Noop,
            forced_refresh: false,
            shards: super::ShardsHeader::default(),
            seq_no: SeqNo::UNASSIGNED,
            primary_term: PrimaryTerm(0),
            get: None,
            history: None,
        }
    }

    /// Whether a pipeline has dropped the document.
    pub fn is_dropped(&self) -> bool {
        self.version <= ANY_VERSION
    }
}

/// The `result` of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteResult {
    /// The document is new.
    Created,
    /// The document was replaced.
    Updated,
    /// The document was deleted.
    Deleted,
    /// Nothing had to change.
    Noop,
    /// There was nothing to delete.
    NotFound,
}

impl WriteResult {
    /// Returns the value as OpenSearch spells it.
    pub fn as_str(self) -> &'static str {
        match self {
            WriteResult::Created => "created",
            WriteResult::Updated => "updated",
            WriteResult::Deleted => "deleted",
            WriteResult::Noop => "noop",
            WriteResult::NotFound => "not_found",
        }
    }

    /// The HTTP status of an item or a single write.
    pub fn status(self) -> u16 {
        match self {
            WriteResult::Created => 201,
            WriteResult::NotFound => 404,
            WriteResult::Updated | WriteResult::Deleted | WriteResult::Noop => 200,
        }
    }
}
