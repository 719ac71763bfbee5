//! reindex.
