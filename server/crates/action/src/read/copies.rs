//! Selects the started copies of a shard for a read, and the order in which to try them.

use super::shards::Target;
use crate::Services;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::settings::catalogue::{ADAPTIVE_REPLICA_SELECTION, SHARD_COUNT_LIMIT};
use tandem_common::{Context, Error, IndexUuid, NodeId, PrimaryTerm, Result, budget, pattern};
use tandem_state::{
    ClusterState, DiscoveryNode, IndexMetadata, IndexOrigin, IndexState, ShardRouting,
};

/// How long a read waits when a shard has no started copy.
pub(super) const NO_COPY_WAIT: Duration = Duration::from_secs(2);
/// How long a search of several indices waits for one that is being restored, in case this node has
/// only not heard of the end yet.
const UNRESTORED_WAIT: Duration = Duration::from_millis(100);
/// How long a read waits for a newer cluster state before it retries, when its copy is no longer on
/// the expected node.
const MOVED_WAIT: Duration = Duration::from_millis(50);

/// A started shard copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Copy {
    pub(crate) node: NodeId,
    /// The transport address; `None` for the local node.
    pub(crate) address: Option<String>,
}

/// How copies are chosen (`preference`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Preference {
    /// Any copy, ranked by adaptive replica selection if that is enabled.
    Any,
    /// The primary, which has the latest operation. Without a valid node lease: any copy, the last
    /// known primary first.
    Latest,
    Primary {
        only: bool,
    },
    Replica {
        only: bool,
    },
    Local {
        only: bool,
    },
    Nodes {
        names: Vec<String>,
        only: bool,
    },
    /// A custom string. It selects the same copy as long as the started copies do not change.
    Session(String),
}

impl Preference {
    /// Parses `preference`. Skips a `_shards:` prefix, which `shards_of` parses.
    ///
    /// # Errors
    /// An unknown value that starts with `_`.
    pub(crate) fn parse(text: Option<&str>) -> Result<Preference> {
        let Some(text) = text.filter(|text| !text.is_empty()) else {
            return Ok(Preference::Any);
        };
        let names = |list: &str| {
            list.split(',')
                .inspect(|_| budget::tick())
                .map(str::to_owned)
                .collect()
        };
        let text = match text.strip_prefix("_shards:") {
            Some(rest) => match rest.split_once('|') {
                Some((_, preference)) => preference,
                None => return Ok(Preference::Any),
            },
            None => text,
        };
        Ok(match text {
            "_primary" => Preference::Primary { only: true },
            "_primary_first" => Preference::Primary { only: false },
            "_replica" => Preference::Replica { only: true },
            "_replica_first" => Preference::Replica { only: false },
            "_local" => Preference::Local { only: false },
            "_only_local" => Preference::Local { only: true },
            _ => match (
                text.strip_prefix("_only_nodes:"),
                text.strip_prefix("_prefer_nodes:"),
            ) {
                (Some(list), _) => Preference::Nodes {
                    names: names(list),
                    only: true,
                },
                (_, Some(list)) => Preference::Nodes {
                    names: names(list),
                    only: false,
                },
                _ if text.starts_with('_') => {
                    return Err(Error::illegal_argument(format!(
                        "no Preference for [{text}]"
                    )));
                }
                _ => Preference::Session(text.to_owned()),
            },
        })
    }

    /// Returns (whether this copy is preferred, whether only preferred copies may be used).
    fn prefers(&self, copy: &ShardRouting, node: &DiscoveryNode, me: &NodeId) -> (bool, bool) {
        match self {
            Preference::Any | Preference::Session(_) => (true, false),
            Preference::Latest => (copy.primary, true),
            Preference::Primary { only } => (copy.primary, *only),
            Preference::Replica { only } => (!copy.primary, *only),
            Preference::Local { only } => (node.id == *me, *only),
            Preference::Nodes { names, only } => (is_named(node, names), *only),
        }
    }
}

