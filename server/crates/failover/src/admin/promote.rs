//! Promotes a group by hand. If it has failover, this cluster first has to win the leadership.

use crate::election;
use crate::group::late_writes;
use crate::group::promote::{check, drain_and_open, prepare};
use crate::group::{GroupPromotion, PromotedGroup};
use tandem_common::{Context, Result};
use tandem_following::CcrServices;
use tandem_following::promote::Promoted;
use tandem_protection::data_loss;

/// Promotes a group, or some of its members. Works without the leader.
///
/// # Errors
/// The group is unknown or led here; the target is not available; the voters refuse; a member
/// cannot be pushed back. Nothing is promoted in these cases.
#[tandem_common::boxed]
pub async fn promote(
    services: &CcrServices,
    context: &Context,
    name: &str,
    request: GroupPromotion,
) -> Result<PromotedGroup> {
    let state = services.cluster.state();
    check(services, context, &state, name, &request)?;

    // Asked first, because the voters do not judge a cluster that is being promoted by hand.
    let status = election::status(services, context, name).await;
    let group = state.followed_group(name)?;
    let mut claim = None;
    if !request.indices.is_empty() {
        state.leads.refuse_while_on(name, "be promoted in part")?;
    } else if !request.dry_run {
        prepare(services, context, &state, name, &request).await?;
        claim = election::claim(services, context, name, &request).await?;
    }

    // The election may have brought a newer record. A switchover has taken every write before.
    let is_listed = services
        .cluster
        .state()
        .candidacy(name)
        .is_some_and(|candidacy| {
            candidacy.record().in_sync.contains(candidacy.me) && !candidacy.lead.is_forced
        });
    let has_all = request.takes_up_claim
        || (is_listed && status.as_ref().is_some_and(|status| status.is_in_sync));

    let late_writes = (!has_all).then(|| late_writes::of_group(&state, group));
    let mut promoted = drain_and_open(services, context, name, &request, late_writes).await?;
    if let Some(claim) = claim {
        election::confirm(claim, name).await?;
    }

    // The leader may be gone by the time that a dry run is carried out.
    let warn = if request.dry_run {
        Promoted::put_in_doubt
    } else {
        Promoted::doubt_last_contact
    };
    for one in &mut promoted.indices {
        if let Some(why) = data_loss::promotion_warning(
            &state,
            &one.index,
            services.cluster.state().incarnations.current().id,
            status.as_ref(),
        ) {
            warn(one, why);
        }
    }
    Ok(promoted)
}
