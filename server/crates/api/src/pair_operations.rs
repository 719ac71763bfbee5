//! The failover, switchover, maintenance and removal of a pair.

use crate::problem::Remedy;
use crate::protection::DataLoss;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tandem_macros::response;

/// The plan or the outcome of an operation on a pair.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct PairOperation {
    pub state: PairOperationState,
    /// One sentence: what will happen, what is awaited, or what has happened.
    pub summary: String,
    /// In a plan: what will be done, in order.
    pub steps: Vec<String>,
    /// In a plan: what it costs or risks.
    pub warnings: Vec<String>,
    /// In a plan: the fields that the request still has to set to `true`.
    pub must_accept: Vec<Acceptance>,
    /// What is left for the operator to do afterwards.
    pub follow_up: Vec<Remedy>,
    /// For a failover or a switchover: the UUID of the new leader. Send it back, so that the
    /// request does what the plan has shown.
    pub to: Option<String>,
    /// In the plan of a failover: what is lost unless the leader hands it over.
    pub data_loss: Option<DataLoss>,
    /// The id of a switchover in the new leader. While it is `running`, send it back with `to` to
    /// wait further.
    pub operation: Option<String>,
    /// The end of the maintenance window, in ISO 8601.
    pub maintenance_until: Option<String>,
}

impl PairOperation {
    /// Returns one that has only a summary.
    pub fn new(state: PairOperationState, summary: String) -> Self {
        Self {
            state,
            summary,
            steps: Vec::new(),
            warnings: Vec::new(),
            must_accept: Vec::new(),
            follow_up: Vec::new(),
            to: None,
            data_loss: None,
            operation: None,
            maintenance_until: None,
        }
    }
}

/// How far an operation is. A dry run is `done` if there is nothing to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PairOperationState {
    Planned,
    Running,
    Done,
}

/// A risk that an operator accepts by name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Acceptance {
    #[serde(rename = "accept_data_loss")]
    DataLoss,
    #[serde(rename = "accept_two_leaders")]
    TwoLeaders,
}

impl Acceptance {
    /// Returns the field of the request.
    pub fn field(self) -> &'static str {
        match self {
            Self::DataLoss => "accept_data_loss",
            Self::TwoLeaders => "accept_two_leaders",
        }
    }
}

/// The body of `_protection/_failover`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct FailoverRequest {
    /// The name or UUID of the cluster that is to lead; by default the standby.
    pub to: Option<String>,
    /// Whether to promote without asking the voters.
    pub accept_two_leaders: bool,
}

/// The body of `_protection/_switchover`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SwitchoverRequest {
    /// The name or UUID of the cluster that is to lead; by default the standby.
    pub to: Option<String>,
    /// A running switchover to wait for, instead of starting one.
    pub operation: Option<String>,
}

/// The body of `POST _protection/_maintenance`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MaintenanceRequest {
    /// A time such as `2h`.
    pub duration: String,
}

/// The body of `_protection/_remove`. Both fields are for a removal without the other cluster.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RemovalRequest {
    pub accept_data_loss: bool,
    pub accept_two_leaders: bool,
}
