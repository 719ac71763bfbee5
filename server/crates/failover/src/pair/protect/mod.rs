//! Makes one cluster the standby of another, with all that a failover and a failback need.
//!
//! A client that is an administrator in each cluster collects their [`Introduction`]s, and sends
//! all of them to each. Each cluster then works out its own [`Share`] from what it has now, so no
//! cluster acts on the word of another, no secret changes hands, and nothing is remembered between
//! requests: repeating one does what is left. The standby comes last, since it puts the group.

mod capacity;
mod definition;
mod introduction;
mod inventory;
pub(crate) mod links;
mod request;
mod room;
mod tiers;

pub use introduction::{Facts, Introduction, introduce};
pub use request::{Request, WithoutStandby};

use crate::group;
use inventory::Inventory;
use links::Links;
use std::collections::BTreeSet;
use tandem_action::security::caller::require_full_admin;
use tandem_api::pair_setup::{PairRole as Role, ProtectionShareJson as Share};
use tandem_common::settings::catalogue::CLUSTER_READ_ONLY;
use tandem_common::{Context, Error, Result};
use tandem_following::CcrServices;
use tandem_state::command::groups::{GroupCommand, RemovePair};
use tandem_state::pause_cause::PauseCause;

/// The name of the group.
const GROUP: &str = tandem_api::protection::PAIR_GROUP;
/// What needs a full administrator, for the refusal.
const PRIVILEGE: &str = "protecting a cluster";

/// A share, with the changes behind its steps.
struct Planned {
    share: Share,
    links: Links,
    group: Option<definition::Change>,
    /// Whether members have paused because the leader refused this cluster, as it does after a
    /// missed change of CA.
    resumes: bool,
}

/// Returns what is left to do in this cluster. Changes nothing.
///
/// # Errors
/// The caller is not a full administrator; the request does not name this cluster.
#[tandem_common::boxed]
pub async fn plan(services: &CcrServices, context: &Context, request: Request) -> Result<Share> {
    Ok(planned(services, context, &request.oriented()).await?.share)
}

/// Does what is left to do in this cluster, and returns it.
///
/// # Errors
/// As [`plan`]; there are blockers; a step fails. The steps before it stay done.
#[tandem_common::boxed]
pub async fn apply(services: &CcrServices, context: &Context, request: Request) -> Result<Share> {
    let request = request.oriented();
    let Planned {
        share,
        links,
        group,
        resumes,
    } = planned(services, context, &request).await?;
    if !share.obstacles.is_empty() {
        return Err(Error::illegal_argument(share.obstacles.join(" ")));
    }
    if let Some(reason) = &share.needs_acceptance
        && !request.accept_data_loss
    {
        return Err(Error::illegal_argument(format!(
            "{reason} If they are not, set [accept_data_loss]."
        )));
    }

    if share.role != Role::Witness && services.cluster.state().pair_removal.is_some() {
        group::submit(
            services,
            context,
            GroupCommand::RemovePair(RemovePair::Record(None)),
        )
        .await?;
    }
    links.apply(services, context).await?;
    if let Some(group) = group {
        group
            .apply(services, context, &request.leader.peer())
            .await?;
    }

    if resumes {
        group::resume(services, context, GROUP, false).await?;
    }
    Ok(share)
}

#[tandem_common::boxed]
async fn planned(services: &CcrServices, context: &Context, request: &Request) -> Result<Planned> {
    require_full_admin(services, context, PRIVILEGE)?;
    let state = services.cluster.read_index(context).await?;
    let role = request.role_of(&state.cluster_uuid)?;
    let mut share = Share {
        role,
        steps: Vec::new(),
        obstacles: request.obstacles(),
        warnings: Vec::new(),
        needs_acceptance: None,
    };
    let here = &state.cluster_name;

    if role != Role::Witness && state.pair_removal.is_some() {
        share.steps.push(format!(
            "{here} gives up the unfinished removal of its pair."
        ));
    }

    let is_new = role != Role::Witness && state.standby_group().is_none();
    let lifts_block = is_new && role == Role::Standby && CLUSTER_READ_ONLY.get(&*state);
    if lifts_block {
        share.steps.push(format!(
            "{here} lifts its {CLUSTER_READ_ONLY} once it follows."
        ));
    } else if is_new && CLUSTER_READ_ONLY.get(&*state) {
        share.obstacles.push(format!(
            "{here} is read-only, as a former standby is. Name the cluster that takes the writes first, or lift {CLUSTER_READ_ONLY}."
        ));
    }

    let mut links = Links::plan(
        &state,
        request,
        &links::survey(services, &state).await,
        &mut share,
    );
    links
        .revoke_replaced(services, &state, request, &mut share)
        .await;
    share.obstacles.extend(links.probe(services, &state).await?);
    if role != Role::Witness && !state.groups.contains_key(GROUP) {
        let refusal = state.check_room_for(&definition::whole_cluster()).err();
        share
            .obstacles
            .extend(refusal.map(|error| format!("In {}, {error}.", state.cluster_name)));
    }

    if role == Role::Standby {
        let mut related = BTreeSet::new();
        if is_new {
            let inventory =
                Inventory::measure(services, context, &state, &definition::whole_cluster()).await;
            related = inventory.related_to(request.leader.facts.inventory.as_ref());
            inventory.add_to_plan(request, &mut share);
        }
        capacity::check(services, context, &state, request, &related, &mut share).await;
    }
    let group = if role == Role::Standby {
        definition::Change::plan(&state, context, request, &links, &mut share)
    } else {
        None
    };

    let members = state
        .followed_group(GROUP)
        .map(|group| state.followers_of(group))
        .unwrap_or_default();
    let resumes = members
        .iter()
        .any(|(_, entry)| entry.pause_cause() == Some(PauseCause::PermissionMissing));
    if resumes {
        share.steps.push(format!(
            "{here} resumes the indices that paused when the leader refused it."
        ));
    }
    Ok(Planned {
        share,
        links,
        group,
        resumes,
    })
}
