//! Promotes a group by hand. If it has failover, the lead is won first.

use crate::groups::promote::{check, drain_and_open, prepare};
use crate::groups::{GroupPromotion, PromotedGroup};
use crate::{late_writes, lead, synchronous};
use tandem_common::{Context, Result};
use tandem_following::CcrServices;
use tandem_following::promote::Promoted;
use tandem_state::ClusterState;
use tandem_state::groups::Group;

/// Promotes a group, or some of its members. Works without the leader.
///
/// # Errors
/// The group is unknown or led here; the target is not available; the voters refuse; a member cannot be pushed back.
/// Nothing is promoted in these cases.
#[tandem_common::boxed]
pub async fn promote(services: &CcrServices, context: &Context, name: &str, request: GroupPromotion) -> Result<PromotedGroup> {
    let state = services.cluster.state();
    check(services, context, &state, name, &request)?;
    // Asked first, because the voters do not judge a cluster that is being promoted by hand.
    let status = lead::status(services, context, name).await;
    let group = state.followed_group(name)?;
    // A switchover has taken every write before.
    let is_complete = request.takes_up_claim || status.as_ref().is_some_and(lead::LeadStatus::is_heir);
    let late_writes = (!is_complete).then(|| late_writes::of_group(&state, group));
    let doubt = status.and_then(|status| status.doubt).or_else(|| doubt_of_synchronous(&state, group));
    let mut claim = None;
    if !request.indices.is_empty() {
        state.leads.refuse_while_on(name, "be promoted in part")?;
    } else if !request.dry_run {
        prepare(services, context, &state, name, &request).await?;
        claim = lead::claim(services, context, name, &request).await?;
    }
    let mut promoted = drain_and_open(services, context, name, &request, late_writes).await?;
    if let Some(claim) = claim {
        lead::confirm(claim, name).await?;
    }
    // The leader may be gone by the time that a dry run is carried out.
    let warn = if request.dry_run { Promoted::put_in_doubt } else { Promoted::doubt_last_contact };
    for one in &mut promoted.indices {
        let of_member = || synchronous::doubt_of_member(&state, &one.index).filter(|_| request.dry_run && one.warning.is_none());
        if let Some(why) = doubt.or_else(of_member) {
            warn(one, why);
        }
    }
    Ok(promoted)
}

/// Returns why the last contact of a synchronous group does not show that it has every acknowledged write. Pure.
fn doubt_of_synchronous(state: &ClusterState, group: &Group) -> Option<&'static str> {
    if !group.options.synchronous {
        return None;
    }
    if state.seat(&group.name).is_some_and(|seat| seat.record().is_automatic() && !seat.record().heirs.contains(seat.me)) {
        return Some("this cluster may lack acknowledged writes: the voters do not count it as an heir");
    }
    let is_paused = group.is_paused() || state.followers_of(group).iter().any(|(_, entry)| entry.is_paused());
    is_paused.then_some(synchronous::PAUSED_DOUBT)
}
