//! Node-level requests about delayed followers.

use crate::ccr::CcrServices;
use serde::{Deserialize, Serialize};
use tandem_common::Result;

/// A request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum DelayQuestion {}

/// Its response.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum DelayAnswer {}

pub(in crate::ccr) async fn answer(_services: &CcrServices, question: &DelayQuestion) -> Result<DelayAnswer> {
    match *question {}
}
