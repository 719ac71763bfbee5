//! Plans how a standby takes the definitions of its leader.

use super::OwnEntries;
use crate::ClusterState;
use crate::definitions::{Change, Definitions, Difference, Kind, Mismatch};
use crate::groups::Group;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::{Error, Result};

/// How a standby gets the definitions of its leader.
#[derive(Default)]
pub struct Taking {
    /// What it stores and deletes.
    pub changes: Vec<Change>,
    /// The definitions of this cluster that are changed or deleted.
    pub replaced: Vec<String>,
    /// Whether a repository is left as it is for now, because an operation uses it.
    pub is_deferred: bool,
    /// The follower role, if the leader lacks it and so could not follow under it.
    pub lacking_role: Option<String>,
}

impl Taking {
    /// Plans the changes that go into one command with the new `members`. The group need not be stored yet.
    pub fn plan(state: &ClusterState, group: &Group, there: &Definitions, mut members: BTreeSet<String>) -> Self {
        let mut after = state.clone();
        after.groups.insert(group.name.clone(), Arc::new(group.clone()));
        let (own, mut taking) = (OwnEntries::of(&after), Self::default());
        for Difference { kind, name, mismatch } in there.differences(&Definitions::of(state, group)) {
            match Kind::named(&kind) {
                _ if own.keeps(&kind, &name) => {}
                Some(Kind::Member) => members.extend((mismatch == Mismatch::Changed).then_some(name)),
                Some(Kind::Repository) if state.snapshots.is_in_use(&name) => taking.is_deferred = true,
                Some(Kind::AnalysisFile) if mismatch == Mismatch::Extra && state.names_analysis_file(&name) => {}
                _ => {
                    taking.changes.push(there.change(&kind, &name));
                    taking.replaced.extend((mismatch != Mismatch::Missing).then(|| Difference { kind, name, mismatch }.to_string()));
                }
            }
        }
        taking.changes.extend(members.iter().map(|name| there.change(Kind::Member.name(), name)));
        taking
    }

    /// For a request that makes this cluster the standby: returns the definitions that are replaced.
    ///
    /// # Errors
    /// The group could not run in the other direction.
    pub fn checked(self, group: &Group) -> Result<Vec<String>> {
        let Some(role) = self.lacking_role else { return Ok(self.replaced) };
        let leader = &group.peer.name;
        Err(Error::illegal_argument(format!("cluster [{leader}] lacks the role [{role}], under which it follows after a failover")))
    }
}
