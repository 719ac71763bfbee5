//! The promotions of a cluster, and the splits that they have left.

use super::{PeerJson, ProblemJson};
use crate::Named;
use serde::Deserialize;
use tandem_macros::response;

/// The promotions of this cluster, newest first, and what it has in common with another cluster
/// without following.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct PromotionsJson {
    pub promotions: Vec<PromotionRecordJson>,
    pub splits: Vec<SplitJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct PromotionRecordJson {
    pub number: u64,
    pub at: String,
    /// `promote`, `takeover`, `switchover`, `stop` or `cutover`.
    pub cause: String,
    pub group: Option<String>,
    pub leader_alias: String,
    pub leader_cluster_uuid: String,
    /// How many indices were promoted. `indices` names the first hundred.
    pub promoted: usize,
    pub indices: Vec<String>,
    pub missing: Option<Named<String>>,
    pub last_readiness: Option<RecordedReadinessJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RecordedReadinessJson {
    pub at: String,
    pub problems: Vec<ProblemJson>,
}

/// A group or an index that a promotion has left both in this cluster and in `peer`.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct SplitJson {
    pub group: Option<String>,
    pub index: Option<String>,
    pub peer_index: Option<String>,
    pub peer: PeerJson,
    pub promoted_here: bool,
    /// Whether both take writes.
    pub two_leaders: bool,
    pub since: Option<String>,
}
