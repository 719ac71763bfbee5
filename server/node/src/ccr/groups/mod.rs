//! Replication groups.

pub mod questions;

use super::CcrServices;

/// What this node keeps in memory about replication groups.
#[derive(Default)]
pub struct GroupMemory {}

/// Starts the background tasks.
pub fn start(_services: &CcrServices) {}
