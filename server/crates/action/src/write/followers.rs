//! Delays the response to a write until follower clusters confirm it. Only the response waits: the
//! write is sequenced, committed and visible first.

use super::forward::CLIENT_PATIENCE;
use crate::Services;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::context::DEFAULT_TIMEOUT;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, Error, Result, SeqNo, units};
use tandem_indices::history::confirmations::{Awaited, Link, ShardFollowers};
use tandem_shard::IndexShard;
use tandem_state::command::Command;
use tandem_state::command::synchronous::SynchronousCommand;
use tandem_state::{ClusterState, IndexMetadata};

/// How long requests wait for a disconnected follower. After that they are rejected at once. It
/// covers a failover on either side.
const RECONNECT_WAIT: Duration = Duration::from_secs(5);
/// The same for a follower that has yet to create a new or restored index.
const CREATION_WAIT: Duration = Duration::from_secs(30);
/// How often a waiting request polls for changes that do not wake it: timeouts, the leader lease,
/// and the role of the copy.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// A wait ends this long before the deadline, so that its error reaches the coordinating node in
/// time.
const RESPONSE_TIME: Duration = Duration::from_millis(100);

/// A request on a local primary that waits for its followers.
pub(crate) struct FollowerWait<'a> {
    services: &'a Services,
    context: &'a Context,
    shard: Arc<IndexShard>,
    followers: Arc<ShardFollowers>,
    began: Instant,
}

/// The current state, as a waiting request sees it.
struct WaitView<'a> {
    state: &'a ClusterState,
    index: &'a IndexMetadata,
    links: &'a [Link],
}

/// Whether a wait is over.
enum WaitStep {
    Done,
    /// It waits for the follower with this name.
    Waits(String),
}

impl<'a> FollowerWait<'a> {
    pub(crate) fn new(
        services: &'a Services,
        context: &'a Context,
        shard: &Arc<IndexShard>,
    ) -> Self {
        Self {
            services,
            context,
            shard: Arc::clone(shard),
            followers: services.history.confirmations.of(shard),
            began: clock::now(),
        }
    }

    /// Returns `None` if the write involves no followers.
    pub(super) fn of_write(
        services: &'a Services,
        context: &'a Context,
        shard: &Arc<IndexShard>,
    ) -> Option<Self> {
        let state = services.cluster.state();
        let uuid = &shard.shard_id().index_uuid;
        let applies = !context.followers.writes.is_empty()
            || state.synchronous.has_parts(uuid)
            || state.awaits_first_write(uuid)
            || state
                .index_by_uuid(uuid)
                .is_some_and(|index| !state.synchronous_followers(index).is_empty());
        applies.then(|| Self::new(services, context, shard))
    }

    /// Before sequencing, waits briefly for the required followers to connect. This avoids applying
    /// a write that could only time out.
    ///
    /// # Errors
    /// `unavailable_shards_exception` if one stays disconnected.
    #[tandem_common::boxed]
    pub(super) async fn admit(&self) -> Result<()> {
        let unwritten = |reason: String| Error::NothingWritten { reason };
        let poll = |view: &WaitView<'_>| -> Result<WaitStep> {
            self.services
                .cluster
                .check_still_holds_lead(&view.index.name)?;

            if let Some(group) = view
                .state
                .held_after_switchover(view.index, clock::wall_millis())
            {
                // A client that has given up could not learn that nothing was written.
                let is_impatient =
                    self.context.timeout == DEFAULT_TIMEOUT && !self.context.is_unattended;
                if is_impatient
                    && clock::now().saturating_duration_since(self.began) >= CLIENT_PATIENCE
                {
                    return Err(unwritten(self.disconnected(&group.peer.name)));
                }
                return Ok(WaitStep::Waits(group.peer.name.clone()));
            }

            // A write is not refused for a follower that allows a fallback to asynchronous
            // replication.
            let may_fall_back = |key: &str| view.state.alone_after(view.index, key).is_some();
            let needed = self
                .awaited_followers(view)
                .filter(|awaited| !matches!(awaited, Awaited::Part(key, _) if may_fall_back(key)));
            for awaited in needed {
                if self.is_missing(awaited, view).map_err(unwritten)? {
                    return Ok(WaitStep::Waits(awaited.name().to_owned()));
                }
            }
            Ok(WaitStep::Done)
        };
        self.until(&poll)
            .await?
            .map_or(Ok(()), |name| Err(unwritten(self.disconnected(&name))))?;

