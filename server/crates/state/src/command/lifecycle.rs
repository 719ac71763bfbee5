//! Changes lifecycle policies and managed indices. The submitter has already validated the
//! policies.

use super::Facts;
use crate::ClusterState;
use crate::lifecycle::{IndexAge, Lifecycle, ManagedIndex, PolicyChange, Progress, StoredPolicy};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::security::User;
use tandem_common::settings::catalogue::{AUTO_MANAGE, CREATION_DATE};
use tandem_common::{Error, IndexUuid, Result};

/// How many deleted followers are remembered: 27 years of daily indices.
const DELETED_LEADERS_MAX: usize = 10_000;

/// Changes lifecycle policies or managed indices.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum LifecycleCommand {
    /// Stores a policy.
    PutPolicy {
        /// Its id.
        id: String,
        /// The policy with its defaults filled in.
        definition: Value,
        /// The user who stores it.
        user: Option<User>,
        /// The precondition on the policy that is currently stored under the id.
        expected: Expected,
    },
    /// Deletes the policy with this id. Its indices keep their copy.
    DeletePolicy(String),
    /// Attaches a policy to those of the indices that have none.
    Attach {
        /// The indices.
        indices: Vec<IndexUuid>,
        /// The policy's id.
        policy: String,
        /// The user whose permissions the actions run with.
        user: Option<User>,
        /// See [`ManagedIndex::is_inherited`].
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_inherited: bool,
    },
    /// Removes the policies of these indices.
    Detach(Vec<IndexUuid>),
    /// Requests a change of policy for managed indices.
    ChangePolicy(Vec<IndexUuid>, PolicyChange),
    /// Records the progress of a managed index, unless its entry has changed since `revision`.
    Advance {
        /// The index.
        index: IndexUuid,
        /// The revision that the progress is based on.
        revision: u64,
        /// The new progress.
        progress: Progress,
        /// Whether the requested change of policy takes effect.
        changes_policy: bool,
    },
    /// Remembers a leader index whose follower a policy is about to delete.
    DeletingFollowerOf(IndexUuid),
    /// Gives migrated indices the ages that they have in the old cluster. Needs feature level 14.
    Backdate(BTreeMap<IndexUuid, IndexAge>),
    /// Attaches a policy to a migrated index that has none, at the position that it has in the old
    /// cluster. Needs feature level 14.
    Continue {
        /// The index.
        index: IndexUuid,
        /// The policy's id.
        policy: String,
        /// The user whose permissions the actions run with.
        user: Option<User>,
        /// The position.
        progress: Box<Progress>,
    },
}

/// The condition under which a policy is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Expected {
    /// There is no policy with the id.
    Absent,
    /// The policy has this sequence number and primary term. The primary term of a policy is
    /// always 1.
    Numbers(u64, u64),
    /// No condition: a restore or a replication rule overwrites the policy.
    Anything,
}

impl LifecycleCommand {
    /// The source of the command in `_cluster/pending_tasks`.
    pub(super) fn source(&self) -> String {
        "index-state-management".to_owned()
    }

