//! Determines which cluster state changes require the lead of a replication group.

use tandem_state::ClusterState;
use tandem_state::command::snapshots::SnapshotCommand;
use tandem_state::command::{Command, changed_by};
use tandem_state::lead::Phase;
use tandem_state::standby::SAVED_OBJECTS_INDEX;

/// Returns the indices or data streams that a command changes or creates and that need a lead.
pub(super) fn indices(state: &ClusterState, command: &Command) -> Vec<String> {
    let may_be_replaced = state
        .groups
        .values()
        .any(|group| group.replacement_refusal().is_some());
    if state.leads.groups.is_empty() && state.unsafe_bootstrap.is_none() && !may_be_replaced {
        return Vec::new();
    }
    let (mut names, is_tidying) = changed_by(state, command);
    // The group of a standby always covers this name.
    if needs_lead_over_standby(state, command) {
        names.push(SAVED_OBJECTS_INDEX.to_owned());
    }
    // Once the other cluster leads, an operator must be able to open or delete an index that could
    // not follow it.
    names.retain(|name| {
        (!is_tidying && state.check_validated(name).is_err())
            || state
                .check_not_replaced(name)
                .is_err_and(|(blocked, _)| !is_tidying || blocked.is_brief())
            || state.lead_over(name).is_some_and(|candidacy| {
                !is_tidying || candidacy.is_holder() || candidacy.record().phase != Phase::Open
            })
    });
    names
}

/// Whether a command changes what the standby of this cluster takes, or writes into a repository
/// that the standby may have taken over.
fn needs_lead_over_standby(state: &ClusterState, command: &Command) -> bool {
    let writes_snapshots = matches!(command, Command::Snapshot(command) if matches!(**command, SnapshotCommand::Start(_) | SnapshotCommand::StartDeletion(..)));
    state
        .standby_group()
        .is_some_and(|group| !group.is_followed())
        && (writes_snapshots || command.carried_definitions(state).is_some())
}
