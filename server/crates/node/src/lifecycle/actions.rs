//! Executes the actions of policies. Each action first checks whether it can run and still needs
//! to, which makes it idempotent.

use super::notification::{ACTION_TITLE, Notification};
use super::policy::{Action, ActionKind};
use super::submit;
use serde_json::{Map, Value, json};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::admin::aliases::{self, AliasAction};
use tandem_action::admin::broadcast::{self, BroadcastAction, FORCE_MERGE_LIMIT};
use tandem_action::admin::{delete_index, open_close, put_settings};
use tandem_action::snapshots::{self, SnapshotState};
use tandem_archive::write::flush;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::BLOCKS_WRITE;
use tandem_common::{Context, Error, Result, Settings, Subject, units};
use tandem_following::CcrServices;
use tandem_script::mustache::Template;
use tandem_security::access;
use tandem_security::audit::AuditedChange;
use tandem_state::command::lifecycle::LifecycleCommand;
use tandem_state::command::{Command, DeleteIndex};
use tandem_state::lifecycle::Progress;
use tandem_state::resolve::IndexNames;
use tandem_state::snapshots::SNAPSHOT_IN_PROGRESS;
use tandem_state::{IndexMetadata, IndexState, ReplicationEntry};
use tokio::sync::{Semaphore, SemaphorePermit};

const SNAPSHOT_POLL: Duration = Duration::from_secs(1);
const AWAITS_SNAPSHOT: &str = "Index had snapshot in progress";
const CLOSE: &str = "indices:admin/close";
const UPDATE_SETTINGS: &str = "indices:admin/settings/update";

/// The status of an action. The strings are messages for the explain API.
pub(super) enum Readiness {
    /// It can be performed now.
    Ready,
    /// It is waiting. Holds the `info` to show, and the maximum wait if that is known.
    Waiting(Value, Option<Duration>),
    Done(String),
    /// It cannot succeed until somebody changes the index.
    Impossible(String),
}

/// One attempt at an action.
pub(super) struct Attempt<'a> {
    pub(super) services: &'a CcrServices,
    /// Has the permissions of the policy's user.
    pub(super) context: Context,
    pub(super) index: &'a IndexMetadata,
    pub(super) policy_id: &'a str,
    pub(super) action: &'a Action,
    /// The state that the action must persist.
    pub(super) progress: Progress,
    pub(super) force_merges: &'a Semaphore,
    pub(super) permit: Option<SemaphorePermit<'a>>,
}

