//! On a leader without a witness: asks the standby whether it was promoted, and stores the answer,
//! which stops this cluster's writes.
//!
//! Only the answer to this cluster's own call counts, on its connection to the stored standby. A
//! clone of the standby gives the same answer, so the leader also listens for calls from the
//! standby, which end when that is promoted.

mod unreplicated;
pub(crate) mod verdict;

pub(crate) use unreplicated::forks;

use crate::peers::calls::{self, Describe, GroupView};
use crate::{group, peers};
use parking_lot::Mutex;
use std::time::Duration;
use tandem_action::ask::ask;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Action, Context, Reconciler, Result, log};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::command::groups::{GroupCommand, NoteStandby};
use tandem_state::groups::{Group, PromotedStandby};
use verdict::{StandbyCalls, Verdict};

const ACTION: Action = Action("internal:replication/replaced_leader");
/// How often the standby is asked, and how often while the verdict is open or writes are held.
const INTERVAL: Duration = Duration::from_secs(1);
const URGENT_INTERVAL: Duration = Duration::from_millis(100);
/// How often a replaced leader tries to compare its shards with those of its successor, until that
/// has worked.
const COMPARE_INTERVAL: Duration = Duration::from_secs(2);
/// How long a cluster that has started holds its writes for an answer. With the commit that ends
/// the hold, it is below 5 s.
const HOLD_TIMEOUT: Duration = Duration::from_secs(4);
const CALL_TIMEOUT: Duration = Duration::from_secs(4);
const NODE_TIMEOUT: Duration = Duration::from_millis(500);
/// Each node of a standby calls twice a second, and a few times a second while it cannot connect.
const STANDBY_SILENCE: Duration = Duration::from_millis(2_500);
/// The same once a clone is known, whose answers would turn any gap in the calls into a
/// replacement.
const SILENCE_BESIDE_CLONE: Duration = Duration::from_secs(60);
/// A call that arrives this long after the answer was sent after the promotion, by a node that has
/// had time to hear of it.
const IN_FLIGHT_MARGIN: Duration = Duration::from_secs(2);

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// How long ago the standby has last called this node as a follower.
    GetLastCallAge -> Option<Duration>, "Standby/LastCall" => "Standby/LastCall" {
        Ok(services.memory::<LastCall>().0.lock().map(|at| clock::now().saturating_duration_since(at)))
    }
}

#[derive(Default)]
struct LastCall(Mutex<Option<Instant>>);

/// Records that the standby has called, and has said that it follows.
pub(crate) fn note_call_of_follower(services: &CcrServices) {
    *services.memory::<LastCall>().0.lock() = Some(clock::now());
}

/// Starts the task that asks whenever this node is the cluster manager of such a leader.
pub(crate) fn start(services: &CcrServices) {
    let services = services.clone();
    let mut asking = Reconciler::restarting(&services.tasks, "ask-standby");
    services.tasks.clone().spawn("replaced-leader", async move {
        let reconcile = |state: &ClusterState| {
            let is_asker = services.cluster.is_manager() && services.cluster.is_member();
            let mut wanted = Vec::new();
            if is_asker {
                for group in state.groups_that_ask_standby() {
                    let incarnation = state.incarnations.current().id;
                    let key = (
                        group.name.clone(),
                        group.peer.uuid.clone(),
                        group.promotions,
                        incarnation,
                    );
                    wanted.push((key, group.name.clone()));
                }
            }
            asking.reconcile(wanted, |_, name| keep_asking(services.clone(), name));
            if state.groups_that_ask_standby().next().is_some() {
                clock::until_tick()
            } else {
                Duration::from_secs(3_600)
            }
        };
        services.cluster.for_each_state(reconcile).await;
    });
}

/// What one cluster manager has observed.
struct Inquiry<'a> {
    services: &'a CcrServices,
    /// When it began to ask. It may not have been there to hear the standby before.
    began: Instant,
    /// Since when the answers have said that the standby was promoted.
    promoted_since: Option<Instant>,
    /// The last answer while writes are held.
    view_during_hold: Option<GroupView>,
}

async fn keep_asking(services: CcrServices, name: String) {
    let mut inquiry = Inquiry {
        services: &services,
        began: clock::now(),
        promoted_since: None,
        view_during_hold: None,
    };
    loop {
        let state = services.cluster.state();
        let Some(group) = state
            .groups_that_ask_standby()
            .find(|group| group.name == name)
        else {
            return;
        };
        let pause = inquiry.step(&state, group).await.unwrap_or_else(|error| {
            log::debug!(group = group.name, %error, "it is not known whether the standby was promoted");
            if group.must_ask_standby() { URGENT_INTERVAL } else { INTERVAL }
        });
        clock::sleep(pause).await;
    }
}

