//! Readiness tries: a follower cluster runs [preflight checks](tandem_action::preflight checks) of
//! its leader's work, and reports those that fail here and not on the leader.
//!
//! `plan` chooses the preflight checks, `compare` runs them on both clusters, `leader` is the other
//! side of that, and `rounds` repeats it on the cluster manager. Only readiness reads the result:
//! no promotion waits for it.

mod archive;
mod compare;
mod leader;
mod plan;
mod rounds;

pub use archive::{ArchivePreflight, Leader, set_archive_preflight};
pub(crate) use leader::{needs_of_standby, run_for_follower};
pub(crate) use rounds::{HANDLERS, start};
pub use tandem_protection::preflight::{FailedPreflight, Preflights};

use super::Source;
use plan::Scope;
use rounds::Want;
use tandem_common::{Context, Result, Subject};
use tandem_following::{CcrServices, roles};
use tandem_security::access;
use tandem_state::groups::Group;

/// Returns the result of the preflight checks of a group or, without one, of the followers over
/// `alias` that are in none.
#[tandem_common::boxed]
pub(super) async fn last_result(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    group: Option<&Group>,
    source: Source<'_>,
    leader_answers: bool,
) -> Result<Preflights> {
    let want = match source {
        Source::Leader(_) | Source::Poll(..)
            if leader_answers && matches!(context.subject, Subject::Node) =>
        {
            Want::Current
        }
        Source::Leader(_) if leader_answers => Want::Recent,
        Source::Leader(_) | Source::Poll(..) | Source::LastHeard(_) => Want::Last,
    };
    let scope = Scope {
        alias: alias.to_owned(),
        group: group.map(|group| group.name.clone()),
    };
    let mut preflights = rounds::result(services, scope, want).await?;
    if !access::is_unlimited(&services.access, context) {
        preflights.withhold(&roles::shown(services, context));
    }
    Ok(preflights)
}
