//! Removes a pair. The cluster that gets the request takes both clusters through their steps.
//!
//! The standby becomes read-only before the leader stops waiting for it, so the two never both take
//! writes. Trust goes last, because the steps need it.

use super::peer::ReachedPeer;
use super::removal_steps::{self, PRIVILEGE, RemovalPlan};
use super::{RunMode, current_state, follow_up, unlink};
use crate::election;
use crate::peers::pair::{PairTask, RemovalStep};
use crate::peers::revocation;
use tandem_action::security::caller::require_full_admin;
use tandem_api::pair_operations::PairOperationState::{Done, Planned};
use tandem_api::pair_operations::{Acceptance, PairOperation, RemovalRequest};
use tandem_api::problem::Remedy;
use tandem_api::text::quoted;
use tandem_common::settings::catalogue::CLUSTER_READ_ONLY;
use tandem_common::{Context, Error, Result};
use tandem_following::CcrServices;
use tandem_protection::labels::ClusterLabels;
use tandem_state::ClusterState;

/// A request, and this cluster's part in it.
struct Removal<'a> {
    services: &'a CcrServices,
    context: &'a Context,
    state: &'a ClusterState,
    request: RemovalRequest,
    mode: RunMode,
    own: RemovalPlan,
    labels: ClusterLabels,
}

/// Removes the pair, or finishes a removal that was interrupted.
#[tandem_common::boxed]
pub(super) async fn remove(
    services: &CcrServices,
    context: &Context,
    request: RemovalRequest,
    mode: RunMode,
) -> Result<PairOperation> {
    require_full_admin(services, context, PRIVILEGE)?;
    let state = &current_state(services, context).await?;
    let Some(other) = removal_steps::paired_with(state) else {
        return Ok(PairOperation::new(
            Done,
            format!(
                "{} is neither the leader nor the standby of a pair.",
                state.cluster_name
            ),
        ));
    };

    let own = removal_steps::plan(services, context, false).await?;
    let keeps_link = own.record.keeps_link;
    let removal = Removal {
        services,
        context,
        state,
        request,
        mode,
        own,
        labels: ClusterLabels::new(state, other),
    };

    let peer = match ReachedPeer::connect(services, other).await {
        Ok(peer) => peer,
        Err(error) => return removal.alone(&error.to_string()).await,
    };
    match peer
        .run::<RemovalPlan>(context, PairTask::PlanRemoval { keeps_link })
        .await
    {
        Ok(theirs) if theirs.record.is_standby != removal.own.record.is_standby => {
            removal.together(&peer, theirs).await
        }
        Ok(_) => {
            removal
                .alone(
                    "neither cluster follows the other, and the former leader should rejoin first",
                )
                .await
        }
        Err(error @ (Error::ResourceNotFound { .. } | Error::Forbidden { .. })) => {
            removal.alone(&error.to_string()).await
        }
        Err(error) => Err(error),
    }
}

fn interrupted(error: &Error) -> Error {
    Error::named(
        error.type_name(),
        error.status(),
        format!(
            "the removal has stopped half way, and the same request goes on from there: {error}"
        ),
    )
}