impl Inquiry<'_> {
    /// Asks once, and stores what is new. Returns the pause before the next step.
    #[tandem_common::boxed]
    async fn step(&mut self, state: &ClusterState, group: &Group) -> Result<Duration> {
        if let Some(PromotedStandby::Successor(unreplicated)) = group.promoted_standby() {
            // Only a standby tells where its shards have forked.
            if unreplicated.is_none() && group.options.standby {
                let unreplicated = unreplicated::compare(self.services, state, group).await?;
                self.store(
                    state,
                    group,
                    Some(PromotedStandby::Successor(Some(unreplicated))),
                )
                .await?;
            }
            return Ok(COMPARE_INTERVAL);
        }

        let hold_left = (self.began + HOLD_TIMEOUT).saturating_duration_since(clock::now());
        let limit = if group.must_ask_standby() {
            hold_left
        } else {
            CALL_TIMEOUT
        };
        let view = clock::timeout(limit, describe(self.services, group))
            .await
            .and_then(Result::ok);
        // A call that fails at the end of the hold does not cancel the standby's previous answer.
        let view = view.or(self.view_during_hold.take());
        self.view_during_hold = if group.must_ask_standby() {
            view.clone()
        } else {
            None
        };
        let is_promoted = view
            .as_ref()
            .is_some_and(|view| verdict::is_promoted(state, group, view));
        if view.is_some() {
            self.promoted_since =
                is_promoted.then(|| self.promoted_since.unwrap_or_else(clock::now));
        }

        // Without a connection, no answer will come.
        let is_hold_over = clock::now() >= self.began + HOLD_TIMEOUT
            || self.services.remotes.list(state).is_empty();
        // Only the standby of a pair keeps calling, so no other follower can be told from its clone.
        let calls = if is_promoted && group.options.forward_requests {
            self.standby_calls(state, group).await
        } else {
            StandbyCalls::Ended
        };
        match verdict::decide(state, group, view.as_ref(), calls, is_hold_over) {
            Verdict::Store(promoted) => self
                .store(state, group, promoted)
                .await
                .map(|()| URGENT_INTERVAL),
            Verdict::AskAgain => Ok(URGENT_INTERVAL),
            Verdict::Unchanged => Ok(INTERVAL),
        }
    }

    /// Asks all nodes, since the standby may call any of them.
    async fn standby_calls(&self, state: &ClusterState, group: &Group) -> StandbyCalls {
        let context = Context::background(ACTION);
        let asked = clock::now();
        let ages = state
            .nodes
            .keys()
            .map(|node| ask(self.services, &context, node, GetLastCallAge, NODE_TIMEOUT));
        let ages = tandem_common::join_all(ages).await;
        let last_call = ages
            .iter()
            .flatten()
            .flatten()
            .min()
            .and_then(|age| asked.checked_sub(*age));

        // After a start of the cluster, a member that does not answer is not back yet. Otherwise it
        // may be the one that is called.
        let is_complete = group.must_ask_standby() || ages.iter().all(Result::is_ok);
        let is_beside_clone =
            group.promoted_standby() == Some(PromotedStandby::Clone) && !group.must_ask_standby();
        let silence = if is_beside_clone {
            SILENCE_BESIDE_CLONE
        } else {
            STANDBY_SILENCE
        };
        if is_complete
            && asked >= last_call.map_or(self.began, |last| last.max(self.began)) + silence
        {
            StandbyCalls::Ended
        } else if last_call
            .zip(self.promoted_since)
            .is_some_and(|(last, promoted)| last > promoted + IN_FLIGHT_MARGIN)
        {
            StandbyCalls::GoOn
        } else {
            StandbyCalls::Unclear
        }
    }

    async fn store(
        &self,
        state: &ClusterState,
        group: &Group,
        promoted: Option<PromotedStandby>,
    ) -> Result<()> {
        let command = note(state, group, promoted);
        group::submit(
            self.services,
            &Context::background(ACTION).within(CALL_TIMEOUT),
            command,
        )
        .await?;

        let standby = &group.peer.name;
        let news = if promoted == group.promoted_standby() {
            None
        } else {
            promoted
        };
        match news {
            Some(PromotedStandby::Successor(None)) => {
                log::warn!(
                    standby,
                    "the standby has replaced this cluster, which now refuses writes"
                )
            }
            Some(PromotedStandby::Clone) => log::warn!(
                standby,
                "a promoted copy answers at the address of the standby"
            ),
            Some(PromotedStandby::Successor(Some(_))) | None => {}
        }
        Ok(())
    }
}

async fn describe(services: &CcrServices, group: &Group) -> Result<GroupView> {
    let remote = peers::connection_to(services, &group.peer, CALL_TIMEOUT).await?;
    calls::call(
        services,
        (remote.alias(), &group.peer),
        Describe(group.name.clone()),
        CALL_TIMEOUT,
    )
    .await
}

/// Returns the command that stores the outcome of a question that was asked in `state`. Pure.
pub(crate) fn note(
    state: &ClusterState,
    group: &Group,
    promoted: Option<PromotedStandby>,
) -> GroupCommand {
    GroupCommand::NoteStandby(NoteStandby {
        group: group.name.clone(),
        standby: group.peer.uuid.clone(),
        promotions: group.promotions,
        incarnation: state.incarnations.current().id,
        promoted,
    })
}
