//! Node-level requests about automatic failover.

use crate::ccr::CcrServices;
use serde::{Deserialize, Serialize};
use tandem_common::Result;

/// A request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LeadQuestion {}

/// Its response.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LeadAnswer {}

pub(in crate::ccr) async fn answer(_services: &CcrServices, question: &LeadQuestion) -> Result<LeadAnswer> {
    match *question {}
}
