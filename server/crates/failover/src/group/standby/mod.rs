//! A standby of the whole cluster: the follower of a group with the option `standby` also takes its
//! leader's definitions.
//!
//! They travel with the metadata of the group's indices, and are applied by the same command. The
//! leader offers them (`serve`), the standby plans the changes (`take`), and `checks` decides
//! whether they may travel.

mod checks;
mod files;
mod serve;
mod take;

pub(crate) use checks::{check_cluster, check_options, check_request, check_turn};
pub(crate) use files::check_with_copies;
pub use files::{offer_file_copies, read_files};
pub(crate) use serve::{Offer, check_caller};
pub(crate) use take::{ask, log_replaced, plan, read};

use std::sync::Arc;
use tandem_common::{Result, blocking};
use tandem_state::ClusterState;
use tandem_state::definitions::{Definitions, Difference, Mismatch};
use tandem_state::groups::Group;
use tandem_state::standby::OwnEntries;

/// Returns the definitions of this cluster, with the analysis files as this node reads them.
///
/// # Errors
/// The node is stopping.
#[tandem_common::boxed]
pub async fn definitions(state: &Arc<ClusterState>, group: &Group) -> Result<Definitions> {
    let state = Arc::clone(state);
    let group = group.clone();
    blocking::run(move || {
        let mut definitions = Definitions::of(&state, &group);
        definitions.set_files(files::read(&state, &group));
        Ok(definitions)
    })
    .await
}

/// Lists where the definitions of a follower in `state` differ from its leader's. The roles that
/// only the follower has, and that replication runs under, are left out. Pure.
pub fn differences(
    state: &ClusterState,
    leader: &Definitions,
    follower: &Definitions,
) -> Vec<Difference> {
    let own = OwnEntries::of(state);
    let mut found = leader.differences(follower);
    found.retain(|one| one.mismatch != Mismatch::Extra || !own.keeps(&one.kind, &one.name));
    found
}
