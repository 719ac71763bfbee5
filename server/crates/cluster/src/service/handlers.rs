//! Handles the requests of other nodes: discovery, joins, Raft messages and node leases.

use super::{ClusterService, read_node};
use crate::coordination::{discovery, fault_detection, lease};
use crate::raft::not_discovered;
use std::time::Duration;
use tandem_common::json::to_bytes;
use tandem_common::{Action, Context, Error, Result, feature_level};
use tandem_proto::cluster as wire;
use tandem_state::command::{Command, NodeJoined};

impl ClusterService {
    /// Handles a discovery request: returns this node's identity and the cluster manager that it
    /// knows.
    ///
    /// # Errors
    /// The caller's node description cannot be parsed.
    #[tandem_common::boxed]
    pub async fn answer_discover(
        &self,
        _context: &Context,
        request: wire::DiscoverRequest,
    ) -> Result<wire::DiscoverResponse> {
        let caller = read_node(&request.node)?;
        let original = self.running_original(&caller).await;
        if caller.id != self.node.id && original.is_none() {
            self.peers
                .note_address(caller.id.raft_id(), &caller.transport_address);
        }
        let manager = match self.manager_address() {
            Ok(None) => self.node.transport_address.clone(),
            Ok(Some(address)) => address,
            Err(_) => String::new(),
        };
        Ok(wire::DiscoverResponse {
            node: to_bytes(&*self.node)?,
            initialized: self.was_detached() || self.raft.is_initialized().await?,
            cluster_name: self.cluster_name.to_string(),
            cluster_uuid: self.state().membership_id().into_owned(),
            disk_fault: self.encoded_disk_fault(),
            disk_delay_millis: u64::try_from(self.disks.delay().as_millis()).unwrap_or(u64::MAX),
            manager_address: manager,
            seed_nodes: self.contacts.seed_nodes(),
            original: original.unwrap_or_default(),
            confirmed: self
                .raft
                .confirmed_by(caller.id.raft_id())
                .map(|position| to_bytes(&position))
                .transpose()?
                .unwrap_or_default(),
        })
    }

    /// Handles another node's join request.
    ///
    /// # Errors
    /// This node is not the cluster manager; the caller belongs to another cluster, or is too old.
    #[tandem_common::boxed]
    pub async fn answer_join(&self, _context: &Context, request: wire::JoinRequest) -> Result<()> {
        self.admit_node(request, false).await
    }

    /// Admits a node, which may be this one. `full_restart` means that no process of an earlier
    /// member is still running.
    pub(crate) async fn admit_node(
        &self,
        request: wire::JoinRequest,
        full_restart: bool,
    ) -> Result<()> {
        let node = read_node(&request.node)?;
        if !self.is_manager() {
            return Err(not_discovered());
        }
        let state = self.state();
        if request.cluster_name != *self.cluster_name {
            return Err(Error::IllegalState {
                reason: format!(
                    "handshake failed: the node's cluster name [{}] is not [{}]",
                    request.cluster_name, self.cluster_name
                ),
            });
        }
        if discovery::is_another_cluster(&request.cluster_uuid, &state.membership_id()) {
            return Err(discovery::another_cluster(
                &request.cluster_uuid,
                &state.membership_id(),
            ));
        }
        discovery::refuse_too_old(&node)?;
        state.check_feature_level(&node)?;
        let _turn = self.membership_turn.lock().await;
        self.peers
            .note_address(node.id.raft_id(), &node.transport_address);
        self.raft
            .add_member(node.id.raft_id(), &node.transport_address)
            .await?;
        let cluster_uuid_if_new = tandem_common::ids::random_text_id();
        let incarnation = self.new_incarnation().await?;
        let new_identity = self.origin.new_uuid.clone();
        let joined = NodeJoined {
            node,
            cluster_name: self.cluster_name.to_string(),
            cluster_uuid_if_new,
            full_restart,
            incarnation,
            new_identity,
        };
        let context = Context::background(Action("internal:cluster/coordination/join"));
        self.submit(&context, Command::NodeJoined(joined)).await?;
        Ok(())
    }

    /// Handles a Raft message.
    ///
    /// # Errors
    /// The message is for another node, or comes from another cluster or from one that is too old.
    #[tandem_common::boxed]
    pub async fn answer_raft(
        &self,
        _context: &Context,
        request: wire::RaftRequest,
    ) -> Result<wire::RaftResponse> {
        let mine = self.peers.cluster_uuid();
        if request.target != self.node.id.raft_id()
            || discovery::is_another_cluster(&request.cluster_uuid, &mine)
        {
            return Err(Error::IllegalState {
                reason: "the message is for another node, or from another cluster".into(),
            });
        }
        self.check_may_attach(&request.cluster_uuid)?;
        // A cluster that is still forming has neither a UUID nor a level.
        if !request.cluster_uuid.is_empty() && request.feature_level < feature_level::OLDEST_PEER {
            return Err(Error::IllegalState {
                reason: feature_level::too_old("the sender"),
            });
        }
        if request.feature_level > self.node.feature_level {
            return Err(Error::IllegalState {
                reason: format!(
                    "this node does not support feature level [{}]",
                    request.feature_level
                ),
            });
        }
        let kind = wire::RaftKind::try_from(request.kind)
            .map_err(|_| Error::illegal_argument("an unknown message of Raft"))?;
        let message = self
            .raft
            .answer(kind, &request.message, request.data.to_vec())
            .await?;
        Ok(wire::RaftResponse {
            message: message.into(),
        })
    }

    /// Handles a member's request for a node lease.
    ///
    /// # Errors
    /// This node is not the cluster manager, or the caller is not a member.
    #[tandem_common::boxed]
    pub async fn answer_lease(
        &self,
        _context: &Context,
        request: &wire::LeaseRequest,
    ) -> Result<wire::LeaseResponse> {
        lease::grant(self, request).await
    }

    /// The interval of fault detection heartbeats.
    pub const HEARTBEAT_INTERVAL: Duration = fault_detection::HEARTBEAT_INTERVAL;
}
