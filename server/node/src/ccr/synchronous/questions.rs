//! Node-level requests about synchronous followers.

use crate::ccr::CcrServices;
use serde::{Deserialize, Serialize};
use tandem_common::Result;

/// A request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum SynchronousQuestion {}

/// Its response.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum SynchronousAnswer {}

pub(in crate::ccr) async fn answer(_services: &CcrServices, question: &SynchronousQuestion) -> Result<SynchronousAnswer> {
    match *question {}
}
