//! Plans how a standby takes the definitions of its leader.

use super::OwnEntries;
use crate::ClusterState;
use crate::archive::ArchiveConfig;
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
    /// Plans the changes that go into one command with the new `members`. The group need not be
    /// stored yet.
    pub fn plan(
        state: &ClusterState,
        group: &Group,
        there: &Definitions,
        mut members: BTreeSet<String>,
    ) -> Self {
        let mut after = state.clone();
        after
            .groups
            .insert(group.name.clone(), Arc::new(group.clone()));
        let own = OwnEntries::of(&after);
        let mut taking = Self::default();
        for Difference {
            kind,
            name,
            mismatch,
        } in there.differences(&Definitions::of(state, group))
        {
            match Kind::named(&kind) {
                _ if own.keeps(&kind, &name) => {}
                Some(Kind::Member) => {
                    if mismatch == Mismatch::Changed {
                        members.insert(name);
                    }
                }
                Some(Kind::Repository) if state.snapshots.is_in_use(&name) => {
                    taking.is_deferred = true
                }
                Some(Kind::AnalysisFile)
                    if mismatch == Mismatch::Extra && state.names_analysis_file(&name) => {}
                _ => {
                    let change = there.change(&kind, &name);
                    let replaces =
                        mismatch != Mismatch::Missing && !changes_only_timeline(state, &change);
                    taking.changes.push(change);
                    if replaces {
                        taking.replaced.push(
                            Difference {
                                kind,
                                name,
                                mismatch,
                            }
                            .to_string(),
                        );
                    }
                }
            }
        }
        taking.changes.extend(
            members
                .iter()
                .map(|name| there.change(Kind::Member.name(), name)),
        );
        taking
    }

    /// For a request that makes this cluster the standby: returns the definitions that are
    /// replaced.
    ///
    /// # Errors
    /// The group could not run in the other direction.
    pub fn checked(self, group: &Group) -> Result<Vec<String>> {
        let Some(role) = self.lacking_role else {
            return Ok(self.replaced);
        };
        let leader = &group.peer.name;
        Err(Error::illegal_argument(format!(
            "cluster [{leader}] lacks the role [{role}], under which it follows after a failover"
        )))
    }
}

/// Whether `change` leaves the archive as it is but for its timeline. Every new leader begins one,
/// so the former loses nothing by that.
fn changes_only_timeline(state: &ClusterState, change: &Change) -> bool {
    if change.kind != Kind::Archive.name() {
        return false;
    }
    let Some(own) = state.archive.config.as_ref() else {
        return false;
    };
    change
        .read::<ArchiveConfig>()
        .ok()
        .flatten()
        .is_some_and(|there| {
            ArchiveConfig {
                timeline: own.timeline.clone(),
                ..there
            } == *own
        })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::archive::{CurrentTimeline, KeyText};
    use std::time::Duration;

    fn archiving(repository: &str, timeline: &str) -> ClusterState {
        let mut state = ClusterState {
            feature_level: 11,
            ..ClusterState::default()
        };
        Arc::make_mut(&mut state.archive).config = Some(ArchiveConfig {
            repository: repository.into(),
            is_on: true,
            interval: Duration::ZERO,
            retention: Duration::ZERO,
            kept_until_millis: 0,
            check_every: None,
            key: KeyText(String::new()),
            encrypt: false,
            timeline: Some(CurrentTimeline {
                id: timeline.into(),
                cluster_uuid: String::new(),
                ended: None,
            }),
        });
        state
    }

    #[test]
    fn the_timeline_of_a_new_leader_is_taken_but_replaces_no_definition() {
        let group = Group::default();
        for (repository, replaced) in [("vault", 0), ("other", 1)] {
            let there = Definitions::of(&archiving(repository, "new"), &group);
            let taking = Taking::plan(&archiving("vault", "old"), &group, &there, BTreeSet::new());
            assert_eq!(
                (taking.changes.len(), taking.replaced.len()),
                (1, replaced),
                "{repository}"
            );
        }
    }
}
