//! Snapshot.

use super::Services;
use serde::{Deserialize, Serialize};
use tandem_common::{Context, Result};

/// A request to one node, sent as `NodeQuestion::Snapshot`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum SnapshotQuestion {}

/// The response to it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum SnapshotAnswer {}

pub(super) async fn answer(_services: &Services, _context: &Context, question: SnapshotQuestion) -> Result<SnapshotAnswer> {
    match question {}
}

/// Starts the background tasks, once the node has joined its cluster.
pub(crate) fn start(_services: &Services) {}
