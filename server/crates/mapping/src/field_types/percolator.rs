//! The values of `percolator` fields: the JSON text of a query, packed into the field's column as
//! eight bytes per `u64`.

use tandem_common::error::{Error, Result};
use tandem_common::json::Node;

/// Packs a query. The search engine validates it later.
pub(crate) fn pack_query(node: &Node<'_>) -> Result<Box<[u64]>> {
    if !node.is_object() {
        let reason = "[_na] query malformed, must start with start_object".to_owned();
        return Err(Error::Parsing {
            reason,
            position: Some(node.location),
            cause: None,
        });
    }
    let mut text = node.to_value()?.to_string().into_bytes();
    text.resize(text.len().next_multiple_of(8), b' ');
    Ok(text
        .as_chunks()
        .0
        .iter()
        .map(|word| u64::from_le_bytes(*word))
        .collect())
}

/// Returns the JSON text of a stored query.
pub fn unpack_query(words: impl Iterator<Item = u64>) -> Vec<u8> {
    words.flat_map(u64::to_le_bytes).collect()
}
