//! `tandem node`: revives a cluster that has lost its majority, from the data folders of its
//! stopped nodes.

use crate::output::{Output, Page, to_json};
use crate::plan::{Consent, Plan};
use crate::words::counted;
use serde::Serialize;
use std::path::Path;
use std::process::ExitCode;
use tandem_cluster::offline::StoredMetadata;
use tandem_common::env::fs::{self, File};
use tandem_common::env::user::{self, User};
use tandem_common::wording::group_label;
use tandem_common::{Error, NodeId, Result};
use tandem_config::Config;
use tandem_state::{ClusterState, FEATURE_LEVEL, ShardRouting};

/// How many shards a warning names.
const NAMED_MAX: usize = 10;

#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(subcommand)]
    verb: NodeVerb,
}

#[derive(Debug, clap::Subcommand)]
enum NodeVerb {
    /// Makes this stopped node the only voter of its cluster; may lose acknowledged writes
    UnsafeBootstrap(Consent),
    /// Lets this stopped node join the result of unsafe-bootstrap with its shards
    DetachCluster(Consent),
}

/// What a data folder holds.
#[derive(Debug, Default, Serialize)]
struct Inventory {
    cluster_name: String,
    cluster_uuid: String,
    node_id: String,
    term: u64,
    version: u64,
    /// The shards with a copy here that was in sync, as far as the node knows.
    in_sync_shards: u64,
    stale_shards: Vec<String>,
    missing_shards: Vec<String>,
}

pub(crate) fn run(arguments: &Arguments, config: &Config, output: Output) -> Result<ExitCode> {
    let data = config.data_path();
    let (_lock, node) = open_stopped(&data)?;
    let folder = data.join("raft");
    let metadata = StoredMetadata::read(&folder)?;
    let inventory = Inventory::new(&data, &node, &metadata);
    let (consent, mut plan) = match &arguments.verb {
        NodeVerb::UnsafeBootstrap(consent) => {
            (consent, bootstrap_plan(&inventory, metadata.state(), &node))
        }
        NodeVerb::DetachCluster(consent) => (consent, detach_plan(&inventory)),
    };
    plan.warnings
        .push("Earlier releases of Tandem cannot open this folder afterwards.".to_owned());
    if !consent.is_given(
        &Plan {
            subject: inventory.page(&data),
            fields: to_json(&inventory),
            ..plan
        },
        output,
    )? {
        return Ok(ExitCode::SUCCESS);
    }
    // An earlier release would not know that this node may lack writes and votes.
    fs::write_durably(&data.join("VERSION"), FEATURE_LEVEL.to_string().as_bytes())?;
    let (written, next) = match arguments.verb {
        NodeVerb::UnsafeBootstrap(_) => (
            metadata.unsafe_bootstrap(&node),
            "The node is bootstrapped. Start it, then run `tandem node detach-cluster` on each other survivor.",
        ),
        NodeVerb::DetachCluster(_) => (
            metadata.detach(),
            "The node is detached. Start it with the bootstrapped node in discovery.seed_hosts.",
        ),
    };
    if user::is_root() {
        User::owner(&folder)?.own(&data)?;
    }
    written?;
    output.print_line(&inventory, next);
    Ok(ExitCode::SUCCESS)
}

/// Locks a data folder, and returns the id of its node.
fn open_stopped(data: &Path) -> Result<(File, NodeId)> {
    let refusal = |why: &str| Error::IllegalState {
        reason: format!("the data directory [{}] {why}", data.display()),
    };
    if !fs::exists(&data.join("raft/log")) {
        return Err(refusal(
            "holds no node; name the right one with -E path.data=FOLDER or --config FILE",
        ));
    }
    let lock = File::open_or_create(&data.join("node.lock"))?;
    if !lock.try_lock()? {
        return Err(refusal("is in use; stop its node first"));
    }
    let text = |file: &str| {
        fs::read(&data.join(file)).map(|bytes| String::from_utf8_lossy(&bytes).trim().to_owned())
    };
    if !text("VERSION")?
        .parse()
        .is_ok_and(|format: u32| format <= FEATURE_LEVEL)
    {
        return Err(refusal("was written by a later release"));
    }
    Ok((lock, NodeId(text("node.id")?)))
}

