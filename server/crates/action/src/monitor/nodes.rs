//! `cluster:monitor/nodes/info`, `cluster:monitor/main`: descriptions of the nodes.

use crate::Services;
use tandem_cluster::ClusterService;
use tandem_common::{Context, NodeId, Result, SessionId, pattern};
use tandem_state::DiscoveryNode;

/// One node.
#[derive(Clone, Debug)]
pub struct NodeDescription {
    /// Its identity.
    pub id: NodeId,
    /// Its name.
    pub name: String,
    /// The id of its current process.
    pub session: SessionId,
    /// Its roles, in OpenSearch's words (`cluster_manager`, `data`, `ingest`,
    /// `remote_cluster_client`).
    pub roles: Vec<String>,
    /// `node.attr.*`.
    pub attributes: Vec<(String, String)>,
    /// `host:port` of its REST listener.
    pub http_address: String,
    /// `host:port` of its gRPC listener.
    pub transport_address: String,
    /// Whether it is the elected cluster manager.
    pub is_cluster_manager: bool,
}

/// The cluster as the root page shows it.
#[derive(Clone, Debug)]
pub struct ClusterDescription {
    /// The name of the node that answers.
    pub node_name: String,
    /// The cluster's name.
    pub cluster_name: String,
    /// The cluster UUID; `_na_` before it has one.
    pub cluster_uuid: String,
}

/// Every node, in the order of their ids.
///
/// # Errors
/// Never fails.
#[tandem_common::boxed]
pub async fn execute(services: &Services, _context: &Context) -> Result<Vec<NodeDescription>> {
    Ok(all(&services.cluster))
}

/// Every node, in the order of their ids.
pub(crate) fn all(cluster: &ClusterService) -> Vec<NodeDescription> {
    let manager = cluster.manager().map(|manager| manager.id);
    let describe = |node: &DiscoveryNode| NodeDescription {
        id: node.id.clone(),
        name: node.name.clone(),
        session: node.session,
        roles: node.roles.clone(),
        attributes: node
            .attributes
            .iter()
            .map(|(key, value)| (key.clone(), value.clone()))
            .collect(),
        http_address: node.http_address.clone(),
        transport_address: node.transport_address.clone(),
        is_cluster_manager: manager.as_ref() == Some(&node.id),
    };
    cluster.state().nodes.values().map(describe).collect()
}

/// Returns the nodes that match a filter, sorted by id. The parts of the filter apply in order.
/// Each is `_all`, `_local`, `_cluster_manager`, a role with `:true` or `:false`, an attribute with
/// its value, or a pattern of ids, names, hosts and addresses. A role with `:false` removes nodes
/// from the selection. An empty filter selects all nodes.
pub fn pick(cluster: &ClusterService, filter: &str) -> Vec<NodeDescription> {
    chosen(all(cluster), filter, &cluster.local_node().id)
}

fn chosen(nodes: Vec<NodeDescription>, filter: &str, local: &NodeId) -> Vec<NodeDescription> {
    if filter.is_empty() {
        return nodes;
    }
    let mut meant: Vec<bool> = nodes.iter().map(|_| false).collect();
    for part in filter.split(',').map(str::trim) {
        for (node, meant) in nodes.iter().zip(&mut meant) {
            match verdict(node, part, local) {
                Some(true) => *meant = true,
                Some(false) => *meant = false,
                None => {}
            }
        }
    }
    nodes
        .into_iter()
        .zip(meant)
        .filter(|(_, meant)| *meant)
        .map(|(node, _)| node)
        .collect()
}

