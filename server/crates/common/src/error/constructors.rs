//! Shorthands that create an [`Error`].

use super::{BlockReason, Error, Result};

impl Error {
    /// Creates an [`Error::Named`] without a cause.
    pub fn named(name: &str, status: u16, reason: impl Into<String>) -> Self {
        Error::Named {
            name: name.to_owned(),
            status,
            reason: reason.into(),
            cause: None,
        }
    }

    /// [`Error::IllegalArgument`] without a cause.
    pub fn illegal_argument(reason: impl Into<String>) -> Self {
        Error::IllegalArgument {
            reason: reason.into(),
            cause: None,
        }
    }

    /// [`Error::Parsing`] without position or cause.
    pub fn parsing(reason: impl Into<String>) -> Self {
        Error::Parsing {
            reason: reason.into(),
            position: None,
            cause: None,
        }
    }

    /// [`Error::MapperParsing`] without a cause.
    pub fn mapper_parsing(reason: impl Into<String>) -> Self {
        Error::MapperParsing {
            reason: reason.into(),
            cause: None,
        }
    }

    /// [`Error::Parse`] without a cause.
    pub fn parse(reason: impl Into<String>) -> Self {
        Error::Parse {
            reason: reason.into(),
            cause: None,
        }
    }

    /// [`Error::ActionRequestValidation`] with one reason.
    pub fn invalid_request(reason: impl Into<String>) -> Self {
        Error::ActionRequestValidation {
            reasons: vec![reason.into()],
        }
    }

    /// [`Error::ConnectTransport`] without a cause.
    pub fn unreachable(reason: impl Into<String>) -> Self {
        Error::ConnectTransport {
            reason: reason.into(),
            cause: None,
        }
    }

    /// [`Error::ConnectTransport`] for a failed connection to `address`.
    pub fn no_connection(address: &str, why: &str) -> Self {
        let inner = Error::Connect {
            reason: why.to_owned(),
            cause: None,
        };
        let cause = Error::Connect {
            reason: format!("{why}: /{address}"),
            cause: Some(Box::new(inner)),
        };
        Error::ConnectTransport {
            reason: format!("[][{address}] connect_exception"),
            cause: Some(Box::new(cause)),
        }
    }

    /// Combines errors into one. Returns `Ok` if there are none.
    ///
    /// # Errors
    /// The first error, with any others as suppressed errors.
    pub fn all(errors: impl IntoIterator<Item = Error>) -> Result<()> {
        const SUPPRESSED_MAX: usize = 100;
        let mut errors = errors.into_iter();
        let Some(first) = errors.next() else {
            return Ok(());
        };
        // An error may be costly to make, such as one that looks for similar names.
        let suppressed: Vec<Error> = errors.take(SUPPRESSED_MAX).collect();
        Err(if suppressed.is_empty() {
            first
        } else {
            Error::Several {
                first: Box::new(first),
                suppressed,
            }
        })
    }

    /// [`Error::Internal`].
    pub fn internal(reason: impl Into<String>) -> Self {
        Error::Internal {
            reason: reason.into(),
        }
    }

    /// Returns the flood-stage block error for an index.
    pub fn disk_full_block(index: &str) -> Error {
        let block = BlockReason {
            id: 12,
            description:
                "disk usage exceeded flood-stage watermark, index has read-only-allow-delete block"
                    .into(),
            status_name: "TOO_MANY_REQUESTS".into(),
            leader: None,
        };
        Error::ClusterBlock {
            index: Some(index.to_owned()),
            blocks: vec![block],
            status: 429,
        }
    }
}

impl From<std::io::Error> for Error {
    fn from(error: std::io::Error) -> Self {
        let reason = error.to_string();
        match error.kind() {
            std::io::ErrorKind::StorageFull | std::io::ErrorKind::QuotaExceeded => {
                Error::DiskFull { reason }
            }
            _ => Error::Io { reason },
        }
    }
}
