//! Why a run of a workflow is aborted. The text of a cause is only output: records store it, and
//! nothing decides by it.

use std::fmt;
use std::time::Duration;
use tandem_common::Error;
use tandem_common::units::format_time;

/// Why a run retreats.
#[derive(Debug, PartialEq)]
pub enum AbortCause {
    /// An attempt has failed with a permanent error.
    Failed(Error),
    /// A step has waited for longer than its request allows.
    TimedOut {
        /// The parameter of the request.
        parameter: &'static str,
        /// Its value.
        limit: Duration,
        /// What the step was waiting for, which may be empty.
        detail: String,
    },
    /// Attempts have failed for this long without progress, the last one with this error.
    Stalled(Duration, Error),
    /// The work could not start for this long, because of this blocker.
    NeverStarted(Duration, String),
    /// A disk that the run writes to has reached the flood stage.
    DiskFull,
    /// The new index differs from the old one. The text completes "the new index".
    VerificationFailed(String),
    /// A shard that only one node can fill has failed there.
    ShardFailed {
        /// The name of its index.
        index: String,
        /// What the node has reported.
        details: String,
    },
    /// Another cluster leads the index now.
    LeaderChanged,
}

impl AbortCause {
    /// Returns the cause as an error, for a record whose failure a request responds with.
    pub fn into_error(self) -> Error {
        match self {
            Self::Failed(error) => error,
            Self::TimedOut { .. } => Error::Timeout {
                reason: self.to_string(),
            },
            _ => Error::IllegalState {
                reason: self.to_string(),
            },
        }
    }
}

impl fmt::Display for AbortCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Failed(error) => write!(f, "{error}"),
            Self::TimedOut {
                parameter,
                limit,
                detail,
            } => {
                let colon = if detail.is_empty() { "" } else { ": " };
                write!(
                    f,
                    "[{parameter}] of [{}] has passed{colon}{detail}",
                    format_time(*limit)
                )
            }
            Self::Stalled(time, error) => write!(
                f,
                "it has made no progress for [{}]: {error}",
                format_time(*time)
            ),
            Self::NeverStarted(time, blocker) => write!(
                f,
                "it could not start for [{}]: {blocker}",
                format_time(*time)
            ),
            Self::DiskFull => f.write_str("a disk has reached the flood stage, and needs the room"),
            Self::VerificationFailed(difference) => {
                write!(f, "the verification has failed: the new index {difference}")
            }
            Self::ShardFailed { index, details } => {
                write!(f, "a shard of [{index}] cannot be made: {details}")
            }
            Self::LeaderChanged => {
                f.write_str("another cluster leads the index now; start the alter again there")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_gets_the_error_of_the_step_or_a_timeout() {
        let refused = Error::illegal_argument("refused");
        assert_eq!(AbortCause::Failed(refused.clone()).into_error(), refused);

        let late = AbortCause::TimedOut {
            parameter: "drain_timeout",
            limit: Duration::from_secs(5),
            detail: "lag".into(),
        };
        assert_eq!(
            late.into_error(),
            Error::Timeout {
                reason: "[drain_timeout] of [5s] has passed: lag".into()
            }
        );
    }
}
