//! The error type of all server crates, with a variant for each supported OpenSearch exception.
//!
//! `Display` is exactly OpenSearch's reason text. [`Error::type_name`], [`Error::status`] and [`Error::is_retryable`] decide how an error
//! is reported and retried. The enum is serialized between nodes and clusters, so the caller sees the original variant. Code never branches
//! on message text, and a background task goes by [`Error::class`].

use crate::ids::IndexUuid;
use serde::{Deserialize, Serialize};

/// A `Result` whose error type defaults to `Error`.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The end of the message of [`Error::NothingWritten`].
const NOTHING_WRITTEN: &str = "; nothing was written";

/// An error, modelled on OpenSearch's exceptions.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, thiserror::Error)]
#[serde(remote = "Self")]
pub enum Error {
    /// An invalid argument.
    #[error("{reason}")]
    IllegalArgument {
        /// The full message.
        reason: String,
        /// The underlying error.
        cause: Option<Box<Error>>,
    },
    /// A request failed validation: `Validation Failed: 1: …;2: …;`.
    #[error("{}", validation_reason(reasons))]
    ActionRequestValidation {
        /// One message per failed check.
        reasons: Vec<String>,
    },
    /// A cluster state change failed validation.
    #[error("{}", validation_reason(reasons))]
    Validation {
        /// One message per failed check.
        reasons: Vec<String>,
    },
    /// A malformed query or search body.
    #[error("{reason}")]
    Parsing {
        /// The full message.
        reason: String,
        /// Line and column, from 1.
        position: Option<(u32, u32)>,
        /// The underlying error.
        cause: Option<Box<Error>>,
    },
    /// A malformed body, as OpenSearch's `ObjectParser` reports it.
    #[error("{reason}")]
    XContentParse {
        /// The full message.
        reason: String,
        /// The underlying error.
        cause: Option<Box<Error>>,
    },
    /// A script that does not compile.
    #[error("compile error")]
    Script {
        /// The script source.
        script: String,
        /// The compile error.
        cause: Box<Error>,
    },
    /// An exception that no code needs to distinguish from others, such as the Java exceptions of scripts.
    #[error("{reason}")]
    Named {
        /// Its `type` in a response.
        name: String,
        /// The HTTP status.
        status: u16,
        /// The full message.
        reason: String,
        /// The underlying error.
        cause: Option<Box<Error>>,
    },
    /// A script that failed, with the position of the error in its source.
    #[error("{}", .0.reason)]
    ScriptFailed(Box<crate::script_failure::ScriptFailure>),
    /// An exception thrown in a script.
    #[error("{reason}")]
    Thrown {
        /// The Java class.
        class: crate::script_failure::Exception,
        /// The message, which may be empty.
        reason: String,
    },
    /// Text that is not JSON.
    #[error("{reason}")]
    JsonParse {
        /// The full message.
        reason: String,
    },
    /// No parser is registered under a name (`named_object_not_found_exception`).
    #[error("{reason}")]
    NamedObjectNotFound {
        /// The full message.
        reason: String,
    },
    /// A syntax error in a query string (Lucene's `parse_exception`).
    #[error("{reason}")]
    QuerySyntax {
        /// The full message.
        reason: String,
    },
    /// A query has too many clauses (`too_many_clauses`).
    #[error("maxClauseCount is set to {limit}")]
    TooManyClauses {
        /// `indices.query.bool.max_clause_count`.
        limit: usize,
    },
    /// A query has too many clauses across all nesting levels (`too_many_nested_clauses`).
    #[error("Query contains too many nested clauses; maxClauseCount is set to {limit}")]
    TooManyNestedClauses {
        /// `indices.query.bool.max_clause_count`.
        limit: usize,
    },
    /// An aggregation failed while running (`aggregation_execution_exception`).
    #[error("{reason}")]
    AggregationExecution {
        /// The full message.
        reason: String,
        /// The underlying error.
        cause: Option<Box<Error>>,
    },
    /// A value outside the range of the structure that counts it (`array_index_out_of_bounds_exception`).
    #[error("{reason}")]
    ArrayIndexOutOfBounds {
        /// The full message.
        reason: String,
    },
    /// An invalid combination of aggregations (`aggregation_initialization_exception`).
    #[error("{reason}")]
    AggregationInitialization {
        /// The full message.
        reason: String,
    },
    /// A response would exceed `search.max_buckets`.
    #[error(
        "Trying to create too many buckets. Must be less than or equal to: [{limit}] but was [{buckets}]. This limit can be set by changing the [search.max_buckets] cluster level setting."
    )]
    TooManyBuckets {
        /// The bucket limit.
        limit: usize,
        /// A lower bound on the number of buckets.
        buckets: usize,
    },
    /// A search with incompatible options (`search_exception`).
    #[error("{reason}")]
    Search {
        /// The full message.
        reason: String,
    },
    /// Truncated JSON (`json_e_o_f_exception`).
    #[error("{reason}")]
    JsonEof {
        /// The full message.
        reason: String,
    },
    /// A body that is not recognizable as JSON (`not_x_content_exception`).
    #[error("{reason}")]
    NotXContent {
        /// The full message.
        reason: String,
    },
    /// A missing or unreadable body.
    #[error("{reason}")]
    Parse {
        /// The full message.
        reason: String,
        /// The underlying error.
        cause: Option<Box<Error>>,
    },
    /// A number that does not fit its type (`input_coercion_exception`).
    #[error("{reason}")]
    InputCoercion {
        /// The full message.
        reason: String,
    },
    /// JSON nested too deeply or with too long a number (`stream_constraints_exception`).
    #[error("{reason}")]
    StreamConstraints {
        /// The full message.
        reason: String,
    },
    /// A partial update in an index with `_source` disabled (`document_source_missing_exception`).
    #[error("[{id}]: document source missing")]
    DocumentSourceMissing {
        /// The document id.
        id: String,
        /// The index name.
        index: String,
        /// The index UUID.
        uuid: IndexUuid,
        /// The shard number.
        shard: u32,
    },
    /// An invalid mapping, or a document that does not match the mapping.
    #[error("{reason}")]
    MapperParsing {
        /// The full message.
        reason: String,
        /// The underlying error.
        cause: Option<Box<Error>>,
    },
    /// A new field under `dynamic: strict` or `strict_allow_templates`.
    #[error("mapping set to {dynamic}, dynamic introduction of [{field}] within [{object}] is not allowed")]
    StrictDynamicMapping {
        /// The value of `dynamic`.
        dynamic: String,
        /// The last part of the field's name.
        field: String,
        /// The path of the parent object; `_doc` at the root.
        object: String,
    },
    /// No such index.
    #[error("no such index [{index}]")]
    IndexNotFound {
        /// The requested name.
        index: String,
    },
    /// `require_alias` is set and the name is not an alias, or auto-creation is off.
    #[error("no such index [{index}] and {detail}")]
    IndexNotFoundBecause {
        /// The requested name.
        index: String,
        /// Why the index cannot be auto-created.
        detail: String,
    },
    /// No such index to write to.
    #[error("no such index [{index}]")]
    IndexNotFoundForWrite {
        /// The requested name.
        index: String,
    },
    /// The index has no shard of this number.
    #[error("no such shard")]
    ShardNotFound {
        /// The index name.
        index: String,
        /// The index UUID.
        uuid: IndexUuid,
        /// The shard number.
        shard: u32,
    },
    /// The index exists.
    #[error("index [{index}/{uuid}] already exists")]
    ResourceAlreadyExists {
        /// The index name.
        index: String,
        /// The index UUID.
        uuid: IndexUuid,
    },
    /// A resource already exists; has a free-form message.
    #[error("{reason}")]
    AlreadyExists {
        /// The full message.
        reason: String,
    },
    /// An invalid index name.
    #[error("Invalid index name [{name}], {detail}")]
    InvalidIndexName {
        /// The name.
        name: String,
        /// The violated rule.
        detail: String,
    },
    /// An invalid index template.
    #[error("index_template [{name}] invalid, cause [{detail}]")]
    InvalidIndexTemplate {
        /// The template name.
        name: String,
        /// Why the template is invalid.
        detail: String,
    },
    /// No such template.
    #[error("index_template [{name}] missing")]
    IndexTemplateMissing {
        /// The name or pattern.
        name: String,
    },
    /// An invalid alias name.
    #[error("Invalid alias name [{name}]: {detail}")]
    InvalidAliasName {
        /// The name.
        name: String,
        /// The violated rule.
        detail: String,
    },
    /// An alias cannot have the name of an index.
    #[error("Invalid alias name [{name}], an index exists with the same name as the alias")]
    AliasIsIndex {
        /// The name.
        name: String,
        /// The UUID of the index with that name.
        uuid: IndexUuid,
    },
    /// The requested aliases do not exist.
    #[error("aliases [{}] missing", aliases.join(", "))]
    AliasesNotFound {
        /// The missing aliases.
        aliases: Vec<String>,
    },
    /// The index is closed.
    #[error("closed")]
    IndexClosed {
        /// The index name.
        index: String,
        /// The index UUID.
        uuid: IndexUuid,
    },
    /// The document to update does not exist.
    #[error("[{id}]: document missing")]
    DocumentMissing {
        /// The document id.
        id: String,
        /// The index name.
        index: String,
        /// The index UUID.
        uuid: IndexUuid,
        /// The shard number.
        shard: u32,
    },
    /// An optimistic concurrency check failed. Nothing was written.
    #[error("[{id}]: version conflict, {detail}")]
    VersionConflict {
        /// The document id.
        id: String,
        /// The expected and the actual version.
        detail: String,
        /// The index name.
        index: String,
        /// The index UUID.
        uuid: IndexUuid,
        /// The shard number.
        shard: u32,
    },
    /// A document without the routing that its mapping requires.
    #[error("routing is required for [{index}]/[{id}]")]
    RoutingMissing {
        /// The index name.
        index: String,
        /// The document id.
        id: String,
    },
    /// A search failed on every shard.
    #[error("all shards failed")]
    SearchPhaseExecution {
        /// `query`, `fetch`.
        phase: String,
        /// One failure per shard.
        failures: Vec<ShardFailure>,
    },
    /// A search failed without a shard failure (`search_phase_execution_exception` with an empty reason).
    #[error("")]
    SearchPhaseFailed {
        /// `fetch`.
        phase: String,
        /// The underlying error.
        cause: Box<Error>,
    },
    /// A query that does not fit the mapping of a shard.
    #[error("{reason}")]
    QueryShard {
        /// The full message.
        reason: String,
        /// The index name.
        index: String,
        /// The index UUID.
        uuid: IndexUuid,
        /// The underlying error.
        cause: Option<Box<Error>>,
    },
    /// A cluster or index block rejects the request.
    #[error("{}", block_reason(index.as_deref(), blocks))]
    ClusterBlock {
        /// The index name, for an index block.
        index: Option<String>,
        /// The blocks that apply.
        blocks: Vec<BlockReason>,
        /// The status of the block: 403, 429 or 503.
        status: u16,
    },
    /// A setting that does not exist or has a bad value.
    #[error("{reason}")]
    Settings {
        /// The full message.
        reason: String,
    },
    /// A missing resource that has no more specific variant.
    #[error("{reason}")]
    ResourceNotFound {
        /// The full message.
        reason: String,
    },
    /// No node of the cluster has this id.
    #[error("No such node [{node}]")]
    NoSuchNode {
        /// The id.
        node: String,
    },
    /// The task was cancelled.
    #[error("cancelled task with reason: {reason}")]
    TaskCancelled {
        /// The reason for the cancellation.
        reason: String,
    },
    /// No such alias of a remote cluster.
    #[error("no such remote cluster: [{alias}]")]
    NoSuchRemoteCluster {
        /// The alias.
        alias: String,
    },
    /// A node or cluster cannot be reached.
    #[error("{reason}")]
    ConnectTransport {
        /// The full message.
        reason: String,
        /// The underlying error.
        #[serde(default)]
        cause: Option<Box<Error>>,
    },
    /// A connection attempt failed (`connect_exception`). If it has a cause, the message includes the address.
    #[error("{reason}")]
    Connect {
        /// The full message.
        reason: String,
        /// The same error without the address.
        cause: Option<Box<Error>>,
    },
    /// Several errors. The first determines type, status and message.
    #[error("{first}")]
    Several {
        /// The main error.
        first: Box<Error>,
        /// The other errors (`suppressed`).
        suppressed: Vec<Error>,
    },
    /// An error in the definition of a pipeline. It is rendered as `error`, with the place where it was found.
    #[error("{error}")]
    InProcessor {
        /// What is wrong.
        error: Box<Error>,
        /// The type of the processor.
        processor_type: Option<String>,
        /// Its tag.
        tag: Option<String>,
        /// The option that is wrong.
        property: Option<String>,
    },
    /// No such retention lease.
    #[error("retention lease with ID [{id}] not found{}", ended.as_ref().map(|why| format!(": {why}")).unwrap_or_default())]
    RetentionLeaseNotFound {
        /// The lease id.
        id: String,
        /// Why the lease was released before it expired, if it was.
        ended: Option<String>,
    },
    /// A lease with this id exists.
    #[error("retention lease with ID [{id}] already exists")]
    RetentionLeaseAlreadyExists {
        /// The lease id.
        id: String,
    },
    /// A lease would move backwards.
    #[error(
        "the current retention lease with [{id}] is retaining a higher sequence number [{current}] than the new retaining sequence number [{asked}]"
    )]
    RetentionLeaseInvalid {
        /// The lease id.
        id: String,
        /// The current retaining sequence number.
        current: i64,
        /// The requested retaining sequence number.
        asked: i64,
    },
    /// The requested operations are no longer retained.
    #[error("operations from [{from}] are no longer retained; the lowest is [{lowest}]")]
    HistoryNotAvailable {
        /// The first requested sequence number.
        from: i64,
        /// The lowest retained sequence number.
        lowest: i64,
    },
    /// Two translogs hold different operations at the same sequence number.
    #[error("history mismatch at sequence number [{seq_no}]: {detail}")]
    HistoryMismatch {
        /// The sequence number.
        seq_no: i64,
        /// How the operations differ.
        detail: String,
    },
    /// The shard copy is not here or not ready; another attempt may succeed.
    #[error("{reason}")]
    ShardNotReady {
        /// The full message.
        reason: String,
    },
    /// No copy of the shard can serve.
    #[error("{reason}")]
    NoShardAvailable {
        /// The full message.
        reason: String,
    },
    /// The primary is not active, or too few copies are.
    #[error("{reason}")]
    UnavailableShards {
        /// The full message.
        reason: String,
    },
    /// [`Error::UnavailableShards`] for a write that was rejected before it was sequenced.
    #[error("{reason}{suffix}", suffix = NOTHING_WRITTEN)]
    NothingWritten {
        /// Why it was rejected.
        reason: String,
    },
    /// A file of the node does not answer, and may again later. Nothing is known of its contents.
    #[error("{reason}")]
    FileHangs {
        /// The full message.
        reason: String,
    },
    /// The cluster manager is not known.
    #[error("{reason}")]
    ClusterManagerNotDiscovered {
        /// The full message.
        reason: String,
    },
    /// Too much work is queued.
    #[error("{reason}")]
    Rejected {
        /// The full message.
        reason: String,
    },
    /// A memory limit would be exceeded (`circuit_breaking_exception`). Transient: memory is released as other requests finish.
    #[error("{reason}")]
    CircuitBreaking {
        /// The full message.
        reason: String,
        /// The memory that would be in use, in bytes.
        bytes_wanted: u64,
        /// The limit, in bytes.
        bytes_limit: u64,
    },
    /// The request body is too large.
    #[error("{reason}")]
    ContentTooLong {
        /// The full message.
        reason: String,
    },
    /// A timeout expired.
    #[error("{reason}")]
    Timeout {
        /// The full message.
        reason: String,
    },
    /// The request is forbidden (`status_exception`).
    #[error("{reason}")]
    Forbidden {
        /// The full message.
        reason: String,
    },
    /// The operation is not allowed in the current state.
    #[error("{reason}")]
    IllegalState {
        /// The full message.
        reason: String,
    },
    /// The receiver does not support the operation.
    #[error("{reason}")]
    UnsupportedOperation {
        /// The full message.
        reason: String,
    },
    /// Replication failed.
    #[error("{reason}")]
    Replication {
        /// The full message.
        reason: String,
    },
    /// The auto-follow rule already exists (`exception`).
    #[error("Exisiting autofollow replication rule cannot be recreated/updated")]
    FollowRuleExists {
        /// The error that names the rule.
        cause: Box<Error>,
    },
    /// A string that is not a valid number (`number_format_exception`).
    #[error("For input string: \"{input}\"")]
    NumberFormat {
        /// The text.
        input: String,
    },
    /// A string that cannot be parsed as a date (`date_time_parse_exception`).
    #[error("{reason}")]
    DateTimeParse {
        /// The full message.
        reason: String,
        /// The underlying error.
        cause: Option<Box<Error>>,
    },
    /// A date that does not exist in the calendar (`date_time_exception`).
    #[error("{reason}")]
    DateTime {
        /// The full message.
        reason: String,
    },
    /// An I/O error; the message names the file. Retrying is not safe.
    #[error("{reason}")]
    Io {
        /// The full message.
        reason: String,
    },
    /// The disk is full. Nothing of the request was written, and a retry may succeed.
    #[error("{reason}")]
    DiskFull {
        /// The full message, including the file name.
        reason: String,
    },
    /// Corrupt data on disk or on the wire.
    #[error("{reason}")]
    Corrupt {
        /// The full message, including file and offset.
        reason: String,
    },
    /// Anything else; never for a user's mistake.
    #[error("{reason}")]
    Internal {
        /// The full message.
        reason: String,
    },
}