/// Returns whether one part of a filter adds or removes a node, or `None` if it does not match.
fn verdict(node: &NodeDescription, part: &str, local: &NodeId) -> Option<bool> {
    let adds = |fits: bool| fits.then_some(true);
    match part {
        "_all" | "*" => return Some(true),
        "_local" => return adds(node.id == *local),
        "_cluster_manager" | "_master" => return adds(node.is_cluster_manager),
        _ => {}
    }
    if let Some((name, value)) = part.split_once(':') {
        let role = match name {
            "master" | "cluster_manager" => Some("cluster_manager"),
            "data" | "ingest" | "remote_cluster_client" | "coordinating_only" => Some(name),
            _ => None,
        };
        if let Some(role) = role {
            let has = if role == "coordinating_only" {
                node.roles.is_empty()
            } else {
                node.roles.iter().any(|own| own == role)
            };
            return match value {
                "true" if has => Some(true),
                "false" if has => Some(false),
                _ => None,
            };
        }
        let labelled = |(key, own): &(String, String)| {
            pattern::matches(name, key) && pattern::matches(value, own)
        };
        if node.attributes.iter().any(labelled) {
            return Some(true);
        }
    }
    let named = pattern::matches(part, &node.name)
        || part == node.id.as_str()
        || pattern::matches(part, &node.transport_address)
        || pattern::matches(part, &host_of(&node.transport_address));
    adds(named)
}

/// The host of `host:port`, without the brackets of an IPv6 address.
pub fn host_of(address: &str) -> String {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    host.trim_start_matches('[')
        .trim_end_matches(']')
        .to_owned()
}

/// Returns the names and the cluster UUID. Works even before a cluster manager is known.
pub fn main(cluster: &ClusterService) -> ClusterDescription {
    let state = cluster.state();
    let uuid = if state.cluster_uuid.is_empty() {
        "_na_".to_owned()
    } else {
        state.cluster_uuid.clone()
    };
    ClusterDescription {
        node_name: cluster.local_node().name.clone(),
        cluster_name: state.cluster_name.clone(),
        cluster_uuid: uuid,
    }
}

/// Returns the settings without those whose names indicate a secret.
pub fn without_secrets(settings: &tandem_common::Settings) -> tandem_common::Settings {
    const SECRETS: [&str; 11] = [
        "masterkey",
        "webhook",
        "pemkey_content",
        "password",
        "passphrase",
        "secret",
        "salt",
        "session_token",
        "access_key",
        "signing_key",
        "encryption_key",
    ];
    let is_secret = |key: &str| {
        !key.starts_with("node.attr.") && SECRETS.iter().any(|secret| key.contains(secret))
    };
    settings
        .iter()
        .filter(|(key, _)| !is_secret(key))
        .map(|(key, value)| (key.to_owned(), value.clone()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(id: &str, roles: &[&str], is_cluster_manager: bool) -> NodeDescription {
        NodeDescription {
            id: NodeId(id.into()),
            name: format!("name-{id}"),
            session: SessionId::random(),
            roles: roles.iter().map(|role| (*role).to_owned()).collect(),
            attributes: vec![("zone".into(), format!("z-{id}"))],
            http_address: "10.0.0.1:9200".into(),
            transport_address: format!("10.0.0.{id}:9300"),
            is_cluster_manager,
        }
    }

    #[test]
    fn nodes_are_picked_by_name_role_attribute_and_address() {
        let nodes = [
            node("1", &["data", "cluster_manager"], true),
            node("2", &["data"], false),
            node("3", &[], false),
        ];
        for (filter, ids) in [
            ("", "123"),
            ("_all", "123"),
            ("_local", "2"),
            ("_cluster_manager", "1"),
            ("name-*", "123"),
            ("name-3,1", "13"),
            ("data:true", "12"),
            ("_all,data:false", "3"),
            ("coordinating_only:true", "3"),
            ("master:true", "1"),
            ("zone:z-*", "123"),
            ("zone:z-2", "2"),
            ("10.0.0.3", "3"),
            ("10.0.0.2:9300", "2"),
            ("other", ""),
        ] {
            let found: String = chosen(nodes.to_vec(), filter, &NodeId("2".into()))
                .iter()
                .map(|node| node.id.as_str())
                .collect();
            assert_eq!(found, ids, "{filter}");
        }
        assert_eq!(host_of("[::1]:9300"), "::1");
    }
}
