//! Finds the writes of other clients in the target of a push: it then has more operations than the push can have sent.

use super::target::refused;
use super::{change, has_not_begun, progress, push_of};
use tandem_common::{Context, Result};
use tandem_following::CcrServices;
use tandem_state::push::Push;

/// The beginning of the reason of a push that such a write has paused.
const REASON: &str = "another client has written to";

/// Returns the reason of a push that is paused for such a write. Pure.
pub(crate) fn found(push: &Push) -> Option<&str> {
    push.paused.as_deref().filter(|reason| reason.starts_with(REASON))
}

/// Whether the sequence numbers of the target can tell. Pure.
pub(crate) fn can_be_counted(push: &Push) -> bool {
    !push.offsets.is_empty() && !push.has_lost_history && !has_not_begun(push)
}

/// Compares the `max_seq_no` of a shard `there` with the one that it had `here` afterwards. Pure.
pub(super) fn check(push: &Push, number: u32, there: i64, here: i64) -> Result<()> {
    match push.offsets.get(number as usize).map(|offset| there - offset - here) {
        Some(count) if count > 0 => Err(refused(format!(
            "{REASON} [{}][{number}], at least [{count}] times, and this cluster does not have those writes",
            push.target
        ))),
        _ => Ok(()),
    }
}

/// Pauses the push of an index if the `max_seq_nos` of its target, which were just read, show such a write.
#[tandem_common::boxed]
pub(crate) async fn pause_if_any(services: &CcrServices, context: &Context, name: &str, max_seq_nos: &[(u32, i64)]) -> Result<()> {
    let (index, push) = push_of(&services.cluster.state(), name)?;
    let shards = progress(services, context, &index, &push).await?;
    let refusal = max_seq_nos.iter().find_map(|&(number, there)| {
        let shard = shards.get(number as usize)?;
        let here = shard.position.snapshot.unwrap_or(shard.position.next).saturating_add_unsigned(shard.pending) - 1;
        check(&push, number, there, here).err()
    });
    let Some(error) = refusal.filter(|_| found(&push).is_none()) else { return Ok(()) };
    change(services, context, &index.uuid, Some(push.epoch), Some(Push { paused: Some(error.to_string()), ..Push::clone(&push) })).await
}
