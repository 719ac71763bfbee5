//! The class of an error: what went wrong, as far as a background task needs to know in order to
//! retry, pause or abort.
//!
//! A variant has its class here, and its HTTP status follows from that. An error that carries only
//! a status, such as the answer of an OpenSearch cluster, gets its class in
//! [`ErrorClass::from_status`].

use crate::Error;

/// What went wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorClass {
    /// The request is malformed, or does not fit the data.
    Invalid,
    /// The credentials are missing or wrong.
    Unauthenticated,
    /// A permission is missing, or a block applies.
    Forbidden,
    /// Something that the request names does not exist.
    NotFound,
    /// The server lacks the API.
    Unsupported,
    /// The request is too large.
    TooLarge,
    /// The request conflicts with the present state, or is refused for a reason that has no class
    /// of its own.
    Conflict,
    /// Memory, a queue or a disk is full.
    Overloaded,
    /// A shard or the cluster manager is not available.
    Unavailable,
    /// No usable answer has come in time, so the request may have been carried out.
    Unanswered,
    /// Any other failure, including that of a connection or a disk.
    Internal,
}

impl ErrorClass {
    /// Returns the class of an HTTP status. This is the boundary to other servers, and to errors
    /// that are sent by name.
    pub fn from_status(status: u16) -> Self {
        match status {
            400 => Self::Invalid,
            401 => Self::Unauthenticated,
            402 | 403 => Self::Forbidden,
            404 => Self::NotFound,
            405 => Self::Unsupported,
            413 => Self::TooLarge,
            429 => Self::Overloaded,
            503 => Self::Unavailable,
            502 | 504 => Self::Unanswered,
            ..500 => Self::Conflict,
            _ => Self::Internal,
        }
    }

    /// Whether the request was refused for a reason other than load, so that it is refused again
    /// until something is changed.
    pub fn is_refusal(self) -> bool {
        !matches!(
            self,
            Self::Overloaded | Self::Unavailable | Self::Unanswered | Self::Internal
        )
    }

    pub(crate) fn status(self) -> u16 {
        match self {
            Self::Invalid => 400,
            Self::Unauthenticated => 401,
            Self::Forbidden => 403,
            Self::NotFound => 404,
            Self::Unsupported => 405,
            Self::Conflict => 409,
            Self::TooLarge => 413,
            Self::Overloaded => 429,
            Self::Internal => 500,
            Self::Unavailable => 503,
            Self::Unanswered => 504,
        }
    }
}

