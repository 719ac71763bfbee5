//! Makes one cluster the synchronous standby of another, with all that a takeover and the way back need.
//!
//! A client that is an administrator in each cluster collects their [`Introduction`]s, and sends all of them to each. Each cluster then
//! works out its own [`Share`] from what it has now, so no cluster acts on the word of another, no secret changes hands, and nothing is
//! remembered between requests: repeating one does what is left. The standby comes last, since it puts the group.

mod group;
mod introduction;
mod links;
mod request;

pub use introduction::{Facts, Introduction, introduce};
pub use request::{Request, Role, WithoutStandby};

use links::Links;
use tandem_action::security::caller::require_full_admin;
use tandem_common::{Context, Error, Result};
use tandem_following::CcrServices;

/// The name of the group.
const GROUP: &str = "standby";
/// What needs a full administrator, for the refusal.
const PRIVILEGE: &str = "protecting a cluster";

/// What one cluster has to do.
#[derive(Debug)]
pub struct Share {
    /// What the cluster is. After a takeover, that is not what the request says.
    pub role: Role,
    /// What it does, in order.
    pub steps: Vec<String>,
    /// What a person has to put right first.
    pub obstacles: Vec<String>,
    /// What the steps take from it.
    pub warnings: Vec<String>,
}

/// A share, with the changes behind its steps.
struct Planned {
    share: Share,
    links: Links,
    group: Option<group::Change>,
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
/// As [`plan`]; there are obstacles; a step fails. The steps before it stay done.
#[tandem_common::boxed]
pub async fn apply(services: &CcrServices, context: &Context, request: Request) -> Result<Share> {
    let request = request.oriented();
    let Planned { share, links, group } = planned(services, context, &request).await?;
    if !share.obstacles.is_empty() {
        return Err(Error::illegal_argument(share.obstacles.join(" ")));
    }
    links.apply(services, context).await?;
    if let Some(group) = group {
        group.apply(services, context, &request.leader.peer()).await?;
    }
    Ok(share)
}

#[tandem_common::boxed]
async fn planned(services: &CcrServices, context: &Context, request: &Request) -> Result<Planned> {
    require_full_admin(services, context, PRIVILEGE)?;
    let state = services.cluster.read_index(context).await?;
    let role = request.role_of(&state.cluster_uuid)?;
    let mut share = Share { role, steps: Vec::new(), obstacles: request.obstacles(), warnings: Vec::new() };
    let links = Links::plan(&state, request, &links::survey(services, &state).await, &mut share);
    if role != Role::Witness && !state.groups.contains_key(GROUP) {
        let refusal = state.check_room_for(&group::whole_cluster()).err();
        share.obstacles.extend(refusal.map(|error| format!("In {}, {error}.", state.cluster_name)));
    }
    let group = if role == Role::Standby { group::Change::plan(&state, context, request, &links, &mut share) } else { None };
    Ok(Planned { share, links, group })
}
