//! The demo's background writer: it sends orders to the current leader cluster.
//!
//! After a failover both clusters may accept writes for a while. As the runbook recommends, the
//! writer then switches to the cluster that was promoted last, and stays with it.

use super::folder::Folder;
use super::orders::{self, INDEX};
use super::ports::CLUSTERS;
use super::supervisor::Demo;
use crate::answer::{items, reason};
use crate::api::Api;
use crate::client::Access;
use crate::complain;
use serde_json::{Value, json};
use std::cell::Cell;
use std::time::Duration;
use tandem_common::env::{clock, rng};
use tandem_common::{Error, Result};

/// The interval between background writes.
const TRICKLE_INTERVAL: Duration = Duration::from_millis(250);
/// The period over which the write rate rises and falls, between about 2 and 22 orders a second.
const WAVE: Duration = Duration::from_secs(40);
/// Background writes stop after this many orders, so that a forgotten demo does not fill the disk.
const TRICKLE_MAX: u64 = 1_000_000;
/// The timeout for asking a cluster whether it is a follower.
const LOOK_WAIT_MAX: Duration = Duration::from_secs(5);
/// How long a write waits for a primary.
const WRITE_QUERY: &str = "?timeout=5s";
const FOLLOWS: &str = "index.plugins.replication.follower.leader_index";

/// Tracks which cluster receives the writes.
#[derive(Debug)]
pub(super) struct Writer {
    leader: Cell<usize>,
    /// Whether each cluster was a follower when it last responded.
    follows: Cell<[bool; 2]>,
    /// Whether the last write has succeeded.
    is_writing: Cell<bool>,
    written: Cell<u64>,
}

impl Writer {
    /// Creates a writer that starts with the leader of the last run.
    pub(super) fn new(folder: &Folder) -> Self {
        let leader = usize::from(folder.notes()["leader"] == CLUSTERS[1]);
        Self {
            leader: Cell::new(leader),
            follows: Cell::new([false; 2]),
            is_writing: Cell::new(true),
            written: Cell::new(0),
        }
    }

    pub(super) fn to_json(&self) -> Value {
        json!({"cluster": self.is_writing.get().then_some(CLUSTERS[self.leader.get()]), "documents": self.written.get()})
    }

    /// Writes a few orders at a time, until the limit is reached.
    pub(super) async fn trickle(&self, demo: &Demo<'_>) {
        let began = clock::now();
        let mut offered = 0;
        while offered < TRICKLE_MAX {
            let phase =
                (clock::now() - began).as_secs_f64() / WAVE.as_secs_f64() * std::f64::consts::TAU;
            let count = (2.5 + 2.5 * phase.sin()).round() as u64 + rng::below(2);
            // Failures are expected: the demo lets the user take a cluster down.
            if count > 0 && self.write(demo, count).await.is_ok() {
                offered += count;
            }
            clock::sleep(TRICKLE_INTERVAL).await;
        }
        complain("the trickle of orders has ended; the next start writes again");
    }

    /// Writes new orders. Returns the name of the cluster that accepted them.
    pub(super) async fn write(&self, demo: &Demo<'_>, count: u64) -> Result<&'static str> {
        let outcome = match self.find_leader(demo).await {
            Some((cluster, api)) => bulk(
                &api,
                WRITE_QUERY,
                orders::fresh(count, clock::wall_millis()),
            )
            .await
            .map(|()| CLUSTERS[cluster]),
            None => Err(Error::illegal_argument(format!(
                "no cluster takes writes to [{INDEX}]: start the leader, or promote the follower"
            ))),
        };
        self.is_writing.set(outcome.is_ok());
        self.written
            .set(self.written.get() + if outcome.is_ok() { count } else { 0 });
        outcome
    }

    async fn find_leader(&self, demo: &Demo<'_>) -> Option<(usize, Api)> {
        let api = |cluster: usize| Some(Api::new(demo.nodes.url_in(cluster)?, Access::default()));
        let path = format!("/{INDEX}/_settings/{FOLLOWS}?local=true&flat_settings=true");
        let look = async |cluster: usize| {
            let settings = api(cluster)?.within(LOOK_WAIT_MAX).get(&path).await.ok()?;
            Some(settings[INDEX]["settings"][FOLLOWS].is_string())
        };
        let seen: [Option<bool>; 2] = tokio::join!(look(0), look(1)).into();
        let (leader, follows) = next_leader(self.leader.get(), self.follows.get(), seen);
        self.follows.set(follows);
        if leader != self.leader.replace(leader)
            && let Err(error) = demo.folder.note("leader", CLUSTERS[leader].into())
        {
            complain(&error.to_string());
        }
        (seen[leader] == Some(false)).then(|| Some((leader, api(leader)?)))?
    }
}

/// Picks the leader by comparing whether each cluster was a follower before (`followed`) with
/// whether it is one now, if it responds. Also returns the new `followed`.
fn next_leader(leader: usize, followed: [bool; 2], seen: [Option<bool>; 2]) -> (usize, [bool; 2]) {
    let other = 1 - leader;
    let has_changed = seen[other] == Some(false) && (followed[other] || seen[leader] == Some(true));
    (
        if has_changed { other } else { leader },
        [0, 1].map(|cluster| seen[cluster].unwrap_or(followed[cluster])),
    )
}

/// Sends the lines of a bulk request. Any item that fails is an error.
pub(super) async fn bulk(api: &Api, query: &str, lines: String) -> Result<()> {
    let response = api
        .send(
            "POST",
            &format!("/{INDEX}/_bulk{query}&filter_path=items.*.error"),
            lines.into_bytes(),
        )
        .await?;
    let answer: Value = serde_json::from_slice(&response.body).unwrap_or_default();
    items(&answer["items"]).first().map_or(Ok(()), |item| {
        Err(Error::illegal_argument(reason(&item["index"]["error"])))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_go_to_the_cluster_that_was_promoted_last() {
        let leads = Some(false);
        let follows = Some(true);
        let down = None;
        let story = [
            ([leads, follows], 0),
            ([down, follows], 0),
            ([down, leads], 1),
            // The old leader is back and takes writes too.
            ([leads, leads], 1),
            ([leads, down], 1),
            ([follows, leads], 1),
            // Failback.
            ([leads, leads], 0),
            ([leads, follows], 0),
            // A complete switchover between two polls.
            ([follows, leads], 1),
        ];
        let mut leader = 0;
        let mut followed = [false; 2];
        for (at, (seen, expected)) in story.into_iter().enumerate() {
            (leader, followed) = next_leader(leader, followed, seen);
            assert_eq!(leader, expected, "step {at}");
        }
    }
}
