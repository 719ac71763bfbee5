//! Finds out, without changing anything, whether a new index would get the copies that a write to
//! it needs. Pure.

use super::{CreateIndex, Facts};
use crate::allocation::balance::weight;
use crate::allocation::deciders::{Verdict, explain_allocate, may_allocate};
use crate::allocation::routing_nodes::{NodeView, RoutingNodes, Subject};
use crate::{ClusterState, CopyState, IndexMetadata, ShardRouting, Unassigned, UnassignedReason};
use std::collections::BTreeMap;
use tandem_common::settings::catalogue::{MIN_IN_SYNC_COPIES, WAIT_FOR_ACTIVE_SHARDS};
use tandem_common::{Error, NodeId, Result};

/// No index or alias can have this name.
const NAME: &str = "_trial";

impl IndexMetadata {
    /// Checks that `count` active copies of a shard are enough for a write.
    ///
    /// # Errors
    /// One that names the setting that asks for more.
    pub fn require_copies(&self, shard: u32, count: usize) -> Result<()> {
        let active = match WAIT_FOR_ACTIVE_SHARDS.text(&self.settings) {
            "all" => self.number_of_replicas() as usize + 1,
            number => number.parse().unwrap_or(1),
        };
        let asked = [
            (WAIT_FOR_ACTIVE_SHARDS.key, active.max(1)),
            (
                MIN_IN_SYNC_COPIES.key,
                MIN_IN_SYNC_COPIES.get(&self.settings),
            ),
        ];
        match asked.into_iter().find(|(_, wanted)| count < *wanted) {
            None => Ok(()),
            Some((key, wanted)) => Err(Error::UnavailableShards {
                reason: format!(
                    "shard [{shard}] has {count} of the {wanted} copies that [{key}] needs"
                ),
            }),
        }
    }
}

impl CreateIndex {
    /// Checks that the cluster has room for an index with these settings, and nodes for the copies
    /// that a write to it needs.
    ///
    /// # Errors
    /// The limit on shards is reached, or no node takes such a copy.
    pub fn try_placement(mut self, state: &ClusterState) -> Result<()> {
        (self.name, self.aliases) = (NAME.to_owned(), BTreeMap::new());
        let mut with_index = state.clone();
        let mut facts = Facts::new(0, 0);
        self.apply(&mut with_index, &mut facts)?;
        let index = with_index.index(NAME)?;
        let mut nodes = RoutingNodes::of(state);
        let mut of_index = BTreeMap::new();
        for shard in 0..index.number_of_shards() {
            let unassigned = |copy: u32| {
                ShardRouting::unassigned(
                    copy == 0,
                    Unassigned::new(UnassignedReason::IndexCreated, 0),
                )
            };
            let mut copies: Vec<ShardRouting> =
                (0..=index.number_of_replicas()).map(unassigned).collect();
            let mut placed = 0;
            while let Err(too_few) = index.require_copies(shard, placed) {
                let Some(copy) = copies.get(placed) else {
                    return Err(too_few);
                };
                let subject = Subject {
                    index,
                    shard,
                    copies: &copies,
                    copy,
                    of_index: &of_index,
                    by_hand: false,
                };
                let node = choose(&nodes, &subject).map_err(|why| Error::UnavailableShards {
                    reason: format!("{too_few}: {why}"),
                })?;
                nodes
                    .nodes
                    .entry(node.clone())
                    .and_modify(|view| view.copies += 1);
                *of_index.entry(node.clone()).or_default() += 1;
                copies[placed].assign(node, facts.allocation_id());
                copies[placed].state = CopyState::Started;
                placed += 1;
            }
        }
        Ok(())
    }
}

/// Returns the lightest node that takes a copy now or in its turn, or why there is none.
fn choose(nodes: &RoutingNodes, subject: &Subject<'_>) -> Result<NodeId, String> {
    let takes = |view: &&NodeView| may_allocate(nodes, subject, view) != Verdict::No;
    if let Some(view) = nodes
        .nodes
        .values()
        .filter(takes)
        .min_by_key(|view| weight(view, subject.of_index))
    {
        return Ok(view.node.id.clone());
    }
    let mut decisions = nodes
        .nodes
        .values()
        .flat_map(|view| explain_allocate(nodes, subject, view));
    let refusal = decisions
        .find(|decision| decision.verdict == Verdict::No && decision.decider != "same_shard");
    Err(refusal.map_or_else(
        || "there are too few data nodes".to_owned(),
        |decision| decision.explanation,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{DiscoveryNode, IndexOrigin};
    use tandem_common::{HistoryId, IndexUuid, SessionId, Settings};
    use tandem_mapping::Mapping;

    fn with_nodes(count: usize) -> ClusterState {
        let node = |number: usize| DiscoveryNode {
            id: NodeId(number.to_string()),
            name: number.to_string(),
            session: SessionId(1),
            transport_address: String::new(),
            http_address: String::new(),
            roles: vec!["data".into()],
            attributes: BTreeMap::new(),
            feature_level: crate::FEATURE_LEVEL,
        };
        ClusterState {
            nodes: (0..count)
                .map(node)
                .map(|node| (node.id.clone(), node))
                .collect(),
            ..ClusterState::default()
        }
    }

    #[test]
    fn a_new_index_needs_room_and_a_node_for_each_copy_that_a_write_waits_for() {
        for (nodes, key, value, refusal) in [
            (1, "index.number_of_replicas", "1", None),
            (2, "index.write.wait_for_active_shards", "all", None),
            (
                1,
                "index.write.wait_for_active_shards",
                "all",
                Some("too few data nodes"),
            ),
            (
                3,
                "index.write.wait_for_active_shards",
                "3",
                Some("has 2 of the 3 copies"),
            ),
            (
                1,
                "index.write.min_in_sync_copies",
                "2",
                Some("[index.write.min_in_sync_copies]"),
            ),
            (
                1,
                "index.routing.allocation.total_shards_per_node",
                "1",
                Some("shard [1] has 0"),
            ),
            (
                1,
                "cluster.routing.allocation.enable",
                "none",
                Some("no allocations are allowed"),
            ),
            (
                1,
                "cluster.max_shards_per_node",
                "3",
                Some("maximum shards open"),
            ),
        ] {
            let mut state = with_nodes(nodes);
            let mut settings = Settings::new();
            let changed = if key.starts_with("index.") {
                &mut settings
            } else {
                &mut state.persistent
            };
            changed.set(key, value);
            let index = CreateIndex {
                name: "next".into(),
                uuid: IndexUuid("next".into()),
                creation_date: 1,
                settings,
                mapping: Mapping::default(),
                aliases: BTreeMap::new(),
                origin: IndexOrigin::Empty,
                histories: vec![HistoryId("h".into()); 2],
            };
            let said = index
                .try_placement(&state)
                .err()
                .map(|error| error.to_string());
            assert_eq!(said.is_some(), refusal.is_some(), "{key}: {said:?}");
            assert!(
                said.as_deref()
                    .unwrap_or_default()
                    .contains(refusal.unwrap_or_default()),
                "{key}: {said:?}"
            );
        }
    }
}
