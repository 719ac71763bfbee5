//! Waits for followers, and shows their progress.

use super::{API, Follower};
use crate::answer::{items, number};
use crate::api::Api;
use crate::progress::{POLL_INTERVAL, Progress, Unit};
use crate::words::{self, counted, listed};
use serde_json::Value;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result};

const SHARDS: &str = "index.number_of_shards";

/// The options of a command that starts a bootstrap or a delta resync.
#[derive(Debug, clap::Args)]
pub(super) struct WaitOptions {
    /// Return at once, without waiting until the indices are syncing
    #[arg(long)]
    pub(super) no_wait: bool,
    /// How long to wait; the bootstrap continues after that
    #[arg(long, default_value = "24h", value_name = "TIME", value_parser = words::parse_time, conflicts_with = "no_wait")]
    pub(super) timeout: Duration,
}

/// What to wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Goal {
    /// The bootstrap or delta resync is complete.
    Syncing,
    /// The leader is reachable, and each follower is at most this many operations behind.
    Behind(u64),
}

impl Goal {
    /// The status omits a shard that has no primary or does not respond, so this needs `shards`, the shard count of the index.
    fn is_reached(self, follower: &Follower, shards: u64) -> bool {
        follower.is_syncing()
            && items(&follower.status["shard_replication_details"]).len() as u64 >= shards
            && match self {
                Goal::Syncing => true,
                Goal::Behind(most) => !follower.is_cut_off() && follower.lag().is_some_and(|(operations, _)| operations <= most),
            }
    }
}

/// Waits until each of `indices` has reached the goal, is paused, or has failed. Returns their last status.
///
/// # Errors
/// The timeout expires; an index is no longer a follower.
pub(super) async fn until(api: &Api, indices: &[&str], goal: Goal, timeout: Duration) -> Result<Vec<Follower>> {
    let subject = if let [index] = indices { (*index).to_owned() } else { counted(indices.len() as u64, "index") };
    let mut progress = Progress::new(&format!("{} {subject}", if goal == Goal::Syncing { "copying" } else { "catching up on" }));
    let (deadline, mut backlog) = (clock::now() + timeout, 0);
    let settings = match api.poll(&format!("/*/_settings/{SHARDS}?flat_settings=true&expand_wildcards=all")).await {
        // No later step depends on the end of a bootstrap, so this wait can do without the shard counts.
        Err(_) if goal == Goal::Syncing => Value::Null,
        other => other?,
    };
    let is_done = |follower: &Follower| goal.is_reached(follower, number(&settings[&follower.index]["settings"][SHARDS]));
    loop {
        let mut followers = Follower::list(&api.poll(&format!("{API}/_status?verbose=true")).await?);
        followers.retain(|follower| indices.contains(&follower.index.as_str()));
        if let Some(gone) = indices.iter().find(|index| !followers.iter().any(|follower| follower.index == **index)) {
            return Err(Error::ResourceNotFound { reason: format!("[{gone}] does not follow any more") });
        }
        let open: Vec<&Follower> = followers.iter().filter(|follower| !follower.is_halted() && !is_done(follower)).collect();
        if open.is_empty() {
            return Ok(followers);
        }
        if clock::now() >= deadline {
            let names: Vec<&str> = open.iter().map(|follower| follower.index.as_str()).collect();
            let why = open.iter().map(|follower| follower.failure()).find(|why| !why.is_empty()).map(|why| format!(" ({why})"));
            let reason = format!("the time is up while [{}] is behind{}; replication goes on", listed(&names), why.unwrap_or_default());
            return Err(Error::Timeout { reason });
        }
        let sum = |count: fn(&Follower) -> u64| followers.iter().map(count).fold(0, u64::saturating_add);
        if open.iter().all(|follower| follower.is_syncing()) {
            let behind = sum(|follower| follower.lag().map_or(0, |lag| lag.0));
            backlog = behind.max(backlog);
            progress.update(Unit::Things("operations"), backlog - behind, backlog);
        } else {
            progress.update(Unit::Bytes, sum(|follower| follower.copied().0), sum(|follower| follower.copied().1));
        }
        clock::sleep(POLL_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_follower_has_not_caught_up_while_a_shard_does_not_respond() {
        let tandem = json!({"leader": "reachable", "lag": {"operations": 0, "seconds": 0.0}});
        let status = json!({"status": "SYNCING", "tandem": tandem, "shard_replication_details": [{"syncing_task_details": {}}]});
        let follower = Follower { index: "a".to_owned(), status };
        assert!(Goal::Behind(0).is_reached(&follower, 1));
        assert!(!Goal::Behind(0).is_reached(&follower, 2));
    }
}
