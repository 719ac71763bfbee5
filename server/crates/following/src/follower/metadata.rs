//! Syncs the settings and aliases of a follower index from its leader, or holds them back for a
//! delayed follower.

use std::sync::Arc;
use tandem_action::Services;
use tandem_cluster::ClusterService;
use tandem_common::{Action, Context, Error, Result, log};
use tandem_state::command::delay::{DelayCommand, NoteMetadata};
use tandem_state::command::{Command, SetIndexState, SyncFollower};
use tandem_state::lineage::StatePosition;
use tandem_state::{ClusterState, IndexMetadata, IndexState};

const ACTION: Action = Action("indices:admin/plugins/replication/index/update_metadata");

/// Applies the leader's settings and aliases to the follower.
///
/// # Errors
/// This cluster lacks a file of an analyzer; the leader does not answer; the replication changed
/// concurrently, or the command is not committed.
pub(super) async fn sync_from_leader(
    services: &crate::CcrServices,
    context: &Context,
    follower: &str,
    leader: &IndexMetadata,
    leader_position: Option<StatePosition>,
) -> Result<()> {
    let state = services.cluster.state();
    let (Some(entry), Some(index)) = (
        state.replications.get(follower),
        state.indices.get(follower),
    ) else {
        return Err(Error::IndexNotFound {
            index: follower.to_owned(),
        });
    };

    // An alias moves only when the index that gains it is complete here.
    if !super::replacements::lost_aliases(index, leader).is_empty() {
        super::sources::keep_aliases(services, follower, entry).await?;
    }
    let gained: Vec<&String> = leader
        .aliases
        .keys()
        .filter(|alias| !index.aliases.contains_key(*alias))
        .collect();
    match super::sources::before_gain(services, &state, entry, &gained).await {
        Err(error) if error.is_retryable() => return Err(error),
        // What is wrong with another follower must not pause this one.
        Err(error) => {
            log::warn!(index = follower, %error, "cannot tell whether an alias has left another index")
        }
        Ok(()) => {}
    }

    let aliases_withheld = crate::withheld::of(
        &services.cluster.state(),
        &entry.leader_alias,
        leader,
        &gained,
    );
    let command = SyncFollower {
        aliases_withheld,
        leader_position,
        ..SyncFollower::new(
            follower,
            entry.epoch,
            leader,
            &entry.overrides,
            &index.settings,
        )
    };

    // The index must be able to open again with the new analyzers.
    if command.reopen {
        crate::analysis::check_follower(services, context, leader, &entry.overrides).await?;
    }

    let names: Vec<&str> = command.changes.iter().map(|(key, _)| key).collect();
    log::info!(
        index = follower,
        settings = names.join(","),
        command.reopen,
        "the leader's metadata are taken over"
    );
    services
        .cluster
        .submit(context, Command::SyncFollower(command))
        .await
        .map(|_| ())
}

/// Puts the leader's metadata into the journal of a delayed follower, where it waits for its
/// release. Returns `false`, and does nothing, if the follower has no delay.
///
/// # Errors
/// The replication changed concurrently, or the command is not committed.
pub(super) async fn hold_back(
    cluster: &ClusterService,
    context: &Context,
    follower: &str,
    leader: &IndexMetadata,
) -> Result<bool> {
    let state = cluster.state();
    let Some(index) = state
        .indices
        .get(follower)
        .filter(|index| state.holds_back(index))
    else {
        return Ok(false);
    };
    if leader.mapping.version > index.mapping.version {
        crate::mapping_trial::of_leader(leader).await?;
    }
    let command = DelayCommand::NoteMetadata(NoteMetadata {
        follower: index.uuid.clone(),
        leader: Arc::new(leader.clone()),
    });
    cluster
        .submit(context, Command::Delay(Box::new(command)))
        .await
        .map(|_| true)
}

