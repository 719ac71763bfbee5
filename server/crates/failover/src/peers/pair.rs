//! What one cluster of a pair asks of the other for an operator. The names on the wire must not
//! change between releases.

use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tandem_api::pair_operations::{FailoverRequest, RemovalRequest, SwitchoverRequest};
use tandem_common::security::User;

/// Whether an operation is only planned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RunMode {
    /// Nothing changes.
    DryRun,
    /// It is carried out.
    Apply,
}

/// The body of the call.
#[derive(Serialize, Deserialize)]
pub(crate) struct PairCall {
    /// Who has signed in at the calling cluster; `None` without security.
    pub(crate) user: Option<Arc<User>>,
    pub(crate) task: PairTask,
}

/// What the called cluster does. It never passes a task on, and each task is safe to repeat.
#[derive(Serialize, Deserialize)]
pub(crate) enum PairTask {
    /// It takes over, unless it leads.
    Failover(FailoverRequest, RunMode),
    /// It takes over by a switchover, unless it leads.
    Switchover(SwitchoverRequest, RunMode),
    /// As the leader, it begins a window of this length, or ends the window.
    Maintenance(Option<Duration>, RunMode),
    /// It describes its side of a removal, given whether the caller has other replication with it.
    PlanRemoval { keeps_link: bool },
    /// It takes a step of a removal.
    Remove(RemovalStep),
}

/// The steps of a removal in one cluster, in order.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) enum RemovalStep {
    /// Stores the record of the removal, if the cluster still has the role that the plan has shown.
    Begin { is_standby: bool, keeps_link: bool },
    /// On the leader: switches automatic failover off.
    EndFailover,
    /// Drops the group.
    Detach(RemovalRequest),
    /// Removes the trust of the witness, and then the cluster's own links.
    Unlink,
}
