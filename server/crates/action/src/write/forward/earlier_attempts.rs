//! Chooses the error of a write that failed several times, so that it never says "not applied" when
//! an earlier attempt may have been.

use tandem_common::{Error, ErrorKind};

/// The error of earlier attempts of one write that may have been applied.
#[derive(Debug, Default)]
pub(super) struct EarlierAttempts {
    error: Option<Error>,
}

impl EarlierAttempts {
    /// Records the error of an attempt that may have reached a primary. If every attempt fails with
    /// the same error, it is kept unchanged.
    pub(super) fn note(&mut self, error: Error) {
        self.error = Some(match self.error.take() {
            Some(earlier) if earlier != error => unknown(error),
            _ => error,
        });
    }

    /// The error to return if no further attempt is made; `None` if nothing was sent.
    pub(super) fn error(&self) -> Option<Error> {
        self.error.clone()
    }

    /// Returns the error for the client, given that of the last attempt.
    pub(super) fn settle(self, last: Error, was_sent: bool) -> Error {
        // The primary judges a document only after it has recalled the earlier attempts. A missing
        // index stops a retry before that.
        let lacks_index = matches!(
            last,
            Error::IndexNotFound { .. } | Error::IndexClosed { .. }
        );
        let is_conclusive = matches!(last.status(), 400 | 404 | 409) && !lacks_index;
        match self.error {
            Some(earlier) if !is_conclusive && !was_sent => earlier,
            Some(earlier) if !is_conclusive && earlier != last => unknown(last),
            _ => last,
        }
    }
}

/// The error of a write whose outcome is unknown.
fn unknown(cause: Error) -> Error {
    match cause {
        Error::Timeout { .. } => cause,
        _ if cause.is(ErrorKind::OutcomeUnknown) => cause,
        _ => Error::Timeout {
            reason: format!(
                "an earlier attempt of the write may have been applied; the last one failed: {cause}"
            ),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_passed_on_only_if_no_earlier_attempt_may_have_written() {
        let of = |status: u16| {
            if status == 504 {
                Error::Timeout {
                    reason: "lost".into(),
                }
            } else {
                Error::named("refusal", status, "no")
            }
        };
        let table: [(&[u16], u16, bool, u16); 8] = [
            (&[], 403, true, 403),
            (&[], 503, false, 503),
            (&[503, 503], 503, true, 503),
            (&[504, 503], 503, true, 504),
            (&[504], 503, false, 504),
            (&[504], 429, true, 504),
            (&[504], 409, true, 409),
            (&[504], 404, false, 404),
        ];
        for (earlier, last, was_sent, expected) in table {
            let mut doubt = EarlierAttempts::default();
            earlier.iter().for_each(|status| doubt.note(of(*status)));
            assert_eq!(
                doubt.settle(of(last), was_sent).status(),
                expected,
                "{earlier:?}, then {last}"
            );
        }
    }
}
