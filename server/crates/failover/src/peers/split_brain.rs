//! Detects a split brain: a promoted cluster and its former leader both take writes.
//!
//! The cluster manager exchanges reports over each of its connections. It does so also if it knows
//! of no split: a former leader is not told of a promotion, and its connection may be the only one
//! between the two.

use crate::peers;
use crate::peers::calls::{self, CompareSplits};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Action, Context, Reconciler, Result, Subject, log};
use tandem_following::CcrServices;
use tandem_indices::history::guard::Follower;
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::promotions::PromotionCommand;
use tandem_state::groups::Peer;
use tandem_state::promotions::{Report, Split, Standing};

const ACTION: Action = Action("internal:replication/two_leaders");
/// The pause between two exchanges while this cluster knows of a split.
const INTERVAL: Duration = Duration::from_secs(2);
/// The pause while it knows of none.
const IDLE_INTERVAL: Duration = Duration::from_secs(5);
/// The timeout of a call, and of a commit.
const CALL_LIMIT: Duration = Duration::from_secs(5);

/// Starts the loop that keeps a task running for each connection.
pub(crate) fn start(services: &CcrServices) {
    let services = services.clone();
    let mut comparing = Reconciler::new(&services.tasks, "compare-splits");
    services.tasks.clone().spawn("two-leaders", async move {
        let reconcile = |state: &ClusterState| {
            let remotes = if services.cluster.is_manager() {
                services.remotes.list(state)
            } else {
                Vec::new()
            };
            let aliases = remotes.iter().map(|remote| (remote.alias().to_owned(), ()));
            comparing.reconcile(aliases, |alias, ()| {
                keep_comparing(services.clone(), alias.clone())
            });
            IDLE_INTERVAL
        };
        services.cluster.for_each_state(reconcile).await;
    });
}

async fn keep_comparing(services: CcrServices, alias: String) {
    loop {
        let has_split = |state: &ClusterState| !state.promotions.splits.is_empty();
        services
            .cluster
            .wait_until(
                &Context::background(ACTION).within(IDLE_INTERVAL - INTERVAL),
                has_split,
            )
            .await;
        clock::sleep(INTERVAL).await;
        if let Err(error) = compare(&services, &alias).await {
            log::debug!(alias, %error, "splits were not compared");
        }
    }
}

/// Exchanges reports over the connection `alias`.
#[tandem_common::boxed]
pub(crate) async fn compare(services: &CcrServices, alias: &str) -> Result<()> {
    let state = services.cluster.state();
    let may_lead = !state.promotions.splits.is_empty()
        || state
            .indices
            .values()
            .any(|index| state.is_leader_index(index) && !index.is_branch());
    if !may_lead || !services.source(alias).takes_part_in_groups() {
        return Ok(());
    }

    let peer = peers::identify(services, &services.remotes.get(&state, alias)?, CALL_LIMIT).await?;
    if peer.uuid == state.cluster_uuid {
        return Ok(());
    }
    let reply = calls::call(
        services,
        (alias, &peer),
        CompareSplits(report(services, &peer)),
        CALL_LIMIT,
    )
    .await?;
    let as_peer = Context::with_timeout(
        Subject::RemoteCluster {
            uuid: peer.uuid.clone(),
            name: peer.name.clone(),
        },
        ACTION,
        CALL_LIMIT,
    );
    take(services, &peer, permitted(services, &as_peer, &peer, reply)).await?;

    // A cluster that was rebuilt has a new UUID, and the old one will never report again.
    let is_doubtful = |split: &Split| {
        split.peer.name == peer.name
            && split.peer.uuid != peer.uuid
            && split.standing != Standing::Open
    };
    let namesake = state
        .promotions
        .splits
        .values()
        .find(|split| is_doubtful(split))
        .map(|split| split.peer.clone());
    match namesake {
        Some(old) if peers::is_replaced(services, &old).await => {
            take(services, &old, Report::default()).await
        }
        _ => Ok(()),
    }
}

/// Serves the report of `caller`. It learns only of its own former indices, and of those that it
/// may follow.
#[tandem_common::boxed]
pub(crate) async fn answer(
    services: &CcrServices,
    context: &Context,
    caller: &Peer,
    theirs: Report,
) -> Result<Report> {
    take(
        services,
        caller,
        permitted(services, context, caller, theirs),
    )
    .await?;
    Ok(report(services, caller))
}

/// Drops the new splits from a report whose indices the caller may not list.
fn permitted(
    services: &CcrServices,
    context: &Context,
    caller: &Peer,
    mut report: Report,
) -> Report {
    let state = services.cluster.state();
    let follower = Follower::of(&services.access, context, "", &[]);
    report.promoted.retain(|id, shared| {
        let split = Split {
            peer: caller.clone(),
            is_promoted_here: false,
            shared: shared.clone(),
            standing: Standing::Open,
        };
        state.promotions.splits.contains_key(id)
            || follower
                .as_ref()
                .is_ok_and(|follower| follower.lists(&state, &split.local_name(&state)))
    });
    report
}

fn report(services: &CcrServices, peer: &Peer) -> Report {
    let state = services.cluster.state();
    state.report_splits(peer, &without_lead(services, &state))
}

/// Stores what follows from the report of `peer`, if that is news.
async fn take(services: &CcrServices, peer: &Peer, report: Report) -> Result<()> {
    let state = services.cluster.state();
    let without_lead = without_lead(services, &state);
    let after = state.splits_after(peer, &report, &without_lead, 0);
    if peer.uuid == state.cluster_uuid
        || state
            .promotions
            .splits_with(peer)
            .map(|(id, split)| (id, &**split))
            .eq(&after)
    {
        return Ok(());
    }

    let command = PromotionCommand::Compare {
        peer: peer.clone(),
        report,
        without_lead,
    };
    services
        .cluster
        .submit(
            &Context::background(ACTION).within(CALL_LIMIT),
            Command::Promotion(Box::new(command)),
        )
        .await?;

    let was_known = |id: &String| {
        state
            .promotions
            .splits
            .get(id)
            .is_some_and(|split| split.two_leaders_since().is_some())
    };
    let count = after
        .iter()
        .filter(|(id, split)| split.two_leaders_since().is_some() && !was_known(id))
        .count();
    if count > 0 {
        log::error!(
            other = peer.name,
            count,
            "groups or indices take writes both here and in another cluster"
        );
    }
    Ok(())
}

/// Returns the groups with failover whose leader lease this node does not hold now.
pub(crate) fn without_lead(services: &CcrServices, state: &ClusterState) -> BTreeSet<String> {
    let is_without = |group: &&String| {
        state
            .candidacy(group)
            .is_some_and(|candidacy| services.cluster.lead_left(candidacy).is_err())
    };
    state
        .leads
        .groups
        .keys()
        .filter(is_without)
        .cloned()
        .collect()
}