/// One block in an [`Error::ClusterBlock`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlockReason {
    /// The block id, such as 8 or 1000.
    pub id: u32,
    /// The description, such as `index write (api)`.
    pub description: String,
    /// The name of its status, such as `FORBIDDEN`.
    pub status_name: String,
    /// For the block of a follower index: who takes its writes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<LedBy>,
}

/// The cluster that leads a follower index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LedBy {
    /// Its name. Outside a group only the alias of the connection is known.
    pub cluster: String,
    /// The replication group of the index.
    pub group: Option<String>,
}

impl LedBy {
    /// Returns what the reason of a refusal ends with. Outside a group that is nothing, so that the reason is OpenSearch's.
    pub fn note(&self) -> String {
        self.group.as_ref().map(|group| format!(" (replication group [{group}] is led by cluster [{}])", self.cluster)).unwrap_or_default()
    }
}

/// The failure of one shard within a multi-shard response.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ShardFailure {
    /// The shard's number.
    pub shard: u32,
    /// The index name.
    pub index: String,
    /// The node that failed.
    pub node: Option<String>,
    /// The shard's error.
    pub reason: Box<Error>,
}

fn validation_reason(reasons: &[String]) -> String {
    let mut text = String::from("Validation Failed: ");
    for (number, reason) in reasons.iter().enumerate() {
        text.push_str(&format!("{}: {reason};", number + 1));
    }
    text
}

