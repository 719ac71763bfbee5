//! The responses of `_protection`, by which `tandem protect` sets up a pair.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tandem_macros::response;

/// A cluster's description of itself, for the other clusters.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct IntroductionJson {
    pub cluster_name: String,
    pub cluster_uuid: String,
    pub seeds: Vec<String>,
    /// The CA that REST clients trust, in PEM, if the cluster has made it.
    pub authority: Option<String>,
    /// `stop` or `continue`, if it is in a synchronous pair.
    pub without_standby: Option<String>,
    /// Whether it is in an asynchronous pair.
    pub asynchronous: Option<bool>,
    /// To be passed on as it is.
    #[schemars(with = "std::collections::BTreeMap<String, serde_json::Value>")]
    pub facts: serde_json::Value,
}

/// What one cluster does or has done.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ProtectionShareJson {
    /// What the cluster is. After a failover, that is not what the request says.
    pub role: PairRole,
    pub steps: Vec<String>,
    /// What an operator has to put right first.
    pub obstacles: Vec<String>,
    /// What the steps take from the cluster.
    pub warnings: Vec<String>,
    /// Why the request needs `accept_data_loss`: the standby would retire more data than the leader
    /// has.
    pub needs_acceptance: Option<String>,
}

/// What a cluster is to the others. The clusters do their shares in this order.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum PairRole {
    Witness,
    Leader,
    Standby,
}

impl PairRole {
    /// Returns the word.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Witness => "witness",
            Self::Leader => "leader",
            Self::Standby => "standby",
        }
    }
}
