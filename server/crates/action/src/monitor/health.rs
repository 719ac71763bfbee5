//! `cluster:monitor/health`, including the `wait_for_*` conditions.

use super::pending_tasks;
use crate::Services;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result};
use tandem_state::health::{self, Health as HealthStatus, NodesOfValue};
use tandem_state::resolve::{self, IndexNames, IndicesOptions, Purpose};
use tandem_state::{ClusterState, IndexMetadata, IndexState};

/// How long the cluster manager may take to report its pending tasks.
const PENDING_LIMIT: Duration = Duration::from_millis(500);

/// The pause of a wait between two checks, for each index: some twenty times what the check of an
/// index takes. While thousands of shards start, every start is a change.
const PAUSE_PER_INDEX: Duration = Duration::from_micros(40);
/// A timer cannot make a shorter pause.
const PAUSE_MIN: Duration = Duration::from_millis(1);

/// A health request. The deadline of its waits comes from the context.
#[derive(Clone, Debug)]
pub struct HealthRequest {
    /// The indices to report on. The default is all of them, including closed and hidden ones.
    pub indices: IndexNames,
    /// At least this status.
    pub wait_for_status: Option<HealthStatus>,
    /// `3`, `>=2`, `<2`, `ge(2)`, ….
    pub wait_for_nodes: Option<String>,
    /// `all`, or a number of active shards.
    pub wait_for_active_shards: Option<String>,
    /// Nothing may be relocating.
    pub wait_for_no_relocating_shards: bool,
    /// Nothing may be initializing.
    pub wait_for_no_initializing_shards: bool,
    /// Whether to respond from this node's state, without confirmation by a cluster manager.
    pub local: bool,
    /// The attributes by which to break down the health.
    pub attributes: Attributes,
}

/// The node attributes by which the health is broken down.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Attributes {
    /// None.
    #[default]
    None,
    /// The awareness attributes.
    Awareness,
    /// This one.
    One(String),
}

impl Default for HealthRequest {
    fn default() -> Self {
        let options = IndicesOptions {
            expand_closed: true,
            expand_hidden: true,
            ..IndicesOptions::default()
        };
        Self {
            indices: IndexNames {
                names: Vec::new(),
                options,
            },
            wait_for_status: None,
            wait_for_nodes: None,
            wait_for_active_shards: None,
            wait_for_no_relocating_shards: false,
            wait_for_no_initializing_shards: false,
            local: false,
            attributes: Attributes::None,
        }
    }
}

/// The health of the cluster.
#[derive(Clone, Debug)]
pub struct HealthResponse {
    /// Its name.
    pub cluster_name: String,
    /// The worst status of its indices.
    pub status: HealthStatus,
    /// Whether the wait timed out.
    pub timed_out: bool,
    /// The number of nodes.
    pub number_of_nodes: u32,
    /// The number of data nodes.
    pub number_of_data_nodes: u32,
    /// Whether the cluster manager is known.
    pub discovered_cluster_manager: bool,
    /// Counts of copies.
    pub shards: ShardCounts,
    /// Per index, in the order of their names.
    pub indices: BTreeMap<String, IndexHealth>,
    /// The health of the nodes, by requested attribute and attribute value.
    pub attributes: Vec<(String, BTreeMap<String, NodesOfValue>)>,
    /// The pending tasks of the cluster manager, if it reports them in time.
    pub pending_changes: u32,
    /// How long the oldest pending task has waited, in milliseconds.
    pub pending_millis: u64,
}

/// Copies by their state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ShardCounts {
    /// Started primaries.
    pub active_primary: u32,
    /// Started copies.
    pub active: u32,
    /// Relocating copies.
    pub relocating: u32,
    /// Initializing copies.
    pub initializing: u32,
    /// Unassigned copies.
    pub unassigned: u32,
    /// Unassigned copies whose allocation is delayed.
    pub delayed: u32,
}

