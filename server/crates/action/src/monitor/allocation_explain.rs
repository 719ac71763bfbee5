//! `cluster:monitor/allocation/explain`: explains why a shard copy is on its node, or why it is
//! unassigned.

use super::node_stats::{self, Disk};
use super::nodes::NodeDescription;
use crate::Services;
use tandem_common::env::clock;
use tandem_common::{Context, Result};
use tandem_security::access;
use tandem_state::allocation::explain::{self, CopySelector, Explanation};

/// An allocation explain request.
#[derive(Clone, Debug, Default)]
pub struct ExplainRequest {
    /// The shard copy to explain. `None` selects the first unassigned copy.
    pub meant: Option<CopySelector>,
    /// Whether to include the allocation deciders that returned `YES`.
    pub include_yes_decisions: bool,
    /// Whether to include the disk usage of the data nodes.
    pub include_disk_info: bool,
}

/// An allocation explain response.
#[derive(Clone, Debug)]
pub struct ExplainResponse {
    /// The explanation for the selected copy.
    pub explanation: Explanation,
    /// The disk usage of each data node that responded, if requested.
    pub disks: Option<Vec<(NodeDescription, Disk)>>,
}

/// Explains the allocation of a shard copy.
///
/// # Errors
/// No such index, shard or copy; the caller does not see the index.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: ExplainRequest,
) -> Result<ExplainResponse> {
    let state = services.cluster.state();
    let named = Vec::from_iter(request.meant.as_ref().map(|meant| meant.index.clone()));
    let check = |index: &str| match access::sees(&services.access, context, index) {
        true => Ok(()),
        false => Err(access::refusal(
            &services.access,
            context,
            &[context.action.0],
            &named,
        )),
    };
    named.iter().try_for_each(|index| check(index))?;
    let explanation = explain::explain(
        &state,
        request.meant.as_ref(),
        request.include_yes_decisions,
        clock::wall_millis(),
    )?;
    check(&explanation.index)?;
    let disks = match request.include_disk_info {
        false => None,
        true => {
            let stats = node_stats::execute(services, context, "data:true").await?;
            Some(
                stats
                    .into_iter()
                    .filter_map(|(node, stats)| Some((node, stats.ok()?.disk)))
                    .collect(),
            )
        }
    };
    Ok(ExplainResponse { explanation, disks })
}
