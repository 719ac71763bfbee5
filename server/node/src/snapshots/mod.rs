//! Snapshot repositories.

/// Snapshot repositories.
#[derive(Default)]
pub struct Repositories {}
