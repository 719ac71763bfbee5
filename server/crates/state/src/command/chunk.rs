//! A large command goes through the log in chunks, and is applied with the last one.
//!
//! This keeps log entries small, so writing one does not delay heartbeats, and urgent commands can
//! be committed between chunks.

use super::Command;
use crate::encoding::Encoded as _;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{Error, Result};

/// How much of a command's JSON one chunk holds.
pub const CHUNK_BYTES: usize = 256 << 10;
/// An incomplete command is dropped if no chunk has arrived for this long, because its submitter is
/// gone.
const ABANDONED_MILLIS: i64 = 5 * 60_000;

/// A part of a command.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Chunk {
    /// The id that all chunks of a command share.
    command: u64,
    /// The chunk number, from 0. Chunks may arrive in any order, except that the last one arrives
    /// last.
    number: usize,
    is_last: bool,
    json: Arc<str>,
}

impl Chunk {
    /// Splits a command's JSON into chunks.
    pub fn split(command: u64, mut json: &str) -> Vec<Chunk> {
        let mut chunks = Vec::new();
        while !json.is_empty() {
            let (first, rest) = json.split_at(json.floor_char_boundary(CHUNK_BYTES));
            chunks.push(Chunk {
                command,
                number: chunks.len(),
                is_last: rest.is_empty(),
                json: first.into(),
            });
            json = rest;
        }
        chunks
    }

    /// Whether this chunk completes its command.
    pub fn is_last(&self) -> bool {
        self.is_last
    }
}

/// The chunks of commands that are not complete yet; a part of the state machine.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PartialCommands(BTreeMap<u64, Partial>);

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Partial {
    chunks: BTreeMap<usize, Arc<str>>,
    touched_at_millis: i64,
}

impl PartialCommands {
    /// Adds a chunk. Returns the command if this is its last chunk.
    pub fn add(&mut self, chunk: &Chunk, at_millis: i64) -> Result<Option<Command>> {
        let mut partial = self.0.remove(&chunk.command).unwrap_or_default();
        partial.chunks.insert(chunk.number, Arc::clone(&chunk.json));
        if !chunk.is_last {
            self.0.insert(
                chunk.command,
                Partial {
                    touched_at_millis: at_millis,
                    ..partial
                },
            );
            return Ok(None);
        }
        if !partial.chunks.keys().copied().eq(0..=chunk.number) {
            return Err(Error::Timeout {
                reason: "a large change of the cluster state did not arrive in time".into(),
            });
        }
        let json: String = partial.chunks.values().map(|chunk| &**chunk).collect();
        Command::decode(json.as_bytes()).map(Some)
    }

    /// Drops the chunks of commands whose sender has given up.
    pub fn drop_abandoned(&mut self, now_millis: i64) {
        self.0.retain(|_, partial| {
            now_millis.saturating_sub(partial.touched_at_millis) < ABANDONED_MILLIS
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::Configure;
    use tandem_common::Settings;

    fn large(id: u64) -> (Command, [Chunk; 3]) {
        let mut configured = Settings::new();
        configured.set(id.to_string(), "語".repeat(CHUNK_BYTES * 2 / 3));
        let command = Command::Configure(Configure { configured });
        let chunks = Chunk::split(id, &serde_json::to_string(&command).unwrap());
        (command, chunks.try_into().unwrap())
    }

    #[test]
    fn chunks_may_come_in_any_order_twice_between_others_and_across_a_snapshot() {
        let (one, [a, b, c]) = large(1);
        let (other, [x, y, z]) = large(2);
        let mut partial = PartialCommands::default();
        for chunk in [&b, &x, &a, &b, &y] {
            assert_eq!(partial.add(chunk, 0), Ok(None));
        }
        let mut partial: PartialCommands =
            serde_json::from_slice(&serde_json::to_vec(&partial).unwrap()).unwrap();
        assert!(partial.add(&z, 0) == Ok(Some(other)) && partial.add(&c, 0) == Ok(Some(one)));
        assert!(partial.0.is_empty());
    }

    #[test]
    fn a_command_that_was_abandoned_is_not_applied_in_part() {
        let (_, [a, b, c]) = large(1);
        let mut partial = PartialCommands::default();
        partial.add(&a, 0).unwrap();
        partial.drop_abandoned(ABANDONED_MILLIS);
        partial.add(&b, ABANDONED_MILLIS).unwrap();
        assert!(matches!(
            partial.add(&c, ABANDONED_MILLIS),
            Err(Error::Timeout { .. })
        ));
    }
}
