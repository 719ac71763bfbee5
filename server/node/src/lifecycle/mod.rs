//! Lifecycle.

/// Starts it.
pub(crate) fn start(_services: &crate::ccr::CcrServices) {}