/// Returns the started copies of a shard in the order to try them. `turn` is the round-robin
/// counter. Pure.
fn ordered(
    state: &ClusterState,
    index: &IndexUuid,
    shard: u32,
    me: &NodeId,
    preference: &Preference,
    turn: usize,
) -> Vec<Copy> {
    let copies = state.copies(index, shard);
    let serving = copies.iter().filter(|copy| copy.is_started());
    let placed: Vec<(&ShardRouting, &DiscoveryNode)> = serving
        .filter_map(|copy| Some((copy, state.nodes.get(copy.node.as_ref()?)?)))
        .collect();
    let turn = match preference {
        Preference::Session(text) => text.bytes().fold(7usize, |hash, byte| {
            hash.wrapping_mul(31).wrapping_add(usize::from(byte))
        }),
        _ => turn,
    };
    let mut first = Vec::new();
    let mut rest = Vec::new();
    for step in 0..placed.len() {
        let (copy, node) = placed[(turn.wrapping_add(step)) % placed.len()];
        let address = (node.id != *me).then(|| node.transport_address.clone());
        let found = Copy {
            node: node.id.clone(),
            address,
        };
        match preference.prefers(copy, node, me) {
            (true, _) => first.push(found),
            (false, true) => {}
            (false, false) => rest.push(found),
        }
    }
    first.append(&mut rest);
    first
}

/// Returns the copies of a shard in the order to try them. Waits briefly if none is started.
///
/// # Errors
/// No started copy matches the preference.
pub(crate) async fn of_shard(
    services: &Services,
    context: &Context,
    index: &IndexMetadata,
    shard: u32,
    preference: &Preference,
) -> Result<Vec<Copy>> {
    services.cluster.check_reads()?;
    static TURN: AtomicUsize = AtomicUsize::new(0);
    let turn = TURN.fetch_add(1, Ordering::Relaxed);
    let me = &services.cluster.local_node().id;
    let without_manager =
        *preference == Preference::Latest && services.cluster.check_lease().is_err();
    let preference = if without_manager {
        &Preference::Primary { only: false }
    } else {
        preference
    };
    let find = |state: &ClusterState| {
        if is_part(state, index) {
            return None;
        }
        let found = ordered(state, &index.uuid, shard, me, preference, turn);
        (!found.is_empty()).then_some(found)
    };
    let waiting = services.cluster.wait_for(context, find);
    let found = clock::timeout(NO_COPY_WAIT, waiting).await.flatten();
    let mut found = found.ok_or_else(|| no_active_copy(index, shard))?;
    if *preference == Preference::Any && ADAPTIVE_REPLICA_SELECTION.get(&services.cluster.state()) {
        services.response_times.arrange(&mut found);
    }
    Ok(found)
}

/// Whether an index is being copied from another, and so is not readable until all of its shards
/// have been.
fn is_part(state: &ClusterState, index: &IndexMetadata) -> bool {
    let is_copied = |index: &IndexMetadata| match &index.origin {
        IndexOrigin::Snapshot(_) => index.awaits_archive(),
        origin => *origin != IndexOrigin::Empty,
    };
    is_copied(index)
        && state
            .index_by_uuid(&index.uuid)
            .is_some_and(|now| is_copied(now) && !now.all_shards_have_started())
}

/// Returns the node of a copy that a read could use now: this node, if the preference leaves the
/// choice.
pub(super) fn nearest(
    services: &Services,
    state: &ClusterState,
    (index, shard): (&IndexMetadata, u32),
    preference: &Preference,
) -> Option<NodeId> {
    let preference = if *preference == Preference::Any {
        &Preference::Local { only: false }
    } else {
        preference
    };
    if is_part(state, index) {
        return None;
    }
    let found = ordered(
        state,
        &index.uuid,
        shard,
        &services.cluster.local_node().id,
        preference,
        0,
    );
    found.into_iter().next().map(|copy| copy.node)
}

/// Iterates over the copies of a shard until one serves a read. If all fail and the last one was
/// missing from its node, the shard may have moved, so the copies are resolved again until
/// `patience` runs out.
pub(super) struct CopyIterator<'a> {
    services: &'a Services,
    context: &'a Context,
    index: &'a IndexMetadata,
    shard: u32,
    preference: &'a Preference,
    until: Instant,
    /// The cluster state version that the copies were resolved from.
    seen: u64,
    /// The primary term of the shard in that state.
    seen_term: Option<PrimaryTerm>,
    left: std::vec::IntoIter<Copy>,
    missed: Option<Error>,
}

