//! Synchronous followers: which followers the writes of an index wait for. A `FollowerPart` is the
//! sync state of one such follower.
//!
//! On the leader, the cluster manager (`manager`) collects reports from the primaries (`requests`),
//! makes decisions (`decide`) and commits them. The write path reads only the committed state. A
//! follower caches its own sync state, and asks the leader before it stops replication or replaces
//! its copy (`follower`, served by `serve`).

mod decide;
mod follower;
mod full_disk;
mod manager;
#[cfg(test)]
pub(crate) mod modelled;
mod proof;
pub mod requests;
mod serve;
pub mod settings;
mod stalls;
mod status;
mod together;

pub(crate) use follower::{
    cache_sync_state, check_promote, check_stop, clear_sync_state, delete_rule, give_up,
    give_up_copy, put_rule,
};
pub(crate) use full_disk::refuse_to_join_when_full;
pub use manager::start;
pub(crate) use proof::has_caught_up;
pub use serve::answer_follower;
pub(crate) use serve::check_group;
pub use status::PartStatus;
pub(crate) use status::{is_peer_connected, links, noted_state, parts, status_of};
pub use tandem_protection::sync::GroupSynchronous;

use tandem_common::Action;
use tandem_state::command::Command;
use tandem_state::command::synchronous::SynchronousCommand;

const ACTION: Action = Action("internal:indices/replication/synchronous");

fn command(command: SynchronousCommand) -> Command {
    Command::Synchronous(Box::new(command))
}
