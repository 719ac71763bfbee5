//! Names an online reindex that waits. Most waits end by themselves, so only refused documents and
//! long waits are a warning.

use super::facts::Facts;
use super::{Report, Severity};
use std::time::Duration;
use tandem_api::alter::{AlterList, AlterStatus, is_catching_up};
use tandem_api::client::{Client, if_permitted, read};
use tandem_api::text::{counted, quoted};
use tandem_common::Result;

const STUCK_AFTER: Duration = Duration::from_secs(2 * 60);
/// Catching up with the writes of a long copy takes a while. After this long, they probably come
/// faster than they are applied.
const CATCHING_UP_STUCK_AFTER: Duration = Duration::from_secs(30 * 60);

pub(super) async fn find(client: &dyn Client) -> Result<Vec<AlterStatus>> {
    let list = if_permitted(read::<AlterList>(client, "/_alter").await)?;
    Ok(list.map(|list| list.alters).unwrap_or_default())
}

pub(super) fn check(facts: &Facts, report: &mut Report) {
    // The index that a queue is altering has an entry of its own.
    let has_own_entry = |alter: &AlterStatus| {
        alter
            .queue
            .as_ref()
            .is_some_and(|queue| queue.current.is_some())
    };
    for alter in facts
        .alters
        .iter()
        .filter(|alter| alter.state == "running" && !has_own_entry(alter))
    {
        let waited = Duration::from_secs(alter.waiting_seconds.unwrap_or(0));
        let stuck_after = if alter.waiting_for.as_deref().is_some_and(is_catching_up) {
            CATCHING_UP_STUCK_AFTER
        } else {
            STUCK_AFTER
        };
        let (severity, what) = match &alter.waiting_for {
            _ if alter.refused_count > 0 => (
                Severity::Warning,
                format!(
                    "cannot switch yet: the new index refuses {}",
                    counted(alter.refused_count, "document")
                ),
            ),
            Some(cause) if waited >= stuck_after => (
                Severity::Warning,
                format!(
                    "has been stuck for {}: {cause}",
                    counted(waited.as_secs() / 60, "minute")
                ),
            ),
            Some(cause) if !is_catching_up(cause) => {
                (Severity::Note, format!("cannot switch yet: {cause}"))
            }
            _ => continue,
        };
        report
            .add(severity, "alter_waiting", format!("the alter of [{}] {what}", alter.index))
            .advise("The index works as before, and its copy takes disk space until the alter ends or is cancelled. For the details:")
            .command(&format!("alter {} --status", quoted(&alter.index)));
    }
}
