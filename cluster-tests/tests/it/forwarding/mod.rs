//! Forwarded writes.
