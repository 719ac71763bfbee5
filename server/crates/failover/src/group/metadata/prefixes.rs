//! Tells a follower the prefixes of its leader's DR drills. Its pipelines run before it forwards a
//! write, so only it can refuse one that was meant for a branch.

use std::collections::BTreeSet;
use std::time::Duration;
use tandem_common::{Action, Context, Result, Subject};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::drills::DrillCommand;
use tandem_state::groups::Group;

const ACTION: Action = Action("internal:replication/group/prefixes");
/// The timeout of the commit.
const COMMIT_LIMIT: Duration = Duration::from_secs(10);

/// On the leader: returns the sorted prefixes for its follower.
pub(super) fn offered(state: &ClusterState, group: &Group) -> Vec<String> {
    if !group.options.forward_writes {
        return Vec::new();
    }
    let prefixes: BTreeSet<&str> = state.drills.prefixes().collect();
    prefixes.into_iter().map(str::to_owned).collect()
}

/// On the follower: records them, unless it has them. A former leader does so before it follows
/// again.
#[tandem_common::boxed]
pub(super) async fn take(services: &CcrServices, group: &str, offered: &[String]) -> Result<()> {
    let state = services.cluster.state();
    let is_known = state
        .drills
        .of_leaders
        .get(group)
        .into_iter()
        .flatten()
        .eq(offered);
    if is_known || !state.groups.contains_key(group) {
        return Ok(());
    }
    let context = Context::with_timeout(Subject::Node, ACTION, COMMIT_LIMIT);
    let command = DrillCommand::NoteLeader(group.to_owned(), offered.iter().cloned().collect());
    services
        .cluster
        .submit(&context, Command::Drill(Box::new(command)))
        .await?;
    Ok(())
}
