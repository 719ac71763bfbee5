//! The requests about following that a node handles.

use crate::{CcrServices, analysis, bulk, changes, resync, retired, stats, status, verify};
use tandem_action::ask::Handler;

/// Their handlers, for the gRPC method `AskReplication`.
pub const ALL: &[&[Handler<CcrServices>]] = &[
    analysis::HANDLERS,
    bulk::HANDLERS,
    changes::HANDLERS,
    resync::HANDLERS,
    retired::HANDLERS,
    stats::HANDLERS,
    status::HANDLERS,
    verify::HANDLERS,
];
