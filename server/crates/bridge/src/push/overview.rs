//! The state of every push, for the metrics. It asks only the nodes of this cluster.

use super::{has_not_begun, progress};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, join_all};
use tandem_following::{CcrServices, roles};
use tandem_state::IndexMetadata;
use tandem_state::push::Push;

/// How long the primaries have to answer.
const ASK_LIMIT: Duration = Duration::from_secs(2);

/// One push at a glance.
#[derive(Clone, Debug)]
pub struct Overview {
    /// The index here.
    pub index: String,
    /// The connection to its target.
    pub alias: String,
    /// One of [`Self::STATES`].
    pub state: &'static str,
    /// At most this many operations are left; `None` if a primary does not answer.
    pub pending: Option<u64>,
}

impl Overview {
    /// The states. A push is `waiting` until its index is promoted, and `retrying` after an attempt
    /// that has failed.
    pub const STATES: [&'static str; 4] = ["waiting", "syncing", "retrying", "paused"];
}

/// Returns the pushes of the indices that the caller may see.
#[tandem_common::boxed]
pub async fn overview(services: &CcrServices, context: &Context) -> Vec<Overview> {
    let state = services.cluster.state();
    let context = Context {
        deadline: clock::now() + ASK_LIMIT,
        ..context.clone()
    };
    let mut asked = Vec::new();
    for (uuid, push) in &state.pushes {
        if let Some(index) = state
            .index_by_uuid(uuid)
            .filter(|index| roles::shown(services, &context)(&index.name))
        {
            asked.push(of_one(services, &context, index, push));
        }
    }
    join_all(asked).await
}

#[tandem_common::boxed]
async fn of_one(
    services: &CcrServices,
    context: &Context,
    index: &IndexMetadata,
    push: &Push,
) -> Overview {
    let shards = progress(services, context, index, push).await.ok();
    let state = match &push.paused {
        Some(_) if has_not_begun(push) => "waiting",
        Some(_) => "paused",
        None if shards
            .as_ref()
            .is_some_and(|shards| shards.iter().all(|shard| shard.failure.is_none())) =>
        {
            "syncing"
        }
        None => "retrying",
    };
    let pending = shards.map(|shards| shards.iter().map(|shard| shard.pending).sum());
    Overview {
        index: index.name.clone(),
        alias: push.alias.clone(),
        state,
        pending,
    }
}