impl ShardCounts {
    /// Adds the counts of another part.
    pub fn add(&mut self, other: ShardCounts) {
        self.active_primary += other.active_primary;
        self.active += other.active;
        self.relocating += other.relocating;
        self.initializing += other.initializing;
        self.unassigned += other.unassigned;
        self.delayed += other.delayed;
    }
}

/// One index's health.
#[derive(Clone, Debug)]
pub struct IndexHealth {
    /// The worst status of its shards.
    pub status: HealthStatus,
    /// How many shards it has.
    pub number_of_shards: u32,
    /// How many replicas each should have.
    pub number_of_replicas: u32,
    /// Counts of copies.
    pub counts: ShardCounts,
    /// Per shard number.
    pub shards: BTreeMap<u32, (HealthStatus, ShardCounts)>,
}

/// Waits for the requested conditions and returns the health. If the wait expires, the response has
/// `timed_out`.
///
/// A wait ends only on a state that the cluster manager has confirmed since the request began. A
/// node that has not joined yet needs that confirmation even without a wait, because its state is
/// from its previous run.
///
/// # Errors
/// `wait_for_nodes` or `wait_for_active_shards` cannot be parsed.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: HealthRequest,
) -> Result<HealthResponse> {
    let wait = Wait::of(&request)?;
    let confirmed = request.local || (wait.has_no_conditions() && services.cluster.is_member());
    let response = async {
        if !confirmed {
            Box::pin(services.cluster.read_index(context)).await.ok()?;
        }
        Some(await_conditions(services, &request, &wait).await)
    };
    let response = match clock::timeout(context.remaining(), response)
        .await
        .flatten()
    {
        Some(response) => response,
        None => {
            let response = describe(services, &services.cluster.state(), &request)
                .unwrap_or_else(|| missing(&services.cluster));
            return Ok(HealthResponse {
                timed_out: true,
                ..response
            });
        }
    };
    if request.local {
        return Ok(response);
    }
    let pending = clock::timeout(
        PENDING_LIMIT,
        Box::pin(pending_tasks::execute(services, context)),
    )
    .await;
    let pending = pending.and_then(Result::ok).unwrap_or_default();
    Ok(HealthResponse {
        pending_changes: u32::try_from(pending.len()).unwrap_or(u32::MAX),
        pending_millis: pending
            .iter()
            .map(|change| change.in_queue_millis)
            .max()
            .unwrap_or(0),
        ..response
    })
}

/// Waits until the conditions hold. Also rechecks when a shard becomes active on this node, which
/// needs no new cluster state.
async fn await_conditions(
    services: &Services,
    request: &HealthRequest,
    wait: &Wait,
) -> HealthResponse {
    let mut states = services.cluster.watch();
    let mut shards = services.indices.changes();
    loop {
        let state = states.borrow_and_update().clone();
        shards.borrow_and_update();
        let checked = match describe(services, &state, request) {
            Some(response) if wait.is_satisfied(&response) => return response,
            response => response.map_or(0, |response| response.indices.len()),
        };
        let pause = PAUSE_PER_INDEX.saturating_mul(u32::try_from(checked).unwrap_or(u32::MAX));
        if pause >= PAUSE_MIN {
            clock::sleep(pause).await;
        }
        let open = tokio::select! {
            changed = states.changed() => changed.is_ok(),
            changed = shards.changed() => changed.is_ok(),
        };
        if !open {
            // The node is stopping, so nothing will change any more.
            return std::future::pending().await;
        }
    }
}

/// The parsed wait conditions of a request.
struct Wait {
    status: Option<HealthStatus>,
    nodes: Option<(Comparison, u32)>,
    active: Option<ActiveShards>,
    no_initializing: bool,
    no_relocating: bool,
}

#[derive(Clone, Copy)]
enum ActiveShards {
    All,
    AtLeast(u32),
}

#[derive(Clone, Copy)]
enum Comparison {
    Equal,
    AtLeast,
    AtMost,
    More,
    Less,
}

