//! The event about the lost writes of a failover, which wait for a person.

use super::events::Event;
use crate::Services;
use serde::Serialize;

/// The `details` of `lost_writes`.
#[derive(Debug, Serialize)]
pub struct LostWritesEvent<'a> {
    /// How many can be replayed.
    pub writes: u64,
    /// The retired indices, which hold an unknown number of further ones.
    pub retired_indices: Vec<&'a str>,
}

/// Sends it. `summary` is the sentence of the pair's status.
pub fn publish(services: &Services, summary: &str, details: &LostWritesEvent<'_>) {
    let event = Event {
        kind: "lost_writes",
        title: "A failover has lost writes",
        text: format!("{summary}. Run tandem dr lost-writes there."),
        details: serde_json::to_value(details).unwrap_or_default(),
    };
    event.publish(services);
}
