//! Node-level requests about replication groups.

use super::status::GroupProgress;
use super::{common, moment_task, take};
use crate::CcrServices;
use crate::questions::{CcrAnswer, CcrQuestion};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_action::ask::ask;
use tandem_common::{Context, Error, NodeId, PrimaryTerm, Result, SeqNo};
use tandem_indices::ShardKey;

/// A request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum GroupQuestion {
    /// The global checkpoints of primaries.
    Places {
        /// The shards.
        shards: Vec<ShardKey>,
        /// The id of the moment for which to hold them; `None` only to read them.
        hold: Option<u64>,
    },
    /// Releases a hold before it expires.
    Release(u64),
    /// The confirmed checkpoints of these follower primaries.
    Confirmed(Vec<ShardKey>),
    /// The progress of each group, as the cluster manager has observed it.
    Progress,
}

/// Its response.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum GroupAnswer {
    /// The checkpoint and the primary term of each shard, in the order of the request.
    Places(Vec<(SeqNo, PrimaryTerm)>),
    /// The hold has ended.
    Released,
    /// The checkpoints of the shards that are active as followers on the node.
    Confirmed(Vec<(ShardKey, SeqNo)>),
    /// The progress, by group.
    Progress(BTreeMap<String, GroupProgress>),
}

pub(crate) async fn answer(services: &CcrServices, question: &GroupQuestion) -> Result<GroupAnswer> {
    Ok(match question {
        GroupQuestion::Places { shards, hold } => GroupAnswer::Places(take::places_here(services, shards, *hold)?),
        GroupQuestion::Release(id) => {
            services.groups.holds.release(*id);
            GroupAnswer::Released
        }
        GroupQuestion::Confirmed(shards) => GroupAnswer::Confirmed(common::confirmed_here(services, shards)),
        GroupQuestion::Progress => GroupAnswer::Progress(moment_task::progress_here(services)),
    })
}

/// Sends a request to a node.
pub(super) async fn ask_node(
    services: &CcrServices,
    context: &Context,
    node: &NodeId,
    question: GroupQuestion,
    limit: Duration,
) -> Result<GroupAnswer> {
    match ask(services, context, node, CcrQuestion::Group(question), limit).await? {
        CcrAnswer::Group(answer) => Ok(answer),
        _ => Err(other_answer()),
    }
}

/// The error for a response that does not fit its request.
pub(super) fn other_answer() -> Error {
    Error::internal("a node answered another question")
}
