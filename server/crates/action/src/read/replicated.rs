//! `consistency=replicated`: a read responds only once followers have confirmed the operations that
//! it returns.
//!
//! The read itself runs as usual, on any copy. Afterwards the primary of each shard is asked to
//! wait until the end of its translog is confirmed. That covers every operation that any copy can
//! have returned.

use super::copies::{CopyIterator, Preference};
use crate::Services;
use crate::ask::ask;
use crate::write::followers::FollowerWait;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::READ_CONSISTENCY;
use tandem_common::{Context, Error, IndexUuid, PrimaryTerm, Result, SeqNo};
use tandem_indices::ShardKey;
use tandem_state::{ClusterState, IndexMetadata};

/// The minimum timeout of the wait. The `timeout` of a search is meant for its query, and may be
/// very short.
const WAIT_MIN: Duration = Duration::from_secs(1);

/// The shards of a read that has to wait.
pub(super) struct Unconfirmed(Vec<(Arc<IndexMetadata>, u32)>);

impl Unconfirmed {
    /// Selects the shards to wait for, before they are read. A follower index never waits, because
    /// its leader also has all its operations.
    pub(super) fn among<'a>(
        state: &ClusterState,
        context: &Context,
        shards: impl Iterator<Item = (&'a Arc<IndexMetadata>, u32)>,
    ) -> Self {
        let is_asked = |index: &IndexMetadata| {
            context.followers.reads
                || READ_CONSISTENCY
                    .text(&index.settings)
                    .eq_ignore_ascii_case("replicated")
        };
        let waiting = shards.filter(|(index, _)| is_asked(index) && state.is_leader_index(index));
        Self(
            waiting
                .map(|(index, shard)| (Arc::clone(index), shard))
                .collect(),
        )
    }

    /// Waits after the read. `shown` is the operation that the read returns, if there is only one.
    ///
    /// # Errors
    /// A follower does not confirm, or a primary is unavailable.
    pub(super) async fn wait(
        &self,
        services: &Services,
        context: &Context,
        shown: Option<SeqNo>,
    ) -> Result<()> {
        if self.0.is_empty() {
            Ok(())
        } else {
            self.ask_primaries(services, context, shown).await
        }
    }

    #[tandem_common::boxed]
    async fn ask_primaries(
        &self,
        services: &Services,
        context: &Context,
        shown: Option<SeqNo>,
    ) -> Result<()> {
        // The deadline of a search is later than its `timeout`.
        let limit = context.remaining().min(context.timeout).max(WAIT_MIN);
        let context = &Context {
            deadline: clock::now() + limit,
            ..context.clone()
        };
        // The translog of a deposed primary may end before what was read.
        let state = if shown.is_some() {
            services.cluster.state()
        } else {
            services.cluster.read_index(context).await?
        };
        let mut asked = Vec::with_capacity(self.0.len());
        for (index, shard) in &self.0 {
            let now = state
                .index_by_uuid(&index.uuid)
                .and_then(|index| index.shards.get(*shard as usize));
            let primary_term = now
                .ok_or_else(|| Error::IndexNotFound {
                    index: index.name.clone(),
                })?
                .primary_term;
            asked.push(ask_primary(
                services,
                context,
                index,
                *shard,
                primary_term,
                shown,
            ));
        }
        futures::future::try_join_all(asked).await?;
        Ok(())
    }
}

#[tandem_common::boxed]
async fn ask_primary(
    services: &Services,
    context: &Context,
    index: &IndexMetadata,
    shard: u32,
    primary_term: PrimaryTerm,
    shown: Option<SeqNo>,
) -> Result<()> {
    let preference = Preference::Primary { only: true };
    let mut primaries = CopyIterator::new(
        services,
        context,
        (index, shard),
        &preference,
        context.remaining(),
    );
    loop {
        let node = primaries.next().await?.node;
        let request = AwaitReplicated(index.uuid.clone(), shard, primary_term, shown);
        match ask(services, context, &node, request, context.remaining()).await {
            Ok(_) => return Ok(()),
            Err(error) if error.is_absence() => primaries.missed(error)?,
            Err(error) => return Err(error),
        }
    }
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Waits until followers have confirmed the given operation, or the whole translog if none is
    /// given. The primary must have at least this term.
    AwaitReplicated(uuid: IndexUuid, shard: u32, primary_term: PrimaryTerm, shown: Option<SeqNo>) -> (), "Replicated" => "Done" {
        answer(services, context, &(uuid, shard), primary_term, shown).await?;
        Ok(())
    }
}

/// Runs on the primary's node. Waits until `shown` is confirmed or, without it, the end of the
/// translog.
#[tandem_common::boxed]
async fn answer(
    services: &Services,
    context: &Context,
    key: &ShardKey,
    primary_term: PrimaryTerm,
    shown: Option<SeqNo>,
) -> Result<()> {
    let (shard, own) = services.indices.active_primary(key)?;
    if own < primary_term {
        return Err(Error::ShardNotReady {
            reason: format!("{} primary shard has moved", shard.shard_id()),
        });
    }
    let seq_no = shown.unwrap_or_else(|| shard.max_seq_no());
    FollowerWait::new(services, context, &shard)
        .replicated(seq_no)
        .await
}

/// The error for a search that includes other clusters.
pub(super) fn not_for_remotes() -> Error {
    Error::illegal_argument(
        "[consistency=replicated] cannot be used with indices of remote clusters",
    )
}
