//! Keeps an event until its channel has taken it, so that it outlives a restart and an election.

use crate::ClusterState;
use crate::notifications::UnsentEvent;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{Error, Result};

const EVENTS_MAX: usize = 256;

/// Changes the events that wait for a channel.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum OutboxCommand {
    /// Adds an event under an id.
    Add(String, UnsentEvent),
    /// Removes the event with this id, which was delivered or given up.
    Remove(String),
}

impl OutboxCommand {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        match self {
            Self::Add(..) if state.unsent_events.len() >= EVENTS_MAX => {
                return Err(Error::illegal_argument(format!(
                    "at most [{EVENTS_MAX}] events wait for their channels"
                )));
            }
            Self::Add(id, event) => drop(
                state
                    .unsent_events
                    .insert(id.clone(), Arc::new(event.clone())),
            ),
            Self::Remove(id) => {
                state.unsent_events.remove(id);
            }
        }
        Ok(())
    }
}
