//! Tries the mapping of a leader index before it is proposed here. Callers try a mapping only when
//! it is new to the follower.

use std::sync::Arc;
use tandem_common::{Result, blocking};
use tandem_index::schema::ShardSchema;
use tandem_mapping::Mapping;
use tandem_state::IndexMetadata;

/// Checks that a shard opens with the mapping of a Tandem leader. A field that the leader keeps
/// without indexing it is no obstacle.
///
/// # Errors
/// No schema can be derived.
pub async fn of_leader(leader: &IndexMetadata) -> Result<()> {
    of_added(Arc::clone(&leader.mapping), Arc::clone(&leader.mapping)).await
}

/// Checks the fields that `mapping` adds to `known` as those of a client. That is for a REST
/// leader, which does index them.
///
/// # Errors
/// As [`ShardSchema::check`].
pub async fn of_added(mapping: Arc<Mapping>, known: Arc<Mapping>) -> Result<()> {
    blocking::run(move || ShardSchema::check(&mapping, &known)).await
}
