//! Tests for the kind of an error. They go by OpenSearch's name, because one kind can arrive as its
//! own variant or as [`Error::Named`], from another node or over REST.

use crate::Error;

/// The errors of Tandem's own that code tells apart. They are an [`Error::Named`], which earlier
/// releases can read.
#[derive(Clone, Copy, Debug)]
pub enum ErrorKind {
    /// The cluster manager does not count the caller as a member.
    NotAMember,
    /// A leader has not consented to a switchover.
    SwitchoverNotAllowed,
    /// One cluster has given a switchover up. It ends the other's half at any step.
    SwitchoverGivenUp,
    /// A cluster has no connection that reaches the other.
    MissingConnection,
    /// The user of the command line has not confirmed a plan.
    NotConfirmed,
    /// No retry will make a REST leader followable. It pauses the index.
    CannotFollow,
    /// A position in the changes of an index cannot be continued.
    ChangesGone,
    /// The target of a push cannot take it. It pauses the push.
    PushRefused,
    /// A node has no route for a request of the command line.
    UnknownRoute,
    /// An online reindex has replaced the index that a request was routed to. Nothing was written.
    IndexAltered,
    /// A leader cluster has lost a state that its follower has taken metadata from.
    LeaderRolledBack,
    /// A shard task has found that its leader index was restored from a snapshot. It pauses the
    /// index.
    LeaderRestored,
    /// A step of a migration cannot succeed. It aborts a phase that can be undone.
    MigrationFailed,
    /// The new index of an online reindex refuses too many documents. It aborts the run.
    TooManyRefused,
    /// A write was retried, and its answer is not known. The status is one that the official
    /// clients do not retry by themselves.
    OutcomeUnknown,
}

impl ErrorKind {
    /// Creates an error of this kind.
    pub fn because(self, reason: impl Into<String>) -> Error {
        let (name, status) = self.name_and_status();
        Error::named(name, status, reason)
    }

    /// Creates an error of this kind with a cause.
    pub fn caused_by(self, reason: String, cause: Option<Error>) -> Error {
        let (name, status) = self.name_and_status();
        Error::Named {
            name: name.to_owned(),
            status,
            reason,
            cause: cause.map(Box::new),
        }
    }

    fn name_and_status(self) -> (&'static str, u16) {
        match self {
            Self::NotAMember => ("not_a_member_exception", 503),
            Self::SwitchoverNotAllowed => ("switchover_not_allowed_exception", 403),
            Self::SwitchoverGivenUp => ("switchover_given_up_exception", 409),
            Self::MissingConnection => ("missing_connection_exception", 400),
            Self::NotConfirmed => ("not_confirmed_exception", 400),
            Self::CannotFollow => ("cannot_follow_exception", 400),
            Self::IndexAltered => ("index_altered_exception", 503),
            Self::ChangesGone => ("changes_gone_exception", 410),
            Self::PushRefused => ("push_refused_exception", 400),
            Self::LeaderRolledBack => ("metadata_history_mismatch_exception", 400),
            Self::LeaderRestored => ("leader_restored_exception", 400),
            Self::MigrationFailed => ("migration_exception", 400),
            Self::TooManyRefused => ("too_many_refused_exception", 400),
            Self::OutcomeUnknown => ("outcome_unknown_exception", 500),
            Self::UnknownRoute => ("unknown_route_exception", 400),
        }
    }
}

impl Error {
    /// Whether the error is of this kind.
    pub fn is(&self, kind: ErrorKind) -> bool {
        self.type_name() == kind.name_and_status().0
    }

    /// Whether the caller was not authenticated or lacks a permission.
    pub fn is_security_refusal(&self) -> bool {
        self.type_name() == "security_exception"
    }

    /// Returns the reason with which `cluster` refuses a revoked one.
    pub fn revocation_reason(cluster: &str) -> String {
        format!(
            "cluster [{cluster}] has revoked the caller, which was replaced or removed from its pair"
        )
    }

    /// Whether `cluster` has revoked the caller. This goes by the reason, because earlier releases
    /// pause only on a `security_exception`.
    pub fn is_revocation_by(&self, cluster: &str) -> bool {
        self.to_string()
            .ends_with(&Self::revocation_reason(cluster))
    }

    /// Whether time ran out, whether or not a retry is allowed.
    pub fn is_timeout(&self) -> bool {
        self.type_name() == "timeout_exception"
    }

    /// Whether a document or a definition was changed concurrently.
    pub fn is_version_conflict(&self) -> bool {
        self.type_name() == "version_conflict_engine_exception"
    }

    /// Whether the error is little more than a status, such as one that another server has answered
    /// with.
    pub fn is_status(&self) -> bool {
        self.type_name() == "status_exception"
    }

    /// Whether an index does not exist.
    pub fn is_missing_index(&self) -> bool {
        self.type_name() == "index_not_found_exception"
    }

    /// Whether no connection has the alias that was asked for.
    pub fn is_unknown_remote(&self) -> bool {
        self.type_name() == "no_such_remote_cluster_exception"
    }

    /// Whether a snapshot does not exist.
    pub fn is_missing_snapshot(&self) -> bool {
        self.type_name() == "snapshot_missing_exception"
    }

    /// Whether another snapshot operation is in the way.
    pub fn is_concurrent_snapshot(&self) -> bool {
        self.type_name() == "concurrent_snapshot_execution_exception"
    }

    /// Whether what was to be created exists.
    pub fn is_already_existing(&self) -> bool {
        self.type_name() == "resource_already_exists_exception"
    }

    /// Whether a resource other than an index does not exist.
    pub fn is_resource_not_found(&self) -> bool {
        self.type_name() == "resource_not_found_exception"
    }
}
