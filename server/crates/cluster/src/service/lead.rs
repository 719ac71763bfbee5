//! The leads of replication groups on this node: their delivery with the node lease, and the checks
//! that requests must pass.

use super::{ClusterService, LEASE_WAIT};
use crate::coordination::lead::{Held, may_acknowledge, may_serve};
use crate::raft::not_discovered;
use futures::FutureExt as _;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, Error, Result, planted};
use tandem_proto::cluster as wire;
use tandem_state::ClusterState;
use tandem_state::lead::{Blocked, Candidacy, LEASE_MAX};
use tokio::sync::watch;

/// Leases on leads, by the id of the record.
#[derive(Debug, Default)]
pub(super) struct LeadLeases {
    /// The leases that the voters have granted to this node as the cluster manager.
    granted: Mutex<BTreeMap<String, Held>>,
    /// The leases that this node has received with its node lease.
    held: watch::Sender<BTreeMap<String, Held>>,
}

/// The checks that requests must pass. They cost nothing in a cluster without failover.
impl ClusterService {
    /// Checks that this node holds the lead over an index, and waits briefly for one that is about
    /// to arrive.
    ///
    /// # Errors
    /// The block [`tandem_state::lead::LEAD_BLOCK`].
    pub fn wait_for_lead<'a>(
        &'a self,
        context: &'a Context,
        index: &'a str,
    ) -> impl Future<Output = Result<()>> + Send + 'a {
        self.checked(context, index, Self::serves)
    }

    /// Waits briefly while [`Self::check_lead`] would fail for a transient reason, such as a change
    /// of the in-sync standbys. The caller must run the check afterwards, together with its other conditions.
    pub fn wait_for_in_sync<'a>(
        &'a self,
        context: &'a Context,
        index: &'a str,
    ) -> impl Future<Output = ()> + Send + 'a {
        self.checked(context, index, Self::acknowledges).map(drop)
    }

    /// Checks that a write to an index may be acknowledged. Returns the epoch, if the index needs a
    /// lead. Call it after the last wait.
    ///
    /// # Errors
    /// The block [`tandem_state::lead::LEAD_BLOCK`].
    pub fn check_lead(&self, index: &str) -> Result<Option<u64>> {
        self.check(index, Self::acknowledges)
            .map_err(|(_, error)| error)
    }

    /// Checks that this node still holds the lead over an index, regardless of the in-sync standbys.
    ///
    /// # Errors
    /// The block [`tandem_state::lead::LEAD_BLOCK`].
    pub fn check_still_holds_lead(&self, index: &str) -> Result<()> {
        planted!(LeadCheckedBeforeWait, return Ok(()));
        self.check(index, Self::serves)
            .map_err(|(_, error)| error)?;
        Ok(())
    }

    /// Like [`Self::check_still_holds_lead`], for a write that is applied and waits for its
    /// follower. It goes on waiting during a handover.
    ///
    /// # Errors
    /// The block [`tandem_state::lead::LEAD_BLOCK`].
    pub fn check_may_finish_write(&self, index: &str) -> Result<()> {
        planted!(LeadCheckedBeforeWait, return Ok(()));
        self.check(index, Self::finishes)
            .map_err(|(_, error)| error)?;
        Ok(())
    }

    /// Returns the epoch in which this cluster leads an index, according to the local cluster
    /// state.
    pub fn lead_epoch(&self, index: &str) -> Option<u64> {
        self.state().lead_over(index)?.open_epoch().ok()
    }

    /// Returns the remaining time of this node's lease on the lead of a group.
    ///
    /// # Errors
    /// The reason why this node does not hold the lead.
    pub fn lead_left(&self, candidacy: Candidacy<'_>) -> std::result::Result<Duration, Blocked> {
        let held = self.held(candidacy);
        let now = clock::lease_now();
        may_serve(candidacy, held, now)?;
        Ok(held.map_or(Duration::ZERO, |held| {
            held.until.saturating_duration_since(now)
        }))
    }

    /// Waits until the cluster `follower` can no longer be elected as an in-sync standby of the group of
    /// `index`.
    ///
    /// # Errors
    /// A quorum of voters has not stored its removal by the context's deadline.
    #[tandem_common::boxed]
    pub async fn wait_until_not_in_sync(
        &self,
        context: &Context,
        index: &str,
        follower: &str,
    ) -> Result<()> {
        let is_in_sync = |candidacy: Candidacy<'_>| {
            candidacy.other() == follower && candidacy.other_may_be_in_sync()
        };
        if self
            .wait_until(context, |state| {
                !state.lead_over(index).is_some_and(is_in_sync)
            })
            .await
        {
            return Ok(());
        }
        Err(Error::Timeout {
            reason: format!(
                "the voters of the group of [{index}] have not stored its in-sync standbys in time"
            ),
        })
    }

    fn serves(&self, _state: &ClusterState, candidacy: Candidacy<'_>, _index: &str) -> Checked {
        may_serve(candidacy, self.held(candidacy), clock::lease_now())
    }

    fn acknowledges(&self, state: &ClusterState, candidacy: Candidacy<'_>, index: &str) -> Checked {
        let is_complete = state
            .indices
            .get(index)
            .is_none_or(|index| state.is_follower_complete(index, candidacy.other()));
        or_handed_over(
            may_acknowledge(
                candidacy,
                self.held(candidacy),
                clock::lease_now(),
                is_complete,
            ),
            state,
            candidacy,
            index,
        )
    }

    fn finishes(&self, state: &ClusterState, candidacy: Candidacy<'_>, index: &str) -> Checked {
        or_handed_over(
            self.serves(state, candidacy, index),
            state,
            candidacy,
            index,
        )
    }

    fn held(&self, candidacy: Candidacy<'_>) -> Option<Held> {
        self.leads.held.borrow().get(&candidacy.lead.id).copied()
    }

    fn check(
        &self,
        index: &str,
        check: Check,
    ) -> std::result::Result<Option<u64>, (Blocked, Error)> {
        let state = self.state();
        state
            .check_validated(index)
            .map_err(|error| (Blocked::Expired, error))?;
        state.check_not_replaced(index)?;
        if state.leads.groups.is_empty() {
            return Ok(None);
        }
        // The index may have become a follower while the request waited.
        let followed = || {
            state
                .candidacy(&state.group_of_follower(index)?.name)
                .filter(|candidacy| state.enforces_lead(*candidacy))
        };
        let Some(candidacy) = state.lead_over(index).or_else(followed) else {
            return Ok(None);
        };
        check(self, &state, candidacy, index)
            .map(Some)
            .map_err(|blocked| (blocked, candidacy.block(index, blocked)))
    }

    async fn checked(&self, context: &Context, index: &str, check: Check) -> Result<()> {
        let passes = || {
            self.check(index, check)
                .is_err_and(|(blocked, _)| blocked.is_brief())
        };
        match self.check(index, check) {
            Err((blocked, _)) if blocked.is_brief() => {
                Box::pin(clock::timeout(
                    LEASE_WAIT.min(context.remaining()),
                    self.wait_while(&passes),
                ))
                .await;
                self.check(index, check).map_err(|(_, error)| error)?;
                Ok(())
            }
            Err((_, error)) => Err(error),
            Ok(_) => Ok(()),
        }
    }

    async fn wait_while(&self, holds: &(dyn Fn() -> bool + Sync)) {
        let mut states = self.watch();
        let mut held = self.leads.held.subscribe();
        while holds() {
            let changed = tokio::select! {
                changed = states.changed() => changed,
                changed = held.changed() => changed,
            };
            if changed.is_err() {
                return;
            }
        }
    }
}

