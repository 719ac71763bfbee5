//! Pauses a follower that cannot continue, with a reason. If so configured, deletes a follower
//! whose leader index was deleted.

use super::shard_task::{ACTION, RETRIES};
use super::{listing, sources};
use crate::calls::CALL_LIMIT;
use crate::{CcrServices, lineage, retired};
use tandem_cluster::ClusterService;
use tandem_common::settings::catalogue::DELETE_WITH_LEADER;
use tandem_common::{Context, Error, ErrorKind, Result, Subject, log, retry};
use tandem_state::command::{
    AbandonReplication, AliasChange, Command, NoteReplacements, PauseReplication, UpdateAliases,
};
use tandem_state::pause_cause::PauseCause;
use tandem_state::{ReplicationEntry, ReplicationState};

/// The cause of an automatic pause.
#[derive(Clone, Copy)]
pub(super) enum Cause<'e> {
    /// A user cancelled the index task.
    Cancelled,
    /// This shard hit a permanent error.
    Failed(u32, &'e Error),
}

/// Commits the pause or deletion. Retries until it succeeds or the epoch changes, so that a halted
/// follower is not reported as syncing.
pub(super) async fn commit(services: &CcrServices, index: &str, epoch: u64, cause: Cause<'_>) {
    let attempt = || async {
        let Some(entry) = super::running_entry(services, index, epoch) else {
            return Ok(());
        };
        let command = command(services, index, &entry, cause).await;
        let committed = services
            .cluster
            .submit(&Context::background(ACTION), command)
            .await;
        committed.inspect_err(
            |refused| log::info!(index, %refused, "the end of a replication was not committed"),
        )?;
        Ok::<(), Error>(())
    };
    _ = retry(RETRIES.backoff(), attempt, |_| true).await;
}

async fn command(
    services: &CcrServices,
    index: &str,
    entry: &ReplicationEntry,
    cause: Cause<'_>,
) -> Command {
    if let Cause::Failed(_, error @ Error::IndexNotFound { .. }) = cause {
        // The other shards can never be copied, so a pause would keep an index that stays red. A
        // group removes such a member itself.
        let state = services.cluster.state();
        let follower = state.index_by_uuid(&entry.follower_uuid);
        if !entry.is_in_group() && follower.is_some_and(|one| !one.all_shards_have_started()) {
            log::error!(index, %error, "the leader index was deleted during its first copy");
            return Command::PauseReplication(PauseReplication {
                follower_index: index.to_owned(),
                state: ReplicationState::Failed,
                reason: error.to_string(),
                cause: None,
                epoch: Some(entry.epoch),
            });
        }

        match take_deletion(services, index, entry).await {
            Ok(Some(abandon)) => return abandon,
            Ok(None) => {}
            Err(error) if lineage::is_mismatch(&error) => {
                return pause(index, entry, Cause::Failed(0, &error));
            }
            Err(error) => {
                log::warn!(index, %error, "cannot tell whether the leader index is deleted; keeping its follower")
            }
        }
    }
    pause(index, entry, cause)
}

fn pause(index: &str, entry: &ReplicationEntry, trigger: Cause<'_>) -> Command {
    // The messages match those of the OpenSearch replication plugin.
    let (cause, reason) = match trigger {
        Cause::Cancelled => {
            let cause = PauseCause::Other;
            (
                cause,
                cause.reason("Index replication task was cancelled by user"),
            )
        }
        Cause::Failed(shard, error) => {
            log::error!(index, shard, %error, "replication is paused");
            (
                PauseCause::from_error(error),
                failure_reason(index, shard, error),
            )
        }
    };

    Command::PauseReplication(PauseReplication {
        follower_index: index.to_owned(),
        state: ReplicationState::Paused,
        reason,
        cause: Some(cause),
        epoch: Some(entry.epoch),
    })
}

fn failure_reason(index: &str, shard: u32, error: &Error) -> String {
    PauseCause::from_error(error).reason(&format!(
        " + [[{index}][{shard}] - {} - \"{error}\"], ",
        class_name(error)
    ))
}

