//! The address of a reader context. A scroll id or a point in time id is a list of them.

use super::registry::Kind;
use super::remote;
use super::requests::{ContextRequest, ContextResponse};
use super::steps::Step;
use crate::Services;
use crate::ask::ask;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::error::ShardFailure;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, NodeId, Result};
use tandem_state::ClusterState;

/// The maximum length of an id, enough for tens of thousands of shards.
const ID_BYTES_MAX: usize = 1 << 20;
/// The maximum length of a name in an id. Decoding copies the names for each shard.
const NAME_BYTES_MAX: usize = 255;

/// A node of this cluster or of another.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Host {
    /// The alias of the remote cluster; `None` for this one.
    pub cluster: Option<String>,
    pub node: NodeId,
    /// The expression with which an authenticated user named the indices of the remote cluster. It
    /// is authorized again at each use.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub named: Option<Arc<str>>,
}

impl Host {
    pub(crate) async fn ask(
        &self,
        services: &Services,
        context: &Context,
        request: ContextRequest,
    ) -> Result<ContextResponse> {
        match &self.cluster {
            None => {
                ask(
                    services,
                    context,
                    &self.node,
                    request.of_caller(services, context, ""),
                    context.remaining(),
                )
                .await
            }
            Some(alias) => remote::forward(services, context, alias, self, request).await,
        }
    }
}

/// The address of a reader context. The field order defines the shard order, which breaks ties
/// between hits.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Reader {
    pub shard: u32,
    /// The name of the index in its own cluster.
    pub index: String,
    pub host: Host,
    pub kind: Kind,
    pub id: u64,
}

impl Reader {
    /// Returns `index`, or `alias:index` for another cluster.
    pub(crate) fn qualified_index(&self) -> String {
        self.host.cluster.as_ref().map_or_else(
            || self.index.clone(),
            |alias| format!("{alias}:{}", self.index),
        )
    }

    /// Runs one step on the context.
    pub(crate) async fn run(
        &self,
        services: &Services,
        context: &Context,
        step: Step,
    ) -> Result<ContextResponse> {
        self.host
            .ask(
                services,
                context,
                ContextRequest::Run(self.kind, self.id, step),
            )
            .await
    }

    pub(crate) fn failure(&self, error: Error) -> ShardFailure {
        ShardFailure {
            shard: self.shard,
            index: self.qualified_index(),
            node: Some(self.host.node.to_string()),
            reason: Box::new(error),
        }
    }
}

/// Groups the context ids by node.
pub(crate) fn by_node(readers: &[Reader]) -> BTreeMap<&Host, Vec<u64>> {
    let mut groups: BTreeMap<_, Vec<u64>> = BTreeMap::new();
    for reader in readers {
        groups.entry(&reader.host).or_default().push(reader.id);
    }
    groups
}

/// Frees contexts of one kind, and returns the answer of each node.
#[tandem_common::boxed]
pub(crate) async fn free(
    services: &Services,
    context: &Context,
    readers: &[Reader],
) -> Vec<Result<ContextResponse>> {
    let Some(first) = readers.first() else {
        return Vec::new();
    };
    let asked = by_node(readers)
        .into_iter()
        .map(|(host, ids)| host.ask(services, context, ContextRequest::Free(first.kind, ids)));
    tandem_common::join_all(asked).await
}

/// The content of an id: for each (cluster, node, index), its (shard, context id) pairs. The
/// cluster is `alias` or `alias:named`.
type Groups = Vec<((Option<String>, NodeId, String), Vec<(u32, u64)>)>;

pub(crate) fn encode_id(readers: &[Reader]) -> Result<String> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for Reader {
        shard,
        index,
        host,
        id,
        ..
    } in readers.iter().cloned()
    {
        let cluster = host.cluster.map(|alias| {
            host.named
                .map_or_else(|| alias.clone(), |named| format!("{alias}:{named}"))
        });
        groups
            .entry((cluster, host.node, index))
            .or_default()
            .push((shard, id));
    }
    Ok(URL_SAFE_NO_PAD.encode(to_bytes(&groups.into_iter().collect::<Groups>())?))
}

/// Whether another cluster seems to have made the id of a scroll or a point in time: this one has
/// none of the nodes that it calls local.
pub fn is_foreign(state: &ClusterState, id: &str) -> bool {
    let readers = decode_id(Kind::Scroll, id).unwrap_or_default();
    let mut local = readers
        .iter()
        .filter(|reader| reader.host.cluster.is_none())
        .peekable();
    local.peek().is_some() && local.all(|reader| !state.nodes.contains_key(&reader.host.node))
}

/// Returns the sorted readers of an id, or `None` if it is malformed.
pub(crate) fn decode_id(kind: Kind, id: &str) -> Option<Vec<Reader>> {
    if id.len() > ID_BYTES_MAX {
        return None;
    }
    let groups: Groups = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(id).ok()?).ok()?;
    let mut readers = Vec::new();
    for ((cluster, node, index), shards) in groups {
        let named = cluster
            .as_ref()
            .and_then(|cluster| Some(Arc::from(cluster.split_once(':')?.1)));
        let cluster =
            cluster.map(|cluster| cluster.split(':').next().unwrap_or_default().to_owned());
        if cluster
            .iter()
            .chain([&node.0, &index])
            .any(|name| name.len() > NAME_BYTES_MAX)
        {
            return None;
        }
        let host = Host {
            cluster,
            node,
            named,
        };
        readers.extend(shards.into_iter().map(|(shard, id)| Reader {
            shard,
            index: index.clone(),
            host: host.clone(),
            kind,
            id,
        }));
    }
    readers.sort();
    Some(readers)
}
