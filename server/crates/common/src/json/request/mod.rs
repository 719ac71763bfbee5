//! Reads the objects of a request into typed values, with OpenSearch's errors.
//!
//! A parser that goes through the fields in request order uses [`ObjectField`]. One that asks for
//! them by name uses [`Params`], or [`Options`] if its object is stored and so has no locations.

mod errors;
mod field;
mod options;
mod params;

pub use errors::{expect_object, failed_at, failed_exactly_at, located, unknown_field, wrong_kind};
pub use field::ObjectField;
pub use options::Options;
pub use params::{Params, double_of, long_of, text_of};