fn block_reason(index: Option<&str>, blocks: &[BlockReason]) -> String {
    let listed = blocks.iter().map(|b| format!("[{}/{}/{}];", b.status_name, b.id, b.description));
    let list: String = listed.chain(blocks.iter().filter_map(|block| block.leader.as_ref()).map(LedBy::note)).collect();
    match index {
        Some(index) => format!("index [{index}] blocked by: {list}"),
        None => format!("blocked by: {list}"),
    }
}

/// The type of [`Error::FileHangs`].
const FILE_HANGS: &str = "file_unavailable_exception";

impl Error {
    /// Creates an [`Error::Named`] without a cause.
    pub fn named(name: &str, status: u16, reason: impl Into<String>) -> Self {
        Error::Named { name: name.to_owned(), status, reason: reason.into(), cause: None }
    }

    /// [`Error::IllegalArgument`] without a cause.
    pub fn illegal_argument(reason: impl Into<String>) -> Self {
        Error::IllegalArgument { reason: reason.into(), cause: None }
    }

    /// [`Error::Parsing`] without position or cause.
    pub fn parsing(reason: impl Into<String>) -> Self {
        Error::Parsing { reason: reason.into(), position: None, cause: None }
    }

    /// [`Error::MapperParsing`] without a cause.
    pub fn mapper_parsing(reason: impl Into<String>) -> Self {
        Error::MapperParsing { reason: reason.into(), cause: None }
    }

