//! Ingest pipelines.

/// Ingest pipelines.
#[derive(Default)]
pub struct IngestService {}
