//! What an [`Error`] tells its receiver: OpenSearch's type, status, cause and details, and whether
//! a retry may help.

use super::{Error, FILE_HANGS};

impl Error {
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
            Error::IndexNotFound { .. }
            | Error::IndexNotFoundBecause { .. }
            | Error::IndexNotFoundForWrite { .. } => "index_not_found_exception",
            Error::ShardNotFound { .. } => "shard_not_found_exception",
            Error::ResourceAlreadyExists { .. } | Error::AlreadyExists { .. } => {
                "resource_already_exists_exception"
            }
            Error::InvalidIndexName { .. } => "invalid_index_name_exception",
            Error::InvalidIndexTemplate { .. } => "invalid_index_template_exception",
            Error::IndexTemplateMissing { .. } => "index_template_missing_exception",
            Error::InvalidAliasName { .. } | Error::AliasIsIndex { .. } => {
                "invalid_alias_name_exception"
            }
            Error::AliasesNotFound { .. } => "aliases_not_found_exception",
            Error::IndexClosed { .. } => "index_closed_exception",
            Error::DocumentMissing { .. } => "document_missing_exception",
            Error::DocumentSourceMissing { .. } => "document_source_missing_exception",
            Error::VersionConflict { .. } => "version_conflict_engine_exception",
            Error::RoutingMissing { .. } => "routing_missing_exception",
            Error::SearchPhaseExecution { .. } | Error::SearchPhaseFailed { .. } => {
                "search_phase_execution_exception"
            }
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
            Error::Several { first, .. } | Error::InProcessor { error: first, .. } => {
                first.type_name()
            }
            Error::RetentionLeaseNotFound { .. } => "retention_lease_not_found_exception",
            Error::RetentionLeaseAlreadyExists { .. } => "retention_lease_already_exists_exception",
            Error::RetentionLeaseInvalid { .. } => {
                "retention_lease_invalid_retaining_seq_no_exception"
            }
            Error::HistoryNotAvailable { .. } => "missing_history_operations_exception",
            Error::HistoryMismatch { .. } => "history_mismatch_exception",
            Error::ShardNotReady { .. } => "illegal_index_shard_state_exception",
            Error::NoShardAvailable { .. } => "no_shard_available_action_exception",
            Error::UnavailableShards { .. } | Error::NothingWritten { .. } => {
                "unavailable_shards_exception"
            }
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
            Error::SearchPhaseFailed { cause, .. }
            | Error::Several { first: cause, .. }
            | Error::InProcessor { error: cause, .. } => cause.status(),
            Error::SearchPhaseExecution { failures, .. } => failures
                .iter()
                .map(|f| f.reason.status())
                .max()
                .unwrap_or(503),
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

    /// Whether the shard copy was missing, not ready or unreachable. Another copy may be available
    /// by now.
    pub fn is_absence(&self) -> bool {
        matches!(
            self,
            Error::ShardNotReady { .. } | Error::ConnectTransport { .. }
        )
    }

    /// Whether the peer was unreachable or timed out.
    pub fn is_unreachable_or_timeout(&self) -> bool {
        matches!(self, Error::ConnectTransport { .. } | Error::Timeout { .. })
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
            Error::Script { cause, .. }
            | Error::SearchPhaseFailed { cause, .. }
            | Error::FollowRuleExists { cause } => Some(cause),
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

    /// Returns the fields other than type and reason, in OpenSearch's order (`index`, `index_uuid`,
    /// `shard`, `resource.id`, …).
    pub fn details(&self) -> Vec<(&'static str, serde_json::Value)> {
        match self {
            Error::IndexNotFoundBecause { index, .. } => vec![
                ("index", index.as_str().into()),
                ("index_uuid", "_na_".into()),
            ],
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
                vec![
                    ("index", index.as_str().into()),
                    ("shard", shard.to_string().into()),
                    ("index_uuid", uuid.as_str().into()),
                ]
            }
            Error::ResourceAlreadyExists { index, uuid }
            | Error::AliasIsIndex { name: index, uuid } => {
                vec![
                    ("index", index.as_str().into()),
                    ("index_uuid", uuid.as_str().into()),
                ]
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
                leaders
                    .map(|leader| {
                        (
                            "tandem",
                            serde_json::Value::from_iter([("leader", leader.cluster.as_str())]),
                        )
                    })
                    .collect()
            }
            Error::ScriptFailed(failure) => failure.details(),
            Error::Script { script, .. } => {
                vec![
                    ("script_stack", vec![script.as_str()].into()),
                    ("script", script.as_str().into()),
                    ("lang", "painless".into()),
                ]
            }
            Error::TooManyBuckets { limit, .. } => vec![("max_buckets", (*limit).into())],
            Error::NoSuchNode { node } => vec![("node_id", node.as_str().into())],
            Error::InvalidIndexName { name, .. } => vec![
                ("index", name.as_str().into()),
                ("index_uuid", "_na_".into()),
            ],
            Error::IndexClosed { index, uuid } | Error::QueryShard { index, uuid, .. } => {
                vec![
                    ("index", index.as_str().into()),
                    ("index_uuid", uuid.as_str().into()),
                ]
            }
            Error::DocumentMissing {
                index, uuid, shard, ..
            }
            | Error::DocumentSourceMissing {
                index, uuid, shard, ..
            }
            | Error::VersionConflict {
                index, uuid, shard, ..
            } => {
                vec![
                    ("index", index.as_str().into()),
                    ("shard", shard.to_string().into()),
                    ("index_uuid", uuid.as_str().into()),
                ]
            }
            Error::RoutingMissing { index, .. } => vec![
                ("index", index.as_str().into()),
                ("index_uuid", "_na_".into()),
            ],
            Error::SearchPhaseFailed { phase, .. } => {
                vec![
                    ("phase", phase.as_str().into()),
                    ("grouped", true.into()),
                    ("failed_shards", serde_json::Value::Array(Vec::new())),
                ]
            }
            Error::CircuitBreaking {
                bytes_wanted,
                bytes_limit,
                ..
            } => {
                vec![
                    ("bytes_wanted", (*bytes_wanted).into()),
                    ("bytes_limit", (*bytes_limit).into()),
                    ("durability", "TRANSIENT".into()),
                ]
            }
            Error::Several { first, .. } => first.details(),
            Error::InProcessor {
                error,
                processor_type,
                tag,
                property,
            } => {
                let place = [
                    ("processor_type", processor_type),
                    ("processor_tag", tag),
                    ("property_name", property),
                ];
                let known = place.into_iter().filter_map(|(key, value)| {
                    Some((key, serde_json::Value::from(value.as_deref()?)))
                });
                known.chain(error.details()).collect()
            }
            Error::Parsing {
                position: Some((line, column)),
                ..
            } => vec![("line", (*line).into()), ("col", (*column).into())],
            _ => Vec::new(),
        }
    }
}
