//! Delayed followers.

pub mod questions;

use super::CcrServices;

/// What this node keeps in memory about delayed followers.
#[derive(Default)]
pub struct DelayMemory {}

/// Starts the background tasks.
pub fn start(_services: &CcrServices) {}
