//! Automatic failover.

pub mod questions;

use super::CcrServices;

/// What this node keeps in memory about automatic failover.
#[derive(Default)]
pub struct LeadMemory {}

/// Starts the background tasks.
pub fn start(_services: &CcrServices) {}
