//! What a node takes from failover: its tasks, and what it adds to following.

pub mod requests;

use crate::group::{delay, late_writes, synchronous};
use crate::observe::readiness;
use crate::observe::{pair_status, silence, stream};
use crate::peers::split_brain;
use crate::recovery::deleted;
use crate::{drill, election, group, switchover};
use tandem_api::protection::IndexProtection;
use tandem_common::{Context, Result};
use tandem_following::promote::Promoted;
use tandem_following::sections::{DelayStatus, SynchronousStatus};
use tandem_following::status::ReplicationStatus;
use tandem_following::{CcrServices, Failover};
use tandem_protection::{data_loss, replica};
use tandem_state::synchronous::NotedPart;
use tandem_state::{ClusterState, FollowRule, ReplicationEntry};
use tokio::sync::watch;

/// Starts its background tasks.
pub fn start(services: &CcrServices) {
    election::start(services);
    switchover::start(services);
    delay::start(services);
    readiness::start(services);
    readiness::trials::start(services);
    deleted::start(services);
    readiness::start_keeping(services);
    pair_status::start(services);
    silence::start(services);
    split_brain::start(services);
    election::replaced_leader::start(services);
    drill::start(services);
    group::start(services);
    synchronous::start(services);
}

/// Makes followers synchronous or delayed.
pub struct Hooks;

#[tandem_common::boxed]
impl Failover for Hooks {
    fn check_promote(&self, state: &ClusterState, index: &str) -> Result<()> {
        synchronous::check_promote(state, index)
    }

    async fn check_stop(&self, services: &CcrServices, context: &Context, index: &str) -> Result<()> {
        synchronous::check_stop(services, context, index).await
    }

    fn check_room(&self, services: &CcrServices, index: &str, entry: &ReplicationEntry) -> Result<()> {
        synchronous::refuse_to_join_when_full(&services.cluster, index, entry)
    }

    async fn give_up_copy(&self, services: &CcrServices, context: &Context, index: &str) -> Result<()> {
        synchronous::give_up_copy(services, context, index).await
    }

    async fn keep_note(&self, services: &CcrServices, index: &str, epoch: u64, told: watch::Receiver<Option<Option<NotedPart>>>) {
        synchronous::keep_note(&services.cluster, index, epoch, told).await;
    }

    async fn drop_note(&self, services: &CcrServices, index: &str, epoch: u64) {
        synchronous::drop_note(&services.cluster, index, epoch).await;
    }

    async fn put_rule(&self, services: &CcrServices, context: &Context, rule: &FollowRule) -> Result<()> {
        synchronous::put_rule(services, context, rule).await
    }

    async fn delete_rule(&self, services: &CcrServices, context: &Context, rule: &FollowRule) {
        synchronous::delete_rule(services, context, rule).await;
    }

    async fn status(&self, services: &CcrServices, context: &Context, index: &str) -> (Option<SynchronousStatus>, Option<DelayStatus>) {
        tokio::join!(synchronous::status_of(services, context, index), delay::index_status(services, context, index))
    }

    fn protection(&self, state: &ClusterState, index: &str, status: &ReplicationStatus) -> IndexProtection {
        replica::assess(state, index, Some(&stream::from_status(status)), readiness::LAG_MAX).summary()
    }

    async fn note_silent_leader(&self, services: &CcrServices, alias: &str) {
        late_writes::note(services, alias.to_owned(), late_writes::outside_groups(alias)).await;
    }

    fn add_note(&self, services: &CcrServices, before: &ClusterState, promoted: &mut Promoted) {
        promoted.synchronous = synchronous::noted_state(before, &promoted.index);
        // `before` may be the stored state of a cluster that was still starting.
        if let Some(why) = data_loss::promotion_warning(before, &promoted.index, services.cluster.state().incarnations.current().id, None) {
            promoted.doubt_last_contact(why);
        }
    }
}
