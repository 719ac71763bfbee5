//! Data streams and rollover.

pub mod data_streams;
pub mod rollover;
pub(crate) mod rollover_body;
pub mod stats;
mod writes;

pub use rollover_body::read_rollover;
pub use writes::{auto_create, check_write, settings_for_new};
