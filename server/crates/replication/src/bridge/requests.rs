//! The requests about the bridge that a node handles.

use super::{follower, migrate, push};
use crate::CcrServices;
use tandem_action::ask::Handler;

/// Their handlers, for the gRPC method `AskReplication`.
pub const ALL: &[&[Handler<CcrServices>]] = &[follower::HANDLERS, push::HANDLERS, migrate::HANDLERS];