type Checked = std::result::Result<u64, Blocked>;
type Check = fn(&ClusterService, &ClusterState, Candidacy<'_>, &str) -> Checked;

/// Lets a write that was admitted before a handover finish, if its answer waits for the successor's
/// confirmation. Whichever cluster leads next then has the write, and an error would make its
/// client repeat it.
fn or_handed_over(
    checked: Checked,
    state: &ClusterState,
    candidacy: Candidacy<'_>,
    index: &str,
) -> Checked {
    let waits_for_successor = || {
        state
            .indices
            .get(index)
            .is_some_and(|index| state.is_follower_complete(index, candidacy.other()))
    };
    match checked {
        Err(Blocked::Yielding) if waits_for_successor() => Ok(candidacy.record().epoch),
        other => other,
    }
}

/// Delivery of leads from the voters to the nodes.
impl ClusterService {
    /// Returns the Raft term in which this node is the cluster manager, if it is.
    pub fn manager_term(&self) -> Option<u64> {
        let term = self.raft.raft_term();
        (self.is_manager() && self.raft.raft_term() == term).then_some(term)
    }

    /// Confirms with a quorum that this node is the cluster manager and has applied every committed
    /// entry. Returns the Raft term.
    ///
    /// # Errors
    /// It is not the cluster manager.
    #[tandem_common::boxed]
    pub async fn confirm_manager(&self) -> Result<u64> {
        let term = self.manager_term().ok_or_else(not_discovered)?;
        self.raft.confirm_leadership().await?;
        self.manager_term()
            .filter(|now| *now == term)
            .ok_or_else(not_discovered)
    }

    /// How long a partitioned node may keep acknowledging writes without knowing of a newly
    /// committed change.
    pub const STALE_NODE_LIMIT: Duration =
        tandem_state::NODE_LEASE.saturating_add(Duration::from_millis(625));

    /// Records on the cluster manager the lease that the voters have granted for the record `id`.
    pub fn extend_lead(&self, id: &str, lease: Held) {
        extend(&mut self.leads.granted.lock(), id.to_owned(), lease);
    }

    /// Returns the remaining time of each lead, for the response to a node lease request.
    pub(crate) fn leads_left(&self, state: &ClusterState) -> Vec<wire::LeadLease> {
        let mut granted = self.leads.granted.lock();
        granted.retain(|id, _| state.leads.votes.contains_key(id));
        let left = |candidacy: Candidacy<'_>| {
            let epoch = candidacy.open_epoch().ok()?;
            let left = match candidacy.needs_no_grants() {
                true => candidacy.record().terms.lease,
                false => granted
                    .get(&candidacy.lead.id)
                    .filter(|held| held.epoch == epoch)?
                    .until
                    .saturating_duration_since(clock::lease_now()),
            };
            Some(wire::LeadLease {
                id: candidacy.lead.id.clone(),
                epoch,
                left_micros: u64::try_from(left.as_micros()).ok()?,
            })
        };
        state
            .leads
            .groups
            .keys()
            .filter_map(|group| left(state.candidacy(group)?))
            .collect()
    }

    /// Records the leads that came with a node lease. `sent` is when the lease was requested.
    pub(crate) fn note_leads(&self, leads: Vec<wire::LeadLease>, sent: Instant) {
        if leads.is_empty() {
            return;
        }
        let state = self.state();
        self.leads.held.send_modify(|held| {
            held.retain(|id, _| state.leads.votes.contains_key(id));
            for lead in leads {
                let until = sent + Duration::from_micros(lead.left_micros).min(LEASE_MAX);
                extend(
                    held,
                    lead.id,
                    Held {
                        epoch: lead.epoch,
                        until,
                    },
                );
            }
        });
    }

    /// Waits for `pause`, or less if a lead needs an earlier renewal or the leads in the cluster
    /// state change.
    pub(crate) async fn until_leads_are_due(&self, pause: Duration) {
        let mut states = self.watch();
        let state = Arc::clone(&states.borrow_and_update());
        let candidacies = state
            .leads
            .groups
            .keys()
            .filter_map(|group| state.candidacy(group))
            .filter(|candidacy| candidacy.open_epoch().is_ok());
        let interval = |candidacy: Candidacy<'_>| {
            let terms = &candidacy.record().terms;
            // The remaining time is shorter than usual while the voters are slow, or right after a
            // cluster manager election.
            (self.lead_left(candidacy).unwrap_or_default() / 4)
                .clamp(terms.retry_pause(), terms.heartbeat())
        };
        let pause = candidacies.map(interval).fold(pause, Duration::min);
        let changed = async {
            if states
                .wait_for(|now| !Arc::ptr_eq(&now.leads, &state.leads))
                .await
                .is_err()
            {
                std::future::pending::<()>().await;
            }
        };
        clock::timeout(pause, changed).await;
    }
}

fn extend(leases: &mut BTreeMap<String, Held>, id: String, lease: Held) {
    let held = leases.entry(id).or_insert(lease);
    *held = lease.max(*held);
}
