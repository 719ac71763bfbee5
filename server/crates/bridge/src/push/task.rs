//! The task that pushes one primary, and the loop that keeps one running for each.

use super::bulk::Batch;
use super::{LEASE, change, leniency, mapping, other_writers, target};
use crate::push::PushMemory;
use crate::retries::PUSH;
use crate::{Connection, identity};
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::backoff::Backoff;
use tandem_common::env::clock;
use tandem_common::{
    Action, Context, Error, ErrorClass, ErrorKind, Reconciler, Result, SeqNo, log, planted,
};
use tandem_following::CcrServices;
use tandem_following::changes::shard::{self, Limits};
use tandem_following::shard_loop::{self, OnError, Retries, ShardWork};
use tandem_indices::ShardKey;
use tandem_shard::IndexShard;
use tandem_state::ClusterState;
use tandem_state::command::{ChangePush, Command};
use tandem_state::push::{FeedPosition, Push};

const ACTION: Action = Action("internal:replication/push");
const BULK: Limits = Limits {
    count: 1_000,
    bytes: 4 << 20,
};
/// How often an idle task looks for other writers, and renews its lease.
const IDLE_INTERVAL: Duration = Duration::from_secs(10);
/// The pause of a task that has caught up. It lets writes gather into one bulk.
const GATHER: Duration = Duration::from_millis(50);

/// Starts the loop that runs a task for each local primary of an index whose push is not paused.
pub(crate) fn start(services: &CcrServices) {
    let services = services.clone();
    services.tasks.clone().spawn("pushes", async move {
        let mut running = Reconciler::new(&services.tasks, "push");
        let look = |state: &ClusterState| {
            let mut wanted = Vec::new();
            for (uuid, push) in state
                .pushes
                .iter()
                .filter(|(_, push)| push.paused.is_none())
            {
                for key in (0..)
                    .take(push.starts.len())
                    .map(|number| (uuid.clone(), number))
                {
                    if services.indices.active_primary(&key).is_ok() {
                        wanted.push(((key, push.epoch), Arc::clone(push)));
                    }
                }
            }
            let keys: BTreeSet<ShardKey> = wanted.iter().map(|((key, _), _)| key.clone()).collect();
            services
                .memory::<PushMemory>()
                .0
                .lock()
                .retain(|key, _| keys.contains(key));
            running.reconcile(wanted, |(key, _), push| {
                push_shard(services.clone(), key.clone(), push)
            });
            Duration::ZERO
        };
        services.for_each_change(look).await;
    });
}

async fn push_shard(services: CcrServices, key: ShardKey, push: Arc<Push>) {
    let mut task = Task {
        services: services.clone(),
        key: key.clone(),
        push: Push::clone(&push),
        sent_max: None,
        mapping_version: None,
        unsettled: None,
        bytes_max: usize::MAX,
        snapshot_documents: 0,
    };
    let services = &services;
    let key = &key;
    let push = &*push;
    let note = |error: &Error| {
        drop(
            services
                .memory::<PushMemory>()
                .0
                .lock()
                .insert(key.clone(), error.to_string()),
        )
    };
    let pause = |error: Error| async move {
        let paused = Push {
            paused: Some(error.to_string()),
            ..push.clone()
        };
        let changed = change(
            services,
            &Context::background(ACTION),
            &key.0,
            Some(push.epoch),
            Some(paused),
        )
        .await;
        changed.inspect(|()| log::warn!(index = push.target, alias = push.alias, %error, "a push is paused")).is_ok()
    };
    shard_loop::run(&mut task, note, pause).await;
}

/// Returns where the push of a shard stands. A new primary may not have been told of the lease; it
/// then begins again, which is safe.
pub(super) fn position(primary: &IndexShard, push: &Push, number: u32) -> FeedPosition {
    let start = push
        .starts
        .get(number as usize)
        .copied()
        .unwrap_or_default();
    let position = shard::leased(primary, LEASE).unwrap_or(start);
    let lineage = primary.history().lineage;
    // What the index has taken from its target between the lease and the promotion is not sent
    // back.
    let own = lineage
        .forks
        .iter()
        .map(|fork| fork.fork.next())
        .find(|own| push.is_back && own.0 >= start.next);
    own.filter(|own| own.0 > position.next)
        .map_or(position, |own| shard::position_at(&lineage, own))
}

struct Task {
    services: CcrServices,
    key: ShardKey,
    /// With the lowest offset that this task has measured.
    push: Push,
    /// No operation above this one has been sent, by this task or an earlier one.
    sent_max: Option<i64>,
    /// The version of the mapping that the target has the fields of.
    mapping_version: Option<u64>,
    /// The batch in flight, and the position after it.
    unsettled: Option<(Batch, FeedPosition)>,
    /// The size of a request that the target is expected to take.
    bytes_max: usize,
    /// How many documents of the snapshot the target has taken from this task.
    snapshot_documents: u64,
}

#[tandem_common::boxed]
impl ShardWork for Task {
    fn retries(&self) -> Retries {
        PUSH
    }

    async fn attempt(&mut self, backoff: &mut Backoff) -> Result<ControlFlow<()>> {
        if let Err(error) = Box::pin(self.round()).await {
            // What another cluster has answered is no reason to pause.
            if PUSH.on_error(&error) == OnError::Pause {
                self.require_same_cluster().await?;
            }
            return Err(error);
        }
        self.services
            .memory::<PushMemory>()
            .0
            .lock()
            .remove(&self.key);
        backoff.reset();
        Ok(ControlFlow::Continue(()))
    }
}