/// Reopens follower indices that were closed to apply static settings. Acts only on the cluster
/// manager.
pub(super) fn reopen(services: &Services, state: &ClusterState) {
    let closed: Vec<_> = state
        .replications
        .iter()
        .filter(|(_, entry)| entry.is_running())
        .filter_map(|(name, entry)| state.indices.get(name).filter(|index| entry.follows(index)))
        .filter(|index| !state.is_replicable(index))
        .map(|index| index.uuid.clone())
        .collect();
    if closed.is_empty() || !services.cluster.is_manager() {
        return;
    }

    let services = services.clone();
    services
        .tasks
        .clone()
        .spawn("reopen-followers", async move {
            let command = SetIndexState {
                uuids: closed,
                state: IndexState::Open,
            };
            if let Err(error) = services
                .cluster
                .submit(
                    &Context::background(ACTION),
                    Command::SetIndexState(command),
                )
                .await
            {
                log::warn!(%error, "follower indices could not be opened again");
            }
        });
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use std::collections::BTreeMap;
    use tandem_common::settings::catalogue::LEADER_INDEX;
    use tandem_common::{IndexUuid, Settings};
    use tandem_state::{AliasMetadata, IndexOrigin};

    fn settings(body: serde_json::Value) -> Settings {
        Settings::from_json(&body).unwrap()
    }

    fn leader(body: serde_json::Value) -> IndexMetadata {
        IndexMetadata {
            name: "l".into(),
            uuid: IndexUuid("u".into()),
            creation_date: 1,
            state: IndexState::Open,
            settings: Arc::new(settings(body)),
            settings_version: 1,
            mapping: Arc::default(),
            aliases: BTreeMap::new(),
            aliases_version: 1,
            origin: IndexOrigin::Empty,
            shards: Vec::new(),
            rollover_info: Default::default(),
            own_filters: Vec::new(),
            shared_settings: Default::default(),
            overridden_values: Default::default(),
            stays_replicated: false,
        }
    }

    #[test]
    fn the_follower_has_the_leaders_settings_with_the_overrides_and_none_of_its_own() {
        let leader = leader(
            json!({"index.refresh_interval": "7s", "index.number_of_replicas": "2", "index.gc_deletes": "9s"}),
        );
        let overrides = settings(json!({"index.number_of_replicas": "0"}));
        let own = settings(
            json!({"index.refresh_interval": "1s", "index.number_of_replicas": "0", "index.priority": "5"}),
        );
        assert_eq!(
            leader.changes_for_follower(&overrides, &own).to_flat_json(),
            json!({"index.refresh_interval": "7s", "index.gc_deletes": "9s", "index.priority": null})
        );
    }

    #[test]
    fn blocks_identity_and_final_settings_are_not_synced() {
        let leader = leader(json!({
            "index.blocks.write": "true", "index.uuid": "u", "index.number_of_shards": "9", "index.soft_deletes.retention_lease.period": "1h"
        }));
        let own = settings(
            json!({"index.uuid": "f", "index.number_of_shards": "1", (LEADER_INDEX.key): "a:l", "index.blocks.write": "true"}),
        );
        let changes =
            leader.changes_for_follower(&settings(json!({"index.number_of_shards": "3"})), &own);
        assert_eq!(changes.to_flat_json(), json!({"index.blocks.write": null}));
    }

    #[test]
    fn the_replica_count_is_not_synced_under_auto_expand_replicas() {
        let leader = leader(json!({"index.number_of_replicas": "2"}));
        let overrides = settings(json!({"index.auto_expand_replicas": "0-1"}));
        let own =
            settings(json!({"index.number_of_replicas": "1", "index.auto_expand_replicas": "0-1"}));
        assert!(leader.changes_for_follower(&overrides, &own).is_empty());
    }

    #[test]
    fn a_synced_alias_is_not_a_write_alias() {
        let mut leader = leader(json!({}));
        leader.aliases.insert(
            "w".into(),
            AliasMetadata {
                is_write_index: Some(true),
                ..AliasMetadata::default()
            },
        );
        leader.aliases.insert("n".into(), AliasMetadata::default());
        let taken = leader.replicated_aliases();
        assert_eq!(
            (taken["w"].is_write_index, taken["n"].is_write_index),
            (Some(false), None)
        );
    }
}
