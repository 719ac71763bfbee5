//! Discovery: probes seed hosts and known members, bootstraps a cluster if this node is the one to
//! do so, and joins.

use super::formation::{Found, InitialNode, bootstrap_voters, ids_of, voters_of_seeds};
use super::rollback_check;
use crate::service::{ClusterService, read_node};
use crate::transport::with_port;
use futures::FutureExt as _;
use futures::stream::{BoxStream, FuturesUnordered, StreamExt as _};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::env::{clock, net};
use tandem_common::json::to_bytes;
use tandem_common::settings::catalogue::INITIAL_CLUSTER_MANAGER_NODES;
use tandem_common::{Backoff, Error, Result, Tasks, feature_level, log};
use tandem_proto::cluster as wire;
use tandem_state::command::unsafe_bootstrap::cluster_uuid_in;
use tandem_state::{ClusterState, DiscoveryNode};

/// The timeout of a discovery request.
const ASK_LIMIT: Duration = Duration::from_secs(1);
/// The timeout of a join request.
pub(super) const JOIN_LIMIT: Duration = Duration::from_secs(10);
/// The backoff between discovery rounds grows from `PAUSE_FIRST` to `PAUSE_MAX`.
const PAUSE_FIRST: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(1);
const PAUSE_SPREAD: Duration = Duration::from_millis(20);
/// The maximum backoff until the rollback check has passed.
const RECALL_PAUSE_MAX: Duration = Duration::from_millis(100);
/// How long a discovery round waits for an election that is likely in progress.
const ELECTED_WAIT: Duration = Duration::from_millis(50);

/// How a node finds its cluster.
#[derive(Clone, Debug, Default)]
pub struct DiscoveryConfig {
    /// Hosts to ask (`discovery.seed_hosts`).
    pub seed_hosts: Vec<String>,
    /// The names, hosts or addresses of the nodes that bootstrap a new cluster
    /// (`cluster.initial_cluster_manager_nodes`).
    pub initial_nodes: Vec<String>,
    /// Bootstrap a single-node cluster at once (`discovery.type: single-node`, or nothing
    /// configured).
    pub alone: bool,
    /// Take part in Raft even if this node has lost log entries that it acknowledged
    /// (`discovery.accept_old_metadata`).
    pub accept_old_metadata: bool,
}

/// Starts the task that joins the cluster, and rejoins whenever this node is removed.
pub(crate) fn start(service: &ClusterService, config: DiscoveryConfig, tasks: &Tasks) {
    let service = service.clone();
    tasks.spawn("discovery", async move {
        let mut backoff = Backoff::new(PAUSE_FIRST, PAUSE_MAX, PAUSE_SPREAD);
        let mut was_member = false;
        let mut told = String::new();
        loop {
            if service.is_member() {
                was_member = true;
                service.contacts.joined();
                service
                    .peers
                    .set_cluster_uuid(&service.state().membership_id());
                backoff.reset();
                let mut states = service.watch();
                // A node that was removed by mistake rejoins.
                if states
                    .wait_for(|state| !is_member(state, &service.node))
                    .await
                    .is_err()
                    || service.is_leaving.load(Ordering::Relaxed)
                {
                    return;
                }
                log::warn!("this node is no longer a member of the cluster; rejoining");
            }
            let mut pause = backoff.step();
            match run_round(&service, &config, was_member).await {
                Ok(()) => {}
                Err(error) if error.is_retryable() => {
                    log::debug!(%error, "no cluster yet");
                    service.contacts.warn();
                    // Retry soon: the other nodes may be starting and need this one for a quorum.
                    if !service.raft.takes_part() {
                        pause = pause.min(RECALL_PAUSE_MAX);
                    }
                }
                Err(error) => {
                    let reason = error.to_string();
                    if told != reason {
                        log::error!(reason, "this node may not join");
                        told = reason;
                    }
                }
            }
            if !service.is_member() {
                clock::timeout(pause, await_join_or_new_manager(&service)).await;
            }
        }
    });
}

