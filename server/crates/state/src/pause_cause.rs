//! Why a follower or a group is paused.
//!
//! Whoever decides on a pause states its cause, and the cluster state stores it from
//! [`feature_level::PAUSE_CAUSES`] on. Code decides by that cause.
//!
//! The reason beside it is text in the form of OpenSearch's replication plugin. Release 0.13 stores
//! nothing else and finds the cause in it, so [`PauseCause::reason`] must keep writing that form.

use serde::{Deserialize, Serialize};
use tandem_common::{Error, ErrorKind, feature_level};

/// How the reason of an automatic pause begins.
pub const AUTOMATIC: &str = "AutoPaused: ";
/// How the reason of [`PauseCause::Lacking`] begins.
const LACKS: &str = "AutoPaused: this cluster lacks what the index needs: ";
/// A part of the reason of [`PauseCause::LeaderPutBack`].
pub const PUT_BACK: &str = "was put back to an older state";
/// A part of the reason of [`PauseCause::LeaderRestored`].
pub const RESTORED: &str = "restored from a snapshot";

/// What a pause calls for. It is stored by name, so a new variant needs a feature level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PauseCause {
    /// A user has asked for it, or for something that entails it.
    Requested,
    /// This cluster lacks something that a member of a group needs. It resumes by itself when that
    /// is there.
    Lacking,
    /// The leader has lost what the follower has, which may be the only copy of it.
    HistoryLost,
    /// The leader index is gone, or was made anew.
    LeaderMissing,
    /// The leader index was restored from a snapshot.
    LeaderRestored,
    /// The leader cluster was put back to an older state.
    LeaderPutBack,
    /// The leader index is closed.
    LeaderClosed,
    /// The retention lease has expired.
    LeaseExpired,
    /// A role of the replication lacks a permission.
    PermissionMissing,
    /// The connection to the leader was removed.
    ConnectionMissing,
    /// The leader does not allow this cluster to follow.
    NotAllowed,
    /// Any other failure, or a cancelled task.
    Other,
}

/// What marks each cause in a reason, mostly the Java class of an error. The first that is found
/// counts.
const MARKS: [(&str, PauseCause); 10] = [
    (LACKS, PauseCause::Lacking),
    ("HistoryMismatchException", PauseCause::HistoryLost),
    ("IndexNotFoundException", PauseCause::LeaderMissing),
    (RESTORED, PauseCause::LeaderRestored),
    (PUT_BACK, PauseCause::LeaderPutBack),
    ("RetentionLeaseNotFoundException", PauseCause::LeaseExpired),
    ("OpenSearchSecurityException", PauseCause::PermissionMissing),
    ("IndexClosedException", PauseCause::LeaderClosed),
    (
        "NoSuchRemoteClusterException",
        PauseCause::ConnectionMissing,
    ),
    ("OpenSearchStatusException", PauseCause::NotAllowed),
];

impl PauseCause {
    /// Whether the follower can only go on by giving up what its leader does not have.
    pub fn needs_forced_resume(self) -> bool {
        matches!(
            self,
            Self::LeaderMissing | Self::LeaderRestored | Self::HistoryLost | Self::LeaderPutBack
        )
    }