impl Task {
    /// Sends one batch, or waits for one.
    async fn round(&mut self) -> Result<()> {
        let (primary, _) = self.services.indices.active_primary(&self.key)?;
        let connection = Connection::get(&self.services, &self.push.alias)?;
        let from = position(&primary, &self.push, self.key.1);
        if self.unsettled.is_none() {
            shard::check(&primary, from)?;
            shard::retain(&primary, LEASE, from).await?;
            if from.snapshot.is_none() && primary.history().global_checkpoint < SeqNo(from.next) {
                clock::sleep(GATHER).await;
                primary
                    .wait_global_checkpoint(SeqNo(from.next), IDLE_INTERVAL)
                    .await;
            }
            let page = shard::read(&primary, from, BULK).await?;
            planted!(
                LeaseAheadOfAcknowledgement,
                shard::retain(&primary, LEASE, page.next).await?
            );
            self.unsettled = Some((Batch::new(page.changes, primary.max_seq_no().0), page.next));
        }
        self.check_target(&connection, &primary, from).await?;
        // Read after the changes, so that it has every field that they need.
        let fields = primary.mapping();
        let has_leftovers = mapping::has_moved(&self.push)
            && self.unsettled.as_ref().is_some_and(|(batch, _)| {
                leniency::has_leftovers(&fields.to_json(), batch.sources())
            });
        let sends_mapping = has_leftovers || self.mapping_version != Some(fields.version);
        if sends_mapping {
            mapping::send_fields(&connection, &self.push, &fields, has_leftovers).await?;
            self.mapping_version = Some(fields.version);
        }
        if let Some((batch, next)) = &mut self.unsettled {
            let next = *next;
            self.sent_max = self.sent_max.max(Some(next.next - 1));
            match batch
                .send(&connection, &self.push, &mut self.bytes_max)
                .await
            {
                // A rollback that was given up may have tightened the target's mapping since it was
                // last looked at.
                Err(error) if !sends_mapping && error.is(ErrorKind::PushRefused) => {
                    self.mapping_version = None;
                    return Ok(());
                }
                sent => sent?,
            }
            // The page that ends a snapshot may go on with later operations.
            let of_snapshot = batch.take_applied_below(from.next);
            if next != from {
                self.require_same_cluster().await?;
            }
            self.snapshot_documents += of_snapshot;
            let ends_snapshot = from.snapshot.is_some() && next.snapshot.is_none();
            if ends_snapshot {
                self.store_snapshot_documents().await?;
            }
            shard::retain(&primary, LEASE, next).await?;
            self.unsettled = None;
            // The next round may wait long before it looks.
            if ends_snapshot {
                self.check_target(&connection, &primary, next).await?;
            }
        }
        Ok(())
    }

    /// Stores what a data stream has taken of the snapshot, so that its writes can be counted. The
    /// epoch stays, so that no task ends.
    #[tandem_common::boxed]
    async fn store_snapshot_documents(&self) -> Result<()> {
        let state = self.services.cluster.state();
        let (uuid, number) = &self.key;
        let is_wanted = self.push.target_stream.is_some();
        let Some(present) = state
            .pushes
            .get(uuid)
            .filter(|present| is_wanted && present.epoch == self.push.epoch)
        else {
            return Ok(());
        };
        let mut push = Push::clone(present);
        push.raise_snapshot_documents(*number as usize, self.snapshot_documents);
        let counted = ChangePush {
            uuid: uuid.clone(),
            seen: Some(push.epoch),
            push: Some(push),
        };
        self.services
            .cluster
            .submit(
                &Context::background(ACTION),
                Command::Push(Box::new(counted)),
            )
            .await?;
        Ok(())
    }

    /// Fails if the address has been turned to another cluster. What that has settled is sent
    /// again.
    #[tandem_common::boxed]
    async fn require_same_cluster(&mut self) -> Result<()> {
        let Some(reason) = Connection::guarded(&self.services, &self.push.alias)?
            .mismatch()
            .await?
        else {
            return Ok(());
        };
        self.unsettled = None;
        Err(identity::wrong_cluster(reason))
    }

    /// Checks that the target is the same index, and has no more operations than the push can have
    /// sent. All before `from` is settled.
    #[tandem_common::boxed]
    async fn check_target(
        &mut self,
        connection: &Connection,
        primary: &IndexShard,
        from: FeedPosition,
    ) -> Result<()> {
        let push = &mut self.push;
        let number = self.key.1;
        let there = match target::max_seq_nos(connection, &push.target, &push.target_uuid).await {
            // A closed index has no statistics.
            Err(error) if error.is_status() && error.class() == ErrorClass::Invalid => {
                return Err(Error::UnavailableShards {
                    reason: error.to_string(),
                });
            }
            there => there?,
        };
        super::replaced_target::check(connection, push).await?;
        let sent_max = *self
            .sent_max
            .get_or_insert_with(|| primary.history().max_seq_no.0);
        let Some(&there) = there.get(&number) else {
            return Ok(());
        };
        other_writers::check(push, number, there, sent_max.max(from.next - 1))?;
        // An operation that has used no number of the target, as one that a snapshot leaves out,
        // would hide a write of another client.
        if from.snapshot.is_some() {
            return Ok(());
        }
        let Some(offset) = push.offsets.get_mut(number as usize) else {
            return Ok(());
        };
        *offset = (there + 1 - from.next).min(*offset);
        let offset = *offset;
        other_writers::lower(
            &self.services,
            &Context::background(ACTION),
            &self.key.0,
            push.epoch,
            number,
            offset,
        )
        .await
    }
}
