//! Implements the interfaces through which following calls failover.

use crate::group::{delay, late_writes, synchronous};
use crate::observe::{readiness, stream};
use tandem_api::protection::IndexProtection;
use tandem_common::{Context, Result};
use tandem_following::promote::Promoted;
use tandem_following::sections::{DelayStatus, SynchronousStatus};
use tandem_following::status::ReplicationStatus;
use tandem_following::{
    CcrServices, FailoverHooks, InSyncSet, PromotionSafety, StatusSections, SyncStateCache,
    SyncStateReports, SynchronousRules,
};
use tandem_protection::{data_loss, replica};
use tandem_state::{ClusterState, FollowRule, ReplicationEntry};

/// Makes followers synchronous or delayed.
pub static HOOKS: FailoverHooks = FailoverHooks {
    in_sync_set: &Hooks,
    sync_state_cache: &Hooks,
    synchronous_rules: &Hooks,
    promotion: &Hooks,
    status: &Hooks,
};

struct Hooks;

#[tandem_common::boxed]
impl InSyncSet for Hooks {
    fn check_join(
        &self,
        services: &CcrServices,
        index: &str,
        entry: &ReplicationEntry,
    ) -> Result<()> {
        synchronous::refuse_to_join_when_full(&services.cluster, index, entry)
    }

    async fn check_stop(
        &self,
        services: &CcrServices,
        context: &Context,
        index: &str,
    ) -> Result<()> {
        synchronous::check_stop(services, context, index).await
    }

    async fn leave(&self, services: &CcrServices, context: &Context, index: &str) -> Result<()> {
        synchronous::give_up_copy(services, context, index).await
    }
}

#[tandem_common::boxed]
impl SyncStateCache for Hooks {
    async fn record_reports(
        &self,
        services: &CcrServices,
        index: &str,
        epoch: u64,
        reports: SyncStateReports,
    ) {
        synchronous::cache_sync_state(&services.cluster, index, epoch, reports).await;
    }

    async fn clear(&self, services: &CcrServices, index: &str, epoch: u64) {
        synchronous::clear_sync_state(&services.cluster, index, epoch).await;
    }
}

#[tandem_common::boxed]
impl SynchronousRules for Hooks {
    async fn put(
        &self,
        services: &CcrServices,
        context: &Context,
        rule: &FollowRule,
    ) -> Result<()> {
        synchronous::put_rule(services, context, rule).await
    }

    async fn delete(&self, services: &CcrServices, context: &Context, rule: &FollowRule) {
        synchronous::delete_rule(services, context, rule).await;
    }
}

#[tandem_common::boxed]
impl PromotionSafety for Hooks {
    fn check(&self, state: &ClusterState, index: &str) -> Result<()> {
        synchronous::check_promote(state, index)
    }

    async fn record_silent_leader(&self, services: &CcrServices, alias: &str) {
        late_writes::note(
            services,
            alias.to_owned(),
            late_writes::outside_groups(alias),
        )
        .await;
    }

    fn report_sync_state(
        &self,
        services: &CcrServices,
        before: &ClusterState,
        promoted: &mut Promoted,
    ) {
        promoted.synchronous = synchronous::noted_state(before, &promoted.index);

        // `before` may be the stored state of a cluster that was still starting.
        let incarnation = services.cluster.state().incarnations.current().id;
        if let Some(warning) =
            data_loss::promotion_warning(before, &promoted.index, incarnation, None)
        {
            promoted.doubt_last_contact(warning);
        }
    }
}

#[tandem_common::boxed]
impl StatusSections for Hooks {
    async fn synchronous(
        &self,
        services: &CcrServices,
        context: &Context,
        index: &str,
    ) -> Option<SynchronousStatus> {
        synchronous::status_of(services, context, index).await
    }

    async fn delay(
        &self,
        services: &CcrServices,
        context: &Context,
        index: &str,
    ) -> Option<DelayStatus> {
        delay::index_status(services, context, index).await
    }

    fn protection(
        &self,
        state: &ClusterState,
        index: &str,
        status: &ReplicationStatus,
    ) -> IndexProtection {
        let stream = stream::from_status(status);
        replica::assess(state, index, Some(&stream), readiness::LAG_MAX).summary()
    }
}
