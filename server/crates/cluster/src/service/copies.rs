//! A node whose data folder may be a copy: it finds that out, takes a new identity on request, and
//! keeps away from its original.

use super::{ClusterConfig, ClusterService, read_node};
use crate::raft::{Identity, RaftNode, offline};
use crate::transport::Peers;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tandem_common::env::fs;
use tandem_common::json::to_bytes;
use tandem_common::settings::catalogue::{NEW_IDENTITY, RAFT_SNAPSHOT_ENTRIES};
use tandem_common::{Context, Error, Result, Tasks, blocking, feature_level, log};
use tandem_proto::cluster as wire;
use tandem_state::command::NewIncarnation;
use tandem_state::command::unsafe_bootstrap::cluster_uuid_in;
use tandem_state::{ClusterState, DiscoveryNode};

/// The file that holds the birthmark of the folder that it was written in.
const BIRTHMARK: &str = "birthmark";
/// How long a member may take to show that it still runs. Shorter than the timeout of the discovery
/// request that waits for it.
const ORIGINAL_LIMIT: Duration = Duration::from_millis(250);
/// How long a stream or a poll waits until the leader counts the incarnation of its follower.
const COUNTED_WAIT: Duration = Duration::from_secs(5);

/// Where the data folder of this process comes from.
#[derive(Debug)]
pub(crate) struct Origin {
    /// Whether it was copied since the node last joined its cluster.
    is_copied: bool,
    /// The UUID that it has taken in place of its original's.
    pub(super) new_uuid: Option<String>,
    /// Whether it has not joined a cluster of that UUID yet.
    pub(super) is_taking_identity: bool,
    /// The membership id of the cluster from which it was detached.
    detached_from: Option<String>,
}

/// Opens Raft, under a new identity if the configuration names one that the folder does not have
/// yet.
pub(super) async fn open_raft(config: &ClusterConfig, peers: &Peers) -> Result<(RaftNode, Origin)> {
    let open = || {
        RaftNode::open(
            &config.node.id,
            &config.folder,
            peers.clone(),
            RAFT_SNAPSHOT_ENTRIES.get(&config.settings),
        )
    };
    let mut raft = open().await?;
    let folder = config.folder.clone();
    let (mut identity, is_copied) =
        blocking::run(move || Ok((Identity::read(&folder)?, is_copied(&folder)?))).await?;
    let name = NEW_IDENTITY.text(&config.settings);
    if !name.is_empty() && name != identity.name {
        let original = raft.state().borrow().cluster_uuid.clone();
        identity = match raft.is_initialized().await? {
            false => Identity {
                name: name.to_owned(),
                uuid: None,
            },
            true if original.is_empty() => {
                let reason = "this copy does not say which cluster it is from, so it cannot take a new identity; copy the folder again";
                return Err(Error::IllegalState {
                    reason: reason.into(),
                });
            }
            true => Identity::of_copy(name, &original, raft.members().1.len()),
        };
        raft.stop().await;
        let folder = config.folder.clone();
        let written = identity.clone();
        blocking::run(move || written.write(&folder)).await?;
        raft = open().await?;
        if let Some(uuid) = &identity.uuid {
            log::warn!(
                original,
                uuid,
                "this copy takes a new identity, without connections, policies or notifications"
            );
        }
    }
    if identity.uuid.is_some() {
        peers.distrust_stored_addresses();
    }
    let is_taking_identity =
        identity.uuid.is_some() && raft.state().borrow().incarnations.is_empty();
    let folder = config.folder.clone();
    let detached_from = blocking::run(move || offline::detached_from(&folder)).await?;
    Ok((
        raft,
        Origin {
            is_copied,
            new_uuid: identity.uuid,
            is_taking_identity,
            detached_from,
        },
    ))
}

/// Whether the Raft folder of a node has been started with `node.new_identity`. Blocking.
///
/// # Errors
/// The file that says so cannot be read.
pub fn has_new_identity(folder: &Path) -> Result<bool> {
    Ok(!Identity::read(folder)?.name.is_empty())
}

fn is_copied(folder: &Path) -> Result<bool> {
    let noted = fs::read_if_exists(&folder.join(BIRTHMARK))?;
    let present = fs::birthmark(folder)?;
    Ok(noted.is_some_and(|noted| noted != present.as_bytes()))
}