        // This makes the cluster manager tell the voters that the follower is not an in-sync
        // standby. The acknowledgement waits for that.
        let index = &self.shard.shard_id().index_uuid;
        if self.services.cluster.state().awaits_first_write(index) {
            self.known_to_follower().await?;
            let command =
                Command::Synchronous(Box::new(SynchronousCommand::FirstWrite(index.clone())));
            self.services.cluster.submit(self.context, command).await?;
        }
        Ok(())
    }

    /// Waits until the follower of its group knows of a restored or resized index, if that is
    /// strict. Its writes do not wait for the copy, so a follower that is away or promoted would go
    /// on believing that it has them all.
    ///
    /// # Errors
    /// `unavailable_shards_exception` if it does not confirm the group's metadata, or does not
    /// follow the index.
    async fn known_to_follower(&self) -> Result<()> {
        let version = self.services.cluster.state().version;
        let poll = |view: &WaitView<'_>| -> Result<WaitStep> {
            let Some(group) = view.state.first_write_blocker(view.index, version) else {
                return Ok(WaitStep::Done);
            };
            if clock::now().saturating_duration_since(self.began) >= CREATION_WAIT {
                return Err(Error::NothingWritten {
                    reason: self.disconnected(&group.peer.name),
                });
            }
            Ok(WaitStep::Waits(group.peer.name.clone()))
        };

        match self.until(&poll).await? {
            None => Ok(()),
            Some(name) => Err(Error::NothingWritten {
                reason: self.disconnected(&name),
            }),
        }
    }

    /// Waits until every required follower has confirmed `seq_no`. Warns the client about
    /// synchronous followers that were not waited for.
    ///
    /// # Errors
    /// `timeout_exception`; the index was deleted, or this copy or cluster no longer takes its
    /// writes.
    #[tandem_common::boxed]
    pub(super) async fn confirmed(&self, seq_no: SeqNo) -> Result<()> {
        let _waiting = self.followers.waiting();
        self.commit(seq_no);

        let poll = |view: &WaitView<'_>| -> Result<WaitStep> {
            self.services
                .cluster
                .check_may_finish_write(&view.index.name)?;
            let mut late = None;
            for awaited in self.awaited_followers(view) {
                let confirmed = awaited.confirmed(view.links);
                if confirmed < seq_no {
                    if let Awaited::Part(key, _) = awaited {
                        self.followers.note_unconfirmed(key, seq_no, confirmed);
                    }
                    late = Some(awaited);
                }
            }

            if let Some(late) = late {
                return Ok(WaitStep::Waits(late.name().to_owned()));
            }
            self.warn(view);
            Ok(WaitStep::Done)
        };

        let Some(name) = self.until(&poll).await? else {
            return Ok(());
        };
        let shard = self.shard.shard_id();
        let timeout = units::format_time(self.context.timeout);
        let reason = format!(
            "{shard} follower cluster [{name}] did not confirm the write within [{timeout}]; it may or may not last"
        );
        // Not `Error::Timeout`, after which the coordinating node tries again.
        Err(Error::named("timeout_exception", 504, reason))
    }

    /// For a read: waits until the synchronous followers, or any follower if there are none, have
    /// confirmed `seq_no`.
    ///
    /// # Errors
    /// `unavailable_shards_exception` if one is disconnected or too slow.
    #[tandem_common::boxed]
    pub(crate) async fn replicated(&self, seq_no: SeqNo) -> Result<()> {
        const UNSAFE: &str = "; what the read found is not known to be replicated";
        self.commit(seq_no);

        let poll = |view: &WaitView<'_>| -> Result<WaitStep> {
            let wanted = view.state.synchronous_followers(view.index);
            let new = wanted
                .keys()
                .filter(|key| view.state.synchronous.part(&view.index.uuid, key).is_none());
            let mut needed: Vec<Awaited<'_>> = new.map(|key| Awaited::Cluster(key)).collect();
            needed.extend(
                view.state
                    .synchronous
                    .parts_of(&view.index.uuid)
                    .map(|(key, part)| Awaited::Part(key, part)),
            );
            if needed.is_empty() {
                needed.push(Awaited::Any);
            }

            let Some(late) = needed
                .into_iter()
                .find(|awaited| awaited.confirmed(view.links) < seq_no)
            else {
                return Ok(WaitStep::Done);
            };
            self.is_missing(late, view)
                .map_err(|reason| Error::UnavailableShards {
                    reason: format!("{reason}{UNSAFE}"),
                })?;
            Ok(WaitStep::Waits(late.name().to_owned()))
        };

        let Some(name) = self.until(&poll).await? else {
            return Ok(());
        };
        let shard = self.shard.shard_id();
        Err(Error::UnavailableShards {
            reason: format!("{shard} follower cluster [{name}] did not confirm in time{UNSAFE}"),
        })
    }

    /// Requests a translog sync. Only committed operations are sent to followers, and under `async`
    /// durability this one may be unsynced.
    fn commit(&self, seq_no: SeqNo) {
        if self.shard.confirmed_checkpoint() < seq_no {
            self.shard.request_sync();
        }
    }

    /// Returns the followers that a write waits for.
    fn awaited_followers<'v>(&'v self, view: &WaitView<'v>) -> std::vec::IntoIter<Awaited<'v>> {
        let parts = view
            .state
            .synchronous
            .parts_of(&view.index.uuid)
            .filter(|(_, part)| part.state.holds_writes());
        let mut all: Vec<Awaited<'v>> = parts.map(|(key, part)| Awaited::Part(key, part)).collect();
        all.extend(
            self.context
                .followers
                .writes
                .iter()
                .map(|cluster| Awaited::Cluster(cluster)),
        );
        all.into_iter()
    }

    /// Adds a warning for each synchronous follower that the write has not waited for.
    fn warn(&self, view: &WaitView<'_>) {
        let mut alone = view.state.synchronous_followers(view.index);
        let asked = &self.context.followers.writes;
        for (key, part) in view.state.synchronous.parts_of(&view.index.uuid) {
            if part.state.holds_writes() {
                alone.remove(key);
            } else if let Some(follower) = alone.get_mut(key) {
                follower.clone_from(&part.follower);
            }
        }

        let alone = alone.iter().filter(|(key, follower)| {
            !asked
                .iter()
                .any(|cluster| cluster == *key || follower.is_in(cluster))
        });
        let names = alone.map(|(key, follower)| {
            if follower.cluster_name.is_empty() {
                key
            } else {
                &follower.cluster_name
            }
        });
        self.context.warnings.extend(
            names.map(|name| format!("[{}] acknowledged without [{name}]", view.index.name)),
        );
    }

    /// Whether a follower is disconnected.
    ///
    /// # Errors
    /// It has been disconnected for too long.
    fn is_missing(&self, awaited: Awaited<'_>, view: &WaitView<'_>) -> Result<bool, String> {
        let is_new = matches!(awaited, Awaited::Part(_, part) if part.state.holds_writes() && part.follower.index_uuid.is_empty());
        let limit = if is_new || view.state.awaits_first_write(&view.index.uuid) {
            CREATION_WAIT
        } else {
            RECONNECT_WAIT
        };
        match self.followers.missed_for(awaited, view.links, self.began) {
            Some(missed) if missed >= limit => Err(self.disconnected(awaited.name())),
            missed => Ok(missed.is_some()),
        }
    }

    fn disconnected(&self, name: &str) -> String {
        format!(
            "{} follower cluster [{name}] is not following",
            self.shard.shard_id()
        )
    }

    /// Calls `poll` after every change until it reports completion. At the deadline, returns the
    /// name of the follower that is still awaited.
    async fn until(
        &self,
        poll: &(dyn Fn(&WaitView<'_>) -> Result<WaitStep> + Sync),
    ) -> Result<Option<String>> {
        let mut states = self.services.cluster.watch();
        let mut links = self.followers.watch();
        let id = self.shard.shard_id();
        loop {
            let state = states.borrow_and_update().clone();
            let index =
                state
                    .index_by_uuid(&id.index_uuid)
                    .ok_or_else(|| Error::IndexNotFound {
                        index: id.index.clone(),
                    })?;
            // An index that has become a follower has no synchronous followers any more. That must
            // not count as a confirmation.
            if !state.is_leader_index(index) {
                return Err(Error::UnavailableShards {
                    reason: format!("{id} has become a follower"),
                });
            }

            let step = poll(&WaitView {
                state: &state,
                index,
                links: &links.borrow_and_update(),
            })?;
            let WaitStep::Waits(name) = step else {
                return Ok(None);
            };

            if !Arc::ptr_eq(
                &self
                    .services
                    .indices
                    .active_primary(&(id.index_uuid.clone(), id.shard))?
                    .0,
                &self.shard,
            ) {
                return Err(Error::ShardNotReady {
                    reason: format!("{id} primary shard has moved"),
                });
            }

            let left = self.context.remaining().saturating_sub(RESPONSE_TIME);
            if left.is_zero() {
                return Ok(Some(name));
            }
            tokio::select! {
                biased;
                Ok(()) = links.changed() => {}
                Ok(()) = states.changed() => {}
                () = clock::sleep(left.min(POLL_INTERVAL)) => {}
            }
        }
    }
}
