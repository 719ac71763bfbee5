//! `cluster:admin/knn_*`: opens and closes the vectors of indices, and reports on their use.

use super::{Services, ShardsHeader};
use crate::copies::tell_copies;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::context::DEFAULT_TIMEOUT;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::INDEX_KNN;
use tandem_common::{Context, Error, IndexUuid, Result, Tasks};
use tandem_index::vectors::usage::VectorCounts;
use tandem_indices::ShardKey;
use tandem_query::query::KnnLimit;
use tandem_query::{Query, SearchSource};
use tandem_security::access;
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{ClusterState, IndexState};
use tokio::sync::{Mutex, oneshot};

/// How long a copy waits for its turn, and one on another node is awaited. A warm-up reads all its
/// vectors from disk.
const ORDER_LIMIT: Duration = Duration::from_secs(3_600);

/// One copy is warmed at a time: the disk is the limit, and other work needs the threads.
static WARM_UP: Mutex<()> = Mutex::const_new(());

/// What every copy does with its vectors.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum VectorOrder {
    /// It opens them, and reads them into the page cache.
    Warm,
    /// It closes them.
    Close,
}

impl VectorOrder {
    pub(crate) async fn carry_out(
        self,
        services: &Services,
        context: &Context,
        key: ShardKey,
    ) -> Result<()> {
        let indices = Arc::clone(&services.indices);
        let cluster = services.cluster.clone();
        let own = context.clone();
        // The copy is looked up in its turn, so that a warm-up in the queue keeps neither a closed
        // copy nor merged segments.
        let work = async move {
            let waiting = own.within(own.remaining().min(DEFAULT_TIMEOUT));
            let searcher = indices.serving(&waiting, &key).await?.searcher();
            match self {
                Self::Warm => {
                    let warming =
                        blocking::run_stoppable(Lane::Stores, move || searcher.warm_vectors());
                    let is_open = |state: &ClusterState| {
                        state
                            .live_index(&key.0)
                            .is_some_and(|index| index.state == IndexState::Open)
                    };
                    let gone = || Error::ShardNotReady {
                        reason: "the index was closed or deleted during the warm-up".into(),
                    };
                    cluster.while_holds(warming, is_open, gone).await?;
                }
                Self::Close => searcher.close_vectors(),
            }
            Ok(())
        };
        match self {
            Self::Warm => warm_in_turn(&services.tasks, context.remaining(), work).await,
            Self::Close => work.await,
        }
    }
}

/// Runs `warm` after the earlier warm-ups, if they end within `limit`. It outlives its caller,
/// because clients time out much sooner.
async fn warm_in_turn(
    tasks: &Tasks,
    limit: Duration,
    warm: impl Future<Output = Result<()>> + Send + 'static,
) -> Result<()> {
    let (sender, outcome) = oneshot::channel();
    tasks.spawn("warm-vectors", async move {
        let warmed = match clock::timeout(limit, WARM_UP.lock()).await {
            Some(_turn) => warm.await,
            None => Err(Error::Timeout {
                reason: "the warm-up of other shards on the node has not ended in time".into(),
            }),
        };
        drop(sender.send(warmed));
    });
    outcome.await.unwrap_or_else(|_| {
        Err(Error::ShardNotReady {
            reason: "the node is stopping".into(),
        })
    })
}

/// Gives the order to the started copies of the matching indices. The header counts copies.
///
/// # Errors
/// An index is missing or closed, or lacks `index.knn`; the user has no permission on it.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    names: IndexNames,
    order: VectorOrder,
) -> Result<ShardsHeader> {
    let state = services.cluster.state();
    let found = resolve::indices(
        &state,
        &access::cut(&services.access, context, &[access::ANY_ACTION], &names)?,
        Purpose::Open,
    )?;
    let without: Vec<&str> = found
        .iter()
        .filter(|index| !INDEX_KNN.get(&index.settings))
        .map(|index| index.name.as_str())
        .collect();
    if !without.is_empty() {
        let request = if order == VectorOrder::Warm {
            "Warm up"
        } else {
            "ClearCache"
        };
        let reason = format!(
            "{request} request rejected. One or more indices have 'index.knn' set to false: [{}]",
            without.join(", ")
        );
        return Err(Error::illegal_argument(reason));
    }
    Ok(tell_copies(
        services,
        &context.within(ORDER_LIMIT),
        &state,
        &found,
        &|uuid, shard| PrepareVectors { uuid, shard, order },
    )
    .await)
}