/// Resolves when this process has become a member, or learns of a cluster manager that it did not
/// know.
async fn await_join_or_new_manager(service: &ClusterService) {
    let mut states = service.watch();
    let mut changes = service.raft.changes();
    let known = service.raft.leader();
    loop {
        // Mark as seen before checking, so that a change between the check and the wait is not
        // missed.
        states.borrow_and_update();
        changes.borrow_and_update();
        if service.is_member()
            || service
                .raft
                .leader()
                .is_some_and(|leader| Some(leader) != known)
        {
            return;
        }
        let ended = tokio::select! {
            changed = states.changed() => changed.is_err(),
            changed = changes.changed() => changed.is_err(),
        };
        if ended {
            return std::future::pending().await;
        }
    }
}

/// Whether two cluster UUIDs are both known (not empty) and differ.
pub fn is_another_cluster(one: &str, other: &str) -> bool {
    !one.is_empty() && !other.is_empty() && one != other
}

/// Returns the error for a node that has data of the cluster `mine` and tries to join the cluster
/// `theirs`.
pub(crate) fn another_cluster(mine: &str, theirs: &str) -> Error {
    if cluster_uuid_in(mine) == cluster_uuid_in(theirs) {
        let reason = format!(
            "an unsafe bootstrap has separated this node's cluster [{mine}] from [{theirs}]; stop the nodes that were left out of it, and \
             run `tandem node detach-cluster` on each, or empty their data folders"
        );
        return Error::IllegalState { reason };
    }
    Error::IllegalState {
        reason: format!(
            "This node previously joined a cluster with UUID [{mine}] and is now trying to join a different cluster with UUID [{theirs}]. \
             This is forbidden and usually indicates an incorrect discovery or cluster bootstrapping configuration."
        ),
    }
}

/// Whether a process is in the cluster state, at a level that this release works with.
///
/// A stored level is lower for as long as the state lists a node of an old release. Fault detection
/// removes those that do not return, and the next join raises the level. Until then this node goes
/// on joining, serves nothing, and starts none of its other tasks.
pub(crate) fn is_member(state: &ClusterState, node: &DiscoveryNode) -> bool {
    state.feature_level >= feature_level::OLDEST_PEER
        && state
            .nodes
            .get(&node.id)
            .is_some_and(|known| known.session == node.session)
}

/// Refuses a node from before the previous release.
pub(crate) fn refuse_too_old(node: &DiscoveryNode) -> Result<()> {
    if node.feature_level >= feature_level::OLDEST_PEER {
        return Ok(());
    }
    Err(Error::IllegalState {
        reason: feature_level::too_old(&format!("node [{}]", node.name)),
    })
}

/// Keeps this node out of a cluster in which a node that is too old still runs, unless the cluster
/// has raised its level without it.
pub(super) fn refuse_old_cluster(
    service: &ClusterService,
    response: &wire::DiscoverResponse,
) -> Result<()> {
    let state = service.state();
    if state.feature_level >= feature_level::OLDEST_PEER
        || is_another_cluster(&state.membership_id(), &response.cluster_uuid)
    {
        return Ok(());
    }
    refuse_too_old(&read_node(&response.node)?)
        .inspect_err(|error| service.contacts.note_awaited(Some(error.to_string())))
}

