//! Certificate.

use super::Services;
use serde::{Deserialize, Serialize};
use tandem_common::{Context, Result};

/// A request to one node, sent as `NodeQuestion::Certificate`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum CertificateQuestion {}

/// The response to it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum CertificateAnswer {}

pub(super) async fn answer(_services: &Services, _context: &Context, question: CertificateQuestion) -> Result<CertificateAnswer> {
    match question {}
}

/// Starts the background tasks, once the node has joined its cluster.
pub(crate) fn start(_services: &Services) {}