/// The vectors of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VectorStats {
    /// The counts since the node started.
    pub counts: VectorCounts,
    /// By index: how many fields of segments are open, and their bytes.
    pub open: BTreeMap<String, (u64, u64)>,
}

impl VectorStats {
    pub(crate) fn of_node(services: &Services) -> Self {
        let state = services.cluster.state();
        let mut open = BTreeMap::<String, (u64, u64)>::new();
        let uuids: Vec<_> = state
            .indices
            .values()
            .filter(|index| INDEX_KNN.get(&index.settings))
            .map(|index| index.uuid.clone())
            .collect();
        for (_, copy) in services.indices.open_copies(&uuids) {
            for bytes in copy.searcher().open_vector_bytes() {
                let sum = open.entry(copy.shard_id().index.clone()).or_default();
                *sum = (sum.0 + 1, sum.1 + bytes);
            }
        }
        Self {
            counts: VectorCounts::of_process(),
            open,
        }
    }
}

/// The vector queries that a node has coordinated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VectorQueries {
    /// Those with `k`: all of them, and those with a filter.
    pub nearest: (u64, u64),
    /// Those with `min_score`, likewise.
    pub min_score: (u64, u64),
    /// Those with `max_distance`, likewise.
    pub max_distance: (u64, u64),
    /// The scripts `knn_score`.
    pub scripts: u64,
}

impl VectorQueries {
    /// Counts the queries of a search in the node's statistics, if it reads an index with
    /// `index.knn`.
    pub(crate) fn count(services: &Services, searched: &[&str], source: &SearchSource) {
        let state = services.cluster.state();
        if searched
            .iter()
            .filter_map(|name| state.indices.get(*name))
            .any(|index| INDEX_KNN.get(&index.settings))
        {
            source.visit_queries(&mut |query| {
                services
                    .requests
                    .count_vector_queries(&|counts| counts.add(query))
            });
        }
    }

    fn add(&mut self, query: &Query) {
        self.scripts += query
            .scripts()
            .iter()
            .filter(|script| script.source.as_deref() == Some("knn_score"))
            .count() as u64;
        query.visit(&mut |inner| {
            let Some((limit, has_filter)) = inner.knn() else {
                return;
            };
            let counts = match limit {
                KnnLimit::K => &mut self.nearest,
                KnnLimit::MinScore => &mut self.min_score,
                KnnLimit::MaxDistance => &mut self.max_distance,
            };
            *counts = (counts.0 + 1, counts.1 + u64::from(has_filter));
        });
    }
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Opens or closes the vectors of one copy.
    PrepareVectors { uuid: IndexUuid, shard: u32, order: VectorOrder } -> (), "Stream/Vectors" => "Stream/Done" {
        order.carry_out(services, context, (uuid, shard)).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt as _;

    /// Only a hanging call misses it.
    const LIMIT: Duration = Duration::from_secs(30);

    #[tokio::test]
    async fn warm_ups_run_one_at_a_time_and_outlive_their_callers() {
        let tasks = Tasks::new();
        let (begin, mut begun) = tokio::sync::mpsc::unbounded_channel();
        let abandon = |name: &'static str| {
            let begin = begin.clone();
            let (end, ended) = oneshot::channel::<()>();
            let warm = async move {
                begin.send(name).unwrap();
                drop(ended.await);
                Ok(())
            };
            assert_eq!(warm_in_turn(&tasks, LIMIT, warm).now_or_never(), None);
            end
        };
        let first = abandon("first");
        assert_eq!(
            clock::timeout(LIMIT, begun.recv()).await,
            Some(Some("first"))
        );
        let second = abandon("second");
        let impatient = warm_in_turn(&tasks, Duration::ZERO, async { Ok(()) }).await;
        assert!(
            matches!(impatient, Err(Error::Timeout { .. })),
            "{impatient:?}"
        );
        assert!(
            begun.try_recv().is_err(),
            "the second has begun beside the first"
        );
        drop(first);
        assert_eq!(
            clock::timeout(LIMIT, begun.recv()).await,
            Some(Some("second"))
        );
        drop(second);
        assert_eq!(warm_in_turn(&tasks, LIMIT, async { Ok(()) }).await, Ok(()));
    }
}
