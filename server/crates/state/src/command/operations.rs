//! The commands of switchovers, failbacks and rejoins. A command about a step names its position,
//! so a late one changes nothing.

use super::revocation::Revocation;
use super::{Command, Facts, synchronous};
use crate::ClusterState;
use crate::groups::{MetadataPart, Peer};
use crate::operations::{Consent, Definition, Kind, Operation, Operations, Outcome, Report};
use crate::standby::SAVED_OBJECTS_INDEX;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::wording::named_group;
use tandem_common::{Error, IndexUuid, Result, feature_level};

/// How many operations run at once.
const RUNNING_MAX: usize = 128;
/// How many that have ended are kept.
const ENDED_MAX: usize = 16;
/// How many definitions of other clusters' groups are kept.
const DEFINITIONS_MAX: usize = 256;

/// Changes the operations of this cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum OperationCommand {
    /// Stores a new operation, unless one of its id exists. A handover uses up the consent for its
    /// peer.
    Begin(Arc<Operation>),
    /// Changes the operation with this id, if it is at this position.
    Change(String, usize, Progress),
    /// Lets the cluster with this UUID take indices over once.
    Allow(String, Consent),
    /// Keeps a group as the cluster of this name has defined it.
    Remember(String, Arc<Definition>),
    /// Puts a rebuilt cluster in the place of a group's follower, and from feature level 12 on
    /// revokes that.
    ReplacePeer {
        /// The group, which this cluster leads.
        group: String,
        /// The UUID of the follower that is lost.
        lost: String,
        /// Its successor.
        peer: Peer,
    },
}

/// A change of one operation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Progress {
    /// The step waits for this.
    Wait(String),
    /// The step is done; with the new report if it has found anything.
    Advance(Option<Report>),
    /// No further step is to run.
    Stop(Outcome),
    /// Nothing is left to tell the other cluster.
    End,
}

impl OperationCommand {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &Facts) -> Result<()> {
        let mut operations = Operations::clone(&state.operations);
        match self {
            OperationCommand::Begin(operation) => begin(&mut operations, operation, facts)?,
            OperationCommand::Change(id, position, progress) => {
                change(&mut operations, id, *position, progress, facts)?
            }
            OperationCommand::Allow(cluster, consent) => {
                operations
                    .consents
                    .retain(|_, consent| consent.until_millis > facts.at_millis);
                operations.consents.insert(cluster.clone(), consent.clone());
            }
            OperationCommand::Remember(cluster, definition) => {
                operations.definitions.retain(|(other, known)| {
                    other != cluster || known.group.name != definition.group.name
                });
                operations
                    .definitions
                    .push((cluster.clone(), Arc::clone(definition)));
                let excess = operations.definitions.len().saturating_sub(DEFINITIONS_MAX);
                operations.definitions.drain(..excess);
            }
            OperationCommand::ReplacePeer { group, lost, peer } => {
                replace_peer(state, group, lost, peer)?
            }
        }
        state.operations = Arc::new(operations);
        Ok(())
    }
}

/// Refuses a change to indices that are being handed over. It is checked here, in the order of the
/// log, because the follower takes the metadata as they are at the fence.
pub(super) fn refuse_fenced(state: &ClusterState, command: &Command) -> Result<()> {
    if !state
        .operations
        .all
        .iter()
        .any(|operation| operation.is_fence())
    {
        return Ok(());
    }
    // The group that carries the definitions always covers the saved objects.
    if command.carried_definitions(state).is_some() && state.followed_standby_group().is_none() {
        state.refuse_fenced(SAVED_OBJECTS_INDEX)?;
    }
    super::changed_by(state, command)
        .0
        .iter()
        .try_for_each(|name| state.refuse_fenced(name))
}

fn begin(operations: &mut Operations, operation: &Operation, facts: &Facts) -> Result<()> {
    if operations.get(&operation.id).is_ok() {
        return Ok(());
    }
    operations.refuse_overlap(&operation.scope)?;
    if operations.running().count() >= RUNNING_MAX {
        return Err(Error::illegal_argument(format!(
            "at most [{RUNNING_MAX}] replication operations run at once"
        )));
    }
    if operation.kind == Kind::Handover {
        operations.consents.remove(&operation.peer.uuid);
    }
    operations.all.push(Arc::new(Operation {
        started_millis: facts.at_millis,
        ..operation.clone()
    }));
    Ok(())
}

fn change(
    operations: &mut Operations,
    id: &str,
    position: usize,
    progress: &Progress,
    facts: &Facts,
) -> Result<()> {
    let is_expected = |one: &&mut Arc<Operation>| {
        one.id == id
            && one.position == position
            && one.ended_millis.is_none()
            && one.outcome.is_some() == (*progress == Progress::End)
    };
    let stale = || Error::IllegalState {
        reason: format!("replication operation [{id}] has gone on meanwhile"),
    };
    let operation = Arc::make_mut(
        operations
            .all
            .iter_mut()
            .find(is_expected)
            .ok_or_else(stale)?,
    );
    match progress {
        Progress::Wait(detail) => operation.detail.clone_from(detail),
        Progress::Advance(report) => {
            operation.position += 1;
            operation.detail.clear();
            if let Some(report) = report {
                operation.report = report.clone();
            }
            if operation.position >= operation.steps.len() {
                (operation.outcome, operation.ended_millis) =
                    (Some(Outcome::Done), Some(facts.at_millis));
            }
        }
        Progress::Stop(outcome) => operation.outcome = Some(outcome.clone()),
        Progress::End => operation.ended_millis = Some(facts.at_millis),
    }
    // The one that has just ended stays, however early it began.
    let is_spare = |one: &Arc<Operation>| one.ended_millis.is_some() && one.id != id;
    if operations
        .all
        .iter()
        .filter(|one| one.ended_millis.is_some())
        .count()
        > ENDED_MAX
        && let Some(oldest) = operations.all.iter().position(is_spare)
    {
        operations.all.remove(oldest);
    }
    Ok(())
}

