//! How the shards of a follower and of a push are retried.
//!
//! Credentials and rights may be mended on the other side, and a missing connection by a restart of
//! this node. So both retry most of the refusals that would pause the follower of a Tandem cluster.

use std::time::Duration;
use tandem_common::{Error, ErrorClass, ErrorKind};
use tandem_following::shard_loop::Retries;

/// A follower pauses only if its leader index is gone or cannot be followed. Any other error only
/// makes the lag grow.
pub(crate) const FOLLOWER: Retries = Retries {
    first: Duration::from_millis(100),
    longest: Duration::from_secs(5),
    spread: Duration::from_millis(100),
    also_retries: |error| {
        !matches!(error, Error::IndexNotFound { .. }) && !error.is(ErrorKind::CannotFollow)
    },
};

/// A push pauses if its target or its changes are gone, or the target refuses what it is sent.
pub(crate) const PUSH: Retries = Retries {
    also_retries: |error| !stops_push(error),
    ..FOLLOWER
};

fn stops_push(error: &Error) -> bool {
    let is_refused = error.is_status()
        && matches!(
            error.class(),
            ErrorClass::Invalid
                | ErrorClass::NotFound
                | ErrorClass::Unsupported
                | ErrorClass::TooLarge
        );
    is_refused
        || error.is_missing_index()
        || error.is(ErrorKind::PushRefused)
        || error.is(ErrorKind::ChangesGone)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_following::shard_loop::OnError;

    #[test]
    fn what_the_other_side_can_mend_pauses_neither_a_follower_nor_a_push() {
        let status = |status| Error::named("status_exception", status, "");
        for (error, follower, push) in [
            (Error::IndexNotFound { index: "l".into() }, true, true),
            (ErrorKind::CannotFollow.because(""), true, false),
            (ErrorKind::PushRefused.because(""), false, true),
            (ErrorKind::ChangesGone.because(""), false, true),
            (status(413), false, true),
            (status(401), false, false),
            (status(429), false, false),
            (status(503), false, false),
            (
                Error::NoSuchRemoteCluster {
                    alias: "old".into(),
                },
                false,
                false,
            ),
            (Error::unreachable(""), false, false),
        ] {
            assert_eq!(
                [FOLLOWER, PUSH].map(|retries| retries.on_error(&error) == OnError::Pause),
                [follower, push],
                "{error:?}"
            );
        }
    }
}
