//! What the status of a pair says of the writes that a cluster has set aside.
//!
//! Those of a lossy failover may have been acknowledged, so they degrade the pair until a person has
//! replayed or discarded them. All others are a note.

use crate::findings::named;
use crate::labels::ClusterLabels;
use crate::problems::ProblemList;
use crate::site::SiteReport;
use tandem_api::problem::ProblemKind;
use tandem_api::problem::Severity::{Note, Warning};
use tandem_api::text::{counted, quoted};
use tandem_state::ClusterState;
use tandem_state::groups::Group;

/// For how many retired indices a status prints the restore.
const RESTORES_MAX: usize = 5;

/// Says how many writes of lossy failovers wait for a person in the cluster `here`, if any may. It
/// names no index, so every reader of the status gets it.
pub fn describe(state: &ClusterState, here: &str) -> Option<String> {
    let retired = state.retired_with_lost_writes().count() as u64;
    let count = state.lossy_rejoins.last().map(|last| last.count);
    let writes = count.map_or(0, |count| count.writes);
    let is_uncounted = count.is_some_and(|count| !count.is_complete);

    let mut amounts = Vec::new();
    if writes > 0 {
        let at_least = if is_uncounted { "at least " } else { "" };
        amounts.push(format!("{at_least}{}", counted(writes, "lost write")));
    }
    if retired > 0 {
        amounts.push(format!(
            "an unknown number of lost writes in {}",
            counted(retired, "retired index")
        ));
    }

    if !amounts.is_empty() {
        Some(format!(
            "{here} has {} that nobody has replayed or discarded",
            amounts.join(" and ")
        ))
    } else if is_uncounted && !state.is_standby_resyncing() {
        Some(format!(
            "{here} may have lost writes, which not all of its nodes have counted yet"
        ))
    } else {
        None
    }
}

impl SiteReport {
    /// Adds the problems about the writes that this cluster has set aside. `pending` is the number of
    /// all that nobody has replayed or discarded.
    pub fn add_lost_writes(&mut self, state: &ClusterState, group: &Group, pending: u64) {
        self.set_aside_writes = pending;
        let here = ClusterLabels::new(state, &group.peer).here;
        let mut list = ProblemList::new(&here);
        if let Some(message) = describe(state, &here) {
            add_warning(&mut list, state, &message);
            self.lost_writes = Some(message);
        } else if pending > 0 {
            let message = format!(
                "{here} has set aside {} that nobody has replayed or discarded",
                counted(pending, "lost write")
            );
            list.add(
                Note,
                ProblemKind::LostWrites,
                &message,
                "Look at them, then replay them into the leader or discard them.",
            );
            list.command(&here, "dr lost-writes", None);
        }
        self.problems.extend(list.found);
    }
}

fn add_warning(list: &mut ProblemList<'_>, state: &ClusterState, message: &str) {
    let here = list.cluster;
    let mut advice = "They may have been acknowledged, and the leader lacks them. Look at them, then replay or discard them.".to_owned();
    let retired: Vec<String> = state
        .retired_with_lost_writes()
        .map(|(_, retired)| retired.index.clone())
        .collect();
    if !retired.is_empty() {
        advice.push_str(&format!(
            " No replay covers a retired index: restore it under another name, and copy what the leader lacks with _reindex. If you need \
             none of its writes, `tandem dr lost-writes discard INDEX` settles it and deletes nothing. Retired: {}.",
            named(&retired, retired.len())
        ));
    }

    list.add(Warning, ProblemKind::LostWrites, message, &advice);
    list.command(here, "dr lost-writes", None);
    for (uuid, retired) in state.retired_with_lost_writes().take(RESTORES_MAX) {
        let name = format!("recovered-{}", retired.index.trim_start_matches('.'));
        let words = format!(
            "dr undelete restore {} --as {}",
            quoted(uuid.as_str()),
            quoted(&name)
        );
        list.command(here, &words, None);
    }
}
