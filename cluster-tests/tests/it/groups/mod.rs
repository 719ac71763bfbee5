//! Replication groups and moments.