/// Starts the task that makes the folder this node's own, once the cluster has learnt where it
/// comes from.
pub(super) fn start(service: &ClusterService, folder: PathBuf, tasks: &Tasks) {
    let service = service.clone();
    tasks.spawn("data-folder-origin", async move {
        if service.watch().wait_for(|state| crate::coordination::discovery::is_member(state, &service.node)).await.is_err() {
            return;
        }
        let noted = blocking::run(move || {
            let path = folder.join(BIRTHMARK);
            let present = fs::birthmark(&folder)?;
            if fs::read_if_exists(&path)?.is_none_or(|noted| noted != present.as_bytes()) {
                fs::write_durably(&path, present.as_bytes())?;
            }
            Ok(())
        });
        if let Err(error) = noted.await {
            log::warn!(%error, "the origin of the data folder was not recorded; the next start tries again");
        }
        if service.origin.new_uuid.is_some() {
            // A node that joins later would otherwise replay the original's log, and belong to that
            // cluster for a while.
            service.raft.replace_log_by_snapshot().await;
        }
    });
}

impl ClusterService {
    /// Whether this process has started on a folder that `tandem node detach-cluster` had left.
    pub fn was_detached(&self) -> bool {
        self.origin.detached_from.is_some()
    }

    /// Keeps a detached node from its old cluster, whose votes it has forgotten, and from unrelated
    /// ones, which do not know its shards.
    pub(crate) fn check_may_attach(&self, membership_id: &str) -> Result<()> {
        let Some(old) = &self.origin.detached_from else {
            return Ok(());
        };
        let uuid = cluster_uuid_in(old);
        if cluster_uuid_in(membership_id) == uuid && membership_id != uuid && membership_id != old {
            return Ok(());
        }
        let reason = format!(
            "this node was detached from the cluster [{old}], and joins only what `tandem node unsafe-bootstrap` has made of that since; \
             run it on one surviving node, which may be this one"
        );
        Err(Error::IllegalState { reason })
    }

    /// Returns the incarnation that begins if this cluster manager admits a node. One that has not
    /// joined yet was elected from the disks alone, so no running process vouches that they are the
    /// latest.
    pub(super) async fn new_incarnation(&self) -> Result<Option<NewIncarnation>> {
        if self.has_joined() || self.is_member() {
            return Ok(None);
        }
        // The entry that raised the feature level may not be applied yet.
        self.raft.confirm_leadership().await?;
        // Old data keeps its level until a join raises it, and `apply` begins no incarnation below
        // this one.
        let is_new = self.state().feature_level >= feature_level::INCARNATIONS && !self.is_member();
        let is_restart_of_one = is_new
            && self.state().groups_that_ask_standby().next().is_some()
            && self.have_all_others_kept_running().await;
        Ok(is_new.then_some(NewIncarnation {
            id: self.node.session.0,
            is_copied: self.origin.is_copied,
            is_restart_of_one,
        }))
    }

    /// Whether each other member is still the process that has joined, and they could elect a
    /// cluster manager without this node. If they could not, the cluster may have been down for
    /// long.
    async fn have_all_others_kept_running(&self) -> bool {
        let state = self.state();
        let others = || {
            state
                .nodes
                .values()
                .filter(|member| member.id != self.node.id)
        };
        if others()
            .filter(|member| member.is_manager_eligible())
            .count()
            < 2
        {
            return false;
        }
        tandem_common::join_all(others().map(|member| self.still_runs(member)))
            .await
            .into_iter()
            .all(|runs| runs)
    }

    async fn still_runs(&self, member: &DiscoveryNode) -> bool {
        let Ok(node) = to_bytes(&*self.node) else {
            return false;
        };
        let response = self
            .peers
            .discover(
                &member.transport_address,
                wire::DiscoverRequest { node },
                ORIGINAL_LIMIT,
            )
            .await;
        response
            .and_then(|response| read_node(&response.node))
            .is_ok_and(|node| node.session == member.session)
    }

    /// Returns the address of a member that has the node id of `caller` and still runs.
    pub(super) async fn running_original(&self, caller: &DiscoveryNode) -> Option<String> {
        if caller.id == self.node.id || !self.is_member() {
            return None;
        }

        let state = self.state();
        let is_other = |member: &&DiscoveryNode| {
            member.session != caller.session && member.transport_address != caller.transport_address
        };
        let member = state.nodes.get(&caller.id).filter(is_other)?;
        self.still_runs(member)
            .await
            .then(|| member.transport_address.clone())
    }

    /// Waits until `counts` says that the confirmations of a follower's incarnation count.
    ///
    /// # Errors
    /// They do not within a few seconds. The follower tries again.
    #[tandem_common::boxed]
    pub async fn wait_until_counted(
        &self,
        context: &Context,
        counts: &(dyn Fn(&ClusterState) -> bool + Sync),
    ) -> Result<()> {
        let waiting =
            Context::with_timeout(tandem_common::Subject::Node, context.action, COUNTED_WAIT);
        let reason = "the leader does not count this cluster yet, or counts another with the same identity; see the status of its failover";
        if !self.wait_until(&waiting, counts).await {
            return Err(Error::ShardNotReady {
                reason: reason.into(),
            });
        }
        Ok(())
    }
}
