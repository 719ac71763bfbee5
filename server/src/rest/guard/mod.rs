//! The permission check that every route passes.
