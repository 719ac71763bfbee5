//! Writing documents: one path for bulk, single documents and updates.

pub mod bulk;
mod partial_document;
pub(in crate::action) mod refresh;
pub mod route;
mod shard_bulk;
pub mod single;
mod update;
mod validation;
pub mod versioning;
pub(in crate::action) mod wire;

use bytes::Bytes;
use tandem_common::{Error, HistoryId, PrimaryTerm, Result, SeqNo};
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
    /// Change in part.
    Update(UpdateBody),
    /// Delete.
    Delete,
}

impl DocumentAction {
    /// The key of its item in a bulk answer.
    pub fn name(&self) -> &'static str {
        match self {
            DocumentAction::Index { .. } => "index",
            DocumentAction::Create { .. } => "create",
            DocumentAction::Update(_) => "update",
            DocumentAction::Delete => "delete",
        }
    }
}

/// The body of an update, as it was sent; it is read and checked by the action.
#[derive(Clone, Debug, PartialEq)]
pub struct UpdateBody {
    /// `{"doc": …, "upsert": …, "doc_as_upsert": …, "detect_noop": …, "_source": …}`.
    pub body: Bytes,
    /// How often a conflict is tried again.
    pub retry_on_conflict: u32,
    /// `_source` parameters of the request; they win over the body's.
    pub source_filter: Option<tandem_engine::search::SourceFilter>,
}

/// One document to write.
#[derive(Clone, Debug, PartialEq)]
pub struct DocumentWrite {
    /// Index, alias or (for auto-creation) a name that does not exist yet.
    pub index: String,
    /// The id; `None` for a generated one (index and create only).
    pub id: Option<String>,
    /// What is done.
    pub action: DocumentAction,
    /// The routing value.
    pub routing: Option<String>,
    /// The concurrency control parameters, not yet validated.
    pub versioning: Versioning,
    /// The name must be an alias.
    pub require_alias: bool,
    /// The ingest pipeline that it is to go through first.
    pub pipeline: Option<String>,
}

impl DocumentWrite {
    /// Refuses what is to go through a pipeline: there are none. Only whole documents go through one.
    ///
    /// # Errors
    /// `pipeline with id [x] does not exist`
    pub fn check_pipeline(&self) -> Result<()> {
        let whole = matches!(self.action, DocumentAction::Index { .. } | DocumentAction::Create { .. });
        match self.pipeline.as_deref().filter(|name| whole && *name != "_none") {
            Some(name) => Err(Error::illegal_argument(format!("pipeline with id [{name}] does not exist"))),
            None => Ok(()),
        }
    }
}

/// What a written document answers.
#[derive(Clone, Debug, PartialEq)]
pub struct WriteResponse {
    /// The concrete index.
    pub index: String,
    /// The document.
    pub id: String,
    /// Its version now.
    pub version: i64,
    /// `created`, `updated`, `deleted`, `noop`, `not_found`.
    pub result: WriteResult,
    /// Whether this request forced a refresh.
    pub forced_refresh: bool,
    /// Copies; total 0 for a noop.
    pub shards: super::ShardsHeader,
    /// Its operation.
    pub seq_no: SeqNo,
    /// Under which term.
    pub primary_term: PrimaryTerm,
    /// The document after an update, when `_source` was asked for.
    pub get: Option<Box<super::read::get::GetResponse>>,
    /// The history that its operation is in: on the last one that a request wrote to a shard, which stands for all before it.
    pub history: Option<HistoryId>,
}

/// The `result` of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteResult {
    /// It was not there before.
    Created,
    /// It was replaced.
    Updated,
    /// It is gone.
    Deleted,
    /// Nothing had to change.
    Noop,
    /// There was nothing to delete.
    NotFound,
}

impl WriteResult {
    /// OpenSearch's word.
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
