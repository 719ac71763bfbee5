//! Turns a request into the steps that are left to do, and checks them against both clusters.
//! Changes nothing.

use super::{api, full_disk, plan_indices, rebuilt, switch};
use crate::observe::readiness;
use crate::peers::calls::{self, CALL_LIMIT, Describe, GroupView};
use crate::{election, peers};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, ErrorKind, Result};
use tandem_following::{CcrServices, names, roles};
use tandem_state::groups::{Group, Peer};
use tandem_state::operations::{Definition, Kind, Operation, Outcome, Report, Scope, Step};
use tandem_state::{ClusterState, UseRoles};

/// A request for a switchover, a failback or a rejoin.
#[derive(Clone, Debug)]
pub struct OperationRequest {
    /// Which of them.
    pub kind: Kind,
    /// The indices.
    pub selection: Selection,
    /// The connection to the leader; `None` to find it.
    pub leader_alias: Option<String>,
    /// The leader's connection to this cluster; `None` to find it.
    pub follower_alias: Option<String>,
    /// The roles of new replications; `None` for those of the present ones.
    pub roles: Option<UseRoles>,
    /// How long writes may be stopped.
    pub drain_timeout: Duration,
    /// How long any other step may wait.
    pub catch_up_timeout: Duration,
    /// Whether only to return the plan.
    pub dry_run: bool,
}

/// The indices of a request.
#[derive(Clone, Debug)]
pub enum Selection {
    /// A group.
    Group(String),
    /// Indices outside groups.
    Indices {
        /// Names or patterns in this cluster.
        patterns: Vec<String>,
        /// The leader's names of indices that do not follow yet and have other names here, by their
        /// names here.
        leader_indices: BTreeMap<String, String>,
        /// Whether auto-follow rules change direction too.
        with_rules: bool,
        /// The groups, of either cluster, whose indices the patterns leave out.
        except_groups: Vec<String>,
    },
}

impl Selection {
    /// Whether an operation with this scope could have come from the selection.
    pub(super) fn is(&self, scope: &Scope) -> bool {
        match (self, scope) {
            (Selection::Indices { patterns, .. }, Scope::Indices(indices)) => {
                indices.pairs.iter().all(|pair| {
                    patterns
                        .iter()
                        .any(|pattern| names::matches(pattern, &pair.here))
                }) && patterns.iter().all(|pattern| {
                    indices
                        .pairs
                        .iter()
                        .any(|pair| names::matches(pattern, &pair.here))
                })
            }
            (Selection::Group(name), _) => scope.group() == Some(name.as_str()),
            _ => false,
        }
    }
}