    /// [`Error::Parse`] without a cause.
    pub fn parse(reason: impl Into<String>) -> Self {
        Error::Parse { reason: reason.into(), cause: None }
    }

    /// [`Error::ActionRequestValidation`] with one reason.
    pub fn invalid_request(reason: impl Into<String>) -> Self {
        Error::ActionRequestValidation { reasons: vec![reason.into()] }
    }

    /// [`Error::ConnectTransport`] without a cause.
    pub fn unreachable(reason: impl Into<String>) -> Self {
        Error::ConnectTransport { reason: reason.into(), cause: None }
    }

    /// [`Error::ConnectTransport`] for a failed connection to `address`.
    pub fn no_connection(address: &str, why: &str) -> Self {
        let inner = Error::Connect { reason: why.to_owned(), cause: None };
        let cause = Error::Connect { reason: format!("{why}: /{address}"), cause: Some(Box::new(inner)) };
        Error::ConnectTransport { reason: format!("[][{address}] connect_exception"), cause: Some(Box::new(cause)) }
    }

    /// Combines errors into one. Returns `Ok` if there are none.
    ///
    /// # Errors
    /// The first error, with any others as suppressed errors.
    pub fn all(errors: impl IntoIterator<Item = Error>) -> Result<()> {
        const SUPPRESSED_MAX: usize = 100;
        let mut errors = errors.into_iter();
        let Some(first) = errors.next() else { return Ok(()) };
        // An error may be costly to make, such as one that looks for similar names.
        let suppressed: Vec<Error> = errors.take(SUPPRESSED_MAX).collect();
        Err(if suppressed.is_empty() { first } else { Error::Several { first: Box::new(first), suppressed } })
    }

