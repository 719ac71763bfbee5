//! What failover adds to following one index: writes on the leader may wait for the follower, and the follower may be delayed.

use super::CcrServices;
use crate::reports::Promoted;
use crate::reports::ReplicationStatus;
use crate::sections::{DelayStatus, SynchronousStatus};
use tandem_api::protection::IndexProtection;
use tandem_common::{Context, Result};
use tandem_state::synchronous::NotedPart;
use tandem_state::{ClusterState, FollowRule, ReplicationEntry};
use tokio::sync::watch;

/// The points at which following asks failover. The *note* of a follower records whether the leader's writes wait for it.
#[tandem_common::boxed]
pub trait Failover: Sync {
    /// Refuses to promote a copy that the leader may have stopped waiting for.
    fn check_promote(&self, state: &ClusterState, index: &str) -> Result<()>;

    /// Refuses to stop a replication that writes on the leader wait for.
    async fn check_stop(&self, services: &CcrServices, context: &Context, index: &str) -> Result<()>;

    /// Refuses, for each batch, to let the leader's writes begin to wait for a follower that has no room.
    fn check_room(&self, services: &CcrServices, index: &str, entry: &ReplicationEntry) -> Result<()>;

    /// Asks the leader to stop waiting for a copy that will be replaced.
    async fn give_up_copy(&self, services: &CcrServices, context: &Context, index: &str) -> Result<()>;

    /// Notes each state that the leader reports through `told`, for as long as the future is polled.
    async fn keep_note(&self, services: &CcrServices, index: &str, epoch: u64, told: watch::Receiver<Option<Option<NotedPart>>>);

    /// Drops the note of a follower whose leader index is gone.
    async fn drop_note(&self, services: &CcrServices, index: &str, epoch: u64);

    /// Asks the leader to wait for the followers of a synchronous rule.
    async fn put_rule(&self, services: &CcrServices, context: &Context, rule: &FollowRule) -> Result<()>;

    /// Tells the leader that such a rule is deleted.
    async fn delete_rule(&self, services: &CcrServices, context: &Context, rule: &FollowRule);

    /// Returns `tandem.synchronous` and `tandem.delay` of a follower's status.
    async fn status(&self, services: &CcrServices, context: &Context, index: &str) -> (Option<SynchronousStatus>, Option<DelayStatus>);

    /// Returns the assessment of a follower whose shards have reported `status`.
    fn protection(&self, state: &ClusterState, index: &str, status: &ReplicationStatus) -> IndexProtection;

    /// Notes for the record of a promotion outside groups that the leader behind `alias` has not said what it has.
    async fn note_silent_leader(&self, services: &CcrServices, alias: &str);

    /// Adds to the report of a promotion what the note in `before` says, and any doubt about it.
    fn add_note(&self, services: &CcrServices, before: &ClusterState, promoted: &mut Promoted);
}