/// Whether a follower has paused itself because its leader index was not found.
pub(super) fn has_lost_leader(entry: &ReplicationEntry) -> bool {
    entry.pause_cause() == Some(PauseCause::LeaderMissing)
}

async fn drop_aliases(cluster: &ClusterService, entry: &ReplicationEntry) {
    let Some(index) = cluster.state().index_by_uuid(&entry.follower_uuid).cloned() else {
        return;
    };
    let changes = index
        .aliases
        .keys()
        .map(|alias| AliasChange::Remove {
            uuid: index.uuid.clone(),
            alias: alias.clone(),
        })
        .collect();
    if let Err(error) = cluster
        .submit(
            &Context::background(ACTION),
            Command::UpdateAliases(UpdateAliases { changes }),
        )
        .await
    {
        log::warn!(index = index.name, %error, "the follower of a deleted index keeps its aliases");
    }
}

/// Returns the command that deletes a follower whose leader index is not found, if it is to go now.
/// Otherwise the follower stays under its name, and loses its aliases once what replaces it is
/// complete. Nothing changes unless the original leader confirms the deletion.
#[tandem_common::boxed]
pub(super) async fn take_deletion(
    services: &CcrServices,
    index: &str,
    entry: &ReplicationEntry,
) -> Result<Option<Command>> {
    // Use a linearizable read, to see a setting that was changed before the leader index was
    // deleted.
    let context = Context::with_timeout(Subject::Node, ACTION, CALL_LIMIT);
    let state = services
        .cluster
        .read_index(&context)
        .await
        .unwrap_or_else(|_| services.cluster.state());

    // A delayed follower stays until the deletion is released.
    if state
        .index_by_uuid(&entry.follower_uuid)
        .is_some_and(|index| state.holds_back(index))
    {
        return Ok(None);
    }
    // A migration takes the deletion together with the aliases that move.
    if state.migration_places_aliases(index) {
        return Ok(None);
    }

    let there = listing::of_leader(services, entry).await?;
    if !listing::is_deleted(&there, entry) {
        return Ok(None);
    }

    let follower_index = index.to_owned();
    let epoch = entry.epoch;
    let replacements = sources::unfinished(services, entry, &there).await;
    if replacements.is_empty() && DELETE_WITH_LEADER.get(&state) {
        log::info!(index, "the leader index was deleted; deleting its follower");
        let terms = retired::highest_op_terms(
            services,
            &Context::background(ACTION),
            vec![entry.follower_uuid.clone()],
        )
        .await;
        let highest_op_term = terms.into_values().next();
        let position = lineage::read(&there.position);
        return Ok(Some(Command::AbandonReplication(AbandonReplication {
            follower_index,
            epoch,
            highest_op_term,
            position,
        })));
    }

    // The follower stays. It keeps its aliases only while a replacement is being copied.
    if replacements.is_empty() && entry.replaced_by.is_empty() && entry.aliases_due.is_none() {
        drop_aliases(&services.cluster, entry).await;
    } else {
        sources::note(
            services,
            entry,
            NoteReplacements {
                follower_index,
                epoch,
                replacements,
                is_deleted: true,
            },
        )
        .await?;
    }
    Ok(None)
}