    /// [`Error::Internal`].
    pub fn internal(reason: impl Into<String>) -> Self {
        Error::Internal { reason: reason.into() }
    }

    /// OpenSearch's name of the error.
    pub fn type_name(&self) -> &str {
        match self {
            Error::Named { name, .. } => name,
            Error::IllegalArgument { .. } => "illegal_argument_exception",
            Error::ActionRequestValidation { .. } => "action_request_validation_exception",
            Error::Validation { .. } => "validation_exception",
            Error::Parsing { .. } => "parsing_exception",
            Error::XContentParse { .. } => "x_content_parse_exception",
            Error::Script { .. } | Error::ScriptFailed(_) => "script_exception",
            Error::Thrown { class, .. } => class.type_name(),
            Error::JsonParse { .. } => "json_parse_exception",
            Error::NamedObjectNotFound { .. } => "named_object_not_found_exception",
            Error::QuerySyntax { .. } => "parse_exception",
            Error::TooManyClauses { .. } => "too_many_clauses",
            Error::TooManyNestedClauses { .. } => "too_many_nested_clauses",
            Error::AggregationExecution { .. } => "aggregation_execution_exception",
            Error::ArrayIndexOutOfBounds { .. } => "array_index_out_of_bounds_exception",
            Error::AggregationInitialization { .. } => "aggregation_initialization_exception",
            Error::TooManyBuckets { .. } => "too_many_buckets_exception",
            Error::Search { .. } => "search_exception",
            Error::JsonEof { .. } => "json_e_o_f_exception",
            Error::NotXContent { .. } => "not_x_content_exception",
            Error::Parse { .. } => "parse_exception",
            Error::InputCoercion { .. } => "input_coercion_exception",
            Error::StreamConstraints { .. } => "stream_constraints_exception",
            Error::MapperParsing { .. } => "mapper_parsing_exception",
            Error::StrictDynamicMapping { .. } => "strict_dynamic_mapping_exception",
            Error::IndexNotFound { .. } | Error::IndexNotFoundBecause { .. } | Error::IndexNotFoundForWrite { .. } => {
                "index_not_found_exception"
            }
            Error::ShardNotFound { .. } => "shard_not_found_exception",
            Error::ResourceAlreadyExists { .. } | Error::AlreadyExists { .. } => "resource_already_exists_exception",
            Error::InvalidIndexName { .. } => "invalid_index_name_exception",
            Error::InvalidIndexTemplate { .. } => "invalid_index_template_exception",
            Error::IndexTemplateMissing { .. } => "index_template_missing_exception",
            Error::InvalidAliasName { .. } | Error::AliasIsIndex { .. } => "invalid_alias_name_exception",
            Error::AliasesNotFound { .. } => "aliases_not_found_exception",
            Error::IndexClosed { .. } => "index_closed_exception",
            Error::DocumentMissing { .. } => "document_missing_exception",
            Error::DocumentSourceMissing { .. } => "document_source_missing_exception",
            Error::VersionConflict { .. } => "version_conflict_engine_exception",
            Error::RoutingMissing { .. } => "routing_missing_exception",
            Error::SearchPhaseExecution { .. } | Error::SearchPhaseFailed { .. } => "search_phase_execution_exception",
            Error::QueryShard { .. } => "query_shard_exception",
            Error::ClusterBlock { .. } => "cluster_block_exception",
            Error::Settings { .. } => "settings_exception",
            Error::ResourceNotFound { .. } => "resource_not_found_exception",
            Error::NoSuchNode { .. } => "no_such_node_exception",
            Error::TaskCancelled { .. } => "task_cancelled_exception",
            Error::NoSuchRemoteCluster { .. } => "no_such_remote_cluster_exception",
            Error::ConnectTransport { .. } => "connect_transport_exception",
            Error::Connect { cause: Some(_), .. } => "annotated_connect_exception",
            Error::Connect { cause: None, .. } => "connect_exception",
            Error::Several { first, .. } | Error::InProcessor { error: first, .. } => first.type_name(),
            Error::RetentionLeaseNotFound { .. } => "retention_lease_not_found_exception",
            Error::RetentionLeaseAlreadyExists { .. } => "retention_lease_already_exists_exception",
            Error::RetentionLeaseInvalid { .. } => "retention_lease_invalid_retaining_seq_no_exception",
            Error::HistoryNotAvailable { .. } => "missing_history_operations_exception",
            Error::HistoryMismatch { .. } => "history_mismatch_exception",
            Error::ShardNotReady { .. } => "illegal_index_shard_state_exception",
            Error::NoShardAvailable { .. } => "no_shard_available_action_exception",
            Error::UnavailableShards { .. } | Error::NothingWritten { .. } => "unavailable_shards_exception",
            Error::FileHangs { .. } => FILE_HANGS,
            Error::ClusterManagerNotDiscovered { .. } => "cluster_manager_not_discovered_exception",
            Error::Rejected { .. } => "rejected_execution_exception",
            Error::CircuitBreaking { .. } => "circuit_breaking_exception",
            Error::ContentTooLong { .. } => "content_too_long_exception",
            Error::Timeout { .. } => "timeout_exception",
            Error::Forbidden { .. } => "status_exception",
            Error::IllegalState { .. } => "illegal_state_exception",
            Error::UnsupportedOperation { .. } => "unsupported_operation_exception",
            Error::Replication { .. } => "replication_exception",
            Error::NumberFormat { .. } => "number_format_exception",
            Error::DateTimeParse { .. } => "date_time_parse_exception",
            Error::DateTime { .. } => "date_time_exception",
            Error::Io { .. } | Error::DiskFull { .. } => "i_o_exception",
            Error::Corrupt { .. } => "corrupt_index_exception",
            Error::FollowRuleExists { .. } | Error::Internal { .. } => "exception",
        }
    }

