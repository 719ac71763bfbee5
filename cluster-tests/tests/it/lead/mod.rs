//! Automatic failover.
