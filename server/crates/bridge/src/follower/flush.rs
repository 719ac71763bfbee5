//! Flushes a leader index with `async` durability while a cut-over waits for it.
//!
//! Its global checkpoint, for which each round waits, otherwise moves only after its
//! `sync_interval`. At other times a follower only reads.

use crate::{Connection, Method, encode};
use tandem_common::settings::catalogue::TRANSLOG_DURABILITY;
use tandem_common::{IndexUuid, log};
use tandem_following::CcrServices;
use tandem_state::migration::Phase;

/// How often a round has looked at the global checkpoint in vain before it flushes.
const LOOKS_FIRST: u32 = 3;

pub(super) struct Flush {
    pub(super) services: CcrServices,
    pub(super) follower: IndexUuid,
}

impl Flush {
    /// Flushes the leader `index`, if that is due after so many `looks`. After a failure the round
    /// waits for the interval.
    #[tandem_common::boxed]
    pub(super) async fn run_if_due(&self, connection: &Connection, index: &str, looks: u32) {
        if looks >= LOOKS_FIRST
            && self.is_awaited(connection.alias())
            && let Err(error) = connection
                .json(Method::POST, &format!("/{}/_flush", encode(index)), None)
                .await
        {
            log::warn!(alias = connection.alias(), index, %error, "the cut-over waits for the sync interval of an old index");
        }
    }

    fn is_awaited(&self, alias: &str) -> bool {
        let state = self.services.cluster.state();
        let (Some(follower), Some(migration)) = (
            state.index_by_uuid(&self.follower),
            state.migrations.get(alias),
        ) else {
            return false;
        };
        matches!(
            migration.phase,
            Phase::CatchingUp | Phase::StoppingWrites | Phase::Draining
        ) && migration.has(follower)
            && TRANSLOG_DURABILITY
                .get(&follower.settings)
                .eq_ignore_ascii_case("async")
    }
}