/// Returns OpenSearch's fully qualified Java class name for an error. Errors without an OpenSearch
/// class get no package.
fn class_name(error: &Error) -> String {
    // A request to resume such a follower is refused with this class.
    if error.is(ErrorKind::LeaderRestored) {
        return "java.lang.IllegalArgumentException".to_owned();
    }

    let name: String = error.type_name().split('_').map(capitalized).collect();
    let prefix = match name.trim_end_matches("Exception") {
        "IllegalArgument" | "IllegalState" | "NumberFormat" | "UnsupportedOperation" => {
            "java.lang."
        }
        "ResourceNotFound" | "ResourceAlreadyExists" => "org.opensearch.",
        "Status" | "Parse" | "Security" | "" => "org.opensearch.OpenSearch",
        "ActionRequestValidation" => "org.opensearch.action.",
        "ClusterBlock" => "org.opensearch.cluster.block.",
        "Validation" => "org.opensearch.common.",
        "Settings" => "org.opensearch.common.settings.",
        "IndexNotFound" => "org.opensearch.index.",
        "MissingHistoryOperations" | "VersionConflictEngine" => "org.opensearch.index.engine.",
        "MapperParsing" | "StrictDynamicMapping" => "org.opensearch.index.mapper.",
        "RetentionLeaseNotFound"
        | "RetentionLeaseAlreadyExists"
        | "RetentionLeaseInvalidRetainingSeqNo" => "org.opensearch.index.seqno.",
        "ShardNotFound" => "org.opensearch.index.shard.",
        "IndexClosed" | "InvalidAliasName" | "InvalidIndexName" => "org.opensearch.indices.",
        "NoSuchRemoteCluster" => "org.opensearch.transport.",
        _ => "",
    };
    format!("{prefix}{name}")
}

fn capitalized(word: &str) -> String {
    let mut letters = word.chars();
    letters
        .next()
        .map(|first| first.to_uppercase().chain(letters).collect())
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_has_the_form_of_the_plugin_and_is_read_as_the_cause_of_its_error() {
        let lease = Error::RetentionLeaseNotFound {
            id: String::new(),
            ended: None,
        };
        let closed = Error::IndexClosed {
            index: "l".into(),
            uuid: tandem_common::IndexUuid("u".into()),
        };
        let denied = Error::named("security_exception", 403, "");
        let unknown = Error::NoSuchRemoteCluster {
            alias: "east".into(),
        };
        for (error, class, cause) in [
            (
                Error::Forbidden {
                    reason: String::new(),
                },
                "org.opensearch.OpenSearchStatusException",
                PauseCause::NotAllowed,
            ),
            (
                Error::illegal_argument(""),
                "java.lang.IllegalArgumentException",
                PauseCause::Other,
            ),
            (
                Error::IndexNotFound { index: "l".into() },
                "org.opensearch.index.IndexNotFoundException",
                PauseCause::LeaderMissing,
            ),
            (
                lease,
                "org.opensearch.index.seqno.RetentionLeaseNotFoundException",
                PauseCause::LeaseExpired,
            ),
            (
                closed,
                "org.opensearch.indices.IndexClosedException",
                PauseCause::LeaderClosed,
            ),
            (
                denied,
                "org.opensearch.OpenSearchSecurityException",
                PauseCause::PermissionMissing,
            ),
            (
                unknown,
                "org.opensearch.transport.NoSuchRemoteClusterException",
                PauseCause::ConnectionMissing,
            ),
            (
                Error::HistoryMismatch {
                    seq_no: 1,
                    detail: String::new(),
                },
                "HistoryMismatchException",
                PauseCause::HistoryLost,
            ),
            (
                ErrorKind::LeaderRolledBack.because(""),
                "MetadataHistoryMismatchException",
                PauseCause::HistoryLost,
            ),
            (
                crate::resync::leader_restored("f"),
                "java.lang.IllegalArgumentException",
                PauseCause::LeaderRestored,
            ),
        ] {
            let reason = failure_reason("f", 0, &error);
            assert_eq!(
                reason,
                format!("AutoPaused:  + [[f][0] - {class} - \"{error}\"], ")
            );
            assert_eq!(PauseCause::stored_or_parsed(None, &reason), cause);
        }
    }

    #[test]
    fn the_message_of_an_error_does_not_decide_the_cause() {
        for (error, cause) in [
            (
                ErrorKind::LeaderRestored.because("reworded"),
                PauseCause::LeaderRestored,
            ),
            (
                Error::illegal_argument("unknown field [restored from a snapshot]"),
                PauseCause::Other,
            ),
        ] {
            assert_eq!(
                PauseCause::stored_or_parsed(None, &failure_reason("f", 0, &error)),
                cause
            );
        }
    }
}
