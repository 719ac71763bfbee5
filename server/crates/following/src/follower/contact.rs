//! Records that a follower index has caught up with its leader, each time that one of the two
//! clusters has started anew.
//!
//! Either may have started from an old copy of its disks. Until the record is renewed, a deletion
//! on the leader only retires the follower, and a synchronous follower does not count as in sync.

use super::replacements::lag;
use super::running_entry;
use super::shard_task::ACTION;
use crate::{CcrServices, calls, lineage};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Result, log};
use tandem_state::command::{Command, NoteContact};
use tandem_state::lineage::Contact;
use tokio::sync::watch;

/// The pause while the follower lags, or after a commit that has failed.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Keeps the record for as long as the future is polled. `leader` has the incarnation that each
/// response of the leader names.
///
/// # Errors
/// The leader was rolled back to a state from before the metadata that the follower has.
#[tandem_common::boxed]
pub(super) async fn keep(
    services: &CcrServices,
    index: &str,
    epoch: u64,
    leader: watch::Receiver<u64>,
) -> Result<()> {
    let mut leader = leader;
    refuse_rolled_back(services, index, epoch).await?;

    let mut compared =
        running_entry(services, index, epoch).map_or(0, |entry| entry.contact.leader);
    while leader.changed().await.is_ok() {
        let contact = Contact {
            leader: *leader.borrow_and_update(),
            own: services.cluster.state().incarnations.current().id,
        };

        // A leader that has started anew may have started from a backup.
        if contact.leader != compared {
            refuse_rolled_back(services, index, epoch).await?;
            compared = contact.leader;
        }

        // The contact counts only once the follower has what the leader had at this point.
        let mut awaited = None;
        // Zero means that this cluster has no incarnation yet.
        while contact.own != 0
            && running_entry(services, index, epoch).is_some_and(|entry| entry.contact != contact)
        {
            let context = Context::background(ACTION);
            awaited = lag(services, &context, index, awaited).await;
            if awaited.is_none() {
                let note = Command::NoteContact(NoteContact {
                    follower_index: index.to_owned(),
                    epoch,
                    contact,
                });
                let Err(error) = services.cluster.submit(&context, note).await else {
                    break;
                };
                log::debug!(index, %error, "the contact of a follower was not noted");
            }
            clock::sleep(RETRY_PAUSE).await;
        }
    }
    Ok(())
}

/// Asks the leader whether it has the state that a single follower last took metadata from. Other
/// permanent errors are left to the shard.
#[tandem_common::boxed]
async fn refuse_rolled_back(services: &CcrServices, index: &str, epoch: u64) -> Result<()> {
    while let Some(entry) = running_entry(services, index, epoch) {
        let state = services.cluster.state();
        let Some(position) = lineage::of_single(&state, index, &entry) else {
            break;
        };
        match calls::describe_after(services, &state, &entry, Some(position)).await {
            Err(error) if lineage::is_mismatch(&error) => return Err(error),
            Err(error) if !error.is_permanent() => {
                log::debug!(index, %error, "the state of the leader was not compared")
            }
            _ => break,
        }
        clock::sleep(RETRY_PAUSE).await;
    }
    Ok(())
}