fn replace_peer(state: &mut ClusterState, name: &str, lost: &str, peer: &Peer) -> Result<()> {
    let group = state.group(name)?;
    let is_handed_over = state
        .operations
        .running()
        .any(|operation| operation.is_fence() && operation.scope.group() == Some(name));
    if group.is_followed()
        || group.peer.uuid != lost
        || state.candidacy(name).is_some()
        || is_handed_over
    {
        return Err(Error::IllegalState {
            reason: format!("{} was changed meanwhile", named_group(name)),
        });
    }
    let members: Vec<IndexUuid> = state
        .members_of(group)
        .into_iter()
        .map(|index| index.uuid.clone())
        .collect();
    let version = state.version;
    let group = state.group_mut(name)?;
    group.peer = peer.clone();
    group.epoch += 1;
    group.confirmed = Some(MetadataPart::joining(version));
    // An operator has declared the cluster lost that had replaced this one.
    group.promoted_standby = None;
    synchronous::release(state, &members, lost);
    if state.feature_level >= feature_level::REVOKED_CLUSTERS {
        Revocation::Revoke(lost.to_owned()).apply(state);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::DeleteIndex;
    use super::super::tests::{cluster_with, create, facts, joined_as};
    use super::*;
    use crate::FollowRule;
    use crate::groups::Group;
    use crate::operations::{Scope, Step};
    use std::time::Duration;
    use tandem_common::Subject;

    fn handover(id: &str) -> OperationCommand {
        let rule = Arc::new(FollowRule {
            pattern: "shop-*".into(),
            ..FollowRule::default()
        });
        OperationCommand::Begin(Arc::new(Operation {
            id: id.into(),
            kind: Kind::Handover,
            scope: Scope::Group(Arc::new(Definition {
                group: Group {
                    name: "shop".into(),
                    rule,
                    ..Group::default()
                },
                witness: None,
            })),
            peer: Peer::default(),
            alias: "west".into(),
            peer_alias: None,
            subject: Subject::Everyone,
            drain_timeout: Duration::ZERO,
            catch_up_timeout: Duration::ZERO,
            steps: vec![Step::StopWrites, Step::HandOver, Step::Follow],
            position: 0,
            detail: String::new(),
            warnings: Vec::new(),
            report: Report::default(),
            outcome: None,
            started_millis: 0,
            ended_millis: None,
        }))
    }

    fn fenced() -> ClusterState {
        let mut state = cluster_with(&[
            joined_as("n1", 1),
            Command::CreateIndex(create("shop-a", 1, 0)),
        ]);
        handover("1").apply(&mut state, &facts()).unwrap();
        state
    }

    fn step(state: &mut ClusterState, id: &str, position: usize, progress: Progress) -> Result<()> {
        OperationCommand::Change(id.into(), position, progress).apply(state, &facts())
    }

    #[test]
    fn a_handover_refuses_changes_to_its_indices_until_it_stops() {
        let mut state = fenced();
        let delete = Command::DeleteIndex(DeleteIndex {
            uuids: vec![state.indices["shop-a"].uuid.clone()],
        });
        for refused in [&delete, &Command::CreateIndex(create("shop-b", 1, 0))] {
            assert_eq!(
                refused
                    .apply(&mut state, &mut facts())
                    .unwrap_err()
                    .status(),
                503
            );
        }
        Command::CreateIndex(create("other", 1, 0))
            .apply(&mut state, &mut facts())
            .unwrap();
        assert_eq!(
            handover("2")
                .apply(&mut state, &facts())
                .unwrap_err()
                .status(),
            409
        );
        step(&mut state, "1", 0, Progress::Stop(Outcome::Cancelled)).unwrap();
        delete.apply(&mut state, &mut facts()).unwrap();
    }

    #[test]
    fn a_handover_either_gives_up_or_lets_its_follower_be_promoted() {
        let release = Progress::Advance(None);
        let give_up = Progress::Stop(Outcome::Cancelled);
        for (first, second, is_fenced) in [(&release, &give_up, true), (&give_up, &release, false)]
        {
            let mut state = fenced();
            step(&mut state, "1", 0, Progress::Advance(None)).unwrap();
            step(&mut state, "1", 1, first.clone()).unwrap();
            assert!(step(&mut state, "1", 1, second.clone()).is_err());
            assert_eq!(state.refuse_fenced("shop-a").is_err(), is_fenced);
        }
    }

    #[test]
    fn only_the_latest_operations_are_kept() {
        let mut state = ClusterState::default();
        for id in (0..ENDED_MAX + 2).map(|id| id.to_string()) {
            handover(&id).apply(&mut state, &facts()).unwrap();
            step(&mut state, &id, 0, Progress::Stop(Outcome::Cancelled)).unwrap();
            step(&mut state, &id, 0, Progress::End).unwrap();
        }
        assert_eq!(
            (
                state.operations.all.len(),
                state.operations.all[0].id.as_str()
            ),
            (ENDED_MAX, "2")
        );
    }
}