    /// The HTTP status.
    pub fn status(&self) -> u16 {
        match self {
            Error::ClusterBlock { status, .. } | Error::Named { status, .. } => *status,
            Error::SearchPhaseFailed { cause, .. } | Error::Several { first: cause, .. } | Error::InProcessor { error: cause, .. } => {
                cause.status()
            }
            Error::SearchPhaseExecution { failures, .. } => failures.iter().map(|f| f.reason.status()).max().unwrap_or(503),
            _ => self.class().status(),
        }
    }

    /// Whether the same request may succeed later, here or on another copy.
    pub fn is_retryable(&self) -> bool {
        matches!(
            self,
            Error::ShardNotReady { .. }
                | Error::NoShardAvailable { .. }
                | Error::UnavailableShards { .. }
                | Error::NothingWritten { .. }
                | Error::ClusterManagerNotDiscovered { .. }
                | Error::Rejected { .. }
                | Error::CircuitBreaking { .. }
                | Error::DiskFull { .. }
                | Error::FileHangs { .. }
                | Error::Timeout { .. }
                | Error::ConnectTransport { .. }
        )
    }

    /// Whether the shard copy was missing, not ready or unreachable. Another copy may be available by now.
    pub fn is_absence(&self) -> bool {
        matches!(self, Error::ShardNotReady { .. } | Error::ConnectTransport { .. })
    }

