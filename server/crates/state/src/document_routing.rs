//! Which shard a document belongs to.

use crate::IndexMetadata;
use tandem_common::hash::murmur3_32;

/// Returns the shard of a document. As in OpenSearch, the murmur3 hash of the routing value, or
/// else of the id, selects a routing slot.
pub fn shard_of(index: &IndexMetadata, id: &str, routing: Option<&str>) -> u32 {
    let shards = index.number_of_shards().max(1);
    shard_among(
        shards,
        index.number_of_routing_shards().max(shards),
        routing.unwrap_or(id),
    )
}

/// Each shard owns an equal range of slots.
fn shard_among(shards: u32, slots: u32, routing: &str) -> u32 {
    // OpenSearch's `Murmur3HashFunction` hashes the UTF-16 code units, low byte first.
    let bytes: Vec<u8> = routing.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let slot = murmur3_32(&bytes, 0)
        .cast_signed()
        .rem_euclid(i32::try_from(slots).unwrap_or(i32::MAX));
    u32::try_from(slot).unwrap_or(0) / (slots / shards)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documents_go_to_the_shards_that_opensearch_gives_them() {
        // (routing value, shard of 8, shard of 5), as reported by `_search_shards` in OpenSearch
        // 3.1.
        let known = [
            ("hell", 7, 1),
            ("hello", 3, 4),
            ("hello w", 3, 3),
            ("hello wo", 2, 0),
            ("hello wor", 2, 1),
            ("The quick brown fox", 4, 2),
            ("東京", 4, 0),
            ("zürich", 6, 2),
            ("1", 0, 4),
            ("12345678", 2, 0),
            ("a", 2, 1),
        ];
        for (routing, of_eight, of_five) in known {
            assert_eq!(shard_among(8, 1024, routing), of_eight, "{routing} of 8");
            assert_eq!(shard_among(5, 640, routing), of_five, "{routing} of 5");
        }
    }
}
