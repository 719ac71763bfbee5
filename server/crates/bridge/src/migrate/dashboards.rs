//! The saved objects of Dashboards, which move with a migration of all indices although their names
//! have a leading dot.

use super::inventory;
use crate::Connection;
use crate::translate::Product;
use tandem_common::Result;
use tandem_following::CcrServices;

/// The beginning of the names of its indices, those of tenants included.
pub(super) const PREFIX: &str = ".kibana";

/// Returns what to add to `patterns`, so that they select the indices of Dashboards that can move.
/// None can if Dashboards has saved objects here already, because the alias `.kibana` would get two
/// indices. The objects of Kibana suit Dashboards only as of 7.10.
#[tandem_common::boxed]
pub(super) async fn patterns(
    services: &CcrServices,
    connection: &Connection,
    patterns: &[String],
) -> Result<Vec<String>> {
    let version = connection.version().await?;
    let state = services.cluster.state();
    let is_suitable =
        version.product == Product::OpenSearch || (version.major, version.minor) == (7, 10);
    let is_wanted = patterns.iter().any(|one| one == "*")
        && !patterns.iter().any(|one| one.starts_with(PREFIX));
    let is_taken = state.indices.keys().any(|name| {
        name.starts_with(PREFIX) && !inventory::is_ours(&state, connection.alias(), name)
    });
    if !is_suitable || !is_wanted || is_taken {
        return Ok(Vec::new());
    }
    let mut added = vec![format!("{PREFIX}*")];
    let mut has_accepted = false;
    let narrowed: Vec<String> = patterns
        .iter()
        .filter(|one| one.starts_with('-'))
        .chain(&added)
        .cloned()
        .collect();
    for (name, listed) in inventory::list(services, connection, &narrowed).await? {
        match inventory::judge(services, connection, false, &listed)
            .await?
            .refusal()
        {
            Some(_) => added.push(format!("-{name}")),
            None => has_accepted = true,
        }
    }
    Ok(if has_accepted { added } else { Vec::new() })
}