    /// Whether the peer was unreachable or timed out.
    pub fn is_unreachable_or_timeout(&self) -> bool {
        matches!(self, Error::ConnectTransport { .. } | Error::Timeout { .. })
    }

    /// Returns the flood-stage block error for an index.
    pub fn disk_full_block(index: &str) -> Error {
        let block = BlockReason {
            id: 12,
            description: "disk usage exceeded flood-stage watermark, index has read-only-allow-delete block".into(),
            status_name: "TOO_MANY_REQUESTS".into(),
            leader: None,
        };
        Error::ClusterBlock { index: Some(index.to_owned()), blocks: vec![block], status: 429 }
    }

    /// Returns the underlying error (`caused_by`).
    pub fn cause(&self) -> Option<&Error> {
        match self {
            Error::IllegalArgument { cause, .. }
            | Error::Parsing { cause, .. }
            | Error::XContentParse { cause, .. }
            | Error::Parse { cause, .. }
            | Error::Named { cause, .. }
            | Error::MapperParsing { cause, .. }
            | Error::ConnectTransport { cause, .. }
            | Error::Connect { cause, .. }
            | Error::DateTimeParse { cause, .. }
            | Error::AggregationExecution { cause, .. }
            | Error::QueryShard { cause, .. } => cause.as_deref(),
            Error::Several { first, .. } | Error::InProcessor { error: first, .. } => first.cause(),
            Error::ScriptFailed(failure) => Some(&failure.cause),
            Error::Script { cause, .. } | Error::SearchPhaseFailed { cause, .. } | Error::FollowRuleExists { cause } => Some(cause),
            _ => None,
        }
    }

    /// Returns the suppressed errors.
    pub fn suppressed(&self) -> &[Error] {
        match self {
            Error::Several { suppressed, .. } => suppressed,
            _ => &[],
        }
    }

    /// Returns the fields other than type and reason, in OpenSearch's order (`index`, `index_uuid`, `shard`, `resource.id`, …).
    pub fn details(&self) -> Vec<(&'static str, serde_json::Value)> {
        match self {
            Error::IndexNotFoundBecause { index, .. } => vec![("index", index.as_str().into()), ("index_uuid", "_na_".into())],
            Error::IndexNotFoundForWrite { index } => vec![
                ("index", index.as_str().into()),
                ("resource.id", index.as_str().into()),
                ("resource.type", "index_expression".into()),
                ("index_uuid", "_na_".into()),
            ],
            Error::IndexNotFound { index } => vec![
                ("index", index.as_str().into()),
                ("resource.id", index.as_str().into()),
                ("resource.type", "index_or_alias".into()),
                ("index_uuid", "_na_".into()),
            ],
            Error::ShardNotFound { index, uuid, shard } => {
                vec![("index", index.as_str().into()), ("shard", shard.to_string().into()), ("index_uuid", uuid.as_str().into())]
            }
            Error::ResourceAlreadyExists { index, uuid } | Error::AliasIsIndex { name: index, uuid } => {
                vec![("index", index.as_str().into()), ("index_uuid", uuid.as_str().into())]
            }
            Error::AliasesNotFound { aliases } => {
                let id = match aliases.as_slice() {
                    [one] => one.as_str().into(),
                    several => several.to_vec().into(),
                };
                vec![("resource.id", id), ("resource.type", "aliases".into())]
            }
            Error::ClusterBlock { blocks, .. } => {
                let leaders = blocks.iter().filter_map(|block| block.leader.as_ref());
                leaders.map(|leader| ("tandem", serde_json::Value::from_iter([("leader", leader.cluster.as_str())]))).collect()
            }
            Error::ScriptFailed(failure) => failure.details(),
            Error::Script { script, .. } => {
                vec![("script_stack", vec![script.as_str()].into()), ("script", script.as_str().into()), ("lang", "painless".into())]
            }
            Error::TooManyBuckets { limit, .. } => vec![("max_buckets", (*limit).into())],
            Error::NoSuchNode { node } => vec![("node_id", node.as_str().into())],
            Error::InvalidIndexName { name, .. } => vec![("index", name.as_str().into()), ("index_uuid", "_na_".into())],
            Error::IndexClosed { index, uuid } | Error::QueryShard { index, uuid, .. } => {
                vec![("index", index.as_str().into()), ("index_uuid", uuid.as_str().into())]
            }
            Error::DocumentMissing { index, uuid, shard, .. }
            | Error::DocumentSourceMissing { index, uuid, shard, .. }
            | Error::VersionConflict { index, uuid, shard, .. } => {
                vec![("index", index.as_str().into()), ("shard", shard.to_string().into()), ("index_uuid", uuid.as_str().into())]
            }
            Error::RoutingMissing { index, .. } => vec![("index", index.as_str().into()), ("index_uuid", "_na_".into())],
            Error::SearchPhaseFailed { phase, .. } => {
                vec![("phase", phase.as_str().into()), ("grouped", true.into()), ("failed_shards", serde_json::Value::Array(Vec::new()))]
            }
            Error::CircuitBreaking { bytes_wanted, bytes_limit, .. } => {
                vec![("bytes_wanted", (*bytes_wanted).into()), ("bytes_limit", (*bytes_limit).into()), ("durability", "TRANSIENT".into())]
            }
            Error::Several { first, .. } => first.details(),
            Error::InProcessor { error, processor_type, tag, property } => {
                let place = [("processor_type", processor_type), ("processor_tag", tag), ("property_name", property)];
                let known = place.into_iter().filter_map(|(key, value)| Some((key, serde_json::Value::from(value.as_deref()?))));
                known.chain(error.details()).collect()
            }
            Error::Parsing { position: Some((line, column)), .. } => vec![("line", (*line).into()), ("col", (*column).into())],
            _ => Vec::new(),
        }
    }
}

