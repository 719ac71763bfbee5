//! The serialization of partial results between nodes.

use super::partial::Partial;
use tandem_common::{Error, Result};

/// Partial results as bytes.
///
/// # Errors
/// Never for a valid result.
pub fn to_wire(partials: &[Partial]) -> Result<Vec<u8>> {
    postcard::to_stdvec(partials)
        .map_err(|error| Error::internal(format!("cannot write what aggregations found: {error}")))
}

/// Reverses [`to_wire`].
///
/// # Errors
/// The bytes are not valid partial results.
pub fn from_wire(bytes: &[u8]) -> Result<Vec<Partial>> {
    postcard::from_bytes(bytes)
        .map_err(|error| Error::internal(format!("cannot read what aggregations found: {error}")))
}
