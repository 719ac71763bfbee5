//! Finds the writes of other clients in the target of a push: it then has more operations than the
//! push can have sent.

use super::pause::PushPause;
use super::target::refused;
use super::{change, has_not_begun, push_of};
use tandem_common::{Context, IndexUuid, Result};
use tandem_following::CcrServices;
use tandem_state::command::{ChangePush, Command};
use tandem_state::push::Push;

/// Returns the reason of a push that is paused for such a write. Pure.
pub(crate) fn found(push: &Push) -> Option<&str> {
    if PushPause::stored_in(push) == Some(PushPause::OtherWriter) {
        push.paused.as_deref()
    } else {
        None
    }
}

/// Whether the sequence numbers of the target can tell. Pure.
pub(crate) fn can_be_counted(push: &Push) -> bool {
    !push.offsets.is_empty() && !push.has_lost_history && !has_not_begun(push)
}

/// Compares the `max_seq_no` of a shard `there` with the last operation `here` that can have been
/// sent by then. Pure.
pub(super) fn check(push: &Push, number: u32, there: i64, here: i64) -> Result<()> {
    match push
        .offsets
        .get(number as usize)
        .map(|offset| there - offset - here)
    {
        Some(count) if count > 0 => Err(refused(format!(
            "{} [{}][{number}], at least [{count}] times, and this cluster does not have those writes",
            PushPause::OtherWriter.reason(),
            push.target
        ))),
        _ => Ok(()),
    }
}

/// Stores a lower offset of one shard, unless the push has left this `epoch`. The epoch stays, so
/// that no task ends and no request gets a conflict. One that stores the former offset again does
/// no harm, because the task repeats this.
#[tandem_common::boxed]
pub(super) async fn lower(
    services: &CcrServices,
    context: &Context,
    uuid: &IndexUuid,
    epoch: u64,
    number: u32,
    offset: i64,
) -> Result<()> {
    let state = services.cluster.state();
    let is_higher = |push: &Push| {
        push.epoch == epoch
            && push
                .offsets
                .get(number as usize)
                .is_some_and(|stored| *stored > offset)
    };
    let Some(mut push) = state
        .pushes
        .get(uuid)
        .filter(|push| is_higher(push))
        .map(|push| Push::clone(push))
    else {
        return Ok(());
    };
    push.offsets[number as usize] = offset;
    let lowered = ChangePush {
        uuid: uuid.clone(),
        seen: Some(epoch),
        push: Some(push),
    };
    services
        .cluster
        .submit(context, Command::Push(Box::new(lowered)))
        .await?;
    Ok(())
}

/// Pauses the push of an index if one of the `shards`, each as the arguments of `check`, shows such
/// a write. Returns whether it is paused for one.
#[tandem_common::boxed]
pub(crate) async fn pause_if_any(
    services: &CcrServices,
    context: &Context,
    name: &str,
    shards: &[(u32, i64, i64)],
) -> Result<bool> {
    let (index, push) = push_of(&services.cluster.state(), name)?;
    let refusal = shards
        .iter()
        .find_map(|&(number, there, here)| check(&push, number, there, here).err());
    if found(&push).is_some() {
        return Ok(true);
    }
    let Some(error) = refusal else {
        return Ok(false);
    };
    let paused = Push {
        paused: Some(error.to_string()),
        ..Push::clone(&push)
    };
    change(
        services,
        context,
        &index.uuid,
        Some(push.epoch),
        Some(paused),
    )
    .await
    .map(|()| true)
}
