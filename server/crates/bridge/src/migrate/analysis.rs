//! Gives an old index the analyzers and similarities that its successor has got while it was
//! closed.
//!
//! The old index has to be closed for that too. It is blocked first and fenced last, so it takes no
//! other client's write in between, and an attempt that was cut short can be repeated.

use super::fence::write_block;
use super::phases::{Work, is_refusal};
use super::survey::OldIndex;
use super::way_back::require_acknowledged;
use crate::push::{self, target};
use crate::{Connection, encode};
use serde_json::{Map, Value};
use tandem_action::workflow::retry_on_conflict;
use tandem_common::Result;
use tandem_common::settings::catalogue::WAIT_FOR_ACTIVE_SHARDS;
use tandem_state::IndexMetadata;
use tandem_state::push::Push;

/// Whether a setting defines something that a mapping can name. Pure.
pub(super) fn is_setting(key: &str) -> bool {
    key.starts_with("index.analysis.") || key.starts_with("index.similarity.")
}

/// Sends the `changed` settings of an index, and lets its push go on. What is refused is noted.
#[tandem_common::boxed]
pub(super) async fn send(
    work: &mut Work<'_>,
    index: &IndexMetadata,
    there: &OldIndex,
    changed: &Map<String, Value>,
) -> Result<()> {
    let subject = format!("the analysis of [{}]", index.name);
    let Some(found) = work
        .services
        .cluster
        .state()
        .pushes
        .get(&index.uuid)
        .cloned()
    else {
        return Ok(());
    };
    let (_, lacking) = there.lacking(changed);
    if push::has_not_begun(&found) {
        if !lacking.is_empty() {
            work.migration
                .ledger
                .refused
                .insert(subject, "the old index stays blocked".to_owned());
        }
        return Ok(());
    }
    if !lacking.is_empty() || there.is_closed() || there.target.is_blocked() {
        match put_closed(&work.connection, &found, &lacking).await {
            Ok(()) => _ = work.migration.ledger.refused.remove(&subject),
            Err(error) if is_refusal(&error) => {
                let what = there.target.stream.as_ref().map_or_else(
                    || "it".to_owned(),
                    |stream| format!("the data stream [{stream}]"),
                );
                work.migration.ledger.refused.insert(
                    subject,
                    format!("{error}; delete {what} there, and this one is pushed anew"),
                );
            }
            Err(error) => return Err(error),
        }
        match require_acknowledged(
            &work.connection,
            &format!("/{}/_open?wait_for_active_shards=1", encode(&there.name)),
            None,
        )
        .await
        {
            // A server that closes no index opens none either.
            Err(error) if is_refusal(&error) && !there.is_closed() => {}
            opened => opened?,
        }
        target::put_settings(&work.connection, &there.name, &found.settings).await?;
    }
    if push::is_paused_by_user(&found) {
        return Ok(());
    }
    // A field that names the new analyzer may have paused the push, or be about to.
    let work = &*work;
    retry_on_conflict(&work.context, || {
        push::release(work.services, &work.context, &index.name)
    })
    .await
}

/// Blocks and closes the target of a push, and gives it these settings.
#[tandem_common::boxed]
async fn put_closed(
    connection: &Connection,
    found: &Push,
    settings: &Map<String, Value>,
) -> Result<()> {
    if settings.is_empty() {
        return Ok(());
    }
    let mut block = write_block();
    // A closing would wait for the copy that the fence never lets start.
    if push::stops_other_writers(found) {
        block.insert(WAIT_FOR_ACTIVE_SHARDS.key.to_owned(), Value::from("1"));
    }
    target::put_settings(connection, &found.target, &block).await?;
    require_acknowledged(
        connection,
        &format!("/{}/_close", encode(&found.target)),
        None,
    )
    .await?;
    target::put_settings(connection, &found.target, settings).await
}
