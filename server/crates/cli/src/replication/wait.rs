//! Waits for followers, and shows their progress.

use super::{API, Follower};
use crate::answer::number;
use crate::api::Api;
use crate::progress::{POLL_INTERVAL, Progress, Unit};
use crate::words::{self, counted, listed};
use std::time::Duration;
use tandem_api::replication::StatusesJson;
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

/// Whether the bootstrap or delta resync is complete. The status omits a shard that has no primary
/// or does not respond, so this needs `shards`, the shard count of the index.
fn is_copied(follower: &Follower, shards: u64) -> bool {
    follower.is_syncing()
        && follower
            .details
            .shard_replication_details
            .as_ref()
            .map_or(0, Vec::len) as u64
            >= shards
}

/// Waits until each of `indices` is syncing, is paused, or has failed. Returns their last status.
///
/// # Errors
/// The timeout expires; an index is no longer a follower.
pub(super) async fn until(api: &Api, indices: &[&str], timeout: Duration) -> Result<Vec<Follower>> {
    let subject = if let [index] = indices {
        (*index).to_owned()
    } else {
        counted(indices.len() as u64, "index")
    };
    let mut progress = Progress::new(&format!("copying {subject}"));
    let deadline = clock::now() + timeout;
    // No later step depends on the end of a bootstrap, so this wait can do without the shard
    // counts.
    let settings = api
        .poll(&format!(
            "/*/_settings/{SHARDS}?flat_settings=true&expand_wildcards=all"
        ))
        .await
        .unwrap_or_default();
    let is_done = |follower: &Follower| {
        is_copied(
            follower,
            number(&settings[&follower.index]["settings"][SHARDS]),
        )
    };
    loop {
        let response: StatusesJson = api.poll_as(&format!("{API}/_status?verbose=true")).await?;
        let mut followers = Follower::list(&response.indices)?;
        followers.retain(|follower| indices.contains(&follower.index.as_str()));
        if let Some(gone) = indices
            .iter()
            .find(|index| !followers.iter().any(|follower| follower.index == **index))
        {
            return Err(Error::ResourceNotFound {
                reason: format!("[{gone}] does not follow any more"),
            });
        }
        let open: Vec<&Follower> = followers
            .iter()
            .filter(|follower| !follower.is_halted() && !is_done(follower))
            .collect();
        if open.is_empty() {
            return Ok(followers);
        }
        if clock::now() >= deadline {
            let names: Vec<&str> = open
                .iter()
                .map(|follower| follower.index.as_str())
                .collect();
            let why = open
                .iter()
                .find_map(|follower| follower.failure())
                .map(|why| format!(" ({why})"));
            let reason = format!(
                "the time is up while [{}] is behind{}; replication goes on",
                listed(&names),
                why.unwrap_or_default()
            );
            return Err(Error::Timeout { reason });
        }
        let copies = followers
            .iter()
            .filter_map(|follower| follower.details.bootstrap_details.as_ref());
        progress.update(
            Unit::Bytes,
            copies.clone().map(|copy| copy.bytes_recovered).sum(),
            copies.map(|copy| copy.bytes_total).sum(),
        );
        clock::sleep(POLL_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_follower_is_not_copied_while_a_shard_does_not_respond() {
        let mut follower = crate::replication::follower::sample("a", "SYNCING", &json!({}));
        follower.details.shard_replication_details =
            Some(vec![tandem_api::replication::ShardStatusJson::default()]);
        assert!(is_copied(&follower, 1));
        assert!(!is_copied(&follower, 2));
    }
}