impl Wait {
    fn of(request: &HealthRequest) -> Result<Self> {
        let nodes = request
            .wait_for_nodes
            .as_deref()
            .map(parse_nodes)
            .transpose()?;
        let active = match request.wait_for_active_shards.as_deref() {
            None => None,
            Some("all") => Some(ActiveShards::All),
            Some(number) => Some(ActiveShards::AtLeast(number.parse().map_err(|_| {
                Error::illegal_argument(format!("cannot parse ActiveShardCount[{number}]"))
            })?)),
        };
        Ok(Self {
            status: request.wait_for_status,
            nodes,
            active,
            no_initializing: request.wait_for_no_initializing_shards,
            no_relocating: request.wait_for_no_relocating_shards,
        })
    }

    fn has_no_conditions(&self) -> bool {
        matches!(
            self,
            Self {
                status: None,
                nodes: None,
                active: None,
                no_initializing: false,
                no_relocating: false
            }
        )
    }

    fn is_satisfied(&self, response: &HealthResponse) -> bool {
        let status = self.status.is_none_or(|wanted| response.status >= wanted);
        let nodes = self
            .nodes
            .is_none_or(|(comparison, wanted)| match comparison {
                Comparison::Equal => response.number_of_nodes == wanted,
                Comparison::AtLeast => response.number_of_nodes >= wanted,
                Comparison::AtMost => response.number_of_nodes <= wanted,
                Comparison::More => response.number_of_nodes > wanted,
                Comparison::Less => response.number_of_nodes < wanted,
            });
        let active = self.active.is_none_or(|wanted| match wanted {
            ActiveShards::All => {
                response.shards.unassigned == 0 && response.shards.initializing == 0
            }
            ActiveShards::AtLeast(number) => response.shards.active >= number,
        });
        let settled = !self.no_initializing || response.shards.initializing == 0;
        let settled = settled && (!self.no_relocating || response.shards.relocating == 0);
        status && nodes && active && settled
    }
}

/// `3`, `>=2`, `<2`, `ge(2)` and the like.
fn parse_nodes(text: &str) -> Result<(Comparison, u32)> {
    const FORMS: [(&str, &str, Comparison); 8] = [
        (">=", "", Comparison::AtLeast),
        ("<=", "", Comparison::AtMost),
        (">", "", Comparison::More),
        ("<", "", Comparison::Less),
        ("ge(", ")", Comparison::AtLeast),
        ("le(", ")", Comparison::AtMost),
        ("gt(", ")", Comparison::More),
        ("lt(", ")", Comparison::Less),
    ];
    let (number, comparison) = FORMS
        .iter()
        .find_map(|(prefix, suffix, comparison)| {
            Some((
                text.strip_prefix(prefix)?.strip_suffix(suffix)?,
                *comparison,
            ))
        })
        .unwrap_or((text, Comparison::Equal));
    number
        .trim()
        .parse()
        .map(|number| (comparison, number))
        .map_err(|_| Error::NumberFormat {
            input: number.to_owned(),
        })
}

fn missing(cluster: &ClusterService) -> HealthResponse {
    let state = cluster.state();
    HealthResponse {
        cluster_name: state.cluster_name.clone(),
        status: HealthStatus::Red,
        timed_out: true,
        number_of_nodes: u32::try_from(state.nodes.len()).unwrap_or(u32::MAX),
        number_of_data_nodes: data_nodes(&state),
        discovered_cluster_manager: cluster.manager_known(),
        shards: ShardCounts::default(),
        indices: BTreeMap::new(),
        attributes: Vec::new(),
        pending_changes: 0,
        pending_millis: 0,
    }
}

fn data_nodes(state: &ClusterState) -> u32 {
    let count = state
        .nodes
        .values()
        .filter(|node| node.roles.iter().any(|role| role == "data"))
        .count();
    u32::try_from(count).unwrap_or(u32::MAX)
}

