//! The requests about failover that a node handles.

use crate::{activity, groups, lead, lost_writes, node_condition, readiness, rehearsal, replaced_leader, synchronous};
use tandem_action::ask::Handler;
use tandem_following::CcrServices;

/// Their handlers, for the gRPC method `AskReplication`.
pub const ALL: &[&[Handler<CcrServices>]] = &[
    activity::HANDLERS,
    groups::requests::HANDLERS,
    lead::requests::HANDLERS,
    readiness::trials::HANDLERS,
    rehearsal::requests::HANDLERS,
    replaced_leader::HANDLERS,
    node_condition::HANDLERS,
    lost_writes::HANDLERS,
    synchronous::requests::HANDLERS,
];
