//! Why a push is paused. The cluster state holds only the reason, so its beginning is a stored
//! word, which only this file reads.

use tandem_state::push::Push;

/// The cause of a pause that code tells apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PushPause {
    /// The push is put, and waits for the promotion of its index.
    NotBegun,
    /// An operator has paused it.
    Requested,
    /// Another client has written to the target.
    OtherWriter,
}

impl PushPause {
    /// Returns the cause of the pause of a push; `None` if it runs, or has failed in another way.
    /// Pure.
    pub(super) fn stored_in(push: &Push) -> Option<Self> {
        Self::from_reason(push.paused.as_deref()?)
    }

    /// Returns the reason to store, to which details may be appended. Earlier releases have stored
    /// these words, so they never change.
    pub(super) fn reason(self) -> &'static str {
        match self {
            Self::NotBegun => "it waits for the promotion of the index",
            Self::Requested => "User initiated",
            Self::OtherWriter => "another client has written to",
        }
    }

    fn from_reason(reason: &str) -> Option<Self> {
        [Self::NotBegun, Self::Requested, Self::OtherWriter]
            .into_iter()
            .find(|cause| reason.starts_with(cause.reason()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reasons_that_earlier_releases_store_have_their_causes() {
        for (reason, cause) in [
            (
                "it waits for the promotion of the index",
                Some(PushPause::NotBegun),
            ),
            ("User initiated", Some(PushPause::Requested)),
            (
                "another client has written to [logs][0], at least [2] times",
                Some(PushPause::OtherWriter),
            ),
            (
                "the remote cluster answered [400] another client has written to it",
                None,
            ),
        ] {
            assert_eq!(PushPause::from_reason(reason), cause, "{reason}");
        }
    }
}