/// Runs one discovery round: probes the peers, bootstraps if this node should, finds the cluster
/// manager and asks to join.
async fn run_round(
    service: &ClusterService,
    config: &DiscoveryConfig,
    was_member: bool,
) -> Result<()> {
    if !service.raft.takes_part() {
        rollback_check::take_part(service, config).await?;
    }
    let me = Found {
        name: service.node.name.clone(),
        raft_id: service.node.id.raft_id(),
        address: service.node.transport_address.clone(),
        initialized: service.was_detached() || service.raft.is_initialized().await?,
        manager_eligible: service.node.is_manager_eligible(),
        member: false,
    };
    if config.alone && !me.initialized {
        service
            .raft
            .begin_cluster(BTreeMap::from([(me.raft_id, me.address.clone())]))
            .await?;
    }
    let responses: Vec<_> = probe_all(service, config).collect().await;
    responses
        .iter()
        .try_for_each(|(_, response)| refuse_old_cluster(service, response))?;
    let found: Vec<Found> = responses.iter().map(|(found, _)| found.clone()).collect();
    let is_new = !config.alone && !me.initialized && !found.iter().any(|node| node.initialized);
    let mut awaited = service
        .check_may_attach(&service.state().membership_id())
        .err()
        .map(|error| error.to_string());
    if is_new {
        let voters = if config.initial_nodes.is_empty() && config.seed_hosts.len() > 1 {
            let seeds = probe_seeds(service, config).await;
            service.contacts.note_seed_nodes(
                seeds
                    .as_ref()
                    .map(|seeds| ids_of(&me, seeds))
                    .unwrap_or_default(),
            );
            seeds.and_then(|seeds| voters_of_seeds(&me, &seeds))
        } else {
            bootstrap_voters(&me, &initial_nodes(config, &me, &found).await, &found)
        };
        match voters {
            Ok(voters) => {
                log::info!(voters = voters.len(), "bootstrapping a new cluster");
                service.raft.begin_cluster(voters).await?;
            }
            Err(reason) => awaited = Some(reason),
        }
    }
    service.contacts.note_awaited(awaited);
    let mine = service.state().membership_id().into_owned();
    let (theirs, ours): (Vec<_>, Vec<_>) = responses
        .iter()
        .map(|(_, response)| response)
        .partition(|response| is_another_cluster(&mine, &response.cluster_uuid));
    let elsewhere = theirs
        .first()
        .map(|response| another_cluster(&mine, &response.cluster_uuid));
    let told = ours
        .into_iter()
        .filter(|response| service.check_may_attach(&response.cluster_uuid).is_ok())
        .map(|response| response.manager_address.as_str())
        .filter(|address| !address.is_empty());
    let mut managers: BTreeSet<String> = told.map(str::to_owned).collect();
    if me.initialized || config.alone {
        // A sole voter is elected at once. Otherwise the next round follows soon.
        clock::timeout(ELECTED_WAIT, await_join_or_new_manager(service)).await;
    }
    match service.manager_address() {
        Ok(None) => {
            if let Some(error) = elsewhere {
                log::error!(%error, "this node rejoins its existing cluster");
            }
            let full_restart = !was_member && !found.iter().any(|node| node.member);
            return service
                .admit_node(service.join_request()?, full_restart)
                .await;
        }
        Ok(Some(address)) => {
            managers.insert(address);
        }
        Err(_) => {}
    }
    let none = || Error::ClusterManagerNotDiscovered {
        reason: "no cluster manager was found".into(),
    };
    let mut last = elsewhere.unwrap_or_else(none);
    for address in managers {
        match service
            .peers
            .join(&address, service.join_request()?, JOIN_LIMIT)
            .await
        {
            Ok(_) => return Ok(()),
            Err(error) if error.is_retryable() => last = error,
            Err(error) => return Err(error),
        }
    }
    Err(last)
}

/// Returns the entries of `cluster.initial_cluster_manager_nodes`. They are looked up as hosts only
/// if names do not explain every node.
async fn initial_nodes(config: &DiscoveryConfig, me: &Found, found: &[Found]) -> Vec<InitialNode> {
    let nodes = || {
        found
            .iter()
            .chain([me])
            .filter(|node| node.manager_eligible)
    };
    let has_unnamed = nodes().any(|node| !config.initial_nodes.contains(&node.name));
    let mut entries = Vec::new();
    for entry in &config.initial_nodes {
        let is_host = has_unnamed && nodes().all(|node| node.name != *entry);
        entries.push(async move {
            InitialNode::new(
                entry,
                if is_host {
                    look_up(&with_port(entry)).await
                } else {
                    Vec::new()
                },
            )
        });
    }
    tandem_common::join_all(entries).await
}

/// Returns the other nodes at the seed hosts, each with the seed nodes that it reports.
///
/// # Errors
/// A seed host does not answer, or stands for a changing set of nodes.
async fn probe_seeds(
    service: &ClusterService,
    config: &DiscoveryConfig,
) -> Result<Vec<(Found, Vec<u64>)>, String> {
    let probe = |seed: &String| {
        let seed = with_port(seed);
        async move {
            let setting = INITIAL_CLUSTER_MANAGER_NODES.key;
            if expand(seed.clone()).await.len() > 1 {
                return Err(format!(
                    "[{seed}] stands for several nodes, so a new cluster needs [{setting}]"
                ));
            }
            ask(service, &seed).await.map_err(|_| {
                format!("without [{setting}], a new cluster needs every seed host, also [{seed}]")
            })
        }
    };
    let responses = futures::future::try_join_all(config.seed_hosts.iter().map(probe)).await?;
    Ok(responses
        .into_iter()
        .flatten()
        .map(|(found, response)| (found, response.seed_nodes))
        .collect())
}

