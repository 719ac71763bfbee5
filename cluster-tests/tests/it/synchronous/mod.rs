//! Synchronous followers.
