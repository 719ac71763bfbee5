//! Keeps the timelines in step with the roles in a pair. The cluster manager acts once for each
//! timeline and peer.

use crate::format::{TimelineEnd, TimelineStore, keys};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Result, log};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::archive::Succession;

/// How often a node checks whether it has become the cluster manager.
const MANAGER_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a failure, unless the roles change.
const RETRY_PAUSE: Duration = Duration::from_secs(10);
/// How many timelines before the leader's a standby looks at.
const ANCESTORS_MAX: usize = 100;

/// The leader's timeline, and who the other cluster is.
#[derive(Clone, PartialEq, Eq)]
struct Pairing {
    repository: String,
    timeline: String,
    peer_uuid: String,
}

/// Returns `None` except on a standby whose leader has an archive with a timeline of its own.
fn pairing(state: &ClusterState) -> Option<Pairing> {
    let config = state.archive.config.as_ref()?;
    let group = state.standby_group().filter(|group| group.is_followed())?;
    let timeline = config
        .timeline
        .as_ref()
        .filter(|timeline| timeline.cluster_uuid == group.peer.uuid)?;
    Some(Pairing {
        repository: config.repository.clone(),
        timeline: timeline.id.clone(),
        peer_uuid: group.peer.uuid.clone(),
    })
}

/// Runs until the node stops.
pub(crate) async fn watch(services: CcrServices) {
    let mut states = services.cluster.watch();
    loop {
        let current = pairing(&services.cluster.state());
        let work = async {
            if let Some(current) = &current {
                reconcile_until_done(&services, current).await;
            }
            std::future::pending::<()>().await;
        };
        let changed = async {
            states
                .wait_for(|state| pairing(state) != current)
                .await
                .is_ok()
        };
        let is_running = tokio::select! {
            biased;
            is_running = changed => is_running,
            () = work => true,
        };
        if !is_running {
            return;
        }
    }
}

async fn reconcile_until_done(services: &CcrServices, pairing: &Pairing) {
    loop {
        if !services.cluster.is_manager() {
            clock::sleep(MANAGER_INTERVAL).await;
            continue;
        }
        let Err(error) = reconcile(services, pairing).await else {
            return;
        };
        log::debug!(%error, "the timelines of the archive were not reconciled with the pair");
        clock::sleep(RETRY_PAUSE).await;
    }
}

#[tandem_common::boxed]
async fn reconcile(services: &CcrServices, pairing: &Pairing) -> Result<()> {
    let state = services.cluster.state();
    if !state
        .standby_group()
        .is_some_and(|group| group.is_followed())
    {
        return Ok(());
    }
    let store = TimelineStore {
        repository: services
            .repositories
            .get(&state, &pairing.repository)
            .await?,
        timeline: pairing.timeline.clone(),
    };
    end_own_timelines(&store, &state.cluster_uuid).await
}

/// Records that this standby has given up the timelines that it wrote before the `leader`'s. It may
/// have archived more after the failover, which a restore could not tell from a split brain.
async fn end_own_timelines(leader: &TimelineStore, cluster_uuid: &str) -> Result<()> {
    let mut parent = leader.describe().await?.parent;
    let mut open = Vec::new();
    for _ in 0..ANCESTORS_MAX {
        let Some(link) = parent.take().filter(|link| link.cause != Succession::Copy) else {
            break;
        };
        let Some(record) = leader.sibling(&link.timeline).find().await? else {
            break;
        };
        if record.cluster_uuid == cluster_uuid {
            let key = keys::ended(&record.id);
            if leader.repository.get(&key).await?.is_some() {
                break;
            }
            open.push(key);
        }
        parent = record.parent;
    }
    // The oldest first, so that a later attempt finds what is left.
    while let Some(key) = open.pop() {
        leader
            .write(
                &key,
                TimelineEnd {
                    at_millis: clock::wall_millis(),
                },
            )
            .await?;
    }
    Ok(())
}
