//! The requests about failover that a node handles.

use crate::election::replaced_leader;
use crate::group::{activity, node_condition, synchronous};
use crate::observe::readiness;
use crate::recovery::lost_writes;
use crate::{drill, election, group};
use tandem_action::ask::Handler;
use tandem_following::CcrServices;

/// Their handlers, for the gRPC method `AskReplication`.
pub const ALL: &[&[Handler<CcrServices>]] = &[
    activity::HANDLERS,
    group::requests::HANDLERS,
    election::requests::HANDLERS,
    readiness::preflights::HANDLERS,
    drill::requests::HANDLERS,
    replaced_leader::HANDLERS,
    node_condition::HANDLERS,
    lost_writes::HANDLERS,
    synchronous::requests::HANDLERS,
];