/// Returns the health of the requested indices, or `None` while a named index is missing.
fn describe(
    services: &Services,
    state: &ClusterState,
    request: &HealthRequest,
) -> Option<HealthResponse> {
    let found = resolve::indices(state, &request.indices, Purpose::Metadata).ok()?;
    let mut response = HealthResponse {
        status: HealthStatus::Green,
        timed_out: false,
        ..missing(&services.cluster)
    };
    for index in found {
        let health = index_health(services, state, &index);
        response.status = response.status.min(health.status);
        response.shards.add(health.counts);
        response.indices.insert(index.name.clone(), health);
    }
    response.attributes = match &request.attributes {
        Attributes::None => Vec::new(),
        Attributes::Awareness => health::of_attributes(state, None),
        Attributes::One(attribute) => health::of_attributes(state, Some(attribute)),
    };
    Some(response)
}

fn index_health(services: &Services, state: &ClusterState, index: &IndexMetadata) -> IndexHealth {
    let mut shards = BTreeMap::new();
    let mut counts = ShardCounts::default();
    let mut worst = HealthStatus::Green;
    let copies_max = health::copies_max(state, index);
    for (number, copies) in (0u32..).zip(state.shards(&index.uuid)) {
        let (mut status, mut of_shard) = health_of(copies, copies_max);
        // A primary of this node serves only once it is active under its term.
        let open = index.state == IndexState::Open;
        let here = copies.iter().any(|copy| {
            copy.primary && copy.node.as_ref() == Some(&services.cluster.local_node().id)
        });
        if open
            && here
            && of_shard.active_primary > 0
            && services
                .indices
                .active_primary(&(index.uuid.clone(), number))
                .is_err()
        {
            status = HealthStatus::Red;
            of_shard = ShardCounts {
                active_primary: 0,
                active: of_shard.active - 1,
                initializing: of_shard.initializing + 1,
                ..of_shard
            };
        }
        worst = worst.min(status);
        counts.add(of_shard);
        shards.insert(number, (status, of_shard));
    }
    IndexHealth {
        status: worst,
        number_of_shards: index.number_of_shards(),
        number_of_replicas: index.number_of_replicas(),
        counts,
        shards,
    }
}

fn health_of(
    copies: &[tandem_state::ShardRouting],
    copies_max: Option<usize>,
) -> (HealthStatus, ShardCounts) {
    let (status, counts) = health::of_shard(copies, copies_max);
    let counts = ShardCounts {
        active_primary: counts.active_primary,
        active: counts.active,
        relocating: counts.relocating,
        initializing: counts.initializing,
        unassigned: counts.unassigned,
        delayed: counts.delayed,
    };
    (status, counts)
}

/// The status of one index, as `_cat/indices` shows it.
pub(super) fn status_of(
    services: &Services,
    state: &ClusterState,
    index: &IndexMetadata,
) -> HealthStatus {
    index_health(services, state, index).status
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_of_nodes_are_compared_as_written() {
        for (text, nodes, over) in [
            ("1", 1, true),
            (">=3", 1, false),
            ("ge(1)", 1, true),
            ("<2", 1, true),
            ("le(0)", 1, false),
        ] {
            let wait = Wait {
                status: None,
                nodes: Some(parse_nodes(text).unwrap()),
                active: None,
                no_initializing: false,
                no_relocating: false,
            };
            let response = HealthResponse {
                cluster_name: String::new(),
                status: HealthStatus::Green,
                timed_out: false,
                number_of_nodes: nodes,
                number_of_data_nodes: nodes,
                discovered_cluster_manager: true,
                shards: ShardCounts::default(),
                indices: BTreeMap::new(),
                attributes: Vec::new(),
                pending_changes: 0,
                pending_millis: 0,
            };
            assert_eq!(wait.is_satisfied(&response), over, "{text}");
        }
        assert!(parse_nodes("abc").is_err());
    }
}
