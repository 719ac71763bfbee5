//! `cluster:monitor/allocation/explain`: why a copy is where it is, or nowhere.

use super::node_stats::{self, Disk};
use super::nodes::NodeDescription;
use crate::action::Services;
use tandem_cluster::allocation::explain;
pub use tandem_cluster::allocation::explain::{CopySelector, Explanation, NodeDecision, Outlook};
use tandem_common::env::clock;
use tandem_common::{Context, Result};

/// What is asked for.
#[derive(Clone, Debug, Default)]
pub struct ExplainRequest {
    /// Which copy; any that has no node when it is not said.
    pub meant: Option<CopySelector>,
    /// Also rules that have nothing against it.
    pub include_yes_decisions: bool,
    /// Also how full the disks are.
    pub include_disk_info: bool,
}

/// The explanation.
#[derive(Clone, Debug)]
pub struct ExplainResponse {
    /// Of the copy.
    pub explanation: Explanation,
    /// The disks by node.
    pub disks: Option<Vec<(NodeDescription, Disk)>>,
}

/// Explains it.
///
/// # Errors
/// No such index, shard or copy.
#[tandem_common::boxed]
pub async fn execute(services: &Services, context: &Context, request: ExplainRequest) -> Result<ExplainResponse> {
    let state = services.cluster.state();
    let explanation = explain::explain(&state, request.meant.as_ref(), request.include_yes_decisions, clock::wall_millis())?;
    let disks = match request.include_disk_info {
        false => None,
        true => {
            let figures = node_stats::execute(services, context, "data:true").await?;
            Some(figures.into_iter().filter_map(|(node, figures)| Some((node, figures.ok()?.disk))).collect())
        }
    };
    Ok(ExplainResponse { explanation, disks })
}
