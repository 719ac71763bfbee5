//! The error type of all server crates, with a variant for each supported OpenSearch exception.
//!
//! `Display` is exactly OpenSearch's reason text. [`Error::type_name`], [`Error::status`] and
//! [`Error::is_retryable`] decide how an error is reported and retried. The enum is serialized
//! between nodes and clusters, so the caller sees the original variant. Code never branches on
//! message text, and a background task goes by [`Error::class`].

mod constructors;
mod parts;
mod report;
#[cfg(test)]
mod tests;
mod wire;

pub use parts::{BlockReason, LedBy, ShardFailure};

use crate::ids::IndexUuid;
use parts::{block_reason, validation_reason};
use serde::{Deserialize, Serialize};

/// A `Result` whose error type defaults to `Error`.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The end of the message of [`Error::NothingWritten`].
const NOTHING_WRITTEN: &str = "; nothing was written";

/// The type of [`Error::FileHangs`].
const FILE_HANGS: &str = "file_unavailable_exception";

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
    /// An exception that no code needs to distinguish from others, such as the Java exceptions of
    /// scripts.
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
    /// A value outside the range of the structure that counts it
    /// (`array_index_out_of_bounds_exception`).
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
    #[error(
        "mapping set to {dynamic}, dynamic introduction of [{field}] within [{object}] is not allowed"
    )]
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
    /// A search failed without a shard failure (`search_phase_execution_exception` with an empty
    /// reason).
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
    /// A connection attempt failed (`connect_exception`). If it has a cause, the message includes
    /// the address.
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
    /// An error in the definition of a pipeline. It is rendered as `error`, with the place where it
    /// was found.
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
    /// A memory limit would be exceeded (`circuit_breaking_exception`). Transient: memory is
    /// released as other requests finish.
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