impl Inventory {
    fn new(data: &Path, node: &NodeId, metadata: &StoredMetadata) -> Self {
        let state = metadata.state();
        let mut inventory = Self {
            cluster_name: state.cluster_name.clone(),
            cluster_uuid: state.cluster_uuid.clone(),
            node_id: node.to_string(),
            term: metadata.raft_term(),
            version: state.version,
            ..Self::default()
        };
        let was_here = |copy: &&ShardRouting| {
            copy.node
                .as_ref()
                .or_else(|| copy.unassigned.as_ref()?.last_node.as_ref())
                == Some(node)
        };
        for index in state.indices.values() {
            for (number, shard) in (0u32..)
                .zip(&index.shards)
                .filter(|(_, shard)| !shard.in_sync.is_empty())
            {
                let mut ids = state
                    .copies(&index.uuid, number)
                    .iter()
                    .filter(was_here)
                    .filter_map(|copy| copy.allocation_id.as_ref());
                let name = format!("[{}][{number}]", index.name);
                if !fs::exists(
                    &data
                        .join("indices")
                        .join(index.uuid.as_str())
                        .join(number.to_string()),
                ) {
                    inventory.missing_shards.push(name);
                } else if ids.any(|id| shard.in_sync.contains(id)) {
                    inventory.in_sync_shards += 1;
                } else {
                    inventory.stale_shards.push(name);
                }
            }
        }
        inventory
    }

    fn page(&self, data: &Path) -> Page {
        let mut page = Page::default();
        page.line(&format!(
            "The node {} of the cluster {}, in {}",
            self.node_id,
            self.cluster_name,
            data.display()
        ));
        page.line(&format!(
            "Its cluster state has term {} and version {}.",
            self.term, self.version
        ));
        page.line(&format!(
            "As far as it knows, it has an in-sync copy of {}.",
            counted(self.in_sync_shards, "shard")
        ));
        page
    }
}

fn bootstrap_plan(inventory: &Inventory, state: &ClusterState, node: &NodeId) -> Plan {
    let steps = vec![
        format!(
            "Make this node the only voter of {}, with the metadata that it has.",
            inventory.cluster_name
        ),
        "Refuse every other node of the old cluster until it is detached or emptied.".to_owned(),
    ];
    let mut warnings = vec![
        "Acknowledged writes, indices, mappings and users that had not reached this node are lost, and deleted ones may return.".to_owned(),
        "Go ahead only if the majority is lost for good, and only on one survivor: that with the highest term, then version.".to_owned(),
    ];
    if !inventory.missing_shards.is_empty() {
        warnings.push(format!(
            "No copy here, so lost unless another survivor has one: {}.",
            named(&inventory.missing_shards)
        ));
    }
    if !inventory.stale_shards.is_empty() {
        warnings.push(format!(
            "Only a stale copy here, which serves after allocate_stale_primary: {}.",
            named(&inventory.stale_shards)
        ));
    }
    if state
        .nodes
        .get(node)
        .is_some_and(|node| !node.is_manager_eligible())
    {
        warnings.push("This node lacked the role cluster_manager. Add it to node.roles before you start the node.".to_owned());
    }
    for group in state.groups.values() {
        let name = &group.name;
        let peer = &group.peer.name;
        warnings.push(if group.is_followed() {
            format!("This cluster is out of sync in {} until it has caught up with {peer}.", group_label(name))
        } else {
            format!(
                "This cluster takes no writes to {}. Fail over to {peer}, or accept the loss with `tandem replication keep`.",
                group_label(name)
            )
        });
    }
    if !state.leads.votes.is_empty() {
        warnings.push(
            "The cluster does not vote on a failover until it has heard the other voters."
                .to_owned(),
        );
    }
    Plan {
        steps,
        warnings,
        ..Plan::default()
    }
}

fn detach_plan(inventory: &Inventory) -> Plan {
    let steps = vec![
        "Set this node's metadata and votes aside, and keep its shards.".to_owned(),
        format!(
            "Let it join only a {} that `tandem node unsafe-bootstrap` has revived.",
            inventory.cluster_name
        ),
    ];
    let warnings = vec![
        "The node can never return to the old cluster.".to_owned(),
        "Writes that only this node has are lost where the revived cluster already has a primary."
            .to_owned(),
        "Indices that the revived cluster does not know are moved to the folder `dangling`."
            .to_owned(),
    ];
    Plan {
        steps,
        warnings,
        ..Plan::default()
    }
}

fn named(shards: &[String]) -> String {
    let (first, rest) = shards.split_at(shards.len().min(NAMED_MAX));
    if rest.is_empty() {
        first.join(", ")
    } else {
        format!("{} and {} more", first.join(", "), rest.len())
    }
}
