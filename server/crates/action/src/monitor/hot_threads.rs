//! `cluster:monitor/nodes/hot_threads`: which threads keep the nodes busy.

use super::nodes::{self, NodeDescription};
use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::{clock, machine};
use tandem_common::{Context, Result, blocking};

/// The maximum sampling interval.
const INTERVAL_MAX: Duration = Duration::from_secs(10);

/// Thread names with their CPU time, busiest first.
pub type BusyThreads = Vec<(String, Duration)>;

/// Samples the threads of the nodes that match `filter` for `interval`, at most 10 s.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    filter: &str,
    interval: Duration,
) -> Vec<(NodeDescription, Result<BusyThreads>)> {
    let interval = interval.min(INTERVAL_MAX);
    let asked = nodes::pick(&services.cluster, filter)
        .into_iter()
        .map(async |node| {
            let threads = ask(
                services,
                context,
                &node.id,
                GetHotThreads(interval),
                STATS_TIMEOUT + interval,
            )
            .await;
            (node, threads)
        });
    tandem_common::join_all(asked).await
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Samples the node's threads for this interval.
    GetHotThreads(interval: Duration) -> BusyThreads, "HotThreads" => "HotThreads" { watch(interval).await }
}

/// Samples the threads of this node.
///
/// # Errors
/// The node is stopping.
async fn watch(interval: Duration) -> Result<BusyThreads> {
    let before = blocking::run(|| Ok(machine::threads())).await?;
    clock::sleep(interval).await;
    Ok(difference(
        before,
        blocking::run(|| Ok(machine::threads())).await?,
    ))
}

/// Returns the CPU time of each thread between two samples. Pure.
fn difference(
    before: BTreeMap<u64, (String, Duration)>,
    after: BTreeMap<u64, (String, Duration)>,
) -> BusyThreads {
    let used = |id: &u64, now: Duration| {
        now.saturating_sub(before.get(id).map_or(Duration::ZERO, |(_, then)| *then))
    };
    let mut threads: BusyThreads = after
        .into_iter()
        .map(|(id, (name, now))| (name, used(&id, now)))
        .collect();
    threads.sort_by_key(|(_, time)| std::cmp::Reverse(*time));
    threads
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_busiest_thread_comes_first_and_a_new_thread_counts_from_zero() {
        let look = |threads: &[(u64, u64)]| {
            threads
                .iter()
                .map(|(id, millis)| (*id, (format!("t{id}"), Duration::from_millis(*millis))))
                .collect()
        };
        let found = difference(
            look(&[(1, 500), (2, 10), (3, 1)]),
            look(&[(1, 501), (2, 40), (4, 7)]),
        );
        assert_eq!(
            found,
            [("t2", 30), ("t4", 7), ("t1", 1)]
                .map(|(name, millis)| (name.to_owned(), Duration::from_millis(millis)))
        );
    }
}