    pub(super) fn apply(&self, state: &mut ClusterState, _facts: &mut Facts) -> Result<()> {
        let mut lifecycle = Lifecycle::clone(&state.lifecycle);
        lifecycle
            .managed
            .retain(|uuid, _| state.routing.contains_key(uuid));
        lifecycle
            .removed
            .retain(|uuid| state.routing.contains_key(uuid));
        let seq_no = lifecycle.next_seq_no;
        lifecycle.next_seq_no += 1;
        match self {
            Self::PutPolicy {
                id,
                definition,
                user,
                expected,
            } => {
                let present = lifecycle.policies.get(id);
                expected.check(id, present.map(|present| (present.version, present.seq_no)))?;
                let version = present.map_or(1, |policy| policy.version + 1);
                let policy = StoredPolicy {
                    id: id.clone(),
                    version,
                    seq_no,
                    definition: definition.clone(),
                    user: user.clone(),
                };
                lifecycle.policies.insert(id.clone(), Arc::new(policy));
            }
            Self::DeletePolicy(id) => drop(
                lifecycle
                    .policies
                    .remove(id)
                    .ok_or_else(|| not_found(format!("Policy {id} is not found")))?,
            ),
            Self::Attach {
                indices,
                policy,
                user,
                is_inherited,
            } => {
                let managed = ManagedIndex {
                    is_inherited: *is_inherited,
                    ..new_entry(&lifecycle, policy, user.as_ref(), seq_no)?
                };
                attach(state, &mut lifecycle, indices, managed);
            }
            Self::Continue {
                index,
                policy,
                user,
                progress,
            } => {
                let managed = ManagedIndex {
                    progress: Progress::clone(progress),
                    ..new_entry(&lifecycle, policy, user.as_ref(), seq_no)?
                };
                attach(state, &mut lifecycle, std::slice::from_ref(index), managed);
            }
            Self::Backdate(ages) => backdate(state, ages),
            Self::Detach(indices) => detach(state, &mut lifecycle, indices),
            Self::ChangePolicy(indices, change) => {
                for (_, managed) in lifecycle
                    .managed
                    .iter_mut()
                    .filter(|(uuid, _)| indices.contains(uuid))
                {
                    let managed = Arc::make_mut(managed);
                    (managed.revision, managed.change) = (seq_no, Some(change.clone()));
                }
            }
            Self::Advance {
                index,
                revision,
                progress,
                changes_policy,
            } => {
                let managed = lifecycle
                    .managed
                    .get_mut(index)
                    .filter(|managed| managed.revision == *revision);
                let managed =
                    Arc::make_mut(managed.ok_or_else(|| {
                        conflict(format!("the managed index [{index}] has changed"))
                    })?);
                (managed.revision, managed.progress) = (seq_no, progress.clone());
                if let Some(change) = managed.change.take_if(|_| *changes_policy) {
                    (managed.policy, managed.user) = (change.policy, change.user);
                }
            }
            Self::DeletingFollowerOf(leader) if lifecycle.was_deleted(leader) => {}
            Self::DeletingFollowerOf(leader) => {
                if lifecycle.deleted_leaders.len() >= DELETED_LEADERS_MAX {
                    lifecycle.deleted_leaders.pop_front();
                }
                lifecycle.deleted_leaders.push_back(leader.clone());
            }
        }
        state.lifecycle = Arc::new(lifecycle);
        Ok(())
    }
}

fn new_entry(
    lifecycle: &Lifecycle,
    policy: &str,
    user: Option<&User>,
    revision: u64,
) -> Result<ManagedIndex> {
    let policy = lifecycle
        .policies
        .get(policy)
        .cloned()
        .ok_or_else(|| not_found(format!("Could not find policy={policy}")))?;
    Ok(ManagedIndex {
        revision,
        policy,
        user: user.cloned(),
        change: None,
        is_inherited: false,
        progress: Progress::default(),
    })
}

fn attach(
    state: &ClusterState,
    lifecycle: &mut Lifecycle,
    indices: &[IndexUuid],
    managed: ManagedIndex,
) {
    let managed = Arc::new(managed);
    for uuid in indices
        .iter()
        .filter(|uuid| state.routing.contains_key(uuid))
    {
        lifecycle.removed.remove(uuid);
        lifecycle
            .managed
            .entry(uuid.clone())
            .or_insert_with(|| Arc::clone(&managed));
    }
}

fn backdate(state: &mut ClusterState, ages: &BTreeMap<IndexUuid, IndexAge>) {
    for index in state
        .indices
        .matching_mut(|index| ages.contains_key(&index.uuid))
    {
        let index = Arc::make_mut(index);
        let age = &ages[&index.uuid];
        // An index that began here, and was pushed before a rollback, is younger there.
        index.creation_date = index.creation_date.min(age.creation_date);
        Arc::make_mut(&mut index.settings).set(CREATION_DATE.key, index.creation_date.to_string());
        for (target, rollover) in &age.rollover_info {
            index
                .rollover_info
                .entry(target.clone())
                .or_insert_with(|| rollover.clone());
        }
    }
}

