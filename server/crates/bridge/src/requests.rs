//! The requests about the bridge that a node handles.

use super::{follower, migrate, push};
use tandem_action::ask::Handler;
use tandem_following::CcrServices;

/// Their handlers, for the gRPC method `AskReplication`.
pub const ALL: &[&[Handler<CcrServices>]] =
    &[follower::HANDLERS, push::HANDLERS, migrate::HANDLERS];