impl<'a> CopyIterator<'a> {
    pub(super) fn new(
        services: &'a Services,
        context: &'a Context,
        (index, shard): (&'a IndexMetadata, u32),
        preference: &'a Preference,
        patience: Duration,
    ) -> Self {
        let until = clock::now() + patience;
        Self {
            services,
            context,
            index,
            shard,
            preference,
            until,
            seen: 0,
            seen_term: None,
            left: Vec::new().into_iter(),
            missed: None,
        }
    }

    /// Returns the next copy to try.
    ///
    /// # Errors
    /// No copy is started, the index was closed meanwhile, or all copies have failed, in which case
    /// the last error is returned.
    pub(super) async fn next(&mut self) -> Result<Copy> {
        loop {
            if let Some(copy) = self.left.next() {
                return Ok(copy);
            }
            let cluster = &self.services.cluster;
            if let Some(last) = self.missed.take() {
                if self.index.state == IndexState::Open
                    && is_closed(&cluster.state(), &self.index.uuid)
                {
                    return Err(Error::IndexClosed {
                        index: self.index.name.clone(),
                        uuid: self.index.uuid.clone(),
                    });
                }
                // A copy that has become the primary meanwhile may now be able to serve.
                let has_failed_over =
                    self.primary_term() > self.seen_term && !self.context.remaining().is_zero();
                if !last.is_absence() || (clock::now() >= self.until && !has_failed_over) {
                    return Err(last);
                }
                let newer = cluster.wait_for(self.context, |state| {
                    (state.version > self.seen).then_some(())
                });
                clock::timeout(MOVED_WAIT, newer).await;
            }
            self.seen = cluster.state().version;
            self.seen_term = self.primary_term();
            self.left = of_shard(
                self.services,
                self.context,
                self.index,
                self.shard,
                self.preference,
            )
            .await?
            .into_iter();
        }
    }

    fn primary_term(&self) -> Option<PrimaryTerm> {
        let state = self.services.cluster.state();
        let shard = state
            .index_by_uuid(&self.index.uuid)?
            .shards
            .get(self.shard as usize)?;
        Some(shard.primary_term)
    }

    /// Records the error of the copy that was just tried.
    ///
    /// # Errors
    /// Returns `error` if it is not retryable on another copy.
    pub(super) fn missed(&mut self, error: Error) -> Result<()> {
        if !error.is_retryable() && !matches!(error, Error::Corrupt { .. } | Error::Io { .. }) {
            return Err(error);
        }
        self.missed = Some(error);
        Ok(())
    }
}

/// Whether an index is closed. A retired one does not count, because its name may belong to an open
/// index by now.
pub(super) fn is_closed(state: &ClusterState, index: &IndexUuid) -> bool {
    !state.retired.contains_key(index)
        && state
            .index_by_uuid(index)
            .is_some_and(|index| index.state != IndexState::Open)
}

/// Fails almost at once for an index that is still to come from the archive. That may take hours,
/// in which a search of several indices should not be slow for those that are whole.
pub(super) async fn refuse_unrestored(
    services: &Services,
    context: &Context,
    index: &IndexMetadata,
    shard: u32,
) -> Result<()> {
    if !index.awaits_archive() {
        return Ok(());
    }
    let restored = services.cluster.wait_for(context, |state| {
        (!state.still_awaits_archive(index)).then_some(())
    });
    clock::timeout(UNRESTORED_WAIT, restored)
        .await
        .flatten()
        .ok_or_else(|| no_active_copy(index, shard))
}

fn no_active_copy(index: &IndexMetadata, shard: u32) -> Error {
    let cause = if index.awaits_archive() {
        ": the index is not restored yet"
    } else {
        ""
    };
    Error::NoShardAvailable {
        reason: format!("no active copy of shard [{}][{shard}]{cause}", index.name),
    }
}

/// Returns the shard numbers of a `_shards:` preference, or `None` for all shards.
///
/// # Errors
/// An entry is not a number.
pub(crate) fn shards_of(preference: Option<&str>) -> Result<Option<Vec<u32>>> {
    let Some(list) = preference.and_then(|text| text.strip_prefix("_shards:")) else {
        return Ok(None);
    };
    let list = list.split_once('|').map_or(list, |(list, _)| list);
    let number = |text: &str| {
        text.trim().parse().map_err(|_| Error::NumberFormat {
            input: text.to_owned(),
        })
    };
    list.split(',')
        .inspect(|_| budget::tick())
        .map(number)
        .collect::<Result<Vec<u32>>>()
        .map(Some)
}

/// Leaves only the shards that a preference names.
///
/// # Errors
/// As [`shards_of`].
pub(super) fn retain_named(targets: &mut Vec<Target>, preference: Option<&str>) -> Result<()> {
    if let Some(only) = shards_of(preference)? {
        targets.retain(|target| only.contains(&target.shard));
    }
    Ok(())
}

/// Checks the shards of a search and its preference before any is asked.
///
/// # Errors
/// There are more shards than the cluster allows, or `_only_nodes` names no node.
pub(super) fn check_search(
    services: &Services,
    targets: &[Target],
    preference: &Preference,
) -> Result<()> {
    let count = targets.len() as i64;
    let limit = SHARD_COUNT_LIMIT.get(&services.cluster_settings());
    if count > limit {
        let advice = format!(
            "Update [{}] to a greater value to query that many shards at the same time.",
            SHARD_COUNT_LIMIT.key
        );
        return Err(Error::illegal_argument(format!(
            "Trying to query {count} shards, which is over the limit of {limit}. {advice}"
        )));
    }
    if let (Preference::Nodes { names, only: true }, Some(first)) = (preference, targets.first())
        && !services
            .cluster
            .state()
            .nodes
            .values()
            .any(|node| is_named(node, names))
    {
        let names = names.join(",");
        let index = &first.index.name;
        let shard = first.shard;
        return Err(Error::illegal_argument(format!(
            "no data nodes with criteria [{names}] found for shard: [{index}][{shard}]"
        )));
    }
    Ok(())
}

fn is_named(node: &DiscoveryNode, names: &[String]) -> bool {
    names
        .iter()
        .any(|name| *name == node.id.0 || pattern::matches(name, &node.name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;
    use std::sync::Arc;
    use tandem_common::{AllocationId, SessionId};
    use tandem_state::{CopyState, FEATURE_LEVEL, IndexRouting, Unassigned, UnassignedReason};

    fn state() -> ClusterState {
        let mut state = ClusterState::default();
        let mut copies = Vec::new();
        for name in ["n1", "n2", "n3"] {
            let node = DiscoveryNode {
                id: NodeId(name.into()),
                name: name.into(),
                session: SessionId(1),
                transport_address: format!("{name}:9300"),
                http_address: String::new(),
                roles: vec!["data".into()],
                attributes: BTreeMap::new(),
                feature_level: FEATURE_LEVEL,
            };
            state.nodes.insert(node.id.clone(), node);
            let mut copy = ShardRouting::unassigned(
                name == "n2",
                Unassigned::new(UnassignedReason::IndexCreated, 0),
            );
            copy.assign(NodeId(name.into()), AllocationId(name.into()));
            copy.state = CopyState::Started;
            copies.push(copy);
        }
        state.routing.insert(
            IndexUuid("u".into()),
            Arc::new(IndexRouting {
                index: "i".into(),
                shards: vec![copies],
            }),
        );
        state
    }

    #[test]
    fn a_preference_selects_and_orders_the_copies() {
        let state = state();
        let me = NodeId("n1".into());
        let order = |preference: Option<&str>, turn| -> Vec<String> {
            let preference = Preference::parse(preference).unwrap();
            ordered(&state, &IndexUuid("u".into()), 0, &me, &preference, turn)
                .into_iter()
                .map(|copy| copy.node.0)
                .collect()
        };
        assert_eq!(order(None, 0), ["n1", "n2", "n3"]);
        assert_eq!(order(None, 1), ["n2", "n3", "n1"]);
        assert_eq!(order(Some("_primary"), 0), ["n2"]);
        assert_eq!(order(Some("_primary_first"), 2), ["n2", "n3", "n1"]);
        assert_eq!(order(Some("_replica"), 0), ["n1", "n3"]);
        assert_eq!(order(Some("_local"), 1), ["n1", "n2", "n3"]);
        assert_eq!(order(Some("_only_local"), 1), ["n1"]);
        assert_eq!(order(Some("_only_nodes:n3,x"), 0), ["n3"]);
        assert_eq!(order(Some("_prefer_nodes:n3"), 0), ["n3", "n1", "n2"]);
        assert_eq!(
            order(Some("me"), 0),
            order(Some("me"), 5),
            "a session keeps to its copies"
        );
        assert!(Preference::parse(Some("_unknown")).is_err());
        assert_eq!(
            shards_of(Some("_shards:0,2|_local")).unwrap(),
            Some(vec![0, 2])
        );
    }
}