impl Removal<'_> {
    /// The names of the leader and the standby.
    fn names(&self) -> (&str, &str) {
        let here = &self.labels.here;
        let other = &self.labels.peer;
        if self.own.record.is_standby {
            (other, here)
        } else {
            (here, other)
        }
    }

    fn new_plan(&self, summary: String) -> PairOperation {
        let (leader, _) = self.names();
        let mut plan = PairOperation::new(Planned, summary);
        plan.warnings
            .push(format!("{leader} will have no standby."));
        if self
            .state
            .standby_group()
            .is_some_and(|group| self.state.candidacy(&group.name).is_some())
        {
            plan.steps
                .push("Automatic failover is switched off.".to_owned());
        }
        plan
    }

    fn clients_warning(&self) -> String {
        let (leader, standby) = self.names();
        format!(
            "Point all clients at {leader} first. {standby} will refuse their writes, and answer reads with old data."
        )
    }

    fn standby_step(&self) -> String {
        let (_, standby) = self.names();
        format!(
            "{standby} stops following and becomes read-only. It keeps its indices and users, does not archive, and runs no policies."
        )
    }

    fn leader_step(&self) -> String {
        let (leader, standby) = self.names();
        format!("{leader} acknowledges writes without {standby}.")
    }

    fn how_to_reuse_standby(&self) -> Remedy {
        let (_, standby) = self.names();
        let body = quoted(&format!(
            r#"{{"persistent":{{"{CLUSTER_READ_ONLY}":null}}}}"#
        ));
        let advice = format!(
            "{standby} is read-only. `tandem protect` makes it a standby again. To use it for something else, lift the block."
        );
        let uuid = if self.own.record.is_standby {
            &self.state.cluster_uuid
        } else {
            &self.own.record.peer.uuid
        };
        follow_up(
            advice,
            standby,
            uuid,
            &[format!("req PUT /_cluster/settings --body {body}")],
        )
    }

    /// Takes a step in the other cluster, or in this one if `cluster` is `None`.
    async fn step(
        &self,
        cluster: Option<&ReachedPeer<'_>>,
        step: RemovalStep,
    ) -> Result<Vec<Remedy>> {
        let outcome = match cluster {
            Some(peer) => peer.run(self.context, PairTask::Remove(step)).await,
            None => removal_steps::run(self.services, self.context, step).await,
        };
        outcome.map_err(|error| interrupted(&error))
    }

    async fn together(
        mut self,
        peer: &ReachedPeer<'_>,
        theirs: RemovalPlan,
    ) -> Result<PairOperation> {
        let keeps_link = theirs.record.keeps_link;
        self.own.record.keeps_link = keeps_link;
        let (leader_name, standby_name) = self.names();

        if self.mode == RunMode::DryRun {
            let leaders_plan = if self.own.record.is_standby {
                &theirs
            } else {
                &self.own
            };
            let mut plan = self.new_plan(format!(
                "{standby_name} stops being the standby of {leader_name}."
            ));
            plan.warnings.push(self.clients_warning());
            plan.steps.extend([self.standby_step(), self.leader_step()]);
            plan.steps.extend(
                leaders_plan.witness.iter().map(|witness| {
                    format!("{witness} stops voting for the two, and trusting them.")
                }),
            );
            plan.follow_up.clone_from(&leaders_plan.follow_up);
            plan.steps.extend(theirs.unlinking);
            plan.steps
                .extend(unlink::plan(self.state, &self.own.record).1);
            return Ok(plan);
        }

        // `None` stands for this cluster.
        let (leader, standby) = if self.own.record.is_standby {
            (Some(peer), None)
        } else {
            (None, Some(peer))
        };
        self.step(
            leader,
            RemovalStep::Begin {
                is_standby: false,
                keeps_link,
            },
        )
        .await?;
        self.step(
            standby,
            RemovalStep::Begin {
                is_standby: true,
                keeps_link,
            },
        )
        .await?;
        self.step(leader, RemovalStep::EndFailover).await?;
        self.step(standby, RemovalStep::Detach(self.request))
            .await?;
        self.step(leader, RemovalStep::Detach(self.request)).await?;
        removal_steps::store_both_detached(self.services, self.context)
            .await
            .map_err(|error| interrupted(&error))?;

        let mut outcome = PairOperation::new(
            Done,
            format!("The pair is removed. {leader_name} takes the writes, and has no standby."),
        );
        // The other cluster unlinks first, because the call to it needs this cluster's connection.
        outcome
            .follow_up
            .extend(self.step(Some(peer), RemovalStep::Unlink).await?);
        outcome
            .follow_up
            .extend(self.step(None, RemovalStep::Unlink).await?);
        outcome.follow_up.push(self.how_to_reuse_standby());
        Ok(outcome)
    }

    /// Takes only this cluster out of the pair. `why` says what keeps the other from taking part.
    async fn alone(mut self, why: &str) -> Result<PairOperation> {
        let candidacy = self
            .state
            .standby_group()
            .and_then(|group| self.state.candidacy(&group.name));
        // A leader that has its lease can switch failover off with the vote of the witness.
        let lacks_quorum = candidacy.is_some_and(|candidacy| {
            self.services.cluster.lead_left(candidacy).is_err() || self.own.witness.is_none()
        });
        self.own.record.is_forced |= lacks_quorum;

        let mut plan = self.plan_alone(why);
        if lacks_quorum && !self.request.accept_two_leaders {
            plan.must_accept.push(Acceptance::TwoLeaders);
        }
        if self.mode == RunMode::DryRun {
            return Ok(plan);
        }

        let here = &self.labels.here;
        let other = &self.labels.peer;
        if !plan.must_accept.is_empty() {
            let fields: Vec<&str> = plan.must_accept.iter().map(|risk| risk.field()).collect();
            let fields = fields.join("] and [");
            return Err(Error::illegal_argument(format!(
                "the removal needs cluster [{other}]: {why}. To take only [{here}] out of the pair, set [{fields}]"
            )));
        }

        removal_steps::store(self.services, self.context, self.own.record.clone()).await?;
        if let Some(candidacy) = candidacy {
            election::switch_off(
                self.services,
                self.context,
                &candidacy.record().group,
                lacks_quorum,
            )
            .await
            .map_err(|error| interrupted(&error))?;
        }
        self.step(None, RemovalStep::Detach(self.request)).await?;
        if unlink::revokes_peer(self.state, &self.own.record) {
            revocation::revoke(self.services, self.context, &self.own.record.peer.uuid)
                .await
                .map_err(|error| interrupted(&error))?;
        }

        let mut outcome =
            PairOperation::new(Done, format!("{here} has left its pair with {other}."));
        outcome.follow_up = self.step(None, RemovalStep::Unlink).await?;
        let advice = format!(
            "If {other} still has its half of the pair, remove that too. If it was lost as the leader, that opens its old data for writes."
        );
        outcome.follow_up.push(follow_up(
            advice,
            other,
            &self.own.record.peer.uuid,
            &["dr remove".to_owned()],
        ));
        if self.own.record.is_standby {
            outcome.follow_up.push(self.how_to_reuse_standby());
        }
        Ok(outcome)
    }

    fn plan_alone(&self, why: &str) -> PairOperation {
        let here = &self.labels.here;
        let record = &self.own.record;
        let other = &self.labels.peer;
        let mut plan = self.new_plan(format!("{here} leaves the pair without {other}: {why}."));

        if !record.are_both_detached {
            if !self.request.accept_data_loss {
                plan.must_accept.push(Acceptance::DataLoss);
            }
            if record.is_standby {
                plan.steps.push(self.standby_step());
                plan.warnings.push(self.clients_warning());
                plan.warnings
                    .push(format!("{other} is not told, and its writes may wait for {here}. If {other} is lost, fail over first."));
            } else {
                plan.steps.push(self.leader_step());
                if self
                    .state
                    .standby_group()
                    .is_some_and(|group| group.is_replaced())
                {
                    plan.steps.push(format!(
                        "{here} takes writes again, although {other} has replaced it."
                    ));
                }
                plan.warnings.push(format!("{other} is not told. If it has taken over, {here} lacks its writes, and both take writes."));
                plan.warnings.push(
                    "Point all clients at the cluster that has led last, and at no other."
                        .to_owned(),
                );
            }
        }

        plan.steps.extend(
            self.own
                .witness
                .iter()
                .map(|witness| format!("{witness} stops trusting {here}.")),
        );
        plan.steps.extend(self.own.unlinking.iter().cloned());
        if unlink::revokes_peer(self.state, record) {
            plan.steps.push(format!(
                "{here} revokes {other}, until `tandem protect` names it again."
            ));
            plan.warnings
                .push(revocation::rotation_advice(self.state, other));
        }
        plan.follow_up.clone_from(&self.own.follow_up);
        plan
    }
}