/// Whether the node with this name and transport address is the one of `initial_nodes` that
/// bootstraps the cluster.
#[tandem_common::boxed]
pub async fn is_first_initial_node(initial_nodes: &[String], name: &str, address: &str) -> bool {
    let Some(first) = initial_nodes.iter().min() else {
        return false;
    };
    if initial_nodes.iter().any(|entry| entry == name) {
        return first == name;
    }
    InitialNode::new(first, look_up(&with_port(first)).await).has_address(address)
}

/// Returns the present addresses of `host:port`; none if it has none yet.
async fn look_up(host: &str) -> Vec<SocketAddr> {
    clock::timeout(ASK_LIMIT, net::resolve_all(host))
        .await
        .and_then(|found| found.ok())
        .unwrap_or_default()
}

/// Returns a seed itself, or each of its addresses if it stands for several nodes, as a headless
/// service of Kubernetes does.
async fn expand(seed: String) -> Vec<String> {
    let mut found =
        if seed.parse::<SocketAddr>().is_ok() || tandem_common::env::simulation::is_active() {
            Vec::new()
        } else {
            look_up(&seed).await
        };
    found.sort_unstable();
    found.dedup();
    let of_one_family = found
        .iter()
        .filter(|address| address.is_ipv4())
        .count()
        .max(found.iter().filter(|address| address.is_ipv6()).count());
    if of_one_family > 1 {
        found.iter().map(SocketAddr::to_string).collect()
    } else {
        vec![seed]
    }
}

/// Probes all seed hosts and known peers concurrently, and yields the responses as they arrive.
/// Names are resolved anew each time.
pub(super) fn probe_all<'a>(
    service: &'a ClusterService,
    config: &DiscoveryConfig,
) -> BoxStream<'a, (Found, wire::DiscoverResponse)> {
    let mut hosts: BTreeSet<String> = config
        .seed_hosts
        .iter()
        .map(|host| with_port(host))
        .collect();
    hosts.extend(service.peers.addresses());
    hosts.extend(
        service
            .raft
            .members()
            .1
            .iter()
            .filter_map(|(id, stored)| service.peers.address_or_stored(*id, Some(stored))),
    );
    hosts.remove(&service.node.transport_address);
    let probe = move |address: String| async move {
        let response = ask(service, &address).await.transpose()?;
        service.contacts.note(address, response.as_ref().err());
        response.ok()
    };
    let asked = FuturesUnordered::new();
    for host in hosts {
        asked.push(
            async move { tandem_common::join_all(expand(host).await.into_iter().map(probe)).await }
                .boxed(),
        );
    }
    asked
        .map(futures::stream::iter)
        .flatten()
        .filter_map(std::future::ready)
        .boxed()
}

/// Probes one address. Returns `None` if it is another address of this node.
async fn ask(
    service: &ClusterService,
    address: &str,
) -> Result<Option<(Found, wire::DiscoverResponse)>> {
    let response = service
        .peers
        .discover(
            address,
            wire::DiscoverRequest {
                node: to_bytes(&*service.node)?,
            },
            ASK_LIMIT,
        )
        .await?;
    let node = read_node(&response.node)?;
    if node.id == service.node.id {
        return Ok(None);
    }
    if *response.cluster_name != *service.cluster_name {
        let reason = format!(
            "[{address}] belongs to the cluster [{}], not to [{}]",
            response.cluster_name, service.cluster_name
        );
        return Err(Error::IllegalState { reason });
    }
    if response.original.is_empty() {
        service
            .peers
            .note_address(node.id.raft_id(), &node.transport_address);
    }
    let found = Found {
        raft_id: node.id.raft_id(),
        manager_eligible: node.is_manager_eligible(),
        member: is_member(&service.state(), &node),
        name: node.name,
        address: node.transport_address,
        initialized: response.initialized,
    };
    Ok(Some((found, response)))
}
