//! Stores the maintenance window of a group on its voters.

use super::configure::store_terms;
use tandem_common::{Context, Result, log};
use tandem_following::CcrServices;
use tandem_state::lead::{Candidacy, Terms};

/// On the holder: sets or ends the window, and returns when a quorum has stored that.
#[tandem_common::boxed]
pub(crate) async fn store(
    services: &CcrServices,
    context: &Context,
    candidacy: Candidacy<'_>,
    until_millis: Option<i64>,
) -> Result<()> {
    let record = candidacy.record();
    let terms = Terms {
        maintenance_until_millis: until_millis,
        ..record.terms.clone()
    };
    store_terms(
        services,
        context,
        &record.group,
        record.id.clone(),
        terms,
        None,
    )
    .await?;
    log::info!(group = record.group, until = ?until_millis.map(tandem_common::units::iso_time), "the maintenance window has changed");
    Ok(())
}
