//! Stores the maintenance window of a group on its voters.

use super::configure::store_terms;
use super::requests::{GetVoterLevel, ask_manager};
use crate::peers;
use std::time::Duration;
use tandem_common::feature_level::PAIR_OPERATIONS;
use tandem_common::{Context, Error, Result, log};
use tandem_following::CcrServices;
use tandem_state::groups::Peer;
use tandem_state::lead::{Candidacy, Terms};

/// How long a voter may take to report its feature level.
const IDENTIFY_TIMEOUT: Duration = Duration::from_secs(3);

/// Checks that every voter can store a window. One of an earlier release would drop it from the record, and fail over all the same.
#[tandem_common::boxed]
pub(crate) async fn check_voters(services: &CcrServices, context: &Context, candidacy: Candidacy<'_>) -> Result<()> {
    services.cluster.state().require_feature_level(PAIR_OPERATIONS, "maintenance")?;
    // They were checked when that window was stored.
    if candidacy.record().terms.maintenance_until_millis.is_some() {
        return Ok(());
    }
    let others: Vec<&Peer> = candidacy.record().voters().filter(|voter| voter.uuid != candidacy.me).collect();
    for voter in others {
        let name = &voter.name;
        let reason = match voter_level(services, context, voter).await? {
            Some(level) if level >= PAIR_OPERATIONS => continue,
            Some(_) => format!("maintenance cannot be used until all nodes are upgraded in cluster [{name}]"),
            None => format!("cluster [{name}] does not answer, so it is not known whether its release respects a maintenance window"),
        };
        return Err(Error::illegal_argument(reason));
    }
    Ok(())
}

/// Asks a voter. For one that is down, the cluster manager has the level from its last contact.
async fn voter_level(services: &CcrServices, context: &Context, voter: &Peer) -> Result<Option<u32>> {
    match peers::reach(services, voter, IDENTIFY_TIMEOUT).await {
        Ok((_, level)) => Ok(Some(level)),
        Err(_) => ask_manager(services, context, GetVoterLevel(voter.uuid.clone())).await,
    }
}

/// On the holder: sets or ends the window, and returns when a quorum has stored that.
#[tandem_common::boxed]
pub(crate) async fn store(services: &CcrServices, context: &Context, candidacy: Candidacy<'_>, until_millis: Option<i64>) -> Result<()> {
    let record = candidacy.record();
    let terms = Terms { maintenance_until_millis: until_millis, ..record.terms.clone() };
    store_terms(services, context, &record.group, record.id.clone(), terms, None).await?;
    log::info!(group = record.group, until = ?until_millis.map(tandem_common::units::iso_time), "the maintenance window has changed");
    Ok(())
}
