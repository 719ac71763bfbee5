//! The promotions of this cluster, and what each has left in two clusters.

mod splits;

pub use splits::{NamedIndex, REPORTED_MAX, Report, Shared, Split, Standing};

use crate::groups::Peer;
use crate::last_readiness::LastReadiness;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// How many promotions are kept.
pub const HISTORY_MAX: usize = 100;
/// How many of them may be of one group, so that one whose lead changes often does not push out all
/// others.
pub const GROUP_HISTORY_MAX: usize = 10;
/// How many indices a record names in each of its lists.
pub const NAMES_MAX: usize = 100;

/// What a cluster knows of promotions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Promotions {
    /// Its own, oldest first.
    pub history: Vec<Arc<Promotion>>,
    /// The splits that it has a part in. The id of each begins with the UUID of the promoted
    /// cluster and a slash.
    pub splits: BTreeMap<String, Arc<Split>>,
}

/// One promotion of a group, or of the indices of one request that had the same leader.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Promotion {
    /// Counts the promotions of this cluster, from 1.
    pub number: u64,
    /// When it was committed, in epoch milliseconds.
    pub at_millis: i64,
    /// What has led to it.
    pub occasion: Occasion,
    /// The group, also if only some of its members were promoted.
    pub group: Option<String>,
    /// The connection to the former leader.
    pub leader_alias: String,
    /// The UUID of the former leader; empty if it is not known.
    pub leader_cluster: String,
    /// The first of the promoted indices.
    pub indices: Vec<String>,
    /// How many were promoted.
    pub count: usize,
    /// The first of the indices that a group was promoted without, each with what became of it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub missing: BTreeMap<String, String>,
    /// The time and the problems of the last readiness.
    pub readiness: Option<LastReadiness>,
    /// Whether the rest of the group went on following. Recorded from feature level 12.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_partial: bool,
    /// What the promotion of a group cost. Recorded from feature level 12.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cost: Option<PromotionCost>,
}

/// What a change of the leader cost its clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PromotionCost {
    /// The time from the last sign that the former leader took writes until the promotion; `None`
    /// if it is not known.
    pub paused_millis: Option<u64>,
    /// Whether this cluster was proven to have every acknowledged write.
    pub is_lossless: bool,
}

/// What has led to the promotion of an index. Indices with the same occasion share a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Occasion {
    /// Its kind.
    pub cause: Cause,
    /// Tells requests apart; zero for a cause that comes one index at a time.
    pub request: u64,
}

/// The kinds of promotion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cause {
    /// A `_promote` request.
    Promote,
    /// A `_stop` while the leader did not answer, which is how OpenSearch fails over.
    Stop,
    /// An automatic failover.
    Takeover,
    /// A switchover, or that of a failback.
    Switchover,
    /// The cutover of a migration.
    Cutover,
}

impl Cause {
    /// Returns the name in the REST API.
    pub fn as_str(self) -> &'static str {
        match self {
            Cause::Promote => "promote",
            Cause::Stop => "stop",
            Cause::Takeover => "takeover",
            Cause::Switchover => "switchover",
            Cause::Cutover => "cutover",
        }
    }
}

impl From<Cause> for Occasion {
    fn from(cause: Cause) -> Self {
        Self { cause, request: 0 }
    }
}

impl Promotions {
    /// Whether nothing is stored.
    pub fn is_empty(&self) -> bool {
        self.history.is_empty() && self.splits.is_empty()
    }

    /// Iterates over the splits with one cluster.
    pub fn splits_with<'a>(
        &'a self,
        peer: &'a Peer,
    ) -> impl Iterator<Item = (&'a String, &'a Arc<Split>)> {
        self.splits
            .iter()
            .filter(move |(_, split)| split.peer.uuid == peer.uuid)
    }
}
