//! What a node takes from failover: its tasks, and what it adds to following.

mod hooks;
pub mod requests;

pub use hooks::HOOKS;

use crate::group::{delay, synchronous};
use crate::observe::readiness;
use crate::observe::{pair_status, silence};
use crate::peers::split_brain;
use crate::recovery::deleted;
use crate::{drill, election, group, switchover};
use tandem_following::CcrServices;

/// Starts its background tasks.
pub fn start(services: &CcrServices) {
    election::start(services);
    switchover::start(services);
    delay::start(services);
    readiness::start(services);
    readiness::preflights::start(services);
    deleted::start(services);
    readiness::start_keeping(services);
    pair_status::start(services);
    silence::start(services);
    split_brain::start(services);
    election::replaced_leader::start(services);
    drill::start(services);
    group::start(services);
    group::reconnect::start(services);
    pair_status::events::start(services);
    synchronous::start(services);
}