// The derived code is large. Going through `Value` compiles it once, here, instead of for every serializer in every crate.
impl Serialize for Error {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        to_value(self).map_err(serde::ser::Error::custom)?.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Error {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        from_value(&serde_json::Value::deserialize(deserializer)?).map_err(serde::de::Error::custom)
    }
}

#[inline(never)]
fn to_value(error: &Error) -> serde_json::Result<serde_json::Value> {
    // Earlier releases lack these variants, and get a form that they can read.
    match error {
        Error::NothingWritten { .. } => to_value(&Error::UnavailableShards { reason: error.to_string() }),
        Error::FileHangs { reason } => to_value(&Error::named(FILE_HANGS, error.status(), reason)),
        _ => Error::serialize(error, serde_json::value::Serializer),
    }
}

#[inline(never)]
fn from_value(value: &serde_json::Value) -> serde_json::Result<Error> {
    let error = Error::deserialize(value)?;
    // In the form that 0.10.5 sends and reads, only the text tells. It becomes a type here, and nothing else reads it.
    if let Error::UnavailableShards { reason } = &error
        && let Some(reason) = reason.strip_suffix(NOTHING_WRITTEN)
    {
        return Ok(Error::NothingWritten { reason: reason.to_owned() });
    }
    match error {
        Error::Named { name, reason, .. } if name == FILE_HANGS => Ok(Error::FileHangs { reason }),
        other => Ok(other),
    }
}

impl From<std::io::Error> for Error {
    fn from(error: std::io::Error) -> Self {
        let reason = error.to_string();
        match error.kind() {
            std::io::ErrorKind::StorageFull | std::io::ErrorKind::QuotaExceeded => Error::DiskFull { reason },
            _ => Error::Io { reason },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hung_file_is_retryable_and_travels_in_a_form_that_the_release_before_reads() {
        let hangs = Error::FileHangs { reason: "x".into() };
        let sent = to_value(&hangs).unwrap();
        assert_eq!(sent, to_value(&Error::named("file_unavailable_exception", 503, "x")).unwrap());
        assert!(from_value(&sent).is_ok_and(|received| received == hangs && received.is_retryable()));
    }

    #[test]
    fn only_out_of_space_errors_become_disk_full() {
        let full = Error::from(std::io::Error::from(std::io::ErrorKind::StorageFull));
        assert!(matches!(full, Error::DiskFull { .. }) && full.is_retryable() && full.status() == 429);
        assert!(matches!(Error::from(std::io::Error::other("x")), Error::Io { .. }));
        assert_eq!(
            Error::disk_full_block("x").to_string(),
            "index [x] blocked by: [TOO_MANY_REQUESTS/12/disk usage exceeded flood-stage watermark, index has read-only-allow-delete block];"
        );
    }

    #[test]
    fn reasons_are_the_texts_that_clients_match_on() {
        let block = BlockReason {
            id: 1000,
            description: "index read-only(cross-cluster-replication)".into(),
            status_name: "FORBIDDEN".into(),
            leader: None,
        };
        let error = Error::ClusterBlock { index: Some("f".into()), blocks: vec![block], status: 403 };
        assert_eq!(error.to_string(), "index [f] blocked by: [FORBIDDEN/1000/index read-only(cross-cluster-replication)];");
        let error = Error::Validation { reasons: vec!["a".into(), "b".into()] };
        assert_eq!(error.to_string(), "Validation Failed: 1: a;2: b;");
    }

    #[test]
    fn an_unwritten_write_is_sent_as_earlier_releases_send_it() {
        let error = Error::NothingWritten { reason: "away".into() };
        let sent = serde_json::json!({"UnavailableShards": {"reason": "away; nothing was written"}});
        assert_eq!(serde_json::to_value(&error).unwrap(), sent);
        assert_eq!(serde_json::from_value::<Error>(sent).unwrap(), error);
    }

    #[test]
    fn an_error_survives_serialization() {
        let error = Error::MapperParsing { reason: "r".into(), cause: Some(Box::new(Error::NumberFormat { input: "x".into() })) };
        let text = serde_json::to_string(&error).unwrap();
        assert_eq!(serde_json::from_str::<Error>(&text).unwrap(), error);
    }
}
