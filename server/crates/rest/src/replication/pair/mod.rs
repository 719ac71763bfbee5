//! The API of a protected pair, which `tandem protect` and `tandem dr` call.

pub(super) mod operations;
pub(super) mod protect;
pub(super) mod status;
