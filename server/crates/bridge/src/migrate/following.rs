//! Keeps a follower for every selected index of the old cluster, also for those that appear later.

use super::inventory;
use super::phases::{Attempt, Work};
use tandem_common::Result;
use tandem_following::api::{self, StartRequest};

#[tandem_common::boxed]
pub(super) async fn keep_up(work: &mut Work<'_>) -> Result<Attempt> {
    let left_behind = follow_all(work).await?;
    Ok(if left_behind.is_empty() { Attempt::Settled } else { Attempt::Waiting(left_behind.join("; ")) })
}

/// Starts the followers that are missing. Returns why indices that are not to be skipped have none.
pub(super) async fn follow_all(work: &mut Work<'_>) -> Result<Vec<String>> {
    let Work { services, context, connection, migration } = work;
    let listed = inventory::list(services, connection, &migration.patterns).await?;
    // The follower of a deleted index stays, paused, for its owner to delete or to promote.
    migration.indices.retain(|name, _| listed.contains_key(name));
    let (accepts_filtered_source, mut left_behind) = (migration.accepts_filtered_source, Vec::new());
    for (name, listed) in &listed {
        if !inventory::is_followed(&services.cluster.state(), connection.alias(), name) {
            if let Some(refusal) = inventory::judge(services, connection, accepts_filtered_source, listed).await?.refusal() {
                // One that was accepted before is never skipped.
                if !migration.skips_refused || migration.indices.contains_key(name) {
                    left_behind.push(refusal);
                }
                continue;
            }
            let (leader_alias, leader_index) = (Some(connection.alias().to_owned()), Some(name.clone()));
            let follower_index = name.clone();
            let request = StartRequest { follower_index, leader_alias, leader_index, accepts_filtered_source, ..StartRequest::default() };
            if let Err(error) = api::start(services, context, request).await {
                left_behind.push(format!("index [{name}]: {error}"));
                continue;
            }
        }
        let uuid = services.cluster.state().replications.get(name).map(|entry| entry.follower_uuid.clone());
        migration.indices.entry(name.clone()).or_default().uuid = uuid;
    }
    Ok(left_behind)
}