impl Error {
    /// Returns what went wrong.
    pub fn class(&self) -> ErrorClass {
        match self {
            Error::IllegalArgument { .. }
            | Error::ActionRequestValidation { .. }
            | Error::Validation { .. }
            | Error::Parsing { .. }
            | Error::XContentParse { .. }
            | Error::Script { .. }
            | Error::ScriptFailed(_)
            | Error::Thrown { .. }
            | Error::JsonParse { .. }
            | Error::NamedObjectNotFound { .. }
            | Error::QuerySyntax { .. }
            | Error::TooManyClauses { .. }
            | Error::JsonEof { .. }
            | Error::NotXContent { .. }
            | Error::Parse { .. }
            | Error::InputCoercion { .. }
            | Error::StreamConstraints { .. }
            | Error::MapperParsing { .. }
            | Error::StrictDynamicMapping { .. }
            | Error::ResourceAlreadyExists { .. }
            | Error::AlreadyExists { .. }
            | Error::InvalidIndexName { .. }
            | Error::InvalidIndexTemplate { .. }
            | Error::InvalidAliasName { .. }
            | Error::AliasIsIndex { .. }
            | Error::IndexClosed { .. }
            | Error::RoutingMissing { .. }
            | Error::DocumentSourceMissing { .. }
            | Error::QueryShard { .. }
            | Error::Settings { .. }
            | Error::NumberFormat { .. }
            | Error::DateTimeParse { .. }
            | Error::DateTime { .. }
            | Error::AggregationExecution { .. }
            | Error::ArrayIndexOutOfBounds { .. }
            | Error::AggregationInitialization { .. } => ErrorClass::Invalid,
            Error::Forbidden { .. } => ErrorClass::Forbidden,
            Error::IndexNotFound { .. }
            | Error::IndexNotFoundBecause { .. }
            | Error::IndexNotFoundForWrite { .. }
            | Error::ShardNotFound { .. }
            | Error::AliasesNotFound { .. }
            | Error::IndexTemplateMissing { .. }
            | Error::DocumentMissing { .. }
            | Error::ResourceNotFound { .. }
            | Error::NoSuchRemoteCluster { .. }
            | Error::RetentionLeaseNotFound { .. } => ErrorClass::NotFound,
            Error::VersionConflict { .. } => ErrorClass::Conflict,
            Error::ContentTooLong { .. } => ErrorClass::TooLarge,
            Error::Rejected { .. } | Error::CircuitBreaking { .. } | Error::DiskFull { .. } => {
                ErrorClass::Overloaded
            }
            // These carry a status, or wrap errors that may.
            Error::ClusterBlock { .. }
            | Error::Named { .. }
            | Error::SearchPhaseFailed { .. }
            | Error::Several { .. }
            | Error::InProcessor { .. }
            | Error::SearchPhaseExecution { .. } => ErrorClass::from_status(self.status()),
            Error::ShardNotReady { .. }
            | Error::NoShardAvailable { .. }
            | Error::UnavailableShards { .. }
            | Error::NothingWritten { .. }
            | Error::ClusterManagerNotDiscovered { .. }
            | Error::FileHangs { .. }
            | Error::TooManyBuckets { .. } => ErrorClass::Unavailable,
            Error::Timeout { .. } => ErrorClass::Unanswered,
            Error::ConnectTransport { .. }
            | Error::Connect { .. }
            | Error::NoSuchNode { .. }
            | Error::TaskCancelled { .. }
            | Error::RetentionLeaseAlreadyExists { .. }
            | Error::RetentionLeaseInvalid { .. }
            | Error::HistoryNotAvailable { .. }
            | Error::HistoryMismatch { .. }
            | Error::IllegalState { .. }
            | Error::Search { .. }
            | Error::TooManyNestedClauses { .. }
            | Error::UnsupportedOperation { .. }
            | Error::Replication { .. }
            | Error::FollowRuleExists { .. }
            | Error::Io { .. }
            | Error::Corrupt { .. }
            | Error::Internal { .. } => ErrorClass::Internal,
        }
    }

    /// Whether a retry cannot help: the request is refused for a reason other than load, or two
    /// histories have diverged.
    pub fn is_permanent(&self) -> bool {
        self.class().is_refusal()
            || matches!(
                self,
                Error::HistoryMismatch { .. } | Error::HistoryNotAvailable { .. }
            )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ErrorKind;

    #[test]
    fn only_refusals_and_diverged_histories_are_permanent() {
        let answered = |status| Error::named("status_exception", status, "");
        let wrapped = |error| Error::Several {
            first: Box::new(error),
            suppressed: Vec::new(),
        };
        for (error, class, status, is_permanent) in [
            (Error::illegal_argument(""), ErrorClass::Invalid, 400, true),
            (
                Error::IndexNotFound { index: "i".into() },
                ErrorClass::NotFound,
                404,
                true,
            ),
            (
                Error::HistoryMismatch {
                    seq_no: 1,
                    detail: String::new(),
                },
                ErrorClass::Internal,
                500,
                true,
            ),
            (
                ErrorKind::ChangesGone.because(""),
                ErrorClass::Conflict,
                410,
                true,
            ),
            (
                wrapped(answered(401)),
                ErrorClass::Unauthenticated,
                401,
                true,
            ),
            (
                Error::DiskFull {
                    reason: String::new(),
                },
                ErrorClass::Overloaded,
                429,
                false,
            ),
            (
                Error::disk_full_block("i"),
                ErrorClass::Overloaded,
                429,
                false,
            ),
            (
                Error::Timeout {
                    reason: String::new(),
                },
                ErrorClass::Unanswered,
                504,
                false,
            ),
            (answered(502), ErrorClass::Unanswered, 502, false),
            (Error::unreachable(""), ErrorClass::Internal, 500, false),
        ] {
            assert_eq!(
                (error.class(), error.status(), error.is_permanent()),
                (class, status, is_permanent),
                "{error:?}"
            );
        }
    }
}
