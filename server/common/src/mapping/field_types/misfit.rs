//! The error for a value that is invalid for its field.

use crate::error::Error;

/// The cause, and the details of the error message that differ between field types.
#[derive(Debug)]
pub(in crate::mapping) struct Misfit {
    pub(in crate::mapping) cause: Box<Error>,
    /// The preview to show instead of the whole value.
    pub(in crate::mapping) shown: Option<String>,
    /// Whether `ignore_malformed` applies.
    pub(in crate::mapping) ignorable: bool,
}

impl From<Error> for Misfit {
    fn from(cause: Error) -> Self {
        Misfit { cause: Box::new(cause), shown: None, ignorable: true }
    }
}

impl Misfit {
    /// Creates an error that `ignore_malformed` does not suppress.
    pub(in crate::mapping) fn grave(cause: Error) -> Self {
        Misfit { cause: Box::new(cause), shown: None, ignorable: false }
    }

    /// Sets the preview to show instead of the whole value.
    pub(in crate::mapping) fn showing(self, shown: impl Into<String>) -> Self {
        Misfit { shown: Some(shown.into()), ..self }
    }
}