impl Attempt<'_> {
    /// Returns the replication entry of the index, if it is a follower.
    pub(super) fn leader(&self) -> Option<Arc<ReplicationEntry>> {
        self.services
            .cluster
            .state()
            .replications
            .get(&self.index.name)
            .filter(|entry| entry.follows(self.index))
            .cloned()
    }

    pub(super) fn waiting(&self, text: &str) -> Readiness {
        Readiness::Waiting(
            json!({"message": format!("{text} [index={}]", self.index.name)}),
            None,
        )
    }

    /// Checks whether the action can run, without changing the index.
    pub(super) async fn readiness(&mut self) -> Result<Readiness> {
        let state = self.services.cluster.state();
        let index = self.index;
        let action = self.action;
        let is_follower = self.leader().is_some();
        Ok(match &action.kind {
            ActionKind::Rollover(rollover) => self.rollover_readiness(rollover).await,
            ActionKind::Delete | ActionKind::Close
                if state.snapshots.is_snapshotting(&index.uuid) =>
            {
                self.waiting(AWAITS_SNAPSHOT)
            }
            ActionKind::WriteBlock(_)
            | ActionKind::ForceMerge(_)
            | ActionKind::Alias(_)
            | ActionKind::Shrink(_)
                if is_follower =>
            {
                Readiness::Done(format!("Skipped {} on a follower index", action.name))
            }
            ActionKind::WriteBlock(changes)
                if !BLOCKS_WRITE.get(changes)
                    && state.unfinished_resize_of(&index.uuid).is_some() =>
            {
                self.waiting("Waiting for a resize of the index to finish")
            }
            ActionKind::StopReplication if !is_follower => {
                Readiness::Done("The index is not a follower".into())
            }
            ActionKind::ForceMerge(_) => {
                self.permit = self.force_merges.try_acquire().ok();
                if self.permit.is_some() {
                    Readiness::Ready
                } else {
                    self.waiting("Waiting for other force merges")
                }
            }
            ActionKind::Snapshot { repository, name } => {
                self.snapshot_readiness(repository, name).await?
            }
            ActionKind::Shrink(shrink) => self.shrink_readiness(shrink)?,
            _ => Readiness::Ready,
        })
    }

    /// Performs the action. A snapshot that has begun since [`Self::readiness`] makes it wait, and
    /// costs none of its retries.
    pub(super) async fn perform(&mut self) -> Result<Readiness> {
        match self.execute().await {
            Err(error) if error.type_name() == SNAPSHOT_IN_PROGRESS => {
                Ok(self.waiting(AWAITS_SNAPSHOT))
            }
            outcome => outcome,
        }
    }

    async fn execute(&mut self) -> Result<Readiness> {
        let services = self.services;
        let action = self.action;
        let done = match &action.kind {
            ActionKind::Rollover(rollover) => self.roll_over(rollover).await?,
            ActionKind::Delete => self.delete().await.map(|()| "Successfully deleted index")?,
            ActionKind::WriteBlock(changes) | ActionKind::UpdateSettings(changes) => self
                .update_settings(changes)
                .await
                .map(|()| "Successfully updated the settings of index")?,
            ActionKind::ForceMerge(segments) => self
                .force_merge(*segments)
                .await
                .map(|()| "Successfully force merged index")?,
            ActionKind::Alias(actions) => self
                .update_aliases(actions)
                .await
                .map(|()| "Successfully updated alias")?,
            ActionKind::Open => {
                open_close::open(
                    services,
                    &self.permitted("indices:admin/open")?,
                    self.names(),
                    Some("0"),
                )
                .await?;
                "Successfully opened index"
            }
            ActionKind::Close => self.close().await.map(|()| "Successfully closed index")?,
            ActionKind::StopReplication => {
                tandem_following::api::stop(
                    services,
                    &self.permitted("indices:admin/plugins/replication/index/stop")?,
                    &self.index.name,
                )
                .await?;
                "Successfully stopped replication"
            }
            ActionKind::Notification(notification) => self.notify(notification).await?,
            ActionKind::Shrink(shrink) => return Box::pin(self.shrink(shrink)).await,
            ActionKind::Snapshot { repository, .. } => {
                return self.start_snapshot(repository).await;
            }
        };
        Ok(Readiness::Done(done.to_owned()))
    }

    fn names(&self) -> IndexNames {
        IndexNames {
            names: vec![self.index.name.clone()],
            ..IndexNames::default()
        }
    }

    /// Checks the user's permission on the index, and returns the context to act in.
    pub(super) fn permitted(&self, action: &str) -> Result<Context> {
        access::require_index(
            &self.services.access,
            &self.context,
            &[action],
            &self.index.name,
        )?;
        // Most actions address the index by name, which may now belong to another index.
        if self
            .services
            .cluster
            .state()
            .index_by_uuid(&self.index.uuid)
            .is_none()
        {
            return Err(Error::IndexNotFound {
                index: self.index.name.clone(),
            });
        }
        Ok(Context {
            subject: Subject::Node,
            ..self.context.clone()
        })
    }

    /// Returns the index as it is now, unless it is gone.
    fn present(&self) -> Vec<Arc<IndexMetadata>> {
        Vec::from_iter(
            self.services
                .cluster
                .state()
                .index_by_uuid(&self.index.uuid)
                .cloned(),
        )
    }

    async fn close(&self) -> Result<()> {
        let mut context = self.permitted(CLOSE)?;
        flush::before_close(self.services, &mut context, &self.present()).await;
        // The name may have passed to another index during that wait.
        self.permitted(CLOSE)?;
        open_close::close(&self.services.cluster, &context, self.names()).await?;
        Ok(())
    }

    async fn delete(&self) -> Result<()> {
        let services = self.services;
        let index = self.index;
        let mut context = self.permitted("indices:admin/delete")?;
        if let Some(entry) = self.leader() {
            submit(
                services,
                &context,
                LifecycleCommand::DeletingFollowerOf(entry.leader_uuid.clone()),
            )
            .await?;
            tandem_following::api::stop_at_once(services, &context, &index.name).await?;
        }
        delete_index::refuse_blocked(&services.cluster.state(), index)?;
        flush::before_deletion(services, &mut context, &self.present()).await;
        let action = tandem_common::Action("indices:admin/delete");
        let change = AuditedChange::by_policy(
            &services.cluster.state(),
            &self.context,
            action,
            self.policy_id,
        );
        change.trail().add_indices([&index.name]);
        let deleted = services
            .cluster
            .submit(
                &context,
                Command::DeleteIndex(DeleteIndex {
                    uuids: vec![index.uuid.clone()],
                }),
            )
            .await;
        change.end_with(&deleted);
        deleted?;
        Ok(())
    }

    /// A follower's own settings are overrides of its leader's.
    pub(super) async fn update_settings(&self, changes: &Settings) -> Result<()> {
        let context = self.permitted(UPDATE_SETTINGS)?;
        let Some(entry) = self.leader() else {
            put_settings::execute(
                self.services,
                &context,
                self.names(),
                changes.to_flat_json(),
                false,
            )
            .await?;
            return Ok(());
        };
        let mut overrides = entry.overrides.clone();
        overrides.apply(changes);
        tandem_following::api::update(
            &self.services.cluster,
            &context,
            &self.index.name,
            overrides,
        )
        .await
    }

    async fn force_merge(&self, segments: usize) -> Result<()> {
        if self.index.state == IndexState::Close {
            return Err(Error::IndexClosed {
                index: self.index.name.clone(),
                uuid: self.index.uuid.clone(),
            });
        }
        let context = Context {
            deadline: clock::now() + FORCE_MERGE_LIMIT,
            ..self.permitted("indices:admin/forcemerge")?
        };
        self.update_settings(Settings::new().set(BLOCKS_WRITE.key, "true"))
            .await?;
        let merge = BroadcastAction::ForceMerge {
            max_segments: Some(segments),
            only_primaries: false,
        };
        for order in [BroadcastAction::Refresh, merge] {
            if let Some(failure) = broadcast::execute(self.services, &context, self.names(), order)
                .await?
                .failures
                .pop()
            {
                return Err(*failure.reason);
            }
        }
        // A standby that is away must not hold up the policy, so its failure is only logged.
        tandem_failover::group::force_merge::on_standby(
            self.services,
            &context,
            &self.present(),
            merge,
        )
        .await;
        Ok(())
    }

    async fn update_aliases(&self, actions: &[AliasAction]) -> Result<()> {
        let mut context = self.context.clone();
        if actions
            .iter()
            .any(|action| matches!(action, AliasAction::RemoveIndex { .. }))
        {
            flush::before_deletion(self.services, &mut context, &self.present()).await;
        }
        self.permitted("indices:admin/aliases")?;
        let mut actions = actions.to_vec();
        for action in &mut actions {
            let (AliasAction::Add { indices, .. }
            | AliasAction::Remove { indices, .. }
            | AliasAction::RemoveIndex { indices }) = action;
            indices.push(self.index.name.clone());
        }
        aliases::update(self.services, &context, &actions).await?;
        Ok(())
    }

    /// The one action that is not idempotent: a new cluster manager may send the message again.
    async fn notify(&self, notification: &Notification) -> Result<&'static str> {
        let message =
            notification.message(ACTION_TITLE, self.index, self.policy_id, &self.progress);
        let response = Box::pin(notification.recipient.send(
            self.services,
            &self.context,
            &message,
        ))
        .await?;
        Ok(if response.is_some() {
            "Successfully sent notification"
        } else {
            "Skipped the notification of a muted channel"
        })
    }

    fn snapshot_name(&mut self) -> Option<&mut Option<String>> {
        self.progress
            .action
            .as_mut()
            .map(|action| &mut action.snapshot_name)
    }

    /// The name is recorded before the snapshot starts, so a new cluster manager finds the snapshot
    /// instead of taking a second one.
    async fn snapshot_readiness(&mut self, repository: &str, template: &str) -> Result<Readiness> {
        let Some(name) = self.snapshot_name().and_then(|name| name.clone()) else {
            let name = snapshot_name(template, self.index, clock::wall_millis())?;
            self.snapshot_name()
                .into_iter()
                .for_each(|slot| *slot = Some(name.clone()));
            return Ok(Readiness::Ready);
        };
        Ok(
            match snapshots::state_of(
                self.services,
                &Context {
                    subject: Subject::Node,
                    ..self.context.clone()
                },
                repository,
                &name,
            )
            .await
            {
                Ok(SnapshotState::Success) => {
                    Readiness::Done(format!("Successfully created snapshot {name}"))
                }
                Ok(SnapshotState::InProgress) => self.snapshot_runs(),
                Ok(state) => {
                    Readiness::Impossible(format!("Snapshot {name} ended as {}", state.as_str()))
                }
                Err(error) if error.is_missing_snapshot() => Readiness::Ready,
                Err(error) => return Err(error),
            },
        )
    }

    fn snapshot_runs(&self) -> Readiness {
        Readiness::Waiting(
            json!({"message": format!("Snapshot currently in progress [index={}]", self.index.name)}),
            Some(SNAPSHOT_POLL),
        )
    }

    async fn start_snapshot(&mut self, repository: &str) -> Result<Readiness> {
        access::require_cluster(
            &self.services.access,
            &self.context,
            &["cluster:admin/snapshot/create"],
        )?;
        let context = self.permitted(super::MANAGE.0)?;
        let name = self
            .snapshot_name()
            .and_then(|name| name.clone())
            .unwrap_or_default();
        match snapshots::start_for_index(
            self.services,
            &context,
            repository,
            &name,
            &self.index.name,
        )
        .await
        {
            Ok(()) => Ok(self.snapshot_runs()),
            Err(error) if error.is_concurrent_snapshot() => {
                Ok(self.waiting("Waiting for other snapshots"))
            }
            Err(error) => Err(error),
        }
    }
}

/// Returns the rendered template followed by the time, as in OpenSearch. The index UUID is added,
/// because one policy may snapshot several indices in the same millisecond.
fn snapshot_name(template: &str, index: &IndexMetadata, now_millis: i64) -> Result<String> {
    let variables = Map::from_iter([(
        "ctx".to_owned(),
        json!({"index": index.name, "indexUuid": index.uuid.as_str()}),
    )]);
    let time = units::iso_time(now_millis)
        .trim_end_matches('Z')
        .replace('-', ".")
        .replace('T', "-");
    let unique: String = index
        .uuid
        .as_str()
        .chars()
        .filter(char::is_ascii_alphanumeric)
        .take(6)
        .collect();
    Ok(format!(
        "{}-{time}-{unique}",
        Template::compile(template)?.render(&variables)?
    )
    .to_lowercase())
}
