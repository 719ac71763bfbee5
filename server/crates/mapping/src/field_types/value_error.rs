//! The error for a value that is invalid for its field.

use tandem_common::error::Error;

/// The cause, and the details of the error message that differ between field types.
#[derive(Debug)]
pub(crate) struct ValueError {
    pub(crate) cause: Box<Error>,
    /// The preview to show instead of the whole value.
    pub(crate) shown: Option<String>,
    /// Whether `ignore_malformed` applies.
    pub(crate) ignorable: bool,
}

impl From<Error> for ValueError {
    fn from(cause: Error) -> Self {
        ValueError {
            cause: Box::new(cause),
            shown: None,
            ignorable: true,
        }
    }
}

impl ValueError {
    /// Creates an error that `ignore_malformed` does not suppress.
    pub(crate) fn grave(cause: Error) -> Self {
        ValueError {
            cause: Box::new(cause),
            shown: None,
            ignorable: false,
        }
    }

    /// Sets the preview to show instead of the whole value.
    pub(crate) fn showing(self, shown: impl Into<String>) -> Self {
        ValueError {
            shown: Some(shown.into()),
            ..self
        }
    }
}