    /// Returns what an operator does about such a pause.
    pub fn advice(self) -> &'static str {
        match self {
            Self::LeaderMissing => {
                "The leader index is gone or was made anew. Promote this copy to keep it, or take the new one."
            }
            Self::LeaderRestored => {
                "The leader index was restored. Promote this copy to keep the newer documents, or take the leader's."
            }
            Self::HistoryLost | Self::LeaderPutBack => {
                "The leader has lost writes. Promote this copy to keep them, or take the leader's state."
            }
            Self::LeaseExpired => {
                "Its retention lease has expired. Resume it; if that is refused, add --force."
            }
            Self::PermissionMissing => "Grant its role the permission again, and resume it.",
            Self::LeaderClosed => "Open the leader index, and resume it.",
            Self::ConnectionMissing => {
                "Add the connection again with `tandem remote add`, and resume it."
            }
            Self::NotAllowed => {
                "Allow this cluster in plugins.replication.leader.allowed_followers of the leader, and resume it."
            }
            Self::Lacking => "Give this cluster what it lacks, and resume it.",
            Self::Requested | Self::Other => {
                "Resume it before its retention lease at the leader expires."
            }
        }
    }

    /// Returns the cause of the pause that a permanent error of a shard leads to.
    pub fn from_error(error: &Error) -> Self {
        match error {
            Error::HistoryMismatch { .. } => Self::HistoryLost,
            Error::RetentionLeaseNotFound { .. } => Self::LeaseExpired,
            Error::IndexClosed { .. } => Self::LeaderClosed,
            _ if error.is(ErrorKind::LeaderRolledBack) => Self::HistoryLost,
            _ if error.is(ErrorKind::LeaderRestored) => Self::LeaderRestored,
            _ if error.is_missing_index() => Self::LeaderMissing,
            _ if error.is_unknown_remote() => Self::ConnectionMissing,
            _ if error.is_security_refusal() => Self::PermissionMissing,
            _ if error.is_status() => Self::NotAllowed,
            _ => Self::Other,
        }
    }

    /// Returns the reason to store for an automatic pause. Release 0.13 reads it as this cause,
    /// however `message` is worded.
    pub fn reason(self, message: &str) -> String {
        let reason = format!("{AUTOMATIC}{message}");
        if Self::stored_or_parsed(None, &reason) == self {
            return reason;
        }

        // The message lacks the mark of this cause, or quotes that of another. In capitals, a
        // quoted mark stays legible and does not count.
        let message = MARKS.iter().fold(message.to_owned(), |message, (mark, _)| {
            message.replace(mark, &mark.to_uppercase())
        });
        match MARKS.iter().find(|(_, cause)| *cause == self) {
            Some((LACKS, _)) => format!("{LACKS}{message}"),
            Some((mark, _)) => format!("{AUTOMATIC}{message} ({mark})"),
            None => format!("{AUTOMATIC}{message}"),
        }
    }

    /// Returns what a cluster at this feature level stores. Its nodes of release 0.13 ignore the
    /// cause in a command, and all nodes must reach the same state.
    pub(crate) fn stored_at(self, level: u32) -> Option<Self> {
        (level >= feature_level::PAUSE_CAUSES).then_some(self)
    }

    /// Returns the cause of a pause: the `stored` one, or else the one that its reason names.
    ///
    /// This is the only place that turns the text into a cause. A pause has no stored cause if it
    /// was committed below [`feature_level::PAUSE_CAUSES`], and a client gets none from `_status`.
    /// `apply` depends on the result, so it must never change.
    pub fn stored_or_parsed(stored: Option<Self>, reason: &str) -> Self {
        if let Some(cause) = stored {
            return cause;
        }
        if !reason.starts_with(AUTOMATIC) {
            return Self::Requested;
        }
        MARKS
            .iter()
            .find(|(mark, _)| reason.contains(mark))
            .map_or(Self::Other, |(_, cause)| *cause)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_wording_of_a_message_changes_the_cause() {
        let messages = MARKS.iter().map(|(mark, _)| *mark).chain(["", "reworded"]);
        for message in messages {
            for cause in MARKS
                .iter()
                .map(|(_, cause)| *cause)
                .chain([PauseCause::Other])
            {
                assert_eq!(
                    PauseCause::stored_or_parsed(None, &cause.reason(message)),
                    cause,
                    "{message}"
                );
            }
        }
        assert_eq!(
            PauseCause::Lacking.reason("a file"),
            "AutoPaused: this cluster lacks what the index needs: a file"
        );
    }

    #[test]
    fn the_reasons_that_the_release_before_stores_have_their_causes() {
        let failed =
            |class: &str, error: &str| format!("AutoPaused:  + [[f][0] - {class} - \"{error}\"], ");
        for (reason, cause) in [
            (
                "after a HistoryMismatchException".to_owned(),
                PauseCause::Requested,
            ),
            (
                "AutoPaused: Index replication task was cancelled by user".to_owned(),
                PauseCause::Other,
            ),
            (
                "AutoPaused: this cluster lacks what the index needs: a file".to_owned(),
                PauseCause::Lacking,
            ),
            (
                "AutoPaused: cluster [a] was put back to an older state: it lacks version [7]"
                    .to_owned(),
                PauseCause::LeaderPutBack,
            ),
            (
                failed(
                    "HistoryMismatchException",
                    "it was put back to an older state",
                ),
                PauseCause::HistoryLost,
            ),
            (
                failed(
                    "MetadataHistoryMismatchException",
                    "cluster [a] was put back to an older state",
                ),
                PauseCause::HistoryLost,
            ),
            (
                failed(
                    "java.lang.IllegalArgumentException",
                    "The leader of f was restored from a snapshot.",
                ),
                PauseCause::LeaderRestored,
            ),
            (
                failed(
                    "org.opensearch.index.IndexNotFoundException",
                    "no such index [l]",
                ),
                PauseCause::LeaderMissing,
            ),
        ] {
            assert_eq!(
                PauseCause::stored_or_parsed(None, &reason),
                cause,
                "{reason}"
            );
        }
    }
}