fn detach(state: &mut ClusterState, lifecycle: &mut Lifecycle, indices: &[IndexUuid]) {
    for index in state
        .indices
        .matching_mut(|index| indices.contains(&index.uuid))
    {
        lifecycle.managed.remove(&index.uuid);
        // The setting below only informs clients. It is not enough on its own, because a follower
        // copies its settings from its leader.
        lifecycle.removed.insert(index.uuid.clone());
        let index = Arc::make_mut(index);
        Arc::make_mut(&mut index.settings).set(AUTO_MANAGE.key, "false");
        index.settings_version += 1;
    }
}

impl Expected {
    /// `present` is the version and the sequence number of the stored policy.
    pub(super) fn check(self, id: &str, present: Option<(u64, u64)>) -> Result<()> {
        let detail = match (self, present) {
            (Self::Anything, _) | (Self::Absent, None) => return Ok(()),
            (Self::Numbers(seq_no, 1), Some((_, current))) if seq_no == current => return Ok(()),
            (Self::Absent, Some((version, _))) => {
                format!("document already exists (current version [{version}])")
            }
            (Self::Numbers(seq_no, term), None) => format!(
                "required seqNo [{seq_no}], primary term [{term}]. but no document was found"
            ),
            (Self::Numbers(seq_no, term), Some((_, current))) => {
                format!(
                    "required seqNo [{seq_no}], primary term [{term}]. current document has seqNo [{current}] and primary term [1]"
                )
            }
        };
        Err(conflict(format!("[{id}]: version conflict, {detail}")))
    }
}

fn conflict(reason: String) -> Error {
    Error::named("version_conflict_engine_exception", 409, reason)
}

fn not_found(reason: String) -> Error {
    Error::named("status_exception", 404, reason)
}

#[cfg(test)]
mod tests {
    use super::super::tests::{cluster_with, create, facts, joined_as};
    use super::super::{Command, DeleteIndex};
    use super::*;

    fn put(expected: Expected) -> LifecycleCommand {
        LifecycleCommand::PutPolicy {
            id: "p".into(),
            definition: Value::Null,
            user: None,
            expected,
        }
    }

    fn managed_index() -> (ClusterState, IndexUuid) {
        let index = create("a", 1, 0).uuid;
        let attach = LifecycleCommand::Attach {
            indices: vec![index.clone()],
            policy: "p".into(),
            user: None,
            is_inherited: false,
        };
        let [put, attach] =
            [put(Expected::Absent), attach].map(|command| Command::Lifecycle(Box::new(command)));
        (
            cluster_with(&[
                joined_as("n1", 1),
                Command::CreateIndex(create("a", 1, 0)),
                put,
                attach,
            ]),
            index,
        )
    }

    #[test]
    fn replacing_a_policy_needs_its_seq_no_and_term_and_its_indices_keep_their_copy() {
        let (mut state, index) = managed_index();
        for (expected, status) in [
            (Expected::Absent, 409),
            (Expected::Numbers(7, 1), 409),
            (Expected::Numbers(0, 2), 409),
            (Expected::Numbers(0, 1), 200),
        ] {
            assert_eq!(
                put(expected)
                    .apply(&mut state, &mut facts())
                    .map_or_else(|error| error.status(), |()| 200),
                status,
                "{expected:?}"
            );
        }
        assert_eq!(
            (
                state.lifecycle.policies["p"].version,
                state.lifecycle.managed[&index].policy.version
            ),
            (2, 1)
        );
    }

    #[test]
    fn progress_based_on_an_old_revision_is_refused() {
        let (mut state, index) = managed_index();
        let revision = state.lifecycle.managed[&index].revision;
        let advance = LifecycleCommand::Advance {
            index,
            revision,
            progress: Progress::default(),
            changes_policy: false,
        };
        assert_eq!(advance.apply(&mut state, &mut facts()), Ok(()));
        let before = state.clone();
        assert!(advance.apply(&mut state, &mut facts()).is_err());
        assert_eq!(state, before);
    }

    #[test]
    fn the_next_command_removes_the_entry_of_a_deleted_index() {
        let (mut state, index) = managed_index();
        Command::DeleteIndex(DeleteIndex { uuids: vec![index] })
            .apply(&mut state, &mut facts())
            .unwrap();
        put(Expected::Anything)
            .apply(&mut state, &mut facts())
            .unwrap();
        assert!(state.lifecycle.managed.is_empty());
    }
}
