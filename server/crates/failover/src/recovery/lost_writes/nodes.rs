//! Asks the nodes of the cluster about their files, and remembers those that do not answer.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_action::ask::{Request, ask};
use tandem_common::{Context, Error, NodeId, Result, join_all};
use tandem_following::CcrServices;

/// The timeout for one answer of a node.
const ASK_LIMIT: Duration = Duration::from_secs(10);

/// A node that may have files which a response does not cover.
#[derive(Clone, Debug)]
pub struct NodeFailure {
    /// Its name, or its id if it has left the cluster.
    pub node: String,
    /// Why.
    pub error: Error,
}

/// The nodes that one request works with.
pub(super) struct Nodes<'a> {
    pub(super) services: &'a CcrServices,
    pub(super) context: &'a Context,
    /// The names of those that have not failed.
    answering: BTreeMap<NodeId, String>,
    pub(super) failures: Vec<NodeFailure>,
}

impl<'a> Nodes<'a> {
    /// A node that has left counts as failed for as long as the cluster misses it: as a voter, or
    /// as the holder of a shard copy.
    pub(super) fn of(services: &'a CcrServices, context: &'a Context) -> Self {
        let state = services.cluster.state();
        let copies = state
            .routing
            .values()
            .flat_map(|index| index.shards.iter().flatten());
        let holders = copies.filter_map(|copy| copy.unassigned.as_ref()?.last_node.as_ref());
        let holders: BTreeSet<&NodeId> = holders
            .filter(|node| !state.nodes.contains_key(*node))
            .collect();
        // A voter that has left is known only by its Raft id.
        let is_known = |voter: &String| {
            state
                .nodes
                .keys()
                .chain(holders.iter().copied())
                .any(|node| node.0 == *voter || format!("{:016x}", node.raft_id()) == *voter)
        };
        let voters = services
            .cluster
            .coordination()
            .voters
            .into_iter()
            .filter(|voter| !is_known(voter));
        let gone = |node: String| NodeFailure {
            error: Error::unreachable(format!("the node [{node}] has left the cluster")),
            node,
        };
        let failures = holders
            .iter()
            .map(|node| node.0.clone())
            .chain(voters)
            .map(gone)
            .collect();
        let answering = state
            .nodes
            .values()
            .map(|node| (node.id.clone(), node.name.clone()))
            .collect();
        Self {
            services,
            context,
            answering,
            failures,
        }
    }

    /// Returns the responses of the nodes that answer.
    pub(super) async fn ask_all<R: Request<Services = CcrServices> + Clone>(
        &mut self,
        request: R,
    ) -> Vec<R::Response> {
        let ids: Vec<NodeId> = self.answering.keys().cloned().collect();
        let mut asked = Vec::new();
        for node in &ids {
            asked.push(ask(
                self.services,
                self.context,
                node,
                request.clone(),
                ASK_LIMIT,
            ));
        }
        let responses = join_all(asked).await;
        ids.iter()
            .zip(responses)
            .filter_map(|(node, response)| self.note(node, response))
            .collect()
    }

    /// Returns the response of one node, if it answers.
    pub(super) async fn ask_one<R: Request<Services = CcrServices>>(
        &mut self,
        node: &NodeId,
        request: R,
    ) -> Option<R::Response> {
        let response = ask(self.services, self.context, node, request, ASK_LIMIT).await;
        self.note(node, response)
    }

    fn note<T>(&mut self, node: &NodeId, response: Result<T>) -> Option<T> {
        match response {
            Ok(response) => Some(response),
            Err(error) => {
                self.failures.extend(
                    self.answering
                        .remove(node)
                        .map(|node| NodeFailure { node, error }),
                );
                None
            }
        }
    }
}
