//! Node-level requests about replication groups.

use crate::ccr::CcrServices;
use serde::{Deserialize, Serialize};
use tandem_common::Result;

/// A request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum GroupQuestion {}

/// Its response.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum GroupAnswer {}

pub(in crate::ccr) async fn answer(_services: &CcrServices, question: &GroupQuestion) -> Result<GroupAnswer> {
    match *question {}
}