/// The part of a plan that depends on what is selected.
pub(super) struct Found {
    pub(super) scope: Scope,
    pub(super) alias: String,
    pub(super) peer: Peer,
    /// The steps that make this cluster follow; `None` if it leads and the other follows.
    pub(super) rejoin: Option<Vec<Step>>,
    /// Whether indices here may hold writes that the leader lacks.
    pub(super) may_drop: bool,
    pub(super) report: Report,
    /// The type and the text of each warning about the selection.
    pub(super) warnings: Vec<(&'static str, String)>,
}

/// The operation that answers a request.
#[derive(Clone, Debug)]
pub struct Submitted {
    /// The operation, or its plan.
    pub operation: Arc<Operation>,
    /// For a plan: the type of each warning, in their order. The cluster state keeps only the
    /// texts.
    pub warning_types: Vec<&'static str>,
}

/// Plans an operation. It has no id, and no steps if nothing is left to do.
#[tandem_common::boxed]
pub(super) async fn plan(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    request: &OperationRequest,
) -> Result<Submitted> {
    let found = match &request.selection {
        Selection::Group(name) => find_group(services, context, state, request, name).await?,
        Selection::Indices { .. } => plan_indices::find(services, context, state, request).await?,
    };

    let here = &state.cluster_name;
    let there = found.peer.name.clone();
    let steps = steps(request.kind, &found)?;
    let mut operation = Operation {
        id: String::new(),
        kind: request.kind,
        scope: found.scope,
        peer: found.peer,
        alias: found.alias,
        peer_alias: request.follower_alias.clone(),
        subject: context.subject.clone(),
        drain_timeout: request.drain_timeout,
        catch_up_timeout: request.catch_up_timeout,
        outcome: steps.is_empty().then_some(Outcome::Done),
        steps,
        position: 0,
        detail: String::new(),
        warnings: Vec::new(),
        report: found.report,
        started_millis: 0,
        ended_millis: None,
    };

    if operation.steps.is_empty() {
        return Ok(Submitted {
            operation: Arc::new(operation),
            warning_types: Vec::new(),
        });
    }

    api::require_steps(services, context, &operation)?;
    state.operations.refuse_overlap(&operation.scope)?;
    if operation.steps.contains(&Step::ReplacePeer) {
        rebuilt::ask_to_replace(services, context, &operation).await?;
    }

    let mut warnings = found.warnings;
    if found.may_drop {
        let dropped = format!(
            "Writes of {here} that never reached {there} are dropped, and kept for `tandem dr lost-writes`."
        );
        warnings.push(("dropped_writes", dropped));
        if operation.scope.group().is_some() {
            warnings.push((
                "retired_indices",
                format!("Replicated indices that {there} does not have are retired."),
            ));
        }
    }

    if operation.steps.contains(&Step::Promote) {
        full_disk::refuse_to_lead(state, &operation.scope)?;
        if let Some(withheld) = switch::withheld_alias(state, &operation.scope) {
            return Err(Error::illegal_argument(withheld));
        }
        match switch::ask_to_hand_over(services, context, &operation).await {
            Err(error) if request.dry_run && error.is(ErrorKind::SwitchoverNotAllowed) => {
                warnings.push(("no_consent", error.to_string()))
            }
            checked => warnings.extend(checked?.map(|status| ("leader", status.detail))),
        }

        if request.dry_run && !operation.steps.contains(&Step::Follow) {
            let missing = readiness::missing_after_switchover(
                services,
                context,
                &operation.alias,
                operation.scope.group(),
            )
            .await;
            warnings.extend(missing.into_iter().map(|reason| {
                (
                    "missing",
                    format!("Something will be missing in {here}: {reason}."),
                )
            }));
        }

        let group = if let Scope::Group(definition) = &operation.scope {
            Some(&definition.group)
        } else {
            None
        };
        // The readiness of a standby that follows already has named them.
        if let Some(group) = group.filter(|group| {
            request.dry_run && (!group.options.standby || operation.steps.contains(&Step::Follow))
        }) {
            let warning =
                readiness::staying_behind(services, context, &operation.alias, &there, group).await;
            warnings.extend(warning.map(|warning| ("left_out", warning)));
        }

        warnings.push(("writers", warning_of_writers(group, here, &there)));
    }

    let (warning_types, texts) = warnings.into_iter().unzip();
    operation.warnings = texts;
    Ok(Submitted {
        operation: Arc::new(operation),
        warning_types,
    })
}

/// Says what writers notice when leadership moves from `there` to `here`. Pure.
fn warning_of_writers(group: Option<&Group>, here: &str, there: &str) -> String {
    if group.is_some_and(|group| group.options.forward_writes) {
        return format!(
            "While the leader changes, writes wait, or get 503 and can be repeated. Afterwards {there} forwards them to {here}."
        );
    }
    let status = if group.is_some() { 503 } else { 403 };
    format!(
        "Once writes have stopped, writers get {status} from {there}. Point them at {here} then."
    )
}

/// Returns the steps that are left. Pure.
fn steps(kind: Kind, found: &Found) -> Result<Vec<Step>> {
    let there = &found.peer.name;
    let is_synchronous =
        matches!(&found.scope, Scope::Group(definition) if definition.group.options.synchronous);
    let mut steps = match (&found.rejoin, kind) {
        (None, Kind::Rejoin) => {
            return Err(Error::illegal_argument(format!(
                "this cluster leads, and [{there}] follows it; to change that, send _switchover there"
            )));
        }
        (None, _) => return Ok(Vec::new()),
        (Some(steps), Kind::Rejoin) if steps.is_empty() => return Ok(Vec::new()),
        (Some(steps), Kind::Switchover) if !steps.is_empty() => {
            return Err(Error::illegal_argument(format!(
                "this cluster does not follow [{there}] yet; _failback makes it follow and then lead"
            )));
        }
        (Some(steps), _) => steps.clone(),
    };
    steps.push(Step::CatchUp);
    if kind != Kind::Rejoin {
        steps.extend([Step::StopWrites, Step::Drain, Step::Promote, Step::Reverse]);
    } else if is_synchronous {
        steps.push(Step::Protect);
    }
    Ok(steps)
}

/// Asks which cluster a connection reaches.
pub(super) async fn identify(
    services: &CcrServices,
    state: &ClusterState,
    alias: &str,
) -> Result<Peer> {
    let peer = peers::identify(services, &services.remotes.get(state, alias)?, CALL_LIMIT).await?;
    if peer.uuid == state.cluster_uuid {
        return Err(Error::illegal_argument(format!(
            "[{alias}] leads to this cluster"
        )));
    }
    Ok(peer)
}

async fn find_group(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    request: &OperationRequest,
    name: &str,
) -> Result<Found> {
    let own = state.groups.get(name).map(Arc::as_ref);
    if let Some(own) = own {
        roles::require_each(services, context, roles::START, &[own.local_pattern()])?;
    }

    let alias = match (&request.leader_alias, own) {
        (Some(alias), _) => alias.clone(),
        (None, Some(own)) if own.is_followed() => own.rule.leader_alias.clone(),
        (None, Some(own)) => peers::connection_to(services, &own.peer, CALL_LIMIT)
            .await?
            .alias()
            .to_owned(),
        (None, None) => {
            let reason = format!(
                "{} does not exist here; name the cluster that leads it in [leader_alias]",
                named_group(name)
            );
            return Err(Error::ResourceNotFound { reason });
        }
    };

    let peer = identify(services, state, &alias).await?;
    let view = calls::call(
        services,
        (&alias, &peer),
        Describe(name.to_owned()),
        CALL_LIMIT,
    )
    .await?;
    let mut rejoin = rejoin_steps(&state.cluster_uuid, own, name, (&alias, &peer), &view)?;

    // An earlier rejoin may have failed after this cluster began to follow, and before the failover
    // was on again.
    let is_unfinished = request.kind == Kind::Rejoin
        && state.candidacy(name).is_none()
        && view
            .definition
            .as_ref()
            .is_some_and(|definition| definition.witness.is_some());
    if let Some(steps) = rejoin
        .as_mut()
        .filter(|steps| steps.is_empty() && is_unfinished)
    {
        steps.push(Step::Follow);
    }

    let unknown = || Error::ResourceNotFound {
        reason: format!(
            "cluster [{}] does not know {}; put the group on the cluster that is to follow",
            peer.name,
            named_group(name)
        ),
    };
    let mut definition =
        match own.filter(|own| (own.is_followed() && !is_unfinished) || rejoin.is_none()) {
            Some(own) => Definition::of(state, own),
            None => view.definition.ok_or_else(unknown)?,
        };

    let rule = Arc::make_mut(&mut definition.group.rule);
    rule.roles = request.roles.clone().or(rule.roles.take());
    if request.kind != Kind::Rejoin && rule.follower_pattern.is_some() {
        return Err(Error::illegal_argument(format!(
            "{} renames its indices, so its direction cannot be reversed",
            named_group(name)
        )));
    }

    let options = &definition.group.options;
    if let Some(steps) = rejoin.as_mut().filter(|steps| !steps.is_empty()) {
        if (options.binds_leader() || options.standby)
            && view
                .bound_to
                .is_some_and(|bound| bound.uuid != state.cluster_uuid)
        {
            steps.insert(0, Step::ReplacePeer);
        }
        if let Some(witness) = &definition.witness {
            election::check_here(services, &peer, witness).await?;
        }
    } else if let Some(own) = own.filter(|own| own.is_followed()) {
        match request.kind {
            Kind::Rejoin => readiness::refuse_lost_history(state, own)?,
            _ => readiness::refuse_halted(state, own)?,
        }
    }

    let is_covered =
        |index: &Arc<_>| definition.group.covers(index) && state.is_leader_index(index);
    let may_drop = rejoin.as_ref().is_some_and(|steps| !steps.is_empty())
        && state.indices.values().any(is_covered);
    Ok(Found {
        scope: Scope::Group(Arc::new(definition)),
        alias,
        peer,
        rejoin,
        may_drop,
        report: Report::default(),
        warnings: Vec::new(),
    })
}

/// Decides which of two clusters leads a group, and returns [`Found::rejoin`]. Pure.
fn rejoin_steps(
    me: &str,
    own: Option<&Group>,
    name: &str,
    (alias, peer): (&str, &Peer),
    view: &GroupView,
) -> Result<Option<Vec<Step>>> {
    let there = &peer.name;
    let problem = match (own, &view.leader) {
        (Some(own), _) if own.is_followed() && own.peer.uuid != peer.uuid => format!(
            "[{alias}] leads to cluster [{there}/{}], not to the leader of {}. If the leader was rebuilt, promote the \
             group here, and send _rejoin there",
            peer.uuid,
            named_group(name)
        ),
        (Some(own), _) if own.is_followed() => return Ok(Some(Vec::new())),
        (_, Some(leader)) if leader.uuid == me => return Ok(None),
        (_, Some(leader)) => format!(
            "cluster [{there}] follows {} of cluster [{}/{}]; if that is lost, promote the group in [{there}] first",
            named_group(name),
            leader.name,
            leader.uuid
        ),
        (Some(own), None) if own.promotions >= view.promotions => format!(
            "{} was not promoted in [{there}] since it was led here, so following would drop the newer writes; send \
             _rejoin to [{there}]",
            named_group(name)
        ),
        (_, None) => return Ok(Some(vec![Step::Follow])),
    };
    Err(Error::illegal_argument(problem))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_state::groups::Side;

    #[test]
    fn a_cluster_follows_only_one_that_was_promoted_after_it() {
        let peer = |uuid: &str| Peer {
            uuid: uuid.into(),
            name: uuid.into(),
        };
        let group = |side, of: &str, promotions| {
            let mut group = Group::default().on_side(side);
            group.peer = peer(of);
            group.promotions = promotions;
            group
        };
        let decide = |own: Option<Group>, leader: Option<&str>, promotions| {
            let view = GroupView {
                leader: leader.map(peer),
                bound_to: None,
                promotions,
                definition: None,
            };
            rejoin_steps("me", own.as_ref(), "shop", ("w", &peer("west")), &view).ok()
        };
        assert_eq!(decide(None, None, 0), Some(Some(vec![Step::Follow])));
        assert_eq!(
            decide(Some(group(Side::Leader, "west", 1)), None, 2),
            Some(Some(vec![Step::Follow]))
        );
        assert_eq!(
            decide(Some(group(Side::Follower, "west", 1)), None, 1),
            Some(Some(Vec::new()))
        );
        assert_eq!(
            decide(Some(group(Side::Leader, "west", 1)), Some("me"), 1),
            Some(None)
        );
        assert_eq!(decide(Some(group(Side::Leader, "west", 1)), None, 1), None);
        assert_eq!(
            decide(Some(group(Side::Follower, "lost", 0)), None, 0),
            None
        );
        assert_eq!(decide(None, Some("lost"), 0), None);
    }
}
