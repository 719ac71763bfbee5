//! Synchronous followers.

pub mod questions;

use super::CcrServices;

/// What this node keeps in memory about synchronous followers.
#[derive(Default)]
pub struct SynchronousMemory {}

/// Starts the background tasks.
pub fn start(_services: &CcrServices) {}
