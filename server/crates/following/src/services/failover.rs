//! What the crate `failover` adds to following one index: writes on the leader may wait for the
//! follower, and the follower may be delayed.
//!
//! That crate is above this one, so each subject is a small trait that it implements.

use super::CcrServices;
use crate::reports::{Promoted, ReplicationStatus};
use crate::sections::{DelayStatus, SynchronousStatus};
use tandem_api::protection::IndexProtection;
use tandem_common::{Context, Result};
use tandem_state::synchronous::NotedPart;
use tandem_state::{ClusterState, FollowRule, ReplicationEntry};
use tokio::sync::watch;

/// The implementations that a node passes to [`CcrServices::new`].
pub struct FailoverHooks {
    /// Used when a follower begins or ceases to confirm writes.
    pub in_sync_set: &'static dyn InSyncSet,
    /// Used by the task of a follower's first shard.
    pub sync_state_cache: &'static dyn SyncStateCache,
    /// Used when an auto-follow rule is put or deleted.
    pub synchronous_rules: &'static dyn SynchronousRules,
    /// Used when a follower is promoted.
    pub promotion: &'static dyn PromotionSafety,
    /// Used for the status of a follower.
    pub status: &'static dyn StatusSections,
}

/// How a follower joins and leaves the followers that the leader's writes wait for.
#[tandem_common::boxed]
pub trait InSyncSet: Sync {
    /// Refuses to let the leader's writes begin to wait for a follower that has no room.
    fn check_join(
        &self,
        services: &CcrServices,
        index: &str,
        entry: &ReplicationEntry,
    ) -> Result<()>;

    /// Refuses to stop a replication that writes on the leader wait for.
    async fn check_stop(
        &self,
        services: &CcrServices,
        context: &Context,
        index: &str,
    ) -> Result<()>;

    /// Asks the leader to stop waiting for a copy that will be replaced.
    async fn leave(&self, services: &CcrServices, context: &Context, index: &str) -> Result<()>;
}

/// The sync state that a leader last reported. The outer `None` stands for no report yet, the inner
/// one for a follower that is not synchronous.
pub type SyncStateReports = watch::Receiver<Option<Option<NotedPart>>>;

/// A follower's stored copy of its sync state, which says whether the leader's writes wait for it.
#[tandem_common::boxed]
pub trait SyncStateCache: Sync {
    /// Stores each report, for as long as the future is polled.
    async fn record_reports(
        &self,
        services: &CcrServices,
        index: &str,
        epoch: u64,
        reports: SyncStateReports,
    );

    /// Forgets the sync state of a follower whose leader index is gone.
    async fn clear(&self, services: &CcrServices, index: &str, epoch: u64);
}

/// Tells the leader about the auto-follow rules whose followers it must wait for.
#[tandem_common::boxed]
pub trait SynchronousRules: Sync {
    /// Asks the leader to wait for the followers of a synchronous rule.
    async fn put(&self, services: &CcrServices, context: &Context, rule: &FollowRule)
    -> Result<()>;

    /// Tells the leader that such a rule is deleted.
    async fn delete(&self, services: &CcrServices, context: &Context, rule: &FollowRule);
}

/// Keeps a promotion from losing writes unnoticed.
#[tandem_common::boxed]
pub trait PromotionSafety: Sync {
    /// Refuses to promote a copy that the leader may have stopped waiting for.
    fn check(&self, state: &ClusterState, index: &str) -> Result<()>;

    /// Records for a promotion outside groups that the leader behind `alias` has not said what it
    /// has.
    async fn record_silent_leader(&self, services: &CcrServices, alias: &str);

    /// Adds to the report of a promotion the sync state cached in `before`, and any warning about
    /// it.
    fn report_sync_state(
        &self,
        services: &CcrServices,
        before: &ClusterState,
        promoted: &mut Promoted,
    );
}

/// The parts of a follower's status that following alone cannot tell.
#[tandem_common::boxed]
pub trait StatusSections: Sync {
    /// Returns `tandem.synchronous`.
    async fn synchronous(
        &self,
        services: &CcrServices,
        context: &Context,
        index: &str,
    ) -> Option<SynchronousStatus>;

    /// Returns `tandem.delay`.
    async fn delay(
        &self,
        services: &CcrServices,
        context: &Context,
        index: &str,
    ) -> Option<DelayStatus>;

    /// Returns the assessment of a follower whose shards have reported `status`.
    fn protection(
        &self,
        state: &ClusterState,
        index: &str,
        status: &ReplicationStatus,
    ) -> IndexProtection;
}
