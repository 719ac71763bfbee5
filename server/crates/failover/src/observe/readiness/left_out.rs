//! The indices that a group leaves in one cluster although its pattern matches them: hidden ones,
//! and those that begin with a dot.

use super::{ACTION, ASK_LIMIT, members};
use tandem_common::Context;
use tandem_following::{CcrServices, roles};
use tandem_protection::coverage::in_leader;
use tandem_state::groups::Group;

/// Returns the warning of a plan that moves the lead of `group` here from the cluster `there`,
/// behind `alias`.
#[tandem_common::boxed]
pub(crate) async fn staying_behind(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    there: &str,
    group: &Group,
) -> Option<String> {
    match members::list(
        services,
        &Context::background(ACTION),
        alias,
        None,
        ASK_LIMIT,
    )
    .await
    {
        Ok((_, listed)) => {
            let names = in_leader(
                &services.cluster.state(),
                group,
                &listed.indices,
                &roles::shown(services, context),
            )?;
            Some(format!(
                "Indices that are hidden or begin with a dot stay behind, and will exist only in {there}: {names}."
            ))
        }
        Err(error) => Some(format!(
            "It is not known whether hidden indices stay behind in {there}: {error}."
        )),
    }
}
