//! Takes back the indices that are closed here.
//!
//! A closed index cannot be pushed, nor tell whether it has been. So a rollback opens it under a
//! write block, and closes its counterpart before that could take a write. One that retreats closes
//! it again.

use super::phases::{Work, is_refusal};
use super::survey::{self, Survey, counterpart};
use super::way_back::{blocked, require_acknowledged, selected};
use crate::follower::lists;
use serde_json::Value;
use std::collections::BTreeSet;
use tandem_action::admin::{open_close, put_settings};
use tandem_common::Result;
use tandem_common::settings::catalogue::BLOCKS_WRITE;
use tandem_state::migration::Phase;
use tandem_state::resolve::IndexNames;
use tandem_state::{IndexMetadata, IndexState};

/// Whether an index is closed, and is left as it is until it is opened or rolled back.
pub(super) fn waits(work: &Work<'_>, index: &IndexMetadata) -> bool {
    index.state != IndexState::Open && work.migration.phase == Phase::Moved
}

fn named(names: Vec<String>) -> IndexNames {
    IndexNames {
        names,
        ..IndexNames::default()
    }
}

#[tandem_common::boxed]
async fn put_block(work: &Work<'_>, names: Vec<String>, block: Value) -> Result<()> {
    if !names.is_empty() {
        put_settings::execute(
            work.services,
            &work.context,
            named(names),
            Value::from_iter([(BLOCKS_WRITE.key, block)]),
            false,
        )
        .await?;
    }
    Ok(())
}

/// Opens the closed indices under a write block. Returns `false` if it has only noted some, which
/// must be committed first.
#[tandem_common::boxed]
pub(super) async fn open_here(work: &mut Work<'_>) -> Result<bool> {
    let mut closed = selected(&work.services.cluster.state(), work.migration);
    closed.retain(|index| index.state != IndexState::Open);
    if closed.is_empty() {
        return Ok(true);
    }
    let noted = work.migration.ledger.reopened.len();
    for index in &closed {
        work.migration
            .ledger
            .reopened
            .entry(index.name.clone())
            .or_insert(BLOCKS_WRITE.get(&index.settings));
    }
    if work.migration.ledger.reopened.len() > noted {
        return Ok(false);
    }
    let names: Vec<String> = closed.iter().map(|index| index.name.clone()).collect();
    put_block(work, names.clone(), Value::Bool(true)).await?;
    open_close::open(work.services, &work.context, named(names), None).await?;
    Ok(true)
}

/// Undoes [`open_here`].
#[tandem_common::boxed]
pub(super) async fn close_here(work: &mut Work<'_>) -> Result<()> {
    let state = work.services.cluster.state();
    let mut open = Vec::new();
    let mut to_unblock = Vec::new();
    for (name, had_block) in &work.migration.ledger.reopened {
        let Some(index) = state.indices.get(name) else {
            continue;
        };
        if index.state == IndexState::Open {
            open.push(name.clone());
        }
        if BLOCKS_WRITE.get(&index.settings) && !*had_block {
            to_unblock.push(name.clone());
        }
    }
    if !open.is_empty() {
        open_close::close(&work.services.cluster, &work.context, named(open)).await?;
    }
    put_block(work, to_unblock, Value::Null).await?;
    work.migration.ledger.reopened.clear();
    Ok(())
}

/// Closes the counterparts of the reopened indices. A block replaces their fence first, under which
/// a closing would wait for ever.
#[tandem_common::boxed]
pub(super) async fn close_counterparts(work: &mut Work<'_>) -> Result<()> {
    if work.migration.ledger.reopened.is_empty() {
        return Ok(());
    }
    let old = survey::take(work).await?;
    let mut updates = Vec::new();
    let mut open = BTreeSet::new();
    for name in work.migration.ledger.reopened.keys() {
        if let Some(there) =
            counterpart(&old, work.migration, name).filter(|there| !there.is_closed())
        {
            updates.push(blocked(work.migration, name, there));
            open.insert(there.name.clone());
        }
    }
    survey::put_settings(&work.connection, updates).await?;
    close_there(work, &open, "closing the indices that are closed here").await
}

/// Closes old indices. Amazon's service may not allow it. That must not rule out a rollback, so a
/// refusal is only noted, under `subject`.
#[tandem_common::boxed]
pub(super) async fn close_there(
    work: &mut Work<'_>,
    names: &BTreeSet<String>,
    subject: &str,
) -> Result<()> {
    for list in lists(names) {
        match require_acknowledged(&work.connection, &format!("/{list}/_close"), None).await {
            Err(error) if is_refusal(&error) => {
                _ = work
                    .migration
                    .ledger
                    .refused
                    .insert(subject.to_owned(), error.to_string())
            }
            done => done?,
        }
    }
    Ok(())
}

/// Opens the counterparts of these indices, which an overridden rollback has closed. Their fence
/// lets no shard have all its copies.
#[tandem_common::boxed]
pub(super) async fn open_counterparts(
    work: &Work<'_>,
    old: &Survey,
    names: &[String],
) -> Result<()> {
    let closed = names
        .iter()
        .filter_map(|name| old.get(name))
        .filter(|there| there.is_closed());
    let closed: BTreeSet<String> = closed.map(|there| there.name.clone()).collect();
    for list in lists(&closed) {
        require_acknowledged(
            &work.connection,
            &format!("/{list}/_open?wait_for_active_shards=1"),
            None,
        )
        .await?;
    }
    Ok(())
}
