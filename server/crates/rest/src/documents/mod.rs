//! The document APIs.

pub(crate) mod bulk;
pub(crate) mod document;
pub(crate) mod get;
pub(crate) mod term_vectors;
pub(crate) mod update;
