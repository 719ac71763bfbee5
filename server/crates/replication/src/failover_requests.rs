//! The requests about failover that a node handles.

use crate::{CcrServices, activity, groups, lead, synchronous};
use tandem_action::ask::Handler;

/// Their handlers, for the gRPC method `AskReplication`.
pub const ALL: &[&[Handler<CcrServices>]] =
    &[activity::HANDLERS, groups::requests::HANDLERS, lead::requests::HANDLERS, synchronous::requests::HANDLERS];
